/* The protocol between the launcher and its ranks. The launcher sets environment variables; ranks reply
 * with marked lines on standard error.
 *
 *   TRIREME_LAUNCH       a token that nobody can guess: set when `trireme run` started mpirun
 *   TRIREME_TERMINAL     set when it has a terminal to draw on
 *   TRIREME_KEEP         set on a relaunch after the output was complete: disables --overwrite, which
 *                        applied only to the earlier contents
 *   TRIREME_OUTPUT       where ranks write the output for `-o -`
 *   TRIREME_WRITES       what the launcher has found out about the output (cli/args/output_format.h)
 *   TRIREME_RELAUNCH     set when the launcher would start another launch after this one
 *   TRIREME_COORDINATOR  the rank that coordinates this launch, if it is not rank 0
 *   TRIREME_LOCAL        set when the launcher has started the only rank itself, without mpirun
 *   TRIREME_NETWORK      set when the network has made a launch fail: "tcp" or "fast", as --network
 *   TRIREME_PACKED…      the user's environment (runtime/host/environment.h)
 *
 *   0x1e TOKEN " began " RANK \n        rank 0 runs, and starts MPI now …
 *   0x1e TOKEN " ready " RANK \n        … MPI and all ranks have started
 *   0x1e TOKEN " network " WHO \n       it may not be TCP: by Trireme's choice ("trial") or not ("other")
 *   0x1e TOKEN " settings " TEXT \n     these settings of the user or the site choose the network
 *   0x1e TOKEN " made " TEXT \n         Trireme has made these settings for the network
 *   0x1e TOKEN " fragile " \n           the settings of the network survive no death
 *   0x1e TOKEN " froze " TEXT \n        this rank was stuck in an MPI call, and exits
 *   0x1e TOKEN " died " TEXT \n         this rank ("1 on HOST") has died before MPI had started
 *   0x1e TOKEN " successor " RANK \n    rank 0 cannot prepare the job: relaunch with this coordinator
 *   0x1e TOKEN " unmounted " RANK \n    the state directory does not exist on this rank's host
 *   0x1e TOKEN " progress " TEXT \n     a line to be drawn over the one before
 *   0x1e TOKEN " result " NUMBER \n     the job is over: the launcher's exit status
 *   0x1e TOKEN " dismissed " \n         some ranks are missing, and all others have closed their files
 *   0x1e TOKEN " left " RANK \n         this rank has exited on its own, without knowing the result
 *   0x1e TOKEN " leaderless " RANK \n   precedes "left" if the rank exits because it hears no leader
 *
 * mpirun's exit status is unreliable when ranks may die, so the leader reports the result itself.
 *
 * Under the user's own mpirun there is no token. Each rank has a keeper (launcher/keeper.h), and sends it the
 * same messages as packets "KIND TEXT", on the descriptor in TRIREME_KEEPER. Every rank sends "ready", what
 * it has to say of the network, and:
 *
 *   "sign-off " LIBRARY    the keeper can sign off for this rank (runtime/mpi/process_manager.h)
 *   "epoch " NUMBER        the launch has begun, and has voters
 *   "finalized "           MPI_Finalize has returned */
#ifndef TRM_JOBS_PROTOCOL_LAUNCHED_H
#define TRM_JOBS_PROTOCOL_LAUNCHED_H

#include <stdbool.h>
#include <sys/types.h>

#define TRM_LAUNCH_VARIABLE "TRIREME_LAUNCH"
#define TRM_TERMINAL_VARIABLE "TRIREME_TERMINAL"
#define TRM_KEEP_VARIABLE "TRIREME_KEEP"
#define TRM_OUTPUT_VARIABLE "TRIREME_OUTPUT"
#define TRM_WRITES_VARIABLE "TRIREME_WRITES"
#define TRM_RELAUNCH_VARIABLE "TRIREME_RELAUNCH"
#define TRM_COORDINATOR_VARIABLE "TRIREME_COORDINATOR"
#define TRM_LOCAL_VARIABLE "TRIREME_LOCAL"
#define TRM_KEEPER_VARIABLE "TRIREME_KEEPER"
#define TRM_NETWORK_VARIABLE "TRIREME_NETWORK"

/* Environment variable that names the kernel directory. The default is the directory that was installed or
 * built with the running library. */
#define TRM_KERNEL_DIR_VARIABLE "TRIREME_KERNEL_DIR"

#define TRM_LAUNCH_MARK '\x1e'
#define TRM_LAUNCH_TOKEN_BYTES 17u /* 16 hexadecimal digits, terminated */

typedef enum trm_launched {
    TRM_LAUNCHED_ALONE, /* by a person or a script: this process starts mpirun */
    TRM_LAUNCHED_RANK,  /* as a rank of an MPI job, by mpirun, srun or the like */
    TRM_LAUNCHED_COPY,  /* by srun as one of several tasks, without --mpi: each would start the job */
} trm_launched;

/* The launcher's token, or NULL when this process has none. */
const char *trm_launch_token(void);
/* Whether this process is the child of a keeper. */
bool trm_launch_has_keeper(void);
/* Whether a launcher or a keeper has started it: it is a rank, and nothing else. */
bool trm_launch_is_watched(void);
/* How this process was started. `wanted` is the rank count from the command line, or 0 if none is given.
 * A command that another program's rank has started is alone, and loses that rank's variables here. */
trm_launched trm_launched_as(unsigned wanted);
/* This process's index according to its launcher, or 0 without a launcher. The MPI rank may differ. */
unsigned trm_launched_number(void);
/* The number of processes that the launcher started, or 0 if unknown. */
unsigned trm_launched_count(void);
/* Whether srun itself started the ranks. It may end all of them when one dies. */
bool trm_launched_by_srun(void);
/* Unsets the environment variables that mark a process as a rank, and lets mpirun's Slurm steps share the
 * allocation with the calling shell, use all of its CPUs and outlive a host. Call it in the process that
 * execs mpirun. */
void trm_launched_forget(void);
/* Unsets the environment variables of the rank and of its Slurm job. Call it in the process that execs
 * sbatch, which passes its whole environment to the new job. */
void trm_launched_forget_job(void);
/* Whether this is the only rank, and must not start MPI. */
bool trm_launch_is_local(void);
/* Whether the launcher draws progress on a terminal. */
bool trm_launch_has_terminal(void);
/* Whether this command itself produced the contents of the output directory. */
bool trm_launch_keeps_output(void);
/* Whether the launcher would start another launch after this one. */
bool trm_launch_may_follow(void);
/* The coordinator among `ranks` ranks: rank 0, unless the launcher names another. A relaunch may have fewer
 * ranks than the launch that chose it; the last rank then stands in. */
unsigned trm_launch_coordinator(unsigned ranks);
/* Sends a marked line to the launcher, or a packet to the keeper. Does nothing without either. */
void trm_launch_tell(const char *kind, const char *text);
/* The same, only for a keeper. Never blocks. */
void trm_launch_tell_keeper(const char *kind, const char *text);
/* Forks a watcher that reports "died" if this process exits before trm_launch_watch_end. Call both on the
 * main thread, around MPI_Init. Returns the watcher's pid; 0 without a token, or if fork fails. */
pid_t trm_launch_watch_begin(void);
void trm_launch_watch_end(pid_t watcher);

#endif
