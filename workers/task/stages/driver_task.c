/* One attempt of a driver: runs the user's function from the start until it returns or needs a result that
 * is not available yet.
 *
 * Each call is compared with the recorded one, and new calls become stages. The next attempt starts when
 * the result is ready. Jobs that write files are deferred until the driver returns, so they come last and
 * a program that fails earlier writes no files. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/rounds/driver_process.h"
#include "jobs/model/options/job_rules.h"
#include "jobs/trireme_private.h"
#include "workers/task/rounds/shares.h"
#include "workers/task/shared/driver_arrays.h"
#include "workers/task/stages/pair_cases.h"
#include "workers/task/stages/printed_result.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* An attempt that has added this many stages waits for them, so that its request stays small. */
#define NEW_STAGES_MAX 256u
#define CURSORS_IN_MEMORY 2u
#define LARGE_VALUE_BYTES (32u << 10)
/* The last call may exceed that, and the jobs that write files follow; the scan has two stages. */
#define NEW_STAGES_ROOM (NEW_STAGES_MAX + 2 + 2 * (TRM_STAGES_JOBS_MAX + TRM_JOBS_MAX * TRM_SIDES_MAX))

struct trm_driver {
    trm_attempt *attempt;
    const trm_executor_env *env;
    trm_report *report;
    trm_driver_arrays arrays;
    trm_calls calls;             /* calls that are new in this attempt */
    trm_stages *stages;          /* including the stages of the new calls */
    uint32_t known_stages;       /* before this attempt */
    uint32_t replayed;           /* the stage after those of the last replayed call */
    uint32_t made;               /* calls so far, old ones and new ones */
    uint32_t last[TRM_JOBS_MAX]; /* 1 + the last call of each job; 0: none */
    trm_edge data[TRM_DATA_SETS_MAX];
    uint32_t written; /* data sets, as bits */
    trm_loss loss;    /* as the latest order has it */
    /* Jobs that write files. */
    trm_stages_job file[TRM_JOBS_MAX];
    trm_call file_call[TRM_JOBS_MAX];
    uint32_t files;
    bool has_large_arrays; /* it has shared or read one */
    uint32_t awaited;      /* the stage that the driver must wait for */
    int new_output;        /* fd for output that no earlier replay printed */
    uint32_t shown_from;   /* 1 + stage that the last attempt awaited; 0: show all */
};

/* ---- The driver's output -------------------------------------------------------------------- */

/* The replay has reached the point where the last one waited: what it prints from here on is new. */
static void show_output(trm_driver *self)
{
    fflush(stdout);
    dup2(self->new_output, STDOUT_FILENO);
    dup2(self->new_output, STDERR_FILENO);
    self->shown_from = 0;
}

/* ---- Calls ------------------------------------------------------------------------------------ */

#define refuse(self, ...)                                                                                    \
    do {                                                                                                     \
        trm_err_set(&(self)->attempt->err, TRM_EREFUSED, __VA_ARGS__);                                       \
        trm_attempt_escape((self)->attempt, TRM_EREFUSED);                                                   \
    } while (0)

/* Returns the job's index in the metadata. */
static uint32_t find_job(trm_driver *self, const trm_job *job, const char *function)
{
    const trm_metadata *metadata = self->env->metadata;
    uint32_t number = 0;
    while (number < metadata->jobs_count && (!job || strcmp(metadata->job[number].name, job->name) != 0))
        number++;
    if (number == metadata->jobs_count)
        refuse(self, "%s: the job is not declared: TRM_JOB(name, …)", function);
    return number;
}

static void describe(const trm_driver *self, const trm_call *call, char *out, size_t out_bytes)
{
    const trm_declared *declared = self->env->params->declared;
    int len = snprintf(out, out_bytes, "'%s'", self->env->metadata->job[call->job].name);
    for (uint32_t i = 0; i < call->params_count && len > 0 && (size_t)len < out_bytes; i++) {
        char value[64];
        uint64_t bits = call->value[i];
        trm_declared_param param = declared->param[call->param[i] % TRM_PARAMS_MAX];
        param.variable = &bits;
        trm_param_text(&param, value, sizeof value);
        len +=
            snprintf(out + len, out_bytes - (size_t)len, "%s%s=%s", i ? ", " : " with ", param.name, value);
    }
}

