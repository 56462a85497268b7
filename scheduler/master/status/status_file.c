/* See status_file.h. */
#include "scheduler/master/status/status_file.h"

#include "jobs/model/warnings/warnings_json.h"
#include "jobs/model/names.h"
#include "scheduler/queue/dealer.h"

#include <string.h>

#define STATUS_VERSION 1u
#define STATUS_MS 1000u
#define RUNNING_MAX 16u /* attempts that are listed */
#define END_MS 10000u   /* longest wait for the final status to be written */

void trm_status_file_close(trm_status_file *self)
{
    trm_writer_close(&self->bindings);
}

/* ---- STATE/status.json ---------------------------------------------------------------------------- */

static const char *state_of(const trm_status_of *of)
{
    const trm_table_job *job = of->turn->job;
    if (job && job->state == TRM_JOB_DONE)
        return "done";
    if (job && job->state == TRM_JOB_FAILED)
        return "failed";
    if (!of->end)
        return "running";
    return of->turn->interrupted ? "interrupted" : "stopped";
}

static const char *state_of_rank(const trm_rank *rank)
{
    static const char *const names[] = {"absent", "ready", "unfit",
                                        "lost",   "gone",  [TRM_RANK_SILENT] = "excluded"};
    bool is_unused = rank->excluded || rank->is_on_probation;
    return rank->state == TRM_RANK_READY && is_unused ? "excluded" : names[rank->state];
}

static bool is_voter(const trm_turn *turn, uint32_t rank)
{
    const trm_master_config *config = turn->config;
    return config->is_voter ? config->is_voter(config->is_voter_context, rank) : rank == turn->own_rank;
}

static void put_ranks(const trm_status_of *of, trm_json *json)
{
    trm_json_list(json, "ranks");
    for (uint32_t i = 0; i < of->turn->config->ranks; i++) {
        const trm_rank *rank = trm_ranks_at(of->ranks, i);
        trm_json_object(json, NULL);
        trm_json_u64(json, "rank", i);
        trm_json_string(json, "host", rank->host_name || rank->pid ? trm_ranks_host(of->ranks, i) : "");
        trm_json_u64(json, "pid", rank->pid);
        trm_json_string(json, "state", state_of_rank(trm_ranks_acting(of->ranks, i)));
        if (rank->state == TRM_RANK_LENDING)
            trm_json_u64(json, "lends_to", of->turn->config->patrons[i]);
        trm_json_bool(json, "voter", is_voter(of->turn, i));
        trm_json_close(json);
    }
    trm_json_close(json);
}

static void put_stage(const char *name, const trm_stage_progress *at, trm_json *json)
{
    trm_json_object(json, name);
    trm_json_u64(json, "total", at->total);
    trm_json_u64(json, "done", at->done);
    trm_json_u64(json, "running", at->running);
}

static void put_tasks(const trm_progress *at, trm_json *json)
{
    trm_json_object(json, "tasks");
    for (unsigned kind = 0; kind < TRM_STAGE_KINDS; kind++) {
        put_stage(trm_stage_kind_name(kind), &at->of[kind], json);
        trm_json_close(json);
    }
    trm_json_close(json);
}

/* Writes the stages in progress. */
static void put_working(const trm_status_of *of, trm_json *json)
{
    const trm_metadata *metadata = &of->turn->config->submission->metadata;
    const trm_progress *at = of->progress;
    trm_json_u64(json, "stages", at->stages);
    trm_json_u64(json, "stages_done", at->stages_done);
    trm_json_list(json, "working");
    for (uint32_t i = 0; i < at->working_count; i++) {
        const trm_working *work = &at->working[i];
        put_stage(NULL, &work->is, json);
        trm_json_string(json, "stage", trm_stage_kind_name(work->kind));
        trm_json_u64(json, "job", work->job);
        trm_json_string(json, "name", work->job < metadata->jobs_count ? metadata->job[work->job].name : "");
        trm_json_u64(json, "call", work->call);
        trm_json_bool(json, "reads_input", work->reads_input);
        trm_json_close(json);
    }
    trm_json_close(json);
    if (!at->job)
        return;
    trm_json_string(json, "called", at->job);
    trm_json_u64(json, "calls_done", at->calls);
}

/* Finds the longest-running attempts, longest first: the ones to inspect if a kernel loops. Each rank's list
 * is in dispatch order. */
