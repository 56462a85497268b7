#include "config.h" /* system extensions, before any header of the system */

#include "cli/develop/trial.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/model/names.h"
#include "jobs/model/stages/split_points.h"
#include "jobs/model/results/total.h"
#include "runtime/base/diag.h"
#include "scheduler/state/kept_names.h"
#include "workers/input/record_count.h"
#include "workers/runs/reduce_inputs.h"
#include "workers/runs/run_store.h"
#include "workers/task/kernel.h"
#include "workers/task/kernel_jobs.h"
#include "workers/task/task_watch.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEMORY_BYTES (512ull << 20) /* mapped, but used only as needed */
#define ONE_SPLIT_BYTES (1ull << 40)
#define PAIRS_FIRST 1u
#define PIECE_BYTES 65536u

typedef struct trial {
    trm_trial *how;
    trm_spec spec;
    trm_kernel kernel;
    trm_job jobs[TRM_JOBS_MAX]; /* the kernel's jobs; a plain trial drops the combiners */
    trm_plan plan;
    trm_stages stages;
    trm_calls calls;
    uint32_t begun; /* calls started so far */
    trm_executor_env env;
    trm_exact_total totals[TRM_TOTALS_MAX];
    trm_reduce_list list;
    trm_warnings warned;
    trm_split_points split_points;
    trm_report *report; /* one per task */
    trm_kept_names kept_names;
    trm_int_map kept;      /* by 1 + task: 1 + where its lines begin in `kept_lines` */
    trm_writer kept_lines; /* each task's end with a zero byte */
    char runs[PATH_MAX], out[PATH_MAX];
} trial;

/* ---- Before the first task ---------------------------------------------------------------- */

static trm_status make_dirs(trial *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    char attempts[PATH_MAX];
    trm_fs_path(self->runs, "%s/runs", self->how->dir);
    trm_fs_path(self->out, "%s/out", self->how->dir);
    trm_fs_path(attempts, "%s/" TRM_STATE_DIR_NAME "/" TRM_ATTEMPTS_NAME, self->out);
    if (trm_fs_check_path(attempts, TRM_EUSAGE, err) != TRM_OK)
        return TRM_EUSAGE;
    trm_status status = trm_fs_make_dirs(fs, self->runs, 0, err);
    return status == TRM_OK ? trm_fs_make_dirs(fs, attempts, 0, err) : status;
}

/* If there is no reduce, the combiner takes its place and runs once over all values. */
static void leave_out_combiners(trm_job *job)
{
    if (!job->reduce)
        job->reduce = job->in[0].combine;
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++)
        job->in[i].combine = NULL;
}

static trm_status make_plan(trial *self, trm_err *err)
{
    trm_spec *spec = &self->spec;
    const trm_metadata *metadata = &self->kernel.metadata;
    const trm_capacity capacity = {1, 1, MEMORY_BYTES, trm_read_records_to_cut};
    bool tasks_are_input = false;
    for (uint32_t i = 0; i < metadata->sources_count; i++)
        tasks_are_input |= metadata->source[i].form.form == TRM_FORM_NONE && spec->tasks > 1;
    if (self->how->plain && !tasks_are_input) {
        spec->tasks = 0;
        spec->split_bytes = ONE_SPLIT_BYTES;
    }
    trm_status status = trm_plan_build_for(&self->plan, spec, metadata, &capacity, err);
    if (status == TRM_OK && !spec->split_bytes && spec->tasks <= 1 && self->plan.bytes) {
        spec->split_bytes = self->plan.bytes / TRM_TRIAL_TASKS + 1;
        trm_plan_close(&self->plan);
        status = trm_plan_build_for(&self->plan, spec, metadata, &capacity, err);
    }
    if (status != TRM_OK)
        return status;
    if (trm_stages_of_plan(&self->stages, &self->plan, metadata))
        self->report = calloc(trm_stages_tasks(&self->stages), sizeof *self->report);
    self->how->tasks = self->plan.tasks;
    self->how->has_driver = trm_metadata_has_own_driver(metadata);
    self->how->keeps_tasks = tasks_are_input || trm_metadata_cuts_by_records(metadata);
    return self->report ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the tasks");
}

static bool has_doubles(const trm_shaped_job *of)
{
    const trm_shape *shape = &of->shape;
    for (uint32_t i = 0; i < shape->outputs; i++) {
        trm_format format = of->job->out[i].format;
        for (uint32_t at = 0; (format == TRM_PAIRS || format == TRM_RAW) && at < TRM_ROW_PIECES_MAX; at++)
            if (shape->out_value[i].piece[at].type == 'f' || shape->out_key[i].piece[at].type == 'f')
                return true;
    }
    return false;
}

