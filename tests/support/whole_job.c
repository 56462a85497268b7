#include "config.h"

#include "tests/support/whole_job.h"

#include "jobs/model/names.h"
#include "tests/support/pool_wait.h"
#include "workers/runs/reduce_inputs.h"
#include "workers/runs/run_store.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STATE, RUNS, SCRATCH, OUT, PRIVATE, ATTEMPTS, PATHS };
static const char *const names[] = {"state", "runs",         "scratch",
                                    "out",   "out/.trireme", "out/.trireme/attempts"};

void whole_job_init(whole_job *self, const char *tree)
{
    memset(self, 0, sizeof *self);
    trm_fs *fs = trm_fs_posix();
    for (int i = STATE; i < PATHS; i++) {
        snprintf(self->path[i], sizeof self->path[i], "%s/%s", tree, names[i]);
        trm_status made = fs->ops->make_dir(fs, self->path[i], 0, &self->err);
        assert(made == TRM_OK);
        (void)made;
    }
    self->spec.state_dir = self->path[STATE];
    self->spec.output_dir = self->path[OUT];
    self->spec.scratch_dir = self->path[SCRATCH];
    self->spec.bind = TRM_BIND_NONE;
    self->memory_bytes = 64u << 20;
}

void whole_job_declare(whole_job *self, const trm_job *job)
{
    self->spec.own_program = true;
    trm_declared_begin();
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, job->name, NULL, job);
}

void whole_job_close(whole_job *self)
{
    trm_executor_env_close(&self->env);
    if (self->pool)
        trm_pool_stop(self->pool, 1000);
    trm_kernel_close(&self->kernel);
    trm_stages_close(&self->stages);
    trm_plan_close(&self->plan);
    trm_split_points_close(&self->split_points);
    trm_calls_close(&self->calls);
    free(self->run_bytes);
    for (int i = STATE; i < PATHS; i++)
        trm_fs_remove_tree(trm_fs_posix(), self->path[i], NULL);
}

/* ---- The pool ------------------------------------------------------------------------- */

static trm_status start_pool(whole_job *self)
{
    trm_status status = trm_pool_start(&self->pool, &self->spec, 0, &self->err);
    for (unsigned i = 0; status == TRM_OK && i < trm_pool_executors(self->pool); i++) {
        trm_pool_event event;
        status = pool_wait(self->pool, &event);
        if (status == TRM_OK && event.kind != TRM_POOL_READY)
            status = TRM_EPEER;
        if (status == TRM_OK)
            status = event.status;
        if (status == TRM_OK)
            self->metadata = *event.metadata;
        else
            self->err = event.err;
    }
    if (status == TRM_OK) {
        self->memory_bytes = trm_pool_executor_memory_bytes(self->pool);
        snprintf(self->run_store, sizeof self->run_store, "%s", trm_pool_run_store(self->pool));
        snprintf(self->peer.run_store, sizeof self->peer.run_store, "%s", self->run_store);
    }
    return status;
}

static trm_status set_up_pool(whole_job *self, uint32_t plan_crc, uint32_t split_points_crc)
{
    self->setup = (trm_setup){.plan_crc = plan_crc,
                              .split_points_crc = split_points_crc,
                              .stages = self->stages,
                              .ranks = 1,
                              .hosts = 1,
                              .peers_count = 1,
                              .peers = &self->peer};
    return trm_pool_setup(self->pool, &self->setup, WHOLE_JOB_EPOCH);
}

static void keep_words(whole_job *self, const trm_pool_event *event)
{
    size_t len = strlen(self->err.text);
    snprintf(self->err.text + len, sizeof self->err.text - len, "\n%s", event->last_words);
}

/* Waits until it has ended; an executor that died is waited for. */
/* An executor that cannot fork, as under qemu, retires after each case, and loses an order that has come
 * meanwhile. */
static trm_status submit_and_wait(whole_job *self, uint32_t executor, const trm_order *order,
                                  trm_pool_event *event)
{
    for (bool is_due = true;;) {
        trm_status status = TRM_OK;
        if (is_due && !(self->retired >> executor & 1)) {
            status = trm_pool_submit(self->pool, executor, order, 1);
            is_due = false;
        }
        if (status == TRM_OK)
            status = pool_wait(self->pool, event);
        if (status != TRM_OK || event->kind == TRM_POOL_REPORT || event->status != TRM_OK)
            return status;
        self->retired &= ~(1u << event->executor);
        if (event->kind != TRM_POOL_DIED)
            continue;
        self->retired |= 1u << event->executor;
        is_due |= event->lost_count > 0;
    }
}

