/* See surroundings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/surroundings.h"

#include "runtime/host/gpu_list.h"
#include "runtime/host/variable_list.h"
#include "runtime/host/variables.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define NUMBERS_BYTES 64u

static void put_text(trm_writer *out, const char *text)
{
    trm_put_bytes(out, text, strlen(text));
}

static void put_fact(trm_writer *out, const char *name, const char *value)
{
    put_text(out, name);
    put_text(out, "=");
    trm_variable_list_put(out, value);
}

/* ---- Devices ---- */

/* A cgroup's rules cannot be read, but the kernel applies them in `access`, which wakes no device. It then
 * fails with EPERM, whereas a file's mode gives EACCES. */
static void put_if_denied(trm_writer *out, DIR *dir, const struct dirent *entry)
{
    if (entry->d_type == DT_DIR || entry->d_type == DT_LNK)
        return;
    if (faccessat(dirfd(dir), entry->d_name, R_OK | W_OK, 0) != 0 && errno == EPERM)
        put_fact(out, "their devices", entry->d_name);
}

static bool may_hold_devices(const struct dirent *entry)
{
    static const char *const others[] = {".", "..", "hugepages", "mqueue", "pts", "shm"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (strcmp(entry->d_name, others[i]) == 0)
            return false;
    return entry->d_type == DT_DIR;
}

static void put_denied_below(trm_writer *out, const char *name)
{
    char path[sizeof "/dev/" + NAME_MAX];
    snprintf(path, sizeof path, "/dev/%s", name);
    DIR *dir = opendir(path);
    if (!dir)
        return;
    for (const struct dirent *entry = readdir(dir); entry; entry = readdir(dir))
        put_if_denied(out, dir, entry);
    closedir(dir);
}

/* Finds /dev/nvidia0 as well as /dev/dri/renderD128. */
static void put_denied_devices(trm_writer *out)
{
    DIR *dir = opendir("/dev");
    if (!dir)
        return;
    for (const struct dirent *entry = readdir(dir); entry; entry = readdir(dir)) {
        if (may_hold_devices(entry))
            put_denied_below(out, entry->d_name);
        else
            put_if_denied(out, dir, entry);
    }
    closedir(dir);
}

static void put_gpus(trm_writer *out, const char *variable)
{
    const char *list = getenv(variable);
    if (!list)
        return;
    put_text(out, "their devices, which ");
    put_text(out, variable);
    put_fact(out, " names", list);
}

/* ---- The process ---- */

/* Slurm gives each task a cgroup. It limits cores and memory in the step's cgroup above, but devices in the
 * task's, and numbers each task's GPUs from 0. So the devices stand in for that part of the path. */
static void put_cgroups(trm_writer *out)
{
    char line[PATH_MAX];
    bool is_task = false;
    FILE *file = fopen("/proc/self/cgroup", "re");
    if (!file)
        return;
    while (fgets(line, sizeof line, file)) {
        char *task = strstr(line, "/task_");
        if (task && strstr(line, "/step_")) {
            *task = 0;
            is_task = true;
        }
        put_fact(out, "their cgroups", line);
    }
    fclose(file);
    if (is_task)
        put_denied_devices(out);
}

/* A container for each rank may have its own files and devices under the same names. */
static void put_namespaces(trm_writer *out)
{
    static const char *const links[] = {"/proc/self/ns/mnt", "/proc/self/ns/ipc", "/proc/self/ns/user"};
    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        char name[NUMBERS_BYTES] = "";
        if (readlink(links[i], name, sizeof name - 1) > 0)
            put_fact(out, "their containers", name);
    }
}

static void put_limits(trm_writer *out)
{
    for (int resource = 0; resource < RLIM_NLIMITS; resource++) {
        char numbers[NUMBERS_BYTES];
        struct rlimit limit;
        if (getrlimit(resource, &limit) != 0)
            continue;
        snprintf(numbers, sizeof numbers, "%d %llu %llu", resource, (unsigned long long)limit.rlim_cur,
                 (unsigned long long)limit.rlim_max);
        put_fact(out, "their resource limits", numbers);
    }
}

static void put_directory(trm_writer *out)
{
    char path[PATH_MAX];
    if (getcwd(path, sizeof path))
        put_fact(out, "their working directories", path);
}

static void put_umask(trm_writer *out)
{
    char number[NUMBERS_BYTES];
    mode_t mask = umask(S_IRWXG | S_IRWXO);
    umask(mask);
    snprintf(number, sizeof number, "%o", (unsigned)mask);
    put_fact(out, "their umasks", number);
}

/* ---- Variables ---- */

static bool may_be_read_by_preload(const char *variable)
{
    return trm_variable_may_be_of_wrapper(variable) || trm_variable_is_of_host(variable);
}

static void put_variables(trm_writer *out)
{
    const char *preload = getenv("LD_PRELOAD");
    bool has_preload = preload && preload[0];
    for (char **at = environ; at && *at; at++)
        if (trm_variable_is_read_at_start(*at))
            trm_variable_list_put(out, *at);
    for (char **at = environ; has_preload && at && *at; at++) {
        if (!may_be_read_by_preload(*at))
            continue;
        size_t name_len = strcspn(*at, "=");
        trm_put_bytes(out, *at, name_len);
        put_text(out, ", which a library in LD_PRELOAD may have read");
        trm_variable_list_put(out, *at + name_len);
    }
}

void trm_surroundings_write(trm_writer *out)
{
    for (unsigned i = 0; i < TRM_GPU_VARIABLES; i++)
        put_gpus(out, trm_gpu_variables[i]);
    put_gpus(out, "SLURM_STEP_GPUS");
    put_cgroups(out);
    put_namespaces(out);
    put_limits(out);
    put_directory(out);
    put_umask(out);
    put_variables(out);
}
