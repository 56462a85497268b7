/* Decides what runs where, and what to claim. It goes through the stock and the queue's offers together, by
 * priority and age, and gives each the room that is left. */
#include "scheduler/queue/dealer_self.h"

#include <stdlib.h>
#include <sys/param.h>

#define ADVANCE_US 50000u     /* of work that a rank may get in advance */
#define ADVANCE_ROUNDS_MAX 64 /* times its capacity */
#define RESERVATIONS_MAX 8u   /* sizes that hold room free */
#define URGENT_BUDGET_MIN 8   /* a smaller stock is not worth an entry of its own */
#define NS_PER_VISIT 100u     /* pause after a plan, for each rank or order that it has looked at */

typedef struct open_rank {
    uint32_t number;
    amount room;
    int64_t rounds; /* that it may get in advance */
} open_rank;

typedef struct plan {
    trm_dealer *dealer;
    open_rank *open;
    size_t count;
    int64_t budget[RATES_MAX], stocked[RATES_MAX];
    trm_needs reserved[RESERVATIONS_MAX];
    unsigned reservations;
    uint64_t visits;
} plan;

/* ---- Rates ---- */

static int64_t sum_of(const dealer_rate *rate)
{
    int64_t sum = 0;
    for (unsigned i = 0; i < RATE_PERIODS; i++)
        sum += rate->ended[i];
    return sum;
}

/* Returns RATES_MAX if there is none. */
static unsigned rate_of(const trm_dealer *self, trm_needs needs)
{
    unsigned at = 0;
    while (at < RATES_MAX && trm_needs_compare(self->rate[at].needs, needs) != 0)
        at++;
    return at;
}

void dealer_count_ended(trm_dealer *self, trm_needs needs)
{
    unsigned at = rate_of(self, needs);
    for (unsigned i = 0; i < RATES_MAX && at == RATES_MAX; i++)
        if (!sum_of(&self->rate[i]))
            at = i;
    if (at == RATES_MAX)
        return;
    self->rate[at].needs = needs;
    self->rate[at].ended[0]++;
}

void dealer_next_period(trm_dealer *self)
{
    for (dealer_rate *rate = self->rate; rate < self->rate + RATES_MAX; rate++) {
        memmove(rate->ended + 1, rate->ended, sizeof rate->ended - sizeof rate->ended[0]);
        rate->ended[0] = 0;
    }
    self->is_plan_due = true;
}

/* ---- Room ---- */

static int64_t count_fitting(trm_needs needs, amount room, int64_t wanted)
{
    int64_t count = MIN(wanted, room.cores / needs.cores);
    if (needs.memory_mib)
        count = MIN(count, room.memory_mib / needs.memory_mib);
    if (needs.gpus)
        count = MIN(count, room.gpus / needs.gpus);
    return count > 0 ? count : 0;
}

static void find_open(plan *self)
{
    trm_dealer *dealer = self->dealer;
    TRM_VEC_RESET(&dealer->open);
    for (uint32_t i = 0; i < dealer->config.ranks; i++) {
        const dealer_rank *rank = &dealer->rank[i];
        open_rank open = {i, {-rank->used.cores, -rank->used.memory_mib, -rank->used.gpus}, 0};
        amount_add(&open.room, rank->capacity, 1);
        if (dealer->config.gpu_shares)
            open.room.gpus += (int64_t)rank->capacity.gpus * (dealer->config.gpu_shares - 1);
        if (rank->mean_us)
            open.rounds = MIN((int64_t)(ADVANCE_US / rank->mean_us), ADVANCE_ROUNDS_MAX);
        if (open.room.cores + open.rounds * rank->capacity.cores <= 0 || rank->pauses)
            continue;
        if (rank->lost_to || rank->has_strays)
            continue;
        if (dealer->config.ops->state_of(dealer->config.context, i) != TRM_DEALER_RANK_READY)
            continue;
        if (rank->pause_ns <= dealer->now_ns)
            TRM_PUSH(&dealer->open, open);
        else if (rank->pause_ns < dealer->replan_ns)
            dealer->replan_ns = rank->pause_ns;
    }
    self->open = dealer->open.at;
    self->count = dealer->open.count;
    self->visits = dealer->config.ranks;
}

