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
 * Runs on the launcher's only thread, which does not use MPI. */
#ifndef TRM_TOOL_PIPES_H
#define TRM_TOOL_PIPES_H

#include "jobs/spec.h"
#include "runtime/fs.h"

#include <sys/types.h>

typedef struct trm_pipes {
    const trm_spec *spec;
    trm_file *file; /* that is written; NULL: standard output is */
    uint64_t file_bytes;
    int input_fd;   /* holds the lock of what standard input is kept in; -1: it is no input */
    int remover_fd; /* the remover begins when it is closed; -1: there is nothing to be removed */
    pid_t remover;
    bool unread; /* nobody reads standard output any more */
} trm_pipes;

/* Before mpirun starts: makes the places, reads standard input to its end, and tells ranks by the environment
 * where the output of `-o -` goes. A file that is there is replaced with --overwrite only. Nothing to do for
 * any other job. Borrows `spec`. TRM_EINPUT, TRM_EOUTPUT, TRM_EIO, TRM_ENOSPACE, TRM_ELAUNCH; closed also
 * after a failure. */
trm_status trm_pipes_open(trm_pipes *self, const trm_spec *spec, trm_err *err);
/* The job is done: writes its parts to where they are to go, and checks them. A file appears whole, in place
 * of an older one. Signals end the process meanwhile, as they do in cat. TRM_OK also when nobody reads
 * standard output any more. */
trm_status trm_pipes_deliver(trm_pipes *self, trm_err *err);
/* Returns when all is removed. If nobody wanted to read the end of the result, this process then ends by
 * SIGPIPE, as others in a pipe do. */
void trm_pipes_close(trm_pipes *self);

#endif
