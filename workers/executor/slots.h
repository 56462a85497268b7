/* What each executor has for itself on its host, and tells user code through the environment: a number, its
 * cores and, with --gpus, its GPUs. Ranks that were given the same GPUs divide them, so executors
 * share one only with --gpu-shares, whatever they run or retry. */
#ifndef TRM_WORKERS_EXECUTOR_SLOTS_H
#define TRM_WORKERS_EXECUTOR_SLOTS_H

#include "jobs/model/spec.h"
#include "runtime/host/gpus.h"
#include "runtime/host/team.h"

typedef struct trm_slots_lender {
    uint32_t local_rank;
    char **variables; /* borrowed from the team, which the supervisor and its children never close */
} trm_slots_lender;

typedef struct trm_slots {
    uint32_t local_rank, local_ranks;
    unsigned cores;     /* of each executor */
    bool threads_float; /* executors share their processors, so a kernel's OpenMP must not bind */
    bool starts_mpi;    /* commands may be MPI programs, which must stay on this host */

    /* With --gpus. */
    unsigned gpus, groups; /* per executor; how many such groups this rank has */
    unsigned first;        /* this rank's first in `given` */
    trm_gpus given;
    /* Executors beyond the rank's own take the numbers and variables of those that its lenders would have. */
    unsigned own_executors; /* 0: all */
    trm_slots_lender lender[TRM_TEAM_RANKS_MAX];
} trm_slots;

/* Finds this rank's GPUs if `gpus` is not 0. TRM_ELAUNCH: there are not enough for one executor. */
trm_status trm_slots_init(trm_slots *self, uint32_t local_rank, uint32_t local_ranks, unsigned gpus,
                          unsigned host_cores, trm_err *err);

/* For a rank that serves a queue: takes its share of the GPUs, if there are any. `groups` counts them. */
void trm_slots_share_gpus(trm_slots *self, unsigned host_cores);

/* In an executor's process, before trm_environment_enter: chooses the environment of the rank whose cores it
 * uses. */
void trm_slots_choose_environment(const trm_slots *self, unsigned executor);

/* Sets the variables in an executor's process, after trm_environment_enter. */
void trm_slots_enter(const trm_slots *self, unsigned executor);
/* The same for a command of a queue, which has the cores of `places` executors, and the set `gpus`. */
void trm_slots_enter_command(const trm_slots *self, unsigned executor, unsigned places, uint64_t gpus);

#endif
