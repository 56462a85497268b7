/* The columns that the directories above a file add, as in sales/year=2024/town=Oslo/0.parquet. */
#ifndef TRM_WORKERS_INPUT_HIVE_PATH_H
#define TRM_WORKERS_INPUT_HIVE_PATH_H

#include "jobs/trireme.h"

#include <limits.h>

#define TRM_HIVE_COLUMNS_MAX 32u

typedef struct trm_hive_path {
    size_t count;
    size_t far; /* so many of the first lie above another directory, and count only if the job names them */
    const char *name[TRM_HIVE_COLUMNS_MAX]; /* the outermost first; all differ */
    trm_string value[TRM_HIVE_COLUMNS_MAX]; /* empty: null */
    char text[PATH_MAX];                    /* holds them, so the struct must not be copied */
} trm_hive_path;

/* Accepts any path. */
void trm_hive_path_parse(trm_hive_path *self, const char *path);

#endif
