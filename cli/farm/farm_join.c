#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_join.h"

#include "cli/farm/farm_election.h"
#include "cli/farm/farm_launch.h"
#include "cli/farm/farm_output.h"
#include "cli/farm/farm_plan.h"
#include "cli/farm/farm_time.h"
#include "cli/farm/farm_warnings.h"
#include "jobs/model/exit_code.h"
#include "jobs/queue/queue_attempts.h"
#include "jobs/queue/queue_patrol.h"
#include "launcher/job_watch.h"
#include "runtime/base/clock.h"
#include "runtime/base/signals.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/takeover.h"

#include <assert.h>
#include <poll.h>

#define WAIT_MS_MIN 20
#define WAIT_MS_MAX 2000
#define DOUBT_MS 250
#define SAYS_WAIT_MS 1000     /* the pause has grown to this after some seconds */
#define DYING_LOOKS_MAX 1500u /* of WAIT_MS_MIN, for the ranks of a dead launcher */
#define DYING_LOOKS_QUIET 50u
#define RECENT_MS 2000u /* a leader writes its status every second */

/* ---- Who has died ---- */

static bool is_held(const trm_farm *self)
{
    return trm_state_in_use(self->output, trm_fs_posix());
}

/* Only saves a joiner the watch: with a wrong clock, await_writer frees the output later. */
static bool has_just_written(const trm_farm *self)
{
    return trm_job_record_read(&self->run.spec).written_ms + RECENT_MS > trm_clock_wall_ms();
}

/* Takes the lock away if a dead host holds it, which takes a while. Returns whether it has become free. */
static bool frees_output(const trm_farm *self)
{
    return is_held(self) && trm_takeover_output(&self->run.spec, trm_fs_posix(), NULL) == TRM_OK &&
           !is_held(self);
}

/* Also sees a holder on another host where locks are local. The first launch creates the lock's directory. */
static bool is_surely_free(const trm_farm *self)
{
    trm_file *lock;
    trm_status status = trm_state_dir_hold(&lock, &self->run.spec, trm_fs_posix(), NULL);
    if (status == TRM_OK)
        trm_fs_posix()->ops->close(lock);
    return status == TRM_OK || status == TRM_ELOST;
}

/* The output's lock tells sooner than silence that the writer has died, as before a requeue. The table is
 * older than the look at the lock, and meanwhile the writer may have come to a state in which it needs none.
 */
static trm_status evict_writer(trm_farm *self, trm_queue_allocation writer, trm_err *err)
{
    const trm_queue_table *table = &self->queue.table;
    uint64_t ended = table->ended;
    assert(writer.profile.writes_output);
    if (!is_surely_free(self))
        return TRM_OK;
    trm_status status = trm_queue_follow(&self->queue, err);
    self->doubts_writer = trm_farm_writer_of(table); /* a successor has not been judged yet */
    const trm_queue_allocation *now = trm_queue_table_allocation(table, writer.by.allocation);
    if (status != TRM_OK || !now)
        return status;
    self->doubts_writer = now->last_entry != writer.last_entry || table->ended != ended;
    if (!self->doubts_writer)
        status = trm_queue_evict(&self->queue, writer.by.allocation, trm_clock_wall_ms(), err);
    return status == TRM_EFENCED ? TRM_OK : status;
}

static void await_ranks(const trm_farm *self, const trm_queue_allocation *dead)
{
    for (unsigned looks = 0; looks < DYING_LOOKS_MAX && is_held(self) && !trm_stop_is_pending(); looks++) {
        if (looks == DYING_LOOKS_QUIET && !self->quiet)
            trm_info("%s has died: waiting for its ranks to end", dead->profile.label);
        poll(NULL, 0, WAIT_MS_MIN);
    }
}

static trm_owner_verdict observe(trm_farm *self, const trm_queue_allocation *writer)
{
    trm_farm_writer_signs signs = {.life = trm_queue_life_of(&writer->profile)};
    if (signs.life == TRM_QUEUE_DEAD)
        await_ranks(self, writer);
    signs.is_locked = is_held(self);
    signs.wall_ms = trm_clock_wall_ms();
    if (self->judged_entry != writer->last_entry) /* another writer, or a sign of life */
        self->unheld_ns = 0;
    self->judged_entry = writer->last_entry;
    if (self->unheld_ns)
        signs.doubted_ms = (trm_clock_now_ns() - self->unheld_ns) / TRM_NS_PER_MS;
    trm_owner_verdict verdict = trm_farm_judge_writer(&self->queue.table, signs);
    if (verdict == TRM_OWNER_HOLDS)
        self->unheld_ns = 0;
    if (verdict == TRM_OWNER_IN_DOUBT && !self->unheld_ns)
        self->unheld_ns = trm_clock_now_ns();
    return verdict;
}

