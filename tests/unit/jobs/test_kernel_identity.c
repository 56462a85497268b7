/* Which changes to a kernel's parameters make another job. tests/releases checks the hashes against those
 * that the releases stored. */
#include "jobs/model/identity/kernel_identity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

/* The bundled job `top`, as released or as a later release might declare it. */
typedef struct top {
    bool bundled, field_is_text, has_new_params;
    char *field, *unit, *quiet; /* -p; NULL: not given */
} top;

static trm_metadata identify(top kernel)
{
    const char *separator = "", *field_text = "2", *unit = "m";
    uint64_t n = 10, field = 2, hash;
    bool quiet = false;
    trm_job job = {.name = "top"};
    trm_declared declared = {.job = &job, .all = {&job}, .jobs = 1};
    trm_declared_param *param = declared.param;
    if (kernel.has_new_params)
        *param++ = (trm_declared_param){"unit", "", TRM_DECLARE_STRING, &unit, false};
    *param++ = (trm_declared_param){"separator", "", TRM_DECLARE_STRING, &separator, false};
    *param++ = (trm_declared_param){"n", "", TRM_DECLARE_U64, &n, false};
    *param++ = kernel.field_is_text
                   ? (trm_declared_param){"field", "", TRM_DECLARE_STRING, &field_text, false}
                   : (trm_declared_param){"field", "", TRM_DECLARE_U64, &field, false};
    if (kernel.has_new_params)
        *param++ = (trm_declared_param){"quiet", "", TRM_DECLARE_BOOL, &quiet, false};
    declared.params_count = (uint32_t)(param - declared.param);

    trm_param_arg given[] = {{"field", kernel.field}, {"unit", kernel.unit}, {"quiet", kernel.quiet}};
    trm_params defaults;
    trm_params_keep(&defaults, &declared);
    for (unsigned i = 0; i < 3; i++)
        if (given[i].value)
            assert_int_equal(trm_params_set(&declared, &given[i], 1, &hash, NULL), TRM_OK);
    trm_metadata metadata = {.name = "top"};
    trm_kernel_identify(&metadata, &defaults, kernel.bundled, &(trm_spec){0});
    return metadata;
}

#define HASH(...) identify((top){.bundled = true, __VA_ARGS__}).params_hash

static void only_a_bundled_kernel_has_a_revision(void **state)
{
    assert_true(trm_kernel_revision(identify((top){.bundled = true}).kernel_crc) >= 1);
    assert_int_equal(identify((top){.bundled = false}).kernel_crc, 0);
    assert_int_equal(trm_kernel_revision(0x12345601), 0);
}

static void released_parameters_are_hashed_like_a_users(void **state)
{
    assert_int_equal(HASH(.field = "3"), identify((top){.field = "3"}).params_hash);
    assert_int_not_equal(HASH(.field = "3"), HASH(.field = "4"));
}

static void a_new_parameter_counts_only_if_it_differs_from_its_default(void **state)
{
    assert_int_equal(HASH(.has_new_params = true), HASH());
    assert_int_equal(HASH(.has_new_params = true, .unit = (char[]){"m"}, .quiet = "no"), HASH());
    assert_int_not_equal(HASH(.has_new_params = true, .unit = "k"), HASH());
    assert_int_not_equal(HASH(.has_new_params = true, .quiet = "yes"), HASH());
    assert_int_not_equal(HASH(.has_new_params = true, .unit = "k"),
                         HASH(.has_new_params = true, .unit = "g"));
}

static void a_number_may_become_a_string(void **state)
{
    assert_int_equal(HASH(.field_is_text = true), HASH());
    assert_int_equal(HASH(.field_is_text = true, .field = "3"), HASH(.field = "3"));
    assert_int_not_equal(HASH(.field_is_text = true, .field = "age"), HASH());
    assert_int_not_equal(HASH(.field_is_text = true, .field = "age"),
                         HASH(.field_is_text = true, .field = "id"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_bundled_kernel_has_a_revision),
        cmocka_unit_test(released_parameters_are_hashed_like_a_users),
        cmocka_unit_test(a_new_parameter_counts_only_if_it_differs_from_its_default),
        cmocka_unit_test(a_number_may_become_a_string),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
