#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/queue/broker.h"

#include "jobs/queue/queue_attempts.h"
#include "runtime/base/clock.h"

#include <stdlib.h>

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
    uint64_t wrote_ns;
    trm_queue_patrol patrol;
    trm_placer placer;
    trm_int_map inherited; /* what an earlier leader has claimed, and so may have begun */
    uint64_t held_back;    /* of those, at the last reconciliation */

    /* The entry at hand. */
    trm_queue_outcomes outcomes;
    trm_queue_interrupted interrupted;
    trm_int_map named;
} broker;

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
    self->outcomes.returns.failed |= !trm_int_map_put(&self->named, ref, 1);
    return true;
}

/* An earlier leader's order may be an attempt that the log has replaced since. */
static bool is_current(const broker *self, trm_queue_ref ref, uint64_t attempt)
{
    return is_held(self, ref) && attempt >= trm_queue_current_attempt(&self->queue.table, ref);
}

static trm_writer *list_for(broker *self, const trm_queue_result *outcome)
{
    if (!outcome->cause)
        return &self->outcomes.results;
    return outcome->cause < TRM_CAUSE_CANCELLED ? &self->outcomes.attempts : &self->interrupted.records;
}

/* An earlier leader may have given one attempt to a second rank after the first had refused it. Therefore
 * results go first, and nothing that is still dealt counts as interrupted. */
static void take_outcomes(broker *self, bool with_cause)
{
    const trm_exchange_request *request = &self->is.request;
    trm_queue_result outcome;
    for (trm_reader in = trm_queue_bytes(&request->results); trm_queue_result_next(&outcome, &in);) {
        if ((outcome.cause != TRM_CAUSE_NONE) != with_cause ||
            !is_current(self, outcome.ref, outcome.attempt))
            continue;
        if (with_cause && request->reconciles &&
            trm_int_map_get(&request->kept, outcome.ref) >= outcome.attempt)
            continue;
        if (admit(self, outcome.ref))
            trm_queue_result_encode(&outcome, list_for(self, &outcome));
    }
}

static void take_orphan(broker *self, trm_queue_ref ref)
{
    trm_queue_result record = {.ref = ref, .cause = TRM_CAUSE_SILENT};
    if (!trm_int_map_get(&self->inherited, ref)) {
        trm_put_varint(&self->outcomes.returns, ref);
        return;
    }
    if (self->is.request.awaits_ranks) {
        record.cause = TRM_CAUSE_NONE;
        self->held_back++;
    }
    trm_queue_result_encode(&record, &self->interrupted.records);
}

static void reconcile(broker *self)
{
    trm_int_pair pair;
    self->held_back = 0;
    for (size_t at = 0; trm_int_map_next(&self->is.request.kept, &at, &pair);)
        if (!is_current(self, pair.key, pair.value) || !admit(self, pair.key))
            self->outcomes.returns.failed |= !trm_int_map_put(&self->is.answer.unheld, pair.key, 1);
    for (size_t at = 0; trm_int_map_next(&self->queue.table.holders, &at, &pair);)
        if (admit(self, pair.key))
            take_orphan(self, pair.key);
}

static trm_status take_request(broker *self, trm_queue_entry *entry, trm_err *err)
{
    const trm_exchange_request *request = &self->is.request;
    trm_reader returns = trm_queue_bytes(&request->returns);
    trm_int_map_close(&self->named);
    trm_queue_outcomes_close(&self->outcomes);
    self->interrupted = (trm_queue_interrupted){.allocation = self->by.allocation,
                                                .accounted = &request->accounted,
                                                .ended_ms = request->wall_ms,
                                                .deaths_max = request->deaths_max};
    take_outcomes(self, false);
    take_outcomes(self, true);
    for (trm_queue_ref ref; trm_queue_number_next(&ref, &returns);)
        if (admit(self, ref))
            trm_put_varint(&self->outcomes.returns, ref);
    if (request->reconciles)
        reconcile(self);
    trm_status status = trm_queue_attempts_settle(&self->queue, &self->interrupted, &self->outcomes, err);
    trm_writer_close(&self->interrupted.records);
    entry->claims = trm_queue_bytes(&request->claims);
    entry->lanes = trm_queue_bytes(&request->lanes);
    return status == TRM_OK ? trm_queue_outcomes_lend(&self->outcomes, entry, err) : status;
}

static bool continues(const trm_lot *last, const trm_lot *lot)
{
    return last->first + last->count == lot->first && trm_needs_compare(last->needs, lot->needs) == 0 &&
           last->attempt == 1 && lot->attempt == 1;
}

