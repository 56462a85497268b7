/* The value of a listed directory (uses.h): the names in it that are the user's.
 *
 * Left out are hidden names, an editor's backups, Trireme's own files, and all that tasks have made
 * (created_names.h). So the value is the same before and after a job that writes to the directory.
 * The functions block. */
#ifndef TRM_JOBS_REUSE_LISTINGS_H
#define TRM_JOBS_REUSE_LISTINGS_H

#include "jobs/reuse/uses.h"

#define TRM_LAUNCH_DIR_NAME "."
#define TRM_LISTING_WITH_LOGS 1u /* the stamp of a use whose value is `with_logs` */

/* Both are 0 if the directory cannot be listed. They differ only for the launch directory, where each batch
 * job leaves a new log. */
typedef struct trm_listing {
    uint64_t value, with_logs;
} trm_listing;

trm_listing trm_listing_take(const trm_use_world *world, const char *name, const char *path);
/* Whether tasks have removed names of the user from the directory, so that its values tell nothing. */
bool trm_listing_is_spoilt(const trm_use_world *world, const char *name);
/* Whether this name of a use is that of a log in the launch directory. */
bool trm_is_log_name(const char *name);

#endif
