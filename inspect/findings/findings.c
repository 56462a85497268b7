#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings/findings_self.h"

#include "jobs/model/exit_code.h"
#include "inspect/status/job_status.h"

#include <stdlib.h>

#define SHARE_MIN 20u    /* report costs of at least 1/SHARE_MIN of the job's time */
#define COST_MS_MIN 500u /* smallest cost that is reported */

trm_finding *trm_findings_add(trm_findings *self, const char *name, uint32_t rank, uint64_t cost_ms)
{
    uint32_t at = 0;
    while (at < self->count &&
           (self->at[at].always || self->at[at].rank != rank || strcmp(self->at[at].name, name) != 0))
        at++;
    if (at == TRM_FINDINGS_MAX)
        return &self->unread;
    trm_finding *found = &self->at[at];
    bool is_new = at == self->count;
    if (is_new) {
        self->count++;
        *found = (trm_finding){.name = name, .rank = rank};
    }
    found->cost_ms += cost_ms;
    found->stages += cost_ms >= found->most_ms / 10;
    if (!is_new && cost_ms <= found->most_ms)
        return &self->unread;
    found->most_ms = cost_ms;
    found->help[0] = 0;
    return found;
}

/* Drops findings with a negligible cost. */
static void keep_worthy(trm_findings *self, uint64_t wall_ms)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        trm_finding *at = &self->at[i];
        size_t len = strlen(at->what);
        /* One slow rank among a hundred costs the job little, but is still reported if it loses much of its
         * own time. */
        uint64_t share = SHARE_MIN + (at->rank != UINT32_MAX ? 3 * self->ranks : 0);
        if (!at->always && (at->cost_ms < COST_MS_MIN || at->cost_ms < wall_ms / share))
            continue;
        if (at->stages > 1)
            snprintf(at->what + len, sizeof at->what - len, " The same happened in %" PRIu32 " more stage%s.",
                     at->stages - 1, at->stages == 2 ? "" : "s");
        self->at[kept++] = *at;
    }
    self->count = kept;
}

static int by_cost(const void *a, const void *b)
{
    const trm_finding *x = a, *y = b;
    return (x->cost_ms < y->cost_ms) - (x->cost_ms > y->cost_ms);
}

void trm_findings_name(const trm_history *history, const trm_past *task, char out[TRM_FINDING_BYTES])
{
    trm_piece piece;
    char job[TRM_JOB_LABEL_BYTES];
    bool has_job =
        history->jobs_count > 1 && task->job < history->jobs_count && trm_stage_kind_has_job(task->kind);
    int len = snprintf(out, TRM_FINDING_BYTES, "%s task %" PRIu32 "%s", trm_stage_kind_name(task->kind),
                       task->task, trm_job_label(job, has_job ? history->jobs[task->job] : NULL, task->call));
    if (trm_history_piece(history, task, &piece))
        snprintf(out + len, TRM_FINDING_BYTES - (size_t)len, " ('%.500s' from byte %" PRIu64 ")",
                 piece.file->path, piece.offset);
}

/* ---- Stages ------------------------------------------------------------------------------------------ */

static trm_stage_sum *stage_of(trm_findings *self, const trm_past *task)
{
    uint32_t at = 0;
    while (at < self->stages && !trm_stage_sum_has(&self->stage[at], task))
        at++;
    if (at == TRM_FINDINGS_STAGES_MAX)
        return &self->stage[at - 1];
    if (at == self->stages)
        self->stage[self->stages++] = (trm_stage_sum){.kind = task->kind,
                                                      .job = task->job,
                                                      .call = task->call,
                                                      .has_later = at >= TRM_FINDINGS_STAGES_APART,
                                                      .longest = SIZE_MAX,
                                                      .tail = SIZE_MAX};
    return &self->stage[at];
}

