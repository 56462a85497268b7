/* workers/executor without processes: the diagnosis of a death, shared memory, descriptors, and the job that
 * an executor prepares for its attempts. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/supervisor.h"

#include "jobs/model/stages/split_points.h"
#include "tests/support/temp_tree.h"
#include "runtime/os/descriptors.h"
#include "workers/runs/shared_lists.h"
#include "workers/task/kernel.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stddef.h>
#include <sys/wait.h>

#include <cmocka.h>

#define MIB (1ull << 20)
#define COUNT(array) (sizeof(array) / sizeof *(array))
#define WRAP(type, name, ...)                                                                                \
    type __real_##name(__VA_ARGS__), __wrap_##name(__VA_ARGS__);                                             \
    type __wrap_##name(__VA_ARGS__)

static trm_channel channel;
static trm_err err;

/* The executor has 32 MiB, so its limit is 64 MiB. */
static void a_death_is_explained_by_its_cause(void **state)
{
    static const struct {
        trm_status status;
        const char *text;
        int wait_status;
        trm_fault fault;
        uint64_t peak_bytes;
    } cases[] = {
        {TRM_EKERNEL, "died of SIGBUS at address 0x7 ", SIGBUS, .fault = {.signal = SIGBUS, .address = 7}},
        {TRM_EKERNEL, "died of SIGSEGV while", SIGSEGV, .fault = {.address = 7}},
        {TRM_EKERNEL, "died of signal 40 ", 40, .peak_bytes = 64 * MIB},
        {TRM_EKERNEL, "used up to 56 MiB", SIGKILL, .peak_bytes = 56 * MIB},
        {TRM_ELIMIT, "SIGKILL at its memory limit of 32 MiB", SIGKILL, .peak_bytes = 56 * MIB + 1},
        {TRM_ELIMIT, "SIGABRT at its memory limit", SIGABRT, .fault = {.refused = 1}},
        {TRM_ELIMIT, "memory limit", SIGSEGV, .fault = {.data_bytes = 64 * MIB - MIB / 8}},
        {TRM_ELIMIT, "memory limit", SIGSEGV, .fault = {.used_bytes = 56 * MIB + 1}},
        {TRM_EKERNEL, "SIGSEGV", SIGSEGV, .fault = {.data_bytes = 63 * MIB, .used_bytes = 56 * MIB}},
        {TRM_ELIMIT, "status 2 at its memory limit", W_EXITCODE(2, 0),
         .fault = {.called_exit = 1, .refused = 1}},
        {TRM_EKERNEL, "status 2 (a kernel must return", W_EXITCODE(2, 0), .fault = {.refused = 1}},
        {TRM_EKERNEL, "status 0 (a kernel must return", 0, {.called_exit = 1}, 64 * MIB},
        {TRM_EKERNEL, "emitted outside a task", .wait_status = W_EXITCODE(TRM_EXIT_EMIT_AFTER_END, 0)},
        {TRM_ELIMIT, "ran out of memory", .wait_status = W_EXITCODE(TRM_EXIT_SHORTAGE, 0)},
        {TRM_EKERNEL, "a kernel must return", W_EXITCODE(TRM_EXIT_SHORTAGE, 0), .fault = {.called_exit = 1}},
    };
    for (unsigned i = 0; i < COUNT(cases); i++) {
        if (cases[i].status == TRM_ELIMIT && !trm_executor_data_limit_bytes(1))
            continue;
        trm_diagnosis death = {
            .wait_status = cases[i].wait_status, .peak_bytes = cases[i].peak_bytes, .memory_bytes = 32 * MIB};
        channel.fault = cases[i].fault;
        assert_int_equal(trm_diagnosis_write(&death, &channel, &err), cases[i].status);
        assert_non_null(strstr(err.text, cases[i].text));
    }
}

static void a_place_is_printable_and_bounded(void **state)
{
    trm_diagnosis death = {.executor = 3, .pid = 44, .wait_status = SIGILL};
    channel.board =
        (trm_board){.began_ns = 1, .task = 105, .kind = TRM_STAGE_REDUCE, .number = 5, .attempt = 2};
    trm_diagnosis_write(&death, &channel, &err);
    assert_string_equal(err.text, "executor 3 (process 44) died of SIGILL in reduce task 5");
    memset(channel.board.place, 'x', sizeof channel.board.place);
    memcpy(channel.board.place, "/\033\177\n ä", 7);
    trm_diagnosis_write(&death, &channel, &err);
    assert_non_null(strstr(err.text, "of /??? äx"));
    assert_int_equal(strlen(strchr(err.text, '/')), sizeof channel.board.place - 1);
}

