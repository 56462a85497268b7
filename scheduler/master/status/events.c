#include "scheduler/master/status/events.h"

#include "jobs/queue/queue_result.h"
#include "scheduler/state/part_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_BYTES 512u /* limit on the error text in an event */
#define SLOW_MAX 5000u   /* slow tasks listed beyond TRM_EVENT_TASKS_MAX */
#define SLOW_MS 100u     /* a faster task never counts as slow */

#define STAGE_FIRST 1000u    /* tasks per stage listed despite TRM_EVENT_TASKS_MAX */
#define LISTED_MAX 100000u   /* STAGE_FIRST applies up to this many tasks per launch */
#define STAGES_COUNTED 1024u /* later stages of a long loop reuse the entries */

typedef struct stage_count {
    uint8_t kind, job;
    uint32_t call;
    uint64_t tasks, ms; /* totals for this launch */
    struct {
        uint64_t tasks, bytes, bytes_in, records, ms;
    } unlisted; /* sums since the last "tasks" event */
} stage_count;

struct trm_events {
    const trm_turn *turn;
    trm_journal journal;
    const char *phase;
    unsigned tasks, failures, abandoned; /* events written of each kind */
    stage_count stage[STAGES_COUNTED];
    stage_count commands; /* of a farm */
    uint32_t stages;      /* entries of `stage` in use */
    unsigned slow;        /* slow tasks listed beyond TRM_EVENT_TASKS_MAX */
    uint64_t replicas, replica_bytes;
    uint64_t printed_bytes;
    bool order_noted;
};

trm_status trm_events_create(trm_events **out, const trm_turn *turn, trm_err *err)
{
    trm_events *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the record of the job");
    self->turn = turn;
    self->commands = (stage_count){.kind = TRM_STAGE_MAP, .call = TRM_CALL_NONE};
    trm_journal_init(&self->journal, turn->config->fs, turn->config->background,
                     turn->config->spec->state_dir);
    *out = self;
    return TRM_OK;
}

void trm_events_destroy(trm_events *self)
{
    if (self)
        trm_journal_close(&self->journal);
    free(self);
}

trm_journal *trm_events_journal(trm_events *self)
{
    return &self->journal;
}

static trm_json *begin(trm_events *self, const char *what)
{
    return trm_journal_begin(&self->journal, what, self->turn->wall_ms);
}

static void end(trm_events *self)
{
    trm_journal_end(&self->journal);
}

void trm_events_launch(trm_events *self)
{
    const trm_table_job *job = self->turn->job;
    trm_json *json = begin(self, "launch");
    trm_json_string(json, "job", job->identity.name);
    trm_json_bool(json, "farm", self->turn->config->spec->farm);
    trm_json_u64(json, "epoch", self->turn->epoch);
    trm_json_u64(json, "term", self->turn->term);
    trm_json_u64(json, "leader", self->turn->own_rank);
    trm_json_u64(json, "ranks", self->turn->config->ranks);
    trm_json_u64(json, "maps", job->identity.tasks);
    trm_json_u64(json, "reduces", job->identity.partitions);
    trm_json_u64(json, "maps_committed", trm_table_kind(job, TRM_STAGE_MAP).committed);
    trm_json_u64(json, "reduces_committed", trm_table_kind(job, TRM_STAGE_REDUCE).committed);
    const trm_metadata *metadata = &self->turn->config->submission->metadata;
    static const char *const compress[] = {"auto", "none", "zlib", "zstd"};
    trm_json_string(json, "compress", compress[self->turn->config->spec->compress]);
    if (self->turn->config->spec->scratch_dir)
        trm_json_string(json, "scratch", self->turn->config->spec->scratch_dir);
    if (self->turn->config->transport_name)
        trm_json_string(json, "transport", self->turn->config->transport_name);
    const trm_spec *spec = self->turn->config->spec;
    trm_json_u64(json, "replicas", spec->replicas);
    trm_json_u64(json, "skips_max", spec->skips_max);
    trm_json_list(json, "jobs");
    for (uint32_t i = 0; i < metadata->jobs_count; i++)
        trm_json_string(json, NULL, metadata->job[i].name);
    trm_json_close(json);
    end(self);
}

