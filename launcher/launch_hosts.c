#include "config.h" /* system extensions, before any header of the system */

#include "launcher/launch_hosts.h"

#include "runtime/base/diag.h"
#include "launcher/hosts.h"
#include "launcher/ranks_per_host.h"
#include "launcher/slurm_gpus.h"
#include "launcher/slurm_hosts.h"
#include "runtime/host/flux.h"
#include "runtime/host/machine.h"
#include "runtime/host/topology.h"
#include "runtime/mpi/mpi_version.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define LEFT_OUT_BYTES 512u /* for the host names in the warning */
/* Options of the launchers with which the user maps ranks to hosts, names hosts, or does either or counts
 * ranks. */
#define MAPPING_OPTIONS "map-by ppn perhost ntasks-per-node"
#define HOST_OPTIONS "rankfile rf H host hosts hostlist f hostfile machinefile w nodelist exclude"
#define PLACING_OPTIONS MAPPING_OPTIONS " " HOST_OPTIONS " n np c ntasks N nodes npernode pernode npersocket"

void trm_launch_hosts_init(trm_launch_hosts *self, const trm_options *options, const trm_mpirun *command)
{
    *self = (trm_launch_hosts){.options = options, .command = command, .hostfile_fd = -1};
}

void trm_launch_hosts_close(trm_launch_hosts *self)
{
    if (self->hostfile_fd >= 0)
        close(self->hostfile_fd);
    self->hostfile_fd = -1;
    free(self->list);
    self->list = NULL;
    trm_allocation_close(&self->allocation);
}

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the hosts");
}

/* ---- Ranks ------------------------------------------------------------------------------------ */

/* Sets the numbers in `where`. `slots` are those of the remaining hosts and `all_slots` those of all; 0:
 * unknown. A script in place of mpirun may place the ranks, as an option may. */
static void place(trm_launch_hosts *self, trm_host_sizes sizes, uint32_t slots, uint32_t all_slots)
{
    const trm_options *options = self->options;
    const trm_launcher *launcher = self->command->launcher;
    trm_mpirun_where *where = &self->where;
    uint32_t wanted = options->ranks;
    if (trm_launcher_has_option(options, PLACING_OPTIONS) ||
        (self->command->is_script && !launcher->needs_ranks))
        sizes.hosts = 0;
    sizes.has_slots = slots > sizes.hosts;
    sizes.has_quota = trm_machine_quota() < sysconf(_SC_NPROCESSORS_ONLN);
    where->hosts_count = sizes.hosts;
    where->per_host =
        trm_launcher_has_option(options, MAPPING_OPTIONS) ? 0 : trm_ranks_per_host(options, &sizes);
    where->ranks = wanted && slots && wanted <= all_slots && wanted > slots ? slots : wanted;
    if (where->ranks != wanted)
        trm_warn("starting %u ranks instead of %u: the remaining hosts have no more slots", where->ranks,
                 wanted);
    if (!wanted && sizes.hosts && launcher->needs_ranks)
        where->ranks = where->per_host   ? where->per_host * sizes.hosts
                       : sizes.has_slots ? slots
                                         : sizes.hosts;
}

/* Returns 0 if they cannot be counted. */
static uint32_t count_cores_here(bool of_machine)
{
    trm_topology *topology;
    trm_err err;
    if (trm_topology_create(&topology, &err) != TRM_OK)
        return 0;
    uint32_t cores = of_machine ? trm_topology_machine_cores(topology) : trm_topology_cores(topology);
    trm_topology_destroy(topology);
    return cores;
}

/* ---- Hosts that do not answer ----------------------------------------------------------------- */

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

