#include "workers/task/task_context.h"

#include "jobs/plan/starts.h"
#include "workers/input/dates/dating.h"
#include "workers/task/place_page.h"
#include "workers/task/rounds/driver_process.h"
#include "workers/task/task_memory.h"
#include "workers/task/version_watch.h"

#include <assert.h>
#include <pthread.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define KEY_RECORDS_MIN 1000u /* report a hot key only with this many records */
#define KEY_SHARE 8u          /* and with 1/KEY_SHARE of its reduce's input */

static trm_attempt *running; /* this process's running attempt, or NULL */

/* ---- One per executor ---------------------------------------------------------------- */

/* Disables the API in a child forked by user code: the files and the report belong to the parent. */
static void disown(void)
{
    if (running)
        running->thread = TRM_THREAD_FORKED;
}

static void watch_forks(void)
{
    pthread_atfork(NULL, NULL, disown);
}

static void destroy(trm_attempt *self)
{
    trm_collector_destroy(self->collector);
    trm_merge_destroy(self->merge);
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++) {
        trm_part_writer_destroy(self->part[i]);
        trm_writer_close(&self->headers[i]);
    }
    trm_attempt_close_tables(self);
    trm_record_reader_close(&self->reader);
    if (self->arena.base)
        trm_arena_close(&self->arena);
    trm_writer_close(&self->sample.keys);
    trm_writer_close(&self->totals_out);
    trm_writer_close(&self->first_pair);
    trm_writer_close(&self->lost);
    trm_logged_runs_close(&self->runs);
    trm_values_close(&self->values);
    trm_writer_close(&self->skips);
    trm_writer_close(&self->saving.uses.bytes);
    trm_writer_close(&self->saving.new_uses);
    trm_writer_close(&self->text);
    trm_writer_close(&self->combined_text);
    free(self->totals);
    free(self->data);
    free(self->rooms);
    if (self->place.alias)
        trm_place_page_destroy(self);
    else
        free(self);
}

static trm_status find_starts(void *context, uint32_t task, trm_task_start starts[2], trm_err *err)
{
    const trm_executor_env *env = context;
    return trm_starts_load(starts, env->plan, task, env->fs, env->spec->state_dir, err);
}

_Static_assert(_Alignof(trm_attempt) <= _Alignof(max_align_t), "it comes from calloc");

static trm_status create(trm_executor_env *env, trm_err *err)
{
    const trm_spec *spec = env->spec;
    trm_attempt *self = env->watches_place ? trm_place_page_create() : NULL;
    if (!self)
        self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a task");
    self->env = env;
    self->board = env->board ? env->board : &self->no_board;
    self->rooms = malloc(sizeof *self->rooms);
    self->totals = calloc(env->metadata->totals_count + 1, sizeof *self->totals);
    trm_record_reader_init(&self->reader,
                           spec->line_bytes_max ? spec->line_bytes_max : TRM_LINE_BYTES_DEFAULT,
                           trm_record_bytes_max(env), trm_record_share(env));
    self->reader.find_starts = find_starts;
    self->reader.starts_context = env;
    /* Totals are encoded when the output is finished, and nothing may fail then. */
    if (!self->rooms || !self->totals || !trm_writer_extend(&self->totals_out, TRM_TOTALS_BYTES_MAX)) {
        destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for a task");
    }
    int level = spec->compress_level ? spec->compress_level : 1;
    trm_compress_policy_init(&self->policy, spec->compress, level, 0);
    self->policy.lacks_space = !trm_task_scratch_holds(env, 2);
    self->stage_number = UINT32_MAX;
    env->attempt = self;
    trm_logged_runs_init(&self->runs, env->fs);
    return TRM_OK;
}

void trm_executor_env_close(trm_executor_env *env)
{
    if (env->attempt)
        destroy(env->attempt);
    env->attempt = NULL;
    trm_side_copies_close(&env->sides);
    trm_input_cache_close(&env->inputs);
    trm_task_arrays_close(&env->arrays);
    trm_mapped_files_close(&env->mapped);
    trm_task_files_close(&env->files);
    trm_driver_process_release(NULL);
}

