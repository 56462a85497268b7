/* The shared files that one job hands on to later ones (jobs/reuse/step_notes.h). In the watcher.
 *
 * For the private directories of those jobs, they are no leftovers (write_marks.h). Names are those of
 * trm_watched_path_name. */
#ifndef TRM_WORKERS_WATCH_HANDED_FILES_H
#define TRM_WORKERS_WATCH_HANDED_FILES_H

#include "jobs/reuse/step_notes.h"

/* Call it before the attempt writes a shared file. */
void trm_handed_files_note(const char *name);
/* Whether the running attempt has done that. */
bool trm_handed_files_have(const char *name);
void trm_handed_files_forget(void);

/* These tell of the stages before the attempt's. */
bool trm_is_handed_on(const char *name, bool is_folder);
trm_hiding trm_handed_files_find_hiding(const char *name);

#endif
