/* jobs/model/options/params: every type, initial value and wrong argument, and the hash by which a job is
 * known again. */
#include "jobs/model/options/params.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <string.h>

/* The variables of a job, and what TRM_PARAM would have declared of them. */
static struct {
    const char *word;
    int64_t n;
    uint64_t max_room;
    double rate;
    bool loud;
} job;

static trm_declared declared(void)
{
    static const trm_job described = {.name = "test"};
    job.word = "hello";
    job.n = -3;
    job.max_room = 1024;
    job.rate = 0.5;
    job.loud = false;
    return (trm_declared){.job = &described,
                          .all = {&described},
                          .jobs = 1,
                          .params_count = 5,
                          .param = {{"word", "what is said", TRM_DECLARE_STRING, &job.word, false},
                                    {"n", NULL, TRM_DECLARE_I64, &job.n, false},
                                    {"max_room", NULL, TRM_DECLARE_U64, &job.max_room, false},
                                    {"rate", NULL, TRM_DECLARE_F64, &job.rate, false},
                                    {"loud", NULL, TRM_DECLARE_BOOL, &job.loud, false}}};
}

/* Of a fresh job; up to two arguments, a NULL name ends them. */
static trm_status give(uint64_t *hash, const char *name, const char *value, const char *second,
                       const char *second_value, trm_err *err)
{
    trm_param_arg args[] = {{(char *)name, (char *)value}, {(char *)second, (char *)second_value}};
    trm_declared fresh = declared();
    err->text[0] = 0;
    return trm_params_set(&fresh, args, name ? second ? 2 : 1 : 0, hash, err);
}

static void initial_values_hold(void **state)
{
    uint64_t hash;
    trm_err err;
    assert_int_equal(give(&hash, NULL, NULL, NULL, NULL, &err), TRM_OK);
    assert_string_equal(job.word, "hello");
    assert_true(job.n == -3 && job.max_room == 1024 && job.rate == 0.5 && !job.loud);
}

static void arguments_replace_them(void **state)
{
    uint64_t hash;
    trm_err err;
    trm_declared fresh = declared();
    trm_param_arg args[] = {{"word", ""}, {"n", "-10"}, {"max-room", "3g"}, {"rate", "1"}, {"loud", NULL}};
    assert_int_equal(trm_params_set(&fresh, args, 5, &hash, &err), TRM_OK);
    assert_string_equal(job.word, "");
    assert_true(job.n == -10 && job.max_room == 3ull << 30 && job.rate == 1 && job.loud);
}

