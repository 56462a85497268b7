/* Elections (thesis 3.4, 3.6.1), pre-votes (9.6), stickiness (4.2.3). */
#include "runtime/consensus/raft_internal.h"

#include <assert.h>

/* A node's bit in the vote masks; 0 if it is not a voter. */
static uint64_t bit_of(const trm_raft *self, uint64_t node)
{
    const trm_raft_member *member = trm_raft_members_find(&self->members, node);
    return member && member->voter ? 1ull << (member - self->members.member) : 0;
}

/* Only voters campaign (4.2.1), and not while installing a snapshot. In two cases a non-voter campaigns too,
 * without counting its own vote.
 *
 * First, it was a voter in the previous membership, and the change is not committed yet. Its log may be the
 * only one that can win (4.2.2, figure 4.6).
 *
 * Second, it had to reject a candidate that counts it as a voter because of an uncommitted entry. This node
 * has newer entries, from a leader that never saw that entry. If that leader is dead, the candidate may be
 * unable to win without this node, and the other voters unable to win without the candidate. */
bool raft_may_campaign(const trm_raft *self)
{
    if (self->installing)
        return false;
    if (raft_is_voter(self, self->options.node) || self->counted_on)
        return true;
    if (self->members_index <= self->commit)
        return false;
    trm_raft_members before;
    raft_members_at(self, self->members_index - 1, &before);
    const trm_raft_member *member = trm_raft_members_find(&before, self->options.node);
    return member && member->voter;
}

/* Elections compare only durable entries: an entry that a crash could still lose must not win a vote. */
static void last_durable(const trm_raft *self, uint64_t *index, uint64_t *term)
{
    *index = self->log.durable;
    *term = raft_log_term(&self->log, self->log.durable);
}

static void ask_for_votes(trm_raft *self, trm_raft_message_type type, uint64_t term)
{
    for (uint32_t i = 0; i < self->members.count; i++) {
        const trm_raft_member *member = &self->members.member[i];
        if (!member->voter || member->node == self->options.node)
            continue;
        trm_raft_message message = raft_message_to(self, type, member->node);
        message.term = term;
        last_durable(self, &message.index, &message.log_term);
        message.force = self->campaign_forced && type == TRM_RAFT_VOTE;
        raft_send(self, &message, raft_hard_after(self));
    }
}

static bool won(const trm_raft *self)
{
    return (uint32_t)__builtin_popcountll(self->granted) >= raft_quorum(self);
}
static bool lost(const trm_raft *self)
{
    uint32_t voters = trm_raft_members_voters(&self->members);
    return (uint32_t)__builtin_popcountll(self->refused) > voters - raft_quorum(self);
}

static void begin(trm_raft *self, trm_raft_role role)
{
    self->role = role;
    self->leader = TRM_RAFT_NONE;
    self->granted = self->refused = 0;
    self->own_vote_counted = false;
    raft_reset_election_timer(self);
}

/* Starts a new term and votes for this node (3.4). The vote counts, and the requests are sent, only once the
 * vote is durable. */
static void become_candidate(trm_raft *self)
{
    raft_set_hard(self, self->term + 1, self->options.node);
    self->verified = self->commit;
    begin(self, TRM_RAFT_CANDIDATE);
    self->counts.elections++;
    ask_for_votes(self, TRM_RAFT_VOTE, self->term);
}

/* A pre-candidate changes nothing: it asks whether it could win (9.6). */
static void become_pre_candidate(trm_raft *self)
{
    begin(self, TRM_RAFT_PRE_CANDIDATE);
    self->granted = bit_of(self, self->options.node);
    if (won(self)) {
        become_candidate(self);
        return;
    }
    ask_for_votes(self, TRM_RAFT_PRE_VOTE, self->term + 1);
}

/* A new leader first appends an entry of its own term. Older entries commit only together with that entry
 * (3.6.2), and reads and membership changes wait for it. Its slot is already reserved. */
static void become_leader(trm_raft *self)
{
    self->role = TRM_RAFT_LEADER;
    self->leader = self->options.node;
    self->counts.elections_won++;
    self->doublings = 0;
    self->heartbeat_at_ns = self->now_ns + self->options.heartbeat_ns;
    self->transfer_to = TRM_RAFT_NONE;
    self->peers_len = 0;
    raft_peers_follow_members(self);
    self->uncommitted_bytes = 0;
    for (uint64_t i = self->commit + 1; i <= raft_log_last(&self->log); i++)
        self->uncommitted_bytes += raft_log_cost(raft_log_at(&self->log, i)->len);
    self->term_start = raft_log_last(&self->log) + 1;
    trm_status status = raft_append_own(self, TRM_RAFT_NOOP, NULL, 0, NULL);
    assert(status == TRM_OK);
    (void)status;
}

