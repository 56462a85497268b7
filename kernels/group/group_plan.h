/* What group computes: its keys, its aggregates, and where their states lie in a value. The other files of
 * the job only read the plan. */
#ifndef TRM_KERNELS_GROUP_PLAN_H
#define TRM_KERNELS_GROUP_PLAN_H

#include "extremes.h"
#include "group_sums.h"

#define SUM_BYTES (40u + TRM_NUMBER_BYTES) /* for writing a sum: its whole part, then its decimals */

enum { MISSING_VALUES }; /* the job's totals */

typedef enum kind { SUM, MIN, MAX, MEAN, SD, KINDS } kind;

typedef struct aggregate {
    kind what;
    size_t field;    /* among the source's fields */
    size_t at;       /* the first word of its state */
    uint32_t places; /* group_decimals.h; 0: its column has no decimals */
    text_order order;
} aggregate;

typedef struct group_plan {
    size_t keys; /* the first fields */
    size_t count;
    const aggregate *aggregates; /* in the order of the output */
    size_t words;                /* of a value: the count of rows, then the states */
    size_t extreme_words;
    const uint64_t *no_rows; /* the value with which a group begins */
    bool as_text;
    bool has_types; /* the output has: group_typed.c */
} group_plan;

extern group_plan plan __attribute__((visibility("hidden")));

typedef struct group_request {
    const char *by, *columns[KINDS]; /* lists of fields */
    bool as_text;
    uint64_t text_bytes; /* 0: the default */
} group_request;

/* Sets the source's fields, row and fold. Borrows the lists. */
void group_plan_describe(trm_source *source, const group_request *request);
/* The job's setup: makes the plan, for which ranges need the header. */
int group_plan_make(trm_task *task);

/* group_map.c: the source's functions. */
int group_begin_map(trm_task *task);
int group_map(trm_task *task, const trm_batch *batch);
int group_end_map(trm_task *task);

/* group_output.c */
void group_begin_output(trm_task *task);
int group_reduce(trm_task *task, const void *key, size_t len, trm_records *values);
const char *group_header(trm_task *task);
/* Sets *out to an aggregate's text, which may lie in `room`. Returns as trm_fail does. */
int group_spell_aggregate(trm_task *task, trm_field *out, char room[SUM_BYTES], const aggregate *of,
                          const uint64_t *value);

/* group_typed.c. Every task declares the columns, after it has made the plan. */
void group_declare_columns(trm_task *task);
int group_write_typed(trm_task *task, const void *key, size_t len, const uint64_t *value);

static inline bool is_extreme(kind what)
{
    return what == MIN || what == MAX;
}

/* Empties a buffer, and returns room for an array in it. */
static inline void *array_in(buffer *self, size_t count, size_t size)
{
    self->len = 0;
    return extend(self, count * size);
}

#endif
