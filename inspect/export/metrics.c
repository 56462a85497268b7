#include "config.h" /* system extensions, before any header of the system */

#include "inspect/export/metrics.h"

#include "jobs/model/exit_code.h"
#include "runtime/os/child.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/json.h"
#include "inspect/commands/queue_totals.h"
#include "inspect/export/report.h"
#include "runtime/os/terminal.h"
#include "runtime/os/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define END_WAIT_MS 5000u /* for the last write; then the writer is abandoned */

/* ---- Text format ------------------------------------------------------------------------------------ */

/* Writes an escaped label value. */
static void put_value(FILE *out, const char *text)
{
    const uint8_t *at = (const uint8_t *)text;
    for (size_t left = strlen(text), step; left; at += step, left -= step) {
        step = trm_utf8_bytes(at, left);
        if (*at == '\n')
            fputs("\\n", out);
        else if (!step)
            putc('?', out);
        else
            fprintf(out, "%s%.*s", *at == '\\' || *at == '"' ? "\\" : "", (int)step, (const char *)at);
        step = step ? step : 1;
    }
}

typedef struct composing {
    FILE *out;
    const char *result; /* the label that tells this job from others */
    const char *family; /* "job" or "queue" */
    const char *queue;  /* a further label, or NULL */
} composing;

static void put_head(const composing *c, const char *name, const char *type, const char *help)
{
    fprintf(c->out, "# HELP trireme_%s_%s %s\n# TYPE trireme_%s_%s %s\n", c->family, name, help, c->family,
            name, type);
}

/* `label` is an additional label, or NULL. */
static void put_sample(const composing *c, const char *name, const char *label, const char *value,
                       double number)
{
    fprintf(c->out, "trireme_%s_%s{output=\"", c->family, name);
    put_value(c->out, c->result);
    if (c->queue) {
        fputs("\",queue=\"", c->out);
        put_value(c->out, c->queue);
    }
    if (label) {
        fprintf(c->out, "\",%s=\"", label);
        put_value(c->out, value);
    }
    fprintf(c->out, "\"} %.*f\n", number == (double)(uint64_t)number ? 0 : 3, number);
}

static void put_one(const composing *c, const char *name, const char *type, const char *help, double number)
{
    put_head(c, name, type, help);
    put_sample(c, name, NULL, NULL, number);
}

static void put_state(const composing *c, const char *state)
{
    static const char *const states[] = {"starting", "running", "done", "failed", "interrupted", "lost"};
    put_head(c, "state", "gauge", "1 for the state that the job is in.");
    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++)
        put_sample(c, "state", "state", states[i], strcmp(state, states[i]) == 0);
}

static void put_ranks(const composing *c, const trm_standing *at)
{
    static const char *const states[] = {"absent", "ready", "excluded", "unfit", "lost", "gone"};
    const json_t *ranks = json_object_get(at->record, "ranks");
    put_head(c, "ranks", "gauge", "MPI ranks by state.");
    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
        unsigned count = 0;
        for (size_t k = 0; k < json_array_size(ranks); k++)
            count += strcmp(trm_json_get_string(json_array_get(ranks, k), "state", ""), states[i]) == 0;
        put_sample(c, "ranks", "state", states[i], count);
    }
}

/* Writes one metric per task count. The samples of a metric must be contiguous. */
static void put_tasks(const composing *c, const trm_progress *progress)
{
    static const char *const names[] = {"tasks", "tasks_done", "tasks_running"};
    static const char *const helps[] = {"Tasks of all stages of a kind; with a driver, of its last calls.",
                                        "Finished tasks whose output still exists.",
                                        "Tasks that are being executed."};
    for (size_t i = 0; i < 3; i++) {
        put_head(c, names[i], "gauge", helps[i]);
        for (unsigned kind = 0; kind < TRM_STAGE_KINDS; kind++) {
            const trm_stage_progress *is = &progress->of[kind];
            if (is->total)
                put_sample(c, names[i], "stage", trm_stage_kind_name(kind),
                           i == 0   ? is->total
                           : i == 1 ? is->done
                                    : is->running);
        }
    }
}

