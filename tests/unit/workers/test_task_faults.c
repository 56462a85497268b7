/* Runs every task of a few programs once for each of its file calls, allocations and calls of user
 * code, with that one failing.
 *
 * The attempt must fail with the cause, blame only the input that was unreadable, and leave no file,
 * descriptor or memory behind. The executor's next attempt must have the fault-free result. Whatever a
 * successful attempt writes outside scratch must be synced, except parts: those are flushed, and the rank
 * syncs them. */
#include "config.h"

#include "runtime/base/crc32c.h"
#include "tests/support/open_descriptors.h"
#include "tests/support/small_program.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/resource.h>

typedef enum fault { FILE_CALL, ALLOCATION, KERNEL, RUN_GONE, DAMAGE, FAULTS } fault;

static struct {
    fault kind;
    unsigned at, calls; /* call number `at` fails, from 1 */
    uint32_t task;
    char path[1024]; /* of the call that failed */
    bool read_failed;
} now;

#define CHECK(holds)                                                                                         \
    do {                                                                                                     \
        if (!(holds))                                                                                        \
            fail_msg("%s task %u, fault %u at call %u '%s': %s '%s': %s",                                    \
                     trm_stages_kind_name(&job.stages, now.task), now.task, now.kind, now.at, now.path,      \
                     trm_status_name(job.status), job.err.text, #holds);                                     \
    } while (0)

static bool strikes(fault kind, const char *path)
{
    if (kind != now.kind || ++now.calls != now.at)
        return false;
    strcpy(now.path, path);
    now.read_failed = false;
    return true;
}

/* ---- Memory ---------------------------------------------------------------------------------- */

static long blocks; /* allocated and not freed */

void *__real_malloc(size_t), *__real_calloc(size_t, size_t), *__real_realloc(void *, size_t),
    __real_free(void *);
void *__wrap_malloc(size_t), *__wrap_calloc(size_t, size_t), *__wrap_realloc(void *, size_t),
    __wrap_free(void *);
char *__wrap_strdup(const char *);

static bool allocates(bool block)
{
    if (strikes(ALLOCATION, ""))
        return false;
    blocks += block;
    return true;
}

void *__wrap_malloc(size_t bytes)
{
    return allocates(true) ? __real_malloc(bytes) : NULL;
}

void *__wrap_calloc(size_t count, size_t bytes)
{
    return allocates(true) ? __real_calloc(count, bytes) : NULL;
}

void *__wrap_realloc(void *old, size_t bytes)
{
    return allocates(!old) ? __real_realloc(old, bytes) : NULL;
}

char *__wrap_strdup(const char *text)
{
    char *copy = __wrap_malloc(strlen(text) + 1);
    return copy ? strcpy(copy, text) : NULL;
}

void __wrap_free(void *block)
{
    blocks -= block != NULL;
    __real_free(block);
}

/* ---- The file system ------------------------------------------------------------------------- */

#define REAL trm_fs_posix()->ops
#define OR_FAIL(path, call) (strikes(FILE_CALL, path) ? trm_err_errno(err, TRM_EIO, EIO, "injected") : (call))

static struct handle {
    trm_file *file;
    char path[1024];
    bool dirty;
} handles[64];
static unsigned unsynced_files;
static char unsynced_names[8][1024];

static struct handle *handle_of(const trm_file *file)
{
    struct handle *at = handles;
    while (at->file != file)
        at++;
    return at;
}

static bool is_scratch(const char *path)
{
    return strncmp(path, job.run_store, strlen(job.run_store)) == 0;
}

static bool is_run(const char *path)
{
    return is_scratch(path) && path[strlen(job.run_store) + 1] == 'm';
}

static void name_made(const char *path)
{
    unsigned i = 0;
    while (unsynced_names[i][0])
        i++;
    if (!is_scratch(path) && !strstr(path, "/attempts/"))
        sprintf(unsynced_names[i], "%.*s", (int)(strrchr(path, '/') - path), path);
}

static trm_status on_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    if (flags == TRM_FS_READ && is_run(path) && strikes(RUN_GONE, path))
        return trm_err_set(err, TRM_ELOST, "injected");
    trm_status status = OR_FAIL(path, REAL->open(trm_fs_posix(), path, flags, out, err));
    if (status != TRM_OK)
        return status;
    struct handle *handle = handle_of(NULL);
    *handle = (struct handle){.file = *out};
    strcpy(handle->path, path);
    (*out)->fs = fs;
    if (flags & TRM_FS_CREATE)
        name_made(path);
    return TRM_OK;
}

