/* jobs/model/results/counters and jobs/model/names. */
#include "jobs/model/results/counters.h"
#include "jobs/model/names.h"
#include "jobs/model/results/manifest.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

static void every_counter_has_a_name(void **state)
{
    for (unsigned i = 0; i < TRM_COUNTER_COUNT; i++) {
        assert_non_null(trm_counter_name(i));
        for (unsigned j = 0; j < i; j++)
            assert_string_not_equal(trm_counter_name(i), trm_counter_name(j));
    }
    assert_null(trm_counter_name(TRM_COUNTER_COUNT));
    assert_null(trm_counter_name(UINT32_MAX));
}

static void counters_round_trip(void **state)
{
    trm_counters some = {{0}}, found;
    some.value[0] = 1;
    some.value[1] = UINT64_MAX;
    some.value[TRM_COUNTER_SPILLS] = 300;
    some.value[TRM_COUNTER_COUNT - 1] = 7;
    trm_writer writer;
    trm_writer_init(&writer);
    trm_counters_encode(&some, &writer);
    for (size_t len = 0; len <= writer.len; len++) {
        trm_reader in;
        trm_reader_init(&in, writer.data, len);
        memset(&found, 1, sizeof found);
        trm_counters_decode(&found, &in);
        assert_int_equal(trm_reader_done(&in), len == writer.len);
    }
    assert_memory_equal(&some, &found, sizeof some);
    trm_counters_add(&found, &some);
    for (unsigned i = 0; i < TRM_COUNTER_COUNT; i++)
        assert_int_equal(found.value[i], 2 * some.value[i]);
    trm_writer_reset(&writer);
    trm_counters_encode(&(trm_counters){{0}}, &writer);
    assert_int_equal(writer.len, 1);
    trm_writer_close(&writer);
}

static void forms_that_encode_does_not_write_are_refused(void **state)
{
    static const uint8_t bad[][4] = {
        {1, 0, 5},                     /* distance 0 */
        {1, 1, 0},                     /* a value of 0 */
        {1, TRM_COUNTER_COUNT + 1, 1}, /* past the last counter */
        {200, 1, 1},                   /* too many */
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        trm_reader in;
        trm_counters found;
        trm_reader_init(&in, bad[i], 3);
        trm_counters_decode(&found, &in);
        assert_false(trm_reader_ok(&in));
    }
}

static void names_are_bounded(void **state)
{
    char name[64];
    assert_int_equal(trm_part_name("/o", 7, 100000, false, name, sizeof name), TRM_OK);
    assert_string_equal(name, "/o/part-00007");
    assert_int_equal(trm_part_name("/o", 7, 100001, true, name, sizeof name), TRM_OK);
    assert_string_equal(name, "/o/part-000007.gz");
    assert_int_equal(trm_part_name("/o", 100000, 100001, false, name, sizeof name), TRM_OK);
    assert_string_equal(name, "/o/part-100000");
    assert_int_equal(trm_part_name("/o", 7, 1u << 30, false, name, sizeof name), TRM_OK);
    assert_string_equal(name, "/o/part-0000000007");
    assert_int_equal(trm_part_attempt_name("/o", 2, 7, 3, 1, name, sizeof name), TRM_OK);
    assert_string_equal(name, "/o/.trireme/attempts/part-00007.o2.e3.a1");
    assert_int_equal(trm_part_name("/o", 7, 8, false, name, 13), TRM_ELIMIT);
    assert_int_equal(trm_part_name("/o", 7, 8, false, name, 14), TRM_OK);
}

/* Files with such names or contents are taken for Trireme's own, and may be removed. */
static void own_files_are_recognised(void **state)
{
    static const char *const manifests[] = {
        "{\"version\":12,\"job\":\"a\",\"par", "",
        "{\"version\":\"1\",\"job\":\"a\"}",   "{\"version\":1}",
        "{\"version\":1,\"job\":1}",           "{\"vErsion\":1,\"job\":\"a\"}"};
    static const char *const crashes[] = {"trireme.crash-a-b-190", "trireme.crash-12",
                                          "trireme.crash-a-",      "trireme.crash-a-1.txt",
                                          "trireme.crash-a-x1",    "trireme.crashes-a-1"};
    for (unsigned i = 0; i < 6; i++) {
        assert_int_equal(trm_is_manifest(manifests[i]), i == 0);
        assert_int_equal(trm_is_crash_name(crashes[i]), i == 0);
    }
}

static void names_follow_the_compression(void **state)
{
    static const char *const endings[] = {"", ".gz", ".zst", ".xz", ".bz2"};
    char name[64];
    for (trm_pack pack = 0; pack <= TRM_PACK_LAST; pack++) {
        assert_int_equal(trm_part_name("", 0, 0, pack, name, sizeof name), TRM_OK);
        assert_string_equal(name + strlen("/part-00000"), endings[pack]);
    }
    assert_int_equal(trm_single_name("/a/b/c.gz", name, sizeof name), TRM_OK);
    assert_string_equal(name, "/a/b/.c.gz.trireme");
}

static void a_later_counter_out_of_range_voids_all(void **state)
{
    trm_reader in;
    trm_counters found;
    trm_reader_init(&in, (uint8_t[]){2, 1, 5, TRM_COUNTER_COUNT, 5}, 5);
    trm_counters_decode(&found, &in);
    assert_true(!trm_reader_ok(&in) && !found.value[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_counter_has_a_name),
        cmocka_unit_test(counters_round_trip),
        cmocka_unit_test(forms_that_encode_does_not_write_are_refused),
        cmocka_unit_test(names_are_bounded),
        cmocka_unit_test(own_files_are_recognised),
        cmocka_unit_test(names_follow_the_compression),
        cmocka_unit_test(a_later_counter_out_of_range_voids_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