/* Fails the attempt unless a replayed call matches the recorded one. */
static void compare(trm_driver *self, const trm_call *call)
{
    char before[256], now[256];
    const trm_call *known = &self->env->calls->at[self->made];
    if (trm_call_same(known, call))
        return;
    if (known->job == call->job && known->shared != call->shared)
        refuse(self,
               "the driver is not deterministic: for its call number %u it has shared other numbers than "
               "before; they may depend only on parameters and on the results of jobs, and must all be "
               "initialised",
               self->made + 1);
    describe(self, known, before, sizeof before);
    describe(self, call, now, sizeof now);
    refuse(self,
           "the driver is not deterministic: its call number %u was %s before and is %s now; it may depend "
           "only on parameters and on the results of trm_total",
           self->made + 1, before, now);
}

static void check_data(trm_driver *self, const trm_metadata_job *of)
{
    uint32_t read = trm_job_data_read(of) & ~self->written;
    if (read)
        refuse(self, "trm_run(%s): no job has written the data set '%s' yet", of->name,
               self->env->data->at[__builtin_ctz(read)].name);
}

/* Defers a job that writes files, recording the current versions of the data sets. */
static void run_last(trm_driver *self, const trm_call *call, const trm_stages_job *job)
{
    for (uint32_t i = 0; i < self->files; i++)
        if (self->file[i].job == call->job)
            refuse(self, "trm_run(%s): a job that writes files can be run only once",
                   self->env->metadata->job[call->job].name);
    self->file[self->files] = *job;
    self->file_call[self->files++] = *call;
}

static trm_status no_room(const trm_driver *self, trm_err *err)
{
    return trm_err_set(
        err, TRM_EREFUSED,
        "after %u calls of trm_run the program has reached its limit of %u stages: check that its loop ends; "
        "for more rounds, read totals less often, or write the state to files and continue in a second "
        "command",
        self->made, TRM_STAGES_MAX);
}

static void too_many(trm_driver *self)
{
    trm_attempt_escape(self->attempt, no_room(self, &self->attempt->err));
}

static void add_call(trm_driver *self, const trm_call *call)
{
    trm_status status = trm_calls_add(&self->calls, call);
    if (status == TRM_ENOMEM) {
        trm_err_set(&self->attempt->err, TRM_ENOMEM, "no memory for a call of the driver");
        trm_attempt_escape(self->attempt, TRM_ENOMEM);
    }
    if (status != TRM_OK || self->made >= TRM_CALLS_MAX)
        too_many(self);
}

static trm_status report_asked(const trm_driver *self, trm_report *report, trm_err *err)
{
    trm_writer *out = &self->attempt->lost; /* free to reuse: a driver reports no lost inputs */
    trm_writer_reset(out);
    trm_asked_encode(&self->calls, self->stages, self->known_stages, out);
    if (!trm_writer_ok(out))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the driver's requests");
    if (out->len > TRM_ASKED_BYTES_MAX || self->attempt->values.entries.len > TRM_NEW_VALUES_BYTES_MAX)
        return trm_err_set(err, TRM_EREFUSED, "the driver runs too many jobs without waiting for a total");
    report->values = self->attempt->values.entries.data;
    report->values_len = (uint32_t)self->attempt->values.entries.len;
    report->asked = out->data;
    report->asked_len = (uint32_t)out->len;
    return TRM_OK;
}

/* Ends the attempt. Returns only if this process also gets the next one, which follows that stage. */
static void wait_for(trm_driver *self, uint32_t stage)
{
    self->awaited = stage;
    if (trm_stage_prints(&self->attempt->stage))
        trm_attempt_escape(self->attempt, TRM_AGAIN);
    if (!trm_stages_add_driver(self->stages, stage))
        too_many(self);
    trm_status status = report_asked(self, self->report, &self->attempt->err);
    if (status != TRM_OK)
        trm_attempt_escape(self->attempt, status);
    bool is_replaying = self->shown_from || self->made < self->env->calls->count;
    if (is_replaying || !trm_driver_process_may_pause(self->stages))
        trm_attempt_escape(self->attempt, TRM_AGAIN);
    trm_driver_process_pause(self->attempt->env, &self->calls, &self->loss);
    trm_calls_truncate(&self->calls, 0, 0);
    trm_values_close(&self->attempt->values);
    self->known_stages = self->stages->count;
}

