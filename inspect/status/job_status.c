#include "config.h" /* system extensions, before any header of the system */

#include "inspect/status/job_status.h"

#include "inspect/status/farm_record.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/results/manifest.h"
#include "jobs/model/names.h"
#include "jobs/reuse/reuse_note.h"
#include "runtime/base/clock.h"
#include "runtime/base/human.h"
#include "scheduler/state/interim.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define EXIT_STATUS_MAX 125u /* higher values are not a program's own exit status */
#define STAGES_FEW 5u        /* most jobs have up to four: samples, split points, maps and reduces */

/* ---- The record ------------------------------------------------------------------------------- */

static trm_status check_record(const json_t *root, const char *path, trm_err *err)
{
    static const char *const states[] = {"running", "done", "failed", "interrupted", "stopped"};
    uint64_t version = trm_json_get_u64(root, "version", 0);
    const char *state = trm_json_get_string(root, "state", "");
    if (version > TRM_RECORD_VERSION)
        return trm_err_set(err, TRM_EVERSION, "'%s' has version %" PRIu64 ", this program reads version %u",
                           path, version, TRM_RECORD_VERSION);
    for (size_t i = 0; version && i < sizeof states / sizeof states[0]; i++)
        if (strcmp(state, states[i]) == 0)
            return TRM_OK;
    return trm_err_set(err, TRM_ECORRUPT, "'%s' is not a job status file", path);
}

trm_status trm_record_read(const char *state_dir, trm_fs *fs, json_t **record, uint8_t **bytes, size_t *len,
                           trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/" TRM_STATUS_NAME, state_dir);
    trm_status status = trm_interim_read_status(fs, state_dir, bytes, len, err);
    if (status != TRM_OK)
        return status;
    status = trm_json_parse(record, *bytes, *len, err);
    if (status == TRM_OK)
        status = check_record(*record, path, err);
    else
        trm_err_wrap(err, "'%s' is damaged", path);
    if (status != TRM_OK) {
        json_decref(*record);
        *record = NULL;
        free(*bytes);
    }
    return status;
}

/* ---- Interpreting the record -------------------------------------------------------------------- */

typedef enum standing { ENDED, DONE_UNSAID, RUNS, RESUMABLE } standing;

static uint64_t age_ms(const json_t *record, uint64_t now_ms)
{
    uint64_t written_ms = trm_json_get_u64(record, "written_ms", 0);
    return now_ms > written_ms ? now_ms - written_ms : 0; /* clocks differ */
}

bool trm_record_is_farm(const json_t *record)
{
    /* In a record without the field, only the kernel's name marks a farm. */
    bool named_each = strcmp(trm_json_get_string(record, "job", ""), "each") == 0;
    return trm_json_get_bool(record, "farm", named_each);
}

/* The table in job_status.h. */
static standing stands(const json_t *record, const trm_state_look *look, uint64_t now_ms)
{
    const char *state = record ? trm_json_get_string(record, "state", "") : "";
    if (strcmp(state, "done") == 0 || strcmp(state, "failed") == 0)
        return ENDED;
    if (look->in_use)
        return RUNS;
    if (look->done)
        return DONE_UNSAID;
    bool young = strcmp(state, "running") == 0 && age_ms(record, now_ms) <= TRM_RECORD_OLD_MS;
    return young ? RUNS : RESUMABLE;
}

void trm_record_update(json_t **record, uint8_t **bytes, size_t *len, const trm_state_look *look)
{
    trm_writer out = {0};
    json_t *updated;
    if (look->done || !trm_record_is_farm(*record))
        return;
    /* The margin keeps the record from ageing between this decision and the caller's. */
    bool is_current = stands(*record, look, trm_clock_wall_ms() + TRM_RECORD_OLD_MS / 2) == RUNS;
    if (!trm_farm_record_update(*record, look->output_dir, is_current, &out) ||
        trm_json_parse(&updated, out.data, out.len, NULL) != TRM_OK) {
        trm_writer_close(&out);
        return;
    }
    json_decref(*record);
    free(*bytes);
    *record = updated;
    *bytes = out.data;
    *len = out.len;
}

static standing stands_now(const trm_standing *self)
{
    return stands(self->record, &self->look, self->now_ms);
}

static int own_exit_status(const json_t *record)
{
    bool done = strcmp(trm_json_get_string(record, "state", ""), "done") == 0;
    uint64_t status = trm_json_get_u64(record, "exit_status", done ? TRM_EXIT_DONE : TRM_EXIT_FAILED);
    return status <= EXIT_STATUS_MAX ? (int)status : TRM_EXIT_FAILED;
}

