#include "config.h" /* system extensions, before any header of the system */

#include "inspect/history/history.h"

#include "jobs/model/results/manifest.h"
#include "jobs/model/names.h"
#include "inspect/history/history_commands.h"
#include "inspect/history/history_store.h"
#include "inspect/status/job_status.h"
#include "runtime/base/array.h"
#include "scheduler/state/interim.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNKNOWN_HOST "host unknown"
#define UNLISTED_MS 1100u /* interval between `tasks` summary events */
#define CRASH_BYTES_MAX (1u << 20)
#define TIME_MS_MAX (UINT64_C(1) << 43) /* the year 2248: a later time is damaged */
#define PLAN_BYTES_MAX (1u << 30)
#define LINE_BYTES_MAX (1u << 20) /* a longer line counts as damaged */

typedef struct reading { /* one event */
    trm_history *to;
    const json_t *event;
    uint64_t at_ms;
} reading;

static uint64_t number(const reading *r, const char *key)
{
    return trm_json_get_u64(r->event, key, 0);
}

static uint32_t small(const reading *r, const char *key)
{
    uint64_t value = number(r, key);
    return value < UINT32_MAX ? (uint32_t)value : UINT32_MAX;
}

static const char *text(const reading *r, const char *key)
{
    return trm_json_get_string(r->event, key, "");
}

static char *copy(const char *from)
{
    return from[0] ? strdup(from) : NULL;
}

/* ---- Attempts ------------------------------------------------------------------------------------- */

static unsigned kind_of(const reading *r)
{
    const char *stage = text(r, "stage");
    unsigned kind = 0;
    while (kind < TRM_STAGE_KINDS && strcmp(stage, trm_stage_kind_name(kind)) != 0)
        kind++;
    return kind;
}

static void take_unlisted(const reading *r)
{
    trm_history *self = r->to;
    trm_past sum = {.kind = (uint8_t)kind_of(r),
                    .job = (uint8_t)small(r, "job"),
                    .call = small(r, "call"),
                    .launch = self->launches,
                    .from_ms = r->at_ms - (r->at_ms > UNLISTED_MS ? UNLISTED_MS : 0),
                    .to_ms = r->at_ms,
                    .bytes = number(r, "bytes"),
                    .bytes_in = number(r, "bytes_in")};
    if (sum.kind == TRM_STAGE_KINDS)
        return;
    if (!TRM_RESERVE(self->unlisted, self->unlisted_room, self->unlisted_count + 1))
        return;
    /* The interval starts at the previous summary of the same kind, if that is recent. */
    for (size_t i = self->unlisted_count; i-- > 0 && self->unlisted[i].sum.to_ms > sum.from_ms;)
        if (self->unlisted[i].sum.kind == sum.kind)
            sum.from_ms = self->unlisted[i].sum.to_ms;
    self->unlisted[self->unlisted_count++] = (trm_unlisted){sum, number(r, "tasks"), number(r, "ms")};
}

