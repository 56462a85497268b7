/* See task_sizes.h. */
#include "jobs/plan/task_sizes.h"

#include "runtime/base/min_max.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define SEGMENT_BYTES (64ull << 10) /* of a map for one partition; smaller ones cost more per byte */
#define TASKS_AN_EXECUTOR_MIN 3u    /* even if segments are smaller */
#define SHUFFLED_MAPS_MAX 32768u    /* every rank hears of every map and fetches a slice of it */

#define FOLD_SPLIT_BYTES (32ull << 20) /* in a smaller split, the table costs more than balance gains */
#define WIDE_FOLD_SPLIT_BYTES (128ull << 20)
#define FOLD_SPLIT_BYTES_MAX (1ull << 30)
#define FOLD_TASKS_MIN 8u      /* in all, so that an interrupted job keeps some of its work */
#define FILTERED_FOLDS_MAX 32u /* per executor */

#define PARTITION_BYTES (1ull << 30) /* of input: the most that a failed reduce should repeat */
#define FOLD_PARTITIONS_MAX 512u     /* by growth: each reduce opens each run, however little is in it */
/* The leader renames one part after the other. At these numbers that takes as long as a reduce of a sort. */
#define PARTITIONS_CAP_MIN 4096u
#define PARTITIONS_CAP_AT_1_TB 1300.0 /* it grows with the square root of the input */

#define BYTES_PER_EXECUTOR_COST 5e5

#define SEGMENTS_MAX (1u << 24) /* maps times partitions, for small runs */

#define SPARE_SHARE 16u                        /* half of what an executor keeps free for a large record */
#define SPARE_BYTES_DEFAULT_MAX (128ull << 20) /* without --memory */

typedef struct problem {
    const trm_spec *spec;
    const trm_metadata *metadata;
    trm_capacity capacity;
    trm_input_size input;
} problem;

static uint64_t divide_up(uint64_t a, uint64_t b)
{
    return a / b + (a % b != 0);
}

/* Few, large tasks need equal sizes and a fast map. A command is slow enough to hide the cost of a table. */
static bool suits_large_folds(const problem *job)
{
    return job->metadata->folds && job->input.is_divisible && !job->spec->maps_by_command;
}

static uint64_t split_bytes_max(const problem *job)
{
    if (suits_large_folds(job))
        return FOLD_SPLIT_BYTES_MAX;
    if (job->metadata->folds || job->metadata->map_only)
        return TRM_SPLIT_BYTES_MAX;
    /* The split and the index of its pairs should fit in the collector. */
    return trm_smaller(job->capacity.memory_bytes / 2, TRM_SPLIT_BYTES_MAX);
}

uint64_t trm_spare_bytes(const trm_spec *spec, uint64_t memory_bytes)
{
    uint64_t bytes = 1ull << (63 - __builtin_clzll(memory_bytes / SPARE_SHARE | 1));
    return spec->memory_bytes ? bytes : trm_smaller(bytes, SPARE_BYTES_DEFAULT_MAX);
}

/* ---- Partitions ------------------------------------------------------------------------------------ */

/* A run holds the partitions of all data sets that its task writes. */
uint32_t trm_partitions_max(const trm_metadata *metadata)
{
    uint64_t data_sets = 1;
    for (uint32_t i = 0; i < metadata->jobs_count; i++)
        data_sets = trm_larger(data_sets, metadata->job[i].data_sets);
    return (uint32_t)(TRM_PARTITIONS_MAX / data_sets);
}

/* The shuffle lasts as long as its busiest rank, so the cap is a multiple of the ranks if it can be. */
static uint64_t partitions_cap(const problem *job)
{
    uint64_t balanced = (uint64_t)(PARTITIONS_CAP_AT_1_TB * sqrt((double)job->input.bytes / 1e12));
    uint64_t cap = trm_larger(balanced, PARTITIONS_CAP_MIN), ranks = job->capacity.ranks;
    if (ranks > cap)
        return cap;
    return (cap + ranks / 2) / ranks * ranks;
}

static uint64_t partitions_per_executor(const problem *job)
{
    uint64_t executors = job->capacity.executors;
    /* A script that fixes the executors may count on the number of parts, or on a single part's order. */
    if (job->spec->executors || executors == 1)
        return 1;
    /* A result in one file keeps the order of its rows as the input grows. */
    if (job->spec->result && !job->metadata->sorted)
        return 1;
    uint64_t most = split_bytes_max(job) / SEGMENT_BYTES;
    if (job->metadata->folds)
        most = FOLD_PARTITIONS_MAX;
    most = trm_smaller(most, partitions_cap(job));
    return trm_larger(
        1, trm_smaller(divide_up(job->input.bytes, executors * PARTITION_BYTES), most / executors));
}

static void choose_partitions(const problem *job, trm_task_sizes *out)
{
    const trm_metadata *metadata = job->metadata;
    uint64_t partitions = trm_smaller(job->capacity.executors, trm_partitions_max(metadata));
    /* An executor replays the pairs of a driver's loop only if it has a single partition. */
    bool follows_data = job->input.bytes && !metadata->has_driver;
    if (metadata->map_only) {
        partitions = 0;
    } else if (metadata->one_group) {
        partitions = 1;
    } else if (trm_partitions_asked(metadata, job->spec)) {
        partitions = trm_partitions_asked(metadata, job->spec);
    } else if (follows_data && partitions > partitions_cap(job)) {
        partitions = partitions_cap(job);
        out->are_partitions_capped = true;
    } else if (follows_data) {
        partitions *= partitions_per_executor(job);
    }
    assert(partitions <= trm_partitions_max(metadata));
    out->partitions = (uint32_t)partitions;
}

