#include "config.h" /* system extensions, before any header of the system */

#include "rank/node.h"

#include "jobs/model/identity/launch_mark.h"
#include "jobs/protocol/launched.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/replog/replog_raft.h"
#include "scheduler/state/epochs.h"

#include <stdlib.h>
#include <string.h>

struct trm_node {
    const trm_spec *spec;
    const trm_platform *platform;
    bool begun, failed;
    uint64_t epoch, mark;
    uint32_t voters_wanted;
    uint32_t *patrons;
    trm_raft_members told;    /* the voters according to BEGIN, later LEADS */
    struct open_log *opening; /* pending open of the log, or NULL */
    trm_writer early;         /* the last log message received while the log was opening */
    uint32_t early_from;
    trm_replog *log; /* NULL: none yet */
    trm_replica replica;
    uint32_t leader; /* from LEADS; for a rank without a log */
    uint64_t leader_term;
    uint64_t tend_ns;
    uint64_t tend_term;  /* the term that `unanswered` refers to */
    uint8_t *unanswered; /* per rank: consecutive checks that its log did not answer */
    uint64_t relieve_ns; /* next attempt to hand over; 0: the disk is not full */
};

/* ---- The log of this rank -------------------------------------------------------------------------- */

static void send(void *context, uint32_t to, const void *bytes, size_t len)
{
    trm_node *self = context;
    trm_transport *transport = self->platform->transport;
    if (to < transport->ranks) /* if a full queue drops it, the core resends it */
        transport->ops->send(transport, to, bytes, len);
}

static uint64_t disk_ns(void *context)
{
    const trm_node *self = context;
    return self->platform->disk_ns(self->platform->context);
}

/* Opens (or makes) this rank's log, in the background. */
typedef struct open_log {
    trm_work work;
    const trm_spec *spec;
    trm_replog_raft_config config;
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_raft_members first; /* initial members; empty if this rank joins later */
    uint64_t now_ns, owner, mark;
    trm_replog *log; /* result; set to NULL to take ownership */
    trm_status status;
    trm_err err;
} open_log;

/* Without its mount, a rank would create its log under the mount point, and vote with a log that no later
 * launch can find. With a stale one, it would vote with the log of another job. */
static trm_status check_mounted(const open_log *self, trm_err *err)
{
    char number[16];
    trm_status status = trm_launch_mark_join(self->spec, self->mark, self->config.fs, err);
    if (status != TRM_ELOST)
        return status;
    snprintf(number, sizeof number, "%u", self->config.rank);
    trm_launch_tell("unmounted", number);
    return trm_err_set(
        err, TRM_EIO,
        "'%s' does not exist on this host, or is another directory there: is its file system mounted?",
        self->spec->state_dir);
}

static void run_open(trm_work *work)
{
    open_log *self = (open_log *)work;
    trm_replog_raft_config *config = &self->config;
    self->status =
        trm_epoch_store_name(self->spec->state_dir, config->group, config->rank, self->dir, &self->err);
    if (self->status == TRM_OK)
        self->status = check_mounted(self, &self->err);
    if (self->status == TRM_OK)
        self->status = trm_replog_raft_open(&self->log, config, self->now_ns, &self->err);
    if (self->status == TRM_OK && !config->first_members)
        self->status = trm_epochs_join(config->fs, self->dir, self->owner, &self->err);
}

static void destroy_open(trm_work *work)
{
    open_log *self = (open_log *)work;
    trm_replog_close(self->log);
    free(self);
}

static void begin_open(trm_node *self, const trm_raft_members *first, uint64_t now_ns)
{
    const trm_platform *platform = self->platform;
    open_log *now = calloc(1, sizeof *now);
    if (!now) {
        self->failed = true;
        trm_warn("this rank cannot keep a copy of the job's log: there is no memory for it");
        return;
    }
    *now = (open_log){.work = {.run = run_open, .destroy = destroy_open},
                      .spec = self->spec,
                      .config = {.fs = platform->fs,
                                 .dir = now->dir,
                                 .rank = platform->transport->rank,
                                 .group = self->epoch,
                                 .log_id = platform->entropy(platform->context),
                                 .seed = platform->entropy(platform->context),
                                 .first_members = first ? &now->first : NULL,
                                 .voters_wanted = self->voters_wanted,
                                 .election_ns = self->spec->election_timeout_ms * TRM_NS_PER_MS,
                                 .segment_bytes = platform->segment_bytes,
                                 .snapshot_bytes = platform->snapshot_bytes,
                                 .disk_ns = platform->disk_ns ? disk_ns : NULL,
                                 .runs_ahead = self->spec->queue.dir ? NULL : trm_command_runs_ahead,
                                 .is_prepared = first != NULL,
                                 .has_no_past = self->epoch == 1,
                                 .send = send,
                                 .context = self},
                      .now_ns = now_ns,
                      .mark = self->mark,
                      .owner = platform->entropy(platform->context)};
    if (first)
        now->first = *first;
    self->opening = now;
    trm_background_submit(platform->background, &now->work);
}