int trm_record_judge(const json_t *record, const trm_state_look *look, uint64_t now_ms)
{
    switch (stands(record, look, now_ms)) {
    case ENDED:
        return own_exit_status(record);
    case RESUMABLE:
        return TRM_EXIT_INTERRUPTED;
    default:
        return TRM_EXIT_DONE;
    }
}

int trm_standing_exit_status(const trm_standing *self)
{
    return self->failed ? (int)TRM_EXIT_FAILED : trm_record_judge(self->record, &self->look, self->now_ms);
}

bool trm_standing_runs(const trm_standing *self)
{
    return stands_now(self) == RUNS;
}

/* ---- Progress ------------------------------------------------------------------------------------- */

/* Returns a static string, because a progress view keeps the phase after the record is freed. */
static const char *phase_of(const json_t *record)
{
    static const char *const phases[] = {"starting", "scanning", "sampling",   "mapping", "reducing",
                                         "sharing",  "deciding", "publishing", "ending",  "ended"};
    const char *phase = trm_json_get_string(record, "phase", "");
    for (size_t i = 0; i < sizeof phases / sizeof phases[0]; i++)
        if (strcmp(phase, phases[i]) == 0)
            return phases[i];
    return "working";
}

static uint32_t small(const json_t *object, const char *key)
{
    uint64_t value = trm_json_get_u64(object, key, 0);
    return value < UINT32_MAX ? (uint32_t)value : UINT32_MAX;
}

static trm_stage_progress take_stage(const json_t *at)
{
    return (trm_stage_progress){
        .total = small(at, "total"), .done = small(at, "done"), .running = small(at, "running")};
}

static void take_working(const json_t *at, trm_working *out)
{
    const char *stage = trm_json_get_string(at, "stage", "");
    *out = (trm_working){.job = (uint8_t)small(at, "job"),
                         .call = small(at, "call"),
                         .reads_input = trm_json_get_bool(at, "reads_input", false),
                         .is = take_stage(at)};
    while (out->kind < TRM_STAGE_KINDS && strcmp(stage, trm_stage_kind_name(out->kind)) != 0)
        out->kind++;
}

static uint32_t count_ready(const json_t *ranks)
{
    uint32_t ready = 0;
    for (size_t i = 0; i < json_array_size(ranks); i++)
        ready += strcmp(trm_json_get_string(json_array_get(ranks, i), "state", ""), "ready") == 0;
    return ready;
}

void trm_standing_progress(const trm_standing *self, trm_progress *out)
{
    const json_t *record = self->record, *working = json_object_get(record, "working"),
                 *ranks = json_object_get(record, "ranks"), *tasks = json_object_get(record, "tasks");
    *out =
        (trm_progress){.phase = phase_of(record),
                       .job = trm_json_get_string(record, "called", NULL),
                       .calls = small(record, "calls_done"),
                       .stages = small(record, "stages"),
                       .stages_done = small(record, "stages_done"),
                       .bytes_in = trm_json_get_u64(record, "bytes_in", 0),
                       .commands = trm_json_get_u64(json_object_get(record, "commands"), "total", 0),
                       .commands_done = trm_json_get_u64(json_object_get(record, "commands"), "done", 0),
                       .commands_failed = trm_json_get_u64(json_object_get(record, "commands"), "failed", 0),
                       .bytes_total = trm_json_get_u64(record, "bytes_total", 0),
                       .attempts_failed = trm_json_get_u64(record, "attempts_failed", 0),
                       .records_skipped = trm_json_get_u64(record, "records_skipped", 0),
                       .outputs_lost = trm_json_get_u64(record, "outputs_lost", 0)};
    for (unsigned kind = 0; kind < TRM_STAGE_KINDS; kind++)
        out->of[kind] = take_stage(json_object_get(tasks, trm_stage_kind_name(kind)));
    size_t i;
    const json_t *at;
    json_array_foreach (working, i, at)
        if (trm_json_get_u64(at, "total", 0) && out->working_count < TRM_PROGRESS_WORKING_MAX)
            take_working(at, &out->working[out->working_count++]);
    out->ranks = (uint32_t)json_array_size(ranks);
    out->ranks_alive = count_ready(ranks);
}

/* ---- Text output ----------------------------------------------------------------------------------- */

/* Replaces control characters, so that a record cannot control the terminal, and indents continuation
 * lines. */
static void print_text(FILE *out, const char *text)
{
    for (const uint8_t *at = (const uint8_t *)text; *at; at++) {
        bool control = *at < 0x20 || *at == 0x7f || (*at == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0);
        if (*at == '\n')
            fprintf(out, "\n            ");
        else
            putc(control ? '?' : *at, out);
        at += *at == 0xc2 && control;
    }
}