/* ---- Shared memory ---------------------------------------------------------------------------------- */

static void a_replacement_finds_nothing_of_its_predecessor(void **state)
{
    memset(&channel, 1, sizeof channel);
    trm_channel_reset(&channel, 7);
    assert_memory_equal(&channel.board, (&(trm_board){.generation = 7, .task = TRM_IDLE}),
                        sizeof channel.board);
    assert_false(channel.fault.refused || channel.fault.used_bytes || channel.pid || channel.words_end ||
                 channel.words_since || channel.words_busy || trm_channel_filled(&channel));
}

static void a_ring_fills_exactly_and_yields_no_oversized_record(void **state)
{
    static uint8_t out[TRM_RING_BYTES];
    size_t len;
    trm_channel_reset(&channel, 1);
    for (unsigned i = 0; i < TRM_RING_BYTES / 1024; i++)
        assert_int_equal(trm_channel_put(&channel, out, 1010), TRM_OK);
    assert_int_equal(trm_channel_put(&channel, out, 0), TRM_AGAIN);
    assert_int_equal(trm_channel_take(&channel, out, &len), TRM_OK);
    assert_int_equal(trm_channel_put(&channel, out, 1017), TRM_AGAIN);
    trm_store_u32(channel.ring + 1024, TRM_RING_RECORD_BYTES_MAX + 1);
    out[TRM_RING_RECORD_BYTES_MAX] = 0x55;
    assert_int_equal(trm_channel_take(&channel, out, &len), TRM_ECORRUPT);
    assert_int_equal(out[TRM_RING_RECORD_BYTES_MAX], 0x55);
}

static void the_end_of_one_long_write_is_kept(void **state)
{
    static char text[2 * TRM_WORDS_BYTES + 5];
    char out[9];
    memcpy(text + sizeof text - 5, "\t\177end", 5);
    trm_channel_words_add(&channel, text, sizeof text);
    trm_channel_words(&channel, 0, out, sizeof out);
    assert_string_equal(out, "...\t?end");
}

static size_t page_bytes, unmapped_bytes; /* of a simulated system */
static trm_channels channels;
static size_t own_begin;

WRAP(int, getpagesize, void)
{
    return page_bytes ? (int)page_bytes : __real_getpagesize();
}

WRAP(int, munmap, char *address, size_t len)
{
    if (!page_bytes)
        return __real_munmap(address, len);
    size_t begin = (size_t)(address - (char *)channels.channel);
    if (begin % page_bytes)
        return -1;
    assert_true(len <= channels.bytes && begin + len <= channels.bytes);
    unmapped_bytes += len;
    len = (len + page_bytes - 1) / page_bytes * page_bytes;
    assert_true(begin + len <= own_begin || begin >= own_begin + sizeof channel);
    return 0;
}

/* Many ARM and POWER systems have pages of 64 KiB. */
static void an_executor_keeps_its_whole_channel_with_any_page_size(void **state)
{
    for (size_t bytes = 4096; bytes <= 65536; bytes *= 4) {
        page_bytes = bytes;
        assert_int_equal(trm_channels_init(&channels, 3, NULL), TRM_OK);
        assert_int_equal((size_t)((char *)channels.lists - (char *)channels.channel) % page_bytes, 0);
        for (unsigned i = 3; i-- > 0;) {
            own_begin = i * sizeof channel;
            unmapped_bytes = 0;
            trm_channels_keep_only(&channels, i);
            assert_in_range(channels.bytes - unmapped_bytes - sizeof *channels.lists, sizeof channel,
                            sizeof channel + 2 * (page_bytes - 4096));
        }
        page_bytes = 0;
        trm_channels_close(&channels);
    }
}

WRAP(long, syscall, long number, ...)
{
    return -1;
}

static void descriptors_are_closed_without_close_range(void **state)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        int still_open = 0;
        for (int fd = 3; fd < 10; fd++)
            dup2(STDERR_FILENO, fd);
        trm_descriptors_keep_only((const int[]){7, -1, 4, 5, 4}, 5);
        for (int fd = 2; fd < 10; fd++)
            still_open |= (fcntl(fd, F_GETFD) >= 0) << fd;
        _exit(still_open != (1 << 4 | 1 << 5 | 1 << 7));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

