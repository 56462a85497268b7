#include "config.h" /* system extensions, before any header of the system */

#include "inspect/export/trace.h"

#include "jobs/farm/farm_submissions.h"
#include "jobs/model/spec.h"
#include "runtime/base/diag.h"
#include "runtime/base/json.h"
#include "inspect/history/history.h"
#include "inspect/export/trace_lane.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define US_PER_MS 1000u
#define SLICE_NAME_BYTES 96u
#define JOB_PROCESS 0u /* job-wide events; rank N is process N + 1 */

typedef struct thread { /* an executor */
    trm_trace_lane lane;
    bool named;
} thread;

typedef struct tracing {
    FILE *out;
    trm_writer line;
    trm_json json;       /* the object being written */
    const char *between; /* the separator before that object */
    json_t *launch;      /* the latest "launch" event, or NULL */
    uint64_t epoch;
    thread **threads; /* TRM_EXECUTORS_MAX per rank; NULL: no attempts yet */
    uint64_t unlisted[TRM_STAGE_KINDS];
    trm_status status;
} tracing;

/* ---- Objects ---------------------------------------------------------------------------------------- */

static trm_json *begin(tracing *self, const char *phase, const char *name, uint64_t process, uint64_t number)
{
    trm_writer_reset(&self->line);
    self->json = (trm_json){.out = &self->line};
    trm_json_object(&self->json, NULL);
    trm_json_string(&self->json, "ph", phase);
    trm_json_string(&self->json, "name", name);
    trm_json_u64(&self->json, "pid", process);
    /* Viewers assume that thread IDs are unique across processes, as in an operating system. */
    trm_json_u64(&self->json, "tid", number ? TRM_RANKS_MAX + process * TRM_EXECUTORS_MAX + number : process);
    return &self->json;
}

static void end(tracing *self)
{
    trm_json_close(&self->json);
    fputs(self->between, self->out);
    fwrite(self->line.data, 1, self->line.len, self->out);
    self->between = ",\n";
    if (!trm_writer_ok(&self->line))
        self->status = TRM_ENOMEM;
}

static void put_name(tracing *self, const char *of, uint64_t process, uint64_t number, const char *name)
{
    trm_json *json = begin(self, "M", of, process, number);
    trm_json_object(json, "args");
    trm_json_string(json, "name", name);
    trm_json_close(json);
    end(self);
}

/* Writes the event's remaining fields as "args". */
static void put_args(tracing *self, json_t *doc)
{
    static const char *const said[] = {"v", "t", "event", "stage", "phase", "rank", "executor", "from", "to"};
    trm_json_object(&self->json, "args");
    const char *key;
    json_t *at;
    json_object_foreach (doc, key, at) {
        uint64_t number;
        size_t i = 0;
        while (i < sizeof said / sizeof said[0] && strcmp(key, said[i]) != 0)
            i++;
        if (i < sizeof said / sizeof said[0])
            continue;
        if (json_is_string(at))
            trm_json_string(&self->json, key, json_string_value(at));
        else if (trm_json_to_u64(&number, at))
            trm_json_u64(&self->json, key, number);
    }
    trm_json_close(&self->json);
}

/* `scope` is "t" (thread), "p" (process) or "g" (global). */
static void put_instant(tracing *self, json_t *doc, const char *name, const char *scope, uint64_t process,
                        uint64_t number, uint64_t at_ms)
{
    trm_json *json = begin(self, "i", name, process, number);
    trm_json_string(json, "s", scope);
    trm_json_u64(json, "ts", at_ms * US_PER_MS);
    put_args(self, doc);
    end(self);
}

/* ---- Events ----------------------------------------------------------------------------------------- */

static uint64_t number(const json_t *doc, const char *key)
{
    return trm_json_get_u64(doc, key, 0);
}

static const char *text(const json_t *doc, const char *key)
{
    return trm_json_get_string(doc, key, "");
}

/* NULL: there is no such executor, or no memory. */
static thread *thread_of(tracing *self, uint64_t rank, uint64_t executor)
{
    if (rank >= TRM_RANKS_MAX || executor >= TRM_EXECUTORS_MAX)
        return NULL;
    if (!self->threads[rank])
        self->threads[rank] = calloc(TRM_EXECUTORS_MAX, sizeof **self->threads);
    if (!self->threads[rank]) {
        self->status = TRM_ENOMEM;
        return NULL;
    }
    thread *at = &self->threads[rank][executor];
    if (!at->named) {
        char name[32];
        snprintf(name, sizeof name, "executor %" PRIu64, executor);
        put_name(self, "thread_name", rank + 1, executor + 1, name);
        at->named = true;
    }
    return at;
}

static void free_threads(thread *of_rank)
{
    for (unsigned i = 0; of_rank && i < TRM_EXECUTORS_MAX; i++)
        if (of_rank[i].named)
            trm_trace_lane_close(&of_rank[i].lane);
    free(of_rank);
}

