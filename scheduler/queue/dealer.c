/* When the dealer exchanges with the queue, and when it ends. */
#include "scheduler/queue/dealer_self.h"

#include "jobs/queue/queue_recorder.h"
#include "runtime/base/diag.h"
#include "runtime/base/min_max.h"

#include <stdlib.h>

#define MS TRM_NS_PER_MS
#define GATHER_MS 140u /* per allocation, so that the log grows at the same rate however many there are */
#define GATHER_MS_MAX 10000u
#define HASTE_MS 10u /* between urgent entries, per other allocation */
#define POLL_MS 40u  /* with idle cores */
#define EAGER_POLL_MS 5u
#define QUIET_MS 10000u
#define QUIET_POLL_MS 140u
#define RETRY_MS 250u
#define SEND_AGAIN_MS 1u
#define TRIED_ROUNDS 2u /* of a command per core */

trm_dealer *trm_dealer_create(const trm_dealer_config *config)
{
    trm_dealer *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    *self = (trm_dealer){.config = *config,
                         .allocations = 1,
                         .must_reconcile = true,
                         .has_work = true,
                         .halt_margin = UINT32_MAX,
                         .replan_ns = UINT64_MAX};
    self->rank = calloc(config->ranks, sizeof *self->rank);
    self->broker = trm_broker_create(config->fs, config->path, config->by, config->farm);
    if (self->rank && self->broker)
        return self;
    trm_dealer_destroy(self);
    return NULL;
}

void trm_dealer_destroy(trm_dealer *self)
{
    trm_int_pair pair;
    if (!self)
        return;
    if (self->status.exchange_ns)
        trm_work_detach(&self->broker->work);
    else if (self->broker)
        trm_background_discard(self->config.background, &self->broker->work);
    for (size_t at = 0; trm_int_map_next(&self->deals, &at, &pair);)
        free((deal *)(uintptr_t)pair.value);
    for (uint32_t i = 0; self->rank && i < self->config.ranks; i++)
        TRM_VEC_CLOSE(&self->rank[i].outbox);
    TRM_VEC_CLOSE(&self->senders);
    TRM_VEC_CLOSE(&self->stock);
    TRM_VEC_CLOSE(&self->offers);
    TRM_VEC_CLOSE(&self->open);
    trm_writer *writers[] = {&self->frame, &self->results, &self->returns, &self->claims, &self->lanes};
    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        trm_writer_close(writers[i]);
    trm_int_map_close(&self->deals);
    trm_int_map_close(&self->losses);
    trm_int_map_close(&self->stopped);
    free(self->rank);
    free(self);
}

const trm_dealer_status *trm_dealer_status_of(const trm_dealer *self)
{
    return &self->status;
}

static uint64_t gather_ns(const trm_dealer *self)
{
    return trm_smaller(GATHER_MS * self->allocations, GATHER_MS_MAX) * MS;
}

/* The mean says little of uneven commands, or after one round. A farm that nobody else serves then tries
 * more, and also its last round, because that may save a whole launch. */
static bool ignores_mean(const trm_dealer *self)
{
    const trm_queue_summary *farm = &self->status.farm;
    uint64_t cores = self->broker->request.ranks.cores;
    if (!farm->id || self->allocations > 1)
        return false;
    bool is_early = self->status.results + self->status.dealt < TRIED_ROUNDS * cores;
    bool is_last_round = farm->commands - farm->succeeded - farm->failed <= self->deals.count + cores;
    bool shortest_fits = self->now_ns + self->shortest_ns < self->config.deadline_ns;
    return is_early || is_last_round || shortest_fits;
}

/* ---- The request ---- */

static void add_shape(trm_queue_profile *self, trm_needs capacity)
{
    uint32_t kept = 0;
    if (trm_queue_profile_holds(self, capacity))
        return;
    for (uint32_t i = 0; i < self->shapes; i++)
        if (!trm_needs_fit(self->shape[i], capacity))
            self->shape[kept++] = self->shape[i];
    if (kept < TRM_QUEUE_SHAPES_MAX)
        self->shape[kept++] = capacity;
    self->shapes = kept;
    memset(self->shape + kept, 0, (TRM_QUEUE_SHAPES_MAX - kept) * sizeof capacity);
}

