#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_work.h"

#include "cli/farm/farm_join.h"
#include "cli/farm/farm_launch.h"
#include "cli/farm/farm_output.h"
#include "cli/farm/farm_plan.h"
#include "cli/farm/farm_warnings.h"
#include "inspect/export/metrics.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/results/manifest.h"

static int say_done(const trm_farm *self)
{
    trm_metrics metrics = {0};
    if (!self->quiet)
        trm_info("done already: %s", self->output);
    trm_metrics_begin(&metrics, self->run.metrics, &self->run.spec);
    trm_metrics_end(&metrics, TRM_EXIT_DONE);
    return TRM_EXIT_DONE;
}

static bool would_empty_result(const trm_farm *self)
{
    trm_each_counts counts;
    if (self->values.commands || !self->has_result)
        return false;
    return !self->is_farm || trm_each_read_counts(&counts, self->output, NULL) != TRM_OK || counts.commands;
}

static trm_status begin_submission(trm_farm *self, int *code, trm_err *err)
{
    uint64_t allocation;
    if (self->is_farm && self->has_result && !self->submissions.latest.id && !self->run.spec.overwrite)
        return trm_farm_output_recognise(self, code, err);
    if (would_empty_result(self))
        return trm_err_set(err, TRM_EINPUT,
                           "the list of values is empty, so the result in '%.600s' is not replaced",
                           self->output);
    trm_status status = trm_farm_submit(self, &allocation, err);
    if (status == TRM_EOF) {
        status = trm_farm_warnings_recall(self, "changed-file", err); /* the file may be gone by now */
        if (status == TRM_OK)
            status = trm_farm_warnings_conclude(self, err);
        if (status == TRM_OK)
            *code = say_done(self);
        return status;
    }
    if (status == TRM_OK)
        status = trm_farm_submissions_read(&self->submissions, &self->latest, &self->queue, err);
    return status == TRM_OK ? trm_farm_launch(self, code, allocation, true, err) : status;
}

trm_status trm_farm_work(trm_farm *self, int *code, trm_err *err)
{
    trm_status status = TRM_AGAIN;
    uint32_t of_command_line = self->warnings.len;
    /* Each turn means that another has begun a submission, or may have left one. */
    while (status == TRM_AGAIN) {
        self->warnings.len = of_command_line;
        status = trm_farm_look(self, err);
        if (status != TRM_OK)
            return status;
        /* Those who are still there after a submission has ended are about to leave. */
        bool is_running = self->queue.table.allocations.count && self->submissions.latest.id &&
                          !self->submissions.latest.has_ended;
        status = is_running ? trm_farm_join(self, code, err) : begin_submission(self, code, err);
    }
    return status;
}
