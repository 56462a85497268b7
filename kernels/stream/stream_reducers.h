/* The built-in reducers of stream.c: count, sum, min, max and mean. */
#ifndef TRM_KERNELS_STREAM_REDUCERS_H
#define TRM_KERNELS_STREAM_REDUCERS_H

#include <trireme.h>

struct ready_made {
    const char *name, *value; /* value: a row format */
    void (*fold)(void *into, const void *value);
};

extern const struct ready_made ready_made[5];
extern const struct ready_made *ready; /* the built-in reduce in use, or NULL */
extern bool warned_of_null;

int write_mean(trm_task *task, const void *key, size_t key_len, trm_records *values);
/* Takes a line for a built-in reduce of numbers. Skips blank lines, and comments without a tab. */
void fold_line(trm_task *task, const char *line, size_t len);
/* A built-in reduce without a map takes the first two fields of CSV. */
int map_row(trm_task *task, const trm_record *line);
/* Like map_row, for the rows of a file with a format. */
int fold_rows(trm_task *task, const trm_record *block, size_t width);

#endif
