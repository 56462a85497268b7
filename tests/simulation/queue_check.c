/* The invariants. The checker reads each entry from the server as soon as it has its name, and keeps its own
 * account of commands and allocations. It learns from a real table only what a claim gets and when a
 * submission ends. */
#include "tests/simulation/queue_world.h"

#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_scan.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>

#define SUBMISSIONS_MAX 256u
#define PROCESSES_MAX 1024u
#define SAFE_SILENCE_MS 100000u /* nobody evicts an allocation before this */

enum { JOURNALED = 1, SYNCED };

typedef struct command {
    uint64_t holder, claim, result; /* an allocation, and two entries */
    trm_queue_writer recorder;
} command;

typedef struct submission {
    uint64_t id, once, repeat, after[REQUESTS_MAX];
    trm_queue_terms terms;
    trm_queue_summary summary; /* at its end */
    uint32_t commands, results, failed, counted, held, afters;
    bool is_cancelled, has_ended, has_succeeded, is_removed;
    command command[COMMANDS_MAX];
} submission;

typedef struct member {
    trm_queue_writer by;
    uint64_t last_entry, last_ms;
    bool is_retired;
} member;

static struct {
    trm_queue_dir dir;
    trm_queue_table table;
    const trm_queue_entry *entry;
    submission submission[SUBMISSIONS_MAX];
    unsigned submissions;
    member member[PROCESSES_MAX];
} seen;

/* What outlasts a loss of power. */
static trm_int_map digests; /* entry → of the table after it */
static trm_int_map saved;   /* the commands that must not run again → JOURNALED or SYNCED */
static trm_writer copies;   /* a blob of each entry, because a clean-up removes them */
static uint64_t durable;    /* the last entry that has been acknowledged */

static submission *find(uint64_t id)
{
    for (unsigned i = 0; i < seen.submissions; i++)
        if (seen.submission[i].id == id)
            return &seen.submission[i];
    violation("the log lacks submission %" PRIu64, id);
}

static command *command_of(trm_queue_ref ref)
{
    submission *of = find(trm_queue_ref_id(ref));
    REQUIRE(trm_queue_ref_position(ref) < of->commands, "%" PRIx64 " is no command", ref);
    return &of->command[trm_queue_ref_position(ref)];
}

static uint64_t digest_of(const trm_queue_table *table)
{
    trm_writer bytes = {0};
    trm_queue_table_encode(table, &bytes);
    uint64_t digest = bytes.len << 32 | trm_crc32c(0, bytes.data, bytes.len);
    trm_writer_close(&bytes);
    return digest;
}

/* ---- The log ---- */

static bool has_halted(const submission *self)
{
    return self->terms.halt.count && self->counted >= self->terms.halt.count;
}

static bool is_ruled_out(const submission *self)
{
    for (uint32_t i = 0; i < self->afters; i++) {
        const submission *earlier = find(self->after[i] / 2);
        if (self->after[i] % 2 == 0 && earlier->has_ended && !earlier->has_succeeded)
            return true;
    }
    return self->is_cancelled;
}

static bool is_ready(const submission *self)
{
    for (uint32_t i = 0; i < self->afters; i++)
        if (!find(self->after[i] / 2)->has_ended)
            return false;
    return !is_ruled_out(self) && !has_halted(self);
}

static void on_claimed(void *context, const trm_queue_submission *of, trm_needs needs, uint32_t position)
{
    trm_queue_ref ref = trm_queue_ref_of(of->is.id, position);
    command *one = command_of(ref);
    trace(NULL, "  claim of %" PRIx64, ref);
    REQUIRE(!one->holder && !one->result, "%" PRIx64 " is claimed, but was not free", ref);
    REQUIRE(is_ready(find(of->is.id)), "%" PRIx64 " is claimed before its dependencies or after its stop",
            ref);
    one->holder = seen.entry->by.allocation;
    one->claim = seen.table.applied;
    find(of->is.id)->held++;
}

