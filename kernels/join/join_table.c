#include "join_table.h"

#include "join_hash.h"
#include "join_scratch.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#define ROW_ALIGNMENT 8u
#define SLOT_BITS_MIN 10u
#define SLOTS_PER_ROW 2u

void join_table_init(join_table *self, size_t bytes_max)
{
    *self = (join_table){.bytes_max = bytes_max, .bytes = ROW_ALIGNMENT, .slot_bits = SLOT_BITS_MIN};
    memset(extend(&self->recent, ROW_ALIGNMENT), 0, ROW_ALIGNMENT); /* the head; no row has the offset 0 */
}

void join_table_close(join_table *self)
{
    if (self->is_mapped)
        munmap(self->block, self->bytes);
    if (self->file)
        fclose(self->file);
    free(self->recent.data);
    *self = (join_table){0};
}

bool join_table_add(join_table *self, const join_pair *pair)
{
    size_t bytes = sizeof(join_row) + pair->key.len + pair->others.len;
    assert(!self->block);
    if (bytes > UINT32_MAX) {
        errno = EOVERFLOW;
        return false;
    }
    bytes += -bytes % ROW_ALIGNMENT;
    if (self->recent.len + bytes > self->bytes_max && !join_spill(&self->file, &self->recent))
        return false;
    join_row *row = (join_row *)extend(&self->recent, bytes);
    memset((char *)row + bytes - ROW_ALIGNMENT, 0, ROW_ALIGNMENT); /* the padding goes to a file too */
    *row = (join_row){self->last, (uint32_t)pair->key.len, (uint32_t)pair->others.len};
    memcpy(row->text, pair->key.data, pair->key.len);
    memcpy(row->text + pair->key.len, pair->others.data, pair->others.len);
    self->last = self->bytes;
    self->bytes += bytes;
    self->rows++;
    return true;
}

/* Appends zeros, and sets `block`. */
static bool complete_block(join_table *self, size_t zeros)
{
    self->bytes += zeros;
    if (self->bytes <= self->bytes_max) {
        assert(!self->file);
        memset(extend(&self->recent, zeros), 0, zeros);
        self->block = self->recent.data;
        return true;
    }
    if (!join_spill(&self->file, &self->recent))
        return false;
    free(self->recent.data);
    self->recent = (buffer){0};
    /* On a full disk, a store into a hole would end the process. */
    errno = posix_fallocate(fileno(self->file), (off_t)(self->bytes - zeros), (off_t)zeros);
    if (errno)
        return false;
    void *block = mmap(NULL, self->bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fileno(self->file), 0);
    if (block == MAP_FAILED)
        return false;
    self->block = block;
    self->is_mapped = true;
    return true;
}

static inline size_t home_of(const join_table *self, uint64_t hash)
{
    return hash >> (64 - self->slot_bits);
}

/* Returns the key's slot, or the free one that it would get. */
static inline join_slot *slot_of(const join_table *self, trm_string key, uint64_t hash)
{
    for (size_t at = home_of(self, hash);; at = (at + 1) & (((size_t)1 << self->slot_bits) - 1)) {
        join_slot *slot = &self->slots[at];
        if (!slot->first)
            return slot;
        const join_row *row = (const join_row *)(self->block + slot->first);
        if (slot->hash == hash && row->key_len == key.len &&
            (key.len <= JOIN_HASH_EXACT_BYTES || memcmp(row->text, key.data, key.len) == 0))
            return slot;
    }
}

/* Puts each of some rows, from the last one backwards, before the others of its key. */
static void index_last_rows(join_table *self)
{
    join_row *rows[JOIN_KEYS_AT_ONCE];
    uint64_t hashes[JOIN_KEYS_AT_ONCE];
    size_t count = 0;
    for (; count < JOIN_KEYS_AT_ONCE && self->last; count++) {
        join_row *row = rows[count] = (join_row *)(self->block + self->last);
        self->last = row->next;
        hashes[count] = join_hash((trm_string){row->text, row->key_len});
        __builtin_prefetch(&self->slots[home_of(self, hashes[count])]);
    }
    for (size_t i = 0; i < count; i++) {
        join_slot *slot = slot_of(self, (trm_string){rows[i]->text, rows[i]->key_len}, hashes[i]);
        rows[i]->next = slot->first;
        *slot = (join_slot){hashes[i], (uint64_t)((char *)rows[i] - self->block)};
    }
}

bool join_table_index(join_table *self)
{
    uint64_t rows_end = self->bytes;
    assert(!self->block);
    while (1ull << self->slot_bits < self->rows * SLOTS_PER_ROW)
        self->slot_bits++;
    if (!complete_block(self, sizeof(join_slot) << self->slot_bits))
        return false;
    self->slots = (join_slot *)(self->block + rows_end);
    while (self->last)
        index_last_rows(self);
    memcpy(self->block, &self->slot_bits, sizeof self->slot_bits);
    return true;
}

void join_table_adopt(join_table *self, trm_string block)
{
    join_table_close(self);
    *self = (join_table){.block = (char *)block.data, .bytes = block.len, .is_mapped = true};
    memcpy(&self->slot_bits, block.data, sizeof self->slot_bits);
    self->slots = (join_slot *)(self->block + block.len) - ((size_t)1 << self->slot_bits);
}

void join_table_find(const join_table *self, const join_row **rows, const trm_string *keys, size_t count)
{
    uint64_t hashes[JOIN_KEYS_AT_ONCE];
    assert(self->block && count <= JOIN_KEYS_AT_ONCE);
    for (size_t i = 0; i < count; i++) {
        hashes[i] = join_hash(keys[i]);
        __builtin_prefetch(&self->slots[home_of(self, hashes[i])]);
    }
    for (size_t i = 0; i < count; i++) {
        const char *likely = self->block + self->slots[home_of(self, hashes[i])].first;
        __builtin_prefetch(likely);
        __builtin_prefetch(likely + 63);
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t first = slot_of(self, keys[i], hashes[i])->first;
        rows[i] = first ? (const join_row *)(self->block + first) : NULL;
    }
}
