/* jobs/plan/inputs and jobs/plan: a call that fails never changes which data a job reads; limits, and names
 * that only resemble those that are skipped. */
#include "config.h"

#include "jobs/plan/input_names.h"
#include "jobs/plan/inputs.h"
#include "runtime/base/diag.h"
#include "runtime/os/background.h"
#include "tests/support/pack.h"
#include "tests/support/one_failure.h"
#include "tests/support/temp_tree.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/vfs.h>

static temp_tree tree;
static trm_spec spec;
static trm_metadata metadata;
static trm_err err;
static unsigned descriptors;
static unsigned outage, outage_left; /* a call that fails does so this many more times */
static bool no_types, on_fuse;

static bool system_fails(const char *call)
{
    if (!outage_left || !failed_in(call)) {
        if (!fails_now(call))
            return false;
        outage_left = outage + 1;
    }
    outage_left--;
    errno = failure.number;
    return true;
}

/* These replace the C library's functions for the whole program. */
#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

int fstatat(int at, const char *path, struct stat *about, int flags)
{
    return system_fails("stat") ? -1 : REAL(fstatat)(at, path, about, flags);
}

int statx(int at, const char *path, int flags, unsigned mask, struct statx *about)
{
    return system_fails("stat") ? -1 : REAL(statx)(at, path, flags, mask, about);
}

struct dirent *readdir(DIR *dir)
{
    struct dirent *entry = fails_now("readdir") ? NULL : REAL(readdir)(dir);
    if (entry && no_types)
        entry->d_type = DT_UNKNOWN;
    return entry;
}

int fstatfs(int fd, struct statfs *about)
{
    *about = (struct statfs){.f_type = on_fuse ? 0x65735546 : 0};
    return 0;
}

int usleep(useconds_t us)
{
    return 0;
}

WRAP(ssize_t, pread, (int fd, void *out, size_t len, off_t at))
{
    return system_fails("read") ? -1 : __real_pread(fd, out, len, at);
}

WRAP(int, trm_shared_open, (const char *path, int flags))
{
    return outage && fails_now("open") ? -1 : __real_trm_shared_open(path, flags);
}

