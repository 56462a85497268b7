#include "config.h" /* system extensions, before any header of the system */

#include "rank/control.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "rank/coordinator.h"
#include "rank/drain.h"
#include "rank/leader.h"
#include "rank/leaderless.h"

#include <stdlib.h>

#define MAKE_WAY_MS 15000u /* handover timeout; allows for replacing a dead voter */
#define GONE_REPORTS 5u    /* of one rank to one leader; after those, its timeout finds the rank */

struct trm_control {
    trm_control_config config;
    const trm_spec *spec;
    const trm_platform *platform;
    trm_transport *transport;
    trm_node *node;
    trm_coordinator *coordinator; /* NULL on all ranks but one */
    trm_leader *leader;           /* NULL on ranks that do not lead */
    uint8_t *dead;                /* per rank: its process is gone */
    uint8_t *doubted;             /* per rank: suspected or known to be dead */
    uint8_t *reports_left;        /* per rank: how often GONE is still to be sent */
    uint64_t doubts_ns;           /* when to send those; UINT64_MAX: none is left */
    uint32_t master;              /* the master's rank, as last told to the worker */
    uint64_t master_term;         /* that master's term */
    uint64_t dropped;             /* malformed messages */
    trm_leaderless leaderless;
    uint32_t deaths; /* ranks marked in `dead` */
    trm_drain drain;
    bool left_alone;       /* left on its own, without knowing the job's outcome */
    uint64_t way_until_ns; /* handover deadline if unable to lead; otherwise 0 */
    bool gave_up;          /* the handover failed: this rank ends the job */
};

static void worker_leave(trm_control *self, const trm_end *end)
{
    self->config.worker_ops->leave(self->config.worker, end);
}

/* ---- Stopping --------------------------------------------------------------------------------- */

static const char *interrupted(const trm_control *self)
{
    return !trm_spec_can_resume(self->spec) ? "interrupted"
                                            : "interrupted; run the same command to resume the job";
}

void trm_control_interrupt(trm_control *self, uint64_t now_ns)
{
    if (trm_drain_is_due(&self->drain))
        return;
    trm_drain_signal(&self->drain, now_ns);
    if (self->coordinator)
        trm_coordinator_interrupt(self->coordinator, interrupted(self));
}

static void drain_step(trm_control *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_end end = {.exit_code = TRM_EXIT_INTERRUPTED, .keep_runs = true};
    if (self->left_alone)
        return;
    switch (trm_drain_step(&self->drain, self->leader != NULL, self->master, now_ns, wake_ns)) {
    case TRM_STAY:
        break;
    case TRM_END_JOB:
        trm_leader_interrupt(self->leader, interrupted(self));
        break;
    case TRM_LEAVE:
        self->left_alone = !self->leader;
        worker_leave(self, &end);
        break;
    }
}

/* ---- Messages ----------------------------------------------------------------------------------- */

static bool is_for_leader(const trm_wire_header *header)
{
    switch (header->type) {
    case TRM_WIRE_HELLO:
    case TRM_WIRE_RESYNC:
    case TRM_WIRE_REPORT:
    case TRM_WIRE_LOST:
    case TRM_WIRE_PULSE:
    case TRM_WIRE_BYE:
    case TRM_WIRE_RECOVERED:
    case TRM_WIRE_COPIED:
    case TRM_WIRE_TRANSFERRED:
    case TRM_WIRE_GONE:
    case TRM_WIRE_RETIRED:
        return true;
    default:
        return false;
    }
}

void trm_control_begin(trm_control *self, uint64_t epoch, const trm_begin *begin, uint64_t now_ns)
{
    trm_err err = {0};
    trm_node_state node;
    trm_node_state_get(self->node, &node);
    if (node.begun)
        return;
    self->config.meet(self->config.context, begin);
    if (trm_node_begin(self->node, epoch, begin, now_ns, &err) != TRM_OK)
        trm_warn("this rank cannot keep a copy of the job's log: %s", err.text);
}

