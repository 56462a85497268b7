/* Notices an MPI call that does not return.
 *
 * No call of the transport should block, but over libfabric a send to a dead rank retries for ever, and
 * nothing can interrupt it. So a thread watches the calls, and the process has to exit.
 *
 * Only time in which the calling thread computes or sleeps counts. It does not while the thread is
 * suspended, waits for a processor or waits for a page. One watchdog per process. */
#ifndef TRM_RUNTIME_MPI_CALL_WATCHDOG_H
#define TRM_RUNTIME_MPI_CALL_WATCHDOG_H

#include <stdint.h>

#define TRM_CALL_LOOK_MS 500u
#define TRM_CALL_NO_PEER UINT32_MAX

/* Runs on the watchdog's thread, once. `peer` is that of trm_call_begin. */
typedef void trm_call_stuck_cb(uint32_t peer, uint64_t timeout_ms);

/* Starts to watch the calling thread, for the rest of the process's life. Without a thread, calls go
 * unobserved. */
void trm_call_watchdog_start(uint64_t timeout_ms, trm_call_stuck_cb *stuck);

/* The watched thread puts these around MPI calls. They make no system call. */
void trm_call_begin(uint32_t peer);
void trm_call_end(void);

/* ---- The rule, without threads or clocks ---- */

typedef struct trm_call_look {
    uint64_t call;   /* tells calls apart; 0: the thread is in none */
    uint64_t cpu_ns; /* that the thread has used */
    bool sleeps;     /* in a system call that a signal could interrupt */
} trm_call_look;

typedef struct trm_call_observer { /* zero-initialise */
    trm_call_look last;
    uint64_t stuck_ns;
} trm_call_observer;

/* Takes a look, TRM_CALL_LOOK_MS or more after the last. Returns the nanoseconds that count against the
 * present call. */
uint64_t trm_call_observe(trm_call_observer *self, const trm_call_look *look);

#endif