static unsigned count_descriptors(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < 256; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static int enter_tree(void **state)
{
    temp_tree_init(&tree);
    spec = (trm_spec){0};
    metadata = (trm_metadata){.name = "t", .sources_count = 1, .outputs_count = 1};
    descriptors = count_descriptors();
    outage = 3; /* outlasts the retries */
    no_types = on_fuse = false;
    return reset_failure(state) || chdir(tree.path);
}

static int leave_tree(void **state)
{
    has_failed();
    assert_int_equal(count_descriptors(), descriptors);
    int failed = check_leaks(state) || chdir("/");
    temp_tree_close(&tree);
    return failed;
}

/* Makes the files, and the directories that end with '/', in a list with spaces between them. */
static void make(const char *names)
{
    char copy[512];
    strcpy(copy, names);
    for (char *name = strtok(copy, " "); name; name = strtok(NULL, " "))
        name[strlen(name) - 1] == '/' ? temp_tree_dir(&tree, name) : temp_tree_text(&tree, name, "x\n");
}

static trm_status build(trm_plan *plan, const char *words)
{
    static char copy[512], *inputs[16];
    spec.inputs = inputs;
    spec.inputs_count = 0;
    for (char *word = strtok(strcpy(copy, words), " "); word; word = strtok(NULL, " "))
        inputs[spec.inputs_count++] = word;
    err.text[0] = 0;
    trm_status status = trm_plan_build(plan, &spec, &metadata, 4, 1u << 30, &err);
    outage_left = 0;
    return status;
}

/* The base names of the planned files, or the error message. */
static const char *files_of(const char *words)
{
    static char names[512];
    trm_plan plan;
    if (build(&plan, words) != TRM_OK)
        return err.text;
    names[0] = 0;
    for (uint32_t i = 0; i < plan.files_count; i++)
        strcat(strcat(names, i ? " " : ""), strrchr(plan.files[i].path, '/') + 1);
    trm_plan_close(&plan);
    return names;
}

/* `wanted` is the files, or "!" and a part of the refusal. With any call failing, the outcome is that or an
 * error. */
static void expect(const char *words, const char *wanted)
{
    const char *got = files_of(words);
    if (got == err.text && wanted[0] == '!')
        assert_says(got, wanted + 1);
    else
        assert_string_equal(got, wanted);
    for (long call = 0; call == 0 || has_failed(); call++) {
        fail_call(call);
        got = files_of(words);
        if (got != err.text)
            assert_string_equal(got, wanted);
        else if (wanted[0] != '!')
            assert_says(got, failed_in("memory") ? "memory" : strerror(EIO));
    }
}

static void directories_with_and_without_entry_types(void **state)
{
    make("d/ d/b d/a/ d/a/c d/\xc3\xa4 d/Z links/");
    assert_false(symlink("b", "d/link") || symlink("a", "d/way") || mkfifo("d/pipe", 0600) ||
                 symlink("../d/b", "links/b"));
    for (unsigned i = 0; i < 2; i++, no_types = true) {
        expect("d", "Z c b link c \xc3\xa4");
        expect("d/way d/link", "c link");
        expect("links", "b");
    }
    expect("@d/pipe", "!is not a regular file");
    expect("@d", "!is not a regular file");
    expect("d/b/c", "!does not exist");
}

static void patterns_and_lists(void **state)
{
    make("a1 a[1] d/ d/x/ d/x/1 d/y/ d/y/1 d/y/2 d/y/3.tmp d/_z/ d/_z/4 d/file");
    temp_tree_text(&tree, "list", "a1\r\nd/y");
    assert_int_equal(symlink("loop", "d/loop"), 0);
    expect("a[1]", "a[1]");
    expect("a?", "a1");
    expect("d/*/*", "1 1 2");
    expect("d/*/1", "1 1");
    expect("d//_*/*", "4");
    expect("d/y/3*", "!no data files in the inputs");
    expect("@list", "a1 1 2");
    assert_int_equal(truncate("list", TRM_INPUTS_LIST_BYTES_MAX + 1), 0);
    assert_says(files_of("@list"), "of at most");
    make("a=x");
    metadata.sides_count = 1;
    strcpy(metadata.side[0], "a1");
    expect("a1 a1=d/x a=x", "a1 a=x 1");
    expect("a1 a1=d/y/3*", "!no data files in the inputs");
}

/* The C library's glob takes an error for the end of the directory. */
static void a_pattern_notices_a_listing_that_breaks_off(void **state)
{
    bool noticed = false;
    make("a b");
    for (long call = 0; call == 0 || has_failed(); call++) {
        fail_call(call);
        noticed |= files_of("*") == err.text && failed_in("readdir");
    }
    assert_true(noticed);
}

static void manifests_are_known_by_their_content(void **state)
{
    static const char manifest[] = "{\"version\":1,\"job\":\"t\",\"partitions\":1}\n";
    make("d/ e/ e/_SUCCESS empty/");
    temp_tree_text(&tree, "_SUCCESS", manifest);
    temp_tree_text(&tree, "_SUCCESS.new", manifest);
    temp_tree_text(&tree, "data", manifest);
    temp_tree_text(&tree, "d/_SUCCESS", "");
    expect("_SUCCESS _SUCCESS.new d/_SUCCESS data e/_SUCCESS", "data _SUCCESS");
    expect("d empty", "!holds no file");
}

static void the_jobs_own_directories_are_not_read(void **state)
{
    make("in/ in/a out/ out/sub/ out/sub/part out/part state/ state/plan tmp/ tmp/trireme-abcdef/ "
         "tmp/trireme-abcdef/run "
         "tmp/trireme-abcdeg tmp/trireme-results/ tmp/trireme-results/b in/trireme-abcdef/ "
         "in/trireme-abcdef/c");
    spec = (trm_spec){.output_dir = "out", .state_dir = "state", .scratch_dir = "tmp", .overwrite = true};
    expect(".", "a c trireme-abcdeg b");
    expect("in out state", "a c");
    expect("ou?/* in/a", "a");
    expect("sta?e/* in/a", "a");
    expect("in/a state/plan", "!is inside the state directory");
    expect("out", "!(the output directory is not read)");
    expect("in/a out/sub/part", "!is inside the output directory");
    expect("in/a out/sub", "!is inside the output directory");
    make("out/_SUCCESS");
    expect("in out", "!which --overwrite would replace");
    expect("in ou?", "a c");
    make("tmp/measurements-1/ tmp/measurements-1/m");
    expect("tmp", "m trireme-abcdeg b");
}

static void a_single_result_is_read_only_by_its_name(void **state)
{
    char result[1024];
    make("d/ d/a d/result e/ e/result");
    assert_int_equal(symlink("d", "way"), 0);
    spec.result = strcpy(result, temp_tree_name(&tree, "d/result"));
    expect("d d/* d/result", "a a result");
    expect(".", "a result a");
    expect("way way/* e/../d", "a a a");
    spec.overwrite = true;
    expect("d", "!is among the inputs");
    expect("d/*", "!is among the inputs");
    expect("d way/result", "a result");
    make(spec.result = "-"); /* standard output is no file */
    expect("*", "- a result result a result");
}

static void names_that_are_not_data(void **state)
{
    static const char *const ends[] = {"x.new",     "x.tmp",       "x.part",       "x.partial",
                                       "x.attempt", "x._COPYING_", "x.crdownload", "x.filepart"};
    for (unsigned i = 0; i < 8; i++)
        assert_true(trm_input_is_unfinished(ends[i]));
    assert_false(trm_input_is_unfinished("x.news") || trm_input_is_unfinished("x.part.1") ||
                 trm_input_is_unfinished("renew"));
    assert_true(trm_input_is_private("/a/.trireme") && trm_input_is_private("/a/.trireme/log"));
    assert_false(trm_input_is_private("/.triremes/a") || trm_input_is_private("/a.trireme/b"));
    assert_true(trm_input_is_private("/.trireme-runs/a/.trireme/log"));
}

static void keep_line(void *context, const char *line, size_t len)
{
    strncat(context, line, len);
}

static void what_is_skipped_is_reported(void **state)
{
    char said[2048] = "";
    make("d/ d/a d/_b d/c.tmp d/.d d/_SUCCESS d/out/ e.tmp");
    assert_int_equal(symlink("a", "d/link"), 0);
    spec.output_dir = "d/out";
    trm_diag_configure(TRM_DIAG_INFO, -1);
    trm_diag_redirect(keep_line, said);
    files_of("*");
    trm_diag_redirect(NULL, NULL);
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    assert_says(said, "d/link' are one file");
    assert_says(said, "'e.tmp' would be skipped");
    assert_says(said, "the output directory is among the inputs");
}

static void depth_and_length_have_limits(void **state)
{
    char name[256] = "";
    for (unsigned wide = 0; wide < 2; wide++) {
        unsigned depth = wide ? 17 : TRM_INPUTS_DEPTH_MAX + 1;
        memset(name, 'd', wide ? 255 : 1);
        for (unsigned i = 0; i < depth; i++)
            assert_false(mkdir(name, 0700) || chdir(name));
        int deepest = open(".", O_RDONLY);
        assert_int_equal(chdir(tree.path), 0);
        assert_says(files_of(name), wide ? "is too long" : "more than 128 directories deep");
        if (!wide)
            assert_says(files_of("d/d"), "holds no file");
        assert_false(fchdir(deepest) || close(deepest));
        while (depth--)
            assert_false(chdir("..") || rmdir(name));
    }
}

/* Status 3 would tell the user that repeating the command cannot help. */
static void a_lost_mount_is_not_the_inputs_fault(void **state)
{
    static const int numbers[] = {ENOTCONN, ECONNABORTED, ESHUTDOWN, EHOSTDOWN};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        assert_int_equal(trm_err_errno(NULL, TRM_EINPUT, numbers[i], "input"), TRM_EIO);
}

static void transient_errors_are_retried_three_times(void **state)
{
    static const int numbers[] = {EINTR, ESTALE, EIO, ETIMEDOUT, EACCES};
    struct stat about;
    char byte;
    int fd = open(temp_tree_text(&tree, "a", "x"), O_RDONLY);
    for (unsigned i = 0; i < 10; i++) {
        bool passes = i < 4;
        failure.number = numbers[i % 5];
        outage = 2 + i / 5;
        fail_call(0);
        assert_int_equal(trm_shared_stat("a", true, &about), passes ? 0 : failure.number);
        fail_call(0);
        assert_int_equal(trm_shared_read(fd, &byte, 1, 0), passes ? 1 : -1);
    }
    close(fd);
}

static void a_rewrite_is_noticed_anywhere_in_a_grown_file(void **state)
{
    static char bytes[700001];
    static const size_t cases[][2] = {
        {1, 1}, {4097, 1}, {32768, 1}, {700000, 100000}}; /* size; bytes changed */
    for (unsigned i = 0; i < 4; i++) {
        size_t size = cases[i][0], changed = cases[i][1];
        trm_plan plan;
        temp_tree_file(&tree, "a", bytes, size);
        assert_int_equal(build(&plan, "a"), TRM_OK);
        for (size_t at = 0; at + changed <= size; at += changed > 1 ? changed / 2 : 2048) {
            memset(bytes + at, 1, changed);
            temp_tree_file(&tree, "a", bytes, size + 1);
            assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_EINPUT);
            memset(bytes + at, 0, changed);
        }
        temp_tree_file(&tree, "a", bytes, size + 1);
        assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_OK);
        trm_plan_close(&plan);
    }
}