/* Rejects out-of-range neighbour ranks, which decode fine but would overrun the per-rank arrays. */
static bool makes_sense(const trm_control *self, const trm_begin *begin)
{
    for (uint32_t i = 0; i < begin->neighbours; i++)
        if (begin->neighbour[i].rank >= self->transport->ranks)
            return false;
    return true;
}

static void take_begin(trm_control *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                       uint64_t now_ns)
{
    trm_begin *begin = calloc(1, sizeof *begin);
    if (begin)
        trm_begin_decode(begin, body);
    if (!begin || from != self->platform->coordinator || !trm_reader_done(body) || !makes_sense(self, begin))
        self->dropped++;
    else if (header->epoch)
        trm_control_begin(self, header->epoch, begin, now_ns);
    else
        self->config.meet(self->config.context, begin);
    free(begin);
}

static void take_leads(trm_control *self, uint32_t from, const trm_wire_header *header, trm_reader body,
                       uint64_t now_ns)
{
    trm_leads leads;
    trm_leads_decode(&leads, &body);
    if (!trm_reader_done(&body)) {
        self->dropped++;
        return;
    }
    trm_node_hear_leader(self->node, from, header->epoch, header->term, &leads);
    if (leads.is_saving)
        trm_drain_postpone(&self->drain, now_ns);
}

/* Resets the leaderless timer on a frame from the known leader. */
static void hear(trm_control *self, uint32_t from, const trm_wire_header *header)
{
    trm_node_state node;
    if (!self->leaderless.since_ns)
        return;
    trm_node_state_get(self->node, &node);
    if (node.begun && header->epoch == node.epoch && header->term == node.term && from == node.leader)
        trm_leaderless_heard(&self->leaderless);
}

static void take_frame(trm_control *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                       uint64_t now_ns)
{
    if (header->type == TRM_WIRE_BEGIN) {
        take_begin(self, from, header, body, now_ns);
        return;
    }
    if (header->type == TRM_WIRE_DRAINING) {
        trm_drain_goes(&self->drain, from);
        return;
    }
    if (is_for_leader(header)) { /* if this rank does not lead, the sender will resend */
        trm_reader copy = *body;
        if (self->leader)
            trm_leader_receive(self->leader, from, header, body, now_ns);
        if (self->coordinator && header->epoch == 0)
            trm_coordinator_receive(self->coordinator, from, header, &copy, now_ns);
        return;
    }
    if (header->type == TRM_WIRE_LEADS)
        take_leads(self, from, header, *body, now_ns);
    hear(self, from, header);
    self->config.worker_ops->receive(self->config.worker, from, header, body, now_ns);
}

static void take_message(trm_control *self, uint32_t from, const uint8_t *bytes, size_t len, uint64_t now_ns)
{
    trm_wire_header header;
    trm_reader body;
    if (trm_node_receive(self->node, from, bytes, len, now_ns)) {
        if (self->dead[from]) /* a dead leader's last heartbeat must not put off the election */
            trm_node_rank_dead(self->node, from, now_ns);
        return;
    }
    if (trm_wire_open(bytes, len, &header, &body) == TRM_OK) {
        take_frame(self, from, &header, &body, now_ns);
        return;
    }
    if (self->dropped++ == 0)
        trm_debug("dropped a malformed message from rank %u", from);
}

static bool messages_step(trm_control *self, uint64_t now_ns)
{
    bool any = self->transport->ops->poll(self->transport) > 0;
    for (unsigned i = 0; i < TRM_LOOP_MESSAGES_MAX; i++) {
        uint32_t from;
        const uint8_t *bytes;
        size_t len;
        if (self->transport->ops->receive(self->transport, &from, &bytes, &len) != TRM_OK)
            break;
        take_message(self, from, bytes, len, now_ns);
        any = true;
    }
    return any;
}

/* ---- Leadership ------------------------------------------------------------------------------------- */

static bool coordinator_step(trm_control *self, uint64_t now_ns, uint64_t *wake_ns)
{
    uint64_t epoch;
    const trm_begin *begin;
    bool any = self->coordinator && trm_coordinator_step(self->coordinator, now_ns, wake_ns);
    if (self->coordinator && trm_coordinator_begun(self->coordinator, &epoch, &begin))
        trm_control_begin(self, epoch, begin, now_ns);
    return any;
}

