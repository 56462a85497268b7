/* The axes of a source of arrays over all its files. One executor of each host opens every file for them. */
#ifndef TRM_WORKERS_TASK_OUTPUTS_JOINED_AXES_H
#define TRM_WORKERS_TASK_OUTPUTS_JOINED_AXES_H

#include "workers/task/tables/input_table.h"

typedef enum trm_joining {
    TRM_JOINED_SAME = 0, /* all files have the first one's */
    TRM_JOINED_MERGED,   /* the coordinates of all files, in order and each once */
    TRM_JOINED_STACKED   /* it has none, so the files follow each other */
} trm_joining;

typedef struct trm_joined_axis {
    trm_axis whole; /* its name is NULL if the axis is not from a source */
    trm_joining how;
    unsigned source;
    size_t number;          /* among the source's axes */
    const double *bounds;   /* MERGED: two per coordinate, or NULL */
    const uint64_t *before; /* STACKED: by file of the source */
    trm_string *labels;     /* the memory of whole.label, if the caller must free it */
} trm_joined_axis;

/* Sets *out, valid until the task ends. `source` has arrays. Ends the attempt on failure. */
void trm_joined_axis_get(trm_joined_axis *out, trm_attempt *attempt, unsigned source, size_t number);
/* Returns the joined index of position `i` along this axis of a batch of the file that is being read. */
uint64_t trm_joined_axis_index(const trm_joined_axis *self, trm_attempt *attempt, const trm_axis *of_batch,
                               uint64_t i);

#endif