static trm_status order_from_pool(whole_job *self, const trm_order *order)
{
    uint32_t executor = self->turn++ % trm_pool_executors(self->pool);
    trm_pool_event event;
    trm_status status = submit_and_wait(self, executor, order, &event);
    if (status != TRM_OK)
        return status;
    self->err = event.err;
    self->died = event.kind == TRM_POOL_DIED;
    if (self->died) {
        self->report.record = event.record;
        keep_words(self, &event);
        status = event.status;
        trm_status again = pool_wait(self->pool, &event);
        return again == TRM_OK && event.kind == TRM_POOL_READY ? status : TRM_EPEER;
    }
    self->report = event.report;
    return event.kind == TRM_POOL_REPORT ? event.status : TRM_EPEER;
}

/* ---- Steps ------------------------------------------------------------------------------ */

static trm_status load_here(whole_job *self)
{
    trm_status status = trm_kernel_open(&self->kernel, &self->spec, &self->err);
    if (status != TRM_OK)
        return status;
    self->metadata = self->kernel.metadata;
    snprintf(self->run_store, sizeof self->run_store, "%s", self->path[RUNS]);
    self->env = (trm_executor_env){.fs = trm_fs_posix(),
                                   .spec = &self->spec,
                                   .jobs = self->kernel.jobs,
                                   .data = &self->kernel.data,
                                   .metadata = &self->metadata,
                                   .plan = &self->plan,
                                   .stages = &self->stages,
                                   .calls = &self->calls,
                                   .params = &self->kernel.params,
                                   .pairs_first = self->pairs_first,
                                   .run_store = self->run_store,
                                   .epoch = WHOLE_JOB_EPOCH,
                                   .memory_bytes = self->memory_bytes,
                                   .host_count = 1,
                                   .board = &self->board};
    return TRM_OK;
}

trm_status whole_job_open(whole_job *self)
{
    trm_fs *fs = trm_fs_posix();
    uint32_t crc;
    trm_status status = self->through_pool ? start_pool(self) : load_here(self);
    if (status == TRM_OK)
        status = trm_plan_build(&self->plan, &self->spec, &self->metadata, 2, self->memory_bytes, &self->err);
    if (status == TRM_OK)
        status = trm_plan_save(&self->plan, fs, self->spec.state_dir, &crc, &self->err);
    if (status == TRM_OK) {
        trm_stages_of_plan(&self->stages, &self->plan, &self->metadata);
        self->run_bytes = calloc(trm_stages_tasks(&self->stages), sizeof *self->run_bytes);
    }
    return status == TRM_OK && self->pool ? set_up_pool(self, crc, 0) : status;
}

static void add_totals(whole_job *self)
{
    trm_reader in;
    trm_reader_init(&in, self->report.totals, self->report.totals_len);
    if (self->report.totals_len)
        trm_totals_decode(self->totals, self->metadata.totals_count, &in);
    assert(trm_reader_done(&in));
}

static void add_asked(whole_job *self)
{
    trm_reader in;
    trm_reader_init(&in, self->report.asked, self->report.asked_len);
    trm_asked_decode(&self->calls, &self->stages, &in);
    assert(trm_reader_done(&in));
    self->run_bytes = realloc(self->run_bytes, trm_stages_tasks(&self->stages) * sizeof *self->run_bytes);
    size_t len = strlen(self->printed);
    if (self->report.text_len)
        snprintf(self->printed + len, sizeof self->printed - len, "%.*s", (int)self->report.text_len,
                 self->report.text);
}

/* Moves the totals of a finished call into its result. */
static trm_status answer(whole_job *self, uint32_t call)
{
    const trm_call *of = &self->calls.at[call];
    double total[TRM_TOTALS_MAX];
    for (uint32_t i = 0; i < of->totals_count; i++)
        total[i] = trm_total_round(&self->totals[of->totals + i]);
    memset(&self->totals[of->totals], 0, of->totals_count * sizeof self->totals[0]);
    return trm_calls_answer(&self->calls, call, total);
}

