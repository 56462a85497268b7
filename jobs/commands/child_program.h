/* program: runs a child program with pipes to its standard input, output and error. For stream.c
 * and the commands of a queue.
 *
 * Usage: begin the program; wait, then read or write the ready pipes, until both outputs are closed; end
 * it. Its background processes may write for one more second, as tee in `exec > >(tee log)` does. All its
 * descendants are in this process's group, which the supervisor kills as a whole. If this process gets
 * SIGTERM while a program runs, it first gives the program time to clean up.
 */
#ifndef TRM_JOBS_COMMANDS_CHILD_PROGRAM_H
#define TRM_JOBS_COMMANDS_CHILD_PROGRAM_H

#include "jobs/commands/mpiruns.h"

#include <signal.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

#define PROGRAM_LOOK_MS 50            /* poll for its exit: its children may keep the pipes open */
#define PROGRAM_GRACE_NS 5000000000ll /* from SIGTERM to SIGKILL */

#define PROGRAM_LAST_BYTES (128u << 10)

/* The start of what a program has printed to its two outputs while it was being stopped. */
typedef struct program_last_output {
    size_t len[2];
    char bytes[2][PROGRAM_LAST_BYTES];
} program_last_output;

typedef struct program {
    pid_t pid;         /* 0: not running */
    int fd[3];         /* our ends of its pipes; -1: closed */
    bool ended, last;  /* `status` is valid; draining the pipes a last time */
    bool wrote, held;  /* its standard output: had any bytes; was still open at `given_up` */
    int left[3];       /* with `last`: bytes still to read from each pipe */
    int status;        /* from waitpid */
    int64_t given_up;  /* deadline for output of background processes, in ns */
    bool is_suspended; /* by SIGSTOP or SIGTSTP */
    long largest_kib;  /* with `ended`: its ru_maxrss */

    trm_mpiruns mpiruns; /* since it got SIGTERM */

    /* The caller may set this after trm_program_begin. SIGTERM then stops the program, sets `is_terminated`,
     * and ends this process only in trm_program_end, or after two seconds. */
    program_last_output *last_output;
    volatile sig_atomic_t is_terminated;
} program;

typedef struct program_limit {
    int resource;
    struct rlimit value;
} program_limit;

/* Later programs begin with these limits, which must be within the hard ones. This process keeps its own.
 * Borrows `limits`. */
void trm_program_set_limits(const program_limit *limits, unsigned count);

int64_t trm_program_now_ns(void);

void trm_program_close(int *fd);

/* Signals the program and its descendants; returns false if none is left. This process leaves their process
 * group meanwhile. A program may have created its own group, as timeout(1) does. */
bool trm_program_signal(const program *self, int number);

/* The same with SIGTERM, but it spares and notes the `mpiruns`. The caller signals their ranks, and ends them
 * with trm_mpiruns_end. */
void trm_program_terminate(program *self);

/* Sends SIGTERM to the program and its descendants, unless they `have_it`, and kills those that outlast the
 * grace period. Reads their output meanwhile, since a closed pipe would end them. Async-signal-safe. */
void trm_program_stop(program *self, bool have_it);

/* Starts the program. Without `reads` it inherits standard input. Returns 0 or an errno. */
int trm_program_begin(program *self, char *const *words, bool reads);

/* Updates `ended` and `is_suspended` without waiting. */
void trm_program_look(program *self);

/* Waits, with a timeout, until the program has output or, if `gives`, accepts input. Sets ready[0] if it
 * accepts input, and ready[1] and ready[2] if trm_program_take can read that output. */
void trm_program_wait(program *self, bool gives, bool ready[3]);

/* Reads from output 1 or 2 and returns the byte count. Closes the pipe at EOF or on error. */
size_t trm_program_take(program *self, int output, char *into, size_t room);

/* Waits for the program to exit and returns its waitpid status. */
int trm_program_end(program *self);

/* For the message about a failed program: `before` and its memory limit, or "" if it has none. The text is
 * static. */
const char *trm_program_memory_note(const char *before);

/* Whether the processes that trm_program_kill_rest has killed were the program's work: its output was still
 * to come, or its `script`, which may be NULL, says so. That is a failure (PROGRAM_REST_KILLED); killing a
 * helper deserves a warning (PROGRAM_HELPERS_KILLED). */
bool trm_program_lost_work(const program *self, const char *shell, const char *script);

/* After trm_program_end: gives the processes that the program has left a second, or until `until_ns` if that
 * is not 0, and kills them. Returns whether there were any to kill. */
bool trm_program_kill_rest(const program *self, int64_t until_ns);

#define PROGRAM_HELPERS_KILLED                                                                               \
    "the command ended, but left processes running, which were killed: end it with `wait`"
#define PROGRAM_REST_KILLED                                                                                  \
    "the command ended, but left processes running, which were killed: end it with `wait`, or `kill` "       \
    "those that only help"

#endif
