/* This rank's role in the replicated log, if any, and its view of the current leader.
 *
 *     BEGIN ─┬─▶ an initial voter: its log exists ─▶ follower or leader
 *            └─▶ any other rank: learns of the leader from LEADS; the first log message makes it
 *                a learner, with an empty log
 *
 * Ranks never come back, so the leader always keeps some learners up to date. The Raft core promotes one
 * when a voter dies.
 *
 * Part of the control loop; the log is opened in the background. */
#ifndef TRM_RANK_NODE_H
#define TRM_RANK_NODE_H

#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "runtime/consensus/raft.h"
#include "scheduler/state/replica.h"
#include "rank/platform.h"

#define TRM_VOTERS_DEFAULT 5u
#define TRM_SPARE_LEARNERS 2u
#define TRM_TEND_MS 100u     /* interval between membership checks */
#define TRM_MUTE_TENDS 100u  /* consecutive unanswered checks until a log counts as failed */
#define TRM_RELIEVE_MS 2000u /* delay and retry interval for handing over on a full disk */

typedef struct trm_node trm_node;

typedef struct trm_node_state {
    bool begun; /* BEGIN has arrived: the epoch is known */
    uint64_t epoch, mark;
    bool elected;    /* a majority has elected this rank */
    bool leads;      /* elected, and all earlier commits are in the replica */
    uint32_t leader; /* TRM_REPLOG_NOBODY: none is known */
    uint64_t term;   /* the leader's term */
    bool leaderless; /* this rank has a log or could not open it, and knows of no leader */
} trm_node_state;

/* Tells the leader whether a rank is alive. Called for members and for candidate learners. */
typedef bool (*trm_node_lives_cb)(void *context, uint32_t rank);

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_node_create(trm_node **out, const trm_spec *spec, const trm_platform *platform, trm_err *err);
void trm_node_destroy(trm_node *self); /* flushes pending writes; accepts NULL */

/* Handles the BEGIN of this epoch; ignores a second one. Returns TRM_ECORRUPT or TRM_EVERSION if its member
 * list is invalid. */
trm_status trm_node_begin(trm_node *self, uint64_t epoch, const trm_begin *begin, uint64_t now_ns,
                          trm_err *err);
/* Returns true for a log message, whether handled or dropped, and false for a frame of jobs/protocol/wire.h.
 */
bool trm_node_receive(trm_node *self, uint32_t from, const uint8_t *bytes, size_t len, uint64_t now_ns);
/* Handles LEADS: `from` leads in this epoch and term, and `leads` lists the current voters. */
void trm_node_hear_leader(trm_node *self, uint32_t from, uint64_t epoch, uint64_t term,
                          const trm_leads *leads);
/* Reports that a rank's process has died. */
void trm_node_rank_dead(trm_node *self, uint32_t rank, uint64_t now_ns);
/* Drives the log while no master does; returns whether it did any work. A rank whose log has failed
 * permanently leaves the Raft group. */
bool trm_node_step(trm_node *self, uint64_t now_ns, uint64_t *wake_ns);
/* Leaves the Raft group permanently, because this rank cannot lead or cannot keep the log. The remaining
 * voters elect a leader, which this rank learns of from LEADS; its worker continues. `why` appears in the
 * warning. */
void trm_node_leave(trm_node *self, const char *why);
/* Leader only: whether the other responsive voters form a majority, so that one of them can take over. */
bool trm_node_can_be_followed(const trm_node *self);
/* Leader only, with a healthy log: removes this rank from the voters so that another takes over. Call it
 * until this rank no longer leads: the remaining voters need a quorum, so some may have to be replaced first.
 * Returns false if there is no other voter. */
bool trm_node_make_way(trm_node *self);
/* Leader only: adds learners, and removes those that are dead or whose log has not answered for
 * TRM_MUTE_TENDS checks. */
void trm_node_tend(trm_node *self, trm_node_lives_cb lives, void *context, uint64_t now_ns,
                   uint64_t *wake_ns);

/* Whether the voters not marked in `going` form a majority, so that the log can still make progress. */
bool trm_node_may_lose(const trm_node *self, const uint8_t *going);
/* Leader only: transfers leadership to a voter not marked in `going`. Returns false if there is none. */
bool trm_node_hand_over(trm_node *self, const uint8_t *going, uint64_t now_ns);

/* Leader only: while its disk is full, tries every TRM_RELIEVE_MS to transfer leadership to a voter that has
 * written more of the log. If all share one file system, no voter has, and the leader waits for space. */
void trm_node_relieve(trm_node *self, uint64_t now_ns, uint64_t *wake_ns);

void trm_node_state_get(const trm_node *self, trm_node_state *out);
uint32_t trm_node_voters(const trm_node *self); /* 0: unknown on this rank */
bool trm_node_is_voter(const trm_node *self, uint32_t rank);
/* Whether so many voters are `dead` (one byte per rank) that no election can succeed. A rank without a log
 * uses the last voter list that it received. */
bool trm_node_is_lost(const trm_node *self, const uint8_t *dead);
/* NULL: this rank has no log. */
trm_replica *trm_node_replica(trm_node *self);
int trm_node_fd(const trm_node *self);

/* Chooses a launch's initial voters, spread across hosts, and some learners. `host` has a host number per
 * rank, or UINT32_MAX for a rank that must not be a member. Returns the target number of voters: the largest
 * odd number that exceeds neither `most` (0: TRM_VOTERS_DEFAULT) nor the eligible ranks. */
uint32_t trm_node_choose(const uint32_t *host, uint32_t ranks, uint32_t most, trm_raft_members *out);

/* By rank: the rank that ran its executors when the launch began. NULL: each ran its own. */
const uint32_t *trm_node_patrons(const trm_node *self);

#endif