static void the_output_of_an_unfinished_job_is_not_taken_for_complete(void **state)
{
    make("d/ d/a d/out/ d/out/.trireme/ d/out/part-00001");
    expect("d/out", "!unfinished job");
    expect("d", "a");
    expect("d/out/part-*", "part-00001");
    make("d/out/_SUCCESS");
    expect("d", "a part-00001");
}

static void a_result_that_has_lost_a_part_is_refused(void **state)
{
    static const char manifest[] = "{\"version\":1,\"job\":\"j\",\"files\":[{\"name\":\"aa/part-00001\"},"
                                   "{\"name\":\"aa/part-00009\"},{\"name\":\"a/part-00009.gz\"}]}";
    make("d/ d/out/ d/out/aa/ d/out/aa/part-00001");
    temp_tree_file(&tree, "d/out/_SUCCESS", manifest, sizeof manifest - 1);
    expect("d/out", "!'aa/part-00009' is missing");
    expect("d/out/aa/part-*", "part-00001");
    make("d/out/aa/part-00009");
    expect("d", "!'a/part-00009.gz' is missing");
    make("d/out/a/ d/out/a/part-00009"); /* decompressed in place */
    expect("d/out", "part-00009 part-00001 part-00009");
}

static void a_grown_file_is_known_by_its_last_bytes(void **state)
{
    static char bytes[10001];
    trm_plan plan;
    temp_tree_file(&tree, "a", bytes, 10000);
    assert_int_equal(build(&plan, "a"), TRM_OK);
    for (unsigned at = 10000 - 4096; at <= 10000; at += at < 9999 ? 4095 : 1) {
        bytes[at] = 1;
        temp_tree_file(&tree, "a", bytes, sizeof bytes);
        assert_int_equal(trm_input_file_check_path(plan.files, &err), at < 10000 ? TRM_EINPUT : TRM_OK);
        bytes[at] = 0;
    }
    fail_call(1); /* after the open: an unreadable end proves no change */
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_OK);
    plan.files->sample_crc = 0; /* nor does one that the planner has not read */
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_OK);
    plan.files->inode++;
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_EINPUT);
    on_fuse = true;
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_OK);
    on_fuse = false;
    plan.files->bytes++; /* a copy with the same exact time, as on the local disk of each host */
    plan.files->mtime_ns = 5000000007;
    assert_int_equal(utimensat(AT_FDCWD, "a", (struct timespec[]){{5, 7}, {5, 7}}, 0), 0);
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_OK);
    plan.files->mtime_ns = 4000000000;
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_EINPUT);
    assert_int_equal(trm_input_file_check(plan.files, -1, &err), TRM_EIO);
    assert_int_equal(unlink("a"), 0);
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_EINPUT);
    assert_int_equal(mkfifo("a", 0600), 0);
    assert_int_equal(trm_input_file_check_path(plan.files, &err), TRM_EINPUT);
    assert_says(err.text, "not a regular file any more");
    trm_plan_close(&plan);
}

