/* A command of which the user's own mpirun or srun has started many processes.
 *
 * Each becomes the keeper of one rank (launcher/keeper.h). For a job that writes a directory, that is all.
 * Other commands have work that must be done once: they read standard input, join a queue, choose a
 * store, or deliver a result. There the processes *divide*:
 *
 *     the first:   prepares ─▶ sends the launch's arguments ─▶ keeps rank 0 ─▶ concludes, and exits with the
 *                              (launcher/rendezvous.h)                         command's status
 *     the others:  wait ─────▶ receive them ─────────────────▶ keep a rank ──▶ exit with 0
 *
 * An error status of the others would make mpirun kill the first. If the command needs no launch, the first
 * sends no arguments. MPI can start only once, so any further launch has one rank and no MPI.
 *
 * The state belongs to the process; main thread only. */
#ifndef TRM_CLI_RUN_UNDER_MPIRUN_H
#define TRM_CLI_RUN_UNDER_MPIRUN_H

#include "cli/run/command_digest.h"
#include "jobs/protocol/launch_options.h"
#include "jobs/protocol/launched.h"

/* A launch with a store has more arguments than the user gave: from this one up to any "--". The others get
 * only these, and so keep the options of their own hosts. */
#define TRM_FIRST_ADDED_WORD "--reuse-as="

/* Returns true in a process that has done its whole part, or has printed why it cannot, and must exit with
 * *code. Returns false in the first, which goes on with the command, and without mpirun. `shared` is a path
 * whose directory all hosts see, or NULL for the working directory. `same` selects the arguments in which all
 * processes must agree. Further calls in the first return false. */
bool trm_under_mpirun_divide(const trm_options *options, const char *shared, trm_digest_scope same,
                             int *code);
/* Takes the place of trm_launch, with the same contract. A job with pipes must have divided. */
int trm_under_mpirun_launch(const trm_options *options, int argc, char **argv);
/* Call it last, with the command's exit status, which it returns. Releases processes that still wait, or ends
 * a lost launch. Does nothing without mpirun. */
int trm_under_mpirun_end(int code);

/* Whether this process should print an error that all have, such as a wrong option. The others wait some
 * seconds, because mpirun kills the first as soon as one fails. */
bool trm_under_mpirun_speaks(void);
/* Returns TRM_ELAUNCH if srun has started processes that MPI does not connect. */
trm_status trm_under_mpirun_check(trm_launched launched, trm_err *err);

#endif
