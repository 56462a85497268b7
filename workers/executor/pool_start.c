/* Before MPI_Init: creates the resources that rank, supervisor and executors share, then forks. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/pool_self.h"

#include "jobs/protocol/launched.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs.h"
#include "runtime/host/machine.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/process_memory.h"
#include "workers/executor/executor_exec.h"
#include "workers/executor/memory_limit.h"
#include "workers/executor/memory_watch.h"
#include "workers/runs/run_pool.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#define MEMORY_PART_NUMERATOR 4u /* share of a host's memory for all its ranks together */
#define MEMORY_PART_DENOMINATOR 5u
#define RANK_PART_DENOMINATOR 8u /* a rank keeps 1/8 for messages, the plan and the job table */
#define EXECUTOR_MEMORY_BYTES_MIN (4ull << 20)
#define DIED_SOCKET_BYTES (1u << 20) /* room for one DIED per executor */

void trm_pool_free(trm_pool *self)
{
    for (unsigned i = 0; self->member && i < self->executors; i++)
        if (self->member[i].fd >= 0)
            close(self->member[i].fd);
    for (unsigned i = 0; self->order_fds && i < self->executors; i++)
        if (self->order_fds[i] >= 0)
            close(self->order_fds[i]);
    if (self->wake_fd >= 0)
        close(self->wake_fd);
    if (self->supervisor_fd >= 0)
        close(self->supervisor_fd);
    trm_run_pool_withdraw(self->runs);
    trm_scratch_close(&self->scratch);
    trm_channels_close(&self->channels);
    trm_topology_destroy(self->topology);
    trm_writer_close(&self->out);
    free(self->bindings);
    free(self->member);
    free(self->order_fds);
    free(self);
}

/* This rank's share of the per-host amount `all`, divided like the cores; at least 1. */
static uint32_t part_of(uint32_t all, uint32_t local_rank, uint32_t local_ranks)
{
    uint64_t begin = (uint64_t)all * local_rank / local_ranks;
    uint64_t end = (uint64_t)all * (local_rank + 1ull) / local_ranks;
    return end > begin ? (uint32_t)(end - begin) : 1;
}

static trm_status take_cores(trm_pool *self, const trm_spec *spec, uint32_t local_rank, uint32_t local_ranks,
                             trm_err *err)
{
    trm_status status = trm_topology_create(&self->topology, err);
    if (status)
        return status;
    trm_topology_share(self->topology, local_rank, local_ranks, trm_topology_set_is_shared(self->topology));
    trm_topology_limit(self->topology, part_of(trm_machine_quota(), local_rank, local_ranks));
    unsigned cores = trm_topology_cores(self->topology) / (spec->executor_cores ? spec->executor_cores : 1);
    if (!cores && local_rank == 0)
        trm_warn("--cores %u: a rank has only %u here; %s", spec->executor_cores,
                 trm_topology_cores(self->topology),
                 local_ranks > 1
                     ? "start fewer ranks per host"
                     : "ask for fewer, use a larger host, or give your own mpirun --bind-to none");
    cores += !cores;
    self->executors = spec->executors             ? spec->executors
                      : cores < TRM_EXECUTORS_MAX ? cores
                                                  : TRM_EXECUTORS_MAX;
    if (self->executors > TRM_EXECUTORS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "%u executors exceed the limit of %u", self->executors,
                           TRM_EXECUTORS_MAX);
    status = trm_slots_init(&self->slots, local_rank, local_ranks, spec->gpus,
                            trm_topology_machine_cores(self->topology), err);
    bool limited =
        spec->executors || spec->executor_cores; /* else the GPUs decide, even if they outnumber the cores */
    unsigned with_gpus = self->slots.groups * trm_spec_gpu_shares(spec);
    if (with_gpus > TRM_EXECUTORS_MAX)
        with_gpus = TRM_EXECUTORS_MAX;
    if (status == TRM_OK && spec->gpus && (!limited || with_gpus < self->executors))
        self->executors = with_gpus;
    return status;
}

/* The largest share that `ulimit -d` and `-v` allow. Half of the latter is for libraries and stacks. */
static uint64_t share_bytes_max(void)
{
    uint64_t data = trm_process_limit(RLIMIT_DATA), address = trm_process_limit(RLIMIT_AS) / 2;
    if (data > 2 * TRM_EXECUTOR_SLACK_BYTES)
        data -= TRM_EXECUTOR_SLACK_BYTES;
    else
        data /= 2;
    return data < address ? data : address;
}

