#include "workers/task/kernel_jobs.h"

#include "jobs/plan/conditions.h"

#include "jobs/model/options/params.h"
#include "jobs/output/output_check.h"
#include "workers/task/kernel_cuts.h"
#include "workers/task/reuse/reuse_scope.h"
#include "workers/task/tables/batch_state.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Whether the source reads a data set, whose records are always pairs. */
static bool reads_data(const trm_source *in, const trm_job *const *jobs, uint32_t count)
{
    for (uint32_t i = 0; i < count && in->from; i++)
        if (trm_job_writes(jobs[i], in->from))
            return true;
    return false;
}

/* Applies --records. Returns the number of sources affected. */
static unsigned set_records(const trm_kernel *self, trm_job *job, const trm_spec *spec)
{
    unsigned set = 0;
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++) {
        trm_source *in = &job->in[i];
        if ((!in->map && !in->map_batch) || in->lines || in->bytes || in->begin || in->end ||
            in->input > TRM_BLOCK || reads_data(in, self->declared.all, self->declared.jobs))
            continue;
        in->input = spec->records.file ? TRM_FILE : spec->records.csv ? TRM_CSV : TRM_LINE;
        if (spec->records.path)
            in->input = TRM_PATH;
        if (spec->records.science)
            in->input = TRM_SDF + spec->records.science - TRM_SCIENCE_SDF;
        in->lines = spec->records.lines;
        in->bytes = spec->records.bytes;
        in->begin = spec->records.begin;
        in->end = spec->records.end;
        set++;
    }
    return set;
}

/* Applies --format. Returns the number of outputs affected. */
static unsigned set_format(trm_job *job, trm_format format)
{
    static const trm_output unused;
    unsigned set = 0;
    bool used = false;
    for (unsigned i = TRM_OUTPUTS_MAX; i-- > 0;) {
        /* Jobs are static, so their padding is zero.
         * NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c) */
        used |= i == 0 || memcmp(&job->out[i], &unused, sizeof unused) != 0;
        if (!used || job->out[i].to || job->out[i].format == TRM_RAW)
            continue;
        if (job->out[i].format != TRM_RECORDS) /* those are converted as they are written */
            job->out[i].format = format;
        set++;
    }
    return set;
}

/* On the command line a name may have '-' for '_'. */
static bool is_given(const char *name, const trm_spec *spec)
{
    for (unsigned i = 0; i < spec->params_count; i++) {
        const char *given = spec->params[i].name;
        size_t at = 0;
        while (name[at] && (given[at] == name[at] || (given[at] == '-' && name[at] == '_')))
            at++;
        if (!name[at] && !given[at])
            return true;
    }
    return false;
}

static trm_status check_required(const trm_declared *declared, const trm_spec *spec, trm_err *err)
{
    for (uint32_t i = 0; i < declared->params_count; i++) {
        const trm_declared_param *param = &declared->param[i];
        if (param->required && !is_given(param->name, spec))
            return trm_err_set(err, TRM_EUSAGE, "parameter '%s' must be given: -p %s=VALUE%s%s", param->name,
                               param->name, param->help ? "; " : "", param->help ? param->help : "");
    }
    return TRM_OK;
}

/* Applies the command line to the jobs. */
static trm_status configure(trm_kernel *self, const trm_job **jobs, const trm_spec *spec, trm_err *err)
{
    bool has_records = spec->records.lines || spec->records.bytes || spec->records.begin ||
                       spec->records.end || spec->records.file || spec->records.csv || spec->records.path ||
                       spec->records.science;
    unsigned set = 0, formats = 0;
    uint64_t hash;
    trm_status status = trm_params_set(&self->declared, spec->params, spec->params_count, &hash, err);
    if (status == TRM_OK)
        status = check_required(&self->declared, spec, err);
    if (status != TRM_OK)
        return status;
    for (uint32_t i = 0; i < self->declared.jobs; i++) {
        trm_job *job = &self->configured[i];
        if (!jobs[i]->configure && !has_records && !spec->format)
            continue;
        *job = *jobs[i];
        jobs[i] = job;
        set += has_records ? set_records(self, job, spec) : 0;
        const char *wrong = job->configure ? job->configure(job) : NULL;
        if (wrong)
            return trm_err_set(err, TRM_EUSAGE, "job '%s': %s", self->declared.all[i]->name, wrong);
        formats += spec->format ? set_format(job, spec->format) : 0;
    }
    if (has_records && !set)
        return trm_err_set(err, TRM_EUSAGE, "job '%s' defines its own record type: leave out --records",
                           trm_declared_name(&self->declared));
    if (spec->format && !formats)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' has no keys and values in its output: leave out --format",
                           trm_declared_name(&self->declared));
    return TRM_OK;
}

