/* The short way of dialect.h to split one row. */
#ifndef TRM_WORKERS_INPUT_PLAIN_ROW_H
#define TRM_WORKERS_INPUT_PLAIN_ROW_H

#include "workers/input/byte_search.h"
#include "workers/input/dialect.h"

#define TRM_PLAIN_STEP_BYTES 64u /* most rows take one step, so the length of its loop is predicted */

/* Returns a bit for each `byte` among the first `left` bytes, or a step of them. `left` is not 0. */
static inline uint64_t trm_plain_find(const char *at, size_t left, char byte)
{
    uint64_t bits = trm_search_all(at, byte) | trm_search_all(at + 16, byte) << 16;
    if (left > 32)
        bits |= (uint64_t)(trm_search_all(at + 32, byte) | trm_search_all(at + 48, byte) << 16) << 32;
    return left < TRM_PLAIN_STEP_BYTES ? bits & ((1ull << left) - 1) : bits;
}

/* Stores the column and the flags as one word. */
static inline void trm_plain_field(trm_field *out, const char *begin, const char *end, uint32_t column)
{
    static_assert(sizeof *out - offsetof(trm_field, column) == sizeof(uint64_t), "they fill a word");
    out->data = begin;
    out->len = (size_t)(end - begin);
    trm_store_u64((char *)out + offsetof(trm_field, column), column);
}

/* Like trm_splitter_split_padded. Returns false for quotes, for blanks as the separator, and if the splitter
 * may lack room: call that function then. */
__attribute__((always_inline)) static inline bool
trm_splitter_split_plain(trm_splitter *self, trm_dialect dialect, const char *row, size_t len)
{
    trm_field *field = self->field;
    const char *begin = row;
    size_t count = 0;
    if (dialect.separator == ' ' || !len)
        return false;
    for (size_t at = 0; at < len; at += TRM_PLAIN_STEP_BYTES) {
        if (count + TRM_PLAIN_STEP_BYTES >= self->room ||
            (dialect.quotes && trm_plain_find(row + at, len - at, '"')))
            return false;
        for (uint64_t bits = trm_plain_find(row + at, len - at, dialect.separator); bits; bits &= bits - 1) {
            const char *end = row + at + (unsigned)__builtin_ctzll(bits);
            trm_plain_field(field++, begin, end, (uint32_t)count++);
            begin = end + 1;
        }
    }
    trm_plain_field(field, begin, row + len, (uint32_t)count);
    self->count = count + 1;
    self->quoted = false;
    return true;
}

#endif
