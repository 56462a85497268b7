/* The write-ahead log: a voter's persistent state, in its own directory.
 *
 *   batch (pure) ──write──► segment files ──sync──► durable
 *   snapshot: temporary file, sync, rename, directory sync; then old segments are deleted
 *
 * It holds entries (index, term, type, payload), the hard state (term, vote, commit: Raft paper, figure 2
 * "persistent state") and one snapshot (thesis, section 5). It is a journal: an entry at an existing index
 * replaces that entry and all later ones. runtime/wal/README.md describes the format byte by byte.
 *
 * One thread at a time uses a log; a batch belongs to the thread that fills it. The control loop can thus
 * fill batches while another thread writes and syncs, with one write and one sync for all proposals made
 * in the meantime.
 *
 * Opening repairs the effects of a crash and reports them with trm_info: an unfinished batch or truncation
 * at the end of the newest segment, an unused preallocated segment, a partly written snapshot, segments
 * made obsolete by a snapshot. Damage that a crash cannot explain gives TRM_ECORRUPT with the file and
 * offset: a bad record in synced data, a missing segment or snapshot, a file of another log.
 *
 * A full disk: write returns TRM_ENOSPACE, nothing is taken, and the same batch can be
 * written again when there is room. After a failed sync the log refuses everything
 * (see fs.h) until it is opened again.
 */
#ifndef TRM_RUNTIME_WAL_WAL_H
#define TRM_RUNTIME_WAL_WAL_H

#include "runtime/base/bytes.h"
#include "runtime/os/fs.h"
#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define TRM_WAL_VERSION 1u
#define TRM_WAL_BLOCK_BYTES 4096u
#define TRM_WAL_ENTRY_BYTES_MAX (8u * 1024u * 1024u)
/* A batch is written whole into one segment. */
#define TRM_WAL_BATCH_BYTES_MAX (64u * 1024u * 1024u)
#define TRM_WAL_CONFIG_BYTES_MAX (64u * 1024u)
/* "Has voted for nobody"; 0 is a legal node. */
#define TRM_WAL_VOTE_NONE UINT64_MAX

typedef struct trm_wal trm_wal;

typedef struct trm_wal_entry {
    uint64_t index; /* from 1 */
    uint64_t term;  /* never decreases as the index grows */
    uint8_t type;   /* defined by the caller */
    const uint8_t *payload;
    size_t len; /* at most TRM_WAL_ENTRY_BYTES_MAX */
} trm_wal_entry;

typedef struct trm_wal_hard_state {
    uint64_t term; /* never decreases */
    uint64_t vote;
    uint64_t commit;
} trm_wal_hard_state;

/* A snapshot without its data. index 0: there is none. */
typedef struct trm_wal_snapshot {
    uint64_t index;        /* of the last entry that it covers */
    uint64_t term;         /* of that entry */
    const uint8_t *config; /* opaque to the log (the membership); borrowed */
    size_t config_len;
    uint64_t data_bytes;
} trm_wal_snapshot;

/* ---- A batch: records that are written together. No I/O, no clock. ---- */
typedef struct trm_wal_batch {
    trm_writer bytes;
    size_t open_at;      /* offset of the open entries record; SIZE_MAX: none */
    uint64_t next_index; /* the index that would continue the open record */
} trm_wal_batch;

void trm_wal_batch_init(trm_wal_batch *self);
void trm_wal_batch_close(trm_wal_batch *self);
/* Clears the content and any failure, but keeps the memory. */
void trm_wal_batch_reset(trm_wal_batch *self);
/* Adds an entry and copies its payload. The entry replaces all log entries from its index on (Raft paper,
 * figure 2, AppendEntries rule 3). */
void trm_wal_batch_entry(trm_wal_batch *self, const trm_wal_entry *entry);
void trm_wal_batch_hard_state(trm_wal_batch *self, const trm_wal_hard_state *hard);
/* Discards the log's entries from `from_index` on. */
void trm_wal_batch_truncate(trm_wal_batch *self, uint64_t from_index);
/* False if an allocation failed: the batch must not be written. */
static inline bool trm_wal_batch_ok(const trm_wal_batch *self)
{
    return trm_writer_ok(&self->bytes);
}
static inline size_t trm_wal_batch_bytes(const trm_wal_batch *self)
{
    return self->bytes.len;
}

/* ---- The log. ---- */
typedef struct trm_wal_config {
    bool create;                  /* make the directory and an empty log when there is none */
    uint64_t log_id;              /* random ID given to a new log */
    const char *owner;            /* the opener, e.g. "process 17 on host a"; may be NULL */
    uint32_t segment_bytes_first; /* 0: 256 KiB; rounded up to blocks */
    uint32_t segment_bytes_max;   /* 0: 8 MiB; segments double up to it */
    bool is_synced;               /* its last user is known to have synced and closed it */
} trm_wal_config;

