/* See reuse_scope.h. */
#include "workers/task/reuse/reuse_scope.h"

#include "runtime/base/siphash.h"

/* Returns NULL if nothing is in the way. */
static const char *find_obstacle(const trm_kernel *self)
{
    const trm_metadata *all = &self->metadata;
    const trm_job *job = self->jobs[0].job;
    if (all->jobs_count > 1 || all->has_driver)
        return "has several jobs or a driver: run its costly job as a program of its own";
    if (all->traits)
        return "is a tool, whose tasks are quicker than their storing: leave out --reuse";
    if (job->out[0].arrays)
        return "writes arrays: emit pairs instead, or leave out --reuse";
    for (uint32_t i = 0; i < all->sources_count; i++) {
        if (job->in[i].map_batch)
            return "has map_batch, whose batches depend on their neighbours: use .map";
        if (all->source[i].form.form != TRM_FORM_NONE && !all->source[i].cut.records)
            return "is cut by size, so an edit would change all its tasks: give --task-records 1, without "
                   "--tasks and --split-size";
    }
    return NULL;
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

trm_status trm_kernel_allow_reuse(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    trm_metadata *all = &self->metadata;
    const char *obstacle = find_obstacle(self);
    if (obstacle)
        return trm_err_set(err, TRM_EUSAGE, "--reuse cannot store the tasks of '%s', which %s", all->name,
                           obstacle);
    all->rows_crc = rows_crc_of(&self->jobs[0]);
    all->job[0].by_records |= all->sorted; /* so that no sample computes stored tasks */
    return TRM_OK;
}