static uint32_t find_longest(const trm_status_of *of, const trm_running *out[RUNNING_MAX])
{
    uint32_t count = 0, now_ms = trm_turn_ms(of->turn);
    for (uint32_t i = 0; of->attempts && i < of->turn->config->ranks; i++) {
        uint32_t number = trm_attempts_of_rank(of->attempts, i);
        for (const trm_running *at; number != TRM_RUNNING_NONE; number = at->next) {
            at = trm_attempts_at(of->attempts, number);
            uint32_t place = count;
            while (place && now_ms - at->since_ms > now_ms - out[place - 1]->since_ms)
                place--;
            if (!at->begun || place == RUNNING_MAX)
                break;
            count += count < RUNNING_MAX;
            memmove(&out[place + 1], &out[place], (count - 1 - place) * sizeof *out);
            out[place] = at;
        }
    }
    return count;
}

static void put_attempt(const trm_status_of *of, const trm_running *at, trm_json *json)
{
    trm_piece piece;
    const trm_stages *stages = &of->turn->job->stages;
    trm_json_object(json, NULL);
    trm_json_string(json, "stage", trm_stages_kind_name(stages, at->task));
    trm_json_u64(json, "task", trm_stages_number(stages, at->task));
    trm_json_u64(json, "rank", at->rank);
    trm_json_u64(json, "ms", trm_turn_ms(of->turn) - at->since_ms);
    if (trm_task_piece(of->turn, at->task, &piece)) {
        trm_json_string(json, "file", piece.file->path);
        trm_json_u64(json, "offset", piece.offset);
    }
    trm_json_close(json);
}

static void put_commands(const trm_status_of *of, trm_json *json)
{
    trm_dealt_command longest[RUNNING_MAX];
    uint32_t count = trm_dealer_longest(of->dealer, longest, RUNNING_MAX);
    for (const trm_dealt_command *at = longest; at < longest + count; at++) {
        uint64_t since_ns = at->since_ns ? at->since_ns : of->turn->begun_ns;
        trm_json_object(json, NULL);
        trm_json_string(json, "stage", trm_stage_kind_name(TRM_STAGE_MAP));
        trm_json_u64(json, "task", trm_queue_ref_position(at->ref));
        trm_json_u64(json, "rank", at->rank);
        trm_json_u64(json, "ms", (of->turn->now_ns - since_ns) / TRM_NS_PER_MS);
        trm_json_close(json);
    }
}

static void put_running(const trm_status_of *of, trm_json *json)
{
    const trm_running *longest[RUNNING_MAX];
    uint32_t count = find_longest(of, longest);
    trm_json_list(json, "running");
    if (of->dealer)
        put_commands(of, json);
    for (uint32_t i = 0; i < count; i++)
        put_attempt(of, longest[i], json);
    trm_json_close(json);
}

static void put_sums(const trm_status_of *of, trm_json *json)
{
    const trm_progress *at = of->progress;
    trm_json_u64(json, "attempts_failed", at->attempts_failed);
    trm_json_u64(json, "tasks_failed", of->failed_tasks);
    trm_json_u64(json, "outputs_lost", at->outputs_lost);
    trm_json_u64(json, "outputs_copied", at->outputs_copied);
    trm_json_u64(json, "outputs_copied_bytes", at->outputs_copied_bytes);
    trm_json_u64(json, "copies_used", at->copies_used);
    trm_json_u64(json, "copies_missing", of->replicas_missing);
    trm_json_u64(json, "records_skipped", at->records_skipped);
    trm_json_u64(json, "speculated", at->speculated);
    trm_json_u64(json, "speculated_won", at->speculated_won);
    trm_json_u64(json, "bytes_in", at->bytes_in);
    trm_json_u64(json, "bytes_total", at->bytes_total);
    trm_json_u64(json, "records_in", at->records_in);
    if (at->commands) {
        trm_json_object(json, "commands");
        trm_json_u64(json, "total", at->commands);
        trm_json_u64(json, "done", at->commands_done);
        trm_json_u64(json, "failed", at->commands_failed);
        trm_json_close(json);
    }
    trm_json_u64(json, "launch_ms", at->launch_ms);
    trm_json_u64(json, "network_bytes", trm_ranks_sums(of->ranks)->fetched_bytes);
    trm_json_u64(json, "network_full_ms", trm_ranks_sums(of->ranks)->link_full_ms);
    if (of->turn->config->longest_turn_ns)
        trm_json_u64(json, "longest_turn_us", *of->turn->config->longest_turn_ns / 1000);
}