static void on_close(trm_file *file)
{
    unsynced_files += handle_of(file)->dirty;
    handle_of(file)->file = NULL;
    REAL->close(file);
}

static trm_status on_read(trm_file *file, uint64_t at, void *out, size_t len, size_t *got, trm_err *err)
{
    const char *path = handle_of(file)->path;
    trm_status status = OR_FAIL(path, REAL->read_at(file, at, out, len, got, err));
    if (status == TRM_EIO)
        now.read_failed = true;
    if (status == TRM_OK && *got && strikes(DAMAGE, path))
        ((uint8_t *)out)[*got - 1] ^= 1;
    return status;
}

static trm_status on_write(trm_file *file, uint64_t at, const void *bytes, size_t len, trm_err *err)
{
    struct handle *handle = handle_of(file);
    handle->dirty = !is_scratch(handle->path);
    return OR_FAIL(handle->path, REAL->write_at(file, at, bytes, len, err));
}

static trm_status on_sync(trm_file *file, trm_err *err)
{
    handle_of(file)->dirty = false;
    return OR_FAIL(handle_of(file)->path, TRM_OK);
}

static trm_status on_flush(trm_file *file, trm_err *err)
{
    handle_of(file)->dirty &= !strstr(handle_of(file)->path, "/attempts/");
    return OR_FAIL(handle_of(file)->path, TRM_OK);
}

static trm_status on_sync_dir(trm_fs *fs, const char *path, trm_err *err)
{
    for (unsigned i = 0; i < 8; i++)
        if (strcmp(unsynced_names[i], path) == 0)
            unsynced_names[i][0] = 0;
    return OR_FAIL(path, TRM_OK);
}

/* Two attempts of a task may run at once, so they must not share a temporary name. */
static trm_status on_rename(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    CHECK(strcmp(from + strlen(to), ".new") != 0);
    name_made(to);
    return OR_FAIL(to, REAL->rename(fs, from, to, err));
}

static trm_status on_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    name_made(path);
    return OR_FAIL(path, REAL->make_dir(fs, path, flags, err));
}

static trm_fs *faulty_fs(void)
{
    static trm_fs_ops ops;
    static trm_fs fs = {&ops};
    ops = *REAL;
    ops.open = on_open;
    ops.close = on_close;
    ops.read_at = on_read;
    ops.write_at = on_write;
    ops.sync = on_sync;
    ops.flush = on_flush;
    ops.sync_dir = on_sync_dir;
    ops.rename = on_rename;
    ops.make_dir = on_make_dir;
    return &fs;
}

/* ---- What an attempt leaves ------------------------------------------------------------------ */

static struct {
    uint32_t digest;
    unsigned litter; /* all new files but the complete ones of the state directory */
} left;

/* Files that precede the task are marked as executable. */
static int mark_old(const char *path, const struct stat *about, int kind)
{
    return chmod(path, 0700);
}

static int take_new(const char *path, const struct stat *about, int kind)
{
    char bytes[4096];
    if (kind != FTW_F || about->st_mode & S_IXUSR)
        return 0;
    int fd = open(path, O_RDONLY);
    ssize_t len = read(fd, bytes, sizeof bytes);
    close(fd);
    left.digest += trm_crc32c(trm_crc32c(0, path, strlen(path)), bytes, (size_t)len);
    const char *name = path + strlen(tree.path);
    left.litter += !strstr(name, "/state/") || strstr(name, ".new");
    return unlink(path);
}