/* Only private directories need one here, and it would keep a debugger out. */
static trm_status start_watcher(trial *self, trm_err *err)
{
    bool is_needed = self->spec.private_dir;
    for (uint32_t i = 0; i < self->kernel.metadata.jobs_count; i++)
        is_needed |= self->jobs[i].private_dir;
    if (!is_needed)
        return TRM_OK;
    return trm_task_watch_open(&self->env.watch, &self->spec, self->runs, self->how->board, err);
}

static trm_status prepare(trial *self, trm_err *err)
{
    self->spec = *self->how->spec;
    trm_status status = make_dirs(self, err);
    if (status == TRM_OK)
        status = trm_kernel_open(&self->kernel, &self->spec, err);
    if (status == TRM_OK)
        status = trm_kernel_load(&self->kernel, err);
    if (status != TRM_OK)
        return status;
    trm_metadata_advise(&self->kernel.metadata);
    for (uint32_t i = 0; i < self->kernel.metadata.jobs_count; i++) {
        trm_shaped_job *job = &self->kernel.jobs[i];
        self->jobs[i] = *job->job;
        if (self->how->plain)
            leave_out_combiners(&self->jobs[i]);
        job->job = &self->jobs[i];
        self->how->has_doubles |= has_doubles(job);
        self->how->sees_partitions |= self->kernel.metadata.has_driver || self->kernel.metadata.job[i].sides;
        for (uint32_t output = 0; output < job->shape.outputs; output++)
            self->how->is_binary |=
                job->job->out[output].format == TRM_PAIRS || job->job->out[output].format == TRM_RAW;
    }
    self->spec.output_dir = self->out;
    self->spec.state_dir = self->out;
    self->spec.result = self->out; /* the parts are concatenated */
    self->spec.partitions = self->how->partitions ? self->how->partitions : 1;
    self->spec.pack = TRM_PACK_NONE;
    self->spec.written = TRM_WRITES_PLAIN;
    self->spec.skips_max = 0;
    self->env = (trm_executor_env){.fs = trm_fs_posix(),
                                   .rules = trm_rules_of_new_job(&self->spec),
                                   .spec = &self->spec,
                                   .jobs = self->kernel.jobs,
                                   .data = &self->kernel.data,
                                   .metadata = &self->kernel.metadata,
                                   .plan = &self->plan,
                                   .stages = &self->stages,
                                   .calls = &self->calls,
                                   .params = &self->kernel.params,
                                   .run_store = self->runs,
                                   .memory_bytes = MEMORY_BYTES,
                                   .host_count = 1,
                                   .varies_boxes = self->how->plain &&
                                                   !(self->kernel.metadata.traits & TRM_TRAITS_OF_TOOLS),
                                   .pairs_first = self->how->plain ? 0 : PAIRS_FIRST,
                                   .saving_trial = &self->how->saving,
                                   .board = self->how->board};
    status = make_plan(self, err);
    return status == TRM_OK ? start_watcher(self, err) : status;
}

/* ---- Tasks ----------------------------------------------------------------------------------- */

/* Adds the stages that the driver requested; their tasks run next. */
static trm_status take_asked(trial *self, const trm_report *report, trm_err *err)
{
    trm_reader in;
    trm_reader_init(&in, report->asked, report->asked_len);
    trm_asked_decode(&self->calls, &self->stages, &in);
    trm_report *grown = realloc(self->report, trm_stages_tasks(&self->stages) * sizeof *grown);
    self->report = grown ? grown : self->report;
    if (!grown || !trm_reader_ok(&in))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the driver's requests");
    return TRM_OK;
}

/* Records a driver call's totals after its last stage. Calls run one after another, except for those that
 * write files. */
static trm_status answer(trial *self, uint32_t stage, trm_err *err)
{
    uint32_t call = self->stages.at[stage].call;
    double total[TRM_TOTALS_MAX];
    bool ends = stage + 1 == self->stages.count || self->stages.at[stage + 1].call != call;
    if (call == TRM_CALL_NONE || !ends || self->calls.at[call - 1].is_done)
        return TRM_OK;
    const trm_call *of = &self->calls.at[call - 1];
    for (uint32_t i = 0; i < of->totals_count; i++)
        total[i] = trm_total_round(&self->totals[of->totals + i]);
    return trm_calls_answer(&self->calls, call - 1, total) == TRM_OK
               ? TRM_OK
               : trm_err_set(err, TRM_ENOMEM, "no memory for the driver's requests");
}

