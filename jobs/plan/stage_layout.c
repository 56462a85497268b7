/* Builds the stages of stage.h from a plan. */
#include "jobs/plan/plan.h"
#include "jobs/model/stages/loss.h"
#include "jobs/model/stages/stage.h"

#include <assert.h>
#include <string.h>

typedef struct layout {
    trm_stages *stages;
    const trm_plan *plan;
    const trm_metadata *metadata;
} layout;

static trm_stage *add(const layout *self, const trm_stages_job *of, trm_stage_kind kind, uint32_t tasks,
                      uint32_t partitions)
{
    uint32_t begin = trm_stages_tasks(self->stages);
    trm_stage *added = &self->stages->at[self->stages->count++];
    *added = (trm_stage){.kind = (uint8_t)kind,
                         .job = of->job,
                         .call = of->call,
                         .begin = begin,
                         .end = begin + tasks,
                         .partitions = partitions,
                         .sides = self->metadata->job[of->job].sides};
    memcpy(added->side, of->side, sizeof added->side);
    return added;
}

static void read_stage(trm_stage *self, uint32_t stage)
{
    self->edge[self->edges++] = (trm_edge){.stage = stage};
}

/* Puts the shares of the last stage before it. */
static void add_shares(const layout *self, const trm_loss *loss)
{
    trm_stages *stages = self->stages;
    const trm_stage undivided = stages->at[stages->count - 1];
    trm_stage whole = undivided;
    uint32_t tasks = whole.end - whole.begin;
    if (tasks != self->plan->partitions || whole.edges + loss->ranges > TRM_SOURCES_MAX)
        return;
    stages->count--;
    for (const trm_stage_span *lost = loss->range; lost < loss->range + loss->ranges; lost++) {
        read_stage(&whole, stages->count);
        trm_stage *added = &stages->at[stages->count++];
        *added = undivided;
        added->shares = (uint8_t)loss->shares;
        added->planned = lost->first;
        added->partitions = tasks;
        added->names = 0;
        added->begin = whole.begin;
        added->end = whole.begin += lost->width * loss->shares;
    }
    whole.end = whole.begin + tasks;
    stages->at[stages->count++] = whole;
}

static uint32_t skip_shares(const trm_stages *stages, uint32_t stage)
{
    while (stages->at[stage].shares)
        stage++;
    return stage;
}

/* Returns the stage that completes the scan, or `count` if there is none. */
static uint32_t find_scan(const trm_stages *stages)
{
    uint32_t stage = 0;
    while (stages->tasks_of[TRM_STAGE_SCAN] && stages->at[stage].kind != TRM_STAGE_SCAN)
        stage++;
    return stages->tasks_of[TRM_STAGE_SCAN] ? stage + 1 : stages->count;
}

/* Whether a map of this job's files may need the scan. */
static bool needs_scan(const trm_plan *plan, const trm_metadata_job *of)
{
    uint32_t end = of->files;
    for (uint32_t i = 0; i < of->sources_count; i++)
        end += !of->data[i];
    return end > of->files && trm_plan_first_task(plan, of->files) < plan->scan_end &&
           trm_plan_first_task(plan, end) > plan->scan_first;
}

/* One scan serves all jobs of a program, and all their runs. */
static void add_scan(const layout *self)
{
    trm_stages *stages = self->stages;
    uint32_t first = stages->count, begin = trm_stages_tasks(stages);
    uint32_t tasks = self->plan->scan_end - self->plan->scan_first;
    if (find_scan(stages) < first)
        return;
    uint32_t end = begin + (tasks < TRM_STAGE_SCANS_MAX ? tasks : TRM_STAGE_SCANS_MAX);
    stages->at[stages->count++] =
        (trm_stage){.kind = TRM_STAGE_SCAN, .begin = begin, .end = end, .partitions = 1};
    stages->at[stages->count] = (trm_stage){.kind = TRM_STAGE_SCAN, .begin = end, .end = end + 1};
    read_stage(&stages->at[stages->count++], first);
    trm_stages_count_tasks(stages, first);
}