/* Leaves this launch; another launch must resume the job. */
static void leave_launch(trm_control *self, const char *why)
{
    trm_end end = {.exit_code = TRM_EXIT_LAUNCH, .keep_runs = true};
    if (self->left_alone)
        return;
    trm_warn("this rank is leaving: %s", why);
    self->left_alone = true;
    worker_leave(self, &end);
}

static const char too_few[] = "too few voters are left to elect a leader";

/* Creates the leader immediately, because ranks send HELLO as soon as they learn of the election. */
static void begin_to_lead(trm_control *self)
{
    trm_err err = {0};
    if (trm_leader_create(&self->leader, self->spec, self->platform, self->node, &err) != TRM_OK)
        trm_node_leave(self->node, err.text);
    for (uint32_t i = 0; self->leader && i < self->transport->ranks; i++)
        if (self->dead[i])
            trm_leader_rank_dead(self->leader, i);
}

/* A rank that ends its master while it still leads that term must leave the Raft group; otherwise the others
 * would wait forever on a leader without a master. A rank that handed over after a failure also leaves,
 * because it could not lead the next time either. */
static void stop_leading(trm_control *self, const trm_node_state *node, const char *why)
{
    const trm_master *master = trm_leader_master(self->leader);
    trm_progress progress = {0};
    trm_end end;
    if (master)
        trm_master_progress(master, &progress);
    trm_debug("this rank is no longer the leader");
    if (node->elected && (!master || (node->leads && node->term == progress.term))) {
        bool followed = trm_node_can_be_followed(self->node);
        trm_node_leave(self->node, why);
        if (!followed)
            leave_launch(self, too_few);
    } else if (trm_leader_failed(self->leader, &end)) {
        trm_node_leave(self->node, end.text);
    }
    trm_leader_destroy(self->leader);
    self->leader = NULL;
    self->way_until_ns = 0;
}

/* This rank was elected but cannot lead, so it hands over. If no other rank can take over within MAKE_WAY_MS,
 * ends the job with the reason. */
static void make_way(trm_control *self, const trm_end *end, uint64_t now_ns)
{
    if (!self->way_until_ns)
        self->way_until_ns = now_ns + MAKE_WAY_MS * TRM_NS_PER_MS;
    if (now_ns < self->way_until_ns && trm_node_make_way(self->node))
        return;
    self->gave_up = true;
    if (trm_leader_end_here(self->leader))
        return;
    trm_error("this rank was elected but cannot lead the job: %s", end->text);
    worker_leave(self, end);
}

/* Starts leading when elected. Stops when another rank leads, this rank cannot, or the job is over. */
static void follow_election(trm_control *self, const trm_node_state *node, uint64_t now_ns)
{
    trm_err why = {0};
    trm_end end;
    if (node->elected && !self->leader && !self->left_alone)
        begin_to_lead(self);
    else if (self->leader && !trm_leader_is_over(self->leader) &&
             (!node->elected || trm_leader_is_deposed(self->leader, &why)))
        stop_leading(self, node, why.text);
    if (self->leader && !self->gave_up && trm_leader_failed(self->leader, &end))
        make_way(self, &end, now_ns);
}

static bool lives(void *context, uint32_t number)
{
    const trm_control *self = context;
    return trm_leader_rank_lives(self->leader, number);
}

/* Reports a dead rank to the leader, which MPI may not have notified. */
static void tell_of_dead(trm_control *self, uint32_t rank)
{
    trm_node_state node;
    trm_node_state_get(self->node, &node);
    trm_wire_header header = {.type = TRM_WIRE_GONE, .epoch = node.epoch, .term = self->master_term};
    trm_writer frame = {0};
    trm_wire_begin(&frame, &header);
    trm_put_u32(&frame, rank);
    trm_wire_seal(&frame);
    if (trm_writer_ok(&frame))
        self->transport->ops->send(self->transport, self->master, frame.data, frame.len);
    trm_writer_close(&frame);
}