/* Whether a committed attempt has been further. */
static bool is_replay(const trm_driver *self)
{
    return self->made < self->env->calls->count;
}

void trm_share(trm_driver *self, const char *name, const double *numbers, size_t rows, size_t columns)
{
    self->has_large_arrays |= rows * columns >= LARGE_VALUE_BYTES / sizeof(double);
    trm_matrix matrix = {.at = numbers, .rows = rows, .columns = columns};
    trm_status status =
        trm_driver_arrays_set(&self->arrays, self->env, name, &matrix, is_replay(self), &self->attempt->err);
    if (status != TRM_OK)
        trm_attempt_escape(self->attempt, status);
}

static void note_arrays(trm_driver *self, uint32_t job)
{
    trm_status status =
        trm_driver_arrays_note(&self->arrays, self->env, job, is_replay(self), &self->attempt->err);
    if (status != TRM_OK)
        trm_attempt_escape(self->attempt, status);
}

/* Whether the attempt must end before it makes another call. */
static bool has_asked_enough(const trm_driver *self)
{
    if (self->calls.count && self->attempt->values.entries.len >= TRM_NEW_VALUES_FULL_BYTES)
        return true;
    return self->stages->count - self->known_stages >= NEW_STAGES_MAX;
}

/* The width of an open row is not known before its maps run, so the driver's own arrays stand for it: like
 * all that decides the order of a sum, they are the same in every launch. A job's own fold may rely on its
 * setup. */
static bool has_large_value(const trm_driver *self, uint32_t number)
{
    const trm_metadata_job *about = &self->env->metadata->job[number];
    const trm_shaped_job *of = &self->env->jobs[number];
    const trm_row *value = &of->shape.value[0];
    if (!(self->env->rules & TRM_RULE_FOLD_GROUPS) || !about->one_group || !trm_job_has_one_reduce(about))
        return false;
    if (about->sources_count != 1 || !of->job->in[0].fold || of->job->setup)
        return false;
    return value->numbers >= LARGE_VALUE_BYTES / 8 || (value->open && self->has_large_arrays);
}

/* It may wait, so it comes before anything that a call changes. */
static void count_cases(trm_driver *self, trm_stages_job *job)
{
    const trm_metadata_job *of = &self->env->metadata->job[job->job];
    for (uint32_t i = 0; i < of->sources_count; i++) {
        if (!of->pairs[i])
            continue;
        uint32_t side = trm_read(self, self->env->data->at[of->data[i] - 1].name)->side->stage;
        trm_status status = trm_pair_cases_count(&job->cases[i], self->attempt->env, job->job, i, side,
                                                 !is_replay(self), &self->attempt->err);
        if (status != TRM_OK)
            trm_attempt_escape(self->attempt, status);
    }
}

void trm_run(trm_driver *self, const trm_job *job)
{
    const trm_metadata *metadata = self->env->metadata;
    uint32_t number = find_job(self, job, "trm_run");
    const trm_metadata_job *of = &metadata->job[number];
    trm_call call = {.job = (uint8_t)number, .totals = of->totals, .totals_count = of->totals_count};
    trm_stages_job next = {.job = call.job, .call = self->made + 1};
    memcpy(next.data, self->data, sizeof next.data);
    check_data(self, of);
    count_cases(self, &next);
    if (of->data_sets && has_asked_enough(self))
        wait_for(self, trm_stages_of_call(self->stages, self->made));
    trm_status status = trm_params_compare(self->env->params, &call, &self->attempt->err);
    if (status == TRM_OK)
        status =
            trm_driver_arrays_attach(&self->arrays, self->env, &call, is_replay(self), &self->attempt->err);
    if (status != TRM_OK)
        trm_attempt_escape(self->attempt, status);
    if (!of->data_sets) {
        run_last(self, &call, &next);
        note_arrays(self, number);
        return;
    }
    if (self->made < self->env->calls->count) {
        compare(self, &call);
        self->replayed = trm_stages_find_data(self->stages, self->replayed, self->env->plan, metadata, &next);
    } else {
        if (of->sorted && self->last[number])
            refuse(self, "trm_run(%s): a .sorted job can be run only once", of->name);

        if (self->shown_from) /* the last attempt stopped above */
            show_output(self);
        add_call(self, &call);
        next.has_large_value = has_large_value(self, number);
        trm_shares_choose(&next, self->env, &self->loss);
        if (!trm_stages_add(self->stages, self->env->plan, metadata, &next, 1))
            too_many(self);
    }
    memcpy(self->data, next.data, sizeof next.data);
    for (uint32_t i = 0; i < of->data_sets; i++)
        self->written |= 1u << of->writes[i];
    note_arrays(self, number);
    self->last[number] = ++self->made;
}

