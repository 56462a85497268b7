/* cli/lists/farm_shell: examples of what each pattern recognises, and of what it must leave alone. */
#include "cli/lists/farm_shell.c" /* NOLINT(bugprone-suspicious-include): the patterns are private */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define EXAMPLES_MAX 20

static const struct {
    const char *with[EXAMPLES_MAX], *without[EXAMPLES_MAX];
} examples[FEATURES] = {
    [BRACE_LIST] = {{"a {b,c}", "a {1..n}"}, {"a {b}", "a \"{b,c}\"", "{ a,b; }"}},
    [REPEAT_COUNT] = {{"grep -cE " MARK "{3,} a", "a | egrep -m 1 ^" MARK "{2,4}b"},
                      {"grep -c a " MARK "{1,2}", "grep -f " MARK "{1,2}", "cat " MARK "{1,2}"}},
    [INNER_SHELL] = {{"sh -c 'a " MARK "'", "bash -e -lc \"" MARK " b\"", "srun /bin/sh -c 'a; b " MARK "'"},
                     {"sh -c '" MARK "'", "sh -c 'a \"$1\"' sh " MARK, "sh a " MARK, "ssh -c 'a " MARK "'"}},
    [PROMPT] = {{"a=" MARK "; : ${a@P}", "PS4=" MARK, "BASH_ENV=$a b " MARK},
                {"PS4=a; b " MARK, "a '${b@P}' " MARK}},
    [EVALUATION] = {{"let a=" MARK, "eval " MARK, "a $((" MARK "))", "a ${b[" MARK "]}", "a ${b:" MARK "}",
                     "[[ " MARK " -eq 1 ]]", "printf -v " MARK, "RANDOM=" MARK},
                    {"[ " MARK " -eq 1 ]", "a ${b:-" MARK "}", "a let " MARK, "a '((' " MARK}},
    [SUBSCRIPT] = {{"let 'a[" MARK "]'", "let " MARK "[1]", "declare -a b=" MARK},
                   {"[ " MARK " ]", "a [b] " MARK}},
};

static void check(matcher *in, feature which, const char *const *commands, bool expected)
{
    assert_non_null(*commands);
    for (; *commands; commands++) {
        in->command = *commands;
        if (has(in, which) != expected)
            fail_msg("pattern %d is wrong about: %s", which, *commands);
    }
}

static void every_pattern_tells_its_examples_apart(void **state)
{
    matcher in = {0};
    for (feature which = 0; which < FEATURES; which++) {
        check(&in, which, examples[which].with, true);
        check(&in, which, examples[which].without, false);
        regfree(&in.pattern[which]);
    }
    trm_writer_close(&in.viewed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_pattern_tells_its_examples_apart)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
