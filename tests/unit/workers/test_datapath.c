/* The data path against a plain reference: random pairs through collectors, runs, slices and merges give
 * what sorting all of them in memory gives, whatever the keys, sizes, partitions, memory, sources, folds,
 * combiners and codecs.
 *
 * TRM_TEST_SEED=N (or the first argument) runs case N alone. */
#include "config.h"

#include "tests/support/datapath_case.h"

#ifdef TRM_SANITIZED
#define CASES 30u
#else
#define CASES 120u
#endif
#define MAPS_MAX 6u

#define SLICE_PARTITIONS 32u /* of workers/sort/collector_merge.c */

static uint64_t first_case = 1, cases = CASES, all_spills, all_passes, all_merged, all_sliced, all_mixed;
static uint64_t all_in_entries, all_cut_in_entries, all_bypassing, all_short;

/* ---- The reference ----------------------------------------------------------------------- */

static int by_key(const void *a, const void *b)
{
    const expected *x = a, *y = b;
    return trm_key_compare(x->key, x->key_len, y->key, y->key_len);
}

static int as_added(const void *a, const void *b)
{
    const expected *x = a, *y = b;
    int order = by_key(a, b);
    return order ? order : (x->number > y->number) - (x->number < y->number);
}

static void expect(datapath_case *c, uint32_t source, const uint8_t *key, size_t key_len,
                   const uint8_t *value, size_t value_len)
{
    if (c->table_count == c->table_capacity) {
        c->table_capacity = c->table_capacity ? c->table_capacity * 2 : 1024;
        c->table = realloc(c->table, c->table_capacity * sizeof *c->table);
        assert_non_null(c->table);
    }
    expected *it = &c->table[c->table_count];
    *it = (expected){
        .key = malloc(key_len + 1), .key_len = key_len, .number = c->table_count++, .source = source};
    memcpy(it->key, key, key_len);
    tally_add(&it->of[source], value, value_len);
}

/* `more` came later. */
static void tally_merge(tally *self, const tally *more)
{
    /* One value each: what tally_add has made of the first is what it adds for a later one. */
    self->in_order = self->in_order * 0x9e3779b97f4a7c15ull + more->in_order;
    self->least = self->count == 0 || more->least < self->least ? more->least : self->least;
    self->count += more->count;
    self->sum += more->sum;
    own_fold(self->own, more->own);
}

/* Sorted, one entry a key. */
static void settle(datapath_case *c)
{
    if (c->table_count)
        qsort(c->table, c->table_count, sizeof *c->table, as_added);
    size_t kept = 0;
    for (size_t i = 0; i < c->table_count; i++) {
        expected *it = &c->table[i];
        if (kept && by_key(&c->table[kept - 1], it) == 0) {
            tally_merge(&c->table[kept - 1].of[it->source], &it->of[it->source]);
            free(it->key);
        } else {
            c->table[kept++] = *it;
        }
    }
    c->table_count = kept;
}

static uint32_t expected_partition(datapath_case *c, const trm_group *group)
{
    if (c->partitions == 1)
        return 0;
    return c->by_split_points ? trm_split_points_find(&c->split_points, group->key, group->key_len)
                              : trm_key_partition(group->key, group->key_len, c->partitions);
}

/* ---- Maps ---------------------------------------------------------------------------------- */

static datapath_case *timing;
static uint64_t now_ns(void)
{
    return timing->clock += 40000;
}

static void path_of(char *out, const char *kind, uint32_t map, uint32_t partition)
{
    snprintf(out, 64, "store/%s%u.%u", kind, map, partition);
}

static bool is_remote(void *context, uint32_t partition)
{
    return partition % 2;
}

