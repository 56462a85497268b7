#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/submit_again.h"

#include "cli/run/queue_member.h"
#include "jobs/farm/submitted_files.h"
#include "jobs/queue/upkeep/queue_repair.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static trm_status check_chain(trm_submit_again *self, uint64_t id, trm_err *err)
{
    trm_queue_summary last;
    trm_status status = trm_queue_summarise(
        &self->queue, trm_queue_past_latest(&self->queue.table.past, id, TRM_LINK_REST), &last, err);
    if (status != TRM_OK || (last.has_ended && last.succeeded < last.commands))
        return status;
    if (!last.has_ended && last.stop >= TRM_STOP_CANCEL)
        return trm_err_set(err, TRM_EUSAGE,
                           "%" PRIu64 " is cancelled, but an allocation still holds its commands: wait for "
                           "that one, or if it is dead, run `trireme serve`, which gives it up",
                           last.id);
    if (last.id != id) {
        self->existing = last.id;
        return TRM_OK;
    }
    if (!last.has_ended)
        return trm_err_set(err, TRM_EUSAGE, "%" PRIu64 " has not ended: wait for it, or cancel it", id);
    return trm_err_set(err, TRM_EUSAGE, "all commands of %" PRIu64 " have succeeded, so nothing is submitted",
                       id);
}

trm_status trm_submit_again_read(trm_submit_again *self, const trm_queue_dir *dir, uint64_t id,
                                 const trm_submit_sizes *sizes, trm_err *err)
{
    trm_reader *groups = &self->repeat.request.groups;
    trm_status status = trm_queue_open(&self->queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_evict_dead(&self->queue, err);
    if (status == TRM_OK)
        status = check_chain(self, id, err);
    if (status != TRM_OK || self->existing)
        return status;
    status = trm_queue_repeat_read(&self->repeat, &self->queue, id, err);
    for (trm_queue_group group; status == TRM_OK && trm_queue_group_next(&group, groups);) {
        status = trm_submit_sizes_change(sizes, &group.needs, err);
        trm_queue_group_encode(&group, &self->groups);
    }
    *groups = trm_queue_bytes(&self->groups);
    return trm_writer_ok(&self->groups) ? status : trm_queue_no_memory(err);
}

void trm_submit_again_close(trm_submit_again *self)
{
    trm_queue_repeat_close(&self->repeat);
    trm_writer_close(&self->groups);
    trm_queue_close(&self->queue);
}

trm_status trm_submit_stamp_files(trm_writer *out, const trm_queue_settings *settings, bool only_scripts,
                                  trm_queue_command_source *source, void *context, trm_err *err)
{
    char here[sizeof settings->directory];
    if (!getcwd(here, sizeof here) || strcmp(here, settings->directory) != 0)
        return TRM_OK;
    return trm_submitted_files_stamp(out, settings->commands, only_scripts, source, context, err);
}

static void tell_repeat(void *counts, uint64_t id, const trm_queue_request *repeat, uint32_t commands)
{
    ((trm_repair_counts *)counts)->repeated++;
    trm_info("%" PRIu64 " repeats %u command%s of submission %" PRIu64, id, commands,
             commands == 1 ? "" : "s", repeat->repeats);
}

static void print_repeat(void *counts, uint64_t id, const trm_queue_request *repeat, uint32_t commands)
{
    tell_repeat(counts, id, repeat, commands);
    printf("%" PRIu64 "\n", id);
}

static void tell_left(void *counts, const char *why)
{
    ((trm_repair_counts *)counts)->left++;
    trm_warn("%s", why);
}

trm_status trm_repair_aloud(trm_queue *queue, trm_repair_counts *out, const uint64_t *ids, size_t count,
                            bool only_follow_ups, trm_err *err)
{
    trm_queue_repair options = {.ids = ids,
                                .count = count,
                                .only_follow_ups = only_follow_ups,
                                .wall_ms = trm_clock_wall_ms(),
                                .stamp = trm_submit_stamp_files,
                                .repeated = only_follow_ups ? tell_repeat : print_repeat,
                                .left = tell_left,
                                .context = out};
    trm_status status = trm_queue_follow(queue, err);
    if (status == TRM_OK)
        status = trm_queue_repair_run(&options, queue, err);
    if (status == TRM_EIO || status == TRM_ENOSPACE)
        trm_err_wrap(err, "run the same command again to submit the rest");
    return status;
}
