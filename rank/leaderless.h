/* Measures how long the job has had no leader, and decides when this rank exits so that a new launch can
 * resume the job.
 *
 * Time accumulates per turn of the control loop, and a long turn counts as one second. It cannot count in
 * full, because a suspended rank learns nothing from silence; it must count for something, because a
 * broken connection can block MPI for seconds in every turn. The timer for a lost quorum restarts after a
 * suspension, because the quorum may have recovered meanwhile. */
#ifndef TRM_RANK_LEADERLESS_H
#define TRM_RANK_LEADERLESS_H

#include <stdbool.h>
#include <stdint.h>

#define TRM_LEADERLESS_MS 30000u     /* a rank leaves after this long without a leader */
#define TRM_LEADERLESS_SAY_MS 10000u /* and warns after this long */
#define TRM_LOST_MS 2000u            /* the same if too few voters seem to be left */
#define TRM_LOOP_PAUSED_MS 1000u     /* most time counted per loop iteration */

typedef struct trm_leaderless { /* zero-initialise */
    uint64_t since_ns;          /* 0: there is a leader */
    uint64_t turn_ns;           /* time of the last iteration */
    bool is_said;
} trm_leaderless;

/* Call in every loop iteration. `leads`: there is a leader; `lost`: too few voters are left. Returns whether
 * the rank must leave; while the timer runs, lowers *wake_ns to its deadline. */
bool trm_leaderless_step(trm_leaderless *self, bool leads, bool lost, uint64_t now_ns, uint64_t *wake_ns);
/* Call after each step. Returns true once per wait, when that has lasted TRM_LEADERLESS_SAY_MS. */
bool trm_leaderless_is_news(trm_leaderless *self);
/* Resets the timer after a message from a leader. */
void trm_leaderless_heard(trm_leaderless *self);

#endif