bool trm_private_accepts_limit(trm_driver *self, uint64_t rounds)
{
    if (trm_spec_param(self->env->spec, "rounds"))
        return true;
    fprintf(stderr,
            "the loop has not converged in %llu rounds: accept the result with -p rounds=%llu, or start "
            "again with --overwrite and a higher -p rounds or -p precision\n",
            (unsigned long long)rounds, (unsigned long long)rounds);
    return false;
}

double trm_total(trm_driver *self, const trm_job *job, unsigned total)
{
    uint32_t number = find_job(self, job, "trm_total"), call = self->last[number] - 1;
    const trm_metadata_job *of = &self->env->metadata->job[number];
    const trm_calls *calls = self->env->calls;
    if (!of->data_sets)
        refuse(self,
               "trm_total(%s, …): it writes files, so it runs only after the driver has returned; with .to, "
               "it writes a data set instead",
               of->name);
    if (total >= of->totals_count)
        refuse(self, "trm_total(%s, %u): there is no such total; it has %u, numbered from 0", of->name, total,
               of->totals_count);
    if (!self->last[number])
        refuse(self, "trm_total(%s, …): it has not been run yet", of->name);
    while (call >= calls->count || !calls->at[call].is_done)
        wait_for(self, trm_stages_of_call(self->stages, call + 1));
    if (self->shown_from && self->env->stages->at[self->shown_from - 1].call == call + 1)
        show_output(self);
    return calls->total[calls->at[call].answer + total];
}

/* A loop opens a cursor in every round, and all stay valid. */
static void page_out_older(const trm_records *cursor)
{
    for (unsigned i = 0; cursor && i < CURSORS_IN_MEMORY; i++)
        cursor = cursor->next;
    if (cursor)
        trm_side_cursor_page_out(cursor->side);
}

trm_records *trm_read(trm_driver *self, const char *name)
{
    const trm_data_sets *all = self->env->data;
    trm_records *records = NULL;
    uint32_t data = 0;
    while (data < all->count && strcmp(all->at[data].name, name) != 0)
        data++;
    if (data == all->count || !(self->written >> data & 1))
        refuse(self, "trm_read: no job has written the data set '%.80s' yet", name);
    uint32_t stage = trm_stages_add_side(self->stages, self->env->plan, data, &self->data[data]);
    if (stage == TRM_STAGES_MAX)
        too_many(self);
    trm_status status = TRM_ELOST;
    if (trm_side_is_final(self->env, stage, self->known_stages))
        status = trm_attempt_open_side(self->attempt, stage, &records);
    while (status == TRM_ELOST) {
        wait_for(self, stage);
        status = trm_attempt_open_side(self->attempt, stage, &records);
    }
    if (status != TRM_OK)
        trm_attempt_escape(self->attempt, status);
    if (self->shown_from == stage + 1)
        show_output(self);
    page_out_older(records);
    self->has_large_arrays |= records->side->piece.len >= LARGE_VALUE_BYTES;
    return records;
}

/* ---- Ending the attempt -------------------------------------------------------------------------- */

static trm_status ask_for_files(trm_driver *self, trm_err *err)
{
    if (self->made < self->env->calls->count)
        return trm_err_set(err, TRM_EREFUSED,
                           "the driver is not deterministic: it returned after %u calls, but made %u before",
                           self->made, self->env->calls->count);
    if (!self->files)
        return trm_stages_add_printing(self->stages) ? TRM_OK : no_room(self, err);
    for (uint32_t i = 0; i < self->files; i++) {
        self->file[i].call = self->made + i + 1;
        if (trm_calls_add(&self->calls, &self->file_call[i]) != TRM_OK)
            return trm_err_set(err, TRM_ENOMEM, "no memory for a call of the driver");
    }
    if (self->made + self->files > TRM_CALLS_MAX ||
        !trm_stages_add(self->stages, self->env->plan, self->env->metadata, self->file, self->files))
        return no_room(self, err);
    return TRM_OK;
}

