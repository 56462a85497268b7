/* See restores.h. */
#include "scheduler/master/data/restores.h"

#include "runtime/base/diag.h"

#include <assert.h>

#define SEARCHES_MAX 3u /* that fail */

void trm_restores_init(trm_restores *self, const trm_turn *turn, trm_events *events, trm_ranks *ranks)
{
    *self = (trm_restores){.transfers = {.turn = turn, .ranks = ranks, .restores = true}, .events = events};
}

void trm_restores_close(trm_restores *self)
{
    trm_transfers_close(&self->transfers);
    trm_writer_close(&self->waiting);
    trm_work_detach(self->search ? &self->search->work : NULL);
}

static void no_memory(const trm_restores *self)
{
    trm_turn_end(self->transfers.turn, TRM_ENDING_UNABLE, TRM_ENOMEM, "no memory to restore a checkpoint");
}

void trm_restores_add(trm_restores *self, uint32_t task)
{
    trm_transfer what = trm_transfers_of_task(&self->transfers, task);
    trm_put_bytes(&self->waiting, &what, sizeof what);
    if (!trm_writer_ok(&self->waiting))
        no_memory(self);
}

static bool is_sound(const trm_restores *self, uint32_t rank)
{
    bool has_failed = self->has_failed[rank / 8] >> rank % 8 & 1;
    return !has_failed && trm_rank_works(trm_ranks_at(self->transfers.ranks, rank));
}

static bool has_sound_rank(const trm_restores *self)
{
    for (uint32_t rank = 0; rank < self->transfers.turn->config->ranks; rank++)
        if (is_sound(self, rank))
            return true;
    return false;
}

static trm_restore_outcome give_up(trm_restores *self, const char *why)
{
    if (!self->has_warned) {
        trm_warn("cannot restore from the checkpoint: %s; the data is computed again", why);
        trm_events_why(self->events, "checkpoint_failed", why);
    }
    self->has_warned = true;
    return TRM_RESTORE_UNREADABLE;
}

/* One host's full scratch or bad mount must not cost a loop all its rounds. */
static trm_restore_outcome take_failure(trm_restores *self, uint32_t from, const trm_transferred *answer)
{
    if (answer->status == TRM_ELOST || answer->status == TRM_ECORRUPT || answer->status == TRM_EVERSION)
        return give_up(self, answer->why.text);
    self->has_failed[from / 8] |= (uint8_t)(1U << from % 8);
    if (has_sound_rank(self))
        trm_restores_add(self, answer->of.task);
    else if (answer->status != TRM_ENOSPACE)
        return give_up(self, answer->why.text);
    else
        trm_turn_end(
            self->transfers.turn, TRM_ENDING_FAIL, TRM_ENOSPACE,
            "no host has room to restore the checkpoint (%.300s): free some space, or choose another "
            "--scratch",
            answer->why.text);
    return TRM_RESTORE_OPEN;
}

trm_restore_outcome trm_restores_answered(trm_restores *self, uint32_t from, const trm_transferred *answer)
{
    if (!trm_transfers_answered(&self->transfers, from, &answer->of))
        return TRM_RESTORE_UNKNOWN;
    self->restored += answer->status == TRM_OK;
    if (self->restored && !self->transfers.count) {
        trm_events_count(self->events, "restored", self->restored);
        self->restored = 0;
    }
    return answer->status == TRM_OK ? TRM_RESTORE_DONE : take_failure(self, from, answer);
}

/* Prefers the rank whose task reads the run's own partition, and avoids one that has just lost the run. */
static uint32_t choose_rank(trm_restores *self, uint32_t task)
{
    const trm_turn *turn = self->transfers.turn;
    const trm_stage *stage = &turn->job->stages.at[trm_stages_find(&turn->job->stages, task)];
    const trm_table_task *known = &turn->job->task[task];
    uint32_t ranks = turn->config->ranks, fallback = TRM_RANK_NONE;
    assert(ranks > 0);
    uint32_t rank = trm_ranks_home(self->transfers.ranks, task - stage->begin, stage->end - stage->begin);
    for (uint32_t i = 0; i <= ranks; i++) {
        if (is_sound(self, rank)) {
            if (!trm_table_is_live(known, turn->epoch) || known->rank != rank)
                return rank;
            fallback = rank;
        } else if (fallback == TRM_RANK_NONE && trm_rank_works(trm_ranks_at(self->transfers.ranks, rank))) {
            fallback = rank;
        }
        rank = self->next_rank = (self->next_rank + 1) % ranks;
    }
    return fallback;
}

static void begin_search(trm_restores *self)
{
    const trm_master_config *config = self->transfers.turn->config;
    self->search = trm_bundle_search_create(config->fs, config->spec->state_dir);
    if (!self->search) {
        no_memory(self);
        return;
    }
    self->search->runs = self->waiting;
    self->waiting = (trm_writer){0};
    trm_background_submit(config->background, &self->search->work);
}

/* A passing error must not cost the saved work. After the last try, the runs that were not found are lost. */
static bool has_searched(trm_restores *self)
{
    if (self->search->status == TRM_OK)
        return true;
    if (++self->failed_searches < SEARCHES_MAX) {
        trm_background_submit(self->transfers.turn->config->background, &self->search->work);
        return false;
    }
    give_up(self, self->search->err.text);
    return true;
}

/* Returns whether all runs of the search have a rank. */
static bool assign(trm_restores *self)
{
    size_t count;
    const trm_transfer *run = trm_bundle_runs(self->search, &count);
    for (; count--; self->search->runs.len -= sizeof *run) {
        uint32_t rank = choose_rank(self, run[count].task);
        if (rank == TRM_RANK_NONE || trm_ranks_at(self->transfers.ranks, rank)->setup_due)
            return false;
        if (!trm_transfers_add(&self->transfers, run[count], rank)) {
            no_memory(self);
            return false;
        }
    }
    return true;
}

void trm_restores_step(trm_restores *self, uint64_t *wake_ns)
{
    if (self->waiting.len && !self->has_announced)
        trm_info("restoring intermediate data from the checkpoint");
    self->has_announced |= self->waiting.len > 0;
    if (!self->search && self->waiting.len)
        begin_search(self);
    if (self->search && trm_work_is_done(&self->search->work) && has_searched(self) && assign(self)) {
        trm_work_detach(&self->search->work);
        self->search = NULL;
        trm_wake_at(wake_ns, self->transfers.turn->now_ns);
    }
    for (uint32_t task; trm_transfers_step(&self->transfers, &task, wake_ns);) {
        trm_restores_add(self, task);
        trm_wake_at(wake_ns, self->transfers.turn->now_ns);
    }
}