/* Takes over the log once it is open. The coordinator created the launch and is up to date, so it campaigns
 * without waiting for an election timeout. */
static void end_open(trm_node *self, uint64_t now_ns)
{
    open_log *done = self->opening;
    if (!done || !trm_work_is_done(&done->work))
        return;
    self->opening = NULL;
    trm_status status = done->status;
    if (status == TRM_OK) {
        self->log = done->log;
        done->log = NULL;
        trm_replica_init(&self->replica, self->log);
        self->replica.observer = self->platform->observer;
        self->replica.observer_context = self->platform->context;
        const trm_raft_member *own = trm_raft_members_find(&done->first, self->platform->transport->rank);
        if (own && own->voter && self->platform->transport->rank == self->platform->coordinator)
            status = trm_raft_campaign(trm_replog_raft_core(self->log), now_ns, &done->err);
    }
    if (status != TRM_OK) {
        self->failed = true;
        trm_warn("this rank cannot keep a copy of the job's log: %s", done->err.text);
    } else if (self->early.len && trm_writer_ok(&self->early)) {
        trm_replog_raft_receive(self->log, self->early_from, self->early.data, self->early.len, now_ns);
    }
    trm_writer_close(&self->early);
    trm_work_detach(&done->work);
}

/* Saves a message until the log is open: a candidate repeats its vote request only after a timeout. */
static void keep_early(trm_node *self, uint32_t from, const uint8_t *bytes, size_t len)
{
    trm_writer_reset(&self->early);
    trm_put_bytes(&self->early, bytes, len);
    self->early_from = from;
}

static uint32_t patron_of(const trm_begin *begin, size_t rank)
{
    return begin->patrons[2 * rank] | (uint32_t)begin->patrons[2 * rank + 1] << 8;
}

/* Without memory or a sound list, lenders would only count as missing. */
static void take_patrons(trm_node *self, const trm_begin *begin)
{
    uint32_t ranks = self->platform->transport->ranks;
    self->patrons = begin->patrons_count == ranks ? malloc(ranks * sizeof *self->patrons) : NULL;
    for (uint32_t i = 0; self->patrons && i < ranks; i++) {
        uint32_t patron = patron_of(begin, i);
        bool is_sound = patron < ranks && patron_of(begin, patron) == patron;
        self->patrons[i] = is_sound ? patron : i;
    }
}

const uint32_t *trm_node_patrons(const trm_node *self)
{
    return self->patrons;
}

trm_status trm_node_begin(trm_node *self, uint64_t epoch, const trm_begin *begin, uint64_t now_ns,
                          trm_err *err)
{
    trm_raft_members members;
    if (self->begun)
        return TRM_OK;
    trm_status status = trm_raft_members_decode(&members, begin->members, begin->members_len, err);
    if (status != TRM_OK)
        return status;
    self->begun = true;
    self->epoch = epoch;
    self->mark = begin->mark;
    trm_launch_mark_heed(self->spec, begin->mark, self->platform->fs);
    self->voters_wanted = begin->voters_wanted;
    self->told = members;
    take_patrons(self, begin);
    const trm_raft_member *own = trm_raft_members_find(&members, self->platform->transport->rank);
    if (!own)
        return TRM_OK;
    begin_open(self, &members, now_ns);
    end_open(self, now_ns);
    return TRM_OK;
}

/* A log message to a rank without a log means that the leader is adding it as a learner. */
bool trm_node_receive(trm_node *self, uint32_t from, const uint8_t *bytes, size_t len, uint64_t now_ns)
{
    if (!trm_replog_raft_is_message(bytes, len))
        return false;
    if (self->begun && !self->log && !self->opening && !self->failed)
        begin_open(self, NULL, now_ns);
    end_open(self, now_ns);
    if (self->log && !self->failed)
        trm_replog_raft_receive(self->log, from, bytes, len, now_ns);
    else if (self->opening)
        keep_early(self, from, bytes, len);
    return true;
}

