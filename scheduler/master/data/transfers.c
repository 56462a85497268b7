/* See transfers.h. */
#include "scheduler/master/data/transfers.h"

#include "runtime/base/array.h"

#include <assert.h>
#include <stdlib.h>

#define LOOK_MS 100u   /* interval between passes over the ranks */
#define AGAIN_MS 5000u /* without an answer, requests are sent again */

typedef struct trm_rank_requests {
    trm_transfer *at; /* the first `sent` have gone to the rank */
    uint32_t count, room, sent;
    uint64_t again_ns;
} requests;

void trm_transfers_close(trm_transfers *self)
{
    for (uint32_t i = 0; self->of && i < self->turn->config->ranks; i++)
        free(self->of[i].at);
    free(self->of);
    self->of = NULL;
}

trm_transfer trm_transfers_of_task(const trm_transfers *self, uint32_t task)
{
    const trm_table_job *job = self->turn->job;
    assert(job->task[task].state == TRM_TASK_COMMITTED ||
           self->restores); /* withdrawn since it was asked for */
    return (trm_transfer){.stage = trm_stages_find(&job->stages, task),
                          .task = task,
                          .attempt = job->task[task].attempt,
                          .restores = self->restores};
}

bool trm_transfers_add(trm_transfers *self, trm_transfer what, uint32_t rank)
{
    assert(rank < self->turn->config->ranks);
    if (!self->of)
        self->of = calloc(self->turn->config->ranks, sizeof *self->of);
    if (!self->of)
        return false;
    requests *list = &self->of[rank];
    if (!TRM_RESERVE(list->at, list->room, list->count + 1))
        return false;
    list->at[list->count++] = what;
    self->count++;
    self->look_ns = 0;
    return true;
}

bool trm_transfers_await(const trm_transfers *self, uint32_t rank)
{
    return self->count && self->of[rank].sent;
}

void trm_transfers_withdraw(trm_transfers *self)
{
    for (uint32_t i = 0; self->count && i < self->turn->config->ranks; i++) {
        self->count -= self->of[i].count - self->of[i].sent;
        self->of[i].count = self->of[i].sent;
    }
}

/* Fills the rank's window, and sends it from request `first` on. */
static void send_from(trm_transfers *self, uint32_t rank, uint32_t first)
{
    requests *list = &self->of[rank];
    uint32_t end = list->count < TRM_TRANSFERS_AHEAD_MAX ? list->count : TRM_TRANSFERS_AHEAD_MAX;
    if (first == end)
        return;
    trm_writer *frame = trm_ranks_frame(self->ranks, TRM_WIRE_TRANSFER);
    for (uint32_t i = first; i < end; i++)
        trm_transfer_encode(&list->at[i], frame);
    if (trm_ranks_send(self->ranks, rank) != TRM_OK)
        return;
    list->sent = end;
    list->again_ns = trm_turn_in(self->turn, AGAIN_MS);
}

bool trm_transfers_answered(trm_transfers *self, uint32_t from, const trm_transfer *what)
{
    if (!self->count)
        return false;
    requests *list = &self->of[from];
    for (uint32_t i = 0; i < list->sent; i++) {
        if (!trm_transfer_is_same(&list->at[i], what))
            continue;
        list->at[i] = list->at[--list->sent];
        list->at[list->sent] = list->at[--list->count];
        self->count--;
        send_from(self, from, list->sent);
        return true;
    }
    return false;
}

static bool may_answer(const trm_rank *rank)
{
    return rank->state == TRM_RANK_UNFIT || trm_rank_answers(rank);
}

/* A large run may take any time, so there is no timeout. SETUP shows whether the rank still answers. */
static void send_due(trm_transfers *self, uint32_t rank)
{
    const requests *list = &self->of[rank];
    if (!list->sent || self->turn->now_ns < list->again_ns) {
        send_from(self, rank, list->sent);
        return;
    }
    send_from(self, rank, 0);
    trm_ranks_set_up(self->ranks, rank);
}

bool trm_transfers_step(trm_transfers *self, uint32_t *task, uint64_t *wake_ns)
{
    bool is_due = self->count && self->turn->now_ns >= self->look_ns;
    for (; is_due && self->look_at < self->turn->config->ranks; self->look_at++) {
        requests *list = &self->of[self->look_at];
        if (list->count && !may_answer(trm_ranks_at(self->ranks, self->look_at))) {
            *task = list->at[--list->count].task;
            list->sent = list->sent < list->count ? list->sent : list->count;
            self->count--;
            return true;
        }
        send_due(self, self->look_at);
    }
    self->look_at = 0;
    if (is_due)
        self->look_ns = trm_turn_in(self->turn, LOOK_MS);
    if (self->count)
        trm_wake_at(wake_ns, self->look_ns);
    return false;
}
