/* Finds the stored results of a job's map tasks in one version of the store, and follows its files as they
 * grow. Of several results for a task, the newest counts. The functions block. */
#ifndef TRM_JOBS_REUSE_REUSE_TASKS_H
#define TRM_JOBS_REUSE_REUSE_TASKS_H

#include "jobs/reuse/entries.h"
#include "jobs/reuse/reuse_dir.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

#define TRM_NO_SUCH_KEY UINT32_MAX

typedef struct trm_reuse_task {
    uint64_t offset;
    uint32_t file; /* 1 + its index in `files`; 0: the task has no result */
    uint32_t wall_s, took_ms;
    bool is_adopted;
    bool is_own;    /* this job has computed it */
    bool has_state; /* after trm_reuse_tasks_find_states */
    bool has_moved; /* there is a result or a state for its records in another place */
} trm_reuse_task;

typedef struct trm_results_file {
    uint64_t id; /* the upper half is the number of its launch, or 0 */
    trm_entry_cursor cursor;
} trm_results_file;

typedef struct trm_reuse_tasks {
    /* Set these, and zero the rest. */
    const trm_reuse_dir *dir;
    uint64_t version, job;
    const trm_task_key *keys;
    uint32_t count;
    bool ignores_places;
    trm_u32_vec *news; /* if not NULL, gets each task whose result is new */

    trm_reuse_task *at;
    uint32_t found;
    bool is_checked;         /* this job has made its check */
    bool has_changed_result; /* the check of some job has failed */
    bool has_damage;
    TRM_VEC(trm_results_file) files;
    trm_int_map file_numbers;
    uint32_t *slot, mask;
} trm_reuse_tasks;

/* Reads what is new. Of the files that it has read before, it opens only those without a launch, and those
 * whose launch is a key of `launches`, which may be NULL. Passes over a file that cannot be read. Errors:
 * TRM_ENOMEM, and those of listing the directory. */
trm_status trm_reuse_tasks_scan(trm_reuse_tasks *self, const trm_int_map *launches, trm_err *err);
void trm_reuse_tasks_close(trm_reuse_tasks *self);

static inline uint64_t trm_reuse_tasks_file(const trm_reuse_tasks *self, uint32_t task)
{
    return self->files.at[self->at[task].file - 1].id;
}

/* After a scan: visits each file of a saved state whose records are those of a task. `suffix` is "" for the
 * state itself. A status other than TRM_OK ends the listing. */
typedef trm_status trm_state_visit(void *context, uint32_t task, const char *name, uint64_t place,
                                   const char *suffix);
trm_status trm_reuse_tasks_visit_states(const trm_reuse_tasks *self, trm_state_visit *visit, void *context,
                                        trm_err *err);
trm_status trm_reuse_tasks_find_states(trm_reuse_tasks *self, trm_err *err);

/* Whether the task's work is lost only because its place has changed. */
static inline bool trm_reuse_task_is_misplaced(const trm_reuse_task *self)
{
    return self->has_moved && !self->file && !self->has_state;
}

#endif
