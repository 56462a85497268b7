/* Checks and applies entries. */
#include "jobs/queue/queue_table_self.h"

#include <assert.h>
#include <stdlib.h>

static void free_submission(trm_queue_submission *self)
{
    for (uint32_t i = 0; i < self->ranges; i++)
        trm_int_heap_close(&self->range[i].returned);
    trm_int_heap_close(&self->waiters);
    trm_int_map_close(&self->histories);
    TRM_VEC_CLOSE(&self->bad_hosts);
    free(self);
}

void trm_queue_table_close(trm_queue_table *self)
{
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&self->submissions, &at, &pair);)
        free_submission((trm_queue_submission *)(uintptr_t)pair.value);
    trm_int_map_close(&self->submissions);
    trm_int_map_close(&self->active);
    trm_int_map_close(&self->holders);
    trm_int_map_close(&self->failures);
    trm_queue_past_close(&self->past);
    trm_int_heap_close(&self->ending);
    TRM_VEC_CLOSE(&self->allocations);
    trm_queue_table_close_classes(self);
    memset(self, 0, sizeof *self);
}

/* ---- Queries ---- */

trm_queue_allocation *trm_queue_table_allocation(const trm_queue_table *self, uint64_t id)
{
    trm_queue_allocation *all = self->allocations.at;
    for (size_t i = 0; i < self->allocations.count; i++)
        if (all[i].by.allocation == id)
            return &all[i];
    return NULL;
}

const trm_queue_summary *trm_queue_table_summary(const trm_queue_table *self, uint64_t id)
{
    const trm_queue_submission *unfinished = trm_queue_table_find(self, id);
    if (unfinished)
        return &unfinished->is;
    for (uint64_t i = 0; i < self->ended && i < TRM_QUEUE_RECENT_MAX; i++)
        if (self->recent[i].id == id)
            return &self->recent[i];
    return NULL;
}

uint64_t trm_queue_table_dependency(const trm_queue_table *self, uint64_t item)
{
    return trm_queue_past_latest(&self->past, item / 2, item % 2 ? TRM_LINK_REPAIR : TRM_LINK_AGAIN);
}

bool trm_queue_table_has_failed(const trm_queue_table *self, uint64_t id)
{
    return trm_int_map_get(&self->failures, id) || trm_queue_past_is_removed_failure(&self->past, id);
}

uint32_t trm_queue_halt_margin(const trm_queue_submission *self)
{
    const trm_queue_halt *halt = &self->terms.halt;
    if (!halt->count)
        return UINT32_MAX;
    uint32_t counted = halt->on & TRM_HALT_ON_FAILURE ? self->is.failed : 0;
    counted += halt->on & TRM_HALT_ON_SUCCESS ? self->is.succeeded : 0;
    return counted < halt->count ? halt->count - counted : 0;
}

/* ---- The check ---- */

static trm_status check_writer(const trm_queue_table *self, const trm_queue_entry *entry)
{
    const trm_queue_allocation *known = trm_queue_table_allocation(self, entry->by.allocation);
    if (entry->evicts)
        return known && known->last_entry == entry->evicts ? TRM_OK : TRM_EFENCED;
    if (!known && !entry->joins)
        return TRM_EFENCED;
    if (trm_int_map_get(&self->past.retired, entry->by.allocation))
        return TRM_EREFUSED;
    if (!known)
        return self->allocations.count < TRM_QUEUE_ALLOCATIONS_MAX ? TRM_OK : TRM_ELIMIT;
    if (entry->by.epoch == known->by.epoch && entry->by.term == known->by.term)
        return TRM_OK;
    bool is_later = entry->by.epoch == known->by.epoch ? entry->by.term > known->by.term
                                                       : entry->by.epoch > known->by.epoch;
    return entry->joins && is_later ? TRM_OK : TRM_EFENCED;
}

static trm_status check_held(const trm_queue_table *self, uint64_t allocation, trm_queue_ref ref,
                             trm_int_map *named)
{
    if (trm_int_map_get(&self->holders, ref) != allocation || trm_int_map_get(named, ref))
        return TRM_EFENCED;
    return trm_int_map_put(named, ref, 1) ? TRM_OK : TRM_ENOMEM;
}

static bool has_ended(const trm_queue_table *self, uint64_t id)
{
    return id <= self->applied && !trm_queue_table_find(self, id);
}

