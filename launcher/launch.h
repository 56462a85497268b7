/* Starts mpirun and waits for the job that its ranks run.
 *
 * The launcher starts mpirun in recovery mode, so that ranks can die individually, and relays its output
 * (relay.h). The job's result comes from the leader, because mpirun does not know it. In recovery mode
 * mpirun may never exit, so the launcher terminates it a bounded time after the result.
 *
 *     SIGINT or SIGTERM ─▶ a signal that mpirun forwards (launchers.h)
 *                       ─▶ the master stops the job, resumable ─▶ result
 *     a second Ctrl-C, or no result in time ─▶ a signal that terminates mpirun, then SIGKILL
 *
 * A SIGTERM that this process sends itself with sigqueue stops the job without a message. */
#ifndef TRM_LAUNCHER_LAUNCH_H
#define TRM_LAUNCHER_LAUNCH_H

#include "jobs/protocol/launch_options.h"

/* Starts mpirun with this program and `argv` (argv[0] is the command's name) as its ranks. Prints any error
 * and returns the job's exit code. For a farm or a helper, which have more to do, the stop signals stay
 * blocked, and one that has arrived stays pending. */
int trm_launch(const trm_options *options, int argc, char **argv);

#endif
