/* This file embeds the template report.html, and fills its placeholders with a title, the text for browsers
 * without scripts, and the data: one JSON object, with times in milliseconds since begun_ms:
 *
 *     state, summary, dir, made_ms, begun_ms, ended_ms, paused_ms
 *     damaged      lines of the record
 *     unlisted     tasks that are in no lane
 *     jobs, kinds  [name]
 *     findings     [{name, ends, cost_ms, what, help}]; ends: it has ended the job
 *     stages       [{kind, job, call, tasks, failed, from, to, busy_ms, …}]
 *     lanes        [{name, host, blocks: [gap, ms, code, task, tasks, …]}], five numbers per block;
 *                  gap: since the previous block's start; code: kind + 8 * end + 32 * (is speculative)
 *     marks        [{at, rank, bad, text}]
 *     running      [{name, ms, where, file, offset}]
 *     slow         [{name, where, ms, at, why}]
 *     partitions   [{job, call, first, each, bytes: […]}], what each reduce read;
 *                  each number is the maximum of `each` adjacent partitions
 *     keys         [{key, records, of, task, job, call}], the heaviest first
 *     ranks        [{rank, host, pid, executors, lost, tasks, busy_ms, bytes_in, bytes, remote_bytes}]
 *     farm         {commands, tasks, failed, failures: [text]}, of a farm or queue.
 *                  Its map tasks, `slow` and `running` are commands
 *     queue        as from `trireme queue --json`; a block's task is then a submission
 *     counters     as in the event `end`
 *     bindings     text
 *
 * There are at most BLOCKS_MAX blocks for any number of tasks. Adjacent blocks that are too short to see
 * are merged, and with too many executors a lane shows a whole rank or host. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/export/report.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/json.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/interim.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define LANES_MAX 128u
#define BLOCKS_MAX 40000u
#define CODES 64u
#define KEYS_MAX 10u
#define PIXELS 4000u /* finest useful resolution of the whole timeline */
#define LOAD_BINS 600u
#define SLOW_MAX 15u
#define SLOW_SHARE 5u /* tasks under a fifth of the slowest one's time are not slow */
#define PARTITIONS_MAX 1000u
#define BINDINGS_BYTES_MAX (256u << 10)

_Static_assert(TRM_STAGE_KINDS <= 8 && BLOCKS_MAX >= LANES_MAX * CODES, "see code_of and make_blocks");

static const uint8_t page[] = {
#embed "report.html"
};

typedef struct composing {
    const trm_history *history;
    const trm_findings *findings;
    trm_json *json;
} composing;

static uint64_t since_begin(const composing *c, uint64_t at_ms)
{
    return at_ms > c->history->begun_ms ? at_ms - c->history->begun_ms : 0;
}

/* ---- The timeline ----------------------------------------------------------------------------------- */

typedef enum lane_is { LANE_EXECUTOR = 0, LANE_RANK, LANE_HOST } lane_is;

typedef struct lane {
    uint32_t rank, executor; /* the lane's first executor */
} lane;

typedef struct placed { /* an attempt in its lane */
    uint32_t lane, code;
    const trm_past *task;
} placed;

typedef struct block {
    uint64_t from_ms, to_ms;
    uint32_t lane, code, task, tasks;
} block;

static bool is_same_lane(const trm_history *history, const lane *a, uint32_t rank, uint32_t executor,
                         lane_is is)
{
    if (is == LANE_HOST)
        return strcmp(trm_history_host(history, a->rank), trm_history_host(history, rank)) == 0;
    return a->rank == rank && (is == LANE_RANK || a->executor == executor);
}

/* Returns the number of lanes, or LANES_MAX + 1 if there are too many. */
static uint32_t find_lanes(const trm_history *history, lane_is is, lane *lanes)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < history->ranks_count; i++)
        for (uint32_t k = 0; k < history->ranks[i].lanes; k++) {
            uint32_t at = count;
            while (at > 0 && !is_same_lane(history, &lanes[at - 1], i, k, is))
                at--;
            if (at)
                continue;
            if (count == LANES_MAX)
                return LANES_MAX + 1;
            lanes[count++] = (lane){i, k};
        }
    return count;
}

