/* See reuse_scope.h. */
#include "workers/task/reuse/reuse_scope.h"

#include "jobs/reuse/reuse_dir.h"
#include "runtime/base/siphash.h"
#include "workers/task/kernel_cuts.h"

static bool has_paths_per_task(const trm_kernel *self)
{
    for (uint32_t i = 0; i < self->declared.params_count && trm_kernel_is_bundled(self); i++)
        if (strcmp(self->declared.param[i].name, "per_task") == 0)
            return *(const bool *)self->declared.param[i].variable;
    return false;
}

static bool has_whole_records(const trm_kernel *self, const trm_spec *spec, uint32_t source)
{
    const trm_metadata *all = &self->metadata;
    if (all->source[source].form.form == TRM_FORM_NONE || all->source[source].cut.records)
        return true;
    if (all->source[source].form.form != TRM_FORM_PATH)
        return false;
    return !trm_kernel_is_cut_by_bytes(all, spec) && !has_paths_per_task(self);
}

/* For a job's sources of files, or with `of_pairs` for those whose cases are pairs. Returns NULL if nothing
 * is in the way. */
static const char *find_obstacle(const trm_kernel *self, uint32_t number, bool of_pairs, const trm_spec *spec)
{
    const trm_metadata_job *about = &self->metadata.job[number];
    const trm_job *job = self->jobs[number].job;
    if (trm_metadata_has_own_driver(&self->metadata))
        return "has a driver: run its costly job as a program of its own";
    if (about->sides)
        return "has a data set in .side, which a key does not cover: pass it on in the pairs";
    if (job->out[0].arrays)
        return "writes arrays: emit pairs instead";
    for (uint32_t i = 0; i < about->sources_count && !of_pairs; i++) {
        if (about->data[i])
            continue;
        if (job->in[i].map_batch)
            return "has map_batch, whose batches depend on their neighbours: use .map";
        if (!has_whole_records(self, spec, trm_job_file_source(about, i)))
            return "is cut by size, so an edit would change all its tasks: give --task-records 1, without "
                   "--tasks and --split-size";
    }
    return NULL;
}

/* With a store, a sorted job has one reduce task. One that is cut by records has that anyway. */
static bool suits_default_store(const trm_kernel *self, uint32_t number, bool of_pairs, const trm_spec *spec)
{
    const trm_metadata_job *about = &self->metadata.job[number];
    if (spec->same_process || self->jobs[number].job->same_process)
        return false;
    for (uint32_t i = 0; i < about->sources_count && about->sorted && !of_pairs; i++)
        if (!about->data[i] && !self->metadata.source[trm_job_file_source(about, i)].cut.records)
            return false;
    return !trm_kernel_is_bundled(self) || trm_spec_param(spec, "map");
}

/* Returns the job's sources that a store takes, as bits. */
static uint8_t choose_sources(const trm_kernel *self, uint32_t number, bool is_asked_for,
                              const trm_spec *spec)
{
    const trm_metadata_job *about = &self->metadata.job[number];
    unsigned chosen = 0;
    for (uint32_t i = 0; i < about->sources_count; i++) {
        bool of_pairs = about->pairs[i];
        if ((about->data[i] && !of_pairs) || find_obstacle(self, number, of_pairs, spec))
            continue;
        if (is_asked_for || suits_default_store(self, number, of_pairs, spec))
            chosen |= 1u << i;
    }
    return (uint8_t)chosen;
}

/* Marks are left out, because they only order the pairs. */
static trm_hash hash_row(trm_hash hash, const trm_row *row)
{
    for (uint32_t i = 0; i < row->pieces; i++)
        hash = trm_hash_number(hash, (uint64_t)row->piece[i].count << 8 | (uint8_t)row->piece[i].type);
    return trm_hash_number(hash, row->text);
}

/* Stores keep this value, so it never changes. */
static uint32_t rows_crc_of(uint32_t so_far, const trm_shaped_job *of)
{
    const trm_shape *shape = &of->shape;
    trm_hash hash = hash_row((trm_hash){.low = so_far}, &shape->key);
    for (uint32_t i = 0; i < shape->sources; i++)
        hash = hash_row(hash, &shape->value[i]);
    for (uint32_t i = 1; shape->map_only && i < shape->outputs; i++)
        hash = hash_row(hash_row(hash, &shape->out_key[i]), &shape->out_value[i]);
    for (uint32_t i = 0; i < TRM_TOTALS_MAX && of->job->totals[i]; i++)
        hash = trm_hash_text(hash, of->job->totals[i]);
    return (uint32_t)hash.low;
}

/* A result on standard output must have the same cases and seeds as one in a directory. Other jobs without a
 * store keep their cuts, because an earlier release may have begun them. */
trm_status trm_kernel_choose_store(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    trm_metadata *all = &self->metadata;
    bool is_asked_for = trm_spec_names_store(spec) || trm_reuse_option_given(spec);
    for (uint32_t i = 0; i < all->jobs_count; i++) {
        uint8_t chosen = choose_sources(self, i, is_asked_for, spec);
        bool has_files = false;
        for (uint32_t source = 0; source < all->job[i].sources_count; source++)
            has_files |= chosen >> source & 1 && !all->job[i].data[source];
        if (has_files && (spec->reuse.dir || trm_spec_is_passed_on(spec)))
            trm_kernel_cut_paths(self, i, spec);
        if (!chosen || !spec->reuse.dir)
            continue;
        all->job[i].stored = chosen;
        all->rows_crc = rows_crc_of(all->rows_crc, &self->jobs[i]);
        all->job[i].by_records |= all->job[i].sorted; /* so that no sample computes stored tasks */
    }
    if (all->rows_crc || !is_asked_for)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "%s cannot store the tasks of '%s', which %s",
                       spec->reuse.is_default ? "Trireme" : "--reuse", all->name,
                       find_obstacle(self, 0, false, spec));
}

bool trm_kernel_may_store(trm_kernel *self, const trm_spec *spec)
{
    bool may_store = spec->records.path;
    if (self->metadata.has_driver)
        return false;
    for (uint32_t i = 0; i < self->metadata.jobs_count; i++)
        may_store |= self->jobs[i].job->configure != NULL; /* it may change the sources */
    if (may_store || trm_kernel_choose_cuts(self, spec, &(trm_err){0}) != TRM_OK)
        return may_store;
    for (uint32_t i = 0; i < self->metadata.jobs_count; i++)
        may_store |= choose_sources(self, i, false, spec) != 0;
    return may_store;
}

void trm_kernel_leave_out_named_files(trm_kernel *self)
{
    if (!trm_metadata_stores_tasks(&self->metadata) || !trm_kernel_is_bundled(self))
        return;
    uint64_t (*share)(void);
    *(void **)&share = dlsym(self->handle, "trm_private_named_share");
    if (share)
        self->metadata.maps_hash -= share();
}
