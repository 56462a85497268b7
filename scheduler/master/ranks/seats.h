/* The seats of the ranks (jobs/model/stages/placement.h). */
#ifndef TRM_SCHEDULER_MASTER_RANKS_SEATS_H
#define TRM_SCHEDULER_MASTER_RANKS_SEATS_H

#include <stdint.h>

typedef struct trm_seat {
    uint32_t seat, lenders, patron; /* of the rank with this index */
    uint32_t rank;                  /* on the seat with this index */
} trm_seat;

/* `patrons` is as in trm_master_config. Returns an entry for each rank, from malloc; NULL if out of memory.
 */
trm_seat *trm_seats_create(const uint32_t *patrons, uint32_t ranks);

#endif
