/* An allocation: its launcher, and its leaders with the real dealer. */
#include "tests/simulation/queue_world.h"

#include "jobs/queue/queue_attempts.h"

/* ---- A leader ---- */

static trm_dealer_rank_state state_of(void *context, uint32_t rank)
{
    return ((sim_leader *)context)->is_attached[rank] ? TRM_DEALER_RANK_READY : TRM_DEALER_RANK_OUT;
}

static const char *host_of(void *context, uint32_t rank)
{
    return rank ? "large" : "small";
}

static bool send_frame(void *context, uint32_t rank, trm_wire_type type, const trm_writer *body)
{
    sim_leader *self = context;
    if (!self->is_attached[rank] || self->rank[rank]->leader != self)
        return true;
    if (often(world.lost_permille)) {
        self->has_backlog = true;
        return false;
    }
    for (trm_reader in = trm_queue_bytes(body); trm_reader_left(&in);) {
        trm_order order;
        trm_order_decode(&order, &in);
        REQUIRE(trm_reader_ok(&in), "an order is malformed");
        rank_take(self->rank[rank], type, &order);
    }
    return true;
}

static bool exclude(void *context, uint32_t rank, const char *why)
{
    return false;
}

static bool has_ended(void *context, uint32_t rank)
{
    return ((sim_leader *)context)->rank[rank]->is.is_dead;
}

static void attach(sim_leader *self, uint32_t number)
{
    sim_rank *rank = self->rank[number];
    trace(&self->is, "attaches rank %u", rank->is.number);
    rank->leader = self;
    self->is_attached[number] = true;
    trm_dealer_hello(self->dealer, number, rank->capacity);
    for (sim_order *order = rank->order; order < rank->order + ORDERS_MAX; order++) {
        if (order->state)
            trm_dealer_resync(self->dealer, number, &order->is);
        if (order->state == ORDER_REPORTED)
            order->state = ORDER_ENDED;
    }
    trm_dealer_resync(self->dealer, number, NULL);
}

static void take_report(sim_leader *self, uint32_t number, sim_order *order)
{
    trm_writer result = {0};
    if (order->status == TRM_OK || order->result.cause)
        trm_queue_result_encode(&order->result, &result);
    trm_report report = {.task = order->is.task,
                         .attempt = order->is.attempt,
                         .status = order->status,
                         .result = result.data,
                         .result_len = (uint32_t)result.len};
    order->state = ORDER_REPORTED;
    trm_dealer_report(self->dealer, number, &report, NOW);
    trm_writer_close(&result);
}

/* Nobody tells an old leader of its successor: only the log stops it. */
static void hear(sim_leader *self, uint32_t number)
{
    sim_rank *rank = self->rank[number];
    if (rank->is.is_dead || NOW < rank->is.resume_ns || NOW < rank->cut_off_ns) {
        if (self->is_attached[number])
            trm_dealer_rank_lost(self->dealer, number, rank->is.is_dead);
        self->is_attached[number] = false;
        return;
    }
    if (rank->leader && rank->leader->by.term > self->by.term)
        return;
    if (!self->is_attached[number])
        attach(self, number);
    trm_dealer_heard(self->dealer, number, NOW);
    for (sim_order *order = rank->order; order < rank->order + ORDERS_MAX; order++)
        if (order->state == ORDER_ENDED)
            take_report(self, number, order);
}

static void judge_end(sim_leader *self, const trm_dealer_status *status)
{
    trace(&self->is, "ends in state %d: %s", status->state, status->err.text);
    if (status->state == TRM_DEALING_UNABLE)
        process_succeeds(&self->is, status->why, &status->err);
    if (status->state != TRM_DEALING_DEPOSED)
        return;
    REQUIRE(((sim_launcher *)self->is.parent)->leader != self, "the latest leader is deposed");
    world.count[DEPOSED]++;
}

