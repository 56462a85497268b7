/* jobs/model/stages/values. */
#include "config.h"

#include "jobs/model/stages/values.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const uint8_t bytes[TRM_LISTED_BYTES_MAX] = {1, 2, 3};

static void add(trm_values *to, trm_value value)
{
    assert_int_equal(trm_values_add(to, &value), TRM_OK);
}

static void a_list_travels_in_whole_entries_and_the_later_one_counts(void **state)
{
    trm_values all = {0}, copy = {0};
    trm_value found;
    for (uint64_t key = 1; key < 41; key += 2)
        add(&all, (trm_value){.key = key, .bytes = bytes, .len = sizeof bytes - key});
    add(&all,
        (trm_value){
            .key = 3, .form = TRM_VALUE_APPENDED, .digest = 9, .file = 12, .offset = 1ull << 40, .len = 5});
    add(&all, (trm_value){.key = 20, .form = TRM_VALUE_RELEASED});
    while (copy.entries.len < all.entries.len) {
        size_t len = trm_values_next_len(&all, copy.entries.len);
        assert_in_range(len, 1, TRM_NEW_VALUES_BYTES_MAX);
        assert_int_equal(trm_values_append(&copy, all.entries.data + copy.entries.len, len - 1),
                         TRM_ECORRUPT);
        assert_int_equal(trm_values_append(&copy, all.entries.data + copy.entries.len, len), TRM_OK);
    }
    assert_true(trm_values_find(&copy, 3, &found));
    assert_true(!found.bytes && found.digest == 9 && found.file == 12 && found.offset == 1ull << 40 &&
                found.len == 5);
    assert_true(trm_values_find(&copy, 39, &found));
    assert_memory_equal(found.bytes, bytes, sizeof bytes - 39);
    assert_false(trm_values_find(&copy, 12, &found));
    assert_int_equal(copy.released, 1);
    trm_values_close(&all);
    trm_values_close(&copy);
}

static void a_full_list_takes_only_tiny_values(void **state)
{
    const trm_values none = {0}, full = {.entries.len = TRM_VALUES_FULL_BYTES};
    assert_true(trm_values_may_list(&none, &none, TRM_LISTED_BYTES_MAX));
    assert_false(trm_values_may_list(&none, &none, TRM_LISTED_BYTES_MAX + 1));
    assert_false(trm_values_may_list(&full, &none, TRM_TINY_BYTES_MAX + 1));
    assert_false(trm_values_may_list(&none, &full, TRM_TINY_BYTES_MAX + 1));
    assert_true(trm_values_may_list(&full, &full, TRM_TINY_BYTES_MAX));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_travels_in_whole_entries_and_the_later_one_counts),
        cmocka_unit_test(a_full_list_takes_only_tiny_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