static int by_lane(const void *a, const void *b)
{
    const placed *x = a, *y = b;
    if (x->lane != y->lane)
        return x->lane < y->lane ? -1 : 1;
    return x->task < y->task ? -1 : x->task > y->task; /* tasks are stored in start order */
}

static uint32_t code_of(const trm_past *task)
{
    return task->kind + 8u * task->end + 32u * task->speculative;
}

/* Merges tasks with the same lane and code that are shorter than `least_ms` and less than `least_ms` apart.
 * In the extreme this leaves one block per lane and code. */
static size_t make_blocks(const placed *tasks, size_t count, uint64_t least_ms, block *out)
{
    size_t made = 0;
    block *last_of[CODES] = {NULL};
    for (size_t i = 0; i < count; i++) {
        const trm_past *task = tasks[i].task;
        uint32_t code = tasks[i].code, its = task->commands ? task->commands : 1;
        block *last = last_of[code];
        bool is_short = trm_past_ms(task) < least_ms;
        if (last && is_short && last->lane == tasks[i].lane && task->from_ms < last->to_ms + least_ms &&
            (last->tasks > 1 || last->to_ms - last->from_ms < least_ms)) {
            last->to_ms = task->to_ms > last->to_ms ? task->to_ms : last->to_ms;
            last->tasks += its;
            continue;
        }
        last_of[code] = &out[made];
        out[made++] = (block){task->from_ms, task->to_ms, tasks[i].lane, code, task->task, its};
    }
    return made;
}

static void put_lane(const composing *c, const lane *at, lane_is is, const block *blocks, size_t count)
{
    char name[64];
    uint64_t before_ms = 0;
    snprintf(name, sizeof name, is == LANE_EXECUTOR ? "%u.%u" : "%u", at->rank, at->executor);
    trm_json_object(c->json, NULL);
    trm_json_string(c->json, "name", is == LANE_HOST || c->history->commands ? "" : name);
    trm_json_string(c->json, "host", trm_history_host(c->history, at->rank));
    trm_json_list(c->json, "blocks");
    for (size_t i = 0; i < count; i++) {
        uint64_t from_ms = since_begin(c, blocks[i].from_ms);
        from_ms = from_ms > before_ms ? from_ms : before_ms;
        trm_json_u64(c->json, NULL, from_ms - before_ms);
        trm_json_u64(c->json, NULL, blocks[i].to_ms - blocks[i].from_ms);
        trm_json_u64(c->json, NULL, blocks[i].code);
        trm_json_u64(c->json, NULL, blocks[i].task);
        trm_json_u64(c->json, NULL, blocks[i].tasks);
        before_ms = from_ms;
    }
    trm_json_close(c->json);
    trm_json_close(c->json);
}

static void put_lanes(const composing *c, placed *tasks, block *blocks)
{
    const trm_history *history = c->history;
    static const lane_is all[] = {LANE_EXECUTOR, LANE_RANK, LANE_HOST};
    lane lanes[LANES_MAX];
    lane_is is = LANE_EXECUTOR;
    uint32_t lanes_count = LANES_MAX + 1;
    size_t count = 0;
    for (size_t i = 0; i < 3 && lanes_count > LANES_MAX; i++)
        lanes_count = find_lanes(history, is = all[i], lanes);
    lanes_count = lanes_count > LANES_MAX ? LANES_MAX : lanes_count; /* further hosts are not shown */
    for (size_t i = 0; i < history->count; i++) {
        const trm_past *task = &history->tasks[i];
        uint32_t at = 0;
        while (at < lanes_count && !is_same_lane(history, &lanes[at], task->rank, task->executor, is))
            at++;
        if (at < lanes_count)
            tasks[count++] = (placed){at, code_of(task), task};
    }
    if (count)
        qsort(tasks, count, sizeof *tasks, by_lane);
    uint64_t least_ms = (history->ended_ms - history->begun_ms) / PIXELS + 1;
    size_t made = make_blocks(tasks, count, least_ms, blocks);
    while (made > BLOCKS_MAX) {
        least_ms = least_ms * 2 + 1;
        made = make_blocks(tasks, count, least_ms, blocks);
    }
    trm_json_list(c->json, "lanes");
    for (size_t i = 0, first = 0; i < lanes_count; i++) {
        size_t end = first;
        while (end < made && blocks[end].lane == i)
            end++;
        put_lane(c, &lanes[i], is, blocks + first, end - first);
        first = end;
    }
    trm_json_close(c->json);
}

