/* The value of a listed directory (uses.h): the names in it that are the user's.
 *
 * Left out are hidden names, an editor's backups, Trireme's own files, all that tasks have made
 * (created_names.h), and in the launch directory the logs of batch jobs and core dumps. So the value is the
 * same before and after a job that writes to the directory. The functions block. */
#ifndef TRM_JOBS_REUSE_LISTINGS_H
#define TRM_JOBS_REUSE_LISTINGS_H

#include "jobs/reuse/uses.h"

#define TRM_LAUNCH_DIR_NAME "."
#define TRM_LISTING_WITH_LOGS 1u /* the stamp of a use whose value is `with_logs` */
#define TRM_LISTING_OF_OWN 2u    /* the stamp for a directory that the task has made, and that may be gone */

/* Both are 0 if the directory cannot be listed. They differ only for the launch directory, where people
 * keep the logs of their launches. */
typedef struct trm_listing {
    uint64_t value, with_logs;
} trm_listing;

trm_listing trm_listing_take(const trm_use_world *world, const char *name);
/* Appends the keys (created_names.h) that say that a task removes a name of the user from this directory. */
void trm_listing_note_removal(const trm_use_world *world, const char *name, trm_writer *keys);
/* After such a removal, the values tell nothing. Returns whether there was one, and no name is new since. */
bool trm_listing_has_only_shrunk(const trm_use_world *world, const trm_use *use);
/* Writes the name that has changed last, or "". */
void trm_listing_find_newest(char *out, size_t room, const trm_use_world *world, const trm_use *use);
/* Whether this name of a use is that of a log in the launch directory. */
bool trm_is_log_name(const char *name);

#endif
