/* A file of a checkpoint from outside, as it is and with a good trailer. Only the second may be restored. */
#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"
#include "workers/checkpoint/saved_run.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

static bool restores(const uint8_t *bytes, size_t len)
{
    trm_err err;
    trm_fs *fs = trm_fs_mem_create(1);
    trm_run_places places = {.fs = fs, .state_dir = "/s", .run_store = "/s", .is_cancelled = &(bool){false}};
    check(fs && trm_fs_make_dirs(fs, "/s/trireme.checkpoint/0", 0, &err) == TRM_OK);
    check(trm_fs_write_whole(fs, "/s/trireme.checkpoint/0/0.a0", bytes, len, 0, &err) == TRM_OK);
    trm_status status = trm_saved_run_transfer(&places, &(trm_transfer){.restores = true}, &err);
    check(status == TRM_OK || status == TRM_ECORRUPT || status == TRM_EVERSION);
    trm_fs_mem_destroy(fs);
    return status == TRM_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_writer good = {0};
    check(!restores(bytes, len) || trm_load_u32(bytes + len - 4) == trm_crc32c(0, bytes, len - 4));
    trm_put_bytes(&good, bytes, len);
    trm_put_bytes(&good, "TRMC", 4);
    trm_put_u32(&good, 1);
    trm_put_u64(&good, 0);
    trm_put_u32(&good, trm_crc32c(0, good.data, good.len));
    check(restores(good.data, good.len));
    trm_writer_close(&good);
    return 0;
}
