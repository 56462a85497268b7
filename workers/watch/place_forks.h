/* Tells whether a fork of a case may have read the page of its place (workers/task/place_page.h).
 *
 * Each process has its own table of pages, which ends with it. Most forks only start a program, as MPI_Init
 * does, so the watcher looks at the table before that. Any other fork leaves a doubt. */
#ifndef TRM_WORKERS_WATCH_PLACE_FORKS_H
#define TRM_WORKERS_WATCH_PLACE_FORKS_H

#include <stdint.h>
#include <sys/types.h>

#define TRM_PLACE_FORKS_MAX 64u /* that have not yet started their programs */

/* In memory that all of them share with the watcher. */
typedef struct trm_place_forks {
    uintptr_t page;
    uint32_t in_doubt;
    struct {
        pid_t pid; /* 0: the slot is free */
        bool is_unread;
    } at[TRM_PLACE_FORKS_MAX];
} trm_place_forks;

typedef enum trm_place_use { TRM_PLACE_UNREAD = 0, TRM_PLACE_IN_DOUBT, TRM_PLACE_READ } trm_place_use;

/* What the table of that process says of the page. 0 is this process. */
trm_place_use trm_place_look(pid_t pid, uintptr_t page);

/* In the parent before a fork, and in the child after it. */
void trm_place_forks_expect(trm_place_forks *self);
void trm_place_forks_enter(trm_place_forks *self);
/* In the watcher, when a process is about to start a program, and when it has. */
void trm_place_forks_look(trm_place_forks *self, pid_t pid);
void trm_place_forks_leave(trm_place_forks *self, pid_t pid);

#endif