/* Saves the log's term, leader and members, so that LEADS messages from older terms are ignored. */
void trm_node_leave(trm_node *self, const char *why)
{
    trm_replog_state log;
    if (!self->log || self->failed)
        return;
    trm_replog_state_get(self->log, &log);
    self->told = *trm_raft_members_now(trm_replog_raft_core(self->log));
    if (log.term > self->leader_term) {
        bool other = log.leader_rank != self->platform->transport->rank;
        self->leader = other ? log.leader_rank : TRM_REPLOG_NOBODY;
        self->leader_term = log.term;
    }
    self->failed = true;
    trm_warn("this rank no longer keeps a copy of the job's log: %s", why);
}

/* A leader with a failed log and no master yet stays if no rank can take over: its master will then end the
 * job with the reason. */
bool trm_node_step(trm_node *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_replog_state log;
    end_open(self, now_ns);
    if (!self->log || self->failed)
        return false;
    bool any = trm_replica_step(&self->replica, now_ns, wake_ns);
    trm_replog_state_get(self->log, &log);
    if (self->replica.health != TRM_OK)
        trm_node_leave(self, self->replica.why.text);
    else if (log.health != TRM_OK && log.health != TRM_ENOSPACE &&
             (!log.leader || trm_node_can_be_followed(self)))
        trm_node_leave(self, log.why);
    return any;
}

/* ---- Leadership -------------------------------------------------------------------------------------- */

void trm_node_hear_leader(trm_node *self, uint32_t from, uint64_t epoch, uint64_t term,
                          const trm_leads *leads)
{
    trm_raft_members voters = {0};
    if (!self->begun || epoch != self->epoch || term < self->leader_term)
        return;
    self->leader = from;
    self->leader_term = term;
    for (uint32_t i = 0; i < leads->voters; i++)
        if (trm_raft_members_set(&voters, leads->voter[i], true) != TRM_OK)
            return; /* too many voters */
    if (voters.count)
        self->told = voters;
}

void trm_node_state_get(const trm_node *self, trm_node_state *out)
{
    *out = (trm_node_state){.begun = self->begun,
                            .epoch = self->epoch,
                            .mark = self->mark,
                            .leader = self->leader,
                            .term = self->leader_term};
    out->leaderless = self->failed && !self->log && self->leader == TRM_REPLOG_NOBODY;
    if (!self->log || self->failed)
        return;
    trm_replog_state log;
    trm_replog_state_get(self->log, &log);
    trm_raft_state core;
    trm_raft_state_get(trm_replog_raft_core(self->log), &core);
    out->elected = core.role == TRM_RAFT_LEADER;
    out->leads = log.leader;
    out->leaderless = !out->elected && log.leader_rank == TRM_REPLOG_NOBODY;
    if (log.term >= out->term && log.leader_rank != TRM_REPLOG_NOBODY) {
        out->leader = log.leader_rank;
        out->term = log.term;
    }
}

void trm_node_rank_dead(trm_node *self, uint32_t rank, uint64_t now_ns)
{
    if (self->log)
        trm_raft_node_hint(trm_replog_raft_core(self->log), rank, false, 0, now_ns);
}

/* ---- Membership -------------------------------------------------------------------------------------- */

uint32_t trm_node_voters(const trm_node *self)
{
    return self->log ? trm_raft_members_voters(trm_raft_members_now(trm_replog_raft_core(self->log))) : 0;
}

bool trm_node_is_voter(const trm_node *self, uint32_t rank)
{
    if (!self->log)
        return false;
    const trm_raft_member *member =
        trm_raft_members_find(trm_raft_members_now(trm_replog_raft_core(self->log)), rank);
    return member && member->voter;
}

bool trm_node_is_lost(const trm_node *self, const uint8_t *dead)
{
    const trm_raft_members *members =
        self->log && !self->failed ? trm_raft_members_now(trm_replog_raft_core(self->log)) : &self->told;
    uint32_t voters = 0, gone = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        const trm_raft_member *member = &members->member[i];
        voters += member->voter;
        gone += member->voter && member->node < self->platform->transport->ranks && dead[member->node];
    }
    return voters && 2 * (voters - gone) <= voters;
}

/* Other voters that answer this leader. */
static uint32_t count_answering(const trm_node *self)
{
    trm_raft_peer peer;
    uint32_t answer = 0;
    trm_raft *core = trm_replog_raft_core(self->log);
    const trm_raft_members *members = trm_raft_members_now(core);
    for (uint32_t i = 0; i < members->count; i++)
        answer += trm_raft_peer_get(core, members->member[i].node, &peer) && peer.voter && peer.active &&
                  peer.match; /* a new term sets `active`; `match` proves a reply */
    return answer;
}

bool trm_node_can_be_followed(const trm_node *self)
{
    return self->log && count_answering(self) > trm_node_voters(self) / 2;
}

