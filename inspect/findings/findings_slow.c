/* Finds causes of lost time, estimates their cost and suggests options; see findings.h. It reports every
 * loss in a stage, and findings.c drops the negligible ones. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings/findings_self.h"

#include <stdlib.h>

#define SKEW_TIMES 2u     /* skew: a task reads this many times the median */
#define SLOW_TIMES 1.6    /* slow rank: tasks take this many times the median */
#define RANK_TASKS_MIN 2u /* tasks needed to judge a rank's speed */
#define SMALL_FILE_BYTES (256u << 10)
#define FILES_SHARE 5u /* slow disk: tasks wait 1/FILES_SHARE of their time */
#define SMALL_FILES_MIN 500u
#define SHORT_MS 50u /* shorter tasks cannot be diagnosed */
#define DRIVER_SLOW_MS 500u
#define SHORT_TASK_MS 20u
#define SHORT_TASKS_PER_EXECUTOR 50u
#define SMALL_SHUFFLE_BYTES (64u << 10) /* latency, not size, decides how long it takes */
#define NETWORK_FULL_MS_MIN 1000u
#define LINK_BYTES_MS 100e3 /* assumed bandwidth between hosts, in bytes per ms */

/* Converts executor time to wall time by spreading it over all executors. */
static uint64_t shared(const trm_findings *self, uint64_t ms)
{
    return ms / (self->executors ? self->executors : 1);
}

/* Whether `ms` of file I/O is a large share of the stage's time. CPU waits are left out, so that an
 * overloaded host does not hide it. */
static bool is_much(const trm_stage_sum *stage, uint64_t ms)
{
    return ms * FILES_SHARE + stage->queued_ms + stage->wasted_ms >= stage->busy_ms && ms;
}

static const char *scratch_of(const trm_history *history)
{
    return history->scratch ? history->scratch : "$TMPDIR";
}

/* NULL until the job has ended. */
static const json_t *counters_of(const trm_history *history)
{
    return json_object_get(history->end, "counters");
}

static const char *kind_name(const trm_stage_sum *stage)
{
    return trm_stage_kind_name(stage->kind);
}

/* ---- Why one task took long ------------------------------------------------------------------------- */

static const trm_stage_sum *find_stage(const trm_findings *self, const trm_past *task)
{
    for (uint32_t i = 0; i < self->stages; i++)
        if (trm_stage_sum_has(&self->stage[i], task))
            return &self->stage[i];
    return NULL;
}

static bool has_more(const trm_stage_sum *stage, const trm_past *task)
{
    return task->bytes_in > SKEW_TIMES * stage->median_bytes_in && task->bytes_in > 0;
}

void trm_findings_why_slow(const trm_findings *self, const trm_history *history, const trm_past *task,
                           char out[TRM_FINDING_BYTES])
{
    const trm_stage_sum *stage = find_stage(self, task);
    uint64_t ms = trm_past_ms(task);
    uint64_t io_ms = (uint64_t)task->read_ms + task->write_ms + task->sync_ms;
    (void)history;
    out[0] = 0;
    if (!stage || task->end != TRM_ATTEMPT_DONE)
        return;
    if (task->key_records)
        snprintf(out, TRM_FINDING_BYTES, "key %s has %" PRIu64 " of its %" PRIu64 " values",
                 task->key ? task->key : "?", task->key_records, task->records_in);
    else if (has_more(stage, task))
        snprintf(out, TRM_FINDING_BYTES, "it read %s, others %s", trm_text_bytes(task->bytes_in).is,
                 trm_text_bytes(stage->median_bytes_in).is);
    else if (ms && task->read_ms > ms / 2)
        snprintf(out, TRM_FINDING_BYTES, "it waited %s for its input", trm_text_ms(task->read_ms).is);
    else if (ms && task->sync_ms + task->write_ms > ms / 2)
        snprintf(out, TRM_FINDING_BYTES, "it waited %s for the disk to which it writes",
                 trm_text_ms((uint64_t)task->sync_ms + task->write_ms).is);
    else if (task->merge_passes)
        snprintf(out, TRM_FINDING_BYTES, "it merged in %" PRIu32 " extra passes because memory is short",
                 task->merge_passes);
    else if (ms >= SHORT_MS && task->queued_ms > ms / 2)
        snprintf(out, TRM_FINDING_BYTES, "it waited %s for a processor that something else used",
                 trm_text_ms(task->queued_ms).is);
    else if (ms >= SHORT_MS && task->cpu_ms + io_ms < ms / 2)
        snprintf(out, TRM_FINDING_BYTES, "it slept, or waited for a program or a service, for %s",
                 trm_text_ms(ms - task->cpu_ms - task->queued_ms - io_ms).is);
    else if (ms >= SHORT_MS && (double)ms > SLOW_TIMES * (double)stage->median_ms)
        snprintf(out, TRM_FINDING_BYTES, "its records take the kernel longer");
}

