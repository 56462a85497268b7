#include "config.h" /* system extensions, before any header of the system */

#include "rank/leader.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/master/master.h"
#include "rank/leader_files.h"
#include "rank/progress.h"
#include "rank/registry.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LOCK_AGAIN_MS 500u
#define ANNOUNCE_MS 100u /* interval of LEADS messages to unregistered ranks */
#define SAY_END_MS 2000u /* the last message waits this long for the clean-up */

struct trm_leader {
    const trm_spec *spec;
    const trm_platform *platform;
    trm_node *node;
    uint64_t epoch, mark;
    trm_registry registry; /* until there is a master */
    trm_load_job *loading; /* pending load of the job, or NULL */
    uint64_t load_until_ns;
    trm_submission submission;
    trm_take_lock *locking;  /* tries to take over a dead rank's output lock, and then holds it; or NULL */
    uint64_t lock_ns;        /* time of the next attempt to take the lock */
    uint64_t greet_until_ns; /* registration deadline; 0: no HELLO yet */
    uint64_t none_ns;        /* deadline for the first usable rank; 0: not set yet */
    uint64_t announce_ns, say_end_ns;
    bool submitted, failed, said_end, forgot;
    trm_master *master;
    trm_progress_view view;
    trm_end end;
    uint8_t *dead;           /* per rank: its process has died */
    const char *interrupted; /* reason for an interrupt before the master existed, or NULL */
};

/* ---- The master --------------------------------------------------------------------------------------- */

static trm_status send(void *context, uint32_t to, const void *frame, size_t len)
{
    trm_transport *transport = context;
    return transport->ops->send(transport, to, frame, len);
}

static bool is_voter(void *context, uint32_t rank)
{
    const trm_leader *self = context;
    return trm_node_is_voter(self->node, rank);
}

static trm_status make_master(trm_leader *self, uint64_t wall_ms, trm_err *err)
{
    const trm_platform *platform = self->platform;
    trm_load_job *job = self->loading;
    trm_status status = job->status;
    *err = job->err;
    self->submission = job->submission;
    self->submitted = job->loaded;
    job->loaded = false;
    trm_work_detach(&job->work);
    self->loading = NULL;
    trm_master_config config = {.spec = self->spec,
                                .submission = &self->submission,
                                .fs = platform->fs,
                                .background = platform->background,
                                .longest_turn_ns = platform->longest_turn_ns,
                                .transport_name = platform->transport_name,
                                .replica = trm_node_replica(self->node),
                                .outbox = {.send = send, .context = platform->transport},
                                .ranks = platform->transport->ranks,
                                .epoch = self->epoch,
                                .mark = self->mark,
                                .patrons = trm_node_patrons(self->node),
                                .is_voter = is_voter,
                                .is_voter_context = self,
                                .may_be_followed = trm_node_voters(self->node) > 1,
                                .commit_gather_us = TRM_COMMIT_GATHER_US,
                                .seed = platform->entropy(platform->context),
                                .wall_ms = wall_ms};
    return status == TRM_OK ? trm_master_create(&self->master, &config, err) : status;
}

/* Replays the HELLOs and rank deaths that arrived before the master existed. */
static void greet_master(trm_leader *self, uint64_t now_ns)
{
    for (uint32_t i = 0; i < self->registry.ranks; i++) {
        const trm_registration *slot = &self->registry.registration[i];
        trm_reader body;
        trm_reader_init(&body, slot->body, slot->len);
        if (slot->body)
            trm_master_receive(self->master, i, &slot->header, &body, now_ns);
    }
    trm_registry_close(&self->registry);
    for (uint32_t i = 0; i < self->platform->transport->ranks; i++)
        if (self->dead[i])
            trm_master_rank_dead(self->master, i);
}

/* Whether this is the launch's first leader. */
static bool is_first(const trm_leader *self)
{
    return trm_node_replica(self->node)->table.epoch < self->epoch;
}

static uint32_t count_dead(const trm_leader *self)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->platform->transport->ranks; i++)
        count += self->dead[i] && !self->registry.registration[i].host_name;
    return count;
}