/* Sets self->number and self->task. A sample task uses those of the map task that it samples. */
static void find_task(trm_attempt *self)
{
    const trm_stages *stages = self->env->stages;
    bool samples = self->stage.kind == TRM_STAGE_SAMPLE;
    uint32_t task = samples ? trm_stages_sampled(stages, self->order.task) : self->order.task;
    const trm_stage *of = &stages->at[trm_stages_find(stages, task)];
    self->number = trm_stages_planned(stages, task);
    self->index = of->shares ? trm_stage_span_of(of, task).first : task - of->begin;
    self->count = of->shares ? of->partitions : of->end - of->begin;
    self->task = (trm_task){.index = self->index,
                            .count = self->count,
                            .source = of->source,
                            .joined = self->env->spec->result || self->env->spec->reuse.is_joined,
                            .reducing = of->kind == TRM_STAGE_REDUCE || of->kind == TRM_STAGE_SPLIT};
    if (trm_attempt_hides_count(self))
        self->task.count = 0;
}

/* The shuffle of a job that collects has the items of stages/collected.h in place of pairs. */
static void take_items(trm_attempt *self)
{
    trm_shape *shape = &self->item_shape;
    *shape = (trm_shape){.sources = self->shape->sources,
                         .key = {.piece = {{.count = 1, .type = 'u'}}, .pieces = 1, .numbers = 1}};
    for (uint32_t i = 0; i < shape->sources; i++)
        shape->value[i].text = true;
    trm_key_order_init(&self->keys, shape, true);
    trm_key_order_deal(&self->keys, true);
}

static void take_job(trm_attempt *self)
{
    const trm_shaped_job *of = &self->env->jobs[self->stage.job];
    const trm_job *job = of->job;
    self->job = job;
    self->shape = &of->shape;
    self->about = &self->env->metadata->job[self->stage.job];
    trm_attempt_take_sources(self);
    trm_key_order_init(&self->keys, self->shape, job->reduce || job->in[0].combine);
    trm_key_order_deal(&self->keys, self->env->data && self->env->data->has_dense_job);
    if (self->about->collects)
        take_items(self);
    memset(self->fold, 0, sizeof self->fold);
    for (uint32_t i = 0; i < self->shape->sources; i++)
        if (job->in[i].fold)
            trm_fold_init(&self->fold[i], job->in[i].fold, &self->shape->value[i]);
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++) { /* writers refer to the previous job's rows */
        trm_part_writer_destroy(self->part[i]);
        self->part[i] = NULL;
    }
}

/* The data set that a map reads, or those that a reduce writes. */
static trm_status take_data(trm_attempt *self)
{
    const trm_shape *shape = self->shape;
    const trm_data_set *all = self->env->data ? self->env->data->at : NULL;
    bool aside = self->stage.kind == TRM_STAGE_SIDE;
    bool reads = aside || (self->stage.kind == TRM_STAGE_MAP && shape->data[self->stage.source]);
    bool writes = self->stage.kind == TRM_STAGE_REDUCE && shape->writes_data;
    if (!reads && !writes)
        return TRM_OK;
    uint32_t count = reads ? 1 : shape->outputs;
    self->data = calloc(count, sizeof *self->data);
    if (!self->data)
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory for a task");
    for (uint32_t i = 0; i < count; i++) {
        const trm_data_set *of = &all[aside   ? self->stage.source
                                      : reads ? shape->data[self->stage.source] - 1
                                              : shape->writes[i]];
        trm_key_order_of_data(&self->data[i].order, &self->data[i].shape, &of->key, &of->value);
        trm_key_order_deal(&self->data[i].order, self->env->data->has_dense_job);
        self->data[i].folds = of->fold != NULL;
        if (of->fold)
            trm_fold_init(&self->data[i].fold, of->fold, &of->value);
    }
    return TRM_OK;
}

/* Switches to another stage. The collector and the merge are recreated in the same arena. */
static trm_status take_stage(trm_attempt *self, uint32_t number)
{
    trm_collector_destroy(self->collector);
    trm_merge_destroy(self->merge);
    free(self->data);
    self->collector = NULL;
    self->merge = NULL;
    self->data = NULL;
    self->stage_number = number;
    self->stage = self->env->stages->at[number];
    if (self->job != self->env->jobs[self->stage.job].job)
        take_job(self);
    if (self->env->metadata->has_driver && self->env->params)
        trm_params_restore(self->env->params, self->stage.call == TRM_CALL_NONE
                                                  ? NULL
                                                  : &self->env->calls->at[self->stage.call - 1]);
    trm_status status = take_data(self);
    if (status != TRM_OK)
        self->stage_number = UINT32_MAX;
    return status;
}

