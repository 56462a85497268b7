/* jobs/commands/shell_tokens: where tokens and the parts of words begin and end, and what they are. */
#include "jobs/commands/shell_tokens.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>

static void check_tokens(const char *text, bool extended, const char *expected)
{
    static const char *const kinds[] = {"",    "in", "out",  "no", "r",    "doc",
                                        "end", "if", "pipe", "bg", "open", "close"};
    char found[256] = "", *end = found;
    trm_tokenizer tokens = {.at = text, .extended = extended};
    for (trm_token token; trm_tokenizer_next(&tokens, &token);)
        end += sprintf(end, "%s[%.*s]", kinds[token.kind], (int)token.len, token.at);
    assert_string_equal(found, expected);
}

static void text_is_cut_as_the_shell_cuts_it(void **state)
{
    static const char *const rows[][2] = {
        {" \t# a", ""},
        {"a#b \\\n c\\ #d #e\nf", "[a#b][c\\ #d]end[\n][f]"},
        {"a'b; \"'\"c| '\" d", "[a'b; \"'\"c| '\"][d]"},
        {"a&&b||c|d&(e);", "[a]if[&&][b]if[||][c]pipe[|][d]bg[&]open[(][e]close[)]end[;]"},
        {"<a b 2>>c >&2 >&d", "r[<]in[a][b]r[2>>]out[c]r[>&]no[2]r[>&]out[d]"},
        {"$(a \")\" (b))/c `d e` $((1<<2))", "[$(a \")\" (b))/c][`d e`][$((1<<2))]"},
        {"${a:-b ${c} #} $# d", "[${a:-b ${c} #}][$#][d]"},
        {"a <<-'E' b\n' &\n\tE\nc", "[a]r[<<-]no['E'][b]doc[\n' &\n]end[\n][c]"},
        {"a > >(b) <<<c", "[a]r[>]open[>(][b]close[)]r[<<<]in[c]"},
        {"a \"b $(c", "[a][\"b $(c]"},
        {"a\\", "[a\\]"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        check_tokens(rows[i][0], false, rows[i][1]);
        check_tokens(rows[i][0], true, rows[i][1]);
    }
}

static void bash_has_more_syntax(void **state)
{
    check_tokens("&>a $'\\' b'", true, "r[&>]out[a][$'\\' b']");
    check_tokens("&>a $'\\' b'", false, "bg[&]r[>]out[a][$'\\'][b']");
}

static void words_have_parts(void **state)
{
    static const char *const kinds[] = {"", "var", "run", "sum"};
    static const char *const rows[][2] = {
        {"a'b c'\"\"\\ d\\\ne", "[a]'[b c]'[ ][d][e]"},
        {"$a/\"${b:-c}\"$12$", "var[a][/]'var[b:-c]var[1][2][$]"},
        {"'$a'\"\\$\\n\"", "'[$]'[a]'[$]'[\\n]"},
        {"\"$(a \"b\")\"`c`$((1))", "'run[a \"b\"]run[c]sum[1]"},
        {"${", "var[]"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char found[256] = "", *end = found;
        trm_tokenizer tokens = {.at = rows[i][0]};
        trm_token word;
        trm_word_parts parts;
        assert_true(trm_tokenizer_next(&tokens, &word));
        trm_word_parts_init(&parts, &tokens, &word);
        for (trm_word_part part; trm_word_parts_next(&parts, &part);) {
            end += sprintf(end, "%s%s", part.is_quoted ? "'" : "", kinds[part.kind]);
            if (part.kind == TRM_WORD_TEXT)
                end += sprintf(end, "[%.*s]", (int)part.len, part.at);
            else
                end += sprintf(end, "[%.*s]", (int)part.inner_len, part.inner);
        }
        assert_string_equal(found, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(text_is_cut_as_the_shell_cuts_it),
        cmocka_unit_test(bash_has_more_syntax),
        cmocka_unit_test(words_have_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
