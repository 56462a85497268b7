/* Warns if two files of a source hold the same cells.
 *
 * The task that begins a file compares it with the one before. If each follows its predecessor, the whole set
 * is disjoint, and a task has opened at most one further file. Where the order breaks, one task of the job
 * (runtime/os/claim.h) compares all files with each other. */
#ifndef TRM_WORKERS_INPUT_OVERLAPS_H
#define TRM_WORKERS_INPUT_OVERLAPS_H

#include "workers/input/sets/footprint.h"

/* Both files are bound. `last` starts zeroed, and saves opening the file of the previous call again. Fails as
 * typed_file.h says, also for another file of the source. */
trm_status trm_overlaps_check(trm_footprint *last, trm_typed_file *own, trm_typed_file *first, trm_task *user,
                              trm_err *err);

#endif
