/* A collector that replays the trace of its previous attempt writes the run that a fresh one writes, to the
 * last bit of every sum, however the pairs of the two attempts differ. */
#include "config.h"

#include "workers/sort/collector.h"
#include "workers/sort/pair_buffer.h"

#include "tests/support/draw.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define CASES 24u
#define ROUNDS 10u
#define KEY_BYTES 300u
#define OK(call) assert_int_equal(call, TRM_OK)

/* The pairs of a round. Their keys follow from the case, and from `changed` on also from `variant`. */
typedef struct round_plan {
    uint64_t seed, values, variant;
    size_t pairs, keys, changed;
    bool aborts, has_giant;
} round_plan;

static trm_fs *fs;
static trm_err err;

static void halve_and_add(void *into, const void *value)
{
    *(double *)into = *(double *)into / 2 + *(const double *)value; /* any other order shows */
}

static void add_pairs(trm_collector *collector, const round_plan *plan, size_t value_len)
{
    static uint64_t key[TRM_KEY_BYTES_MAX / 8];
    trm_draw keys = trm_draw_from(plan->seed), values = trm_draw_from(plan->values);
    for (size_t i = 0; i < plan->pairs; i++) {
        double value[20];
        for (size_t n = 0; n < value_len / 8; n++)
            value[n] = 1.0 / (double)(1 + trm_draw_below(&values, 1000));
        uint64_t number = trm_draw_below(&keys, plan->keys), other = i >= plan->changed ? plan->variant : 0;
        size_t len = plan->seed % 3 == 0 ? 8 : 4 + number % (plan->seed % 3 == 1 ? 12 : KEY_BYTES);
        key[0] = number + other / 2;
        len = plan->has_giant && i == plan->pairs / 2 ? sizeof key : len + other % 2;
        trm_collector_turn_to(collector, i % 16 != 15);
        if (len > TRM_PAIR_KEY_SHORT || value_len > TRM_RECORD_SHORT_MAX ||
            !trm_pair_buffer_add_short(trm_collector_buffer(collector), trm_key16_load(key, len), len, value,
                                       value_len))
            OK(trm_collector_add(collector, key, len, value, value_len, &err));
    }
}

/* Runs a round with a collector of its own, as a task does. The caller frees the run. */
static uint8_t *run_round(const trm_collector_options *options, const round_plan *plan, size_t *len,
                          trm_collector_stats *stats)
{
    trm_collector *collector;
    uint8_t *run = NULL;
    *stats = (trm_collector_stats){0};
    *len = 0;
    OK(trm_collector_create(&collector, options, &err));
    OK(trm_collector_begin(collector, "run", 1, 1, &err));
    add_pairs(collector, plan, options->fold[1]->bytes);
    if (!plan->aborts) {
        OK(trm_collector_finish(collector, stats, &err));
        OK(trm_fs_read_whole(fs, "run", SIZE_MAX / 2, &run, len, &err));
    }
    trm_collector_destroy(collector);
    return run;
}

static void change(round_plan *plan, trm_draw *random, size_t pairs)
{
    unsigned way = (unsigned)trm_draw_below(random, 12);
    plan->values++;
    plan->aborts = way == 0;
    plan->has_giant = way == 1;
    if (way == 2 || way == 3)
        plan->pairs = 1 + trm_draw_below(random, 2 * pairs);
    if (way == 4 || way == 5 || way == 6) {
        plan->changed = way == 4 ? plan->pairs - 1 : trm_draw_below(random, plan->pairs);
        plan->variant = 1 + trm_draw_below(random, 3);
    }
}

static void any_round_gives_what_a_fresh_collector_gives(void **state)
{
    static const char *const rows[] = {"f", "2f", "f", "20f"};
    trm_shape shape = {.sources = 1, .key = {.text = true}};
    trm_key_order order;
    trm_arena arenas[2];
    unsigned replayed = 0, spilled = 0;
    trm_key_order_init(&order, &shape, true);
    fs = trm_fs_mem_create(1);
    OK(fs->ops->make_dir(fs, "scratch", 0, &err));
    for (uint64_t seed = 0; seed < CASES; seed++) {
        trm_draw random = trm_draw_from(seed);
        trm_pair_trace traces[2] = {{0}};
        trm_row row;
        trm_fold fold;
        OK(trm_row_parse(&row, rows[seed % 4], &err));
        trm_fold_init(&fold, seed % 4 == 2 ? halve_and_add : trm_sum, &row);
        size_t bytes = seed % 5 ? 1u << 20 : TRM_COLLECTOR_BYTES_MIN, pairs = seed % 7 ? 6000 : 40000;
        round_plan plan = {
            .seed = seed, .pairs = pairs, .keys = 1 + trm_draw_below(&random, 5000 >> seed % 4)};
        OK(trm_arena_open(&arenas[0], bytes, &err));
        OK(trm_arena_open(&arenas[1], bytes, &err));
        for (unsigned round = 0; round < ROUNDS; round++, change(&plan, &random, pairs)) {
            trm_pair_trace none[2] = {{0}};
            trm_collector_stats stats[2];
            uint8_t *run[2];
            size_t len[2];
            for (int warm = 0; warm < 2; warm++) {
                trm_collector_options options = {.fs = fs,
                                                 .arena = arenas[warm],
                                                 .partitions = 1 + (uint32_t)seed % 6 * 9,
                                                 .data_sets = 2,
                                                 .record_bytes_max = 1 << 20,
                                                 .order = {&order, &order},
                                                 .fold = {seed % 2 ? &fold : NULL, &fold},
                                                 .seed = trm_draw_next(&random),
                                                 .scratch_dir = seed % 5 ? "scratch" : NULL,
                                                 .spills_max = 2,
                                                 .traces = warm ? traces : none};
                run[warm] = run_round(&options, &plan, &len[warm], &stats[warm]);
            }
            assert_true(len[0] == len[1] && (!len[0] || memcmp(run[0], run[1], len[0]) == 0));
            assert_true(stats[0].records_in == stats[1].records_in && stats[0].bytes_in == stats[1].bytes_in);
            assert_int_equal(stats[0].paths.spills_replayed, 0);
            replayed += stats[1].paths.spills_replayed;
            spilled += stats[1].run.spills > 2;
            free(run[0]);
            free(run[1]);
        }
        trm_arena_close(&arenas[0]);
        trm_arena_close(&arenas[1]);
    }
    print_message("%u spills were replayed, %u rounds spilled early\n", replayed, spilled);
    assert_true(replayed > CASES && spilled > CASES);
    trm_fs_mem_destroy(fs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_round_gives_what_a_fresh_collector_gives)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
