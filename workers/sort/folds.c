#include "workers/sort/folds.h"

#include "workers/runs/record.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* The fold in progress, or NULL. trm_sum, trm_min and trm_max get the row's types from it, because their
 * arguments are untyped. */
static const trm_fold *current;
static size_t current_bytes;

enum { SUM, MIN, MAX, OWN };

static trm_fold_op op_of(int what, char type)
{
    static const trm_fold_op ops[][3] = {
        [SUM] = {TRM_FOLD_OP_SUM_U64, TRM_FOLD_OP_SUM_U64, TRM_FOLD_OP_SUM_F64},
        [MIN] = {TRM_FOLD_OP_MIN_U64, TRM_FOLD_OP_MIN_I64, TRM_FOLD_OP_MIN_F64},
        [MAX] = {TRM_FOLD_OP_MAX_U64, TRM_FOLD_OP_MAX_I64, TRM_FOLD_OP_MAX_F64},
    };
    return ops[what][type == 'u' ? 0 : type == 'i' ? 1 : 2];
}

static int kind_of(const trm_fold *self)
{
    if (self->call == trm_sum)
        return SUM;
    if (self->call == trm_min)
        return MIN;
    return self->call == trm_max ? MAX : OWN;
}

void trm_fold_init(trm_fold *self, void (*call)(void *into, const void *value), const trm_row *row)
{
    *self = (trm_fold){.bytes = (size_t)row->numbers * 8,
                       .op = TRM_FOLD_OP_CALL,
                       .wide = row->open || row->numbers > TRM_FOLD_NUMBERS_MAX,
                       .only_type = row->piece[0].type,
                       .call = call,
                       .row = *row};
    for (uint32_t i = 1; i < row->pieces; i++)
        if (row->piece[i].type != self->only_type)
            self->only_type = 0;
    int what = kind_of(self);
    if (what == OWN)
        return;
    self->op = TRM_FOLD_OP_ROW;
    if (self->wide)
        return;
    for (uint32_t i = 0; i < row->numbers; i++)
        self->number[i] = (uint8_t)op_of(what, trm_row_type(row, i));
    if (self->only_type)
        self->only_op = (trm_fold_op)self->number[0];
    if (row->numbers == 1)
        self->op = (trm_fold_op)self->number[0];
}

bool trm_fold_is_exact(const trm_fold *self)
{
    bool has_doubles = false;
    for (uint32_t i = 0; i < self->row.pieces; i++)
        has_doubles |= self->row.piece[i].type == 'f';
    return kind_of(self) != OWN && !(kind_of(self) == SUM && has_doubles);
}

void trm_fold_call(const trm_fold *self, void *into, const void *value)
{
    uint64_t aligned[2][TRM_FOLD_NUMBERS_MAX];
    trm_copy_words(aligned[0], into, self->bytes);
    if ((uintptr_t)value % 8) {
        trm_copy_words(aligned[1], value, self->bytes);
        value = aligned[1];
    }
    current = self;
    current_bytes = self->bytes;
    self->call(aligned[0], value);
    current = NULL;
    trm_copy_words(into, aligned[0], self->bytes);
}

void trm_fold_vector(const trm_fold *self, void *into, const void *value, size_t len, void *spare)
{
    if (!len)
        return;
    if (self->op == TRM_FOLD_OP_CALL && (uintptr_t)value % 8)
        value = memcpy(spare, value, len);
    current = self;
    current_bytes = len;
    self->call(into, value);
    current = NULL;
}

/* The numbers of a piece of the row, in a value of `len` bytes. */
static size_t count_of(const trm_fold *self, const trm_row_piece *piece, size_t len)
{
    return piece->count ? piece->count : (len - self->bytes) / 8;
}

static uint64_t extreme_identity(int what, char type)
{
    if (type == 'f')
        return trm_fold_bits(what == MIN ? HUGE_VAL : -HUGE_VAL);
    uint64_t largest = type == 'u' ? UINT64_MAX : INT64_MAX;
    return what == MIN ? largest : ~largest;
}