/* Returns a digest of the report and of the new files, and removes those. */
static uint32_t attempt(void)
{
    const trm_report *report = &job.report;
    memset(&left, 0, sizeof left);
    memset(unsynced_names, 0, sizeof unsynced_names);
    unsynced_files = 0;
    whole_job_attempt(&job, now.task);
    CHECK(ftw(tree.path, take_new, 8) == 0);
    bool claims_no_side =
        job.stages.at[trm_stages_find(&job.stages, now.task)].names && !report->output[0].crc;
    for (unsigned i = 0; i < 8 && job.status == TRM_OK && !claims_no_side; i++)
        CHECK(!unsynced_files && !unsynced_names[i][0]);
    uint32_t digest = trm_crc32c(left.digest, &report->counters, sizeof report->counters);
    for (unsigned i = 0; i < TRM_OUTPUTS_MAX; i++) {
        const trm_output_file *file = &report->output[i];
        CHECK(job.status == TRM_OK || !file->bytes);
        digest = trm_crc32c(digest, (uint64_t[]){file->bytes, file->records, file->crc}, 24);
    }
    digest = report->totals_len ? trm_crc32c(digest, report->totals, report->totals_len) : digest;
    return report->asked_len ? trm_crc32c(digest, report->asked, report->asked_len) : digest;
}

static void check_failure(void)
{
    static const trm_status causes[FAULTS] = {TRM_EIO, TRM_ENOMEM, TRM_EKERNEL, TRM_ELOST, TRM_ECORRUPT};
    bool unreadable =
        now.kind == FILE_CALL && (job.status == TRM_ELOST || now.read_failed) && is_run(now.path);
    CHECK((unreadable || job.status == causes[now.kind]) && job.err.text[0]);
    CHECK(now.kind == KERNEL || !strstr(job.err.text, "': ")); /* no key or data set is blamed */
    CHECK(!left.litter && !job.report.totals_len);
    if (!unreadable && (now.kind < RUN_GONE || !is_run(now.path))) {
        CHECK(!job.report.unreadable_len);
        return;
    }
    trm_reader in;
    trm_output_at lost;
    trm_reader_init(&in, job.report.unreadable, job.report.unreadable_len);
    trm_output_at_decode(&lost, &in);
    CHECK(trm_reader_done(&in) && lost.task == strtoul(strrchr(now.path, '/') + 2, NULL, 10));
}

static void sweep(uint32_t task)
{
    trm_executor_env_close(&job.env);
    job.env.fs = faulty_fs();
    ftw(tree.path, mark_old, 8);
    long blocks_before = blocks;
    unsigned open_before = open_descriptors();
    now.task = task;
    uint32_t right = attempt();
    bool saves_sides = job.stages.at[trm_stages_find(&job.stages, task)].names && job.report.output[0].crc;
    trm_output_file run = job.report.output[0];
    CHECK(job.status == TRM_OK);
    for (now.kind = 0; now.kind < FAULTS; now.kind++)
        for (now.at = 1;; now.at++) {
            if (now.kind <= ALLOCATION) { /* the others meet an executor that has failed before */
                trm_executor_env_close(&job.env);
                CHECK(blocks == blocks_before);
            }
            now.calls = 0;
            uint32_t got = attempt();
            if (now.calls < now.at)
                break;
            if (job.status == TRM_OK && saves_sides) /* it leaves them to the side task */
                CHECK(job.report.output[0].bytes == run.bytes && job.report.output[0].crc < run.crc);
            else if (job.status == TRM_OK && now.kind == ALLOCATION &&
                     trm_stages_has(&job.stages, task, TRM_STAGE_SPLIT))
                CHECK(got == right); /* it has sorted in place */
            else
                check_failure();
            CHECK(open_descriptors() == open_before);
            got = attempt();
            CHECK(job.status == TRM_OK && got == right && !job.report.unreadable_len);
        }
    CHECK(open_descriptors() == open_before);
    job.env.fs = trm_fs_posix();
}