static void on_ended(void *context, const trm_queue_summary *summary)
{
    submission *of = find(summary->id);
    bool is_met = has_halted(of) && of->terms.halt.on == TRM_HALT_ON_SUCCESS;
    bool is_through = of->results == of->commands || has_halted(of) || is_ruled_out(of);
    REQUIRE(is_through && !of->held && !of->has_ended, "submission %" PRIu64 " ends too soon", of->id);
    of->has_ended = true;
    of->summary = *summary;
    of->has_succeeded = !is_ruled_out(of) && (is_met || !of->failed);
    REQUIRE(of->has_succeeded == trm_queue_summary_is_success(summary) && of->failed == summary->failed,
            "submission %" PRIu64 " has a wrong summary", of->id);
    world.count[HALTS] += has_halted(of);
    world.count[CANCELS] += of->is_cancelled;
}

static void see_repeat(const submission *made, submission *old)
{
    REQUIRE(old->has_ended && !old->has_succeeded && !old->repeat && !old->is_removed,
            "submission %" PRIu64 " needs no repeat", old->id);
    REQUIRE(made->commands == old->commands - old->results + old->failed,
            "submission %" PRIu64 " repeats the wrong commands", made->id);
    REQUIRE(made->afters == old->afters && made->terms.priority == old->terms.priority &&
                made->terms.starts_max == old->terms.starts_max,
            "submission %" PRIu64 " has lost its terms", made->id);
    old->repeat = made->id;
    world.count[REPEATS]++;
}

static void see_clean_up(trm_reader removals, trm_reader retires)
{
    for (trm_queue_removal one; trm_queue_removal_next(&one, &removals); world.count[REMOVALS]++) {
        REQUIRE(find(one.id)->has_ended, "submission %" PRIu64 " is removed before its end", one.id);
        find(one.id)->is_removed = true;
    }
    for (const submission *of = seen.submission; of < seen.submission + seen.submissions; of++)
        REQUIRE(!of->repeat || of->is_removed == find(of->repeat)->is_removed,
                "the chain of %" PRIu64 " is removed in part", of->id);
    for (uint64_t id; trm_queue_number_next(&id, &retires);)
        seen.member[id].is_retired = !seen.member[id].last_entry;
}

static void see_request(uint64_t id, trm_queue_request request)
{
    REQUIRE(seen.submissions < SUBMISSIONS_MAX, "too many submissions");
    submission *made = &seen.submission[seen.submissions++];
    *made = (submission){.id = id, .once = request.once.half[0], .terms = request.terms};
    for (const submission *other = seen.submission; other < made; other++)
        REQUIRE(other->terms.list != made->terms.list && (!made->once || other->once != made->once),
                "submission %" PRIu64 " repeats %" PRIu64, id, other->id);
    for (trm_queue_group group; trm_queue_group_next(&group, &request.groups);)
        made->commands += group.count;
    while (trm_queue_number_next(&made->after[made->afters], &request.after))
        made->afters++;
    for (uint64_t *item = made->after; item < made->after + made->afters; item++)
        while (find(*item / 2)->repeat)
            *item = 2 * find(*item / 2)->repeat + *item % 2;
    if (request.repeats)
        see_repeat(made, find(request.repeats));
}

static void release(trm_queue_ref ref)
{
    trace(NULL, "  release of %" PRIx64, ref);
    REQUIRE(command_of(ref)->holder == seen.entry->by.allocation, "%" PRIx64 " was not held", ref);
    command_of(ref)->holder = 0;
    find(trm_queue_ref_id(ref))->held--;
}

static void see_result(uint64_t number, const trm_queue_result *result)
{
    submission *of = find(trm_queue_ref_id(result->ref));
    bool is_lost = result->flags & TRM_RESULT_LOST;
    release(result->ref);
    REQUIRE(!is_lost || !trm_int_map_get(&saved, result->ref), "%" PRIx64 " has finished, but fails as lost",
            result->ref);
    command_of(result->ref)->result = number;
    if (!seen.entry->evicts)
        command_of(result->ref)->recorder = seen.entry->by;
    of->results++;
    of->failed += !trm_queue_succeeded(result);
    of->counted += trm_queue_halt_counts(of->terms.halt.on, result);
    world.count[LOST] += is_lost;
    world.count[SALVAGED] += seen.entry->evicts != 0;
}