static void take_attempt(const reading *r, trm_attempt_end_kind end)
{
    trm_history *self = r->to;
    unsigned kind = kind_of(r);
    uint64_t from_ms = number(r, "from"), to_ms = number(r, "to");
    if (kind == TRM_STAGE_KINDS || small(r, "rank") >= TRM_RANKS_MAX)
        return;
    /* The attempt never began, or its executor could not report the times. */
    if (!from_ms || to_ms < from_ms || to_ms > TIME_MS_MAX)
        from_ms = to_ms = r->at_ms;
    trm_past *task = trm_history_new_task(self);
    if (!task)
        return;
    *task = (trm_past){
        .kind = (uint8_t)kind,
        .end = (uint8_t)end,
        .job = (uint8_t)(small(r, "job") % TRM_HISTORY_JOBS_MAX),
        .call = small(r, "call"),
        .task = small(r, "task"),
        .attempt = small(r, "attempt"),
        .rank = small(r, "rank"),
        .executor = small(r, "executor"),
        .launch = self->launches,
        .host = trm_history_host(self, small(r, "rank")),
        .from_ms = from_ms,
        .to_ms = to_ms,
        .bytes = number(r, "bytes"),
        .bytes_in = number(r, "bytes_in"),
        .records_in = number(r, "records_in"),
        .remote_bytes = number(r, "remote_bytes"),
        .cpu_ms = small(r, "cpu_ms"),
        .queued_ms = small(r, "queued_ms"),
        .read_ms = small(r, "read_ms"),
        .write_ms = small(r, "write_ms"),
        .sync_ms = small(r, "sync_ms"),
        .sort_ms = small(r, "sort_ms"),
        .compress_ms = small(r, "compress_ms"),
        .spills = small(r, "spills"),
        .merge_passes = small(r, "merge_passes"),
        .key_records = number(r, "key_records"),
        .key = copy(text(r, "key")),
        .status = copy(text(r, "status")),
        .why = copy(text(r, "why")),
    };
}

static int by_begin(const void *a, const void *b)
{
    const trm_past *x = a, *y = b;
    if (x->from_ms == y->from_ms && x->to_ms != y->to_ms) /* an empty one precedes the next in its lane */
        return x->to_ms < y->to_ms ? -1 : 1;
    return x->from_ms != y->from_ms ? (x->from_ms > y->from_ms) - (x->from_ms < y->from_ms)
                                    : (x->task > y->task) - (x->task < y->task);
}

/* ---- Ranks and marks ------------------------------------------------------------------------------ */