bool trm_node_make_way(trm_node *self)
{
    uint64_t index;
    trm_err err;
    uint32_t rank = self->platform->transport->rank, voters = trm_node_voters(self);
    if (!self->log || self->failed || !trm_node_is_voter(self, rank))
        return true;                            /* removal is already under way */
    if (2 * count_answering(self) > voters - 1) /* a majority of the others */
        trm_raft_change_members(trm_replog_raft_core(self->log), TRM_RAFT_REMOVE, rank, &index, &err);
    return voters > 1;
}

/* A sole voter cannot be replaced, so it needs no learners. */
static uint32_t spare_learners(uint32_t voters_wanted)
{
    return voters_wanted > 1 ? TRM_SPARE_LEARNERS : 0;
}

/* Whether the rank is alive and its log answers, as far as this leader can tell. A log that has timed out
 * stays excluded for the rest of the term. */
static bool keeps_log(trm_node *self, uint64_t node, trm_node_lives_cb lives, void *context)
{
    trm_raft_peer peer;
    if (node >= self->platform->transport->ranks)
        return false;
    uint32_t rank = (uint32_t)node;
    uint8_t *unanswered = &self->unanswered[rank];
    if (rank == self->platform->transport->rank)
        return true;
    if (*unanswered < TRM_MUTE_TENDS && trm_raft_peer_get(trm_replog_raft_core(self->log), rank, &peer))
        *unanswered = peer.active ? 0 : *unanswered + 1;
    return *unanswered < TRM_MUTE_TENDS && lives(context, rank);
}

/* Makes at most one membership change; the core refuses concurrent ones. The core manages the voters
 * itself. */
static void tend(trm_node *self, trm_node_lives_cb lives, void *context, uint64_t now_ns)
{
    trm_raft *core = trm_replog_raft_core(self->log);
    const trm_raft_members *members = trm_raft_members_now(core);
    uint32_t learners = 0;
    uint64_t index;
    trm_err err;
    for (uint32_t i = 0; i < members->count; i++) {
        const trm_raft_member *member = &members->member[i];
        bool alive = keeps_log(self, member->node, lives, context);
        trm_raft_node_hint(core, member->node, alive, 0, now_ns);
        if (!alive && !member->voter) {
            trm_raft_change_members(core, TRM_RAFT_REMOVE, member->node, &index, &err);
            return;
        }
        learners += !member->voter;
    }
    uint32_t voters = trm_raft_members_voters(members), wanted = spare_learners(self->voters_wanted);
    wanted += self->voters_wanted > voters ? self->voters_wanted - voters : 0;
    for (uint32_t rank = 0; rank < self->platform->transport->ranks && learners < wanted; rank++) {
        if (trm_raft_members_find(members, rank) || !keeps_log(self, rank, lives, context))
            continue;
        /* The core removes a learner that it believes dead. */
        trm_raft_node_hint(core, rank, true, 0, now_ns);
        trm_raft_change_members(core, TRM_RAFT_ADD_LEARNER, rank, &index, &err);
        return;
    }
}

void trm_node_tend(trm_node *self, trm_node_lives_cb lives, void *context, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!self->log || self->failed)
        return;
    if (now_ns >= self->tend_ns) {
        trm_replog_state log;
        trm_replog_state_get(self->log, &log);
        if (log.term != self->tend_term)
            memset(self->unanswered, 0, self->platform->transport->ranks);
        self->tend_term = log.term;
        tend(self, lives, context, now_ns);
        self->tend_ns = now_ns + TRM_TEND_MS * TRM_NS_PER_MS;
    }
    *wake_ns = self->tend_ns < *wake_ns ? self->tend_ns : *wake_ns;
}

bool trm_node_may_lose(const trm_node *self, const uint8_t *going)
{
    uint32_t stay = 0, voters = trm_node_voters(self);
    for (uint32_t rank = 0; rank < self->platform->transport->ranks; rank++)
        stay += !going[rank] && trm_node_is_voter(self, rank);
    return voters && stay > voters / 2;
}

bool trm_node_hand_over(trm_node *self, const uint8_t *going, uint64_t now_ns)
{
    trm_err err;
    trm_raft *core = trm_replog_raft_core(self->log);
    trm_raft_peer peer, best = {.node = TRM_RAFT_NONE};
    for (uint32_t rank = 0; rank < self->platform->transport->ranks; rank++) {
        if (going[rank] || !trm_raft_peer_get(core, rank, &peer) || !peer.voter)
            continue;
        /* Prefer a responsive voter with the longest log: it must catch up before it takes over. */
        bool better = peer.active == best.active ? peer.match > best.match : peer.active;
        if (best.node == TRM_RAFT_NONE || better)
            best = peer;
    }
    return best.node != TRM_RAFT_NONE && trm_raft_transfer(core, best.node, now_ns, &err) == TRM_OK;
}

