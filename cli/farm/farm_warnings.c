#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_warnings.h"

#include "jobs/model/warnings/warnings_json.h"
#include "runtime/os/fs_retrying.h"

trm_status trm_farm_warn_of_command_line(trm_farm *self, trm_err *err)
{
    const trm_farm_options *options = &self->options;
    const trm_warning_policy *policy = &self->run.spec.warnings;
    unsigned ranks = self->run.ranks;
    if (options->loses_quotes)
        trm_warn_named("%sthe shell would read `%.200s` without your quotes: quote the whole command as one "
                       "argument [lost-quotes]",
                       options->has_q ? "-q means --quiet here, so " : "", options->command);
    if (options->has_n && ranks > 1 && !options->has_output && options->per_command == UINT32_MAX)
        trm_warn_named(
            "-n %u is ambiguous: write --ranks %u, or -N %u for so many values per command, as with xargs "
            "[option-meaning]",
            ranks, ranks, ranks);
    trm_farm_template_warn(&self->commands);
    return trm_warnings_judge(&self->warnings, policy, err);
}

static bool has_name(const trm_warnings *list, const char *name)
{
    trm_named_warning one;
    for (uint32_t at = 0; trm_warnings_next(list, &at, &one);)
        if (strcmp(one.name, name) == 0)
            return true;
    return false;
}

bool trm_farm_result_warns(const trm_farm *self, const char *name)
{
    trm_warnings stored = {0};
    trm_warnings_read_result(&stored, trm_fs_retrying(), self->output, NULL);
    return has_name(&stored, name);
}

trm_status trm_farm_warnings_recall(trm_farm *self, const char *only, trm_err *err)
{
    trm_warnings stored = {0};
    trm_named_warning one;
    trm_queue_refresh(&self->queue.dir, self->output, NULL); /* another host may have written it */
    trm_status status = trm_warnings_read_result(&stored, trm_fs_retrying(), self->output, err);
    for (uint32_t at = 0; trm_warnings_next(&stored, &at, &one);)
        if ((!only || strcmp(one.name, only) == 0) && !has_name(&self->warnings, one.name))
            trm_warnings_add(&self->warnings, &one);
    return status == TRM_ELOST ? TRM_OK : status;
}

trm_status trm_farm_warnings_conclude(const trm_farm *self, trm_err *err)
{
    trm_status status = trm_warnings_judge(&self->warnings, &self->run.spec.warnings, err);
    if (status == TRM_OK && self->warns && !self->has_launched)
        trm_warnings_show(&self->warnings, 0, &self->run.spec.warnings);
    return status;
}
