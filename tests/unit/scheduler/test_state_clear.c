/* scheduler/state/state_clear: what was a job is one, or nobody's, wherever the clearing was cut off. */
#include "scheduler/state/state_clear.h"

#include "jobs/model/names.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <string.h>

#define SEEDS 20u /* of the loss of power, for each place to stop */

/* What a launch needs to go on, and the identity that makes it try. */
static const char *const kept[] = {"/state/identity", "/state/plan", "/state/log/segment"};
#define KEPT (sizeof kept / sizeof kept[0])

static trm_fs *make_state(uint64_t seed)
{
    trm_err err;
    trm_fs *fs = trm_fs_mem_create(seed);
    assert_int_equal(trm_fs_make_dirs(fs, "/state/log", 0, &err), TRM_OK);
    for (unsigned i = 0; i < KEPT; i++)
        assert_int_equal(trm_fs_write_whole(fs, kept[i], "x", 1, 0, &err), TRM_OK);
    return fs;
}

static bool is_there(trm_fs *fs, const char *path)
{
    trm_file *file;
    trm_err err;
    if (fs->ops->open(fs, path, TRM_FS_READ, &file, &err) != TRM_OK)
        return false;
    fs->ops->close(file);
    return true;
}

static void an_identity_has_its_job(void **state)
{
    bool ended = false;
    for (uint64_t changes = 0; !ended; changes++) {
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            trm_err err;
            trm_fs *fs = make_state(seed);
            trm_fs_mem_stop_after(fs, changes);
            ended = trm_state_clear(fs, "/state", &err) == TRM_OK;
            trm_fs_mem_crash(fs);
            for (unsigned i = 1; i < KEPT; i++)
                if (is_there(fs, kept[0]) && !is_there(fs, kept[i]))
                    fail_msg("seed %u: stopped after %u changes, the identity is there, and %s is not",
                             (unsigned)seed, (unsigned)changes, kept[i]);
            assert_int_equal(trm_state_clear(fs, "/state", &err), TRM_OK);
            for (unsigned i = 0; i < KEPT; i++)
                assert_false(is_there(fs, kept[i]));
            trm_fs_mem_destroy(fs);
        }
    }
}

static void files_with_similar_names_stay(void **state)
{
    static const struct {
        const char *path;
        bool stays;
    } files[] = {{"/state/side-12", false},
                 {"/state/side-12.new", false},
                 {"/state/task-starts", false},
                 {"/state/task-starts.4711.new", false},
                 {"/state/task-starts.txt", true},
                 {"/state/split-points-00c0ffee", false},
                 {"/state/split-points-00c0ffee.new", false},
                 {"/state/side-effects.txt", true},
                 {"/state/side-1.csv", true},
                 {"/state/side-", true},
                 {"/state/side-a", true},
                 {"/state/split-points.pdf", true},
                 {"/state/plan.txt", true}};
    trm_fs *fs = make_state(1);
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        trm_err err;
        assert_int_equal(trm_fs_write_whole(fs, files[i].path, "x", 1, 0, &err), TRM_OK);
        assert_int_equal(trm_state_clear(fs, "/state", &err), TRM_OK);
        if (is_there(fs, files[i].path) != files[i].stays)
            fail_msg("%s", files[i].path);
    }
    trm_fs_mem_destroy(fs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_identity_has_its_job),
                                       cmocka_unit_test(files_with_similar_names_stay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
