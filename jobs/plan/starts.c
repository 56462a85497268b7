/* See starts.h. */
#include "jobs/plan/starts.h"

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>
#include <stdlib.h>

#define CHECKED_BYTES 20u
#define ENTRY_BYTES (CHECKED_BYTES + 4u)

static uint32_t checksum(const uint8_t *entry, const trm_plan *plan, uint32_t task)
{
    uint8_t number[4];
    trm_store_u32(number, task);
    return trm_crc32c(trm_crc32c(plan->crc, number, sizeof number), entry, CHECKED_BYTES);
}

trm_status trm_starts_save(const trm_task_start *starts, const trm_plan *plan, trm_fs *fs,
                           const char *state_dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint32_t count = plan->scan_end - plan->scan_first;
    uint8_t *bytes = calloc(count, ENTRY_BYTES), *entry = bytes;
    if (!bytes)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the starts of %u tasks", count);
    for (uint32_t i = 0; i < count; i++, entry += ENTRY_BYTES) {
        trm_store_u64(entry, starts[i].begin);
        trm_store_u64(entry + 8, starts[i].unpacked);
        trm_store_u32(entry + 16, starts[i].lines);
        trm_store_u32(entry + CHECKED_BYTES, checksum(entry, plan, plan->scan_first + i));
    }
    trm_fs_path(path, "%s/" TRM_STARTS_NAME, state_dir);
    trm_status status =
        trm_fs_write_whole(fs, path, bytes, (size_t)count * ENTRY_BYTES, TRM_FS_CONCURRENT, err);
    free(bytes);
    return status;
}

/* A scan moves a start forward within its file. Returns TRM_ECORRUPT, without a message, for anything else.
 */
static trm_status read_start(trm_task_start *out, const trm_plan *plan, uint32_t task, trm_fs *fs,
                             trm_file *file, trm_err *err)
{
    uint8_t entry[ENTRY_BYTES];
    trm_piece piece;
    size_t got = 0;
    *out = trm_plan_start(plan, task);
    if (!trm_plan_needs_scan(plan, task, &piece))
        return TRM_OK;
    uint64_t at = (uint64_t)(task - plan->scan_first) * ENTRY_BYTES;
    trm_status status = fs->ops->read_at(file, at, entry, sizeof entry, &got, err);
    if (status != TRM_OK)
        return status;
    if (got < sizeof entry || trm_load_u32(entry + CHECKED_BYTES) != checksum(entry, plan, task))
        return TRM_ECORRUPT;
    *out = (trm_task_start){trm_load_u64(entry), trm_load_u64(entry + 8), trm_load_u32(entry + 16)};
    bool fits = out->begin >= plan->begin[task] && out->begin <= piece.file->begin + piece.file->bytes;
    return fits ? TRM_OK : TRM_ECORRUPT;
}

trm_status trm_starts_load(trm_task_start starts[2], const trm_plan *plan, uint32_t task, trm_fs *fs,
                           const char *state_dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_file *file = NULL;
    trm_fs_path(path, "%s/" TRM_STARTS_NAME, state_dir);
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status == TRM_OK) {
        status = read_start(&starts[0], plan, task, fs, file, err);
        if (status == TRM_OK)
            status = read_start(&starts[1], plan, task + 1, fs, file, err);
        fs->ops->close(file);
    }
    if (status == TRM_ELOST || status == TRM_ECORRUPT ||
        (status == TRM_OK && starts[0].begin > starts[1].begin))
        return trm_err_set(err, TRM_EINPUT, "%s is missing or damaged: remove the output and start again",
                           path);
    return status;
}
