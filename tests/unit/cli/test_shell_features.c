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
    [BASH_SYNTAX] = {{"[[ -e a ]]", "a; source b", "A=1 echo -e a", "[ a == b ]", "a+=b", "a &>b", "a |& b",
                      "a <<<b", "a <(b)", "a=(b)", "a $'b'"},
                     {"echo source a", "a '&>'", "[ a = b ]", "a # <(b)", "a $(((1)))", "( (a); (b))",
                      "(($A < b))"}},
    [BASH_VARIABLE] = {{"a \"$RANDOM\"", "a ${PIPESTATUS[0]}", "a $[1]"},
                       {"a '$RANDOM'", "a $RANDOMS", "a ${RANDOM:-1}"}},
    [BASH_BRACES] = {{"a {1..9}", "a {a..z..2}", "a " MARK ".{b,c}", "a {b,c}/" MARK},
                     {"a {b,c} " MARK, "a '{1..9}'"}},
    [BRACE_LIST] = {{"a {b,c}", "a {1..n}"}, {"a {b}", "a \"{b,c}\"", "{ a,b; }"}},
    [REPEAT_COUNT] = {{"grep -cE " MARK "{3,} a", "a | egrep -m 1 ^" MARK "{2,4}b"},
                      {"grep -c a " MARK "{1,2}", "grep -f " MARK "{1,2}", "cat " MARK "{1,2}"}},
    [ECHO] = {{"echo", "a | echo b"}, {"/bin/echo", "echoes", "a 'echo'"}},
    [ESCAPE] = {{"a '\\t'", "a \"\\0\""}, {"a \\$", "a # \\t"}},
    [VALUE_IN_VARIABLE] = {{"a=" MARK, "export a=b" MARK, "for a in " MARK, "read a <" MARK,
                            "f() { a; }; f " MARK},
                           {"a b=" MARK, "a=b c " MARK}},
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

static void arithmetic_commands_are_told_from_other_parentheses(void **state)
{
    static const char *const with[] = {"((a))",
                                       "if((n > 3)); then a; fi",
                                       "for ((;;)); do a; done",
                                       "(((a + 1) * 2))",
                                       "((a); b); ((c))",
                                       "a \"$(b; ((c)))\"",
                                       NULL};
    static const char *const without[] = {
        "a $((1))",   "a $(( ((1 + 2)) ))",  "( (a) )",         "awk '{((a))}'", "a \"if ((b))\"",
        "((a); (b))", "((a) | b); c $((1))", "a <<E\n((b))\nE", "a # ((b))",     "((",
        NULL};
    for (const char *const *command = with; *command; command++)
        assert_true(has_arithmetic_command(*command));
    for (const char *const *command = without; *command; command++)
        assert_false(has_arithmetic_command(*command));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_pattern_tells_its_examples_apart),
                                       cmocka_unit_test(arithmetic_commands_are_told_from_other_parentheses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