trm_status trm_attempt_begin(trm_attempt **out, trm_executor_env *env, const trm_order *order, trm_err *err)
{
    if (trm_dating_begin(&env->spec->dates, err) != TRM_OK)
        return TRM_EINPUT; /* another host may have the zone */
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    trm_status status = env->attempt ? TRM_OK : create(env, err);
    if (status != TRM_OK)
        return status;
    trm_attempt *self = env->attempt;
    assert(self->mode == TRM_EMIT_ENDED && !self->escape);
    pthread_once(&once, watch_forks);
    running = self;
    self->thread = trm_thread_mark();
    self->order = *order;
    trm_input_cache_yield(env, order->task);
    env->inputs.read_attempts = order->read_attempts;
    trm_driver_process_release(env->stages);
    uint32_t stage = trm_stages_find(env->stages, order->task);
    if (stage != self->stage_number && take_stage(self, stage) != TRM_OK) {
        *err = self->err;
        running = NULL;
        return TRM_ENOMEM;
    }
    find_task(self);
    uint64_t link_bytes_s = __atomic_load_n(&self->board->link_bytes_s, __ATOMIC_RELAXED);
    if (link_bytes_s)
        trm_compress_policy_set_link(&self->policy, (double)link_bytes_s);
    self->failed = self->begun = false;
    self->last = NULL;
    self->err.text[0] = 0;
    self->key_records = 0;
    self->warnings.len = 0;
    trm_version_watch_tell(env->versions, &self->warnings); /* a saved state must carry them too */
    trm_values_close(&self->values);
    self->pairs_put = self->headed = 0;
    memset(&self->counters, 0, sizeof self->counters);
    *out = self;
    return TRM_OK;
}

static void close_cursors(trm_attempt *self)
{
    while (self->cursors) {
        trm_records *next = self->cursors->next;
        if (self->cursors->reader)
            trm_record_reader_close(self->cursors->reader);
        free(self->cursors->reader);
        if (self->cursors->side)
            trm_side_cursor_close(self->cursors->side);
        free(self->cursors->side);
        free(self->cursors);
        self->cursors = next;
    }
    self->cursors_count = 0;
}

/* Does nothing unless the task added to a total. */
static void report_totals(trm_attempt *self, trm_report *report)
{
    report->totals_len = 0;
    if (!self->added)
        return;
    uint32_t count = self->env->metadata->totals_count;
    for (uint32_t i = 0; i < count; i++) {
        trm_total_add(&self->totals[i], self->recent[i]);
        self->recent[i] = 0;
    }
    trm_writer_reset(&self->totals_out);
    trm_totals_encode(self->totals, count, &self->totals_out);
    if (self->totals_out.data[0]) { /* some are not 0 */
        report->totals = self->totals_out.data;
        report->totals_len = (uint32_t)self->totals_out.len;
    }
    for (uint32_t i = 0; i < count; i++)
        if (self->added >> i & 1)
            memset(&self->totals[i], 0, sizeof self->totals[i]);
    self->added = 0;
}

/* Reports the largest key only if it makes this reduce noticeably slower than others. */
static void report_key(const trm_attempt *self, trm_report *report)
{
    if (self->key_records < KEY_RECORDS_MIN ||
        self->key_records < self->counters.value[TRM_COUNTER_REDUCE_RECORDS_IN] / KEY_SHARE)
        return;
    report->effort.key_records = self->key_records;
    memcpy(report->effort.key, self->key_text, sizeof report->effort.key);
}

bool trm_attempt_is_compared(const trm_attempt *self)
{
    uint32_t kind = self->stage.kind;
    if (!trm_env_runs_user_code(self->env))
        return false;
    if (kind == TRM_STAGE_MAP)
        return self->stage.partitions || trm_stages_reads_runs(self->env->stages, self->stage_number);
    return kind == TRM_STAGE_FOLD || kind == TRM_STAGE_REDUCE || kind == TRM_STAGE_SIDE;
}