static void raise_to(int32_t *most, int64_t value)
{
    if (value > *most)
        *most = (int32_t)value;
}

static void add_room(trm_needs *room, const dealer_rank *rank)
{
    if (rank->used.cores >= rank->capacity.cores)
        return;
    raise_to(&room->cores, rank->capacity.cores - rank->used.cores);
    raise_to(&room->memory_mib, rank->capacity.memory_mib - rank->used.memory_mib);
    raise_to(&room->gpus, rank->capacity.gpus - rank->used.gpus);
}

static void describe_ranks(trm_dealer *self, uint32_t hosts, trm_exchange_request *request)
{
    trm_queue_profile *out = &request->ranks;
    request->room = (trm_needs){0};
    TRM_VEC_RESET(&request->hosts);
    *out = (trm_queue_profile){.hosts = hosts};
    if (self->config.deadline_ns)
        out->deadline_ms = self->wall_ms + (self->config.deadline_ns - self->now_ns) / MS;
    for (uint32_t i = 0; i < self->config.ranks; i++) {
        if (self->config.ops->state_of(self->config.context, i) == TRM_DEALER_RANK_OUT)
            continue;
        out->cores += (uint32_t)self->rank[i].capacity.cores;
        add_shape(out, self->rank[i].capacity);
        add_room(&request->room, &self->rank[i]);
        TRM_PUSH(&request->hosts, (trm_working_rank){self->rank[i].host, self->rank[i].capacity});
    }
    self->is_out_of_memory |= request->hosts.failed;
}

/* Gives up the stock, and lists what runs. */
static void ask_to_reconcile(trm_dealer *self, trm_exchange_request *request)
{
    self->reconciliations++;
    request->awaits_ranks = self->awaits_ranks;
    request->deaths_max = self->config.attempts_max;
    TRM_VEC_RESET(&self->stock);
    trm_writer_reset(&self->claims);
    trm_int_map_close(&request->kept);
    trm_int_map_close(&request->accounted);
    for (uint32_t i = 0; i < self->config.ranks; i++) {
        uint64_t owner = trm_queue_file_owner(self->config.by.epoch, i);
        if (self->rank[i].is_accounted)
            self->is_out_of_memory |= !trm_int_map_put(&request->accounted, owner + 1, 1);
        for (deal *running = self->rank[i].first; running; running = running->next) {
            running->is_unchecked = false;
            if (!running->is_displaced &&
                running->lot.attempt > trm_int_map_get(&request->kept, running->lot.first))
                self->is_out_of_memory |=
                    !trm_int_map_put(&request->kept, running->lot.first, running->lot.attempt);
        }
    }
}

static void move_bytes(trm_dealer *self, trm_writer *from, trm_writer *to)
{
    trm_put_bytes(to, from->data, from->len);
    self->is_out_of_memory |= !trm_writer_ok(to);
    trm_writer_reset(from);
}

static void begin_exchange(trm_dealer *self, uint32_t hosts)
{
    trm_exchange_request *request = &self->broker->request;
    request->now_ns = self->now_ns;
    request->wall_ms = self->wall_ms;
    request->seconds = self->seconds;
    describe_ranks(self, hosts, request);
    request->reconciles = self->is_reconciling = self->must_reconcile;
    self->must_reconcile = self->is_claim_urgent = false;
    if (request->reconciles)
        ask_to_reconcile(self, request);
    request->known = self->status.dealt - self->displaced;
    TRM_FOR_EACH (lot, &self->stock)
        request->known += lot->count;
    trm_writer_reset(&request->claims);
    trm_writer_reset(&request->lanes);
    move_bytes(self, &self->lanes, &request->lanes);
    move_bytes(self, &self->claims, &request->claims);
    move_bytes(self, &self->results, &request->results);
    move_bytes(self, &self->returns, &request->returns);
    while (self->reported) {
        deal *done = self->reported;
        self->reported = done->next;
        done->next = self->recording;
        self->recording = done;
    }
    if (self->is_out_of_memory)
        return;
    self->exchanged_ns = self->now_ns;
    self->status.exchange_ns = self->now_ns | 1;
    trm_background_submit(self->config.background, &self->broker->work);
}

