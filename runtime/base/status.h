/* The status type for all errors.
 *
 * Statuses are grouped by the scope of the failure: a record, a task, a worker, a rank, the job, the
 * launch. The group determines the response (retry the attempt, move the task, end the job). The receiver
 * of a status in a message must check it with `trm_status_valid`.
 *
 * Conventions:
 *  - a bad input or a failing system returns a status; a bug asserts;
 *  - outputs are set only on TRM_OK;
 *  - the function that detects a failure writes the message into the caller's `trm_err`;
 *    callers above pass it on and may wrap it with trm_err_wrap.
 */
#ifndef TRM_RUNTIME_BASE_STATUS_H
#define TRM_RUNTIME_BASE_STATUS_H

#include <stdbool.h>
#include <stdint.h>

typedef enum trm_status {
    TRM_OK = 0,

    /* Not failures: results for callers that must not block. */
    TRM_AGAIN = 1, /* nothing to do now, or a named bound is reached: call later */
    TRM_EOF = 2,   /* the source has ended cleanly */

    /* Scope: a record. */
    TRM_ERECORD = 16, /* a record, key or value over its limit, or malformed */

    /* Scope: a task attempt. */
    TRM_EKERNEL = 32,  /* user code returned an error, or broke its contract */
    TRM_ECORRUPT = 33, /* wrong checksum, magic number or structure */
    TRM_ETIMEOUT = 34, /* a time limit was exceeded */
    TRM_ELIMIT = 35,   /* a memory or size limit was exceeded */
    TRM_ELOST = 36,    /* an input of the task is gone (a run, a rank's store) */
    TRM_EREFUSED = 37, /* retrying is useless: user code says so, or a misuse shows it */

    /* Scope: a worker or its rank. */
    TRM_EIO = 48,      /* the system refused a read, write or sync */
    TRM_ENOSPACE = 49, /* a file system is full */
    TRM_ENOMEM = 50,   /* the system refused memory */
    TRM_EPEER = 51,    /* another process is gone, or violates the protocol */

    /* Scope: the job. */
    TRM_EINPUT = 64,  /* an input of the job is missing, unreadable, malformed */
    TRM_EOUTPUT = 65, /* the output location is refused or not writable */
    TRM_EJOB = 66,    /* the kernel cannot be loaded, or its description is wrong */
    TRM_EFAILED = 67, /* a task failed its last attempt */
    TRM_ETEXT = 68,   /* an input's encoding, quotes or columns are refused, as they would be on any host */

    /* Scope: the launch. */
    TRM_EUSAGE = 80,       /* the command line is invalid */
    TRM_ELAUNCH = 81,      /* mpirun, MPI or the pool cannot be started */
    TRM_EINTERRUPTED = 82, /* a person or the batch system ended the launch */
    TRM_EFENCED = 83,      /* an epoch, term or attempt is no longer valid */
    TRM_EVERSION = 84      /* a format of another version */
} trm_status;

/* An error message buffer owned by the caller. `text` is always terminated; long messages are truncated. */
#define TRM_ERR_TEXT_BYTES 1024u
typedef struct trm_err {
    char text[TRM_ERR_TEXT_BYTES];
    int number; /* the errno of trm_err_errno; 0 after trm_err_set */
} trm_err;

/* A short constant name, such as "TRM_EIO"; "TRM_?" for an invalid status. */
const char *trm_status_name(trm_status status);

/* Whether `value` is the number of a status; use it on anything received. */
bool trm_status_valid(uint32_t value);

/* Writes a message into `err` (which may be NULL) and returns `status`, so that the code that detects a
 * failure can `return trm_err_set(err, TRM_EIO, "…")`. */
trm_status trm_err_set(trm_err *err, trm_status status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The same with the message and the errno of `cause`. */
trm_status trm_err_pass(trm_err *err, trm_status status, const trm_err *cause);

/* Whether its errno is one that a busy file server returns. */
bool trm_err_is_transient(const trm_err *err);

/* Like trm_err_set, but appends ": " and the text of `error_number`. ENOSPC and EDQUOT turn TRM_EIO into
 * TRM_ENOSPACE; ENOMEM turns it into TRM_ENOMEM. A transient error is not the job's fault, so it turns
 * TRM_EINPUT, TRM_EOUTPUT and TRM_EJOB into TRM_EIO. */
trm_status trm_err_errno(trm_err *err, trm_status status, int error_number, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#ifdef __clang_analyzer__ /* it reads one file at a time, and would take a failure for a success */
#define trm_err_set(err, status, ...) (trm_err_set(err, status, __VA_ARGS__), trm_same_status(status))
#define trm_err_pass(err, status, cause) (trm_err_pass(err, status, cause), trm_same_status(status))
#define trm_err_errno(err, status, ...) (trm_err_errno(err, status, __VA_ARGS__), trm_same_status(status))
static inline trm_status trm_same_status(trm_status status)
{
    return status;
}
#endif

/* Prepends "prefix: " to the message in `err`, which may be NULL. */
void trm_err_wrap(trm_err *err, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
