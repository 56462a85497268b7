/* See side_file.h. */
#include "workers/task/side/side_file.h"

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define SIDE_MAGIC 0x4b4d5254u /* "TRMK" */

static trm_status check_path(const trm_executor_env *env, int len, trm_err *err)
{
    if (len > 0 && len < (int)TRM_FS_PATH_BYTES_MAX)
        return TRM_OK;
    return trm_err_set(err, TRM_EOUTPUT, "%s: the path is too long", env->spec->state_dir);
}

trm_status trm_side_path(const trm_executor_env *env, char out[TRM_FS_PATH_BYTES_MAX],
                         const trm_stage *reduces, uint32_t data, trm_err *err)
{
    int len = snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s/" TRM_SIDE_NAME "%u.%u", env->spec->state_dir,
                       reduces->begin, data);
    return check_path(env, len, err);
}

trm_status trm_side_path_of_task(const trm_executor_env *env, char out[TRM_FS_PATH_BYTES_MAX], uint32_t task,
                                 trm_err *err)
{
    const trm_stage *side = &env->stages->at[trm_stages_find(env->stages, task)];
    if (trm_stage_gathers(side) && task == side->begin)
        return trm_side_path(env, out, &env->stages->at[side->edge[0].stage], side->source, err);
    int len = snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s/" TRM_SIDE_NAME "%u", env->spec->state_dir, task);
    return check_path(env, len, err);
}

/* ---- Writing ------------------------------------------------------------------------------------ */

static size_t padded(size_t len)
{
    return (len / 8 + 1) * 8;
}

static void put_padded(uint8_t *at, const void *bytes, size_t len)
{
    memset(at + padded(len) - 8, 0, 8);
    if (len)
        memcpy(at, bytes, len);
}

void trm_side_piece_begin(trm_writer *out, bool has_head)
{
    trm_writer_reset(out);
    if (has_head)
        trm_put_u64(out, 0);
}

void trm_side_piece_put(trm_writer *out, const void *key, size_t key_len, const void *value, size_t len)
{
    uint8_t *at = trm_writer_extend(out, 8 + padded(key_len) + padded(len));
    if (!at)
        return;
    trm_store_u32(at, (uint32_t)key_len);
    trm_store_u32(at + 4, (uint32_t)len);
    put_padded(at + 8, key, key_len);
    put_padded(at + 8 + padded(key_len), value, len);
}

void trm_side_piece_end(trm_writer *out, bool has_head, bool is_last)
{
    if (has_head && trm_writer_ok(out)) {
        trm_store_u32(out->data, (uint32_t)out->len + TRM_SIDE_END_BYTES);
        trm_store_u32(out->data + 4, is_last);
    }
    trm_put_u32(out, SIDE_MAGIC);
    trm_put_u32(out, trm_crc32c(0, out->data, out->len));
}

/* ---- Reading ------------------------------------------------------------------------------------ */

bool trm_side_piece_open(trm_side_piece *self, bool has_head)
{
    self->at = has_head ? TRM_SIDE_HEAD_BYTES : 0;
    if (self->len < self->at + TRM_SIDE_END_BYTES)
        return false;
    self->end = self->len - TRM_SIDE_END_BYTES;
    self->is_last = !has_head || trm_load_u32(self->bytes + 4);
    return trm_load_u32(self->bytes + self->end) == SIDE_MAGIC &&
           trm_load_u32(self->bytes + self->end + 4) == trm_crc32c(0, self->bytes, self->end + 4);
}

static trm_status read_length(trm_file *file, uint64_t *out, uint64_t offset, bool has_head, trm_err *err)
{
    uint8_t head[4] = {0};
    size_t got;
    if (!has_head)
        return file->fs->ops->size(file, out, err);
    trm_status status = file->fs->ops->read_at(file, offset, head, sizeof head, &got, err);
    *out = trm_load_u32(head);
    return status;
}

trm_status trm_side_piece_read(trm_side_piece *self, trm_fs *fs, const char *path, uint64_t offset,
                               bool has_head, trm_err *err)
{
    trm_file *file;
    trm_side_piece piece = {0};
    uint64_t len;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = read_length(file, &len, offset, has_head, err);
    if (status == TRM_OK && len && len <= 2 * TRM_SIDE_PARTITION_BYTES_MAX) {
        piece.bytes = malloc(len);
        if (piece.bytes)
            status = fs->ops->read_at(file, offset, piece.bytes, len, &piece.len, err);
        else
            status = trm_err_set(err, TRM_ENOMEM, "no memory to read %s", path);
    }
    fs->ops->close(file);
    if (status == TRM_OK && (!piece.bytes || piece.len != len || !trm_side_piece_open(&piece, has_head)))
        status = trm_err_set(err, TRM_ECORRUPT, "%s is damaged", path);
    if (status == TRM_OK)
        *self = piece;
    else
        free(piece.bytes);
    return status;
}

bool trm_side_piece_next(trm_side_piece *self, trm_record *out)
{
    assert(self->at < self->end); /* so the piece's end covers the two lengths */
    uint8_t *at = self->bytes + self->at;
    size_t key_len = trm_load_u32(at), len = trm_load_u32(at + 4), bytes = 8 + padded(key_len) + padded(len);
    if (bytes > self->end - self->at)
        return false;
    *out = (trm_record){.key = at + 8, .key_len = key_len, .len = len, .path = ""};
    out->value = at + 8 + padded(key_len);
    self->at += bytes;
    return true;
}
