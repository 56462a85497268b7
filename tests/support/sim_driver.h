/* A pretended driver: what it asks for follows from the program's parameters and from the totals that it is
 * told, as it must for any driver. */
#ifndef TRM_TESTS_SIM_DRIVER_H
#define TRM_TESTS_SIM_DRIVER_H

#include "jobs/table/table.h"
#include "tests/support/sim_tasks.h"

/* Makes the metadata of a program (sim_program) that of one with a driver, which runs its jobs again and
 * again. Those that it looks at have a total each, or one has both. */
void sim_driven(trm_metadata *self, trm_draw *draw);

/* One attempt: what it asks for, as trm_asked_decode takes it. Aborts when a call was another one before, or
 * has another total than its tasks have added, or the one that is waited for has none. */
void sim_drive(const trm_spec *spec, const trm_metadata *metadata, const trm_stages *stages,
               const trm_calls *calls, trm_writer *out);

/* What the totals of the program should be, by the tasks that have been done. Aborts when a call has an
 * answer and not all of its tasks have been, or has none. */
void sim_driven_totals(const trm_table_job *job, trm_exact_total totals[SIM_TOTALS]);

#endif
