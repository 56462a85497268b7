/* Tells ranks where the runs are that they read (OUTPUTS).
 *
 * If many tasks read the runs of a stage, all ranks count as readers: they follow one list, and one frame
 * serves many. Otherwise the readers are the ranks that those tasks prefer or run on, each with a list of its
 * own. In a loop, a run's owner hears of it too, because it must remove the run later. */
#ifndef TRM_SCHEDULER_MASTER_DATA_LOCATIONS_H
#define TRM_SCHEDULER_MASTER_DATA_LOCATIONS_H

#include "scheduler/master/ranks/ranks.h"

typedef struct trm_locations trm_locations;

/* Borrows its arguments. Returns NULL if out of memory; later, that ends the master. */
trm_locations *trm_locations_create(const trm_turn *turn, trm_ranks *ranks);
void trm_locations_destroy(trm_locations *self); /* NULL is fine */

/* Call when the table has a new location for the task's run. */
void trm_locations_add(trm_locations *self, uint32_t task);
/* Call when a rank gets an attempt of any task. */
void trm_locations_add_reader(trm_locations *self, uint32_t task, uint32_t rank);

/* For a rank that has missed one location, or may have missed any. */
void trm_locations_tell_one(trm_locations *self, uint32_t task, uint32_t rank);
void trm_locations_tell_again(trm_locations *self, uint32_t rank);
/* Whether nothing is left to send to the rank. */
bool trm_locations_are_told(const trm_locations *self, uint32_t rank);

bool trm_locations_step(trm_locations *self, uint64_t *wake_ns);

#endif
