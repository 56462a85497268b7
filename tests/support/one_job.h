/* Facts of a job that a test has put together by hand, as those of a program. */
#ifndef TRM_TESTS_ONE_JOB_H
#define TRM_TESTS_ONE_JOB_H

#include "jobs/model/metadata.h"

#include <string.h>

/* The only job of the program has all of its sources, outputs and totals. */
static inline trm_metadata *one_job(trm_metadata *self)
{
    trm_metadata_job *job = &self->job[0];
    self->jobs_count = 1;
    *job = (trm_metadata_job){.map_only = self->map_only,
                              .sorted = self->sorted,
                              .one_group = self->one_group,
                              .sources_count = (uint8_t)self->sources_count,
                              .outputs_count = (uint8_t)self->outputs_count,
                              .totals_count = (uint8_t)self->totals_count};
    memcpy(job->name, self->name, sizeof job->name);
    for (uint32_t i = 0; i < self->sources_count; i++)
        job->maps[i] = true;
    return self;
}

#endif
