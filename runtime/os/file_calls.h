/* The file calls that a process is in, so that another thread or process can tell that one has hung.
 *
 * On a hard NFS mount or on Lustre, a call to an unreachable server neither fails nor returns, and only a
 * fatal signal ends it. The caller cannot time it out; an observer must. A process therefore records each
 * call in a table while it lasts, and the observer reads the table without a system call. */
#ifndef TRM_RUNTIME_OS_FILE_CALLS_H
#define TRM_RUNTIME_OS_FILE_CALLS_H

#include <stdbool.h>
#include <stdint.h>

#define TRM_FILE_CALLS_MAX 32u   /* threads in a call at once; further ones go unrecorded */
#define TRM_FILE_CALL_BYTES 248u /* of "verb path"; a long path loses its end */
#define TRM_FILE_CALL_TEXT_BYTES 400u
#define TRM_FILE_CALL_NOTICE_MS 30000u /* a user is told of a call that takes this long */
#define TRM_FILE_CALL_PAUSE_MS 5000u   /* an observer that has not looked for this long was suspended */

/* All zero: empty. May be in shared memory. */
typedef struct trm_file_calls {
    uint64_t since_ns[TRM_FILE_CALLS_MAX]; /* the call's start or last progress; 0: a free slot */
    char what[TRM_FILE_CALLS_MAX][TRM_FILE_CALL_BYTES];
} trm_file_calls;

/* Records this process's calls in `table` from now on; NULL, the default, records none. Borrows `table`. Call
 * it while no thread is in a call. */
void trm_file_calls_record(trm_file_calls *table);
const trm_file_calls *trm_file_calls_recorded(void); /* that table, or NULL */

/* Declares that the rest of the block is one file call. Includes trm_blocking (background.h). The block must
 * not wait for anything but the file system. A call within a call counts as progress of the outer one. Any
 * thread; keeps errno. */
#define TRM_FILE_CALL(verb, path)                                                                            \
    __attribute__((cleanup(trm_file_call_end), unused)) bool trm_in_file_call =                              \
        trm_file_call_begin(verb, path)
/* Restarts the time of the calling thread's call. Use it in loops over a directory. */
void trm_file_call_progress(void);

bool trm_file_call_begin(const char *verb, const char *path); /* for TRM_FILE_CALL only */
void trm_file_call_end(const bool *recorded);

/* Finds hung calls. Set timeout_ms and zero the rest. Belongs to one thread. */
typedef struct trm_file_observer {
    uint64_t timeout_ms;
    uint64_t awake_ns, now_ns; /* of the first look since a pause, and of the latest */
} trm_file_observer;

/* Sets the time, from trm_clock_now_ns. Call it more often than every TRM_FILE_CALL_PAUSE_MS: a longer gap
 * restarts the time of all calls, because their threads were probably suspended, too. */
void trm_file_observer_tick(trm_file_observer *self, uint64_t now_ns);
/* Whether a call has made no progress for the timeout. If so, `text` gets a sentence that names it. Ignores
 * calls from before `from_ns`: a process that is killed leaves its calls behind. The table may be NULL, or
 * hold any bytes. */
bool trm_file_observer_find(const trm_file_observer *self, const trm_file_calls *table, uint64_t from_ns,
                            char text[TRM_FILE_CALL_TEXT_BYTES]);
/* A format for the text of a call that is still waited for, and the timeout in seconds as a double. */
#define TRM_FILE_CALL_WAITING "%s; waiting up to %g s in all"

#endif
