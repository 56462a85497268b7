/* scheduler/state/lock_holder in virtual time: a launch on another host, whose lock is not seen here. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/lock_holder.h"

#include "runtime/base/clock.h"
#include "runtime/host/machine.h"
#include "scheduler/state/state_dir.h"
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
    trm_err err = {""};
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
    world.now_ms = TRM_HOLDER_OLD_MS + 1;
    expect(TRM_OK, TRM_HOLDER_OLD_MS + 1);
    other_begins("running", 0, 0, "");
    put_file("out/.trireme/lock", ""); /* as earlier releases leave it */
    expect(TRM_OK, 0);
    put_file("out/.trireme/lock", "torn 1000000 0 line");
    expect(TRM_OK, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(a_launch_that_keeps_writing_is_alive),
        command_test(a_silent_launch_is_dead),
        command_test(nobody_waits_without_need),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
