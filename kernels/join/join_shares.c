#include "join_shares.h"

#include "join_hash.h"

#define LISTED_KEYS_MAX 64u
#define SHARES_MAX 65536u
#define SAMPLE_ROWS 32768u
#define FREQUENT_ROWS_MIN 64u /* of the sample */
#define ROWS_PER_SHARE 8u     /* likewise */
#define SLOT_BITS 11u
#define SLOTS (1u << SLOT_BITS)

static_assert(LISTED_KEYS_MAX + SAMPLE_ROWS / FREQUENT_ROWS_MIN <= SLOTS / 2, "the table never fills");

/* Its hash of 64 bits stands for a key. */
typedef struct frequent_key {
    uint64_t hash;
    uint64_t shares; /* 0: the slot is free */
    uint64_t lines;  /* in this task */
} frequent_key;

static frequent_key frequent[SLOTS];
static uint64_t shares_max;
static bool writes_right;

static struct {
    const join_layout *layout;
    uint64_t hash[SAMPLE_ROWS];
    size_t count;
    bool is_done;
} sample;

static frequent_key *slot_of(uint64_t hash)
{
    size_t at = hash >> (64 - SLOT_BITS);
    while (frequent[at].shares && frequent[at].hash != hash)
        at = (at + 1) % SLOTS;
    return &frequent[at];
}

static void add_key(uint64_t hash, uint64_t shares)
{
    frequent_key *slot = slot_of(hash);
    if (!slot->shares)
        *slot = (frequent_key){.hash = hash, .shares = shares < shares_max ? shares : shares_max};
}

const char *join_shares_configure(const char *list, uint64_t shares, bool writes_matches)
{
    if (shares < 1 || shares > SHARES_MAX)
        return "shares must be from 1 to 65536";
    shares_max = shares;
    writes_right = writes_matches;
    sample.is_done = false;
    memset(frequent, 0, sizeof frequent);
    if (!*list)
        return NULL;
    for (unsigned i = 0; i < LISTED_KEYS_MAX; i++) {
        size_t len = strcspn(list, ",");
        add_key(join_hash((trm_string){list, len}), shares);
        if (!list[len])
            return NULL;
        list += len + 1;
    }
    return "spread takes up to 64 keys";
}

static int sample_row(trm_task *task, const trm_record *line)
{
    join_pair pair;
    if (join_divide(sample.layout, task, &pair, LEFT, trm_fields(task, line)))
        return -1;
    sample.hash[sample.count++] = join_hash(pair.key);
    return 0;
}

static int compare_hashes(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static void find_frequent(trm_task *task, const join_layout *layout)
{
    sample.layout = layout;
    sample.count = 0;
    trm_visit_sample(task, LEFT, SAMPLE_ROWS, sample_row);
    qsort(sample.hash, sample.count, sizeof *sample.hash, compare_hashes);
    for (size_t first = 0, end = 0; first < sample.count; first = end) {
        while (end < sample.count && sample.hash[end] == sample.hash[first])
            end++;
        if (end - first >= FREQUENT_ROWS_MIN)
            add_key(sample.hash[first], (end - first) / ROWS_PER_SHARE);
    }
    sample.is_done = true;
}

void join_shares_begin(trm_task *task, const join_layout *layout, bool samples)
{
    uint64_t checksum = 0;
    if (samples && !sample.is_done)
        find_frequent(task, layout);
    for (frequent_key *at = frequent; at < frequent + SLOTS; at++) {
        at->lines = 0;
        checksum += join_mix(at->hash + at->shares);
    }
    if (samples)
        trm_emit(task, "", 0, &checksum, sizeof checksum);
}

int join_shares_compare(trm_task *task, trm_records *checksums)
{
    uint64_t first = *(const uint64_t *)trm_next(checksums)->value;
    for (const trm_record *other; (other = trm_next(checksums));)
        if (*(const uint64_t *)other->value != first)
            return trm_fail(task, "the map tasks have read different samples of left, so it has changed: "
                                  "remove the output, and run the job again");
    return 0;
}

static void emit_to_share(trm_task *task, const join_pair *pair, uint64_t share)
{
    static buffer key;
    key.len = 0;
    append(&key, pair->key.data, pair->key.len);
    append(&key, (unsigned char[JOIN_SHARE_BYTES]){0, (unsigned char)(share >> 8), (unsigned char)share},
           JOIN_SHARE_BYTES);
    trm_emit(task, key.data, key.len, pair->others.data, pair->others.len);
}

/* A task's first line of a key goes to share 0, so that share knows whether left has the key at all. */
void join_shares_emit(trm_task *task, const join_pair *pair)
{
    frequent_key *key = slot_of(join_hash(pair->key));
    if (!key->shares) {
        emit_to_share(task, pair, 0);
    } else if (task->source == LEFT) {
        emit_to_share(task, pair, key->lines ? (task->index + key->lines) % key->shares : 0);
        key->lines++;
    } else if (key->lines++ && !writes_right) { /* the other shares need only know that right has the key */
        emit_to_share(task, pair, 0);
    } else {
        for (uint64_t share = 0; share < key->shares; share++)
            emit_to_share(task, pair, share);
    }
}