static uint64_t exchange_due_ns(const trm_dealer *self)
{
    uint64_t haste_ns = trm_smaller((self->allocations - 1) * HASTE_MS * MS, gather_ns(self));
    bool has_news = self->results.len || self->returns.len;
    bool may_halt = self->counted && self->status.dealt + self->counted >= self->halt_margin;
    if (self->failing_ns)
        return self->exchanged_ns + RETRY_MS * MS;
    if (self->must_reconcile)
        return 0;
    if (self->is_claim_urgent || may_halt || (has_news && (self->has_idle_cores || !self->status.dealt)))
        return self->wrote_ns + haste_ns;
    if (!self->has_idle_cores)
        return self->exchanged_ns + gather_ns(self);
    uint64_t poll_ms = self->now_ns - self->news_ns < QUIET_MS * MS ? POLL_MS : QUIET_POLL_MS;
    if (!self->status.dealt && self->now_ns - self->wrote_ns < POLL_MS * MS)
        poll_ms = EAGER_POLL_MS; /* whoever has waited for the last results may submit more */
    return self->exchanged_ns + poll_ms * MS + haste_ns;
}

/* ---- The answer ---- */

/* The entry may have been written, with claims that nobody has seen. */
static void take_failure(trm_dealer *self, const trm_exchange_answer *answer)
{
    bool is_final = answer->status == TRM_EINPUT || answer->status == TRM_EVERSION ||
                    answer->status == TRM_EOUTPUT || answer->status == TRM_EUSAGE;
    self->must_reconcile = true;
    if (!self->failing_ns && answer->status == TRM_ENOSPACE)
        trm_warn("%s; waiting up to %g s for room", answer->err.text,
                 (double)self->config.io_timeout_ms / 1e3);
    if (!self->failing_ns)
        self->failing_ns = self->now_ns;
    self->status.why = answer->status == TRM_AGAIN || answer->status == TRM_ELOST ? TRM_EIO : answer->status;
    self->status.err = answer->err;
    if (answer->status == TRM_EFENCED)
        self->status.state = TRM_DEALING_DEPOSED;
    else if (is_final || (self->now_ns - self->failing_ns) / MS >= self->config.io_timeout_ms)
        self->status.state = TRM_DEALING_UNABLE;
}

/* Another allocation may have died with its commands, unless it has written since this one fell idle. */
static bool may_leave(const trm_dealer *self, const trm_exchange_answer *answer)
{
    if (answer->awaits_host)
        return false;
    if (answer->has_work && answer->others_alive_ns < self->busy_ns)
        return false;
    return (self->now_ns - self->busy_ns) / MS >= self->config.idle_ms;
}

/* Only an answer to a request that had nothing left to say shows that there is nothing to do. */
static void see_whether_idle(trm_dealer *self, const trm_exchange_answer *answer)
{
    bool has_commands = self->deals.count || self->stock.count || self->returns.len || self->results.len ||
                        self->must_reconcile || self->has_held_back;
    if (has_commands || self->offers.count || !self->broker->request.ranks.cores)
        self->busy_ns = self->now_ns;
    else if (self->config.farm ? answer->has_late && !ignores_mean(self) : may_leave(self, answer))
        self->status.state = answer->has_late ? TRM_DEALING_LATE : TRM_DEALING_DONE;
    if (self->config.farm && answer->farm.has_ended)
        self->status.state = TRM_DEALING_DONE;
}

static void take_answer(trm_dealer *self, trm_exchange_answer *answer)
{
    self->status.exchange_ns = 0;
    self->is_reconciling = false;
    trm_writer_reset(&self->claims);
    if (answer->status != TRM_OK) {
        take_failure(self, answer);
        return;
    }
    self->failing_ns = 0;
    self->reconciled = self->reconciliations;
    self->has_held_back = answer->has_held_back;
    if (!self->joined_ns)
        self->joined_ns = self->now_ns;
    self->is_plan_due = true;
    self->plan_ns = 0;
    self->must_reconcile |= answer->holds_unknown || answer->was_evicted;
    self->allocations = answer->allocations;
    self->halt_margin = answer->halt_margin;
    self->has_work = answer->has_work;
    self->status.farm = answer->farm;
    if (answer->wrote)
        self->wrote_ns = self->exchanged_ns;
    if (answer->has_news || self->recording)
        self->news_ns = self->now_ns;
    if (self->recording)
        self->busy_ns = self->now_ns;
    dealer_settle(self, answer);
    TRM_FOR_EACH (lot, &answer->lots)
        dealer_stock(self, lot);
    TRM_VEC_CLOSE(&self->offers);
    self->offers = answer->offers;
    answer->offers = (trm_placed_offers){0};
    trm_int_map_close(&self->stopped);
    self->stopped = answer->stopped;
    answer->stopped = (trm_int_map){0};
    see_whether_idle(self, answer);
}

