#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/queue/broker.h"

#include "jobs/queue/queue_list.h"
#include "jobs/queue/queue_salvage.h"
#include "runtime/base/clock.h"

#include <stdlib.h>

#define PATROL_MS 1000u
#define PATROL_GAP_MS_MAX                                                                                    \
    15000u /* of a longer time without an exchange, only this counts as others' silence */
#define SILENCE_BITS 20

typedef struct broker {
    trm_broker is;
    trm_fs *fs;
    const char *path;
    trm_queue_writer by;
    uint64_t farm;
    bool is_open, has_joined;
    bool owes_entry;     /* an append has failed, so only another shows that the log works and is synced */
    uint64_t last_entry; /* the allocation's, when the entry was put together */
    trm_queue queue;
    trm_queue_profile profile;
    uint64_t wrote_ns, patrol_ns;
    trm_int_map silence; /* allocation → its last entry, and below it the milliseconds since that was seen */
    trm_writer results, returns;
    trm_int_map named; /* by those two */
} broker;

_Static_assert(TRM_LEASE_MS + PATROL_GAP_MS_MAX < 1u << SILENCE_BITS, "the silence fits");

static trm_status catch_up(broker *self, trm_err *err)
{
    trm_queue_dir dir;
    if (self->is_open && !self->queue.table.is_broken)
        return trm_queue_follow(&self->queue, err);
    trm_queue_close(&self->queue);
    trm_status status = trm_queue_dir_open(&dir, self->fs, self->path, err);
    if (status == TRM_OK)
        status = trm_queue_open(&self->queue, &dir, err);
    self->is_open = status == TRM_OK;
    return status == TRM_ELOST ? TRM_EIO : status;
}

/* ---- The entry ---- */

static bool is_held(const broker *self, trm_queue_ref ref)
{
    return trm_int_map_get(&self->queue.table.holders, ref) == self->by.allocation;
}

/* Whether the entry may still name a command, which it then does. */
static bool admit(broker *self, trm_queue_ref ref)
{
    if (!is_held(self, ref) || trm_int_map_get(&self->named, ref))
        return false;
    self->returns.failed |= !trm_int_map_put(&self->named, ref, 1);
    return true;
}

/* No executor has reported a lost command's number and key. */
static trm_status identify(broker *self, trm_queue_result *result, trm_err *err)
{
    trm_queue_list list = {0};
    trm_queue_command command;
    const trm_queue_submission *of = trm_queue_table_find(&self->queue.table, trm_queue_ref_id(result->ref));
    trm_status status = trm_queue_list_open(&list, &self->queue.dir, of->terms.list, err);
    if (status == TRM_OK)
        status = trm_queue_list_get(&list, trm_queue_ref_position(result->ref), &command, err);
    if (status == TRM_OK) {
        result->number = command.number;
        result->key = trm_queue_command_key(&command, "");
    }
    trm_queue_list_close(&list);
    return status;
}

/* A rank may have finished a command before it died. Such a result goes first, and so displaces the failure.
 */
static trm_status salvage_lost(broker *self, trm_err *err)
{
    trm_int_map lost = {0};
    trm_queue_result result;
    for (trm_reader in = trm_queue_bytes(&self->is.request.results); trm_queue_result_next(&result, &in);)
        if (result.flags & TRM_RESULT_LOST && is_held(self, result.ref))
            self->results.failed |= !trm_int_map_put(&lost, result.ref, 1);
    trm_status status = trm_queue_salvage(&self->queue.dir, self->by.allocation, &self->is.request.accounted,
                                          &lost, &self->results, err);
    for (trm_reader in = trm_queue_bytes(&self->results); trm_queue_result_next(&result, &in);)
        admit(self, result.ref);
    trm_int_map_close(&lost);
    return status;
}

