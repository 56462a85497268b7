/* A rank with its executors. It reads the real list and uses the real recorder; a command prints its
 * reference. */
#include "tests/simulation/queue_world.h"

#include "jobs/queue/queue_list.h"

#include <stdio.h>

#define WAIT_NS_MAX (300 * MS)

static unsigned failure_permille(void)
{
    if (!world.is_short)
        return 40;
    return world.has_upkeep ? 500 : 0;
}

static void end(sim_rank *self, sim_order *order, trm_status status)
{
    trace(&self->is, "ends %" PRIx64 " with status %d", order->is.command.ref, status);
    order->state = ORDER_ENDED;
    order->status = status;
    trm_fiber_wake(self->leader->is.fiber);
}

static trm_status read_command(sim_rank *self, sim_order *order, trm_err *err)
{
    trm_queue_list list = {0};
    trm_queue_command command = {0};
    trm_status status = trm_queue_list_open(&list, &self->dir, order->is.command.list, err);
    if (status == TRM_OK)
        status = trm_queue_list_get(&list, trm_queue_ref_position(order->result.ref), &command, err);
    order->result.number = command.number;
    trm_queue_list_close(&list);
    return status;
}

static trm_status save(sim_rank *self, sim_order *order)
{
    trm_queue_result *result = &order->result;
    trm_err err = {0};
    trm_status status = read_command(self, order, &err);
    if (status == TRM_OK)
        status = trm_queue_recorder_print(&self->recorder, 0, &result->ref, sizeof result->ref, &err);
    if (status == TRM_OK)
        status = trm_queue_recorder_finish(&self->recorder, result, &err);
    if (status == TRM_OK)
        status = trm_queue_recorder_note(&self->recorder, result, &err);
    if (!process_succeeds(&self->is, status, &err)) {
        trm_queue_recorder_close(&self->recorder);
        return TRM_EIO;
    }
    check_journaled(self, order);
    if (often(world.aimed_permille))
        process_kill(&self->is);
    status = trm_queue_output_sync(&self->dir, result->output.allocation, result->output.file, &err);
    if (!process_succeeds(&self->is, status, &err) && !self->is.is_dead)
        check_unsaved(order);
    return status;
}

static bool has_room(const sim_rank *self, trm_needs needs)
{
    for (const sim_order *order = self->order; order < self->order + ORDERS_MAX; order++)
        if (order->state == ORDER_RUNS)
            needs.cores += order->is.command.needs.cores;
    return trm_needs_fit(needs, self->capacity);
}

static void start(sim_rank *self, sim_order *order)
{
    uint64_t ms = 60 + below(often(20) ? 200000 : 2000);
    if (world.is_short)
        ms = 900 + below(200);
    if (world.has_quick_commands && often(950))
        ms = 1 + below(20);
    if (world.has_long_commands && self->is.parent == &world.launcher[0]->is &&
        order->is.command.attempt == 1 && trm_queue_ref_position(order->is.command.ref) < 2)
        ms = 180000;
    check_start(order);
    check_runs_alone(self, order);
    self->was_quick |= ms < 60;
    order->state = ORDER_RUNS;
    order->due_ns = NOW + ms * MS;
    order->result = (trm_queue_result){.ref = order->is.command.ref,
                                       .status = often(failure_permille()),
                                       .attempt = order->is.command.attempt,
                                       .took_us = ms * 1000};
    snprintf(order->result.host, sizeof order->result.host, "%s", self->host);
    if (ms > 2000)
        trm_queue_recorder_announce(&self->recorder, &order->result);
}

static void move(sim_rank *self, sim_order *order, trm_queue_cause cause)
{
    order->result = (trm_queue_result){
        .ref = order->is.command.ref, .attempt = order->is.command.attempt, .cause = (uint8_t)cause};
    world.count[MOVES]++;
    end(self, order, TRM_AGAIN);
}