static void await_scan(const layout *self, trm_stage *stage)
{
    if (needs_scan(self->plan, &self->metadata->job[stage->job]))
        read_stage(stage, find_scan(self->stages));
}

/* Adds a sorted job's sample and split stages, and returns whether it did. A single reduce needs none.
 * Sampling a task without input means running all of it, so this samples only one such task per partition (by
 * default, per executor). */
static bool add_split_points(const layout *self, const trm_stages_job *job)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    const trm_plan *plan = self->plan;
    uint32_t samples = TRM_STAGE_SAMPLES_MAX;
    if (!of->sorted || trm_job_has_one_reduce(of) || plan->partitions < 2)
        return false;
    uint32_t maps =
        plan->source[of->files + of->sources_count - 1].tasks_end - trm_plan_first_task(plan, of->files);
    if (plan->source[of->files].form.form == TRM_FORM_NONE && plan->partitions < samples)
        samples = plan->partitions;
    uint32_t sample = self->stages->count;
    await_scan(self, add(self, job, TRM_STAGE_SAMPLE, maps < samples ? maps : samples, 1));
    read_stage(add(self, job, TRM_STAGE_SPLIT, 1, 0), sample);
    return true;
}

static uint32_t reduces(const layout *self, uint32_t job)
{
    const trm_metadata_job *of = &self->metadata->job[job];
    return of->map_only ? 0 : trm_job_has_one_reduce(of) ? 1 : self->plan->partitions;
}

/* Returns the first map stage added. */
static uint32_t add_maps(const layout *self, const trm_stages_job *job)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    uint32_t files = of->files;
    bool has_split_points = add_split_points(self, job);
    uint32_t first = self->stages->count;
    for (uint32_t i = 0; i < of->sources_count; i++) {
        if (!of->maps[i])
            continue;
        uint32_t tasks = of->pairs[i] ? job->cases[i] : self->plan->partitions, planned = 0;
        if (!of->data[i]) {
            planned = trm_plan_first_task(self->plan, files);
            tasks = self->plan->source[files++].tasks_end - planned;
        }
        trm_stage *added = add(self, job, TRM_STAGE_MAP, tasks, reduces(self, job->job));
        added->source = (uint8_t)i;
        added->planned = planned;
        if (of->pairs[i]) /* the driver has read it, so this only finds its stage */
            read_stage(added, trm_stages_add_side(self->stages, self->plan, of->data[i] - 1u,
                                                  &job->data[of->data[i] - 1]));
        else if (of->data[i])
            added->edge[added->edges++] = job->data[of->data[i] - 1];
        else if (has_split_points)
            read_stage(added, first - 1);
        else
            await_scan(self, added);
        if (job->divided_maps >> i & 1 && !of->pairs[i])
            add_shares(self, job->loss);
    }
    return first;
}

#define GROUPED_MAPS_MIN 16u

/* Returns the stage that the reduce reads. The groups depend only on the number of maps, so sums repeat
 * wherever they run. Their size balances the two levels, and is a power of two, as the cores of a host often
 * are. */
static uint32_t add_groups(const layout *self, const trm_stages_job *job, uint32_t maps)
{
    maps = skip_shares(self->stages, maps);
    uint32_t tasks = self->stages->at[maps].end - self->stages->at[maps].begin, size = 1;
    if (tasks < GROUPED_MAPS_MIN)
        return maps;
    while (size * size < tasks)
        size *= 2;
    read_stage(add(self, job, TRM_STAGE_FOLD, (tasks + size - 1) / size, 1), maps);
    return self->stages->count - 1;
}

static void leave_data(const layout *self, trm_stages_job *job, uint32_t reduce)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    for (uint32_t i = 0; i < of->data_sets; i++)
        job->data[of->writes[i]] = (trm_edge){.stage = reduce, .partition = i * self->plan->partitions};
}

