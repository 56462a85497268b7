/* workers/compress_policy: compresses where the formula says so, measures before it believes,
 * and does not probe for nothing. */
#include "workers/runs/compress_policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define BLOCK 131072u

/* The nanoseconds that `bytes` take at `mb_s`. */
static uint64_t at_rate(double bytes, double mb_s)
{
    return (uint64_t)(bytes * 1000 / mb_s);
}

/* Lets `blocks` blocks go by on a machine of these speeds; returns how many were compressed. */
static unsigned run(trm_compress_policy *policy, bool remote, unsigned blocks, double disk_mb_s,
                    double codec_mb_s, double ratio)
{
    unsigned compressed = 0;
    for (unsigned i = 0; i < blocks; i++) {
        size_t stored = BLOCK;
        trm_codec_id codec = trm_compress_policy_wants(policy, remote);
        if (codec != TRM_CODEC_NONE) {
            compressed++;
            stored = ratio > 1 ? (size_t)(BLOCK / ratio) : 0;
            trm_compress_policy_compressed(policy, codec, BLOCK, stored, at_rate(BLOCK, codec_mb_s));
            trm_compress_policy_decompressed(policy, codec, BLOCK, at_rate(BLOCK, 3 * codec_mb_s));
            stored = stored ? stored : BLOCK;
        }
        trm_compress_policy_wrote(policy, 4 * stored, at_rate(4.0 * (double)stored, disk_mb_s));
    }
    return compressed;
}

static void modes_are_obeyed(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_NONE, 1, 1e6);
    assert_int_equal(run(&policy, true, 100, 10, 300, 3), 0);
    trm_compress_policy_init(&policy, TRM_COMPRESS_ZLIB, 1, 0);
    assert_int_equal(run(&policy, false, 100, 5000, 300, 1), 100);
    assert_int_equal(policy.blocks_no_gain, 100);
}

static void a_fast_disk_is_left_alone(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 0);
    assert_int_equal(run(&policy, false, 10000, 2000, 300, 3), 0); /* not even probed */
}

static void a_slow_disk_is_spared(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 0);
    assert_true(run(&policy, false, 1000, 50, 300, 3) > 900);
    /* A local partition follows the disk as it gets better and worse. */
    assert_true(run(&policy, false, 2000, 3000, 300, 3) < 200);
    assert_true(run(&policy, false, 2000, 50, 300, 3) > 1500);
}

static void a_slow_link_is_spared_whatever_the_disk(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 60e6);
    assert_true(run(&policy, true, 1000, 3000, 300, 3) > 990);
    assert_int_equal(run(&policy, false, 1000, 3000, 300, 3), 0);
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 10e9);
    assert_int_equal(run(&policy, true, 1000, 3000, 300, 3), 0);
}

static void what_does_not_shrink_is_soon_left_alone_but_asked_again(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 60e6);
    assert_true(run(&policy, true, 10000, 3000, 300, 1) < 100);
    assert_true(policy.probe_interval == TRM_COMPRESS_PROBE_MAX);
    unsigned compressed = run(&policy, true, 20000, 3000, 300, 4); /* other data: noticed by a probe */
    assert_true(compressed > 8000);
}

/* (1 - 1/4) / (1/200 + 1/600) = 112.5 MB/s. Without a link speed, the disk decides for remote partitions too.
 */
static void the_formula_decides(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        trm_compress_policy policy;
        double mb_s = i % 2 ? 114 : 111;
        trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, i < 2 ? mb_s * 1e6 : 0);
        assert_int_equal(run(&policy, true, 200, i < 2 ? 10 : mb_s, 200, 4) < 10, i % 2);
    }
}

static void a_slow_first_write_is_no_slow_disk(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 0);
    trm_compress_policy_wrote(&policy, BLOCK, at_rate(BLOCK, 5));
    assert_int_equal(run(&policy, false, 20, 3000, 300, 3), 0);
}

static void one_odd_measurement_changes_little(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 0);
    trm_compress_policy_wrote(&policy, 1000, 1000000); /* mostly latency */
    assert_false(trm_compress_policy_wants(&policy, false));
    run(&policy, false, 100, 50, 300, 3);
    trm_compress_policy before = policy;
    trm_compress_policy_wrote(&policy, BLOCK, 0); /* not measured */
    trm_compress_policy_decompressed(&policy, TRM_CODEC_ZLIB, BLOCK, 0);
    trm_compress_policy_compressed(&policy, TRM_CODEC_ZLIB, BLOCK, 1, 0);
    assert_true(policy.disk_bytes_s == before.disk_bytes_s &&
                policy.zlib.compress_bytes_s == before.zlib.compress_bytes_s &&
                policy.zlib.decompress_bytes_s == before.zlib.decompress_bytes_s);
    assert_int_equal(run(&policy, false, 3, 50, 300, 1), 3);
}

static void an_interrupted_first_block_does_not_end_compression(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 10e6);
    assert_int_equal(run(&policy, true, 1, 3000, 1, 3), 1);
    assert_int_equal(run(&policy, true, 30, 3000, 300, 3), 30);
}

static void probes_are_frequent_again_after_compression_has_paid(void **state)
{
    trm_compress_policy policy;
    trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, 1e6);
    run(&policy, false, 5000, 400, 300, 3);
    assert_int_equal(run(&policy, true, 1, 400, 300, 3), 1);
    assert_int_equal(run(&policy, false, 7 * TRM_COMPRESS_PROBE_MIN, 400, 300, 3), 3);
}

/* zlib shrinks the data 4 times at 100 MB/s, and zstd 3 times at 400. */
static void the_codec_that_saves_more_time_is_chosen(void **state)
{
    static const struct {
        double link_bytes_s;
        trm_codec_id best;
    } cases[] = {
        {1e6, TRM_CODEC_ZLIB}, {30e6, TRM_CODEC_ZSTD}, {150e6, TRM_CODEC_ZSTD}, {400e6, TRM_CODEC_NONE}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        trm_compress_policy policy;
        unsigned chosen = 0;
        trm_compress_policy_init(&policy, TRM_COMPRESS_AUTO, 1, cases[i].link_bytes_s);
        for (unsigned block = 0; block < 1000; block++) {
            trm_codec_id codec = trm_compress_policy_wants(&policy, true);
            bool zstd = codec == TRM_CODEC_ZSTD;
            chosen += codec == cases[i].best;
            if (codec != TRM_CODEC_NONE)
                trm_compress_policy_compressed(&policy, codec, 120000, zstd ? 40000 : 30000,
                                               zstd ? 300000 : 1200000);
        }
        assert_in_range(chosen, 900, 1000);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(modes_are_obeyed),
        cmocka_unit_test(a_fast_disk_is_left_alone),
        cmocka_unit_test(a_slow_disk_is_spared),
        cmocka_unit_test(a_slow_link_is_spared_whatever_the_disk),
        cmocka_unit_test(what_does_not_shrink_is_soon_left_alone_but_asked_again),
        cmocka_unit_test(the_codec_that_saves_more_time_is_chosen),
        cmocka_unit_test(the_formula_decides),
        cmocka_unit_test(a_slow_first_write_is_no_slow_disk),
        cmocka_unit_test(one_odd_measurement_changes_little),
        cmocka_unit_test(an_interrupted_first_block_does_not_end_compression),
        cmocka_unit_test(probes_are_frequent_again_after_compression_has_paid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
