/* What must hold in a costly history (master_costly.h):
 *
 * 1. After the last passing fault, the job ends within a bound.
 * 2. Without bad tasks, it succeeds and skips nothing, whichever leaders die.
 * 3. With bad tasks, it skips exactly those, or fails with all good ones done, unless most were bad so far.
 * 4. Speculation is harmless. 2 and 3 hold with it as without it, although tasks fail beside a second
 * attempt. A task that works gets none if it writes files or is cut by records.
 * 5. No finished result is dropped, and second attempts stay within their budget.
 * 6. A place where tasks fail gets at most its executors and 8 more, and then one per minute.
 * 7. A run that a rank has held for two intervals is in the checkpoint, whatever has happened to others.
 * 8. An overdue attempt that has shown no life for a minute has got a warning. */
#include "tests/simulation/master_costly.h"

#define PATIENCE_NS (30 * TRM_NS_PER_S)
#define MINUTE_NS (60 * TRM_NS_PER_S)
#define DELAY_NS (3 * TRM_NS_PER_S) /* for heartbeats, scans and the log */
#define INTERVAL_NS_MIN (10 * TRM_NS_PER_S)
#define INTERVALS_OF_LAUNCH 50u
#define SPARE_TASKS 8u

static uint32_t executors_of_kind(const history *self, place_kind kind)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->ranks; i++)
        count += self->costly->place[place_of(self, i)] == kind;
    return count * self->costly->executors;
}

static uint64_t longest_ns(const history *self)
{
    return self->costly->longest_ns * (executors_of_kind(self, SLOW) ? SLOWNESS : 1);
}

/* Whether `ns` have passed since then, and since the last fault. */
static bool is_over(const history *self, uint64_t since_ns, uint64_t ns)
{
    return self->now_ns > since_ns + ns && self->now_ns > self->costly->calm_ns + ns;
}

static void check_time(history *self)
{
    uint32_t executors = executors_of_kind(self, SOUND);
    if (!executors)
        abort();
    uint64_t work_ns = self->costly->work_ns / executors + longest_ns(self);
    uint64_t attempt_ns = TRM_IO_TIMEOUT_MS_DEFAULT * TRM_NS_PER_MS + longest_ns(self);
    if (is_over(self, 0, 2 * work_ns + TRM_ATTEMPTS_DEFAULT * attempt_ns + PATIENCE_NS))
        fail(self, "property 1: the job takes too long", 0);
}

void check_second_attempt(history *self, const costly_attempt *first)
{
    bool is_unreported =
        self->was_silent && first->began_ns + TRM_PULSE_MS * TRM_NS_PER_MS > self->costly->paused_ns;
    if (first->fate.is_idle || is_unreported)
        return;
    if (first->fate.has_own_files)
        fail(self, "property 4: a second attempt overwrites the files of a task", first->task);
    if (self->metadata.job[0].by_records && !self->was_silent)
        fail(self, "property 4: a record that is being computed gets a second attempt", first->task);
}

static void check_result(history *self, uint32_t number)
{
    uint64_t finished_ns = self->costly->task[number].finished_ns;
    if (finished_ns && !job_of(self)->task[number].counted && is_over(self, finished_ns, DELAY_NS))
        fail(self, "property 5: a finished result is dropped", number);
}

static void check_saved(history *self, uint32_t number)
{
    costly_task *task = &self->costly->task[number];
    uint64_t interval_ns = INTERVAL_NS_MIN + (self->now_ns - self->costly->began_ns) / INTERVALS_OF_LAUNCH;
    if (!trm_table_is_unsaved(&job_of(self)->task[number]))
        task->unsaved_ns = 0;
    else if (!task->unsaved_ns)
        task->unsaved_ns = self->now_ns;
    else if (is_over(self, task->unsaved_ns, 2 * interval_ns))
        fail(self, "property 7: a run is neither saved nor computed again", number);
}

static void check_warning(history *self, const costly_attempt *at)
{
    uint64_t silent_ns = 2 * longest_ns(self) + MINUTE_NS + 2 * DELAY_NS;
    if (at->runs && at->fate.is_idle && !self->costly->has_warned && is_over(self, at->began_ns, silent_ns))
        fail(self, "property 8: an attempt hangs without a warning", at->task);
}

void check_costly_step(history *self)
{
    if (!job_of(self) || job_of(self)->state != TRM_JOB_RUNNING)
        return;
    check_time(self);
    for (uint32_t i = 0; i < self->spec.tasks; i++) {
        check_result(self, i);
        check_saved(self, i);
    }
    for (uint32_t rank = 0; rank < self->ranks; rank++)
        for (uint32_t i = 0; i < COSTLY_EXECUTORS_MAX; i++)
            check_warning(self, &self->costly->attempt[rank][i]);
}

static void check_verdicts(history *self, const trm_end *end)
{
    const trm_table_job *job = job_of(self);
    const costly *world = self->costly;
    bool must_fail = world->bad_tasks && !self->spec.skips_max;
    bool may_stop_early = must_fail && world->bad_tasks > job->stage[0].committed + 3;
    if (end->exit_code != must_fail) {
        fprintf(stderr, "%s\n", end->text);
        fail(self, "property 2: the job has ended with", end->exit_code);
    }
    for (uint32_t i = 0; i < self->spec.tasks; i++) {
        const trm_table_skip *skips;
        bool is_good = !is_bad(&world->task[i]);
        if (is_good && trm_table_skips(job, i, &skips))
            fail(self, "property 3: a good record is skipped", i);
        if (is_good && !job->task[i].counted && !may_stop_early)
            fail(self, "property 3: a good task is not done", i);
    }
}

/* Beyond their budget, second attempts run one at a time. A new leader has a new budget. */
static void check_copies(history *self)
{
    const costly *world = self->costly;
    uint64_t budget = (SPARE_TASKS + self->spec.tasks / 10) * self->elections;
    if (world->copies_ns > budget * longest_ns(self) + self->now_ns - world->began_ns)
        fail(self, "property 5: second attempts waste too much", world->copies_ns / TRM_NS_PER_MS);
}

/* Only where nothing else fails or seems to hang can the master tell which places are bad. */
static void check_bad_places(history *self)
{
    const costly *world = self->costly;
    uint64_t executors = self->ranks / world->places * world->executors;
    uint64_t most =
        (executors + SPARE_TASKS) * self->elections + (self->now_ns - world->began_ns) / MINUTE_NS;
    if (world->bad_tasks || world->outage_ns || self->was_silent || world->has_warned ||
        !self->metadata.job[0].by_records)
        return;
    for (uint32_t i = 0; i < self->spec.tasks; i++)
        if (world->task[i].kind == CRASHES_ONCE)
            return;
    for (uint32_t i = 0; i < world->places; i++)
        if ((world->place[i] == FAILS_AT_ONCE || world->place[i] == FAILS_LATE) && world->begun[i] > most)
            fail(self, "property 6: a bad place gets too many tasks", world->begun[i]);
}

void check_costly_end(history *self, const trm_end *end)
{
    check_verdicts(self, end);
    check_copies(self);
    check_bad_places(self);
}