trm_status raft_campaign(trm_raft *self, bool forced, trm_err *err)
{
    raft_reset_election_timer(self);
    self->leader = TRM_RAFT_NONE;
    if (!raft_may_campaign(self) || self->term >= TRM_RAFT_INDEX_MAX)
        return TRM_OK;
    trm_status status = raft_log_reserve(&self->log, 1, err); /* for the leader's first entry */
    if (status != TRM_OK)
        return status;
    self->campaign_forced = forced;
    if (forced || self->options.no_pre_vote)
        become_candidate(self);
    else
        become_pre_candidate(self);
    return TRM_OK;
}

void raft_own_vote_is_durable(trm_raft *self)
{
    if (self->role != TRM_RAFT_CANDIDATE || self->own_vote_counted)
        return;
    self->own_vote_counted = true;
    self->granted |= bit_of(self, self->options.node);
    if (won(self))
        become_leader(self);
}

/* 4.2.3: a node that has heard from a leader within the minimum election timeout stays with that leader. A
 * leader is always sticky, because it steps down when it loses its quorum. */
bool raft_is_sticky(const trm_raft *self)
{
    if (self->options.no_check_quorum)
        return false;
    if (self->role == TRM_RAFT_LEADER)
        return true;
    return self->leader != TRM_RAFT_NONE && self->heard_ns != RAFT_NEVER &&
           self->now_ns - self->heard_ns < self->options.election_ns;
}

/* The election restriction (3.6.1). */
static bool is_up_to_date(const trm_raft *self, const trm_raft_message *message)
{
    uint64_t index, term;
    last_durable(self, &index, &term);
    return message->log_term > term || (message->log_term == term && message->index >= index);
}

/* Breaks the tie between simultaneous pre-candidates, in the same way on every node: if all live voters are
 * needed for a quorum, two candidates in one term both lose. The tie-break never rejects a pre-vote, because
 * its loser may never hear from its winner. */
static bool goes_first(const trm_raft *self, const trm_raft_message *message)
{
    uint64_t index, term;
    last_durable(self, &index, &term);
    return message->log_term > term || message->index > index || message->from < self->options.node;
}

/* After granting a pre-vote, gives the sender time to start the real election (9.6 leaves this open). Only
 * once per sender: a node that asks again may be unable to receive replies, and must not keep delaying the
 * others. */
static void make_way(trm_raft *self, const trm_raft_message *message)
{
    uint64_t bit = bit_of(self, message->from);
    if (self->role == TRM_RAFT_PRE_CANDIDATE && goes_first(self, message))
        raft_become_follower(self, self->term, TRM_RAFT_NONE);
    if (self->role == TRM_RAFT_FOLLOWER && !(self->waited_for & bit))
        raft_postpone_election(self);
    self->waited_for |= bit;
}

/* Handles RequestVote (figure 3.1) and its pre-vote (9.6). This node replies even if it thinks that it is not
 * a voter: a promoted node must vote before it learns of its promotion, and candidates do not ask learners
 * (4.1). */
void raft_on_vote(trm_raft *self, const trm_raft_message *message)
{
    bool pre = message->type == TRM_RAFT_PRE_VOTE;
    bool grant = is_up_to_date(self, message);
    if (!grant && message->index > self->commit)
        self->counted_on = true;
    if (pre)
        grant = grant && message->term > self->term && !raft_is_sticky(self);
    else
        grant = grant && message->term == self->term && self->role == TRM_RAFT_FOLLOWER &&
                self->leader == TRM_RAFT_NONE && (self->vote == TRM_RAFT_NONE || self->vote == message->from);
    trm_raft_message answer =
        raft_message_to(self, pre ? TRM_RAFT_PRE_VOTE_RESULT : TRM_RAFT_VOTE_RESULT, message->from);
    answer.reject = !grant;
    if (grant && pre) {
        answer.term = message->term;
        raft_send(self, &answer, 0);
        make_way(self, message);
        return;
    }
    if (grant) {
        if (self->vote == TRM_RAFT_NONE)
            raft_set_hard(self, self->term, message->from);
        raft_reset_election_timer(self);
    }
    raft_send(self, &answer, raft_hard_after(self));
}

trm_status raft_on_vote_result(trm_raft *self, const trm_raft_message *message, trm_err *err)
{
    bool pre = message->type == TRM_RAFT_PRE_VOTE_RESULT;
    trm_raft_role asking = pre ? TRM_RAFT_PRE_CANDIDATE : TRM_RAFT_CANDIDATE;
    uint64_t term = pre && !message->reject ? self->term + 1 : self->term;
    if (self->role != asking || message->term != term) {
        raft_drop(self);
        return TRM_OK;
    }
    uint64_t bit = bit_of(self, message->from);
    if (message->reject)
        self->refused |= bit;
    else
        self->granted |= bit;
    if (won(self)) {
        trm_status status = raft_log_reserve(&self->log, 1, err);
        if (status != TRM_OK)
            return status;
        if (pre)
            become_candidate(self);
        else
            become_leader(self);
    } else if (lost(self)) {
        raft_become_follower(self, self->term, TRM_RAFT_NONE);
    }
    return TRM_OK;
}
