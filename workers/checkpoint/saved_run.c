/* See saved_run.h. */
#include "workers/checkpoint/saved_run.h"

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"
#include "workers/runs/run_format.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC 0x434d5254u /* "TRMC" */
#define PIECE_BYTES (1u << 20)
#define OVERLAP_BYTES (TRM_RUN_BLOCK_HEADER_BYTES + TRM_RUN_BLOCK_BYTES)
#define UNSYNCED_BYTES_MAX (64u << 20) /* a longer sync on a slow file server would look like a hung one */
#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

static_assert(TRM_RUN_VERSION == 4, "checkpoints of version 1 hold such runs: keep a reader for them");

typedef struct copying {
    const trm_run_places *at;
    const trm_fs_ops *ops;
    const trm_transfer *what;
    char top[PATH_BYTES], dir[PATH_BYTES]; /* of the checkpoint, and of the stage in it */
    char saved[PATH_BYTES], run[PATH_BYTES], aside[PATH_BYTES];
    const char *source, *target;
    trm_file *from, *to;
    uint32_t crc;
    uint64_t checked, blocks_end; /* offsets in a run to save */
    bool has_bad_source;
    trm_err *err;
    uint8_t piece[PIECE_BYTES + OVERLAP_BYTES];
} copying;

static trm_status make_names(copying *self)
{
    const trm_run_places *at = self->at;
    const trm_transfer *what = self->what;
    self->source = what->restores ? self->saved : self->run;
    self->target = what->restores ? self->run : self->saved;
    trm_fs_path(self->top, "%s/" TRM_CHECKPOINT_NAME, at->state_dir);
    trm_fs_path(self->dir, "%s/%u", self->top, what->stage);
    if (what->place.bytes)
        trm_fs_path(self->saved, "%s/" TRM_BUNDLE_NAME "%" PRIu64, self->dir, what->place.bundle);
    else
        trm_fs_path(self->saved, "%s/%u.a%u", self->dir, what->task, what->attempt);
    if (trm_run_name(at->run_store, at->epoch, what->task, what->attempt, self->run, PATH_BYTES) != TRM_OK)
        return trm_err_set(self->err, TRM_ELIMIT, "the path of the run store is too long");
    trm_fs_path(self->aside, "%s.e%" PRIu64 ".r%u.new", self->target, at->epoch, at->rank);
    return trm_fs_check_path(self->saved, TRM_ELIMIT, self->err);
}

static trm_status damaged(const copying *self)
{
    return trm_err_set(self->err, TRM_ECORRUPT, "%.400s is damaged", self->source);
}

/* Passes on the status of a call on the source. A rank that lacks memory or descriptors may read it later. */
static trm_status of_source(copying *self, trm_status status)
{
    if (status != TRM_OK && status != TRM_ENOMEM && status != TRM_EFENCED)
        self->has_bad_source = self->err->number != EMFILE && self->err->number != ENFILE;
    return status;
}

static trm_status read_piece(copying *self, uint64_t offset, size_t len)
{
    size_t got = 0;
    if (__atomic_load_n(self->at->is_cancelled, __ATOMIC_RELAXED))
        return trm_err_set(self->err, TRM_EFENCED, "the rank is leaving");
    trm_status status =
        self->ops->read_at(self->from, self->what->place.offset + offset, self->piece, len, &got, self->err);
    return status == TRM_OK && got < len ? damaged(self) : status;
}

