/* What must hold of the election. The checker follows the log on the server itself. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/simulation/farm/farm_world.h"

#include "cli/farm/farm_election.h"
#include "jobs/model/exit_code.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define VAIN_NS_MAX (75 * SECOND) /* the promised minute, the clocks' skew and a pause */

static trm_queue_dir dir;
static trm_queue_table table;
static unsigned results[VALUES_MAX];

/* A launch that was evicted before its first entry joins again without a process ID. */
static const member *member_of(const trm_queue_profile *profile)
{
    return profile->pid ? &world.member[profile->pid - 1] : NULL;
}

static void check_eviction(const member *by, const trm_queue_allocation *gone)
{
    const member *victim = member_of(&gone->profile);
    if (victim == by || !gone->profile.writes_output)
        return;
    world.count[WRITERS_EVICTED]++;
    REQUIRE(victim->is_dead || victim->was_suspended || victim->stops, "%u evicts the healthy writer %u",
            by->number, victim->number);
}

static void check_new_writer(const trm_queue_entry *entry)
{
    if (entry->by.epoch) {
        world.count[WRITERS_BACK]++;
    } else if (!entry->request.terms.list) {
        REQUIRE(!trm_farm_writer_of(&table), "a second writer is elected");
        world.count[TAKEOVERS]++;
    }
}

static trm_status check_entry(void *by, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    const trm_queue_allocation *known = trm_queue_table_allocation(&table, entry->by.allocation);
    trm_queue_result result;
    trace("entry %" PRIu64 " for %" PRIu64 ":%s%s%s%s%s", number,
          known ? known->profile.pid : entry->profile.pid, entry->request.terms.list ? " submits" : "",
          trm_reader_left(&entry->note) ? " notes" : "", entry->joins ? " joins" : "",
          trm_reader_left(&entry->results) ? " reports" : "", entry->evicts ? " evicts" : "");
    REQUIRE(trm_queue_table_check(&table, entry) == TRM_OK, "entry %" PRIu64 " does not fit", number);
    if (by && entry->evicts)
        check_eviction(by, known);
    if (by && !known && entry->joins && entry->profile.writes_output)
        check_new_writer(entry);
    for (trm_reader in = entry->results; trm_queue_result_next(&result, &in);)
        REQUIRE(!trm_queue_succeeded(&result) || !results[result.number]++,
                "a command that has succeeded has run again");
    REQUIRE(trm_queue_table_apply(&table, entry, NULL), "no memory");
    return TRM_OK;
}

trm_status check_log(void *context, trm_fs_call call)
{
    trm_err err = {0};
    trm_status status = table.applied ? TRM_OK : trm_queue_dir_open(&dir, world.disk, QUEUE_PATH, &err);
    if (status == TRM_OK)
        status =
            trm_queue_entries_read(&dir, table.applied + 1, TRM_QUEUE_NUMBER_MAX, check_entry, context, &err);
    REQUIRE(status == TRM_OK || !table.applied, "the log cannot be read: %s", err.text);
    return TRM_OK;
}

void check_begin(void)
{
    trm_queue_table_close(&table);
    memset(results, 0, sizeof results);
    check_log(NULL, TRM_CALL_LINK);
}

void check_wait(member *self, uint64_t ns)
{
    bool has_hope = world.locker || self->seen_entry != table.applied;
    TRM_FOR_EACH (allocation, &table.allocations)
        has_hope |= allocation->profile.writes_output && !member_of(&allocation->profile)->is_dead;
    self->seen_entry = table.applied;
    self->vain_ns = has_hope ? 0 : self->vain_ns + ns;
    REQUIRE(self->vain_ns < VAIN_NS_MAX, "%u goes on waiting for a dead writer", self->number);
}

/* Another list refuses it at first, or begins while it waits outside the table. */
static bool has_met_other_list(const member *self, trm_status status)
{
    bool is_refused = status == TRM_ELAUNCH || status == TRM_EFAILED;
    return is_refused && world.has_two_lists && self->farm->submissions.latest.list != self->farm->list_hash;
}

void check_exit(const member *self, trm_status status, int code, const trm_err *err)
{
    trace("ends with status %d, code %d: %s", status, code, status == TRM_OK ? "" : err->text);
    if (status == TRM_OK && code == TRM_EXIT_DONE)
        REQUIRE(self->saw_own_output, "%u succeeds without its output", self->number);
    else if (status == TRM_OK && code == TRM_EXIT_REFUSED)
        world.count[REFUSALS]++;
    else if (has_met_other_list(self, status))
        world.count[OTHER_LISTS]++;
    else
        REQUIRE(self->stops || self->was_suspended || self->was_locked_out,
                "%u fails without a fault of its own: code %d %s", self->number, code,
                status == TRM_OK ? "" : err->text);
}

void check_end(void)
{
    unsigned wanted = world.refuses_launches ? 0 : world.member[world.members - 1].values;
    REQUIRE(world.output == wanted, "the last run has not left its output");
    trm_queue_table_close(&table);
}
