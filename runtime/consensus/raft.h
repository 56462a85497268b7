/* Raft (Ongaro, "Consensus: Bridging Theory and Practice", 2014, here "the thesis"): a log
 * of commands, the same on every voter, as long as a majority of the voters lives.
 *
 *   propose, change, transfer       ──►┌──────┐──► hard state, entries to persist
 *   receive(message)                ──►│ raft │──► messages to send
 *   tick(now)                       ──►│      │──► committed entries to apply
 *   persisted(sequence)             ──►└──────┘──► a snapshot to store
 *
 * No I/O, clock, call-backs or threads: the caller passes events in by function calls, and trm_raft_take
 * returns the work to do. All randomness comes from the seed in the options. runtime/wal/wal.h stores the
 * data to persist.
 *
 * The loop of a node:
 *
 *   1. Give it events: any number of calls of the functions under "Events".
 *   2. trm_raft_take(self, &update); it borrows from self until the next call that changes
 *      self, so use it up at once:
 *
 *      persist   Copy update.hard and update.entries, in this order, into a batch. When it
 *                is durable (now or much later, in another thread), call
 *                trm_raft_persisted with update.persist_sequence. Batches become durable
 *                in order; one call for the newest of several is enough.
 *
 *      send      Encode and send update.messages. They can go before this update is durable:
 *                the core holds back any message that must wait for the disk.
 *
 *      apply     Apply update.apply in order.
 *
 *      store     Do what update.snapshot says.
 *
 *   3. When update.more is set take again; else sleep until a message, a completed write,
 *      or trm_raft_wake_ns, when tick is due.
 *
 * The leader thus writes in parallel with replication (thesis 10.2.1) and counts itself only when its own
 * write is durable. A follower acknowledges only durable entries, and sends a vote only when it is
 * durable. A write is identified by its sequence, not by its last entry: if a tail is overwritten before
 * it is durable, even by an entry that was there before, completing the older write does not make the new
 * tail durable.
 *
 * Time is in nanoseconds of any monotonic clock, 64 bits; it never goes back (an older time is treated as
 * the newest one seen). A node id is any number except TRM_RAFT_NONE; 0 is valid.
 *
 * Failures. An event that returns TRM_ENOMEM has no effect (for a message, as if the network had lost it),
 * and the caller can continue. trm_raft_take allocates nothing. No received message can trigger an
 * assertion; a caller that breaks these contracts does.
 *
 * Ownership. Payloads given in are copied. Everything in an update belongs to self.
 *
 * Membership changes one server at a time (thesis, chapter 4), in effect from the moment that the entry is
 * in the log. A new server begins as a learner (4.2.1: replicated to, not counted) and is promoted when it
 * has caught up. A job's ranks never come back, so with voters_wanted set the leader replaces dead voters
 * itself: it removes the voter, then promotes a live learner that has caught up. (The order matters: after
 * the removal a majority of the live voters is enough, even if the learner dies during promotion.) The
 * caller reports dead nodes with trm_raft_node_hint; a wrong hint costs a needless change, never an entry.
 */
#ifndef TRM_RUNTIME_CONSENSUS_RAFT_H
#define TRM_RUNTIME_CONSENSUS_RAFT_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "runtime/wal/wal.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* No node: no vote cast, or no leader known. */
#define TRM_RAFT_NONE TRM_WAL_VOTE_NONE
/* Voters and learners together. */
#define TRM_RAFT_NODES_MAX 64u
/* The largest encoded message; fits a message of runtime/mpi/transport.h. */
#define TRM_RAFT_MESSAGE_BYTES_MAX (256u * 1024u)
/* The largest payload of an entry: one always fits a message. */
#define TRM_RAFT_ENTRY_BYTES_MAX (TRM_RAFT_MESSAGE_BYTES_MAX - 1024u)
/* Entries in a message. */
#define TRM_RAFT_MESSAGE_ENTRIES_MAX 1024u
/* Data of a snapshot in a message: leaves room for the head and the membership. */
#define TRM_RAFT_CHUNK_BYTES_MAX (TRM_RAFT_MESSAGE_BYTES_MAX - 4096u)
/* Messages per update. If more are pending, update.more is set. */
#define TRM_RAFT_UPDATE_MESSAGES_MAX 512u
/* Hard limit on unacknowledged APPENDs per node, regardless of the options. */
#define TRM_RAFT_WINDOW_MESSAGES_MAX 256u
/* Upper bound on terms and indexes, enforced on received messages too. */
#define TRM_RAFT_INDEX_MAX (1ull << 62)
/* The largest encoded membership; below TRM_WAL_CONFIG_BYTES_MAX. */
#define TRM_RAFT_MEMBERS_BYTES_MAX (8u + TRM_RAFT_NODES_MAX * 11u)

