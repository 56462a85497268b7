/* launcher/ranks_per_host: the rule, by examples and by what holds for every size. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/ranks_per_host.h"
#include "tests/support/command_case.h"

#define HOSTS(count, least, most) .hosts = (count), .cores_least = (least), .cores_most = (most)

static void examples(void **state)
{
    static const struct {
        const char *line;
        bool shuffles;
        trm_host_sizes sizes;
        uint32_t per_host;
    } cases[] = {
        {"j", true, {HOSTS(4, 128, 128)}, 8},
        {"j", true, {HOSTS(4, 56, 56)}, 4},
        {"j", true, {HOSTS(4, 23, 23)}, 1},
        {"j", true, {HOSTS(4, 24, 24)}, 2},
        {"j", true, {HOSTS(2, 1, 1)}, 1},
        {"j", true, {HOSTS(1, 128, 128)}, 1},
        {"j", false, {HOSTS(4, 128, 128)}, 1},
        {"j", true, {HOSTS(4, 32, 128)}, 2},
        {"j --voters 5", false, {HOSTS(2, 64, 64)}, 3},
        {"j --voters 5", true, {HOSTS(2, 2, 2)}, 2},
        /* many hosts */
        {"j", true, {HOSTS(256, 128, 128)}, 8},
        {"j", true, {HOSTS(1000, 128, 128)}, 4},
        {"j", true, {HOSTS(3000, 128, 128)}, 1},
        /* large hosts */
        {"j", false, {HOSTS(1, 256, 256)}, 1},
        {"j", false, {HOSTS(1, 257, 257)}, 2},
        {"j", true, {HOSTS(3000, 384, 384)}, 2},
        {"j", true, {HOSTS(4, 8, 384)}, 2},
        {"each --farm --memory 1G", false, {HOSTS(4, 384, 384)}, 2},
        {"j --cores 2", true, {HOSTS(4, 384, 384)}, 1},
        {"j --cores 2", true, {HOSTS(4, 768, 768)}, 2},
        {"j --cores 8", true, {HOSTS(4, 4, 4)}, 1},
        /* the user has chosen, or the cores are unknown */
        {"j -n 3", true, {HOSTS(4, 128, 128)}, 0},
        {"j -n 3 --gpus 1", true, {HOSTS(4, 128, 128)}, 0},
        {"j", true, {HOSTS(4, 128, 128), .has_slots = true}, 0},
        {"j", true, {HOSTS(4, 0, 0)}, 0},
        {"j", true, {HOSTS(0, 128, 128)}, 0},
        {"j --cores 2", true, {HOSTS(4, 128, 128), .has_slots = true}, 1},
        {"j --cores 2", true, {HOSTS(0, 0, 0)}, 1},
        {"each --farm --memory 1G", false, {HOSTS(0, 0, 0)}, 1},
        /* an amount per rank keeps its meaning */
        {"j --executors 4", true, {HOSTS(4, 128, 128)}, 0},
        {"j --memory 1G", true, {HOSTS(4, 384, 384)}, 0},
        {"j --executors 4 --whole-hosts", false, {HOSTS(4, 384, 384), .has_slots = true}, 1},
        {"j --gpus 1", true, {HOSTS(4, 384, 384)}, 1},
        {"j", true, {HOSTS(4, 384, 384), .has_quota = true}, 1},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        trm_options options;
        char line[128];
        snprintf(line, sizeof line, "%s -o o", cases[i].line);
        read_options(&options, line);
        options.shuffles = cases[i].shuffles;
        uint32_t per_host = trm_ranks_per_host(&options, &cases[i].sizes);
        trm_options_close(&options);
        if (per_host != cases[i].per_host)
            fail_msg("case %zu, %s: %u ranks per host, not %u", i, line, per_host, cases[i].per_host);
    }
}

static void every_core_is_used_and_ranks_are_bounded(void **state)
{
    static const trm_options options = {.shuffles = true};
    for (uint32_t hosts = 1; hosts < 5000; hosts += 1 + hosts / 8)
        for (uint32_t cores = 1; cores < 1100; cores++) {
            uint32_t per_host = trm_ranks_per_host(&options, &(trm_host_sizes){HOSTS(hosts, cores, cores)});
            assert_in_range(per_host, 1, cores);
            assert_true(per_host * TRM_EXECUTORS_MAX >= cores);
            assert_true(per_host * hosts <= TRM_RANKS_CHOSEN_MAX ||
                        (per_host - 1) * TRM_EXECUTORS_MAX < cores);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(examples),
        command_test(every_core_is_used_and_ranks_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