static void see_eviction(member *gone)
{
    for (const submission *of = seen.submission; of < seen.submission + seen.submissions; of++)
        for (uint32_t i = 0; i < of->commands; i++)
            if (of->command[i].holder == gone->by.allocation)
                release(trm_queue_ref_of(of->id, i));
    *gone = (member){0};
    world.count[EVICTIONS]++;
}

static void see_work(uint64_t number, const trm_queue_entry *entry)
{
    trm_reader results = entry->results, returns = entry->returns;
    REQUIRE(entry->by.allocation < PROCESSES_MAX, "too many processes");
    member *known = &seen.member[entry->by.allocation];
    REQUIRE(!entry->evicts || entry->evicts == known->last_entry,
            "entry %" PRIu64 " evicts an allocation that has written since", number);
    REQUIRE((entry->by.epoch << 32 | entry->by.term) >= (known->by.epoch << 32 | known->by.term),
            "entry %" PRIu64 " is an old leader's", number);
    REQUIRE(!known->is_retired, "entry %" PRIu64 " is a retired allocation's", number);
    *known = (member){.by = entry->by, .last_entry = number, .last_ms = entry->wall_ms};
    for (trm_queue_result result; trm_queue_result_next(&result, &results);)
        see_result(number, &result);
    trm_reader attempts = entry->attempts;
    for (trm_queue_result attempt; trm_queue_result_next(&attempt, &attempts);) {
        REQUIRE(!world.shares_pause || attempt.cause <= TRM_CAUSE_CANCELLED,
                "a shared pause has cost an attempt");
        release(attempt.ref);
    }
    for (trm_queue_ref ref; trm_queue_number_next(&ref, &returns);)
        release(ref);
    if (entry->evicts)
        see_eviction(known);
}

static void copy_entry(const trm_queue_entry *entry)
{
    trm_writer bytes = {0};
    trm_queue_entry_encode(entry, &bytes);
    trm_put_blob(&copies, bytes.data, bytes.len);
    trm_writer_close(&bytes);
}

static trm_status see_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_reader cancels = entry->cancels;
    trace(NULL, "entry %" PRIu64 " by %" PRIu64 ".%" PRIu64 ".%" PRIu64 "%s", number, entry->by.allocation,
          entry->by.epoch, entry->by.term, entry->evicts ? " evicts" : "");
    seen.entry = entry;
    copy_entry(entry);
    if (trm_reader_left(&entry->removals) || trm_reader_left(&entry->retires))
        see_clean_up(entry->removals, entry->retires);
    for (uint64_t id; trm_queue_number_next(&id, &cancels);)
        find(id)->is_cancelled = true;
    if (entry->request.terms.list)
        see_request(number, entry->request);
    if (entry->by.allocation)
        see_work(number, entry);
    REQUIRE(trm_queue_table_check(&seen.table, entry) == TRM_OK, "entry %" PRIu64 " does not fit", number);
    trm_queue_table_apply(&seen.table, entry, &(trm_queue_watch){on_claimed, on_ended, NULL});
    if (number <= durable)
        check_table(&seen.table);
    trm_int_map_put(&digests, number, digest_of(&seen.table));
    return TRM_OK;
}

void check_log(void)
{
    trm_err err = {0};
    if (!seen.dir.span && trm_queue_dir_open(&seen.dir, world.disk, QUEUE_PATH, &err) == TRM_ELOST)
        return;
    REQUIRE(seen.dir.span && trm_queue_entries_read(&seen.dir, seen.table.applied + 1, UINT64_MAX, see_entry,
                                                    NULL, &err) == TRM_OK,
            "the log cannot be read: %s", err.text);
}

static void forget_log(void)
{
    trm_queue_table_close(&seen.table);
    memset(&seen, 0, sizeof seen);
}

static void see_copies_below(uint64_t floor)
{
    trm_writer old = copies;
    trm_reader in = trm_queue_bytes(&old), bytes;
    copies = (trm_writer){0};
    for (uint64_t number = 1; number < floor; number++) {
        trm_queue_entry entry;
        size_t len = 0;
        const uint8_t *start = trm_get_blob(&in, SIZE_MAX, &len);
        trm_reader_init(&bytes, start, len);
        REQUIRE(trm_queue_entry_decode(&entry, bytes), "the floor is beyond the log");
        see_entry(NULL, number, &entry, NULL);
    }
    trm_writer_close(&old);
}

