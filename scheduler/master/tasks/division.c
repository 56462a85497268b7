/* See division.h. */
#include "scheduler/master/tasks/division.h"

#include "runtime/base/diag.h"
#include "runtime/base/min_max.h"

#define STAGES_MAX (TRM_STAGES_MAX / 8) /* shares must not bring a long loop to its limit */

/* By the latest stage of each kind of work. */
static uint32_t find_costly(const trm_stages *stages, const trm_tasks *tasks)
{
    uint32_t known = 0, costly = 0;
    for (uint32_t back = 1; back <= stages->count && back <= TRM_ROUND_STAGES_MAX; back++) {
        uint32_t number = stages->count - back;
        const trm_stage *at = &stages->at[number];
        const trm_soft_stage *took = trm_tasks_stage(tasks, number);
        bool calls_kernel = at->kind == TRM_STAGE_MAP || at->kind == TRM_STAGE_REDUCE;
        if (!calls_kernel || at->shares || !took->task_us || !trm_stages_reads_runs(stages, number))
            continue;
        uint32_t work = trm_stage_work_bit(at->job, at->kind);
        uint64_t bytes_us = (took->run_bytes + took->out_bytes) * TRM_DIVIDED_NS_PER_BYTE_MIN / 1000;
        if (took->task_us >= trm_larger(bytes_us, TRM_DIVIDED_TASK_US_MIN))
            costly |= work & ~known;
        known |= work;
    }
    return costly;
}

/* Returns the number of lost partitions; 0 also if they lie in too many ranges. */
static uint32_t find_lost(trm_loss *out, const trm_ranks *ranks, uint32_t partitions)
{
    uint32_t lost = 0;
    for (uint32_t i = 0, end = UINT32_MAX; i < partitions; i++) {
        const trm_rank *home = trm_ranks_acting(ranks, trm_ranks_home(ranks, i, partitions));
        if (trm_rank_works(home))
            continue;
        if (i != end && out->ranges == TRM_LOSS_RANGES_MAX)
            return 0;
        if (i != end)
            out->range[out->ranges++] = (trm_stage_span){i, 0};
        out->range[out->ranges - 1].width++;
        end = i + 1;
        lost++;
    }
    return lost;
}

static uint32_t waves_of(uint32_t tasks, uint32_t executors)
{
    return (tasks + executors - 1) / executors;
}

static bool find_loss(trm_loss *out, const trm_turn *turn, const trm_ranks *ranks, const trm_tasks *tasks)
{
    const trm_stages *stages = &turn->job->stages;
    uint32_t partitions = turn->job->identity.partitions, executors = trm_ranks_sums(ranks)->executors;
    if (!executors || partitions <= executors || stages->count > STAGES_MAX)
        return false;
    *out = (trm_loss){0};
    uint32_t lost = find_lost(out, ranks, partitions);
    if (!lost || waves_of(partitions - lost, executors) == waves_of(partitions, executors))
        return false;
    out->shares = (uint32_t)trm_smaller(executors / lost, TRM_SHARES_MAX);
    out->costly = find_costly(stages, tasks);
    return out->shares > 1 && out->costly;
}

/* Shares have their task's index, so they would all choose the same names for files. */
void trm_division_prepare(trm_division *self, const trm_turn *turn, const trm_ranks *ranks,
                          const trm_tasks *tasks, trm_order *order)
{
    const trm_stages *stages = &turn->job->stages;
    const trm_stage *at = &stages->at[trm_stages_find(stages, order->task)];
    if (at->shares) {
        if (!self->is_announced)
            trm_info("the other ranks divide the work of the lost partitions, in further tasks");
        self->is_announced = true;
        self->has_writers |= trm_tasks_at(tasks, order->task)->history.writes_files;
        order->is_second = !self->has_writers;
    }
    trm_loss loss;
    if (at->kind != TRM_STAGE_DRIVER || self->has_writers || !find_loss(&loss, turn, ranks, tasks))
        return;
    order->has_loss = true;
    order->loss = loss;
}
