/* See suspicion.h. */
#include "scheduler/master/ranks/suspicion.h"

#include <stdlib.h>

#define COUNT_MAX 8u /* so many successes clear any place */

/* Of the rank and of the host with one number. Both are kept, because a second host may join late. */
typedef struct counts {
    uint8_t of_rank, of_host;
} counts;

struct trm_suspicion {
    const trm_turn *turn;
    const trm_ranks *ranks;
    uint32_t better_rank; /* what the last search found, which usually ends the next one at once */
    counts count[];
};

static void restore_stage(trm_suspicion *self, trm_tasks *tasks, const trm_stage *stage)
{
    for (uint32_t task = stage->begin; task < stage->end; task++) {
        const trm_table_task *known = &self->turn->job->task[task];
        bool names_its_failure = known->failures && !known->counted;
        if (!names_its_failure || known->rank >= self->turn->config->ranks)
            continue;
        trm_tasks_failed_on(tasks, task, known->rank);
        for (unsigned i = 0; i < known->failures; i++) /* the likeliest place of the earlier ones */
            trm_suspicion_note(self, known->rank, true);
    }
}

trm_status trm_suspicion_create(trm_suspicion **out, const trm_turn *turn, const trm_ranks *ranks,
                                trm_tasks *tasks, trm_err *err)
{
    trm_suspicion *self = calloc(1, sizeof *self + turn->config->ranks * sizeof *self->count);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to track where tasks fail");
    self->turn = turn;
    self->ranks = ranks;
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

static void change(uint8_t *count, bool has_failed)
{
    if (has_failed && *count < COUNT_MAX)
        ++*count;
    if (!has_failed && *count)
        --*count;
}

void trm_suspicion_note(trm_suspicion *self, uint32_t rank, bool has_failed)
{
    uint32_t host = trm_ranks_at(self->ranks, rank)->host;
    change(&self->count[rank].of_rank, has_failed);
    if (host != TRM_RANK_NONE)
        change(&self->count[host].of_host, has_failed);
}

trm_suspicion_level trm_suspicion_of(const trm_suspicion *self, uint32_t failed_on, uint32_t rank)
{
    if (failed_on != TRM_RANK_NONE && !trm_ranks_are_apart(self->ranks, failed_on, rank))
        return TRM_PLACE_FAILED_TASK;
    uint32_t host = trm_ranks_at(self->ranks, rank)->host;
    bool is_by_host = trm_ranks_sums(self->ranks)->hosts > 1 && host != TRM_RANK_NONE;
    unsigned count = is_by_host ? self->count[host].of_host : self->count[rank].of_rank;
    if (count > 1)
        return TRM_PLACE_FAILING;
    return count ? TRM_PLACE_FAILED_ONCE : TRM_PLACE_CLEAN;
}

bool trm_suspicion_rules_out(trm_suspicion *self, uint32_t failed_on, uint32_t rank)
{
    trm_suspicion_level own = trm_suspicion_of(self, failed_on, rank);
    uint32_t ranks = self->turn->config->ranks;
    if (own < TRM_PLACE_FAILING)
        return false;
    for (uint32_t i = 0; i < ranks; i++) {
        uint32_t other = (self->better_rank + i) % ranks;
        if (trm_rank_works(trm_ranks_at(self->ranks, other)) &&
            trm_suspicion_of(self, failed_on, other) < own) {
            self->better_rank = other;
            return true;
        }
    }
    return false;
}
