/* `trireme cancel`: appends one entry that cancels all the named submissions. The allocations stop the
 * running commands when they read that entry. An unknown ID cancels nothing; an ended submission is no
 * error. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/run/queue_member.h"
#include "jobs/queue/upkeep/queue_chain.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <inttypes.h>

typedef struct cancellation {
    trm_queue_arguments given;
    trm_queue queue;
    trm_writer unfinished;
} cancellation;

static trm_status choose(cancellation *self, trm_err *err)
{
    trm_int_pair pair;
    for (size_t at = 0; self->given.all && trm_int_map_next(&self->queue.table.submissions, &at, &pair);)
        trm_put_varint(&self->unfinished, pair.key);
    for (size_t i = 0; i < self->given.ids.count; i++) {
        trm_queue_summary summary;
        trm_status status = trm_queue_outcome(&self->queue, self->given.ids.at[i], &summary, err);
        if (status != TRM_OK)
            return status;
        if (summary.has_ended)
            trm_info("%" PRIu64 " has ended already", summary.id);
        else
            trm_put_varint(&self->unfinished, summary.id);
    }
    return trm_writer_ok(&self->unfinished) ? TRM_OK : trm_queue_no_memory(err);
}

/* A submission ends only when nobody holds its commands, so the dead are evicted. Some may be only once their
 * work is cancelled. */
static trm_status cancel(cancellation *self, trm_err *err)
{
    trm_queue_dir dir;
    if (self->given.all == (self->given.ids.count > 0))
        return trm_err_set(err, TRM_EUSAGE, "give either the IDs to cancel, or --all");
    trm_status status = trm_queue_arguments_open(&self->given, false, &dir, err);
    if (status == TRM_OK)
        status = trm_queue_open(&self->queue, &dir, err);
    if (status == TRM_OK)
        status = trm_queue_evict_dead(&self->queue, err);
    if (status == TRM_OK)
        status = choose(self, err);
    trm_queue_entry entry = {.wall_ms = trm_clock_wall_ms(), .cancels = trm_queue_bytes(&self->unfinished)};
    if (status == TRM_OK && self->unfinished.len)
        status = trm_queue_append(&self->queue, &entry, NULL, err);
    return status == TRM_OK ? trm_queue_evict_dead(&self->queue, err) : status;
}

int trm_cancel_command(int argc, char **argv)
{
    cancellation self = {0};
    trm_err err = {0};
    trm_status status = trm_queue_arguments_read(&self.given, TRM_IN_CANCEL, argc, argv, &err);
    if (status == TRM_OK)
        status = cancel(&self, &err);
    trm_queue_close(&self.queue);
    trm_writer_close(&self.unfinished);
    return trm_queue_arguments_end(&self.given, status, TRM_EXIT_DONE, &err);
}
