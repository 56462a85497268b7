/* Linked into every test: TRM_TEST_CASE=PATTERN selects cmocka's cases by name, with * and ?.
 * TRM_TEST_OMIT leaves some out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void select_cases(void)
{
    const char *pattern = getenv("TRM_TEST_CASE");
    if (pattern && pattern[0])
        cmocka_set_test_filter(pattern);
    cmocka_set_skip_filter(getenv("TRM_TEST_OMIT"));
}