static void mark(const reading *r, uint32_t rank, bool is_bad, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
static void mark(const reading *r, uint32_t rank, bool is_bad, const char *format, ...)
{
    trm_history *self = r->to;
    char line[512];
    va_list args;
    if (self->marks_count == TRM_HISTORY_MARKS_MAX)
        return;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    self->marks[self->marks_count++] =
        (trm_mark){.at_ms = r->at_ms, .rank = rank, .is_bad = is_bad, .text = strdup(line)};
}

/* A leader's last events may have died with it, but the status names the hosts of the last launch. */
static const char *name_host(const trm_history *self, uint32_t rank)
{
    if (self->ranks[rank].host)
        return self->ranks[rank].host;
    uint32_t launch = self->launches ? self->launches : 1; /* rank events may precede `launch` */
    if (trm_json_get_u64(self->status, "epoch", 0) != launch)
        return UNKNOWN_HOST;
    const json_t *ranks = json_object_get(self->status, "ranks");
    size_t i;
    const json_t *item;
    json_array_foreach (ranks, i, item) {
        const char *host = trm_json_get_string(item, "host", "");
        if (trm_json_get_u64(item, "rank", UINT64_MAX) == rank && host[0])
            return host;
    }
    return UNKNOWN_HOST;
}

static void take_rank(const reading *r, const char *what)
{
    uint32_t number = small(r, "rank");
    trm_past_rank *rank = trm_history_rank(r->to, number);
    uint32_t executors = small(r, "executors") % (TRM_EXECUTORS_MAX + 1);
    const char *host = text(r, "host"), *why = text(r, "why");
    if (!rank)
        return;
    if (host[0]) {
        rank->host = trm_history_keep(r->to, host);
        rank->pid = trm_json_get_u64(r->event, "pid", 0);
        if (executors)
            rank->executors = executors;
    }
    bool was_lost = rank->lost && rank->launch == r->to->launches; /* each new leader repeats the event */
    rank->lanes = rank->executors > rank->lanes ? rank->executors : rank->lanes;
    rank->launch = r->to->launches;
    rank->lost = strcmp(what, "rank_lost") == 0;
    rank->unused_why = why[0] && !rank->lost ? trm_history_keep(r->to, why) : NULL;
    if (strcmp(what, "rank_ready") == 0 || (was_lost && rank->lost))
        return;
    const char *how = rank->lost                           ? "was lost"
                      : strcmp(what, "rank_back") == 0     ? "is back"
                      : strcmp(what, "rank_silent") == 0   ? "fell silent"
                      : strcmp(what, "rank_excluded") == 0 ? "gets no more tasks"
                                                           : "cannot run tasks";
    mark(r, number, strcmp(what, "rank_back") != 0, "Rank %u (%s) %s%s%.300s", number,
         name_host(r->to, number), how, why[0] ? ": " : "", why);
    r->to->ranks_lost += rank->lost;
    if (rank->lost && r->to->marks_count < TRM_HISTORY_MARKS_MAX)
        r->to->last_loss = r->to->marks[r->to->marks_count - 1].text;
}

static void take_launch(const reading *r)
{
    trm_history *self = r->to;
    uint64_t epoch = number(r, "epoch");
    bool follows = self->leaders && epoch == self->launches;
    self->leaders++;
    self->leader_ms = r->at_ms;
    free(self->job);
    self->job = strdup(text(r, "job"));
    self->farm = trm_record_is_farm(r->event);
    snprintf(self->compress, sizeof self->compress, "%s", text(r, "compress"));
    self->skips_max = number(r, "skips_max");
    self->replicas = number(r, "replicas");
    self->scratch = text(r, "scratch")[0] ? trm_history_keep(self, text(r, "scratch")) : NULL;
    self->transport = text(r, "transport")[0] ? trm_history_keep(self, text(r, "transport")) : NULL;
    if (follows) {
        self->failovers++;
        mark(r, UINT32_MAX, true, "Rank %" PRIu64 " is the new leader, in term %" PRIu64, number(r, "leader"),
             number(r, "term"));
    } else {
        if (self->leaders > 1)
            mark(r, UINT32_MAX, false, "Launch %" PRIu64 " resumes the job", epoch);
        self->launches = (uint32_t)epoch;
        self->launches_lost += self->leaders > 1 && !self->end;
        self->paused_ms += self->leaders > 1 && r->at_ms > self->worked_ms ? r->at_ms - self->worked_ms : 0;
    }
    for (uint32_t i = 0; i < self->jobs_count; i++)
        free(self->jobs[i]);
    self->jobs_count = 0;
    const json_t *jobs = json_object_get(r->event, "jobs");
    for (size_t i = 0; i < json_array_size(jobs) && i < TRM_HISTORY_JOBS_MAX; i++) {
        const char *name = json_string_value(json_array_get(jobs, i));
        self->jobs[self->jobs_count++] = strdup(name ? name : "");
    }
}

/* ---- One event ------------------------------------------------------------------------------------- */

/* `of` is an event, or an item of the status. Earlier releases gave it no name. */
static void take_warning(trm_history *self, const json_t *of)
{
    char warning[TRM_WARNING_BYTES];
    const char *name = trm_json_get_string(of, "name", "");
    if (strstr(trm_json_get_string(of, "text", ""),
               " bad record")) /* `skipped` says it, with the path of today */
        return;
    int len = snprintf(warning, sizeof warning, "%.950s", trm_json_get_string(of, "text", ""));
    if (name[0] && strcmp(name, "note") != 0)
        snprintf(warning + len, sizeof warning - (size_t)len, " [%.40s]", name);
    for (uint32_t i = 0; i < self->warnings; i++)
        if (strcmp(self->warning[i], warning) == 0)
            return;
    if (self->warnings < TRM_HISTORY_WARNINGS_MAX)
        self->warning[self->warnings++] = trm_history_keep(self, warning);
}

static void take_other(const reading *r, const char *what)
{
    trm_history *self = r->to;
    uint64_t count = number(r, "count");
    if (strcmp(what, "first_order") == 0) {
        self->first_order_ms = self->first_order_ms ? self->first_order_ms : r->at_ms;
    } else if (strcmp(what, "speculated") == 0) {
        if (self->second_count < TRM_HISTORY_SECOND_MAX)
            self->second[self->second_count++] = (trm_second){
                kind_of(r), small(r, "task"), small(r, "attempt"), self->launches, small(r, "first_rank")};
    } else if (strcmp(what, "skipped") == 0) {
        self->skipped++;
        mark(r, UINT32_MAX, true, "Record %" PRIu64 " of map task %" PRIu64 " is skipped",
             number(r, "record"), number(r, "task"));
    } else if (strcmp(what, "warning") == 0) {
        take_warning(self, r->event);
    } else if (strcmp(what, "lost") == 0) {
        self->outputs_lost += count;
        mark(r, UINT32_MAX, true, "%" PRIu64 " map output%s gone and made again", count,
             count == 1 ? " is" : "s are");
    } else if (strcmp(what, "restored") == 0) {
        mark(r, UINT32_MAX, false, "%" PRIu64 " file%s restored from the checkpoint", count,
             count == 1 ? " was" : "s were");
    } else if (strcmp(what, "checkpoint_failed") == 0) {
        mark(r, UINT32_MAX, true, "A checkpoint failed: %s", text(r, "why"));
    } else if (strcmp(what, "adopted") == 0) {
        mark(r, UINT32_MAX, false, "%" PRIu64 " map output%s taken over", count,
             count == 1 ? " was" : "s were");
    } else if (strcmp(what, "copies_alone") == 0 || strcmp(what, "copy_failed") == 0) {
        mark(r, UINT32_MAX, true, "No second copies: %.300s", text(r, "why"));
    }
}

/* A replaced leader that wakes after the job is done takes the departed ranks for lost. */
static bool is_stale(const trm_history *self, const char *what)
{
    if (!self->end || strncmp(what, "rank_", 5) != 0)
        return false;
    return strcmp(trm_json_get_string(self->end, "state", ""), "done") == 0;
}

static void take(trm_history *self, json_t *event)
{
    reading r = {.to = self, .event = event};
    const char *what = text(&r, "event");
    r.at_ms = number(&r, "t");
    if (!what[0] || !r.at_ms || r.at_ms > TIME_MS_MAX) {
        self->damaged++;
        return;
    }
    if (number(&r, "commands")) /* the farm's queue has these, and those of other allocations too */
        return;
    if (is_stale(self, what))
        return;
    self->begun_ms = self->begun_ms ? self->begun_ms : r.at_ms;
    if (strcmp(what, "launch") == 0)
        take_launch(&r);
    else if (strcmp(what, "task") == 0)
        take_attempt(&r, TRM_ATTEMPT_DONE);
    else if (strcmp(what, "failed") == 0)
        take_attempt(&r, TRM_ATTEMPT_FAILED);
    else if (strcmp(what, "returned") == 0 || strcmp(what, "abandoned") == 0)
        take_attempt(&r, TRM_ATTEMPT_RETURNED);
    else if (strcmp(what, "probe") == 0)
        take_attempt(&r, TRM_ATTEMPT_TRIAL);
    else if (strcmp(what, "tasks") == 0)
        take_unlisted(&r);
    else if (strncmp(what, "rank_", 5) == 0)
        take_rank(&r, what);
    else
        take_other(&r, what);
    self->ended_ms = r.at_ms > self->ended_ms ? r.at_ms : self->ended_ms;
    self->worked_ms = strncmp(what, "rank_", 5) == 0 ? self->worked_ms : self->ended_ms;
    /* Only the last launch's `end` event describes the job's state. */
    if (strcmp(what, "launch") != 0 && strcmp(what, "end") != 0)
        return;
    json_decref(self->end);
    self->end = strcmp(what, "end") == 0 ? json_incref(event) : NULL;
}

/* ---- The files --------------------------------------------------------------------------------------- */

static trm_status read_events_of(const char *state_dir, uint64_t term,
                                 void (*one)(void *context, json_t *event), void *context, uint64_t *damaged,
                                 trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX], *line = NULL;
    size_t room = 0;
    ssize_t len;
    trm_interim_path(path, state_dir, term, TRM_EVENTS_NAME);
    FILE *events = fopen(path, "re");
    if (!events)
        return trm_err_errno(err, errno == ENOENT ? TRM_ELOST : TRM_EINPUT, errno,
                             "the record of the job, '%s', cannot be read", path);
    while ((len = getline(&line, &room, events)) > 0) {
        json_t *event = NULL;
        if (len > (ssize_t)LINE_BYTES_MAX || trm_json_parse(&event, line, (size_t)len, NULL) != TRM_OK)
            ++*damaged;
        else
            one(context, event);
        json_decref(event);
    }
    trm_status status = ferror(events) ? trm_err_set(err, TRM_EINPUT, "'%s' cannot be read", path) : TRM_OK;
    free(line);
    fclose(events);
    return status;
}