static void every_byte_of_a_magic_number_counts(void **state)
{
#define MAGIC(text)                                                                                          \
    {                                                                                                        \
        text, sizeof text - 1                                                                                \
    }
    static const struct {
        char bytes[12];
        size_t len;
    } all[] = {MAGIC("\x1f\x8b\x08\x1f"),
               MAGIC("\x28\xb5\x2f\xfd"),
               MAGIC("\x5f\x2a\x4d\x18"),
               MAGIC("\xfd\x37zXZ\0"),
               MAGIC("BZh11AY&SY"),
               MAGIC("BZh9\x17\x72\x45\x38\x50\x90"),
               MAGIC("PK\3\4"),
               MAGIC("\x04\x22\x4d\x18"),
               MAGIC("\x89LZO\0\r\n\x1a\n"),
               MAGIC("LZIP\1"),
               MAGIC("7z\xbc\xaf\x27\x1c"),
               MAGIC("Rar!\x1a\x07"),
               MAGIC("\xff\x06\0\0sNaPpY")};
    for (unsigned i = 0; i < sizeof all / sizeof all[0]; i++)
        for (size_t changed = 0; changed <= all[i].len; changed++) {
            char bytes[12];
            trm_compression found = TRM_PLAIN;
            memcpy(bytes, all[i].bytes, sizeof bytes);
            bytes[changed] ^= 0x20;
            int fd = open(temp_tree_file(&tree, "a", bytes, all[i].len), O_RDONLY);
            trm_status status = trm_input_file_look(&(trm_plan_file){.path = "a", .bytes = all[i].len}, fd,
                                                    false, &found, &err);
            assert_int_equal(status == TRM_OK && found == TRM_PLAIN, changed < all[i].len);
            close(fd);
        }
}

