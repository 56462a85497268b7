/* Runs that were appended to a bundle are found after a loss of power, whatever an earlier master's bundle
 * holds. */
#include "scheduler/state/run_bundles.h"
#include "tests/support/fs_mem.h"

#include <stdlib.h>
#include <string.h>

#define STAGE_DIR "/s/trireme.checkpoint/0"
#define RUNS_MAX 20u

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

/* The run of task i is the first i + 1 bytes. Each batch also has a later attempt that nobody wants. */
static void append(trm_fs *fs, uint32_t task, const uint8_t *bytes)
{
    trm_bundle_work *batch = trm_bundle_append_create(fs, "/s");
    check(batch);
    batch->bundle = 2;
    trm_bundle_append_add(batch, &(trm_transferred){.of.task = task, .run = bytes, .run_len = task + 1});
    trm_bundle_append_add(
        batch, &(trm_transferred){.of = {.task = task / 2, .attempt = 1}, .run = bytes, .run_len = 1});
    batch->work.run(&batch->work);
    check(batch->status == TRM_OK);
    batch->work.destroy(&batch->work);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_err err;
    uint8_t *bundle;
    size_t count, bundle_len;
    if (!len)
        return 0;
    trm_fs *fs = trm_fs_mem_create(len);
    trm_bundle_work *search = trm_bundle_search_create(fs, "/s");
    check(fs && search && trm_fs_make_dir(fs, "/s", 0, &err) == TRM_OK);
    for (uint32_t task = 0; task < len && task < RUNS_MAX; task++) {
        append(fs, task, bytes);
        trm_put_bytes(&search->runs, &(trm_transfer){.task = task}, sizeof(trm_transfer));
    }
    trm_fs_mem_crash(fs);
    check(trm_fs_write_whole(fs, STAGE_DIR "/bundle-1", bytes, len, 0, &err) == TRM_OK);
    check(trm_fs_read_whole(fs, STAGE_DIR "/bundle-2", SIZE_MAX / 2, &bundle, &bundle_len, &err) == TRM_OK);
    check(trm_fs_write_whole(fs, STAGE_DIR "/bundle-0", bundle, bytes[0] % bundle_len, 0, &err) == TRM_OK);
    search->work.run(&search->work);
    check(search->status == TRM_OK);
    for (const trm_transfer *run = trm_bundle_runs(search, &count); count--; run++) {
        check(run->place.bundle == 2 && run->place.bytes == run->task + 1);
        check(memcmp(bundle + run->place.offset, bytes, run->place.bytes) == 0);
    }
    free(bundle);
    search->work.destroy(&search->work);
    trm_fs_mem_destroy(fs);
    return 0;
}
