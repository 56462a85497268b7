#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_join.h"

#include "cli/farm/farm_launch.h"
#include "cli/farm/farm_output.h"
#include "cli/farm/farm_plan.h"
#include "cli/farm/farm_time.h"
#include "jobs/model/exit_code.h"
#include "jobs/queue/queue_salvage.h"
#include "runtime/base/clock.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"

#include <poll.h>

#define WAIT_MS_MIN 20
#define WAIT_MS_MAX 2000
#define DOUBT_MS 250
#define SAYS_WAIT_MS 1000     /* the pause has grown to this after some seconds */
#define DYING_LOOKS_MAX 1500u /* of WAIT_MS_MIN, for the ranks of a dead launcher */
#define DYING_LOOKS_QUIET 50u
#define STARTING_MS 60000u  /* a writer may be without the output's lock for so long before its launch */
#define CONCLUDING_MS 5000u /* and after it */

static const trm_queue_allocation *writer_of(const trm_queue_table *table)
{
    const trm_queue_allocation *all = TRM_ITEMS(&table->allocations, trm_queue_allocation);
    for (size_t i = 0; i < TRM_ITEMS_COUNT(&table->allocations, trm_queue_allocation); i++)
        if (all[i].profile.writes_output)
            return &all[i];
    return NULL;
}

/* ---- Who has died ---- */

static bool is_held(const trm_farm *self)
{
    return trm_state_in_use(self->output, trm_fs_posix());
}

/* Of a writer on another host that does not hold the output. */
static bool is_overdue(trm_farm *self, const trm_queue_allocation *writer)
{
    if (!writer->by.epoch)
        return trm_clock_wall_ms() > writer->last_ms + STARTING_MS;
    if (self->queue.table.submissions.count)
        return true;
    if (!self->unheld_ns)
        self->unheld_ns = trm_clock_now_ns();
    self->doubts_writer = trm_clock_now_ns() - self->unheld_ns <= CONCLUDING_MS * TRM_NS_PER_MS;
    return !self->doubts_writer;
}