/* ---- A step ---- */

static void keep_time(trm_dealer *self, uint64_t *wake_ns)
{
    uint64_t deadline_ns = self->config.deadline_ns;
    if (!self->has_begun)
        self->busy_ns = self->news_ns = self->now_ns;
    self->has_begun = true;
    if (self->now_ns >= self->period_ns) {
        dealer_next_period(self);
        self->period_ns = self->now_ns + gather_ns(self);
    }
    *wake_ns = trm_smaller(*wake_ns, self->period_ns);
    self->seconds = UINT32_MAX;
    if (!deadline_ns)
        return;
    if (self->now_ns >= deadline_ns) {
        self->status.state = self->has_work ? TRM_DEALING_LATE : TRM_DEALING_DONE;
        return;
    }
    if (!self->config.starts_all && !ignores_mean(self))
        self->seconds = (uint32_t)trm_smaller((deadline_ns - self->now_ns) / TRM_NS_PER_S, UINT32_MAX);
    *wake_ns = trm_smaller(*wake_ns, deadline_ns);
}

/* After half of the lease, the allocation may have been evicted before an order starts. */
static void plan_step(trm_dealer *self, uint64_t *wake_ns)
{
    if (self->must_reconcile || self->is_reconciling || self->now_ns - self->wrote_ns > TRM_LEASE_MS / 2 * MS)
        return;
    self->is_plan_due |= self->now_ns >= self->replan_ns;
    if (self->is_plan_due && self->now_ns >= self->plan_ns)
        dealer_plan(self);
    *wake_ns = trm_smaller(*wake_ns, self->is_plan_due ? self->plan_ns : self->replan_ns);
}

static bool exchange_step(trm_dealer *self, uint32_t hosts, uint64_t *wake_ns)
{
    uint64_t due_ns = exchange_due_ns(self);
    if (self->status.exchange_ns)
        return false;
    if (self->now_ns < due_ns) {
        *wake_ns = trm_smaller(*wake_ns, due_ns);
        return false;
    }
    begin_exchange(self, hosts);
    return true;
}

/* While a farm's output is written, other allocations must see that its writer lives. */
static void renew_lease(trm_dealer *self)
{
    trm_exchange_request *request = &self->broker->request;
    if (!trm_work_is_done(&self->broker->work) || self->now_ns - request->now_ns < TRM_LEASE_RENEW_MS * MS)
        return;
    request->now_ns = self->now_ns;
    request->wall_ms = self->wall_ms;
    request->reconciles = false;
    trm_writer_reset(&request->claims);
    self->status.exchange_ns = self->now_ns | 1;
    trm_background_submit(self->config.background, &self->broker->work);
}

bool trm_dealer_step(trm_dealer *self, uint64_t now_ns, uint64_t wall_ms, uint32_t hosts, uint64_t *wake_ns)
{
    self->now_ns = now_ns;
    self->wall_ms = wall_ms;
    bool any = !self->status.state && self->status.exchange_ns && trm_work_is_done(&self->broker->work);
    if (any)
        take_answer(self, &self->broker->answer);
    if (!self->status.state)
        keep_time(self, wake_ns);
    if (!self->status.state) {
        dealer_leases_step(self, wake_ns);
        plan_step(self, wake_ns);
        any |= exchange_step(self, hosts, wake_ns);
    }
    if (self->status.state == TRM_DEALING_DONE && self->config.farm)
        renew_lease(self);
    if (self->is_out_of_memory && !self->status.state) {
        self->status.state = TRM_DEALING_UNABLE;
        self->status.why = trm_queue_no_memory(&self->status.err);
    }
    any |= dealer_send(self);
    if (self->senders.count)
        *wake_ns = trm_smaller(*wake_ns, now_ns + SEND_AGAIN_MS * MS);
    return any;
}
