/* scheduler/state/submission: which launch is of the same job, and what is said of one that is not. */
#include "scheduler/state/submission.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "tests/support/one_job.h"
#include "tests/support/temp_tree.h"

static const trm_metadata lines = {.name = "t", .sources_count = 1, .outputs_count = 1, .folds = true};
/* One that is given by name, and any other. */
static const trm_metadata two = {
    .name = "t", .sources_count = 2, .source = {{.from = "in"}}, .outputs_count = 1};

static temp_tree tree;

static int make_tree(void **state)
{
    temp_tree_init(&tree);
    temp_tree_dir(&tree, "d");
    temp_tree_text(&tree, "d/b", "one\n");
    temp_tree_text(&tree, "d/d", "two\n");
    return 0;
}

static int remove_tree(void **state)
{
    temp_tree_close(&tree);
    return 0;
}

/* The path of a name in the tree; in front of it may be "in=" and, for a list, '@'. */
static void path_of(char out[1024], const char *name)
{
    int front = strncmp(name, "in=", 3) == 0 ? 3 : 0;
    front += name[front] == '@';
    snprintf(out, 1024, "%.*s%s/%s", front, name, tree.path, name + front);
}

/* The plan of a command that names up to two inputs. */
static void plan_of(trm_plan *plan, const char *first, const char *second)
{
    bool named = strchr(first, '=') || (second && strchr(second, '='));
    char names[2][1024], *inputs[] = {names[0], names[1]};
    trm_spec spec = {.inputs = inputs, .inputs_count = second ? 2 : 1};
    trm_err err = {0};
    path_of(names[0], first);
    path_of(names[1], second ? second : "");
    if (trm_plan_build(plan, &spec, named ? &two : &lines, 4, 1u << 30, &err) != TRM_OK)
        fail_msg("%s", err.text);
}

/* `sentence`: what is said; NULL: they are the same. */
static void compare(const trm_plan *saved, const trm_plan *now, bool goes_on, const char *sentence)
{
    trm_err err = {0};
    bool same = trm_plan_same_inputs(saved, now, goes_on, &err);
    if (same != !sentence || (sentence && !strstr(err.text, sentence)))
        fail_msg("'%s', not '%s'", err.text, sentence ? sentence : "");
}

/* A directory in which files arrive and grow: a launch that is lost goes on with those that it had. */
static void a_job_goes_on_with_what_it_has_planned(void **state)
{
    trm_plan saved, now;
    plan_of(&saved, "d", NULL);
    assert_int_equal(rename(temp_tree_name(&tree, "d/d"), temp_tree_name(&tree, "d/x")), 0);
    plan_of(&now, "d", NULL); /* as many as there were */
    compare(&saved, &now, true, "d/d' is not among the inputs any more");
    compare(&saved, &now, false, "an input file was '");
    trm_plan_close(&now);
    assert_int_equal(rename(temp_tree_name(&tree, "d/x"), temp_tree_name(&tree, "d/d")), 0);
    temp_tree_text(&tree, "d/a", "zero\n");
    temp_tree_text(&tree, "d/b", "one\nand more\n");
    temp_tree_text(&tree, "d/c", "");
    temp_tree_text(&tree, "d/e", "last\n");
    plan_of(&now, "d", NULL);
    assert_int_equal(now.files_count, 5);
    compare(&saved, &now, true, NULL);
    compare(&saved, &now, false, "an input file was '"); /* what is done is of fewer files */
    trm_plan_close(&now);

    plan_of(&now, "d/b", "d/d"); /* names the same files, but it need not be all that was meant */
    compare(&saved, &now, true, NULL);
    compare(&saved, &now, false, "d/b' has changed");
    trm_plan_close(&now);
    plan_of(&now, "d/a", "d");
    compare(&saved, &now, true, "an input file was '");
    trm_plan_close(&now);

    assert_int_equal(unlink(temp_tree_name(&tree, "d/d")), 0);
    plan_of(&now, "d", NULL);
    compare(&saved, &now, true, "d/d' is not among the inputs any more");
    trm_plan_close(&now);
    temp_tree_text(&tree, "d/d", "owt\n2\n"); /* larger, and not grown */
    plan_of(&now, "d", NULL);
    compare(&saved, &now, true, "d/d' has changed");
    trm_plan_close(&now);
    trm_plan_close(&saved);
}

/* A directory may get more files while a job is interrupted; a list that has more was written anew, by
 * somebody who means them. */
