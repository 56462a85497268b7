/* The signals that ask a job to stop, for a process that passes them on to its child. */
#ifndef TRM_LAUNCHER_STOP_SIGNALS_H
#define TRM_LAUNCHER_STOP_SIGNALS_H

#include "runtime/base/status.h"

/* Blocks them and SIGCHLD for good, and ignores SIGPIPE. Sets *fd to a non-blocking signalfd for them, which
 * the caller closes, or to -1 with TRM_ELAUNCH. */
trm_status trm_stop_signals_catch(int *fd, trm_err *err);

#endif
