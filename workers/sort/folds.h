/* Fold functions, which merge two values of a key. The built-in ones from trireme.h are recognised here,
 * so that hot loops can avoid the call. */
#ifndef TRM_WORKERS_FOLDS_H
#define TRM_WORKERS_FOLDS_H

#include "jobs/model/row.h"
#include "runtime/base/bytes.h"

#include <assert.h>

#define TRM_FOLD_NUMBERS_MAX (TRM_FOLD_BYTES_MAX / 8) /* of a fold that is not wide */

typedef enum trm_fold_op {
    TRM_FOLD_OP_CALL = 0, /* user-defined function */
    TRM_FOLD_OP_ROW,      /* built-in over several numbers, with one op each */
    TRM_FOLD_OP_SUM_U64,  /* and i64: the same bits */
    TRM_FOLD_OP_SUM_F64,
    TRM_FOLD_OP_MIN_U64,
    TRM_FOLD_OP_MAX_U64,
    TRM_FOLD_OP_MIN_I64,
    TRM_FOLD_OP_MAX_I64,
    TRM_FOLD_OP_MIN_F64,
    TRM_FOLD_OP_MAX_F64
} trm_fold_op;

/* A fold over a row of numbers. */
typedef struct trm_fold {
    size_t bytes; /* of a value; the least, if the row is open */
    trm_fold_op op;
    bool wide;           /* the row is open or long, so only trm_fold_vector folds it */
    char only_type;      /* of all numbers; 0: they have several */
    trm_fold_op only_op; /* of all numbers, if built-in and not wide; otherwise TRM_FOLD_OP_CALL */
    uint8_t number[TRM_FOLD_NUMBERS_MAX]; /* trm_fold_op of each number, if built-in and not wide */
    void (*call)(void *into, const void *value);
    trm_row row;
} trm_fold;

/* `call` may be built-in or user-defined. The row must have numbers and nothing else. */
void trm_fold_init(trm_fold *self, void (*call)(void *into, const void *value), const trm_row *row);

/* Folds values of `len` bytes, which fit the row, whether it is wide or not. `into` is aligned. A user's
 * function needs `len` aligned bytes at `spare`, in case `value` is not. */
void trm_fold_vector(const trm_fold *self, void *into, const void *value, size_t len, void *spare);
/* Writes the aligned value with which a key begins: a built-in fold's identity, or else zeros. */
void trm_fold_identity(const trm_fold *self, void *out, size_t len);
/* Returns TRM_EREFUSED, for two values of one key with these lengths in bytes. */
trm_status trm_fold_refuse_lengths(size_t len, size_t other_len, trm_err *err);

static inline double trm_fold_f64(uint64_t bits)
{
    double v;
    memcpy(&v, &bits, 8);
    return v;
}
static inline uint64_t trm_fold_bits(double value)
{
    uint64_t v;
    memcpy(&v, &value, 8);
    return v;
}

/* Doubles in one total order, so that min and max do not depend on the order of merging:
 * by value, -0 before +0; not-a-number after everything (min) or before everything (max). */
static inline uint64_t trm_fold_min_f64_bits(uint64_t a, uint64_t b)
{
    double x = trm_fold_f64(a), y = trm_fold_f64(b);
    if (x != x)
        return y != y && b < a ? b : (y != y ? a : b);
    if (y != y)
        return a;
    return x < y ? a : y < x ? b : (a | b);
}
static inline uint64_t trm_fold_max_f64_bits(uint64_t a, uint64_t b)
{
    double x = trm_fold_f64(a), y = trm_fold_f64(b);
    if (x != x)
        return y != y && b < a ? b : (y != y ? a : b);
    if (y != y)
        return a;
    return x > y ? a : y > x ? b : (a & b);
}

/* Folds two numbers; `op` must not be CALL or ROW. */
__attribute__((always_inline)) static inline uint64_t trm_fold_u64(trm_fold_op op, uint64_t a, uint64_t b)
{
    switch (op) {
    case TRM_FOLD_OP_SUM_U64:
        return a + b;
    case TRM_FOLD_OP_SUM_F64:
        return trm_fold_bits(trm_fold_f64(a) + trm_fold_f64(b));
    case TRM_FOLD_OP_MIN_U64:
        return a < b ? a : b;
    case TRM_FOLD_OP_MAX_U64:
        return a > b ? a : b;
    case TRM_FOLD_OP_MIN_I64:
        return (int64_t)a < (int64_t)b ? a : b;
    case TRM_FOLD_OP_MAX_I64:
        return (int64_t)a > (int64_t)b ? a : b;
    case TRM_FOLD_OP_MIN_F64:
        return trm_fold_min_f64_bits(a, b);
    case TRM_FOLD_OP_MAX_F64:
        return trm_fold_max_f64_bits(a, b);
    case TRM_FOLD_OP_CALL:
    case TRM_FOLD_OP_ROW:
        break;
    }
    return a;
}

/* trm_fold_into for a user's function. */
void trm_fold_call(const trm_fold *self, void *into, const void *value);

__attribute__((always_inline)) static inline void trm_fold_number(trm_fold_op op, void *into,
                                                                  const void *value)
{
    uint64_t a = trm_load_u64(into), b = trm_load_u64(value);
    trm_store_u64(into, op == TRM_FOLD_OP_SUM_U64   ? a + b /* sums need no jump table */
                        : op == TRM_FOLD_OP_SUM_F64 ? trm_fold_u64(TRM_FOLD_OP_SUM_F64, a, b)
                                                    : trm_fold_u64(op, a, b));
}

__attribute__((always_inline)) static inline void trm_fold_numbers(trm_fold_op op, uint8_t *into,
                                                                   const uint8_t *value, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += 8)
        trm_fold_number(op, into + at, value + at);
}

/* Folds `value` into `into`. Both may be unaligned. */
__attribute__((always_inline)) static inline void trm_fold_into(const trm_fold *self, void *into,
                                                                const void *value)
{
    if (self->op > TRM_FOLD_OP_ROW)
        trm_fold_number(self->op, into, value);
    else if (self->op == TRM_FOLD_OP_CALL)
        trm_fold_call(self, into, value);
    else if (self->only_op == TRM_FOLD_OP_SUM_F64)
        trm_fold_numbers(TRM_FOLD_OP_SUM_F64, into, value, self->bytes);
    else if (self->only_op == TRM_FOLD_OP_SUM_U64)
        trm_fold_numbers(TRM_FOLD_OP_SUM_U64, into, value, self->bytes);
    else
        for (size_t i = 0, numbers = self->bytes / 8; i < numbers; i++)
            trm_fold_number((trm_fold_op)self->number[i], (uint8_t *)into + 8 * i,
                            (const uint8_t *)value + 8 * i);
}

/* The same for a row of one number. */
static inline uint64_t trm_fold_one(const trm_fold *self, uint64_t into, uint64_t value)
{
    assert(self->bytes <= sizeof into);
    trm_fold_into(self, &into, &value);
    return into;
}

/* Whether the result is the same in whatever groups the values are folded. */
bool trm_fold_is_exact(const trm_fold *self);

#endif