static bool may_repeat(const trm_queue_table *self, uint64_t id)
{
    return has_ended(self, id) && !trm_queue_past_next(&self->past, id) &&
           !trm_queue_past_is_removed(&self->past, id);
}

/* A repeat's results are read with the lists before it, so a chain goes as a whole. */
static trm_status check_removals(const trm_queue_table *self, trm_reader removals)
{
    trm_int_map named = {0};
    trm_int_pair pair;
    trm_status status = TRM_OK;
    for (trm_queue_removal one; status == TRM_OK && trm_queue_removal_next(&one, &removals);) {
        if (!has_ended(self, one.id) || trm_int_map_get(&named, one.id))
            status = TRM_EFENCED;
        else if (!trm_int_map_put(&named, one.id, 1))
            status = TRM_ENOMEM;
    }
    for (size_t at = 0; status == TRM_OK && trm_int_map_next(&named, &at, &pair);) {
        uint64_t repeat = trm_queue_past_next(&self->past, pair.key);
        if (repeat && !trm_int_map_get(&named, repeat) && !trm_queue_past_is_removed(&self->past, repeat))
            status = TRM_EFENCED;
    }
    trm_int_map_close(&named);
    return status;
}

trm_status trm_queue_table_check(const trm_queue_table *self, const trm_queue_entry *entry)
{
    trm_int_map named = {0};
    trm_reader results = entry->results, attempts = entry->attempts, returns = entry->returns;
    if (self->is_broken)
        return TRM_ENOMEM;
    if (entry->request.repeats && !may_repeat(self, entry->request.repeats))
        return TRM_EFENCED;
    trm_status status = check_removals(self, entry->removals);
    if (status != TRM_OK || !entry->by.allocation)
        return status;
    status = check_writer(self, entry);
    for (trm_queue_result result; status == TRM_OK && trm_queue_result_next(&result, &results);)
        status = check_held(self, entry->by.allocation, result.ref, &named);
    for (trm_queue_result attempt; status == TRM_OK && trm_queue_result_next(&attempt, &attempts);)
        status = check_held(self, entry->by.allocation, attempt.ref, &named);
    for (trm_queue_ref ref; status == TRM_OK && trm_queue_number_next(&ref, &returns);)
        status = check_held(self, entry->by.allocation, ref, &named);
    trm_int_map_close(&named);
    return status;
}

/* ---- Submissions ---- */

/* Call after any change to a submission. */
static void review(trm_queue_table *self, trm_queue_submission *of)
{
    trm_queue_table_reoffer(self, of);
    bool is_through = !of->awaited && of->is.succeeded + of->is.failed == of->is.commands;
    if (of->is.has_ended || of->held || !(is_through || of->is.stop))
        return;
    of->is.has_ended = true;
    self->is_broken |= !trm_int_heap_push(&self->ending, of->is.id);
}

static void lose_dependency(trm_queue_submission *of, uint64_t id)
{
    if (of->is.stop)
        return;
    of->is.stop = TRM_STOP_DEPENDENCY;
    of->is.cause = id;
}

static void release_waiters(trm_queue_table *self, const trm_queue_submission *of)
{
    for (uint32_t i = 0; i < of->waiters.count; i++) {
        trm_queue_submission *waiter = trm_queue_table_find(self, of->waiters.at[i] / 2);
        if (!waiter)
            continue;
        waiter->awaited--;
        if (of->waiters.at[i] % 2 == 0 && !trm_queue_summary_is_success(&of->is))
            lose_dependency(waiter, of->is.id);
        review(self, waiter);
    }
}

/* Removes the submissions that have ended, which may end others. */
static void settle(trm_queue_table *self, uint64_t wall_ms, const trm_queue_watch *watch)
{
    while (self->ending.count) {
        trm_queue_submission *of = trm_queue_table_find(self, trm_int_heap_pop(&self->ending));
        of->is.ended_ms = wall_ms;
        self->recent[self->ended++ % TRM_QUEUE_RECENT_MAX] = of->is;
        if (!trm_queue_summary_is_success(&of->is))
            self->is_broken |= !trm_int_map_put(&self->failures, of->is.id, 1);
        release_waiters(self, of);
        if (watch && watch->ended && !self->is_broken)
            watch->ended(watch->context, &of->is);
        trm_int_map_remove(&self->submissions, of->is.id);
        free_submission(of);
    }
}

