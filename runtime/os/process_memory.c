/* Reads the memory of a tree of processes from /proc. See process_memory.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/process_memory.h"

#include "runtime/os/process_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define PATH_BYTES 80u
#define LINE_BYTES 256u

/* Returns the number in a line that begins with `name`, and 0 for any other line. */
static uint64_t figure(const char *line, const char *name)
{
    if (strncmp(line, name, strlen(name)) != 0)
        return 0;
    return strtoull(line + strlen(name), NULL, 10);
}

/* Returns the number of threads; 0 if the process is gone. */
static uint64_t read_status(trm_process_memory *out, long pid)
{
    char path[PATH_BYTES], line[LINE_BYTES];
    uint64_t threads = 0;
    *out = (trm_process_memory){0};
    snprintf(path, sizeof path, "/proc/%ld/status", pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return 0;
    while (!threads && fgets(line, sizeof line, file)) {
        out->address_bytes += figure(line, "VmSize:") << 10;
        out->used_bytes += (figure(line, "RssAnon:") + figure(line, "VmSwap:")) << 10;
        out->data_bytes += figure(line, "VmData:") << 10;
        threads = figure(line, "Threads:"); /* the last of them */
    }
    fclose(file);
    return threads;
}

static void raise_to(uint64_t *most, uint64_t value)
{
    if (value > *most)
        *most = value;
}

trm_process_memory trm_process_memory_of_tree(pid_t pid)
{
    trm_process_memory most = {0}, one;
    trm_process_tree all;
    trm_process_tree_begin(&all, pid);
    for (unsigned i = 0; i < all.count && i < TRM_PROCESS_TREE_MAX; i++) {
        trm_process_tree_add_children(&all, all.pid[i], read_status(&one, all.pid[i]) > 1);
        raise_to(&most.used_bytes, one.used_bytes);
        raise_to(&most.data_bytes, one.data_bytes);
        raise_to(&most.address_bytes, one.address_bytes);
    }
    return most;
}

bool trm_process_memory_is_visible(void)
{
    trm_process_memory own;
    if (!trm_process_tree_is_visible())
        return false;
    read_status(&own, getpid());
    return own.used_bytes > 0 && access("/proc/thread-self/children", R_OK) == 0;
}

void trm_process_lift_data_limit(void)
{
    struct rlimit data;
    if (getrlimit(RLIMIT_DATA, &data) == 0)
        setrlimit(RLIMIT_DATA, &(struct rlimit){data.rlim_max, data.rlim_max});
}

uint64_t trm_process_limit(int resource)
{
    struct rlimit limit;
    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
        return UINT64_MAX;
    return limit.rlim_cur;
}

bool trm_process_has_address_limit(void)
{
    return trm_process_limit(RLIMIT_DATA) != UINT64_MAX || trm_process_limit(RLIMIT_AS) != UINT64_MAX;
}

uint64_t trm_process_resident_bytes(void)
{
    char line[128];
    FILE *file = fopen("/proc/self/statm", "re");
    const char *second = file && fgets(line, sizeof line, file) ? strchr(line, ' ') : NULL;
    if (file)
        fclose(file);
    return second ? strtoull(second, NULL, 10) * (uint64_t)getpagesize() : UINT64_MAX;
}
