#include "launcher/result_parts.h"

#include "jobs/model/names.h"
#include "jobs/model/results/manifest.h"
#include "runtime/base/crc32c.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define PIECE_BYTES (256u << 10) /* it stays in the processor's cache from read to write */

static trm_status list_parts(trm_result_parts *self, trm_err *err)
{
    self->count = (uint32_t)json_array_size(self->files);
    trm_result_part *part = self->at = calloc(self->count + 1, sizeof *part);
    if (!part)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the result");
    for (uint32_t i = 0; i < self->count; i++, part++) {
        const json_t *file = json_array_get(self->files, i);
        part->name = trm_json_get_string(file, "name", "");
        part->offset = self->bytes;
        part->bytes = trm_json_get_u64(file, "bytes", 0);
        part->crc = (uint32_t)strtoul(trm_json_get_string(file, "crc32c", ""), NULL, 16);
        self->bytes += part->bytes;
    }
    return TRM_OK;
}

trm_status trm_result_parts_open(trm_result_parts *self, const char *dir, trm_err *err)
{
    trm_manifest manifest;
    *self = (trm_result_parts){.dir = dir};
    trm_status status = trm_manifest_load(&manifest, trm_fs_posix(), dir, err);
    if (status != TRM_OK)
        return status;
    status = trm_json_parse_member(&self->files, manifest.text, manifest.len, "files");
    trm_manifest_close(&manifest);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory for the result");
    if (!json_is_array(self->files)) {
        json_decref(self->files);
        return trm_err_set(
            err, TRM_ECORRUPT,
            "'%.700s/" TRM_SUCCESS_NAME "' is damaged: remove its directory, and run the job again", dir);
    }
    status = list_parts(self, err);
    if (status != TRM_OK)
        trm_result_parts_close(self);
    return status;
}

void trm_result_parts_close(trm_result_parts *self)
{
    free(self->at);
    json_decref(self->files);
}

trm_status trm_result_parts_path(const trm_result_parts *self, uint32_t index,
                                 char out[TRM_FS_PATH_BYTES_MAX], trm_err *err)
{
    assert(index < self->count);
    return trm_fs_check_path(trm_fs_path(out, "%s/%s", self->dir, self->at[index].name), TRM_EOUTPUT, err);
}

trm_status trm_result_parts_open_file(const trm_result_parts *self, uint32_t index, trm_file **out,
                                      trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_posix();
    trm_status status = trm_result_parts_path(self, index, path, err);
    return status == TRM_OK ? fs->ops->open(fs, path, TRM_FS_READ, out, err) : status;
}

trm_status trm_result_parts_damaged(const trm_result_parts *self, uint32_t index, trm_err *err)
{
    return trm_err_set(
        err, TRM_EIO,
        "'%s/%s' was damaged after it had been written: remove its directory, and run the job again",
        self->dir, self->at[index].name);
}

/* The part begins at `from` in `file`. `sink` may be NULL. */
static trm_status read_checked(const trm_result_parts *self, const trm_result_part *part, trm_file *file,
                               uint64_t from, trm_result_sink *sink, void *context, trm_err *err)
{
    char *piece = malloc(PIECE_BYTES);
    if (!piece)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the result");
    trm_status status = TRM_OK;
    uint32_t crc = 0;
    uint64_t done = 0;
    for (size_t len = PIECE_BYTES; status == TRM_OK && len && done < part->bytes; done += len) {
        if (len > part->bytes - done)
            len = (size_t)(part->bytes - done);
        status = file->fs->ops->read_at(file, from + done, piece, len, &len, err);
        if (status == TRM_OK)
            crc = trm_crc32c(crc, piece, len);
        /* A part is read once, and the copy takes half the time if it gets the pages that this frees. */
        if (status == TRM_OK && sink)
            status = file->fs->ops->drop(file, from + done, len, err);
        if (status == TRM_OK && sink)
            status = sink(context, part->offset + done, piece, len, err);
    }
    free(piece);
    if (status == TRM_OK && (done != part->bytes || crc != part->crc))
        return trm_result_parts_damaged(self, (uint32_t)(part - self->at), err);
    return status;
}

trm_status trm_result_parts_read(const trm_result_parts *self, uint32_t index, trm_result_sink *sink,
                                 void *context, trm_err *err)
{
    trm_file *file = NULL;
    trm_status status = trm_result_parts_open_file(self, index, &file, err);
    if (status != TRM_OK)
        return status;
    status = read_checked(self, &self->at[index], file, 0, sink, context, err);
    trm_fs_posix()->ops->close(file);
    return status;
}

trm_status trm_result_parts_verify(const trm_result_parts *self, uint32_t index, trm_file *whole,
                                   trm_err *err)
{
    assert(index < self->count);
    return read_checked(self, &self->at[index], whole, self->at[index].offset, NULL, NULL, err);
}
