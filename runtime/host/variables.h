/* Whom an environment variable belongs to. Each function takes an entry of `environ`: "NAME=VALUE". */
#ifndef TRM_RUNTIME_OS_VARIABLES_H
#define TRM_RUNTIME_OS_VARIABLES_H

/* Whether the entry has the name that `name` holds up to its end or its first "=". */
bool trm_variable_is(const char *variable, const char *name);

/* Whether Trireme's launcher sets it for the ranks. */
bool trm_variable_is_internal(const char *variable);

/* Whether an MPI launcher sets it to tell a rank about its job. An MPI program that inherited it would
 * mistake itself for that rank, and mpirun refuses to start inside another mpirun. A guess from the name:
 * users may set such names too. */
bool trm_variable_is_of_rank(const char *variable);

/* Whether it describes one host or one login, so that each host's own value is the right one. */
bool trm_variable_is_of_host(const char *variable);

/* Whether the loader, the C library, an allocator, a sanitizer or Trireme reads it once, when a process
 * starts. A fork cannot take another value. */
bool trm_variable_is_read_at_start(const char *variable);

/* Whether a batch system sets it to describe a job. */
bool trm_variable_is_of_batch_job(const char *variable);
/* PBS, Grid Engine or LSF sets it for a job, but a user may have one of that name too. */
bool trm_variable_may_be_of_batch_job(const char *variable);

/* Whether it names a directory that may exist on one host only. */
bool trm_variable_is_local_dir(const char *variable);

/* Whether a result may depend on it: it describes no host, login, batch job or launch, and no MPI's settings.
 */
bool trm_variable_is_of_computation(const char *variable);

/* Whether a rank on another host may start with it: its name is plain, and neither that host nor MPI nor a
 * batch system has a value of its own for it. */
bool trm_variable_suits_ranks(const char *variable);

/* Whether a script around mpirun may have set it for the job: its name is not one that Trireme, MPI, a batch
 * system, ssh or the shell sets. */
bool trm_variable_may_be_of_wrapper(const char *variable);

/* Trireme or the shell sets it for a queue's command. */
bool trm_variable_is_made_for_command(const char *variable);

#endif
