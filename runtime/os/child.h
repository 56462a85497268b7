/* Child processes of two kinds, each connected to its parent by a pipe.
 *
 * A probe does something that may hang or crash. The parent gives it a time limit, and it dies with the
 * parent. A follower outlives its parent, to act when that has ended.
 *
 * Time in which the parent is suspended does not count towards a limit. The thread that starts a probe must
 * also end it. */
#ifndef TRM_RUNTIME_OS_CHILD_H
#define TRM_RUNTIME_OS_CHILD_H

#include <stdint.h>
#include <sys/types.h>

#define TRM_CHILD_FOREVER UINT64_MAX
#define TRM_CHILD_KILL_MS                                                                                    \
    500u /* for a killed child to exit; a call to a file server may be uninterruptible */

typedef struct trm_child {
    pid_t pid;
    int fd; /* the parent's end of the pipe, or -1 */
} trm_child;

/* Runs in the child and returns its exit status. Standard I/O buffers are not flushed afterwards. `fd` is the
 * child's end of the pipe; exec closes it. */
typedef int trm_child_main(int fd, const void *context);

/* Starts a probe, which may write to its `fd`. Returns false and sets errno if that fails. */
bool trm_child_start(trm_child *self, trm_child_main *call, const void *context);
/* For a probe that runs other programs: makes it a process group, so that trm_child_end kills them too, and
 * connects its standard streams to /dev/null. Returns false if that fails. */
bool trm_child_isolate(void);
/* Reads from a probe, and subtracts the time waited from *left_ms. Returns the number of bytes, 0 at the end,
 * or -1 if the time is over. */
ssize_t trm_child_read(const trm_child *self, void *out, size_t len, uint64_t *left_ms);
/* Returns whether the child has exited within `timeout_ms`, which may be 0. Does not reap it. */
bool trm_child_wait(const trm_child *self, uint64_t timeout_ms);
/* Waits up to `timeout_ms` for a probe to exit, kills it with its process group, and releases `self`. Returns
 * its wait status, or -1 if that is unknown or the probe had not exited. */
int trm_child_end(trm_child *self, uint64_t timeout_ms);

/* Starts a follower in its own session, with the signals that stop a command ignored. It reads end of file
 * from its `fd` once the parent, and every fork of the parent, has closed self->fd or ended. Returns false
 * and sets errno if that fails. */
bool trm_child_start_follower(trm_child *self, trm_child_main *call, const void *context);
/* Blocks until `fd` reports `events` or a hang-up: 0 for a pipe from the parent, POLLIN for its pidfd. */
void trm_child_await_parent(int fd, short events);

/* Waits without a limit for any kind of child. Returns its wait status, or -1. */
int trm_child_reap(pid_t pid);
/* Ends this process in the same way as a child with the wait status `how`. */
[[noreturn]] void trm_child_end_like(int how);

/* For a child that has run user code: calls exit(0), and dies of SIGALRM if its exit handlers take longer
 * than `timeout_ms`. */
[[noreturn]] void trm_child_exit_within(uint64_t timeout_ms);
/* Writes how such an exit has failed: "an exit handler died of SIGSEGV". `how` is a wait status other than 0.
 */
#define TRM_CHILD_EXIT_TEXT_BYTES 96u
void trm_child_describe_exit(char out[TRM_CHILD_EXIT_TEXT_BYTES], int how, uint64_t timeout_ms);

#endif