/* ---- Executors that had nothing to do ----------------------------------------------------------------- */

static void help_skew(trm_finding *out, const trm_history *history, const trm_past *task, uint32_t executors)
{
    if (task->kind == TRM_STAGE_REDUCE && task->key_records)
        HELP(out, "Merge the values of a key before the shuffle: give the input a `.fold`, such as "
                  "`trm_sum`, or a `.combine`. If all values are needed, spread the key over several: append "
                  "a number to it in `map`, and join the results afterwards. More partitions do not help.");
    else if (task->kind == TRM_STAGE_REDUCE)
        HELP(out, "Cut the output into more parts, so that none has so much: `--partitions %" PRIu32 "`.",
             history->has_plan ? history->plan.partitions * 4 : 64);
    else if (task->kind == TRM_STAGE_MAP)
        trm_findings_help_cut(out, history, task, executors);
}

/* If the task's rank is already reported as slow, adds the tail's cost to that finding and returns true. */
static bool is_of_slow_rank(trm_findings *self, const trm_past *task, uint64_t tail_ms)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->at[i].rank != task->rank)
            continue;
        self->at[i].cost_ms += tail_ms;
        return true;
    }
    return false;
}

static void add_tail(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    char name[TRM_FINDING_BYTES], why[TRM_FINDING_BYTES];
    if (stage->tail == SIZE_MAX || !stage->tail_ms)
        return;
    const trm_past *task = &history->tasks[stage->tail];
    if (trm_past_ms(task) < 3 * stage->median_ms / 2 && !task->key_records)
        return;
    if (trm_past_ms(task) < SHORT_MS && trm_past_ms(task) < stage->tail_ms / 2) /* it only began late */
        return;
    trm_findings_name(history, task, name);
    trm_findings_why_slow(self, history, task, why);
    bool is_skew = task->key_records || has_more(stage, task);
    if (!is_skew && is_of_slow_rank(self, task, stage->tail_ms))
        return;
    trm_finding *made = trm_findings_add(self, is_skew ? "skew" : "tail", UINT32_MAX, stage->tail_ms);
    WHAT(made,
         "Most executors waited %s at the end of the %s stage for %.560s on %.60s, which took %s (the median "
         "is %s)%s%.200s.",
         trm_text_ms(stage->tail_ms).is, kind_name(stage), name, task->host,
         trm_text_ms(trm_past_ms(task)).is, trm_text_ms(stage->median_ms).is, why[0] ? ": " : "", why);
    trm_piece piece;
    bool is_fixed =
        trm_history_piece(history, task, &piece) && piece.file->fixed; /* its reads are not timed */
    if (is_skew || is_fixed || (trm_past_ms(task) > 0 && task->cpu_ms > trm_past_ms(task) / 2))
        help_skew(made, history, task, self->executors);
}

static void add_few_tasks(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    uint64_t stage_ms = stage->to_ms - stage->from_ms;
    if (!stage->tasks || stage->tasks * 4 > self->executors * 3ull || stage->longest == SIZE_MAX)
        return;
    uint64_t idle_ms = stage_ms * (self->executors - stage->tasks) / self->executors;
    if (!idle_ms || (stage->kind != TRM_STAGE_MAP && stage->kind != TRM_STAGE_REDUCE))
        return;
    trm_finding *made = trm_findings_add(self, stage->kind == TRM_STAGE_MAP ? "few-maps" : "few-partitions",
                                         UINT32_MAX, idle_ms);
    WHAT(made,
         "%" PRIu64 " of %" PRIu32 " executors had nothing to do for %s: there %s only %" PRIu64
         " %s task%s.",
         self->executors - stage->tasks, self->executors, trm_text_ms(stage_ms).is,
         stage->tasks == 1 ? "was" : "were", stage->tasks, kind_name(stage), stage->tasks == 1 ? "" : "s");
    if (stage->kind == TRM_STAGE_REDUCE)
        HELP(made, "Cut the output into as many parts as there are executors: `--partitions %" PRIu32 "`.",
             self->executors);
    else if (history->has_plan && trm_plan_is_without_input(&history->plan))
        HELP(made, "Give the job more tasks: `--tasks %" PRIu32 "`.", self->executors * 4);
    else
        trm_findings_help_cut(made, history, &history->tasks[stage->longest], self->executors);
}

