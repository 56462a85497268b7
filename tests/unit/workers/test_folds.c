/* workers/folds: trm_sum, trm_min and trm_max do to each number of a row what they say, by whichever way they
 * are called, and in any order of the values. */
#include "workers/sort/folds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <math.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

typedef void (*fold_function)(void *into, const void *value);
static const fold_function ready_made[] = {trm_sum, trm_min, trm_max};

static void own_sum(void *into, const void *value)
{
    assert_true(((uintptr_t)value & 7) == 0);
    trm_sum(into, value);
}
static void own_min(void *into, const void *value)
{
    assert_true(((uintptr_t)value & 7) == 0);
    trm_min(into, value);
}
static void own_max(void *into, const void *value)
{
    assert_true(((uintptr_t)value & 7) == 0);
    trm_max(into, value);
}
static const fold_function own[] = {own_sum, own_min, own_max};

static trm_fold fold_of(fold_function call, const char *row_text)
{
    trm_row row;
    trm_err err;
    trm_fold fold;
    assert_int_equal(trm_row_parse(&row, row_text, &err), TRM_OK);
    trm_fold_init(&fold, call, &row);
    return fold;
}

/* `b` lies where no number may lie. */
static uint64_t folded(fold_function call, const char *row, uint64_t a, uint64_t b)
{
    uint8_t odd[9];
    trm_fold fold = fold_of(call, row);
    memcpy(odd + 1, &b, 8);
    trm_fold_into(&fold, &a, odd + 1);
    return a;
}

static uint64_t bits(double value)
{
    return trm_fold_bits(value);
}

static void numbers_are_folded_by_their_type(void **state)
{
    const uint64_t minus_one = UINT64_MAX;
    for (unsigned i = 0; i < 2; i++) {
        const fold_function *by = i ? own : ready_made;
        assert_true(folded(by[0], "u", 3, 4) == 7);
        assert_true(folded(by[0], "u", minus_one, 4) == 3);
        assert_true(folded(by[0], "i", minus_one, 4) == 3);
        assert_true(folded(by[0], "f", bits(1.5), bits(2)) == bits(3.5));
        assert_true(folded(by[1], "u", minus_one, 4) == 4);
        assert_true(folded(by[1], "i", minus_one, 4) == minus_one);
        assert_true(folded(by[1], "f", bits(-2), bits(1)) == bits(-2));
        assert_true(folded(by[2], "u", minus_one, 4) == minus_one);
        assert_true(folded(by[2], "i", minus_one, 4) == 4);
        assert_true(folded(by[2], "f", bits(-2), bits(1)) == bits(1));
    }
}

/* The hot loops know a single number, and need no call. */
static void a_single_number_takes_no_call(void **state)
{
    static const trm_fold_op ops[][3] = {{TRM_FOLD_OP_SUM_U64, TRM_FOLD_OP_SUM_U64, TRM_FOLD_OP_SUM_F64},
                                         {TRM_FOLD_OP_MIN_U64, TRM_FOLD_OP_MIN_I64, TRM_FOLD_OP_MIN_F64},
                                         {TRM_FOLD_OP_MAX_U64, TRM_FOLD_OP_MAX_I64, TRM_FOLD_OP_MAX_F64}};
    static const char *const rows[] = {"u", "i", "f"};
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned type = 0; type < 3; type++)
            assert_int_equal(fold_of(ready_made[i], rows[type]).op, ops[i][type]);
        assert_int_equal(fold_of(ready_made[i], "uu").op, TRM_FOLD_OP_ROW);
        assert_int_equal(fold_of(own[i], "u").op, TRM_FOLD_OP_CALL);
    }
}

typedef struct mixed { /* "u2fi" */
    uint64_t u;
    double f[2];
    int64_t i;
} mixed;

static void each_number_of_a_row_is_folded_by_itself(void **state)
{
    const mixed a = {UINT64_MAX - 1, {1.25, -8}, -5}, b = {3, {0.5, 4}, 2};
    const mixed expected[] = {{1, {1.75, -4}, -3}, {3, {0.5, -8}, -5}, {UINT64_MAX - 1, {1.25, 4}, 2}};
    uint8_t odd[sizeof b + 1];
    memcpy(odd + 1, &b, sizeof b);
    for (unsigned i = 0; i < 6; i++) {
        trm_fold fold = fold_of(i < 3 ? ready_made[i] : own[i - 3], "u2fi");
        mixed into[2] = {a, b}; /* what stands behind is not touched */
        assert_int_equal(fold.bytes, sizeof a);
        trm_fold_into(&fold, into, odd + 1);
        assert_memory_equal(&into[0], &expected[i % 3], sizeof a);
        assert_memory_equal(&into[1], &b, sizeof b);
    }
}

