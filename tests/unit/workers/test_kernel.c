/* workers/kernel: what loads, and a sentence for each that does not. */
#include "config.h" /* dladdr, before any header of the system */

#include "jobs/model/options/params.h"
#include "runtime/base/crc32c.h"
#include "workers/task/kernel.h"

#include <dlfcn.h>
#include <limits.h>
#include <signal.h>
#include <sys/resource.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "tests/support/open_descriptors.h"
#include "tests/support/temp_tree.h"

/* The test command runs in the build directory. */
#define BUILT(name) "tests/kernels/.libs/" name ".so"

static void refuse(const char *path, const char *sentence)
{
    trm_kernel kernel;
    trm_err err = {0};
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
    trm_spec spec = {.kernel_path = "kernels/.libs/stream.so", .params = args, .params_count = 1};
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
    assert_non_null(strstr(err.text, "no job is declared there: write TRM_JOB(name, …)"));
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
    assert_int_equal(symlink("loop", temp_tree_name(&tree, "loop")), 0);
    refuse(temp_tree_name(&tree, "loop"), "cannot be read");
    static const char object[64] = "\177ELF\2\1\1\0\0\0\0\0\0\0\0\0\1";
    refuse(temp_tree_file(&tree, "k.o", object, sizeof object), "build it with -shared -fPIC");
    assert_int_equal(mkfifo(temp_tree_name(&tree, "fifo"), 0600), 0);
    refuse(temp_tree_name(&tree, "fifo"), "is not a shared object");
    refuse(BUILT("kernel_nothing"), "no job is declared there: write TRM_JOB(name, …)");
    refuse(BUILT("kernel_unresolved"), "nowhere_to_be_found");
    refuse(BUILT("kernel_old"), "compiled with a newer trireme.h (interface 9, this is 2): upgrade Trireme");
    temp_tree_close(&tree);
}

static uint32_t crc_of(const char *path)
{
    uint8_t *bytes;
    size_t len;
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), path, 1u << 30, &bytes, &len, NULL), TRM_OK);
    uint32_t crc = trm_crc32c(0, bytes, len);
    free(bytes);
    return crc;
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
    unsigned open_before = open_descriptors();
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
        trm_err err = {0};
        trm_spec spec = {.kernel_path = path};
        trm_param_arg arg = {"n", "42"};
        spec.params = &arg;
        spec.params_count = 1;
        if (trm_kernel_open_kept(&kernel, &spec, dir, &err) != TRM_OK)
            fail_msg("%s", err.text);
        assert_string_equal(kernel.metadata.name, "good");
        assert_int_equal(kernel.metadata.kernel_crc, crc_of(builds[0]));
        assert_int_equal(open_descriptors(), open_before);
        Dl_info from;
        assert_true(dladdr(kernel.jobs[0].job, &from) != 0);
        assert_int_equal(strcmp(from.dli_fname, path) == 0,
                         i == 0); /* the user's own, as long as it is the same */
        trm_kernel_close(&kernel);
    }
    temp_tree_close(&tree);
}

#define JOB(...) ((trm_job){.abi = TRM_ABI, .bytes = sizeof(trm_job), .name = "own", __VA_ARGS__})

static trm_kernel own;

/* Opens the declared program as `own`. */
static void expect_open(trm_spec spec, trm_status status, const char *message)
{
    trm_err err = {0};
    spec.own_program = true;
    trm_kernel_close(&own);
    if (trm_kernel_open(&own, &spec, &err) != status || !strstr(err.text, message))
        fail_msg("'%s', not '%s'", err.text, message);
}

static void declare(const trm_job *job, const trm_job *other)
{
    trm_declared_begin();
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, "own", NULL, job);
    if (other)
        trm_declare(TRM_ABI, TRM_DECLARE_JOB, "other", NULL, other);
}

