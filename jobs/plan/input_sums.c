/* See input_sums.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/input_sums.h"

#include "jobs/model/identity/version_files.h"
#include "jobs/plan/input_file.h"
#include "runtime/base/diag.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/parallel.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#define NAME "inputs"
#define ENTRY_BYTES 24u
#define FILE_BYTES_MAX ((size_t)(TRM_PLAN_FILES_MAX + 1) * ENTRY_BYTES)

/* ---- Taking and comparing ---- */

static bool is_sampled_whole(const trm_plan_file *file)
{
    return file->sample_crc && file->bytes <= TRM_FILE_SAMPLE_BYTES;
}

bool trm_input_has_sum(const trm_plan_file *file)
{
    return file->content_crc || is_sampled_whole(file);
}

static bool is_worth_reading(const trm_plan *plan, uint32_t source)
{
    const trm_plan_source *of = &plan->source[source];
    uint32_t first = trm_plan_first_file(plan, source);
    uint64_t bytes = 0;
    if (of->task_records && !trm_form_is_per_file(of->form.form))
        return true;
    if (of->files_end - first > TRM_SMALL_SOURCE_FILES_MAX)
        return false;
    for (uint32_t i = first; i < of->files_end; i++)
        bytes += plan->files[i].bytes;
    return bytes <= TRM_SMALL_SOURCE_BYTES_MAX;
}

static trm_status take_sum(void *files, uint32_t index, trm_err *err)
{
    trm_plan_file *file = (trm_plan_file *)files + index;
    if (is_sampled_whole(file))
        return TRM_OK;
    TRM_FILE_CALL("read", file->path);
    int fd = trm_shared_open(file->path, 0);
    if (fd < 0)
        return TRM_OK;
    uint32_t crc = trm_file_sum(fd, file->bytes);
    if (trm_input_file_check(file, fd, NULL) == TRM_OK)
        file->content_crc = crc;
    close(fd);
    return TRM_OK;
}

bool trm_input_sums_take(trm_plan *plan)
{
    bool has_any = false;
    for (uint32_t source = 0; source < plan->sources_count + plan->sides_count; source++) {
        uint32_t first = trm_plan_first_file(plan, source), end = plan->source[source].files_end;
        if (first == end || !is_worth_reading(plan, source))
            continue;
        trm_parallel(end - first, take_sum, plan->files + first, &(trm_err){0});
        for (uint32_t i = first; i < end; i++)
            has_any |= plan->files[i].content_crc != 0;
    }
    return has_any;
}

bool trm_input_has_same_bytes(const trm_plan_file *planned, const trm_plan_file *now)
{
    assert(trm_input_has_sum(planned));
    if (is_sampled_whole(planned) && now->sample_crc && now->bytes == planned->bytes)
        return now->sample_crc == planned->sample_crc;
    TRM_FILE_CALL("read", now->path);
    int fd = trm_input_file_open(now);
    if (fd < 0)
        return false;
    bool is_same;
    if (planned->content_crc)
        is_same = trm_file_sum(fd, planned->bytes) == planned->content_crc;
    else
        is_same = trm_file_sample(fd, planned->bytes) == planned->sample_crc;
    close(fd);
    return is_same;
}

/* ---- The file ---- */

trm_status trm_input_sums_save(const trm_plan *plan, uint32_t plan_crc, trm_fs *fs, const char *state_dir,
                               trm_err *err)
{
    trm_writer out = {0};
    trm_frame_begin(&out, TRM_FRAME_INPUT_SUMS);
    trm_put_u32(&out, plan_crc);
    for (uint32_t i = 0; i < plan->files_count; i++) {
        const trm_plan_file *file = &plan->files[i];
        if (!trm_input_has_sum(file))
            continue;
        trm_put_u32(&out, i);
        trm_put_u32(&out, file->content_crc);
        trm_put_u64(&out, file->mtime_ns);
        trm_put_u64(&out, file->inode);
    }
    trm_frame_end(&out, 0);
    trm_status status = trm_version_file_write(fs, state_dir, NAME, &out, err);
    trm_writer_close(&out);
    return status;
}

static bool has_good_entries(const trm_plan *plan, trm_reader in)
{
    while (trm_reader_ok(&in) && trm_reader_left(&in)) {
        const uint8_t *entry = trm_get_bytes(&in, ENTRY_BYTES);
        if (entry && trm_load_u32(entry) >= plan->files_count)
            return false;
    }
    return trm_reader_done(&in);
}

bool trm_input_sums_apply(trm_plan *plan, const uint8_t *bytes, size_t len)
{
    trm_reader in;
    trm_frame_open(&in, NULL, TRM_FRAME_INPUT_SUMS, bytes, len, NULL);
    if (trm_get_u32(&in) != plan->crc || !has_good_entries(plan, in))
        return false;
    while (trm_reader_left(&in)) {
        trm_plan_file *file = &plan->files[trm_get_u32(&in)];
        file->content_crc = trm_get_u32(&in);
        file->mtime_ns = trm_get_u64(&in);
        file->inode = trm_get_u64(&in);
    }
    return true;
}

trm_status trm_input_sums_load(trm_plan *plan, trm_fs *fs, const char *state_dir, trm_err *err)
{
    uint8_t *bytes;
    size_t len;
    if (!plan->files_count)
        return TRM_OK;
    trm_status status = trm_version_file_read(&bytes, &len, fs, state_dir, NAME, FILE_BYTES_MAX, err);
    if (bytes && !trm_input_sums_apply(plan, bytes, len))
        trm_debug("ignoring the checksums of the inputs in '%s': they are not those of this plan", state_dir);
    free(bytes);
    return status;
}
