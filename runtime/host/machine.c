/* See machine.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/machine.h"

#include "runtime/host/allocation.h"
#include "runtime/host/flux.h"
#include "runtime/host/slurm_memory.h"
#include "runtime/host/variable_number.h"
#include "runtime/os/fs.h"

#include <ctype.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define MEMORY_UNKNOWN_BYTES (1ull << 30)
#define CGROUP_BYTES_MAX (1ull << 60)
#define PATH_BYTES 1024
#define LOCAL_RANKS_MAX 65536ul

/* Flux has no variable for the number of tasks on a host. If it does not answer, assume an even spread. It is
 * asked only once, because a process must not fork after MPI has started. */
static unsigned long ranks_of_flux(unsigned long local_rank)
{
    static bool asked;
    static unsigned long answer;
    unsigned long ranks, hosts, rank, host;
    if (!trm_variable_number("FLUX_JOB_SIZE", &ranks) || !trm_variable_number("FLUX_JOB_NNODES", &hosts) ||
        !ranks || !hosts)
        return 0;
    if (hosts == 1 || hosts == ranks)
        return ranks / hosts;
    if (!asked && !(trm_variable_number("FLUX_TASK_RANK", &rank) && trm_flux_taskmap("nodeid", rank, &host) &&
                    trm_flux_taskmap("ntasks", host, &answer)))
        answer = 0;
    asked = true;
    unsigned long even = (ranks - 1) / hosts + 1;
    return answer ? answer : even > local_rank ? even : local_rank + 1;
}

/* Only the step's own list is reliable: a step inherits SLURM_NTASKS_PER_NODE even if it ignores it. */
static unsigned long ranks_of_step(unsigned long local_rank)
{
    unsigned long host = 0;
    trm_variable_number("SLURM_NODEID", &host);
    return trm_slurm_count_at(getenv("SLURM_STEP_TASKS_PER_NODE"), (uint32_t)host);
}

const char *trm_machine_local_rank(uint32_t *local_rank, uint32_t *local_ranks)
{
    static const struct {
        const char *rank, *ranks;
        unsigned long (*count)(unsigned long local_rank); /* in place of `ranks`; 0: unknown */
    } sources[] = {
        {"OMPI_COMM_WORLD_LOCAL_RANK", "OMPI_COMM_WORLD_LOCAL_SIZE", NULL}, /* Open MPI */
        {"MPI_LOCALRANKID", "MPI_LOCALNRANKS", NULL},                       /* MPICH's Hydra */
        {"PMI_LOCAL_RANK", "PMI_LOCAL_SIZE", NULL},
        {"PALS_LOCAL_RANKID", "PALS_LOCAL_SIZE", NULL},
        {"FLUX_TASK_LOCAL_ID", NULL, ranks_of_flux}, /* Flux may itself run in a step of Slurm */
        {"SLURM_LOCALID", NULL, ranks_of_step},
        {"SLURM_LOCALID", "SLURM_NTASKS_PER_NODE", NULL},
        {"SLURM_LOCALID", "SLURM_TASKS_PER_NODE", NULL},
    };
    *local_rank = 0;
    *local_ranks = 1;
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++) {
        unsigned long rank, ranks = 0;
        if (!trm_variable_number(sources[i].rank, &rank))
            continue;
        if (sources[i].count)
            ranks = sources[i].count(rank);
        else
            trm_variable_number(sources[i].ranks, &ranks);
        if (rank >= ranks || ranks > LOCAL_RANKS_MAX)
            continue;
        *local_rank = (uint32_t)rank;
        *local_ranks = (uint32_t)ranks;
        return sources[i].rank;
    }
    return "";
}

/* The first words of a small file as numbers; false when one of them is "max", below 0 or not there. */
static bool file_numbers(const char *path, uint64_t *out, unsigned count)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    unsigned found = 0;
    long long value;
    for (; found < count && fscanf(file, "%lld", &value) == 1 && value >= 0; found++)
        out[found] = (uint64_t)value;
    fclose(file);
    return found == count;
}

/* The number after `name` in a file of lines "name number …". */
static bool line_number(const char *path, const char *name, uint64_t *out)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    char line[256];
    size_t name_len = strlen(name);
    unsigned long long value;
    bool found = false;
    while (!found && fgets(line, sizeof line, file))
        found = !strncmp(line, name, name_len) && sscanf(line + name_len, " %llu", &value) == 1;
    fclose(file);
    if (found)
        *out = value;
    return found;
}

static void lower(uint64_t *least, uint64_t value)
{
    if (value < *least)
        *least = value;
}

