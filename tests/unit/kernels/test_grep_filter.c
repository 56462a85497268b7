/* kernels/grep/grep_filter against regexec, on random patterns and lines. */
#include "kernels/grep/grep_filter.h"

#include "runtime/base/random.h"

#include <locale.h>
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define LINE_BYTES 256u

static uint64_t drawn;

static void draw_text(char out[LINE_BYTES], const char *const *pieces, size_t count, unsigned most)
{
    size_t len = 0;
    memset(out, 'a', LINE_BYTES); /* what follows a line must not complete a needle */
    for (uint64_t left = trm_random_next(&drawn) % most + 1; left; left--) {
        const char *piece = pieces[trm_random_next(&drawn) % count];
        memcpy(out + len, piece, strlen(piece) + 1);
        len += strlen(piece);
    }
}

static void compare(bool multibyte)
{
    static const char *const syntax[] = {"a",
                                         "b",
                                         "c",
                                         "ab",
                                         "abc",
                                         "k",
                                         "S",
                                         "é",
                                         "(",
                                         ")",
                                         "(a|b)",
                                         "(ab|c)",
                                         "|",
                                         "*",
                                         "+",
                                         "?",
                                         "{2}",
                                         "{0,1}",
                                         "{,2}",
                                         "{01,}",
                                         "{0}",
                                         ".",
                                         "^",
                                         "$",
                                         "[ab]",
                                         "[a-c]",
                                         "[^a]",
                                         "[]a]",
                                         "[a-]",
                                         "[[:upper:]]",
                                         "[[.a.]-c]",
                                         "[é]",
                                         "[)|]",
                                         "\\.",
                                         "\\w",
                                         "\\b",
                                         "\\<",
                                         "\\(",
                                         "-",
                                         "]",
                                         "}",
                                         "abcabcabc",
                                         "(a|b|c)(k|S|ab|c)"};
    static const char *const letters[] = {
        "a", "b", "c", "ab",       "abc",           "A",        "B", "k", "s",
        "S", "é", "É", "\xc5\xbf", "\xe2\x84\xaa",  "\xc3",     ".", "(", ")",
        "-", "]", "}", " ",        "xxxxxxxxxxxxx", "abcabcabc"};
    static grep_filter filter, portable;
    unsigned ruled_out = 0, exact = 0;
    const char *seed = getenv("TRM_TEST_SEED");
    drawn = seed ? strtoull(seed, NULL, 10) : 1;
    print_message("TRM_TEST_SEED=%llu\n", (unsigned long long)drawn);
    for (unsigned turn = 0; turn < 4000; turn++) {
        char pattern[LINE_BYTES], line[LINE_BYTES];
        bool ignore_case = turn % 4 == 0;
        regex_t compiled;
        draw_text(pattern, syntax, COUNT(syntax), 6);
        if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB | (ignore_case ? REG_ICASE : 0)))
            continue;
        grep_filter_init(&filter, pattern, ignore_case, multibyte);
        portable = filter;
        portable.vectors = false;
        for (unsigned i = 0; i < 40 && filter.needles; i++) {
            draw_text(line, letters, COUNT(letters), 12);
            size_t len = strlen(line);
            bool matches = regexec(&compiled, line, 0, NULL, 0) == 0;
            line[len] = 'b';
            bool passes = grep_filter_passes(&filter, line, len);
            if (passes != grep_filter_passes(&portable, line, len) || (matches && !passes) ||
                (filter.exact && passes && !matches))
                fail_msg("/%s/%s on '%.*s': matches %d, passes %d", pattern, ignore_case ? "i" : "", (int)len,
                         line, matches, passes);
            ruled_out += !passes;
            exact += filter.exact && passes;
        }
        regfree(&compiled);
    }
    assert_true(ruled_out > 10000 && exact > 1000);
}

static void agrees_with_regexec_on_bytes(void **state)
{
    assert_non_null(setlocale(LC_CTYPE, "C"));
    compare(false);
}

static void agrees_with_regexec_on_utf8(void **state)
{
    if (!setlocale(LC_CTYPE, "C.UTF-8"))
        skip();
    compare(true);
}

static bool passes(const char *pattern, const char *text)
{
    static grep_filter filter;
    char line[LINE_BYTES] = "";
    grep_filter_init(&filter, pattern, false, false);
    return grep_filter_passes(&filter, line, (size_t)snprintf(line, sizeof line, "%s", text));
}

static void the_rarest_part_is_chosen(void **state)
{
    assert_false(passes("^a.*(warn|error): [0-9]+", "a warning: 7"));
    assert_true(passes("^a.*(warn|error): [0-9]+", "error: 7"));
    assert_false(passes("a text that is longer than a needle", "a text that is"));
    assert_true(passes("word|x*", "anything"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(agrees_with_regexec_on_bytes),
        cmocka_unit_test(agrees_with_regexec_on_utf8),
        cmocka_unit_test(the_rarest_part_is_chosen),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