/* An entry as the write-ahead log stores it; `type` is a trm_raft_entry_type. */
typedef trm_wal_entry trm_raft_entry;

typedef enum trm_raft_entry_type {
    TRM_RAFT_COMMAND = 1, /* the caller's command, to be applied */
    TRM_RAFT_NOOP = 2,    /* a leader begins its term with it (thesis 6.4) */
    TRM_RAFT_CONFIG = 3   /* a membership: trm_raft_members_decode */
} trm_raft_entry_type;

/* ---- Membership. ---- */

typedef struct trm_raft_member {
    uint64_t node;
    bool voter; /* else a learner */
} trm_raft_member;

/* Sorted by node id, without duplicates. */
typedef struct trm_raft_members {
    uint32_t count;
    trm_raft_member member[TRM_RAFT_NODES_MAX];
} trm_raft_members;

/* NULL: not a member. */
const trm_raft_member *trm_raft_members_find(const trm_raft_members *self, uint64_t node);
/* Adds the node or changes its role. TRM_ELIMIT: there are already TRM_RAFT_NODES_MAX members. */
trm_status trm_raft_members_set(trm_raft_members *self, uint64_t node, bool voter);
/* No effect if the node is not a member. */
void trm_raft_members_remove(trm_raft_members *self, uint64_t node);
uint32_t trm_raft_members_voters(const trm_raft_members *self);
/* Appends the encoded membership: the payload of a TRM_RAFT_CONFIG entry and the config
 * of a snapshot. */
void trm_raft_members_encode(const trm_raft_members *self, trm_writer *out);
/* TRM_ECORRUPT on anything that trm_raft_members_encode does not write; TRM_EVERSION. */
trm_status trm_raft_members_decode(trm_raft_members *out, const void *bytes, size_t len, trm_err *err);

/* ---- Messages. ---- */

typedef enum trm_raft_message_type {
    TRM_RAFT_PRE_VOTE = 1, /* thesis 9.6 */
    TRM_RAFT_PRE_VOTE_RESULT = 2,
    TRM_RAFT_VOTE = 3, /* RequestVote, figure 3.1 */
    TRM_RAFT_VOTE_RESULT = 4,
    TRM_RAFT_APPEND = 5, /* AppendEntries, figure 3.1; without entries: a heartbeat */
    TRM_RAFT_APPEND_RESULT = 6,
    TRM_RAFT_SNAPSHOT = 7, /* InstallSnapshot, figure 5.3: one chunk */
    TRM_RAFT_SNAPSHOT_RESULT = 8,
    TRM_RAFT_TIMEOUT_NOW = 9, /* thesis 3.10 */
} trm_raft_message_type;

