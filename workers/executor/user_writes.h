/* Finds out whether an attempt has written files of its own, which a second attempt could destroy.
 *
 * A file that is open for writing shows in /proc with its path. One that has been closed shows only in the
 * processes' counters, so the executor notes those before an attempt, and the supervisor looks for a surplus:
 *
 *     a user's kernel     the bytes that it and its children have passed to write(2), less Trireme's own, the
 *                         printed ones, and the size of the task's directories
 *     --map and its like  the pages that the programs have dirtied, because they write mostly to pipes
 *
 * In doubt the answer is yes, as for a kernel with pipes of its own, or one that rewrites a file in its
 * directory. On ext4 without a journal, a program that reads a file dirties a page with its access time.
 * Only while it is open do we see a file that a kernel maps, or that a program of --map writes
 * without dirtying a clean page, as in tmpfs. */
#ifndef TRM_WORKERS_USER_WRITES_H
#define TRM_WORKERS_USER_WRITES_H

#include "runtime/os/process_tree.h"
#include "workers/executor/board.h"
#include "workers/runs/scratch.h"

/* Short tasks share a baseline, so an attempt may be charged with the writes of so long before it. */
#define TRM_WRITES_BASELINE_MS 50u

/* In an executor: returns `inner`, but counts its writes on the board as Trireme's. Call it once. */
trm_fs *trm_user_writes_exempt_fs(trm_fs *inner, trm_board *board);
/* In an executor, between attempts, once the supervisor has read all that was printed. */
void trm_user_writes_set_baseline(trm_channel *channel);

/* What the supervisor knows of an executor. */
typedef struct trm_user_writes {
    const trm_channel *channel;
    const trm_scratch *scratch;
    bool is_scratch_local; /* else a look at the task's directories might hang */
    unsigned executor;
    const int *output_fd; /* the pipe of its printed output; -1 once that is closed */
} trm_user_writes;

/* `tree` has the executor and its descendants. */
bool trm_user_writes_are_found(const trm_user_writes *self, const trm_process_tree *tree);

#endif
