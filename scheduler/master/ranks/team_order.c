/* See team_order.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/ranks/team_order.h"

#include <stdlib.h>

trm_team_order *trm_team_order_create(const uint32_t *lends_to, uint32_t ranks)
{
    trm_team_order *all = calloc(ranks, sizeof *all);
    if (!all)
        return NULL;
    for (uint32_t i = 0; i < ranks; i++) { /* first, positions count from the working rank's */
        all[i].working_rank = lends_to ? lends_to[i] : i;
        if (all[i].working_rank != i)
            all[i].position = ++all[all[i].working_rank].lenders;
    }
    for (uint32_t i = 0, next = 0; i < ranks; i++) {
        if (all[i].working_rank != i)
            continue;
        all[i].position = next;
        next += 1 + all[i].lenders;
    }
    for (uint32_t i = 0; i < ranks; i++) {
        if (all[i].working_rank != i)
            all[i].position += all[all[i].working_rank].position;
        all[all[i].position].rank = i;
    }
    return all;
}
