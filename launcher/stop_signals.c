/* See stop_signals.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/stop_signals.h"
#include "runtime/base/signals.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <sys/signalfd.h>

/* Leaves ignored signals ignored: nohup ignores SIGHUP, and a shell ignores SIGINT for a script's background
 * jobs. Blocking such a signal would deliver it to the signalfd. */
trm_status trm_stop_signals_catch(int *fd, trm_err *err)
{
    static const int of_person[] = {TRM_SIGNALS_OF_STOP};
    struct sigaction before;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    for (size_t i = 0; i < sizeof of_person / sizeof of_person[0]; i++)
        if (sigaction(of_person[i], NULL, &before) || before.sa_handler != SIG_IGN)
            sigaddset(&set, of_person[i]);
    if (!trm_alarm_is_unused())
        sigdelset(&set, SIGALRM);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    *fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    return *fd >= 0 ? TRM_OK : trm_err_errno(err, TRM_ELAUNCH, errno, "cannot wait for signals");
}
