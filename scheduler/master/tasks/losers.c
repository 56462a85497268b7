/* See losers.h. */
#include "scheduler/master/tasks/losers.h"

#include "runtime/base/array.h"
#include "runtime/base/clock.h"

#include <assert.h>

void trm_losers_close(trm_losers *self)
{
    while (self->count)
        trm_writer_close(&self->at[--self->count].winner);
    free(self->at);
}

bool trm_losers_add(trm_losers *self, const trm_running *loser, uint64_t now_ns)
{
    if (!trm_array_grow((void **)&self->at, self->count, self->count + 1, sizeof *self->at))
        return false;
    self->at[self->count++] = (trm_loser){.task = loser->task,
                                          .attempt = loser->attempt,
                                          .until_ns = now_ns + TRM_LOSER_WAIT_MS * TRM_NS_PER_MS};
    return true;
}

bool trm_losers_have(const trm_losers *self, uint32_t task)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (self->at[i].task == task)
            return true;
    return false;
}

bool trm_losers_hold(trm_losers *self, uint32_t from, const trm_report *result, uint64_t now_ns)
{
    assert(result->status == TRM_OK);
    for (uint32_t i = 0; i < self->count; i++) {
        trm_loser *at = &self->at[i];
        if (at->task != result->task || at->until_ns <= now_ns)
            continue;
        at->winner_rank = from;
        trm_writer_reset(&at->winner);
        trm_report_encode(result, &at->winner);
        if (trm_writer_ok(&at->winner))
            return true;
        trm_writer_reset(&at->winner);
    }
    return false;
}

bool trm_losers_ended(trm_losers *self, const trm_report *report)
{
    for (uint32_t i = 0; i < self->count; i++) {
        trm_loser *at = &self->at[i];
        if (at->task == report->task && at->attempt == report->attempt) {
            at->until_ns = 0;
            return true;
        }
    }
    return false;
}

bool trm_losers_take(trm_losers *self, uint64_t now_ns, trm_loser *out)
{
    for (uint32_t i = 0; i < self->count; i++) {
        trm_loser *at = &self->at[i];
        if (at->until_ns <= now_ns) {
            *out = *at;
            *at = self->at[--self->count];
            return true;
        }
    }
    return false;
}
