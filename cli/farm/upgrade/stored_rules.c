#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/upgrade/stored_rules.h"

#include "cli/farm/upgrade/farm_log.h"
#include "cli/farm/upgrade/old_farm.h"
#include "runtime/os/fs_retrying.h"

static trm_farm_submission describe_pass(const trm_old_pass *pass)
{
    return (trm_farm_submission){.id = pass->number,
                                 .command = pass->command,
                                 .has_ended = pass->has_ended,
                                 .rules = TRM_FARM_RULES_OF_0_2};
}

/* The old files come first, because an importer removes them after it has written the note. */
static trm_status read_stored(trm_farm_submissions *out, const char *output, trm_err *err)
{
    trm_old_farm old = {.fs = trm_fs_retrying(), .output = output};
    trm_queue queue;
    trm_queue_summary latest;
    trm_status status = trm_old_farm_find(&old, err);
    if (status == TRM_OK && old.passes.release == TRM_OLD_0_2) {
        out->latest = describe_pass(&old.passes.latest);
        out->published = describe_pass(&old.passes.published);
    }
    trm_old_farm_close(&old);
    if (status == TRM_EIO || status == TRM_ENOMEM)
        return status;
    status = trm_farm_queue_open(&queue, output, err);
    if (status == TRM_OK && queue.table.note_len)
        status = trm_farm_submissions_read(out, &latest, &queue, err);
    trm_queue_close(&queue);
    return status;
}

static const trm_farm_submission *find_continued(const trm_farm *farm, const trm_farm_submissions *stored)
{
    uint64_t command = trm_farm_text_hash(farm->options.command);
    bool is_latest = stored->latest.id && (!stored->latest.command || stored->latest.command == command);
    if (farm->run.spec.overwrite && (!is_latest || stored->latest.has_ended))
        return NULL;
    if (is_latest)
        return &stored->latest;
    return stored->published.id && stored->published.command == command ? &stored->published : NULL;
}

trm_status trm_farm_adopt_rules(trm_farm *farm, trm_err *err)
{
    trm_farm_options *options = &farm->options;
    trm_farm_submissions stored = {0};
    trm_status status = read_stored(&stored, farm->output, err);
    if (status == TRM_ENOMEM || (status == TRM_EIO && trm_err_is_transient(err)))
        return status;
    const trm_farm_submission *base = find_continued(farm, &stored);
    if (!base)
        return TRM_OK;
    trm_farm_rules rules = base->rules;
    if (trm_farm_is_imported(base) &&
        base->list) /* perhaps by 0.3.0, which noted no rules; 0.1 had no list */
        rules = TRM_FARM_RULES_OF_0_2;
    if (!options->names_rules ||
        trm_farm_rules_precede_0_3(rules) == trm_farm_rules_precede_0_3(options->rules))
        options->rules = rules;
    return TRM_OK;
}

bool trm_farm_matches_by_other_rules(const trm_farm *farm)
{
    trm_farm_options options = farm->options;
    bool same = false;
    for (unsigned rules = 0; rules <= TRM_FARM_RULES_OF_0_3 && !same && !options.names_rules; rules++) {
        trm_farm_values values;
        trm_farm_template commands = {0};
        options.rules = (trm_farm_rules)rules;
        if (trm_farm_values_reread(&values, &options, &farm->values, NULL) == TRM_OK &&
            trm_farm_template_init(&commands, &values, NULL) == TRM_OK)
            trm_farm_log_matches(&same, farm->output, &commands, NULL);
        trm_farm_template_close(&commands);
        trm_farm_values_close(&values);
    }
    return same;
}