static void sweep_program(void)
{
    now.kind = FAULTS;
    job.before = sweep;
    job.attempt = 3;
    succeeds();
}

/* ---- Programs -------------------------------------------------------------------------------- */

static int may_fail(trm_task *task)
{
    return strikes(KERNEL, "");
}

static int read_sides(trm_task *task)
{
    for (trm_records *lines = trm_side(task, "words"); trm_next(lines);)
        trm_add(task, 0, 0.1);
    return !trm_header(task, 0);
}

static int to_both(trm_task *task, const trm_record *line)
{
    trm_emitf(task, line->data, line->len, "%300s", "");
    trm_emit_to(task, 1, "k", 1, line->data, line->len);
    return strikes(KERNEL, "");
}

static const char *title(trm_task *task)
{
    return "title";
}

static void a_map_that_writes_parts(void **state)
{
    PROGRAM(JOB("a", .in = {{.map = to_both}}, .setup = read_sides, .side = {"words"}, .cleanup = may_fail,
                .totals = {"t"},
                .out = {{.header = title}, {.file = "b"}, {.file = "empty", .header = title}}));
    input("", "name\na\nbad\nc\n");
    input("words=", "x\ny\nz\n");
    job.spec.header = true;
    job.spec.pack = TRM_PACK_GZIP;
    job.records = (trm_order){.skips_count = 1, .skip = {1}};
    sweep_program();
}

static int add_one(trm_task *task)
{
    trm_add(task, 0, 1);
    return strikes(KERNEL, "");
}

static int add_or_fail(trm_task *task, const void *key, size_t len, trm_records *values)
{
    return add_up(task, key, len, values) || strikes(KERNEL, "");
}

static void a_sorted_job(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES, .combine = add_or_fail}}, .sorted = true, .setup = add_one,
                .cleanup = add_one, .totals = {"t"}));
    input("", "d\nb\na\nb\nc\na\nd\n");
    job.spec.partitions = 2;
    job.spec.split_bytes = 10;
    job.pairs_first = 2;
    sweep_program();
    assert_true(trm_total_round(&job.totals[0]) == 8); /* none from samples */
    expect_part(0, 0, "a\t2\n");
    expect_part(0, 1, "b\t2\nc\t1\nd\t2\n");
}

static int read_counts(trm_task *task)
{
    trm_next(trm_side(task, "counts")); /* a cursor that stays open */
    return sum_of(trm_side(task, "counts")) != 3;
}

static const trm_job copies = {
    WHOLE_JOB("copies"),   .in = {{.from = "counts", .map = copy_pair, .value = "u"}, {.from = "counts"}},
    .setup = read_counts,  .side = {"counts"},
    .reduce = add_or_fail, .out = {{.value = "u"}}};

static int drive(trm_driver *driver)
{
    trm_run(driver, &counts);
    if (sum_of(trm_read(driver, "counts")) == 3)
        trm_run(driver, &copies);
    return 0;
}

static void data_sets_and_a_driver(void **state)
{
    PROGRAM(&counts, &copies);
    declare_driver(drive);
    input("", "b\na\nb\n");
    job.pairs_first = 100;
    sweep_program();
    expect_part(0, 0, "a\t2\nb\t4\n");
}

/* The first attempt cannot read a run; the second fails earlier, at a side input. */
static void fail_twice(uint32_t task)
{
    if (!job.stages.at[trm_stages_find(&job.stages, task)].sides)
        return;
    job.env.fs = faulty_fs();
    ftw(tree.path, mark_old, 8);
    now.task = task;
    now.kind = DAMAGE;
    now.at = now.calls = 0;
    attempt();
    for (now.at = now.calls; now.at; now.at--) {
        now.calls = 0;
        attempt();
        check_failure();
    }
    job.env.fs = trm_fs_posix();
}

