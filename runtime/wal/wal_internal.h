/* Private declarations shared by the files of the write-ahead log. */
#ifndef TRM_RUNTIME_WAL_WAL_INTERNAL_H
#define TRM_RUNTIME_WAL_WAL_INTERNAL_H

#include "runtime/base/array.h"
#include "runtime/wal/wal_state.h"

#include <inttypes.h>

/* Names in the directory. */
#define WAL_LOCK_NAME "lock"
#define WAL_SPARE_NAME "spare"
#define WAL_SNAPSHOT_ASIDE_NAME "snapshot.new"
#define WAL_SEGMENT_FORMAT "segment-%016" PRIx64
#define WAL_SNAPSHOT_FORMAT "snapshot-%016" PRIx64

typedef struct wal_segment {
    uint64_t sequence;
    uint64_t capacity;
    uint64_t max_index; /* no entry above it has ever been in this segment or before */
    uint8_t *bytes;     /* loaded until trm_wal_forget; entries point into it */
    size_t len;
    wal_header header; /* as read */
} wal_segment;

/* What a directory holds, read without changing anything. */
typedef struct wal_scan {
    trm_fs *fs;
    const char *dir;
    trm_u64_vec sequences; /* numbers of the existing segments, ascending */
    trm_u64_vec snapshots; /* indexes of the existing snapshots, ascending */
    bool aside;            /* a half-written snapshot exists */
    bool spare;
    uint8_t *snapshot_bytes; /* contents of the newest snapshot file */
    trm_wal_snapshot snapshot;
    wal_segment *segments; /* the segments still needed, ascending */
    size_t segments_len;
    uint64_t log_id;
    wal_state state;
    wal_cursor end;      /* where the newest segment ends */
    wal_remains remains; /* data found after `end` */
    bool short_file;     /* the newest segment is shorter than its capacity */
    bool reset;          /* the snapshot supersedes all entries; no reset record yet */
    /* For the dump: called for each record in order. */
    void (*each)(const wal_segment *segment, const wal_record *record, void *context);
    void *context;
} wal_scan;

void wal_scan_init(wal_scan *self, trm_fs *fs, const char *dir);
void wal_scan_close(wal_scan *self);
/* Lists the file names; reads no file. */
trm_status wal_scan_names(wal_scan *self, trm_err *err);
/* Reads the snapshot and the segments. Call it after wal_scan_names, and only if that found either. */
trm_status wal_scan_content(wal_scan *self, trm_err *err);

struct trm_wal {
    trm_fs *fs;
    char dir[TRM_FS_PATH_BYTES_MAX];
    uint64_t log_id;
    uint64_t segment_bytes_max;
    uint64_t segment_bytes_first;
    trm_file *lock;
    wal_state state;
    wal_segment *segments; /* ascending; writes go to the last */
    size_t segments_len;
    size_t segments_capacity;
    trm_file *file;  /* of the newest segment */
    uint64_t offset; /* where the next batch goes */
    uint64_t synced; /* durable up to this offset */
    uint32_t seed;
    uint32_t chain;
    uint32_t number;
    trm_file *spare; /* the next segment, preallocated and synced */
    uint64_t spare_bytes;
    trm_wal_snapshot snapshot; /* durable; its config is snapshot_config */
    uint8_t *snapshot_config;
    trm_file *aside; /* temporary file of the snapshot being written */
    trm_wal_snapshot aside_meta;
    uint8_t *aside_config;
    uint32_t aside_crc;
    uint64_t aside_at;
    bool reset_due; /* a snapshot superseded all entries; write a reset record first */
    unsigned repairs;
    trm_status failed; /* a permanent failure; TRM_OK: none */
    trm_err why;
};

/* Marks the log as permanently failed, and returns `status`. */
trm_status wal_fail(trm_wal *self, trm_status status, trm_err *err);
/* Adds a reset record, which discards all entries: the log continues after (index, term). */
void wal_batch_reset_to(trm_wal_batch *self, uint64_t index, uint64_t term);
/* Begins a new segment that has room for `need` bytes of records. */
trm_status wal_roll(trm_wal *self, uint64_t need, trm_err *err);
/* Writes and syncs the reset record when reset_due is set. If the disk is full, reset_due stays set. */
trm_status wal_write_reset(trm_wal *self, trm_err *err);

#endif
