/* Selects the hosts of a launch: those of --host and --hostfile, in the format that this mpirun reads. A
 * relaunch omits hosts that do not answer. */
#ifndef TRM_TOOL_LAUNCH_HOSTS_H
#define TRM_TOOL_LAUNCH_HOSTS_H

#include "tool/mpirun.h"

typedef struct trm_launch_hosts {
    const trm_options *options;
    const trm_mpirun *command; /* that of its MPI */
    char *list;                /* owned; NULL: as the options say */
    int hostfile_fd;           /* -1: as the options say */
    char hostfile[64];
    uint32_t ranks; /* as many as have slots */
} trm_launch_hosts;

/* Borrows both; `command` need not be ready yet. */
void trm_launch_hosts_init(trm_launch_hosts *self, const trm_options *options, const trm_mpirun *command);
void trm_launch_hosts_close(trm_launch_hosts *self);

/* Before the first launch: that the hostfile can be read. TRM_EINPUT, TRM_ELAUNCH, TRM_ENOMEM,
 * TRM_EINTERRUPTED. */
trm_status trm_launch_hosts_check(trm_launch_hosts *self, int signal_fd, trm_err *err);
/* Before each other one: asks anew which hosts answer, since they come back, and says which are left out. The
 * same, and TRM_AGAIN: none does now. `signal_fd` is a signalfd with SIGCHLD; another signal ends the asking,
 * TRM_EINTERRUPTED. */
trm_status trm_launch_hosts_choose(trm_launch_hosts *self, int signal_fd, trm_err *err);

/* For trm_mpirun_start; valid until the next choice. */
trm_mpirun_where trm_launch_hosts_where(const trm_launch_hosts *self);

#endif
