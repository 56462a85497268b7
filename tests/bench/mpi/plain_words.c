/* A word count: each rank counts its share in a hash table, and sends each word's count to its owner. */
#include "tests/bench/mpi/plain_jobs.h"

#include <inttypes.h>

#define SLOTS_MIN 65536u

typedef struct word {
    uint32_t hash, len;
    uint64_t count; /* 0: the slot is free */
    const char *text;
} word;
#define SENT_BYTES offsetof(word, text) /* the text follows */

typedef struct word_table {
    word *slot;
    size_t slots, words;
    plain_span texts; /* copies, which lie closer together than in the input */
} word_table;

static word_table make_table(size_t slots, size_t text_bytes)
{
    return (word_table){
        .slot = plain_allocate(slots * sizeof(word)), .slots = slots, .texts.at = plain_allocate(text_bytes)};
}

static inline word *find(const word_table *self, const word *wanted)
{
    for (size_t i = wanted->hash;; i++) {
        word *slot = &self->slot[i & (self->slots - 1)];
        if (!slot->count)
            return slot;
        if (slot->hash == wanted->hash && slot->len == wanted->len &&
            memcmp(slot->text, wanted->text, slot->len) == 0)
            return slot;
    }
}

static void grow(word_table *self)
{
    word_table old = *self;
    self->slots *= 2;
    self->slot = plain_allocate(self->slots * sizeof(word));
    for (size_t i = 0; i < old.slots; i++)
        if (old.slot[i].count)
            *find(self, &old.slot[i]) = old.slot[i];
}

static inline void add(word_table *self, word added)
{
    word *slot = find(self, &added);
    if (slot->count) {
        slot->count += added.count;
        return;
    }
    *slot = added;
    slot->text = memcpy(self->texts.at + self->texts.len, added.text, added.len);
    self->texts.len += added.len;
    if (++self->words > self->slots / 2)
        grow(self);
}

static word_table count_share(plain_span input)
{
    word_table table = make_table(SLOTS_MIN, input.len);
    for (size_t at = 0; at < input.len;) {
        word next = {.hash = 2166136261u, .count = 1, .text = input.at + at}; /* FNV-1a */
        for (; (uint8_t)next.text[next.len] > ' '; next.len++)
            next.hash = (next.hash ^ (uint8_t)next.text[next.len]) * 16777619u;
        if (next.len)
            add(&table, next);
        at += next.len + 1;
    }
    return table;
}

static plain_span send_to_owners(const word_table *table)
{
    plain_outbox outbox;
    plain_outbox_init(&outbox, table->words * SENT_BYTES + table->texts.len);
    for (const word *at = table->slot; at < table->slot + table->slots; at++) {
        if (!at->count)
            continue;
        int owner = (int)(at->hash >> 24) % plain_ranks;
        plain_post(&outbox, owner, at, SENT_BYTES);
        plain_post(&outbox, owner, at->text, at->len);
    }
    return plain_exchange(&outbox);
}

void plain_count_words(const char *path, FILE *out)
{
    word_table table = count_share(plain_read(path, 0));
    plain_span inbox = send_to_owners(&table);
    table = make_table(table.slots, inbox.len);
    for (size_t at = 0; at < inbox.len;) {
        word next = {.text = inbox.at + at + SENT_BYTES};
        memcpy(&next, inbox.at + at, SENT_BYTES);
        add(&table, next);
        at += SENT_BYTES + next.len;
    }
    for (const word *at = table.slot; at < table.slot + table.slots; at++)
        if (at->count)
            fprintf(out, "%.*s\t%" PRIu64 "\n", (int)at->len, at->text, at->count);
}