static void add_task(trm_stage_sum *stage, const trm_past *task)
{
    uint64_t ms = trm_past_ms(task);
    uint64_t known_ms =
        (uint64_t)task->cpu_ms + task->queued_ms + task->read_ms + task->write_ms + task->sync_ms;
    if (task->commands) { /* nothing measures how they spend their time */
        stage->tasks += task->commands;
        stage->failed += task->commands_failed;
        stage->busy_ms += ms;
        stage->wasted_ms += ms * task->commands_failed / task->commands;
        return;
    }
    stage->failed += task->end == TRM_ATTEMPT_FAILED;
    stage->tasks += task->end == TRM_ATTEMPT_DONE;
    stage->busy_ms += ms;
    stage->wasted_ms += task->end == TRM_ATTEMPT_DONE ? 0 : ms;
    if (task->end != TRM_ATTEMPT_DONE)
        return;
    stage->read_ms += task->read_ms;
    stage->write_ms += task->write_ms;
    stage->sync_ms += task->sync_ms;
    stage->sort_ms += task->sort_ms;
    stage->compress_ms += task->compress_ms;
    /* capped: it includes the wait before the task */
    stage->queued_ms += task->queued_ms < ms ? task->queued_ms : ms;
    stage->wait_ms += ms > known_ms ? ms - known_ms : 0;
    stage->bytes_in += task->bytes_in;
    stage->bytes += task->bytes;
    stage->remote_bytes += task->remote_bytes;
    stage->spills += task->spills;
    stage->merge_passes += task->merge_passes;
}

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Finds when most executors ran out of work in this stage, and which task they waited for. `ends`: the end
 * times of its tasks, ascending. */
static void find_tail(const trm_findings *self, const trm_history *history, trm_stage_sum *stage,
                      const uint64_t *ends, size_t count)
{
    size_t few = self->executors / 2 > 2 ? self->executors / 2 : 2;
    if (count < 2 || self->executors < 2)
        return;
    uint64_t begin_ms = ends[count > few ? count - few : 0];
    for (size_t i = 0; i < history->unlisted_count; i++)
        if (trm_stage_sum_has(stage, &history->unlisted[i].sum) && history->unlisted[i].sum.to_ms > begin_ms)
            begin_ms = history->unlisted[i].sum.to_ms;
    /* Short tasks may be queued behind the longest, and end last. The other tasks can keep executors busy for
     * `others_ms` at most. */
    const trm_past *longest = &history->tasks[stage->longest];
    uint64_t others_ms = (stage->busy_ms - stage->wasted_ms - trm_past_ms(longest)) / (few - 1);
    if (count > few && longest->from_ms >= stage->from_ms && trm_past_ms(longest) > 2 * others_ms &&
        longest->from_ms + others_ms < begin_ms) {
        stage->tail = stage->longest;
        stage->tail_ms = trm_past_ms(longest) - others_ms;
        return;
    }
    if (begin_ms >= ends[count - 1])
        return;
    stage->tail_ms = ends[count - 1] - begin_ms;
    for (size_t i = 0; i < history->count; i++) {
        const trm_past *at = &history->tasks[i];
        if (trm_stage_sum_has(stage, at) && at->end == TRM_ATTEMPT_DONE && at->to_ms > begin_ms &&
            (stage->tail == SIZE_MAX || trm_past_ms(at) > trm_past_ms(&history->tasks[stage->tail])))
            stage->tail = i;
    }
}

/* Whether something failed between the stage's earlier attempts and `task`, which may then recompute what was
 * lost long after the stage. `mark`: the first mark that no earlier call has passed. */
static bool follows_failure(const trm_history *history, const trm_stage_sum *stage, const trm_past *task,
                            size_t *mark)
{
    bool follows = false;
    for (; *mark < history->marks_count && history->marks[*mark].at_ms <= task->from_ms; ++*mark)
        follows |= history->marks[*mark].is_bad && history->marks[*mark].at_ms > stage->to_ms;
    return follows;
}

/* `room`: scratch space for three numbers per attempt. */
static void look_at_stage(const trm_findings *self, const trm_history *history, trm_stage_sum *stage,
                          uint64_t *room)
{
    uint64_t *ms = room, *bytes = room + history->count, *ends = bytes + history->count;
    size_t count = 0, last = 0, mark = 0;
    uint32_t launch = 0;
    for (size_t i = 0; i < history->count; i++) {
        const trm_past *at = &history->tasks[i];
        if (!trm_stage_sum_has(stage, at))
            continue;
        bool is_recovery = history->outputs_lost && follows_failure(history, stage, at, &mark);
        if (at->launch != launch || is_recovery) {
            launch = at->launch;
            last = 0;
            stage->from_ms = at->from_ms;
            stage->to_ms = 0;
        }
        stage->to_ms = at->to_ms > stage->to_ms ? at->to_ms : stage->to_ms;
        if (at->end != TRM_ATTEMPT_DONE && !at->commands)
            continue;
        if (stage->longest == SIZE_MAX || trm_past_ms(at) > trm_past_ms(&history->tasks[stage->longest]))
            stage->longest = i;
        ms[count] = trm_past_ms(at) / (at->commands ? at->commands : 1);
        bytes[count++] = at->bytes_in;
        ends[last++] = at->to_ms;
    }
    if (!count)
        return;
    for (size_t i = 0; i < history->unlisted_count; i++)
        if (trm_stage_sum_has(stage, &history->unlisted[i].sum) &&
            history->unlisted[i].sum.to_ms > stage->to_ms)
            stage->to_ms = history->unlisted[i].sum.to_ms;
    qsort(ms, count, sizeof *ms, by_value);
    qsort(bytes, count, sizeof *bytes, by_value);
    qsort(ends, last, sizeof *ends, by_value);
    stage->median_ms = ms[(count - 1) / 2];
    stage->median_bytes_in = bytes[(count - 1) / 2];
    find_tail(self, history, stage, ends, last);
}