static trm_collector *make_collector(datapath_case *c, uint32_t source)
{
    trm_err err;
    trm_collector *collector;
    trm_arena arena = {c->arena.base, c->map_bytes};
    trm_collector_options options = {
        .fs = c->fs,
        .arena = arena,
        .partitions = c->partitions,
        .record_bytes_max = 1 << 20,
        .order = {&c->order},
        .source = source,
        .fold = {folds(c, source) ? &c->fold[source] : NULL},
        .split_points = c->by_split_points ? &c->split_points : NULL,
        .combine = c->reduction[source] == COMBINED ? combine : NULL,
        .combine_context = c,
        .is_remote = is_remote,
        .policy = &c->policy,
        .now_ns = now_ns,
        .seed = c->seed,
        .scratch_dir = c->map_bytes >= TRM_MERGE_ARENA_BYTES_MIN ? "scratch" : NULL,
        .spills_max = c->seed % 3 + 1,
        .leaves_bins = c->seed % 7 != 0,
        .folds_at_once = c->seed / 2 % 2,
    };
    CHECK_OK(c, trm_collector_create(&collector, &options, &err));
    return collector;
}

static size_t draw_value(datapath_case *c, reduction way, uint8_t *value)
{
    size_t len = way == GENERAL    ? trm_draw_below(&c->random, c->value_bytes_max + 1)
                 : way == FOLD_OWN ? 24
                                   : 8;
    if (way == GENERAL && c->value_bytes_max > 64 && !one_in(&c->random, 50))
        len %= 64;
    uint64_t step = trm_draw_next(&c->random);
    for (size_t i = 0; i < len; i++)
        value[i] = (uint8_t)(i % 3 ? 'x' : step >> (i % 64));
    return len;
}

/* Returns whether the map left a run. */
static bool run_map(datapath_case *c, trm_collector *collector, uint32_t map, size_t pairs)
{
    static uint8_t value[1 << 20];
    static uint8_t kept[TRM_KEY_BYTES_MAX];
    uint8_t key[KEY_BYTES_MAX_DRAWN + 1];
    uint32_t source = trm_collector_source(collector);
    trm_err err;
    char path[64];
    trm_collector_stats stats;
    path_of(path, "m", map, 0);
    if (one_in(&c->random, 3)) { /* an attempt that comes to nothing leaves nothing */
        CHECK_OK(c, trm_collector_begin(collector, "store/aborted", map, 0, &err));
        for (size_t i = 0; i < pairs / 2; i++)
            CHECK_OK(c, trm_collector_add(collector, "lost", 4, value,
                                          c->reduction[source] == FOLD_OWN ? 24 : 8, &err));
        trm_collector_abort(collector);
    }
    CHECK_OK(c, trm_collector_begin(collector, path, map, 1, &err));
    trm_pair_buffer *buffer = trm_collector_buffer(collector);
    for (size_t i = 0; i < pairs; i++) {
        size_t key_len = draw_key(c, key), value_len = draw_value(c, c->reduction[source], value);
        size_t kept_len = keep_key(c, source, key, key_len, kept), len;
        trm_key16 words;
        if (i % 2 && value_len <= TRM_RECORD_SHORT_MAX &&
            trm_key_encode_short(&c->order, source, key, key_len, &words, &len) &&
            trm_pair_buffer_add_short(buffer, words, len, value, value_len))
            all_short++;
        else
            CHECK_OK(c, trm_collector_add(collector, kept, kept_len, value, value_len, &err));
        expect(c, source, key, key_len, value, value_len);
    }
    CHECK_OK(c, trm_collector_finish(collector, &stats, &err));
    CHECK(c, stats.records_in == pairs);
    CHECK(c, (stats.run.file_bytes > 0) == (pairs > 0));
    c->spills += stats.run.spills;
    all_in_entries += stats.paths.spills_in_entries;
    all_cut_in_entries += c->by_split_points ? stats.paths.spills_in_entries : 0;
    all_bypassing += stats.paths.spills_bypassing;
    bool merged = stats.run.spills > c->seed % 3 + 1 && stats.run.segments <= c->partitions;
    all_merged += merged;
    all_sliced += merged && stats.run.segments > SLICE_PARTITIONS;
    return pairs > 0;
}

