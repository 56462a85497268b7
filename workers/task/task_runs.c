/* Divides an attempt's arena between the collector and the merge, and begins and finishes its run. See
 * task_context.h. */
#include "workers/task/task_context.h"

#include "runtime/base/clock.h"
#include "runtime/os/process_memory.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/reused_runs.h"
#include "workers/runs/run_store.h"
#include "workers/task/reuse/reuser.h"
#include "workers/task/task_memory.h"
#include "workers/task/task_process.h"

#include <limits.h>
#include <string.h>

#define CHEAP_NS_PER_BYTE 3u /* of a run; writing a costlier one to scratch adds less than a tenth */
#define RANK_SHARE 8u        /* a rank keeps at most this fraction of --memory from its executors */

/* ---- Memory ------------------------------------------------------------------------- */

static trm_status need_arena(trm_attempt *self)
{
    const trm_job *reduced = self->stage.kind == TRM_STAGE_REDUCE ? self->job : NULL;
    if (self->traced_job != reduced)
        memset(self->traces, 0, sizeof self->traces);
    self->traced_job = reduced;
    if (self->arena.base)
        return TRM_OK;
    self->arena_bytes_max = trm_task_arena_bytes_max(self->env);
    trm_status status = trm_arena_open(&self->arena, trm_task_arena_bytes(self->env), &self->err);
    if (status == TRM_OK && trm_task_process_is_running())
        trm_arena_begin_small(&self->arena);
    return status;
}

/* ---- Stages ------------------------------------------------------------------------- */

static bool is_remote(void *context, uint32_t partition)
{
    const trm_executor_env *env = context;
    return env->partition_is_remote(env, partition);
}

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

static size_t first_half(size_t bytes)
{
    return bytes / 2 / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES;
}

/* The part of the arena for the merge or the collector. If the task uses both, the collector gets the
 * first half, whose pages earlier maps have made resident. */
static trm_arena share_of(const trm_attempt *self, bool merges)
{
    size_t half = first_half(self->arena.bytes);
    if (!merges_and_collects(self))
        return self->arena;
    return !merges ? (trm_arena){self->arena.base, half}
                   : (trm_arena){self->arena.base + half, self->arena.bytes - half};
}

/* The size to which large values may stretch that part. */
static size_t share_bytes_max(const trm_attempt *self)
{
    return merges_and_collects(self) ? first_half(self->arena_bytes_max) : self->arena_bytes_max;
}

/* The smallest such size for a later task that merges this task's pairs. */
static size_t merged_in(const trm_attempt *self)
{
    return self->env->metadata->jobs_count > 1 ? first_half(self->arena_bytes_max) : self->arena_bytes_max;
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
    if (status != TRM_OK || bytes <= self->arena_bytes_max)
        return status;
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* the record is good, so never skip it */
    unsigned long long mib = trm_task_mib_for_arena(self->env, bytes);
    mib += mib / (RANK_SHARE - 1) + 1;
    return trm_err_set(&self->err, TRM_EREFUSED,
                       "folding values of %zu numbers needs %lluM of --memory per executor: raise --memory, "
                       "lower --executors, or divide the values among several keys",
                       numbers, mib);
}

/* Only an exact fold may depend on what the kernel holds. If the kernel needs the memory after all, the task
 * is killed at its limit, and repeated under a limit on its addresses. */
