/* The protocol between the launcher and its ranks. The launcher sets environment variables; ranks reply
 * with marked lines on standard error.
 *
 *   TRIREME_LAUNCH    a token that nobody can guess: set when `trireme run` started mpirun
 *   TRIREME_TERMINAL  set when it has a terminal to draw on
 *   TRIREME_KEEP      set on a relaunch after the output was complete: disables --overwrite, which
 *                     applied only to the earlier contents
 *   TRIREME_OUTPUT    where ranks write the output for `-o -`
 *
 *   0x1e TOKEN " began " RANK \n        rank 0 runs, and starts MPI now …
 *   0x1e TOKEN " ready " RANK \n        … MPI and all ranks have started
 *   0x1e TOKEN " died " TEXT \n         this rank ("1 on HOST") has died before MPI had started
 *   0x1e TOKEN " progress " TEXT \n     a line to be drawn over the one before
 *   0x1e TOKEN " result " NUMBER \n     the job is over: the launcher's exit status
 *   0x1e TOKEN " left " RANK \n         this rank has exited on its own, without knowing the result
 *   0x1e TOKEN " leaderless " RANK \n   precedes "left" if the rank exits because it hears no leader
 *
 * mpirun's exit status is unreliable when ranks may die, so the leader reports the result itself. */
#ifndef TRM_TOOL_LAUNCHED_H
#define TRM_TOOL_LAUNCHED_H

#include <stdbool.h>
#include <sys/types.h>

#define TRM_LAUNCH_VARIABLE "TRIREME_LAUNCH"
#define TRM_TERMINAL_VARIABLE "TRIREME_TERMINAL"
#define TRM_KEEP_VARIABLE "TRIREME_KEEP"
#define TRM_OUTPUT_VARIABLE "TRIREME_OUTPUT"
#define TRM_LAUNCH_MARK '\x1e'
#define TRM_LAUNCH_TOKEN_BYTES 17u /* 16 hexadecimal digits, terminated */

typedef enum trm_launched {
    TRM_LAUNCHED_ALONE, /* by a person or a script: this process starts mpirun */
    TRM_LAUNCHED_RANK,  /* as a rank of an MPI job, by mpirun, srun or the like */
    TRM_LAUNCHED_COPY,  /* by srun as one of several tasks that no --mpi joins: each would begin the job */
} trm_launched;

/* The launcher's token, or NULL when this process has none. */
const char *trm_launch_token(void);
/* How this process was started. `wanted`: the ranks that the command line asks for; 0: it does not say. */
trm_launched trm_launched_as(unsigned wanted);
/* Its number among the processes of its launcher; 0 without a launcher. MPI may count differently. */
unsigned trm_launched_number(void);
/* How many processes the launcher has started; 0: it does not say. */
unsigned trm_launched_count(void);
/* Whether srun itself started the ranks. It ends all of them when one dies. */
bool trm_launched_by_srun(void);
/* Removes from the environment what makes a process a rank, and lets the steps that mpirun makes share the
 * allocation with the shell that it was started from. For the process that becomes mpirun. */
void trm_launched_forget(void);
/* Removes what makes a process a rank, and the job of Slurm that it belongs to: for the process that becomes
 * sbatch, which gives its whole environment to the new job. */
void trm_launched_forget_job(void);
/* Whether the launcher draws progress on a terminal. */
bool trm_launch_has_terminal(void);
/* Whether what is in the output directory is this command's own work. */
bool trm_launch_keeps_output(void);
/* A marked line; nothing without a token. */
void trm_launch_tell(const char *kind, const char *text);
/* Forks a process that tells "died" if this one ends before trm_launch_watch_end. Call both on the main
 * thread, around MPI_Init. Returns its id; 0 without a token, or if fork fails. */
pid_t trm_launch_watch_begin(void);
void trm_launch_watch_end(pid_t watcher);

#endif
