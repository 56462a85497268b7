/* Writes out what user code has left in the buffers of its files.
 *
 * A plain program's exit would do that. But an executor outlives its tasks, and may be killed later. */
#ifndef TRM_WORKERS_TASK_USER_BUFFERS_H
#define TRM_WORKERS_TASK_USER_BUFFERS_H

/* Flushes C's streams, except those that another thread is using, and the units of each libgfortran that is
 * loaded. Like exit, it ignores errors. Call it on the task's thread. */
void trm_user_buffers_flush(void);

#endif