/* ---- The job ---------------------------------------------------------------------------------------- */

static unsigned plans_loaded;
static trm_executor_env *env; /* of the last attempt; like an executor's, it lives until exit */

WRAP(trm_status, trm_kernel_open_kept, trm_kernel *self, const trm_spec *spec, const char *dir, trm_err *why)
{
    return TRM_OK;
}

/* The checksum is the number of partitions. */
WRAP(trm_status, trm_plan_load, trm_plan *self, trm_fs *fs, const char *dir, uint32_t crc, trm_err *why)
{
    plans_loaded++;
    *self = (trm_plan){.tasks = 1, .partitions = crc};
    return crc ? TRM_OK : TRM_EIO;
}

WRAP(trm_status, trm_task_run, trm_executor_env *with, const trm_order *order, trm_report *report,
     trm_err *why)
{
    env = with;
    return TRM_OK;
}

static uint32_t save_split_point(const temp_tree *tree, const char *key)
{
    trm_split_points points;
    uint32_t crc;
    assert_int_equal(
        trm_split_points_init(&points, &(trm_split_points_key){(const uint8_t *)key, 1, 0}, 2, &err), TRM_OK);
    assert_int_equal(trm_split_points_save(&points, trm_fs_posix(), tree->path, &crc, &err), TRM_OK);
    trm_split_points_close(&points);
    return crc;
}

static void attempts_see_the_latest_setup(void **state)
{
    static trm_pool_setup_msg setup;
    static trm_metadata metadata;
    const trm_executor_ops *ops = trm_executor_job_ops();
    temp_tree tree;
    void *job;
    temp_tree_init(&tree);
    trm_executor_place place = {
        &(trm_spec){.state_dir = tree.path}, tree.path, 3, 4711, &channel.board, NULL};
    const char *own = temp_tree_dir(&tree, "x3"), *other = temp_tree_dir(&tree, "x0");
    temp_tree_text(&tree, "x3/of-a-killed-merge", "");
    assert_int_equal(ops->open(&place, &job, &metadata, &err), TRM_OK);
    assert_true(access(own, F_OK) != 0 && access(other, F_OK) == 0);

    assert_int_equal(ops->setup(job, &setup, &err), TRM_EIO);
    setup = (trm_pool_setup_msg){
        .plan_crc = 10, .epoch = 6, .hosts = 2, .ranks = 5, .near_count = 2, .near = {{1, 2}, {3, 4}}};
    assert_int_equal(ops->setup(job, &setup, &err), TRM_OK);
    ops->run(job, &(trm_order){0}, NULL, &err);
    assert_true(env->epoch == 6 && env->host_count == 2 && env->executor == 3 && env->memory_bytes == 4711);
    for (uint32_t partition = 0; partition < 10; partition++)
        assert_int_equal(env->partition_is_remote(env, partition), partition / 2 % 2 == 0);

    setup.split_points_crc = 1;
    assert_int_not_equal(ops->setup(job, &setup, &err), TRM_OK);
    assert_non_null(strstr(err.text, tree.path));
    setup.split_points_crc = save_split_point(&tree, "a");
    assert_int_equal(ops->setup(job, &setup, &err), TRM_ECORRUPT);
    assert_string_equal(err.text, "the split points are for 2 partitions, the plan has 10");
    setup.plan_crc = 2;
    setup.hosts = 1;
    for (unsigned i = 0; i < 2; i++) {
        setup.split_points_crc = save_split_point(&tree, i ? "a" : "z");
        assert_int_equal(ops->setup(job, &setup, &err), TRM_OK);
        assert_int_equal(trm_split_points_find(env->split_points, "m", 1), i);
    }
    assert_true(plans_loaded == 3 && !env->partition_is_remote);
    temp_tree_close(&tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_death_is_explained_by_its_cause),
        cmocka_unit_test(a_place_is_printable_and_bounded),
        cmocka_unit_test(a_replacement_finds_nothing_of_its_predecessor),
        cmocka_unit_test(a_ring_fills_exactly_and_yields_no_oversized_record),
        cmocka_unit_test(the_end_of_one_long_write_is_kept),
        cmocka_unit_test(an_executor_keeps_its_whole_channel_with_any_page_size),
        cmocka_unit_test(descriptors_are_closed_without_close_range),
        cmocka_unit_test(attempts_see_the_latest_setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