/* Returns TRM_AGAIN if no host answers. */
static trm_status report_silent(const trm_hosts *hosts, bool undisturbed, trm_err *err)
{
    char names[LEFT_OUT_BYTES];
    uint32_t silent = name_silent(hosts, names);
    if (!undisturbed)
        return trm_err_set(err, TRM_EINTERRUPTED, "interrupted by a signal");
    if (silent && silent == hosts->count)
        return trm_err_set(err, TRM_AGAIN, "no host answers: %s", names);
    if (silent)
        trm_warn("%u of %zu hosts do not answer and are left out: %s", silent, hosts->count, names);
    return TRM_OK;
}

/* ---- Hosts that the user names ---------------------------------------------------------------- */

/* Writes a hostfile to a memfd, which mpirun can read and which needs no cleanup. Frees `text`. */
static trm_status write_hostfile(trm_launch_hosts *self, char *text, size_t len, trm_err *err)
{
    if (!text)
        return no_memory(err);
    if (self->hostfile_fd >= 0)
        close(self->hostfile_fd);
    self->hostfile_fd = memfd_create("trireme-hostfile", MFD_CLOEXEC);
    bool written = self->hostfile_fd >= 0 && write(self->hostfile_fd, text, len) == (ssize_t)len;
    free(text);
    if (!written)
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot write the host file");
    snprintf(self->hostfile, sizeof self->hostfile, "/proc/%d/fd/%d", (int)getpid(), self->hostfile_fd);
    self->where.hostfile = self->hostfile;
    return TRM_OK;
}

/* Without the unreachable hosts. */
static trm_status make_hostfile(trm_launch_hosts *self, const trm_hosts *hosts, trm_err *err)
{
    size_t len;
    char *text = trm_hosts_rest_of_file(hosts, self->command->launcher->host_format, &len);
    return write_hostfile(self, text, len, err);
}

/* Intel's hydra ignores the slots in -hosts and -f, but follows those in -machinefile. */
static bool needs_machinefile(const trm_launch_hosts *self, const trm_hosts *hosts)
{
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    bool has_slots = hosts->list ? strchr(hosts->list, ':') != NULL : trm_hosts_slots(hosts, false) > 0;
    bool is_placed = self->where.per_host || trm_launcher_has_option(self->options, MAPPING_OPTIONS);
    return mpi.is_intel && self->command->launcher->kind == TRM_LAUNCHER_HYDRA && has_slots && !is_placed;
}

static trm_status make_machinefile(trm_launch_hosts *self, trm_err *err)
{
    char *lines;
    self->where.machinefile = self->hostfile;
    if (!self->list)
        return TRM_OK;
    if (asprintf(&lines, "%s\n", self->list) < 0)
        return no_memory(err);
    for (char *comma = lines; (comma = strchr(comma, ','));)
        *comma = '\n';
    return write_hostfile(self, lines, strlen(lines), err);
}

static uint32_t count_answers(const trm_hosts *hosts)
{
    uint32_t count = 0;
    for (size_t i = 0; i < hosts->count; i++)
        count += hosts->hosts[i].answers;
    return count;
}

/* Without `probes`, a hostfile that mpirun can read is passed on as it is. */
static trm_status take_named(trm_launch_hosts *self, bool probes, int signal_fd, trm_err *err)
{
    trm_hosts hosts;
    const trm_options *options = self->options;
    trm_host_format format = self->command->launcher->host_format;
    bool list_only = options->hosts && format == TRM_HOSTS_NAMES; /* --host selects from the hostfile */
    trm_status status = trm_hosts_init(&hosts, options->hosts, list_only ? NULL : options->hostfile, err);
    if (status != TRM_OK)
        return status;
    if (probes)
        status = report_silent(&hosts, trm_hosts_ask(&hosts, options, signal_fd), err);
    if (status == TRM_OK && hosts.list) {
        free(self->list);
        self->where.hosts = self->list = trm_hosts_rest_of_list(&hosts, format);
        status = self->list ? TRM_OK : no_memory(err);
    }
    if (status == TRM_OK && hosts.file) {
        self->where.hostfile = options->hostfile;
        if (probes || hosts.converted || format != TRM_HOSTS_AS_GIVEN)
            status = make_hostfile(self, &hosts, err);
    }
    if (status == TRM_OK)
        place(self, (trm_host_sizes){.hosts = count_answers(&hosts)}, trm_hosts_slots(&hosts, false),
              trm_hosts_slots(&hosts, true));
    if (status == TRM_OK && needs_machinefile(self, &hosts))
        status = make_machinefile(self, err);
    trm_hosts_close(&hosts);
    return status;
}