/* ---- Reduces ------------------------------------------------------------------------------- */

/* Copies the slice of a partition into a file of its own, in pieces of odd sizes. */
static void fetch(datapath_case *c, const char *from, const char *to, uint32_t partition)
{
    trm_err err;
    trm_run_slice slice;
    trm_file *in, *out;
    uint8_t piece[7001];
    CHECK_OK(c, c->fs->ops->open(c->fs, from, TRM_FS_READ, &in, &err));
    CHECK_OK(c, trm_run_slice_open(&slice, in, from, partition, partition + 1, &err));
    CHECK_OK(c, c->fs->ops->open(c->fs, to, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &out, &err));
    for (uint64_t at = 0; at < slice.total_bytes;) {
        size_t n = 1 + trm_draw_below(&c->random, sizeof piece);
        if (n > slice.total_bytes - at)
            n = (size_t)(slice.total_bytes - at);
        CHECK_OK(c, trm_run_slice_read(&slice, in, at, piece, n, &err));
        CHECK_OK(c, c->fs->ops->write_at(out, at, piece, n, &err));
        at += n;
    }
    c->fs->ops->close(in);
    c->fs->ops->close(out);
    trm_run_slice_close(&slice);
}

static void check_tally(datapath_case *c, uint32_t source, const tally *got, const tally *wanted)
{
    if (!folds(c, source)) {
        CHECK(c, got->sum == wanted->sum);
        CHECK(c, c->reduction[source] == COMBINED ||
                     (got->count == wanted->count && got->in_order == wanted->in_order));
        return;
    }
    CHECK(c, got->count == (wanted->count > 0));
    if (c->reduction[source] == FOLD_OWN)
        CHECK(c, memcmp(got->own, wanted->own, sizeof got->own) == 0);
    else
        CHECK(c, got->sum == (c->reduction[source] == FOLD_SUM ? wanted->sum : wanted->least));
}

/* Reads all, or the first few. */
static void check_values(datapath_case *c, trm_group *group, const expected *e)
{
    trm_err err;
    const void *value;
    size_t len;
    tally got[SOURCES] = {{0}};
    bool all = !one_in(&c->random, 5);
    uint64_t most = all ? UINT64_MAX : trm_draw_below(&c->random, 3);
    trm_status status = TRM_OK;
    uint32_t source = 0;
    while (most-- && (status = trm_group_next(group, &value, &len, &err)) == TRM_OK) {
        CHECK(c, group->source >= source && group->source < c->sources);
        source = group->source;
        tally_add(&got[source], value, len);
    }
    CHECK(c, status == TRM_OK || status == TRM_EOF);
    if (!all)
        return;
    CHECK(c, trm_group_next(group, &value, &len, &err) == TRM_EOF);
    for (uint32_t i = 0; i < c->sources; i++)
        check_tally(c, i, &got[i], &e->of[i]);
}

static expected *find(datapath_case *c, const void *key, size_t key_len)
{
    static uint8_t native[TRM_KEY_BYTES_MAX];
    expected wanted = {.key = (uint8_t *)(uintptr_t)key, .key_len = key_len};
    if (!c->order.plain) {
        wanted.key = native;
        wanted.key_len = trm_key_decode(&c->order, key, key_len, native);
    }
    return bsearch(&wanted, c->table, c->table_count, sizeof *c->table, by_key);
}