static bool lacks_devices(const dealer_rank *rank, trm_needs needs)
{
    return rank->gpus_refused && rank->used.gpus && needs.gpus >= rank->gpus_refused;
}

static bool is_allowed(const plan *self, const trm_lot *lot, const open_rank *on)
{
    const dealer_rank *rank = &self->dealer->rank[on->number];
    return trm_needs_fit(lot->needs, rank->capacity) && trm_placement_allows(&lot->placement, rank->host);
}

/* Takes room for the lot's commands as far as it reaches, and removes those from the lot. Deals them if the
 * lot has a list. */
static void place(plan *self, trm_lot *lot, bool in_advance)
{
    for (; self->count && self->open->room.cores <= 0 && !self->open->rounds; self->count--)
        self->open++;
    for (size_t i = 0; i < self->count && lot->count; i++, self->visits++) {
        open_rank *on = &self->open[i];
        trm_needs capacity = self->dealer->rank[on->number].capacity;
        amount room = on->room;
        int64_t wanted = lot->count;
        if (!is_allowed(self, lot, on) || lacks_devices(&self->dealer->rank[on->number], lot->needs))
            continue;
        if (in_advance) {
            amount_add(&room, capacity, on->rounds);
            wanted = (wanted - 1) / (int64_t)(self->count - i) + 1;
        }
        int64_t count = count_fitting(lot->needs, room, wanted);
        amount_add(&on->room, lot->needs, -count);
        lot->count -= (uint32_t)count;
        for (; count && lot->list; count--, lot->first++)
            dealer_deal(self->dealer, on->number, lot);
    }
}

static bool may_reserve(plan *self, trm_needs needs)
{
    for (unsigned i = 0; i < self->reservations; i++)
        if (trm_needs_compare(self->reserved[i], needs) == 0)
            return false;
    if (self->reservations == RESERVATIONS_MAX)
        return false;
    self->reserved[self->reservations++] = needs;
    return true;
}

/* Keeps room for commands that would fit but for younger work, so that a stream of small ones cannot starve
 * them. What older work keeps from them will end by itself. */
static void reserve(plan *self, const trm_lot *lot)
{
    int64_t wanted = lot->count;
    if (!wanted || !may_reserve(self, lot->needs))
        return;
    for (size_t i = 0; i < self->count && wanted; i++) {
        open_rank *on = &self->open[i];
        amount room = on->room;
        if (!is_allowed(self, lot, on))
            continue;
        for (const deal *other = self->dealer->rank[on->number].first; other;
             other = other->next, self->visits++)
            if (trm_goes_before(lot->priority, lot->first, other->lot.priority, other->lot.first))
                amount_add(&room, other->lot.needs, 1);
        int64_t count = count_fitting(lot->needs, room, wanted);
        amount_add(&on->room, lot->needs, -count);
        wanted -= count;
        if (count)
            on->rounds = 0;
    }
}

/* ---- The stock and the offers ---- */

/* One that avoids hosts could be left without any. */
static bool may_wait(const trm_placement *placement)
{
    return !placement->starts_at_once && !placement->avoids[0];
}

/* Keeps up to twice the budget, so that claims and returns do not alternate. */
static void plan_lot(plan *self, trm_lot *lot)
{
    trm_dealer *dealer = self->dealer;
    unsigned rate = rate_of(dealer, lot->needs);
    bool is_over =
        lot->seconds > dealer->seconds || trm_int_map_get(&dealer->stopped, trm_queue_ref_id(lot->first));
    bool may_halt = lot->halts_on && dealer->counted >= dealer->halt_margin;
    if (!is_over && !may_halt) {
        place(self, lot, false);
        if (!lot->placement.starts_at_once)
            place(self, lot, true);
        reserve(self, lot);
    }
    int64_t kept = 0;
    if (!is_over && rate < RATES_MAX && may_wait(&lot->placement)) {
        kept = MIN(lot->count, 2 * self->budget[rate] - self->stocked[rate]);
        self->stocked[rate] += kept;
    }
    dealer_return(dealer, lot->first + (uint64_t)kept, lot->count - (uint32_t)kept);
    lot->count = (uint32_t)kept;
}

