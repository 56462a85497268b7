/* Tells whether a file that a queued command names has changed between its submission and its start.
 *
 *     stamps:  u64 hash of the path · u32 state (farm_stamps.h), repeated
 *
 * All calls need the command's working directory and variables. */
#ifndef TRM_JOBS_FARM_SUBMITTED_FILES_H
#define TRM_JOBS_FARM_SUBMITTED_FILES_H

#include "jobs/farm/farm_names.h"

#define TRM_STAMPED_COMMANDS_MAX 1024u /* of a submission, so that a long list costs no more file calls */

/* Writes the stamps of a list's first commands. `only_scripts` is for commands that follow others, which may
 * write their inputs or build their programs. Returns the errors of `source`, or TRM_ENOMEM. */
trm_status trm_submitted_files_stamp(trm_writer *out, uint32_t commands, bool only_scripts,
                                     trm_queue_command_source *source, void *context, trm_err *err);

/* Zero it to begin. */
typedef struct trm_submitted_files {
    trm_int_map states; /* at submission, by the hash of a path */
    trm_farm_names names;
    uint32_t changed_to[TRM_FARM_NAMES_MAX]; /* at the command's start; 0: unchanged */
} trm_submitted_files;

/* Replaces the stamps. Returns false if out of memory. */
bool trm_submitted_files_load(trm_submitted_files *self, trm_reader stamps);
void trm_submitted_files_close(trm_submitted_files *self);
/* These return a changed file's path, valid until the next command, or NULL. Before the command, that is a
 * file that it surely reads. Afterwards, it is an argument that the command has not written. */
const char *trm_submitted_files_before(trm_submitted_files *self, const trm_queue_command *command);
const char *trm_submitted_files_after(const trm_submitted_files *self);

#endif