uint32_t trm_partitions_by_records(const trm_spec *spec, const trm_metadata *metadata, uint32_t partitions,
                                   uint32_t maps)
{
    bool is_asked = trm_partitions_asked(metadata, spec);
    if (!partitions || metadata->jobs_count > 1)
        return partitions;
    if (trm_job_has_one_reduce(metadata->job) || (metadata->job->collects && !is_asked))
        return 1;
    return is_asked ? partitions : (uint32_t)trm_smaller(partitions, trm_larger(SEGMENTS_MAX / maps, 1));
}

/* ---- Splits ---------------------------------------------------------------------------------------- */

static uint64_t split_for(const problem *job, uint64_t tasks_per_executor)
{
    assert(tasks_per_executor > 0);
    return job->input.bytes / (job->capacity.executors * tasks_per_executor) + 1;
}

/* Bounds the `wanted` size, and makes the tasks equal. Returns their number. */
static uint64_t set_split(const problem *job, uint64_t wanted, trm_task_sizes *out)
{
    out->split_bytes = trm_larger(trm_smaller(wanted, split_bytes_max(job)), TRM_SPLIT_BYTES_MIN);
    uint64_t tasks = divide_up(job->input.bytes, out->split_bytes);
    if (tasks)
        out->split_bytes = job->input.bytes / tasks + 1;
    return tasks;
}

static uint64_t folds_per_executor(const problem *job)
{
    if (!suits_large_folds(job))
        return TRM_PLAN_FOLDS_AN_EXECUTOR;
    uint64_t least = divide_up(FOLD_TASKS_MIN, job->capacity.executors);
    uint64_t each =
        trm_smaller(trm_larger(split_for(job, 1) / FOLD_SPLIT_BYTES, least), TRM_PLAN_FOLDS_AN_EXECUTOR);
    if (job->metadata->traits & TRM_TRAIT_WIDE_FOLD)
        each = trm_smaller(each, trm_larger(split_for(job, 1) / WIDE_FOLD_SPLIT_BYTES, 1));
    if (!job->spec->where)
        return each;
    /* The files that match often lie together, and a few large splits would have them all. */
    return trm_larger(each, trm_smaller(split_for(job, 1) / FOLD_SPLIT_BYTES, FILTERED_FOLDS_MAX));
}

/* With several tasks each, the last quarter of the input is cut in halves, so that executors finish together.
 * A driver's tasks stay equal, because each rank keeps the same range of them in every round. */
static void split_with_fold(const problem *job, trm_task_sizes *out)
{
    uint64_t each = folds_per_executor(job), wanted = split_for(job, each);
    uint64_t tasks = set_split(job, wanted, out);
    if (job->metadata->has_driver)
        return;
    if (each > 1 && wanted >= 2 * TRM_SPLIT_BYTES_MIN)
        out->whole_tasks = tasks - trm_smaller(tasks / 4, job->capacity.executors);
}

static void split_without_fold(const problem *job, trm_task_sizes *out)
{
    uint64_t for_segments =
        trm_smaller(out->partitions * SEGMENT_BYTES, split_for(job, TASKS_AN_EXECUTOR_MIN));
    uint64_t tasks =
        set_split(job, trm_larger(split_for(job, TRM_PLAN_TASKS_AN_EXECUTOR), for_segments), out);
    if (job->metadata->map_only || tasks <= SHUFFLED_MAPS_MAX)
        return;
    /* A last, partial round of tasks would take as long as a whole one. */
    uint64_t executors = job->capacity.executors, most = SHUFFLED_MAPS_MAX;
    if (executors < most)
        most -= most % executors;
    tasks = set_split(job, job->input.bytes / most + 1, out);
    out->are_maps_capped = tasks < executors && !job->spec->split_bytes && !job->spec->tasks;
}

/* Whether the job is known to take a few nanoseconds for each byte. */
static bool is_cheap(const trm_metadata *metadata)
{
    static const char *const names[] = {"distinct", "group", "join", "sort", "terasort", "top", "wordcount"};
    for (size_t i = 0; !metadata->has_user_code && i < sizeof names / sizeof *names; i++)
        if (strcmp(metadata->name, names[i]) == 0)
            return true;
    return false;
}

/* If a byte takes 2 ns, and each further executor costs the job 1 ms, this many are the fastest. */
static uint32_t useful_executors(const problem *job)
{
    const trm_metadata *metadata = job->metadata;
    bool is_one_shuffle = metadata->jobs_count == 1 && !metadata->has_driver && !metadata->map_only;
    bool is_sized_by_bytes =
        job->input.bytes && job->input.is_divisible && !trm_metadata_cuts_by_records(metadata);
    if (!is_cheap(metadata) || !is_one_shuffle || !is_sized_by_bytes)
        return job->capacity.executors;
    uint64_t useful = (uint64_t)sqrt((double)job->input.bytes / BYTES_PER_EXECUTOR_COST) + 1;
    return (uint32_t)trm_smaller(trm_larger(useful, TRM_FEW_EXECUTORS), job->capacity.executors);
}

trm_task_sizes trm_task_sizes_choose(const trm_spec *spec, const trm_metadata *metadata,
                                     const trm_capacity *capacity, trm_input_size input)
{
    assert(capacity->ranks > 0 && capacity->executors > 0);
    problem job = {.spec = spec, .metadata = metadata, .capacity = *capacity, .input = input};
    trm_task_sizes sizes = {.whole_tasks = UINT64_MAX};
    job.capacity.executors = useful_executors(&job);
    choose_partitions(&job, &sizes);
    if (job.capacity.executors < capacity->executors)
        set_split(&job, split_for(&job, 1), &sizes);
    else if (metadata->folds)
        split_with_fold(&job, &sizes);
    else
        split_without_fold(&job, &sizes);
    assert(sizes.split_bytes > 0);
    return sizes;
}
