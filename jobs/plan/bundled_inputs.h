/* Rules of bundled jobs that depend on the kind of their input files, which `configure` cannot see. */
#ifndef TRM_JOBS_PLAN_BUNDLED_INPUTS_H
#define TRM_JOBS_PLAN_BUNDLED_INPUTS_H

#include "jobs/plan/plan.h"

/* Returns TRM_EUSAGE if these inputs need a parameter that is not given. */
trm_status trm_bundled_inputs_check(const trm_plan *plan, const trm_metadata *metadata, trm_err *err);
/* Returns what these inputs add to the kernel's revision (jobs/model/identity/kernel_identity.h). */
unsigned trm_bundled_inputs_revisions(const trm_plan *plan, const trm_spec *spec,
                                      const trm_metadata *metadata);

/* These go by the name, because a plan does not keep a file's format. */
bool trm_plan_file_may_hold_arrays(const trm_plan_file *file);
bool trm_plan_file_may_be_parquet(const trm_plan_file *file);

#endif