trm_status trm_farm_look(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *writer = trm_farm_writer_of(&self->queue.table);
    trm_owner_verdict verdict = writer ? observe(self, writer) : TRM_OWNER_UNPROVEN;
    self->doubts_writer = verdict == TRM_OWNER_IN_DOUBT;
    if (verdict == TRM_OWNER_HOLDS)
        return trm_farm_output_look(self, err);
    trm_status status = verdict == TRM_OWNER_LOST ? evict_writer(self, *writer, err) : TRM_OK;
    if (status == TRM_OK && !self->doubts_writer) /* a writer is silent while it writes a long output */
        status = trm_queue_evict_dead(&self->queue, err);
    return status == TRM_OK ? trm_farm_output_look(self, err) : status;
}

static bool seems_abandoned(const trm_farm *self)
{
    TRM_FOR_EACH (allocation, &self->queue.table.allocations)
        if (!trm_queue_seems_dead(allocation, trm_clock_wall_ms()))
            return false;
    return !is_held(self);
}

/* Only observed silence evicts an allocation that holds commands, and a process that cannot join has no
 * dealer to observe it. Returns whether all are gone; another's entry ends the wait. */
static bool outwait_silent(trm_farm *self)
{
    trm_queue *queue = &self->queue;
    trm_queue_patrol patrol = {0};
    trm_status status = TRM_OK;
    if (!self->quiet)
        trm_info("the allocations of another run have long been silent: watching them for up to a minute");
    for (uint64_t known = queue->table.applied; status == TRM_OK && known == queue->table.applied &&
                                                queue->table.allocations.count && !trm_stop_is_pending();) {
        uint64_t silent =
            trm_queue_patrol_look(&patrol, &queue->table, 0, trm_clock_now_ns(), trm_clock_wall_ms());
        if (silent) {
            status = trm_queue_evict(queue, silent, trm_clock_wall_ms(), NULL);
            known++;
        } else {
            poll(NULL, 0, DOUBT_MS);
            status = trm_queue_follow(queue, NULL);
        }
    }
    trm_queue_patrol_close(&patrol);
    return !queue->table.allocations.count;
}

/* ---- Joining ---- */

static const char *find_difference(const trm_farm *self, const trm_farm_submission *own)
{
    const trm_farm_submission *submission = &self->submissions.latest;
    if (submission->list != self->list_hash)
        return "with the same values";
    if (submission->directory != own->directory)
        return "in the same working directory";
    if (submission->layout != own->layout)
        return "with the same --partitions and --format";
    if (own->redo && submission->redo != own->redo)
        return "with the same --redo and --redo-changed, or neither,";
    return NULL;
}

static trm_status check_same_farm(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *other = self->queue.table.allocations.at;
    trm_farm_submission own = trm_farm_describe_submission(self);
    trm_status status = trm_farm_hash_list(self, err);
    if (status != TRM_OK)
        return status;
    const char *difference = find_difference(self, &own);
    if (difference)
        return trm_err_set(err, TRM_ELAUNCH,
                           "another `trireme each` is writing to '%.600s' (%s): only the same command %s can "
                           "join it; if it has died, wait five minutes",
                           self->output, other->profile.label, difference);
    uint32_t from = self->warnings.len;
    if (self->run.spec.overwrite && self->submissions.latest.since != self->submissions.latest.id)
        trm_warn_named("this joins a running farm, so --overwrite keeps the results that it has [note]");
    trm_warnings_show(&self->warnings, from, &self->run.spec.warnings);
    self->warnings.len = from; /* it is no part of the running submission */
    if (own.limits != self->submissions.latest.limits)
        trm_warn("this joins a running farm, which keeps its own --retries, --timeout and --halt");
    if (!self->quiet)
        trm_info("joining the farm that %s runs", other->profile.label);
    return TRM_OK;
}

typedef struct joining {
    trm_farm *farm;
    uint64_t allocation; /* it has joined as this, but not launched; or 0 */
    uint8_t note[TRM_QUEUE_NOTE_BYTES];
    bool lacks_writer, has_said;
    int wait_ms;
} joining;

static bool is_still_open(void *context, const trm_queue_table *table)
{
    const joining *self = context;
    return memcmp(self->note, table->note, sizeof self->note) == 0 &&
           self->lacks_writer == !trm_farm_writer_of(table);
}

static void leave(joining *self)
{
    if (self->allocation)
        trm_queue_member_leave(&self->farm->queue, self->allocation, NULL);
    self->allocation = 0;
}