static void reduce(datapath_case *c, trm_merge *merge, uint32_t partition, const bool *has_run)
{
    static char paths[MAPS_MAX][64];
    trm_segment_at *segments = NULL;
    size_t count = 0;
    trm_err err;
    for (uint32_t map = 0; map < c->maps; map++) {
        if (!has_run[map])
            continue;
        path_of(paths[map], "m", map, 0);
        if (c->through_slice) {
            char to[64];
            path_of(to, "x", map, partition);
            fetch(c, paths[map], to, partition);
            memcpy(paths[map], to, sizeof to);
        }
        trm_run_index index;
        CHECK_OK(c, trm_run_index_load(&index, c->fs, paths[map], partition, partition + 1, &err));
        CHECK(c, index.task == map && index.attempt == 1);
        size_t more = trm_run_index_segments(&index, paths[map], partition, partition + 1, 0, NULL, 0);
        segments = realloc(segments, (count + more + 1) * sizeof *segments);
        trm_run_index_segments(&index, paths[map], partition, partition + 1, 0, segments + count, more);
        count += more;
        trm_run_index_close(&index);
    }
    CHECK_OK(c, trm_merge_open(merge, "r", segments, count, &err));
    trm_group *group;
    trm_status status;
    expected *before = NULL;
    while ((status = trm_merge_next(merge, &group, &err)) == TRM_OK) {
        expected *e = find(c, group->key, group->key_len);
        CHECK(c, e && !e->seen && expected_partition(c, group) == partition);
        CHECK(c, !before || before < e);
        e->seen = true;
        before = e;
        check_values(c, group, e);
        CHECK(c, find(c, group->key, group->key_len) == e); /* it stays where it is */
    }
    if (status != TRM_EOF)
        fail_msg("case %llu: %s", (unsigned long long)c->seed, err.text);
    trm_merge_stats stats;
    trm_merge_stats_get(merge, &stats);
    c->passes += stats.passes;
    trm_merge_close(merge);
    free(segments);
}

/* ---- Cases ----------------------------------------------------------------------------------- */

static void draw_split_points(datapath_case *c)
{
    trm_err err;
    static uint8_t kept[TRM_KEY_BYTES_MAX];
    uint8_t(*keys)[2 * KEY_BYTES_MAX_DRAWN + 8] = malloc(c->partitions * sizeof *keys);
    expected *drawn = calloc(c->partitions, sizeof *drawn);
    trm_split_points_key *split_points = calloc(c->partitions, sizeof *split_points);
    for (uint32_t i = 0; i + 1 < c->partitions; i++) {
        size_t len = keep_key(c, 0, keys[i], draw_key(c, keys[i]), kept);
        drawn[i] = (expected){.key = keys[i], .key_len = trm_key_group_len(&c->order, kept, len)};
        memcpy(keys[i], kept, drawn[i].key_len);
    }
    if (c->partitions > 2)
        qsort(drawn, c->partitions - 1, sizeof *drawn, by_key);
    for (uint32_t i = 0; i + 1 < c->partitions; i++)
        split_points[i] = (trm_split_points_key){drawn[i].key, drawn[i].key_len, 0};
    CHECK_OK(c, trm_split_points_init(&c->split_points, split_points, c->partitions, &err));
    free(split_points);
    free(drawn);
    free(keys);
}

