/* The interface of the job table's replicated log, as a function table. It is implemented by Raft across
 * the ranks (replog_raft.c), and in memory for tests.
 *
 *   propose(command) ──► written, synced (and, with Raft, on a majority) ──► next()
 *
 * To build a state machine, apply every item that `next` yields, in order: first the log's contents at
 * open (RESTORE if a snapshot exists, then the later commands), then newly committed commands. A command
 * is proposed when propose returns TRM_OK. It is decided when next yields it with the index and term of
 * its proposal; until then it may be lost.
 *
 * Control loop only. Only open and close block.
 */
#ifndef TRM_RUNTIME_REPLOG_REPLOG_H
#define TRM_RUNTIME_REPLOG_REPLOG_H

#include "runtime/os/fs.h"
#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The largest command. */
#define TRM_REPLOG_COMMAND_BYTES_MAX (192u * 1024u)
/* "No rank". Not 0, which is a valid rank. */
#define TRM_REPLOG_NOBODY UINT32_MAX

typedef struct trm_replog trm_replog;

typedef enum trm_replog_kind {
    TRM_REPLOG_COMMAND = 1, /* apply `bytes` */
    TRM_REPLOG_RESTORE = 2  /* replace all state with the snapshot in `bytes` */
} trm_replog_kind;

typedef struct trm_replog_item {
    trm_replog_kind kind;
    uint64_t index; /* increases; skips the log's internal entries */
    uint64_t term;
    const uint8_t *bytes; /* valid until the next call of next, step or close */
    size_t len;
} trm_replog_item;

typedef struct trm_replog_state {
    bool leader;          /* propose may be called */
    uint32_t leader_rank; /* TRM_REPLOG_NOBODY: none known */
    uint64_t term;        /* fences attempts: one leader per term; grows across launches too */
    uint64_t proposed;    /* index of the last command proposed here */
    uint64_t committed;   /* next yields up to here; equal to proposed: all is decided */
    /* TRM_OK; TRM_ENOSPACE: refuses new proposals until there is space, keeps and retries earlier ones; else:
     * failed permanently */
    trm_status health;
    const char *why;   /* error message for `health`; valid until step or close */
    int error_number;  /* likewise, its errno */
    uint64_t unstable; /* on the leader: so many of the last committed entries may not outlive the launch */
} trm_replog_state;

typedef struct trm_replog_ops {
    trm_status (*propose)(trm_replog *self, const void *command, size_t len, uint64_t *index, trm_err *err);
    trm_status (*next)(trm_replog *self, trm_replog_item *out);
    bool (*step)(trm_replog *self, uint64_t now_ns, uint64_t *wake_ns);
    void (*state)(const trm_replog *self, trm_replog_state *out);
    int (*fd)(const trm_replog *self);
    bool (*wants_snapshot)(const trm_replog *self);
    trm_status (*snapshot)(trm_replog *self, const void *image, size_t len, trm_err *err);
    void (*close)(trm_replog *self);
} trm_replog_ops;

struct trm_replog {
    const trm_replog_ops *ops;
};

/* Proposes a copy of `command` and sets *index. This only fills a buffer; all proposals between two steps are
 * written and synced together.
 *
 * TRM_AGAIN: too many uncommitted commands; retry after next has yielded an item. TRM_EFENCED: this rank is
 * not the leader (see leader_rank). TRM_ENOSPACE: the disk is full. TRM_ELIMIT: the command is too long.
 * TRM_EIO: the log has failed permanently. */
static inline trm_status trm_replog_propose(trm_replog *self, const void *command, size_t len,
                                            uint64_t *index, trm_err *err)
{
    return self->ops->propose(self, command, len, index, err);
}

/* Yields the next committed item, in order, each once. TRM_AGAIN: none yet. A yielded item counts as applied,
 * so the next snapshot must include it. */
static inline trm_status trm_replog_next(trm_replog *self, trm_replog_item *out)
{
    return self->ops->next(self, out);
}

/* Passes proposals to the writer and collects finished writes. Call it once per iteration of the control
 * loop. Returns whether there was progress (next may have an item). Lowers *wake_ns to the deadline for the
 * next call. */
static inline bool trm_replog_step(trm_replog *self, uint64_t now_ns, uint64_t *wake_ns)
{
    return self->ops->step(self, now_ns, wake_ns);
}

static inline void trm_replog_state_get(const trm_replog *self, trm_replog_state *out)
{
    self->ops->state(self, out);
}

/* Returns a descriptor that is readable when step has work; -1 if there is none, in which case step relies on
 * *wake_ns. Only poll it; step drains it. */
static inline int trm_replog_fd(const trm_replog *self)
{
    return self->ops->fd(self);
}

/* Whether the log has grown enough since the last snapshot to save a new one. */
static inline bool trm_replog_wants_snapshot(const trm_replog *self)
{
    return self->ops->wants_snapshot(self);
}

/* Saves a copy of `image`, the state after the last item that next yielded, and lets the log discard the
 * entries that it covers. Saves in the background; a crash meanwhile leaves the log unchanged. TRM_AGAIN: a
 * snapshot is being saved, or next has yielded nothing since the last one. */
static inline trm_status trm_replog_snapshot(trm_replog *self, const void *image, size_t len, trm_err *err)
{
    return self->ops->snapshot(self, image, len, err);
}

/* Writes and syncs what has been proposed, then closes. NULL is allowed. */
static inline void trm_replog_close(trm_replog *self)
{
    if (self)
        self->ops->close(self);
}

#endif
