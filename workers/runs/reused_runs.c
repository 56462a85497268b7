/* See reused_runs.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/runs/reused_runs.h"

#include "runtime/base/bytes.h"
#include "workers/runs/run_store.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SLOT_BYTES 20u
#define PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 64)

typedef struct run_id {
    uint32_t task, attempt;
    uint64_t epoch;
    int store_len; /* of the path before the name */
} run_id;

static bool parse_path(const char *path, run_id *out)
{
    const char *slash = strrchr(path, '/');
    if (!slash)
        return false;
    out->store_len = (int)(slash - path);
    return trm_run_name_parse(slash + 1, 'm', &out->task, &out->epoch, &out->attempt);
}

static void name_index(char out[PATH_BYTES], const char *path, const run_id *id)
{
    trm_fs_path(out, "%.*s/reused.e%" PRIu64, id->store_len, path, id->epoch);
}

static void name_runs(char out[PATH_BYTES], const char *path, const run_id *id, uint32_t executor)
{
    trm_fs_path(out, "%.*s/reused.e%" PRIu64 ".x%u", id->store_len, path, id->epoch, executor);
}

/* ---- Writing ---- */

/* If *offset is UINT64_MAX, writes at the end, and sets it. */
static trm_status write_piece(trm_fs *fs, const char *path, uint64_t *offset, const void *bytes, size_t len,
                              trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE, &file, err);
    if (status != TRM_OK)
        return status;
    if (*offset == UINT64_MAX)
        status = fs->ops->size(file, offset, err);
    if (status == TRM_OK)
        status = fs->ops->write_at(file, *offset, bytes, len, err);
    fs->ops->close(file);
    return status;
}

trm_status trm_reused_runs_put(trm_fs *fs, const char *path, uint32_t executor, const void *run, size_t len,
                               trm_err *err)
{
    char name[PATH_BYTES];
    run_id id;
    if (!parse_path(path, &id))
        return trm_err_set(err, TRM_EIO, "'%s' is not the path of a run", path);
    assert(len && len <= TRM_REUSED_RUN_BYTES_MAX);
    uint64_t offset = UINT64_MAX;
    name_runs(name, path, &id, executor);
    trm_status status = write_piece(fs, name, &offset, run, len, err);
    if (status != TRM_OK)
        return status;
    uint8_t slot[SLOT_BYTES];
    trm_store_u64(slot, offset);
    trm_store_u32(slot + 8, id.attempt);
    trm_store_u32(slot + 12, executor);
    trm_store_u32(slot + 16, (uint32_t)len);
    offset = (uint64_t)id.task * SLOT_BYTES;
    name_index(name, path, &id);
    return write_piece(fs, name, &offset, slot, sizeof slot, err);
}

/* ---- Reading ---- */

typedef struct loaded_run {
    trm_file base;
    size_t len;
    uint8_t bytes[];
} loaded_run;

static const trm_fs_ops *inner_ops;
static trm_fs_ops loaded_ops;
static trm_fs loaded_fs = {&loaded_ops};

static trm_status read_piece(trm_fs *fs, const char *path, uint64_t offset, void *out, size_t len,
                             trm_err *err)
{
    trm_file *file;
    trm_status status = inner_ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    size_t got = 0;
    status = inner_ops->read_at(file, offset, out, len, &got, err);
    inner_ops->close(file);
    return status == TRM_OK && got < len ? TRM_ELOST : status;
}

static trm_status load(trm_fs *fs, const char *path, const run_id *id, trm_file **out, trm_err *err)
{
    char name[PATH_BYTES];
    uint8_t slot[SLOT_BYTES];
    name_index(name, path, id);
    trm_status status = read_piece(fs, name, (uint64_t)id->task * SLOT_BYTES, slot, sizeof slot, err);
    if (status != TRM_OK)
        return status;
    uint64_t offset = trm_load_u64(slot);
    size_t len = trm_load_u32(slot + 16);
    if (!len || len > TRM_REUSED_RUN_BYTES_MAX || trm_load_u32(slot + 8) != id->attempt ||
        offset > INT64_MAX / 2)
        return TRM_ELOST;
    loaded_run *made = malloc(sizeof *made + len);
    if (!made)
        return trm_err_set(err, TRM_ENOMEM, "no memory to open a run");
    *made = (loaded_run){.base = {.fs = &loaded_fs}, .len = len};
    name_runs(name, path, id, trm_load_u32(slot + 12));
    status = read_piece(fs, name, offset, made->bytes, len, err);
    if (status == TRM_OK)
        *out = &made->base;
    else
        free(made);
    return status;
}

static trm_status open_any(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    run_id id;
    if (flags == TRM_FS_READ && parse_path(path, &id)) {
        trm_status status = load(fs, path, &id, out, err);
        if (status != TRM_ELOST)
            return status;
    }
    return inner_ops->open(fs, path, flags, out, err);
}

static void close_any(trm_file *file)
{
    if (file->fs == &loaded_fs)
        free(file);
    else
        inner_ops->close(file);
}

static trm_status read_any(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got, trm_err *err)
{
    if (file->fs != &loaded_fs)
        return inner_ops->read_at(file, offset, out, len, got, err);
    const loaded_run *run = (const loaded_run *)file;
    size_t left = offset < run->len ? run->len - offset : 0;
    *got = len < left ? len : left;
    if (*got)
        memcpy(out, run->bytes + offset, *got);
    return TRM_OK;
}

static trm_status get_size(trm_file *file, uint64_t *out, trm_err *err)
{
    if (file->fs != &loaded_fs)
        return inner_ops->size(file, out, err);
    *out = ((const loaded_run *)file)->len;
    return TRM_OK;
}

trm_fs *trm_reused_runs_fs(trm_fs *inner)
{
    static trm_fs_ops ops;
    static trm_fs fs = {&ops};
    assert(inner != &fs);
    inner_ops = inner->ops;
    loaded_ops = (trm_fs_ops){.close = close_any, .read_at = read_any, .size = get_size};
    ops = *inner->ops;
    ops.open = open_any;
    ops.close = close_any;
    ops.read_at = read_any;
    ops.size = get_size;
    return &fs;
}