static bool may_double(void *context)
{
    const trm_attempt *self = context;
    if (!trm_fold_is_exact(&self->fold[self->task.source]) || trm_process_has_address_limit())
        return false;
    return 2 * self->arena.bytes < self->arena_bytes_max &&
           trm_process_resident_bytes() < self->arena_bytes_max - self->arena.bytes / 2 * 3;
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
    options->may_double = may_double;
    options->fold[0] = self->job->in[source].fold ? &self->fold[source] : NULL;
    options->split_points = is_sorted && env->split_points ? &self->split_points : NULL;
    options->combine = self->job->in[source].combine ? trm_attempt_combine_group : NULL;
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
        .fs = &self->runs.fs,
        .arena = share_of(self, false),
        .arena_bytes_max = share_bytes_max(self),
        .record_bytes_max = trm_record_bytes_max(env),
        .merge_bytes = merged_in(self),
        .combine_context = self,
        .is_remote = env->partition_is_remote ? is_remote : NULL,
        .is_remote_context = self->env,
        .policy = &self->policy,
        .now_ns = trm_clock_now_ns,
        .seed = trm_clock_entropy(),
        .scratch_dir = scratch_dir,
        .has_checksum = trm_env_runs_user_code(env),
        .pairs_first = env->pairs_first,
        .folds_at_once = env->spec->skips_max > 0, /* so that a crash names its record */
    };
    if (self->stage.kind == TRM_STAGE_MAP || self->stage.kind == TRM_STAGE_FOLD) {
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

trm_status trm_attempt_create_merge(trm_attempt *self, trm_merge **out, const trm_kept_data *data)
{
    const trm_executor_env *env = self->env;
    trm_status status = need_arena(self);
    if (status != TRM_OK)
        return status;
    char scratch_dir[PATH_MAX];
    status = make_scratch_dir(self, scratch_dir);
    if (status != TRM_OK)
        return status;
    trm_merge_options options = {
        .fs = &self->runs.fs,
        .arena = share_of(self, true),
        .arena_bytes_max = share_bytes_max(self),
        .scratch_dir = scratch_dir,
        .value_bytes_max = trm_record_bytes_max(env),
        .order = data ? &data->order : &self->keys,
        .fold = {data && data->folds ? &data->fold : NULL},
        .folds_sources = !self->job->reduce,
        .combine_context = self,
        .policy = &self->policy,
        .now_ns = trm_clock_now_ns,
    };
    for (uint32_t i = 0; i < self->shape->sources && !data; i++) {
        options.fold[i] = self->job->in[i].fold ? &self->fold[i] : NULL;
        options.combine[i] = self->job->in[i].combine ? trm_attempt_combine_group : NULL;
    }
    return trm_merge_create(out, &options, &self->err);
}

trm_status trm_attempt_need_merge(trm_attempt *self)
{
    if (self->merge)
        return need_arena(self);
    return trm_attempt_create_merge(self, &self->merge,
                                    self->stage.kind == TRM_STAGE_REDUCE ? NULL : self->data);
}

/* ---- The output run -------------------------------------------------------------------- */

static bool is_a_source(const trm_metadata *metadata, uint32_t data)
{
    for (uint32_t job = 0; job < metadata->jobs_count; job++)
        for (uint32_t i = 0; i < metadata->job[job].sources_count; i++)
            if (metadata->job[job].data[i] == data + 1)
                return true;
    return false;
}

/* The size up to which the run goes into the log. It must have one reader. And no checkpoint copies it, so no
 * later round may be computed from it. */
static size_t logged_bytes_max(const trm_attempt *self)
{
    const trm_metadata_job *of = self->about;
    if (!self->env->logs_runs || self->stage.call == TRM_CALL_NONE || !trm_job_has_one_reduce(of))
        return 0;
    for (uint32_t i = 0; i < of->data_sets; i++)
        if (is_a_source(self->env->metadata, of->writes[i]))
            return 0;
    size_t share = TRM_LOGGED_STAGE_BYTES_MAX / (self->stage.end - self->stage.begin);
    return share < TRM_LOGGED_RUN_BYTES_MAX ? share : TRM_LOGGED_RUN_BYTES_MAX;
}

/* The size up to which the run gets no file of its own. */
static size_t fileless_bytes_max(const trm_attempt *self)
{
    static_assert(TRM_REUSED_RUN_BYTES_MAX >= TRM_LOGGED_RUN_BYTES_MAX, "a reused run may go into the log");
    bool is_reused = self->order.has_key && !trm_reuser_computes(self->env->reuser);
    return is_reused ? TRM_REUSED_RUN_BYTES_MAX : logged_bytes_max(self);
}

/* Puts a run that is still in memory into the report, or else with the other reused runs. */
static trm_status place_run(trm_attempt *self, trm_report *report)
{
    trm_partition_set run = {0};
    trm_logged_runs_take(&self->runs, &run);
    if (run.len > logged_bytes_max(self))
        return trm_reused_runs_put(self->env->fs, self->runs.path, self->env->executor, run.bytes, run.len,
                                   &self->err);
    if (run.is_run)
        report->partitions = run;
    return TRM_OK;
}

/* Memory does not outlast a rank. So it takes only runs that are cheap to make again: those of maps, because
 * a reduce would need its inputs again, and of no fold, which makes little of much work. */
static bool is_plain_map(const trm_attempt *self)
{
    if (self->stage.kind != TRM_STAGE_MAP || self->order.has_key)
        return false;
    return !self->job->in[self->task.source].fold;
}

/* A short task's time by the clock says more about its host than about the task. */
static trm_status secure_if_costly(trm_attempt *self, uint64_t run_bytes)
{
    if (!is_plain_map(self) || !run_bytes)
        return TRM_OK;
    uint64_t wall_ns = trm_clock_now_ns() - self->board->began_ns;
    uint64_t cost_ns = wall_ns > TRM_NS_PER_S ? wall_ns : trm_clock_cpu_ns() - self->began_cpu_ns;
    self->has_costly_maps = cost_ns > CHEAP_NS_PER_BYTE * run_bytes;
    if (!self->has_costly_maps || !self->runs.is_volatile)
        return TRM_OK;
    return trm_pooled_fs_write_out(self->runs.path, &self->err);
}

trm_status trm_attempt_begin_run(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    char path[PATH_MAX];
    if (env->split_points) {
        self->split_points = *env->split_points;
        self->split_points.map = (uint32_t)self->index;
        self->split_points.maps = (uint32_t)self->count;
    }
    trm_status status = trm_attempt_need_collector(self);
    if (status != TRM_OK)
        return status;
    if (trm_run_name(env->run_store, env->epoch, self->order.task, self->order.attempt, path, sizeof path) !=
        TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    trm_logged_runs_expect(&self->runs, path, fileless_bytes_max(self));
    self->runs.may_be_volatile = is_plain_map(self) && !self->has_costly_maps;
    self->runs.is_volatile = false;
    if (is_plain_map(self)) /* the time before the first pair counts too */
        self->began_cpu_ns = trm_clock_cpu_ns() - (trm_clock_now_ns() - self->board->began_ns);
    status = trm_collector_begin(self->collector, path, self->order.task, self->order.attempt, &self->err);
    self->begun = status == TRM_OK;
    return status;
}

trm_status trm_attempt_collect_vectors(trm_attempt *self)
{
    trm_status status = self->begun ? TRM_OK : trm_attempt_begin_run(self);
    if (status != TRM_OK)
        return status;
    self->mode = TRM_EMIT_COLLECT_CODED;
    self->route[0].buffer = NULL;
    return trm_collector_use_vectors(self->collector, &self->vectors, &self->err);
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
    most = most < trm_record_bytes_max(self->env) ? most : trm_record_bytes_max(self->env);
    if (self->transcript || value->open || least > most || most > TRM_RECORD_SHORT_MAX)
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
    if (trm_attempt_is_compared(self))
        report->output[0].checksum = stats->run.checksum;
    if (self->env->data &&
        self->env->data->count) /* a single job may have a million runs, and packs serve it */
        report->partitions = stats->run.partitions;
    report->effort.sort_ms = (uint32_t)(stats->sort_ns / TRM_NS_PER_MS);
    value[TRM_COUNTER_SPILLS] = stats->run.spills;
    value[TRM_COUNTER_RUN_BYTES_RAW] = stats->run.raw_bytes;
    value[TRM_COUNTER_RUN_BYTES_STORED] = stats->run.stored_bytes;
    status = secure_if_costly(self, stats->run.raw_bytes);
    return status == TRM_OK ? place_run(self, report) : status;
}