/* Returns this rank's memory. Scratch in memory gets up to half of the host's first, or more if --memory
 * leaves more; a farm writes next to nothing there. *scratch_bytes is the bound on what the host's ranks
 * write there, or 0 if none is needed: scratch is on a disk, or is full before that. */
static uint64_t share_memory(const trm_spec *spec, uint32_t local_ranks, uint64_t *scratch_bytes)
{
    uint64_t host = trm_machine_memory_bytes(), room = 0, scratch = host / 2;
    uint64_t usable = host / MEMORY_PART_DENOMINATOR * MEMORY_PART_NUMERATOR;
    if (!spec->farm)
        trm_fs_posix_is_memory(spec->scratch_dir, &room);
    if (spec->memory_bytes && spec->memory_bytes < (usable - scratch) / local_ranks)
        scratch = usable - spec->memory_bytes * local_ranks;
    *scratch_bytes = room > scratch ? scratch : 0;
    if (spec->memory_bytes)
        return spec->memory_bytes;
    return (host - (room < scratch ? room : scratch)) / MEMORY_PART_DENOMINATOR * MEMORY_PART_NUMERATOR /
           local_ranks;
}

static trm_status take_memory(trm_pool *self, const trm_spec *spec, uint32_t local_rank, uint32_t local_ranks,
                              trm_err *err)
{
    uint64_t bytes = share_memory(spec, local_ranks, &self->scratch_bytes);
    uint64_t own = bytes - bytes / RANK_PART_DENOMINATOR, most = own / EXECUTOR_MEMORY_BYTES_MIN;
    if (spec->command_bytes) /* always run at least one */
        most = bytes > spec->command_bytes ? bytes / spec->command_bytes : 1;
    if (!spec->executors && most && most < self->executors) /* many cores and little memory: a container */
        self->executors = (unsigned)most;
    trm_topology_divide(self->topology, self->executors);
    unsigned cores = trm_topology_cores(self->topology) / self->executors;
    self->slots.cores = cores + !cores;
    self->slots.threads_float =
        !trm_spec_runs_commands(spec) && !trm_topology_binds_apart(self->topology, (trm_grain)spec->bind);
    self->slots.starts_mpi = spec->farm;
    self->capacity = (trm_needs){.cores = (int32_t)self->executors};
    if (trm_spec_serves(spec)) {
        trm_slots_share_gpus(&self->slots, trm_topology_machine_cores(self->topology));
        self->capacity.memory_mib =
            bytes >> 20 < TRM_NEEDS_MIB_MAX ? (int32_t)(bytes >> 20) : TRM_NEEDS_MIB_MAX;
        self->capacity.gpus = (int32_t)self->slots.groups;
    }
    self->executor_memory_bytes = spec->command_bytes ? spec->command_bytes : own / self->executors;
    trm_memory_limit_set_origin(spec->memory_bytes ? "" : trm_machine_memory().origin);
    if (!spec->command_bytes && self->executor_memory_bytes > share_bytes_max()) {
        self->executor_memory_bytes = share_bytes_max();
        trm_memory_limit_set_origin("`ulimit -d` or `ulimit -v`");
    }
    if (spec->command_bytes > bytes / self->executors && local_rank == 0)
        trm_warn("--memory: this host has only %llu MiB for each command that it runs",
                 (unsigned long long)(bytes / self->executors >> 20));
    if (self->executor_memory_bytes < EXECUTOR_MEMORY_BYTES_MIN)
        return trm_err_set(err, spec->memory_bytes ? TRM_EUSAGE : TRM_ELAUNCH,
                           "%llu MiB of memory per rank is too little for %u executors: each needs %llu MiB, "
                           "and the limit comes from %s",
                           (unsigned long long)(bytes >> 20), self->executors,
                           (unsigned long long)(EXECUTOR_MEMORY_BYTES_MIN >> 20),
                           trm_memory_limit_origin()[0] ? trm_memory_limit_origin() : "--memory");
    return TRM_OK;
}

#define LENT_EXECUTORS_MAX 4u /* a rank with more has enough to do */