trm_status trm_read_events(const char *state_dir, void (*one)(void *context, json_t *event), void *context,
                           uint64_t *damaged, trm_err *err)
{
    trm_status status = read_events_of(state_dir, 0, one, context, damaged, err);
    for (uint64_t term = 0; (term = trm_interim_next(trm_fs_posix(), state_dir, term));)
        if (read_events_of(state_dir, term, one, context, damaged, NULL) == TRM_OK && status == TRM_ELOST)
            status = TRM_OK;
    return status;
}

static void take_event(void *context, json_t *event)
{
    ((trm_history *)context)->lines++;
    take(context, event);
}

/* A job that has just started has no event log yet. */
static trm_status read_events(trm_history *self, trm_err *err)
{
    trm_status status = trm_read_events(self->look.state_dir, take_event, self, &self->damaged, err);
    self->lines += self->damaged;
    return status == TRM_ELOST ? TRM_OK : status;
}

static void read_plan(trm_history *self)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len;
    trm_fs_path(path, "%s/" TRM_PLAN_NAME, self->look.state_dir);
    if (trm_fs_read_whole(trm_fs_posix(), path, PLAN_BYTES_MAX, &bytes, &len, NULL) != TRM_OK)
        return;
    self->has_plan = trm_plan_decode(&self->plan, bytes, len, NULL) == TRM_OK;
    free(bytes);
}

