/* See seats.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/ranks/seats.h"

#include <stdlib.h>

trm_seat *trm_seats_create(const uint32_t *patrons, uint32_t ranks)
{
    trm_seat *all = calloc(ranks, sizeof *all);
    if (!all)
        return NULL;
    for (uint32_t i = 0; i < ranks; i++) { /* first, seats count from the patron's */
        all[i].patron = patrons ? patrons[i] : i;
        if (all[i].patron != i)
            all[i].seat = ++all[all[i].patron].lenders;
    }
    for (uint32_t i = 0, next = 0; i < ranks; i++) {
        if (all[i].patron != i)
            continue;
        all[i].seat = next;
        next += 1 + all[i].lenders;
    }
    for (uint32_t i = 0; i < ranks; i++) {
        if (all[i].patron != i)
            all[i].seat += all[all[i].patron].seat;
        all[all[i].seat].rank = i;
    }
    return all;
}