static void print_member(FILE *out, const json_t *object, const char *key)
{
    print_text(out, trm_json_get_string(object, key, "?"));
}

static void print_number(FILE *out, const json_t *object, const char *key)
{
    uint64_t value;
    if (trm_json_to_u64(&value, json_object_get(object, key)))
        fprintf(out, "%" PRIu64, value);
    else
        putc('?', out);
}

static bool runs_commands(const json_t *record)
{
    return json_object_get(record, "commands") && strcmp(phase_of(record), "mapping") == 0;
}

static void print_head(FILE *out, const trm_standing *self, standing now, const char *how_far)
{
    const json_t *record = self->record;
    static const char resumable[] = "run the same command to resume it";
    const char *state = trm_json_get_string(record, "state", "?");
    print_member(out, record, "job");
    if (self->failed) {
        bool is_one = self->failed == 1;
        fprintf(out, ": %" PRIu64 " %s failed, exit status %d; the same command runs only %s again",
                self->failed, is_one ? "command has" : "commands have", TRM_EXIT_FAILED,
                is_one ? "that one" : "these");
    } else if (now == ENDED) {
        fprintf(out, ": %s, exit status %d", state, own_exit_status(record));
        if (strcmp(state, "failed") == 0)
            fprintf(out, "; fix the error below, then run the same command to do the rest; %s",
                    trm_reuse_note_exists(trm_fs_posix(), self->look.state_dir)
                        ? "if the kernel has changed, run it once with --adopt first"
                        : "if the kernel, an option or an input has changed, start again with --overwrite");
    } else if (now == DONE_UNSAID) {
        fprintf(out, ": done; its status record is out of date");
    } else if (now == RESUMABLE) {
        fprintf(out, ": %s; %s", strcmp(state, "running") == 0 ? "lost" : state, resumable);
    } else if (strcmp(state, "running") == 0 && !how_far && runs_commands(record)) {
        fprintf(out, ": running");
    } else if (strcmp(state, "running") == 0) {
        fprintf(out, ": %s", how_far ? "" : "running, ");
        print_text(out, how_far ? how_far : trm_json_get_string(record, "phase", "?"));
    } else {
        fprintf(out, ": running again; the status record is from the previous launch (%s)", state);
    }
    putc('\n', out);
    const char *why = trm_json_get_string(record, "why", "");
    if (why[0] && now != RUNS) {
        fprintf(out, "  why       ");
        print_text(out, why);
        putc('\n', out);
    }
}

static void print_share(FILE *out, const json_t *object, const char *done, const char *total)
{
    print_number(out, object, done);
    fprintf(out, " of ");
    print_number(out, object, total);
}

static void print_stage(FILE *out, const json_t *tasks, const char *stage, const char *title, standing now)
{
    const json_t *at = json_object_get(tasks, stage);
    if (!trm_json_get_u64(at, "total", 0))
        return;
    fprintf(out, "  %-9s ", title);
    print_share(out, at, "done", "total");
    fprintf(out, " done");
    if (now == RUNS) { /* otherwise the count is stale */
        fprintf(out, ", ");
        print_number(out, at, "running");
        fprintf(out, " running");
    }
    putc('\n', out);
}

static void print_longest(FILE *out, const json_t *record, standing now)
{
    char took[32];
    const json_t *at = json_array_get(json_object_get(record, "running"), 0);
    if (!at || now != RUNS) /* nothing runs in a lost job, whatever its record says */
        return;
    trm_human_seconds((double)trm_json_get_u64(at, "ms", 0) / 1e3, took);
    fprintf(out, "  longest   %s, ", took);
    if (!json_object_get(record, "commands")) { /* a farm's task numbers are not those of its commands */
        print_member(out, at, "stage");
        fprintf(out, " task ");
        print_number(out, at, "task");
        putc(' ', out);
    }
    fprintf(out, "on rank ");
    print_number(out, at, "rank");
    if (json_object_get(at, "file")) {
        fprintf(out, ": ");
        print_member(out, at, "file");
        fprintf(out, " from byte ");
        print_number(out, at, "offset");
    }
    putc('\n', out);
}

