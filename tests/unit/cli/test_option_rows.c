/* Walks the table of options: each row's kind holds for the job's identity, and each value is copied. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/arguments.h"
#include "cli/args/options.h"
#include "jobs/model/identity/kernel_identity.h"
#include "jobs/model/options/settings.h"
#include "jobs/model/spec_memory.h"
#include "jobs/plan/module_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

/* For each row, one of these is valid and no default. */
static const char *const values[] = {"2", "64M",    "1h",  "off",        "csv",     "none",  "tcp",
                                     ",", "a:text", "a=1", "nan=number", "overlap", "middle"};

static bool parse(trm_options *out, const trm_option *row, const char *value)
{
    char word[96], run[] = "run", job[] = "job", output[] = "-o/out", farm[] = "--farm";
    char *argv[] = {run, job, output, farm, word};
    if (row)
        snprintf(word, sizeof word, row->argument ? "--%s=%s" : "--%s", row->name, value);
    if (trm_options_read(out, row ? 5 : 4, argv, false, &(trm_err){0}) == TRM_OK)
        return true;
    trm_options_close(out);
    return false;
}

/* Returns false for the row of another command, and for a compression that this build lacks. */
static bool give(trm_options *out, const trm_option *row)
{
    if (!(row->taken_by & TRM_IN_RUN))
        return false;
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        if (parse(out, row, values[i]))
            return true;
    if (row->argument)
        fail_msg("add a value for --%s", row->name);
    return false;
}

static uint64_t hash_of(const trm_spec *spec)
{
    trm_metadata metadata = {.name = "job"};
    uint32_t formats_crc = 0;
    trm_kernel_identify(&metadata, &(trm_params){.declared = &(trm_declared){0}}, false, spec);
    trm_modules_checksum(&formats_crc, spec, NULL);
    return metadata.params_hash + formats_crc;
}

/* What a submission takes from the spec by other ways than those hashes. */
static bool shapes_submission(const trm_spec *spec)
{
    return spec->params_count || spec->records.csv || spec->skip_bytes || spec->rules_given || spec->pack ||
           spec->partitions || spec->tasks || spec->split_bytes || trm_spec_names_store(spec);
}

static void only_options_of_the_result_make_another_job(void **state)
{
    const trm_syntax *table = trm_options_syntax();
    trm_options plain, given;
    assert_true(parse(&plain, NULL, NULL));
    for (const trm_option *row = table->options; row < table->options + table->count; row++) {
        if (!give(&given, row))
            continue;
        trm_err said = {0};
        bool is_other = hash_of(&given.spec) != hash_of(&plain.spec) || shapes_submission(&given.spec);
        if (is_other != (row->kind == TRM_DECIDES_RESULT))
            fail_msg("--%s is in the wrong table, or is new and marked as frozen", row->name);
        assert_int_equal(trm_settings_differ(plain.spec.settings, given.spec.settings, &said), is_other);
        if (is_other)
            assert_non_null(strstr(said.text, row->letter ? "-p 2" : row->name));
        trm_options_close(&given);
    }
    trm_options_close(&plain);
}

/* Two readings of one command line differ only in their pointers. */
static void a_copy_shares_no_memory_with_its_original(void **state)
{
    const trm_syntax *table = trm_options_syntax();
    for (const trm_option *row = table->options; row < table->options + table->count; row++) {
        trm_options one, other;
        trm_spec copy;
        trm_writer bytes = {0};
        trm_reader in;
        if (!give(&one, row) || !give(&other, row))
            continue;
        trm_spec_copy_put(&one.spec, &bytes);
        trm_reader_init(&in, bytes.data, bytes.len);
        trm_spec_copy_get(&copy, &in);
        assert_true(trm_reader_done(&in));
        for (size_t at = 0; at < sizeof copy; at += sizeof(void *)) {
            const char *word = (const char *)&one.spec + at;
            bool is_pointer = memcmp(word, (char *)&other.spec + at, sizeof(void *)) != 0;
            if (is_pointer && memcmp(word, (char *)&copy + at, sizeof(void *)) == 0)
                fail_msg("--%s: the pointer at %zu is not copied", row->name, at);
        }
        assert_int_equal(hash_of(&copy), hash_of(&one.spec));
        trm_spec_close(&copy);
        trm_writer_close(&bytes);
        trm_options_close(&one);
        trm_options_close(&other);
    }
}

/* Each pair of letters is a new option and its value. */
static uint64_t hash_with(const char *pairs)
{
    trm_spec spec = {0};
    for (; *pairs; pairs += 2)
        assert_true(trm_settings_add(&spec, (char[]){pairs[0], 0}, (char[]){pairs[1], 0}, false));
    uint64_t hash = hash_of(&spec);
    trm_spec_close(&spec);
    return hash;
}

static void a_new_option_counts_without_further_code(void **state)
{
    assert_int_not_equal(hash_with(""), hash_with("a1"));
    assert_int_not_equal(hash_with("a1"), hash_with("a2"));
    assert_int_not_equal(hash_with("a1a2"), hash_with("a2a1"));
    assert_int_not_equal(hash_with("a1b2"), hash_with("a2b1"));
    assert_int_equal(hash_with("a1b2"), hash_with("b2a1"));
}

static void differences_are_named(void **state)
{
    static const char *const rows[][3] = {
        {"-p by=k\n--header=given\n", "--header=given\n-p by=k\n", ""},
        {"-p by=k\n", "-p by=v\n", "-p by has changed"},
        {"-p b=1\n", "-p by=1\n", "-p b was given before; -p by was not given before"},
        {"--where=a=1\n--where=b=2\n", "--where=a=1\n", "--where was a=1, b=2 and is now a=1"},
        {"--map=…01234567\n", "--map=cat\n", "--map has changed"},
        {"damaged\n\nwithout an end", NULL, ""},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        trm_err said = {0};
        trm_settings_differ(rows[i][0], rows[i][1], &said);
        assert_string_equal(said.text, rows[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_options_of_the_result_make_another_job),
        cmocka_unit_test(a_copy_shares_no_memory_with_its_original),
        cmocka_unit_test(a_new_option_counts_without_further_code),
        cmocka_unit_test(differences_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
