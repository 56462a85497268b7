/* Names and kinds of signals, and the signal mask of threads other than the control loop. */
#ifndef TRM_RUNTIME_BASE_SIGNALS_H
#define TRM_RUNTIME_BASE_SIGNALS_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

/* The signals by which a thread crashes. */
#define TRM_SIGNALS_OF_CRASH SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT

/* The signals that ask a job to stop. LSF sends SIGUSR2 at its time limit, and Flux SIGALRM. */
#define TRM_SIGNALS_OF_STOP SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2, SIGALRM

/* Whether one of them is blocked and has arrived. */
bool trm_stop_is_pending(void);
/* Whether SIGALRM would kill this process. Otherwise a standalone program uses it for a timer of its own. */
bool trm_alarm_is_unused(void);

/* The mask for helper threads: all signals except the crash signals. If those were blocked too, the system
 * would kill the process without calling the handler that reports the crash. */
static inline void trm_signals_but_crashes(sigset_t *out)
{
    static const int numbers[] = {TRM_SIGNALS_OF_CRASH};
    sigfillset(out);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigdelset(out, numbers[i]);
}

#define TRM_SIGNAL_NAME_BYTES 24u

/* Returns a name such as "SIGSEGV", or "signal 40" in `room`. Safe in a handler of a signal with a name. */
const char *trm_signal_name(int number, char room[TRM_SIGNAL_NAME_BYTES]);

#endif
