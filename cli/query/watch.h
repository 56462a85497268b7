/* `trireme status --watch`: the same as `trireme status`, again and again until the job has ended. On a
 * terminal it is drawn in place; elsewhere there is a plain line now and then. */
#ifndef TRM_CLI_QUERY_WATCH_H
#define TRM_CLI_QUERY_WATCH_H

/* Returns the exit status that `trireme status` gives at the end. */
int trm_watch(const char *dir);
/* The same for a queue, until all its submissions have ended. */
int trm_watch_queue(const char *dir);

#endif
