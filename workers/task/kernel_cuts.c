/* See kernel_cuts.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/kernel_cuts.h"

#include <stdio.h>

/* Beside a source without input, --tasks is meant for that. */
bool trm_kernel_is_cut_by_bytes(const trm_metadata *metadata, const trm_spec *spec)
{
    bool counts_tasks = false;
    for (uint32_t i = 0; i < metadata->sources_count; i++)
        counts_tasks |= metadata->source[i].form.form == TRM_FORM_NONE;
    return spec->split_bytes || (spec->tasks && !counts_tasks);
}

static const char *bytes_option(const trm_spec *spec)
{
    return spec->split_bytes ? "--split-size" : "--tasks";
}

static trm_record_cut cut_of(const trm_source *in, uint32_t records)
{
    trm_record_cut cut = {.records = records,
                          .reading = in->reading,
                          .is_table = in->fields,
                          .has_whole = trm_source_whole(in)};
    snprintf(cut.separator, sizeof cut.separator, "%s", in->separator ? in->separator : "");
    return cut.records ? cut : (trm_record_cut){0};
}

/* Arrays, and tables whose columns the header's function declares, are written where the kernel runs. */
static bool can_collect(const trm_job *job, const trm_spec *spec)
{
    const trm_output *out = &job->out[0];
    return !out->arrays && !(spec->written && out->header && out->format == TRM_RECORDS);
}

static void choose_collecting(trm_metadata *all, trm_metadata_job *about, const trm_job *job,
                              const trm_spec *spec)
{
    if (!about->by_records || !about->map_only || !can_collect(job, spec))
        return;
    about->collects = true;
    about->map_only = all->map_only = all->one_group = false;
}

static trm_status choose_for_job(trm_metadata *all, trm_metadata_job *about, const trm_job *job,
                                 const trm_spec *spec, trm_err *err)
{
    for (uint32_t i = 0, number = about->files; i < about->sources_count; i++) {
        if (about->data[i] && !about->maps[i] && trm_source_task_records(&job->in[i]))
            return trm_err_set(err, TRM_EJOB, "job '%s': source %u has .task_records, which needs .map",
                               job->name, i);
        if (about->data[i]) {
            about->pairs[i] = (uint16_t)trm_source_task_records(&job->in[i]);
            about->by_records |= about->pairs[i] > 0;
            all->drives_itself |= about->pairs[i] && !all->has_driver;
            continue;
        }
        if (job->new_process && trm_source_task_records(&job->in[i]) && trm_kernel_is_cut_by_bytes(all, spec))
            return trm_err_set(
                err, TRM_EUSAGE,
                "job '%s' asks for a new process for its records, which %s would put into one: leave "
                "that out, or give --task-records",
                job->name, bytes_option(spec));
        if (trm_kernel_is_cut_by_bytes(all, spec))
            continue;
        uint32_t records = spec->task_records ? spec->task_records : trm_source_task_records(&job->in[i]);
        all->source[number].cut = cut_of(&job->in[i], records);
        about->by_records |= all->source[number++].cut.records > 0;
    }
    choose_collecting(all, about, job, spec);
    return TRM_OK;
}

trm_status trm_kernel_choose_cuts(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    trm_metadata *all = &self->metadata;
    trm_status status = TRM_OK;
    if (spec->task_records && trm_kernel_is_cut_by_bytes(all, spec))
        return trm_err_set(err, TRM_EUSAGE,
                           "--task-records and %s both say how to cut the input: leave out one",
                           bytes_option(spec));
    for (uint32_t i = 0; i < all->jobs_count && status == TRM_OK; i++)
        status = choose_for_job(all, &all->job[i], self->jobs[i].job, spec, err);
    all->has_driver |= all->drives_itself;
    return status;
}

void trm_kernel_cut_paths(trm_kernel *self, uint32_t number, const trm_spec *spec)
{
    trm_metadata *all = &self->metadata;
    trm_metadata_job *about = &all->job[number];
    const trm_job *job = self->jobs[number].job;
    for (uint32_t i = 0; i < about->sources_count; i++) {
        uint32_t source = trm_job_file_source(about, i);
        if (about->data[i] || all->source[source].form.form != TRM_FORM_PATH ||
            all->source[source].cut.records)
            continue;
        all->source[source].cut = cut_of(&job->in[i], 1);
        about->by_records = true;
    }
    choose_collecting(all, about, job, spec);
}
