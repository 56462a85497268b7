/* Selects the hosts of a launch and the ranks on each: the hosts of --host and --hostfile, or else those of
 * the allocation, in the format that this mpirun reads. A relaunch omits hosts that do not answer. */
#ifndef TRM_LAUNCHER_LAUNCH_HOSTS_H
#define TRM_LAUNCHER_LAUNCH_HOSTS_H

#include "launcher/mpirun.h"
#include "runtime/host/allocation.h"

typedef struct trm_launch_hosts {
    const trm_options *options;
    const trm_mpirun *command; /* identifies the launcher */
    trm_allocation allocation; /* as the job began; read only if no option names hosts */
    char *list;                /* owned; NULL: none was made */
    int hostfile_fd;           /* -1: none was made */
    char hostfile[64];
    trm_mpirun_where where; /* for trm_mpirun_start; valid until the next trm_launch_hosts_choose */
} trm_launch_hosts;

/* Borrows both; `command` need not be ready yet. */
void trm_launch_hosts_init(trm_launch_hosts *self, const trm_options *options, const trm_mpirun *command);
void trm_launch_hosts_close(trm_launch_hosts *self);

/* Sets `where` for the first launch. May wait some seconds for squeue. Errors: TRM_EINPUT if the hostfile is
 * unreadable, TRM_ELAUNCH, TRM_ENOMEM, TRM_EINTERRUPTED. */
trm_status trm_launch_hosts_check(trm_launch_hosts *self, int signal_fd, trm_err *err);
/* Sets `where` for a relaunch. Probes all hosts each time, since hosts can recover, and reports those left
 * out. Errors: as above, and TRM_AGAIN if no host answers. `signal_fd` is a signalfd that includes SIGCHLD;
 * any other signal aborts the probe with TRM_EINTERRUPTED. */
trm_status trm_launch_hosts_choose(trm_launch_hosts *self, int signal_fd, trm_err *err);

#endif