static void add_unlisted(trm_stage_sum *stage)
{
    uint64_t *parts[] = {&stage->read_ms, &stage->write_ms,    &stage->sync_ms,
                         &stage->sort_ms, &stage->compress_ms, &stage->queued_ms,
                         &stage->wait_ms, &stage->spills,      &stage->merge_passes};
    uint64_t measured_ms = stage->busy_ms - stage->wasted_ms;
    for (size_t i = 0; measured_ms && i < sizeof parts / sizeof parts[0]; i++)
        *parts[i] += (uint64_t)((double)*parts[i] / (double)measured_ms * (double)stage->unlisted_ms);
    stage->tasks += stage->unlisted;
    stage->busy_ms += stage->unlisted_ms;
}

static void find_shuffle(const trm_findings *self, const trm_history *history, trm_stage_sum *stage)
{
    uint64_t idle_from_ms = 0;
    for (size_t i = 0; i < history->count && history->tasks[i].from_ms < stage->from_ms; i++)
        idle_from_ms = history->tasks[i].to_ms > idle_from_ms ? history->tasks[i].to_ms : idle_from_ms;
    for (uint32_t i = 0; i < self->stages; i++)
        if (self->stage[i].unlisted && self->stage[i].from_ms < stage->from_ms &&
            self->stage[i].to_ms > idle_from_ms)
            idle_from_ms = self->stage[i].to_ms;
    /* Waiting for a new leader or launch does not count as shuffle time. */
    if (stage->kind == TRM_STAGE_REDUCE && idle_from_ms > history->leader_ms && idle_from_ms < stage->from_ms)
        stage->shuffle_ms = stage->from_ms - idle_from_ms;
}

static void count_machines(trm_findings *self, const trm_history *history)
{
    for (uint32_t i = 0; i < history->ranks_count; i++) {
        const trm_past_rank *rank = &history->ranks[i];
        if (rank->launch != history->launches)
            continue;
        bool is_new = rank->host != NULL;
        for (uint32_t k = 0; k < i && is_new; k++)
            is_new = !history->ranks[k].host || strcmp(history->ranks[k].host, rank->host) != 0;
        self->hosts += is_new;
        self->ranks += rank->host != NULL;
        self->executors += rank->executors;
    }
}

static trm_status sum_stages(trm_findings *self, const trm_history *history, trm_err *err)
{
    uint64_t *room = malloc((history->count * 3 + 1) * sizeof *room);
    if (!room)
        return trm_err_set(err, TRM_ENOMEM, "No memory to look at %zu tasks", history->count);
    for (size_t i = 0; i < history->count; i++)
        add_task(stage_of(self, &history->tasks[i]), &history->tasks[i]);
    for (size_t i = 0; i < history->unlisted_count; i++) {
        const trm_unlisted *more = &history->unlisted[i];
        trm_stage_sum *stage = stage_of(self, &more->sum);
        stage->unlisted += more->tasks;
        stage->unlisted_ms += more->ms;
        stage->bytes += more->sum.bytes;
        stage->bytes_in += more->sum.bytes_in;
    }
    for (uint32_t i = 0; i < self->stages; i++) {
        add_unlisted(&self->stage[i]);
        look_at_stage(self, history, &self->stage[i], room);
    }
    for (uint32_t i = 0; i < self->stages && !history->commands; i++)
        find_shuffle(self, history, &self->stage[i]);
    free(room);
    return TRM_OK;
}

/* ---- The summary ------------------------------------------------------------------------------------- */

static const char *state_of(const trm_history *history, uint64_t now_ms)
{
    const json_t *record = history->status;
    const char *state = trm_json_get_string(record, "state", "");
    if (history->commands_failed)
        return "failed";
    if (strcmp(state, "failed") == 0 || strcmp(state, "done") == 0)
        return state[0] == 'f' ? "failed" : "done";
    int code = trm_record_judge(record, &history->look, now_ms);
    return code == TRM_EXIT_INTERRUPTED ? "interrupted" : history->look.done ? "done" : "running";
}