/* Returns whether the order's state has changed. */
static bool advance(sim_rank *self, sim_order *order)
{
    bool waits = order->state == ORDER_WAITS;
    if (order->is_cancelled)
        end(self, order, TRM_EFENCED);
    else if (waits && NOW >= order->due_ns)
        end(self, order, TRM_AGAIN);
    else if (NOW >= self->lease_ns)
        return false;
    else if (waits && self->is_unfit && order->is.command.may_move)
        move(self, order, TRM_CAUSE_UNFIT);
    else if (waits && has_room(self, order->is.command.needs))
        start(self, order);
    else if (NOW < order->due_ns)
        return false;
    else if (order->result.status && order->is.command.may_move && !order->is.command.failures)
        move(self, order, TRM_CAUSE_FAILED);
    else if (!order->is_in_doubt && often(20 * world.error_permille))
        end(self, order, TRM_EKERNEL);
    else
        end(self, order, save(self, order));
    return true;
}

void rank_run(void *context)
{
    sim_rank *self = context;
    while (process_goes_on(&self->is)) {
        uint64_t wake_ns = UINT64_MAX;
        for (sim_order *order = self->order; order < self->order + ORDERS_MAX && wake_ns; order++) {
            if (order->state != ORDER_WAITS && order->state != ORDER_RUNS)
                continue;
            if (advance(self, order))
                wake_ns = 0;
            else if (order->due_ns > NOW && order->due_ns < wake_ns)
                wake_ns = order->due_ns;
        }
        trm_fiber_wait(wake_ns);
    }
    trm_queue_recorder_close(&self->recorder);
}

static void take_order(sim_rank *self, const trm_order *order)
{
    sim_order *slot = self->order;
    while (slot < self->order + ORDERS_MAX && slot->state)
        slot++;
    REQUIRE(slot < self->order + ORDERS_MAX, "rank %u has too many orders", self->is.number);
    trace(&self->is, "gets %" PRIx64, order->command.ref);
    *slot = (sim_order){.state = ORDER_WAITS, .is = *order, .due_ns = NOW + WAIT_NS_MAX};
    check_order(self, slot);
    world.active_ns = NOW;
}

static void take_lease(sim_rank *self)
{
    for (const sim_order *order = self->order; NOW >= self->lease_ns && order < self->order + ORDERS_MAX;
         order++) {
        if (order->state != ORDER_RUNS || order->is_killed)
            continue;
        check_runs_alone(self, order);
        world.count[CONTINUED]++;
    }
    self->lease_ns = NOW + TRM_RANK_LEASE_MS * MS;
}

void rank_take(sim_rank *self, trm_wire_type type, const trm_order *order)
{
    if (type != TRM_WIRE_ACK)
        trm_fiber_wake(self->is.fiber);
    if (type == TRM_WIRE_ORDER)
        take_order(self, order);
    if (type == TRM_WIRE_LEASE)
        take_lease(self);
    for (sim_order *held = self->order; held < self->order + ORDERS_MAX; held++) {
        bool is_named = held->is.task == order->task && held->is.attempt == order->attempt;
        if (held->state && type == TRM_WIRE_KILL && (is_named || !order->task)) {
            world.count[KILLS] += held->state == ORDER_RUNS;
            held->is_killed = held->is_cancelled = true;
        }
        if (!held->state || !is_named)
            continue;
        held->is_cancelled |=
            type == TRM_WIRE_CANCEL || (type == TRM_WIRE_RECALL && held->state == ORDER_WAITS);
        if (type == TRM_WIRE_ACK && held->state == ORDER_REPORTED) {
            check_acknowledged(self, held);
            held->state = ORDER_NONE;
        }
    }
}

void rank_suspend(sim_rank *self, uint64_t ns)
{
    trace(&self->is, "is suspended");
    self->is.resume_ns = NOW + ns;
    for (sim_order *order = self->order; order < self->order + ORDERS_MAX; order++)
        order->is_in_doubt = true;
}
