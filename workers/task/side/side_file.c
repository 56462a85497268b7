/* See side_file.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/side/side_file.h"

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"
#include "workers/task/shared/value_file.h"
#include "workers/task/side/page_out.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define SIDE_MAGIC 0x4b4d5254u /* "TRMK" */
#define PAGED_BYTES_MIN (16u << 10)

/* The stage of reduces whose whole data set the task saves, or NULL if it saves a part. */
static const trm_stage *whole_of(const trm_stages *stages, const trm_stage *side, uint32_t task)
{
    return trm_stage_gathers(side) && task == side->begin ? &stages->at[side->edge[0].stage] : NULL;
}

uint64_t trm_side_key_of_task(const trm_stages *stages, uint32_t task)
{
    const trm_stage *side = &stages->at[trm_stages_find(stages, task)],
                    *reduces = whole_of(stages, side, task);
    return reduces ? trm_side_key(reduces->begin, side->source) : trm_side_key(task, TRM_DATA_SETS_MAX);
}

void trm_side_place_find(trm_side_place *out, const trm_executor_env *env, uint32_t task)
{
    const trm_stage *side = &env->stages->at[trm_stages_find(env->stages, task)],
                    *reduces = whole_of(env->stages, side, task);
    const char *dir = env->spec->state_dir;
    out->value = (trm_value){0};
    out->is_known =
        trm_values_find(&env->calls->values, trm_side_key_of_task(env->stages, task), &out->value);
    if (out->value.bytes)
        snprintf(out->path, sizeof out->path, "a data set in the job's log");
    else if (out->is_known)
        trm_value_file_path(out->path, dir, out->value.file);
    else if (reduces)
        snprintf(out->path, sizeof out->path, "%.4060s/" TRM_SIDE_NAME "%u.%u", dir, reduces->begin,
                 side->source);
    else
        snprintf(out->path, sizeof out->path, "%.4060s/" TRM_SIDE_NAME "%u", dir, task);
}

bool trm_side_is_listed(const trm_executor_env *env, uint32_t stage)
{
    trm_value value;
    const trm_stage *at = &env->stages->at[stage];
    return trm_stage_gathers(at) &&
           trm_values_find(&env->calls->values, trm_side_key_of_task(env->stages, at->begin), &value) &&
           value.bytes;
}

uint32_t trm_side_digest(const trm_executor_env *env, uint32_t stage)
{
    trm_value value;
    uint32_t digest = 0;
    for (uint32_t task = env->stages->at[stage].begin; task < env->stages->at[stage].end; task++)
        if (trm_values_find(&env->calls->values, trm_side_key_of_task(env->stages, task), &value))
            digest = trm_crc32c(digest, &value.digest, sizeof value.digest);
    return digest;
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

/* A piece lies in its pages as it does in its file's. */
static size_t page_offset(uint64_t at)
{
    return at % (size_t)getpagesize();
}

static void allocate(trm_side_piece *self, size_t len, uint64_t offset, bool may_page_out)
{
    if (!may_page_out || len < PAGED_BYTES_MIN) {
        self->bytes = malloc(len);
        return;
    }
    size_t bytes = page_offset(offset) + len;
    uint8_t *pages =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    if (pages == MAP_FAILED)
        return;
    self->bytes = pages + page_offset(offset);
    self->mapped_bytes = bytes;
}

void trm_side_piece_close(trm_side_piece *self)
{
    if (self->mapped_bytes)
        munmap(self->bytes - page_offset((uintptr_t)self->bytes), self->mapped_bytes);
    else
        free(self->bytes);
    *self = (trm_side_piece){0};
}

void trm_side_piece_page_out(const trm_side_piece *self, const trm_side_place *from, uint64_t offset,
                             const char *scratch)
{
    trm_side_piece copy = *self;
    size_t before = page_offset(from->value.offset + offset);
    bool is_unchanged = trm_side_piece_open(&copy, false);
    if (is_unchanged)
        trm_page_out_to_origin(self->bytes - before, self->mapped_bytes, from->path,
                               from->value.offset + offset - before);
    else
        trm_page_out_to_scratch(self->bytes - before, self->mapped_bytes, scratch);
}

/* Leaves the piece without a length if the file has none there. */
static trm_status read_file(trm_side_piece *self, trm_fs *fs, const trm_side_place *from, uint64_t offset,
                            bool has_head, bool may_page_out, trm_err *err)
{
    trm_file *file;
    uint64_t len = from->value.len;
    size_t got = 0;
    trm_status status = fs->ops->open(fs, from->path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status == TRM_ELOST && from->is_known ? TRM_EIO : status;
    if (has_head || !from->is_known)
        status = read_length(file, &len, offset, has_head, err);
    if (status == TRM_OK && len && len <= 2 * TRM_SIDE_PARTITION_BYTES_MAX) {
        allocate(self, len, offset, may_page_out);
        if (self->bytes)
            status = fs->ops->read_at(file, offset, self->bytes, len, &got, err);
        else
            status = trm_err_set(err, TRM_ENOMEM, "no memory to read %s", from->path);
    }
    fs->ops->close(file);
    self->len = got == len ? got : 0;
    return status;
}

static trm_status copy_listed(trm_side_piece *self, const trm_value *from, trm_err *err)
{
    self->bytes = malloc(from->len + 1);
    if (!self->bytes)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read a data set");
    self->len = from->len;
    memcpy(self->bytes, from->bytes, from->len);
    return TRM_OK;
}

trm_status trm_side_piece_read(trm_side_piece *self, trm_fs *fs, const trm_side_place *from, uint64_t offset,
                               bool has_head, bool may_page_out, trm_err *err)
{
    trm_side_piece piece = {0};
    trm_status status = TRM_OK;
    if (!from->value.bytes)
        status = read_file(&piece, fs, from, from->value.offset + offset, has_head, may_page_out, err);
    else if (!offset)
        status = copy_listed(&piece, &from->value, err);
    if (status == TRM_OK && (!piece.bytes || !trm_side_piece_open(&piece, has_head)))
        status = trm_err_set(err, TRM_ECORRUPT, "%s is damaged", from->path);
    if (status == TRM_OK)
        *self = piece;
    else
        trm_side_piece_close(&piece);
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
