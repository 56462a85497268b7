/* Threads for calls that may take long: file operations, above all those of a shared file system. The
 * control loop keeps a leader elected and must not wait for any of them.
 *
 *   control loop                             a thread of the pool
 *   submit(work) ────────────────────────▶ work->run
 *   is_done(work) ◀── descriptor ◀─────────────┘
 *
 * Work items run concurrently and in any order, unless one is submitted to run after another. An item
 * touches only data that it owns or that its submitter leaves alone until it is done. A submitter that
 * ends first detaches the item instead of waiting.
 *
 * Bound: each submitter has a fixed maximum of items in flight; the pool has no queue that could fill.
 *
 * All functions but `run` and `destroy` belong to the control loop's thread. */
#ifndef TRM_RUNTIME_OS_BACKGROUND_H
#define TRM_RUNTIME_OS_BACKGROUND_H

#include "runtime/base/status.h"

#include <stdbool.h>
#include <stdint.h>

/* Enough to hide the latency of a metadata server. The threads mostly wait, so they need no cores of their
 * own. */
#define TRM_BACKGROUND_THREADS_MAX 8u

typedef struct trm_background trm_background;

typedef struct trm_work trm_work;
struct trm_work { /* embed as the first member of the submitter's struct */
    void (*run)(trm_work *self);
    void (*destroy)(trm_work *self); /* frees the item, and its results if detached */
    /* Private to the pool. */
    trm_work *next, *then;
    trm_background *pool;
    uint64_t due_ns;
    uint8_t state, detached;
};

/* Threads are started when they are needed. TRM_ENOMEM, TRM_ELAUNCH. */
trm_status trm_background_create(trm_background **out, trm_err *err);
/* Creates a pool without threads, for a simulator. trm_background_turn runs each item `delay_ns` after its
 * submission. */
trm_status trm_background_create_stepped(trm_background **out, uint64_t (*delay_ns)(void *context),
                                         void *context, trm_err *err);
/* Runs the queued items and stops the threads. Waits at most `linger_ms`, then abandons threads that are
 * stuck in a file system. Do not submit anything afterwards. NULL is fine. */
void trm_background_destroy(trm_background *self, uint32_t linger_ms);

/* Hands `work` over. Without a pool (NULL) it runs at once, in the caller: for tests, and for programs
 * without a control loop. */
void trm_background_submit(trm_background *self, trm_work *work);
/* Like submit, but `work` starts only after `before` has finished. The caller must still own `before`, which
 * must have no other successor. `before` may be NULL. */
void trm_background_submit_after(trm_background *self, trm_work *work, trm_work *before);
/* Whether `run` has returned. If so, the submitter owns the item again and must destroy it. */
bool trm_work_is_done(const trm_work *work);
/* Gives up ownership of the item. It still runs if it was submitted. The pool then destroys it in the
 * background, even if it has already finished. NULL is fine. */
void trm_work_detach(trm_work *work);
/* Destroys an item that is neither queued nor running. This happens in the background, because it may have
 * files to close. */
void trm_background_discard(trm_background *self, trm_work *work);

/* Whether no item is queued or running. NULL is fine. */
bool trm_background_is_idle(trm_background *self);

/* For a simulator: runs the items that are due. Returns whether any ran. */
bool trm_background_turn(trm_background *self, uint64_t now_ns, uint64_t *wake_ns);
/* Returns a descriptor that is readable if an item has finished since the last trm_background_woken, or -1 if
 * there is none. */
int trm_background_fd(const trm_background *self);
void trm_background_woken(trm_background *self);

/* Sets whether the calling thread is forbidden to block on a file system. */
void trm_blocking_forbid(bool forbidden);
/* Call this before any operation that may block on a file system. If TRIREME_STRICT is in the environment, as
 * in the test suite, a call on a forbidden thread prints a backtrace and aborts. `path` may be NULL. */
void trm_blocking(const char *call, const char *path);
/* Returns how many such operations this process has started. If the count stalls during file work, the file
 * system is not responding. Any thread. */
uint64_t trm_blocking_calls(void);

#endif