trm_status trm_attempt_end(trm_attempt *self, trm_status status, trm_report *report, trm_err *err)
{
    running = NULL;
    if (status == TRM_OK && trm_attempt_is_compared(self)) {
        report->output[0].checksum |= TRM_CHECKSUM_MARK;
        report->read_attempts = self->order.read_attempts;
    }
    self->mode = TRM_EMIT_ENDED;
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        self->route[i].buffer = NULL;
    self->vectors = NULL;
    self->transcript = NULL;
    self->kept_batch = NULL;
    trm_elastic_arena_shrink(&self->sampled_growth.arena);
    memset(self->unchecked_below, 0, sizeof self->unchecked_below);
    self->takes_lines = false;
    if (self->release_outputs)
        self->release_outputs(self);
    self->release_outputs = NULL;
    free(self->saving.state);
    self->saving.state = NULL;
    self->saving.len = 0;
    self->saving.has_begun = self->saving.is_restored = self->saving.is_size_in_doubt = false;
    trm_saved_files_close(&self->saving.files);
    __atomic_store_n(&self->board->save_ns, 0, __ATOMIC_RELAXED);
    __atomic_store_n(&self->board->has_saved, 0, __ATOMIC_RELAXED);
    close_cursors(self);
    report_totals(self, report);
    if (status == TRM_ECORRUPT && !report->unreadable_len && trm_err_is_transient(&self->err))
        status = TRM_EIO; /* the disk failed under the attempt's own spills: there is no run to recompute */
    if (status != TRM_OK) {
        if (self->collector)
            trm_collector_abort(self->collector);
        for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
            if (self->part[i])
                trm_part_writer_abort(self->part[i]);
        memset(report->output, 0, sizeof report->output);
        report->totals_len = 0;
        if (err)
            *err = self->err;
    }
    report->counters = self->counters;
    report->values = self->values.entries.data;
    report->values_len = status == TRM_OK ? (uint32_t)self->values.entries.len : 0;
    report->warnings = self->warnings.bytes;
    report->warnings_len = status == TRM_OK ? self->warnings.len : 0;
    report_key(self, report);
    return status;
}

bool trm_attempt_has_effects(const trm_attempt *self)
{
    return self->begun || self->pairs_put || self->added || self->vectors ||
           (self->part[0] && trm_part_writer_is_open(self->part[0]));
}

trm_status trm_attempt_discard(trm_attempt *self, trm_report *report, trm_err *err)
{
    bool has_effects = trm_attempt_has_effects(self);
    trm_attempt_end(self, TRM_EOF, report, err);
    memset(&report->counters, 0, sizeof report->counters);
    /* These tell the master whether the records on trial exist, and whether they have done any work. */
    report->counters.value[TRM_COUNTER_MAP_RECORDS_OUT] = has_effects;
    report->counters.value[TRM_COUNTER_MAP_RECORDS_IN] = self->counters.value[TRM_COUNTER_MAP_RECORDS_IN];
    return TRM_OK;
}

/* ---- Cursors --------------------------------------------------------------------------- */

trm_records *trm_attempt_add_cursor(trm_attempt *self)
{
    trm_records *records = calloc(1, sizeof *records);
    if (self->cursors_count == TRM_TASK_CURSORS_MAX && self->stage.kind != TRM_STAGE_DRIVER) {
        free(records);
        trm_err_set(&self->err, TRM_EREFUSED, "a task may have up to %u cursors over side inputs",
                    TRM_TASK_CURSORS_MAX);
        trm_attempt_misuse(self);
    }
    if (!records) {
        trm_err_set(&self->err, TRM_ENOMEM, "no memory to read a side input");
        trm_attempt_escape(self, TRM_ENOMEM);
    }
    *records = (trm_records){.attempt = self, .next = self->cursors};
    self->cursors = records;
    self->cursors_count++;
    return records;
}

bool trm_attempt_find_side(const trm_attempt *self, uint32_t *stage, const char *name)
{
    for (uint32_t i = 0, data = 0; i < TRM_SIDES_MAX && self->job->side[i]; i++) {
        if (!self->shape->side[i])
            continue;
        if (strcmp(self->job->side[i], name) == 0) {
            *stage = self->stage.side[data];
            return true;
        }
        data++;
    }
    return false;
}

trm_status trm_attempt_open_side(trm_attempt *self, uint32_t stage, trm_records **out)
{
    trm_records *records = trm_attempt_add_cursor(self);
    records->side = malloc(sizeof *records->side);
    if (!records->side)
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory to read a data set");
    *out = records;
    return trm_side_cursor_open(records->side, self->env, stage, self->stage.kind != TRM_STAGE_DRIVER,
                                &self->err);
}

void trm_attempt_begin_reading(trm_attempt *self, uint32_t split)
{
    const trm_executor_env *env = self->env;
    trm_record_reader *reader = &self->reader;
    trm_record_reader_begin(reader, env->plan, split, env->board);
    reader->header = reader->rules[reader->source].header;
    reader->record.source = self->task.source; /* the plan numbers the sources of files of all jobs */
}
