/* jobs/reuse/code_version: which libraries make another version. */
#include "jobs/reuse/code_version.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

/* 0.6.0 has left out libstdc++ if a preloaded allocator needed it too. */
static void a_stored_version_may_lack_only_a_linked_library(void **state)
{
    trm_code_version stored = {};
    trm_library library = {.version = 5, .is_linked = true, .path = "/opt/libstdc++.so.6"};
    trm_version_part linked = trm_version_part_of_library(&library);
    library.is_linked = false;
    trm_version_part opened = trm_version_part_of_library(&library);
    assert_true(trm_code_version_has(&stored, &linked));
    assert_false(trm_code_version_has(&stored, &opened));
    assert_true(TRM_PUSH(&stored.parts, linked));
    linked.value++;
    assert_false(trm_code_version_has(&stored, &linked));
    trm_code_version_close(&stored);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_stored_version_may_lack_only_a_linked_library)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
