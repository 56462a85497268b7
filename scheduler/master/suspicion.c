/* See suspicion.h. */
#include "scheduler/master/suspicion.h"

#include <stdlib.h>

#define OF_ANY_FAILURE 1u
#define OF_OWN_FAILURE 2u

/* Of the rank and of the host with one number. Both are kept, because a second host may join late. */
typedef struct latest_attempt {
    bool failed_on_rank, failed_on_host;
} latest_attempt;

struct trm_suspicion {
    const trm_turn *turn;
    const trm_ranks *ranks;
    const trm_tasks *tasks;
    uint32_t better_rank; /* what the last search found, which usually ends the next one at once */
    latest_attempt latest[];
};

static void restore_stage(trm_suspicion *self, trm_tasks *tasks, const trm_stage *stage)
{
    for (uint32_t task = stage->begin; task < stage->end; task++) {
        const trm_table_task *known = &self->turn->job->task[task];
        bool names_its_failure = known->failures && !known->counted;
        if (!names_its_failure || known->rank >= self->turn->config->ranks)
            continue;
        trm_tasks_failed_on(tasks, task, known->rank);
        trm_suspicion_note(self, known->rank, true);
    }
}

trm_status trm_suspicion_create(trm_suspicion **out, const trm_turn *turn, const trm_ranks *ranks,
                                trm_tasks *tasks, trm_err *err)
{
    trm_suspicion *self = calloc(1, sizeof *self + turn->config->ranks * sizeof *self->latest);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to track where tasks fail");
    self->turn = turn;
    self->ranks = ranks;
    self->tasks = tasks;
    for (uint32_t i = 0; i < turn->job->stages.count; i++)
        if (turn->job->stage[i].failures && !turn->job->stage[i].is_forgotten)
            restore_stage(self, tasks, &turn->job->stages.at[i]);
    *out = self;
    return TRM_OK;
}

void trm_suspicion_destroy(trm_suspicion *self)
{
    free(self);
}

void trm_suspicion_note(trm_suspicion *self, uint32_t rank, bool has_failed)
{
    uint32_t host = trm_ranks_at(self->ranks, rank)->host;
    self->latest[rank].failed_on_rank = has_failed;
    if (host != TRM_RANK_NONE)
        self->latest[host].failed_on_host = has_failed;
}

static bool has_latest_failed(const trm_suspicion *self, uint32_t rank)
{
    uint32_t host = trm_ranks_at(self->ranks, rank)->host;
    bool is_by_host = trm_ranks_sums(self->ranks)->hosts > 1 && host != TRM_RANK_NONE;
    return is_by_host ? self->latest[host].failed_on_host : self->latest[rank].failed_on_rank;
}

uint32_t trm_suspicion_of(const trm_suspicion *self, uint32_t task, uint32_t rank)
{
    bool failed_there = self->turn->job->task[task].failures &&
                        !trm_ranks_are_apart(self->ranks, trm_tasks_at(self->tasks, task)->failed_on, rank);
    if (failed_there)
        return OF_OWN_FAILURE;
    return has_latest_failed(self, rank) ? OF_ANY_FAILURE : 0;
}

bool trm_suspicion_is_least(trm_suspicion *self, uint32_t task, uint32_t rank)
{
    uint32_t own = trm_suspicion_of(self, task, rank), ranks = self->turn->config->ranks;
    for (uint32_t i = 0; own && i < ranks; i++) {
        uint32_t other = (self->better_rank + i) % ranks;
        if (trm_rank_works(trm_ranks_at(self->ranks, other)) && trm_suspicion_of(self, task, other) < own) {
            self->better_rank = other;
            return false;
        }
    }
    return true;
}
