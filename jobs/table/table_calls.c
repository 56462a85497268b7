/* Driver calls in the job table. A call and its stages enter with the commit of the driver attempt that
 * made it; its result enters with the commit of its last task. */
#include "jobs/table/table_self.h"

#include <stdlib.h>
#include <string.h>

/* A stage that reads files must lie within the plan's tasks. Others have one task per partition, or a single
 * task. */
static bool fits_plan(const trm_stages *stages, uint32_t stage, const trm_identity *plan)
{
    const trm_stage *at = &stages->at[stage];
    uint64_t tasks = trm_stage_gathers(at) ? at->planned : at->end - at->begin;
    if (at->kind == TRM_STAGE_FOLD)
        return tasks <= stages->at[at->edge->stage].end - stages->at[at->edge->stage].begin;
    if (trm_stages_has_pair_cases(stages, stage))
        return tasks <= TRM_TASKS_MAX;
    if (at->shares)
        return at->partitions == plan->partitions;
    return trm_stages_reads_runs(stages, stage) ? tasks <= 1 || tasks <= plan->partitions
                                                : at->planned + tasks <= plan->tasks;
}

/* Checks that each new stage belongs to a new call, or is a side or scan stage or the driver's next attempt,
 * and that stages which write parts come last. */
static bool is_in_order(const trm_stages *stages, uint32_t first_stage, uint32_t first_call, uint32_t calls,
                        const trm_identity *plan)
{
    bool in_order = true, parts = false;
    for (uint32_t i = first_stage; i < stages->count; i++) {
        const trm_stage *at = &stages->at[i];
        bool drives = at->kind == TRM_STAGE_DRIVER;
        bool leaves_parts = trm_stage_leaves_parts(at),
             aside = at->kind == TRM_STAGE_SIDE || at->kind == TRM_STAGE_SCAN;
        const trm_stage *awaited = drives && at->edges ? &stages->at[at->edge[0].stage] : NULL;
        in_order &= drives ? i + 1 == stages->count
                           : at->call <= calls && (aside ? !at->call : at->call > first_call) &&
                                 fits_plan(stages, i, plan);
        in_order &= !awaited || awaited->kind == TRM_STAGE_SIDE || (awaited->call && awaited->call <= calls);
        in_order &= leaves_parts || !parts;
        parts |= leaves_parts;
    }
    return in_order;
}

#define ASKED_ITEMS_MAX (TRM_ASKED_BYTES_MAX / TRM_STAGE_BYTES_MIN) /* each call has a stage */

bool trm_table_reserve_asked(trm_table_job *job)
{
    return trm_stages_reserve(&job->stages, ASKED_ITEMS_MAX) &&
           trm_calls_reserve(&job->calls, ASKED_ITEMS_MAX);
}

/* Whether decoding stays within the room that trm_table_reserve_asked has made. */
static bool has_room(const trm_calls *calls, const trm_stages *stages, trm_reader in)
{
    return trm_reader_left(&in) <= TRM_ASKED_BYTES_MAX && trm_get_varint(&in) <= ASKED_ITEMS_MAX &&
           calls->count + ASKED_ITEMS_MAX <= calls->room && stages->count + ASKED_ITEMS_MAX <= stages->room;
}

trm_status trm_table_add_asked(trm_calls *calls, trm_stages *stages, const trm_identity *of,
                               const uint8_t *asked, uint32_t len)
{
    uint32_t first_stage = stages->count, first_call = calls->count, answers = calls->answers;
    trm_reader in;
    trm_reader_init(&in, asked, len);
    if (!has_room(calls, stages, in))
        return TRM_ECORRUPT;
    trm_asked_decode(calls, stages, &in);
    bool sound = trm_reader_done(&in) && is_in_order(stages, first_stage, first_call, calls->count, of);
    for (uint32_t i = first_call; i < calls->count; i++)
        sound &= !calls->at[i].is_done && calls->at[i].totals + calls->at[i].totals_count <= (int)of->totals;
    if (sound)
        return TRM_OK;
    trm_stages_truncate(stages, first_stage);
    trm_calls_truncate(calls, first_call, answers);
    return TRM_ECORRUPT;
}

/* Decodes into the spare room behind the table's lists, which leaves the table as it is. */
trm_status trm_table_check_asked(const trm_table_job *job, const uint8_t *asked, uint32_t len)
{
    trm_stages stages = job->stages;
    trm_calls calls = {.count = job->calls.count, .room = job->calls.room, .at = job->calls.at};
    trm_status status = trm_table_add_asked(&calls, &stages, &job->identity, asked, len);
    free(calls.total);
    free(calls.answered);
    return status;
}

trm_exact_total *trm_table_added(trm_table_job *job, uint32_t call)
{
    trm_exact_total **added = &job->added[call];
    if (!*added)
        *added = calloc(job->identity.totals + 1, sizeof **added);
    return *added;
}

/* If a job ran several times, the totals of its last run count. Runs may finish in any order. */
static bool is_last_run(const trm_calls *self, uint32_t call)
{
    for (uint32_t i = call + 1; i < self->count; i++)
        if (self->at[i].job == self->at[call].job && self->at[i].is_done)
            return false;
    return true;
}

/* A call's stages all come from one attempt of the driver, so they lie between two driver stages. */
static bool is_counted(const trm_table_job *job, uint32_t stage)
{
    const trm_stage *at = job->stages.at;
    uint32_t first = stage;
    while (first && at[first - 1].kind != TRM_STAGE_DRIVER)
        first--;
    for (uint32_t i = first; i < job->stages.count && at[i].kind != TRM_STAGE_DRIVER; i++)
        if (at[i].call == at[stage].call && job->stage[i].counted < job->stage[i].tasks)
            return false;
    return true;
}

trm_status trm_table_answer(trm_table_job *job, uint32_t stage)
{
    uint32_t call = job->stages.at[stage].call - 1u;
    const trm_call *of = &job->calls.at[call];
    double total[TRM_TOTALS_MAX];
    if (!is_counted(job, stage))
        return TRM_OK;
    const trm_exact_total *added = trm_table_added(job, call);
    if (!added)
        return TRM_ENOMEM;
    for (uint32_t i = 0; i < of->totals_count; i++)
        total[i] = trm_total_round(&added[of->totals + i]);
    if (is_last_run(&job->calls, call))
        memcpy(&job->totals[of->totals], &added[of->totals], of->totals_count * sizeof *added);
    free(job->added[call]);
    job->added[call] = NULL;
    return trm_calls_answer(&job->calls, call, total);
}
