/* One rank of a job: its executor pool, MPI, and the control loop that connects all components.
 *
 *     pool forked ─▶ MPI started ─▶ ┌▶ messages in ─▶ leader, worker ─▶ a step of each ─┐ ─▶ end
 *                                   └── sleep until one of them has something to do ◀───┘
 */
#ifndef TRM_RANK_RANK_H
#define TRM_RANK_RANK_H

#include "jobs/protocol/launch_options.h"

#define TRM_LOOP_SLEEP_US_MIN 50u   /* shortest idle sleep; MPI has no wake-up and must be polled */
#define TRM_LOOP_SLEEP_US_MAX 8000u /* longest idle sleep; a poll costs up to 100 microseconds */
#define TRM_CLOSE_LINGER_MS 500u    /* for the last messages to be sent */

/* Runs this rank to the end of the job. Returns the exit code. Call it before MPI and before
 * any thread is made. */
int trm_rank_run(const trm_options *options);

#endif