/* On TRM_OK, *out tells whether `dir` holds a log. */
trm_status trm_wal_exists(trm_fs *fs, const char *dir, bool *out, trm_err *err);
/* TRM_EFENCED: a process has the log in `dir` open; the message names it. Takes no lock. */
trm_status trm_wal_check_idle(trm_fs *fs, const char *dir, trm_err *err);
/* Takes the lock away from any process that has the log open. That process must be unable to write. */
trm_status trm_wal_unlock(trm_fs *fs, const char *dir, trm_err *err);

/* Opens the log in `dir` exclusively, repairs it and loads it. Borrows only `fs`. Close it with
 * trm_wal_close. TRM_EFENCED: the log is already open; the message names the owner. TRM_ELOST: there is no
 * log and `create` is not set. Also TRM_ECORRUPT, TRM_EVERSION, TRM_ENOSPACE, TRM_EIO, TRM_ENOMEM. */
trm_status trm_wal_open(trm_wal **out, trm_fs *fs, const char *dir, const trm_wal_config *config,
                        trm_err *err);
/* Does not sync. NULL is allowed. */
void trm_wal_close(trm_wal *self);

/* The ID given at creation; the same in all of the log's files. */
uint64_t trm_wal_log_id(const trm_wal *self);
/* How many things open has repaired. */
unsigned trm_wal_repairs(const trm_wal *self);
/* Entries after the snapshot: [first, last]; first == last + 1: none. */
uint64_t trm_wal_first_index(const trm_wal *self);
uint64_t trm_wal_last_index(const trm_wal *self);
/* The term of the entry at `index`, for snapshot.index <= index <= last_index; 0 for 0. */
uint64_t trm_wal_term_at(const trm_wal *self, uint64_t index);
void trm_wal_hard_state_get(const trm_wal *self, trm_wal_hard_state *out);
/* Gets the durable snapshot's metadata. out->config is valid until the next snapshot or close. */
void trm_wal_snapshot_get(const trm_wal *self, trm_wal_snapshot *out);
/* Bytes in segments, for a caller that decides when to compact. */
uint64_t trm_wal_segment_bytes(const trm_wal *self);

/* Gets an entry that trm_wal_open loaded, first <= index <= last. The payload is valid until trm_wal_forget.
 * Do not call this after the first write. */
void trm_wal_entry_at(const trm_wal *self, uint64_t index, trm_wal_entry *out);
/* Frees the entries that trm_wal_open loaded. */
void trm_wal_forget(trm_wal *self);

/* Writes the batch to the newest segment or, if it does not fit, syncs that segment and starts a new one. The
 * caller keeps the batch, with its content unchanged. A failure adds nothing to the log; the caller may retry
 * after TRM_ENOSPACE. Asserts that the entries leave no gap and that terms do not decrease. TRM_ELIMIT: batch
 * too large. */
trm_status trm_wal_write(trm_wal *self, trm_wal_batch *batch, trm_err *err);
/* Makes all writes durable. If this fails, the log has failed permanently. */
trm_status trm_wal_sync(trm_wal *self, trm_err *err);
/* Preallocates the next segment once the newest is half full. Call it when idle. A failure is harmless. */
void trm_wal_prepare(trm_wal *self);

/* ---- Snapshots. One at a time; entries may be written in between. ---- */

/* Starts a snapshot in a temporary file, and drops any uncommitted one. Copies `meta` and its config; ignores
 * meta->data_bytes. meta->index must be above the durable snapshot's. */
trm_status trm_wal_snapshot_begin(trm_wal *self, const trm_wal_snapshot *meta, trm_err *err);
trm_status trm_wal_snapshot_write(trm_wal *self, const void *bytes, size_t len, trm_err *err);
/* Makes the snapshot durable and removes the older one. Discards the entries that it covers, or all entries
 * if the log lacks the snapshot's last entry (thesis 5.1, InstallSnapshot rule 7). On failure the old
 * snapshot remains and the new one is dropped. */
trm_status trm_wal_snapshot_commit(trm_wal *self, trm_err *err);
void trm_wal_snapshot_abort(trm_wal *self);
/* Reads the durable snapshot's data at `offset`. */
trm_status trm_wal_snapshot_read(trm_wal *self, uint64_t offset, void *out, size_t len, size_t *got,
                                 trm_err *err);
/* Removes segments that the snapshot covers whole. */
trm_status trm_wal_compact(trm_wal *self, trm_err *err);

/* Checks the log and prints one line per segment, record and (with `entries`) entry. Changes nothing and
 * takes no lock. TRM_OK: the log is intact, or has only damage that a crash explains. */
trm_status trm_wal_dump(trm_fs *fs, const char *dir, bool entries, FILE *out, trm_err *err);

#endif
