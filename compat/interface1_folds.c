/* The built-in folds of interface 1. A job that names one gets the equivalent fold of trireme.h, but their
 * functions must work too: a kernel's own fold may call them. */
#include "compat/interface1_self.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

typedef union number {
    uint64_t u;
    int64_t i;
    double f;
} number;

/* Whether `b` replaces `a` as the minimum (sign 1) or maximum (sign -1). The order is total, so that the
 * result does not depend on the order of merging: -0 is less than 0, and a NaN loses against every number. */
static bool replaces(number a, number b, int sign)
{
    if (isnan(a.f) || isnan(b.f))
        return isnan(a.f) && (!isnan(b.f) || b.u < a.u);
    if (a.f == b.f)
        return (signbit(b.f) != 0) == (sign > 0);
    return sign * b.f < sign * a.f;
}

static void init_copy(void *state, const void *value, size_t value_len)
{
    memcpy(state, value, sizeof(number));
}

/* `statement` folds the number b into the number a. */
#define FOLD(name, statement)                                                                                \
    static void merge_##name(void *state, const void *other)                                                 \
    {                                                                                                        \
        number a, b;                                                                                         \
        memcpy(&a, state, sizeof a);                                                                         \
        memcpy(&b, other, sizeof b);                                                                         \
        statement;                                                                                           \
        memcpy(state, &a, sizeof a);                                                                         \
    }                                                                                                        \
    static void add_##name(void *state, const void *value, size_t value_len)                                 \
    {                                                                                                        \
        merge_##name(state, value);                                                                          \
    }                                                                                                        \
    const trm_fold1 trm_fold_##name = {sizeof(number), init_copy, add_##name, merge_##name}

FOLD(sum_u64, a.u += b.u);
FOLD(sum_i64, a.u += b.u);
FOLD(sum_f64, a.f += b.f);
FOLD(min_u64, a = b.u < a.u ? b : a);
FOLD(min_i64, a = b.i < a.i ? b : a);
FOLD(min_f64, a = replaces(a, b, 1) ? b : a);
FOLD(max_u64, a = b.u > a.u ? b : a);
FOLD(max_i64, a = b.i > a.i ? b : a);
FOLD(max_f64, a = replaces(a, b, -1) ? b : a);
FOLD(first_8, a = memcmp(&b.u, &a.u, sizeof a.u) < 0 ? b : a);

static const uint64_t one = 1;

static void init_count(void *state, const void *value, size_t value_len)
{
    memcpy(state, &one, sizeof one);
}

static void add_count(void *state, const void *value, size_t value_len)
{
    merge_sum_u64(state, &one);
}

const trm_fold1 trm_fold_count = {sizeof one, init_count, add_count, merge_sum_u64};

bool trm_interface1_set_fold(trm_source *in, const trm_fold1 *fold)
{
    static const struct {
        const trm_fold1 *old;
        const char *row;
        void (*fold)(void *into, const void *value);
    } built_in[] = {{&trm_fold_sum_u64, "u", trm_sum},      {&trm_fold_sum_i64, "u", trm_sum},
                    {&trm_fold_sum_f64, "f", trm_sum},      {&trm_fold_min_u64, "u", trm_min},
                    {&trm_fold_min_i64, "i", trm_min},      {&trm_fold_min_f64, "f", trm_min},
                    {&trm_fold_max_u64, "u", trm_max},      {&trm_fold_max_i64, "i", trm_max},
                    {&trm_fold_max_f64, "f", trm_max},      {&trm_fold_count, "u", trm_sum},
                    {&trm_fold_first_8, "u", merge_first_8}};
    static char row[24];
    for (size_t i = 0; i < sizeof built_in / sizeof built_in[0]; i++) {
        if (built_in[i].old != fold)
            continue;
        in->value = built_in[i].row;
        in->fold = built_in[i].fold;
        return fold != &trm_fold_count;
    }
    snprintf(row, sizeof row, "%zuu", (fold->state_bytes + 7) / 8);
    in->value = row;
    in->fold = fold->merge;
    return false;
}
