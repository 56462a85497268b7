/* What reuse_launch.c and launch_adoption.c share. */
#ifndef TRM_SCHEDULER_STATE_REUSE_REUSE_LAUNCH_INTERNAL_H
#define TRM_SCHEDULER_STATE_REUSE_REUSE_LAUNCH_INTERNAL_H

#include "jobs/reuse/case_list.h"
#include "jobs/reuse/reuse_note.h"
#include "scheduler/state/reuse/known_versions.h"
#include "scheduler/state/reuse/new_columns.h"
#include "scheduler/state/reuse/reuse_launch.h"

struct trm_reuse_launch {
    trm_reuse_launch_config of;
    trm_reuse_dir dir;
    trm_reuse_note note;
    trm_case_list list;   /* the plan's tasks, and until it is saved the cases that data sets had last time */
    uint32_t planned;     /* the number of the first … */
    size_t planned_texts; /* … and the bytes of their texts */
    trm_int_map chosen;   /* by --redo */
    trm_known_versions versions;
    trm_reuse_tasks stored;
    trm_use_check check;
    trm_new_columns columns;
    uint32_t with_state, misplaced, stale; /* tasks without a result */
    uint32_t planned_found, redone;
    uint32_t unlisted;    /* results of another job, whose inputs nobody has watched */
    uint32_t failed_jobs; /* the set of those with adopted results whose check has failed */
    bool has_unlisted, awaits_check;
    bool lacks_products; /* most of the plan's stale tasks do (use_check.h) */
    char changes[600];   /* of the stale tasks' inputs */
};

static inline const char *plural(uint32_t count)
{
    return count == 1 ? "" : "s";
}

static inline bool is_by_content(const trm_reuse_launch *self)
{
    const trm_metadata *all = &self->of.submission->metadata;
    return all->jobs_count == 1 && all->job[0].by_content;
}

static inline const char *place_of_results(const trm_reuse_launch *self)
{
    const trm_spec *spec = self->of.spec;
    return spec->reuse.is_default && spec->reuse.output ? spec->reuse.output : self->dir.path;
}

static inline bool is_all_stale(const trm_reuse_launch *self)
{
    return self->stale && !self->stored.found && !self->with_state && !self->misplaced;
}

/* Chooses the cases of --redo, and with `voids` voids their results. A command may launch several times, and
 * does that only once. */
trm_status trm_reuse_launch_redo(trm_reuse_launch *self, bool voids, trm_err *err);
/* TRM_EOUTPUT: all is out of date, and no --adopt can stand for the files that a later step needs. */
trm_status trm_reuse_launch_judge_products(const trm_reuse_launch *self, trm_err *err);
/* TRM_EOUTPUT: the check of an adopted result has failed, and the user has not allowed that. */
trm_status trm_reuse_launch_judge_check(const trm_reuse_launch *self, trm_err *err);

#endif
