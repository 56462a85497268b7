/* The replicated log of several ranks: Raft (consensus/raft.h), its write-ahead log, and the messages
 * between them. Callers use it as an ordinary trm_replog.
 *
 *   propose ─▶ raft ─▶ messages ─▶ send            receive ◀─ messages of other nodes
 *               │ ▲                                   │
 *               ▼ └───────────── durable ◀── writer ◀─┴─ entries, hard state, images
 *              next: what is committed
 *
 * A node is a rank; a group of nodes is an epoch of a job. The initial voters create their logs with the
 * same membership and snapshot. A node that joins later starts empty and gets everything from the leader. */
#ifndef TRM_RUNTIME_REPLOG_REPLOG_RAFT_H
#define TRM_RUNTIME_REPLOG_REPLOG_RAFT_H

#include "runtime/consensus/raft.h"
#include "runtime/replog/replog.h"

typedef struct trm_replog_raft_config {
    trm_fs *fs;                            /* NULL: trm_fs_posix() */
    const char *dir;                       /* this node's log directory; created (0700) if missing */
    uint32_t rank;                         /* this process's rank, used as its node ID */
    uint64_t group;                        /* the epoch; messages of other epochs are dropped */
    uint64_t log_id;                       /* random ID given to a new log */
    uint64_t seed;                         /* for election timeouts; differs per node and restart */
    const trm_raft_members *first_members; /* NULL: this node joins an existing group */
    const void *image;                     /* initial state, the same on all first voters; NULL: none */
    size_t image_len;
    uint32_t voters_wanted;   /* 0: the membership changes only when asked */
    size_t pending_bytes_max; /* limit on uncommitted proposals; 0: the core's default */
    size_t snapshot_bytes;    /* logged bytes after which wants_snapshot; 0: 16 MiB, or 4,096 entries */
    uint64_t election_ns;     /* 0: the core's default */
    uint64_t keep_entries;    /* 0: the core's default */
    uint32_t segment_bytes;   /* of the log's first segment; 0: the log's default */
    /* NULL: a thread writes the log. Otherwise (in simulations) step writes it, and this returns how long
     * each write or sync keeps the disk busy. */
    uint64_t (*disk_ns)(void *context);
    /* Whether a command may be committed before it is on any disk (disk_lag.h). NULL: none may. */
    bool (*runs_ahead)(const void *command, size_t len);
    bool is_prepared; /* by trm_replog_raft_make, and not opened since */
    bool has_no_past; /* with runs_ahead: no earlier group exists, so the first vote may run ahead too */
    /* Hands a message to the network; it may be lost. Not called within open. */
    void (*send)(void *context, uint32_t to, const void *bytes, size_t len);
    void *context;
} trm_replog_raft_config;

/* Opens or creates the log and starts as a follower. Borrows `fs` and `context`.
 *
 * TRM_EFENCED: another process has the log open; the message names it. TRM_ECORRUPT: damage that no crash
 * explains; the message names file and offset. Also TRM_EVERSION, TRM_ENOSPACE, TRM_EIO, TRM_ENOMEM. */
trm_status trm_replog_raft_open(trm_replog **out, const trm_replog_raft_config *config, uint64_t now_ns,
                                trm_err *err);
/* Creates a first voter's log and closes it, so that one process can set up the whole group on a shared file
 * system. Uses fs, dir, log_id, first_members and image of `config`. TRM_AGAIN: the log already exists. */
trm_status trm_replog_raft_make(const trm_replog_raft_config *config, trm_err *err);
/* Handles a message from rank `from`; any bytes are safe. Returns false if it was dropped. */
bool trm_replog_raft_receive(trm_replog *log, uint32_t from, const void *bytes, size_t len, uint64_t now_ns);
/* Whether `bytes` start with this log's magic number, which distinguishes its messages from others. */
bool trm_replog_raft_is_message(const void *bytes, size_t len);
/* Returns the Raft core, for membership, hints, transfer and inspection. Call step after changing it. */
trm_raft *trm_replog_raft_core(trm_replog *log);

/* On the leader: the last entry that a member, or this node, is known to have on its disk. */
uint64_t trm_replog_raft_durable(trm_replog *log, uint32_t rank);

#endif