static trm_status take_request(broker *self, trm_err *err)
{
    trm_reader results = trm_queue_bytes(&self->is.request.results),
               returns = trm_queue_bytes(&self->is.request.returns);
    trm_status status = TRM_OK;
    trm_int_map_close(&self->named);
    trm_writer_reset(&self->results);
    trm_writer_reset(&self->returns);
    if (self->is.request.reconciles)
        status = salvage_lost(self, err);
    for (trm_queue_result result; status == TRM_OK && trm_queue_result_next(&result, &results);) {
        if (!admit(self, result.ref))
            continue;
        if (result.flags & TRM_RESULT_LOST)
            status = identify(self, &result, err);
        trm_queue_result_encode(&result, &self->results);
    }
    for (trm_queue_ref ref; trm_queue_number_next(&ref, &returns);)
        if (admit(self, ref))
            trm_put_varint(&self->returns, ref);
    return status;
}

static trm_status reconcile(broker *self, trm_err *err)
{
    const trm_exchange_request *request = &self->is.request;
    trm_int_map orphans = {0};
    trm_int_pair pair;
    bool has_memory = trm_queue_held_by(&self->queue.table, self->by.allocation, &orphans);
    for (size_t at = 0; trm_int_map_next(&self->named, &at, &pair);)
        trm_int_map_remove(&orphans, pair.key);
    for (size_t at = 0; trm_int_map_next(&request->kept, &at, &pair);) {
        if (!trm_int_map_get(&orphans, pair.key))
            has_memory &= trm_int_map_put(&self->is.answer.unheld, pair.key, 1);
        trm_int_map_remove(&orphans, pair.key);
    }
    trm_status status = has_memory ? TRM_OK : trm_queue_no_memory(err);
    if (status == TRM_OK)
        status = trm_queue_salvage(&self->queue.dir, self->by.allocation, &request->accounted, &orphans,
                                   &self->results, err);
    for (size_t at = 0; trm_int_map_next(&orphans, &at, &pair);)
        trm_put_varint(&self->returns, pair.key);
    trm_int_map_close(&orphans);
    return status;
}

static void on_claimed(void *context, const trm_queue_submission *of, trm_needs needs, uint32_t position)
{
    broker *self = context;
    trm_writer *lots = &self->is.answer.lots;
    trm_lot lot = {.first = trm_queue_ref_of(of->is.id, position),
                   .count = 1,
                   .list = of->terms.list,
                   .needs = needs,
                   .priority = of->terms.priority,
                   .seconds = of->seconds,
                   .halts_on = of->terms.halt.count ? of->terms.halt.on : 0};
    trm_lot *last = lots->len ? TRM_ITEMS(lots, trm_lot) + TRM_ITEMS_COUNT(lots, trm_lot) - 1 : NULL;
    if (self->farm && of->is.id != self->farm) /* a later run's, which the next reconciliation returns */
        return;
    if (last && last->first + last->count == lot.first && trm_needs_compare(last->needs, needs) == 0)
        last->count++;
    else
        trm_put_bytes(lots, &lot, sizeof lot);
    self->is.request.known++;
}

/* Returns whether the log lacks anything of it. */
static bool update_profile(broker *self, const trm_queue_allocation *known)
{
    const trm_queue_profile *ranks = &self->is.request.ranks;
    if (known)
        self->profile = known->profile;
    bool differs = self->profile.cores != ranks->cores ||
                   memcmp(self->profile.shape, ranks->shape, sizeof ranks->shape) != 0;
    self->profile.deadline_ms = ranks->deadline_ms;
    self->profile.hosts = ranks->hosts;
    self->profile.cores = ranks->cores;
    self->profile.shapes = ranks->shapes;
    memcpy(self->profile.shape, ranks->shape, sizeof ranks->shape);
    return differs;
}

/* Until this leader has joined, an earlier one may change what the allocation holds. */
static bool on_overtaken(void *context, const trm_queue_table *table)
{
    broker *self = context;
    const trm_queue_allocation *own = trm_queue_table_allocation(table, self->by.allocation);
    self->is.answer.was_evicted |= !own;
    self->is.answer.holds_unknown |= own && own->last_entry != self->last_entry;
    return true;
}

