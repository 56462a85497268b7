/* `trireme queue`: shows submissions as a table, as JSON, as one word each, or by their failed values. It
 * fails for an unknown ID or an unreadable queue, but not because a submission has failed. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/queue/queue_results.h"
#include "inspect/commands/queue_view.h"
#include "jobs/queue/queue_scan.h"
#include "jobs/queue/upkeep/queue_chain.h"
#include "runtime/base/clock.h"

#include <stdio.h>

#define UNFINISHED_SHOWN 50u
#define ENDED_SHOWN 20u

typedef struct listing {
    trm_queue_arguments given;
    trm_queue_dir dir;
    trm_queue_view view;
} listing;

static trm_status open_view(listing *self, trm_err *err)
{
    if (self->view.wall_ms)
        return TRM_OK;
    trm_status status = trm_queue_open(&self->view.queue, &self->dir, err);
    return status == TRM_OK ? trm_queue_view_begin(&self->view, trm_clock_wall_ms(), err) : status;
}

static trm_status print_if_failed(void *context, const trm_queue_command *command,
                                  const trm_queue_result *result, trm_err *err)
{
    const listing *self = context;
    if (trm_queue_succeeded(result))
        return TRM_OK;
    if (!self->given.null && strchr(command->values, '\n'))
        return trm_err_set(err, TRM_EUSAGE, "value %u has a line break: add -0", command->number + 1);
    printf("%s%c", command->values, self->given.null ? 0 : '\n');
    return TRM_OK;
}

static trm_status print_failed(listing *self, const trm_queue_summary *summary, trm_err *err)
{
    trm_queue_scan scan;
    trm_queue_sequence sequence = {.scan = &scan, .visit = print_if_failed, .context = self};
    trm_status status = trm_queue_scan_open(&scan, &self->dir, summary, err);
    if (status == TRM_OK && summary->failed)
        status = trm_queue_scan_read(&scan, summary->last_entry, trm_queue_sequence_add, &sequence, err);
    if (status == TRM_OK)
        status = trm_queue_sequence_flush(&sequence, err);
    trm_queue_sequence_close(&sequence);
    trm_queue_scan_close(&scan);
    return status;
}

/* The words are those that Snakemake expects. */
static void print_word(const trm_queue_summary *summary)
{
    if (summary->has_ended)
        puts(trm_queue_summary_is_success(summary) ? "success" : "failed");
    else
        puts("running");
}

static trm_status find_outcome(const trm_queue_view *view, uint64_t id, trm_queue_summary *out, trm_err *err)
{
    trm_status status = trm_queue_outcome(&view->queue, id, out, err);
    if (status == TRM_OK)
        out->has_ended = trm_queue_view_has_ended(view, out);
    return status;
}

static trm_status show_one(listing *self, uint64_t id, trm_err *err)
{
    trm_queue_summary summary;
    bool is_known = self->given.word && trm_queue_has_ended(&self->dir, id, &summary) &&
                    trm_queue_summary_is_success(&summary);
    trm_status status = is_known ? TRM_OK : open_view(self, err);
    if (status == TRM_OK && !is_known && self->given.word)
        status = find_outcome(&self->view, id, &summary, err);
    else if (status == TRM_OK && !is_known)
        status = trm_queue_view_summarise(&self->view, id, &summary, err);
    if (status != TRM_OK)
        return status;
    if (self->given.failed)
        return print_failed(self, &summary, err);
    if (!self->given.word)
        return trm_queue_view_add(&self->view, &summary, err);
    print_word(&summary);
    return TRM_OK;
}

static trm_status add_without_ids(listing *self, trm_err *err)
{
    trm_status status = open_view(self, err);
    if (status != TRM_OK)
        return status;
    if (self->given.all)
        return trm_queue_view_add_all(&self->view, err);
    if (self->given.json)
        return trm_queue_view_add_current(&self->view, UINT32_MAX, TRM_QUEUE_RECENT_MAX, err);
    return trm_queue_view_add_current(&self->view, UNFINISHED_SHOWN, ENDED_SHOWN, err);
}

static trm_status print_json(const trm_queue_view *view, trm_err *err)
{
    trm_writer out = {0};
    trm_json json = {.out = &out};
    trm_json_object(&json, NULL);
    trm_queue_view_json(view, &json);
    trm_json_close(&json);
    trm_json_line(&json);
    trm_status status = trm_writer_ok(&out) ? TRM_OK : trm_queue_no_memory(err);
    if (status == TRM_OK)
        fwrite(out.data, 1, out.len, stdout);
    trm_writer_close(&out);
    return status;
}

static trm_status show_results(listing *self, trm_err *err)
{
    if (!self->given.results)
        return trm_err_set(err, TRM_EUSAGE, "--follow needs --results NAME");
    if (self->given.ids.count || self->given.all || self->given.json || self->given.word ||
        self->given.failed)
        return trm_err_set(err, TRM_EUSAGE, "--results takes no ID, and no option but --follow and --queue");
    trm_status status = trm_queue_arguments_open(&self->given, self->given.follows, &self->dir, err);
    if (status != TRM_OK)
        return status;
    if (self->given.follows)
        return trm_queue_results_follow(&self->dir, self->given.results, err);
    return trm_queue_results_print(&self->dir, self->given.results, err);
}

static trm_status show(listing *self, trm_err *err)
{
    size_t ids = self->given.ids.count;
    bool is_table = !self->given.word && !self->given.failed;
    if (self->given.results || self->given.follows)
        return show_results(self, err);
    if (self->given.json + self->given.word + self->given.failed > 1)
        return trm_err_set(err, TRM_EUSAGE, "--json, --word and --failed cannot be combined");
    if (!is_table && !ids)
        return trm_err_set(err, TRM_EUSAGE, "--word and --failed need the ID of a submission");
    trm_status status = trm_queue_arguments_open(&self->given, false, &self->dir, err);
    if (status == TRM_OK && !ids)
        status = add_without_ids(self, err);
    for (size_t i = 0; i < ids && status == TRM_OK; i++)
        status = show_one(self, self->given.ids.at[i], err);
    if (status == TRM_OK && self->given.json)
        return print_json(&self->view, err);
    if (status == TRM_OK && is_table)
        trm_queue_view_print(&self->view);
    return status;
}

int trm_queue_list_command(int argc, char **argv)
{
    listing self = {0};
    trm_err err = {0};
    trm_status status = trm_queue_arguments_read(&self.given, TRM_IN_QUEUE, argc, argv, &err);
    if (status == TRM_OK)
        status = show(&self, &err);
    trm_queue_view_close(&self.view);
    return trm_queue_arguments_end(&self.given, status, TRM_EXIT_DONE, &err);
}