/* The new stage reads the job's map stages, from `maps` on, and the data sets that have no map. */
static void add_reduce(const layout *self, trm_stages_job *job, uint32_t maps)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    trm_stage *added =
        add(self, job, TRM_STAGE_REDUCE, reduces(self, job->job), of->data_sets * self->plan->partitions);
    for (uint32_t i = 0; i < of->sources_count; i++) {
        if (of->maps[i]) {
            maps = skip_shares(self->stages, maps);
            read_stage(added, maps++);
        } else {
            trm_edge *edge = &added->edge[added->edges++];
            *edge = job->data[of->data[i] - 1];
            edge->data = (uint8_t)(i + 1);
        }
    }
    for (uint32_t i = 0; i < of->data_sets; i++)
        added->names |= 1u << of->writes[i];
    if (job->divides_reduces)
        add_shares(self, job->loss);
    leave_data(self, job, self->stages->count - 1);
}

/* What a single reduce has written, a single task can copy. */
static uint32_t side_tasks(const trm_stage *writer, const trm_plan *plan)
{
    if (writer->end - writer->begin <= 1)
        return 1;
    return 1 + (plan->partitions < TRM_STAGE_SIDE_FILES_MAX ? plan->partitions : TRM_STAGE_SIDE_FILES_MAX);
}

uint32_t trm_stages_add_side(trm_stages *self, const trm_plan *plan, uint32_t data, const trm_edge *from)
{
    uint32_t begin = trm_stages_tasks(self), number = self->count;
    for (uint32_t i = from->stage; i < self->count; i++)
        if (self->at[i].kind == TRM_STAGE_SIDE && self->at[i].edge[0].stage == from->stage &&
            self->at[i].edge[0].partition == from->partition)
            return i;
    uint32_t tasks = side_tasks(&self->at[from->stage], plan);
    if (number == TRM_STAGES_MAX || begin > TRM_TASK_NUMBERS_MAX - tasks || !trm_stages_reserve(self, 1))
        return TRM_STAGES_MAX;
    self->at[self->count++] = (trm_stage){.kind = TRM_STAGE_SIDE,
                                          .source = (uint8_t)data,
                                          .edges = 1,
                                          .edge = {*from},
                                          .begin = begin,
                                          .end = begin + tasks,
                                          .planned = plan->partitions};
    trm_stages_count_tasks(self, number);
    return number;
}

static void add_sides(const layout *self, trm_stages_job *job)
{
    const trm_metadata_job *of = &self->metadata->job[job->job];
    for (uint32_t i = 0; i < of->sides; i++)
        job->side[i] = trm_stages_add_side(self->stages, self->plan, of->side[i], &job->data[of->side[i]]);
}

static uint32_t count_stages(const trm_metadata_job *of)
{
    uint32_t stages = (of->sorted ? 2 : 0) + !of->map_only + of->sides;
    for (uint32_t i = 0; i < of->sources_count; i++)
        stages += of->maps[i];
    return stages;
}

static uint64_t count_tasks(const layout *self, const trm_metadata_job *of)
{
    return (uint64_t)self->plan->tasks + TRM_STAGE_SAMPLES_MAX + of->sides +
           (uint64_t)self->plan->partitions * (of->sources_count + of->sides + 1u);
}

