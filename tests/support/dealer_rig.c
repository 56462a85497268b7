#include "tests/support/dealer_rig.h"

#include "jobs/queue/queue_submit.h"
#include "runtime/base/clock.h"
#include "runtime/base/int_heap.h"
#include "tests/support/draw.h"
#include "tests/support/file_fiber.h"
#include "tests/support/fs_client.h"
#include "tests/support/fs_mem.h"

#include <assert.h>

#define MS TRM_NS_PER_MS

typedef struct running {
    trm_order order;
    uint64_t took_ms;
} running;

typedef struct allocation {
    uint32_t number, ranks;
    trm_fiber *fiber;
    file_fiber files;
    trm_dealer *dealer;
    running *slot;     /* one per core */
    trm_int_heap free; /* slots */
    trm_int_heap ends; /* the millisecond, and below it 32 bits of the slot */
    int32_t *used;     /* cores, by rank */
} allocation;

static trm_dealer_rig *rig;
static trm_fs_client client;
static trm_draw draw;
static uint64_t start_ns;

static void require(bool condition)
{
    if (!condition)
        abort();
}

static uint64_t now_ms(void)
{
    return (trm_fibers_now_ns() - start_ns) / MS;
}

static uint64_t clamp(uint64_t ms)
{
    if (ms < rig->from_ms)
        return rig->from_ms;
    return ms < rig->until_ms ? ms : rig->until_ms;
}

static trm_status before_call(void *context, trm_fs_call call, const char *path)
{
    rig->calls += clamp(now_ms()) == now_ms();
    trm_fiber_sleep(call == TRM_CALL_SYNC ? 2 * MS : MS / 2);
    return TRM_OK;
}

static trm_dealer_rank_state state_of(void *context, uint32_t rank)
{
    return TRM_DEALER_RANK_READY;
}

static const char *host_of(void *context, uint32_t rank)
{
    return "node0001";
}

static bool has_ended(void *context, uint32_t rank)
{
    return false;
}

static void start(allocation *self, uint32_t rank, const trm_order *order)
{
    trm_rig_submission *of = &rig->submission[order->command.list - 1];
    uint64_t ms = of->least_ms + trm_draw_below(&draw, of->most_ms - of->least_ms + 1);
    if (of->first_ms && !of->started)
        ms = of->first_ms;
    uint64_t slot = trm_int_heap_pop(&self->free);
    self->used[rank] += of->cores;
    assert(self->used[rank] <= rig->cores);
    self->slot[slot] = (running){*order, ms};
    require(trm_int_heap_push(&self->ends, (now_ms() + ms + 1) << 32 | slot));
    rig->busy_core_ms += (uint64_t)of->cores * (clamp(now_ms() + ms) - clamp(now_ms()));
    if (!of->started++)
        of->first_start_ms = now_ms();
    of->last_start_ms = now_ms();
}

static bool send_frame(void *context, uint32_t rank, trm_wire_type type, const trm_writer *body)
{
    for (trm_reader in = trm_queue_bytes(body); type == TRM_WIRE_ORDER && trm_reader_left(&in);) {
        trm_order order;
        trm_order_decode(&order, &in);
        start(context, rank, &order);
    }
    return true;
}

static void report_ends(allocation *self)
{
    trm_writer result = {0};
    while (self->ends.count && self->ends.at[0] >> 32 <= now_ms()) {
        uint32_t slot = (uint32_t)trm_int_heap_pop(&self->ends);
        const trm_order *order = &self->slot[slot].order;
        trm_writer_reset(&result);
        trm_queue_result_encode(&(trm_queue_result){.ref = order->command.ref,
                                                    .attempt = order->command.attempt,
                                                    .took_us = 1000 * self->slot[slot].took_ms,
                                                    .host = "node0001"},
                                &result);
        trm_report report = {.task = order->task,
                             .attempt = order->attempt,
                             .result = result.data,
                             .result_len = (uint32_t)result.len};
        trm_dealer_report(self->dealer, order->command.rank, &report, trm_fibers_now_ns());
        self->used[order->command.rank] -= order->command.needs.cores;
        require(trm_int_heap_push(&self->free, slot));
    }
    trm_writer_close(&result);
}

