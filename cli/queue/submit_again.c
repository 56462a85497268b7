#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/submit_again.h"

#include "jobs/queue/queue.h"

#include <inttypes.h>
#include <stdlib.h>

#define SUCCEEDED UINT32_MAX

static trm_status find_end(const trm_queue_dir *dir, uint64_t id, trm_queue_summary *out, trm_err *err)
{
    trm_queue queue;
    trm_status status = trm_queue_open(&queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_summarise(&queue, id, out, err);
    trm_queue_close(&queue);
    if (status != TRM_OK)
        return status;
    if (!out->has_ended)
        return trm_err_set(err, TRM_EUSAGE, "%" PRIu64 " has not ended: wait for it, or cancel it", id);
    if (out->succeeded == out->commands)
        return trm_err_set(err, TRM_EUSAGE,
                           "all commands of %" PRIu64 " have succeeded, so nothing is submitted", id);
    return TRM_OK;
}

static trm_status mark(void *context, const trm_queue_command *command, const trm_queue_result *result,
                       trm_err *err)
{
    trm_submit_again *self = context;
    if (trm_queue_succeeded(result))
        self->renumbered[command->number] = SUCCEEDED;
    return TRM_OK;
}

static trm_status renumber(trm_submit_again *self, const trm_queue_summary *old, trm_err *err)
{
    uint32_t all = self->scan.list.settings.commands;
    self->settings = self->scan.list.settings;
    self->settings.commands = 0;
    self->renumbered = calloc(all, sizeof *self->renumbered);
    if (!self->renumbered)
        return trm_queue_no_memory(err);
    trm_status status =
        old->succeeded ? trm_queue_scan_read(&self->scan, old->last_entry, mark, self, err) : TRM_OK;
    for (uint32_t i = 0; i < all; i++)
        if (self->renumbered[i] != SUCCEEDED)
            self->renumbered[i] = self->settings.commands++;
    return status;
}

/* Adds what is left of the old group at the position `first`. */
static trm_status add_group(trm_submit_again *self, uint32_t first, trm_queue_group old, trm_err *err)
{
    trm_queue_group rest = {.needs = old.needs};
    for (uint32_t position = first; position < first + old.count; position++) {
        trm_queue_command command;
        trm_status status = trm_queue_list_get(&self->scan.list, position, &command, err);
        if (status != TRM_OK)
            return status;
        if (self->renumbered[command.number] == SUCCEEDED)
            continue;
        trm_put_u32(&self->positions, position);
        rest.count++;
    }
    if (rest.count)
        trm_queue_group_encode(&rest, &self->groups);
    return trm_writer_ok(&self->groups) && trm_writer_ok(&self->positions) ? TRM_OK
                                                                           : trm_queue_no_memory(err);
}

trm_status trm_submit_again_read(trm_submit_again *self, const trm_queue_dir *dir, uint64_t id,
                                 const trm_submit_sizes *sizes, trm_err *err)
{
    trm_queue_summary old = {0};
    trm_queue_group group;
    trm_status status = find_end(dir, id, &old, err);
    if (status == TRM_OK)
        status = trm_queue_request_read(dir, id, &self->entry, &self->request, err);
    if (status == TRM_OK)
        status = trm_queue_scan_open(&self->scan, dir, &old, err);
    if (status == TRM_OK)
        status = renumber(self, &old, err);
    for (uint32_t first = 0; status == TRM_OK && trm_queue_group_next(&group, &self->request.groups);
         first += group.count) {
        status = trm_submit_sizes_change(sizes, &group.needs, err);
        if (status == TRM_OK)
            status = add_group(self, first, group, err);
    }
    self->request.groups = trm_queue_bytes(&self->groups);
    if (status == TRM_OK && TRM_ITEMS_COUNT(&self->positions, uint32_t) != self->settings.commands)
        return trm_queue_damaged(self->scan.list.path, err);
    return status;
}

trm_status trm_submit_again_get(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    trm_submit_again *self = context;
    trm_status status =
        trm_queue_list_get(&self->scan.list, TRM_ITEMS(&self->positions, uint32_t)[position], out, err);
    if (status == TRM_OK)
        out->number = self->renumbered[out->number];
    return status;
}

void trm_submit_again_close(trm_submit_again *self)
{
    trm_queue_scan_close(&self->scan);
    trm_writer_close(&self->entry);
    trm_writer_close(&self->groups);
    trm_writer_close(&self->positions);
    free(self->renumbered);
}