/* ---- Hosts of an allocation ------------------------------------------------------------------- */

static uint32_t count_slots(const trm_allocation *allocation)
{
    uint64_t slots = 0;
    for (uint32_t i = 0; i < allocation->count; i++)
        slots += allocation->hosts[i].slots;
    return slots < UINT32_MAX ? (uint32_t)slots : 0;
}

static void place_in(trm_launch_hosts *self, const trm_allocation *left)
{
    trm_host_sizes sizes = {.hosts = left->count};
    bool needs_cores = left->count && !self->options->ranks;
    uint32_t here = needs_cores ? count_cores_here(left->system == TRM_BATCH_SLURM) : 0;
    for (uint32_t i = 0; i < left->count; i++) {
        uint32_t cores = trm_allocation_cores(left, i, here);
        sizes.cores_least = !i || cores < sizes.cores_least ? cores : sizes.cores_least;
        sizes.cores_most = cores > sizes.cores_most ? cores : sizes.cores_most;
    }
    place(self, sizes, count_slots(left), count_slots(&self->allocation));
}

/* Names the hosts to the launcher. It would not be enough to shorten Slurm's variables: srun may choose any
 * host that it still takes for part of the job. */
static trm_status name_rest(trm_launch_hosts *self, const trm_allocation *left, trm_err *err)
{
    size_t len;
    FILE *out = open_memstream(&self->list, &len);
    if (!out)
        return no_memory(err);
    for (uint32_t i = 0; i < left->count; i++) {
        const trm_allocated_host *host = &left->hosts[i];
        uint32_t slots = host->slots ? host->slots : host->cpus;
        fprintf(out, "%s%s", i ? "," : "", host->name);
        if (slots && self->command->launcher->host_format != TRM_HOSTS_NAMES)
            fprintf(out, ":%u", slots);
    }
    if (fclose(out) != 0)
        return no_memory(err);
    self->where.hosts = self->list;
    return TRM_OK;
}

/* `hosts` has the first hosts of the allocation, in its order; any more are kept. */
static trm_status take_rest_of_slurm(trm_launch_hosts *self, const trm_hosts *hosts, trm_err *err)
{
    const trm_allocation *all = &self->allocation;
    trm_allocation left = {.system = all->system, .hosts = calloc(all->count, sizeof *all->hosts)};
    if (!left.hosts)
        return no_memory(err);
    for (uint32_t i = 0; i < all->count; i++)
        if (i >= hosts->count || hosts->hosts[i].answers)
            left.hosts[left.count++] = all->hosts[i]; /* borrows the name */
    free(self->list);
    self->where.hosts = self->list = NULL;
    bool names = left.count < all->count && !trm_launcher_has_option(self->options, HOST_OPTIONS);
    trm_status status = names ? name_rest(self, &left, err) : TRM_OK;
    place_in(self, &left);
    free(left.hosts);
    return status;
}

static trm_status take_slurm(trm_launch_hosts *self, bool probes, int signal_fd, trm_err *err)
{
    trm_hosts hosts;
    trm_status status = trm_hosts_init(&hosts, NULL, NULL, err);
    if (status != TRM_OK)
        return status;
    for (uint32_t i = 0; i < self->allocation.count; i++)
        trm_hosts_add(&hosts, self->allocation.hosts[i].name);
    if (!probes)
        trm_slurm_hosts_ask(&hosts);
    status = report_silent(&hosts, !probes || trm_slurm_hosts_probe(&hosts, self->options, signal_fd), err);
    if (status == TRM_OK)
        status = take_rest_of_slurm(self, &hosts, err);
    trm_hosts_close(&hosts);
    return status;
}