static void set_up(allocation *self)
{
    static const trm_dealer_ops ops = {
        .state_of = state_of, .host_of = host_of, .has_ended = has_ended, .send = send_frame};
    uint32_t slots = self->ranks * (uint32_t)rig->cores;
    file_fiber_start(&self->files, self->fiber);
    self->dealer = trm_dealer_create(
        &(trm_dealer_config){.ops = &ops,
                             .context = self,
                             .fs = &client.fs,
                             .path = "q",
                             .background = self->files.pool,
                             .by = {self->number + 1, 1, 1},
                             .ranks = self->ranks,
                             .idle_ms = rig->idle_ms,
                             .starts_all = rig->starts_all,
                             .farm = rig->is_farm,
                             .deadline_ns = rig->deadline_ms ? start_ns + rig->deadline_ms * MS : 0});
    self->slot = calloc(slots, sizeof *self->slot);
    self->used = calloc(self->ranks, sizeof *self->used);
    require(self->dealer && self->slot && self->used);
    for (uint32_t i = 0; i < slots; i++)
        require(trm_int_heap_push(&self->free, i));
    for (uint32_t i = 0; i < self->ranks; i++) {
        trm_dealer_hello(self->dealer, i, (trm_needs){.cores = rig->cores});
        trm_dealer_resync(self->dealer, i, NULL);
    }
}

static void serve(void *context)
{
    allocation *self = context;
    set_up(self);
    const trm_dealer_status *status = trm_dealer_status_of(self->dealer);
    for (uint64_t wake_ns = 0; !status->state && now_ms() < rig->until_ms;) {
        file_fiber_wait(&self->files, wake_ns);
        report_ends(self);
        wake_ns = UINT64_MAX;
        trm_dealer_step(self->dealer, trm_fibers_now_ns(), now_ms(), self->ranks, &wake_ns);
        if (self->ends.count && start_ns + (self->ends.at[0] >> 32) * MS < wake_ns)
            wake_ns = start_ns + (self->ends.at[0] >> 32) * MS;
    }
    assert(status->state < TRM_DEALING_FAULT);
    rig->state = status->state;
    rig->ended_ms = now_ms();
    trm_dealer_destroy(self->dealer);
    file_fiber_end(&self->files);
    trm_int_heap_close(&self->free);
    trm_int_heap_close(&self->ends);
    free(self->slot);
    free(self->used);
}

static void submit(const trm_queue_dir *dir, unsigned number)
{
    const trm_rig_submission *one = &rig->submission[number];
    trm_writer groups = {0};
    uint64_t id;
    trm_queue_group_encode(&(trm_queue_group){one->count, {.cores = one->cores}}, &groups);
    trm_queue_request request = {
        .terms = {.list = number + 1, .priority = one->priority, .takes_s = one->takes_s},
        .groups = trm_queue_bytes(&groups)};
    trm_fiber_wait(start_ns + one->at_ms * MS);
    require(trm_queue_submit(dir, &request, now_ms(), &id, NULL) == TRM_OK);
    trm_writer_close(&groups);
}

static void direct(void *context)
{
    allocation *all = context;
    trm_queue_dir dir;
    start_ns = trm_fibers_now_ns();
    require(trm_queue_dir_create(&dir, client.server, "q", TRM_QUEUE_SPAN, NULL) == TRM_OK);
    for (uint32_t i = 0; i < rig->allocations; i++)
        all[i] = (allocation){.number = i,
                              .ranks = (rig->hosts + i) / rig->allocations,
                              .fiber = trm_fiber_start(serve, &all[i])};
    for (unsigned i = 0; i < TRM_RIG_SUBMISSIONS_MAX && rig->submission[i].count; i++)
        submit(&dir, i);
}

void trm_dealer_rig_run(trm_dealer_rig *self)
{
    allocation all[TRM_RIG_ALLOCATIONS_MAX];
    assert(self->allocations <= TRM_RIG_ALLOCATIONS_MAX && self->allocations <= self->hosts);
    rig = self;
    draw = trm_draw_from(1);
    client = (trm_fs_client){.server = trm_fs_mem_create(1), .before = before_call};
    trm_fs_client_init(&client);
    trm_fibers_run(direct, all);
    trm_fs_mem_destroy(client.server);
}
