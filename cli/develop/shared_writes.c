/* See shared_writes.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/develop/shared_writes.h"

#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/int_map.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#define READ_BYTES 65536u
#define READS_MAX 64u /* about what the system queues */

int trm_shared_writes_watch(void)
{
    int watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (watch < 0 || inotify_add_watch(watch, ".", IN_CREATE | IN_MOVED_TO | IN_OPEN | IN_MODIFY) >= 0)
        return watch;
    close(watch);
    return -1;
}

/* A file that was open before, such as this command's standard error, is not the kernel's. */
static bool is_write(trm_int_map *opened, uint32_t mask, const char *name)
{
    uint64_t key = trm_crc32c(0, name, strlen(name)) + 1ull;
    if (mask & IN_OPEN)
        trm_int_map_put(opened, key, 1);
    if (mask & IN_MODIFY)
        return trm_int_map_get(opened, key);
    return mask & (IN_CREATE | IN_MOVED_TO);
}

static const char *find_write(trm_int_map *opened, const char *events, size_t len)
{
    struct inotify_event event;
    for (size_t at = 0; at + sizeof event <= len; at += sizeof event + event.len) {
        memcpy(&event, events + at, sizeof event);
        const char *name = events + at + sizeof event;
        if (event.len && !(event.mask & IN_ISDIR) && is_write(opened, event.mask, name))
            return name;
    }
    return NULL;
}

void trm_shared_writes_advise(int watch)
{
    static char events[READ_BYTES];
    trm_int_map opened = {0};
    const char *name = NULL;
    if (watch < 0)
        return;
    for (unsigned i = 0; i < READS_MAX && !name; i++) {
        ssize_t len = read(watch, events, sizeof events);
        if (len <= 0)
            break;
        name = find_write(&opened, events, (size_t)len);
    }
    if (name)
        trm_warn(
            "'%s' was written in the working directory while the kernel ran; all executors share that "
            "directory, so tasks can spoil each other's files: call trm_enter_dir, and trm_keep_file for "
            "results",
            name);
    trm_int_map_close(&opened);
    close(watch);
}