static trm_status take_crash(const char *name, void *context)
{
    trm_history *self = context;
    char path[2 * TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (!trm_is_crash_name(name) || self->crashes++)
        return TRM_OK;
    trm_fs_path(path, "%s/%s", self->look.state_dir, name);
    trm_fs_read_whole(trm_fs_posix(), path, CRASH_BYTES_MAX, &bytes, &len, NULL);
    self->crash_name = trm_history_keep(self, name);
    self->crash_headline = len ? trm_history_keep(self, (const char *)bytes) : "Trireme crashed";
    free(bytes);
    return TRM_OK;
}

static void mark_speculative(trm_history *self)
{
    for (size_t i = 0; i < self->count; i++)
        for (size_t k = 0; k < self->second_count; k++) {
            trm_past *at = &self->tasks[i];
            const trm_second *second = &self->second[k];
            if (second->kind != at->kind || second->task != at->task || second->attempt != at->attempt ||
                second->launch != at->launch)
                continue;
            at->speculative = true;
            at->first_rank = second->first_rank;
        }
}

/* For a job whose first leader may have died before it wrote any event. */
static void take_start_of_status(trm_history *self)
{
    const json_t *record = self->status;
    uint64_t written_ms = trm_json_get_u64(record, "written_ms", 0);
    uint64_t launch_ms = trm_json_get_u64(record, "launch_ms", 0);
    if (trm_json_get_u64(record, "epoch", 0) != 1 || launch_ms >= written_ms)
        return;
    if (written_ms - launch_ms < self->begun_ms)
        self->begun_ms = written_ms - launch_ms;
}

/* A leader's last events may have died with it, but the status has the job table's warnings and counts. */
static void take_status(trm_history *self)
{
    const json_t *record = self->status;
    uint64_t skipped = trm_json_get_u64(record, "records_skipped", 0);
    uint64_t failovers = trm_json_get_u64(record, "failovers", 0);
    if (skipped > self->skipped)
        self->skipped = skipped;
    if (failovers > self->failovers) {
        self->failovers = failovers;
        take_start_of_status(self);
    }
    const json_t *warnings = json_object_get(record, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        take_warning(self, json_array_get(warnings, i));
}

static trm_status read_job(trm_history *self, const char *dir, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    size_t len;
    trm_status status = trm_state_look_at(&self->look, dir, fs, err);
    if (status != TRM_OK)
        return status;
    self->marks = malloc(TRM_HISTORY_MARKS_MAX * sizeof *self->marks);
    if (!self->marks)
        return trm_err_set(err, TRM_ENOMEM, "No memory for the record of the job");
    trm_record_read(self->look.state_dir, fs, &self->status, &self->status_bytes, &len, NULL);
    status = read_events(self, err);
    if (self->status) {
        trm_record_update(&self->status, &self->status_bytes, &len, &self->look);
        take_status(self);
    }
    fs->ops->list(fs, self->look.state_dir, take_crash, self, NULL);
    if (status == TRM_OK && !self->status && !self->crashes && self->lines == self->damaged)
        status = trm_err_set(err, TRM_EINPUT, "Nothing is recorded yet of the job in '%s'", dir);
    if (status != TRM_OK)
        return status;
    read_plan(self);
    mark_speculative(self);
    if (!self->job && self->status)
        self->farm = trm_record_is_farm(self->status);
    if (!self->job)
        self->job = strdup(trm_json_get_string(self->status, "job", ""));
    if (self->look.done && !self->look.is_old && self->farm)
        trm_each_count_failed(&self->commands_failed, self->look.output_dir, NULL);
    if (self->farm)
        trm_history_add_farm(self);
    return TRM_OK;
}

trm_status trm_history_read(trm_history *self, const char *dir, trm_err *err)
{
    *self = (trm_history){.queue = trm_is_queue(dir)};
    trm_status status = self->queue ? trm_history_add_queue(self, dir, err) : read_job(self, dir, err);
    if (status != TRM_OK)
        trm_history_close(self);
    else if (self->count)
        qsort(self->tasks, self->count, sizeof *self->tasks, by_begin);
    return status;
}

void trm_history_close(trm_history *self)
{
    for (size_t i = 0; i < self->marks_count; i++)
        free(self->marks[i].text);
    for (uint32_t i = 0; i < self->jobs_count; i++)
        free(self->jobs[i]);
    json_decref(self->end);
    if (self->status) {
        json_decref(self->status);
        free(self->status_bytes);
    }
    if (self->has_plan)
        trm_plan_close(&self->plan);
    free(self->job);
    trm_history_free_store(self);
    trm_history_drop_commands(self);
    free(self->unlisted);
    free(self->marks);
    *self = (trm_history){.lines = 0};
}

/* ---- Queries ----------------------------------------------------------------------------------------- */

const char *trm_history_host(const trm_history *self, uint32_t rank)
{
    return rank < self->ranks_count && self->ranks[rank].host ? self->ranks[rank].host : "?";
}

bool trm_history_piece(const trm_history *self, const trm_past *task, trm_piece *out)
{
    return self->has_plan && task->kind == TRM_STAGE_MAP && task->task < self->plan.tasks &&
           !trm_plan_is_without_input(&self->plan) &&
           trm_plan_pieces(&self->plan, task->task, 0, out, 1) == 1;
}
