/* jobs/model/stages/split_points.c: the search agrees with counting, and a file that is not whole is refused.
 */
#include "jobs/model/stages/split_points.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <cmocka.h>

static uint64_t seed;

static uint32_t chance(uint32_t below)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return (uint32_t)((seed >> 20) % below);
}

#define KEY_BYTES 12
#define SPLIT_POINTS_MAX 600

/* Few different bytes and short lengths, so that prefixes and equal keys are common. */
static size_t random_key(uint8_t *out, unsigned alphabet)
{
    size_t len = chance(KEY_BYTES + 1);
    for (size_t i = 0; i < len; i++)
        out[i] = (uint8_t)(alphabet == 256 ? chance(256) : (chance(alphabet) ? 0xff - chance(alphabet) : 0));
    return len;
}

static int order(const void *a, const void *b)
{
    const trm_split_points_key *x = a, *y = b;
    return trm_split_points_compare(x->bytes, x->len, y->bytes, y->len);
}

static uint32_t count_not_above(const trm_split_points_key *keys, uint32_t split_points, const uint8_t *key,
                                size_t len)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < split_points; i++)
        n += trm_split_points_compare(keys[i].bytes, keys[i].len, key, len) <= 0;
    return n;
}

static uint8_t room[SPLIT_POINTS_MAX][KEY_BYTES];

static uint32_t random_split_points(trm_split_points_key *keys, unsigned alphabet)
{
    uint32_t split_points = chance(chance(2) ? 8 : SPLIT_POINTS_MAX);
    for (uint32_t i = 0; i < split_points; i++)
        keys[i] = (trm_split_points_key){.bytes = room[i], .len = random_key(room[i], alphabet)};
    qsort(keys, split_points, sizeof *keys, order);
    return split_points;
}

static void find_counts_the_split_points_not_above(void **state)
{
    trm_split_points_key keys[SPLIT_POINTS_MAX];
    for (int round = 0; round < 400; round++) {
        unsigned alphabet = chance(2) ? 256 : 1 + chance(3);
        uint32_t split_points = random_split_points(keys, alphabet);
        trm_split_points made;
        assert_int_equal(trm_split_points_init(&made, keys, split_points + 1, NULL), TRM_OK);
        for (int i = 0; i < 50; i++) {
            uint8_t key[KEY_BYTES];
            size_t len = random_key(key, alphabet);
            assert_int_equal(trm_split_points_find(&made, key, len),
                             count_not_above(keys, split_points, key, len));
        }
        for (uint32_t i = 0; i < split_points; i++)
            assert_int_equal(trm_split_points_find(&made, keys[i].bytes, keys[i].len),
                             count_not_above(keys, split_points, keys[i].bytes, keys[i].len));
        trm_split_points_close(&made);
    }
}

static void what_is_encoded_is_decoded_and_every_damage_noticed(void **state)
{
    trm_split_points_key keys[SPLIT_POINTS_MAX];
    for (int round = 0; round < 20; round++) {
        uint32_t split_points = random_split_points(keys, 256);
        split_points = split_points > 20 ? 20 : split_points;
        trm_split_points made, found;
        assert_int_equal(trm_split_points_init(&made, keys, split_points + 1, NULL), TRM_OK);
        trm_writer writer, again;
        trm_writer_init(&writer);
        trm_writer_init(&again);
        trm_split_points_encode(&made, &writer);
        assert_int_equal(trm_split_points_decode(&found, writer.data, writer.len, NULL), TRM_OK);
        trm_split_points_encode(&found, &again);
        assert_int_equal(again.len, writer.len);
        assert_memory_equal(again.data, writer.data, writer.len);
        for (size_t len = 0; len < writer.len; len++) {
            trm_split_points untouched = {0};
            assert_int_equal(trm_split_points_decode(&untouched, writer.data, len, NULL), TRM_ECORRUPT);
            writer.data[len] ^= 0x40;
            assert_int_not_equal(trm_split_points_decode(&untouched, writer.data, writer.len, NULL), TRM_OK);
            writer.data[len] ^= 0x40;
            assert_null(untouched.keys);
        }
        trm_split_points_close(&made);
        trm_split_points_close(&found);
        trm_writer_close(&writer);
        trm_writer_close(&again);
    }
}

static void descending_keys_are_refused(void **state)
{
    const trm_split_points_key keys[] = {{(const uint8_t *)"b", 1, 0}, {(const uint8_t *)"a", 1, 0}};
    trm_split_points split_points;
    trm_err err;
    assert_int_equal(trm_split_points_init(&split_points, keys, 3, &err), TRM_EINPUT);
    assert_string_equal(err.text, "split point 1 is below the one before it");
    assert_int_equal(trm_split_points_init(&split_points, keys, 0, &err), TRM_EINPUT);
}

static trm_split_points contended;
static char contended_dir[] = "/tmp/trm-test-split-points-XXXXXX";

static trm_status rename_after_another_attempt(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    uint32_t crc;
    fs = trm_fs_posix();
    assert_int_equal(trm_split_points_save(&contended, fs, contended_dir, &crc, err), TRM_OK);
    return fs->ops->rename(fs, from, to, err);
}

