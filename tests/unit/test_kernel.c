/* workers/kernel: what loads, and a sentence for each that does not. */
#include "config.h" /* dladdr, before any header of the system */

#include "jobs/params.h"
#include "workers/task/kernel.h"

#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "tests/unit/temp_tree.h"

/* The test command runs in the build directory. */
#define BUILT(name) "tests/kernels/.libs/" name ".so"

static void refuse(const char *path, const char *sentence)
{
    trm_kernel kernel;
    trm_err err = {""};
    trm_spec spec = {.kernel_path = (char *)path};
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EJOB);
    if (!strstr(err.text, sentence))
        fail_msg("'%s' does not say '%s'", err.text, sentence);
    assert_non_null(strstr(err.text, path));
}

static void a_good_one_loads(void **state)
{
    trm_kernel kernel;
    trm_err err;
    trm_param_arg arg = {"n", "42"};
    trm_spec spec = {.kernel_path = BUILT("kernel_good"), .params = &arg, .params_count = 1};
    if (trm_kernel_open(&kernel, &spec, &err) != TRM_OK)
        fail_msg("%s", err.text);
    assert_string_equal(kernel.metadata.name, "good");
    assert_true(kernel.metadata.map_only);
    assert_int_equal(kernel.declared.params_count, 1);
    const int64_t *n = kernel.declared.param[0].variable;
    assert_int_equal(*n, 42);
    uint64_t hash = kernel.metadata.params_hash;
    trm_kernel_close(&kernel);
    arg.value = "43"; /* loaded anew, it declares itself anew */
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_OK);
    assert_true(hash != kernel.metadata.params_hash);
    trm_kernel_close(&kernel);
    arg.value = "many";
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EUSAGE);
    assert_int_equal(trm_kernel_describe(&kernel, &spec, &err), TRM_OK); /* without parameters */
    n = kernel.declared.param[0].variable;
    assert_int_equal(*n, 1);
    trm_kernel_close(&kernel);
}

/* What a job is may depend on its parameters. */
static void one_is_configured(void **state)
{
    trm_kernel kernel;
    trm_err err;
    trm_param_arg args[] = {{"map", "cat"}, {"reduce", "sum"}};
    trm_spec spec = {.kernel_path = "examples/.libs/stream.so", .params = args, .params_count = 1};
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_OK);
    assert_true(kernel.metadata.map_only && !kernel.metadata.folds);
    uint64_t *files = kernel.declared.param[kernel.declared.params_count - 1].variable,
             hash = kernel.metadata.params_hash;
    assert_true(*files != 0);
    *files = 0;
    assert_true(trm_params_hash(&kernel.declared) != hash); /* what it has set itself counts */
    trm_kernel_close(&kernel);
    spec.params_count = 2;
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_OK);
    assert_true(!kernel.metadata.map_only && kernel.metadata.folds);
    trm_kernel_close(&kernel);
    spec.params_count = 0;
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EUSAGE);
    assert_non_null(strstr(err.text, "it needs a command"));
}

static int map(trm_task *task, const trm_record *record)
{
    return 0;
}

static void a_program_s_own_job(void **state)
{
    static const trm_job job = {.abi = TRM_ABI, .bytes = sizeof job, .name = "own", .in = {{.map = map}}};
    static const trm_job without = {.abi = TRM_ABI, .bytes = sizeof job, .name = "own"};
    trm_kernel kernel;
    trm_err err;
    trm_spec spec = {.own_program = true};
    trm_declared_begin();
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EJOB);
    assert_string_equal(err.text, "no job is declared there: TRM_JOB(name, …)");
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, "own", NULL, &job);
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_OK);
    assert_ptr_equal(kernel.jobs[0].job, &job);
    trm_kernel_close(&kernel);
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, "second", NULL, &without);
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EJOB);
    assert_string_equal(err.text, "job 'own' has no source: .in = {{.map = …}}");
    trm_declared_begin();
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, "own", NULL, &without);
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EJOB);
    assert_string_equal(err.text, "job 'own' has no source: .in = {{.map = …}}");
    trm_declared_begin();
}

static void others_are_refused(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    refuse(temp_tree_name(&tree, "missing.so"), "does not exist");
    refuse(tree.path, "is not a shared object");
    refuse(temp_tree_text(&tree, "script.so", "#!/bin/sh\necho hello, this is no kernel\n"),
           "is not a shared object");
    refuse(temp_tree_text(&tree, "empty.so", ""), "is not a shared object");
    refuse(temp_tree_text(&tree, "cut.so", "\177ELF\2\1\1\0\0\0\0\0\0\0\0\0"), "is not a shared object");
    refuse(BUILT("kernel_nothing"), "no job is declared there: TRM_JOB(name, …)");
    refuse(BUILT("kernel_unresolved"), "nowhere_to_be_found");
    refuse(BUILT("kernel_old"), "compiled with another trireme.h (interface 9, this is 2): compile it again");
    temp_tree_close(&tree);
}

/* What the first executor has loaded the others load, too, whatever lies in its place by then. */
static void all_executors_load_the_same(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    temp_tree_dir(&tree, "runs");
    char path[1024], dir[1024];
    strcpy(path, temp_tree_name(&tree, "k.so"));
    strcpy(dir, temp_tree_name(&tree, "runs"));
    static const char *const builds[] = {BUILT("kernel_good"), BUILT("kernel_whole"), "gone"};
    for (unsigned i = 0; i < 3; i++) {
        unlink(path); /* as a linker does */
        if (i < 2) {
            uint8_t *bytes;
            size_t len;
            assert_int_equal(trm_fs_read_whole(trm_fs_posix(), builds[i], 1u << 30, &bytes, &len, NULL),
                             TRM_OK);
            temp_tree_file(&tree, "k.so", bytes, len);
            free(bytes);
        }
        trm_kernel kernel;
        trm_err err = {""};
        trm_spec spec = {.kernel_path = path};
        trm_param_arg arg = {"n", "42"};
        spec.params = &arg;
        spec.params_count = 1;
        if (trm_kernel_open_kept(&kernel, &spec, dir, &err) != TRM_OK)
            fail_msg("%s", err.text);
        assert_string_equal(kernel.metadata.name, "good");
        Dl_info from;
        assert_true(dladdr(kernel.jobs[0].job, &from) != 0);
        assert_int_equal(strcmp(from.dli_fname, path) == 0,
                         i == 0); /* the user's own, as long as it is the same */
        trm_kernel_close(&kernel);
    }
    temp_tree_close(&tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_good_one_loads),
        cmocka_unit_test(one_is_configured),
        cmocka_unit_test(a_program_s_own_job),
        cmocka_unit_test(others_are_refused),
        cmocka_unit_test(all_executors_load_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
