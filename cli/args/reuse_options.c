/* See reuse_options.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/reuse_options.h"

#include "cli/args/option_values.h"
#include "jobs/model/spec_memory.h"
#include "jobs/reuse/launch_list.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool lies_in(const char *path, const char *dir)
{
    size_t len = strlen(dir);
    return strncmp(path, dir, len) == 0 && (!path[len] || path[len] == '/');
}

static trm_status check(const trm_options *self, trm_err *err)
{
    const trm_spec *spec = &self->spec;
    bool computes = spec->reuse.is_dry_run || spec->reuse.redo;
    bool adopts_some = spec->reuse.adopts && !spec->reuse.is_dry_run && !spec->reuse.is_partial;
    if (spec->reuse.adopts + spec->reuse.is_partial + computes > 1 && !adopts_some)
        return trm_err_set(err, TRM_EUSAGE, "%s and %s cannot be combined: give one after the other",
                           trm_reuse_option_given(spec),
                           spec->reuse.is_dry_run ? "--dry-run"
                           : spec->reuse.adopts   ? "--finished"
                                                  : "--redo");
    if (spec->reuse.is_default)
        return TRM_OK;
    if (spec->has_commands && !trm_spec_param(spec, "map"))
        return trm_err_set(err, TRM_EUSAGE, "--reuse needs a kernel or --map, whose results it stores");
    if (spec->overwrite && !spec->reuse.launch)
        return trm_err_set(err, TRM_EUSAGE,
                           "with --reuse, a changed job replaces its output anyway: leave out --overwrite; "
                           "to compute all again, name another directory and output");
    if (spec->output_dir &&
        (lies_in(spec->reuse.dir, spec->output_dir) || lies_in(spec->output_dir, spec->reuse.dir)))
        return trm_err_set(err, TRM_EUSAGE,
                           "one of --reuse and -o is inside the other: give them separate directories");
    return TRM_OK;
}

static trm_status redirect(trm_options *self, const char *output, trm_err *err)
{
    trm_spec *spec = &self->spec;
    free(spec->output_dir);
    free(spec->state_dir);
    spec->state_dir = NULL;
    spec->output_dir = strdup(output);
    self->single = false;
    return spec->output_dir ? TRM_OK : trm_options_no_memory(err);
}

static trm_status name_default_store(trm_options *self, trm_err *err)
{
    trm_spec *spec = &self->spec;
    if (!spec->output_dir || strcmp(spec->output_dir, "-") == 0 || self->single)
        return trm_err_set(err, TRM_EUSAGE,
                           "%s needs the job's stored results: give its output directory with -o, or its "
                           "--reuse DIR",
                           trm_reuse_option_given(spec));
    spec->reuse.is_default = true;
    if (asprintf(&spec->reuse.dir, "%s/" TRM_DEFAULT_STORE_PATH, spec->output_dir) >= 0)
        return TRM_OK;
    spec->reuse.dir = NULL;
    return trm_options_no_memory(err);
}

trm_status trm_reuse_options_apply(trm_options *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_spec *spec = &self->spec;
    bool only_looks = trm_spec_only_looks(spec);
    if (!spec->reuse.dir && !spec->reuse.is_default && !trm_reuse_option_given(spec))
        return TRM_OK;
    trm_status status = spec->reuse.dir ? TRM_OK : name_default_store(self, err);
    assert(status != TRM_OK || spec->reuse.dir);
    if (status == TRM_OK)
        status = check(self, err);
    if (status != TRM_OK)
        return status;

    const trm_reuse_dir dir = {.path = spec->reuse.dir};
    bool is_passed_on = spec->output_dir && strcmp(spec->output_dir, "-") == 0;
    if (only_looks || spec->reuse.helps) { /* its output is not the job's */
        spec->no_checkpoints = true;
        spec->overwrite &= spec->reuse.is_dry_run;
    }
    spec->reuse.is_joined = is_passed_on || self->single;
    if (spec->output_dir && !is_passed_on) {
        spec->reuse.output = strdup(spec->output_dir);
        if (!spec->reuse.output)
            return trm_options_no_memory(err);
    }
    if (spec->reuse.is_partial)
        return redirect(self, "-", err);
    if (only_looks) /* it is never made */
        return redirect(self, trm_reuse_path(path, &dir, "adoption"), err);
    if (spec->reuse.helps)
        return redirect(self, trm_reuse_path(path, &dir, TRM_LAUNCH_OUTPUT, spec->reuse.launch), err);
    return TRM_OK;
}