trm_queue_submission *trm_queue_table_add(trm_queue_table *self, uint64_t id, uint32_t ranges)
{
    trm_queue_submission *made = calloc(1, sizeof *made + ranges * sizeof made->range[0]);
    if (!made || !trm_int_map_put(&self->submissions, id, (uintptr_t)made)) {
        free(made);
        self->is_broken = true;
        return NULL;
    }
    made->is.id = id;
    made->ranges = ranges;
    return trm_queue_table_find(self, id);
}

static void add_dependencies(trm_queue_table *self, trm_queue_submission *of, trm_reader after)
{
    for (uint64_t item; trm_queue_number_next(&item, &after);) {
        uint64_t id = trm_queue_table_dependency(self, item);
        trm_queue_submission *earlier = trm_queue_table_find(self, id);
        if (earlier && earlier != of) {
            self->is_broken |= !trm_int_heap_push(&earlier->waiters, 2 * of->is.id + item % 2);
            of->awaited++;
        } else if (item % 2 == 0 && trm_queue_table_has_failed(self, id)) {
            lose_dependency(of, id);
        }
    }
}

static void link_repeat(trm_queue_table *self, const trm_queue_request *request)
{
    trm_queue_link link = request->is_repair ? TRM_LINK_REPAIR : TRM_LINK_AGAIN;
    if (!trm_int_map_get(&self->failures, request->repeats))
        link = TRM_LINK_REST;
    trm_int_map_remove(&self->failures, request->repeats);
    self->is_broken |= !trm_queue_past_link(&self->past, request->repeats, self->applied, link);
}

static void submit(trm_queue_table *self, const trm_queue_entry *entry)
{
    trm_queue_group group;
    uint32_t count = 0;
    for (trm_reader groups = entry->request.groups; trm_queue_group_next(&group, &groups);)
        count++;
    trm_queue_submission *made = trm_queue_table_add(self, self->applied, count);
    if (!made)
        return;
    made->terms = entry->request.terms;
    made->is.submitted_ms = entry->wall_ms;
    trm_queue_range *range = made->range;
    for (trm_reader groups = entry->request.groups; trm_queue_group_next(&group, &groups);) {
        uint32_t first = made->is.commands;
        made->is.commands += group.count;
        *range++ =
            (trm_queue_range){.first = first, .next = first, .end = made->is.commands, .needs = group.needs};
    }
    add_dependencies(self, made, entry->request.after);
    if (entry->request.repeats)
        link_repeat(self, &entry->request);
    review(self, made);
}

static void cancel(trm_queue_table *self, trm_reader ids)
{
    for (uint64_t id; trm_queue_number_next(&id, &ids);) {
        trm_queue_submission *of = trm_queue_table_find(self, id);
        if (!of)
            continue;
        of->is.stop = TRM_STOP_CANCEL;
        review(self, of);
    }
}

/* ---- Commands ---- */

void trm_queue_table_hold(trm_queue_table *self, trm_queue_allocation *by, trm_queue_submission *of,
                          uint32_t position)
{
    self->is_broken |=
        !trm_int_map_put(&self->holders, trm_queue_ref_of(of->is.id, position), by->by.allocation);
    if (!of->held++)
        self->is_broken |= !trm_int_map_put(&self->active, of->is.id, (uintptr_t)of);
    of->is.has_begun = true;
    by->held++;
}

static trm_queue_submission *release(trm_queue_table *self, trm_queue_allocation *by, trm_queue_ref ref)
{
    trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(ref));
    assert(of && of->held && by->held);
    trm_int_map_remove(&self->holders, ref);
    if (!--of->held)
        trm_int_map_remove(&self->active, of->is.id);
    by->held--;
    return of;
}

static void note_entry(const trm_queue_table *self, trm_queue_submission *of)
{
    if (!of->is.first_entry)
        of->is.first_entry = self->applied;
    of->is.last_entry = self->applied;
}

static void take_result(trm_queue_table *self, trm_queue_allocation *by, const trm_queue_result *result)
{
    trm_queue_submission *of = release(self, by, result->ref);
    trm_queue_table_note(self, of, by->by.allocation, result);
    if (trm_queue_succeeded(result)) {
        of->is.succeeded++;
        self->succeeded++;
    } else {
        if (!of->is.failed++)
            of->is.status = result->signal ? result->signal | 128 : result->status;
        self->failed++;
    }
    of->is.took_ms += result->took_us / 1000;
    note_entry(self, of);
    if (!of->is.stop && !trm_queue_halt_margin(of))
        of->is.stop = of->terms.halt.on == TRM_HALT_ON_SUCCESS ? TRM_STOP_HALT_MET : TRM_STOP_HALT;
    review(self, of);
}