static void the_longest_row_is_folded(void **state)
{
    uint64_t into[TRM_FOLD_NUMBERS_MAX], value[TRM_FOLD_NUMBERS_MAX];
    for (unsigned own_function = 0; own_function < 2; own_function++) {
        trm_fold fold = fold_of(own_function ? own_sum : trm_sum, "32u");
        for (uint64_t i = 0; i < TRM_FOLD_NUMBERS_MAX; i++) {
            into[i] = i;
            value[i] = i << 32;
        }
        trm_fold_into(&fold, into, value);
        for (uint64_t i = 0; i < TRM_FOLD_NUMBERS_MAX; i++)
            assert_true(into[i] == (i << 32 | i));
    }
}

/* A function of the user's may do more, and call one of trireme.h's for all of it or for none. */
static void weighted(void *into, const void *value)
{
    mixed *to = into;
    const mixed *more = value;
    int64_t i = to->i * more->i;
    trm_sum(into, value);
    to->i = i;
}

static void a_function_of_the_users_may_do_more(void **state)
{
    trm_fold fold = fold_of(weighted, "u2fi"), other = fold_of(own_max, "i");
    mixed into = {1, {2, 3}, 4}, value = {10, {20, 30}, 40};
    int64_t least = -7, more = 5;
    trm_fold_into(&fold, &into, &value);
    trm_fold_into(&other, &least, &more); /* another row between two calls of the first */
    trm_fold_into(&fold, &into, &value);
    assert_true(into.u == 21 && into.f[0] == 42 && into.f[1] == 63 && into.i == 6400);
    assert_true(least == 5);
}

/* Sums of doubles do; those are said to. */
static void the_order_does_not_matter(void **state)
{
    static const uint64_t values[] = {0,
                                      1,
                                      UINT64_MAX,
                                      1ull << 63,
                                      0x7ff8000000000000ull,
                                      0xfff8000000000001ull,
                                      0x3ff0000000000000ull,
                                      0xbff0000000000000ull,
                                      0x7ff0000000000000ull};
    enum { VALUES = sizeof values / sizeof values[0] };
    static const char *const rows[] = {"u", "i", "f"};
    for (unsigned call = 0; call < 3; call++)
        for (unsigned type = 0; type < (call ? 3 : 2); type++)
            for (size_t at = 0; at < VALUES * VALUES * VALUES; at++) {
                uint64_t a = values[at % VALUES], b = values[at / VALUES % VALUES],
                         c = values[at / VALUES / VALUES];
                fold_function by = ready_made[call];
                uint64_t left = folded(by, rows[type], folded(by, rows[type], a, b), c);
                uint64_t right = folded(by, rows[type], c, folded(by, rows[type], b, a));
                assert_true(left == right);
                assert_true(left == folded(own[call], rows[type], folded(own[call], rows[type], a, b), c));
            }
}

/* They cannot know what the bytes are. */
static void outside_of_a_fold_they_end_the_process(void **state)
{
    int words[2], status;
    char said[200] = "";
    assert_int_equal(pipe(words), 0);
    pid_t child = fork();
    if (child == 0) {
        uint64_t into = 1, value = 2;
        dup2(words[1], STDERR_FILENO);
        signal(SIGABRT, SIG_DFL);
        folded(own_sum, "u", 1, 2);
        trm_sum(&into, &value);
        _exit(0);
    }
    close(words[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_true(read(words[0], said, sizeof said - 1) > 0);
    close(words[0]);
    said[strcspn(said, "\n")] = 0; /* an emulator adds a line */
    assert_string_equal(said, "trireme: the kernel called trm_sum, trm_min or trm_max outside of a fold");
}

static void a_long_row_gives_the_bits_of_its_single_numbers(void **state)
{
    static const uint64_t some[] = {
        0, 1, 1ull << 63, 0x7ff8ull << 48, 0x3ffull << 52, 0xbffull << 52, 0x7ffull << 52};
    static const char *const rows[] = {"*u", "*i", "*f"};
    uint64_t into[49], spare[49];
    uint8_t odd[sizeof into + 1];
    for (unsigned kind = 0; kind < 9; kind++) {
        trm_fold fold = fold_of(ready_made[kind / 3], rows[kind % 3]);
        for (size_t i = 0; i < 49; i++) {
            into[i] = some[i / 7];
            memcpy(odd + 1 + 8 * i, &some[i % 7], 8);
        }
        trm_fold_vector(&fold, into, odd + 1, sizeof into, spare);
        for (size_t i = 0; i < 49; i++)
            assert_int_equal(into[i],
                             folded(ready_made[kind / 3], rows[kind % 3] + 1, some[i / 7], some[i % 7]));
        assert_int_equal(trm_fold_is_exact(&fold), kind != 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_row_gives_the_bits_of_its_single_numbers),
        cmocka_unit_test(numbers_are_folded_by_their_type),
        cmocka_unit_test(a_single_number_takes_no_call),
        cmocka_unit_test(each_number_of_a_row_is_folded_by_itself),
        cmocka_unit_test(the_longest_row_is_folded),
        cmocka_unit_test(a_function_of_the_users_may_do_more),
        cmocka_unit_test(the_order_does_not_matter),
        cmocka_unit_test(outside_of_a_fold_they_end_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