/* MPI may tell every rank of a death. So that thousands do not report it, only the voters and the dead rank's
 * neighbours do. */
static bool is_reporter(const trm_control *self, uint32_t rank)
{
    if (rank == self->master || rank == self->transport->rank)
        return false;
    return self->dead[rank] || trm_node_is_voter(self->node, self->transport->rank);
}

static void begin_reports(trm_control *self, uint32_t rank)
{
    self->reports_left[rank] = GONE_REPORTS;
    self->doubts_ns = 0;
}

/* Reports suspected ranks several times, because the leader may have only just started. */
static void doubts_step(trm_control *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->master == TRM_REPLOG_NOBODY)
        return;
    if (now_ns >= self->doubts_ns) {
        self->doubts_ns = UINT64_MAX;
        for (uint32_t i = 0; i < self->transport->ranks; i++) {
            if (!self->reports_left[i])
                continue;
            if (is_reporter(self, i))
                tell_of_dead(self, i);
            if (--self->reports_left[i])
                self->doubts_ns = now_ns + TRM_MASTER_PULSE_MS * TRM_NS_PER_MS;
        }
    }
    *wake_ns = self->doubts_ns < *wake_ns ? self->doubts_ns : *wake_ns;
}

/* A false suspicion is cheap: a needless election is brief, and the leader keeps any rank it still hears
 * from. */
void trm_control_rank_doubted(trm_control *self, uint32_t rank, uint64_t now_ns)
{
    if (rank >= self->transport->ranks || self->doubted[rank])
        return;
    self->doubted[rank] = 1;
    begin_reports(self, rank);
    trm_node_rank_dead(self->node, rank, now_ns);
}

void trm_control_rank_dead(trm_control *self, uint32_t rank, uint64_t now_ns)
{
    if (rank >= self->transport->ranks)
        return;
    if (!self->dead[rank]) /* an earlier doubt may have gone unreported */
        begin_reports(self, rank);
    self->deaths += !self->dead[rank];
    self->dead[rank] = 1;
    if (self->transport->ops->forget)
        self->transport->ops->forget(self->transport, rank);
    trm_control_rank_doubted(self, rank, now_ns);
    trm_drain_goes(&self->drain, rank);
    if (self->leader)
        trm_leader_rank_dead(self->leader, rank);
}

/* Whether no leader can be elected any more: the launch coordinator or too many voters are dead. A rank
 * without a log knows the voters from LEADS; if that list is stale, it will still hear from the leader. */
static bool is_lost(const trm_control *self, const trm_node_state *node)
{
    if (node->elected)
        return false;
    return node->begun ? trm_node_is_lost(self->node, self->dead) : self->dead[self->platform->coordinator];
}

/* A missing leader is normally replaced by an election. If that takes too long or is impossible, this rank
 * leaves, and another launch must resume the job. */
static void leaderless_step(trm_control *self, const trm_node_state *node, uint64_t now_ns, uint64_t *wake_ns)
{
    bool lost = self->deaths && is_lost(self, node), leads = !(node->leaderless || lost);
    if (trm_leaderless_step(&self->leaderless, leads || self->left_alone, lost, now_ns, wake_ns))
        leave_launch(self, lost ? too_few : "the job has had no leader for too long");
    else if (trm_leaderless_is_news(&self->leaderless) && node->begun &&
             trm_node_is_voter(self->node, self->transport->rank))
        trm_warn("no leader for %u s: a majority of the voters may be out of reach; waiting %u s more",
                 TRM_LEADERLESS_SAY_MS / 1000, (TRM_LEADERLESS_MS - TRM_LEADERLESS_SAY_MS) / 1000);
}