static void put_record(const composing *c, const trm_standing *at, bool serves)
{
    const json_t *record = at->record;
    trm_progress progress;
    trm_standing_progress(at, &progress);
    put_head(c, "info", "gauge", "The job that writes to this output.");
    put_sample(c, "info", "name", serves ? "serve" : trm_json_get_string(record, "job", ""), 1);
    put_one(c, "updated_timestamp_seconds", "gauge", "When the job last wrote its status.",
            (double)trm_json_get_u64(record, "written_ms", 0) / 1e3);
    put_one(c, "launches_total", "counter", "How often the job was launched.",
            (double)trm_json_get_u64(record, "epoch", 0));
    put_one(c, "leader_changes_total", "counter", "Changes of the leader within a launch.",
            (double)trm_json_get_u64(record, "failovers", 0));
    if (serves) { /* it has no tasks */
        put_ranks(c, at);
        return;
    }
    put_one(c, "stages", "gauge", "Stages of the program; a driver adds some.", progress.stages);
    put_one(c, "stages_done", "gauge", "Stages that are done.", progress.stages_done);
    put_tasks(c, &progress);
    if (progress.commands) {
        put_one(c, "commands", "gauge", "Commands of a farm.", (double)progress.commands);
        put_one(c, "commands_done", "gauge", "Commands that have ended.", (double)progress.commands_done);
        put_one(c, "commands_failed", "gauge", "Commands that have failed.",
                (double)progress.commands_failed);
    }
    put_one(c, "input_size_bytes", "gauge", "Size of the input files.", (double)progress.bytes_total);
    /* Gauges, not counters: the input of a failed attempt is subtracted again. */
    put_one(c, "input_read_bytes", "gauge", "Input that was read, unpacked.", (double)progress.bytes_in);
    put_one(c, "input_read_records", "gauge", "Records of the input that were read.",
            (double)trm_json_get_u64(record, "records_in", 0));
    put_one(c, "attempts_failed_total", "counter", "Attempts of tasks that failed.",
            (double)progress.attempts_failed);
    put_one(c, "outputs_lost_total", "counter", "Map outputs that were lost and had to be made again.",
            (double)progress.outputs_lost);
    put_one(c, "records_skipped_total", "counter", "Bad records that were skipped.",
            (double)progress.records_skipped);
    put_one(c, "speculative_attempts_total", "counter", "Speculative attempts of slow tasks.",
            (double)trm_json_get_u64(record, "speculated", 0));
    put_ranks(c, at);
}

void trm_metrics_compose(const trm_standing *at, const trm_spec *spec, const char *state, int exit_status,
                         uint64_t begun_ms, FILE *out)
{
    /* The label must be unique per job: if two files have the same sample, node_exporter rejects
     * everything. */
    bool is_file = spec->result && !trm_spec_is_passed_on(spec);
    const composing c = {.out = out, .family = "job", .result = is_file ? spec->result : spec->output_dir};
    put_state(&c, state);
    put_one(&c, "started_timestamp_seconds", "gauge", "When the command started.", (double)begun_ms / 1e3);
    if (exit_status >= 0)
        put_one(&c, "exit_status", "gauge", "Exit status of the command, once it has ended.", exit_status);
    if (at->record)
        put_record(&c, at, trm_spec_serves(spec));
}

static void put_totals(const composing *c, const trm_queue_totals *totals)
{
    put_head(c, "commands", "gauge", "Commands of the whole queue, by state.");
    put_sample(c, "commands", "state", "waiting", (double)totals->waiting);
    put_sample(c, "commands", "state", "running", (double)totals->running);
    put_sample(c, "commands", "state", "succeeded", (double)totals->succeeded);
    put_sample(c, "commands", "state", "failed", (double)totals->failed);
    put_one(c, "submissions_unfinished", "gauge", "Submissions that have not ended.",
            (double)totals->unfinished);
    put_head(c, "submissions_waiting", "gauge", "Submissions that wait, by reason.");
    for (unsigned reason = 0; reason < TRM_REASON_NONE; reason++)
        put_sample(c, "submissions_waiting", "reason", trm_queue_reason_name(reason),
                   (double)totals->waits[reason].submissions);
    put_one(c, "allocations", "gauge", "Allocations that serve the queue.", (double)totals->allocations);
    put_one(c, "cores", "gauge", "Cores of those allocations.", (double)totals->cores);
}

/* The last write precedes the allocation's leaving, and stays. */
static void put_queue(const trm_spec *spec, bool has_ended, FILE *out)
{
    trm_queue_view view = {.leaving = has_ended ? spec->queue.allocation : 0};
    if (trm_queue_view_open(&view, spec->queue.dir, NULL) == TRM_OK) {
        trm_queue_totals totals = trm_queue_totals_of(&view);
        put_totals(&(composing){out, spec->output_dir, "queue", spec->queue.dir}, &totals);
    }
    trm_queue_view_close(&view);
}

/* ---- The writer ------------------------------------------------------------------------------------- */

typedef struct writing {
    const char *path;
    const trm_spec *spec;
    uint64_t begun_ms, before_ms; /* before_ms: timestamp of an earlier launch's record */
    bool warned;
} writing;