static trm_status take_split_points(whole_job *self)
{
    uint32_t crc = self->report.output[0].crc;
    trm_status status =
        trm_split_points_load(&self->split_points, trm_fs_posix(), self->spec.state_dir, crc, &self->err);
    self->env.split_points = &self->split_points;
    return status == TRM_OK && self->pool ? set_up_pool(self, self->setup.plan_crc, crc) : status;
}

trm_status whole_job_attempt(whole_job *self, uint32_t task)
{
    trm_stage_kind kind = (trm_stage_kind)self->stages.at[trm_stages_find(&self->stages, task)].kind;
    trm_order order = kind == TRM_STAGE_MAP ? self->records : (trm_order){0};
    order.task = task;
    order.attempt = self->attempt;
    self->report = (trm_report){.task = order.task, .attempt = self->attempt};
    self->err.text[0] = 0;
    self->died = false;
    self->status = self->pool ? order_from_pool(self, &order)
                              : trm_task_run(&self->env, &order, &self->report, &self->err);
    if (self->report.unreadable_len) {
        memcpy(self->unreadable, self->report.unreadable, self->report.unreadable_len);
        self->report.unreadable = self->unreadable;
    }
    return self->status;
}

/* A logged run gets a file here, like all others. */
static void add_values(whole_job *self, uint32_t task)
{
    char path[PATH_MAX];
    trm_partition_set run = self->report.partitions;
    trm_run_name(self->run_store, WHOLE_JOB_EPOCH, task, self->attempt, path, sizeof path);
    if (run.is_run && trm_fs_write_whole(trm_fs_posix(), path, run.bytes, run.len, 0, NULL) != TRM_OK)
        abort();
    if (trm_values_append(&self->calls.values, self->report.values, self->report.values_len) != TRM_OK)
        abort();
    self->setup.calls = self->calls;
    if (self->pool && self->report.values_len)
        trm_pool_update(self->pool);
}

static trm_status order_task(whole_job *self, uint32_t task)
{
    if (whole_job_attempt(self, task) != TRM_OK)
        return self->status;
    trm_counters_add(&self->counters, &self->report.counters);
    add_totals(self);
    self->run_bytes[task] = self->report.output[0].bytes;
    add_values(self, task);
    if (self->report.asked_len)
        add_asked(self);
    return trm_stages_has(&self->stages, task, TRM_STAGE_SPLIT) ? take_split_points(self) : TRM_OK;
}

trm_status whole_job_order(whole_job *self, trm_stage_kind kind, uint32_t number)
{
    return order_task(self, trm_stages_begin(&self->stages, kind) + number);
}

trm_status whole_job_sample(whole_job *self)
{
    uint32_t samples = trm_stages_begin(&self->stages, TRM_STAGE_SPLIT);
    if (!trm_stages_has(&self->stages, 0, TRM_STAGE_SAMPLE))
        return TRM_OK;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < samples && status == TRM_OK; i++)
        status = whole_job_order(self, TRM_STAGE_SAMPLE, i);
    if (status == TRM_OK)
        status = whole_job_list(self, TRM_STAGE_SPLIT, 0);
    if (status == TRM_OK)
        status = whole_job_order(self, TRM_STAGE_SPLIT, 0);
    return status;
}

const char *whole_job_run_path(const whole_job *self, uint32_t map)
{
    static char path[2048];
    trm_run_name(self->run_store, WHOLE_JOB_EPOCH, trm_stages_begin(&self->stages, TRM_STAGE_MAP) + map,
                 self->attempt, path, sizeof path);
    return path;
}

static trm_status list_task(whole_job *self, uint32_t task)
{
    char path[2048];
    const trm_stage *stage = &self->stages.at[trm_stages_find(&self->stages, task)];
    trm_reduce_list list = {0};
    trm_reduce_list_begin(&list, task, self->attempt);
    for (uint32_t edge = 0; edge < stage->edges; edge++) {
        const trm_stage *from = &self->stages.at[stage->edge[edge].stage];
        for (uint32_t i = from->begin; i < from->end; i++) {
            trm_run_name(self->run_store, WHOLE_JOB_EPOCH, i, self->attempt, path, sizeof path);
            if (self->run_bytes[i])
                trm_reduce_list_file(&list, edge, path, &(trm_output_at){.task = i, .attempt = self->attempt},
                                     false);
        }
    }
    trm_reduce_list_name(self->run_store, WHOLE_JOB_EPOCH, task, self->attempt, path, sizeof path);
    trm_status status = trm_reduce_list_write(&list, trm_fs_posix(), path, &self->err);
    trm_reduce_list_close(&list);
    return status;
}