/* For a program with many stages, prints the current ones, all on one line. */
static void print_stages(FILE *out, const json_t *record)
{
    const char *before = "; now ";
    if (json_object_get(record, "called")) {
        fprintf(out, "  runs      ");
        print_number(out, record, "calls_done");
        fprintf(out, " done; now ");
        print_member(out, record, "called");
        putc('\n', out);
    }
    if (trm_json_get_u64(record, "stages", 0) < STAGES_FEW)
        return;
    fprintf(out, "  stages    ");
    print_share(out, record, "stages_done", "stages");
    fprintf(out, " done");
    const json_t *working = json_object_get(record, "working");
    size_t i;
    const json_t *at;
    json_array_foreach (working, i, at) {
        fprintf(out, "%s", before);
        print_member(out, at, "name");
        putc(' ', out);
        print_member(out, at, "stage");
        putc(' ', out);
        print_share(out, at, "done", "total");
        before = ", ";
    }
    putc('\n', out);
}

static void print_network(FILE *out, const json_t *record)
{
    char bytes[TRM_HUMAN_BYTES], full[32];
    uint64_t sent = trm_json_get_u64(record, "network_bytes", 0);
    uint64_t full_s = trm_json_get_u64(record, "network_full_ms", 0) / 1000;
    if (!sent)
        return;
    trm_human_bytes((double)sent, bytes);
    trm_human_seconds((double)full_s, full);
    fprintf(out, "  network   %s between hosts%s%s\n", bytes, full_s ? "; it was the limit for " : "",
            full_s ? full : "");
}

static void print_tasks(FILE *out, const json_t *record, standing now)
{
    char in[TRM_HUMAN_BYTES], total[TRM_HUMAN_BYTES];
    const json_t *tasks = json_object_get(record, "tasks");
    print_stages(out, record);
    print_stage(out, tasks, "scan", "scans", now);
    print_stage(out, tasks, "sample", "samples", now);
    print_stage(out, tasks, "map", "maps", now);
    print_stage(out, tasks, "reduce", "reduces", now);
    uint64_t bytes_in = trm_json_get_u64(record, "bytes_in", 0),
             bytes_total = trm_json_get_u64(record, "bytes_total", 0);
    trm_human_bytes((double)bytes_in, in);
    trm_human_bytes((double)bytes_total, total);
    print_longest(out, record, now);
    if (!bytes_in && !bytes_total && json_object_get(record, "bytes_total"))
        return;
    if (json_object_get(record, "called")) /* a loop reads its input many times */
        fprintf(out, "  input     %s in all runs, from files of %s\n", in, total);
    else
        fprintf(out, "  input     %s%s of %s\n", in, bytes_in > bytes_total ? " (unpacked)" : "", total);
}

static void print_progress(FILE *out, const json_t *record, standing now)
{
    const json_t *commands = json_object_get(record, "commands");
    if (commands) {
        fprintf(out, "  commands  %" PRIu64 " of %" PRIu64 " done, %" PRIu64 " failed",
                trm_json_get_u64(commands, "done", 0), trm_json_get_u64(commands, "total", 0),
                trm_json_get_u64(commands, "failed", 0));
        if (now == RUNS && json_object_get(commands, "running"))
            fprintf(out, ", %" PRIu64 " running or about to", trm_json_get_u64(commands, "running", 0));
        putc('\n', out);
        print_longest(out, record, now);
    } else {
        print_tasks(out, record, now);
    }
    print_network(out, record);
    fprintf(out, "  attempts  ");
    print_number(out, record, "attempts_failed");
    fprintf(out, " failed; outputs lost: ");
    print_number(out, record, "outputs_lost");
    putc('\n', out);
    if (trm_json_get_u64(record, "tasks_failed", 0)) {
        fprintf(out, "  failed    ");
        print_number(out, record, "tasks_failed");
        fprintf(out, " after the last attempt\n");
    }
    if (trm_json_get_u64(record, "outputs_copied", 0) || trm_json_get_u64(record, "copies_missing", 0)) {
        fprintf(out, "  copies    ");
        print_number(out, record, "outputs_copied");
        fprintf(out, " made, ");
        print_number(out, record, "copies_used");
        fprintf(out, " used; outputs without one: ");
        print_number(out, record, "copies_missing");
        putc('\n', out);
    }
    uint64_t skipped = trm_json_get_u64(record, "records_skipped", 0);
    if (skipped) {
        fprintf(out, "  skipped   ");
        print_number(out, record, "records_skipped");
        fprintf(out, " bad record%s\n", skipped == 1 ? "" : "s");
    }
}

static void print_leader(FILE *out, const json_t *record)
{
    fprintf(out, "  leader    rank ");
    print_number(out, record, "leader_rank");
    fprintf(out, " on ");
    print_member(out, record, "leader_host");
    fprintf(out, ", pid ");
    print_number(out, record, "leader_pid");
    fprintf(out, ", since term ");
    print_number(out, record, "term");
    fprintf(out, " of launch ");
    print_number(out, record, "epoch");
    fprintf(out, "; failovers: ");
    print_number(out, record, "failovers");
    putc('\n', out);
}

