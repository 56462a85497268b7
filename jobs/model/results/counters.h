/* Counters measure a job's work in records and bytes. An attempt sends its counters in its report; they
 * are applied with its commit, or never. User-defined counts are totals (jobs/model/results/total.h). */
#ifndef TRM_JOBS_MODEL_RESULTS_COUNTERS_H
#define TRM_JOBS_MODEL_RESULTS_COUNTERS_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"

typedef enum trm_counter {
    TRM_COUNTER_MAP_RECORDS_IN = 0,
    TRM_COUNTER_MAP_BYTES_IN,         /* as read, uncompressed */
    TRM_COUNTER_MAP_RECORDS_OUT,      /* emitted by map */
    TRM_COUNTER_MAP_BYTES_OUT,        /* keys and values emitted by map */
    TRM_COUNTER_COMBINE_RECORDS_OUT,  /* written to runs, after fold or combine */
    TRM_COUNTER_SPILLS,               /* sorted segments written by maps */
    TRM_COUNTER_RUN_BYTES_RAW,        /* run blocks before compression */
    TRM_COUNTER_RUN_BYTES_STORED,     /* run blocks as written */
    TRM_COUNTER_SHUFFLE_LOCAL_BYTES,  /* stored bytes of runs opened in place */
    TRM_COUNTER_SHUFFLE_REMOTE_BYTES, /* stored bytes fetched over MPI */
    TRM_COUNTER_SHUFFLE_RAW_BYTES,    /* both, uncompressed */
    TRM_COUNTER_MERGE_PASSES,         /* not counting the final pass */
    TRM_COUNTER_MERGE_BYTES,          /* stored bytes written by those passes */
    TRM_COUNTER_REDUCE_KEYS_IN,
    TRM_COUNTER_REDUCE_RECORDS_IN,
    TRM_COUNTER_OUTPUT_RECORDS,
    TRM_COUNTER_OUTPUT_BYTES,        /* of parts, as written */
    TRM_COUNTER_MAP_RECORDS_SKIPPED, /* withheld from map by --skip-bad-records */
    TRM_COUNTER_PAIRS_ESCAPED,       /* written as text with a newline or tab that became \n or \t */
    TRM_COUNTER_MAP_TASKS_REUSED,    /* replayed from the store of --reuse */
    TRM_COUNTER_MAP_TASKS_ADOPTED,   /* those of them that another version has computed */
    TRM_COUNTER_COUNT
} trm_counter;

/* JSON has the later counters only if they are not 0, so a total may have the name of one. */
#define TRM_COUNTERS_OF_ALL_JOBS TRM_COUNTER_MAP_TASKS_REUSED

typedef struct trm_counters {
    uint64_t value[TRM_COUNTER_COUNT];
} trm_counters;

/* False for a map that was replayed or has skipped all its records, and so succeeds whether or not its kernel
 * works. */
static inline bool trm_counters_show_work(const trm_counters *self)
{
    if (self->value[TRM_COUNTER_MAP_TASKS_REUSED])
        return false;
    return self->value[TRM_COUNTER_MAP_RECORDS_IN] || !self->value[TRM_COUNTER_MAP_RECORDS_SKIPPED];
}

/* Returns a name such as "map_records_in", or NULL if `counter` is out of range. */
const char *trm_counter_name(unsigned counter);
void trm_counters_add(trm_counters *self, const trm_counters *other);
/* Encodes only the nonzero counters. */
void trm_counters_encode(const trm_counters *self, trm_writer *out);
/* Marks `in` failed on anything that encode does not write. */
void trm_counters_decode(trm_counters *self, trm_reader *in);

#endif