/* Lowers `least` to the limit in one cgroup directory. */
typedef void limit_fn(uint64_t *least, const char *dir, bool version_2);

/* A cgroup's free memory is its limit minus its usage, not counting the reclaimable page cache. memory.high
 * counts as a limit, because a process above it is throttled until it hardly runs. */
static void lower_by_memory(uint64_t *least, const char *dir, bool version_2)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint64_t limit = UINT64_MAX, high, used = 0, cache = 0, active = 0;
    trm_fs_path(path, "%s/%s", dir, version_2 ? "memory.max" : "memory.limit_in_bytes");
    file_numbers(path, &limit, 1);
    trm_fs_path(path, "%s/memory.high", dir);
    if (version_2 && file_numbers(path, &high, 1))
        lower(&limit, high);
    if (limit == UINT64_MAX)
        return;
    trm_fs_path(path, "%s/%s", dir, version_2 ? "memory.current" : "memory.usage_in_bytes");
    file_numbers(path, &used, 1);
    trm_fs_path(path, "%s/memory.stat", dir);
    line_number(path, version_2 ? "inactive_file" : "total_inactive_file", &cache);
    line_number(path, version_2 ? "active_file" : "total_active_file", &active);
    cache += active;
    used -= cache < used ? cache : used;
    lower(least, limit > used ? limit - used : 0);
}

/* A cgroup's CPU limit is its quota divided by its period, rounded up. "max" (-1 in version 1) means no
 * limit. */
static void lower_by_quota(uint64_t *least, const char *dir, bool version_2)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint64_t quota_and_period_us[2];
    trm_fs_path(path, "%s/%s", dir, version_2 ? "cpu.max" : "cpu.cfs_quota_us");
    if (!file_numbers(path, quota_and_period_us, version_2 ? 2 : 1))
        return;
    trm_fs_path(path, "%s/cpu.cfs_period_us", dir);
    if (!version_2 && !file_numbers(path, quota_and_period_us + 1, 1))
        return;
    if (quota_and_period_us[0] && quota_and_period_us[1])
        lower(least, (quota_and_period_us[0] - 1) / quota_and_period_us[1] + 1);
}

/* Applies `lower_by` to each directory from the process's cgroup up to the mount's root. In a container the
 * path in /proc/self/cgroup may not exist; the root is then the process's cgroup. */
static void lower_by_path(uint64_t *least, const char *root, const char *below, bool version_2,
                          limit_fn *lower_by)
{
    char dir[PATH_BYTES];
    int len = snprintf(dir, sizeof dir, "%s%s", root, below);
    size_t root_len = strlen(root);
    if (len < 0 || (size_t)len >= sizeof dir)
        return;
    for (;;) {
        lower_by(least, dir, version_2);
        char *slash = strrchr(dir, '/');
        if (!slash || (size_t)(slash - dir) < root_len)
            break;
        *slash = 0;
    }
}

/* Whether a list such as "cpu,cpuacct" contains `controller`. "cpuset" does not match "cpu". */
static bool has_controller(const char *list, const char *controller)
{
    size_t len = strlen(controller);
    for (const char *at = list; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL)
        if (strncmp(at, controller, len) == 0 && (at[len] == ',' || !at[len]))
            return true;
    return false;
}

static void lower_by_cgroups(uint64_t *least, const char *proc, const char *cgroup, const char *controller,
                             limit_fn *lower_by)
{
    char path[TRM_FS_PATH_BYTES_MAX], line[PATH_BYTES], root[PATH_BYTES];
    FILE *file = fopen(trm_fs_path(path, "%s/self/cgroup", proc), "re");
    if (!file)
        return;
    while (fgets(line, sizeof line, file)) { /* NUMBER:CONTROLLERS:PATH; no controllers in version 2 */
        line[strcspn(line, "\n")] = 0;
        char *controllers = strchr(line, ':');
        char *below = controllers ? strchr(controllers + 1, ':') : NULL;
        if (!below)
            continue;
        *below++ = 0;
        if (controllers[1] == 0) {
            lower_by_path(least, cgroup, below, true, lower_by);
        } else if (has_controller(controllers + 1, controller)) {
            snprintf(root, sizeof root, "%.1000s/%s", cgroup, controller);
            lower_by_path(least, root, below, false, lower_by);
        }
    }
    fclose(file);
}

/* Version 1 writes "no limit" as a huge number. */
static void lower_by_job(uint64_t *least, const char *dir, bool version_2)
{
    uint64_t free_bytes = UINT64_MAX;
    lower_by_memory(&free_bytes, dir, version_2);
    if (strstr(dir, "/job_") && free_bytes < CGROUP_BYTES_MAX)
        lower(least, free_bytes);
}

