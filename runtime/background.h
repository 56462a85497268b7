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
#ifndef TRM_RUNTIME_BACKGROUND_H
#define TRM_RUNTIME_BACKGROUND_H

#include "runtime/status.h"

#include <stdbool.h>
#include <stdint.h>

/* Enough to hide the latency of a metadata server; most of them wait, they need no core. */
#define TRM_BACKGROUND_THREADS_MAX 8u

typedef struct trm_background trm_background;

typedef struct trm_work trm_work;
struct trm_work { /* the first member of what a submitter defines */
    void (*run)(trm_work *self);
    void (*destroy)(trm_work *self); /* frees it, and what a detached one has left */
    /* The pool's own. */
    trm_work *next, *then;
    trm_background *pool;
    uint64_t due_ns;
    uint8_t state, detached;
};

/* Threads are started when they are needed. TRM_ENOMEM, TRM_ELAUNCH. */
trm_status trm_background_create(trm_background **out, trm_err *err);
/* Without threads, for a simulator: works run in trm_background_turn, `delay_ns` after they were submitted.
 */
trm_status trm_background_create_stepped(trm_background **out, uint64_t (*delay_ns)(void *context),
                                         void *context, trm_err *err);
/* Runs what is waiting and ends the threads. Waits for at most `linger_ms`: a file system that does not
 * answer keeps its thread, and nobody else. Nothing may be submitted after. NULL is fine. */
void trm_background_destroy(trm_background *self, uint32_t linger_ms);

/* Hands `work` over. Without a pool (NULL) it runs at once, in the caller: for tests, and for programs
 * without a control loop. */
void trm_background_submit(trm_background *self, trm_work *work);
/* As submit, and `work` does not begin before `before` has ended, which is the caller's still, and after
 * which no other has been submitted so. NULL: after nothing. */
void trm_background_submit_after(trm_background *self, trm_work *work, trm_work *before);
/* Whether `run` has returned: then the submitter has the work again, and destroys it. */
bool trm_work_is_done(const trm_work *work);
/* Nobody waits for it any more: it runs, if it was submitted, and is then destroyed, in the background also
 * when it has run already. NULL is fine. */
void trm_work_detach(trm_work *work);
/* Destroys one that is not on its way in the background: it may have files to close. */
void trm_background_discard(trm_background *self, trm_work *work);

/* Whether nothing is on its way. NULL is fine. */
bool trm_background_is_idle(trm_background *self);

/* A simulator's: runs what is due. Whether anything ran. */
bool trm_background_turn(trm_background *self, uint64_t now_ns, uint64_t *wake_ns);
/* Polls readable when a work has ended since the last trm_background_woken; -1: there is no such thing. */
int trm_background_fd(const trm_background *self);
void trm_background_woken(trm_background *self);

/* From now on the calling thread is (true) or is not (false) one that must never wait for files. */
void trm_blocking_forbid(bool forbidden);
/* Stands in front of every call that may wait for a file system. In a process that was started with
 * TRIREME_STRICT in its environment, as the test suite does, such a call on a thread that must not make it
 * ends the process and says where it came from. `path` may be NULL. */
void trm_blocking(const char *call, const char *path);
/* How many such calls this process has begun. While that stands still, whoever makes some gets no answer. Any
 * thread. */
uint64_t trm_blocking_calls(void);

#endif