static trm_status write_entry(broker *self, trm_err *err)
{
    const trm_exchange_request *request = &self->is.request;
    const trm_queue_allocation *known = trm_queue_table_allocation(&self->queue.table, self->by.allocation);
    trm_queue_entry entry = {.wall_ms = request->wall_ms, .by = self->by, .joins = true};
    if (trm_queue_table_check(&self->queue.table, &entry) == TRM_EFENCED)
        return trm_err_set(err, TRM_EFENCED, "a later leader deals for this allocation");
    /* After an eviction, an earlier leader may have woken and joined first. */
    bool leads = known && memcmp(&known->by, &self->by, sizeof self->by) == 0;
    self->is.answer.was_evicted = !known || (self->has_joined && !leads);
    self->last_entry = known ? known->last_entry : 0;
    entry.joins = update_profile(self, known) || !leads;
    entry.profile = self->profile;
    trm_status status = take_request(self, err);
    if (status == TRM_OK && request->reconciles)
        status = reconcile(self, err);
    if (status == TRM_OK && (!trm_writer_ok(&self->results) || !trm_writer_ok(&self->returns)))
        status = trm_queue_no_memory(err);
    entry.results = trm_queue_bytes(&self->results);
    entry.returns = trm_queue_bytes(&self->returns);
    entry.claims = trm_queue_bytes(&request->claims);
    /* Results that an unsynced entry has already are acknowledged only after a sync. */
    bool has_content =
        entry.joins || request->results.len || self->results.len || self->returns.len || request->claims.len;
    self->is.answer.wrote = has_content || self->owes_entry ||
                            request->now_ns - self->wrote_ns >= TRM_LEASE_RENEW_MS * TRM_NS_PER_MS;
    if (status != TRM_OK || !self->is.answer.wrote)
        return status;
    status = trm_queue_append(&self->queue, &entry,
                              &(trm_queue_append_options){on_overtaken, on_claimed, self}, err);
    self->owes_entry = status != TRM_OK;
    if (status != TRM_OK)
        return status == TRM_EFENCED ? TRM_AGAIN : status; /* the next exchange sees why */
    self->has_joined = true;
    self->wrote_ns = request->now_ns;
    return TRM_OK;
}

/* ---- Other allocations ---- */

/* Counts the others' silence, and returns one to evict, or 0. Runs only after this one's own calls have
 * worked. */
static uint64_t patrol(broker *self)
{
    const trm_writer *list = &self->queue.table.allocations;
    uint64_t gap_ms = (self->is.request.now_ns - self->patrol_ns) / TRM_NS_PER_MS, due = 0;
    trm_int_map silence = {0};
    if (gap_ms < PATROL_MS)
        return 0;
    gap_ms = gap_ms < PATROL_GAP_MS_MAX ? gap_ms : PATROL_GAP_MS_MAX;
    self->patrol_ns = self->is.request.now_ns;
    for (size_t i = 0; i < TRM_ITEMS_COUNT(list, trm_queue_allocation); i++) {
        const trm_queue_allocation *other = TRM_ITEMS(list, trm_queue_allocation) + i;
        uint64_t before = trm_int_map_get(&self->silence, other->by.allocation), ms = 0;
        if (other->by.allocation == self->by.allocation)
            continue;
        if (before >> SILENCE_BITS == other->last_entry)
            ms = before % (1u << SILENCE_BITS) + gap_ms;
        ms = ms < TRM_LEASE_MS ? ms : TRM_LEASE_MS;
        trm_int_map_put(&silence, other->by.allocation, other->last_entry << SILENCE_BITS | ms);
        if (ms == TRM_LEASE_MS || (ms && trm_queue_life_of(&other->profile) == TRM_QUEUE_DEAD))
            due = other->by.allocation;
    }
    trm_int_map_close(&self->silence);
    self->silence = silence;
    return due;
}

/* ---- The answer ---- */

static int by_precedence(const void *a, const void *b)
{
    const trm_queue_offer *left = a, *right = b;
    return trm_goes_before(left->priority, left->oldest, right->priority, right->oldest) ? -1 : 1;
}

static void list_offers(broker *self)
{
    trm_exchange_answer *answer = &self->is.answer;
    trm_queue_offer offer;
    answer->has_late = false;
    for (size_t at = 0;
         trm_queue_table_next_offer(&self->queue.table, &at, self->is.request.seconds, &offer);) {
        if (!trm_queue_profile_holds(&self->profile, offer.needs))
            continue;
        answer->has_late |= offer.late > 0;
        if (offer.count)
            trm_put_bytes(&answer->offers, &offer, sizeof offer);
    }
    if (answer->offers.len)
        qsort(answer->offers.data, answer->offers.len / sizeof offer, sizeof offer, by_precedence);
    if (answer->offers.len > TRM_OFFERS_MAX * sizeof offer)
        answer->offers.len = TRM_OFFERS_MAX * sizeof offer;
}

