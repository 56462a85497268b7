#include "config.h" /* system extensions, before any header of the system */

#include "launcher/launch_hosts.h"

#include "runtime/base/diag.h"
#include "launcher/hosts.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define LEFT_OUT_BYTES 512u /* for the host names in the warning */

void trm_launch_hosts_init(trm_launch_hosts *self, const trm_options *options, const trm_mpirun *command)
{
    *self = (trm_launch_hosts){
        .options = options, .command = command, .hostfile_fd = -1, .ranks = options->ranks};
}

void trm_launch_hosts_close(trm_launch_hosts *self)
{
    if (self->hostfile_fd >= 0)
        close(self->hostfile_fd);
    self->hostfile_fd = -1;
    free(self->list);
    self->list = NULL;
}

/* Most mpiruns are built without the library that gets the host list from OpenPBS. */
static const char *hostfile_of_pbs(void)
{
    const char *file = getenv("PBS_JOBID") ? getenv("PBS_NODEFILE") : NULL;
    return file && access(file, R_OK) == 0 ? file : NULL;
}

trm_mpirun_where trm_launch_hosts_where(const trm_launch_hosts *self)
{
    const trm_options *options = self->options;
    const char *given = options->hosts || options->hostfile ? options->hostfile : hostfile_of_pbs();
    return (trm_mpirun_where){.ranks = self->ranks,
                              .hosts = self->list ? self->list : options->hosts,
                              .hostfile = self->hostfile_fd >= 0 ? self->hostfile : given};
}

/* Returns the number of unreachable hosts and writes their names to `names`. */
static uint32_t name_silent(const trm_hosts *hosts, char names[LEFT_OUT_BYTES])
{
    uint32_t count = 0;
    size_t len = 0;
    names[0] = 0;
    for (size_t i = 0; i < hosts->count; i++) {
        if (hosts->hosts[i].answers)
            continue;
        count++;
        if (len + strlen(hosts->hosts[i].name) + sizeof ", …" < LEFT_OUT_BYTES)
            len += (size_t)snprintf(names + len, LEFT_OUT_BYTES - len, "%s%s", len ? ", " : "",
                                    hosts->hosts[i].name);
        else if (len && names[len - 1] != '.')
            len += (size_t)snprintf(names + len, LEFT_OUT_BYTES - len, "...");
    }
    return count;
}

/* Writes a hostfile without the unreachable hosts to a memfd, which mpirun can read and which needs no
 * cleanup. */
static trm_status make_hostfile(trm_launch_hosts *self, const trm_hosts *hosts, trm_err *err)
{
    size_t len;
    char *text = trm_hosts_rest_of_file(hosts, self->command->family == TRM_MPI_MPICH, &len);
    if (!text)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the hosts");
    if (self->hostfile_fd >= 0)
        close(self->hostfile_fd);
    self->hostfile_fd = memfd_create("trireme-hostfile", MFD_CLOEXEC);
    bool written = self->hostfile_fd >= 0 && write(self->hostfile_fd, text, len) == (ssize_t)len;
    free(text);
    if (!written)
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot write the host file");
    snprintf(self->hostfile, sizeof self->hostfile, "/proc/%d/fd/%d", (int)getpid(), self->hostfile_fd);
    return TRM_OK;
}

static trm_status leave_out(trm_launch_hosts *self, const trm_hosts *hosts, trm_err *err)
{
    uint32_t wanted = self->options->ranks, all = trm_hosts_slots(hosts, true);
    uint32_t rest = trm_hosts_slots(hosts, false);
    trm_status status = TRM_OK;
    if (hosts->list) {
        free(self->list);
        self->list = trm_hosts_rest_of_list(hosts);
        status = self->list ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the hosts");
    }
    if (status == TRM_OK && hosts->file)
        status = make_hostfile(self, hosts, err);
    self->ranks = wanted && all && rest && wanted <= all && wanted > rest ? rest : wanted;
    if (status == TRM_OK && self->ranks != wanted)
        trm_warn("starting %u ranks instead of %u: the remaining hosts have no more slots", self->ranks,
                 wanted);
    return status;
}

trm_status trm_launch_hosts_choose(trm_launch_hosts *self, int signal_fd, trm_err *err)
{
    trm_hosts hosts;
    const trm_options *options = self->options;
    if (!options->hosts && !options->hostfile)
        return TRM_OK;
    trm_status status = trm_hosts_init(&hosts, options->hosts, options->hostfile, err);
    if (status != TRM_OK)
        return status;
    char names[LEFT_OUT_BYTES];
    bool asked = trm_hosts_ask(&hosts, options, signal_fd);
    uint32_t silent = name_silent(&hosts, names);
    if (!asked)
        status = trm_err_set(err, TRM_EINTERRUPTED, "interrupted by a signal");
    else if (silent && silent == hosts.count)
        status = trm_err_set(err, TRM_AGAIN, "no host answers: %s", names);
    else {
        if (silent)
            trm_warn("%u of %zu hosts do not answer and are left out: %s", silent, hosts.count, names);
        status = leave_out(self, &hosts, err);
    }
    trm_hosts_close(&hosts);
    return status;
}

/* Reports an unreadable hostfile more clearly than mpirun does. Hydra waits forever for an unreachable host
 * and has its own file format, so it gets a filtered list and file. Under Slurm hydra does not use ssh, which
 * may be forbidden there, so hosts are not probed. */
trm_status trm_launch_hosts_check(trm_launch_hosts *self, int signal_fd, trm_err *err)
{
    trm_hosts hosts;
    const trm_options *options = self->options;
    bool hydra = self->command->family == TRM_MPI_MPICH;
    if (hydra && !getenv("SLURM_JOB_ID")) {
        trm_status chosen = trm_launch_hosts_choose(self, signal_fd, err);
        return chosen == TRM_AGAIN ? TRM_ELAUNCH : chosen;
    }
    trm_status status = trm_hosts_init(&hosts, options->hosts, options->hostfile, err);
    if (status != TRM_OK)
        return status;
    if ((hydra && hosts.file) || hosts.converted)
        status = make_hostfile(self, &hosts, err);
    trm_hosts_close(&hosts);
    return status;
}
