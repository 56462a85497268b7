/* Directories whose files do not add up to their content: Zarr arrays, and tables that keep deleted rows. */
#ifndef TRM_JOBS_PLAN_STORES_H
#define TRM_JOBS_PLAN_STORES_H

#include "jobs/plan/typed_sources.h"

/* Returns TRM_EINPUT if a source of text or rows has such files. `looks` has one entry per file. */
trm_status trm_stores_refuse(const trm_plan *plan, const trm_file_look *looks, trm_err *err);

#endif
