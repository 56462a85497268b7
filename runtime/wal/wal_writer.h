/* A thread that writes a write-ahead log, so that the control loop never waits for a disk.
 *
 *   control loop                            the thread (owns the wal)
 *   batch … put(mark) ─────────────────┐
 *                                      └──► swap → write → sync → durable mark ─┐
 *   step ◄── descriptor ◄───────────────────────────────────────────────────────┘
 *
 * All batches put during a sync share the next write and sync. The thread writes snapshots of the state
 * machine in pieces between batches.
 *
 * On a full disk it retries the batch until there is space, and health reports the condition meanwhile.
 * Any other failure is permanent. */
#ifndef TRM_RUNTIME_WAL_WAL_WRITER_H
#define TRM_RUNTIME_WAL_WAL_WRITER_H

#include "runtime/wal/wal.h"

typedef struct trm_wal_writer trm_wal_writer;

typedef struct trm_wal_writer_news {
    uint64_t durable;  /* the newest mark that is durable; 0: none */
    trm_status health; /* TRM_OK, TRM_ENOSPACE, or a permanent failure */
    const char *why;   /* valid until step or close */
    int error_number;  /* likewise, its errno */
    bool image_ended;  /* a snapshot finished since the last step; result in `image` */
    trm_status image;
} trm_wal_writer_news;

/* Takes ownership of `wal`, even on failure. TRM_ENOMEM, TRM_EIO, TRM_ELAUNCH. */
trm_status trm_wal_writer_start(trm_wal_writer **out, trm_wal *wal, trm_err *err);
/* Like trm_wal_writer_start, but without a thread, for simulations: only trm_wal_writer_turn writes.
 * TRM_ENOMEM. */
trm_status trm_wal_writer_start_stepped(trm_wal_writer **out, trm_wal *wal, trm_err *err);
/* Does one unit of the thread's work: a write, a sync or a piece of a snapshot. False: nothing to do. */
bool trm_wal_writer_turn(trm_wal_writer *self);
/* Whether trm_wal_writer_turn has work to do. */
bool trm_wal_writer_waits(const trm_wal_writer *self);
/* Writes and syncs the pending batch, drops an unsaved snapshot, stops the thread and closes the log. NULL is
 * fine. */
void trm_wal_writer_close(trm_wal_writer *self);

/* Returns the batch to fill. Call no other writer function until trm_wal_writer_put. */
trm_wal_batch *trm_wal_writer_batch(trm_wal_writer *self);
/* Submits the batch. trm_wal_writer_step reports `mark` once the whole batch is durable. Marks must
 * increase. */
void trm_wal_writer_put(trm_wal_writer *self, uint64_t mark);
/* The same, but the batch waits for the next trm_wal_writer_flush, put, snapshot or close. */
void trm_wal_writer_hold(trm_wal_writer *self, uint64_t mark);
void trm_wal_writer_flush(trm_wal_writer *self);

/* Saves a snapshot and lets the log discard the entries that it covers. Takes ownership of `bytes` (from
 * malloc) only on TRM_OK. With `install`, the snapshot replaces the log (thesis 5.1): earlier batches are
 * written before it, later ones after it. TRM_AGAIN: another snapshot is being saved. */
trm_status trm_wal_writer_save(trm_wal_writer *self, const trm_wal_snapshot *meta, uint8_t *bytes, size_t len,
                               bool install, trm_err *err);

/* Wakes the thread if a batch was submitted, and reports its progress in *out. Returns whether there is
 * news. */
bool trm_wal_writer_step(trm_wal_writer *self, trm_wal_writer_news *out);
/* Returns a descriptor that is readable when trm_wal_writer_step has news. */
int trm_wal_writer_fd(const trm_wal_writer *self);

#endif
