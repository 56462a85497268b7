/* The clocks, processes and file calls of the simulated hosts, and their faults. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/simulation/farm/farm_world.h"

#include "launcher/deadline.h"
#include "runtime/base/signals.h"
#include "runtime/host/machine.h"
#include "runtime/os/fs_retrying.h"
#include "tests/support/fs_mem.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#define WALL_START_MS 1700000000000ull
#define SKEW_MS 2000ull /* between one host and the next */
#define CALL_NS_MAX (20 * MS)

__typeof__(getpid) real_getpid __asm__("__real_getpid");
__typeof__(kill) real_kill __asm__("__real_kill");
__typeof__(poll) real_poll __asm__("__real_poll");

void trace(const char *format, ...)
{
    va_list values;
    if (!world.traces)
        return;
    fprintf(stderr, "%9.3f %u: ", (double)NOW / SECOND, world.current ? world.current->number : 0);
    va_start(values, format);
    vfprintf(stderr, format, values);
    va_end(values);
    fputc('\n', stderr);
}

bool pass_time(uint64_t ns)
{
    member *self = world.current;
    trm_fiber_sleep(ns);
    while (self && !self->is_dead && NOW < self->resume_ns)
        trm_fiber_sleep(SECOND);
    world.current = self;
    return !self || !self->is_dead;
}

static void lose_power(void)
{
    world.count[POWER_LOSSES]++;
    for (unsigned i = 0; i < world.members; i++)
        world.member[i].is_dead = true;
    world.locker = NULL;
    trm_fs_mem_crash(world.disk);
    check_begin();
}

void strike(member *victim, sim_fault fault)
{
    static const char *const names[FAULTS] = {"is killed", "and all others lose power", "is suspended",
                                              "is stopped"};
    static const uint64_t lengths_s[] = {8, 70, 140, 330}; /* each passes one more limit */
    trace("%u %s", victim->number, names[fault]);
    victim->is_dead |= fault == FAULT_KILL;
    victim->stops |= fault == FAULT_STOP;
    if (fault == FAULT_POWER)
        lose_power();
    if (fault == FAULT_SUSPEND) {
        victim->was_suspended = true;
        victim->resume_ns = NOW + lengths_s[below(4)] * SECOND;
    }
}

void wake_all(void)
{
    for (unsigned i = 0; i < world.members; i++)
        world.member[i].resume_ns = 0;
}

static void cross_notes(member *self)
{
    self->is_concluding = false;
    if (self->number == 1) {
        strike(self, FAULT_SUSPEND);
    } else {
        wake_all();
        pass_time(3 * SECOND / 2);
    }
}

trm_status before_call(void *context, trm_fs_call call, const char *path)
{
    member *self = context;
    if (self->is_dead || call == TRM_CALL_CLOSE)
        return TRM_EIO;
    /* A crash before a read leaves the same files as one before the next change. */
    bool matters = call != TRM_CALL_LOOK || world.fault == FAULT_SUSPEND;
    if (matters && ++world.calls == world.fault_call)
        strike(self, world.fault);
    if (world.crosses_notes && self->is_concluding && call == TRM_CALL_LINK)
        cross_notes(self);
    if (!below(4) || NOW < self->resume_ns)
        pass_time(below(CALL_NS_MAX));
    return self->is_dead ? TRM_EIO : TRM_OK;
}

STAND_IN(trm_fs_posix);
trm_fs *sim_trm_fs_posix(void)
{
    return &world.current->client.fs;
}

STAND_IN(trm_fs_retrying);
trm_fs *sim_trm_fs_retrying(void)
{
    return &world.current->client.fs;
}

STAND_IN(trm_clock_entropy);
uint64_t sim_trm_clock_entropy(void)
{
    return trm_draw_next(&world.draw);
}

STAND_IN(trm_clock_now_ns);
uint64_t sim_trm_clock_now_ns(void)
{
    return SECOND + NOW;
}

STAND_IN(trm_clock_wall_ms);
uint64_t sim_trm_clock_wall_ms(void)
{
    return WALL_START_MS + NOW / MS + world.current->host % 3 * SKEW_MS;
}

STAND_IN(trm_deadline_of_batch_job);
uint64_t sim_trm_deadline_of_batch_job(uint64_t wall_ms)
{
    return UINT64_MAX;
}

STAND_IN(poll);
int sim_poll(struct pollfd *fds, nfds_t count, int ms)
{
    if (count)
        return real_poll(fds, count, ms);
    check_wait(world.current, (uint64_t)ms * MS);
    pass_time((uint64_t)ms * MS);
    return 0;
}

STAND_IN(trm_stop_is_pending);
bool sim_trm_stop_is_pending(void)
{
    return world.current->stops || world.current->is_dead;
}

STAND_IN(getpid);
pid_t sim_getpid(void)
{
    return world.current ? (pid_t)world.current->number : real_getpid();
}

STAND_IN(trm_machine_identity);
void sim_trm_machine_identity(uint64_t *boot, uint64_t *processes)
{
    *boot = *processes = 1 + world.current->host;
}

STAND_IN(trm_machine_pidfd);
int sim_trm_machine_pidfd(uint64_t pid)
{
    return -1;
}

STAND_IN(kill);
int sim_kill(pid_t pid, int number)
{
    if (!world.current)
        return real_kill(pid, number);
    errno = ESRCH;
    return world.member[pid - 1].is_dead ? -1 : 0;
}
