/* See path_tasks.h. */
#include "jobs/plan/path_tasks.h"

#include <assert.h>

#define TASK_FILES 256u /* on average at most, so that an interruption repeats little */

void trm_path_cutter_init(trm_path_cutter *self, const trm_plan *plan, uint32_t source, uint64_t tasks,
                          uint32_t executors)
{
    uint32_t first = trm_plan_first_file(plan, source), files = plan->source[source].files_end - first;
    uint64_t bytes = 0;
    *self = (trm_path_cutter){0};
    if (!files)
        return;
    for (uint32_t i = 0; i < files; i++)
        bytes += plan->files[first + i].bytes;
    if (!tasks)
        tasks = (uint64_t)executors * TRM_PLAN_TASKS_AN_EXECUTOR + files / TASK_FILES +
                bytes / TRM_SPLIT_BYTES_MAX;
    self->next = plan->files + first;
    self->end = self->next + files;
    self->tasks = tasks < files ? tasks : files;
    self->file_cost = (double)bytes / files + 1;
    self->weight = (double)bytes + self->file_cost * files;
}

static double weight_of_next(const trm_path_cutter *self)
{
    return (double)self->next->bytes + self->file_cost;
}

const trm_plan_file *trm_path_cutter_next(trm_path_cutter *self)
{
    if (self->tasks <= 1)
        return NULL;
    double share = self->weight / (double)self->tasks, taken = 0;
    self->tasks--;
    do {
        taken += weight_of_next(self);
        self->next++;
    } while ((uint64_t)(self->end - self->next) > self->tasks && taken + weight_of_next(self) / 2 <= share);
    self->weight -= taken;
    assert(self->next < self->end);
    return self->next;
}