static void lower_to(trm_memory_bound *least, uint64_t bytes, const char *origin)
{
    if (bytes >= least->bytes)
        return;
    least->bytes = bytes;
    snprintf(least->origin, sizeof least->origin, "%s", origin);
}

trm_memory_bound trm_machine_memory_at(const char *proc, const char *cgroup)
{
    char path[TRM_FS_PATH_BYTES_MAX], setting[TRM_MEMORY_ORIGIN_BYTES];
    trm_memory_bound least = {.bytes = UINT64_MAX};
    uint64_t kib, of_cgroups = UINT64_MAX, of_job = UINT64_MAX;
    trm_fs_path(path, "%s/meminfo", proc);
    if (line_number(path, "MemAvailable:", &kib) || line_number(path, "MemTotal:", &kib))
        lower_to(&least, kib * 1024, "the host's available memory");
    lower_by_cgroups(&of_cgroups, proc, cgroup, "memory", lower_by_memory);
    lower_by_cgroups(&of_job, proc, cgroup, "memory", lower_by_job);
    lower_to(&least, of_job, "the memory of the Slurm job");
    lower_to(&least, of_cgroups, "the memory of the cgroup");
    if (least.bytes == UINT64_MAX)
        lower_to(&least, MEMORY_UNKNOWN_BYTES, "an assumed 1 GiB");
    least.without_variables_bytes = least.bytes;
    if (of_job == UINT64_MAX)
        lower_to(&least, trm_slurm_memory_bytes(setting, sizeof setting), setting);
    return least;
}

trm_memory_bound trm_machine_memory(void)
{
    return trm_machine_memory_at("/proc", "/sys/fs/cgroup");
}

uint64_t trm_machine_memory_bytes(void)
{
    return trm_machine_memory().bytes;
}

uint32_t trm_machine_quota_at(const char *proc, const char *cgroup)
{
    uint64_t least = UINT32_MAX;
    lower_by_cgroups(&least, proc, cgroup, "cpu", lower_by_quota);
    return (uint32_t)least;
}

uint32_t trm_machine_quota(void)
{
    return trm_machine_quota_at("/proc", "/sys/fs/cgroup");
}

void trm_machine_restore_signals(void)
{
    void (*restore)(void);
    *(void **)&restore = dlsym(RTLD_DEFAULT, "ucs_debug_disable_signals");
    if (restore)
        restore();
}

void trm_machine_raise_files(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) || files.rlim_cur >= TRM_FILES_MAX)
        return;
    files.rlim_cur = files.rlim_max < TRM_FILES_MAX ? files.rlim_max : TRM_FILES_MAX;
    setrlimit(RLIMIT_NOFILE, &files);
}

void trm_machine_forget(bool (*is_meant)(const char *variable))
{
    char name[256];
    for (size_t i = 0; environ && environ[i];) {
        size_t len = strcspn(environ[i], "=");
        /* unsetenv does not remove an entry without "=" */
        if (is_meant(environ[i]) && len < sizeof name && environ[i][len]) {
            memcpy(name, environ[i], len);
            name[len] = 0;
            unsetenv(name); /* the next variable moves to index i */
        } else {
            i++;
        }
    }
}

/* A package is built with old headers, and then runs on new kernels. */
#if !defined(SYS_pidfd_open) && (defined(__x86_64__) || defined(__aarch64__))
#define SYS_pidfd_open 434
#endif

int trm_machine_pidfd(uint64_t pid)
{
#ifdef SYS_pidfd_open
    return (int)syscall(SYS_pidfd_open, (pid_t)pid, 0);
#else
    errno = ENOSYS;
    return -1;
#endif
}

void trm_machine_boot_id(char *out, size_t out_bytes)
{
    out[0] = 0;
    FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
    if (!file)
        return;
    if (!fgets(out, (int)out_bytes, file))
        out[0] = 0;
    fclose(file);
    out[strcspn(out, "\n")] = 0;
}

void trm_machine_identity(uint64_t *boot, uint64_t *processes)
{
    char id[64];
    struct stat space;
    unsigned digits = 0;
    trm_machine_boot_id(id, sizeof id);
    *boot = 0;
    for (const char *at = id; *at && digits < 16; at++)
        if (isxdigit((unsigned char)*at)) {
            *boot = *boot << 4 | (uint64_t)(isdigit((unsigned char)*at) ? *at - '0' : (*at | 32) - 'a' + 10);
            digits++;
        }
    *processes = stat("/proc/self/ns/pid", &space) ? 0 : (uint64_t)space.st_ino;
}
