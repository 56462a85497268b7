/* The conditions of --where as they are written: COLUMN OP CONSTANT. Any thread. */
#ifndef TRM_JOBS_PLAN_CONDITIONS_H
#define TRM_JOBS_PLAN_CONDITIONS_H

#include "jobs/plan/plan.h"

#define TRM_CONDITIONS_MAX 32u

/* How a value compares with a constant. An operator is the set of those that it accepts. */
typedef enum trm_relation {
    TRM_IS_MISSING = 0,
    TRM_IS_LESS = 1,
    TRM_IS_EQUAL = 2,
    TRM_IS_GREATER = 4,
    TRM_IS_UNEQUAL = 8, /* without an order, as X and 1 are */
    TRM_IS_INCOMPARABLE = 16
} trm_relation;

/* Its strings point into the text that was parsed. */
typedef struct trm_where {
    trm_string text;            /* all of it */
    trm_field column, constant; /* without their quotes */
    unsigned accepts;           /* trm_relation */
    bool is_quoted;             /* the constant */
} trm_where;

typedef struct trm_conditions {
    trm_where at[TRM_CONDITIONS_MAX];
    size_t count;
    /* If the program has inputs of other names too: this one's, which may precede a column. Else NULL. */
    const char *input;
} trm_conditions;

/* Accepts any bytes. Returns TRM_EUSAGE unless they are a condition. */
trm_status trm_where_parse(trm_where *self, trm_string text, trm_err *err);

/* Whether the operator is one of < <= > >=. */
static inline bool trm_where_orders(const trm_where *self)
{
    return !(self->accepts & TRM_IS_LESS) != !(self->accepts & TRM_IS_GREATER);
}

/* Appends a condition to spec->where. Returns TRM_EUSAGE or TRM_ENOMEM. */
trm_status trm_conditions_add(trm_spec *spec, const char *text, trm_err *err);

/* Gets those that apply to a source of the plan, without the input's name; none to a side input. Borrows from
 * `spec` and `metadata`, which may be NULL without --where. */
void trm_conditions_of(trm_conditions *out, const trm_spec *spec, const trm_metadata *metadata,
                       uint32_t source);

/* Returns TRM_EUSAGE if a condition applies to no source, or to records that are no rows. */
trm_status trm_conditions_check(const trm_spec *spec, const trm_metadata *metadata, trm_err *err);

/* Completes a message which says that the source lacks the column of a condition. Returns TRM_ETEXT. */
trm_status trm_conditions_blame(const trm_conditions *self, size_t index, trm_err *err);

#endif
