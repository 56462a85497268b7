/* The two stages of a scan (scan.h). A task of the first scans its share of the ranges into a run: the key is
 * the planned task, a u32, and the value its trm_scanned, four u64. The one task of the second stage adds
 * them up and saves the starts. */
#include "jobs/plan/starts.h"
#include "workers/input/scan.h"
#include "workers/task/stages/small_runs.h"

#include <stdlib.h>

#define KEY_BYTES 4u
#define VALUE_BYTES 32u

static trm_scanner scanner_of(trm_attempt *self)
{
    trm_record_reader_unpark(&self->reader);
    return (trm_scanner){
        .plan = self->env->plan, .stream = &self->reader.stream, .bytes_read = &self->board->bytes_in};
}

static trm_status put_ranges(trm_attempt *self, trm_run_writer *writer)
{
    const trm_scanner scanner = scanner_of(self);
    uint64_t count = scanner.plan->scan_end - scanner.plan->scan_first;
    uint32_t first = scanner.plan->scan_first + (uint32_t)(count * self->task.index / self->task.count);
    uint32_t end = scanner.plan->scan_first + (uint32_t)(count * (self->task.index + 1) / self->task.count);
    trm_status status = TRM_OK;
    for (uint32_t task = first; task < end && status == TRM_OK; task++) {
        trm_scanned range;
        uint8_t key[KEY_BYTES], value[VALUE_BYTES];
        status = trm_scan_range(&scanner, &range, task, &self->err);
        trm_store_u32(key, task);
        trm_store_u64(value, range.from);
        trm_store_u64(value + 8, range.to);
        trm_store_u64(value + 16, range.bytes);
        trm_store_u64(value + 24, range.newlines);
        if (status == TRM_OK)
            status = trm_run_writer_put(writer, key, sizeof key, value, sizeof value, &self->err);
    }
    return status;
}

typedef struct gathered {
    const trm_plan *plan;
    trm_scanned *ranges;
} gathered;

static void take_range(void *context, const trm_segment_reader *pair)
{
    const gathered *self = context;
    const uint8_t *value = pair->value;
    uint32_t task = pair->key_len == KEY_BYTES ? trm_load_u32(pair->key) : 0;
    if (task >= self->plan->scan_first && task < self->plan->scan_end && pair->value_len == VALUE_BYTES)
        self->ranges[task - self->plan->scan_first] = (trm_scanned){
            trm_load_u64(value), trm_load_u64(value + 8), trm_load_u64(value + 16), trm_load_u64(value + 24)};
}

static trm_status sum(trm_attempt *self, trm_report *report)
{
    const trm_scanner scanner = scanner_of(self);
    uint32_t count = scanner.plan->scan_end - scanner.plan->scan_first;
    gathered all = {.plan = scanner.plan, .ranges = calloc(count, sizeof *all.ranges)};
    trm_task_start *starts = calloc(count, sizeof *starts);
    trm_status status = all.ranges && starts ? trm_small_runs_read(self, report, take_range, &all)
                                             : trm_err_set(&self->err, TRM_ENOMEM,
                                                           "no memory for the starts of %u tasks", count);
    if (status == TRM_OK)
        status = trm_scan_sum(&scanner, starts, all.ranges, &self->err);
    if (status == TRM_OK)
        status = trm_starts_save(starts, scanner.plan, self->env->fs, self->env->spec->state_dir, &self->err);
    free(all.ranges);
    free(starts);
    return status;
}

trm_status trm_scan_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_attempt *self;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    status = self->stage.partitions ? trm_small_run_write(self, report, put_ranges) : sum(self, report);
    return trm_attempt_end(self, status, report, err);
}
