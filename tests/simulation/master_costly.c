/* See master_costly.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/simulation/master_costly.h"

#define AT_ONCE_NS TRM_NS_PER_MS
#define COST_NS_MIN (10 * TRM_NS_PER_MS)
#define COST_DECADES 4u
#define OUTAGE_MS_MAX 20000u
#define PAUSE_MS_MAX 8000u /* the rank is silent, but not lost */

/* ---- Drawing ---- */

static uint64_t draw_cost_ns(history *self, unsigned first_decade, unsigned decades)
{
    uint64_t ns = COST_NS_MIN;
    for (uint64_t i = first_decade + below(self, decades); i > 0; i--)
        ns *= 10;
    return ns + below(self, 9 * ns);
}

static void draw_tasks(history *self)
{
    costly *world = self->costly;
    unsigned first_decade = 0, decades = COST_DECADES;
    if (often(self, 600)) {
        first_decade = (unsigned)below(self, COST_DECADES);
        decades = 1;
    }
    uint64_t kinds = 0;
    for (unsigned kind = 0; kind < TASK_KINDS; kind++)
        kinds |= (uint64_t)often(self, 250) << kind;
    for (uint32_t i = 0; i < self->spec.tasks; i++) {
        costly_task *task = &world->task[i];
        task_kind kind = (task_kind)below(self, TASK_KINDS);
        task->kind = kinds >> kind & 1 ? kind : GOOD;
        task->cost_ns = draw_cost_ns(self, first_decade, decades);
        world->bad_tasks += is_bad(task);
        world->work_ns += task->cost_ns;
        if (task->cost_ns > world->longest_ns)
            world->longest_ns = task->cost_ns;
    }
}

static bool has_task(const history *self, task_kind kind)
{
    for (uint32_t i = 0; i < self->spec.tasks; i++)
        if (self->costly->task[i].kind == kind)
            return true;
    return false;
}

/* No rules can save a task that meets more faults than it has attempts. A failing place or a crash costs it
 * one, and an outage two, so a history has only as many as leave it one. */
static void draw_places(history *self, unsigned faults_left)
{
    costly *world = self->costly;
    uint32_t sound = (uint32_t)below(self, world->places);
    for (uint32_t i = 0; i < world->places; i++) {
        place_kind kind = (place_kind)below(self, PLACE_KINDS);
        bool fails = kind == FAILS_AT_ONCE || kind == FAILS_LATE;
        if (i == sound || (fails && !faults_left) || (kind == HANGS && self->spec.never_twice))
            continue;
        faults_left -= fails;
        world->place[i] = kind;
    }
}

static uint64_t draw_moment_ns(history *self)
{
    const costly *world = self->costly;
    return self->now_ns + 1 + below(self, world->work_ns / world->places);
}

static void draw_faults(history *self)
{
    costly *world = self->costly;
    bool has_crashes = has_task(self, CRASHES_ONCE);
    bool is_patient = self->spec.skips_max || self->metadata.job[0].by_records;
    if (is_patient && often(self, 300)) {
        world->outage_ns = often(self, 200) ? self->now_ns : draw_moment_ns(self);
        world->outage_end_ns = world->outage_ns + below(self, OUTAGE_MS_MAX) * TRM_NS_PER_MS;
        world->outage_kills = often(self, 500);
        world->calm_ns = world->outage_end_ns;
    }
    bool needs_retries = has_crashes || world->outage_ns || has_task(self, SAVES);
    if (!needs_retries && often(self, 200))
        self->spec.attempts_max = 1; /* any failure that speculation causes would show */
    draw_places(self, self->spec.attempts_max - 1 - has_crashes - 2 * (world->outage_ns != 0));
    if (often(self, 200))
        world->pause_ns = draw_moment_ns(self);
    if (often(self, 200))
        world->cleaning_ns = draw_moment_ns(self);
}

