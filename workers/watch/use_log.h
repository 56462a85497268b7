/* The uses (jobs/reuse/uses.h) of the running attempt. In the watcher.
 *
 * Fortran opens every file for reading and writing, and only its next calls tell which it does. So while such
 * a file is open, the watcher *steps*: it sees all calls. That may cost a hundredth of the attempt's time.
 * After that, a file counts as read.
 *
 * A function that finds a conflict, or the write of a second attempt, does not return. */
#ifndef TRM_WORKERS_WATCH_USE_LOG_H
#define TRM_WORKERS_WATCH_USE_LOG_H

#include "workers/watch/watched_paths.h"

/* Call it before the access is made. */
void trm_use_log_note(const trm_path_access *access);
/* Whether the attempt has read bytes of that file which it had not written. */
bool trm_use_log_has_read(const char *path);
/* The attempt makes its own file in place of a hidden one (hidden_files.h). An older one may still be an
 * input. */
void trm_use_log_note_replacing(const char *path);
/* For any program that is about to start, also one of the system. */
void trm_use_log_program(const char *path);

/* Call it once for each stop. */
bool trm_use_log_wants_step(void);
/* `how` is TRM_ACCESS_READ or TRM_ACCESS_WRITE, and anything else for close. */
/* `bytes`: how many the call writes, if that is known. */
void trm_use_log_step(const char *real, trm_access how, uint64_t bytes);

/* Adds the uses of a saved state. */
void trm_use_log_inherit(const uint8_t *uses, size_t len);
/* Appends the uses, or marks `out` failed. With `ends`, the attempt is over, and the log begins anew.
 * Returns whether the attempt has read a log in the launch directory. */
bool trm_use_log_describe(trm_writer *out, bool ends);

#endif