/* Fields that a message type does not use are 0 and are not sent. */
typedef struct trm_raft_message {
    trm_raft_message_type type;
    bool reject;    /* RESULT messages only */
    bool force;     /* VOTE: a transfer, so vote despite a live leader (3.10) */
    uint64_t group; /* options.group; other groups' messages are dropped */
    uint64_t from;
    uint64_t to;
    uint64_t term; /* the sender's; PRE_VOTE and its grant: the proposed term */
    /* (PRE_)VOTE: last durable entry; APPEND: the preceding entry; APPEND_RESULT: last durable matching
     * entry, or on reject the missing preceding entry; SNAPSHOT_RESULT: the snapshot's index */
    uint64_t index;
    uint64_t log_term;   /* (PRE_)VOTE, APPEND: the term of that entry; SNAPSHOT_RESULT: of the snapshot */
    uint64_t commit;     /* APPEND: the leader's commit index */
    uint64_t hint_index; /* rejecting APPEND_RESULT: last entry that may match */
    uint64_t hint_term;  /* the term of that entry (thesis 3.3, by terms) */
    uint64_t offset;     /* SNAPSHOT: of the chunk; SNAPSHOT_RESULT: bytes received */
    const trm_raft_entry *entries; /* APPEND: the entries after `index`, in order */
    uint32_t entries_len;
    trm_wal_snapshot snapshot; /* SNAPSHOT: the snapshot that the chunk belongs to */
    /* SNAPSHOT: the chunk. NULL in an update: the caller reads it at `offset` of the durable snapshot, and
     * drops the message if that fails */
    const uint8_t *data;
    uint32_t data_len; /* the chunk's length, also set in an update */
} trm_raft_message;

/* Appends the encoded message. */
void trm_raft_message_encode(const trm_raft_message *message, trm_writer *out);
/* Decodes a message and makes all stateless checks: checksum, bounds, and that entries follow `index` with
 * non-decreasing terms. *out points into `bytes` and into `room`, an array of TRM_RAFT_MESSAGE_ENTRIES_MAX.
 * Returns TRM_ECORRUPT on anything that trm_raft_message_encode does not write, or TRM_EVERSION. */
trm_status trm_raft_message_decode(trm_raft_message *out, trm_raft_entry *room, const void *bytes, size_t len,
                                   trm_err *err);
/* Returns a name such as "APPEND", or "?" for an invalid type. */
const char *trm_raft_message_name(trm_raft_message_type type);

/* ---- A node. ---- */

typedef struct trm_raft trm_raft;

typedef enum trm_raft_role {
    TRM_RAFT_FOLLOWER = 1, /* also learners and non-members */
    TRM_RAFT_PRE_CANDIDATE = 2,
    TRM_RAFT_CANDIDATE = 3,
    TRM_RAFT_LEADER = 4
} trm_raft_role;

/* In a numeric field, 0 selects the default that its comment begins with. */
typedef struct trm_raft_options {
    uint64_t node;
    uint64_t group;               /* such as an epoch; other groups' messages are dropped */
    uint64_t seed;                /* for election timeouts; must differ per node and restart */
    uint64_t election_ns;         /* 1 s. An election timeout is drawn from [election_ns, 2 * election_ns) */
    uint64_t heartbeat_ns;        /* election_ns / 10. At most election_ns / 2 */
    bool no_pre_vote;             /* for tests: disables pre-vote (thesis 9.6) */
    bool no_check_quorum;         /* for tests: disables check-quorum (6.2), stickiness (4.2.3) */
    uint32_t voters_wanted;       /* 0: the leader changes the membership only when asked */
    uint32_t window_messages;     /* 64. APPENDs in flight to a node, at most TRM_RAFT_WINDOW_MESSAGES_MAX */
    size_t window_bytes;          /* 1 MiB. Payload in flight per node; one message always fits */
    size_t append_bytes_max;      /* 64 KiB. Payload per APPEND; one entry always fits */
    size_t chunk_bytes;           /* 128 KiB. Per snapshot chunk, at most TRM_RAFT_CHUNK_BYTES_MAX */
    size_t uncommitted_bytes_max; /* 16 MiB. Proposed but uncommitted; one entry always fits */
    /* 256 MiB. Entries in memory; beyond it the log refuses new ones until a snapshot compacts it */
    size_t log_bytes_max;
    /* 4096. Entries kept in memory after compaction, for lagging followers; at most log_bytes_max / 4 */
    uint64_t keep_entries;
} trm_raft_options;

