/* Processes, and the faults of their file calls. */
#include "tests/simulation/queue_world.h"

#include "tests/support/fs_mem.h"

#include <stdarg.h>
#include <stdio.h>

#define STALL_NS_MAX (200 * SECOND) /* beyond the lease */
#define SLACK_NS_MAX (8 * SECOND)

void trace(const process *who, const char *format, ...)
{
    va_list values;
    if (!world.traces)
        return;
    fprintf(stderr, "%10.4f ", (double)NOW / SECOND);
    if (who)
        fprintf(stderr, "%s %u: ", who->role, who->number);
    va_start(values, format);
    vfprintf(stderr, format, values);
    va_end(values);
    fputc('\n', stderr);
}

uint64_t slack_ns(void)
{
    uint64_t ns = (NOW - world.active_ns) / 2;
    return ns < SLACK_NS_MAX ? ns : SLACK_NS_MAX;
}

static void die(process *self)
{
    if (!self->is_dead)
        trace(self, "dies");
    self->is_dead = true;
    trm_fiber_wake(self->fiber);
}

void process_kill_children(const process *parent)
{
    for (process *one = world.newest; one; one = one->older)
        if (!parent || one->parent == parent)
            die(one);
}

void process_kill(process *self)
{
    die(self);
    process_kill_children(self);
}

void lose_power(void)
{
    trace(NULL, "the power fails");
    world.count[POWER_LOSSES]++;
    process_kill_children(NULL);
    trm_fs_mem_crash(world.disk);
    check_after_power_loss();
}

bool process_goes_on(process *self)
{
    while (!self->is_dead && NOW < self->resume_ns)
        trm_fiber_sleep(self->resume_ns - NOW < SLACK_NS_MAX ? self->resume_ns - NOW : SLACK_NS_MAX);
    return !self->is_dead;
}

bool process_succeeds(process *self, trm_status status, const trm_err *err)
{
    bool is_excused = self->is_dead || (self->has_met_error && (status == TRM_EIO || status == TRM_ENOSPACE));
    REQUIRE(status == TRM_OK || is_excused || upkeep_excuses(self, status, err),
            "%s %u has failed with status %d: %s", self->role, self->number, status, err->text);
    return status == TRM_OK && !self->is_dead;
}

/* Holds one call back until the others have had the time to pack its span, or to remove it. */
static void stall(process *self)
{
    uint64_t until = check_entries() + world.span + 2, until_ns = NOW + STALL_NS_MAX;
    trace(self, "stalls");
    uint64_t passed = world.has_upkeep ? check_entries() + 1 : 0;
    while (!self->is_dead && (check_entries() < until || upkeep_floor() <= passed) && NOW < until_ns)
        trm_fiber_sleep(100 * MS + slack_ns());
}

/* Lets a suspended allocation write while another prepares its eviction. */
static void cross_salvage(void)
{
    for (process *one = world.newest; one; one = one->older)
        one->resume_ns = 0;
    trm_fiber_sleep(2 * SLACK_NS_MAX);
}

static void strike(process *self)
{
    if (world.fault == SWEEP_KILL)
        process_kill(self);
    else if (world.fault == SWEEP_POWER)
        lose_power();
    else
        stall(self);
}

static trm_status draw_error(trm_fs_call call)
{
    if (NOW < world.full_until_ns && (call == TRM_CALL_WRITE || call == TRM_CALL_LINK)) {
        world.count[FULL_CALLS]++;
        return TRM_ENOSPACE;
    }
    return often(world.error_permille) ? TRM_EIO : TRM_OK;
}

static trm_status before_call(void *context, trm_fs_call call, const char *path)
{
    static const char *const verbs[] = {"reads",      "closes",  "writes", "links",
                                        "renames to", "removes", "syncs"};
    process *self = context;
    bool gives_name = call == TRM_CALL_LINK || call == TRM_CALL_RENAME;
    if (self->is_dead || call == TRM_CALL_CLOSE || (call == TRM_CALL_LINK && world.by_rename))
        return TRM_EIO;
    if (often(call == TRM_CALL_LOOK ? 100 : 300))
        trm_fiber_sleep(below(5 * MS));
    if (often(world.stall_permille * (gives_name ? 10 : 1)))
        stall(self);
    if (call == TRM_CALL_LOOK && strcmp(path, QUEUE_PATH "/journals") == 0 && world.tests_lease && often(400))
        cross_salvage();
    if (++world.calls == world.fault_call && world.spares_reads && call == TRM_CALL_LOOK)
        world.fault_call++;
    if (world.calls == world.fault_call)
        strike(self);
    while (!self->is_dead && NOW < self->answer_ns)
        trm_fiber_sleep(SECOND);
    if (!process_goes_on(self))
        return TRM_EIO;
    trm_status status = draw_error(call);
    self->has_met_error |= status != TRM_OK;
    trace(self, "  %s %s%s", verbs[call], path, status == TRM_OK ? "" : ", which fails");
    return status;
}

/* The client repeats a request whose reply is lost, and then finds the name taken or the source gone. */
static trm_status reply(void *context, trm_fs_call call)
{
    uint64_t before = check_entries();
    check_log();
    world.count[FREED_NUMBERS] +=
        call == TRM_CALL_LINK && ((process *)context)->parent && check_entries() == before;
    if (!often(world.lost_permille))
        return TRM_OK;
    trace(context, "  loses the reply");
    world.count[LOST_REPLIES]++;
    if (often(500))
        return TRM_EIO;
    return call == TRM_CALL_LINK ? TRM_AGAIN : TRM_ELOST;
}

void *process_start(size_t bytes, const char *role, process *parent, void (*body)(void *self))
{
    process *self = calloc(1, bytes);
    REQUIRE(self, "no memory");
    *self = (process){.client = {.server = world.disk,
                                 .before = before_call,
                                 .reply = reply,
                                 .context = self,
                                 .caches = true,
                                 .has_stale_handles = world.has_stale_handles},
                      .fiber = trm_fiber_start(body, self),
                      .role = role,
                      .number = world.newest ? world.newest->number + 1 : 1,
                      .parent = parent,
                      .older = world.newest};
    trm_fs_client_init(&self->client);
    world.newest = self;
    trace(self, "starts under %u", parent ? parent->number : 0);
    return self;
}
