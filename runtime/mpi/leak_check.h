/* Lets the address sanitizer's leak check tell MPI's leaks from Trireme's by the allocating function alone.
 * Whole stacks would do too, but unwinding them at every allocation doubles the cost of a launch.
 *
 * Both calls do nothing in a build without that sanitizer. */
#ifndef TRM_RUNTIME_MPI_LEAK_CHECK_H
#define TRM_RUNTIME_MPI_LEAK_CHECK_H

/* Call it before MPI_Init. The check ignores what this thread allocates until trm_leak_check_resume. */
void trm_leak_check_pause(void);

/* Call it after MPI_Init. It also keeps all loaded libraries until the process ends, because a suppression
 * cannot name a plugin that MPI_Finalize has unloaded. */
void trm_leak_check_resume(void);

#endif
