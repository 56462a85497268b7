/* Finds the stored results of a job's map tasks in one version of the store, and follows its files as they
 * grow. Of several results for a task, the newest that holds (use_check.h) counts. The functions block.
 *
 * An adopted result has the inputs of the old version. So what the check of its job has read beyond those
 * counts for it too, and without a check what all later results of its stage have read, if there are several.
 */
#ifndef TRM_JOBS_REUSE_REUSE_TASKS_H
#define TRM_JOBS_REUSE_REUSE_TASKS_H

#include "jobs/reuse/reuse_dir.h"
#include "jobs/reuse/use_check.h"

#define TRM_NO_SUCH_KEY UINT32_MAX

typedef struct trm_reuse_task {
    uint64_t offset, wall_ms, stale_ms;
    uint32_t file; /* 1 + its index in `files`; 0: the task has no result */
    uint32_t took_ms;
    uint32_t list, state_list; /* in `check`; 0: none */
    uint32_t stale_list;       /* of its newest work whose inputs have changed; 0: none */
    bool is_adopted;
    bool is_own;    /* this job has computed or adopted it */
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
    trm_use_check *check; /* NULL: all results hold */
    bool to_adopt;        /* takes work whatever its place and its inputs, unless it was left out */
    uint64_t token;       /* of a command with --redo; or 0 */
    trm_u32_vec *news;    /* if not NULL, gets each task whose result is new */

    trm_reuse_task *at;
    uint32_t found;
    trm_int_map checked_ms;             /* by 1 + task: when it was last checked */
    uint64_t differed_ms[TRM_JOBS_MAX]; /* when a check of each job last failed; 0: never */
    bool has_damage;
    bool knows_any_task;   /* some result is of one of them, whether or not it holds */
    bool has_own_redo;     /* the store has entries with `token` */
    uint64_t redo_sum;     /* a hash of the tasks' TRM_ENTRY_REDO */
    trm_int_map redo_ms;   /* by 1 + task */
    trm_int_map latest_ms; /* with `token`, likewise: of its newest result, whether or not that holds */
    TRM_VEC(trm_results_file) files;
    TRM_VEC(struct trm_found_result) unjudged;
    TRM_VEC(struct trm_found_check) checks; /* likewise */
    trm_int_map checked_keys;               /* this and the next: by the low half of a key */
    trm_int_map left_out_ms;
    trm_writer others; /* with `to_adopt`: the keys, as trm_hash, of results that belong to no task */
    trm_int_map file_numbers;
    uint32_t *slot, mask;
} trm_reuse_tasks;

/* Reads what is new. Of the files that it has read before, it opens only those without a launch, and those
 * whose launch is a key of `launches`, which may be NULL. Passes over a file that cannot be read. Errors:
 * TRM_ENOMEM, and those of listing the directory. */
trm_status trm_reuse_tasks_scan(trm_reuse_tasks *self, const trm_int_map *launches, trm_err *err);
void trm_reuse_tasks_close(trm_reuse_tasks *self);

/* The first scan does this if nobody has. Returns false without memory. */
bool trm_reuse_tasks_index(trm_reuse_tasks *self);
/* After that, these return a task or TRM_NO_SUCH_KEY: by either of its keys, and by trm_task_key_id. */
uint32_t trm_reuse_tasks_find(const trm_reuse_tasks *self, trm_hash key);
uint32_t trm_reuse_tasks_find_id(const trm_reuse_tasks *self, uint64_t id);

/* Whether --redo has voided a result of the task that was stored at that time. */
static inline bool trm_reuse_task_is_void(const trm_reuse_tasks *self, uint32_t task, uint64_t wall_ms)
{
    return self->redo_ms.count && wall_ms <= trm_int_map_get(&self->redo_ms, task + 1ull);
}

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

static inline bool trm_reuse_task_has_work(const trm_reuse_task *self)
{
    return self->file || self->has_state;
}

/* When one of the tasks from `first` up to `end` was last checked; 0: never. */
uint64_t trm_reuse_tasks_checked_ms(const trm_reuse_tasks *self, uint32_t first, uint32_t end);

static inline bool trm_reuse_task_needs_check(const trm_reuse_task *self, uint64_t checked_ms)
{
    return self->is_adopted && self->wall_ms > checked_ms;
}

#endif
