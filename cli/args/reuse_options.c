/* See reuse_options.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/reuse_options.h"

#include "cli/args/option_values.h"
#include "jobs/model/spec_memory.h"
#include "jobs/reuse/launch_list.h"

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
    if (spec->reuse.adopts && spec->reuse.is_partial)
        return trm_err_set(err, TRM_EUSAGE,
                           "--adopt and --finished cannot be combined: give one after the other");
    if (spec->has_commands)
        return trm_err_set(err, TRM_EUSAGE,
                           "--reuse works only with a kernel: for costly commands, `trireme each` with -o "
                           "keeps their results");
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

trm_status trm_reuse_options_apply(trm_options *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_spec *spec = &self->spec;
    const trm_reuse_dir dir = {.path = spec->reuse.dir};
    if (!dir.path && (spec->reuse.adopts || spec->reuse.is_partial))
        return trm_err_set(err, TRM_EUSAGE, "--%s needs the job's stored results: add --reuse DIR",
                           spec->reuse.adopts ? "adopt" : "finished");
    trm_status status = dir.path ? check(self, err) : TRM_OK;
    if (!dir.path || status != TRM_OK)
        return status;

    bool is_passed_on = spec->output_dir && strcmp(spec->output_dir, "-") == 0;
    spec->no_checkpoints = true; /* the store has it all */
    spec->reuse.is_joined = is_passed_on || self->single;
    if (spec->output_dir && !is_passed_on) {
        spec->reuse.output = strdup(spec->output_dir);
        if (!spec->reuse.output)
            return trm_options_no_memory(err);
    }
    if (spec->reuse.is_partial)
        return redirect(self, "-", err);
    if (spec->reuse.adopts) /* it is never made */
        return redirect(self, trm_reuse_path(path, &dir, "adoption"), err);
    if (spec->reuse.helps)
        return redirect(self, trm_reuse_path(path, &dir, TRM_LAUNCH_OUTPUT, spec->reuse.launch), err);
    return TRM_OK;
}
