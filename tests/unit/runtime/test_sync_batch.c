/* runtime/os/sync_batch, with a power cut at each of its calls. */
#include "config.h"

#include "runtime/os/sync_batch.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char *const paths[] = {"/d/before", "/d/seal", "/d/below/after"};

static bool write_all(trm_fs *real)
{
    trm_sync_batch batch;
    trm_err err;
    trm_fs *fs = trm_sync_batch_begin(&batch, real, paths[1]);
    trm_status status = trm_fs_make_dirs(fs, "/d/below", 0, &err);
    for (unsigned i = 0; i < 3 && status == TRM_OK; i++)
        status = trm_fs_write_whole(fs, paths[i], paths[i], strlen(paths[i]), 0, &err);
    if (status == TRM_OK)
        status = trm_sync_batch_end(&batch, &err);
    trm_sync_batch_close(&batch);
    return status == TRM_OK;
}

static trm_status check(trm_fs *fs, const char *path)
{
    uint8_t *bytes = NULL;
    size_t len;
    trm_status status = trm_fs_read_whole(fs, path, 4096, &bytes, &len, NULL);
    if (status == TRM_OK && (len != strlen(path) || memcmp(bytes, path, len) != 0))
        status = TRM_ECORRUPT;
    free(bytes);
    return status;
}

static void where_the_seal_is_all_files_are_whole(void **state)
{
    unsigned ended = 0;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        trm_fs *fs = trm_fs_mem_create(seed);
        trm_fs_mem_stop_after(fs, seed % 40);
        bool has_ended = write_all(fs);
        trm_fs_mem_crash(fs);
        for (unsigned i = 0; i < 3 && (has_ended || check(fs, paths[1]) != TRM_ELOST); i++)
            assert_int_equal(check(fs, paths[i]), TRM_OK);
        ended += has_ended;
        trm_fs_mem_destroy(fs);
    }
    assert_in_range(ended, 100, 900);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(where_the_seal_is_all_files_are_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
