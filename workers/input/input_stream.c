#include "workers/input/input_stream.h"

#include "runtime/base/clock.h"
#include "runtime/os/file_calls.h"
#include "workers/runs/timed_fs.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* Inputs with more than this left to read get a sequential read-ahead hint. */
#define SEQUENTIAL_BYTES (512u * 1024u)

static trm_status refuse_open(const trm_plan_file *file, int number, trm_err *err)
{
    if (number == ENOENT || number == ENOTDIR || number == ESTALE)
        return trm_err_set(err, TRM_EINPUT, "input '%s' has vanished since the job was planned", file->path);
    bool system =
        number == EMFILE || number == ENFILE || number == ENOMEM || number == EIO || number == EINTR;
    return trm_err_errno(err, system ? TRM_EIO : TRM_EINPUT, number, "input '%s' cannot be opened",
                         file->path);
}

static trm_status refuse_shrunk(const trm_plan_file *file, uint64_t bytes, trm_err *err)
{
    return trm_err_set(err, TRM_EINPUT,
                       "input '%s' has changed: it had %llu bytes when the job was planned, now %llu",
                       file->path, (unsigned long long)file->bytes, (unsigned long long)bytes);
}

/* Reads stored bytes without decompressing. *got is short only at self->end. */
static trm_status read_stored(void *context, void *out, size_t room, size_t *got, trm_err *err)
{
    trm_input_stream *self = context;
    uint64_t left = self->end - self->at, begun_ns = trm_clock_now_ns();
    size_t want = room < left ? room : (size_t)left, done = 0;
    while (done < want) {
        TRM_FILE_CALL("read", self->file->path);
        ssize_t now = pread(self->fd, (uint8_t *)out + done, want - done, (off_t)(self->at + done));
        if (now < 0 && errno == EINTR)
            continue;
        if (now < 0 && errno == ESTALE)
            return refuse_open(self->file, errno, err);
        if (now < 0)
            return trm_err_errno(err, TRM_EIO, errno, "input '%s' cannot be read at byte %llu",
                                 self->file->path, (unsigned long long)(self->at + done));
        if (now == 0)
            return refuse_shrunk(self->file, self->at + done, err);
        done += (size_t)now;
    }
    trm_timed_fs_times()->read_ns += trm_clock_now_ns() - begun_ns;
    self->at += done;
    *got = done;
    return TRM_OK;
}

static trm_status begin_decoder(trm_input_stream *self, const trm_piece *piece, trm_err *err)
{
    trm_decoder_source source = {
        .path = piece->file->path, .offset = piece->offset, .read = read_stored, .context = self};
    if (piece->unpacked_end) {
        source.next = piece->offset + piece->bytes;
        source.next_unpacked = piece->unpacked_end - 1 - piece->unpacked;
    }
    return trm_decoder_begin(&self->decoder, self->compression, &source, self->memory_bytes, err);
}

trm_status trm_input_stream_open(trm_input_stream *self, const trm_piece *piece, uint64_t offset,
                                 bool whole_files, trm_err *err)
{
    const trm_plan_file *file = piece->file;
    assert(!self->file && offset <= file->bytes && !(file->whole && !file->blocks && offset));
    uint64_t begun_ns = trm_clock_now_ns();
    int fd = trm_input_file_open(file);
    if (fd < 0)
        return refuse_open(file, errno, err);
    self->fd = fd;
    self->file = file;
    self->at = offset;
    self->end = file->bytes;
    self->compression = TRM_PLAIN;
    trm_status status = trm_input_file_check(file, fd, err);
    if (status == TRM_OK && file->whole)
        status = trm_input_file_look(file, fd, whole_files, &self->compression, err);
    trm_timed_fs_times()->read_ns += trm_clock_now_ns() - begun_ns;
    if (status == TRM_OK && self->compression)
        status = begin_decoder(self, piece, err);
    if (status != TRM_OK)
        trm_input_stream_close(self);
    else if (file->bytes - offset > SEQUENTIAL_BYTES)
        posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL); /* a hint: read further ahead */
    return status;
}

trm_status trm_input_stream_check(const trm_input_stream *self, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    trm_status status = trm_input_file_check(self->file, self->fd, err);
    trm_timed_fs_times()->read_ns += trm_clock_now_ns() - begun_ns;
    return status == TRM_OK && self->compression ? trm_decoder_check(self->decoder, err) : status;
}

void trm_input_stream_close(trm_input_stream *self)
{
    if (!self->file)
        return;
    TRM_FILE_CALL("close", self->file->path);
    close(self->fd);
    self->file = NULL;
}

void trm_input_stream_destroy(trm_input_stream *self)
{
    trm_input_stream_close(self);
    trm_decoder_destroy(self->decoder);
    *self = (trm_input_stream){0};
}

trm_status trm_input_stream_read(trm_input_stream *self, void *out, size_t room, size_t *got, trm_err *err)
{
    assert(self->file);
    return self->compression ? trm_decoder_read(self->decoder, out, room, got, err)
                             : read_stored(self, out, room, got, err);
}