static void print_transport(FILE *out, const json_t *record)
{
    if (!json_object_get(record, "transport"))
        return;
    fprintf(out, "  transport ");
    print_member(out, record, "transport");
    putc('\n', out);
}

static void print_ranks(FILE *out, const json_t *record)
{
    const json_t *ranks = json_object_get(record, "ranks");
    fprintf(out, "  ranks     %zu, %u ready\n", json_array_size(ranks), count_ready(ranks));
    size_t i;
    const json_t *at;
    json_array_foreach (ranks, i, at) {
        if (i == TRM_STATUS_RANKS_MAX) {
            fprintf(out, "    … (--json lists them all)\n");
            return;
        }
        fprintf(out, "    %5" PRIu64 "  ", trm_json_get_u64(at, "rank", 0));
        print_member(out, at, "state");
        if (json_object_get(at, "lends_to"))
            fprintf(out, ", lends its cores to rank %" PRIu64, trm_json_get_u64(at, "lends_to", 0));
        fprintf(out, "%s, ", trm_json_get_bool(at, "voter", false) ? ", voter" : "");
        print_member(out, at, "host");
        fprintf(out, ", pid ");
        print_number(out, at, "pid");
        putc('\n', out);
    }
}

static void print_age(FILE *out, const json_t *record, standing now, uint64_t now_ms)
{
    char text[32];
    uint64_t age = age_ms(record, now_ms);
    bool running = strcmp(trm_json_get_string(record, "state", ""), "running") == 0;
    trm_human_seconds((double)(age / 1000), text);
    fprintf(out, "  written   %s ago%s\n", text,
            now == RUNS && running && age > TRM_RECORD_OLD_MS ? ": it may be dead" : "");
}

/* Returns whether only these allocations still work on the farm. */
static bool print_joined(FILE *out, const trm_standing *self)
{
    const json_t *joined = json_object_get(self->record, "joined");
    size_t i;
    const json_t *at;
    json_array_foreach (joined, i, at) {
        char age[32];
        uint64_t heard_ms = trm_json_get_u64(at, "heard_ms", 0);
        trm_human_seconds(self->now_ms > heard_ms ? (double)(self->now_ms - heard_ms) / 1e3 : 0, age);
        fprintf(out, "  joined by ");
        print_member(out, at, "name");
        fprintf(out, ", last heard %s ago\n", age);
    }
    return json_array_size(joined) && !json_array_size(json_object_get(self->record, "ranks"));
}

void trm_standing_print(const trm_standing *self, const char *how_far,
                        void (*more)(const trm_standing *, FILE *), FILE *out)
{
    const json_t *record = self->record;
    standing now = stands_now(self);
    if (!record) {
        fprintf(out, "%s\n",
                now == RUNS ? "a job is starting and has no status record yet"
                : now == DONE_UNSAID
                    ? "done; there is no status record"
                    : "a job started but left no status record; run the same command to resume it");
        return;
    }
    print_head(out, self, now, how_far);
    if (self->look.is_old)
        fprintf(out, "  output    the older result, until this job is done\n");
    print_progress(out, record, now);
    if (more)
        more(self, out);
    if (print_joined(out, self))
        return;
    print_leader(out, record);
    print_transport(out, record);
    print_ranks(out, record);
    print_age(out, record, now, self->now_ms);
}

/* ---- Reading a snapshot ---------------------------------------------------------------------------- */

static bool ran_commands(const trm_standing *self)
{
    return self->look.done && !self->look.is_old && self->record &&
           trm_standing_exit_status(self) == TRM_EXIT_DONE && trm_record_is_farm(self->record);
}

trm_status trm_standing_read(trm_standing *self, const char *dir, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    *self = (trm_standing){.now_ms = trm_clock_wall_ms()};
    trm_status status = trm_state_look_at(&self->look, dir, fs, err);
    if (status != TRM_OK)
        return status;
    status = trm_record_read(self->look.state_dir, fs, &self->record, &self->bytes, &self->len, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    trm_record_update(&self->record, &self->bytes, &self->len, &self->look);
    if (ran_commands(self))
        status = trm_each_count_failed(&self->failed, self->look.output_dir, err);
    if (status != TRM_OK)
        trm_standing_close(self);
    return status;
}

void trm_standing_close(trm_standing *self)
{
    if (!self->record)
        return;
    json_decref(self->record);
    free(self->bytes);
    self->record = NULL;
}