void check_after_power_loss(void)
{
    trm_int_map kept = {0};
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&saved, &at, &pair);)
        if (pair.value == SYNCED)
            trm_int_map_put(&kept, pair.key, SYNCED);
    trm_int_map_close(&saved);
    saved = kept;
    forget_log();
    see_copies_below(upkeep_floor());
    check_log();
    REQUIRE(seen.table.applied >= durable, "entry %" PRIu64 " was acknowledged, and is lost", durable);
}

uint64_t check_entries(void)
{
    return seen.table.applied;
}

bool check_has_joined(trm_queue_writer by)
{
    return memcmp(&seen.member[by.allocation].by, &by, sizeof by) == 0;
}

uint32_t check_starts_max(trm_queue_ref ref)
{
    return find(trm_queue_ref_id(ref))->terms.starts_max;
}

static bool names_token(const char *message, uint64_t token)
{
    char name[32];
    snprintf(name, sizeof name, "/%016" PRIx64, token);
    return strstr(message, name);
}

bool check_names_removed_file(const char *message)
{
    bool does = false;
    for (const submission *of = seen.submission; of < seen.submission + seen.submissions; of++)
        does |= of->is_removed && names_token(message, of->terms.list);
    for (unsigned i = 0; i < PROCESSES_MAX; i++)
        does |= seen.member[i].is_retired && names_token(message, i);
    return does;
}

bool check_has_work(void)
{
    return seen.table.submissions.count;
}

/* ---- What the processes are told ---- */

void check_is_durable(uint64_t entry)
{
    REQUIRE(entry <= seen.table.applied, "entry %" PRIu64 " is acknowledged, but not in the log", entry);
    if (entry > durable)
        durable = entry;
}

void check_submitted(uint64_t id, const trm_queue_request *request, bool is_repeated)
{
    REQUIRE(find(id)->once == request->once.half[0] &&
                is_repeated != (find(id)->terms.list == request->terms.list),
            "submission %" PRIu64 " is another", id);
    check_is_durable(id);
    if (!find(id)->is_removed)
        upkeep_check_files(&seen.dir, find(id)->terms.list);
    world.count[REPEATED_KEYS] += is_repeated;
}

void check_table(const trm_queue_table *table)
{
    REQUIRE(!table->applied || digest_of(table) == trm_int_map_get(&digests, table->applied),
            "two tables differ after entry %" PRIu64, table->applied);
}

static void check_room(const sim_rank *rank)
{
    trm_needs sum = {0};
    for (const sim_order *order = rank->order; order < rank->order + ORDERS_MAX; order++) {
        if (order->state != ORDER_WAITS && order->state != ORDER_RUNS)
            continue;
        if (order->is_killed) /* the dealer does not wait for the end of what it never dealt */
            continue;
        REQUIRE(trm_needs_fit(order->is.command.needs, rank->capacity), "rank %u is too small",
                rank->is.number);
        sum.cores += order->is.command.needs.cores;
        sum.memory_mib += order->is.command.needs.memory_mib;
        sum.gpus += order->is.command.needs.gpus;
    }
    REQUIRE(rank->was_quick || trm_needs_fit(sum, rank->capacity), "rank %u is overcommitted",
            rank->is.number);
    world.count[IN_ADVANCE] += !trm_needs_fit(sum, rank->capacity);
}

/* An order that was delayed, or is an old leader's, may have been overtaken. */
void check_order(const sim_rank *rank, sim_order *order)
{
    trm_queue_ref ref = order->is.command.ref;
    const command *one = command_of(ref);
    check_room(rank);
    REQUIRE(one->claim, "%" PRIx64 " was never claimed", ref);
    order->is_in_doubt =
        rank->leader->had_backlog || rank->leader != ((sim_launcher *)rank->is.parent)->leader;
    if (order->is_in_doubt)
        return;
    REQUIRE(one->holder == rank->recorder.allocation, "%" PRIx64 " is dealt, but not held", ref);
    REQUIRE(!trm_int_map_get(&saved, ref), "%" PRIx64 " is in a journal, but runs again", ref);
    upkeep_check_files(&seen.dir, find(trm_queue_ref_id(ref))->terms.list);
    order->claim = one->claim;
    check_is_durable(one->claim);
}