/* Reads a piece, and checks the blocks that begin in it. For that it reads on to the end of the last one. */
static trm_status read_checked(copying *self, uint64_t offset, size_t len)
{
    uint64_t end = offset + len;
    if (end < self->blocks_end)
        end = self->blocks_end - end < OVERLAP_BYTES ? self->blocks_end : end + OVERLAP_BYTES;
    trm_status status = read_piece(self, offset, end - offset);
    while (status == TRM_OK && self->checked < self->blocks_end && self->checked < offset + len) {
        const uint8_t *block = self->piece + (self->checked - offset);
        trm_block_header header;
        self->checked += TRM_RUN_BLOCK_HEADER_BYTES;
        if (self->checked > end || !trm_block_header_load(&header, block))
            return damaged(self);
        self->checked += header.stored_bytes;
        if (self->checked > end ||
            !trm_block_check(block, block + TRM_RUN_BLOCK_HEADER_BYTES, header.stored_bytes))
            return damaged(self);
    }
    return status;
}

static trm_status copy_bytes(copying *self, uint64_t bytes)
{
    trm_status status = TRM_OK;
    for (uint64_t at = 0; at < bytes && status == TRM_OK; at += PIECE_BYTES) {
        size_t len = bytes - at < PIECE_BYTES ? bytes - at : PIECE_BYTES;
        status = of_source(self, read_checked(self, at, len));
        if (status != TRM_OK)
            return status;
        self->crc = trm_crc32c(self->crc, self->piece, len);
        status = self->ops->write_at(self->to, at, self->piece, len, self->err);
        if (status == TRM_OK && !self->what->restores && (at + len) % UNSYNCED_BYTES_MAX == 0)
            status = self->ops->sync(self->to, self->err);
    }
    return status;
}

static void make_trailer(const copying *self, uint8_t out[TRM_SAVED_RUN_TRAILER_BYTES])
{
    trm_store_u32(out, MAGIC);
    trm_store_u32(out + 4, TRM_SAVED_RUN_VERSION);
    trm_store_u32(out + 8, self->what->task);
    trm_store_u32(out + 12, self->what->attempt);
    trm_store_u32(out + 16, trm_crc32c(self->crc, out, 16));
}

/* A damaged run must not replace a good checkpoint. Checks the index, and finds the end of the blocks. */
static trm_status check_source(copying *self)
{
    trm_run_index index;
    trm_status status = trm_run_index_read(&index, self->from, self->source, 0, UINT32_MAX, self->err);
    if (status != TRM_OK)
        return of_source(self, status);
    for (uint32_t i = 0; i < index.count; i++)
        self->blocks_end += index.segments[i].stored_bytes;
    trm_run_index_close(&index);
    return TRM_OK;
}

static trm_status write_saved(copying *self, uint64_t bytes)
{
    uint8_t trailer[TRM_SAVED_RUN_TRAILER_BYTES];
    trm_status status = check_source(self);
    if (status == TRM_OK)
        status = copy_bytes(self, bytes);
    make_trailer(self, trailer);
    if (status == TRM_OK)
        status = self->ops->write_at(self->to, bytes, trailer, sizeof trailer, self->err);
    return status == TRM_OK ? self->ops->sync(self->to, self->err) : status;
}

static trm_status hand_over(copying *self, size_t bytes)
{
    trm_status status = check_source(self);
    if (status == TRM_OK)
        status = of_source(self, read_checked(self, 0, bytes));
    if (status != TRM_OK)
        return status;
    self->crc = trm_crc32c(0, self->piece, bytes);
    make_trailer(self, self->piece + bytes);
    trm_put_bytes(self->at->small, self->piece, bytes + TRM_SAVED_RUN_TRAILER_BYTES);
    return trm_writer_ok(self->at->small) ? TRM_OK
                                          : trm_err_set(self->err, TRM_ENOMEM, "no memory to copy a run");
}

static trm_status write_restored(copying *self, uint64_t bytes)
{
    uint8_t trailer[TRM_SAVED_RUN_TRAILER_BYTES];
    if (bytes < sizeof trailer)
        return damaged(self);
    trm_status status = copy_bytes(self, bytes - sizeof trailer);
    if (status == TRM_OK)
        status = read_piece(self, bytes - sizeof trailer, sizeof trailer);
    if (status != TRM_OK)
        return status;
    if (trm_load_u32(self->piece) == MAGIC && trm_load_u32(self->piece + 4) > TRM_SAVED_RUN_VERSION)
        return trm_err_set(self->err, TRM_EVERSION, "%.400s is of a newer release", self->source);
    make_trailer(self, trailer);
    return memcmp(trailer, self->piece, sizeof trailer) == 0 ? TRM_OK : damaged(self);
}

