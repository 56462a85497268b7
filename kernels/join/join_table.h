/* A hash table of the rows of join's right side. All rows are added first, and then indexed.
 *
 * It is one block of bytes: a head, the rows, then the slots. Beyond `bytes_max` the block is a mapped file
 * in scratch, so the limit changes the speed and never the result. */
#ifndef TRM_KERNELS_JOIN_TABLE_H
#define TRM_KERNELS_JOIN_TABLE_H

#include "join_pairs.h"

#include <stdio.h>

#define JOIN_KEYS_AT_ONCE 64u /* their cache misses overlap, and their rows stay in the cache */

typedef struct join_row {
    uint64_t
        next; /* the offset of the key's next row, or 0. Until indexed: of the row that was added before */
    uint32_t key_len, others_len;
    char text[]; /* the key, then the others; join_copy can read them */
} join_row;

typedef struct join_slot {
    uint64_t hash;
    uint64_t first; /* the offset of the key's first row; 0: the slot is free */
} join_slot;

typedef struct join_table {
    size_t bytes_max;
    buffer recent; /* what is not in `file` */
    FILE *file;    /* or NULL */
    uint64_t bytes, rows, last;
    char *block; /* NULL until indexed */
    join_slot *slots;
    unsigned slot_bits;
    bool is_mapped;
} join_table;

/* It may allocate twice `bytes_max`. */
void join_table_init(join_table *self, size_t bytes_max);
void join_table_close(join_table *self); /* a zeroed one is allowed */

/* These return false, with errno, if scratch fails. The table can then only be closed. */
bool join_table_add(join_table *self, const join_pair *pair);
bool join_table_index(join_table *self);

/* Replaces the table with a mapped copy of an indexed table's block, which it then owns. */
void join_table_adopt(join_table *self, trm_string block);

/* Sets the first row, or NULL, for each of up to JOIN_KEYS_AT_ONCE keys. */
void join_table_find(const join_table *self, const join_row **rows, const trm_string *keys, size_t count);

/* Returns the key's next row in the order of adding, or NULL. */
static inline const join_row *join_table_next(const join_table *self, const join_row *row)
{
    return row->next ? (const join_row *)(self->block + row->next) : NULL;
}

#endif
