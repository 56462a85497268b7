/* The table of rules, against the manual and the parser. */
#include "jobs/model/options/job_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Returns the page at the first row of the table that has this heading. */
static FILE *open_table(const char *name, const char *heading)
{
    char line[4096];
    const char *top = getenv("srcdir");
    snprintf(line, sizeof line, "%s/%s", top ? top : ".", name);
    FILE *page = fopen(line, "re");
    assert_non_null(page);
    while (fgets(line, sizeof line, page) && !strstr(line, heading))
        continue;
    assert_non_null(fgets(line, sizeof line, page));
    return page;
}

static void the_manual_has_every_rule_and_no_other(void **state)
{
    char line[4096], wanted[256];
    FILE *page = open_table("docs/reference/warnings.md", "| rule |");
    for (const trm_rule_row *row = trm_rule_rows; row < trm_rule_rows + TRM_RULES_COUNT; row++) {
        if (row->instead)
            continue;
        const char *at = fgets(line, sizeof line, page), *cells[] = {row->name, row->value[0], row->value[1]};
        assert_non_null(at);
        for (size_t i = 0; i < 3; i++) {
            snprintf(wanted, sizeof wanted, "| `%s`", cells[i]);
            at = strstr(at, wanted);
            assert_non_null(at);
        }
    }
    assert_true(!fgets(line, sizeof line, page) || line[0] != '|');
    fclose(page);
}

static void all_rules_read_back_as_they_are_written(void **state)
{
    trm_spec spec = {0};
    char text[TRM_RULES_TEXT_BYTES];
    for (uint32_t rules = 0; rules <= TRM_RULES_NAMED; rules++) {
        trm_rules_format(text, rules, TRM_RULES_NAMED);
        assert_int_equal(trm_rules_parse(&spec, text, NULL), TRM_OK);
        assert_int_equal(trm_rules_asked(&spec), rules & TRM_RULES_NAMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_manual_has_every_rule_and_no_other),
                                       cmocka_unit_test(all_rules_read_back_as_they_are_written)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