/* A plan may have fewer tasks after a failure, but none that begins elsewhere in a file. */
static void a_failed_call_moves_no_task(void **state)
{
    static const char text[] = "\"1\n\"\n\"22\n\"\n\"333\nx\"\n\"\n4\"\n\"5\n5\"\n\"6\n6\"\n";
    for (unsigned i = 0; i < 4; i++) {
        uint8_t packed[1024];
        trm_plan good, plan;
        size_t len = i < 2 ? 0 : trm_test_pack(TRM_BGZF, text, sizeof text - 1, packed, sizeof packed);
        len ? temp_tree_file(&tree, "a", packed, len) : temp_tree_text(&tree, "a", text);
        metadata.source[0].form = (trm_record_form){i % 2 ? TRM_FORM_LINES
                                                    : i   ? TRM_FORM_LINE
                                                          : TRM_FORM_CSV,
                                                    i % 2 * 2, ""};
        spec.split_bytes = len ? 90 : 9;
        assert_int_equal(build(&good, "a a"), TRM_OK);
        assert_true(good.tasks > 1);
        for (long call = 0; call == 0 || has_failed(); call++) {
            fail_call(call);
            trm_status status = build(&plan, "a a");
            if (status != TRM_OK) {
                assert_int_equal(status, failed_in("memory") ? TRM_ENOMEM : TRM_EIO);
                assert_says(err.text, failed_in("memory") ? "memory" : "/a' cannot be read");
                continue;
            }
            for (uint32_t task = 0, at = 0; task < plan.tasks; task++) {
                if (plan.begin[task] == plan.files[1].begin)
                    continue;
                while (at < good.tasks && good.begin[at] != plan.begin[task])
                    at++;
                assert_true(at < good.tasks &&
                            trm_plan_start(&good, at).unpacked == trm_plan_start(&plan, task).unpacked);
            }
            trm_plan_close(&plan);
        }
        trm_plan_close(&good);
    }
}

/* The coordinator takes a planner that starts no file call for --io-timeout to be hung. */
static void every_read_of_a_scan_counts_as_progress(void **state)
{
    char byte;
    int fd = open(temp_tree_file(&tree, "scanned", "abc", 3), O_RDONLY);
    for (uint64_t at = 0; at < 3; at++) {
        uint64_t calls = trm_blocking_calls();
        assert_int_equal(trm_shared_read(fd, &byte, 1, at), 1);
        assert_true(trm_blocking_calls() > calls);
    }
    close(fd);
}

static int leased;

static void give_up_lease(int number)
{
    fcntl(leased, F_SETLEASE, F_UNLCK);
}

static void a_file_under_a_lease_is_opened(void **state)
{
    char *path = temp_tree_text(&tree, "leased", "abc");
    leased = open(path, O_RDWR);
    void (*before)(int) = signal(SIGIO, give_up_lease);
    bool has_lease = fcntl(leased, F_SETLEASE, F_WRLCK) == 0;
    int fd = trm_shared_open(path, 0), flags = fcntl(fd, F_GETFL);
    close(fd);
    close(leased);
    signal(SIGIO, before);
    if (!has_lease)
        skip();
    assert_true(fd >= 0 && !(flags & O_NONBLOCK));
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, enter_tree, leave_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(directories_with_and_without_entry_types),
        IN_TREE(patterns_and_lists),
        IN_TREE(a_file_under_a_lease_is_opened),
        IN_TREE(every_read_of_a_scan_counts_as_progress),
        IN_TREE(a_pattern_notices_a_listing_that_breaks_off),
        IN_TREE(manifests_are_known_by_their_content),
        IN_TREE(the_jobs_own_directories_are_not_read),
        IN_TREE(a_single_result_is_read_only_by_its_name),
        IN_TREE(names_that_are_not_data),
        IN_TREE(what_is_skipped_is_reported),
        IN_TREE(depth_and_length_have_limits),
        IN_TREE(transient_errors_are_retried_three_times),
        IN_TREE(a_lost_mount_is_not_the_inputs_fault),
        IN_TREE(a_rewrite_is_noticed_anywhere_in_a_grown_file),
        IN_TREE(the_output_of_an_unfinished_job_is_not_taken_for_complete),
        IN_TREE(a_result_that_has_lost_a_part_is_refused),
        IN_TREE(a_grown_file_is_known_by_its_last_bytes),
        IN_TREE(every_byte_of_a_magic_number_counts),
        IN_TREE(a_failed_call_moves_no_task),
    };
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
