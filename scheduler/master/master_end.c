/* How a job and its master end: the verdict, the last checkpoint, and the flush of the log. */
#include "scheduler/master/master_self.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "scheduler/master/tasks/time_limit.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define SAVED_FLUSH_MS 2000u /* at least, for the log to take the last checkpoint */

/* Whether to keep a failed job's runs in scratch. As after an interrupt, the same command then runs only the
 * unfinished tasks. False if no committed run can be of use. */
static bool keeps_runs(const trm_master *self)
{
    const trm_table_job *job = self->turn.job;
    if (self->config.spec->reuse.helps)
        return false;
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (job->stages.at[i].partitions && job->stage[i].committed && trm_table_may_want(job, i))
            return true;
    return false;
}

void trm_master_set_end(trm_master *self, uint32_t exit_code, bool keep_runs, const char *text)
{
    bool is_resumed = !self->config.spec->reuse.helps;
    self->end = (trm_end){.exit_code = exit_code, .keep_runs = keep_runs && is_resumed};
    snprintf(self->end.text, sizeof self->end.text, "%s", text);
}

static void propose_finish(trm_master *self, trm_job_state state)
{
    trm_finish command = {.epoch = self->turn.epoch,
                          .state = (uint32_t)state,
                          .exit_code = self->end.exit_code,
                          .wall_ms = self->turn.wall_ms};
    memcpy(command.text, self->end.text, sizeof command.text);
    trm_finish_encode(&command, trm_proposals_begin(self->proposals, TRM_COMMAND_FINISH));
    trm_proposals_end(self->proposals);
}

void trm_master_finish(trm_master *self, trm_job_state state, uint32_t exit_code, const char *text)
{
    if (self->turn.life >= TRM_LIFE_FLUSH)
        return;
    self->turn.life = TRM_LIFE_FLUSH;
    trm_master_set_end(self, exit_code, state == TRM_JOB_FAILED && keeps_runs(self), text);
    if (self->turn.job->state != TRM_JOB_RUNNING)
        return; /* the log already records the end */
    self->owes_finish = (self->end.keep_runs || self->is_in_vain) && self->stalls;
    if (!self->owes_finish)
        propose_finish(self, state);
}

void trm_master_interrupt(trm_master *self, const char *why)
{
    self->is_out_of_time = false;
    if (self->turn.life >= TRM_LIFE_FLUSH)
        return;
    self->turn.interrupted = true;
    self->turn.life = self->turn.life == TRM_LIFE_RUN ? TRM_LIFE_FLUSH : TRM_LIFE_END;
    trm_master_set_end(self, TRM_EXIT_INTERRUPTED, true, why);
}

/* Stops the job because no rank can continue it. It can be resumed later. */
void trm_master_give_up(trm_master *self, trm_status status, const char *why)
{
    if (self->turn.life >= TRM_LIFE_END)
        return;
    trm_error("the job stops here: %s", why);
    trm_master_set_end(self, (uint32_t)trm_exit_code_of(status), true, why);
    self->turn.life = TRM_LIFE_END;
}

/* Stops this master from sending or writing. If the job is already over, the master stays to announce that:
 * it may have lost its quorum only because voters have exited. */
static void step_down(trm_master *self, trm_ending ending, trm_status status, const char *why)
{
    if (self->deposed || self->turn.life >= TRM_LIFE_END)
        return;
    if (ending == TRM_ENDING_DEPOSED)
        self->deposed = true;
    else
        self->unable = status;
    snprintf(self->why, sizeof self->why, "%s", why);
    trm_debug("this rank is no longer the leader: %s", why);
}

void trm_master_obey_verdict(trm_master *self)
{
    trm_ending ending = self->verdict.ending;
    trm_status status = self->verdict.status;
    const char *why = self->verdict.why;
    self->verdict.ending = TRM_ENDING_NONE;
    switch (ending) {
    case TRM_ENDING_NONE:
        break;
    case TRM_ENDING_INTERRUPT:
        trm_master_interrupt(self, why);
        self->is_out_of_time = true;
        break;
    case TRM_ENDING_FAIL:
        trm_master_finish(self, TRM_JOB_FAILED, (uint32_t)trm_exit_code_of(status), why);
        break;
    case TRM_ENDING_UNABLE:
    case TRM_ENDING_DEPOSED:
        if (ending == TRM_ENDING_DEPOSED || self->config.may_be_followed) {
            step_down(self, ending, status, why);
            break;
        } /* fall through */
    case TRM_ENDING_GIVE_UP:
        trm_master_give_up(self, status, why);
        break;
    }
}

bool trm_master_has_stepped_down(const trm_master *self)
{
    return self->deposed || self->unable != TRM_OK;
}

bool trm_master_deposed(const trm_master *self, trm_err *why)
{
    if (self->deposed)
        trm_err_set(why, TRM_EFENCED, "%.500s", self->why);
    return self->deposed;
}

bool trm_master_is_unable(const trm_master *self, trm_end *end)
{
    if (self->unable == TRM_OK || self->deposed)
        return false;
    *end = (trm_end){.exit_code = (uint32_t)trm_exit_code_of(self->unable), .keep_runs = true};
    memcpy(end->text, self->why, sizeof end->text);
    return true;
}