void trm_events_rank(trm_events *self, const char *what, const trm_event_rank *rank, const char *why)
{
    trm_json *json = begin(self, what);
    trm_json_u64(json, "rank", rank->rank);
    trm_json_string(json, "host", rank->host ? rank->host : "");
    trm_json_u64(json, "pid", rank->pid);
    trm_json_u64(json, "executors", rank->executors);
    if (why)
        trm_json_string(json, "why", why);
    end(self);
}

/* ---- Tasks ---------------------------------------------------------------------------------- */

static void put_job(const trm_events *self, trm_json *json, uint8_t job, uint32_t call)
{
    if (self->turn->config->submission->metadata.jobs_count > 1)
        trm_json_u64(json, "job", job);
    if (call != TRM_CALL_NONE)
        trm_json_u64(json, "call", call);
}

/* Identifies a task as users see it: by its number among the tasks of its kind. */
static void put_task(const trm_events *self, trm_json *json, uint32_t task)
{
    const trm_stages *stages = &self->turn->job->stages;
    trm_json_string(json, "stage", trm_stages_kind_name(stages, task));
    trm_json_u64(json, "task", trm_stages_number(stages, task));
    const trm_stage *stage = &stages->at[trm_stages_find(stages, task)];
    put_job(self, json, stage->job, stage->call);
    const trm_metadata *metadata = &self->turn->config->submission->metadata;
    if (metadata->jobs_count > 1 && trm_stage_kind_has_job(stage->kind))
        trm_json_string(json, "job_name", metadata->job[stage->job].name);
}

static void put_attempt(const trm_events *self, trm_json *json, uint32_t from, const trm_report *report)
{
    put_task(self, json, report->task);
    trm_json_u64(json, "attempt", report->attempt);
    trm_json_u64(json, "rank", from);
    trm_json_u64(json, "executor", report->executor);
    trm_json_u64(json, "from", report->started_ms);
    trm_json_u64(json, "to", report->ended_ms);
}

static void put_some(trm_json *json, const char *key, uint64_t value)
{
    if (value)
        trm_json_u64(json, key, value);
}

static uint64_t bytes_in(const trm_report *report)
{
    return report->counters.value[TRM_COUNTER_MAP_BYTES_IN] +
           report->counters.value[TRM_COUNTER_SHUFFLE_RAW_BYTES];
}

/* Writes the attempt's times and work counters, omitting zeros. */
static void put_effort(trm_json *json, const trm_report *report)
{
    const trm_effort *effort = &report->effort;
    const uint64_t *counter = report->counters.value;
    put_some(json, "cpu_ms", effort->cpu_ms);
    put_some(json, "queued_ms", effort->queued_ms);
    put_some(json, "read_ms", effort->read_ms);
    put_some(json, "write_ms", effort->write_ms);
    put_some(json, "sync_ms", effort->sync_ms);
    put_some(json, "sort_ms", effort->sort_ms);
    put_some(json, "compress_ms", effort->compress_ms);
    put_some(json, "bytes_in", bytes_in(report));
    put_some(json, "records_in",
             counter[TRM_COUNTER_MAP_RECORDS_IN] + counter[TRM_COUNTER_REDUCE_RECORDS_IN]);
    put_some(json, "remote_bytes", counter[TRM_COUNTER_SHUFFLE_REMOTE_BYTES]);
    put_some(json, "spills", counter[TRM_COUNTER_SPILLS]);
    put_some(json, "merge_passes", counter[TRM_COUNTER_MERGE_PASSES]);
    if (!effort->key_records)
        return;
    trm_json_string(json, "key", effort->key);
    trm_json_u64(json, "key_records", effort->key_records);
}

/* Records the first order, which shows how long the master took to start. */
void trm_events_order(trm_events *self, uint32_t rank, uint32_t task)
{
    if (self->order_noted)
        return;
    self->order_noted = true;
    trm_json *json = begin(self, "first_order");
    trm_json_u64(json, "rank", rank);
    put_task(self, json, task);
    end(self);
}

static void put_unlisted(trm_events *self, stage_count *stage)
{
    if (!stage->unlisted.tasks)
        return;
    trm_json *json = begin(self, "tasks");
    trm_json_string(json, "stage", trm_stage_kind_name(stage->kind));
    put_job(self, json, stage->job, stage->call);
    trm_json_u64(json, "tasks", stage->unlisted.tasks);
    trm_json_u64(json, "bytes", stage->unlisted.bytes);
    trm_json_u64(json, "records", stage->unlisted.records);
    trm_json_u64(json, "ms", stage->unlisted.ms);
    put_some(json, "bytes_in", stage->unlisted.bytes_in);
    if (stage == &self->commands)
        trm_json_u64(json, "commands", stage->unlisted.tasks);
    end(self);
    memset(&stage->unlisted, 0, sizeof stage->unlisted);
}

