/* Compares the files that parameters name (jobs/model/identity/parameter_files.h) with those of a job's kept
 * work.
 *
 *     no work is kept    the files are searched for, and their versions are saved
 *     work is kept       only the saved files count, because the job itself may have made any other
 *
 * So a job of release 0.5.0 or earlier that has kept work is not compared. For the coordinator; the functions
 * block. */
#ifndef TRM_SCHEDULER_STATE_SAVED_PARAMETERS_H
#define TRM_SCHEDULER_STATE_SAVED_PARAMETERS_H

#include "scheduler/state/state_dir.h"

/* A killed launch may have written a file for this long after its last status. */
#define TRM_WRITES_AFTER_STATUS_MS 10000u

typedef struct trm_saved_parameters trm_saved_parameters;

/* Gives the warning "changed-file" if kept work was done with other bytes, or if that cannot be known because
 * the saved versions are damaged. Writes nothing. Takes the parameters from `run_store`, which may be "".
 * Returns NULL if there is nothing to save; the other functions accept that. Borrows `spec`. */
trm_saved_parameters *trm_saved_parameters_compare(const trm_spec *spec, const char *run_store,
                                                   trm_state_found found, trm_fs *fs);
/* Saves the versions with which this launch begins. May be repeated. Returns the errors of fs.h. */
trm_status trm_saved_parameters_save(const trm_saved_parameters *self, trm_fs *fs, trm_err *err);
void trm_saved_parameters_destroy(trm_saved_parameters *self);

#endif