static bool lead_step(trm_control *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    trm_node_state node;
    bool any = coordinator_step(self, now_ns, wake_ns);
    if (!self->leader || !trm_leader_has_master(self->leader)) /* a master steps the log itself */
        any |= trm_node_step(self->node, now_ns, wake_ns);
    trm_node_state_get(self->node, &node);
    follow_election(self, &node, now_ns);
    leaderless_step(self, &node, now_ns, wake_ns);
    if (self->leader) {
        any |= trm_leader_step(self->leader, now_ns, wall_ms, wake_ns);
        if (!trm_leader_is_over(self->leader))
            trm_node_tend(self->node, lives, self, now_ns, wake_ns);
        trm_node_relieve(self->node, now_ns, wake_ns);
    }
    if (node.leader != TRM_REPLOG_NOBODY && (node.leader != self->master || node.term != self->master_term)) {
        self->master = node.leader;
        self->master_term = node.term;
        self->config.worker_ops->set_master(self->config.worker, node.leader, node.epoch, node.term);
        for (uint32_t i = 0; i < self->transport->ranks; i++)
            if (self->doubted[i])
                begin_reports(self, i);
        any = true;
    }
    return any;
}

/* ---- One loop iteration ------------------------------------------------------------------------------ */

bool trm_control_turn(trm_control *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    drain_step(self, now_ns, wake_ns);
    doubts_step(self, now_ns, wake_ns);
    bool any = messages_step(self, now_ns);
    any |= lead_step(self, now_ns, wall_ms, wake_ns);
    return self->config.worker_ops->step(self->config.worker, now_ns, wake_ns) || any;
}

/* The job is over on this rank when its worker has ended and, on the leader, all awaited ranks have left. */
bool trm_control_is_over(const trm_control *self, trm_end *end)
{
    trm_end of_worker;
    if (!self->config.worker_ops->ended(self->config.worker, &of_worker))
        return false;
    if (self->leader)
        return trm_leader_ended(self->leader, end);
    *end = of_worker;
    return !self->coordinator || self->left_alone || !trm_coordinator_is_refusing(self->coordinator);
}

bool trm_control_knows_end(const trm_control *self, const trm_end *end)
{
    trm_end refused;
    bool knows = self->leader || (self->coordinator && trm_coordinator_ended(self->coordinator, &refused));
    return !self->left_alone && (knows || end->received || end->exit_code != TRM_EXIT_LAUNCH);
}

int trm_control_fd(const trm_control *self)
{
    return trm_node_fd(self->node);
}

uint64_t trm_control_dropped(const trm_control *self)
{
    return self->dropped;
}

const trm_node *trm_control_node(const trm_control *self)
{
    return self->node;
}

const trm_master *trm_control_master(const trm_control *self)
{
    return self->leader ? trm_leader_master(self->leader) : NULL;
}

/* ---- Creation and destruction ------------------------------------------------------------------------ */

trm_status trm_control_create(trm_control **out, const trm_control_config *config, trm_err *err)
{
    trm_control *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a rank's part in the job");
    self->config = *config;
    self->spec = config->spec;
    self->platform = config->platform;
    self->transport = config->platform->transport;
    self->master = TRM_REPLOG_NOBODY;
    self->dead = calloc(self->transport->ranks, 1);
    self->doubted = calloc(self->transport->ranks, 1);
    self->reports_left = calloc(self->transport->ranks, 1);
    trm_status status = self->dead && self->doubted && self->reports_left
                            ? TRM_OK
                            : trm_err_set(err, TRM_ENOMEM, "no memory for the failure detector");
    if (status == TRM_OK)
        status = trm_node_create(&self->node, self->spec, self->platform, err);
    if (status == TRM_OK)
        status = trm_drain_init(&self->drain, self->transport, self->node, err);
    if (status == TRM_OK && self->transport->rank == self->platform->coordinator)
        status = trm_coordinator_create(&self->coordinator, self->spec, self->platform, err);
    if (status != TRM_OK) {
        trm_control_destroy(self);
        return status;
    }
    if (self->platform->coordinator) /* a worker begins with rank 0 */
        config->worker_ops->set_master(config->worker, self->platform->coordinator, 0, 0);
    *out = self;
    return TRM_OK;
}

void trm_control_destroy(trm_control *self)
{
    if (!self)
        return;
    trm_leader_destroy(self->leader);
    trm_drain_close(&self->drain);
    trm_node_destroy(self->node);
    trm_coordinator_destroy(self->coordinator);
    free(self->dead);
    free(self->doubted);
    free(self->reports_left);
    free(self);
}