static void compose(const trm_status_of *of, trm_writer *out)
{
    const trm_turn *turn = of->turn;
    const trm_rank *own = trm_ranks_at(of->ranks, turn->own_rank < turn->config->ranks ? turn->own_rank : 0);
    trm_json json = {.out = out};
    trm_json_object(&json, NULL);
    trm_json_u64(&json, "version", STATUS_VERSION);
    trm_json_string(&json, "job", turn->config->submission->identity.name);
    trm_json_bool(&json, "farm", turn->config->spec->farm);
    trm_json_string(&json, "state", state_of(of));
    trm_json_string(&json, "phase", of->progress->phase);
    trm_json_u64(&json, "written_ms", turn->wall_ms);
    trm_json_u64(&json, "epoch", turn->epoch);
    trm_json_u64(&json, "term", turn->term);
    trm_json_u64(&json, "leader_rank", turn->own_rank);
    trm_json_string(&json, "leader_host", own->host_name ? own->host_name : "");
    trm_json_u64(&json, "leader_pid", own->pid);
    trm_json_u64(&json, "failovers", of->progress->failovers);
    if (turn->config->transport_name)
        trm_json_string(&json, "transport", turn->config->transport_name);
    put_ranks(of, &json);
    put_tasks(of->progress, &json);
    put_working(of, &json);
    if (turn->life == TRM_LIFE_RUN)
        put_running(of, &json);
    put_sums(of, &json);
    if (turn->warnings)
        trm_warnings_put_json(turn->warnings, &turn->config->spec->warnings, &json);
    if (of->end) {
        trm_json_u64(&json, "exit_status", of->end->exit_code);
        trm_json_string(&json, "why", of->end->text);
    }
    trm_json_close(&json);
    trm_json_line(&json);
}

static void write_status(const trm_status_of *of, bool durable)
{
    trm_writer out;
    trm_writer_init(&out);
    compose(of, &out);
    trm_journal_replace(trm_events_journal(of->events), TRM_STATUS_NAME, &out, durable);
    trm_writer_close(&out);
}

/* ---- STATE/bindings --------------------------------------------------------------------------------- */

void trm_status_file_bindings(trm_status_file *self, const trm_hello *hello)
{
    trm_put_bytes(&self->bindings, hello->bindings, hello->bindings_len);
    if (hello->bindings_len && hello->bindings[hello->bindings_len - 1] != '\n')
        trm_put_u8(&self->bindings, '\n');
    self->bindings_due |= hello->bindings_len > 0;
}

static void write_bindings(trm_status_file *self, trm_events *events)
{
    trm_writer all;
    if (!self->bindings_due)
        return;
    trm_writer_init(&all);
    trm_put_bytes(&all, self->bindings.data, self->bindings.len);
    trm_journal_replace(trm_events_journal(events), TRM_BINDINGS_NAME, &all, false);
    trm_writer_close(&all);
    self->bindings_due = false;
}

/* ---- When to write ---------------------------------------------------------------------------------- */

bool trm_status_file_is_due(trm_status_file *self, const trm_turn *turn, trm_events *events,
                            uint64_t *wake_ns)
{
    bool written = trm_journal_is_written(trm_events_journal(events));
    if (written)
        write_bindings(self, events);
    if (turn->now_ns >= self->due_ns)
        return written;
    trm_wake_at(wake_ns, self->due_ns);
    return false;
}

void trm_status_file_write(trm_status_file *self, const trm_status_of *of)
{
    trm_events_sums(of->events, of->progress->outputs_copied, of->progress->outputs_copied_bytes);
    write_status(of, false);
    self->due_ns = trm_turn_in(of->turn, STATUS_MS);
}

void trm_status_file_write_end(trm_status_file *self, const trm_status_of *of)
{
    write_bindings(self, of->events);
    trm_events_sums(of->events, of->progress->outputs_copied, of->progress->outputs_copied_bytes);
    if (of->attempts)
        trm_attempts_note_all_abandoned(of->attempts, "the launch ended");
    trm_events_end(of->events, state_of(of), of->end);
    trm_journal_flush(trm_events_journal(of->events));
    write_status(of, true);
    self->end_ns = trm_turn_in(of->turn, END_MS);
}

bool trm_status_file_end_is_written(trm_status_file *self, const trm_turn *turn, trm_events *events,
                                    uint64_t *wake_ns)
{
    self->end_written |= trm_journal_is_written(trm_events_journal(events)) || turn->now_ns >= self->end_ns;
    if (!self->end_written)
        trm_wake_at(wake_ns, self->end_ns);
    return self->end_written;
}
