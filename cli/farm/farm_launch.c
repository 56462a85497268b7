#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_launch.h"

#include "cli/farm/farm_output.h"
#include "cli/farm/farm_repair.h"
#include "cli/farm/farm_time.h"
#include "cli/farm/farm_watch.h"
#include "jobs/model/exit_code.h"

#include <assert.h>
#include <inttypes.h>

#define TASK_COMMANDS 256u
#define TASKS_MAX 32u /* each reads the submission's whole log */

static int run_job(trm_farm *self, uint64_t allocation, bool writes_output)
{
    const trm_farm_submission *submission = &self->submissions.latest;
    trm_run_line *line = &self->line;
    uint64_t tasks = self->values.commands / TASK_COMMANDS + 1;
    int argc;
    trm_run_line_argv(line, &argc);
    if (!trm_farm_time_pass_on(self))
        return TRM_EXIT_INTERRUPTED;
    if (self->is_farm) /* its results are all kept, so the farm may replace its own output */
        trm_run_line_put(line, "--overwrite");
    trm_run_line_put(line, "--farm=%" PRIu64, self->values.commands);
    trm_run_line_put(line, "--work-farm=%" PRIu64, submission->id);
    trm_run_line_put(line, "--tasks=%" PRIu64, tasks < TASKS_MAX ? tasks : TASKS_MAX);
    trm_run_line_put(line, "--param=rounds=%" PRIu64, submission->id);
    /* With the time, a job that another queue has left in this output is never taken for this one. */
    trm_run_line_put(line, "--param=list=%" PRIu64, submission->list ^ self->latest.submitted_ms);
    trm_run_line_put(line, "--param=guard=%u", submission->guard);
    trm_warnings *own = trm_warnings_capture(NULL);
    int code = trm_queue_member_launch(&self->queue.dir, allocation, writes_output, line, "trireme each",
                                       trm_spec_io_timeout_ms(&self->run.spec));
    trm_warnings_capture(own);
    self->has_launched = true;
    trm_run_line_cut(line, argc);
    return code;
}

/* An evicted writer may wake and note the same success first, which a second look shows. */
static trm_status conclude(trm_farm *self, int launch_code, trm_err *err)
{
    trm_status status = trm_farm_output_conclude(self, launch_code, err);
    if (status == TRM_ELAUNCH && launch_code == TRM_EXIT_DONE)
        status = trm_farm_output_conclude(self, launch_code, err);
    return status;
}

trm_status trm_farm_launch(trm_farm *self, int *code, uint64_t allocation, bool writes_output, trm_err *err)
{
    trm_farm_watch watch = {.dir = self->queue.dir,
                            .submission = self->latest,
                            .shows_output = self->is_temporary,
                            .frees_output = self->is_temporary};
    trm_err why = {0};
    assert(allocation);
    trm_queue_checkpoint(&self->queue);
    if (writes_output)
        trm_farm_repair_prepare(self);
    trm_farm_watch_begin(&watch);
    int launch_code = run_job(self, allocation, writes_output);
    trm_status noted = writes_output ? conclude(self, launch_code, &why) : TRM_OK;
    trm_queue_member_leave(&self->queue, allocation, NULL); /* or the next `trireme each` evicts it */
    trm_status status = trm_farm_watch_end(&watch, code, launch_code == TRM_EXIT_INTERRUPTED, err);
    if (status != TRM_OK || *code != TRM_EXIT_DONE)
        return status;
    if (noted != TRM_OK)
        trm_error("%s; run the same command again", why.text);
    *code = launch_code;
    if (launch_code == TRM_EXIT_DONE && noted != TRM_OK)
        *code = TRM_EXIT_LAUNCH;
    if (*code != TRM_EXIT_DONE)
        return TRM_OK;
    if (!writes_output)
        return TRM_AGAIN;
    *code = trm_farm_output_report(self);
    return TRM_OK;
}