/* What must agree, so that a patron runs a lender's executors as that would. */
static uint32_t terms_of(const trm_pool *self, const trm_spec *spec)
{
    const uint64_t facts[] = {self->executors, self->slots.cores, self->slots.threads_float,
                              spec->memory_bytes, spec->bind};
    const char *kernel = spec->kernel_name ? spec->kernel_name : "";
    if (spec->gpus || self->executors > LENT_EXECUTORS_MAX)
        return 0;
    uint32_t crc = trm_crc32c(trm_crc32c(0, facts, sizeof facts), kernel, strlen(kernel));
    return trm_crc32c(crc, spec->scratch_dir, strlen(spec->scratch_dir)) | 1;
}

static void join_team(trm_pool *self, const trm_spec *spec, trm_team *team)
{
    trm_team_form(team, self->topology, self->slots.local_rank, self->slots.local_ranks,
                  terms_of(self, spec));
    if (team->is_lender || !team->count)
        return;
    self->slots.own_executors = self->executors;
    for (unsigned i = 0; i < team->count; i++)
        self->slots.lender[i] = (trm_slots_lender){.local_rank = team->member[i].local_rank,
                                                   .variables = team->member[i].variables};
    self->executors *= 1 + team->count;
}

/* Builds the bindings text: one line for the rank, then one per executor. */
static trm_status describe(trm_pool *self, const trm_spec *spec, int rank_hint, trm_err *err)
{
    char host[256] = "?", rank[32] = "this rank", place[TRM_PLACE_TEXT_BYTES];
    gethostname(host, sizeof host - 1);
    if (rank_hint >= 0)
        snprintf(rank, sizeof rank, "rank %d", rank_hint);
    self->bindings = calloc(1, TRM_BINDINGS_BYTES_MAX);
    if (!self->bindings)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the map of executors to cores");
    unsigned members = self->slots.own_executors ? self->executors / self->slots.own_executors : 1;
    size_t len = (size_t)snprintf(self->bindings, TRM_BINDINGS_BYTES_MAX,
                                  "%s on %s: %u of %u cores, %u executor%s with %llu MiB each\n", rank, host,
                                  trm_topology_cores(self->topology) * members,
                                  trm_topology_machine_cores(self->topology), self->executors,
                                  self->executors == 1 ? "" : "s",
                                  (unsigned long long)(self->executor_memory_bytes >> 20));
    for (unsigned i = 0; i < self->executors && len + sizeof place + 32 < TRM_BINDINGS_BYTES_MAX; i++) {
        trm_topology_describe(self->topology, (trm_grain)spec->bind, i, place, sizeof place);
        len += (size_t)snprintf(self->bindings + len, TRM_BINDINGS_BYTES_MAX - len, "  executor %u: %s\n", i,
                                place);
    }
    return TRM_OK;
}

