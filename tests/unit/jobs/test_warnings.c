/* jobs/model/warnings/warnings, and their way through the job table. */
#include "jobs/table/table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static trm_named_warning last;

static unsigned count_of(const trm_warnings *list)
{
    unsigned count = 0;
    for (uint32_t at = 0; trm_warnings_next(list, &at, &last);)
        count++;
    return count;
}

static void add(trm_warnings *list, uint32_t kind, unsigned name, int text_len)
{
    trm_named_warning one = {.kind = kind};
    snprintf(one.name, sizeof one.name, "n%u", name);
    snprintf(one.text, sizeof one.text, "%*u", text_len, kind);
    trm_warnings_add(list, &one);
}

static void only_the_end_of_a_format_is_a_name(void **state)
{
    trm_warnings list = {0};
    trm_warnings_addf(&list, "a [b] c");
    trm_warnings_addf(&list, "a[i]");
    trm_warnings_addf(&list, "a [%s]", "b");
    trm_warnings_addf(&list, "a [0-9]");
    for (uint32_t at = 0; trm_warnings_next(&list, &at, &last);)
        assert_string_equal(last.name, "kernel");
    trm_warnings_addf(&list, "%2000d [long-1]", 1);
    assert_int_equal(count_of(&list), 5);
    assert_string_equal(last.name, "long-1");
}

static void a_long_list_loses_no_name_in_silence(void **state)
{
    trm_warnings list = {0}, copy = {0};
    for (uint32_t kind = 0; kind < 40; kind++)
        add(&list, kind, 0, 1);
    add(&list, 0, 1, 1);
    assert_int_equal(count_of(&list), TRM_WARNING_KINDS_MAX + 1);
    for (unsigned name = 2; name < 40; name++)
        add(&list, 0, name, 1000);
    count_of(&list);
    assert_string_equal(last.name, "kernel");
    trm_warnings_addf(&list, "%1000d [overlap]", 1);
    count_of(&list);
    assert_string_equal(last.name, "overlap");
    for (unsigned name = 40; name < 400; name++)
        add(&list, 0, name, 1);
    assert_true(trm_warnings_merge(&copy, list.bytes, list.len));
    assert_memory_equal(&copy, &list, sizeof list);
}

static void a_snapshot_keeps_what_the_log_has_warned_of(void **state)
{
    trm_warnings list = {0};
    trm_table table, restored;
    trm_writer out = {0};
    trm_table_init(&table);
    trm_table_init(&restored);
    add(&list, 7, 7, 7);
    for (uint32_t len = 1; len <= list.len; len++) {
        trm_command_begin(&out, TRM_COMMAND_WARN, 0);
        trm_put_blob(&out, list.bytes, len);
        assert_int_equal(trm_table_apply(&table, out.data, out.len, NULL, NULL) == TRM_OK, len == list.len);
    }
    trm_writer_reset(&out);
    trm_table_encode(&table, &out);
    assert_int_equal(trm_table_decode(&restored, out.data, out.len, NULL), TRM_OK);
    assert_memory_equal(&restored.warnings, &list, sizeof list);
    trm_writer_close(&out);
    trm_table_close(&table);
    trm_table_close(&restored);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_end_of_a_format_is_a_name),
        cmocka_unit_test(a_long_list_loses_no_name_in_silence),
        cmocka_unit_test(a_snapshot_keeps_what_the_log_has_warned_of),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