static void records_apply_to_lines_and_blocks(void **state)
{
    static const trm_spec given[] = {{.records.lines = 2}, {.records.bytes = 3},   {.records.begin = ">"},
                                     {.records.end = ";"}, {.records.file = true}, {.records.csv = true}};
    static const trm_record_form forms[] = {{TRM_FORM_LINES, 2, ""},  {TRM_FORM_BYTES, 3, ""},
                                            {TRM_FORM_BEGIN, 0, ">"}, {TRM_FORM_END, 0, ";"},
                                            {TRM_FORM_FILE, 0, ""},   {TRM_FORM_CSV, 0, ""}};
    declare(&JOB(.in = {{"a", map, .lines = 2},
                        {"b", map, .bytes = 3},
                        {"c", map, .begin = ">"},
                        {"d", map, .end = ";"},
                        {"e", map, .input = TRM_FILE},
                        {"f", map, .input = TRM_CSV},
                        {"g", map, .input = TRM_BLOCK},
                        {.map = map}}),
            NULL);
    for (unsigned i = 0; i < 6; i++) {
        expect_open(given[i], TRM_OK, "");
        for (unsigned source = 0; source < 8; source++)
            assert_memory_equal(&own.metadata.source[source].form, &forms[source < 6 ? source : i],
                                sizeof forms[0]);
    }
    expect_open((trm_spec){.header = true}, TRM_EUSAGE, "leave out --header");
    declare(&JOB(.in = {{.map = map, .input = TRM_NONE}}), NULL);
    expect_open((trm_spec){.header = true}, TRM_EUSAGE, "leave out --header");
}

static void a_format_applies_to_all_files_of_pairs(void **state)
{
    const trm_spec csv = {.format = TRM_TEXT_CSV};
    declare(&JOB(.in = {{.map = map}}, .out = {{.to = "d"}}),
            &JOB(.in = {{.from = "d", .map = map}},
                 .out = {{.file = "a", .format = TRM_RAW}, [2] = {.file = "b"}}));
    expect_open(csv, TRM_OK, "");
    assert_int_equal(own.metadata.outputs_count, 3);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(own.jobs[1].job->out[i].format, i ? TRM_TEXT_CSV : TRM_RAW);
    declare(&JOB(.in = {{.map = map}}, .out = {{.format = TRM_RAW}}), NULL);
    expect_open(csv, TRM_EUSAGE, "leave out --format");
}

static void format_and_header_identify_the_job(void **state)
{
    static const trm_format formats[] = {0, TRM_TEXT_CSV, TRM_TEXT_JSON};
    uint64_t hash[6];
    declare(&JOB(.in = {{.map = map}}), NULL);
    for (unsigned i = 0; i < 6; i++) {
        expect_open((trm_spec){.format = formats[i / 2], .header = i % 2}, TRM_OK, "");
        hash[i] = own.metadata.params_hash;
        for (unsigned other = 0; other < i; other++)
            assert_true(hash[i] != hash[other]);
    }
}

static int drive(trm_driver *driver)
{
    return 0;
}

static void declarations_are_counted(void **state)
{
    int (*driver)(trm_driver *) = drive;
    const trm_job loop = JOB(.in = {{.from = "d"}}, .out = {{.to = "d"}});
    const trm_spec spec = {0};
    declare(&loop, &(trm_job){.abi = TRM_ABI + 1, .bytes = sizeof loop});
    expect_open(spec, TRM_EJOB, "compile it again");
    declare(&loop, &(trm_job){.abi = TRM_ABI, .bytes = 8});
    expect_open(spec, TRM_EJOB, "compile it again");
    declare(&loop, &JOB(.in = {{.map = map}}, .out = {{.to = "d"}}));
    trm_declare(TRM_ABI, TRM_DECLARE_DRIVER, "drive", "helps", &driver);
    trm_declare(TRM_ABI, TRM_DECLARE_JOB, "show", NULL, &JOB(.in = {{.from = "d"}}));
    for (unsigned jobs = 3; jobs <= TRM_JOBS_MAX; jobs++) {
        expect_open(spec, TRM_OK, "");
        trm_declare(TRM_ABI, TRM_DECLARE_JOB, "loop", NULL, &loop);
    }
    assert_string_equal(trm_declared_name(&own.declared), "drive");
    assert_string_equal(trm_declared_help(&own.declared), "helps");
    expect_open(spec, TRM_EJOB, "17 jobs are declared");
    trm_declare(TRM_ABI, TRM_DECLARE_DRIVER, "again", NULL, &driver);
    expect_open(spec, TRM_EJOB, "2 drivers are declared");
    trm_declare(TRM_ABI + 1, TRM_DECLARE_BOOL, "newer", NULL, NULL);
    expect_open(spec, TRM_EJOB, "compile it again");
}