/* Returns whether to write the slice. */
static bool place_slice(tracing *self, uint64_t rank, uint64_t executor, trm_lane_slice *slice)
{
    thread *at = thread_of(self, rank, executor);
    trm_status status = at ? trm_trace_lane_add(&at->lane, slice) : TRM_AGAIN;
    if (status == TRM_ENOMEM)
        self->status = status;
    return status == TRM_OK;
}

/* "map", or "join map" in a program with several jobs. */
static void name_stage(const tracing *self, const json_t *doc, char out[SLICE_NAME_BYTES])
{
    uint64_t job = trm_json_get_u64(doc, "job", UINT64_MAX);
    const char *name = json_string_value(json_array_get(json_object_get(self->launch, "jobs"), job));
    snprintf(out, SLICE_NAME_BYTES, "%s%s%s", name ? name : "", name ? " " : "", text(doc, "stage"));
}

static void take_attempt(tracing *self, json_t *doc, const char *how)
{
    char name[SLICE_NAME_BYTES];
    uint64_t rank = number(doc, "rank"), executor = number(doc, "executor");
    uint64_t attempt = (number(doc, "task") << 32 | number(doc, "attempt")) + 1;
    trm_lane_slice slice = {number(doc, "from"), number(doc, "to"), attempt};
    if (!slice.from_ms || !place_slice(self, rank, executor, &slice)) /* 0: the attempt never started */
        return;
    name_stage(self, doc, name);
    if (strcmp(how, "task") != 0) /* viewers colour slices by name */
        snprintf(name + strlen(name), sizeof name - strlen(name), " (%s)", how);
    trm_json *json = begin(self, "X", name, rank + 1, executor + 1);
    trm_json_string(json, "cat", how);
    trm_json_u64(json, "ts", slice.from_ms * US_PER_MS);
    trm_json_u64(json, "dur", (slice.to_ms - slice.from_ms) * US_PER_MS);
    put_args(self, doc);
    end(self);
    if (strcmp(how, "failed") == 0)
        put_instant(self, doc, "failed", "t", rank + 1, executor + 1, slice.to_ms);
}

/* Writes a running count of the attempts that have no event of their own. */
static void take_unlisted(tracing *self, json_t *doc)
{
    unsigned kind = 0;
    while (kind < TRM_STAGE_KINDS && strcmp(text(doc, "stage"), trm_stage_kind_name(kind)) != 0)
        kind++;
    if (kind == TRM_STAGE_KINDS)
        return;
    self->unlisted[kind] += number(doc, "tasks");
    trm_json *json = begin(self, "C", "tasks that are only counted", JOB_PROCESS, 0);
    trm_json_u64(json, "ts", number(doc, "t") * US_PER_MS);
    trm_json_object(json, "args");
    trm_json_u64(json, trm_stage_kind_name(kind), self->unlisted[kind]);
    trm_json_close(json);
    end(self);
}

static void take_rank(tracing *self, json_t *doc, const char *what)
{
    char name[300];
    uint64_t rank = number(doc, "rank");
    if (text(doc, "host")[0]) {
        snprintf(name, sizeof name, "rank %" PRIu64 " on %.250s", rank, text(doc, "host"));
        put_name(self, "process_name", rank + 1, 0, name);
    }
    if (strcmp(what, "rank_ready") != 0 && strcmp(what, "rank_aside") != 0)
        put_instant(self, doc, what, "p", rank + 1, 0, number(doc, "t"));
}

static void take_launch(tracing *self, json_t *doc)
{
    char name[64];
    uint64_t epoch = number(doc, "epoch");
    if (self->launch && epoch == self->epoch)
        snprintf(name, sizeof name, "another rank leads, in term %" PRIu64, number(doc, "term"));
    else
        snprintf(name, sizeof name, "launch %" PRIu64, epoch);
    if (!self->launch)
        put_name(self, "process_name", JOB_PROCESS, 0, text(doc, "job"));
    put_instant(self, doc, name, "g", JOB_PROCESS, 0, number(doc, "t"));
    json_decref(self->launch);
    self->launch = json_incref(doc);
    self->epoch = epoch;
}

static void take(void *context, json_t *doc)
{
    static const char *const attempts[] = {"task", "failed", "returned", "abandoned", "probe"};
    tracing *self = context;
    const char *what = text(doc, "event");
    if (number(doc, "commands")) /* take_commands has these */
        return;
    for (size_t i = 0; i < sizeof attempts / sizeof attempts[0]; i++)
        if (strcmp(what, attempts[i]) == 0)
            take_attempt(self, doc, what);
    if (strcmp(what, "launch") == 0)
        take_launch(self, doc);
    else if (strcmp(what, "tasks") == 0)
        take_unlisted(self, doc);
    else if (strncmp(what, "rank_", 5) == 0)
        take_rank(self, doc, what);
    else if (strcmp(what, "lost") == 0 || strcmp(what, "skipped") == 0 || strcmp(what, "end") == 0)
        put_instant(self, doc, what, "g", JOB_PROCESS, 0, number(doc, "t"));
}