static void draw_costly_job(history *self)
{
    self->spec.tasks = 1 + below(self, COSTLY_TASKS_MAX);
    self->spec.partitions = 1;
    self->spec.replicas = 1;
    self->spec.never_twice = often(self, 200);
    self->spec.skips_max = often(self, 500) ? TRM_SKIPS_MAX : 0;
    self->metadata = sim_metadata("costly", 1);
    self->metadata.has_user_code = true;
    self->metadata.job[0].by_records = often(self, 700);
    self->habits = (sim_habits){.poison_task = UINT32_MAX, .writes_parts = true};
    self->costly->began_ns = self->costly->calm_ns = self->now_ns;
    self->costly->places = 1 + (uint32_t)below(self, COSTLY_PLACES_MAX);
    self->costly->executors = 1 + (uint32_t)below(self, COSTLY_EXECUTORS_MAX);
    draw_tasks(self);
    draw_faults(self);
}

/* ---- Attempts ---- */

static const costly_attempt *find_attempt(const costly *world, uint32_t task)
{
    const costly_attempt *found = NULL;
    for (uint32_t rank = 0; rank < RANKS_MAX; rank++)
        for (uint32_t i = 0; i < COSTLY_EXECUTORS_MAX; i++) {
            const costly_attempt *at = &world->attempt[rank][i];
            if (at->runs && at->task == task && at->fate.takes_ns != SIM_FOR_EVER)
                found = at;
        }
    return found;
}

static sim_fate crash_after(uint64_t ns)
{
    return (sim_fate){.takes_ns = ns, .status = TRM_EKERNEL};
}

static sim_fate fate_of_task(const costly_task *task, bool is_second)
{
    sim_fate fate = {.takes_ns = task->cost_ns};
    if (task->kind == BAD || (task->kind == CRASHES_ONCE && !task->crashes))
        return crash_after(task->cost_ns / 2);
    if (task->kind == REFUSED || (task->kind == LOCKS && is_second))
        return (sim_fate){.takes_ns = AT_ONCE_NS, .status = TRM_EREFUSED};
    if (task->kind == SAVES) {
        fate.takes_ns /= SAVED_STEPS;
        fate.has_advanced = task->crashes + 1 < SAVED_STEPS;
        fate.status = fate.has_advanced ? TRM_EKERNEL : TRM_OK;
    }
    fate.is_idle = task->kind == LOCKS;
    fate.has_own_files = task->kind == WRITES;
    return fate;
}

static sim_fate fate_in_place(sim_fate fate, place_kind place)
{
    if (place == FAILS_AT_ONCE)
        return crash_after(AT_ONCE_NS);
    if (place == FAILS_LATE)
        return crash_after(fate.takes_ns);
    if (place == HANGS)
        return (sim_fate){.takes_ns = SIM_FOR_EVER, .is_idle = true};
    if (place == SLOW)
        fate.takes_ns *= SLOWNESS;
    return fate;
}

static sim_fate fate_in_outage(sim_fate fate, const costly *world, uint64_t now_ns)
{
    if (now_ns >= world->outage_end_ns || fate.takes_ns == SIM_FOR_EVER)
        return fate;
    if (now_ns >= world->outage_ns)
        return crash_after(AT_ONCE_NS);
    if (world->outage_kills && now_ns + fate.takes_ns > world->outage_ns)
        return crash_after(world->outage_ns - now_ns);
    return fate;
}

/* Only the kernel's map is costly, or minds a fault. */
static sim_fate on_begin(void *context, uint32_t rank, uint32_t executor, const trm_order *order)
{
    history *self = context;
    costly *world = self->costly;
    bool has_record = !order->skips_count && (!order->probe || (order->first == 0 && order->end > 0));
    if (order->task >= self->spec.tasks || !has_record)
        return (sim_fate){.takes_ns = AT_ONCE_NS};
    const costly_attempt *first = find_attempt(world, order->task);
    if (first)
        check_second_attempt(self, first);
    sim_fate fate = fate_of_task(&world->task[order->task], first);
    fate = fate_in_place(fate, world->place[place_of(self, rank)]);
    fate = fate_in_outage(fate, world, self->now_ns);
    fate.has_record = true;
    world->attempt[rank][executor] = (costly_attempt){
        .runs = true, .is_second = first, .task = order->task, .began_ns = self->now_ns, .fate = fate};
    world->begun[place_of(self, rank)]++;
    trm_debug("at %" PRIu64 " ms, task %u of kind %u begins on rank %u of kind %u: %s after %" PRIu64 " ms",
              (uint64_t)(self->now_ns / TRM_NS_PER_MS), order->task, world->task[order->task].kind, rank,
              world->place[place_of(self, rank)], trm_status_name(fate.status),
              (uint64_t)(fate.takes_ns / TRM_NS_PER_MS));
    return fate;
}