void trm_master_end_here(trm_master *self)
{
    trm_status why = self->unable;
    self->unable = TRM_OK;
    trm_master_give_up(self, why, self->why);
}

/* A batch script would requeue such a job for ever. Only a resumed launch shows that scratch does not last.
 */
static bool keeps_nothing(const trm_master *self)
{
    if (!self->is_out_of_time || !self->config.spec->has_full_time || self->turn.follows)
        return false;
    if (trm_tasks_keep_progress(self->tasks) || self->reuse)
        return false;
    return trm_outputs_were_missing(self->outputs) && !trm_checkpoints_keep_progress(self->checkpoints) &&
           trm_time_limit_progress(&self->turn) == self->progress;
}

/* A save is due at the time limit, but a task makes it only when its step ends. The status goes out with END,
 * so a launch that would fail for lack of progress must wait for that save first. */
static bool awaits_first_save(const trm_master *self, uint64_t *wake_ns)
{
    uint64_t limit_ns = trm_time_limit_ns(self->config.spec);
    uint64_t end_ns = limit_ns + (TRM_SAVE_STOP_MS + TRM_PULSE_MS) * TRM_NS_PER_MS;
    if (!self->config.submission->metadata.has_user_code || !trm_spec_can_resume(self->config.spec))
        return false;
    if (self->turn.now_ns < limit_ns || self->turn.now_ns >= end_ns)
        return false;
    trm_wake_at(wake_ns, end_ns);
    return true;
}

void trm_master_stop_step(trm_master *self, uint64_t *wake_ns)
{
    self->turn.is_saving = trm_checkpoints_stop(self->checkpoints, self->is_out_of_time, wake_ns);
    if (keeps_nothing(self))
        self->turn.is_saving |= awaits_first_save(self, wake_ns);
    if (!self->flush_ns)
        self->flush_ns = trm_turn_in(&self->turn, TRM_FLUSH_MS);
    if (self->turn.is_saving && self->flush_ns < trm_turn_in(&self->turn, SAVED_FLUSH_MS))
        self->flush_ns = trm_turn_in(&self->turn, SAVED_FLUSH_MS);
}

/* The log has no FINISH yet, so the failure can still become a stop. */
static void stop_instead(trm_master *self, uint64_t *wake_ns)
{
    assert(self->owes_finish && self->turn.job->state == TRM_JOB_RUNNING);
    self->owes_finish = self->is_in_vain = false;
    self->turn.interrupted = self->is_out_of_time = true;
    trm_master_set_end(self, TRM_EXIT_INTERRUPTED, true,
                       "stopped shortly before the time limit; run the same command to resume the job");
    trm_master_stop_step(self, wake_ns);
}

void trm_master_fail_step(trm_master *self, uint64_t *wake_ns)
{
    if (self->is_in_vain && trm_tasks_keep_progress(self->tasks)) {
        stop_instead(self, wake_ns);
        return;
    }
    self->turn.is_saving = trm_checkpoints_stop(self->checkpoints, false, wake_ns);
    if (self->is_in_vain)
        self->turn.is_saving |= awaits_first_save(self, wake_ns);
    self->owes_finish = self->turn.is_saving;
    if (!self->owes_finish)
        propose_finish(self, TRM_JOB_FAILED);
}

static void end_flush(trm_master *self)
{
    self->turn.life = TRM_LIFE_END;
    /* Commits may have been on their way when the job failed. */
    if (!self->turn.interrupted && self->turn.job->state == TRM_JOB_FAILED)
        self->end.keep_runs |= keeps_runs(self);
    if (keeps_nothing(self))
        trm_master_set_end(
            self, TRM_EXIT_FAILED, true,
            "this launch only restored or repeated finished work until the time limit, and saved nothing, so "
            "the next would get no further: give the job more time, room for checkpoints in its state "
            "directory, or a --scratch that outlasts the allocation");
}

/* Whether the log has everything that it needs before the job ends. */
static bool is_flushed(trm_master *self, uint64_t *wake_ns)
{
    if (!self->turn.interrupted)
        return self->turn.job->state != TRM_JOB_RUNNING && !trm_publish_writes_manifest(self->publish);
    if (self->turn.is_saving || !self->flush_ns)
        return false;
    trm_wake_at(wake_ns, self->flush_ns);
    if (self->turn.now_ns >= self->flush_ns)
        return true;
    trm_wake_at(wake_ns, trm_turn_in(&self->turn, TRM_SEND_AGAIN_MS));
    return trm_publish_is_idle(self->publish) && trm_proposals_secure(self->proposals);
}

void trm_master_flush_step(trm_master *self, uint64_t *wake_ns)
{
    if (self->turn.life == TRM_LIFE_FLUSH && is_flushed(self, wake_ns))
        end_flush(self);
}

bool trm_master_ended(const trm_master *self, trm_end *end)
{
    if (self->turn.life >= TRM_LIFE_END)
        *end = self->end;
    return self->turn.life == TRM_LIFE_ENDED;
}