static void a_driver_without_files_has_one_output(void **state)
{
    int (*driver)(trm_driver *) = drive;
    declare(&JOB(.in = {{.from = "d"}}, .out = {{.to = "d"}}),
            &JOB(.in = {{.map = map}}, .out = {{.to = "d"}}));
    trm_declare(TRM_ABI, TRM_DECLARE_DRIVER, "drive", NULL, &driver);
    expect_open((trm_spec){0}, TRM_OK, "");
    assert_int_equal(own.metadata.outputs_count, 1);
}

/* The disk is full, or the directory is gone. */
static void a_kernel_loads_without_a_copy(void **state)
{
    temp_tree tree;
    trm_kernel kernel;
    struct rlimit before;
    trm_spec spec = {.kernel_path = BUILT("kernel_good")};
    temp_tree_init(&tree);
    getrlimit(RLIMIT_FSIZE, &before);
    signal(SIGXFSZ, SIG_IGN);
    for (unsigned gone = 0; gone < 2; gone++) {
        setrlimit(RLIMIT_FSIZE, &(struct rlimit){1000, before.rlim_max});
        trm_status status = trm_kernel_open_kept(&kernel, &spec, tree.path, NULL);
        setrlimit(RLIMIT_FSIZE, &before);
        assert_int_equal(status, TRM_OK);
        assert_int_equal(kernel.metadata.kernel_crc, crc_of(spec.kernel_path));
        trm_kernel_close(&kernel);
        assert_true(gone || rmdir(tree.path) == 0); /* nothing is left in it */
    }
    temp_tree_close(&tree);
}

static void a_standalone_program_is_identified_by_its_file(void **state)
{
    trm_kernel kernel;
    char *self = realpath("/proc/self/exe", NULL);
    declare(&JOB(.in = {{.map = map}}), NULL);
    assert_int_equal(trm_kernel_open_kept(&kernel, &(trm_spec){.own_program = true}, "", NULL), TRM_OK);
    assert_int_equal(kernel.metadata.kernel_crc, crc_of(self));
    trm_kernel_close(&kernel);
    free(self);
}

static const char *rebuilt; /* the path of a kernel that is replaced just before it is loaded */

void __real_trm_declared_begin(void), __wrap_trm_declared_begin(void);
void __wrap_trm_declared_begin(void)
{
    if (rebuilt)
        assert_int_equal(rename("next.so", rebuilt), 0);
    rebuilt = NULL;
    __real_trm_declared_begin();
}

/* By a name without a slash, which is no library of the system. */
static void a_kernel_that_is_rebuilt_while_it_loads(void **state)
{
    temp_tree tree;
    char good[PATH_MAX], next[PATH_MAX], before[PATH_MAX];
    assert_true(realpath(BUILT("kernel_good"), good) && realpath(BUILT("kernel_whole"), next) &&
                getcwd(before, sizeof before));
    temp_tree_init(&tree);
    assert_false(chdir(tree.path) || symlink(good, "k.so") || symlink(next, "next.so"));
    for (unsigned i = 0; i < 2; i++) {
        trm_kernel kernel;
        rebuilt = i ? "k.so" : NULL;
        assert_int_equal(trm_kernel_open_kept(&kernel, &(trm_spec){.kernel_path = "k.so"}, ".", NULL),
                         TRM_OK);
        assert_string_equal(kernel.metadata.name, "good");
        trm_kernel_close(&kernel);
    }
    trm_err err;
    assert_int_equal(truncate("kernel.so", 3), 0);
    assert_int_equal(trm_kernel_open_kept(&own, &(trm_spec){.kernel_path = "k.so"}, ".", &err), TRM_EJOB);
    assert_non_null(strstr(err.text, "its saved copy is unusable"));
    assert_int_equal(chdir(before), 0);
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
        cmocka_unit_test(records_apply_to_lines_and_blocks),
        cmocka_unit_test(a_format_applies_to_all_files_of_pairs),
        cmocka_unit_test(format_and_header_identify_the_job),
        cmocka_unit_test(declarations_are_counted),
        cmocka_unit_test(a_driver_without_files_has_one_output),
        cmocka_unit_test(a_kernel_loads_without_a_copy),
        cmocka_unit_test(a_standalone_program_is_identified_by_its_file),
        cmocka_unit_test(a_kernel_that_is_rebuilt_while_it_loads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