static bool is_current(const sim_order *order)
{
    const command *one = command_of(order->is.command.ref);
    return !order->is_cancelled && one->holder && one->claim == order->claim;
}

void check_journaled(const sim_rank *rank, const sim_order *order)
{
    bool has_lease = NOW / MS < seen.member[rank->recorder.allocation].last_ms + SAFE_SILENCE_MS;
    if (has_lease && !order->is_in_doubt && is_current(order))
        trm_int_map_put(&saved, order->result.ref, order->result.took_us >= 1000000 ? SYNCED : JOURNALED);
}

void check_unsaved(const sim_order *order)
{
    trm_int_map_remove(&saved, order->result.ref);
}

void check_acknowledged(const sim_rank *rank, const sim_order *order)
{
    const command *one = command_of(order->is.command.ref);
    if (order->status != TRM_OK || order->is_cancelled)
        return;
    REQUIRE(!is_current(order), "%" PRIx64 " is acknowledged before its entry", order->result.ref);
    if (one->claim == order->claim && memcmp(&one->recorder, &rank->leader->by, sizeof one->recorder) == 0)
        check_is_durable(one->result);
}

/* ---- The end ---- */

static trm_status see_piece(void *ref, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    if (len == sizeof(trm_queue_ref))
        memcpy(ref, bytes, len);
    return TRM_OK;
}

static trm_status see_output(void *output, const trm_queue_command *of, const trm_queue_result *result,
                             trm_err *err)
{
    trm_queue_ref printed = 0;
    trm_status status = trm_queue_output_read(output, result, "", see_piece, &printed, err);
    REQUIRE(printed == result->ref || result->flags & TRM_RESULT_LOST, "%" PRIx64 " has lost its output",
            result->ref);
    world.count[RESULTS]++;
    return status;
}

static void check_results(const submission *of)
{
    trm_queue_output output = {.dir = &seen.dir};
    trm_queue_summary summary = of->summary;
    trm_queue_scan scan;
    trm_err err = {0};
    uint64_t before = world.count[RESULTS];
    trm_queue_has_ended(&seen.dir, of->id, &summary);
    trm_status status = trm_queue_scan_open(&scan, &seen.dir, &summary, &err);
    if (status == TRM_OK)
        status = trm_queue_scan_read(&scan, summary.last_entry, see_output, &output, &err);
    REQUIRE(status == TRM_OK, "%s", err.text);
    REQUIRE(of->has_ended && world.count[RESULTS] - before == of->results,
            "submission %" PRIu64 " lacks results", of->id);
    trm_queue_scan_close(&scan);
    trm_queue_output_close(&output);
}

/* It must also finish what earlier ones have begun. */
static void check_last_clean_up(void)
{
    trm_queue_list list = {0};
    upkeep_check_end(&seen.dir);
    for (const submission *of = seen.submission; of < seen.submission + seen.submissions; of++)
        REQUIRE(trm_queue_list_open(&list, &seen.dir, of->terms.list, NULL) == TRM_EINPUT,
                "the list of %" PRIu64 " is left", of->id);
}

void check_end(void)
{
    for (unsigned replays = 0; replays < 2; replays++) {
        trm_queue queue;
        trm_err err = {0};
        trm_status status = replays ? trm_queue_replay(&queue, &seen.dir, NULL, &err)
                                    : trm_queue_open(&queue, &seen.dir, &err);
        REQUIRE(status == TRM_OK && queue.table.applied == seen.table.applied, "the log is not whole: %s",
                err.text);
        check_table(&queue.table);
        trm_queue_close(&queue);
    }
    for (unsigned i = 0; i < seen.submissions; i++)
        if (!seen.submission[i].is_removed)
            check_results(&seen.submission[i]);
    if (world.has_upkeep)
        check_last_clean_up();
    trm_writer_close(&copies);
    forget_log();
    trm_int_map_close(&digests);
    trm_int_map_close(&saved);
    check_forget_starts();
    durable = 0;
}
