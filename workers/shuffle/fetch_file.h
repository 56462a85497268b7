/* The file of a slice being fetched. It is opened, written, closed and removed in the background, one work
 * item at a time, so operations on one name stay in order.
 *
 *     blocks arrive ─▶ next ─ submit ─▶ writing ─▶ done: the fetcher reclaims them and submits new arrivals
 *
 * While a work item is in flight, the fetcher touches only `next` and its own fields. */
#ifndef TRM_WORKERS_FETCH_FILE_H
#define TRM_WORKERS_FETCH_FILE_H

#include "jobs/wire.h"
#include "runtime/background.h"
#include "runtime/fs.h"

typedef struct trm_fetch_buffer {
    struct trm_fetch_buffer *next;
    uint64_t offset;
    uint32_t bytes_len;
    uint32_t credit; /* that it was asked for with, which it holds until it is written */
    uint8_t bytes[TRM_FETCH_BLOCK_BYTES];
} trm_fetch_buffer;

typedef struct trm_fetch_file {
    trm_work work;
    trm_fs *fs;
    trm_file *file; /* NULL: not open */
    bool made;      /* there is such a file, and it is ours */
    bool close;     /* after these blocks */
    bool remove;
    trm_status status; /* of the first failure; nothing is written after it */
    trm_err err;
    trm_fetch_buffer *writing;
    /* The fetcher's. */
    trm_fetch_buffer *next, **last;
    uint32_t slice;
    bool whole; /* it was there already, and is only removed */
    bool on_its_way;
    char path[]; /* 0 at its end */
} trm_fetch_file;

/* NULL: no memory. Nothing happens yet. `made`: the file is there already, and is only to be removed. */
trm_fetch_file *trm_fetch_file_create(trm_fs *fs, const char *path, bool made);
void trm_fetch_file_add(trm_fetch_file *self, trm_fetch_buffer *buffer);
/* What was added since the last submit, back again. */
trm_fetch_buffer *trm_fetch_file_take(trm_fetch_file *self);
/* What has come is written; then the file is closed or removed, if that is set. */
void trm_fetch_file_submit(trm_fetch_file *self, trm_background *background);
/* Lets go of it; a file that is not closed is removed, in the background. */
void trm_fetch_file_discard(trm_fetch_file *self, trm_background *background);

#endif
