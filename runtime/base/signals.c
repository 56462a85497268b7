#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/signals.h"

#include <stdio.h>

#define NAMED(name) [name] = #name

/* glibc has sigabbrev_np only from 2.32 on. */
static const char *const names[NSIG] = {
    NAMED(SIGHUP),    NAMED(SIGINT),  NAMED(SIGQUIT), NAMED(SIGILL),  NAMED(SIGTRAP),   NAMED(SIGABRT),
    NAMED(SIGBUS),    NAMED(SIGFPE),  NAMED(SIGKILL), NAMED(SIGUSR1), NAMED(SIGSEGV),   NAMED(SIGUSR2),
    NAMED(SIGPIPE),   NAMED(SIGALRM), NAMED(SIGTERM), NAMED(SIGCHLD), NAMED(SIGCONT),   NAMED(SIGSTOP),
    NAMED(SIGTSTP),   NAMED(SIGTTIN), NAMED(SIGTTOU), NAMED(SIGURG),  NAMED(SIGXCPU),   NAMED(SIGXFSZ),
    NAMED(SIGPROF),   NAMED(SIGPOLL), NAMED(SIGPWR),  NAMED(SIGSYS),  NAMED(SIGVTALRM), NAMED(SIGWINCH),
#ifdef SIGSTKFLT
    NAMED(SIGSTKFLT),
#endif
};

const char *trm_signal_name(int number, char room[TRM_SIGNAL_NAME_BYTES])
{
    if (number > 0 && number < NSIG && names[number])
        return names[number];
    snprintf(room, TRM_SIGNAL_NAME_BYTES, "signal %d", number);
    return room;
}

bool trm_stop_is_pending(void)
{
    static const int numbers[] = {TRM_SIGNALS_OF_STOP};
    sigset_t pending;
    sigpending(&pending);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        if (sigismember(&pending, numbers[i]))
            return true;
    return false;
}

bool trm_alarm_is_unused(void)
{
    struct sigaction now;
    return sigaction(SIGALRM, NULL, &now) == 0 && now.sa_handler == SIG_DFL;
}