void trm_fold_identity(const trm_fold *self, void *out, size_t len)
{
    int what = kind_of(self);
    uint64_t *to = out;
    if (what == SUM || what == OWN) {
        memset(out, 0, len);
        return;
    }
    for (const trm_row_piece *piece = self->row.piece; piece < self->row.piece + self->row.pieces; piece++) {
        uint64_t identity = extreme_identity(what, piece->type);
        for (size_t left = count_of(self, piece, len); left; left--)
            *to++ = identity;
    }
}

trm_status trm_fold_refuse_lengths(size_t len, size_t other_len, trm_err *err)
{
    return trm_err_set(err, TRM_EREFUSED,
                       "one key has values of %zu and of %zu numbers, which cannot be folded: give all "
                       "values of a key the same length",
                       len / 8, other_len / 8);
}

/* Two numbers, which every processor with vectors has room for. */
typedef uint64_t two_u64 __attribute__((vector_size(16), aligned(1)));
typedef int64_t two_i64 __attribute__((vector_size(16)));
typedef double two_f64 __attribute__((vector_size(16)));

static inline two_u64 choose(two_i64 takes_a, two_u64 a, two_u64 b)
{
    return ((two_u64)takes_a & a) | (~(two_u64)takes_a & b);
}

__attribute__((always_inline)) static inline two_u64 fold_two(trm_fold_op op, two_u64 a, two_u64 b)
{
    two_f64 x = (two_f64)a, y = (two_f64)b;
    if (op == TRM_FOLD_OP_SUM_U64)
        return a + b;
    if (op == TRM_FOLD_OP_SUM_F64)
        return (two_u64)(x + y);
    two_i64 differ = (x < y) | (x > y); /* else zeros and NaN have their rules */
    if (op == TRM_FOLD_OP_MIN_F64 && differ[0] & differ[1])
        return choose(x < y, a, b);
    if (op == TRM_FOLD_OP_MAX_F64 && differ[0] & differ[1])
        return choose(x > y, a, b);
    return (two_u64){trm_fold_u64(op, a[0], b[0]), trm_fold_u64(op, a[1], b[1])};
}

__attribute__((always_inline)) static inline void fold_range(trm_fold_op op, uint8_t *into,
                                                             const uint8_t *value, size_t at, size_t end)
{
    /* SSE2 cannot compare integers of 64 bits. */
    bool has_vectors = op == TRM_FOLD_OP_SUM_U64 || op == TRM_FOLD_OP_SUM_F64 || op == TRM_FOLD_OP_MIN_F64 ||
                       op == TRM_FOLD_OP_MAX_F64;
    for (; has_vectors && at + 2 * sizeof(two_u64) <= end; at += 2 * sizeof(two_u64)) {
        two_u64 *to = (two_u64 *)(into + at);
        const two_u64 *from = (const two_u64 *)(value + at);
        to[0] = fold_two(op, to[0], from[0]);
        to[1] = fold_two(op, to[1], from[1]);
    }
    for (; at < end; at += 8)
        trm_fold_number(op, into + at, value + at);
}

/* Inlined, so that each kind and type has a loop of its own. */
__attribute__((always_inline)) static inline void fold_each(int what, void *into, const void *value)
{
    if (!current) {
        fprintf(stderr, "trireme: the kernel called trm_sum, trm_min or trm_max outside of a fold\n");
        abort();
    }
    const trm_row *row = &current->row;
    size_t from = 0;
    for (const trm_row_piece *piece = row->piece; piece < row->piece + row->pieces; piece++) {
        size_t end = from + 8 * count_of(current, piece, current_bytes);
        if (piece->type == 'f')
            fold_range(op_of(what, 'f'), into, value, from, end);
        else if (piece->type == 'i')
            fold_range(op_of(what, 'i'), into, value, from, end);
        else
            fold_range(op_of(what, 'u'), into, value, from, end);
        from = end;
    }
}

void trm_sum(void *into, const void *value)
{
    fold_each(SUM, into, value);
}

void trm_min(void *into, const void *value)
{
    fold_each(MIN, into, value);
}

void trm_max(void *into, const void *value)
{
    fold_each(MAX, into, value);
}
