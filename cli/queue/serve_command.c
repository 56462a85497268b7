/* `trireme serve`: makes this host or batch job an allocation of a queue.
 *
 *     evict dead allocations ─▶ join ─▶ run a launch until it is idle or stopped ─▶ leave
 *
 * The exit status is the launch's, whether or not commands have failed. If this process dies or cannot
 * leave, other allocations evict it and take over its commands. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/run/serve_options.h"
#include "cli/run/under_mpirun.h"
#include "inspect/commands/queue_view.h"
#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/os/watchdog.h"

#include <inttypes.h>

/* While this allocation is still in the table, the view can tell what it lacked. */
static void say_what_remains(trm_queue_view *view)
{
    if (trm_queue_view_begin(view, trm_clock_wall_ms(), NULL) != TRM_OK ||
        trm_queue_view_add_current(view, 1, 0, NULL) != TRM_OK)
        return;
    TRM_FOR_EACH (row, &view->rows) {
        if (strcmp(row->state, "queued") == 0)
            trm_warn("%" PRIu64 " stays in the queue: %s", row->is.id, row->why);
    }
}

typedef struct service {
    uint64_t allocation;
    uint64_t failed; /* the queue's commands, before it joined */
    bool is_new;     /* the queue has had no submission */
} service;

static trm_status join(const trm_queue_dir *dir, service *self, trm_err *err)
{
    trm_queue queue;
    trm_queue_entry entry = {0};
    self->allocation = trm_queue_member_join(&entry, false);
    trm_status status = trm_queue_open(&queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_evict_dead(&queue, err);
    if (status == TRM_OK)
        status = trm_queue_append(&queue, &entry, NULL, err);
    self->failed = queue.table.failed;
    self->is_new = !queue.table.ended && !queue.table.submissions.count;
    trm_queue_close(&queue);
    return status;
}

static void leave(const trm_queue_dir *dir, const service *self, int code)
{
    trm_queue_view view = {0};
    trm_err err = {0};
    trm_status status = trm_queue_open(&view.queue, dir, &err);
    if (status == TRM_OK && code == TRM_EXIT_DONE)
        say_what_remains(&view);
    if (status == TRM_OK)
        status = trm_queue_member_leave(&view.queue, self->allocation, &err);
    if (status == TRM_OK && view.queue.table.failed > self->failed)
        trm_warn("%" PRIu64 " of the queue's commands failed meanwhile: see `trireme queue`",
                 view.queue.table.failed - self->failed);
    if (status != TRM_OK && (code == TRM_EXIT_DONE || code == TRM_EXIT_INTERRUPTED))
        trm_warn("%s; other allocations will take over this one's commands", err.text);
    trm_queue_view_close(&view);
}

static trm_status serve(trm_serve_options *options, int *code, trm_err *err)
{
    const trm_queue_arguments *given = &options->given;
    service self = {0};
    uint64_t io_timeout_ms = trm_spec_io_timeout_ms(&options->run.spec);
    trm_queue_dir dir;
    if (trm_under_mpirun_divide(&options->run, trm_queue_arguments_path(given), TRM_DIGEST_ALL, code))
        return TRM_OK;
    trm_queue_guard_calls(io_timeout_ms);
    trm_status status = trm_queue_arguments_open(given, true, &dir, err);
    if (status == TRM_OK)
        status = join(&dir, &self, err);
    if (status != TRM_OK)
        return status;
    if (!options->run.spec.quiet)
        trm_info("serving %s%s%s", self.is_new ? "the empty queue " : "", dir.path,
                 given->idle ? "" : " until it is stopped (--idle ends it sooner)");
    *code =
        trm_queue_member_launch(&dir, self.allocation, false, &options->line, "trireme serve", io_timeout_ms);
    leave(&dir, &self, *code);
    return TRM_OK;
}

int trm_serve_command(int argc, char **argv)
{
    trm_serve_options options;
    trm_err err = {0};
    trm_status status = trm_serve_options_read(&options, argc, argv, &err);
    int code = TRM_EXIT_DONE;
    if (status == TRM_OK)
        status = serve(&options, &code, &err);
    trm_watchdog_stop();
    if (status == TRM_EUSAGE && !trm_under_mpirun_speaks())
        code = TRM_EXIT_USAGE;
    else if (status != TRM_OK)
        code = trm_queue_report_error(status, &err);
    trm_serve_options_close(&options);
    return trm_under_mpirun_end(code);
}