static trm_status body(trm_attempt *self, void *context)
{
    trm_driver *driver = context;
    const trm_metadata *metadata = driver->env->metadata;
    for (uint32_t i = 0; metadata->drives_itself && i < metadata->jobs_count; i++)
        trm_run(driver, driver->env->jobs[i].job);
    int result = metadata->drives_itself ? 0 : driver->env->params->declared->driver(driver);
    return result ? trm_err_set(&self->err, TRM_EREFUSED, "the driver returned %d", result) : TRM_OK;
}

/* The replay whose output is the result: it must make the calls of the one before, and so never waits. */
static trm_status last_body(trm_attempt *self, void *context)
{
    const trm_driver *driver = context;
    trm_status status = trm_attempt_guard(self, body, context);
    bool same = !driver->files && driver->made == driver->env->calls->count;
    if (status == TRM_AGAIN && driver->awaited < driver->known_stages)
        return trm_err_set(&self->err, TRM_EIO,
                           "a result that the driver has read is not available on this rank");
    if (status == TRM_AGAIN || (status == TRM_OK && !same))
        return trm_err_set(&self->err, TRM_EREFUSED,
                           "the driver is not deterministic: it made other calls when it was replayed for "
                           "its printed result");
    return status;
}

/* Returns 1 + the stage that the previous attempt waited for, or 0 if there is none. */
static uint32_t waited_for(const trm_attempt *self)
{
    return self->stage.edges ? self->stage.edge[0].stage + 1u : 0;
}

static trm_status drive(trm_driver *self, trm_report *report)
{
    trm_err *err = &self->attempt->err;
    if (trm_stage_prints(&self->attempt->stage))
        return trm_printed_result_write(self->attempt, last_body, self, report);
    if (!self->shown_from)
        show_output(self);
    trm_status status = trm_attempt_guard(self->attempt, body, self);
    if (status == TRM_OK)
        status = ask_for_files(self, err);
    if (status == TRM_OK)
        status = report_asked(self, report, err);
    fflush(stdout);
    return status == TRM_AGAIN ? TRM_OK : status; /* wait_for has made the report */
}

static trm_status run_here(trm_executor_env *env, const trm_order *order, int printed, trm_report *report,
                           trm_err *err)
{
    trm_attempt *self;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    trm_driver *driver = calloc(1, sizeof *driver);
    if (!driver) {
        status = trm_err_set(&self->err, TRM_ENOMEM, "no memory for the driver");
    } else {
        driver->attempt = self;
        driver->env = env;
        driver->arrays.added = &self->values;
        driver->report = report;
        driver->loss = trm_order_loss(order);
        driver->stages = env->stages;
        driver->known_stages = env->stages->count;
        driver->new_output = printed;
        driver->shown_from = waited_for(self);
        status = drive(driver, report);
        trm_calls_close(&driver->calls);
        trm_driver_arrays_close(&driver->arrays, env);
        trm_stages_truncate(env->stages, driver->known_stages);
    }
    free(driver);
    return trm_attempt_end(self, status, report, err);
}

/* For `trireme test`, where a debugger sees one process, and standard output is standard error. */
static trm_status run_in_test(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (nowhere < 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot open /dev/null");
    fflush(stdout);
    setvbuf(stdout, NULL, _IOLBF, BUFSIZ); /* so that output before a crash is not lost */
    dup2(nowhere, STDOUT_FILENO);
    close(nowhere);
    trm_status status = run_here(env, order, STDERR_FILENO, report, err);
    dup2(STDERR_FILENO, STDOUT_FILENO);
    return status;
}

trm_status trm_driver_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err)
{
    if (!trm_stages_reserve(env->stages,
                            NEW_STAGES_ROOM)) /* before the fork, or every child would copy them */
        return trm_err_set(err, TRM_ENOMEM, "no memory for the driver");
    return env->pairs_first ? run_in_test(env, order, report, err)
                            : trm_driver_process_run(env, order, run_here, report, err);
}
