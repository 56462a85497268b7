/* Shows what a farm's commands do while it runs: its first failure, and without -o their output, in order. A
 * thread of the launcher reads both from the farm's files. */
#ifndef TRM_CLI_FARM_FARM_WATCH_H
#define TRM_CLI_FARM_FARM_WATCH_H

#include "runtime/base/status.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

typedef struct trm_farm_watch {
    const char *dir;
    unsigned pass, tasks;
    bool shows_output;
    int error; /* the errno of a failure to show output, EINTR for a stop signal; read it after the end */

    /* Private. */
    unsigned task; /* the next command to show */
    uint64_t command;
    bool said_failure, started;
    bool gives_up; /* atomic: the thread no longer waits for a reader */
    int wake[2];
    pthread_t thread;
} trm_farm_watch;

/* The caller sets the first four fields. If no thread can start, everything is shown at the end. If the
 * reader of the output goes away, the thread stops the job with SIGTERM. */
void trm_farm_watch_begin(trm_farm_watch *self);
/* Stops the thread, if any, and shows the rest, past commands that have not finished. If the job was
 * `interrupted`, or a blocked stop signal arrives, the reader gets only a second more. */
void trm_farm_watch_end(trm_farm_watch *self, bool interrupted);

#endif