static void leader_run(void *context)
{
    static const trm_dealer_ops ops = {state_of, host_of, send_frame, exclude, has_ended};
    sim_leader *self = context;
    file_fiber_start(&self->files, self->is.fiber);
    self->dealer = trm_dealer_create(&(trm_dealer_config){.ops = &ops,
                                                          .context = self,
                                                          .fs = &self->is.client.fs,
                                                          .path = QUEUE_PATH,
                                                          .background = self->files.pool,
                                                          .by = self->by,
                                                          .ranks = RANKS,
                                                          .idle_ms = UINT64_MAX,
                                                          .io_timeout_ms = 900000,
                                                          .attempts_max = 2});
    const trm_dealer_status *status = trm_dealer_status_of(self->dealer);
    while (!status->state && process_goes_on(&self->is)) {
        uint64_t wake_ns = NOW + SECOND;
        for (uint32_t i = 0; i < RANKS; i++)
            hear(self, i);
        self->had_backlog = self->has_backlog;
        self->has_backlog = false;
        trm_dealer_step(self->dealer, NOW, NOW / MS, RANKS, &wake_ns);
        wake_ns += slack_ns() + (world.is_short ? 300 * MS : 1);
        if (status->dealt && wake_ns > NOW + 4 * SECOND) /* the ranks need their leases */
            wake_ns = NOW + 4 * SECOND;
        file_fiber_wait(&self->files, wake_ns);
    }
    judge_end(self, status);
    process_kill(&self->is);
    trm_dealer_destroy(self->dealer);
    file_fiber_end(&self->files);
}

/* ---- The launcher ---- */

static void elect(sim_launcher *self)
{
    self->by.term++;
    self->wants_leader = false;
    self->leader = process_start(sizeof *self->leader, "leader", &self->is, leader_run);
    self->leader->by = self->by;
    memcpy(self->leader->rank, self->rank, sizeof self->rank);
}

static void launch(sim_launcher *self, const trm_queue_dir *dir)
{
    static const trm_needs capacities[RANKS] = {{2, 1000, 0}, {4, 2000, 1}};
    process_kill_children(&self->is);
    self->by.epoch++;
    self->by.term = 0;
    for (uint32_t i = 0; i < RANKS; i++) {
        sim_rank *rank = self->rank[i] = process_start(sizeof *rank, "rank", &self->is, rank_run);
        rank->capacity = capacities[i];
        rank->host = host_of(NULL, i);
        rank->is_unfit = !world.is_short && often(50);
        rank->dir = *dir;
        rank->dir.fs = &rank->is.client.fs;
        rank->recorder = (trm_queue_recorder){.dir = &rank->dir,
                                              .allocation = self->by.allocation,
                                              .owner = trm_queue_file_owner(self->by.epoch, i)};
    }
    elect(self);
}

static void supervise(sim_launcher *self, const trm_queue_dir *dir)
{
    while (process_goes_on(&self->is) && !self->stops) {
        if (!self->leader || (self->rank[RANKS - 1]->is.is_dead && often(200)))
            launch(self, dir);
        if (self->leader->is.is_dead || self->wants_leader)
            elect(self);
        trm_fiber_wait(NOW + SECOND + slack_ns());
    }
    process_kill_children(&self->is);
}

void launcher_run(void *context)
{
    sim_launcher *self = context;
    trm_queue queue = {0};
    trm_queue_dir dir;
    trm_err err = {0};
    self->by.allocation = self->is.number;
    trm_status status = trm_queue_dir_create(&dir, &self->is.client.fs, QUEUE_PATH, world.span, &err);
    if (status == TRM_OK)
        status = trm_queue_open(&queue, &dir, &err);
    if (status == TRM_OK)
        status = trm_queue_append(
            &queue, &(trm_queue_entry){.wall_ms = NOW / MS, .by = self->by, .joins = true}, NULL, &err);
    if (status == TRM_OK) {
        trm_queue_checkpoint(&queue);
        supervise(self, &dir);
        status = trm_queue_follow(&queue, &err);
    }
    if (status == TRM_OK)
        status = trm_queue_evict(&queue, self->by.allocation, NOW / MS, &err);
    process_succeeds(&self->is, status, &err);
    trm_queue_close(&queue);
    process_kill(&self->is);
}