static void draw_case(datapath_case *c, uint64_t seed)
{
    static const uint32_t partition_counts[] = {1, 1, 2, 3, 8, 40, 3000};
    static const size_t value_sizes[] = {0, 8, 100, 3000, 200000, 400000};
    *c = (datapath_case){.seed = seed, .random = trm_draw_from(seed)};
    trm_draw *r = &c->random;
    c->keys = (key_kind)trm_draw_below(r, KEY_KINDS);
    c->sources = one_in(r, 2) ? 1 : 2 + (uint32_t)trm_draw_below(r, SOURCES - 1);
    for (uint32_t i = 0; i < c->sources; i++)
        c->reduction[i] = one_in(r, 3) ? GENERAL : (reduction)trm_draw_below(r, REDUCTIONS);
    bool large = seed % 10 == 3; /* pairs that no collector keeps, whose partitions follow from sorting */
    if (large)
        c->reduction[0] = GENERAL;
    bool mixed = seed % 10 == 5; /* passes over sources of all kinds that have the same keys */
    if (mixed) {
        c->sources = SOURCES;
        c->reduction[seed / 10 % SOURCES] = COMBINED;
    }
    bool many = seed % 30 == 17; /* so many keys that a fold gives up its table */
    if (many)
        c->reduction[0] = (reduction)(FOLD_SUM + seed / 30 % 3);
    bool tiny = seed % 30 == 11; /* pairs that are sorted in their entries, and cut at split points */
    if (tiny) {
        c->keys = KEYS_ONE_LENGTH;
        c->reduction[0] = FOLD_SUM;
    }
    draw_shape(c);
    c->by_split_points = one_in(r, 3) || tiny;
    c->through_slice = one_in(r, 2);
    c->partitions = partition_counts[trm_draw_below(r, sizeof partition_counts / sizeof partition_counts[0])];
    c->maps = 1 + (uint32_t)trm_draw_below(r, MAPS_MAX);
    c->value_bytes_max = value_sizes[trm_draw_below(r, 6)];
    c->pairs = one_in(r, 10) ? trm_draw_below(r, 3) : trm_draw_below(r, one_in(r, 2) ? 2000 : 30000);
    if (c->value_bytes_max > 100000)
        c->pairs %= 1000;
    if (c->through_slice && c->partitions > 1000)
        c->maps = 1;
    c->map_bytes = TRM_COLLECTOR_BYTES_MIN << trm_draw_below(r, 4);
    c->reduce_bytes = TRM_MERGE_ARENA_BYTES_MIN << trm_draw_below(r, 3);
    if (seed % 5 == 0) { /* as many spills and passes as can be */
        c->partitions = 1 + (uint32_t)trm_draw_below(r, 2);
        c->map_bytes = TRM_COLLECTOR_BYTES_MIN << trm_draw_below(r, 2);
        c->reduce_bytes = TRM_MERGE_ARENA_BYTES_MIN;
        c->pairs = 40000 + trm_draw_below(r, 60000);
        c->value_bytes_max = c->value_bytes_max > 3000 ? 1000 : c->value_bytes_max;
        if (c->keys == KEYS_FEW || c->keys == KEYS_NESTED || c->keys == KEYS_HIGH)
            c->keys = KEYS_LONG;
        if (mixed) {
            c->keys = KEYS_WORDS;
            c->maps = MAPS_MAX;
            c->partitions = 1;
            c->map_bytes = TRM_COLLECTOR_BYTES_MIN;
            c->pairs += 100000;
        } else if (seed % 4 == 0) { /* … merged in slices of partitions */
            c->partitions = 2 * SLICE_PARTITIONS + 1;
            c->by_split_points = false;
            c->map_bytes = TRM_MERGE_ARENA_BYTES_MIN;
        }
    }
    if (many) {
        c->keys = seed % 60 == 17 ? KEYS_ONE_LENGTH : KEYS_BINARY;
        c->maps = 1;
        c->map_bytes = 4u << 20;
        c->pairs = 120000;
    }
    if (large) {
        c->keys = KEYS_WORDS;
        c->by_split_points = true;
        c->partitions = 2 + (uint32_t)trm_draw_below(r, 8);
        c->map_bytes = TRM_COLLECTOR_BYTES_MIN;
        c->value_bytes_max = 400000;
        c->pairs = 1000;
    }
    trm_compress_policy_init(&c->policy, (trm_compress_mode)trm_draw_below(r, 3),
                             1 + (int)trm_draw_below(r, 9), one_in(r, 2) ? 1e7 : 0);
}