static trm_status make_sockets(trm_pool *self, int *rank_fd, trm_err *err)
{
    self->member = calloc(self->executors, sizeof *self->member);
    self->order_fds = calloc(self->executors, sizeof *self->order_fds);
    if (!self->member || !self->order_fds) {
        free(self->member);
        free(self->order_fds);
        self->member = NULL;
        self->order_fds = NULL;
        return trm_err_set(err, TRM_ENOMEM, "no memory for %u executors", self->executors);
    }
    for (unsigned i = 0; i < self->executors; i++) {
        self->member[i].fd = self->order_fds[i] = -1;
        self->member[i].generation = 1;
    }
    int pair[2];
    for (unsigned i = 0; i < self->executors; i++) {
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
            return trm_err_errno(err, TRM_ELAUNCH, errno,
                                 "cannot make the socket of executor %u (each needs two open files: raise "
                                 "`ulimit -n`, or lower --executors)",
                                 i);
        self->member[i].fd = pair[0];
        self->order_fds[i] = pair[1];
    }
    self->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (self->wake_fd < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot make the socket of the supervisor");
    self->supervisor_fd = pair[0];
    *rank_fd = pair[1];
    int bytes = DIED_SOCKET_BYTES; /* as much as the system allows */
    setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
    return TRM_OK;
}

static trm_status fork_supervisor(trm_pool *self, const trm_spec *spec, const trm_executor_ops *ops,
                                  int rank_fd, trm_err *err)
{
    fflush(NULL); /* otherwise executors would write buffered output again */
    self->supervisor_pid = fork();
    if (self->supervisor_pid < 0)
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot fork the supervisor of the executors");
    if (self->supervisor_pid > 0)
        return TRM_OK;
    trm_supervisor_args args = {
        .spec = spec,
        .ops = ops,
        .topology = self->topology,
        .slots = &self->slots,
        .scratch = &self->scratch,
        .channels = self->channels,
        .executors = self->executors,
        .executor_memory_bytes = self->executor_memory_bytes,
        .rank_fd = rank_fd,
        .order_fds = self->order_fds,
        .wake_fd = self->wake_fd,
        .awake = self->awake,
    };
    trm_supervisor_main(&args); /* keeps the descriptors named here and no others */
}

/* A small job of a bundled kernel may need only a few. A user's kernel may take long to load. */
static unsigned executors_at_first(const trm_pool *self, const trm_spec *spec)
{
    bool is_bundled = !spec->own_program && spec->kernel_name && !strchr(spec->kernel_name, '/');
    if (!is_bundled || trm_spec_runs_commands(spec) || self->executors <= TRM_FEW_EXECUTORS)
        return self->executors;
    return 1;
}

static trm_status start(trm_pool **out, const trm_spec *spec, int rank_hint, trm_team *team,
                        const trm_executor_ops *ops, trm_err *err)
{
    trm_pool *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the executors");
    self->wake_fd = self->supervisor_fd = self->scratch.lock_fd = -1;
    self->output_dir = spec->output_dir ? spec->output_dir : "";
    int rank_fd = -1;
    uint32_t local_rank = 0, local_ranks = 1;
    if (!trm_launch_is_local()) /* a batch script has the variables of a task too */
        trm_machine_local_rank(&local_rank, &local_ranks);
    trm_writer_init(&self->out);

    trm_status status = take_cores(self, spec, local_rank, local_ranks, err);
    if (!status)
        status = take_memory(self, spec, local_rank, local_ranks, err);
    if (!status && team->launch)
        join_team(self, spec, team);
    if (!status)
        status = describe(self, spec, rank_hint, err);
    if (!status)
        status = make_sockets(self, &rank_fd, err);
    if (!status && spec->own_program) /* see executor_exec.h */
        status = trm_channels_init_attachable(&self->channels, self->executors, err);
    else if (!status)
        status = trm_channels_init(&self->channels, self->executors, err);
    if (!status)
        status = trm_scratch_create(&self->scratch, spec->scratch_dir, err);
    if (!status) {
        trm_fs_posix_bound(self->scratch_bytes ? self->scratch.path : NULL, self->scratch_bytes);
        if (self->scratch_bytes && local_rank == 0)
            trm_debug("scratch is in memory, and may use %llu MiB on this host",
                      (unsigned long long)(self->scratch_bytes >> 20));
    }
    if (!status && trm_memory_watch_applies(spec)) /* otherwise nobody knows what the executors leave */
        self->runs = trm_run_pool_create(self->scratch.path, self->executors * self->executor_memory_bytes,
                                         local_ranks > 1);
    self->awake = team->is_lender ? 0 : executors_at_first(self, spec);
    if (!status)
        status = fork_supervisor(self, spec, ops, rank_fd, err);
    if (rank_fd >= 0)
        close(rank_fd);
    if (status) {
        if (self->scratch.path[0])
            trm_scratch_remove(&self->scratch, NULL);
        trm_pool_free(self);
        return status;
    }
    /* Only the supervisor and the executors may hold these ends, so that the rank sees them close. */
    for (unsigned i = 0; i < self->executors; i++)
        close(self->order_fds[i]);
    free(self->order_fds);
    self->order_fds = NULL;
    *out = self;
    return TRM_OK;
}

trm_status trm_pool_start(trm_pool **out, const trm_spec *spec, int rank_hint, trm_err *err)
{
    return trm_pool_start_with(out, spec, rank_hint, trm_executor_job_ops(), err);
}

trm_status trm_pool_start_with(trm_pool **out, const trm_spec *spec, int rank_hint,
                               const trm_executor_ops *ops, trm_err *err)
{
    return start(out, spec, rank_hint, &(trm_team){0}, ops, err);
}

trm_status trm_pool_start_in_team(trm_pool **out, const trm_spec *spec, int rank_hint, trm_team *team,
                                  trm_err *err)
{
    return start(out, spec, rank_hint, team, trm_executor_job_ops(), err);
}