/* Gives each source that has map_batch a `map`, so that nothing else need tell them apart. */
static trm_status adapt_batches(trm_kernel *self, const trm_job **jobs, uint32_t number, trm_err *err)
{
    for (unsigned source = 0; source < TRM_SOURCES_MAX; source++) {
        if (trm_source_whole(&jobs[number]->in[source]) && !jobs[number]->in[source].map_batch)
            return trm_err_set(
                err, TRM_EJOB,
                "job '%s': source %u has .whole, which needs .map_batch, or a .task_records above %u",
                jobs[number]->name, source, TRM_TASK_RECORDS_MAX);
        if (!jobs[number]->in[source].map_batch)
            continue;
        trm_job *job = &self->configured[number];
        if (jobs[number] != job)
            *job = *jobs[number];
        jobs[number] = job;
        trm_source *in = &job->in[source];
        if (in->map || in->input == TRM_BLOCK || in->input == TRM_NONE)
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': source %u has map_batch, which reads rows: it cannot have "
                               ".map, TRM_BLOCK or TRM_NONE too",
                               job->name, source);
        if (job->by_content)
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': source %u has map_batch, whose batches tell their place: use .map, "
                               "or leave out .by_content",
                               job->name, source);
        if (trm_source_task_records(in))
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': source %u has .task_records, which needs .map: with map_batch, "
                               "give --task-records instead",
                               job->name, source);
        if (in->whole && !*in->whole)
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': .whole of source %u names no axis: give \"*\" or NULL", job->name,
                               source);
        in->map = trm_map_as_batch;
        if (!in->fields && !reads_data(in, jobs, self->declared.jobs))
            in->fields = "*";
    }
    return TRM_OK;
}

static trm_status check_results_used(const trm_kernel *self, trm_err *err)
{
    if (self->declared.driver) /* it may read a data set, or only the totals of its job */
        return TRM_OK;
    for (uint32_t i = 0; i < self->data.count; i++)
        if (!self->data.at[i].readers)
            return trm_err_set(err, TRM_EJOB, "no job reads the data set '%.80s': .from = …",
                               self->data.at[i].name);
    return self->metadata.outputs_count
               ? TRM_OK
               : trm_err_set(err, TRM_EJOB, "no job writes files: add one without .to");
}

/* Rejects --header if a whole file is one record, because it would skip the entire file. */
static trm_status check_header(const trm_metadata *metadata, trm_err *err)
{
    bool reads_files = false, reads_whole_files = false;
    for (uint32_t i = 0; i < metadata->sources_count; i++) {
        reads_files |= metadata->source[i].form.form != TRM_FORM_NONE;
        reads_whole_files |= trm_form_is_per_file(metadata->source[i].form.form);
    }
    if (!reads_files || reads_whole_files)
        return trm_err_set(err, TRM_EUSAGE, "job '%s' does not read records of a file: leave out --header",
                           metadata->name);
    return TRM_OK;
}

static bool is_rising(const char *first, const char *last)
{
    unsigned long long from = strtoull(first, NULL, 10);
    return from && from <= strtoull(last, NULL, 10);
}

/* Whether a list of fields has more than numbers, rising ranges of numbers and '*'. */
static bool has_names(const char *list)
{
    static const char digits[] = "0123456789";
    for (;; list++) {
        size_t len = strspn(list, digits);
        if (*list == '*')
            len = 1;
        else if (len && (list[len] == '-' || list[len] == ':') && is_rising(list, list + len + 1))
            len += 1 + strspn(list + len + 1, digits);
        list += len;
        if (*list != ',')
            return *list != 0;
    }
}

/* Names need --header or files with a format, which only the plan can tell. */
static void note_named_fields(trm_kernel *self)
{
    trm_metadata *metadata = &self->metadata;
    for (uint32_t i = 0, number = 0; i < metadata->jobs_count; i++)
        for (unsigned source = 0; source < metadata->job[i].sources_count; source++) {
            const char *list = self->jobs[i].job->in[source].fields;
            if (metadata->job[i].data[source])
                continue;
            if (list && has_names(list))
                snprintf(metadata->source[number].named_fields, TRM_NAMED_FIELDS_BYTES, "%s", list);
            number++;
        }
}

