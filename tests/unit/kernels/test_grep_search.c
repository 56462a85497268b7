/* kernels/grep/grep_search, with and without Hyperscan, against regexec on random patterns and blocks. */
#include "kernels/grep/grep_search.h"

#include "runtime/base/random.h"
#include "tests/support/rounds.h"

#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define MUCH_WORK (UINT64_MAX / 2)

#ifdef LIBHS_DIR
static const bool has_library = true;
#else
static const bool has_library = false;
#endif

static uint64_t drawn;
static grep_search search;

static size_t draw(size_t below)
{
    return trm_random_next(&drawn) % below;
}

static void draw_pattern(buffer *out, unsigned depth)
{
    static const char *const atoms[] = {
        "a",     "b",     "c",           "ab",          "a",         "b",     "k",      "S",
        "é",     "ſ",     ".",           ".",           "[ab]",      "[a-c]", "[^a]",   "[]a]",
        "[^]-]", "[Z-a]", "[[:upper:]]", "[[:space:]]", "[[.a.]-c]", "[é]",   "[)|\\]", "[\t-a]",
        "\\.",   "\\w",   "\\W",         "\\s",         "\\S",       "\\(",   "-",      "]",
        "}",     " ",     "\r",          "abcabcabc",   "^",         "$",     "\\b",    "\\<",
        "\\>",   "\\B",   "|",           "|",           "|^",        "$|"};
    static const char *const odd[] = {"\n", "\\1", "\\a", ")",  "\xc3", "{0}",
                                      "+?", "\\`", "\\'", "()", "[\n]"};
    static const char *const repeats[] = {"*", "+", "?", "{2}", "{1,3}", "{,2}", "{02,}", "{,}"};
    for (size_t left = 1 + draw(4); left; left--) {
        const char *piece = draw(40) ? atoms[draw(COUNT(atoms))] : odd[draw(COUNT(odd))];
        if (depth < 2 && !draw(8)) {
            append(out, "(", 1);
            draw_pattern(out, depth + 1);
            piece = ")";
        }
        append(out, piece, strlen(piece));
        piece = draw(4) ? "" : repeats[draw(COUNT(repeats))];
        append(out, piece, strlen(piece));
    }
}

/* No line ends within a character: after a ſ, glibc 2.36 then misses matches if it ignores case. */
static void draw_block(buffer *out)
{
    static const char *const letters[] = {"a",
                                          "b",
                                          "c",
                                          "ab",
                                          "a",
                                          "b",
                                          "A",
                                          "B",
                                          "k",
                                          "s",
                                          "S",
                                          ".",
                                          "(",
                                          "\\",
                                          "_",
                                          "-",
                                          "]",
                                          "}",
                                          " ",
                                          "\r",
                                          "",
                                          "abcabcabc",
                                          "xxxxxxxxxxxxx",
                                          "é",
                                          "É",
                                          "ſ",
                                          "\xe2\x84\xaa",
                                          "\xc3 ",
                                          "\xa9"};
    out->len = 0;
    for (size_t lines = 1 + draw(200); lines; lines--) {
        for (size_t left = draw(1 + draw(14)); left; left--) {
            const char *piece = letters[draw(COUNT(letters))];
            append(out, piece, strlen(piece) + !*piece);
        }
        append(out, "\n", 1);
    }
    memset(extend(out, TRM_PAD_BYTES), 'a', TRM_PAD_BYTES);
    out->len -= TRM_PAD_BYTES;
}

static const char *shown(const char *data, size_t len)
{
    static char text[4096];
    char *to = text;
    *to = 0;
    for (size_t i = 0; i < len && i < sizeof text / 4 - 1; i++)
        to += sprintf(to, data[i] >= ' ' && data[i] <= '~' ? "%c" : "\\x%02x", (unsigned char)data[i]);
    return text;
}

/* Returns regexec's answer. */
static bool compare_record(const char *data, size_t len)
{
    char *copy = calloc(1, len + 1 + TRM_PAD_BYTES);
    regmatch_t range = {.rm_so = 0, .rm_eo = (regoff_t)len};
    bool matches = regexec(&search.compiled, memcpy(copy, data, len), 1, &range, REG_STARTEND) == 0;
    if (grep_search_record(&search, copy, len) != matches)
        fail_msg("/%s/ (case %d) on the record '%s': expected %d", search.pattern, search.ignore_case,
                 shown(data, len), matches);
    free(copy);
    return matches;
}

static void compare_block(buffer *block)
{
    trm_string found;
    grep_search_begin(&search, block->data, block->len);
    for (char *at = block->data, *before = at, *end = at + block->len, *newline; at < end;
         before = at, at = newline + 1) {
        newline = memchr(at, '\n', (size_t)(end - at));
        size_t len = (size_t)(newline - at);
        if (!draw(8))
            compare_record(before, (size_t)(newline - before));
        if (compare_record(at, len) &&
            (!grep_search_next(&search, &found) || found.data != at || found.len != len))
            fail_msg("/%s/ (case %d): the next match is '%s'", search.pattern, search.ignore_case,
                     shown(at, len));
    }
    if (grep_search_next(&search, &found))
        fail_msg("/%s/ (case %d) does not match '%s'", search.pattern, search.ignore_case,
                 shown(found.data, found.len));
}

static void compare(bool multibyte)
{
    buffer pattern = {0}, block = {0};
    unsigned certain = 0, doubtful = 0, dense = 0;
    const char *seed = getenv("TRM_TEST_SEED");
    drawn = seed ? strtoull(seed, NULL, 10) : 1;
    print_message("TRM_TEST_SEED=%llu\n", (unsigned long long)drawn);
    for (unsigned turn = 0; turn < 700 / trm_test_divisor(); turn++) {
        pattern.len = 0;
        append(&pattern, "^", !draw(4));
        draw_pattern(&pattern, 0);
        append(&pattern, "$", !draw(4));
        append(&pattern, "", 1);
        if (grep_search_init(&search, pattern.data, !draw(4), multibyte))
            continue;
        draw_block(&block);
        search.filter.vectors &= draw(2);
        compare_block(&block);
        assert_null(search.hyperscan);
        search.work = MUCH_WORK;
        compare_block(&block);
        certain += search.has_ends && search.certainty == GREP_ALL_LINES;
        doubtful += search.has_ends && search.certainty != GREP_ALL_LINES;
        dense += search.hyperscan && !search.has_ends;
        grep_search_close(&search);
    }
    assert_int_equal(certain && doubtful && dense, has_library);
    free(pattern.data);
    free(block.data);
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

static bool compiles_for_a_megabyte(unsigned words)
{
    char line[1000 + TRM_PAD_BYTES] = "", pattern[16384];
    size_t len = 0;
    for (unsigned i = 0; i < words; i++)
        len += (size_t)snprintf(pattern + len, sizeof pattern - len, "|name%u", i);
    assert_int_equal(grep_search_init(&search, pattern + 1, false, false), 0);
    for (unsigned i = 0; i < 1000; i++)
        assert_false(grep_search_record(&search, line, 1000));
    bool compiled = search.hyperscan;
    grep_search_close(&search);
    return compiled;
}

static void hyperscan_is_used_only_where_it_pays(void **state)
{
    assert_non_null(setlocale(LC_CTYPE, "C"));
    assert_false(compiles_for_a_megabyte(1));
    assert_int_equal(compiles_for_a_megabyte(20), has_library);
    assert_false(compiles_for_a_megabyte(1200));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(agrees_with_regexec_on_bytes),
        cmocka_unit_test(agrees_with_regexec_on_utf8),
        cmocka_unit_test(hyperscan_is_used_only_where_it_pays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