static void run_case(uint64_t seed)
{
    datapath_case whole, *c = &whole;
    trm_err err;
    bool has_run[MAPS_MAX];
    draw_case(c, seed);
    timing = c;
    trm_sort_set_portable(seed % 3 == 0);
    c->fs = trm_fs_mem_create(seed);
    assert_non_null(c->fs);
    CHECK_OK(c, c->fs->ops->make_dir(c->fs, "store", 0, &err));
    CHECK_OK(c, c->fs->ops->make_dir(c->fs, "scratch", 0, &err));
    CHECK_OK(
        c, trm_arena_open(&c->arena, c->map_bytes > c->reduce_bytes ? c->map_bytes : c->reduce_bytes, &err));
    if (c->by_split_points)
        draw_split_points(c);
    trm_collector *collector = NULL;
    for (uint32_t map = 0, source; map < c->maps; map++) { /* source by source */
        source = map * c->sources / c->maps;
        if (!collector || trm_collector_source(collector) != source) {
            trm_collector_destroy(collector);
            collector = make_collector(c, source);
        }
        has_run[map] =
            run_map(c, collector, map, c->maps > 1 && one_in(&c->random, 6) ? 0 : c->pairs / c->maps);
    }
    trm_collector_destroy(collector);
    settle(c);
    trm_merge_options options = {
        .fs = c->fs,
        .arena = {c->arena.base, c->reduce_bytes},
        .scratch_dir = "scratch",
        .value_bytes_max = 1 << 20,
        .order = &c->order,
        .combine_context = c,
        .policy = &c->policy,
        .now_ns = now_ns,
    };
    for (uint32_t i = 0; i < c->sources; i++) {
        options.fold[i] = folds(c, i) ? &c->fold[i] : NULL;
        options.combine[i] = c->reduction[i] == COMBINED ? combine : NULL;
    }
    trm_merge *merge;
    CHECK_OK(c, trm_merge_create(&merge, &options, &err));
    for (uint32_t partition = 0; partition < c->partitions; partition++)
        reduce(c, merge, partition, has_run);
    trm_merge_destroy(merge);
    CHECK_OK(c, c->fs->ops->remove(c->fs, "scratch", &err)); /* it is empty */
    for (size_t i = 0; i < c->table_count; i++) {
        CHECK(c, c->table[i].seen);
        free(c->table[i].key);
    }
    all_spills += c->spills;
    all_passes += c->passes;
    all_mixed += c->passes > 0 && c->sources == SOURCES;
    free(c->table);
    trm_split_points_close(&c->split_points);
    trm_arena_close(&c->arena);
    trm_fs_mem_destroy(c->fs);
    if (cases == 1)
        print_message("keys %d, %u sources, reductions %d %d %d, %u partitions, %u maps, %zu pairs: %llu "
                      "spills, %llu passes\n",
                      c->keys, c->sources, c->reduction[0], c->reduction[1], c->reduction[2], c->partitions,
                      c->maps, c->pairs, (unsigned long long)c->spills, (unsigned long long)c->passes);
}

static void the_data_path_sorts_split_points_and_reduces(void **state)
{
    for (uint64_t i = 0; i < cases; i++)
        run_case(first_case + i);
    print_message("%llu spills, %llu passes, %llu maps merged theirs\n", (unsigned long long)all_spills,
                  (unsigned long long)all_passes, (unsigned long long)all_merged);
    if (cases == CASES) { /* or the cases do not reach what they are for */
        assert_true(all_spills > 2 * CASES);
        assert_true(all_passes > CASES / 10);
        assert_true(all_merged > CASES / 40);
        assert_true(all_sliced > 0);
        assert_true(all_in_entries > 0 && all_in_entries < all_spills / 2 && all_cut_in_entries > 0);
        assert_true(all_bypassing > 0 && all_short > 0);
        assert_true(all_mixed > CASES / 30);
    }
}

int main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    if (given) {
        first_case = strtoull(given, NULL, 0);
        cases = 1;
    }
    print_message("cases %llu to %llu; one alone: TRM_TEST_SEED=N tests/unit/workers/test_datapath\n",
                  (unsigned long long)first_case, (unsigned long long)(first_case + cases - 1));
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_data_path_sorts_split_points_and_reduces),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
