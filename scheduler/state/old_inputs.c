#include "scheduler/state/old_inputs.h"

#include "jobs/model/warnings/warnings_json.h"
#include "jobs/plan/input_names.h"
#include "runtime/base/diag.h"
#include "scheduler/state/submission.h"

#include <stdlib.h>
#include <string.h>

/* Those releases recorded no warnings. */
static bool may_be_old(const char *output_dir, trm_fs *fs)
{
    trm_warnings warnings = {0};
    trm_named_warning one;
    if (trm_warnings_read_result(&warnings, fs, output_dir, &(trm_err){0}) != TRM_OK)
        return true;
    for (uint32_t at = 0; trm_warnings_next(&warnings, &at, &one);)
        if (strcmp(one.name, "unrecorded") == 0)
            return true;
    return false;
}

/* `next`: the saved file that would follow `path`. If a neighbour lies in the same directory, the command
 * names that directory, and every release has read it. */
static bool was_skipped(const trm_plan *saved, uint32_t next, const char *path)
{
    size_t len = trm_input_once_skipped_len(path);
    if (!len || (next > 0 && strncmp(saved->files[next - 1].path, path, len) == 0))
        return false;
    return next == saved->files_count || strncmp(saved->files[next].path, path, len) != 0;
}

/* Fills `then` with the files of `now` that were not skipped. Returns the path of another, or NULL. */
static const char *leave_out_skipped(trm_plan *then, const trm_plan *saved, const trm_plan *now)
{
    const char *skipped = NULL;
    then->files_count = 0;
    for (uint32_t source = 0, at = 0, next = 0; source < now->sources_count + now->sides_count; source++) {
        for (; at < now->source[source].files_end; at++) {
            const char *path = now->files[at].path;
            if (was_skipped(saved, next, path))
                skipped = path;
            else
                then->files[then->files_count++] = now->files[at];
            next += next < saved->files_count && strcmp(saved->files[next].path, path) == 0;
        }
        then->source[source].files_end = then->files_count;
    }
    return skipped;
}

trm_status trm_old_inputs_compare(const trm_plan *saved, const trm_plan *now, const char *output_dir,
                                  trm_fs *fs, bool done, trm_err *err)
{
    bool has_other_words = saved->named_crc && saved->named_crc != now->named_crc;
    if (now->files_count <= saved->files_count || has_other_words || (done && !may_be_old(output_dir, fs)))
        return trm_plan_same_inputs(saved, now, !done, err) ? TRM_OK : TRM_EOUTPUT;
    trm_plan then = *now; /* borrows all but the array of files */
    then.files = calloc(now->files_count, sizeof *then.files);
    if (!then.files)
        return trm_err_set(err, TRM_ENOMEM, "no memory to compare the inputs");
    const char *skipped = leave_out_skipped(&then, saved, now);
    bool same = trm_plan_same_inputs(saved, &then, !done, err);
    free(then.files);
    if (!same)
        return TRM_EOUTPUT;
    if (skipped)
        trm_warn_named(
            "this output's job lacks '%.400s'; releases up to 0.3.0 skipped such directories: to read "
            "them, remove the output and start again [old-result]",
            skipped);
    return TRM_OK;
}
