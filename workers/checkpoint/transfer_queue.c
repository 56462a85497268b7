/* See transfer_queue.h. */
#include "workers/checkpoint/transfer_queue.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BEGUN_MAX (TRM_BACKGROUND_THREADS_MAX / 2) /* the shuffle needs the other threads */

typedef struct trm_transfer_work {
    trm_work work;
    trm_run_places places;
    trm_transferred answer;
    trm_writer small;
    bool is_cancelled;
    char run_store[TRM_STORE_PATH_BYTES];
} transfer_work;

static void run(trm_work *work)
{
    transfer_work *self = (transfer_work *)work;
    self->answer.status = trm_saved_run_transfer(&self->places, &self->answer.of, &self->answer.why);
    self->answer.run = self->small.data;
    self->answer.run_len = self->small.len;
}

static void destroy(trm_work *work)
{
    trm_writer_close(&((transfer_work *)work)->small);
    free(work);
}

void trm_transfer_queue_add(trm_transfer_queue *self, const trm_run_places *places, const trm_transfer *what)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (trm_transfer_is_same(&self->at[i]->answer.of, what))
            return;
    transfer_work *made = self->count < TRM_TRANSFERS_HELD_MAX ? malloc(sizeof *made) : NULL;
    if (!made)
        return;
    *made = (transfer_work){.work = {.run = run, .destroy = destroy}, .places = *places, .answer.of = *what};
    snprintf(made->run_store, sizeof made->run_store, "%s", places->run_store);
    made->places.run_store = made->run_store;
    made->places.small = &made->small;
    made->places.is_cancelled = &made->is_cancelled;
    self->at[self->count++] = made;
}

bool trm_transfer_queue_step(trm_transfer_queue *self, trm_background *background, trm_sender *sender,
                             uint32_t master, bool *restored)
{
    bool any = false;
    for (uint32_t i = self->begun; i-- > 0;) {
        transfer_work *done = self->at[i];
        if (!trm_work_is_done(&done->work))
            continue;
        trm_transferred_encode(&done->answer, trm_sender_begin(sender, TRM_WIRE_TRANSFERRED));
        if (trm_sender_send(sender, master) != TRM_OK)
            break;
        *restored |= done->answer.of.restores;
        self->begun--;
        self->count--;
        memmove(&self->at[i], &self->at[i + 1], (self->count - i) * sizeof self->at[0]);
        destroy(&done->work);
        any = true;
    }
    for (; self->begun < self->count && self->begun < BEGUN_MAX; any = true)
        trm_background_submit(background, &self->at[self->begun++]->work);
    return any;
}

void trm_transfer_queue_close(trm_transfer_queue *self)
{
    for (uint32_t i = 0; i < self->begun; i++) {
        __atomic_store_n(&self->at[i]->is_cancelled, true, __ATOMIC_RELAXED);
        trm_work_detach(&self->at[i]->work);
    }
    for (uint32_t i = self->begun; i < self->count; i++)
        destroy(&self->at[i]->work);
    self->count = self->begun = 0;
}