static void complain(writing *self, const trm_err *err)
{
    if (self->warned || self->spec->quiet)
        return;
    self->warned = true;
    if (trm_terminal_look(STDERR_FILENO, NULL))
        fputs(TRM_TERMINAL_CLEAR_LINE, stderr);
    trm_warn("--metrics: %s; the job continues without it", err->text);
}

/* If the option's argument is forgotten, `path` is one of the inputs. */
static trm_status check_replaceable(const char *path, trm_err *err)
{
    static const char own[] = "# HELP trireme_";
    char head[sizeof own] = "";
    size_t len = 0;
    trm_file *file;
    trm_fs *fs = trm_fs_posix();
    trm_status status = trm_report_check_path(path, err);
    if (status == TRM_OK)
        status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    status = fs->ops->read_at(file, 0, head, sizeof head - 1, &len, err);
    fs->ops->close(file);
    if (status == TRM_OK && len && strcmp(head, own) != 0)
        return trm_err_set(err, TRM_EOUTPUT, "'%s' exists and does not hold Trireme's metrics", path);
    return status;
}

/* `state` is NULL while the job has not ended. */
static void write_metrics(writing *self, const char *state, int exit_status)
{
    static trm_standing at;
    trm_err err = {0};
    char *text = NULL;
    size_t len;
    at = (trm_standing){.now_ms = 0};
    trm_record_read(self->spec->state_dir, trm_fs_posix(), &at.record, &at.bytes, &at.len, NULL);
    if (at.record && trm_json_get_u64(at.record, "written_ms", 0) == self->before_ms &&
        exit_status != TRM_EXIT_DONE)
        trm_standing_close(&at);
    if (exit_status == TRM_EXIT_DONE && at.record &&
        trm_json_get_u64(json_object_get(at.record, "commands"), "failed", 0)) {
        exit_status = TRM_EXIT_FAILED; /* a farm's job ends well although its commands fail */
        state = "failed";
    }
    FILE *out = open_memstream(&text, &len);
    if (out) {
        trm_metrics_compose(&at, self->spec,
                            state       ? state
                            : at.record ? "running"
                                        : "starting",
                            exit_status, self->begun_ms, out);
        if (self->spec->queue.dir)
            put_queue(self->spec, state != NULL, out);
        fclose(out);
        if (check_replaceable(self->path, &err) != TRM_OK ||
            trm_fs_write_whole(trm_fs_posix(), self->path, text, len, TRM_FS_SHARED, &err) != TRM_OK)
            complain(self, &err);
        free(text);
    }
    trm_standing_close(&at);
}

static const char *state_of(int exit_status)
{
    return exit_status < 0                       ? "lost"
           : exit_status == TRM_EXIT_DONE        ? "done"
           : exit_status == TRM_EXIT_INTERRUPTED ? "interrupted"
                                                 : "failed";
}

static uint64_t written_ms(const trm_spec *spec)
{
    static trm_standing at;
    if (trm_record_read(spec->state_dir, trm_fs_posix(), &at.record, &at.bytes, &at.len, NULL) != TRM_OK)
        return 0;
    uint64_t ms = trm_json_get_u64(at.record, "written_ms", 0);
    trm_standing_close(&at);
    return ms;
}

/* The writer process. It exits when the command ends, for whatever reason. */
static int be_writer(int until_fd, const void *context)
{
    writing self = *(const writing *)context;
    const int kept[] = {until_fd, STDERR_FILENO};
    struct pollfd end = {.fd = until_fd, .events = POLLIN};
    uint8_t exit_status;
    trm_descriptors_keep_only(kept, 2);
    self.before_ms = written_ms(self.spec);
    do
        write_metrics(&self, NULL, -1);
    while (poll(&end, 1, (int)TRM_METRICS_MS) <= 0);
    int code = read(until_fd, &exit_status, 1) == 1 ? exit_status : -1;
    write_metrics(&self, state_of(code), code);
    return 0;
}

void trm_metrics_begin(trm_metrics *self, const char *path, const trm_spec *spec)
{
    trm_child writer;
    if (!path)
        return;
    writing task = {.path = path, .spec = spec, .begun_ms = trm_clock_wall_ms()};
    if (trm_child_start_follower(&writer, be_writer, &task))
        *self = (trm_metrics){.writer = writer.pid, .fd = writer.fd};
    else
        trm_warn("--metrics: cannot start the writer process; the job continues without it");
}

void trm_metrics_end(trm_metrics *self, int exit_status)
{
    uint8_t byte = (uint8_t)exit_status;
    if (!self->writer)
        return;
    while (write(self->fd, &byte, 1) < 0 && errno == EINTR)
        continue;
    close(self->fd);
    if (trm_child_wait(&(trm_child){.pid = self->writer, .fd = -1}, END_WAIT_MS))
        trm_child_reap(self->writer);
    self->writer = 0;
}
