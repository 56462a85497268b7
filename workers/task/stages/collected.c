/* See collected.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/stages/collected.h"

#include "workers/task/tables/input_table.h"

#include <string.h>

static void compose(trm_writer *item, trm_item_kind kind, uint32_t output, trm_string key, trm_string value)
{
    trm_writer_reset(item);
    trm_put_u8(item, (uint8_t)kind);
    trm_put_u8(item, (uint8_t)output);
    trm_put_u32(item, (uint32_t)key.len);
    trm_put_bytes(item, key.data, key.len);
    trm_put_bytes(item, value.data, value.len);
}

static trm_status collect(trm_attempt *self, const trm_writer *item)
{
    const trm_task *task = &self->task;
    uint64_t partition = (task->source * self->count + self->index) * self->stage.partitions /
                         (self->shape->sources * self->count);
    if (!trm_writer_ok(item))
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory for a pair of the output");
    trm_status status = self->begun ? TRM_OK : trm_attempt_begin_run(self);
    if (status != TRM_OK)
        return status;
    size_t len = trm_key_encode(&self->keys, task->source, &partition, sizeof partition, item->data,
                                self->rooms->emitted);
    return trm_collector_add(self->collector, self->rooms->emitted, len, item->data, item->len, &self->err);
}

static trm_status put_header(trm_attempt *self, void *context)
{
    uint32_t output = *(const uint32_t *)context;
    bool failed_before = self->failed;
    const char *header = trm_attempt_header_of(self, output);
    if (self->failed && !failed_before)
        return TRM_EREFUSED;
    if (!header)
        return TRM_OK;
    compose(&self->headers[output], TRM_ITEM_HEADER, output, (trm_string){"", 0},
            (trm_string){header, strlen(header) + 1});
    return collect(self, &self->headers[output]);
}

static trm_status need_header(trm_attempt *self, uint32_t output)
{
    if (!self->job->out[output].header || self->headed >> output & 1)
        return TRM_OK;
    self->headed |= 1u << output;
    return trm_attempt_guard_header(self, put_header, output);
}

trm_status trm_attempt_put_item(trm_attempt *self, trm_item_kind kind, uint32_t output, trm_string key,
                                trm_string value)
{
    const trm_shape *shape = self->shape;
    if (kind == TRM_ITEM_PAIR && !trm_row_fits(&shape->out_key[output], key.len))
        return trm_row_refuse(&shape->out_key[output], "key", key.len, &self->err);
    if (kind == TRM_ITEM_PAIR && !trm_row_fits(&shape->out_value[output], value.len))
        return trm_row_refuse(&shape->out_value[output], "value", value.len, &self->err);
    compose(&self->first_pair, kind, output, key, value); /* the header's function may use the same buffers */
    trm_status status = need_header(self, output);
    self->counters.value[TRM_COUNTER_MAP_RECORDS_OUT]++;
    self->counters.value[TRM_COUNTER_MAP_BYTES_OUT] += key.len + value.len;
    return status == TRM_OK ? collect(self, &self->first_pair) : status;
}

trm_status trm_attempt_end_items(trm_attempt *self)
{
    bool is_first = !self->task.source && !self->index;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; is_first && i < self->shape->outputs && status == TRM_OK; i++)
        status = need_header(self, i);
    return status;
}

const char *trm_attempt_header_of(trm_attempt *self, uint32_t output)
{
    if (self->about->collects && self->task.reducing)
        return self->headed >> output & 1 ? (const char *)self->headers[output].data : NULL;
    return self->job->out[output].header ? self->job->out[output].header(&self->task) : NULL;
}

static trm_status guard_with_own_buffers(trm_attempt *self, trm_status (*body)(trm_attempt *, void *),
                                         uint32_t output)
{
    trm_tables *tables = self->tables;
    if (!tables)
        return trm_attempt_guard(self, body, &output);
    trm_writer joined = tables->joined, number = tables->number;
    tables->joined = tables->number = (trm_writer){0};
    trm_status status = trm_attempt_guard(self, body, &output);
    trm_writer_close(&tables->joined);
    trm_writer_close(&tables->number);
    tables->joined = joined;
    tables->number = number;
    return status;
}

trm_status trm_attempt_guard_header(trm_attempt *self, trm_status (*body)(trm_attempt *, void *),
                                    uint32_t output)
{
    struct trm_transcript *transcript = self->transcript;
    self->transcript = NULL; /* a replay calls the function again */
    trm_status status = guard_with_own_buffers(self, body, output);
    self->transcript = transcript;
    return status;
}
