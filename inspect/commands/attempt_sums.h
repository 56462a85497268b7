/* What the entries of a queue's log say of sizes, interruptions and hosts, in bounded memory. */
#ifndef TRM_INSPECT_ATTEMPT_SUMS_H
#define TRM_INSPECT_ATTEMPT_SUMS_H

#include "jobs/queue/queue_entry.h"

#define TRM_USAGES_MAX 1021u /* a later submission or command replaces the one in its place */
#define TRM_INTERRUPTED_MAX 1021u
#define TRM_UNFIT_HOSTS_MAX 8u

/* Of the successes of a submission whose commands have one size. */
typedef struct trm_usage {
    uint64_t id; /* 0: unused */
    trm_needs asked;
    uint64_t peak_kib;
    uint64_t took_ms; /* sum over those that were long enough to measure */
    double cores;     /* the highest mean among those */
} trm_usage;

/* A command without a result. */
typedef struct trm_interrupted {
    uint64_t key;
    trm_queue_ref ref;
    uint32_t number; /* as in trm_queue_result */
    uint32_t times;  /* 0: unused */
    uint8_t cause;   /* the last */
    uint64_t longest_ms;
} trm_interrupted;

typedef struct trm_unfit_host {
    char name[64];
    uint64_t times, id, wall_ms; /* 0 times: unused; the last submission, and when */
} trm_unfit_host;

/* Zero it to begin. */
typedef struct trm_attempt_sums {
    trm_usage usage[TRM_USAGES_MAX];
    trm_interrupted interrupted[TRM_INTERRUPTED_MAX];
    trm_unfit_host unfit[TRM_UNFIT_HOSTS_MAX];
} trm_attempt_sums;

/* Takes the next entry. In a farm, each run is a submission, so a command is known by its words. */
void trm_attempt_sums_add(trm_attempt_sums *self, uint64_t number, const trm_queue_entry *entry,
                          bool is_farm);

#endif