/* On a command line '-' is easier; the variable has '_'. */
static void both_spellings_of_a_name(void **state)
{
    uint64_t hash;
    trm_err err;
    assert_int_equal(give(&hash, "max-room", "1", NULL, NULL, &err), TRM_OK);
    assert_int_equal(job.max_room, 1);
    assert_int_equal(give(&hash, "max_room", "2", NULL, NULL, &err), TRM_OK);
    assert_int_equal(job.max_room, 2);
    assert_int_equal(give(&hash, "max_room", "1", "max-room", "1", &err), TRM_EUSAGE);
    assert_string_equal(
        err.text, "parameter 'max-room' is given twice: give it once, a list as a,b and patterns as a|b");
    static const char *const others[] = {"max", "max-", "max-rooms", "max.room", "Max-room", ""};
    for (unsigned i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_int_equal(give(&hash, others[i], "1", NULL, NULL, &err), TRM_EUSAGE);
}

static void wrong_arguments_are_named(void **state)
{
#define SIZE "a non-negative whole number, or a size such as 64K or 1G"
    static const struct {
        const char *name, *value, *sentence;
    } cases[] = {
        {"n", "3x", "parameter 'n' must be a whole number, not '3x'"},
        {"n", "4K", "parameter 'n' must be a whole number, not '4K'"},
        {"n", " 3", "parameter 'n' must be a whole number, not ' 3'"},
        {"n", "", "parameter 'n' must be a whole number, not ''"},
        {"n", "9223372036854775808", "parameter 'n' must be a whole number, not '9223372036854775808'"},
        {"n", NULL, "parameter 'n' needs a value: -p n=NUMBER"},
        {"word", NULL, "parameter 'word' needs a value: -p word=TEXT"},
        {"max_room", "-1", "parameter 'max-room' must be " SIZE ", not '-1'"},
        {"max_room", "1KK", "parameter 'max-room' must be " SIZE ", not '1KK'"},
        {"max_room", "18014398509481984K", "parameter 'max-room' must be " SIZE ", not '18014398509481984K'"},
        {"max_room", "18446744073709551616",
         "parameter 'max-room' must be " SIZE ", not '18446744073709551616'"},
        {"rate", "nan", "parameter 'rate' must be a number, not 'nan'"},
        {"rate", "1e999", "parameter 'rate' must be a number, not '1e999'"},
        {"loud", "maybe", "parameter 'loud' must be true or false, not 'maybe'"},
        {"nn", "1", "job 'test' has no parameter 'nn' (it has 'word', 'n', 'max-room', 'rate', 'loud')"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t hash = 77;
        trm_err err;
        assert_int_equal(give(&hash, cases[i].name, cases[i].value, NULL, NULL, &err), TRM_EUSAGE);
        assert_string_equal(err.text, cases[i].sentence);
        assert_int_equal(hash, 77);
    }
}

static void twice_missing_and_none(void **state)
{
    uint64_t hash;
    trm_err err;
    assert_int_equal(give(&hash, "n", "1", "n", "1", &err), TRM_EUSAGE);
    assert_string_equal(err.text,
                        "parameter 'n' is given twice: give it once, a list as a,b and patterns as a|b");
    trm_declared needs = declared();
    job.word = NULL;
    assert_int_equal(trm_params_set(&needs, NULL, 0, &hash, &err), TRM_EUSAGE);
    assert_string_equal(err.text, "parameter 'word' must be given: -p word=TEXT; what is said");
    needs.param[0].help = NULL;
    assert_int_equal(trm_params_set(&needs, NULL, 0, &hash, &err), TRM_EUSAGE);
    assert_string_equal(err.text, "parameter 'word' must be given: -p word=TEXT");
    trm_param_arg arg = {"n", "1"};
    needs.params_count = 0;
    assert_int_equal(trm_params_set(&needs, &arg, 1, &hash, &err), TRM_EUSAGE);
    assert_string_equal(err.text, "job 'test' has no parameter 'n' (it has none)");
}

/* As constructors declare them: nobody has asked them how many there may be, or which names are taken. */
static void wrong_declarations_are_the_job_s_fault(void **state)
{
    static char names[TRM_PARAMS_MAX + 1][8];
    static const trm_job many = {.name = "many"};
    uint64_t hash, variable = 0;
    trm_err err;
    trm_declared_begin();
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, "many", NULL, &many);
    for (unsigned i = 0; i <= TRM_PARAMS_MAX; i++) {
        trm_declared found = trm_declared_get();
        assert_int_equal(found.params_count, i);
        assert_int_equal(trm_params_set(&found, NULL, 0, &hash, &err), TRM_OK);
        snprintf(names[i], sizeof names[i], "x_%u", i);
        trm_declare(TRM_ABI, TRM_DECLARE_U64, names[i], NULL, &variable);
    }
    trm_declared found = trm_declared_get();
    assert_int_equal(trm_params_set(&found, NULL, 0, &hash, &err), TRM_EJOB);
    assert_string_equal(err.text, "job 'many' has more than 64 parameters");
    trm_declared twice = declared();
    twice.param[3].name = "n";
    assert_int_equal(trm_params_set(&twice, NULL, 0, &hash, &err), TRM_EJOB);
    assert_string_equal(err.text, "job 'test' has two parameters 'n'");
    trm_declared_begin();
    assert_int_equal(trm_declared_get().jobs + trm_declared_get().params_count, 0);
}

static void hashes_tell_values_apart(void **state)
{
    static const char *const given[][2] = {{NULL, NULL},  {"word", "hallo"}, {"word", ""},
                                           {"n", "4"},    {"n", "1024"},     {"max_room", "3"},
                                           {"rate", "3"}, {"rate", "0.25"},  {"loud", "1"}};
    enum { COUNT = sizeof given / sizeof given[0] };
    uint64_t hashes[COUNT], hash;
    trm_err err;
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(give(&hashes[i], given[i][0], given[i][1], NULL, NULL, &err), TRM_OK);
        for (unsigned k = 0; k < i; k++)
            assert_true(hashes[i] != hashes[k]);
    }
    /* The same in other words, in another order, or given although it is so anyway. */
    assert_int_equal(give(&hash, "max-room", "1K", NULL, NULL, &err), TRM_OK);
    assert_true(hash == hashes[0]);
    assert_int_equal(give(&hash, "rate", "0.50", "word", "hello", &err), TRM_OK);
    assert_true(hash == hashes[0]);
    assert_int_equal(give(&hash, "n", "4", "loud", "no", &err), TRM_OK);
    assert_true(hash == hashes[3]);
    /* Of another name or type it is another parameter. */
    trm_declared other = declared();
    other.param[1].name = "m";
    assert_int_equal(trm_params_set(&other, NULL, 0, &hash, &err), TRM_OK);
    assert_true(hash != hashes[0]);
    other = declared();
    other.param[2].type = TRM_DECLARE_I64;
    assert_int_equal(trm_params_set(&other, NULL, 0, &hash, &err), TRM_OK);
    assert_true(hash != hashes[0]);
}

