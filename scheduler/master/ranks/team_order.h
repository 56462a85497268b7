/* Partitions are dealt to ranks in equal ranges (jobs/model/stages/placement.h). The working rank of a team
 * also takes those of its lenders, and one range is cheaper to fetch than several. So the ranks are ordered
 * by team, and the rule uses a rank's *position* in that order in place of its number. */
#ifndef TRM_SCHEDULER_MASTER_RANKS_TEAM_ORDER_H
#define TRM_SCHEDULER_MASTER_RANKS_TEAM_ORDER_H

#include <stdint.h>

/* Entry i describes both rank i and position i. */
typedef struct trm_team_order {
    uint32_t position;     /* of rank i */
    uint32_t working_rank; /* that rank i lends its cores to, or i */
    uint32_t lenders;      /* of rank i; they have the positions after its own */
    uint32_t rank;         /* at position i */
} trm_team_order;

/* `lends_to` has each rank's working rank, or is NULL if none lends. Returns an entry for each rank, which
 * the caller frees; NULL if out of memory. */
trm_team_order *trm_team_order_create(const uint32_t *lends_to, uint32_t ranks);

#endif