bool trm_stages_add(trm_stages *self, const trm_plan *plan, const trm_metadata *metadata,
                    trm_stages_job *jobs, uint32_t count)
{
    const layout made = {.stages = self, .plan = plan, .metadata = metadata};
    uint32_t maps[TRM_JOBS_MAX], stages = self->count;
    uint64_t tasks = trm_stages_tasks(self);
    bool scans = false;
    assert(count <= TRM_JOBS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        scans |= needs_scan(plan, &metadata->job[jobs[i].job]);
        stages += count_stages(&metadata->job[jobs[i].job]) + jobs[i].has_large_value;
        tasks += count_tasks(&made, &metadata->job[jobs[i].job]) * (1 + jobs[i].has_large_value);
        for (uint32_t source = 0; source < TRM_SOURCES_MAX; source++)
            tasks += jobs[i].cases[source];
        uint32_t divided = (uint32_t)__builtin_popcount(jobs[i].divided_maps) + jobs[i].divides_reduces;
        stages += divided * TRM_LOSS_RANGES_MAX;
        tasks += (uint64_t)divided * plan->partitions * TRM_SHARES_MAX;
    }
    stages += scans ? 2 : 0;
    tasks += scans ? TRM_STAGE_SCANS_MAX + 1 : 0;
    if (stages > TRM_STAGES_MAX || tasks > TRM_TASK_NUMBERS_MAX ||
        !trm_stages_reserve(self, stages - self->count))
        return false;
    if (scans)
        add_scan(&made);
    for (uint32_t i = 0; i < count; i++)
        add_sides(&made, &jobs[i]);
    uint32_t first = self->count;
    for (uint32_t i = 0; i < count; i++)
        if (!metadata->job[jobs[i].job].map_only)
            maps[i] = add_maps(&made, &jobs[i]);
    for (uint32_t i = 0; i < count; i++) {
        if (metadata->job[jobs[i].job].map_only)
            add_maps(&made, &jobs[i]);
        else
            add_reduce(&made, &jobs[i],
                       jobs[i].has_large_value ? add_groups(&made, &jobs[i], maps[i]) : maps[i]);
    }
    trm_stages_count_tasks(self, first);
    return true;
}

/* A call's last stage writes the job's output. Returns `count` if the call has no stages. */
uint32_t trm_stages_of_call(const trm_stages *self, uint32_t call)
{
    uint32_t stage = self->count;
    while (stage && self->at[stage - 1].call != call)
        stage--;
    return stage ? stage - 1 : self->count;
}

uint32_t trm_stages_find_data(const trm_stages *self, uint32_t first, const trm_plan *plan,
                              const trm_metadata *metadata, trm_stages_job *job)
{
    uint32_t end = first;
    while (end < self->count && self->at[end].call != job->call)
        end++;
    while (end < self->count && self->at[end].call == job->call)
        end++;
    leave_data(&(layout){.plan = plan, .metadata = metadata}, job, end - 1);
    return end;
}

bool trm_stages_add_driver(trm_stages *self, uint32_t after)
{
    if (self->count == TRM_STAGES_MAX || !trm_stages_reserve(self, 1))
        return false;
    uint32_t begin = trm_stages_tasks(self), count = self->count++;
    self->at[count] = (trm_stage){.kind = TRM_STAGE_DRIVER, .begin = begin, .end = begin + 1};
    if (after < count)
        read_stage(&self->at[count], after);
    trm_stages_count_tasks(self, count);
    return true;
}

bool trm_stages_add_printing(trm_stages *self)
{
    if (!trm_stages_add_driver(self, self->count))
        return false;
    self->at[self->count - 1].source = 1;
    return true;
}

bool trm_stages_of_plan(trm_stages *self, const trm_plan *plan, const trm_metadata *metadata)
{
    trm_stages_job next = {.job = 0}, last[TRM_JOBS_MAX];
    uint32_t count = 0;
    trm_stages_close(self);
    if (!trm_stages_reserve(self, TRM_STAGES_JOBS_MAX))
        return false;
    if (metadata->has_driver)
        return trm_stages_add_driver(self, 0);
    bool fits = true; /* metadata_add and plan_build check the limits, so only memory can run out */
    for (uint32_t job = 0; job < metadata->jobs_count; job++) {
        next.job = (uint8_t)job;
        if (metadata->job[job].data_sets)
            fits &= trm_stages_add(self, plan, metadata, &next, 1);
        else
            last[count++] = next;
    }
    return fits && trm_stages_add(self, plan, metadata, last, count);
}