/* The contents of the write-ahead log when it was opened; borrowed. */
typedef struct trm_raft_boot {
    trm_wal_hard_state hard;
    trm_wal_snapshot snapshot; /* index 0: none */
    /* The initial membership, used if the log has no snapshot. It must be the same on all initial voters,
     * whenever they start. Empty or NULL for a future learner. */
    const trm_raft_members *first_members;
    const trm_raft_entry *entries; /* the entries after the snapshot, in order */
    size_t entries_len;
} trm_raft_boot;

/* Initialises the boot state of an empty log. */
static inline void trm_raft_boot_init(trm_raft_boot *self)
{
    memset(self, 0, sizeof *self);
    self->hard.vote = TRM_RAFT_NONE;
}

/* Creates a follower that first waits a full election timeout. Copies its arguments. The caller must have
 * restored the state machine from boot->snapshot. `apply` yields later entries as they commit; the first take
 * yields those already known to be committed. Errors: TRM_ECORRUPT for an inconsistent boot state (a gap,
 * decreasing terms, an unreadable membership), TRM_ENOMEM. */
trm_status trm_raft_create(trm_raft **out, const trm_raft_options *options, const trm_raft_boot *boot,
                           uint64_t now_ns, trm_err *err);
/* NULL is allowed. */
void trm_raft_destroy(trm_raft *self);

/* ---- Events. ---- */

/* Advances the time. Call it at or after trm_raft_wake_ns, once all pending messages have been passed to
 * trm_raft_receive. After TRM_ENOMEM, the next tick retries. */
trm_status trm_raft_tick(trm_raft *self, uint64_t now_ns, trm_err *err);
/* When the next tick is due. */
uint64_t trm_raft_wake_ns(const trm_raft *self);

/* Starts an election without waiting for a timeout, for example on the first voter of a new group. No effect
 * on a leader or an ineligible node. Errors: TRM_ENOMEM. */
trm_status trm_raft_campaign(trm_raft *self, uint64_t now_ns, trm_err *err);

/* Handles a message. Drops and counts one that is stale, for another node or group, or from an invalid
 * sender, and returns TRM_OK. Drops one that violates Raft's guarantees (a conflict with a committed entry,
 * two leaders in a term) and returns TRM_EPEER: some node has lost acknowledged data, or runs another
 * program. May also return TRM_ENOMEM. */
trm_status trm_raft_receive(trm_raft *self, const trm_raft_message *message, uint64_t now_ns, trm_err *err);

/* Appends a command to the leader's log, and sets *index and *term. The command is committed when `apply`
 * yields that index with that term. It may be lost if the index comes with another term, or if the leader
 * changes. Cheap: proposals between two takes are batched.
 *
 * TRM_EFENCED: not the leader (see trm_raft_state.leader). TRM_AGAIN: uncommitted_bytes_max or log_bytes_max
 * is reached, or leadership is being transferred. TRM_ENOSPACE: the disk is full. TRM_ELIMIT: over
 * TRM_RAFT_ENTRY_BYTES_MAX. TRM_ENOMEM. */
trm_status trm_raft_propose(trm_raft *self, const void *command, size_t len, uint64_t *index, uint64_t *term,
                            trm_err *err);

typedef enum trm_raft_change {
    TRM_RAFT_ADD_LEARNER = 1,
    TRM_RAFT_PROMOTE = 2, /* a learner that has caught up becomes a voter */
    TRM_RAFT_DEMOTE = 3,  /* a voter becomes a learner; it may be the leader itself */
    TRM_RAFT_REMOVE = 4   /* a voter, a learner, the leader itself */
} trm_raft_change;

/* Appends a membership change to the leader's log and sets *index.
 *
 * TRM_EFENCED: not the leader. TRM_AGAIN: an earlier change is uncommitted, no entry of this term is
 * committed (the July 2015 correction to thesis 4.1), the learner has not caught up, leadership is being
 * transferred, or as for propose. TRM_EPEER: invalid for that node (already a member, not a member, or the
 * last voter). TRM_ELIMIT: over TRM_RAFT_NODES_MAX. TRM_ENOSPACE, TRM_ENOMEM. */
trm_status trm_raft_change_members(trm_raft *self, trm_raft_change change, uint64_t node, uint64_t *index,
                                   trm_err *err);

