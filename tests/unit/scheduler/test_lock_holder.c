/* scheduler/state/lock_holder and takeover in virtual time: a launch on another host, whose lock is not seen
 * here, or outlives it. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/lock_holder.h"

#include "jobs/model/identity/launch_mark.h"
#include "runtime/base/clock.h"
#include "runtime/host/machine.h"
#include "runtime/os/fence.h"
#include "scheduler/state/epochs.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/takeover.h"
#include "tests/support/command_case.h"

#include <poll.h>

#define BEGIN_MS 1000000u
#define QUIET_MS (TRM_HOLDER_QUIET_MS + 2000u)

static const trm_spec spec = {.output_dir = "out", .state_dir = "out/.trireme", .election_timeout_ms = 1000};

static struct {
    const char *boot;
    uint64_t now_ms;
    uint64_t from_ms, until_ms; /* the other launch writes its status each second between these */
    const char *last_state;     /* at until_ms */
} world;

static void write_status(const char *state)
{
    char text[128];
    snprintf(text, sizeof text, "{\"state\":\"%s\",\"written_ms\":%llu}", state,
             (unsigned long long)trm_clock_wall_ms());
    put_file("out/.trireme/status.json", text);
}

__typeof__(poll) __wrap_poll;
__typeof__(trm_machine_boot_id) __wrap_trm_machine_boot_id;
__typeof__(trm_clock_wall_ms) __wrap_trm_clock_wall_ms;
int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int ms, size_t bytes);

int __wrap_poll(struct pollfd *fds, nfds_t count, int ms)
{
    world.now_ms += (uint64_t)ms;
    if (world.now_ms % 1000 == 0 && world.now_ms >= world.from_ms && world.now_ms <= world.until_ms)
        write_status(world.now_ms == world.until_ms ? world.last_state : "running");
    return 0;
}

int __wrap___poll_chk(struct pollfd *fds, nfds_t count, int ms, size_t bytes)
{
    return __wrap_poll(fds, count, ms);
}

void __wrap_trm_machine_boot_id(char *out, size_t out_bytes)
{
    snprintf(out, out_bytes, "%s", world.boot);
}

uint64_t __wrap_trm_clock_wall_ms(void)
{
    return BEGIN_MS + world.now_ms;
}

/* The other host takes the lock, over the status of an earlier launch, and records `state` (NULL: nothing).
 */
static void other_begins(const char *state, uint64_t from_ms, uint64_t until_ms, const char *last_state)
{
    trm_file *lock;
    start_afresh();
    memset(&world, 0, sizeof world);
    world.boot = "there";
    write_status("interrupted");
    assert_int_equal(trm_state_dir_take_over(&lock, &spec, trm_fs_posix(), NULL), TRM_OK);
    trm_fs_posix()->ops->close(lock);
    if (state)
        write_status(state);
    world.boot = "here";
    world.from_ms = from_ms;
    world.until_ms = until_ms;
    world.last_state = last_state;
}

static void expect(trm_status status, uint64_t after_ms)
{
    trm_file *lock;
    trm_err err = {0};
    assert_int_equal(trm_state_dir_hold(&lock, &spec, trm_fs_posix(), &err), status);
    assert_int_equal(world.now_ms, after_ms);
    if (status == TRM_OK)
        trm_fs_posix()->ops->close(lock);
    else
        assert_has(err.text, "local to each host");
}

static void a_launch_that_keeps_writing_is_alive(void **state)
{
    other_begins("running", 0, 99000, "running");
    expect(TRM_AGAIN, QUIET_MS);
    other_begins("running", 4000, 99000, "running"); /* it elects a leader */
    expect(TRM_AGAIN, QUIET_MS);
    other_begins(NULL, 20000, 99000, "running"); /* it reads its logs */
    expect(TRM_AGAIN, 20000);
}

static void a_silent_launch_is_dead(void **state)
{
    other_begins("running", 0, 0, "");
    expect(TRM_OK, QUIET_MS);
    other_begins("running", 0, 2000, "running");
    expect(TRM_OK, 2000 + QUIET_MS);
    other_begins(NULL, 0, 0, "");
    expect(TRM_OK, QUIET_MS + TRM_HOLDER_START_MS);
}

static void nobody_waits_without_need(void **state)
{
    other_begins("done", 0, 0, "");
    expect(TRM_OK, 0);
    other_begins("running", 0, 2000, "interrupted");
    expect(TRM_OK, 2000);
    other_begins("running", 0, QUIET_MS, "interrupted"); /* its end is no sign of life */
    expect(TRM_OK, QUIET_MS);
    other_begins("running", 0, 0, "");
    world.boot = "there";
    expect(TRM_OK, 0);
    other_begins("running", 0, 0, "");
    put_file("out/.trireme/lock", ""); /* as earlier releases leave it */
    expect(TRM_OK, 0);
    put_file("out/.trireme/lock", "torn 1000000 0 line");
    expect(TRM_OK, 0);
}

static void a_clock_that_is_ahead_makes_no_launch_dead(void **state)
{
    enum { AHEAD_MS = 3600000 };
    other_begins("running", 0, UINT32_MAX, "running");
    world.now_ms = AHEAD_MS;
    expect(TRM_AGAIN, AHEAD_MS + QUIET_MS);
}

#define OUTPUT_LOCK "out/.trireme/lock"
#define LOG_LOCK "out/.trireme/log/e1.r2/lock"

