/* A launch with --adopt (reuse_launch.h): what it takes from where, and what it tells the user. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/names.h"
#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/diag.h"
#include "scheduler/state/reuse/adoption.h"
#include "scheduler/state/reuse/reuse_launch_internal.h"

#include <time.h>

static void say_clause(void *unused, const char *clause)
{
    trm_info("%s", clause);
}

static void say_adopted(const trm_reuse_launch *self, const trm_adopted *taken)
{
    uint32_t tasks = trm_case_list_count_stored(&self->list);
    if (self->of.spec->reuse.redo) /* the store has been scanned again */
        trm_info("%u of %u map task%s now have a result; the same command without --adopt and --redo "
                 "computes the remaining %u",
                 self->stored.found, tasks, plural(tasks), tasks - self->stored.found);
    else
        trm_info("adopted the results of %u of %u map task%s; the same command without --adopt computes the "
                 "remaining %u",
                 taken->results, tasks, plural(tasks),
                 tasks - taken->results - (self->stored.found - self->unlisted));
    if (taken->states && (!self->of.spec->reuse.redo || self->with_state))
        trm_info("adopted %u saved state%s too: the kernel must have kept their layout", taken->states,
                 plural(taken->states));
}

static void say_source(const trm_reuse_launch *self)
{
    const trm_known_version *from = &self->versions.other;
    char when[32];
    time_t seconds = (time_t)(from->used_ms / 1000);
    strftime(when, sizeof when, "%F %T", localtime_r(&seconds, &(struct tm){0}));
    trm_info("adopting from the version " TRM_VERSION_DIR ", last used at %s", from->id, when);
    trm_known_versions_explain(&self->versions, &self->dir, &self->note.code, say_clause, NULL);
}

static bool allows_changes(const trm_spec *spec)
{
    return trm_warning_is_allowed(&spec->warnings, "changed-file") ||
           trm_warning_is_allowed(&spec->warnings, "changed-variable");
}

/* TRM_EOF: there is nothing to adopt. */
static trm_status adopt(trm_reuse_launch *self, trm_adopted *taken, trm_err *err)
{
    trm_status status = TRM_OK;
    if (self->versions.present.has_work)
        status = trm_new_columns_find(&self->columns, self->note.version, err);
    bool is_within = self->misplaced || self->unlisted || is_all_stale(self) || self->columns.keys;
    const trm_known_version *from = is_within ? &self->versions.present : &self->versions.other;
    if (status == TRM_OK && !is_within && from->id)
        status = trm_new_columns_find(&self->columns, from->id, err);
    if (status != TRM_OK)
        return status;
    bool is_about_inputs = is_within ? is_all_stale(self)
                                     : trm_known_versions_differ_in_files(&self->versions, &self->note.code);
    const trm_adoption how = {.present = &self->stored,
                              .from_version = from->id,
                              .from_keys = self->columns.keys,
                              .world = &self->check.world,
                              .old_settings = from->code.settings,
                              .by_content = is_by_content(self),
                              .takes_any_change = is_all_stale(self),
                              .takes_unlisted = self->unlisted > 0,
                              .asks_about_inputs = !is_about_inputs && !allows_changes(self->of.spec)};
    if (!from->id)
        return TRM_EOF;
    if (!is_within && from->code.rows_crc != self->note.code.rows_crc)
        return trm_err_set(
            err, TRM_EOUTPUT,
            "the results in '%.300s' have other rows or totals than the job has now, so they cannot be "
            "adopted: restore .key, .value and .totals, or %s",
            place_of_results(self), trm_reuse_start_again(self->of.spec));
    if (!is_within)
        say_source(self);
    if (self->columns.keys)
        trm_info("%s", self->columns.text);
    status = trm_known_versions_use(&self->versions, &self->dir, &self->note.code, err);
    return status == TRM_OK ? trm_adopt(taken, &how, err) : status;
}

/* Neither step can be undone, so each waits until the other can no longer be refused. */
trm_status trm_reuse_launch_adopt(trm_reuse_launch *self, trm_err *err)
{
    trm_adopted taken = {};
    trm_status status = self->of.spec->reuse.redo ? trm_reuse_launch_redo(self, false, err)
                                                  : trm_reuse_launch_judge_check(self, err);
    if (status == TRM_OK)
        status = trm_reuse_launch_judge_products(self, err);
    if (status == TRM_OK)
        status = adopt(self, &taken, err);
    if (status == TRM_EOF && !self->of.spec->reuse.redo) {
        trm_info("there is nothing to adopt: '%s' has no work of another version", place_of_results(self));
        return TRM_OK;
    }
    if (status == TRM_OK || status == TRM_EOF)
        status = trm_reuse_launch_redo(self, true, err);
    if (status == TRM_OK)
        status = trm_reuse_launch_judge_check(self, err);
    if (status == TRM_OK)
        say_adopted(self, &taken);
    return status;
}