/* If they shared a temporary file, one attempt could rename it while the other has written half of it. */
static void two_attempts_save_at_the_same_time(void **state)
{
    const trm_split_points_key key = {(const uint8_t *)"a", 1, 0};
    trm_fs_ops ops = *trm_fs_posix()->ops;
    trm_fs fs = {.ops = &ops};
    uint32_t crc;
    trm_err err;
    ops.rename = rename_after_another_attempt;
    assert_non_null(mkdtemp(contended_dir));
    assert_int_equal(trm_split_points_init(&contended, &key, 2, NULL), TRM_OK);
    trm_status status = trm_split_points_save(&contended, &fs, contended_dir, &crc, &err);
    trm_split_points_close(&contended);
    assert_int_equal(trm_fs_remove_tree(&fs, contended_dir, &err), TRM_OK);
    assert_int_equal(status, TRM_OK);
}

static void saved_split_points_are_loaded_by_their_checksum(void **state)
{
    char dir[] = "/tmp/trm-test-split-points-XXXXXX";
    assert_non_null(mkdtemp(dir));
    const trm_split_points_key keys[] = {{(const uint8_t *)"a", 1, 0}, {(const uint8_t *)"b", 1, 0}};
    trm_split_points split_points, others, found;
    uint32_t crc = 0, others_crc = 0;
    char from[128], to[128];
    trm_err err;
    trm_fs *fs = trm_fs_posix();
    assert_int_equal(trm_split_points_load(&found, fs, dir, 1, &err), TRM_ELOST);
    assert_int_equal(trm_split_points_init(&split_points, keys, 3, NULL), TRM_OK);
    assert_int_equal(trm_split_points_save(&split_points, fs, dir, &crc, &err), TRM_OK);
    assert_int_equal(trm_split_points_init(&others, keys, 2, NULL),
                     TRM_OK); /* of a master that was cut off */
    assert_int_equal(trm_split_points_save(&others, fs, dir, &others_crc, &err), TRM_OK);
    assert_int_not_equal(crc, others_crc);
    snprintf(from, sizeof from, "%s/" TRM_SPLIT_POINTS_NAME "-%08x", dir, others_crc);
    snprintf(to, sizeof to, "%s/" TRM_SPLIT_POINTS_NAME "-%08x", dir, others_crc + 1);
    assert_int_equal(fs->ops->rename(fs, from, to, &err), TRM_OK);
    assert_int_equal(trm_split_points_load(&found, fs, dir, others_crc + 1, &err), TRM_ECORRUPT);
    assert_non_null(strstr(err.text, dir));
    assert_int_equal(trm_split_points_load(&found, fs, dir, crc, &err), TRM_OK);
    assert_int_equal(found.partitions, 3);
    assert_int_equal(trm_split_points_find(&found, "aa", 2), 1);
    trm_split_points_close(&split_points);
    trm_split_points_close(&others);
    trm_split_points_close(&found);
    assert_int_equal(trm_fs_remove_tree(fs, dir, &err), TRM_OK);
}

/* Saves and reads the points, and returns the partitions of keys "a" to "d" for each of six maps. */
static const char *partitions_by_map(trm_split_points *points, unsigned version)
{
    static char out[6 * 5];
    trm_writer saved = {0};
    trm_split_points_encode(points, &saved);
    trm_split_points_close(points);
    assert_int_equal(saved.data[4], version);
    assert_int_equal(trm_split_points_decode(points, saved.data, saved.len, NULL), TRM_OK);
    points->maps = 6;
    for (uint32_t i = 0; i < sizeof out; i++) {
        points->map = i / 5;
        out[i] = (char)(i % 5 == 4 ? ' ' : '0' + trm_split_points_find(points, &"abcd"[i % 5], 1));
    }
    out[sizeof out - 1] = 0;
    trm_split_points_close(points);
    trm_writer_close(&saved);
    return out;
}

static void a_key_is_divided_by_its_maps(void **state)
{
    const uint8_t *b = (const uint8_t *)"b", *d = (const uint8_t *)"d";
    trm_split_points_key keys[] = {{b, 1, 1}, {b, 1, 2}, {b, 1, 5}, {d, 1, 0}};
    trm_split_points points;
    assert_int_equal(trm_split_points_init(&points, keys, 5, NULL), TRM_OK);
    assert_string_equal(partitions_by_map(&points, 3), "0034 0134 0234 0234 0234 0334");
    keys[1].first_map = 0;
    assert_int_equal(trm_split_points_init(&points, keys, 5, NULL), TRM_EINPUT);
    keys[0].first_map = keys[2].first_map = 0;
    assert_int_equal(trm_split_points_init(&points, keys, 5, NULL), TRM_OK);
    points.deals_keys = true;
    assert_string_equal(partitions_by_map(&points, 2), "0134 0134 0134 0234 0234 0234");
}

int main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    seed = given ? strtoull(given, NULL, 0) : 0x9e3779b97f4a7c15ull;
    printf("seed %llu: replay with %s %llu\n", (unsigned long long)seed, argv[0], (unsigned long long)seed);
    seed |= 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(find_counts_the_split_points_not_above),
        cmocka_unit_test(what_is_encoded_is_decoded_and_every_damage_noticed),
        cmocka_unit_test(a_key_is_divided_by_its_maps),
        cmocka_unit_test(descending_keys_are_refused),
        cmocka_unit_test(two_attempts_save_at_the_same_time),
        cmocka_unit_test(saved_split_points_are_loaded_by_their_checksum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