static void on_end(void *context, uint32_t rank, uint32_t executor, bool is_cancelled)
{
    history *self = context;
    costly_attempt *at = &self->costly->attempt[rank][executor];
    costly_task *task = &self->costly->task[at->task];
    if (!at->runs)
        return;
    at->runs = false;
    if (is_cancelled && at->is_second && !at->fate.is_idle)
        self->costly->copies_ns += self->now_ns - at->began_ns;
    if (is_cancelled)
        return;
    if (at->fate.status == TRM_OK && !task->finished_ns)
        task->finished_ns = self->now_ns;
    bool is_own_crash = task->kind == CRASHES_ONCE && at->fate.takes_ns > AT_ONCE_NS;
    task->crashes += is_own_crash || at->fate.has_advanced;
}

/* ---- The launch ---- */

void shape_costly_worker(const history *self, sim_worker_config *config)
{
    config->executors = self->costly->executors;
    config->hello_status = TRM_OK;
    config->hello_ns = self->now_ns;
    config->slowness = 0;
    config->sick_ns = 0;
    config->begins = on_begin;
    config->ends = on_end;
}

static bool is_due(const history *self, uint64_t *at_ns)
{
    if (!*at_ns || self->now_ns < *at_ns)
        return false;
    *at_ns = 0;
    return true;
}

static void disturb_until(costly *world, uint64_t until_ns)
{
    if (until_ns > world->calm_ns)
        world->calm_ns = until_ns;
}

void step_costly(history *self)
{
    costly *world = self->costly;
    uint32_t rank = (self->leader + 1) % self->ranks;
    if (self->depose_ns)
        disturb_until(world, self->depose_ns);
    if (is_due(self, &world->pause_ns) && rank != self->leader) {
        uint64_t until_ns = self->now_ns + below(self, PAUSE_MS_MAX) * TRM_NS_PER_MS;
        self->paused_ns[rank] = until_ns;
        self->was_silent = true;
        world->paused_ns = self->now_ns;
        disturb_until(world, until_ns);
    }
    if (is_due(self, &world->cleaning_ns)) {
        for (size_t i = 0; i < self->runs.count; i++)
            self->runs.run[i].gone |= strcmp(self->runs.run[i].store, self->store[rank]) == 0;
        disturb_until(world, self->now_ns);
    }
    check_costly_step(self);
}

static void hear_message(void *context, const char *line, size_t len)
{
    static const char warning[] = "no sign of life";
    costly *world = context;
    world->has_warned |= memmem(line, len, warning, sizeof warning - 1) != NULL;
    if (trm_diag_level_max() == TRM_DIAG_DEBUG)
        fwrite(line, 1, len, stderr);
}

void run_costly_history(uint64_t seed)
{
    costly world = {0};
    history self;
    trm_end end;
    trm_diag_level level = trm_diag_level_max();
    make_history(&self, seed, &world, draw_costly_job);
    trm_diag_configure(level > TRM_DIAG_WARN ? level : TRM_DIAG_WARN, -1);
    trm_diag_redirect(hear_message, &world);
    if (world.places == 1 || often(&self, 250))
        begin_launch(&self, world.places, 1);
    else
        begin_launch(&self, world.places * (1 + (uint32_t)below(&self, 2)), world.places);
    if (!world.pause_ns && often(&self, 300))
        self.depose_ns = draw_moment_ns(&self);
    trm_debug("%" PRIu64 " tasks; %u hosts; %u places, of kinds %u %u %u %u; an outage from %.3f to %.3f s",
              self.spec.tasks, self.hosts, world.places, world.place[0], world.place[1], world.place[2],
              world.place[3], (double)world.outage_ns / 1e9, (double)world.outage_end_ns / 1e9);
    run_launch(&self, &end);
    check_costly_end(&self, &end);
    end_launch(&self, false);
    end_history(&self);
    trm_diag_redirect(NULL, NULL);
    trm_diag_configure(level, -1);
}
