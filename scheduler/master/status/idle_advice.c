/* See idle_advice.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/status/idle_advice.h"

#include "jobs/trireme_private.h"
#include "runtime/base/diag.h"

#define IDLE_MS 5000u

/* Returns NULL if no option would help. */
static const char *remedy_for(const trm_turn *turn, uint32_t number, uint32_t executors)
{
    const trm_submission *job = turn->config->submission;
    const trm_stage *stage = &turn->job->stages.at[number];
    bool is_cheap = job->metadata.traits & TRM_TRAITS_OF_TOOLS && !turn->config->spec->maps_by_command;
    if (is_cheap || stage->kind != TRM_STAGE_MAP || !trm_stages_reads_files(&turn->job->stages, number))
        return NULL;
    const trm_plan_source *source = &job->plan.source[trm_plan_source_of_task(&job->plan, stage->planned)];
    if (source->typed && !source->types_text)
        return "--tasks asks for more, but divides no row group or chunk; for costly rows, use CSV and "
               "--task-records 1";
    if (source->form.form == TRM_FORM_NONE)
        return stage->end - stage->begin < executors ? "--tasks asks for more" : NULL;
    return source->task_records == 1 ? NULL
                                     : "if each record is costly, --task-records 1 gives each its own task";
}

void trm_idle_advice_step(trm_idle_advice *self, const trm_dispatch *on)
{
    const trm_turn *turn = on->turn;
    uint32_t executors = trm_ranks_sums(on->ranks)->executors, running = 0;
    uint32_t first = trm_attempts_next_stage(on->attempts, 0);
    for (uint32_t i = first; i < turn->job->stages.count; i = trm_attempts_next_stage(on->attempts, i + 1))
        running += trm_tasks_stage(on->tasks, i)->running + trm_tasks_stage(on->tasks, i)->waiting;
    bool is_idle = running && running * 2ull < executors;
    const char *remedy = is_idle && !self->is_given ? remedy_for(turn, first, executors) : NULL;
    if (!remedy) {
        self->due_ns = 0;
    } else if (!self->due_ns) {
        self->due_ns = trm_turn_in(turn, IDLE_MS);
    } else if (turn->now_ns >= self->due_ns) {
        trm_info("only %u of %u executors %s a map task: %s", running, executors,
                 running == 1 ? "has" : "have", remedy);
        self->is_given = true;
    }
}