/* It joins before it leaves, because a submission that has not begun is given up when nobody is left. */
static trm_status enter(joining *self, bool writes_output, trm_err *err)
{
    trm_queue *queue = &self->farm->queue;
    trm_queue_entry entry = {0};
    self->lacks_writer = !trm_farm_writer_of(&queue->table);
    assert(self->lacks_writer || !writes_output);
    uint64_t allocation = trm_queue_member_join(&entry, writes_output);
    memcpy(self->note, queue->table.note, sizeof self->note);
    trm_status status = trm_queue_append(
        queue, &entry, &(trm_queue_append_options){.is_wanted = is_still_open, .context = self}, err);
    leave(self);
    self->allocation = status == TRM_OK ? allocation : 0;
    return status;
}

static trm_status await_writer(joining *self, int *code, const char *what)
{
    const trm_queue_allocation *writer = trm_farm_writer_of(&self->farm->queue.table);
    bool is_long = self->wait_ms >= SAYS_WAIT_MS; /* a short wait is not worth a call of squeue */
    if (is_long && !self->has_said && !self->farm->quiet)
        trm_info("waiting for %s to %s", writer ? writer->profile.label : "a launch that seems suspended",
                 what);
    self->has_said = is_long;
    if (is_long && !trm_farm_time_allows_wait(self->farm)) {
        *code = TRM_EXIT_INTERRUPTED;
        return TRM_OK;
    }
    if (is_long)
        frees_output(self->farm);
    poll(NULL, 0, self->wait_ms);
    self->wait_ms += self->wait_ms < WAIT_MS_MAX ? self->wait_ms / 4 : 0;
    return TRM_AGAIN;
}

static trm_status step(joining *self, int *code, trm_err *err)
{
    trm_farm *farm = self->farm;
    bool has_writer = trm_farm_writer_of(&farm->queue.table);
    trm_farm_role role =
        trm_farm_choose_role(&farm->queue.table, &farm->latest, !has_writer && is_held(farm));
    if (role == TRM_FARM_AWAIT_OUTPUT)
        return await_writer(self, code, "write the output");
    bool is_member = self->allocation && trm_queue_table_allocation(&farm->queue.table, self->allocation);
    trm_status status = is_member && has_writer ? TRM_OK : enter(self, role == TRM_FARM_WRITE, err);
    if (status != TRM_OK)
        return status;
    if (role == TRM_FARM_AWAIT_START)
        return await_writer(self, code, "start");
    uint64_t allocation = self->allocation;
    self->allocation = 0;
    self->wait_ms = WAIT_MS_MIN;
    return trm_farm_launch(farm, code, allocation, role == TRM_FARM_WRITE, err);
}

static trm_status report_outcome(trm_farm *farm, int *code, trm_err *err)
{
    trm_status status = trm_farm_warnings_recall(farm, NULL, err);
    if (status == TRM_OK)
        status = trm_farm_warnings_conclude(farm, err);
    if (status == TRM_OK)
        *code = trm_farm_output_report(farm);
    return status;
}

static trm_status see_through(joining *self, int *code, trm_err *err)
{
    trm_farm *farm = self->farm;
    const trm_farm_submissions *submissions = &farm->submissions;
    for (uint64_t id = submissions->latest.id; !trm_stop_is_pending();) {
        const trm_queue_submission *open = trm_queue_table_find(&farm->queue.table, id);
        trm_farm_submission own = trm_farm_describe_submission(farm);
        if (submissions->published.id >= id && submissions->published.list == farm->list_hash)
            return report_outcome(farm, code, err);
        if (submissions->latest.id < id && open && !open->is.has_begun)
            return TRM_AGAIN;
        if (submissions->latest.id > id && !find_difference(farm, &own))
            id = submissions->latest.id;
        if (submissions->latest.id != id || submissions->latest.has_ended)
            return trm_err_set(err, TRM_EFAILED,
                               "the farm has ended without replacing '%.600s': see the messages of the "
                               "`trireme each` that began it",
                               farm->output);
        trm_status status = step(self, code, err);
        if (status != TRM_AGAIN)
            return status;
        status = trm_farm_look(farm, err);
        if (status != TRM_OK)
            return status;
    }
    *code = TRM_EXIT_INTERRUPTED;
    return TRM_OK;
}

trm_status trm_farm_join(trm_farm *self, int *code, trm_err *err)
{
    joining state = {.farm = self, .wait_ms = WAIT_MS_MIN};
    assert(self->queue.table.allocations.count && self->submissions.latest.id &&
           !self->submissions.latest.has_ended);
    if (self->doubts_writer) { /* a dead one must not refuse other values, or hide a changed file */
        poll(NULL, 0, DOUBT_MS);
        return TRM_AGAIN;
    }
    if (!has_just_written(self) && frees_output(self))
        return TRM_AGAIN;
    trm_status status = check_same_farm(self, err);
    if (status == TRM_ELAUNCH && seems_abandoned(self) && outwait_silent(self))
        return TRM_AGAIN;
    if (status == TRM_OK)
        status = see_through(&state, code, err);
    leave(&state);
    return status;
}
