/* After a fork, libgomp would wait for ever for the threads that it had started. */
#ifndef TRM_WORKERS_TASK_OPENMP_THREADS_H
#define TRM_WORKERS_TASK_OPENMP_THREADS_H

/* Ends the caller's idle threads in each libgomp that is loaded. The next parallel region starts new ones. */
void trm_openmp_end_threads(void);

#endif
