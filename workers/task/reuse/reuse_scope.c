/* See reuse_scope.h. */
#include "workers/task/reuse/reuse_scope.h"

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

/* Returns NULL if nothing is in the way. */
static const char *find_obstacle(const trm_kernel *self, const trm_spec *spec)
{
    const trm_metadata *all = &self->metadata;
    const trm_job *job = self->jobs[0].job;
    if (all->jobs_count > 1 || all->has_driver)
        return "has several jobs or a driver: run its costly job as a program of its own";
    if (job->out[0].arrays)
        return "writes arrays: emit pairs instead";
    for (uint32_t i = 0; i < all->sources_count; i++) {
        if (job->in[i].map_batch)
            return "has map_batch, whose batches depend on their neighbours: use .map";
        if (!has_whole_records(self, spec, i))
            return "is cut by size, so an edit would change all its tasks: give --task-records 1, without "
                   "--tasks and --split-size";
    }
    return NULL;
}

/* With a store, a sorted job has one reduce task. One that is cut by records has that anyway. */
static bool suits_default_store(const trm_kernel *self, const trm_spec *spec)
{
    const trm_metadata *all = &self->metadata;
    if (find_obstacle(self, spec) || spec->same_process || self->jobs[0].job->same_process)
        return false;
    for (uint32_t i = 0; i < all->sources_count && all->sorted; i++)
        if (!all->source[i].cut.records)
            return false;
    return !trm_kernel_is_bundled(self) || trm_spec_param(spec, "map");
}

/* Marks are left out, because they only order the pairs. */
static trm_hash hash_row(trm_hash hash, const trm_row *row)
{
    for (uint32_t i = 0; i < row->pieces; i++)
        hash = trm_hash_number(hash, (uint64_t)row->piece[i].count << 8 | (uint8_t)row->piece[i].type);
    return trm_hash_number(hash, row->text);
}

/* Stores keep this value, so it never changes. */
static uint32_t rows_crc_of(const trm_shaped_job *of)
{
    const trm_shape *shape = &of->shape;
    trm_hash hash = hash_row((trm_hash){0}, &shape->key);
    for (uint32_t i = 0; i < shape->sources; i++)
        hash = hash_row(hash, &shape->value[i]);
    for (uint32_t i = 1; shape->map_only && i < shape->outputs; i++)
        hash = hash_row(hash_row(hash, &shape->out_key[i]), &shape->out_value[i]);
    for (uint32_t i = 0; i < TRM_TOTALS_MAX && of->job->totals[i]; i++)
        hash = trm_hash_text(hash, of->job->totals[i]);
    return (uint32_t)hash.low;
}

static bool is_asked_for(const trm_spec *spec)
{
    return trm_spec_names_store(spec) || spec->reuse.adopts || spec->reuse.is_partial;
}

/* A result on standard output must have the same cases and seeds as one in a directory. Other jobs without a
 * store keep their cuts, because an earlier release may have begun them. */
trm_status trm_kernel_choose_store(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    trm_metadata *all = &self->metadata;
    const char *obstacle = find_obstacle(self, spec);
    if (obstacle && is_asked_for(spec))
        return trm_err_set(err, TRM_EUSAGE, "%s cannot store the tasks of '%s', which %s",
                           spec->reuse.is_default ? "Trireme" : "--reuse", all->name, obstacle);
    if (!is_asked_for(spec) && !suits_default_store(self, spec))
        return TRM_OK;
    if (spec->reuse.dir || trm_spec_is_passed_on(spec))
        trm_kernel_cut_paths(self, spec);
    if (!spec->reuse.dir)
        return TRM_OK;
    all->rows_crc = rows_crc_of(&self->jobs[0]);
    all->job[0].by_records |= all->sorted; /* so that no sample computes stored tasks */
    return TRM_OK;
}

bool trm_kernel_may_store(trm_kernel *self, const trm_spec *spec)
{
    if (self->metadata.jobs_count > 1 || self->metadata.has_driver)
        return false;
    if (self->jobs[0].job->configure || spec->records.path) /* they may change the sources */
        return true;
    return trm_kernel_choose_cuts(self, spec, &(trm_err){0}) == TRM_OK && suits_default_store(self, spec);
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