static void on_claimed(void *context, const trm_queue_submission *of, trm_needs needs, uint32_t position)
{
    broker *self = context;
    trm_lots *lots = &self->is.answer.lots;
    trm_queue_history history = trm_queue_history_of(of, position);
    trm_lot lot = {.first = trm_queue_ref_of(of->is.id, position),
                   .count = 1,
                   .list = of->terms.list,
                   .needs = needs,
                   .priority = of->terms.priority,
                   .seconds = of->seconds,
                   .attempt = history.attempts + 1,
                   .failures = history.attempts - history.interruptions,
                   .halts_on = of->terms.halt.count ? of->terms.halt.on : 0};
    trm_lot *last = lots->count ? lots->at + lots->count - 1 : NULL;
    trm_int_map_remove(&self->inherited, lot.first);
    if (self->farm && of->is.id != self->farm) /* a later run's, which the next reconciliation returns */
        return;
    if (last && continues(last, &lot)) {
        last->count++;
    } else {
        lot.placement = trm_placer_place(&self->placer, lot.first, needs);
        TRM_PUSH(lots, lot);
    }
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

static void inherit(broker *self)
{
    self->queue.table.is_broken |=
        !trm_queue_held_by(&self->queue.table, self->by.allocation, &self->inherited);
}

/* Until this leader has joined, an earlier one may change what the allocation holds. */
static bool on_overtaken(void *context, const trm_queue_table *table)
{
    broker *self = context;
    const trm_queue_allocation *own = trm_queue_table_allocation(table, self->by.allocation);
    self->is.answer.was_evicted |= !own;
    if (own && own->last_entry != self->last_entry) {
        self->is.answer.holds_unknown = true;
        inherit(self);
    }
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
    if (!leads)
        inherit(self);
    trm_status status = take_request(self, &entry, err);
    /* Results that an unsynced entry has already are acknowledged only after a sync. */
    bool has_content = entry.joins || request->results.len || request->claims.len ||
                       self->outcomes.results.len || self->outcomes.attempts.len ||
                       self->outcomes.returns.len;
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

/* ---- The answer ---- */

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
    answer->holds_unknown |= own->held > self->is.request.known + self->held_back;
    answer->has_held_back = self->held_back;
    answer->others_alive_ns = self->patrol.alive_ns;
    answer->has_work = table->submissions.count;
    answer->allocations = (uint32_t)table->allocations.count;
    answer->has_late = trm_placer_list_offers(&self->placer, self->is.request.seconds, self->is.request.room,
                                              &answer->offers);
    answer->awaits_host = self->placer.awaits_host;
    if (!list_stops(self) || answer->offers.failed || answer->lots.failed || table->is_broken)
        return trm_queue_no_memory(err);
    return self->farm ? trm_queue_summarise(&self->queue, self->farm, &answer->farm, err) : TRM_OK;
}

static void clear_answer(trm_exchange_answer *self)
{
    self->holds_unknown = false;
    TRM_VEC_CLOSE(&self->lots);
    TRM_VEC_CLOSE(&self->offers);
    trm_int_map_close(&self->unheld);
    trm_int_map_close(&self->stopped);
}

static void run(trm_work *work)
{
    broker *self = (broker *)work;
    trm_exchange_answer *answer = &self->is.answer;
    uint64_t applied = self->queue.table.applied;
    clear_answer(answer);
    self->placer.now_ns = self->is.request.now_ns;
    trm_queue_checkpoint(&self->queue);
    answer->status = catch_up(self, &answer->err);
    answer->has_news = self->queue.table.applied != applied;
    if (answer->status == TRM_OK)
        answer->status = write_entry(self, &answer->err);
    if (answer->status != TRM_OK)
        return;
    trm_writer_reset(&self->is.request.results);
    trm_writer_reset(&self->is.request.returns);
    uint64_t silent = trm_queue_patrol_look(&self->patrol, &self->queue.table, self->by.allocation,
                                            self->is.request.now_ns, self->is.request.wall_ms);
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
    trm_writer_close(&self->is.request.lanes);
    TRM_VEC_CLOSE(&self->is.request.hosts);
    trm_queue_patrol_close(&self->patrol);
    trm_placer_close(&self->placer);
    trm_int_map_close(&self->inherited);
    trm_int_map_close(&self->named);
    trm_queue_outcomes_close(&self->outcomes);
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
    self->placer = (trm_placer){
        .table = &self->queue.table, .allocation = by.allocation, .ranks = &self->is.request.hosts};
    return &self->is;
}
