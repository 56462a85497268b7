/* State that all the master's modules read: the time, the job and its logged state. Only master.c writes
 * it.
 *
 * Any module can request that the job end or that this master step down. No task starts after that, and
 * master.c carries out the request before the turn ends. */
#ifndef TRM_SCHEDULER_MASTER_TURN_H
#define TRM_SCHEDULER_MASTER_TURN_H

#include "jobs/table/table.h"
#include "runtime/base/clock.h"
#include "scheduler/master/master.h"
#include "scheduler/master/tasks/task_list.h"

#define TRM_RANK_NONE UINT32_MAX
#define TRM_SEND_AGAIN_MS 1u /* retry interval when a rank's send queue is full */

typedef enum trm_ending { /* later values override earlier ones */
                          TRM_ENDING_NONE = 0,
                          TRM_ENDING_INTERRUPT, /* stop as if interrupted; the same command resumes */
                          TRM_ENDING_FAIL,      /* the job fails */
                          TRM_ENDING_GIVE_UP,   /* no rank could continue; the job may be resumed */
                          TRM_ENDING_UNABLE,    /* this rank can no longer lead; another may */
                          TRM_ENDING_DEPOSED    /* another rank leads */
} trm_ending;

typedef enum trm_life {                     /* of a master */
                        TRM_LIFE_BEGIN = 0, /* waiting for EPOCH and SUBMIT to commit */
                        TRM_LIFE_RUN,
                        TRM_LIFE_FLUSH, /* waiting for FINISH or, if interrupted, all proposals */
                        TRM_LIFE_END,   /* sending END and waiting for BYEs */
                        TRM_LIFE_ENDED
} trm_life;

typedef struct trm_verdict {
    trm_ending ending;
    trm_status status;
    char why[TRM_TEXT_BYTES_MAX];
} trm_verdict;

typedef struct trm_turn {
    const trm_master_config *config;
    const trm_table *table;
    const trm_table_job *job;     /* of the table; NULL before the job has begun */
    const trm_warnings *warnings; /* all that this master knows; NULL before the job runs */
    uint64_t epoch, term;
    uint32_t own_rank;
    uint64_t now_ns, wall_ms;
    uint64_t begun_ns, run_ns; /* when this master started; when it began to run the job */
    trm_life life;
    bool follows;      /* this launch had an earlier master */
    bool interrupted;  /* stopping early; committed parts are still published */
    bool is_saving;    /* interrupted or failed, and writing its last checkpoint */
    bool awaits_exits; /* see retirement.h */
    trm_verdict *verdict;
} trm_turn;

/* Requests an ending. Keeps the status and message of the first request of the strongest kind. */
void trm_turn_end(const trm_turn *self, trm_ending ending, trm_status status, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Whether the master dispatches tasks and accepts their reports. */
static inline bool trm_turn_runs(const trm_turn *self)
{
    return self->life == TRM_LIFE_RUN && self->verdict->ending == TRM_ENDING_NONE;
}

/* Wraps around after 49 days: use only for differences. */
static inline uint32_t trm_turn_ms(const trm_turn *self)
{
    return (uint32_t)(self->now_ns / TRM_NS_PER_MS);
}

static inline uint64_t trm_turn_in(const trm_turn *self, uint64_t ms)
{
    return self->now_ns + ms * TRM_NS_PER_MS;
}

static inline void trm_wake_at(uint64_t *wake_ns, uint64_t at_ns)
{
    if (at_ns < *wake_ns)
        *wake_ns = at_ns;
}

/* Whether the stage maps a job that is cut by records, whose tasks may differ widely in cost. */
static inline bool trm_turn_maps_by_records(const trm_turn *self, uint32_t stage)
{
    const trm_stage *at = &self->job->stages.at[stage];
    return at->kind == TRM_STAGE_MAP && self->config->submission->metadata.job[at->job].by_records;
}

/* A bundled kernel depends on nothing but its input, so no outage can explain its failure. */
static inline bool trm_turn_runs_user_code(const trm_turn *self)
{
    return self->config->submission->metadata.has_user_code || self->config->spec->has_commands;
}

#endif
