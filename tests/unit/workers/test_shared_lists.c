#include "workers/runs/shared_lists.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static trm_shared_lists lists;

static bool put(uint32_t task, uint32_t attempt, uint32_t files)
{
    trm_reduce_list list = {0};
    trm_reduce_list_begin(&list, task, attempt);
    for (uint32_t i = 0; i < files; i++)
        trm_reduce_list_file(&list, 0, "/run", &(trm_output_at){.task = i}, false);
    bool has_room = trm_shared_lists_put(&lists, &list);
    trm_reduce_list_close(&list);
    return has_room;
}

static uint32_t files_of(uint32_t task, uint32_t attempt)
{
    size_t len;
    trm_reduce_inputs inputs;
    const uint8_t *bytes =
        trm_shared_lists_find(&lists, &(trm_order){.task = task, .attempt = attempt}, &len);
    if (!bytes)
        return 0;
    assert_int_equal(trm_reduce_inputs_decode(&inputs, bytes, len, "list", NULL), TRM_OK);
    uint32_t files = inputs.files_count;
    trm_reduce_inputs_close(&inputs);
    return files;
}

static void each_attempt_finds_its_own_list_until_that_is_removed(void **state)
{
    memset(&lists, 0, sizeof lists);
    assert_int_equal(files_of(0, 0), 0);
    for (uint32_t i = 0; i < TRM_SHARED_LISTS_MAX; i++)
        assert_true(put(i / 2, i % 2, i + 1));
    assert_false(put(999, 0, 7));
    assert_true(trm_shared_lists_remove(&lists, &(trm_order){0}));
    assert_false(trm_shared_lists_remove(&lists, &(trm_order){0}));
    assert_true(put(999, 0, 7));
    assert_int_equal(files_of(999, 0), 7);
    for (uint32_t i = 1; i < TRM_SHARED_LISTS_MAX; i++)
        assert_int_equal(files_of(i / 2, i % 2), i + 1);
}

static void a_long_list_has_no_room(void **state)
{
    memset(&lists, 0, sizeof lists);
    assert_false(put(1, 0, 1000));
    assert_int_equal(files_of(1, 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_attempt_finds_its_own_list_until_that_is_removed),
        cmocka_unit_test(a_long_list_has_no_room)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