trm_status whole_job_list(whole_job *self, trm_stage_kind kind, uint32_t number)
{
    return list_task(self, trm_stages_begin(&self->stages, kind) + number);
}

static void output_dir(const whole_job *self, uint32_t output, char *out, size_t out_bytes)
{
    const char *name = self->metadata.output[output];
    snprintf(out, out_bytes, "%s%s%s", self->spec.output_dir, *name ? "/" : "", name);
}

static uint32_t job_of_output(const whole_job *self, uint32_t output)
{
    uint32_t job = 0;
    while (output >= (uint32_t)self->metadata.job[job].outputs + self->metadata.job[job].outputs_count)
        job++;
    return job;
}

/* What the master does once the attempt is committed. */
static trm_status publish(whole_job *self, uint32_t task)
{
    char from[2048], to[2048], dir[1024];
    trm_fs *fs = trm_fs_posix();
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->metadata.outputs_count && status == TRM_OK; i++) {
        uint32_t parts, first = trm_stages_parts_of(&self->stages, job_of_output(self, i), &parts);
        if (self->report.output[i].bytes == 0)
            continue;
        output_dir(self, i, dir, sizeof dir);
        fs->ops->make_dir(fs, dir, 0, NULL);
        trm_part_attempt_name(self->spec.output_dir, i, trm_stages_part(&self->stages, task), WHOLE_JOB_EPOCH,
                              self->attempt, from, sizeof from);
        trm_part_name(dir, task - first, parts, self->spec.pack, to, sizeof to);
        status = fs->ops->rename(fs, from, to, &self->err);
    }
    return status;
}

static trm_status run_stage(whole_job *self, uint32_t stage)
{
    const trm_stage copy = self->stages.at[stage], *at = &copy; /* a driver moves the list */
    trm_status status = TRM_OK;
    for (uint32_t task = at->begin; task < at->end && status == TRM_OK; task++) {
        if (trm_stages_reads_runs(&self->stages, stage))
            status = list_task(self, task);
        if (status == TRM_OK && self->before)
            self->before(task);
        if (status == TRM_OK)
            status = order_task(self, task);
        if (status == TRM_OK && stage >= trm_stages_parts(&self->stages))
            status = publish(self, task);
    }
    return status;
}

trm_status whole_job_run(whole_job *self)
{
    trm_status status = whole_job_open(self);
    for (uint32_t i = 0; i < self->stages.count && status == TRM_OK; i++) {
        const trm_stage copy = self->stages.at[i], *at = &copy;
        if (at->kind == TRM_STAGE_REDUCE && self->mapped) {
            trm_executor_env_close(&self->env);
            self->mapped();
        }
        status = run_stage(self, i);
        if (status == TRM_OK && at->call && i == trm_stages_of_call(&self->stages, at->call))
            status = answer(self, at->call - 1u);
    }
    return status;
}

/* ---- Looking ------------------------------------------------------------------------------ */

uint8_t *whole_job_part_of(const whole_job *self, uint32_t output, uint32_t task, size_t *len)
{
    char path[2048], dir[1024];
    uint8_t *bytes;
    output_dir(self, output, dir, sizeof dir);
    uint32_t parts;
    trm_stages_parts_of(&self->stages, job_of_output(self, output), &parts);
    trm_part_name(dir, task, parts, self->spec.pack, path, sizeof path);
    if (trm_fs_read_whole(trm_fs_posix(), path, SIZE_MAX / 2, &bytes, len, NULL) == TRM_OK)
        return bytes;
    *len = 0;
    return calloc(1, 1);
}

uint8_t *whole_job_part(const whole_job *self, uint32_t task, size_t *len)
{
    return whole_job_part_of(self, 0, task, len);
}

/* An executor's scratch directory may stay, as long as nothing is in it. */
static trm_status count_file(const char *name, void *context)
{
    *(unsigned *)context += name[0] != 'x';
    return TRM_OK;
}

static unsigned count_files(const char *path)
{
    unsigned count = 0;
    trm_fs *fs = trm_fs_posix();
    fs->ops->list(fs, path, count_file, &count, NULL);
    return count;
}

unsigned whole_job_runs(const whole_job *self)
{
    return count_files(self->run_store);
}
unsigned whole_job_attempts(const whole_job *self)
{
    return count_files(self->path[ATTEMPTS]);
}