/* A sample is meant to be a small part of the input, but every record of it is mapped twice. */
static void add_sampling(trm_findings *self, const trm_stage_sum *stage)
{
    if (stage->kind != TRM_STAGE_SAMPLE || stage->median_ms < SHORT_MS)
        return;
    trm_finding *made = trm_findings_add(self, "sampling", UINT32_MAX, stage->to_ms - stage->from_ms);
    WHAT(made, "The job is sorted, so it first mapped a sample of its input, for %s.",
         trm_text_ms(stage->to_ms - stage->from_ms).is);
    HELP(made, "If the result is small, `--partitions 1` sorts it without a sample.");
}

/* ---- Slow ranks and hosts -------------------------------------------------------------------------------
 */

typedef struct rank_speed {
    uint64_t tasks, ms, bytes_in, cpu_ms, queued_ms, io_ms;
    uint64_t overtaken; /* by speculative attempts on other ranks */
} rank_speed;

/* The rank's time for a task of median input size. */
static double ms_per_task(const rank_speed *self, const trm_stage_sum *stage)
{
    double tasks = stage->median_bytes_in ? (double)self->bytes_in / (double)stage->median_bytes_in : 0;
    return (double)self->ms / (tasks > 0 ? tasks : (double)self->tasks);
}

static int by_double(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static void help_slow(const trm_findings *self, trm_finding *made, const char *host)
{
    HELP(made, "Look at what else runs on %.200s (`top`, `iostat`)%s.", host,
         self->hosts > 1 ? ", or leave the host out: `--host` takes the list of those to use" : "");
}

/* A rank may be so slow that it finishes too few tasks to be measured. */
static void say_overtaken(trm_findings *self, const trm_history *history, const trm_stage_sum *stage,
                          uint32_t rank, const rank_speed *speed)
{
    const char *host = trm_history_host(history, rank);
    uint64_t had_ms = (stage->to_ms - stage->from_ms) * history->ranks[rank].executors,
             used_ms = speed->tasks * stage->median_ms;
    if (history->ranks[rank].lost || used_ms >= had_ms)
        return;
    trm_finding *made = trm_findings_add(self, "slow-rank", rank, shared(self, had_ms - used_ms));
    WHAT(made,
         "Rank %" PRIu32 " on host %.200s is slow: it finished %" PRIu64
         " of its %s tasks, and speculative attempts on other ranks overtook %" PRIu64 ".",
         rank, host, speed->tasks, kind_name(stage), speed->overtaken);
    help_slow(self, made, host);
}

static void say_slow(trm_findings *self, const trm_history *history, const trm_stage_sum *stage,
                     uint32_t rank, const rank_speed *speed, double usual_ms)
{
    double took_ms = ms_per_task(speed, stage);
    uint64_t cost_ms = shared(self, (uint64_t)((double)speed->ms * (1 - usual_ms / took_ms)));
    if (!cost_ms)
        return;
    const char *host = trm_history_host(history, rank);
    trm_finding *made = trm_findings_add(self, "slow-rank", rank, cost_ms);
    const char *reason = speed->io_ms > speed->ms / 2 ? "they mostly waited for a disk or a file server"
                         : speed->queued_ms > speed->ms / 4
                             ? "they waited for a processor, so something else runs there"
                         : speed->cpu_ms + speed->io_ms < speed->ms * 3 / 4
                             ? "they had a processor for only a part of the time"
                             : "its processor is slower, or its records cost more";
    WHAT(made, "Rank %" PRIu32 " on host %.200s is slow: its %s tasks took %s, elsewhere %s; %s.", rank, host,
         kind_name(stage), trm_text_ms((uint64_t)took_ms).is, trm_text_ms((uint64_t)usual_ms).is, reason);
    help_slow(self, made, host);
}

static void add_slow_ranks(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    uint32_t count = history->ranks_count, known = 0;
    rank_speed *speed = calloc(count ? count : 1, sizeof *speed);
    double *usual = malloc((count + 1) * sizeof *usual);
    for (size_t i = 0; speed && i < history->count; i++) {
        const trm_past *at = &history->tasks[i];
        if (!trm_stage_sum_has(stage, at) || at->end != TRM_ATTEMPT_DONE || at->rank >= count ||
            at->launch != history->launches)
            continue;
        if (at->speculative && at->first_rank < count && at->first_rank != at->rank)
            speed[at->first_rank].overtaken++;
        rank_speed *of = &speed[at->rank];
        of->tasks++;
        of->ms += trm_past_ms(at);
        of->bytes_in += at->bytes_in;
        of->cpu_ms += at->cpu_ms;
        of->queued_ms += at->queued_ms;
        of->io_ms += (uint64_t)at->read_ms + at->write_ms + at->sync_ms;
    }
    for (uint32_t i = 0; speed && usual && i < count; i++)
        if (speed[i].tasks)
            usual[known++] = ms_per_task(&speed[i], stage);
    if (known > 1)
        qsort(usual, known, sizeof *usual, by_double);
    for (uint32_t i = 0; known && i < count; i++)
        if (speed[i].tasks >= RANK_TASKS_MIN &&
            ms_per_task(&speed[i], stage) > SLOW_TIMES * usual[(known - 1) / 2])
            say_slow(self, history, stage, i, &speed[i], usual[(known - 1) / 2]);
        else if (speed[i].overtaken && speed[i].overtaken >= speed[i].tasks)
            say_overtaken(self, history, stage, i, &speed[i]);
    free(speed);
    free(usual);
}

/* ---- Where executors spent their time -------------------------------------------------------------------
 */

static void add_small_files(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    const trm_plan *plan = &history->plan;
    if (stage->kind != TRM_STAGE_MAP || !history->has_plan || plan->files_count < SMALL_FILES_MIN ||
        plan->bytes / plan->files_count >= SMALL_FILE_BYTES)
        return;
    uint64_t cost_ms = shared(self, stage->read_ms);
    if (!cost_ms)
        return;
    trm_finding *made = trm_findings_add(self, "small-files", UINT32_MAX, cost_ms);
    WHAT(made,
         "The input is %" PRIu32
         " files of %s on average. The map tasks spent %s of their %s opening and reading them.",
         plan->files_count, trm_text_bytes(plan->bytes / plan->files_count).is,
         trm_text_ms(stage->read_ms).is, trm_text_ms(stage->busy_ms).is);
    HELP(made, "Join them into files of 100 MB and more, with `cat` for example, if the job takes lines.");
}

static void add_slow_input(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    uint64_t cost_ms = shared(self, stage->read_ms);
    for (uint32_t i = 0; i < self->count; i++)
        if (strcmp(self->at[i].name, "small-files") == 0 && stage->kind == TRM_STAGE_MAP)
            return;
    if (!is_much(stage, stage->read_ms) || !cost_ms)
        return;
    trm_finding *made = trm_findings_add(self, "slow-input", UINT32_MAX, cost_ms);
    WHAT(made, "The %s tasks waited %s of their %s for their input, which came at %s/s per executor.",
         kind_name(stage), trm_text_ms(stage->read_ms).is, trm_text_ms(stage->busy_ms).is,
         trm_text_bytes(stage->bytes_in * 1000 / stage->read_ms).is);
    if (stage->kind != TRM_STAGE_REDUCE)
        HELP(made, "The disk or file server of the input is the limit. More hosts do not help; a faster file "
                   "system or compressed inputs (`bgzip`, `zstd`) do.");
    else
        HELP(made,
             "The disk of the scratch directory, '%.600s', is the limit: name a faster one with `--scratch "
             "DIR`.",
             scratch_of(history));
}

static void add_slow_output(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    /* On one host `--compress auto` compresses only because the disk is slow, and so hides the wait. */
    uint64_t packing_ms =
        self->hosts == 1 && strcmp(history->compress, "auto") == 0 && stage->kind == TRM_STAGE_MAP
            ? stage->compress_ms
            : 0;
    uint64_t ms = stage->write_ms + stage->sync_ms, cost_ms = shared(self, ms + packing_ms);
    bool is_scratch =
        !stage->sync_ms && (stage->kind == TRM_STAGE_MAP ? stage->spills > 0 : history->jobs_count > 1);
    char packing[100] = "";
    if (!is_much(stage, ms + packing_ms) || ms * FILES_SHARE < packing_ms || !cost_ms)
        return;
    if (packing_ms)
        snprintf(packing, sizeof packing, ", and spent %s on compression to write less",
                 trm_text_ms(packing_ms).is);
    trm_finding *made =
        trm_findings_add(self, is_scratch ? "slow-scratch" : "slow-output", UINT32_MAX, cost_ms);
    WHAT(made,
         "The disk of the %s directory, '%.600s', is slow: the %s tasks waited %s of their %s for it%s.",
         is_scratch ? "scratch" : "output", is_scratch ? scratch_of(history) : history->look.output_dir,
         kind_name(stage), trm_text_ms(ms).is, trm_text_ms(stage->busy_ms).is, packing);
    if (is_scratch)
        HELP(made, "Name a directory on a faster disk with `--scratch DIR`.");
    else if (stage->kind == TRM_STAGE_REDUCE && stage->tasks > self->executors)
        HELP(made,
             "Each task syncs its part. Write fewer, larger parts (`--partitions %" PRIu32
             "`), or put the output on a faster file system.",
             self->executors);
    else
        HELP(made, "Put the output on a faster file system%s.",
             stage->merge_passes ? ", and `--scratch DIR` too: these tasks also merged there" : "");
}

static void add_little_memory(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    bool is_map = stage->kind == TRM_STAGE_MAP;
    uint64_t cost_ms = shared(self, stage->write_ms + stage->sort_ms + (is_map ? 0 : stage->read_ms));
    if ((is_map ? stage->spills <= 3 * stage->tasks : !stage->merge_passes) || !cost_ms || !stage->tasks)
        return;
    trm_finding *made = trm_findings_add(self, "little-memory", UINT32_MAX, cost_ms);
    if (is_map)
        WHAT(made,
             "The executors have too little memory: a map task spilled its output in %" PRIu64
             " sorted pieces, which must be merged again.",
             stage->spills / stage->tasks);
    else
        WHAT(made,
             "The executors have too little memory: reduces merged their input in %" PRIu64
             " extra passes over the disk.",
             stage->merge_passes);
    HELP(made, "Raise `--memory SIZE`, or run fewer executors on a rank with `--executors N`%s.",
         is_map ? ", or cut the input into smaller tasks with `--split-size`" : "");
}

static void add_busy_hosts(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    uint64_t cost_ms = shared(self, stage->queued_ms);
    if (stage->queued_ms < stage->busy_ms / 3 || !cost_ms)
        return;
    trm_finding *made = trm_findings_add(self, "no-processor", UINT32_MAX, cost_ms);
    WHAT(made, "The %s tasks waited %s of their %s for a processor that something else used.",
         kind_name(stage), trm_text_ms(stage->queued_ms).is, trm_text_ms(stage->busy_ms).is);
    HELP(made, "Look at what else runs on the hosts (`top`). If it is this job itself, use fewer ranks "
               "(`-n`) or executors (`--executors`).");
}

static void add_waiting(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    uint64_t cost_ms = shared(self, stage->wait_ms);
    if (stage->wait_ms < stage->busy_ms / 3 || !cost_ms)
        return;
    trm_finding *made = trm_findings_add(self, "waiting", UINT32_MAX, cost_ms);
    WHAT(made,
         "The %s tasks waited %s of their %s, neither for a file nor for a processor: the kernel sleeps, or "
         "waits for a program or a service.",
         kind_name(stage), trm_text_ms(stage->wait_ms).is, trm_text_ms(stage->busy_ms).is);
    HELP(made, "If more tasks can wait at the same time, use more executors than cores: `--executors N`.");
}

static void add_short_tasks(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    uint64_t stage_ms = stage->to_ms > stage->from_ms ? stage->to_ms - stage->from_ms : 0;
    uint64_t busy_ms = shared(self, stage->busy_ms), cost_ms = stage_ms > busy_ms ? stage_ms - busy_ms : 0;
    if (stage->has_later) /* its time includes the stages between its rounds */
        return;
    if (stage->kind != TRM_STAGE_MAP || stage->median_ms > SHORT_TASK_MS || !cost_ms ||
        stage->tasks < (uint64_t)SHORT_TASKS_PER_EXECUTOR * self->executors || cost_ms < stage_ms / 3)
        return;
    trm_finding *made = trm_findings_add(self, "short-tasks", UINT32_MAX, cost_ms);
    WHAT(made, "The %" PRIu64 " map tasks took %" PRIu64 " ms each, less than it takes to schedule them.",
         stage->tasks, stage->median_ms);
    HELP(made, "Let a task do more: `--split-size 64M`, or fewer `--tasks`.");
}

/* ---- Between the stages
 * ------------------------------------------------------------------------------------ */

/* The history does not say whether a job has a fold, but the counters of a single job show its effect. */
static const char *help_emit_less(const trm_history *history)
{
    const json_t *counters = counters_of(history);
    uint64_t emitted = trm_json_get_u64(counters, "map_records_out", 0);
    uint64_t written = trm_json_get_u64(counters, "combine_records_out", emitted);
    if (history->jobs_count <= 1 && written < emitted)
        return "Emit fewer keys or smaller values.";
    return "Emit less. If the job has no `.fold` or `.combine` yet, one merges the values of a key before "
           "the shuffle.";
}

/* Reports the time for which blocks queued in the network during the last launch. Returns whether it did. */
static bool add_network(trm_findings *self, const trm_history *history)
{
    uint64_t full_ms = trm_json_get_u64(history->status, "network_full_ms", 0);
    if (full_ms < NETWORK_FULL_MS_MIN)
        return false;
    trm_finding *made = trm_findings_add(self, "network", UINT32_MAX, full_ms);
    WHAT(made, "The network was the limit for %s: %s of pairs crossed between hosts.",
         trm_text_ms(full_ms).is, trm_text_bytes(trm_json_get_u64(history->status, "network_bytes", 0)).is);
    HELP(made, "%s%s Check that MPI uses the fast network (docs/cluster/launching.md).",
         strcmp(history->compress, "none") == 0 ? "Leave `--compress none` out. " : "",
         help_emit_less(history));
    return true;
}

/* Reports idle time between the last map and the first reduce. */
static void add_shuffle(trm_findings *self, const trm_history *history, const trm_stage_sum *stage)
{
    if (!stage->shuffle_ms || !stage->remote_bytes)
        return;
    trm_finding *made = trm_findings_add(self, "shuffle", UINT32_MAX, stage->shuffle_ms);
    WHAT(made, "All executors waited %s before the first reduce task, for pairs from other hosts (%s).",
         trm_text_ms(stage->shuffle_ms).is, trm_text_bytes(stage->remote_bytes).is);
    const char *check = "Check that MPI uses the fast network (docs/cluster/launching.md), and that "
                        "`--scratch` is on a fast disk.";
    if (stage->remote_bytes < SMALL_SHUFFLE_BYTES)
        HELP(made, "%s", check);
    else
        HELP(made, "%s %s", help_emit_less(history), check);
}

static void add_driver(trm_findings *self, const trm_stage_sum *stage)
{
    if (stage->median_ms < DRIVER_SLOW_MS || stage->queued_ms > stage->busy_ms / 2)
        return;
    trm_finding *made = trm_findings_add(self, "driver", UINT32_MAX, stage->busy_ms);
    WHAT(made, "The driver ran for %s between jobs, on one executor.", trm_text_ms(stage->busy_ms).is);
    HELP(made, "Move its work into a job: a driver should only decide what runs next.");
}

#define FAILOVERS_TEXT "The job had %" PRIu64 " change%s of leader."

static void add_failovers(trm_findings *self, const trm_history *history)
{
    if (!history->failovers)
        return;
    trm_finding *made = trm_findings_add(self, "failovers", UINT32_MAX, 0);
    made->always = true;
    WHAT(made, FAILOVERS_TEXT, history->failovers, history->failovers == 1 ? "" : "s");
    HELP(made, "If the leader's host only paused, raise `--election-timeout`.");
}

static void add_lost_launches(trm_findings *self, const trm_history *history)
{
    if (!history->launches_lost)
        return;
    trm_finding *made = trm_findings_add(self, "lost-launches", UINT32_MAX, 0);
    made->always = true;
    WHAT(made, "%" PRIu32 " earlier launch%s lost, as happens when mpirun or most ranks are killed.",
         history->launches_lost, history->launches_lost == 1 ? " was" : "es were");
    HELP(made, "The messages of `trireme run`, or the batch system's log, may name the cause.");
}

void trm_findings_losses(trm_findings *self, const trm_history *history)
{
    add_lost_launches(self, history);
    if (!history->outputs_lost && !history->ranks_lost) {
        add_failovers(self, history);
        return;
    }
    uint64_t lost_ms = 0;
    for (uint32_t i = 0; i < self->stages; i++)
        lost_ms +=
            self->stage[i].kind == TRM_STAGE_MAP ? self->stage[i].median_ms * history->outputs_lost : 0;
    trm_finding *made = trm_findings_add(self, "lost-ranks", UINT32_MAX, shared(self, lost_ms));
    made->always = true;
    const char *last = history->last_loss ? history->last_loss : "A rank was lost";
    int len = history->ranks_lost > 1
                  ? WHAT(made, "The job lost %" PRIu64 " ranks. %.600s.", history->ranks_lost, last)
                  : WHAT(made, "%.600s.", history->ranks_lost ? last : "Files in scratch were lost");
    if (history->failovers)
        len += snprintf(made->what + len, sizeof made->what - (size_t)len, " " FAILOVERS_TEXT,
                        history->failovers, history->failovers == 1 ? "" : "s");
    if (!history->outputs_lost)
        return;
    snprintf(made->what + len, sizeof made->what - (size_t)len, " %" PRIu64 " map output%s made again.",
             history->outputs_lost, history->outputs_lost == 1 ? " had to be" : "s had to be");
    if (history->replicas < 2)
        HELP(made, "With `--replicas 2` a second host keeps a replica of each map output.");
}

/* Reports the time spent on compression minus the time it saved in disk writes, at the measured rate, and in
 * transfers to other hosts. */
static void add_compression(trm_findings *self, const trm_history *history)
{
    const json_t *counters = counters_of(history);
    uint64_t raw = trm_json_get_u64(counters, "run_bytes_raw", 0),
             stored = trm_json_get_u64(counters, "run_bytes_stored", 0),
             remote = trm_json_get_u64(counters, "shuffle_remote_bytes", 0);
    uint64_t spent_ms = 0, write_ms = 0;
    for (uint32_t i = 0; i < self->stages; i++) {
        spent_ms += self->stage[i].compress_ms;
        write_ms += self->stage[i].kind == TRM_STAGE_MAP ? self->stage[i].write_ms : 0;
    }
    if (strcmp(history->compress, "zlib") != 0 || !stored || raw < stored)
        return;
    double times = (double)(raw - stored) / (double)stored;
    uint64_t saved_ms = (uint64_t)(times * ((double)write_ms + (double)remote / LINK_BYTES_MS));
    if (saved_ms >= spent_ms)
        return;
    trm_finding *made = trm_findings_add(self, "compression", UINT32_MAX, shared(self, spent_ms - saved_ms));
    WHAT(made,
         "Compression does not pay: it shrank %s of pairs to %s, which took executors %s and saved them "
         "about %s.",
         trm_text_bytes(raw).is, trm_text_bytes(stored).is, trm_text_ms(spent_ms).is,
         trm_text_ms(saved_ms).is);
    HELP(made, "Leave `--compress zlib` out: Trireme then measures whether compression saves time.");
}

/* Whether the stage has finished; otherwise the history has only some of its tasks. */
static bool is_complete(const trm_findings *self, const trm_stage_sum *stage)
{
    return strcmp(self->state, "done") == 0 || stage->to_ms <= self->stage[self->stages - 1].from_ms;
}

void trm_findings_slow(trm_findings *self, const trm_history *history)
{
    bool is_network = add_network(self, history);
    for (uint32_t i = 0; i < self->stages; i++) {
        const trm_stage_sum *stage = &self->stage[i];
        if (stage->kind == TRM_STAGE_DRIVER) { /* it runs alone, between the jobs that it calls */
            add_driver(self, stage);
            continue;
        }
        add_slow_ranks(self, history, stage);
        add_sampling(self, stage);
        if (is_complete(self, stage) && trm_stage_kind_has_job(stage->kind)) { /* the others may run alone */
            add_tail(self, history, stage);
            add_few_tasks(self, history, stage);
        }
        add_small_files(self, history, stage);
        add_slow_input(self, history, stage);
        add_slow_output(self, history, stage);
        add_little_memory(self, history, stage);
        add_busy_hosts(self, history, stage);
        add_waiting(self, history, stage);
        add_short_tasks(self, history, stage);
        if (!is_network)
            add_shuffle(self, history, stage);
    }
    if (!is_network) /* else every byte saved was worth it */
        add_compression(self, history);
}
