/* See record_tasks.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/record_tasks.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static uint32_t tasks_of(const trm_record_cutter *self)
{
    return (uint32_t)(self->begin.len / sizeof(uint64_t));
}

static void add_start(trm_record_cutter *self, trm_task_start start)
{
    trm_put_bytes(&self->begin, &start.begin, sizeof start.begin);
    trm_put_bytes(&self->unpacked, &start.unpacked, sizeof start.unpacked);
}

/* A record belongs to the task that has the byte after the first one of the delimiter before it. */
static trm_task_start start_of(const trm_record_form *form, const trm_plan_file *file, uint64_t offset)
{
    if (file->whole)
        return (trm_task_start){.begin = file->begin, .unpacked = offset};
    if (offset && form->form == TRM_FORM_END && form->begin[0])
        offset -= strlen(form->begin) - 1;
    return (trm_task_start){.begin = file->begin + offset};
}

trm_status trm_record_cutter_take(trm_record_cutter *self, const trm_plan_file *file, uint64_t offset,
                                  trm_err *err)
{
    const trm_plan_source *source = &self->plan->source[self->source];
    uint64_t before = self->records++;
    if (!before || before % source->task_records)
        return TRM_OK;
    if (tasks_of(self) >= TRM_PLAN_SPLITS_MAX)
        return trm_err_set(err, TRM_EUSAGE,
                           "--task-records %u makes more than %u tasks of this input: raise it",
                           source->task_records, TRM_PLAN_SPLITS_MAX);
    add_start(self, start_of(&source->form, file, offset));
    return TRM_OK;
}

static trm_status cut_source(trm_record_cutter *self, trm_plan *plan, const trm_capacity *capacity,
                             trm_err *err)
{
    const trm_plan_source *source = &plan->source[self->source];
    bool is_per_file = trm_form_is_per_file(source->form.form);
    trm_status status = TRM_OK;
    self->records = 0;
    for (uint32_t i = trm_plan_first_file(plan, self->source); i < source->files_end && status == TRM_OK;
         i++) {
        if (plan->files[i].typed)
            return trm_err_set(
                err, TRM_EUSAGE,
                "input '%s' has a format such as Parquet or NetCDF, which cannot be cut by records: convert "
                "it to CSV, or give --tasks to cut it by row groups or chunks",
                plan->files[i].path);
        plan->files[i].blocks = false; /* a block has many records */
        if (is_per_file)
            status = trm_record_cutter_take(self, &plan->files[i], 0, err);
    }
    return is_per_file || !capacity->read_records ? status : capacity->read_records(self, err);
}

trm_status trm_plan_cut_by_records(trm_plan *plan, const trm_spec *spec, const trm_metadata *metadata,
                                   const trm_capacity *capacity, trm_err *err)
{
    trm_record_cutter self = {
        .spec = spec, .metadata = metadata, .plan = plan, .memory_bytes = capacity->memory_bytes};
    trm_status status = TRM_OK;
    for (uint32_t task = 0; self.source < plan->sources_count + plan->sides_count && status == TRM_OK;
         self.source++) {
        trm_plan_source *source = &plan->source[self.source];
        assert(!source->task_records || source->tasks_end == task + 1);
        while (task < source->tasks_end)
            add_start(&self, trm_plan_start(plan, task++));
        if (source->task_records)
            status = cut_source(&self, plan, capacity, err);
        source->tasks_end = tasks_of(&self);
    }
    add_start(&self, trm_plan_start(plan, plan->tasks));
    free(plan->begin);
    free(plan->unpacked);
    plan->tasks = tasks_of(&self) - 1;
    plan->begin = (uint64_t *)(void *)self.begin.data;
    plan->unpacked = (uint64_t *)(void *)self.unpacked.data;
    if (!trm_writer_ok(&self.begin) || !trm_writer_ok(&self.unpacked))
        return trm_err_set(err, TRM_ENOMEM, "no memory for a plan of %u tasks", plan->tasks);
    if (status == TRM_OK)
        trm_plan_find_scans(plan);
    return status;
}
