/* Decides on retries, probation and second attempts. It does no I/O: other modules tell it how attempts have
 * ended, and carry out its answers.
 *
 * A failure may be due to the task, to its place, or to an outage, such as that of a licence server. A place
 * is a host, or a rank if the job has only one host. An attempt shows life while it uses CPU time.
 *
 * 1. A finished result counts, whichever attempt has it, unless a repeat may have overwritten its files.
 *    No failure cancels another attempt.
 * 2. A failure counts against --max-attempts, unless the attempt had saved progress, or had run
 *    beside another attempt of its task.
 * 3. Two failures or lost races in a row put a place on probation, and a success ends that. The place
 *    gets one task after each pause, with exponential back-off. If all places are on probation, the
 *    pauses stay short.
 * 4. A first retry prefers a healthier place. Later retries and trial runs wait for the healthiest, but
 *    while several wait, each may test one place that has failed. A failure there does not count.
 * 5. A verdict needs a control. A task's third and last runs are deferred until a task that was ordered
 *    later has succeeded, or TRM_OUTAGE_MS have passed. So an outage costs at most two attempts. A case that
 *    is alone in failing waits only TRM_LONE_CRASH_MS at the end of its stage, unless it could be skipped:
 * the same command repeats nothing else. A verdict on a case also needs a run without company (lone_runs.h).
 * 6. An overdue attempt gets a second one, each time after twice as long. It gets none if it has files
 *    of its own, if a second one was stopped for writing, or if it is cut by records and shows life. Without
 *    life it gets a warning, and if its task writes files or has failed, it is restarted after
 *    --io-timeout. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_RETRY_POLICY_H
#define TRM_SCHEDULER_MASTER_TASKS_RETRY_POLICY_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/tasks/tasks.h"

#define TRM_OUTAGE_MS 25000u /* the longest outage that costs no task or record */
#define TRM_LONE_CRASH_MS 900u

typedef struct trm_policy trm_policy;

/* Takes the failures under earlier masters from the job table. Borrows its arguments. TRM_ENOMEM. */
trm_status trm_policy_create(trm_policy **out, const trm_turn *turn, trm_ranks *ranks, trm_tasks *tasks,
                             const trm_attempts *attempts, trm_err *err);
void trm_policy_destroy(trm_policy *self); /* NULL is fine */

/* ---- Places ---- */

/* Of these, a failure must be one that counts. With `backs_off`, it also lengthens the place's pause. */
void trm_policy_succeeded(trm_policy *self, const trm_running *attempt);
void trm_policy_failed(trm_policy *self, uint32_t rank, bool backs_off);
void trm_policy_overtaken(trm_policy *self, const trm_running *attempt); /* or restarted */
void trm_policy_wasted(trm_policy *self, uint32_t rank, bool has_hung);  /* a second attempt */
void trm_policy_ordered(trm_policy *self, uint32_t rank);                /* a second attempt */
void trm_policy_assigned(trm_policy *self, uint32_t task, uint32_t rank, bool tests_place); /* while queued */

/* Returns when the rank may get one task of the ordinary queues, or 0 if it may get any number. */
uint64_t trm_policy_ready_ns(trm_policy *self, uint32_t rank);
/* These rank the places for a task, and for a second attempt. Less is better. */
unsigned trm_policy_risk(const trm_policy *self, uint32_t task, uint32_t rank);
unsigned trm_policy_risk_beside(const trm_policy *self, const trm_running *first, uint32_t rank);
/* Whether a task of TRM_QUEUE_SUSPECT may run on the rank. */
bool trm_policy_admits(trm_policy *self, uint32_t task, uint32_t rank);
/* Whether it may run there nevertheless. After an outage all tasks may be suspect, and the first place to
 * succeed would be the only one at work. */
bool trm_policy_may_test(trm_policy *self, uint32_t task, uint32_t rank);
/* Whether a failure was that of such a test. It then counts against the place alone. */
bool trm_policy_blames_place(trm_policy *self, const trm_running *attempt, const trm_report *report);

/* ---- Retries ---- */

/* Whether a later attempt may have overwritten the files of one that the master had given up. */
bool trm_policy_is_spoilt(const trm_policy *self, uint32_t task, uint32_t attempt);
/* Whether several tasks have failed at about the same time. A last run then needs the whole wait. */
bool trm_policy_has_burst(const trm_policy *self);
/* Whether a failure counts. */
bool trm_policy_counts(trm_policy *self, const trm_running *attempt, const trm_report *report);
/* Whether the task must first fail in TRM_QUEUE_LONE. */
bool trm_policy_needs_lone_run(const trm_policy *self, uint32_t task);
/* Chooses the queue for the next ordinary attempt of a task that is not queued. */
void trm_policy_plan_retry(trm_policy *self, uint32_t task);
/* Whether everything has failed for longer than an outage lasts, so that another wait would show nothing. */
bool trm_policy_is_hopeless(trm_policy *self);
/* How long deferred tasks wait for a control. */
uint32_t trm_policy_patience_ms(const trm_policy *self);
/* Whether so many tasks have failed for good that the others are not worth running. */
bool trm_policy_gives_up(const trm_policy *self, uint32_t stage, uint32_t failed_tasks);
/* Releases the deferred tasks whose wait is over. */
void trm_policy_step(trm_policy *self, uint64_t *wake_ns);

/* ---- Running attempts ---- */

typedef enum trm_remedy {
    TRM_REMEDY_NONE = 0,
    TRM_REMEDY_SECOND_ATTEMPT,
    TRM_REMEDY_CANCEL_FIRST,
    TRM_REMEDY_CANCEL_SECOND,
    TRM_REMEDY_RESTART, /* it hangs: cancel it, and queue the task */
    TRM_REMEDY_REDO     /* the same, because two attempts may have written the same files */
} trm_remedy;

bool trm_policy_is_overdue(const trm_policy *self, const trm_running *attempt);
trm_remedy trm_policy_judge(const trm_policy *self, const trm_running *first);

typedef enum trm_concern {
    TRM_CONCERN_NONE = 0,
    TRM_CONCERN_LIFELESS, /* once for a place, until a task succeeds there */
    TRM_CONCERN_SLOW      /* once for all: it may be long, or poll for something that never comes */
} trm_concern;

/* Call it for each attempt every few seconds. Returns what to warn of now. */
trm_concern trm_policy_observe(trm_policy *self, const trm_running *attempt);

#endif
