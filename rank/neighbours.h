/* Watches the other ranks on this host through pidfds (Linux 5.3), or else by asking for their pids. MPI
 * does not report a death, and a timeout comes too late: each message to a dead rank keeps a cell of MPICH's
 * shared memory, and a rank without cells can send to nobody on its host. */
#ifndef TRM_RANK_NEIGHBOURS_H
#define TRM_RANK_NEIGHBOURS_H

#include "jobs/protocol/wire.h"

#include <sys/types.h>

#define TRM_NEIGHBOURS_MAX 256u /* deaths of further ranks are detected by timeout */

typedef struct trm_neighbours { /* zero-initialise */
    int fd;                     /* epoll descriptor; 0: no rank is watched yet */
    uint32_t count;
    struct {
        int fd;
        pid_t pid;
        uint32_t rank;
    } item[TRM_NEIGHBOURS_MAX];
    uint64_t look_ns, ask_ns;
} trm_neighbours;

#define TRM_NEIGHBOURS_LOOK_MS 10u /* poll interval of a busy loop; each poll is a system call */
#define TRM_NEIGHBOURS_ASK_MS 50u  /* the same without pidfds, where it is one for each rank */

/* Starts watching the ranks listed in BEGIN, skipping those already watched. The first poll reports any that
 * are already dead. */
void trm_neighbours_watch(trm_neighbours *self, const trm_begin *begin);
/* Sets *rank to the next dead rank not yet reported. Returns false if there is none. */
bool trm_neighbours_next_dead(trm_neighbours *self, uint32_t *rank, uint64_t now_ns);
/* Returns a descriptor that becomes readable when a rank with a pidfd dies, or -1 if there is none. */
int trm_neighbours_fd(const trm_neighbours *self);
/* Call when that descriptor is readable: makes the next poll due immediately. */
void trm_neighbours_woken(trm_neighbours *self);
void trm_neighbours_close(trm_neighbours *self);

#endif
