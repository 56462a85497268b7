/* Finds the owner of a campaign's output among the launches of its store (owner_election.h). It reads no
 * clock and no file: a look is `begin`, `note` for each launch, and `end`.
 *
 * Fresh claims count like the lock, which another host may not see. Helping costs nothing, so a new launch
 * believes a start for TRM_LAUNCH_STARTING_MS. One that has nothing left to help with goes by its own clock.
 */
#ifndef TRM_CLI_RUN_CAMPAIGN_ELECTION_H
#define TRM_CLI_RUN_CAMPAIGN_ELECTION_H

#include "cli/run/owner_election.h"
#include "jobs/reuse/launch_list.h"

#define TRM_OUTRUN_MS 5000u /* for the start of a launch that began before one that has done all its work */
#define TRM_LATE_START_MS 45000u /* for that of a later one */

typedef struct trm_campaign_candidate {
    trm_launch_about about; /* number 0: there is none */
    uint64_t sign_ms;       /* when it has last written, by its own clock */
} trm_campaign_candidate;

/* Set `output`, and zero the rest. */
typedef struct trm_campaign_election {
    uint64_t output;
    uint32_t helped_as; /* the caller sets it once that launch of its own has nothing left to do */
    /* Of the last look. */
    trm_campaign_candidate owner;
    trm_owner_verdict verdict;
    bool is_silent; /* only the lock speaks for the owner, so its host may be dead */
    /* Private. */
    trm_campaign_candidate working, starting, silent, watched;
    uint32_t before, last_owner;
    uint64_t watched_since_ms;
    trm_int_map fallen_silent; /* by launch: 1 + its last sign */
} trm_campaign_election;

/* Only launches with a lower number than `before` count. */
void trm_campaign_election_begin(trm_campaign_election *self, uint32_t before);
void trm_campaign_election_note(trm_campaign_election *self, const trm_listed_launch *launch);
/* Returns whether the output has an owner. `now_ms` is of a monotonic clock. */
bool trm_campaign_election_end(trm_campaign_election *self, bool is_locked, uint64_t now_ms);
void trm_campaign_election_close(trm_campaign_election *self);

#endif