/* Resets the call's totals: only those of a job's last run count. */
static void begin_call(trial *self, uint32_t stage)
{
    uint32_t call = self->stages.at[stage].call;
    if (call <= self->begun)
        return;
    self->begun = call;
    const trm_call *of = &self->calls.at[call - 1];
    memset(&self->totals[of->totals], 0, of->totals_count * sizeof self->totals[0]);
}

static trm_status take_kept(trial *self, const trm_report *report, trm_err *err)
{
    char line[TRM_KEPT_NAME_BYTES + 64];
    trm_kept_file file;
    trm_reader in;
    bool is_noted = trm_int_map_put(&self->kept, report->task + 1ull, self->kept_lines.len + 1);
    trm_reader_init(&in, report->kept, report->kept_len);
    while (trm_kept_file_next(&file, &in)) {
        int len = snprintf(line, sizeof line, TRM_KEPT_NAME "/%s\t%" PRIu64 " bytes, CRC-32C %08x\n",
                           file.name, file.bytes, file.crc);
        trm_put_bytes(&self->kept_lines, line, (size_t)len);
    }
    trm_put_u8(&self->kept_lines, 0);
    if (!is_noted || !trm_writer_ok(&self->kept_lines))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the names of the kept files");
    const trm_kept_list list = {.task = report->task, .bytes = report->kept, .len = report->kept_len};
    return trm_kept_names_add(&self->kept_names, &list, &self->stages, err);
}

static trm_status judge_warnings(trial *self, uint32_t shown, trm_err *err)
{
    self->spec.warnings.is_strict = false; /* the option has no effect here */
    if (!self->how->plain)
        trm_warnings_show(&self->warned, shown, &self->spec.warnings);
    return trm_warnings_judge(&self->warned, &self->spec.warnings, err);
}

static trm_status run_task(trial *self, uint32_t task, trm_err *err)
{
    trm_order order = {.task = task};
    trm_report *report = &self->report[task];
    *report = (trm_report){.task = task};
    self->how->board->place[0] = 0; /* clear the previous task's input file */
    self->how->board->began_ns = 1;
    self->how->board->has_failed_at_empty_row = 0;
    trm_status status = trm_task_run(&self->env, &order, report, err);
    order.skips_empty_rows = self->how->board->has_failed_at_empty_row;
    if (order.skips_empty_rows)
        status = trm_task_run(&self->env, &order, report, err);
    self->how->board->began_ns = 0;
    if (status == TRM_EREFUSED &&
        trm_stages_has(&self->stages, task, TRM_STAGE_SAMPLE)) /* as the master does */
        return TRM_OK;
    if (status != TRM_OK) {
        char job[TRM_JOB_LABEL_BYTES];
        trm_err_wrap(err, "%s task %u%s", trm_stages_kind_name(&self->stages, task),
                     trm_stages_number(&self->stages, task),
                     trm_stages_job_label(&self->stages, job, &self->kernel.metadata, task));
        return status;
    }
    status = report->kept_len ? take_kept(self, report, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    trm_reader in;
    uint32_t shown = self->warned.len;
    trm_warnings_merge(&self->warned, report->warnings, report->warnings_len);
    status = judge_warnings(self, shown, err);
    if (status != TRM_OK)
        return status;
    trm_reader_init(&in, report->totals, report->totals_len);
    if (report->totals_len)
        trm_totals_decode(self->totals, self->kernel.metadata.totals_count, &in);
    if (trm_stages_has(&self->stages, task, TRM_STAGE_SPLIT)) {
        trm_split_points_close(&self->split_points);
        self->env.split_points = &self->split_points;
        return trm_split_points_load(&self->split_points, self->env.fs, self->out, report->output[0].crc,
                                     err);
    }
    if (trm_values_append(&self->calls.values, report->values, report->values_len) != TRM_OK)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the results of a task");
    return report->asked_len ? take_asked(self, report, err) : TRM_OK;
}

static trm_status list_runs(trial *self, uint32_t task, const trm_stage *stage, trm_err *err)
{
    char path[PATH_MAX];
    trm_reduce_list_begin(&self->list, task, 0);
    for (uint32_t edge = 0; edge < stage->edges; edge++) {
        const trm_stage *from = &self->stages.at[stage->edge[edge].stage];
        for (uint32_t i = from->begin; i < from->end; i++) {
            if (!self->report[i].output[0].bytes)
                continue;
            trm_status status = trm_run_name(self->runs, 0, i, 0, path, sizeof path);
            if (status != TRM_OK)
                return trm_err_set(err, status, "the path of the scratch directory is too long");
            trm_reduce_list_file(&self->list, edge, path, &(trm_output_at){.task = i}, false);
        }
    }
    trm_reduce_list_name(self->runs, 0, task, 0, path, sizeof path);
    return trm_reduce_list_write(&self->list, trm_fs_posix(), path, err);
}

static trm_status run_tasks(trial *self, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->stages.count && status == TRM_OK; i++) {
        const trm_stage copy = self->stages.at[i], *stage = &copy; /* a driver moves the list */
        begin_call(self, i);
        for (uint32_t at = stage->begin; at < stage->end && status == TRM_OK; at++) {
            uint32_t task = self->how->plain ? stage->end - 1 - (at - stage->begin) : at;
            if (trm_stage_gathers(stage) && task != stage->begin)
                continue;
            if (trm_stages_reads_runs(&self->stages, i))
                status = list_runs(self, task, stage, err);
            if (status == TRM_OK)
                status = run_task(self, task, err);
        }
        if (status == TRM_OK)
            status = answer(self, i, err);
    }
    return status;
}