/* Adds `ms` of work that was done between two times. */
static void add_load(const composing *c, uint64_t *bins, uint64_t each_ms, uint64_t from_ms, uint64_t to_ms,
                     uint64_t ms)
{
    uint64_t from = since_begin(c, from_ms), to = since_begin(c, to_ms);
    for (uint64_t at = from / each_ms; to > from && at < LOAD_BINS && at * each_ms < to; at++) {
        uint64_t begin = at * each_ms > from ? at * each_ms : from,
                 end = (at + 1) * each_ms < to ? (at + 1) * each_ms : to;
        bins[at] += ms * (end - begin) / (to - from);
    }
}

static void put_load(const composing *c)
{
    const trm_history *history = c->history;
    uint64_t each_ms = (history->ended_ms - history->begun_ms) / LOAD_BINS + 1;
    uint64_t(*bins)[LOAD_BINS] = calloc(TRM_STAGE_KINDS, sizeof *bins);
    for (size_t i = 0; bins && i < history->count; i++) {
        const trm_past *at = &history->tasks[i];
        add_load(c, bins[at->kind], each_ms, at->from_ms, at->to_ms, trm_past_ms(at));
    }
    for (size_t i = 0; bins && i < history->unlisted_count; i++) {
        const trm_unlisted *at = &history->unlisted[i];
        add_load(c, bins[at->sum.kind], each_ms, at->sum.from_ms, at->sum.to_ms, at->ms);
    }
    trm_json_object(c->json, "load");
    trm_json_u64(c->json, "each", each_ms);
    trm_json_list(c->json, "kinds");
    for (unsigned kind = 0; bins && kind < TRM_STAGE_KINDS; kind++) {
        trm_json_list(c->json, NULL);
        for (size_t i = 0; i < LOAD_BINS; i++)
            trm_json_u64(c->json, NULL, bins[kind][i] * 100 / each_ms);
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
    trm_json_close(c->json);
    free(bins);
}

static void put_marks(const composing *c)
{
    trm_json_list(c->json, "marks");
    for (size_t i = 0; i < c->history->marks_count; i++) {
        const trm_mark *mark = &c->history->marks[i];
        trm_json_object(c->json, NULL);
        trm_json_u64(c->json, "at", since_begin(c, mark->at_ms));
        trm_json_bool(c->json, "bad", mark->is_bad);
        trm_json_string(c->json, "text", mark->text ? mark->text : "");
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
}

/* ---- Tables -------------------------------------------------------------------------------------------- */

static void put_findings(const composing *c)
{
    trm_json_list(c->json, "findings");
    for (uint32_t i = 0; i < c->findings->count; i++) {
        const trm_finding *at = &c->findings->at[i];
        trm_json_object(c->json, NULL);
        trm_json_string(c->json, "name", at->name);
        bool ends = at->cost_ms >= TRM_FINDING_ENDS - TRM_FINDINGS_MAX;
        trm_json_bool(c->json, "ends", ends);
        trm_json_u64(c->json, "cost_ms", ends ? 0 : at->cost_ms);
        trm_json_string(c->json, "what", at->what);
        trm_json_string(c->json, "help", at->help);
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
}

static uint64_t longest_ms(const trm_history *history, const trm_stage_sum *stage)
{
    if (history->commands && stage->kind == TRM_STAGE_MAP) /* a task may stand for several */
        return history->commands->longest[0].took_ms;
    return stage->longest == SIZE_MAX ? 0 : trm_past_ms(&history->tasks[stage->longest]);
}

static void put_stages(const composing *c)
{
    trm_json_list(c->json, "stages");
    for (uint32_t i = 0; i < c->findings->stages; i++) {
        const trm_stage_sum *at = &c->findings->stage[i];
        trm_json_object(c->json, NULL);
        trm_json_string(c->json, "kind", trm_stage_kind_name(at->kind));
        trm_json_u64(c->json, "job", at->job);
        trm_json_u64(c->json, "call", at->call);
        if (at->has_later)
            trm_json_bool(c->json, "has_later", true);
        trm_json_u64(c->json, "tasks", at->tasks);
        trm_json_u64(c->json, "failed", at->failed);
        trm_json_u64(c->json, "from", since_begin(c, at->from_ms));
        trm_json_u64(c->json, "to", since_begin(c, at->to_ms));
        trm_json_u64(c->json, "busy_ms", at->busy_ms);
        trm_json_u64(c->json, "read_ms", at->read_ms);
        trm_json_u64(c->json, "sort_ms", at->sort_ms);
        trm_json_u64(c->json, "write_ms", at->write_ms);
        trm_json_u64(c->json, "sync_ms", at->sync_ms);
        trm_json_u64(c->json, "compress_ms", at->compress_ms);
        trm_json_u64(c->json, "queued_ms", at->queued_ms);
        trm_json_u64(c->json, "wait_ms", at->wait_ms);
        trm_json_u64(c->json, "wasted_ms", at->wasted_ms);
        trm_json_u64(c->json, "shuffle_ms", at->shuffle_ms);
        trm_json_u64(c->json, "median_ms", at->median_ms);
        trm_json_u64(c->json, "longest_ms", longest_ms(c->history, at));
        trm_json_u64(c->json, "bytes_in", at->bytes_in);
        trm_json_u64(c->json, "bytes", at->bytes);
        trm_json_u64(c->json, "remote_bytes", at->remote_bytes);
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
}

static void put_commands(const composing *c, const trm_named_command *list, uint64_t least_ms)
{
    for (unsigned i = 0; i < TRM_COMMANDS_NAMED_MAX && list[i].ref && list[i].took_ms >= least_ms; i++) {
        trm_json_object(c->json, NULL);
        trm_json_string(c->json, "name", list[i].text);
        trm_json_string(c->json, "where", list[i].where);
        trm_json_u64(c->json, "ms", list[i].took_ms);
        trm_json_u64(c->json, "at", since_begin(c, list[i].began_ms));
        trm_json_close(c->json);
    }
}

/* The running attempts, from the status record of a running job. */
static void put_running(const composing *c)
{
    const json_t *record = strcmp(c->findings->state, "running") == 0 ? c->history->status : NULL;
    char text[TRM_FINDING_BYTES];
    trm_json_list(c->json, "running");
    if (c->history->commands && strcmp(c->findings->state, "running") == 0) {
        put_commands(c, c->history->commands->running, 0);
        record = NULL; /* it lists the same commands, without their words */
    }
    const json_t *running = json_object_get(record, "running");
    size_t i;
    const json_t *at;
    json_array_foreach (running, i, at) {
        uint32_t rank = (uint32_t)trm_json_get_u64(at, "rank", UINT32_MAX);
        snprintf(text, sizeof text, "%s task %" PRIu64, trm_json_get_string(at, "stage", "?"),
                 trm_json_get_u64(at, "task", 0));
        trm_json_object(c->json, NULL);
        trm_json_string(c->json, "name", text);
        trm_json_u64(c->json, "ms", trm_json_get_u64(at, "ms", 0));
        snprintf(text, sizeof text, "rank %u, %.250s", rank, trm_history_host(c->history, rank));
        trm_json_string(c->json, "where", text);
        trm_json_string(c->json, "file", trm_json_get_string(at, "file", ""));
        trm_json_u64(c->json, "offset", trm_json_get_u64(at, "offset", 0));
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
}

static int by_length(const void *a, const void *b)
{
    uint64_t x = trm_past_ms(*(const trm_past *const *)a), y = trm_past_ms(*(const trm_past *const *)b);
    return (x < y) - (x > y);
}

static void put_slow(const composing *c)
{
    const trm_past **room = malloc((c->history->count + 1) * sizeof *room);
    size_t count = 0;
    char name[TRM_FINDING_BYTES], why[TRM_FINDING_BYTES], where[300];
    for (size_t i = 0; room && i < c->history->count; i++)
        if (c->history->tasks[i].end == TRM_ATTEMPT_DONE)
            room[count++] = &c->history->tasks[i];
    if (count)
        qsort(room, count, sizeof *room, by_length);
    trm_json_list(c->json, "slow");
    for (size_t i = 0; i < count && i < SLOW_MAX && trm_past_ms(room[i]) * SLOW_SHARE >= trm_past_ms(room[0]);
         i++) {
        trm_findings_name(c->history, room[i], name);
        trm_findings_why_slow(c->findings, c->history, room[i], why);
        snprintf(where, sizeof where, "rank %u, %.250s", room[i]->rank, room[i]->host);
        trm_json_object(c->json, NULL);
        trm_json_string(c->json, "name", name);
        trm_json_string(c->json, "where", where);
        trm_json_u64(c->json, "ms", trm_past_ms(room[i]));
        trm_json_u64(c->json, "at", since_begin(c, room[i]->from_ms));
        trm_json_string(c->json, "why", why);
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
    free(room);
}

static void put_farm(const composing *c)
{
    const trm_commands *all = c->history->commands;
    trm_json_object(c->json, "farm");
    trm_json_u64(c->json, "commands", all->total);
    trm_json_u64(c->json, "tasks", all->total);
    trm_json_u64(c->json, "failed", all->failed);
    trm_json_list(c->json, "failures");
    for (unsigned i = 0; i < TRM_COMMANDS_NAMED_MAX && i < all->failed; i++)
        trm_json_string(c->json, NULL, all->failure[i]);
    trm_json_close(c->json);
    trm_json_close(c->json);
    trm_json_list(c->json, "slow");
    put_commands(c, all->longest, all->longest[0].took_ms / SLOW_SHARE);
    trm_json_close(c->json);
    if (!c->history->queue)
        return;
    trm_json_object(c->json, "queue");
    trm_queue_view_json(&all->view, c->json);
    trm_json_close(c->json);
}

/* `room` is scratch space for PARTITIONS_MAX numbers. */
static void put_partitions(const composing *c, uint64_t *room, const trm_stage_sum *stage)
{
    uint32_t first = UINT32_MAX, end = 0;
    for (size_t i = 0; i < c->history->count; i++) {
        const trm_past *at = &c->history->tasks[i];
        if (!trm_stage_sum_has(stage, at) || at->end != TRM_ATTEMPT_DONE)
            continue;
        first = at->task < first ? at->task : first;
        end = at->task >= end ? at->task + 1 : end;
    }
    if (end <= first || end - first > TRM_PARTITIONS_MAX)
        return;
    uint32_t each = (end - first + PARTITIONS_MAX - 1) / PARTITIONS_MAX;
    memset(room, 0, PARTITIONS_MAX * sizeof *room);
    for (size_t i = 0; i < c->history->count; i++) {
        const trm_past *at = &c->history->tasks[i];
        if (!trm_stage_sum_has(stage, at) || at->end != TRM_ATTEMPT_DONE)
            continue;
        uint64_t *of = &room[(at->task - first) / each];
        *of = at->bytes_in > *of ? at->bytes_in : *of;
    }
    trm_json_object(c->json, NULL);
    trm_json_u64(c->json, "job", stage->job);
    trm_json_u64(c->json, "call", stage->call);
    trm_json_u64(c->json, "first", first);
    trm_json_u64(c->json, "each", each);
    trm_json_list(c->json, "bytes");
    for (uint32_t i = 0; i < (end - first + each - 1) / each; i++)
        trm_json_u64(c->json, NULL, room[i]);
    trm_json_close(c->json);
    trm_json_close(c->json);
}

static void put_all_partitions(const composing *c)
{
    uint64_t *room = malloc(PARTITIONS_MAX * sizeof *room);
    trm_json_list(c->json, "partitions");
    for (uint32_t i = 0; room && i < c->findings->stages; i++)
        if (c->findings->stage[i].kind == TRM_STAGE_REDUCE)
            put_partitions(c, room, &c->findings->stage[i]);
    trm_json_close(c->json);
    free(room);
}

static void put_keys(const composing *c)
{
    const trm_past *heaviest[KEYS_MAX];
    trm_json_list(c->json, "keys");
    for (size_t count = 0; count < KEYS_MAX; count++) {
        const trm_past *best = NULL;
        for (size_t i = 0; i < c->history->count; i++) {
            const trm_past *at = &c->history->tasks[i];
            bool is_better = at->key && (!best || at->key_records > best->key_records);
            for (size_t k = 0; k < count && is_better; k++)
                is_better = strcmp(heaviest[k]->key, at->key) != 0;
            best = is_better ? at : best;
        }
        if (!best)
            break;
        heaviest[count] = best;
        trm_json_object(c->json, NULL);
        trm_json_string(c->json, "key", best->key);
        trm_json_u64(c->json, "records", best->key_records);
        trm_json_u64(c->json, "of", best->records_in);
        trm_json_u64(c->json, "task", best->task);
        trm_json_u64(c->json, "job", best->job);
        trm_json_u64(c->json, "call", best->call);
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
}

typedef struct rank_sum {
    uint64_t tasks, busy_ms, bytes, bytes_in, remote_bytes;
} rank_sum;

static void put_ranks(const composing *c)
{
    const trm_history *history = c->history;
    rank_sum *sums = calloc(history->ranks_count + 1, sizeof *sums);
    for (size_t i = 0; sums && i < history->count; i++) {
        const trm_past *at = &history->tasks[i];
        if (at->rank >= history->ranks_count)
            continue;
        sums[at->rank].tasks += history->commands ? at->commands : at->end == TRM_ATTEMPT_DONE;
        sums[at->rank].busy_ms += trm_past_ms(at);
        sums[at->rank].bytes_in += at->bytes_in;
        sums[at->rank].bytes += at->bytes;
        sums[at->rank].remote_bytes += at->remote_bytes;
    }
    trm_json_list(c->json, "ranks");
    for (uint32_t i = 0; sums && i < history->ranks_count; i++) {
        const trm_past_rank *rank = &history->ranks[i];
        trm_json_object(c->json, NULL);
        trm_json_u64(c->json, "rank", i);
        trm_json_string(c->json, "host", trm_history_host(history, i));
        if (rank->allocation)
            trm_json_string(c->json, "allocation", rank->allocation);
        trm_json_u64(c->json, "pid", rank->pid);
        trm_json_u64(c->json, "executors", rank->executors);
        trm_json_bool(c->json, "lost", rank->lost);
        trm_json_u64(c->json, "tasks", sums[i].tasks);
        trm_json_u64(c->json, "busy_ms", sums[i].busy_ms);
        trm_json_u64(c->json, "bytes_in", sums[i].bytes_in);
        trm_json_u64(c->json, "bytes", sums[i].bytes);
        trm_json_u64(c->json, "remote_bytes", sums[i].remote_bytes);
        trm_json_close(c->json);
    }
    trm_json_close(c->json);
    free(sums);
}

static void put_counters(const composing *c)
{
    json_t *counters = json_object_get(c->history->end, "counters"), *at;
    const char *name;
    uint64_t count;
    trm_json_object(c->json, "counters");
    json_object_foreach (counters, name, at)
        if (trm_json_to_u64(&count, at))
            trm_json_u64(c->json, name, count);
    trm_json_close(c->json);
}

static void put_bindings(const composing *c)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len;
    trm_fs_path(path, "%s/" TRM_BINDINGS_NAME, c->history->look.state_dir);
    if (trm_fs_read_whole(trm_fs_posix(), path, BINDINGS_BYTES_MAX, &bytes, &len, NULL) == TRM_OK)
        trm_json_text(c->json, "bindings", (const char *)bytes, len);
    free(bytes);
}

/* ---- The page --------------------------------------------------------------------------------------------
 */

static void put_data(const composing *c, uint64_t now_ms)
{
    const trm_history *history = c->history;
    size_t room = history->count + 1;
    placed *tasks = malloc(room * sizeof *tasks);
    block *blocks = malloc(room * sizeof *blocks);
    if (!tasks || !blocks) {
        c->json->out->failed = true;
        free(tasks);
        free(blocks);
        return;
    }
    trm_json_object(c->json, NULL);
    trm_json_string(c->json, "job", history->job ? history->job : "");
    trm_json_string(c->json, "state", c->findings->state);
    trm_json_string(c->json, "summary", c->findings->summary);
    trm_json_string(c->json, "dir", history->look.output_dir);
    trm_json_string(c->json, "transport", history->transport ? history->transport : "");
    trm_json_u64(c->json, "made_ms", now_ms);
    trm_json_u64(c->json, "begun_ms", history->begun_ms);
    trm_json_u64(c->json, "ended_ms", history->ended_ms);
    trm_json_u64(c->json, "paused_ms", history->paused_ms);
    trm_json_u64(c->json, "damaged", history->damaged);
    uint64_t unlisted = 0;
    for (size_t i = 0; i < history->unlisted_count; i++)
        unlisted += history->unlisted[i].tasks;
    trm_json_u64(c->json, "unlisted", unlisted);
    trm_json_list(c->json, "kinds");
    for (unsigned kind = 0; kind < TRM_STAGE_KINDS; kind++)
        trm_json_string(c->json, NULL, trm_stage_kind_name(kind));
    trm_json_close(c->json);
    trm_json_list(c->json, "jobs");
    for (uint32_t i = 0; i < history->jobs_count; i++)
        trm_json_string(c->json, NULL, history->jobs[i] ? history->jobs[i] : "");
    trm_json_close(c->json);
    put_findings(c);
    put_stages(c);
    put_lanes(c, tasks, blocks);
    put_load(c);
    put_marks(c);
    put_running(c);
    if (history->commands)
        put_farm(c);
    else
        put_slow(c);
    put_all_partitions(c);
    put_keys(c);
    put_ranks(c);
    put_counters(c);
    if (!history->queue)
        put_bindings(c);
    trm_json_close(c->json);
    free(tasks);
    free(blocks);
}

static void put_escaped(trm_writer *out, const char *text)
{
    for (const char *at = text; *at; at++) {
        const char *escaped = *at == '<' ? "&lt;" : *at == '&' ? "&amp;" : NULL;
        if (escaped)
            trm_put_bytes(out, escaped, strlen(escaped));
        else
            trm_put_u8(out, (uint8_t)*at);
    }
}

/* Plain text for browsers without JavaScript. */
static void put_words(const trm_findings *findings, trm_writer *out)
{
    put_escaped(out, findings->summary);
    for (uint32_t i = 0; i < findings->count; i++) {
        trm_put_bytes(out, "\n\n- ", 4);
        put_escaped(out, findings->at[i].what);
        trm_put_u8(out, '\n');
        put_escaped(out, findings->at[i].help);
    }
}

/* Escapes '<', which could end the script element. In JSON it occurs only inside strings. */
static void put_script_data(const trm_writer *json, trm_writer *out)
{
    for (size_t i = 0; i < json->len; i++)
        if (json->data[i] == '<')
            trm_put_bytes(out, "\\u003c", 6);
        else
            trm_put_u8(out, json->data[i]);
}

void trm_report_compose(const trm_history *history, const trm_findings *findings, uint64_t now_ms,
                        trm_writer *out)
{
    trm_writer data;
    trm_writer_init(&data);
    trm_json json = {.out = &data};
    put_data(&(composing){history, findings, &json}, now_ms);
    for (size_t at = 0; at < sizeof page;) {
        const uint8_t *mark = memmem(page + at, sizeof page - at, "{{", 2);
        size_t end = mark ? (size_t)(mark - page) : sizeof page;
        trm_put_bytes(out, page + at, end - at);
        at = end;
        if (!mark)
            break;
        if (strncmp((const char *)mark, "{{title}}", 9) == 0) {
            put_escaped(out, history->job ? history->job : "");
            at += 9;
        } else if (strncmp((const char *)mark, "{{words}}", 9) == 0) {
            put_words(findings, out);
            at += 9;
        } else if (strncmp((const char *)mark, "{{data}}", 8) == 0) {
            put_script_data(&data, out);
            at += 8;
        } else {
            trm_put_bytes(out, mark, 2);
            at += 2;
        }
    }
    out->failed |= data.failed;
    trm_writer_close(&data);
}

/* ---- Writing ---------------------------------------------------------------------------------------- */

/* In the state directory the report is private, like everything there, and is written in place so that a
 * killed rank leaves no temporary file. */
static trm_status save(const trm_history *history, const trm_writer *page_out, const char *path, trm_err *err)
{
    char own[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    if (path)
        return trm_fs_write_whole(fs, path, page_out->data, page_out->len, TRM_FS_SHARED, err);
    trm_fs_path(own, "%s/" TRM_REPORT_NAME, history->look.state_dir);
    trm_status status = fs->ops->open(fs, own, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->write_at(file, 0, page_out->data, page_out->len, err);
    fs->ops->close(file);
    return status;
}

trm_status trm_report_write(const char *dir, const char *path, trm_err *err)
{
    trm_history *history = calloc(1, sizeof *history);
    trm_findings *findings = calloc(1, sizeof *findings);
    uint64_t now_ms = trm_clock_wall_ms();
    trm_writer out;
    trm_writer_init(&out);
    trm_status status = history && findings ? trm_history_read(history, dir, err)
                                            : trm_err_set(err, TRM_ENOMEM, "No memory for a report");
    if (status == TRM_OK) {
        status = trm_findings_make(findings, history, now_ms, err);
        if (status == TRM_OK)
            trm_report_compose(history, findings, now_ms, &out);
        if (status == TRM_OK && !trm_writer_ok(&out))
            status = trm_err_set(err, TRM_ENOMEM, "No memory for a report");
        if (status == TRM_OK)
            status = save(history, &out, path, err);
        trm_history_close(history);
    }
    trm_writer_close(&out);
    free(history);
    free(findings);
    return status;
}

typedef struct report_work {
    trm_work work;
    const char *state_dir;
} report_work;

static void run_report(trm_work *work)
{
    const report_work *self = (const report_work *)work;
    trm_err err;
    if (trm_interim_next(trm_fs_posix(), self->state_dir, 0)) /* a dead host may hold the last report too */
        return;
    if (trm_report_write(self->state_dir, NULL, &err) != TRM_OK)
        trm_debug("there is no report: %s", err.text);
}

static void destroy_report(trm_work *work)
{
    free(work);
}

trm_work *trm_report_begin(trm_background *background, const char *state_dir, trm_work *before)
{
    report_work *self = malloc(sizeof *self);
    if (!self)
        return NULL;
    *self = (report_work){.work = {.run = run_report, .destroy = destroy_report}, .state_dir = state_dir};
    trm_background_submit_after(background, &self->work, before);
    return &self->work;
}

trm_status trm_report_check_path(const char *path, trm_err *err)
{
    struct stat found;
    if (strcmp(path, "-") == 0 || (trm_shared_stat(path, false, &found) == 0 && !S_ISREG(found.st_mode)))
        return trm_err_set(err, TRM_EOUTPUT, "cannot write to '%s': it is not a regular file", path);
    return TRM_OK;
}