static trm_file *hold(const char *path)
{
    trm_file *lock;
    put_file(LOG_LOCK, "process 7 on host there");
    assert_int_equal(trm_fs_posix()->ops->open(trm_fs_posix(), path, TRM_FS_WRITE, &lock, NULL), TRM_OK);
    assert_int_equal(lock->fs->ops->lock(lock, NULL), TRM_OK);
    return lock;
}

static uint32_t takeovers(void)
{
    uint32_t count;
    assert_int_equal(trm_takeovers_count(&count, &spec, trm_fs_posix(), NULL), TRM_OK);
    return count;
}

static void a_holder_that_writes_or_is_on_this_host_keeps_its_locks(void **state)
{
    trm_fs *fs = trm_fs_posix();
    trm_err err;
    other_begins(NULL, 200000, 299000, "running"); /* it is slow to start */
    trm_file *output = hold(OUTPUT_LOCK), *log = hold(LOG_LOCK);
    assert_int_equal(trm_takeover_output(&spec, fs, &err), TRM_EFENCED);
    assert_has(err.text, "from host ");
    assert_int_equal(trm_takeover_logs(&spec, spec.state_dir, &(uint32_t){0}, fs, &err), TRM_EFENCED);
    assert_has(err.text, "on host there");
    world.boot = "there";
    world.until_ms = world.now_ms = 0;
    assert_int_equal(trm_takeover_output(&spec, fs, &err), TRM_EFENCED);
    assert_int_equal(world.now_ms, 0);
    assert_int_equal(takeovers(), 0);
    fs->ops->close(output);
    fs->ops->close(log);
}

static void a_silent_holder_loses_its_locks_and_can_change_nothing(void **state)
{
    trm_fs *fs = trm_fs_posix();
    other_begins("running", 0, 2000, "running");
    trm_file *output = hold(OUTPUT_LOCK), *log = hold(LOG_LOCK), *file;
    assert_int_equal(trm_takeover_output(&spec, fs, NULL), TRM_OK);
    assert_true(world.now_ms > TRM_TAKEOVER_OUTPUT_MS + 2000 + TRM_FENCE_LEASE_MS);
    assert_false(trm_state_in_use("out", fs));
    assert_int_equal(trm_epochs_check_idle(fs, spec.state_dir, NULL), TRM_OK);
    trm_takeovers_heed(&spec, 0, fs); /* as the holder does */
    assert_int_equal(fs->ops->write_at(log, 0, "x", 1, NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->truncate(log, 0, NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->open(fs, "out/new", TRM_FS_WRITE | TRM_FS_CREATE, &file, NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->rename(fs, "out/.trireme/status.json", "out/new", NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->link(fs, "out/.trireme/status.json", "out/new", NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->remove(fs, "out/.trireme/status.json", NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->remove_tree(fs, "out", NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->make_dir(fs, "out/new", 0, NULL), TRM_EFENCED);
    assert_int_equal(fs->ops->make_dir(fs, "outside", 0, NULL), TRM_OK);
    assert_true(trm_fence_is_found());
    trm_takeovers_heed(&spec, takeovers(), fs);
    assert_int_equal(fs->ops->make_dir(fs, "out/new", 0, NULL), TRM_OK);
    fs->ops->close(output);
    fs->ops->close(log);
    trm_fs_posix_guard(NULL);
}

static void a_launch_leaves_a_new_output_of_the_same_name_alone(void **state)
{
    trm_fs *fs = trm_fs_posix();
    uint64_t mark;
    put_file(LOG_LOCK, "");
    assert_int_equal(trm_launch_mark_make(&mark, &spec, UINT64_MAX, 0, fs, NULL), TRM_OK);
    assert_int_equal(trm_launch_mark_join(&spec, mark, fs, NULL), TRM_OK);
    assert_int_equal(fs->ops->make_dir(fs, "out/new", 0, NULL), TRM_OK);
    assert_int_equal(rename("out", "kept"), 0);
    assert_int_equal(fs->ops->make_dir(fs, "out/new", 0, NULL), TRM_ELOST);
    put_file(OUTPUT_LOCK, "");
    assert_int_equal(fs->ops->make_dir(fs, "out/new", 0, NULL), TRM_EFENCED);
    trm_fs_posix_guard(NULL);
}

static void only_one_process_takes_a_log_away(void **state)
{
    trm_fs *fs = trm_fs_posix();
    uint32_t known = 0;
    other_begins("interrupted", 0, 0, "");
    trm_file *dead = hold(LOG_LOCK);
    assert_int_equal(trm_takeover_logs(&spec, spec.state_dir, &known, fs, NULL), TRM_OK);
    assert_int_equal(known, 1);
    trm_file *winner = hold(LOG_LOCK);
    assert_int_equal(trm_takeover_logs(&spec, spec.state_dir, &(uint32_t){0}, fs, NULL), TRM_EFENCED);
    assert_int_equal(trm_epochs_check_idle(fs, spec.state_dir, NULL), TRM_EFENCED);
    fs->ops->close(dead);
    fs->ops->close(winner);
    trm_fs_posix_guard(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(a_launch_that_keeps_writing_is_alive),
        command_test(a_silent_launch_is_dead),
        command_test(nobody_waits_without_need),
        command_test(a_clock_that_is_ahead_makes_no_launch_dead),
        command_test(a_holder_that_writes_or_is_on_this_host_keeps_its_locks),
        command_test(a_silent_holder_loses_its_locks_and_can_change_nothing),
        command_test(a_launch_leaves_a_new_output_of_the_same_name_alone),
        command_test(only_one_process_takes_a_log_away),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