/* Unlike trm_fs_make_dirs, this cannot bring back a state directory that the user has removed. */
static trm_status make_dirs(const copying *self)
{
    trm_status status = trm_fs_make_dir(self->at->fs, self->top, 0, self->err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status = trm_fs_make_dir(self->at->fs, self->dir, 0, self->err);
    return status == TRM_AGAIN ? TRM_OK : status;
}

static trm_status open_aside(copying *self)
{
    const int flags = TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE;
    trm_status status = self->ops->open(self->at->fs, self->aside, flags, &self->to, self->err);
    if (status != TRM_ELOST)
        return status;
    if (self->what->restores) /* TRM_ELOST would blame the source */
        return TRM_EIO;
    status = make_dirs(self);
    if (status == TRM_OK)
        status = self->ops->open(self->at->fs, self->aside, flags, &self->to, self->err);
    return status;
}

static trm_status write_target(copying *self)
{
    uint64_t bytes = self->what->place.bytes;
    trm_fs *fs = self->at->fs;
    trm_status status = bytes ? TRM_OK : of_source(self, self->ops->size(self->from, &bytes, self->err));
    bool is_small = self->at->small && bytes + TRM_SAVED_RUN_TRAILER_BYTES <= TRM_BUNDLED_BYTES_MAX;
    if (status == TRM_OK && is_small && !self->what->restores)
        return hand_over(self, bytes);
    if (status == TRM_OK)
        status = open_aside(self);
    if (status != TRM_OK)
        return status;
    status = self->what->restores ? write_restored(self, bytes) : write_saved(self, bytes);
    self->ops->close(self->to);
    if (status == TRM_OK)
        status = self->ops->rename(fs, self->aside, self->target, self->err);
    if (status != TRM_OK)
        self->ops->remove(fs, self->aside, NULL);
    else if (!self->what->restores)
        status = self->ops->sync_dir(fs, self->dir, self->err);
    return status;
}

static trm_status copy(copying *self)
{
    trm_status status = make_names(self);
    if (status != TRM_OK)
        return status;
    status = self->ops->open(self->at->fs, self->source, TRM_FS_READ, &self->from, self->err);
    /* After TRM_ELOST the master would give the run up, although other hosts can read it. */
    if (status == TRM_ELOST && self->what->restores && trm_fs_is_void(self->at->fs, self->at->state_dir))
        return trm_err_set(self->err, TRM_EIO, "'%.400s' is not mounted on this host, or was removed",
                           self->at->state_dir);
    if (status != TRM_OK)
        return of_source(self, status);
    status = write_target(self);
    self->ops->close(self->from);
    return status;
}

/* The master gives a run up after TRM_ELOST or TRM_ECORRUPT, so only the source may cause those. */
static trm_status status_of_save(const copying *self, trm_status status)
{
    bool blames_source = status == TRM_ELOST || status == TRM_ECORRUPT;
    if (blames_source == self->has_bad_source)
        return status;
    return self->has_bad_source ? TRM_ECORRUPT : TRM_EIO;
}

trm_status trm_saved_run_transfer(const trm_run_places *places, const trm_transfer *what, trm_err *err)
{
    copying *self = malloc(sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to copy a run");
    self->at = places;
    self->ops = places->fs->ops;
    self->what = what;
    self->crc = 0;
    self->checked = self->blocks_end = 0;
    self->has_bad_source = false;
    self->err = err;
    trm_status status = copy(self);
    if (!what->restores)
        status = status_of_save(self, status);
    free(self);
    return status;
}