/* Tells Raft whether a node is alive, and its preference for promotion (highest first; for example, learners
 * on hosts without a voter). Raft uses hints to choose replacements and to start an election at once when the
 * leader is dead, never for safety. Nodes without a hint count as alive. Beyond 4 * TRM_RAFT_NODES_MAX nodes,
 * it drops the oldest hints. */
void trm_raft_node_hint(trm_raft *self, uint64_t node, bool alive, uint32_t preference, uint64_t now_ns);

/* Transfers leadership to a voter (thesis 3.10): brings it up to date, then tells it to start an election.
 * Meanwhile proposals fail with TRM_AGAIN; update.transfer reports the outcome. A second call replaces the
 * first. No effect if `node` is the leader. TRM_EFENCED: this node is not the leader. TRM_EPEER: `node` is
 * not a voter. */
trm_status trm_raft_transfer(trm_raft *self, uint64_t node, uint64_t now_ns, trm_err *err);

/* Reports that all updates up to this persist_sequence are durable. */
void trm_raft_persisted(trm_raft *self, uint64_t sequence);
/* Reports that the disk is full, or has space again. While it is full, Raft refuses proposals, and the caller
 * keeps and retries its failed writes. */
void trm_raft_disk_full(trm_raft *self, bool full);

/* ---- Snapshots (thesis, chapter 5). ---- */

/* Gets the index, term and membership for a snapshot of the state machine as of the last take. out->config is
 * borrowed until the next call of this function. */
void trm_raft_snapshot_describe(trm_raft *self, trm_wal_snapshot *out);
/* Reports that the snapshot *meta is durable (data_bytes must be set; config is ignored). The log drops the
 * entries it covers, except for keep_entries. No effect unless the index is above the last snapshot's. A new
 * snapshot restarts transfers, so delay it for a while if trm_raft_state.sending_snapshot is set. */
void trm_raft_snapshot_saved(trm_raft *self, const trm_wal_snapshot *meta);
/* Reports the outcome of update.snapshot.install. TRM_OK: the snapshot is durable and the state machine is
 * restored from it. Any other status: nothing has changed, and the leader will send the snapshot again. */
void trm_raft_snapshot_installed(trm_raft *self, trm_status status);

/* ---- Updates. --------------- */

typedef enum trm_raft_snapshot_op {
    TRM_RAFT_SNAPSHOT_NOTHING = 0,
    TRM_RAFT_SNAPSHOT_BEGIN =
        1, /* discard any partial snapshot (even this node's own), begin `meta`, then write the chunk */
    TRM_RAFT_SNAPSHOT_WRITE = 2, /* append the chunk */
    /* discard the snapshot from BEGIN: its contents arrived as entries, and the rest may never come */
    TRM_RAFT_SNAPSHOT_ABORT = 3
} trm_raft_snapshot_op;

/* A chunk that has arrived. */
typedef struct trm_raft_snapshot_work {
    trm_raft_snapshot_op op;
    trm_wal_snapshot meta;
    uint64_t offset;
    const uint8_t *data; /* points into the message that was received last */
    size_t data_len;
    /* the snapshot is complete. After writing this chunk and all entries of earlier updates, make it durable,
     * restore the state machine from it, and call trm_raft_snapshot_installed. Until then `apply` yields
     * nothing */
    bool install;
} trm_raft_snapshot_work;

typedef struct trm_raft_update {
    /* 0 if there is nothing to persist. Otherwise one more than in the last update that had something. */
    uint64_t persist_sequence;
    bool hard_changed; /* `hard` is to be persisted, before the entries */
    trm_wal_hard_state hard;
    /* Entries to persist, in order. If the first one's index already exists, it replaces the log from that
     * index on. The log is never truncated without a replacement entry. */
    const trm_raft_entry *entries;
    size_t entries_len;
    /* Each may be sent at once. */
    const trm_raft_message *messages;
    size_t messages_len;
    /* Entries that are committed and locally durable, in order, each once per trm_raft instance. All types
     * appear; the caller's are TRM_RAFT_COMMAND. Raft now considers them applied. */
    const trm_raft_entry *apply;
    size_t apply_len;
    trm_raft_snapshot_work snapshot;
    /* The outcome of a leadership transfer requested here. TRM_OK: another node leads, or this one has
     * stepped down. TRM_ETIMEOUT: an election timeout has passed, and this node still leads. TRM_EPEER: the
     * target is no longer a voter. TRM_AGAIN: no transfer has ended. */
    trm_status transfer;
    bool role_changed; /* role, leader or term changed: see trm_raft_state_get */
    bool more;         /* call trm_raft_take again before the next event */
} trm_raft_update;