static stage_count *count_of(trm_events *self, uint32_t task)
{
    const trm_stages *stages = &self->turn->job->stages;
    uint32_t number = trm_stages_find(stages, task);
    const trm_stage *stage = &stages->at[number];
    number %= STAGES_COUNTED;
    stage_count *count = &self->stage[number];
    if (count->kind != stage->kind || count->job != stage->job || count->call != stage->call) {
        put_unlisted(self, count);
        *count = (stage_count){.kind = stage->kind, .job = stage->job, .call = stage->call};
    }
    self->stages = number < self->stages ? self->stages : number + 1;
    return count;
}

/* Whether an attempt gets its own event. The first attempts of the launch and of each stage do; later ones
 * only if they take over twice the stage's average. */
static bool is_listed(trm_events *self, stage_count *stage, uint64_t ms)
{
    uint64_t tasks = stage->tasks++, all_ms = stage->ms;
    stage->ms += ms;
    if (self->tasks < (tasks < STAGE_FIRST ? LISTED_MAX : TRM_EVENT_TASKS_MAX)) {
        self->tasks++;
        return true;
    }
    bool is_slow = ms >= SLOW_MS && ms * tasks > 2 * all_ms && self->slow < SLOW_MAX;
    self->slow += is_slow;
    return is_slow;
}

void trm_events_prepared(trm_events *self, uint32_t from, const trm_report *report)
{
    trm_output_file all = {.bytes = 0};
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++) {
        all.bytes += report->output[i].bytes;
        all.records += report->output[i].records;
    }
    stage_count *stage = count_of(self, report->task);
    uint64_t ms = report->ended_ms > report->started_ms ? report->ended_ms - report->started_ms : 0;
    if (!is_listed(self, stage, ms)) {
        stage->unlisted.bytes_in += bytes_in(report);
        stage->unlisted.tasks++;
        stage->unlisted.bytes += all.bytes;
        stage->unlisted.records += all.records;
        stage->unlisted.ms += ms;
        return;
    }
    trm_json *json = begin(self, "task");
    put_attempt(self, json, from, report);
    trm_json_u64(json, "bytes", all.bytes);
    trm_json_u64(json, "records", all.records);
    put_effort(json, report);
    end(self);
}

void trm_events_command(trm_events *self, uint32_t from, const trm_report *report)
{
    trm_reader in;
    trm_queue_result result;
    trm_reader_init(&in, report->result, report->result_len);
    if (!trm_queue_result_next(&result, &in))
        return;
    uint64_t ms = result.took_us / 1000;
    if (!is_listed(self, &self->commands, ms)) {
        self->commands.unlisted.tasks++;
        self->commands.unlisted.bytes += result.len[0];
        self->commands.unlisted.ms += ms;
        return;
    }
    trm_json *json = begin(self, "task");
    trm_json_string(json, "stage", trm_stage_kind_name(TRM_STAGE_MAP));
    trm_json_u64(json, "task", result.number);
    trm_json_u64(json, "attempt", 0);
    trm_json_u64(json, "rank", from);
    trm_json_u64(json, "executor", report->executor);
    trm_json_u64(json, "from", result.began_ms);
    trm_json_u64(json, "to", result.began_ms + ms);
    trm_json_u64(json, "bytes", result.len[0]);
    trm_json_u64(json, "records", 0);
    trm_json_u64(json, "commands", 1);
    put_effort(json, report);
    end(self);
}

void trm_events_printed(trm_events *self, uint32_t rank, uint32_t task, uint32_t attempt, const char *text,
                        size_t len)
{
    static const char full[] = "(the job has printed too much; further output is discarded)";
    if (self->printed_bytes >= TRM_EVENT_PRINTED_BYTES_MAX)
        return;
    self->printed_bytes += len;
    bool last = self->printed_bytes >= TRM_EVENT_PRINTED_BYTES_MAX;
    trm_json *json = begin(self, "printed");
    put_task(self, json, task);
    trm_json_u64(json, "attempt", attempt);
    trm_json_u64(json, "rank", rank);
    trm_json_text(json, "text", last ? full : text, last ? sizeof full - 1 : len);
    end(self);
}

