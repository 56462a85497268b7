#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_scan.h"

#include "jobs/queue/queue.h"

#include <inttypes.h>
#include <stdlib.h>

trm_status trm_queue_scan_open(trm_queue_scan *self, const trm_queue_dir *dir, const trm_queue_summary *of,
                               trm_err *err)
{
    trm_writer bytes = {0};
    trm_queue_request request;
    *self = (trm_queue_scan){.dir = dir,
                             .id = of->id,
                             .next_entry = of->first_entry ? of->first_entry : of->id,
                             .submitted = of->commands};
    trm_status status = trm_queue_request_read(dir, of->id, &bytes, &request, err);
    trm_writer_close(&bytes);
    if (status == TRM_OK)
        status = trm_queue_list_open(&self->list, dir, request.terms.list, err);
    self->end = self->list.settings.commands;
    return status;
}

void trm_queue_scan_close(trm_queue_scan *self)
{
    trm_queue_list_close(&self->list);
}

uint32_t trm_queue_scan_share(trm_queue_scan *self, uint64_t share, uint64_t shares)
{
    self->first = (uint32_t)(self->list.settings.commands * share / shares);
    self->end = (uint32_t)(self->list.settings.commands * (share + 1) / shares);
    return self->end - self->first;
}

static trm_status read_earlier(trm_queue_scan *self, uint32_t position, trm_err *err)
{
    trm_queue_command command;
    trm_queue_result result;
    trm_status status = trm_queue_list_get(&self->list, position, &command, err);
    if (status != TRM_OK)
        return status;
    trm_reader in = command.earlier;
    if (!trm_queue_result_next(&result, &in))
        return trm_queue_damaged(self->list.path, err);
    result.ref = trm_queue_ref_of(self->id, position);
    result.number = command.number;
    return self->visit(self->context, &command, &result, err);
}

static trm_status read_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_queue_scan *self = context;
    trm_reader results = entry->results;
    trm_status status = TRM_OK;
    self->next_entry = number + 1;
    for (trm_queue_result result; status == TRM_OK && trm_queue_result_next(&result, &results);) {
        trm_queue_command command;
        if (result.ref < trm_queue_ref_of(self->id, self->first) ||
            result.ref >= trm_queue_ref_of(self->id, self->end))
            continue;
        status = trm_queue_list_get(&self->list, trm_queue_ref_position(result.ref), &command, err);
        if (status == TRM_OK && command.number != result.number)
            status = trm_queue_damaged(self->list.path, err);
        if (status == TRM_OK)
            status = self->visit(self->context, &command, &result, err);
    }
    return status;
}

trm_status trm_queue_scan_read(trm_queue_scan *self, uint64_t last, trm_queue_result_visitor *visit,
                               void *context, trm_err *err)
{
    trm_queue_path path;
    trm_status status = TRM_OK;
    self->visit = visit;
    self->context = context;
    uint32_t position = self->first > self->submitted ? self->first : self->submitted;
    for (; !self->skips_earlier && position < self->end && status == TRM_OK; position++)
        status = read_earlier(self, position, err);
    self->skips_earlier = true;
    if (status != TRM_OK || self->first >= self->submitted)
        return status;
    status = trm_queue_entries_read(self->dir, self->next_entry, last, read_entry, self, err);
    if (status == TRM_OK && last != UINT64_MAX && self->next_entry <= last)
        return trm_queue_damaged(trm_queue_name(self->dir, path, "log/%" PRIu64, self->next_entry), err);
    return status;
}

/* ---- In the order of the values ---- */

typedef struct trm_queue_early {
    trm_queue_place output;
    uint32_t position;
    uint8_t status, signal, flags;
    bool is_there;
} early_result;

static trm_status pass_on(trm_queue_sequence *self, bool skips_gaps, trm_err *err)
{
    trm_status status = TRM_OK;
    for (; self->early && self->next < self->scan->list.settings.commands && status == TRM_OK; self->next++) {
        const early_result *early = &self->early[self->next];
        trm_queue_command command;
        if (!early->is_there && !skips_gaps)
            break;
        if (!early->is_there)
            continue;
        trm_queue_result result = {.number = self->next,
                                   .status = early->status,
                                   .signal = early->signal,
                                   .flags = early->flags,
                                   .output = early->output};
        status = trm_queue_list_get(&self->scan->list, early->position, &command, err);
        if (status == TRM_OK)
            status = self->visit(self->context, &command, &result, err);
    }
    return status;
}

trm_status trm_queue_sequence_add(void *context, const trm_queue_command *command,
                                  const trm_queue_result *result, trm_err *err)
{
    trm_queue_sequence *self = context;
    if (command->number == self->next) {
        self->next++;
        trm_status status = self->visit(self->context, command, result, err);
        return status == TRM_OK ? pass_on(self, false, err) : status;
    }
    if (!self->early)
        self->early = calloc(self->scan->list.settings.commands, sizeof *self->early);
    if (!self->early)
        return trm_queue_no_memory(err);
    self->early[command->number] = (early_result){result->output, trm_queue_ref_position(result->ref),
                                                  result->status, result->signal,
                                                  result->flags,  true};
    return TRM_OK;
}

trm_status trm_queue_sequence_flush(trm_queue_sequence *self, trm_err *err)
{
    return pass_on(self, true, err);
}

void trm_queue_sequence_close(trm_queue_sequence *self)
{
    free(self->early);
    self->early = NULL;
}
