/* The *job's list*: the uses on which a job relies, apart from those of the tasks that it has stored itself.
 *
 *     STATE/trireme.versions/uses.ID    entries (entries.h); one host appends to it in one launch
 *     STATE/trireme.versions/failed.ID  the same for failed attempts at cases that may be skipped; no job
 * relies on it
 *
 * Executors add the uses of tasks that are not stored, before they report them. A leader adds the inputs of
 * other jobs' stored results, before it uses them. The functions block, and return the errors of fs.h. */
#ifndef TRM_JOBS_REUSE_JOB_USES_H
#define TRM_JOBS_REUSE_JOB_USES_H

#include "jobs/model/spec.h"
#include "jobs/reuse/use_check.h"

/* Set `fs`, `state_dir` and `id`, and zero the rest. */
typedef struct trm_job_uses {
    trm_fs *fs;
    const char *state_dir;
    uint64_t id;
    bool of_failures; /* optional */
    trm_file *file;
    bool is_name_synced;
} trm_job_uses;

/* Appends whole entries in one write. */
trm_status trm_job_uses_append(trm_job_uses *self, const trm_writer *entries, bool syncs, trm_err *err);
void trm_job_uses_close(trm_job_uses *self);

/* Adds all lists of the job to `check`, which relies on them. A torn entry belongs to no reported task. */
trm_status trm_job_uses_load(trm_use_check *check, trm_fs *fs, const char *state_dir, trm_err *err);

/* The same for those of failed attempts. */
trm_status trm_job_uses_load_failed(trm_use_check *check, trm_fs *fs, const char *state_dir, trm_err *err);

/* Fills a world for this process's working directory, with the variables of the executors of `run_store`,
 * or its own if that is "" or has none. Borrows `spec`. Close it in any case. */
trm_status trm_use_world_open(trm_use_world *self, const trm_spec *spec, trm_fs *fs, const char *run_store,
                              trm_err *err);
void trm_use_world_close(trm_use_world *self);

#endif