void trm_events_warning(trm_events *self, const char *name, const char *text)
{
    trm_json *json = begin(self, "warning");
    trm_json_string(json, "text", text);
    trm_json_string(json, "name", name);
    end(self);
}

static void put_words(trm_json *json, const char *words, size_t len)
{
    trm_json_text(json, "why", len ? words : "", len < WORDS_BYTES ? len : WORDS_BYTES);
}

void trm_events_failure(trm_events *self, uint32_t from, const trm_report *report, bool counts)
{
    const trm_stages *stages = &self->turn->job->stages;
    char name[96];
    if (self->failures < TRM_EVENT_TASKS_MAX) {
        self->failures++;
        trm_json *json = begin(self, counts ? "failed" : "returned");
        put_attempt(self, json, from, report);
        trm_json_string(json, "status", trm_status_name((trm_status)report->status));
        put_words(json, report->text, report->text_len);
        end(self);
    }
    if (!counts)
        return;
    snprintf(name, sizeof name, "%s-%05u.e%llu.a%u", trm_stages_kind_name(stages, report->task),
             trm_stages_number(stages, report->task), (unsigned long long)self->turn->epoch, report->attempt);
    trm_journal_words(&self->journal, name, report->text_len ? report->text : "", report->text_len);
}

void trm_events_abandoned(trm_events *self, uint32_t rank, const trm_report *known, const char *why)
{
    if (self->abandoned == TRM_EVENT_TASKS_MAX)
        return;
    self->abandoned++;
    trm_json *json = begin(self, "abandoned");
    put_attempt(self, json, rank, known);
    trm_json_string(json, "why", why);
    end(self);
}

void trm_events_speculated(trm_events *self, const trm_order *order, uint32_t rank, uint32_t first_rank)
{
    if (self->tasks == LISTED_MAX)
        return;
    self->tasks++;
    trm_json *json = begin(self, "speculated");
    put_task(self, json, order->task);
    trm_json_u64(json, "attempt", order->attempt);
    trm_json_u64(json, "rank", rank);
    trm_json_u64(json, "first_rank", first_rank);
    end(self);
}

void trm_events_trial(trm_events *self, uint32_t from, const trm_report *report)
{
    if (self->failures == TRM_EVENT_TASKS_MAX)
        return;
    self->failures++;
    trm_json *json = begin(self, "probe");
    put_attempt(self, json, from, report);
    trm_json_bool(json, "died", report->status != TRM_OK);
    end(self);
}

void trm_events_skip(trm_events *self, const trm_skip *skip, const char *why, size_t why_len)
{
    trm_json *json = begin(self, "skipped");
    trm_json_u64(json, "task", trm_stages_number(&self->turn->job->stages, skip->task));
    trm_json_u64(json, "record", skip->record);
    put_words(json, why, why_len);
    end(self);
}

/* ---- The job ---------------------------------------------------------------------------------- */

void trm_events_why(trm_events *self, const char *what, const char *why)
{
    trm_json_string(begin(self, what), "why", why);
    end(self);
}

void trm_events_count(trm_events *self, const char *what, uint64_t count)
{
    trm_json_u64(begin(self, what), "count", count);
    end(self);
}

void trm_events_phase(trm_events *self, const char *phase)
{
    if (self->phase == phase)
        return;
    self->phase = phase;
    trm_json_string(begin(self, "phase"), "phase", phase);
    end(self);
}

void trm_events_sums(trm_events *self, uint64_t replicas, uint64_t replica_bytes)
{
    put_unlisted(self, &self->commands);
    for (uint32_t i = 0; i < self->stages; i++)
        put_unlisted(self, &self->stage[i]);
    if (self->replicas == replicas)
        return;
    trm_json *json = begin(self, "copied");
    trm_json_u64(json, "count", replicas - self->replicas);
    trm_json_u64(json, "bytes", replica_bytes - self->replica_bytes);
    end(self);
    self->replicas = replicas;
    self->replica_bytes = replica_bytes;
}

void trm_events_end(trm_events *self, const char *state, const trm_end *reason)
{
    const trm_table_job *job = self->turn->job;
    trm_json *json = begin(self, "end");
    trm_json_string(json, "state", state);
    trm_json_u64(json, "exit_status", reason->exit_code);
    trm_json_string(json, "why", reason->text);
    if (job)
        trm_counters_put_json(&job->counters, job->totals, &self->turn->config->submission->metadata, json);
    end(self);
}
