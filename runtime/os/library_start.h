/* Undoes what a standalone program's libraries do before main, in its launcher and ranks, which never call
 * them. Call these first in main. */
#ifndef TRM_RUNTIME_OS_LIBRARY_START_H
#define TRM_RUNTIME_OS_LIBRARY_START_H

/* Gives this thread the processors that the process was started with. With OMP_PROC_BIND or OMP_PLACES, GCC's
 * OpenMP has bound it to one of them. */
void trm_library_start_unbind(void);

/* OpenBLAS starts a thread per core, and each reserves a buffer. If `ulimit -d` or `-v` refuses one, that
 * thread retries for ever, and the next fork waits for it. So under such a limit, a process with threads
 * executes `argv` again without OpenBLAS's. The call returns there, with the environment as it was. */
void trm_library_start_drop_threads(char **argv);

#endif