static void take_back(trm_queue_table *self, trm_queue_allocation *by, trm_queue_ref ref)
{
    trm_queue_submission *of = release(self, by, ref);
    trm_queue_table_put_back(self, of, trm_queue_ref_position(ref));
    review(self, of);
}

static void take_attempt(trm_queue_table *self, trm_queue_allocation *by, const trm_queue_result *attempt)
{
    trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(attempt->ref));
    trm_queue_table_note(self, of, by->by.allocation, attempt);
    note_entry(self, of);
    take_back(self, by, attempt->ref);
}

static void grant(trm_queue_table *self, trm_queue_allocation *to, const trm_queue_claim *claim,
                  uint64_t lane, const trm_queue_watch *watch)
{
    for (uint32_t i = 0, position; i < claim->count && to->held < TRM_QUEUE_HELD_MAX; i++) {
        trm_queue_submission *of = trm_queue_table_take(self, claim, lane, &position);
        if (!of)
            return;
        trm_queue_table_hold(self, to, of, position);
        if (watch && watch->claimed)
            watch->claimed(watch->context, of, claim->needs, position);
    }
}

/* ---- Allocations ---- */

static void evict(trm_queue_table *self, trm_queue_allocation *gone)
{
    size_t count = gone->held ? self->holders.count : 0;
    trm_int_pair *held = count ? trm_int_map_sorted(&self->holders) : NULL;
    self->is_broken |= count && !held;
    for (size_t i = 0; held && i < count; i++)
        if (held[i].value == gone->by.allocation)
            take_back(self, gone, held[i].key);
    free(held);
    self->allocations.count--;
    memmove(gone, gone + 1, (size_t)(self->allocations.at + self->allocations.count - gone) * sizeof *gone);
}

static void retire(trm_queue_table *self, trm_reader allocations)
{
    for (uint64_t id; trm_queue_number_next(&id, &allocations);)
        if (id && !trm_queue_table_allocation(self, id))
            self->is_broken |= !trm_int_map_put(&self->past.retired, id, 1);
}

static void apply_work(trm_queue_table *self, const trm_queue_entry *entry, const trm_queue_watch *watch)
{
    trm_reader results = entry->results, returns = entry->returns, claims = entry->claims;
    trm_reader attempts = entry->attempts, lanes = entry->lanes;
    if (!trm_queue_table_allocation(self, entry->by.allocation))
        TRM_PUSH(&self->allocations, (trm_queue_allocation){.by = entry->by});
    trm_queue_allocation *by = trm_queue_table_allocation(self, entry->by.allocation);
    if (!by) {
        self->is_broken = true;
        return;
    }
    if (entry->joins)
        by->profile = entry->profile;
    by->by = entry->by;
    by->last_entry = self->applied;
    by->last_ms = entry->wall_ms;
    for (trm_queue_result result; trm_queue_result_next(&result, &results);)
        take_result(self, by, &result);
    for (trm_queue_result attempt; trm_queue_result_next(&attempt, &attempts);)
        take_attempt(self, by, &attempt);
    for (trm_queue_ref ref; trm_queue_number_next(&ref, &returns);)
        take_back(self, by, ref);
    settle(self, entry->wall_ms, watch); /* so that the claims get what these results have released */
    for (trm_queue_claim claim; trm_queue_claim_next(&claim, &claims);) {
        uint64_t lane = 0;
        trm_queue_number_next(&lane, &lanes);
        grant(self, by, &claim, lane, watch);
    }
    if (entry->evicts)
        evict(self, by);
}

bool trm_queue_table_apply(trm_queue_table *self, const trm_queue_entry *entry, const trm_queue_watch *watch)
{
    self->applied++;
    self->is_broken |= !trm_queue_past_remove(&self->past, entry->removals, &self->failures);
    retire(self, entry->retires);
    cancel(self, entry->cancels);
    if (entry->request.terms.list)
        submit(self, entry);
    if (trm_reader_left(&entry->note)) {
        self->note_len = (uint32_t)trm_reader_left(&entry->note);
        assert(self->note_len <= sizeof self->note);
        memcpy(self->note, entry->note.at, self->note_len);
    }
    if (entry->by.allocation)
        apply_work(self, entry, watch);
    settle(self, entry->wall_ms, watch);
    return !self->is_broken;
}
