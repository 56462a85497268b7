/* workers/executor/shared_plan: executors map one image of a large plan, or else keep their own. */
#include "config.h"

#include "tests/support/temp_tree.h"
#include "workers/executor/shared_plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <sys/stat.h>

static temp_tree tree;
static trm_writer saved;
static uint32_t crc;
static char image[1024];

/* Each file is in blocks, and a task begins in its middle. */
static void save_plan(uint32_t files)
{
    trm_plan plan = {
        .sources_count = 1, .source = {{.files_end = files, .tasks_end = files + 1}}, .tasks = files + 1};
    plan.begin = calloc(files + 2, sizeof *plan.begin);
    plan.unpacked = calloc(files + 2, sizeof *plan.unpacked);
    for (uint32_t i = 0; i < files; i++) {
        char path[64];
        snprintf(path, sizeof path, "/data/%u/reads.gz", i * 7919);
        trm_plan_file file = {.path = path, .bytes = 100, .inode = i, .whole = true, .blocks = true};
        assert_int_equal(trm_plan_add_file(&plan, &file, NULL), TRM_OK);
        plan.begin[i + 1] = 100ull * i + 50;
        plan.unpacked[i + 1] = i % 2 ? i : TRM_UNPACKED_UNKNOWN;
    }
    assert_int_equal(trm_plan_lay_files(&plan, NULL), TRM_OK);
    plan.begin[files + 1] = plan.bytes;
    trm_plan_find_scans(&plan);
    assert_int_equal(trm_plan_save(&plan, trm_fs_posix(), tree.path, &crc, NULL), TRM_OK);
    trm_writer_reset(&saved);
    trm_plan_encode(&plan, &saved);
    trm_plan_close(&plan);
}

static int open_tree(void **state)
{
    temp_tree_init(&tree);
    snprintf(image, sizeof image, "%s", temp_tree_name(&tree, TRM_SHARED_PLAN_NAME));
    save_plan(1000);
    return 0;
}

static int close_tree(void **state)
{
    trm_writer_close(&saved);
    temp_tree_close(&tree);
    return 0;
}

static void load(trm_shared_plan *out, const char *run_store)
{
    trm_writer again = {0};
    assert_int_equal(trm_shared_plan_load(out, trm_fs_posix(), tree.path, crc, run_store, NULL), TRM_OK);
    trm_plan_encode(&out->plan, &again);
    assert_int_equal(again.len, saved.len);
    assert_memory_equal(again.data, saved.data, saved.len);
    assert_int_equal(out->plan.crc, crc);
    trm_writer_close(&again);
}

static bool is_mapped(const char *run_store)
{
    trm_shared_plan plan;
    load(&plan, run_store);
    bool mapped = plan.image != NULL;
    trm_shared_plan_close(&plan);
    return mapped;
}

static void only_the_first_decodes_the_plan(void **state)
{
    static const char zeros[TRM_SHARED_PLAN_BYTES_MIN];
    assert_true(is_mapped(tree.path));
    temp_tree_file(&tree, TRM_PLAN_NAME, zeros, sizeof zeros);
    assert_true(is_mapped(tree.path));
    assert_int_equal(unlink(image), 0);
    assert_int_equal(
        trm_shared_plan_load(&(trm_shared_plan){0}, trm_fs_posix(), tree.path, crc, tree.path, NULL),
        TRM_ECORRUPT);
}

static void a_damaged_or_foreign_image_is_replaced(void **state)
{
    assert_true(is_mapped(tree.path));
    for (size_t i = 0; i < 30; i++) {
        uint8_t *bytes;
        size_t len;
        assert_int_equal(trm_fs_read_whole(trm_fs_posix(), image, SIZE_MAX / 2, &bytes, &len, NULL), TRM_OK);
        size_t at = i < 20 ? i : (len - 1) * (i - 19) / 10;
        bytes[at] ^= 1;
        temp_tree_file(&tree, TRM_SHARED_PLAN_NAME, bytes, i % 3 ? len : at);
        free(bytes);
        assert_true(is_mapped(tree.path));
    }
    save_plan(1001);
    assert_true(is_mapped(tree.path));
}

static void an_executor_can_do_without_the_image(void **state)
{
    trm_shared_plan first;
    assert_false(is_mapped("/nonexistent"));
    load(&first, tree.path);
    assert_false(is_mapped(tree.path)); /* its address is taken */
    trm_shared_plan_close(&first);
    assert_true(unlink(image) == 0 && mkdir(image, 0700) == 0);
    assert_false(is_mapped(tree.path));
    assert_int_equal(rmdir(image), 0);
    save_plan(10);
    assert_false(is_mapped(tree.path));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_first_decodes_the_plan, open_tree, close_tree),
        cmocka_unit_test_setup_teardown(a_damaged_or_foreign_image_is_replaced, open_tree, close_tree),
        cmocka_unit_test_setup_teardown(an_executor_can_do_without_the_image, open_tree, close_tree),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
