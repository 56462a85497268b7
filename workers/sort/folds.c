#include "workers/sort/folds.h"

#include "workers/runs/record.h"

#include <stdio.h>
#include <stdlib.h>

/* The fold in progress, or NULL. trm_sum, trm_min and trm_max get the row's types from it, because their
 * arguments are untyped. */
static const trm_fold *current;

enum { SUM, MIN, MAX };

static trm_fold_op op_of(int what, char type)
{
    static const trm_fold_op ops[][3] = {
        [SUM] = {TRM_FOLD_OP_SUM_U64, TRM_FOLD_OP_SUM_U64, TRM_FOLD_OP_SUM_F64},
        [MIN] = {TRM_FOLD_OP_MIN_U64, TRM_FOLD_OP_MIN_I64, TRM_FOLD_OP_MIN_F64},
        [MAX] = {TRM_FOLD_OP_MAX_U64, TRM_FOLD_OP_MAX_I64, TRM_FOLD_OP_MAX_F64},
    };
    return ops[what][type == 'u' ? 0 : type == 'i' ? 1 : 2];
}

void trm_fold_init(trm_fold *self, void (*call)(void *into, const void *value), const trm_row *row)
{
    int what = call == trm_sum ? SUM : call == trm_min ? MIN : call == trm_max ? MAX : -1;
    *self = (trm_fold){.bytes = (size_t)row->numbers * 8, .op = TRM_FOLD_OP_CALL, .call = call};
    for (uint32_t i = 0; i < row->numbers; i++) {
        self->type[i] = trm_row_type(row, i); /* a user fold may call a built-in one */
        self->number[i] = (uint8_t)(what < 0 ? TRM_FOLD_OP_CALL : op_of(what, self->type[i]));
    }
    if (what >= 0)
        self->op = row->numbers == 1 ? (trm_fold_op)self->number[0] : TRM_FOLD_OP_ROW;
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
    self->call(aligned[0], value);
    current = NULL;
    trm_copy_words(into, aligned[0], self->bytes);
}

static void fold_each(int what, void *into, const void *value)
{
    uint64_t *to = into;
    const uint64_t *more = value;
    if (!current) {
        fprintf(stderr, "trireme: the kernel called trm_sum, trm_min or trm_max outside of a fold\n");
        abort();
    }
    for (size_t i = 0; i < current->bytes / 8; i++)
        to[i] = trm_fold_u64(op_of(what, current->type[i]), to[i], more[i]);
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
