/* workers/task/shared/host_file: one maker per host, whatever happens to it or to scratch. */
#include "config.h"

#include "tests/support/temp_tree.h"
#include "workers/task/attempt.h"
#include "workers/task/shared/host_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/wait.h>

#define GAP_BYTES 100000u
#define EXECUTORS 16

static temp_tree first, own;
static trm_executor_env env;
static unsigned *makes; /* shared with children */

static int open_stores(void **state)
{
    temp_tree_init(&first);
    temp_tree_init(&own);
    env = (trm_executor_env){.host_store = first.path, .run_store = own.path};
    makes = mmap(NULL, sizeof *makes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return 0;
}

static int close_stores(void **state)
{
    temp_tree_close(&first);
    temp_tree_close(&own);
    return munmap(makes, sizeof *makes);
}

/* `context`: NULL, or the status of the first call. */
static trm_status make(trm_file *file, void *context, trm_err *err)
{
    const trm_fs_ops *ops = file->fs->ops;
    char back[8];
    size_t got;
    ops->write_at(file, 0, "abcd", 4, err);
    if (__atomic_fetch_add(makes, 1, __ATOMIC_RELAXED) == 0 && context)
        return *(trm_status *)context;
    ops->read_at(file, 1, back, sizeof back, &got, err);
    ops->truncate(file, 2, err);
    return ops->write_at(file, GAP_BYTES, back, got, err);
}

static bool is_right(const trm_host_file *file)
{
    return file->len == GAP_BYTES + 3 && !memcmp(file->bytes, "ab\0", 4) &&
           !memcmp(file->bytes + GAP_BYTES, "bcd", 3);
}

static bool maps_shared(void)
{
    trm_host_file file = {0};
    bool is_shared =
        trm_host_file_map(&file, &env, "x", make, NULL, NULL) == TRM_OK && is_right(&file) && !file.is_copy;
    trm_host_file_unmap(&file);
    return is_shared;
}

static void one_executor_of_all_ranks_makes_it(void **state)
{
    for (int i = 0; i < EXECUTORS; i++) {
        env.run_store = i % 2 ? own.path : first.path;
        if (fork() == 0)
            _exit(!maps_shared());
    }
    for (int i = 0, status; i < EXECUTORS; i++)
        assert_true(wait(&status) > 0 && status == 0);
    assert_int_equal(*makes, 1);
    trm_host_file_remove(&env, "x");
    assert_int_equal(rmdir(first.path), 0);
}

static trm_status try_the_lock(trm_file *file, void *context, trm_err *err)
{
    int fd = open(temp_tree_name(&first, "host.e0.x.new"), O_RDWR);
    assert_true(fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0);
    close(fd);
    return TRM_OK;
}

static void the_maker_holds_a_lock_and_may_write_nothing(void **state)
{
    trm_host_file file = {0};
    assert_int_equal(trm_host_file_map(&file, &env, "x", try_the_lock, NULL, NULL), TRM_OK);
    assert_null(file.bytes);
}

static trm_status die(trm_file *file, void *context, trm_err *err)
{
    file->fs->ops->write_at(file, 0, "half a file", 11, err);
    raise(SIGKILL);
    return TRM_OK;
}

static void a_killed_maker_leaves_no_trace(void **state)
{
    if (fork() == 0)
        _exit(trm_host_file_map(&(trm_host_file){0}, &env, "x", die, NULL, NULL));
    wait(NULL);
    assert_true(maps_shared());
}

static void a_rank_uses_its_own_store_after_a_loss(void **state)
{
    assert_int_equal(rmdir(first.path), 0);
    assert_true(maps_shared());
    assert_true(maps_shared());
    assert_int_equal(*makes, 1);
}

static void a_full_scratch_gives_a_copy(void **state)
{
    trm_host_file file = {0};
    assert_int_equal(trm_host_file_map(&file, &env, "x", make, &(trm_status){TRM_ENOSPACE}, NULL), TRM_OK);
    assert_true(is_right(&file) && file.is_copy);
    assert_int_equal(rmdir(first.path), 0);
    trm_host_file_unmap(&file);
}

static void failures_and_writes_are_not_shared(void **state)
{
    trm_host_file file = {.is_writable = true};
    assert_int_equal(trm_host_file_map(&file, &env, "x", make, &(trm_status){TRM_ELIMIT}, NULL), TRM_ELIMIT);
    assert_int_equal(trm_host_file_map(&file, &env, "x", make, NULL, NULL), TRM_OK);
    file.bytes[0] = '?';
    assert_true(maps_shared());
    trm_host_file_unmap(&file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_executor_of_all_ranks_makes_it, open_stores, close_stores),
        cmocka_unit_test_setup_teardown(the_maker_holds_a_lock_and_may_write_nothing, open_stores,
                                        close_stores),
        cmocka_unit_test_setup_teardown(a_killed_maker_leaves_no_trace, open_stores, close_stores),
        cmocka_unit_test_setup_teardown(a_rank_uses_its_own_store_after_a_loss, open_stores, close_stores),
        cmocka_unit_test_setup_teardown(a_full_scratch_gives_a_copy, open_stores, close_stores),
        cmocka_unit_test_setup_teardown(failures_and_writes_are_not_shared, open_stores, close_stores),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