static bool is_asleep(const trm_leader *self, uint32_t rank)
{
    const uint32_t *patrons = trm_node_patrons(self->node);
    return patrons && patrons[rank] != rank && !self->dead[patrons[rank]];
}

/* Sends LEADS to unregistered ranks: a rank without a log does not see the election result. */
static void announce(trm_leader *self, uint64_t term, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_transport *transport = self->platform->transport;
    if (now_ns >= self->announce_ns) {
        trm_writer frame = {0};
        trm_wire_header header = {.type = TRM_WIRE_LEADS, .epoch = self->epoch, .term = term};
        trm_leads leads = {0};
        for (uint32_t i = 0; i < transport->ranks && leads.voters < TRM_LEADS_VOTERS_MAX; i++)
            if (trm_node_is_voter(self->node, i))
                leads.voter[leads.voters++] = i;
        trm_wire_begin(&frame, &header);
        trm_leads_encode(&leads, &frame);
        trm_wire_seal(&frame);
        for (uint32_t i = 0; i < transport->ranks && trm_writer_ok(&frame); i++)
            if (i != transport->rank && !self->dead[i] && !self->registry.registration[i].body &&
                !is_asleep(self, i))
                transport->ops->send(transport, i, frame.data, frame.len);
        trm_writer_close(&frame);
        self->announce_ns = now_ns + ANNOUNCE_MS * TRM_NS_PER_MS;
    }
    *wake_ns = self->announce_ns < *wake_ns ? self->announce_ns : *wake_ns;
}

static bool fail(trm_leader *self, trm_status status, const trm_err *err)
{
    self->failed = true;
    self->end = (trm_end){.exit_code = trm_exit_code_of(status), .keep_runs = true};
    snprintf(self->end.text, sizeof self->end.text, "%s", err->text);
    return true;
}

static bool load_step(trm_leader *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    trm_err err = {0};
    if (!trm_work_is_done(&self->loading->work)) {
        *wake_ns = self->load_until_ns < *wake_ns ? self->load_until_ns : *wake_ns;
        if (now_ns < self->load_until_ns)
            return false;
        trm_err_set(&err, TRM_EIO,
                    "the file system of the state directory does not answer" TRM_IO_TIMEOUT_HINT);
        return fail(self, TRM_EIO, &err);
    }
    trm_status status = make_master(self, wall_ms, &err);
    if (status != TRM_OK)
        return fail(self, status, &err);
    greet_master(self, now_ns);
    if (self->interrupted)
        trm_master_interrupt(self->master, self->interrupted);
    return true;
}

/* Whether to give up on finding a rank that can run tasks: all have registered or died, or the deadline has
 * passed. */
static bool is_nobody_able(trm_leader *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->registry.able)
        return false;
    if (!self->none_ns)
        self->none_ns = now_ns + TRM_GREET_NONE_MS * TRM_NS_PER_MS;
    *wake_ns = self->none_ns < *wake_ns ? self->none_ns : *wake_ns;
    return now_ns >= self->none_ns ||
           self->registry.greeted + count_dead(self) == self->platform->transport->ranks;
}

static trm_status say_nobody(const trm_leader *self, trm_err *err)
{
    if (self->registry.first_status != TRM_OK)
        return trm_err_set(err, self->registry.first_status, "%s", self->registry.first_text);
    return trm_err_set(err, TRM_ELAUNCH, "no rank has registered for the job within %u s",
                       TRM_GREET_NONE_MS / 1000);
}

