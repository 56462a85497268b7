#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/queue/placer.h"

#include "runtime/base/clock.h"

#include <stdlib.h>

/* With so many, a failing host gets no new commands either. */
#define RETRIES_WAITING_MAX (TRM_QUEUE_SINGLES_MAX / 2)
#define INTERRUPTIONS_FIRST_MAX 1u /* after more, a command goes last */

void trm_placer_close(trm_placer *self)
{
    trm_int_map_close(&self->waiting);
}

/* ---- Hosts ---- */

bool trm_placement_allows(const trm_placement *self, uint32_t host)
{
    for (unsigned i = 0; i < TRM_QUEUE_BAD_HOSTS_MAX && self->avoids[i]; i++)
        if (self->avoids[i] == host)
            return false;
    return true;
}

static trm_placement avoid(const trm_queue_submission *of, uint64_t allocation, bool only_unfit)
{
    const trm_queue_bad_host *bad = of->bad_hosts.at;
    trm_placement placement = {0};
    for (size_t i = 0, count = 0; i < of->bad_hosts.count; i++)
        if (bad[i].allocation == allocation && (bad[i].is_unfit || !only_unfit))
            placement.avoids[count++] = bad[i].host;
    return placement;
}

static bool fits_here(const trm_placer *self, const trm_placement *placement, trm_needs needs)
{
    const trm_working_rank *rank = self->ranks->at;
    for (size_t i = 0; i < self->ranks->count; i++)
        if (trm_needs_fit(needs, rank[i].capacity) && trm_placement_allows(placement, rank[i].host))
            return true;
    return false;
}

/* The table does not list hosts, so another allocation counts only if it has no bad one. */
static bool has_good_host(const trm_placer *self, const trm_queue_submission *of, trm_needs needs,
                          bool only_unfit)
{
    const trm_queue_allocation *all = self->table->allocations.at;
    trm_placement here = avoid(of, self->allocation, only_unfit);
    for (size_t i = 0; i < self->table->allocations.count; i++) {
        bool may_fit = !all[i].profile.shapes || trm_queue_profile_holds(&all[i].profile, needs);
        if (all[i].by.allocation != self->allocation && may_fit &&
            !avoid(of, all[i].by.allocation, only_unfit).avoids[0])
            return true;
    }
    return fits_here(self, &here, needs);
}

static bool has_several_hosts(const trm_placer *self)
{
    const trm_queue_allocation *own = trm_queue_table_allocation(self->table, self->allocation);
    return own->profile.hosts > 1 || self->table->allocations.count > 1;
}

static bool has_patience(const trm_placer *self, uint64_t id)
{
    uint64_t since_ns = trm_int_map_get(&self->waiting, id);
    return !since_ns || self->now_ns < since_ns + TRM_RETRY_PATIENCE_MS * TRM_NS_PER_MS;
}

static trm_placement choose_hosts(const trm_placer *self, const trm_queue_submission *of, trm_needs needs,
                                  bool is_retry)
{
    size_t bad = of->bad_hosts.count;
    if (!bad)
        return (trm_placement){.may_move = has_several_hosts(self)};
    if (!has_good_host(self, of, needs, true))
        return (trm_placement){0};
    bool may_move = bad < TRM_QUEUE_BAD_HOSTS_MAX && has_patience(self, of->is.id) &&
                    has_good_host(self, of, needs, false);
    bool spares_failing = may_move && (is_retry || of->histories.count >= RETRIES_WAITING_MAX);
    trm_placement placement = avoid(of, self->allocation, !spares_failing);
    placement.may_move = may_move;
    return placement;
}

/* An eviction cannot tell which of the held commands have begun, so those with few restarts must not wait. */
trm_placement trm_placer_place(const trm_placer *self, trm_queue_ref ref, trm_needs needs)
{
    const trm_queue_submission *of = trm_queue_table_find(self->table, trm_queue_ref_id(ref));
    trm_queue_history history = trm_queue_history_of(of, trm_queue_ref_position(ref));
    trm_placement placement = choose_hosts(self, of, needs, history.attempts > history.interruptions);
    placement.starts_at_once = of->terms.starts_max || history.longest_s;
    return placement;
}

/* ---- Offers ---- */

static bool goes_last(trm_queue_history history, uint32_t seconds)
{
    return history.longest_s &&
           (history.longest_s >= seconds || history.interruptions > INTERRUPTIONS_FIRST_MAX);
}

/* Without memory, the wait only begins again. */
static void note_wait(trm_placer *self, const trm_queue_submission *of, trm_int_map *waiting)
{
    uint64_t since_ns = trm_int_map_get(&self->waiting, of->is.id);
    if (!since_ns || (of->held && has_patience(self, of->is.id)))
        since_ns = self->now_ns;
    self->awaits_host |= !of->held && has_patience(self, of->is.id);
    trm_int_map_put(waiting, of->is.id, since_ns);
}

static void add_offer(trm_placer *self, const trm_queue_offer *offer, uint32_t seconds, trm_int_map *waiting,
                      trm_placed_offers *out)
{
    const trm_queue_submission *of = trm_queue_table_find(self->table, trm_queue_ref_id(offer->oldest));
    trm_queue_history history = trm_queue_history_of(of, trm_queue_ref_position(offer->oldest));
    trm_placed_offer placed = {*offer, offer->oldest, trm_placer_place(self, offer->oldest, offer->needs)};
    if (history.is_single && goes_last(history, seconds))
        placed.age = UINT64_MAX - UINT32_MAX + history.interruptions; /* such commands take turns */
    if (of->bad_hosts.count && history.attempts > history.interruptions)
        note_wait(self, of, waiting);
    if (!placed.placement.avoids[0] || fits_here(self, &placed.placement, offer->needs))
        TRM_PUSH(out, placed);
}

static int by_precedence(const void *a, const void *b)
{
    const trm_placed_offer *left = a, *right = b;
    if (left->is.priority == right->is.priority && left->age == right->age)
        return left->is.oldest < right->is.oldest ? -1 : 1;
    return trm_goes_before(left->is.priority, left->age, right->is.priority, right->age) ? -1 : 1;
}

/* The first may need room kept for them. Half of the list is only for those that could start now. */
static void cut(trm_placed_offers *offers, trm_needs room)
{
    trm_placed_offer *all = offers->at;
    size_t count = offers->count, kept = 0;
    TRM_VEC_SORT(offers, by_precedence);
    for (size_t i = 0; i < count && kept < TRM_OFFERS_MAX; i++)
        if (kept < TRM_OFFERS_MAX / 2 || trm_needs_fit(all[i].is.needs, room))
            all[kept++] = all[i];
    offers->count = kept;
}

bool trm_placer_list_offers(trm_placer *self, uint32_t seconds, trm_needs room, trm_placed_offers *out)
{
    const trm_queue_allocation *own = trm_queue_table_allocation(self->table, self->allocation);
    trm_int_map waiting = {0};
    trm_queue_offer offer;
    bool has_late = false;
    self->awaits_host = false;
    for (size_t at = 0; trm_queue_table_next_offer(self->table, &at, seconds, &offer);) {
        if (!trm_queue_profile_holds(&own->profile, offer.needs))
            continue;
        has_late |= offer.late > 0;
        if (offer.count)
            add_offer(self, &offer, seconds, &waiting, out);
    }
    trm_int_map_close(&self->waiting);
    self->waiting = waiting;
    cut(out, room);
    return has_late;
}