/* Returns the voter that is furthest ahead of this rank's durable log, or TRM_RAFT_NONE. */
static uint64_t find_roomy(trm_node *self, trm_raft *core)
{
    trm_raft_peer peer;
    uint64_t best = TRM_RAFT_NONE, most = trm_replog_raft_durable(self->log, self->platform->transport->rank);
    for (uint32_t rank = 0; rank < self->platform->transport->ranks; rank++) {
        uint64_t durable = trm_replog_raft_durable(self->log, rank);
        if (!trm_raft_peer_get(core, rank, &peer) || !peer.voter || !peer.active || durable <= most)
            continue;
        best = peer.node;
        most = durable;
    }
    return best;
}

void trm_node_relieve(trm_node *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_replog_state log;
    trm_err err;
    if (!self->log || self->failed)
        return;
    trm_replog_state_get(self->log, &log);
    if (log.health != TRM_ENOSPACE || !log.leader) {
        self->relieve_ns = 0;
        return;
    }
    if (!self->relieve_ns)
        self->relieve_ns = now_ns + TRM_RELIEVE_MS * TRM_NS_PER_MS;
    if (now_ns >= self->relieve_ns) {
        trm_raft *core = trm_replog_raft_core(self->log);
        uint64_t to = find_roomy(self, core);
        self->relieve_ns = now_ns + TRM_RELIEVE_MS * TRM_NS_PER_MS;
        if (to != TRM_RAFT_NONE && trm_raft_transfer(core, to, now_ns, &err) == TRM_OK)
            trm_warn("no disk space for the job's log on this rank: transferring leadership to rank %u",
                     (uint32_t)to);
    }
    *wake_ns = self->relieve_ns < *wake_ns ? self->relieve_ns : *wake_ns;
}

/* Returns the next non-member rank on a host with the fewest members. */
static uint32_t choose_next(const uint32_t *host, uint32_t ranks, const trm_raft_members *chosen)
{
    uint32_t best = UINT32_MAX, best_there = UINT32_MAX;
    for (uint32_t rank = 0; rank < ranks; rank++) {
        uint32_t there = 0;
        if (host[rank] == UINT32_MAX || trm_raft_members_find(chosen, rank))
            continue;
        for (uint32_t i = 0; i < chosen->count; i++)
            there += host[chosen->member[i].node] == host[rank];
        if (there < best_there) {
            best = rank;
            best_there = there;
        }
    }
    return best;
}

uint32_t trm_node_choose(const uint32_t *host, uint32_t ranks, uint32_t most, trm_raft_members *out)
{
    uint32_t able = 0;
    *out = (trm_raft_members){0};
    for (uint32_t rank = 0; rank < ranks; rank++)
        able += host[rank] != UINT32_MAX;
    uint32_t wanted = most ? most : TRM_VOTERS_DEFAULT;
    wanted = able < wanted ? able : wanted;
    wanted = wanted % 2 ? wanted : wanted > 0 ? wanted - 1 : 0;
    for (uint32_t i = 0; i < wanted + spare_learners(wanted); i++) {
        uint32_t rank = choose_next(host, ranks, out);
        if (rank == UINT32_MAX || trm_raft_members_set(out, rank, i < wanted) != TRM_OK)
            break;
    }
    return wanted;
}

/* ---- Life cycle ------------------------------------------------------------------------------------- */

trm_status trm_node_create(trm_node **out, const trm_spec *spec, const trm_platform *platform, trm_err *err)
{
    trm_node *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for this rank's part in the log");
    self->spec = spec;
    self->platform = platform;
    self->leader = TRM_REPLOG_NOBODY;
    self->unanswered = calloc(platform->transport->ranks, 1);
    if (!self->unanswered) {
        free(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for this rank's part in the log");
    }
    *out = self;
    return TRM_OK;
}

void trm_node_destroy(trm_node *self)
{
    if (!self)
        return;
    if (self->opening)
        trm_work_detach(&self->opening->work);
    if (self->log)
        trm_replica_close(&self->replica);
    trm_replog_close(self->log);
    trm_writer_close(&self->early);
    free(self->unanswered);
    free(self->patrons);
    free(self);
}

trm_replica *trm_node_replica(trm_node *self)
{
    return self->log && !self->failed ? &self->replica : NULL;
}

int trm_node_fd(const trm_node *self)
{
    /* nothing would drain a failed log's fd */
    return self->log && !self->failed ? trm_replog_fd(self->log) : -1;
}
