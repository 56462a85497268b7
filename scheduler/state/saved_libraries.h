/* STATE/kernel-libraries: the versions of the libraries with which a job's first work was done.
 * jobs/model/identity/library_list.h has the format.
 *
 * A job without libraries has no such file, nor has a state of release 0.3 or earlier.
 *
 * Both functions block. They take this launch's list from `run_store`, and do nothing if that is "" or has
 * none. They return the errors of fs.h. */
#ifndef TRM_SCHEDULER_STATE_SAVED_LIBRARIES_H
#define TRM_SCHEDULER_STATE_SAVED_LIBRARIES_H

#include "runtime/os/fs.h"

/* For a job that is not finished. Writes the file durably, unless it is there and describes saved work. */
trm_status trm_saved_libraries_save(const char *state_dir, const char *run_store, trm_fs *fs, trm_err *err);
/* Gives the warning "changed-library" if saved work was done with another version, or if the file is damaged.
 */
trm_status trm_saved_libraries_compare(const char *state_dir, const char *run_store, trm_fs *fs, bool done,
                                       trm_err *err);

#endif