/* Most mpiruns are built without the library that gets the host list from OpenPBS. PALS would take a host
 * that has several slots for several hosts. */
static trm_status take_nodefile(trm_launch_hosts *self, trm_err *err)
{
    trm_hosts hosts;
    const char *file = getenv("PBS_JOBID") ? getenv("PBS_NODEFILE") : NULL;
    self->where.hostfile = file && access(file, R_OK) == 0 ? file : NULL;
    if (!self->where.hostfile || self->command->launcher->host_format != TRM_HOSTS_NAMES ||
        count_slots(&self->allocation) == self->allocation.count)
        return TRM_OK;
    trm_status status = trm_hosts_init(&hosts, NULL, file, err);
    if (status != TRM_OK)
        return status;
    status = make_hostfile(self, &hosts, err);
    trm_hosts_close(&hosts);
    return status;
}

/* ---- The choice ------------------------------------------------------------------------------- */

static trm_status take(trm_launch_hosts *self, bool probes, int signal_fd, trm_err *err)
{
    if (self->options->hosts || self->options->hostfile)
        return take_named(self, probes, signal_fd, err);
    if (self->allocation.system == TRM_BATCH_SLURM && self->allocation.count > 1)
        return take_slurm(self, probes, signal_fd, err);
    if (trm_mpirun_wants_one_host(self->options)) { /* but not one rank */
        uint32_t cores = count_cores_here(false);
        place(self, (trm_host_sizes){.hosts = 1, .cores_least = cores, .cores_most = cores}, 0, 0);
        return TRM_OK;
    }
    place_in(self, &self->allocation);
    return take_nodefile(self, err);
}

/* No mpirun learns the hosts of a Flux allocation. */
static void warn_of_flux(const trm_launch_hosts *self)
{
    bool has_hosts = self->allocation.count > 1 || trm_launcher_has_option(self->options, HOST_OPTIONS);
    if (has_hosts || self->command->is_script || trm_flux_is_parent())
        return;
    unsigned long hosts = trm_flux_hosts();
    if (hosts > 1)
        trm_warn("the job uses only one of this Flux allocation's %lu hosts: to use all, put "
                 "`flux run -N %lu --tasks-per-node 1 -x -o exit-timeout=none` before the command",
                 hosts, hosts);
}

/* Reports an unreadable hostfile more clearly than mpirun does. Hydra waits forever for an unreachable host,
 * so named hosts are probed for it. Under Slurm it does not use ssh, which may be forbidden there. */
trm_status trm_launch_hosts_check(trm_launch_hosts *self, int signal_fd, trm_err *err)
{
    const trm_options *options = self->options;
    trm_launcher_kind kind = self->command->launcher->kind;
    bool named = options->hosts || options->hostfile;
    if (!named && kind != TRM_LAUNCHER_LOCAL)
        trm_allocation_read(&self->allocation);
    if (!named)
        warn_of_flux(self);
    if (kind == TRM_LAUNCHER_LOCAL)
        return TRM_OK;
    bool probes = named && kind == TRM_LAUNCHER_HYDRA && trm_allocation_system() != TRM_BATCH_SLURM;
    trm_status status = take(self, probes, signal_fd, err);
    if (status == TRM_OK)
        trm_slurm_gpus_request(options, kind, &self->where);
    return status == TRM_AGAIN ? TRM_ELAUNCH : status;
}

trm_status trm_launch_hosts_choose(trm_launch_hosts *self, int signal_fd, trm_err *err)
{
    return self->command->launcher->kind == TRM_LAUNCHER_LOCAL ? TRM_OK : take(self, true, signal_fd, err);
}