static bool registry_step(trm_leader *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    trm_err err = {0};
    trm_node_state node;
    trm_node_state_get(self->node, &node);
    if (self->failed || !node.leads)
        return false;
    if (self->registry.greeted < self->platform->transport->ranks)
        announce(self, node.term, now_ns, wake_ns);
    if (self->loading)
        return load_step(self, now_ns, wall_ms, wake_ns);
    bool nobody = is_nobody_able(self, now_ns, wake_ns);
    if (!self->registry.able && !nobody)
        return false;
    if (!self->greet_until_ns)
        self->greet_until_ns =
            now_ns + (is_first(self) ? TRM_GREET_FIRST_MS : TRM_GREET_WAIT_MS) * TRM_NS_PER_MS;
    if (!nobody && self->registry.greeted + count_dead(self) < self->platform->transport->ranks &&
        now_ns < self->greet_until_ns) {
        *wake_ns = self->greet_until_ns < *wake_ns ? self->greet_until_ns : *wake_ns;
        return false;
    }
    if (nobody) {
        trm_status status = say_nobody(self, &err);
        return fail(self, status, &err);
    }
    uint64_t load_ms =
        trm_spec_io_timeout_ms(self->spec); /* here for all calls together, so never very short */
    load_ms = load_ms > TRM_FILE_CALL_NOTICE_MS ? load_ms : TRM_FILE_CALL_NOTICE_MS;
    self->load_until_ns = now_ns + load_ms * TRM_NS_PER_MS;
    self->loading = trm_load_job_begin(self->spec, self->platform, &self->registry.metadata);
    if (self->loading)
        return true;
    trm_err_set(&err, TRM_ENOMEM, "no memory to start the leader");
    return fail(self, TRM_ENOMEM, &err);
}

/* ---- Life cycle ------------------------------------------------------------------------------------- */

