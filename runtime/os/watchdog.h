/* Ends the process when one of its file calls hangs (runtime/os/file_calls.h) and no control loop can report
 * that: in the launcher, and in a rank that shuts down.
 *
 * The launcher blocks signals and reads them from a descriptor, so in a hung call even Ctrl-C would not reach
 * it. mpirun ends when the launcher does, and the job can be resumed. */
#ifndef TRM_RUNTIME_OS_WATCHDOG_H
#define TRM_RUNTIME_OS_WATCHDOG_H

#include <stdint.h>

#define TRM_WATCHDOG_INTERRUPTED_MS 3000u /* the timeout once the user has asked to stop */

/* Starts a thread that observes the recorded calls. When one has hung for `timeout_ms`, it writes one
 * sentence to `error_fd` (-1: none) and exits with `exit_code`, or with `interrupted_code` after an
 * interrupt. Without an interrupt, the sentence includes `hint`, which is borrowed. If no thread can be
 * created, calls go unobserved. One per process; a forked child may start its own. */
void trm_watchdog_start(uint64_t timeout_ms, int exit_code, int interrupted_code, int error_fd,
                        const char *hint);
/* Notes an interrupt that the caller has taken. The watchdog sees pending signals by itself. */
void trm_watchdog_interrupt(void);
void trm_watchdog_stop(void); /* does nothing if it was not started */

#endif
