/* runtime/base/decimal: numbers are read and written with a point, whatever the locale of the program that a
 * job is linked into: parameters, durations, totals, parts. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/options/params.h"
#include "jobs/model/results/total.h"
#include "tests/support/temp_tree.h"
#include "workers/task/part_writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include <locale.h>

static void read_and_written(void)
{
    double x = 0.5;
    trm_declared declared = {
        .params_count = 1,
        .param = {{.name = "x", .type = TRM_DECLARE_F64, .variable = &x}},
    };
    trm_param_arg arg = {(char[]){"x"}, (char[]){"0.75"}};
    uint64_t hash;
    trm_err err;
    char out[TRM_TOTAL_TEXT_BYTES];
    trm_param_text(&declared.param[0], out, sizeof out);
    assert_string_equal(out, "0.5");
    assert_int_equal(trm_params_set(&declared, &arg, 1, &hash, &err), TRM_OK);
    assert_true(x == 0.75);
    arg.value = (char[]){"0,75"};
    assert_int_equal(trm_params_set(&declared, &arg, 1, &hash, &err), TRM_EUSAGE);
    uint64_t ms, bytes;
    assert_true(trm_parse_duration_ms("1.5s", &ms));
    assert_int_equal(ms, 1500);
    assert_true(trm_parse_size("2KIB", &bytes));
    assert_int_equal(bytes, 2048);
    double number = 0.1;
    out[trm_number_format('f', &number, out)] = 0;
    assert_string_equal(out, "0.1");
    trm_exact_total total = {{0}};
    trm_total_add(&total, -2.5);
    trm_total_text(&total, out);
    assert_string_equal(out, "-2.5");
}

static void as_it_is(void **state)
{
    read_and_written();
}

static void with_a_decimal_comma(void **state)
{
    temp_tree tree;
    char command[2000];
    temp_tree_init(&tree);
    snprintf(command, sizeof command, "localedef -i de_DE -f UTF-8 %s/de_DE.UTF-8 >%s/said 2>&1", tree.path,
             tree.path);
    setenv("LOCPATH", tree.path, 1);
    bool there = system(command) == 0 && setlocale(LC_ALL, "de_DE.UTF-8");
    if (there) {
        snprintf(command, sizeof command, "%.1f", 0.5);
        assert_string_equal(command, "0,5");
        read_and_written();
        snprintf(command, sizeof command, "%.1f", 0.5); /* and the program keeps its own */
        assert_string_equal(command, "0,5");
    }
    setlocale(LC_ALL, "C");
    temp_tree_close(&tree);
    if (!there)
        skip(); /* no localedef here, or not the sources of locales */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_it_is),
        cmocka_unit_test(with_a_decimal_comma),
    };
    return cmocka_run_group_tests_name("decimal", tests, NULL, NULL);
}
