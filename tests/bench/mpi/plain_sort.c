/* A sample sort of terasort's records: one exchange, then a radix sort of the keys. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/bench/mpi/plain_jobs.h"

#include <endian.h>
#include <fcntl.h>

#define RECORD_BYTES 100u
#define KEY_BYTES 10u
#define SAMPLES ((size_t)1024) /* per rank */
#define RADIX_KEYS_MIN 40u
#define PREFETCH_KEYS 16u
#define WRITE_BACK_RECORDS 40000u /* so that the disk works while the records are written */

typedef struct sort_key {
    uint64_t head;
    const char *record;
} sort_key;

static uint64_t head_of(const char *record)
{
    uint64_t head;
    memcpy(&head, record, sizeof head);
    return be64toh(head);
}

static bool precedes(sort_key a, sort_key b)
{
    if (a.head != b.head)
        return a.head < b.head;
    return memcmp(a.record, b.record, KEY_BYTES) < 0;
}

/* `out` may be `keys`. */
static void insert_all(sort_key *out, const sort_key *keys, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        sort_key key = keys[i];
        size_t place = i;
        for (; place && precedes(key, out[place - 1]); place--)
            out[place] = out[place - 1];
        out[place] = key;
    }
}

/* Sorts keys that differ only in the lowest `bits` of their heads. `out` is `keys` or `other`. */
/* NOLINTNEXTLINE(misc-no-recursion): eight levels at most */
static void sort_keys(sort_key *out, sort_key *keys, sort_key *other, size_t count, unsigned bits)
{
    if (count < RADIX_KEYS_MIN || !bits) {
        insert_all(out, keys, count);
        return;
    }
    uint32_t size[256] = {0}, next[256] = {0};
    bits -= 8;
    for (size_t i = 0; i < count; i++)
        size[(uint8_t)(keys[i].head >> bits)]++;
    for (unsigned digit = 1; digit < 256; digit++)
        next[digit] = next[digit - 1] + size[digit - 1];
    for (size_t i = 0; i < count; i++)
        other[next[(uint8_t)(keys[i].head >> bits)]++] = keys[i];
    for (unsigned digit = 0; digit < 256; digit++) {
        size_t first = next[digit] - size[digit];
        if (size[digit])
            sort_keys(out + first, other + first, keys + first, size[digit], bits);
    }
}

static int compare_heads(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static plain_span distribute(plain_span input)
{
    static uint64_t own[SAMPLES], all[SAMPLES * PLAIN_RANKS_MAX];
    plain_outbox outbox;
    for (size_t i = 0; i < SAMPLES; i++)
        own[i] = head_of(input.at + input.len / RECORD_BYTES * i / SAMPLES * RECORD_BYTES);
    MPI_Allgather(own, SAMPLES, MPI_UINT64_T, all, SAMPLES, MPI_UINT64_T, MPI_COMM_WORLD);
    qsort(all, SAMPLES * (size_t)plain_ranks, sizeof *all, compare_heads);
    plain_outbox_init(&outbox, input.len);
    for (const char *record = input.at; record < input.at + input.len; record += RECORD_BYTES) {
        int owner = 0;
        for (int rank = 1; rank < plain_ranks; rank++)
            owner += head_of(record) >= all[SAMPLES * (size_t)rank];
        plain_post(&outbox, owner, record, RECORD_BYTES);
    }
    return plain_exchange(&outbox);
}

void plain_sort(const char *path, FILE *out)
{
    plain_span own = distribute(plain_read(path, RECORD_BYTES));
    size_t count = own.len / RECORD_BYTES;
    sort_key *keys = plain_allocate(count * sizeof *keys);
    for (size_t i = 0; i < count; i++) {
        keys[i].record = own.at + i * RECORD_BYTES;
        keys[i].head = head_of(keys[i].record);
    }
    sort_keys(keys, keys, plain_allocate(count * sizeof *keys), count, 64);
    for (size_t i = 0; i < count; i++) {
        if (i + PREFETCH_KEYS < count) {
            __builtin_prefetch(keys[i + PREFETCH_KEYS].record);
            __builtin_prefetch(keys[i + PREFETCH_KEYS].record + RECORD_BYTES - 1);
        }
        fwrite_unlocked(keys[i].record, 1, RECORD_BYTES, out);
        if (i % WRITE_BACK_RECORDS == WRITE_BACK_RECORDS - 1)
            sync_file_range(fileno(out), 0, 0, SYNC_FILE_RANGE_WRITE);
    }
}