static void what_people_are_shown(void **state)
{
    static const char *const shown[][2] = {
        {"word", "hello"}, {"n", "-3"}, {"max-room", "1024"}, {"rate", "0.5"}, {"loud", "false"}};
    trm_declared fresh = declared();
    for (unsigned i = 0; i < 5; i++) {
        char name[TRM_PARAM_NAME_BYTES], value[64];
        trm_param_name(&fresh.param[i], name);
        assert_string_equal(name, shown[i][0]);
        trm_param_text(&fresh.param[i], value, sizeof value);
        assert_string_equal(value, shown[i][1]);
    }
    char value[4] = "x";
    trm_param_text(&fresh.param[0], value, sizeof value);
    assert_string_equal(value, "hel");
    job.word = NULL;
    trm_param_text(&fresh.param[0], value, sizeof value);
    assert_string_equal(value, "");
    assert_string_equal(trm_param_kind(&fresh.param[0]), "text");
}

static void durations_and_their_units(void **state)
{
    static const struct {
        const char *text;
        uint64_t ms;
    } good[] = {{"500ms", 500},
                {"30s", 30000},
                {"1.5s", 1500},
                {"2m", 120000},
                {"2h", 7200000},
                {"7", 7000},
                {"0", 0},
                {"1.001s", 1001},
                {"1d", 86400000},
                {"1h30m", 5400000},
                {"1m30", 90000},
                {"1ms1m", 60001},
                {".5d1s", 43201000},
                {"277777777d", 23999999932800000}};
    static const char *const bad[] = {"",
                                      "s",
                                      "-1s",
                                      "1 s",
                                      "1w",
                                      "1hm",
                                      "1h 30m",
                                      "1h-1m",
                                      "1ss",
                                      "1.2.3s",
                                      "1e3s",
                                      "9999999999999999h",
                                      "99999999999999999999999999999999999s"};
    uint64_t ms = 0;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_true(trm_parse_duration_ms(good[i].text, &ms));
        assert_int_equal(ms, good[i].ms);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(trm_parse_duration_ms(bad[i], &ms));
}

static void every_spelling_of_a_value(void **state)
{
    static const char *const cases[][3] = {/* the name, the text, and how it is shown; NULL: refused */
                                           {"max_room", "2kB", "2048"},
                                           {"max_room", "1MiB", "1048576"},
                                           {"max_room", "16777215T", "18446742974197923840"},
                                           {"max_room", "18446744073709551615", "18446744073709551615"},
                                           {"max_room", "16777216T"},
                                           {"max_room", "1P"},
                                           {"max_room", "1Ki"},
                                           {"max_room", "1.5G"},
                                           {"n", "+010", "10"},
                                           {"n", "-9223372036854775808", "-9223372036854775808"},
                                           {"n", "-"},
                                           {"max_room", "010", "10"},
                                           {"rate", "-.5", "-0.5"},
                                           {"rate", "+1.23456789e2", "123.456789"},
                                           {"rate", "."},
                                           {"rate", " 1"},
                                           {"rate", "1,5"},
                                           {"rate", ""},
                                           {"loud", "YES", "true"},
                                           {"loud", "True", "true"},
                                           {"loud", "0", "false"},
                                           {"loud", "false", "false"},
                                           {"loud", "10"},
                                           {"loud", ""}};
    const trm_declared all = declared();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t hash;
        trm_err err;
        char shown[64];
        const trm_declared_param *param = all.param;
        while (strcmp(param->name, cases[i][0]) != 0)
            param++;
        assert_int_equal(give(&hash, cases[i][0], cases[i][1], "word", "x", &err),
                         cases[i][2] ? TRM_OK : TRM_EUSAGE);
        trm_param_text(param, shown, sizeof shown);
        if (cases[i][2])
            assert_string_equal(shown, cases[i][2]);
    }
}

static void a_text_is_hashed_by_all_its_bytes(void **state)
{
    char text[] = "a long text, version 1";
    uint64_t hash[2];
    trm_err err;
    for (unsigned i = 0; i < 2; i++, text[sizeof text - 2]++)
        assert_int_equal(give(&hash[i], "word", text, NULL, NULL, &err), TRM_OK);
    assert_true(hash[0] != hash[1]);
}

static void a_call_without_changes_has_the_given_values(void **state)
{
    trm_declared all = declared();
    trm_params params;
    trm_call call = {.params_count = 3};
    trm_params_keep(&params, &all);
    assert_int_equal(trm_params_compare(&params, &call, NULL), TRM_OK);
    job.word = "other";
    assert_int_equal(trm_params_compare(&params, &(trm_call){0}, NULL), TRM_EREFUSED);
    trm_params_restore(&params, &call);
    assert_string_equal(job.word, "hello");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(initial_values_hold),
        cmocka_unit_test(arguments_replace_them),
        cmocka_unit_test(both_spellings_of_a_name),
        cmocka_unit_test(wrong_arguments_are_named),
        cmocka_unit_test(twice_missing_and_none),
        cmocka_unit_test(wrong_declarations_are_the_job_s_fault),
        cmocka_unit_test(hashes_tell_values_apart),
        cmocka_unit_test(what_people_are_shown),
        cmocka_unit_test(durations_and_their_units),
        cmocka_unit_test(every_spelling_of_a_value),
        cmocka_unit_test(a_text_is_hashed_by_all_its_bytes),
        cmocka_unit_test(a_call_without_changes_has_the_given_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
