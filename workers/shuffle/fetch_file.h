/* The file of a slice being fetched. It is opened, written, closed and removed in the background, one work
 * item at a time, so operations on one name stay in order.
 *
 *     blocks arrive ─▶ next ─ submit ─▶ writing ─▶ done: the fetcher reclaims them and submits new arrivals
 *
 * While a work item is in flight, the fetcher touches only `next` and its own fields. */
#ifndef TRM_WORKERS_FETCH_FILE_H
#define TRM_WORKERS_FETCH_FILE_H

#include "jobs/protocol/wire.h"
#include "runtime/base/codec.h"
#include "runtime/mpi/transport.h"
#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "workers/runs/run_pool.h"

typedef struct trm_fetch_buffer {
    struct trm_fetch_buffer *next;
    uint64_t offset;
    uint32_t bytes_len;  /* in the file */
    uint32_t stored_len; /* of `bytes` */
    trm_codec_id codec;
    uint32_t credit;      /* the request's credit, held until the block is written */
    const uint8_t *bytes; /* within `packet`, unless `page_of` is set */
    trm_packet *packet;
    trm_run_pool *page_of; /* `bytes` is a page of this pool, which the buffer owns until it is written */
} trm_fetch_buffer;

trm_fetch_buffer *trm_fetch_buffer_create(void);         /* NULL: no memory */
void trm_fetch_buffer_drop_page(trm_fetch_buffer *self); /* if it has one */
void trm_fetch_buffers_free(trm_fetch_buffer *first);    /* a list */

typedef struct trm_fetch_file {
    trm_work work;
    trm_fs *fs;
    trm_file *file; /* NULL: not open */
    int more_flags; /* for opening it */
    bool made;      /* the file exists and is ours */
    bool close;     /* close after writing these blocks */
    bool remove;
    trm_status status; /* of the first failure; nothing is written after it */
    trm_err err;
    trm_fetch_buffer *writing;
    /* Owned by the fetcher. */
    trm_fetch_buffer *next, **last;
    uint32_t slice;
    bool whole; /* an existing file, only to be removed */
    bool on_its_way;
    char path[]; /* NUL-terminated */
} trm_fetch_file;

/* Does no I/O. Returns NULL if out of memory. `made`: the file already exists and is only to be removed. */
trm_fetch_file *trm_fetch_file_create(trm_fs *fs, const char *path, bool made);
void trm_fetch_file_add(trm_fetch_file *self, trm_fetch_buffer *buffer);
/* Unlinks and returns the buffers added since the last submit. */
trm_fetch_buffer *trm_fetch_file_take(trm_fetch_file *self);
/* Submits a work item that writes the added buffers, then closes or removes the file if `close` or `remove`
 * is set. */
void trm_fetch_file_submit(trm_fetch_file *self, trm_background *background);
/* Frees the object. If the file is still open, removes it in the background. */
void trm_fetch_file_discard(trm_fetch_file *self, trm_background *background);

#endif