static void a_list_is_known_by_what_it_names(void **state)
{
    char text[2100];
    trm_plan saved, now;
    snprintf(text, sizeof text, "%s/d/b\n", tree.path);
    temp_tree_text(&tree, "list", text);
    for (unsigned i = 0; i < 3; i++) {
        const char *list = i == 2 ? "in=@list" : "@list";
        const char *second = i ? "d/d" : NULL; /* one that is not in the list */
        temp_tree_text(&tree, "list", text);
        plan_of(&saved, list, second);
        plan_of(&now, list, second);
        compare(&saved, &now, true, NULL);
        trm_plan_close(&now);
        char more[4200];
        snprintf(more, sizeof more, "%s%s/d/d\n", text, tree.path);
        temp_tree_text(&tree, "list", more);
        plan_of(&now, list, second);
        compare(&saved, &now, true,
                i ? "the number of input files was 2 and is now 3" : "was 1 and is now 2");
        trm_plan_close(&now);
        trm_plan_close(&saved);
    }
}

/* The files are the same, and so is their order; what is done with them is not. */
static void a_file_belongs_to_its_input(void **state)
{
    char text[2100];
    trm_plan saved, now;
    plan_of(&saved, "in=d/b", "d/d");
    plan_of(&now, "d/d", "in=d/b");
    compare(&saved, &now, false, NULL);
    trm_plan_close(&now);
    trm_plan_close(&saved);
    plan_of(&saved, "in=d", "d/d"); /* b and d; d */
    snprintf(text, sizeof text, "%s/d/d\n%s/d/d\n", tree.path, tree.path);
    temp_tree_text(&tree, "list", text);
    plan_of(&now, "in=d/b", "@list"); /* b; d and d */
    for (unsigned goes_on = 0; goes_on < 2; goes_on++)
        compare(&saved, &now, goes_on, "d/d' was given under another name");
    trm_plan_close(&now);
    trm_plan_close(&saved);
}

/* What a kernel says of itself, one after another: inputs, records, outputs, totals, order. */
static void another_description_is_another_job(void **state)
{
    char name[1024], *inputs[] = {name};
    trm_spec spec = {.inputs = inputs, .inputs_count = 1};
    trm_submission saved, now;
    trm_metadata first = lines;
    trm_err err;
    path_of(name, "d");
    assert_int_equal(
        trm_submission_init(&saved, &spec, one_job(&first), &(trm_capacity){1, 4, 1u << 30, NULL}, &err),
        TRM_OK);
    for (unsigned i = 0; i <= 7; i++) {
        static const char *const description = "the job's own description has changed";
        static const char *const says[] = {NULL, "the job was 't' and is now 'u'",
                                           "a parameter (-p), --format, --header, another option for "
                                           "reading, a command or a file that it names has changed"};
        trm_metadata metadata = lines;
        if (i == 1)
            strcpy(metadata.name, "u");
        else if (i == 2)
            metadata.params_hash = 1;
        else if (i == 3)
            metadata.source[0].form.form = TRM_FORM_BLOCK;
        else if (i == 4)
            strcpy(metadata.output[0], "x");
        else if (i == 5)
            strcpy(metadata.totals[metadata.totals_count++], "x");
        else if (i == 6)
            metadata.sorted = true;
        else if (i == 7)
            metadata.folds = false;
        assert_int_equal(
            trm_submission_init(&now, &spec, one_job(&metadata), &(trm_capacity){1, 4, 1u << 30, NULL}, &err),
            TRM_OK);
        assert_int_equal(trm_identity_same_job(&saved.identity, &now.identity, &err), i == 0);
        if (i)
            assert_string_equal(err.text, i < 3 ? says[i] : description);
        trm_submission_close(&now);
    }
    trm_submission_close(&saved);
}

