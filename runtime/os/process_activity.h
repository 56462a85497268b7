/* What a process has written. No function touches a file outside /proc, so none waits for a file
 * server. A figure is 0 if the process is gone, or if the system does not tell it. */
#ifndef TRM_RUNTIME_OS_PROCESS_ACTIVITY_H
#define TRM_RUNTIME_OS_PROCESS_ACTIVITY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

typedef struct trm_process_writes {
    uint64_t passed_bytes;  /* to write(2) and its like, also for pipes and devices */
    uint64_t dirtied_bytes; /* of the clean pages of files that it has changed; tmpfs does not count them */
} trm_process_writes;

/* Of all its threads, and of the children that it has reaped. */
trm_process_writes trm_process_writes_read(pid_t pid);
trm_process_writes trm_process_writes_of_main_thread(pid_t pid);

/* Whether it has a file open for writing whose absolute path `matches`. The path of a removed file ends with
 * " (deleted)". */
bool trm_process_writes_to(pid_t pid, bool (*matches)(const char *path, const void *context),
                           const void *context);

#endif
