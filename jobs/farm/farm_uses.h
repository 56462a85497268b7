/* Whether the saved results of a farm still hold, by their lists of uses (jobs/reuse/use_check.h) and their
 * stamps (farm_stamps.h).
 *
 *     open ─▶ load ─▶ judge each success that is to count
 *
 * A command's task is its key. Unlike a kernel's task, it is outdated if a file that it alone has made is
 * gone, and is not if a file that is one of its values is gone. The functions block. */
#ifndef TRM_JOBS_FARM_FARM_USES_H
#define TRM_JOBS_FARM_FARM_USES_H

#include "jobs/farm/farm_stamps.h"
#include "jobs/model/spec.h"
#include "jobs/queue/queue_output.h"

/* What watchers and comparisons know of a farm. It is the same in all allocations, whatever the output of
 * their own launches. */
typedef struct trm_farm_world {
    trm_use_world of_uses;
    trm_spec spec; /* its store is the queue, which so keeps the names that commands have made */
    trm_queue_path output, queue;
} trm_farm_world;

/* Borrows the strings of `spec`. `self` must not move. Close `of_uses` in any case. */
trm_status trm_farm_world_open(trm_farm_world *self, const trm_spec *spec, const trm_queue_dir *dir,
                               trm_err *err);

typedef struct trm_farm_uses {
    trm_use_check check;      /* with `is_running`, what commands have made does not count */
    trm_farm_changes changes; /* that have been found */
    bool counts_variables;    /* a changed variable is like a changed file */
    const char *variable;     /* otherwise the first such one, or NULL; valid until `self` is closed */
    const char *gone_input;   /* the first that has outdated a command, or NULL; likewise */

    /* Private. */
    trm_farm_world world;
    trm_queue_output saved;
    trm_writer bytes;
    trm_int_map lists, writers, presences; /* by the place of a result; by file; by the number of a use */
    uint64_t since;
} trm_farm_uses;

typedef enum trm_farm_verdict {
    TRM_FARM_HOLDS = 0,
    TRM_FARM_CHANGED,
    TRM_FARM_CONFLICT,
    TRM_FARM_LIST_LOST /* it had a list, which is damaged or missing */
} trm_farm_verdict;

/* `self` is zeros, must not move, and borrows `dir`. Close it in any case, which zeroes it again. */
trm_status trm_farm_uses_open(trm_farm_uses *self, const trm_spec *spec, const trm_queue_dir *dir,
                              trm_err *err);
void trm_farm_uses_close(trm_farm_uses *self);

/* Reads the lists of all results in the entries from `since` to `last`: a failure, or a command that is no
 * longer listed, may have left a file for the others. Returns the errors of jobs/queue. */
trm_status trm_farm_uses_load(trm_farm_uses *self, uint64_t since, uint64_t last, trm_err *err);
/* From now on `check` relies on the result's list. */
trm_farm_verdict trm_farm_uses_judge(trm_farm_uses *self, const trm_queue_command *command,
                                     const trm_queue_result *result);

/* False: memory has run out, and no verdict counts. */
static inline bool trm_farm_uses_ok(const trm_farm_uses *self)
{
    return !self->check.lacks_memory && !self->changes.lacks_memory;
}

#endif