static void plan_offer(plan *self, const trm_placed_offer *placed, bool is_last)
{
    const trm_queue_offer *offer = &placed->is;
    trm_dealer *dealer = self->dealer;
    uint32_t offered = (uint32_t)MIN((int64_t)offer->count, TRM_QUEUE_HELD_MAX);
    trm_lot rest = {.first = placed->age,
                    .placement = placed->placement,
                    .count = offered,
                    .needs = offer->needs,
                    .priority = offer->priority};
    unsigned rate = rate_of(dealer, offer->needs);
    place(self, &rest, false);
    if (!is_last)
        reserve(self, &rest);
    trm_queue_claim claim = {offer->needs, offer->priority, dealer->seconds, offered - rest.count};
    dealer->is_claim_urgent |= claim.count > 0;
    if (rate < RATES_MAX && self->stocked[rate] < self->budget[rate] && may_wait(&rest.placement)) {
        int64_t budget = self->budget[rate], ahead = MIN(rest.count, budget - self->stocked[rate]);
        dealer->is_claim_urgent |= budget >= URGENT_BUDGET_MIN && ahead > budget - budget / 4;
        self->stocked[rate] += ahead;
        claim.count += (uint32_t)ahead;
    }
    if (!claim.count)
        return;
    trm_queue_claim_encode(&claim, &dealer->claims);
    trm_put_varint(&dealer->lanes, offer->lane);
}

static int by_precedence(const void *a, const void *b)
{
    const trm_lot *left = a, *right = b;
    return trm_goes_before(left->priority, left->first, right->priority, right->first) ? -1 : 1;
}

/* Within a submission the stock goes first: another allocation may be about to claim what is offered. */
static bool goes_first(const trm_placed_offer *placed, const trm_lot *lot)
{
    const trm_queue_offer *offer = &placed->is;
    bool is_alike = trm_queue_ref_id(offer->oldest) == trm_queue_ref_id(lot->first) &&
                    !trm_needs_compare(offer->needs, lot->needs);
    return !is_alike && trm_goes_before(offer->priority, placed->age, lot->priority, lot->first);
}

void dealer_plan(trm_dealer *self)
{
    plan now = {.dealer = self};
    trm_lot *stock = self->stock.at;
    const trm_placed_offer *offer = self->offers.at;
    size_t lots = self->stock.count, offers = self->offers.count, kept = 0;
    if (lots && !self->is_stock_sorted)
        qsort(stock, lots, sizeof *stock, by_precedence);
    self->is_stock_sorted = true;
    self->is_plan_due = self->is_claim_urgent = self->has_idle_cores = false;
    self->replan_ns = UINT64_MAX;
    trm_writer_reset(&self->claims);
    trm_writer_reset(&self->lanes);
    for (unsigned i = 0; i < RATES_MAX; i++)
        now.budget[i] = sum_of(&self->rate[i]);
    find_open(&now);
    for (size_t i = 0; i < lots; i++) {
        for (; offers && goes_first(offer, &stock[i]); offers--)
            plan_offer(&now, offer++, false);
        plan_lot(&now, &stock[i]);
        if (stock[i].count)
            stock[kept++] = stock[i];
    }
    for (; offers; offers--)
        plan_offer(&now, offer++, offers == 1);
    self->stock.count = kept;
    for (size_t i = 0; i < now.count && !kept; i++)
        self->has_idle_cores |= now.open[i].room.cores > 0;
    self->is_out_of_memory |=
        !trm_writer_ok(&self->claims) || !trm_writer_ok(&self->lanes) || self->open.failed;
    self->plan_ns = self->now_ns + (now.visits + lots) * NS_PER_VISIT;
}
