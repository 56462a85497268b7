/* cli/run/campaign_election, and with it owner_election: seeded histories of launches on hosts with skewed
 * clocks, which die at any moment. Each launch acts as cli/run/reuse_member.c does. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/campaign_election.h"
#include "runtime/base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

#define OUTPUT 7u
#define COMMANDS 5u
#define LISTED_MAX 4096u
#define TICK_MS 250u
#define EPOCH_MS 1700000000000ull
#define START_MS_MAX 20000u
#define WORK_MS_MAX 60000u
#define CALM_MS 120000u /* no command arrives or dies later */

typedef enum phase { ABSENT, STARTING, WORKING, AWAITING, GONE } phase;

typedef struct command {
    trm_campaign_election election;
    trm_listed_launch *listed;
    uint64_t arrives_ms, dies_ms, due_ms, skew_ms;
    phase phase;
    bool holds_lock;
} command;

typedef struct world {
    uint64_t random;
    command commands[COMMANDS];
    trm_listed_launch listed[LISTED_MAX];
    uint64_t seed, now_ms;
    uint32_t count;
    bool is_published, has_skew;
} world;

static world w;

static uint64_t below(uint64_t bound)
{
    return trm_random_next(&w.random) % bound;
}

static uint64_t wall_ms(const command *self)
{
    return EPOCH_MS + w.now_ms + self->skew_ms;
}

static const command *holder(void)
{
    for (const command *at = w.commands; at < w.commands + COMMANDS; at++)
        if (at->holds_lock)
            return at;
    return NULL;
}

static bool has_owner(command *self, uint32_t before)
{
    trm_campaign_election_begin(&self->election, before);
    for (uint32_t i = 0; i < w.count; i++) {
        trm_listed_launch seen = w.listed[i];
        uint64_t until_ms = seen.claims.wall_ms ? seen.claims.wall_ms + TRM_LAUNCH_SILENT_MS
                                                : seen.about.wall_ms + TRM_LAUNCH_STARTING_MS;
        seen.is_live = !seen.about.has_ended && wall_ms(self) < until_ms;
        seen.is_silent = !seen.about.has_ended && !seen.is_live;
        trm_campaign_election_note(&self->election, &seen);
    }
    bool is_owned = trm_campaign_election_end(&self->election, holder() != NULL, w.now_ms);
    if (holder() && !is_owned)
        fail_msg("seed %ju: the holder of the lock counts as lost", (uintmax_t)w.seed);
    return is_owned;
}

static void join(command *self)
{
    assert_true(w.count < LISTED_MAX);
    self->listed = &w.listed[w.count++];
    self->listed->about = (trm_launch_about){.number = w.count, .wall_ms = wall_ms(self), .output = OUTPUT};
    self->listed->about.role = has_owner(self, w.count) ? TRM_ROLE_HELPER : TRM_ROLE_OWNER;
    self->phase = STARTING;
    self->due_ms = w.now_ms + below(START_MS_MAX);
}

static void leave(command *self, phase next)
{
    self->listed->about.has_ended = true;
    self->holds_lock = false;
    self->phase = next;
}

/* A second owner is refused, which leaves the job to the first. */
static void begin_work(command *self)
{
    bool is_owner = self->listed->about.role == TRM_ROLE_OWNER;
    if (is_owner && holder()) {
        leave(self, AWAITING);
        return;
    }
    self->holds_lock = is_owner;
    self->phase = WORKING;
    self->due_ms = w.now_ms + below(WORK_MS_MAX);
}

static void work(command *self)
{
    self->listed->claims.wall_ms = wall_ms(self);
    if (w.now_ms < self->due_ms)
        return;
    w.is_published |= self->holds_lock;
    self->election.helped_as = self->listed->about.number;
    leave(self, AWAITING);
}

static void await_output(command *self)
{
    if (has_owner(self, UINT32_MAX))
        return;
    join(self);
    if (self->listed->about.role == TRM_ROLE_HELPER)
        leave(self, AWAITING);
}

static void step(command *self)
{
    if (w.now_ms >= self->dies_ms) {
        self->holds_lock = false;
        self->phase = GONE;
    }
    if (self->phase == ABSENT && w.now_ms >= self->arrives_ms)
        join(self);
    else if (self->phase == STARTING && w.now_ms >= self->due_ms)
        begin_work(self);
    else if (self->phase == WORKING)
        work(self);
    else if (self->phase == AWAITING)
        await_output(self);
}

/* The first command survives. Returns when the output is published, or at `limit_ms`. */
static void play(uint64_t seed, uint64_t limit_ms)
{
    w = (world){.random = seed, .seed = seed, .has_skew = seed % 2};
    for (command *at = w.commands; at < w.commands + COMMANDS; at++) {
        at->election.output = OUTPUT;
        at->arrives_ms = below(CALM_MS / 2);
        at->dies_ms = at == w.commands ? UINT64_MAX : at->arrives_ms + below(CALM_MS / 2);
        at->skew_ms = w.has_skew ? below(7200000) : 0;
    }
    for (; !w.is_published && w.now_ms < limit_ms; w.now_ms += TICK_MS)
        for (unsigned i = 0, first = (unsigned)below(COMMANDS); i < COMMANDS; i++)
            step(&w.commands[(first + i) % COMMANDS]);
    for (command *at = w.commands; at < w.commands + COMMANDS; at++)
        trm_campaign_election_close(&at->election);
}

/* It helps once, outwaits each dead launch, and runs once as the owner: far below TRM_LAUNCH_STARTING_MS. */
static void a_survivor_publishes_soon_whoever_has_died(void **state)
{
    const char *given = getenv("TRM_TEST_SEED");
    uint64_t first = given ? strtoull(given, NULL, 10) : 1;
    uint64_t limit_ms = CALM_MS + 2 * (START_MS_MAX + WORK_MS_MAX) + 2 * TRM_LATE_START_MS;
    for (uint64_t seed = first; seed < first + 2000; seed++) {
        play(seed, limit_ms);
        if (!w.is_published)
            fail_msg("seed %ju: nobody has published", (uintmax_t)seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_survivor_publishes_soon_whoever_has_died)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
