/* The cases in which a rank executes its program anew, before it starts MPI or any thread. */
#ifndef TRM_RANK_RANK_EXEC_H
#define TRM_RANK_RANK_EXEC_H

#include "jobs/protocol/launch_options.h"

/* Unpacks the user's environment for the executors (runtime/host/environment.h). The loader reads
 * LD_LIBRARY_PATH only when a program starts, and mpirun may have put its own directories first. In that case
 * this executes the program again, with the user's directories first, and does not return. Errors: those of
 * trm_environment_unpack, and TRM_ELAUNCH if the program cannot be executed. */
trm_status trm_rank_take_environment(const trm_options *options, trm_err *err);

/* Hydra sends SIGUSR1 to all processes when one dies, and newer versions terminate them all if it died of a
 * signal. So the rank runs as a child, while this process waits for it and turns a fatal signal into an exit
 * status. Returns in the child, which has executed the program again, or if there can be no child. */
void trm_rank_become_child(void);

/* In a keeper's child: executes this program with `arguments`, which end with NULL and lack the program's
 * name. If there are none, repeats those of this process. If they `are_added`, they follow its options.
 * Returns only after a failure, with errno set. */
void trm_rank_execute(char *const *arguments, bool are_added);

#endif