/* The output's lock tells sooner than silence that it has died, as before a requeue. */
static trm_status evict_if_lost(trm_farm *self, const trm_queue_allocation *writer, trm_err *err)
{
    trm_file *lock;
    if (trm_queue_life_of(&writer->profile) != TRM_QUEUE_ELSEWHERE || !is_overdue(self, writer))
        return TRM_OK;
    if (trm_state_dir_hold(&lock, &self->run.spec, trm_fs_posix(), NULL) != TRM_OK)
        return TRM_OK;
    trm_fs_posix()->ops->close(lock);
    trm_status status = trm_queue_evict(&self->queue, writer->by.allocation, trm_clock_wall_ms(), err);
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

/* A suspended writer is silent, but still has the output. */
trm_status trm_farm_look(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *writer = writer_of(&self->queue.table);
    self->doubts_writer = false;
    if (writer && trm_queue_life_of(&writer->profile) == TRM_QUEUE_DEAD)
        await_ranks(self, writer);
    if (writer && is_held(self)) {
        self->unheld_ns = 0;
        return trm_farm_output_look(self, err);
    }
    trm_status status = writer ? evict_if_lost(self, writer, err) : TRM_OK;
    if (status == TRM_OK)
        status = trm_queue_evict_dead(&self->queue, err);
    return status == TRM_OK ? trm_farm_output_look(self, err) : status;
}

/* ---- Joining ---- */

static const char *find_difference(const trm_farm *self, const trm_farm_run *own)
{
    const trm_farm_run *run = &self->runs.latest;
    if (run->list != self->list_hash)
        return "with the same values";
    if (run->directory != own->directory)
        return "in the same working directory";
    if (run->layout != own->layout)
        return "with the same --partitions and --format";
    if (own->redo && run->redo != own->redo)
        return "with the same --redo and --redo-changed, or neither,";
    return NULL;
}

static trm_status check_same_farm(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *other = TRM_ITEMS(&self->queue.table.allocations, trm_queue_allocation);
    trm_farm_run own = trm_farm_describe_run(self);
    trm_status status = trm_farm_hash_list(self, err);
    if (status != TRM_OK)
        return status;
    const char *difference = find_difference(self, &own);
    if (difference)
        return trm_err_set(err, TRM_ELAUNCH,
                           "another `trireme each` is writing to '%.600s' (%s): only the same command %s can "
                           "join it; if it has died, wait five minutes",
                           self->output, other->profile.label, difference);
    if (self->run.spec.overwrite && self->runs.latest.since != self->runs.latest.id)
        trm_warn("this joins a running farm, so --overwrite keeps the results that it has");
    if (own.limits != self->runs.latest.limits)
        trm_warn("this joins a running farm, which keeps its own --retries, --timeout and --halt");
    if (!self->quiet)
        trm_info("joining the farm that %s runs", other->profile.label);
    return TRM_OK;
}

typedef struct joining {
    trm_farm *farm;
    uint64_t allocation; /* it has joined as this, but not launched; or 0 */
    uint8_t note[TRM_QUEUE_NOTE_BYTES];
    bool lacks_writer, writes_output, has_said;
    int wait_ms;
} joining;

static bool is_still_open(void *context, const trm_queue_table *table)
{
    const joining *self = context;
    return memcmp(self->note, table->note, sizeof self->note) == 0 && self->lacks_writer == !writer_of(table);
}

static void leave(joining *self)
{
    if (self->allocation)
        trm_queue_member_leave(&self->farm->queue, self->allocation, NULL);
    self->allocation = 0;
}

/* It joins before it leaves, because a run that has not begun is given up when nobody is left. */
static trm_status enter(joining *self, trm_err *err)
{
    trm_queue *queue = &self->farm->queue;
    trm_queue_entry entry = {0};
    self->lacks_writer = !writer_of(&queue->table);
    /* The ranks of an evicted writer may still have the output. Commands can run without it. */
    bool is_taken = self->farm->latest.has_begun && is_held(self->farm);
    self->writes_output = self->lacks_writer && !is_taken;
    uint64_t allocation = trm_queue_member_join(&entry, self->writes_output);
    memcpy(self->note, queue->table.note, sizeof self->note);
    trm_status status = trm_queue_append(
        queue, &entry, &(trm_queue_append_options){.is_wanted = is_still_open, .context = self}, err);
    leave(self);
    self->allocation = status == TRM_OK ? allocation : 0;
    return status;
}

static trm_status await_writer(joining *self, int *code, const char *what)
{
    const trm_queue_allocation *writer = writer_of(&self->farm->queue.table);
    bool is_long = self->wait_ms >= SAYS_WAIT_MS; /* a short wait is not worth a call of squeue */
    if (is_long && !self->has_said && !self->farm->quiet)
        trm_info("waiting for %s to %s", writer ? writer->profile.label : "a launch that seems suspended",
                 what);
    self->has_said = is_long;
    if (is_long && !trm_farm_time_allows_wait(self->farm)) {
        *code = TRM_EXIT_INTERRUPTED;
        return TRM_OK;
    }
    poll(NULL, 0, self->wait_ms);
    self->wait_ms += self->wait_ms < WAIT_MS_MAX ? self->wait_ms / 4 : 0;
    return TRM_AGAIN;
}

/* Only the writer's launch checks that the output may be used, so the first command is left to it. */
static trm_status step(joining *self, int *code, trm_err *err)
{
    trm_farm *farm = self->farm;
    bool has_writer = writer_of(&farm->queue.table);
    if (farm->latest.has_ended && (has_writer || is_held(farm))) /* a suspended one may have been evicted */
        return await_writer(self, code, "write the output");
    bool is_member = self->allocation && trm_queue_table_allocation(&farm->queue.table, self->allocation);
    trm_status status = is_member && has_writer ? TRM_OK : enter(self, err);
    if (status != TRM_OK)
        return status;
    if (!self->writes_output && !farm->latest.has_begun)
        return await_writer(self, code, "start");
    uint64_t allocation = self->allocation;
    self->allocation = 0;
    self->wait_ms = WAIT_MS_MIN;
    return trm_farm_launch(farm, code, allocation, self->writes_output, err);
}

static trm_status see_through(joining *self, int *code, trm_err *err)
{
    trm_farm *farm = self->farm;
    const trm_farm_runs *runs = &farm->runs;
    for (uint64_t id = runs->latest.id; !trm_stop_is_pending();) {
        const trm_queue_submission *open = trm_queue_table_find(&farm->queue.table, id);
        trm_farm_run own = trm_farm_describe_run(farm);
        if (runs->published.id >= id && runs->published.list == farm->list_hash) {
            *code = trm_farm_output_report(farm);
            return TRM_OK;
        }
        if (runs->latest.id < id && open && !open->is.has_begun)
            return TRM_AGAIN;
        if (runs->latest.id > id && !find_difference(farm, &own))
            id = runs->latest.id;
        if (runs->latest.id != id || runs->latest.has_ended)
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
    if (self->doubts_writer) { /* a dead one must not refuse other values, or hide a changed file */
        poll(NULL, 0, DOUBT_MS);
        return TRM_AGAIN;
    }
    trm_status status = check_same_farm(self, err);
    if (status == TRM_OK)
        status = see_through(&state, code, err);
    leave(&state);
    return status;
}
