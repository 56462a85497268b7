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
#ifndef TRM_TOOL_NODE_H
#define TRM_TOOL_NODE_H

#include "jobs/spec.h"
#include "jobs/wire.h"
#include "runtime/consensus/raft.h"
#include "scheduler/replica.h"
#include "tool/platform.h"

#define TRM_VOTERS_DEFAULT 5u
#define TRM_SPARE_LEARNERS 2u
#define TRM_TEND_MS 100u     /* between two looks at who is to be a member */
#define TRM_MUTE_TENDS 100u  /* looks in a row at which a member's log did not answer: it has failed */
#define TRM_RELIEVE_MS 2000u /* a leader's disk is full for so long, and between two tries to hand over */

typedef struct trm_node trm_node;

typedef struct trm_node_state {
    bool begun; /* BEGIN has come: the epoch is known */
    uint64_t epoch;
    bool elected;    /* this rank, by a majority */
    bool leads;      /* … and all that was decided before is in the replica */
    uint32_t leader; /* TRM_REPLOG_NOBODY: none is known */
    uint64_t term;   /* … its term */
    bool leaderless; /* this rank has a log or could not open it, and knows of no leader */
} trm_node_state;

/* Who lives, for the leader: asked of every rank that could become a learner. */
typedef bool (*trm_node_lives_cb)(void *context, uint32_t rank);

/* Borrows its arguments. TRM_ENOMEM. */
trm_status trm_node_create(trm_node **out, const trm_spec *spec, const trm_platform *platform, trm_err *err);
void trm_node_destroy(trm_node *self); /* writes what is to be written; NULL is fine */

/* BEGIN has come, with this epoch. A second one is ignored. TRM_ECORRUPT, TRM_EVERSION: what it says of the
 * members is nonsense. */
trm_status trm_node_begin(trm_node *self, uint64_t epoch, const trm_begin *begin, uint64_t now_ns,
                          trm_err *err);
/* Whether it is a message of the log, taken or dropped; else it is a frame of jobs/wire.h. */
bool trm_node_receive(trm_node *self, uint32_t from, const uint8_t *bytes, size_t len, uint64_t now_ns);
/* `from` says that it leads, in this epoch and term, and who votes now. */
void trm_node_hear_leader(trm_node *self, uint32_t from, uint64_t epoch, uint64_t term,
                          const trm_leads *leads);
/* The process of a rank is gone for good. */
void trm_node_rank_dead(trm_node *self, uint32_t rank, uint64_t now_ns);
/* Moves the log on while no master does; returns whether anything was done. A rank whose log has failed for
 * good leaves it. */
bool trm_node_step(trm_node *self, uint64_t now_ns, uint64_t *wake_ns);
/* This rank cannot lead, or cannot keep the log: it takes no part in it from now on, and never again. The
 * voters that are left elect a leader, whom this rank learns of from LEADS; its worker goes on. `why` is for
 * the warning. */
void trm_node_leave(trm_node *self, const char *why);
/* On the leader: whether the voters that answer it are a majority without it, so that one of them leads when
 * it leaves. */
bool trm_node_can_be_followed(const trm_node *self);
/* On the leader, whose log is in order: takes this rank's vote out of the log, and then another leads. To be
 * called again until it does not lead any more: the voters that are left must be able to agree, and some may
 * have to be replaced before. False: there is no other voter. */
bool trm_node_make_way(trm_node *self);
/* On the leader: adds learners; lets go of those that are dead, and of those whose rank lives but whose log
 * has not answered for TRM_MUTE_TENDS looks. */
void trm_node_tend(trm_node *self, trm_node_lives_cb lives, void *context, uint64_t now_ns,
                   uint64_t *wake_ns);

/* Whether the voters that do not go are a majority: the log moves on without the others. */
bool trm_node_may_lose(const trm_node *self, const uint8_t *going);
/* On the leader: asks a voter that does not go to take the lead. False: there is none. */
bool trm_node_hand_over(trm_node *self, const uint8_t *going, uint64_t now_ns);

/* On the leader: while its disk has no room, asks a voter that has written what was not written here to take
 * the lead, once in TRM_RELIEVE_MS. Where all write to one file system nobody has, and it waits for room. */
void trm_node_relieve(trm_node *self, uint64_t now_ns, uint64_t *wake_ns);

void trm_node_state_get(const trm_node *self, trm_node_state *out);
uint32_t trm_node_voters(const trm_node *self); /* how many the log has; 0: not known here */
bool trm_node_is_voter(const trm_node *self, uint32_t rank);
/* Whether so many voters are `dead` (one byte a rank) that nobody can ever be elected; on a rank without a
 * log, of those that it was told of last. */
bool trm_node_is_lost(const trm_node *self, const uint8_t *dead);
/* NULL: this rank has no log. */
trm_replica *trm_node_replica(trm_node *self);
int trm_node_fd(const trm_node *self);

/* The first voters of a launch, spread over hosts, and some learners: `host` has a number for each of
 * `ranks`, UINT32_MAX for one that is not to be a member. Returns how many voters are wanted: the
 * largest odd number up to `most` (0: TRM_VOTERS_DEFAULT) that there are ranks for. */
uint32_t trm_node_choose(const uint32_t *host, uint32_t ranks, uint32_t most, trm_raft_members *out);

#endif