/* ---- The result -------------------------------------------------------------------------------- */

static bool copy_part(const trial *self, uint32_t output, uint32_t part, FILE *to)
{
    char path[PATH_MAX], piece[PIECE_BYTES];
    size_t got;
    trm_part_attempt_name(self->out, output, part, 0, 0, path, sizeof path);
    FILE *from = fopen(path, "re");
    while (from && (got = fread(piece, 1, sizeof piece, from)) > 0)
        fwrite(piece, 1, got, to);
    bool whole = from && !ferror(from);
    if (from)
        fclose(from);
    return whole;
}

static FILE *open_file(const trial *self, const char *name)
{
    char path[PATH_MAX];
    return fopen(trm_fs_path(path, "%s/%s", self->how->dir, name), "wxe");
}

static bool write_kept(const trial *self)
{
    FILE *list = open_file(self, "files");
    if (!list)
        return false;
    for (uint32_t task = 0; self->kept.count && task < trm_stages_tasks(&self->stages); task++) {
        uint64_t at = trm_int_map_get(&self->kept, task + 1ull);
        if (at)
            fputs((const char *)self->kept_lines.data + at - 1, list);
    }
    bool whole = !ferror(list);
    return fclose(list) == 0 && whole;
}

static trm_status write_result(const trial *self, trm_err *err)
{
    const trm_metadata *metadata = &self->kernel.metadata;
    uint32_t first = trm_stages_parts(&self->stages) < self->stages.count
                         ? self->stages.at[trm_stages_parts(&self->stages)].begin
                         : 0;
    FILE *result = open_file(self, "result"), *totals = open_file(self, "totals");
    bool whole = result && totals && write_kept(self);
    for (uint32_t i = 0; i < metadata->outputs_count && whole; i++) {
        if (metadata->outputs_count > 1)
            fprintf(result, "==> %s <==\n", metadata->output[i]);
        for (uint32_t task = first; task < trm_stages_tasks(&self->stages) && whole; task++)
            if (self->report[task].output[i].bytes)
                whole = copy_part(self, i, task - first, result);
    }
    for (uint32_t i = 0; i < metadata->totals_count && whole; i++) {
        char number[TRM_TOTAL_TEXT_BYTES];
        trm_total_text(&self->totals[i], number);
        fprintf(totals, "%s\t%s\n", metadata->totals[i], number);
    }
    whole &= result && !ferror(result) && totals && !ferror(totals);
    whole &= !result || fclose(result) == 0;
    whole &= !totals || fclose(totals) == 0;
    return whole ? TRM_OK
                 : trm_err_set(err, TRM_EIO, "the result could not be written below '%s'", self->how->dir);
}

trm_status trm_trial_run(trm_trial *how, trm_err *err)
{
    trial *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the job");
    self->how = how;
    trm_warnings *outer = trm_warnings_capture(&self->warned);
    trm_status status = prepare(self, err);
    trm_warnings_capture(outer);
    if (status == TRM_OK)
        status = judge_warnings(self, 0, err);
    if (status == TRM_OK)
        status = run_tasks(self, err);
    if (status == TRM_OK)
        status = write_result(self, err);
    self->how->has_boxes = self->env.has_met_boxes;
    trm_executor_env_close(&self->env);
    trm_plan_close(&self->plan);
    trm_stages_close(&self->stages);
    trm_calls_close(&self->calls);
    trm_split_points_close(&self->split_points);
    trm_reduce_list_close(&self->list);
    trm_kept_names_close(&self->kept_names);
    trm_int_map_close(&self->kept);
    trm_writer_close(&self->kept_lines);
    free(self->report);
    free(self->kernel.configured);
    free(self->kernel.jobs);
    free(self);
    return status;
}
