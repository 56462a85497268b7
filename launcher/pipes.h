/* Supports standard input as an input, and standard output or a single file as the result.
 *
 *     cat … | trireme run wordcount - -o - | sort
 *     trireme run wordcount data -o counts.txt --single
 *
 * Ranks may run on other hosts and read an input more than once, so the launcher first keeps standard input
 * in a file, and the job writes to a directory as every other does:
 *
 *     -o DIR    PARENT/.DIR.stdin                      standard input, if it is an input
 *     --single  PARENT/.FILE.trireme                   the output, removed when FILE is there
 *     -o -      ./.trireme-XXXXXXXXXXXXXXXX/out        the output, removed when it has been passed on
 *               ./.trireme-XXXXXXXXXXXXXXXX/.out.stdin
 *
 * All ranks can see these paths if they see the working directory. If that is not writable, scratch is
 * used instead. A separate process removes them when the launcher exits for any reason.
 *
 * Runs in the launcher, which does not use MPI. */
#ifndef TRM_LAUNCHER_PIPES_H
#define TRM_LAUNCHER_PIPES_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#include <sys/types.h>

typedef struct trm_pipes {
    const trm_spec *spec;
    int input_fd;   /* locks the copy of standard input; -1: not an input */
    int remover_fd; /* closing it starts the remover; -1: nothing to remove */
    pid_t remover;
    bool unread;  /* the reader of standard output has gone */
    bool hurries; /* set it if the file system may hang: closing then waits only seconds for the removal */
} trm_pipes;

/* Call before starting mpirun. Creates the temporary locations, saves all of standard input, and passes the
 * output directory for `-o -` to the ranks in the environment. An existing result file requires --overwrite.
 * Does nothing for jobs without these features. Borrows `spec`. Errors: TRM_EINPUT, TRM_EOUTPUT, TRM_EIO,
 * TRM_ENOSPACE, TRM_ELAUNCH. Close `self` even after a failure. */
trm_status trm_pipes_open(trm_pipes *self, const trm_spec *spec, trm_err *err);
/* Copies a finished job's parts to their destination and verifies their checksums. A result file atomically
 * replaces any older one. During the copy, signals terminate the process, as with cat. Returns TRM_OK even if
 * the reader of standard output has gone. */
trm_status trm_pipes_deliver(trm_pipes *self, trm_err *err);
/* Waits until the temporary files are removed. If the reader closed the pipe early, this process then dies of
 * SIGPIPE, like other commands in a pipeline. */
void trm_pipes_close(trm_pipes *self);

#endif
