#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/upkeep/queue_repeat.h"

#include <assert.h>
#include <stdlib.h>

#define SUCCEEDED UINT32_MAX

static trm_status mark(void *context, const trm_queue_command *command, const trm_queue_result *result,
                       trm_err *err)
{
    trm_queue_repeat *self = context;
    if (trm_queue_succeeded(result))
        self->renumbered[command->number] = SUCCEEDED;
    return TRM_OK;
}

static trm_status renumber(trm_queue_repeat *self, const trm_queue *queue, trm_err *err)
{
    uint32_t all = self->scan.list.settings.commands;
    self->settings = self->scan.list.settings;
    self->settings.commands = 0;
    self->renumbered = calloc(all, sizeof *self->renumbered);
    if (!self->renumbered)
        return trm_queue_no_memory(err);
    trm_status status = trm_queue_chain_read(queue, &self->scan, self->request.repeats, mark, self, err);
    for (uint32_t i = 0; i < all; i++)
        if (self->renumbered[i] != SUCCEEDED)
            self->renumbered[i] = self->settings.commands++;
    return status;
}

/* Adds what is left of the old group at the position `first`. */
static trm_status add_group(trm_queue_repeat *self, uint32_t first, trm_queue_group old, trm_err *err)
{
    trm_queue_group rest = {.needs = old.needs};
    for (uint32_t position = first; position < first + old.count; position++) {
        trm_queue_command command;
        trm_status status = trm_queue_list_get(&self->scan.list, position, &command, err);
        if (status != TRM_OK)
            return status;
        if (self->renumbered[command.number] == SUCCEEDED)
            continue;
        TRM_PUSH(&self->positions, position);
        rest.count++;
    }
    if (rest.count)
        trm_queue_group_encode(&rest, &self->groups);
    return trm_writer_ok(&self->groups) && !self->positions.failed ? TRM_OK : trm_queue_no_memory(err);
}

trm_status trm_queue_repeat_read(trm_queue_repeat *self, const trm_queue *queue, uint64_t id, trm_err *err)
{
    trm_queue_group group;
    trm_status status = trm_queue_request_read(&queue->dir, id, &self->entry, &self->request, err);
    self->request.once = (trm_queue_key){{0}};
    self->request.repeats = trm_queue_past_latest(&queue->table.past, id, TRM_LINK_REST);
    self->request.is_repair = false;
    assert(!trm_queue_table_find(&queue->table, self->request.repeats));
    if (status == TRM_OK)
        status = trm_queue_scan_open(&self->scan, &queue->dir, &(trm_queue_summary){.id = id}, err);
    if (status == TRM_OK)
        status = renumber(self, queue, err);
    for (uint32_t first = 0; status == TRM_OK && trm_queue_group_next(&group, &self->request.groups);
         first += group.count)
        status = add_group(self, first, group, err);
    self->request.groups = trm_queue_bytes(&self->groups);
    if (status == TRM_OK && self->positions.count != self->settings.commands)
        return trm_queue_damaged(self->scan.list.path, err);
    return status;
}

trm_status trm_queue_repeat_get(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    trm_queue_repeat *self = context;
    trm_status status = trm_queue_list_get(&self->scan.list, self->positions.at[position], out, err);
    if (status == TRM_OK)
        out->number = self->renumbered[out->number];
    return status;
}

void trm_queue_repeat_close(trm_queue_repeat *self)
{
    trm_queue_scan_close(&self->scan);
    trm_writer_close(&self->entry);
    trm_writer_close(&self->groups);
    TRM_VEC_CLOSE(&self->positions);
    free(self->renumbered);
}
