/* Decides whether the launch that has claimed an output still counts as its owner: for farms
 * (cli/farm/farm_election.h) and for campaigns (campaign_election.h). It reads no clock and no file.
 *
 *     the owner's phase   the output's lock   a free lock means its death
 *     starting            not taken yet       once its start is overdue
 *     working             held                at once
 *     concluding          held, then freed    TRM_OWNER_CONCLUDING_MS after the lock was first seen free
 *
 * A suspended owner is silent, but keeps the lock. The lock alone keeps two launches from writing, so a wrong
 * verdict costs a wait or a refused launch, never a result. */
#ifndef TRM_CLI_RUN_OWNER_ELECTION_H
#define TRM_CLI_RUN_OWNER_ELECTION_H

#include <stdint.h>

#define TRM_OWNER_CONCLUDING_MS 5000u

typedef enum trm_owner_phase { TRM_OWNER_STARTING, TRM_OWNER_WORKING, TRM_OWNER_CONCLUDING } trm_owner_phase;

typedef struct trm_owner_signs {
    trm_owner_phase phase;
    bool is_locked;      /* some process holds the output */
    bool is_here;        /* its process ID tells whether it lives … */
    bool is_dead;        /* … and it does not */
    bool is_overdue;     /* of a start */
    uint64_t doubted_ms; /* the time since the first TRM_OWNER_IN_DOUBT; 0 before that */
} trm_owner_signs;

typedef enum trm_owner_verdict {
    TRM_OWNER_HOLDS,    /* replace nobody, however long the silence */
    TRM_OWNER_UNPROVEN, /* the free lock proves nothing */
    TRM_OWNER_IN_DOUBT, /* about to leave, or dead: look again */
    TRM_OWNER_LOST      /* another launch may take the output */
} trm_owner_verdict;

static inline trm_owner_verdict trm_owner_judge(trm_owner_signs signs)
{
    if (signs.is_locked)
        return TRM_OWNER_HOLDS;
    if (signs.phase == TRM_OWNER_CONCLUDING && !signs.is_dead && signs.doubted_ms <= TRM_OWNER_CONCLUDING_MS)
        return TRM_OWNER_IN_DOUBT;
    if (signs.is_here)
        return TRM_OWNER_UNPROVEN;
    return signs.phase == TRM_OWNER_STARTING && !signs.is_overdue ? TRM_OWNER_UNPROVEN : TRM_OWNER_LOST;
}

#endif
