/* Notices that a kernel writes into the working directory, which the executors of a real job share.
 *
 * A trial runs one task at a time, so it would give the right result all the same. The watch also sees a file
 * that is removed again, and one that is left open. It cannot tell which process has written. */
#ifndef TRM_CLI_DEVELOP_SHARED_WRITES_H
#define TRM_CLI_DEVELOP_SHARED_WRITES_H

/* Returns a descriptor, or -1 if the system cannot watch the directory. */
int trm_shared_writes_watch(void);
/* Gives advice on the first file that has been created, or opened and written, since then. Closes `watch`. */
void trm_shared_writes_advise(int watch);

#endif