trm_status trm_leader_create(trm_leader **out, const trm_spec *spec, const trm_platform *platform,
                             trm_node *node, trm_err *err)
{
    trm_node_state state;
    trm_node_state_get(node, &state);
    trm_leader *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to start the leader");
    self->spec = spec;
    self->platform = platform;
    self->node = node;
    self->epoch = state.epoch;
    self->mark = state.mark;
    self->dead = calloc(platform->transport->ranks, 1);
    trm_status status = self->dead
                            ? trm_registry_init(&self->registry, platform->transport->ranks, false, err)
                            : trm_err_set(err, TRM_ENOMEM, "no memory to start the leader");
    if (status != TRM_OK) {
        free(self->dead);
        free(self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

void trm_leader_destroy(trm_leader *self)
{
    if (!self)
        return;
    trm_master_destroy(self->master);
    trm_registry_close(&self->registry);
    if (self->loading)
        trm_work_detach(&self->loading->work);
    if (self->locking)
        trm_work_detach(&self->locking->work);
    if (self->submitted)
        trm_submission_close(&self->submission);
    free(self->dead);
    free(self);
}

void trm_leader_receive(trm_leader *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns)
{
    if (self->master)
        trm_master_receive(self->master, from, header, body, now_ns);
    else if (header->type == TRM_WIRE_HELLO)
        trm_registry_take(&self->registry, from, header, body);
}

/* The first leader of a resumed launch reports how many tasks are already done. */
static void say_resumed(const trm_leader *self)
{
    trm_progress at;
    trm_master_progress(self->master, &at);
    const trm_table *table = &trm_node_replica(self->node)->table;
    if (self->epoch == 1 || self->spec->queue.dir || at.is_stored || table->epoch_masters != 1)
        return;
    if (self->spec->overwrite)
        trm_info("--overwrite keeps the work of an unfinished job; to compute all again, name another output "
                 "or remove this one");
    if (at.calls) /* the tasks would be those of one round */
        trm_info("launch %" PRIu64 " resumes the job: its driver has finished %u job%s", self->epoch,
                 at.calls, at.calls == 1 ? "" : "s");
    else
        trm_info("launch %" PRIu64 " resumes the job: %u of %u map tasks and %u of %u reduce tasks are done",
                 self->epoch, at.of[TRM_STAGE_MAP].done, at.of[TRM_STAGE_MAP].total,
                 at.of[TRM_STAGE_REDUCE].done, at.of[TRM_STAGE_REDUCE].total);
}

static void say_end(trm_leader *self)
{
    trm_progress progress;
    self->said_end = true;
    trm_master_progress(self->master, &progress);
    if (self->end.exit_code != TRM_EXIT_DONE) {
        trm_error("%s", self->end.text);
        trm_progress_kept(&progress, self->spec, self->end.exit_code);
        return;
    }
    trm_counters counters;
    trm_master_counters(self->master, &counters);
    trm_progress_summary(&progress, &counters, trm_master_totals(self->master), &self->submission.metadata,
                         self->spec);
}

/* The launcher ends mpirun a few seconds after any rank knows the result. The clean-up may take longer, as on
 * NFS 4 if a dead host has written the checkpoint. */
static void say_end_in_time(trm_leader *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!self->say_end_ns)
        self->say_end_ns = now_ns + SAY_END_MS * TRM_NS_PER_MS;
    bool has_ended = trm_master_ended(self->master, &self->end);
    if (has_ended || now_ns >= self->say_end_ns)
        say_end(self);
    else if (self->say_end_ns < *wake_ns)
        *wake_ns = self->say_end_ns;
}

/* Keeps trying to take the output lock, which shows other processes that the job is running. The coordinator
 * holds it as long as it lives. */
static void hold_lock(trm_leader *self, uint64_t now_ns)
{
    if (self->locking && trm_work_is_done(&self->locking->work) && !self->locking->lock) {
        trm_work_detach(&self->locking->work);
        self->locking = NULL;
    }
    if (self->locking || self->platform->transport->rank == self->platform->coordinator ||
        now_ns < self->lock_ns)
        return;
    self->lock_ns = now_ns + LOCK_AGAIN_MS * TRM_NS_PER_MS;
    self->locking = trm_take_lock_begin(self->spec, self->platform);
}

bool trm_leader_step(trm_leader *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    if (!self->master)
        return registry_step(self, now_ns, wall_ms, wake_ns);
    hold_lock(self, now_ns);
    bool any = trm_master_step(self->master, now_ns, wall_ms, wake_ns);
    const char *phase = trm_master_phase(self->master);
    if (!self->forgot && strcmp(phase, "starting") != 0) { /* this epoch is now recorded in its log */
        say_resumed(self);
        trm_forget_epochs(self->spec, self->platform, self->epoch);
        self->forgot = true;
    }
    if (trm_progress_is_due(&self->view, phase, now_ns, wake_ns)) {
        trm_progress progress;
        trm_master_progress(self->master, &progress);
        trm_progress_show(&self->view, &progress, now_ns);
    }
    if (!self->said_end && trm_master_is_over(self->master))
        say_end_in_time(self, now_ns, wake_ns);
    return any;
}

bool trm_leader_failed(const trm_leader *self, trm_end *end)
{
    if (self->failed)
        *end = self->end;
    return self->failed || (self->master && trm_master_is_unable(self->master, end));
}

bool trm_leader_end_here(trm_leader *self)
{
    if (self->master)
        trm_master_end_here(self->master);
    return self->master != NULL;
}

bool trm_leader_is_deposed(const trm_leader *self, trm_err *why)
{
    return self->master && trm_master_deposed(self->master, why);
}

bool trm_leader_has_master(const trm_leader *self)
{
    return self->master != NULL;
}

const trm_master *trm_leader_master(const trm_leader *self)
{
    return self->master;
}

void trm_leader_rank_dead(trm_leader *self, uint32_t rank)
{
    if (rank < self->platform->transport->ranks)
        self->dead[rank] = 1;
    if (self->master)
        trm_master_rank_dead(self->master, rank);
}

bool trm_leader_rank_lives(const trm_leader *self, uint32_t rank)
{
    return self->master ? trm_master_rank_lives(self->master, rank) : !self->dead[rank];
}

void trm_leader_interrupt(trm_leader *self, const char *why)
{
    if (self->master)
        trm_master_interrupt(self->master, why);
    else
        self->interrupted = why;
}

bool trm_leader_is_over(const trm_leader *self)
{
    return self->master && trm_master_is_over(self->master);
}

bool trm_leader_ended(const trm_leader *self, trm_end *end)
{
    if (!self->failed)
        return self->said_end && trm_master_ended(self->master, end);
    *end = self->end;
    return true;
}