static void an_input_is_not_blamed_for_a_later_failure(void **state)
{
    PROGRAM(&counts, &copies);
    input("", "b\na\nb\n");
    job.before = fail_twice;
    succeeds();
}

static int many_keys(trm_task *task, const trm_record *line)
{
    for (uint32_t i = 0; i < 100000; i++)
        trm_emit_u64(task, &i, sizeof i, 1);
    return 0;
}

static void a_fold_whose_spill_fails(void **state)
{
    PROGRAM(JOB("a", .in = {{.map = many_keys, .value = "u", .fold = trm_sum}}));
    input("", "a\n");
    assert_int_equal(whole_job_open(&job), TRM_OK);
    job.env.fs = faulty_fs();
    ftw(tree.path, mark_old, 8);
    now.task = 0;
    now.kind = FILE_CALL;
    for (now.at = 1; now.at <= 3; now.at++) {
        now.calls = 0;
        attempt();
        check_failure();
    }
    now.kind = FAULTS;
}

static void fail_file_calls_of_reduce(uint32_t task)
{
    if (task + 1 < trm_stages_tasks(&job.stages))
        return;
    trm_executor_env_close(&job.env);
    job.env.fs = faulty_fs();
    ftw(tree.path, mark_old, 8);
    now.task = task;
    now.kind = FILE_CALL;
    for (now.at = 1;; now.at++) {
        now.calls = 0;
        attempt();
        if (now.calls < now.at)
            break;
        check_failure();
    }
    now.kind = FAULTS;
}

static int several_blocks(trm_task *task, const trm_record *line)
{
    static const char value[50000];
    for (unsigned i = 0; i < 6; i++)
        trm_emit(task, line->data, line->len, value, sizeof value);
    return 0;
}

/* No map can recompute the run of a merge pass, so the failure remains one of the disk. */
static void a_reduce_that_merges_in_passes(void **state)
{
    struct rlimit files;
    PROGRAM(JOB("a", .in = {{.map = several_blocks}}, .reduce = add_up, .out = {{.value = "u"}}));
    input("", "a\nb\nc\nd\ne\nf\ng\nh\ni\nj\nk\nl\nm\nn\no\np\nq\nr\ns\nt\nu\nv\nw\nx\ny\nz\n");
    job.spec.split_bytes = 2;
    job.before = fail_file_calls_of_reduce;
    now.kind = FAULTS;
    getrlimit(RLIMIT_NOFILE, &files);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){48, files.rlim_max}); /* limits the fan-in to 24 */
    succeeds();
    setrlimit(RLIMIT_NOFILE, &files);
    assert_true(COUNTED(MERGE_PASSES) > 0);
}

static void run_from_the_start(uint32_t task)
{
    if (task + 1 < trm_stages_tasks(&job.stages))
        return;
    trm_executor_env_close(&job.env);
    long before = blocks;
    for (uint32_t i = 0; i <= task; i++)
        assert_int_equal(whole_job_attempt(&job, i), TRM_OK);
    trm_executor_env_close(&job.env);
    assert_int_equal(blocks, before);
}

static void a_change_of_stage_leaks_nothing(void **state)
{
    now.kind = FAULTS;
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .out = {{.file = "a"}}), &counts, &copies);
    input("", "b\na\nb\n");
    job.before = run_from_the_start;
    succeeds();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PROGRAM_TEST(a_map_that_writes_parts),
        PROGRAM_TEST(a_sorted_job),
        PROGRAM_TEST(data_sets_and_a_driver),
        PROGRAM_TEST(an_input_is_not_blamed_for_a_later_failure),
        PROGRAM_TEST(a_fold_whose_spill_fails),
        PROGRAM_TEST(a_change_of_stage_leaks_nothing),
        PROGRAM_TEST(a_reduce_that_merges_in_passes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