/* Gets the work caused by events since the last take; returns false if there is none. After each received
 * SNAPSHOT, call it before releasing the message's bytes. */
bool trm_raft_take(trm_raft *self, trm_raft_update *out);

/* ---- Inspection. -------------- */

typedef struct trm_raft_counts {
    uint64_t elections; /* begun here, pre-votes not counted */
    uint64_t elections_won;
    uint64_t stepped_down;     /* after losing the quorum */
    uint64_t messages_dropped; /* foreign, stale or invalid */
    uint64_t messages_refused; /* TRM_EPEER */
    uint64_t results_lost;     /* replies dropped for lack of room while the disk was slow */
    uint64_t appends_rejected; /* by followers of this leader */
    uint64_t snapshots_sent;   /* completed transfers */
    uint64_t snapshots_installed;
    uint64_t changes; /* of the membership, begun here */
} trm_raft_counts;

typedef struct trm_raft_state {
    uint64_t node;
    trm_raft_role role;
    uint64_t term;
    uint64_t vote;
    uint64_t leader; /* TRM_RAFT_NONE: none known */
    uint64_t commit;
    uint64_t applied;
    uint64_t first; /* in memory; first == last + 1: none */
    uint64_t last;
    uint64_t durable;        /* highest durable index, at most `last` */
    uint64_t snapshot_index; /* of the newest durable snapshot */
    size_t log_bytes;
    size_t uncommitted_bytes; /* leader */
    uint64_t transfer_to;     /* TRM_RAFT_NONE: no transfer in progress */
    bool term_committed;      /* leader: an entry of its term is committed; it may change members */
    bool change_pending;      /* the newest membership is not committed yet */
    bool sending_snapshot;    /* leader */
    bool installing;          /* between update.snapshot.install and trm_raft_snapshot_installed */
    trm_raft_counts counts;
} trm_raft_state;

void trm_raft_state_get(const trm_raft *self, trm_raft_state *out);
/* The newest membership in the log, committed or not: the one in effect (thesis 4.1).
 * Valid until the next event. */
const trm_raft_members *trm_raft_members_now(const trm_raft *self);
/* Gets the entry at `index` (first <= index <= last), valid until the next event. Returns false if it is not
 * in memory. */
bool trm_raft_entry_at(const trm_raft *self, uint64_t index, trm_raft_entry *out);

typedef enum trm_raft_peer_mode {
    TRM_RAFT_PROBE = 1,     /* one message at a time, until the logs match */
    TRM_RAFT_REPLICATE = 2, /* pipelines a window of messages */
    TRM_RAFT_SEND_SNAPSHOT = 3
} trm_raft_peer_mode;

/* The leader's view of another member. */
typedef struct trm_raft_peer {
    uint64_t node;
    bool voter;
    bool alive;  /* as hinted */
    bool active; /* has answered within the last election timeout */
    trm_raft_peer_mode mode;
    uint64_t match; /* highest index known to be durable on the peer */
    uint64_t next;
    uint32_t window_messages; /* in flight */
    size_t window_bytes;
    uint64_t snapshot_offset; /* acknowledged, in TRM_RAFT_SEND_SNAPSHOT */
    bool caught_up;           /* a learner that may be promoted */
} trm_raft_peer;

/* Returns false if this node is not the leader, or if `node` is this node or not a member. */
bool trm_raft_peer_get(const trm_raft *self, uint64_t node, trm_raft_peer *out);

const char *trm_raft_role_name(trm_raft_role role);

#endif
