#include "workers/runs/run_store.h"
#include "workers/task/task_context.h"

#include "jobs/plan/starts.h"
#include "runtime/base/clock.h"

#include <assert.h>
#include <limits.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RANK_SHARE 8u         /* a rank keeps at most this fraction of --memory from its executors */
#define KEY_RECORDS_MIN 1000u /* report a hot key only with this many records */
#define KEY_SHARE 8u          /* and with 1/KEY_SHARE of its reduce's input */

static trm_attempt *running; /* this process's running attempt, or NULL */

/* ---- Memory ------------------------------------------------------------------------- */

static uint64_t record_bytes_max(const trm_executor_env *env)
{
    return env->spec->record_bytes_max ? env->spec->record_bytes_max : TRM_RECORD_BYTES_DEFAULT;
}

static trm_status need_arena(trm_attempt *self)
{
    const trm_job *reduced = self->stage.kind == TRM_STAGE_REDUCE ? self->job : NULL;
    if (self->traced_job != reduced)
        memset(self->traces, 0, sizeof self->traces);
    self->traced_job = reduced;
    if (self->arena.base)
        return TRM_OK;
    const trm_executor_env *env = self->env;
    uint64_t fixed =
        TRM_TASK_PROCESS_BYTES + TRM_TASK_STAGE_BYTES + trm_record_share(env) + trm_format_share(env);
    uint64_t bytes = env->memory_bytes > fixed ? env->memory_bytes - fixed : 0;
    if (bytes < env->memory_bytes / 4)
        bytes = env->memory_bytes / 4;
    if (bytes < TRM_TASK_ARENA_BYTES_MIN)
        bytes = TRM_TASK_ARENA_BYTES_MIN;
    return trm_arena_open(&self->arena, bytes, &self->err);
}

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
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        trm_part_writer_destroy(self->part[i]);
    trm_attempt_close_tables(self);
    trm_record_reader_close(&self->reader);
    if (self->arena.base)
        trm_arena_close(&self->arena);
    trm_writer_close(&self->sample.keys);
    trm_writer_close(&self->totals_out);
    trm_writer_close(&self->warnings);
    trm_writer_close(&self->first_pair);
    trm_writer_close(&self->lost);
    trm_writer_close(&self->text);
    trm_writer_close(&self->combined_text);
    free(self->totals);
    free(self->data);
    free(self->rooms);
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
    trm_attempt *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a task");
    self->env = env;
    self->board = env->board ? env->board : &self->no_board;
    self->rooms = malloc(sizeof *self->rooms);
    self->totals = calloc(env->metadata->totals_count + 1, sizeof *self->totals);
    trm_record_reader_init(&self->reader,
                           spec->line_bytes_max ? spec->line_bytes_max : TRM_LINE_BYTES_DEFAULT,
                           record_bytes_max(env), trm_record_share(env));
    self->reader.find_starts = find_starts;
    self->reader.starts_context = env;
    /* Totals are encoded when the output is finished, and nothing may fail then. */
    if (!self->rooms || !self->totals || !trm_writer_extend(&self->totals_out, TRM_TOTALS_BYTES_MAX) ||
        !trm_writer_extend(&self->warnings, TRM_WARNINGS_BYTES_MAX)) {
        destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for a task");
    }
    int level = spec->compress_level ? spec->compress_level : 1;
    trm_compress_policy_init(&self->policy, spec->compress, level,
                             env->host_count > 1 ? TRM_TASK_LINK_BYTES_S : 0);
    self->policy.has_zstd = trm_codec_has_zstd();
    self->stage_number = UINT32_MAX;
    env->attempt = self;
    return TRM_OK;
}

void trm_executor_env_close(trm_executor_env *env)
{
    if (env->attempt)
        destroy(env->attempt);
    env->attempt = NULL;
    trm_side_cache_close(&env->sides);
}

