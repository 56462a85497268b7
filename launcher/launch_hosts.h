/* Selects the hosts of a launch: those of --host and --hostfile, in the format that this mpirun reads. A
 * relaunch omits hosts that do not answer. */
#ifndef TRM_LAUNCHER_LAUNCH_HOSTS_H
#define TRM_LAUNCHER_LAUNCH_HOSTS_H

#include "launcher/mpirun.h"

typedef struct trm_launch_hosts {
    const trm_options *options;
    const trm_mpirun *command; /* identifies the MPI family */
    char *list;                /* owned; NULL: use the options */
    int hostfile_fd;           /* -1: use the options */
    char hostfile[64];
    uint32_t ranks; /* limited to the available slots */
} trm_launch_hosts;

/* Borrows both; `command` need not be ready yet. */
void trm_launch_hosts_init(trm_launch_hosts *self, const trm_options *options, const trm_mpirun *command);
void trm_launch_hosts_close(trm_launch_hosts *self);

/* Checks before the first launch that the hostfile is readable. Errors: TRM_EINPUT, TRM_ELAUNCH, TRM_ENOMEM,
 * TRM_EINTERRUPTED. */
trm_status trm_launch_hosts_check(trm_launch_hosts *self, int signal_fd, trm_err *err);
/* Probes all hosts before each relaunch, since hosts can recover, and reports those left out. Errors: as
 * above, and TRM_AGAIN if no host answers. `signal_fd` is a signalfd that includes SIGCHLD; any other signal
 * aborts the probe with TRM_EINTERRUPTED. */
trm_status trm_launch_hosts_choose(trm_launch_hosts *self, int signal_fd, trm_err *err);

/* For trm_mpirun_start; valid until the next trm_launch_hosts_choose. */
trm_mpirun_where trm_launch_hosts_where(const trm_launch_hosts *self);

#endif