static void the_kernel_and_the_options_identify_a_job(void **state)
{
    static const struct {
        trm_spec spec[2];
        uint32_t crc[2];
        const char *says; /* "": the same job */
    } cases[] = {
        {{{.kernel_path = "/a"}, {.kernel_path = "/b"}}, {1, 1}, ""},
        {{{.kernel_path = "/a"}, {.kernel_path = "/b"}}, {0, 0}, "the kernel was '/a' and is now '/b'"},
        {{{.kernel_path = "/a"}, {.kernel_path = "/a"}}, {1, 2}, "the kernel's file has changed"},
        {{{.kernel_path = "/a"}, {.kernel_path = "/b"}}, {1, 2}, "the kernel was '/a' and is now '/b'"},
        {{{.tasks = 1}, {.tasks = 1}}, {1, 2}, "the program has been rebuilt"},
        {{{.tasks = 2}, {.tasks = 3}}, {0, 0}, "--tasks was 2 and is now 3"},
        {{{.pack = TRM_PACK_ZSTD}, {.pack = TRM_PACK_XZ}}, {0, 0}, "--zstd was given and is not now"},
        {{{.pack = TRM_PACK_NONE}, {.pack = TRM_PACK_BZIP2}}, {0, 0}, "--bzip2 was not given before"},
    };
    static trm_submission of[2];
    trm_metadata metadata = lines;
    metadata.source[0].form.form = TRM_FORM_NONE;
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_err err = {0};
        for (unsigned k = 0; k < 2; k++) {
            metadata.kernel_crc = cases[i].crc[k];
            assert_int_equal(trm_submission_init(&of[k], &cases[i].spec[k], one_job(&metadata),
                                                 &(trm_capacity){1, 1 + k, 1u << 30, NULL}, &err),
                             TRM_OK);
            trm_submission_close(&of[k]);
        }
        assert_int_equal(trm_identity_same_job(&of[0].identity, &of[1].identity, &err), !cases[i].says[0]);
        assert_string_equal(err.text, cases[i].says);
    }
}

static void other_executors_resume_the_saved_tasks(void **state)
{
    static trm_submission saved, now;
    char name[1024], *inputs[] = {name};
    trm_spec spec = {.inputs = inputs, .inputs_count = 1};
    trm_metadata metadata = lines;
    trm_err err;
    uint32_t crc;
    path_of(name, "d/b");
    assert_int_equal(truncate(name, 100 << 20), 0);
    assert_int_equal(
        trm_submission_init(&saved, &spec, one_job(&metadata), &(trm_capacity){1, 2, 1u << 30, NULL}, &err),
        TRM_OK);
    assert_int_equal(trm_submission_init(&now, &spec, &metadata, &(trm_capacity){1, 5, 1u << 30, NULL}, &err),
                     TRM_OK);
    assert_true(saved.plan.tasks != now.plan.tasks &&
                trm_identity_same_job(&saved.identity, &now.identity, &err));
    assert_int_equal(trm_submission_resume(&now, &saved.identity, trm_fs_posix(), tree.path, &err),
                     TRM_ECORRUPT);
    assert_int_equal(trm_plan_save(&saved.plan, trm_fs_posix(), tree.path, &crc, &err), TRM_OK);
    assert_int_equal(trm_submission_resume(&now, &saved.identity, trm_fs_posix(), tree.path, &err), TRM_OK);
    assert_true(now.identity.plan_crc == crc && now.identity.tasks == saved.plan.tasks);
    assert_int_equal(trm_stages_tasks(&now.stages), saved.plan.tasks + 2);
    for (unsigned i = 0; i < 2; i++) {
        trm_identity other = saved.identity;
        ++*(i ? &other.tasks : &other.partitions);
        assert_int_equal(trm_submission_resume(&now, &other, trm_fs_posix(), tree.path, &err), TRM_ECORRUPT);
    }
    trm_submission_close(&now);
    trm_submission_close(&saved);
}

/* Some hosts see only whole seconds. */
static void size_and_time_each_show_a_change(void **state)
{
    static const struct timespec times[] = {{5, 7}, {5, 0}, {6, 7}, {5, 7}};
    trm_plan plans[4];
    for (unsigned i = 0; i < 4; i++) {
        char *path = temp_tree_text(&tree, "d/b", i < 3 ? "one\n" : "1\n");
        assert_int_equal(utimensat(AT_FDCWD, path, (struct timespec[]){times[i], times[i]}, 0), 0);
        plan_of(&plans[i], "d", NULL);
        for (unsigned goes_on = 0; goes_on < 2; goes_on++) {
            uint32_t sample_crc = plans[0].files[0].sample_crc;
            compare(&plans[0], &plans[i], goes_on, i < 3 ? NULL : "d/b' has changed");
            plans[0].files[0].sample_crc = 0; /* so only the stamp tells */
            compare(&plans[0], &plans[i], goes_on, i < 2 ? NULL : "d/b' has changed");
            plans[0].files[0].sample_crc = sample_crc;
        }
    }
    for (unsigned i = 0; i < 4; i++)
        trm_plan_close(&plans[i]);
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, make_tree, remove_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(a_job_goes_on_with_what_it_has_planned),
        IN_TREE(a_list_is_known_by_what_it_names),
        IN_TREE(a_file_belongs_to_its_input),
        IN_TREE(another_description_is_another_job),
        IN_TREE(the_kernel_and_the_options_identify_a_job),
        IN_TREE(other_executors_resume_the_saved_tasks),
        IN_TREE(size_and_time_each_show_a_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
