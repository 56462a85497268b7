/* Runs a job of interface 1 (compat/trireme1.h) as a job of trireme.h. docs/reference/compatibility.md lists
 * the differences.
 *
 * The adapter holds one job per process, and is single-threaded like the tasks that it serves. */
#ifndef TRM_COMPAT_INTERFACE1_H
#define TRM_COMPAT_INTERFACE1_H

/* The symbol under which a shared object exports its job. */
#define TRM_INTERFACE1_SYMBOL "trm_exported_job"

typedef struct trm_job1 trm_job1;

/* Declares the job and its parameters, in their order, as TRM_JOB and TRM_PARAM would, and redirects the emit
 * calls of all loaded objects to the adapter. `job` must outlive its tasks. Returns NULL, or a sentence that
 * says why the job cannot run and is valid until the next call. */
const char *trm_interface1_declare(const trm_job1 *job);

#endif