/* Sets self->number and self->task. A sample task uses those of the map task that it samples. */
static void find_task(trm_attempt *self)
{
    const trm_stages *stages = self->env->stages;
    bool samples = self->stage.kind == TRM_STAGE_SAMPLE;
    uint32_t task = samples ? trm_stages_sampled(stages, self->order.task) : self->order.task;
    const trm_stage *of = &stages->at[trm_stages_find(stages, task)];
    self->number = trm_stages_planned(stages, task);
    self->task = (trm_task){.index = task - of->begin,
                            .count = of->end - of->begin,
                            .source = of->source,
                            .joined = self->env->spec->result != NULL,
                            .reducing = of->kind == TRM_STAGE_REDUCE || of->kind == TRM_STAGE_SPLIT};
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
    self->warned.count = 0;
    self->pairs_put = 0;
    trm_writer_reset(&self->warnings);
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
        trm_side_close(self->cursors->side);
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

trm_status trm_attempt_end(trm_attempt *self, trm_status status, trm_report *report, trm_err *err)
{
    running = NULL;
    self->mode = TRM_EMIT_ENDED;
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        self->route[i].buffer = NULL;
    self->vectors = NULL;
    memset(self->unchecked_below, 0, sizeof self->unchecked_below);
    self->takes_lines = false;
    close_cursors(self);
    report_totals(self, report);
    if (status == TRM_ECORRUPT && !report->unreadable_len && trm_err_is_transient(self->err.text))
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
    report->warnings = self->warnings.data;
    report->warnings_len = status == TRM_OK ? (uint32_t)self->warnings.len : 0;
    report_key(self, report);
    return status;
}

trm_status trm_attempt_discard(trm_attempt *self, trm_report *report, trm_err *err)
{
    trm_attempt_end(self, TRM_EOF, report, err);
    memset(&report->counters, 0, sizeof report->counters);
    return TRM_OK;
}

/* ---- User code ---------------------------------------------------------------------- */

trm_status trm_attempt_guard(trm_attempt *self, trm_status (*body)(trm_attempt *self, void *context),
                             void *context)
{
    jmp_buf here, *before = self->escape;
    trm_emit_mode mode = self->mode;
    trm_status status;
    self->escape = &here;
    if (_setjmp(here) == 0)
        status = body(self, context);
    else
        status = self->escaped;
    if (self->thread == TRM_THREAD_FORKED)
        trm_called_outside("returned in a forked process, which must call _exit or exec");
    self->escape = before;
    if (mode != TRM_EMIT_COLLECT_FIRST) /* beginning the run again would lose its pairs */
        self->mode = mode;
    return status;
}

_Noreturn void trm_attempt_escape(trm_attempt *self, trm_status status)
{
    assert(self->escape && status != TRM_OK);
    self->escaped = status;
    _longjmp(*self->escape, 1);
}

trm_status trm_attempt_refuse(trm_attempt *self, const char *function, int result)
{
    if (!self->failed)
        return trm_err_set(&self->err, TRM_EKERNEL, "%s returned %d", function, result);
    return result > 0 ? TRM_EKERNEL : TRM_EREFUSED;
}

trm_status trm_attempt_call(trm_attempt *self, int (*function)(trm_task *), const char *name)
{
    int result = function ? function(&self->task) : 0;
    return trm_attempt_went_well(self, result) ? TRM_OK : trm_attempt_refuse(self, name, result);
}

trm_status trm_attempt_set_up_map(trm_attempt *self)
{
    trm_status status = trm_attempt_call(self, self->job->setup, "setup");
    if (status != TRM_OK)
        return status;
    return trm_attempt_call(self, self->job->in[self->task.source].setup, "the source's setup");
}

trm_status trm_attempt_clean_up_map(trm_attempt *self)
{
    trm_status status =
        trm_attempt_call(self, self->job->in[self->task.source].cleanup, "the source's cleanup");
    if (status != TRM_OK)
        return status;
    return trm_attempt_call(self, self->job->cleanup, "cleanup");
}

/* ---- Groups --------------------------------------------------------------------------- */

static void describe_key(trm_attempt *self, const trm_key_order *order, const void *group, size_t group_len,
                         char out[TRM_KEY_TEXT_BYTES])
{
    char shown[TRM_TASK_KEY_SHOWN_BYTES + 1];
    size_t all = trm_attempt_show_key(self->rooms->key, order, group, group_len),
           len = all < sizeof shown ? all : sizeof shown - 1;
    const uint8_t *key = (const uint8_t *)self->rooms->key;
    const trm_row *row = &order->shape->key;
    if (row->numbers && len >= 8) { /* the first column is enough */
        char number[TRM_NUMBER_BYTES_MAX + 1];
        number[trm_number_format(row->piece[0].type, key, number)] = 0;
        snprintf(out, TRM_KEY_TEXT_BYTES, "%s%s", number, row->numbers > 1 || row->text ? "…" : "");
        return;
    }
    for (size_t i = 0; i < len; i++)
        shown[i] = key[i] >= ' ' && key[i] < 0x7f ? (char)key[i] : '?';
    shown[len] = 0;
    snprintf(out, TRM_KEY_TEXT_BYTES, "'%s%s'", shown, len < all ? "…" : "");
}

void trm_attempt_say_key(trm_attempt *self, const trm_key_order *order, const void *group, size_t group_len)
{
    char text[TRM_KEY_TEXT_BYTES];
    describe_key(self, order, group, group_len, text);
    trm_err_wrap(&self->err, "key %s", text);
}

void trm_attempt_note_largest(trm_attempt *self, const trm_group *group, uint64_t values)
{
    self->key_records = values;
    describe_key(self, &self->keys, group->key, group->key_len, self->key_text);
}

trm_status trm_attempt_call_group(trm_attempt *self, trm_group_function function, const char *name,
                                  trm_group *group)
{
    size_t len = trm_attempt_show_key(self->rooms->key, &self->keys, group->key, group->key_len);
    trm_records values; /* field by field: the compiler's way to clear it is slow */
    values.attempt = self;
    values.record = (trm_record){.key = self->rooms->key, .key_len = len, .path = ""};
    values.group = group;
    values.values = 0;
    values.ended = values.held = false;
    values.sources = 0;
    int result = function(&self->task, self->rooms->key, len, &values);
    if (self->mode == TRM_EMIT_PART && values.values > self->key_records)
        trm_attempt_note_largest(self, group, values.values);
    return trm_attempt_went_well(self, result) ? TRM_OK : trm_attempt_refuse(self, name, result);
}

static trm_status call_combine(trm_attempt *self, void *context)
{
    trm_group *group = context;
    return trm_attempt_call_group(self, self->job->in[self->group_out->source].combine, "combine", group);
}

/* Called by the collector during a map's emit, and by merge passes. */
static trm_status combine_group(void *context, trm_group *group, trm_group_out *out, trm_err *err)
{
    trm_attempt *self = context;
    trm_group_out *out_before = self->group_out;
    trm_emit_mode before = self->mode;
    self->mode = TRM_EMIT_COMBINE;
    self->group_out = out;
    trm_status status = trm_attempt_guard(self, call_combine, group);
    self->mode = before;
    self->group_out = out_before;
    if (status != TRM_OK && err && err != &self->err)
        *err = self->err;
    return status;
}

static bool is_remote(void *context, uint32_t partition)
{
    const trm_executor_env *env = context;
    return env->partition_is_remote(env, partition);
}

/* ---- Stages ------------------------------------------------------------------------- */

static trm_status make_scratch_dir(trm_attempt *self, char out[PATH_MAX])
{
    const trm_executor_env *env = self->env;
    if (trm_executor_scratch_name(env->run_store, env->executor, out, PATH_MAX) != TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    trm_status status = env->fs->ops->make_dir(env->fs, out, 0, &self->err);
    return status == TRM_AGAIN ? TRM_OK : status;
}

/* Whether the task both reads runs and writes a run. */
static bool merges_and_collects(const trm_attempt *self)
{
    return self->stage.partitions && trm_stages_reads_runs(self->env->stages, self->stage_number);
}

/* The part of the arena for the merge or the collector. If the task uses both, the collector gets the
 * first half, whose pages earlier maps have made resident. */
static trm_arena share_of(const trm_attempt *self, bool merges)
{
    size_t half = self->arena.bytes / 2 / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES;
    if (!merges_and_collects(self))
        return self->arena;
    return !merges ? (trm_arena){self->arena.base, half}
                   : (trm_arena){self->arena.base + half, self->arena.bytes - half};
}

/* The smallest arena in which a later task may merge this task's pairs. */
static size_t merged_in(const trm_attempt *self)
{
    return self->env->metadata->jobs_count > 1
               ? self->arena.bytes / 2 / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES
               : self->arena.bytes;
}

/* The inverse of need_arena: an executor's memory, in MiB, for an arena of `bytes`. */
static uint64_t mib_for_arena(const trm_executor_env *env, uint64_t bytes)
{
    double left = 1 - (double)(trm_record_share(env) + trm_format_share(env)) / (double)env->memory_bytes;
    return ((uint64_t)((double)(bytes + TRM_TASK_PROCESS_BYTES + TRM_TASK_STAGE_BYTES) / left) >> 20) + 1;
}

trm_status trm_attempt_check_width(trm_attempt *self, size_t numbers)
{
    if (numbers > TRM_ROW_OPEN_NUMBERS_MAX)
        return trm_err_set(&self->err, TRM_EREFUSED,
                           "a value has %zu numbers, but the limit is %u: divide it among several keys",
                           numbers, TRM_ROW_OPEN_NUMBERS_MAX);
    uint64_t bytes = trm_merge_bytes_to_fold(numbers * 8);
    if (self->env->metadata->jobs_count > 1 || self->shape->writes_data) /* see share_of */
        bytes = 2 * (bytes + TRM_ARENA_PAGE_BYTES);
    trm_status status = need_arena(self);
    if (status != TRM_OK || bytes <= self->arena.bytes)
        return status;
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* the record is good, so never skip it */
    unsigned long long mib = mib_for_arena(self->env, bytes);
    mib += mib / (RANK_SHARE - 1) + 1;
    return trm_err_set(&self->err, TRM_EREFUSED,
                       "folding values of %zu numbers needs %lluM of --memory per executor: raise --memory, "
                       "lower --executors, or divide the values among several keys",
                       numbers, mib);
}

static void collect_for_reduce(trm_attempt *self, trm_collector_options *options)
{
    const trm_executor_env *env = self->env;
    uint32_t source = self->task.source;
    bool is_sorted = self->job->sorted;
    options->partitions = self->stage.partitions;
    options->order[0] = &self->keys;
    options->source = source;
    options->leaves_bins = true;
    options->fold[0] = self->job->in[source].fold ? &self->fold[source] : NULL;
    options->split_points = is_sorted && env->split_points ? &self->split_points : NULL;
    options->combine = self->job->in[source].combine ? combine_group : NULL;
}

trm_status trm_attempt_need_collector(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    trm_status status = need_arena(self);
    if (status != TRM_OK || self->collector)
        return status;
    char scratch_dir[PATH_MAX];
    status = make_scratch_dir(self, scratch_dir);
    if (status != TRM_OK)
        return status;
    trm_collector_options options = {
        .fs = env->fs,
        .arena = share_of(self, false),
        .record_bytes_max = record_bytes_max(env),
        .merge_bytes = merged_in(self),
        .combine_context = self,
        .is_remote = env->partition_is_remote ? is_remote : NULL,
        .is_remote_context = self->env,
        .policy = &self->policy,
        .now_ns = trm_clock_now_ns,
        .seed = trm_clock_entropy(),
        .scratch_dir = scratch_dir,
        .pairs_first = env->pairs_first,
        .folds_at_once = env->spec->skips_max > 0, /* so that a crash names its record */
    };
    if (self->stage.kind == TRM_STAGE_MAP) {
        collect_for_reduce(self, &options);
    } else {
        options.partitions = env->plan->partitions;
        options.data_sets = self->shape->outputs;
        options.traces = env->metadata->has_driver ? self->traces : NULL;
        for (uint32_t i = 0; i < options.data_sets; i++) {
            options.order[i] = &self->data[i].order;
            options.fold[i] = self->data[i].folds ? &self->data[i].fold : NULL;
        }
    }
    return trm_collector_create(&self->collector, &options, &self->err);
}

trm_status trm_attempt_need_merge(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    trm_status status = need_arena(self);
    if (status != TRM_OK || self->merge)
        return status;
    char scratch_dir[PATH_MAX];
    status = make_scratch_dir(self, scratch_dir);
    if (status != TRM_OK)
        return status;
    bool maps = self->stage.kind != TRM_STAGE_REDUCE;
    trm_merge_options options = {
        .fs = env->fs,
        .arena = share_of(self, true),
        .scratch_dir = scratch_dir,
        .value_bytes_max = record_bytes_max(env),
        .order = maps ? &self->data[0].order : &self->keys,
        .fold = {maps && self->data[0].folds ? &self->data[0].fold : NULL},
        .folds_sources = !self->job->reduce,
        .combine_context = self,
        .policy = &self->policy,
        .now_ns = trm_clock_now_ns,
    };
    for (uint32_t i = 0; i < self->shape->sources && !maps; i++) {
        options.fold[i] = self->job->in[i].fold ? &self->fold[i] : NULL;
        options.combine[i] = self->job->in[i].combine ? combine_group : NULL;
    }
    return trm_merge_create(&self->merge, &options, &self->err);
}

/* ---- The output run -------------------------------------------------------------------- */

trm_status trm_attempt_begin_run(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    char path[PATH_MAX];
    if (env->split_points) {
        self->split_points = *env->split_points;
        self->split_points.map = (uint32_t)self->task.index;
        self->split_points.maps = (uint32_t)self->task.count;
    }
    trm_status status = trm_attempt_need_collector(self);
    if (status != TRM_OK)
        return status;
    if (trm_run_name(env->run_store, env->epoch, self->order.task, self->order.attempt, path, sizeof path) !=
        TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    status = trm_collector_begin(self->collector, path, self->order.task, self->order.attempt, &self->err);
    self->begun = status == TRM_OK;
    return status;
}

static trm_word_way word_way_of(const trm_emit_route *route)
{
    const trm_key_order *keys = &route->keys;
    if (route->integers.encoded_len > TRM_PAIR_KEY_SHORT)
        return TRM_WORD_OF_INTEGERS;
    if (keys->form == TRM_KEY_TEXT)
        return TRM_WORD_OF_TEXT;
    if (keys->form == TRM_KEY_TEXT_ORDERED && route->source == 0 && keys->tail[0] == 2)
        return TRM_WORD_OF_ORDERED_TEXT;
    if (keys->form == TRM_KEY_INTEGER && !keys->ordered)
        return TRM_WORD_OF_INTEGER;
    return TRM_WORD_OF_ANY;
}

void trm_attempt_open_route(trm_attempt *self, uint32_t output, const trm_key_order *keys, uint32_t source)
{
    const trm_row *value = &keys->shape->value[source];
    size_t least = (size_t)value->numbers * 8, most = value->text ? TRM_RECORD_SHORT_MAX : least;
    most = most < record_bytes_max(self->env) ? most : record_bytes_max(self->env);
    if (value->open || least > most || most > TRM_RECORD_SHORT_MAX)
        return;
    self->route[output] = (trm_emit_route){.buffer = trm_collector_buffer(self->collector),
                                           .mode = self->mode,
                                           .source = source,
                                           .value_min = least,
                                           .value_span = most - least,
                                           .takes_u64 = trm_row_is_one(value, 'u'),
                                           .takes_f64 = trm_row_is_one(value, 'f'),
                                           .keys = *keys,
                                           .integers = trm_integer_code_of(keys, source)};
    if (least <= 8 && most >= 8)
        self->route[output].word_way = word_way_of(&self->route[output]);
}

trm_status trm_attempt_finish_run(trm_attempt *self, trm_collector_stats *stats, trm_report *report)
{
    uint64_t *value = self->counters.value;
    trm_status status = trm_collector_finish(self->collector, stats, &self->err);
    if (status != TRM_OK)
        return status;
    report->output[0].bytes = stats->run.file_bytes;
    report->output[0].records = stats->run.records;
    report->effort.sort_ms = (uint32_t)(stats->sort_ns / TRM_NS_PER_MS);
    value[TRM_COUNTER_SPILLS] = stats->run.spills;
    value[TRM_COUNTER_RUN_BYTES_RAW] = stats->run.raw_bytes;
    value[TRM_COUNTER_RUN_BYTES_STORED] = stats->run.stored_bytes;
    return TRM_OK;
}

/* ---- Cursors and misuse ---------------------------------------------------------------- */

void trm_side_close(trm_side_cursor *cursor)
{
    if (cursor)
        free(cursor->bytes);
    free(cursor);
}

_Noreturn void trm_called_outside(const char *what)
{
    char line[160];
    int len = snprintf(line, sizeof line, "trireme: the kernel %s\n", what);
    if (len > 0 && write(STDERR_FILENO, line, (size_t)len) < 0)
        len = 0;
    _exit(TRM_EXIT_EMIT_AFTER_END);
}

_Noreturn void trm_attempt_misuse(trm_attempt *self)
{
    if (!self->escape)
        trm_called_outside("called a Trireme function after its task ended");
    trm_attempt_escape(self, TRM_EREFUSED);
}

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

void trm_attempt_begin_reading(trm_attempt *self, uint32_t split)
{
    const trm_executor_env *env = self->env;
    trm_record_reader *reader = &self->reader;
    trm_record_reader_begin(reader, env->plan, split, env->board);
    reader->header = reader->rules[reader->source].header;
    reader->record.source = self->task.source; /* the plan numbers the sources of files of all jobs */
}
