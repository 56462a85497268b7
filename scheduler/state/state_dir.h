/* Decides whether a job may use its output directory, and whether it starts, resumes or is already done.
 *
 *     output       state             result
 *     none, empty  ·                 FRESH
 *     this job's   _SUCCESS          DONE, or refused if a part is gone; --overwrite: put aside, FRESH
 *     this job's   unfinished        RESUME; --overwrite, unless the job began with it: put aside, FRESH
 *     this job's   outdated          refused (saved_job.h); --overwrite: put aside, FRESH
 *     this job's   being replaced    the other job is abandoned, DONE or RESUME; --overwrite: only the
 *                                    other job is removed, FRESH
 *     another's    nothing done      cleared, FRESH: its kernel never worked and has been changed
 *     another's    ·                 refused, naming the difference; --overwrite: put aside, FRESH
 *     another's    the same store    put aside, FRESH
 *     any job's    work, elsewhere   refused, naming its state directory; --overwrite: put aside, FRESH
 *     any job's    a newer release   refused, even with --overwrite
 *     no job's     ·                 refused, even with --overwrite
 *
 * --overwrite replaces only parts and manifests, and only when the new result is complete
 * (state_replace.h). These checks come before any change: the directory holds a job (trm_state_shows_job),
 * contains neither the working nor the home directory, and is not owned by another user.
 *
 * STATE/identity identifies the job. It is checksummed and written atomically before the log, so jobs can
 * be compared without opening the log. With --state DIR, .trireme/elsewhere in the output directory points
 * to DIR; the two directories are paired one to one.
 *
 * The output directory must not be a symbolic link. .trireme and the state directory must not be links,
 * belong to another user or be writable by others (trm_fs_make_own_dir). Directories are compared by
 * identity, not by path. The state directory is private (0700); the output directory follows the umask. A
 * lock file in the output directory excludes concurrent launches, from trm_state_dir_open to
 * trm_state_dir_close. That lock dies with the rank that holds it, so the logs must also be unlocked
 * before anything is removed. lock_holder.h covers locks that are local to a host, and takeover.h those of a
 * dead one. */
#ifndef TRM_SCHEDULER_STATE_STATE_DIR_H
#define TRM_SCHEDULER_STATE_STATE_DIR_H

#include "runtime/os/fs.h"
#include "runtime/os/sync_batch.h"
#include "scheduler/state/submission.h"

typedef enum trm_state_found {
    TRM_STATE_FRESH = 1, /* no state of this job exists */
    TRM_STATE_RESUME,    /* the job is unfinished; the log has its progress */
    TRM_STATE_DONE       /* the job is done; nothing to run */
} trm_state_found;

typedef struct trm_state_dir {
    trm_fs *fs;
    const trm_spec *spec;
    trm_state_found found;
    trm_file *lock;
    bool holds;                             /* the lock file names this process */
    uint64_t claim;                         /* as in lock_holder.h */
    uint32_t takeovers;                     /* as in launch_mark.h */
    bool elsewhere;                         /* the state directory is not the output's own */
    bool replaces;                          /* the old result remains; its state was moved aside */
    bool made_private, made_state;          /* created by this launch; undo removes them */
    char first_made[TRM_FS_PATH_BYTES_MAX]; /* topmost directory created for the output; "": none */
    trm_warnings warnings;                  /* about the saved work; also set after a failure */
} trm_state_dir;

/* Inspects the output directory, sets `found`, clears what --overwrite allows, creates the directories, and
 * saves the identity and plan. With RESUME, `submission` takes over the saved plan. TRM_EOUTPUT: refused,
 * with a one-sentence message that names the directory; TRM_EVERSION: the state is from a newer
 * release; TRM_ECORRUPT: the state is damaged; TRM_EFENCED: another launch is using it; TRM_ENOSPACE,
 * TRM_ENOMEM. A failure leaves no new files behind. */
trm_status trm_state_dir_open(trm_state_dir *self, const trm_spec *spec, trm_submission *submission,
                              trm_fs *fs, trm_err *err);
/* Removes what this launch created, and closes. Call only if nothing was committed to the log. */
void trm_state_dir_undo(trm_state_dir *self);
void trm_state_dir_close(trm_state_dir *self);

/* Once the job is done: removes uncommitted parts, side data and the result that it has replaced. */
void trm_state_dir_remove_attempts(const trm_spec *spec, trm_fs *fs);

/* Loads the identity and plan that the coordinator saved in the state directory, for a rank that becomes
 * leader. Returns as trm_submission_init does, or TRM_ELOST if no job is saved. */
trm_status trm_state_dir_submission(trm_submission *out, const trm_spec *spec, const trm_metadata *metadata,
                                    trm_fs *fs, trm_err *err);

/* Takes the output directory's lock for the leader after its holder has died. The caller closes *out.
 * TRM_AGAIN: the lock is still held; any other error says why it cannot be taken. */
trm_status trm_state_dir_take_over(trm_file **out, const trm_spec *spec, trm_fs *fs, trm_err *err);
/* The same for a process that is part of no launch. May block for seconds (lock_holder.h). */
trm_status trm_state_dir_hold(trm_file **out, const trm_spec *spec, trm_fs *fs, trm_err *err);

/* Like trm_state_dir_open, but may begin `batch`, which is all zero, for the state of a new job. The caller
 * then adds the logs, and ends it: only that saves the identity. */
trm_status trm_state_dir_open_batched(trm_state_dir *self, const trm_spec *spec, trm_submission *submission,
                                      trm_fs *fs, trm_sync_batch *batch, trm_err *err);

#endif