/* Rejects the options for reading if they would have no effect, or would shift records of several lines. */
static trm_status check_table_options(const trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    const trm_metadata *metadata = &self->metadata;
    bool fields = spec->where || spec->columns || spec->column_types, lines = true, bytes = false;
    for (uint32_t i = 0; i < metadata->jobs_count; i++)
        for (unsigned source = 0; source < TRM_SOURCES_MAX; source++)
            fields |= self->jobs[i].job->in[source].fields != NULL;
    for (uint32_t i = 0; i < metadata->sources_count; i++) {
        uint32_t form = metadata->source[i].form.form;
        lines &= form <= TRM_FORM_BLOCK || form == TRM_FORM_CSV;
        bytes |= form == TRM_FORM_BYTES;
        if (form == TRM_FORM_SCIENCE && spec->header && metadata->sources_count + metadata->sides_count == 1)
            return trm_err_set(err, TRM_EUSAGE, "%s has no header: leave out --header",
                               trm_science_format_name(metadata->source[i].form.size));
    }
    if (!bytes && spec->skip_bytes)
        return trm_err_set(
            err, TRM_EUSAGE,
            "job '%s' reads no records of a fixed size: add --records bytes:N, or leave out --skip-bytes",
            metadata->name);
    if (!fields && (spec->separator[0] || spec->decimal[0]))
        return trm_err_set(err, TRM_EUSAGE, "job '%s' reads no fields: leave out --%s", metadata->name,
                           spec->separator[0] ? "separator" : "decimal");
    if (!lines && spec->skip_lines)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' reads neither single lines nor CSV: leave out --skip-lines",
                           metadata->name);
    return TRM_OK;
}

static trm_status read_jobs(trm_kernel *self, const trm_job **jobs, trm_err *err)
{
    uint32_t count = self->declared.jobs;
    assert(count > 0);
    self->jobs = calloc(count, sizeof *self->jobs);
    self->data.again = self->metadata.has_driver = self->declared.driver != NULL;
    trm_status status = self->jobs ? trm_jobs_order(jobs, count, self->data.again, err)
                                   : trm_err_set(err, TRM_ENOMEM, "no memory for the descriptions of jobs");
    for (uint32_t i = 0; i < count && status == TRM_OK; i++) {
        trm_shaped_job *read = &self->jobs[i];
        read->job = jobs[i];
        status = trm_shape_of(&read->shape, read->job, &self->data, err);
        if (status == TRM_OK)
            status = trm_metadata_add(&self->metadata, read->job, &read->shape, err);
    }
    if (status == TRM_OK && self->declared.driver)
        snprintf(self->metadata.name, sizeof self->metadata.name, "%s", self->declared.driver_name);
    if (self->declared.driver && !self->metadata.outputs_count)
        self->metadata.outputs_count = 1; /* for what it prints */
    return status == TRM_OK ? check_results_used(self, err) : status;
}

trm_status trm_kernel_take_jobs(trm_kernel *self, const trm_spec *spec, bool to_run, trm_err *err)
{
    const trm_job *jobs[TRM_JOBS_MAX];
    memcpy(jobs, self->declared.all, sizeof jobs);
    self->configured = malloc(self->declared.jobs * sizeof *self->configured);
    if (!self->configured)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the descriptions of jobs");
    trm_status status = to_run ? configure(self, jobs, spec, err) : TRM_OK;
    for (uint32_t i = 0; i < self->declared.jobs && status == TRM_OK; i++)
        status = adapt_batches(self, jobs, i, err);
    if (status == TRM_OK)
        status = read_jobs(self, jobs, err);
    if (status == TRM_OK && to_run)
        status = trm_outputs_check(self->jobs, &self->metadata, spec->written, err);
    if (status == TRM_OK && to_run && spec->header)
        status = check_header(&self->metadata, err);
    if (status == TRM_OK && to_run && !spec->header)
        note_named_fields(self);
    if (status == TRM_OK && to_run)
        status = check_table_options(self, spec, err);
    if (status == TRM_OK && to_run)
        status = trm_conditions_check(spec, &self->metadata, err);
    if (status == TRM_OK && to_run)
        status = trm_kernel_choose_cuts(self, spec, err);
    if (status == TRM_OK && to_run)
        status = trm_kernel_choose_store(self, spec, err);
    return status;
}