/* ---- Commands ---- */

static void put_commands(tracing *self, const trm_past *bar, bool of_queue)
{
    trm_lane_slice slice = {.from_ms = bar->from_ms, .to_ms = bar->to_ms};
    if (!place_slice(self, bar->rank, bar->executor, &slice))
        return;
    trm_json *json = begin(self, "X", bar->commands_failed ? "command (failed)" : "command", bar->rank + 1,
                           bar->executor + 1);
    trm_json_string(json, "cat", bar->commands_failed ? "failed" : "task");
    trm_json_u64(json, "ts", slice.from_ms * US_PER_MS);
    trm_json_u64(json, "dur", (slice.to_ms - slice.from_ms) * US_PER_MS);
    trm_json_object(json, "args");
    trm_json_u64(json, of_queue ? "submission" : "task", bar->task);
    trm_json_u64(json, "commands", bar->commands);
    trm_json_u64(json, "failed", bar->commands_failed);
    trm_json_close(json);
    end(self);
}

static trm_status take_commands(tracing *self, const char *dir, trm_err *err)
{
    static trm_history history;
    char name[300];
    trm_status status = trm_history_read(&history, dir, err);
    for (uint32_t i = 0; i < history.ranks_count; i++) {
        if (!history.ranks[i].allocation)
            continue;
        snprintf(name, sizeof name, "%s (%s)", history.ranks[i].host, history.ranks[i].allocation);
        put_name(self, "process_name", i + 1, 0, name);
    }
    for (size_t i = 0; i < history.count; i++)
        if (history.tasks[i].commands)
            put_commands(self, &history.tasks[i], history.queue);
    trm_history_close(&history);
    return status;
}

/* `look` is NULL for a queue. Other jobs than farms need no history, which may be large. */
static trm_status take_all(tracing *self, const char *dir, const trm_state_look *look, uint64_t *damaged,
                           trm_err *err)
{
    char farm[TRM_FS_PATH_BYTES_MAX];
    if (!look)
        return take_commands(self, dir, err);
    trm_fs_path(farm, "%s/" TRM_FARM_NAME, look->output_dir);
    trm_status status = trm_is_queue(farm) ? take_commands(self, dir, err) : TRM_OK;
    return status == TRM_OK ? trm_read_events(look->state_dir, take, self, damaged, err) : status;
}

/* ---- The file --------------------------------------------------------------------------------------- */

static trm_status write_all(tracing *self, const char *dir, const trm_state_look *look, trm_err *err)
{
    uint64_t damaged = 0;
    self->threads = calloc(TRM_RANKS_MAX, sizeof *self->threads);
    if (!self->threads)
        return trm_err_set(err, TRM_ENOMEM, "No memory for a trace");
    fputs("{\"displayTimeUnit\":\"ms\",\"traceEvents\":[", self->out);
    trm_status status = take_all(self, dir, look, &damaged, err);
    fputs("\n]}\n", self->out);
    if (damaged)
        trm_warn("%" PRIu64 " damaged line%s of the job's record left out", damaged,
                 damaged == 1 ? " was" : "s were");
    if (status == TRM_OK && self->status != TRM_OK)
        status = trm_err_set(err, self->status, "No memory for a trace");
    for (uint32_t i = 0; i < TRM_RANKS_MAX; i++)
        free_threads(self->threads[i]);
    free(self->threads);
    json_decref(self->launch);
    trm_writer_close(&self->line);
    return status;
}

trm_status trm_trace_write(const char *dir, const char *path, trm_err *err)
{
    static trm_state_look look;
    char aside[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    bool is_queue = trm_is_queue(dir);
    trm_status status = is_queue ? TRM_OK : trm_state_look_at(&look, dir, fs, err);
    if (status != TRM_OK)
        return status;
    if ((size_t)snprintf(aside, sizeof aside, "%s.new", path) >= sizeof aside)
        return trm_err_set(err, TRM_EUSAGE, "The path of the trace is too long");
    tracing self = {.out = fopen(aside, "we"), .between = "\n", .status = TRM_OK};
    if (!self.out)
        return trm_err_errno(err, TRM_EOUTPUT, errno, "'%s' cannot be written", aside);
    status = write_all(&self, dir, is_queue ? NULL : &look, err);
    bool failed = ferror(self.out);
    if ((fclose(self.out) || failed) && status == TRM_OK)
        status = trm_err_errno(err, TRM_EOUTPUT, errno, "'%s' cannot be written", aside);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, path, err);
    if (status != TRM_OK)
        fs->ops->remove(fs, aside, NULL);
    return status;
}