static uint64_t counter(const trm_history *history, const char *name)
{
    return trm_json_get_u64(json_object_get(history->end, "counters"), name, 0);
}

/* Until a job with a driver is done, its status has only the tasks of the driver's last calls. */
static uint64_t tasks_done(const trm_history *history, const char *kind, uint64_t by_events)
{
    bool is_done = strcmp(trm_json_get_string(history->status, "state", ""), "done") == 0;
    if (history->jobs_count > 1 && !is_done)
        return by_events;
    const json_t *tasks = json_object_get(history->status, "tasks");
    return trm_json_get_u64(json_object_get(tasks, kind), "done", by_events);
}

static void summarise(trm_findings *self, const trm_history *history, uint64_t now_ms)
{
    static const char *const verbs[] = {"took", "failed after", "was interrupted after", "has run for"};
    unsigned verb = self->state[0] == 'd' ? 0 : self->state[0] == 'f' ? 1 : self->state[0] == 'i' ? 2 : 3;
    uint64_t maps = 0, reduces = 0,
             ended_ms = verb == 3 && now_ms > history->ended_ms ? now_ms : history->ended_ms;
    for (uint32_t i = 0; i < self->stages; i++) {
        maps += self->stage[i].kind == TRM_STAGE_MAP ? self->stage[i].tasks : 0;
        reduces += self->stage[i].kind == TRM_STAGE_REDUCE ? self->stage[i].tasks : 0;
    }
    if (history->status) { /* events miss a dead leader's last second, and count reruns */
        maps = tasks_done(history, "map", maps);
        reduces = tasks_done(history, "reduce", reduces);
    }
    const json_t *commands = json_object_get(history->status, "commands");
    if (commands) {
        maps = trm_json_get_u64(commands, "done", 0);
        reduces = 0;
    }
    size_t len = (size_t)snprintf(
        self->summary, sizeof self->summary,
        "%.100s %s %s on %" PRIu32 " executor%s, %" PRIu32 " rank%s and %" PRIu32 " host%s: %" PRIu64 " %s%s",
        history->farm                     ? "The farm"
        : history->job && history->job[0] ? history->job
                                          : "The job",
        verbs[verb],
        trm_text_ms(history->begun_ms ? ended_ms - history->begun_ms - history->paused_ms : 0).is,
        self->executors, self->executors == 1 ? "" : "s", self->ranks, self->ranks == 1 ? "" : "s",
        self->hosts, self->hosts == 1 ? "" : "s", maps, commands ? "command" : "map task",
        maps == 1 ? "" : "s");
    if (reduces)
        len += (size_t)snprintf(self->summary + len, sizeof self->summary - len,
                                " and %" PRIu64 " reduce task%s", reduces, reduces == 1 ? "" : "s");
    if (verb != 0)
        len += (size_t)snprintf(self->summary + len, sizeof self->summary - len, " done");
    if (history->commands && history->commands->earlier)
        len += (size_t)snprintf(self->summary + len, sizeof self->summary - len,
                                ", %" PRIu64 " of them in earlier runs", history->commands->earlier);
    if (counter(history, "map_bytes_in"))
        len += (size_t)snprintf(self->summary + len, sizeof self->summary - len, ", %s read",
                                trm_text_bytes(counter(history, "map_bytes_in")).is);
    if (counter(history, "output_bytes"))
        len += (size_t)snprintf(self->summary + len, sizeof self->summary - len, ", %s written",
                                trm_text_bytes(counter(history, "output_bytes")).is);
    if (history->paused_ms)
        len += (size_t)snprintf(self->summary + len, sizeof self->summary - len,
                                ", not counting %s between launches", trm_text_ms(history->paused_ms).is);
    snprintf(self->summary + len, sizeof self->summary - len, ".");
}

trm_status trm_findings_make(trm_findings *self, const trm_history *history, uint64_t now_ms, trm_err *err)
{
    memset(self, 0, sizeof *self);
    self->state = state_of(history, now_ms);
    count_machines(self, history);
    trm_status status = sum_stages(self, history, err);
    if (status != TRM_OK)
        return status;
    if (history->queue) {
        trm_findings_queue(self, history);
    } else {
        summarise(self, history, now_ms);
        trm_findings_failed(self, history, now_ms);
    }
    if (history->farm ||
        history->queue) /* commands differ, so their times say nothing about hosts or settings */
        trm_findings_farm(self, history);
    else
        trm_findings_slow(self, history);
    trm_findings_losses(self, history);
    keep_worthy(self, history->ended_ms - history->begun_ms - history->paused_ms);
    qsort(self->at, self->count, sizeof *self->at, by_cost);
    return TRM_OK;
}