/* Returns false if out of memory. */
static bool list_stops(broker *self)
{
    trm_exchange_answer *answer = &self->is.answer;
    trm_int_pair pair;
    answer->halt_margin = UINT32_MAX;
    for (size_t at = 0; trm_int_map_next(&self->queue.table.active, &at, &pair);) {
        const trm_queue_submission *of = (const trm_queue_submission *)(uintptr_t)pair.value;
        bool at_once = of->is.stop >= TRM_STOP_CANCEL || of->terms.halt.now;
        if (of->is.stop &&
            !trm_int_map_put(&answer->stopped, pair.key, at_once ? TRM_STOPPED_NOW : TRM_STOPPED_SOON))
            return false;
        if (!of->is.stop && trm_queue_halt_margin(of) < answer->halt_margin)
            answer->halt_margin = trm_queue_halt_margin(of);
    }
    return true;
}

static trm_status sum_up(broker *self, trm_err *err)
{
    trm_exchange_answer *answer = &self->is.answer;
    const trm_queue_table *table = &self->queue.table;
    const trm_queue_allocation *own = trm_queue_table_allocation(table, self->by.allocation);
    if (!own)
        return trm_err_set(err, TRM_AGAIN, "this allocation has been evicted");
    answer->holds_unknown |= own->held > self->is.request.known;
    answer->has_work = table->submissions.count;
    answer->allocations = (uint32_t)TRM_ITEMS_COUNT(&table->allocations, trm_queue_allocation);
    list_offers(self);
    if (!list_stops(self) || !trm_writer_ok(&answer->offers) || !trm_writer_ok(&answer->lots) ||
        table->is_broken)
        return trm_queue_no_memory(err);
    return self->farm ? trm_queue_summarise(&self->queue, self->farm, &answer->farm, err) : TRM_OK;
}

static void clear_answer(trm_exchange_answer *self)
{
    self->holds_unknown = false;
    trm_writer_close(&self->lots);
    trm_writer_close(&self->offers);
    trm_int_map_close(&self->unheld);
    trm_int_map_close(&self->stopped);
}

static void run(trm_work *work)
{
    broker *self = (broker *)work;
    trm_exchange_answer *answer = &self->is.answer;
    uint64_t applied = self->queue.table.applied;
    clear_answer(answer);
    trm_queue_checkpoint(&self->queue);
    answer->status = catch_up(self, &answer->err);
    answer->has_news = self->queue.table.applied != applied;
    if (answer->status == TRM_OK)
        answer->status = write_entry(self, &answer->err);
    if (answer->status != TRM_OK)
        return;
    trm_writer_reset(&self->is.request.results);
    trm_writer_reset(&self->is.request.returns);
    uint64_t silent = patrol(self);
    if (silent) /* the next patrol repeats a failure */
        trm_queue_evict(&self->queue, silent, self->is.request.wall_ms, NULL);
    answer->status = sum_up(self, &answer->err);
}

static void destroy(trm_work *work)
{
    broker *self = (broker *)work;
    clear_answer(&self->is.answer);
    trm_writer_close(&self->is.request.results);
    trm_writer_close(&self->is.request.returns);
    trm_writer_close(&self->is.request.claims);
    trm_int_map_close(&self->is.request.kept);
    trm_int_map_close(&self->is.request.accounted);
    trm_int_map_close(&self->silence);
    trm_int_map_close(&self->named);
    trm_writer_close(&self->results);
    trm_writer_close(&self->returns);
    trm_queue_close(&self->queue);
    free(self);
}

trm_broker *trm_broker_create(trm_fs *fs, const char *path, trm_queue_writer by, uint64_t farm)
{
    broker *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    self->is.work = (trm_work){.run = run, .destroy = destroy};
    self->fs = fs;
    self->path = path;
    self->by = by;
    self->farm = farm;
    return &self->is;
}
