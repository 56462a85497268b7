/* Whether the attempt has listed the launch directory, as a glob does. In the watcher.
 *
 * Python lists the directory of its script to find modules. If that counted, any new file beside a script
 * would put all its results out of date. So this module follows each process's calls, and knows that listing
 * by those before and after it. In doubt, a listing counts. The modules that those scripts name
 * count as sought. */
#ifndef TRM_WORKERS_WATCH_LAUNCH_LISTING_H
#define TRM_WORKERS_WATCH_LAUNCH_LISTING_H

#include "workers/watch/watched_paths.h"

/* Call it for each access, before it is made. */
void trm_launch_listing_note(pid_t pid, const trm_path_access *access);
/* Appends the use, if there is one. With `ends`, the attempt is over. */
void trm_launch_listing_describe(trm_writer *out, bool has_read_log, bool ends);

#endif
