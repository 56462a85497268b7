/* Tells from outside MPI whether a job still has a leader, by its record and the lock on its output.
 *
 * A leader updates the record and holds the lock. A full disk or an unreachable server stops the updates, and
 * a bad mount on this host hides them, so the lock or a read error also counts for a while. But a frozen
 * leader keeps its lock, so neither counts once a rank has given up on the leader.
 *
 * All functions may block on the file system. That time never counts against the job. */
#ifndef TRM_LAUNCHER_JOB_WATCH_H
#define TRM_LAUNCHER_JOB_WATCH_H

#include "jobs/model/spec.h"

#define TRM_UNLED_MS 15000u      /* without a sign of a leader, a launch that has lost a rank is over */
#define TRM_LOCK_WAIT_MS 300000u /* for a file server to free a dead host's lock (NFS: 90 s) */

typedef struct trm_job_record {
    trm_status status;          /* of reading it. TRM_ELOST: there is none; TRM_EIO: the file system fails */
    uint64_t written_ms, epoch; /* 0 without a record */
    int exit_status;            /* -1: its launch has not ended */
    bool was_away;              /* the file system took seconds to answer */
} trm_job_record;

trm_job_record trm_job_record_read(const trm_spec *spec);

/* Set `spec`, and zero the rest. */
typedef struct trm_job_watch {
    const trm_spec *spec;
    bool leaderless; /* set it when a rank gives up on the leader; a change of the record clears it */
    bool has_looked;
    trm_job_record record; /* of the latest look */
    uint64_t written_ms;   /* the latest timestamp that a record has had */
    uint64_t written_ns;   /* when it changed */
    uint64_t led_ns;       /* the last sign of a leader */
} trm_job_watch;

/* Starts the time. */
void trm_job_watch_begin(trm_job_watch *self);
/* Looks once. Returns for how many milliseconds there has been no sign of a leader. */
uint64_t trm_job_watch_look(trm_job_watch *self);

#endif
