/* Finds a job's state directory and checks whether a launch is using it. For read-only commands on any
 * host: it changes nothing and takes no lock. */
#ifndef TRM_SCHEDULER_STATE_STATE_LOOK_H
#define TRM_SCHEDULER_STATE_STATE_LOOK_H

#include "runtime/os/fs.h"

typedef struct trm_state_look {
    char output_dir[TRM_FS_PATH_BYTES_MAX];
    char state_dir[TRM_FS_PATH_BYTES_MAX];
    bool in_use; /* a launch holds the lock; false where the file system has no locks */
    bool done;   /* this job's _SUCCESS exists */
    bool is_old; /* _SUCCESS belongs to the job being replaced */
} trm_state_look;

/* `dir` is an output directory, a job's single output file, or any state directory. TRM_EINPUT: it holds no
 * job; TRM_ECORRUPT, TRM_EVERSION: its identity cannot be read. */
trm_status trm_state_look_at(trm_state_look *self, const char *dir, trm_fs *fs, trm_err *err);

/* Whether the output directory holds a job's state or manifest; check this before clearing it. The lock file
 * does not count, because a refused launch creates it too. Returns false if unknown. */
bool trm_state_shows_job(const char *output_dir, trm_fs *fs);

/* What the last launch has recorded in its status. */
typedef struct trm_state_progress {
    bool has_ended; /* it has failed or was interrupted; it was not killed */
    bool was_interrupted;
    bool has_map_done, has_reduce_done;
} trm_state_progress;

/* If the status cannot be read, the launch has not ended, and has done both. */
trm_state_progress trm_state_read_progress(const char *state_dir, trm_fs *fs);
/* When the job last wrote its status or its result, by the file system's clock; 0: never. */
uint64_t trm_state_worked_ns(const char *state_dir, const char *output_dir);

/* Whether the last launch recorded that it ended with no task done or saved, so that another job can replace
 * it without loss. Returns false if unknown. */
bool trm_state_has_nothing_done(const char *state_dir, trm_fs *fs);
/* The same, but maps may be done. */
bool trm_state_has_no_reduce_done(const char *state_dir, trm_fs *fs);

/* Whether a launch is writing to the output directory. Returns false if unknown. */
bool trm_state_in_use(const char *output_dir, trm_fs *fs);

#endif
