/* The orders that ranks hold, from ORDER to ACK. */
#include "scheduler/queue/dealer_self.h"

#include "runtime/base/diag.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define FRAME_ORDERS_MAX 1024u
#define GIVEN_BACK_PAUSE_MS 10u
#define FAULT_PAUSE_MS 100u
#define LEASE_DELAY_MS_MAX 500u /* in the outbox; a later LEASE would outlast the wait for it */
#define RANK_FAULTS_MAX 2u
#define LOSSES_MAX (1u << 20) /* commands whose faults are remembered */

typedef struct trm_dealer_message {
    trm_wire_type type;
    uint64_t posted_ns;
    trm_order order;
} message;

static uint64_t key_of(uint32_t task, uint32_t attempt)
{
    return (uint64_t)task << 32 | attempt;
}

static deal *find(const trm_dealer *self, uint32_t task, uint32_t attempt)
{
    return (deal *)(uintptr_t)trm_int_map_get(&self->deals, key_of(task, attempt));
}

/* ---- Messages ---- */

void dealer_post(trm_dealer *self, uint32_t rank, trm_wire_type type, trm_order order)
{
    dealer_outbox *outbox = &self->rank[rank].outbox;
    if (!outbox->count)
        TRM_PUSH(&self->senders, rank);
    TRM_PUSH(outbox, (message){type, self->now_ns, order});
    self->is_out_of_memory |= outbox->failed || self->senders.failed;
}

static void tell(trm_dealer *self, const deal *of, trm_wire_type type)
{
    dealer_post(self, of->rank, type, (trm_order){.task = of->task, .attempt = of->attempt});
}

static bool send_to(trm_dealer *self, uint32_t rank)
{
    dealer_outbox *outbox = &self->rank[rank].outbox;
    message *all = outbox->at;
    size_t count = outbox->count, sent = 0;
    for (size_t end = 0; sent < count; sent = end) {
        trm_writer_reset(&self->frame);
        for (; end < count && all[end].type == all[sent].type && end - sent < FRAME_ORDERS_MAX; end++)
            trm_order_encode(&all[end].order, &self->frame);
        if (all[sent].type == TRM_WIRE_LEASE &&
            self->now_ns - all[end - 1].posted_ns > LEASE_DELAY_MS_MAX * TRM_NS_PER_MS)
            continue;
        if (!trm_writer_ok(&self->frame) ||
            !self->config.ops->send(self->config.context, rank, all[sent].type, &self->frame))
            break;
    }
    outbox->count -= sent;
    if (sent)
        memmove(all, all + sent, outbox->count * sizeof *all);
    return sent;
}

bool dealer_send(trm_dealer *self)
{
    size_t kept = 0;
    bool any = false;
    TRM_FOR_EACH (rank, &self->senders) {
        any |= send_to(self, *rank);
        if (self->rank[*rank].outbox.count)
            self->senders.at[kept++] = *rank;
    }
    self->senders.count = kept;
    return any;
}

/* ---- Deals ---- */

static deal *add(trm_dealer *self, uint32_t rank, const trm_order *order, const trm_lot *lot)
{
    dealer_rank *on = &self->rank[rank];
    deal *made = malloc(sizeof *made);
    if (!made || !trm_int_map_put(&self->deals, key_of(order->task, order->attempt), (uintptr_t)made)) {
        free(made);
        self->is_out_of_memory = true;
        return NULL;
    }
    *made = (deal){.lot = *lot,
                   .task = order->task,
                   .attempt = order->attempt,
                   .rank = rank,
                   .halts_on = order->command.halts_on,
                   .since_ns = self->now_ns,
                   .previous = on->last};
    made->lot.count = 1;
    *(on->last ? &on->last->next : &on->first) = made;
    on->last = made;
    amount_add(&on->used, lot->needs, 1);
    on->dealt++;
    self->status.dealt++;
    return made;
}

static void take_off_rank(trm_dealer *self, deal *done)
{
    dealer_rank *on = &self->rank[done->rank];
    *(done->previous ? &done->previous->next : &on->first) = done->next;
    *(done->next ? &done->next->previous : &on->last) = done->previous;
    amount_add(&on->used, done->lot.needs, -1);
    on->dealt--;
    self->status.dealt--;
    self->displaced -= done->is_displaced;
    self->is_plan_due = true;
}

static void forget(trm_dealer *self, deal *done)
{
    trm_int_map_remove(&self->deals, key_of(done->task, done->attempt));
    free(done);
}

static void stop(trm_dealer *self, deal *running, uint64_t how)
{
    if (how <= running->stopped)
        return;
    running->stopped = (uint8_t)how;
    tell(self, running, how == TRM_STOPPED_NOW ? TRM_WIRE_CANCEL : TRM_WIRE_RECALL);
}

static void displace(trm_dealer *self, deal *running)
{
    if (running->is_displaced)
        return;
    self->displaced++;
    running->is_displaced = true;
    running->stopped = TRM_STOPPED_NOW;
    tell(self, running, TRM_WIRE_KILL);
}

static bool is_ruled_out(const trm_exchange_request *request, const trm_exchange_answer *answer,
                         const deal *running)
{
    if (answer->was_evicted)
        return true;
    if (!request->reconciles || running->is_unchecked)
        return false;
    return trm_int_map_get(&answer->unheld, running->lot.first) ||
           running->lot.attempt < trm_int_map_get(&request->kept, running->lot.first);
}

void dealer_deal(trm_dealer *self, uint32_t rank, const trm_lot *lot)
{
    trm_order order = {.has_command = true,
                       .attempt = (uint32_t)self->config.by.term,
                       .command = {.ref = lot->first,
                                   .list = lot->list,
                                   .needs = lot->needs,
                                   .rank = (uint16_t)rank,
                                   .attempt = lot->attempt,
                                   .failures = lot->failures,
                                   .may_move = lot->placement.may_move}};
    do
        order.task = TRM_COMMAND_TASKS_FIRST + self->next_task++ % (TRM_COMMAND_TASKS_FIRST / 2);
    while (find(self, order.task, order.attempt));
    if (self->status.dealt + self->counted + 1 >= self->halt_margin)
        order.command.halts_on = lot->halts_on;
    dealer_lease(self, rank);
    if (add(self, rank, &order, lot))
        dealer_post(self, rank, TRM_WIRE_ORDER, order);
}

void dealer_stock(trm_dealer *self, const trm_lot *lot)
{
    TRM_PUSH(&self->stock, *lot);
    self->is_out_of_memory |= self->stock.failed;
    self->is_stock_sorted = false;
}

void dealer_return(trm_dealer *self, trm_queue_ref first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        trm_put_varint(&self->returns, first + i);
    self->is_out_of_memory |= !trm_writer_ok(&self->returns);
}

void dealer_settle(trm_dealer *self, const trm_exchange_answer *answer)
{
    bool stops_any = answer->was_evicted || self->broker->request.reconciles || answer->stopped.count;
    if (answer->was_evicted && (self->status.dealt > self->displaced || self->recording))
        trm_warn("this allocation was silent for too long, and has lost its commands to others: "
                 "if it was suspended, check the files that they write in place");
    for (uint32_t i = 0; stops_any && i < self->config.ranks; i++)
        for (deal *running = self->rank[i].last; running; running = running->previous) {
            if (is_ruled_out(&self->broker->request, answer, running))
                displace(self, running);
            stop(self, running, trm_int_map_get(&answer->stopped, trm_queue_ref_id(running->lot.first)));
        }
    while (self->recording) {
        deal *done = self->recording;
        self->recording = done->next;
        self->counted -= done->counts;
        self->rank[done->rank].pauses -= done->halts_on != 0;
        tell(self, done, TRM_WIRE_ACK);
        forget(self, done);
    }
}

/* ---- Reports ---- */

static void record(trm_dealer *self, deal *done, const trm_queue_result *result)
{
    trm_queue_result_encode(result, &self->results);
    self->is_out_of_memory |= !trm_writer_ok(&self->results);
    trm_int_map_remove(&self->losses, result->ref);
    done->is_reported = true;
    done->counts = trm_queue_halt_counts(done->lot.halts_on, result);
    done->halts_on = done->counts ? done->halts_on : 0;
    done->next = self->reported;
    self->reported = done;
    self->counted += done->counts;
    self->rank[done->rank].pauses += done->halts_on != 0;
    self->status.results++;
}

static void take_result(trm_dealer *self, deal *done, const trm_queue_result *result)
{
    dealer_rank *on = &self->rank[done->rank];
    uint64_t us = result->took_us < UINT32_MAX ? result->took_us + 1 : UINT32_MAX;
    on->mean_us = on->mean_us ? (7 * on->mean_us + us) / 8 : us;
    uint64_t ns = result->took_us * 1000 + 1;
    if (!self->shortest_ns || ns < self->shortest_ns)
        self->shortest_ns = ns;
    on->has_finished = true;
    on->faults = 0;
    dealer_count_ended(self, done->lot.needs);
    record(self, done, result);
}

/* Returns whether this was the command's last attempt. */
static bool count_loss(trm_dealer *self, const deal *lost)
{
    uint64_t losses = trm_int_map_get(&self->losses, lost->lot.first) + 1;
    if (self->losses.count == LOSSES_MAX)
        trm_int_map_close(&self->losses);
    self->is_out_of_memory |= !trm_int_map_put(&self->losses, lost->lot.first, losses);
    return losses >= self->config.attempts_max;
}

static void put_attempt(trm_dealer *self, const deal *of, trm_queue_result record)
{
    snprintf(record.host, sizeof record.host, "%s",
             self->config.ops->host_of(self->config.context, of->rank));
    trm_queue_result_encode(&record, &self->results);
    self->is_out_of_memory |= !trm_writer_ok(&self->results);
}

/* The next reconciliation decides what becomes of the command. */
static void interrupt(trm_dealer *self, const deal *lost, trm_queue_cause cause, uint8_t signal)
{
    trm_queue_result record = {
        .ref = lost->lot.first, .attempt = lost->lot.attempt, .cause = (uint8_t)cause, .signal = signal};
    put_attempt(self, lost, record);
    self->must_reconcile = true;
    if (cause != TRM_CAUSE_UNSAVED) /* its journal may have the result, or where its output is */
        self->rank[lost->rank].is_accounted = false;
}

static void pause_rank(trm_dealer *self, dealer_rank *rank, uint64_t ms)
{
    rank->mean_us = 0;
    if (rank->pause_ns < self->now_ns + ms * TRM_NS_PER_MS)
        rank->pause_ns = self->now_ns + ms * TRM_NS_PER_MS;
}

static void end_dealing(trm_dealer *self, const trm_report *report)
{
    if (self->status.state)
        return;
    self->status.state = TRM_DEALING_FAULT;
    self->status.why = (trm_status)report->status;
    trm_err_set(&self->status.err, self->status.why, "%.*s", (int)report->text_len,
                report->text_len ? report->text : "");
}

/* A file has failed the rank. If that has never run a command, its host is the likelier cause. */
static void take_fault(trm_dealer *self, const deal *failed, const trm_report *report)
{
    dealer_rank *on = &self->rank[failed->rank];
    trm_err why;
    snprintf(why.text, sizeof why.text, "%.*s", (int)report->text_len, report->text_len ? report->text : "");
    on->faults += self->now_ns >= on->pause_ns;
    pause_rank(self, on, FAULT_PAUSE_MS);
    bool is_last = on->faults >= RANK_FAULTS_MAX &&
                   !self->config.ops->exclude(self->config.context, failed->rank, why.text);
    if ((on->has_finished || is_last) && count_loss(self, failed))
        end_dealing(self, report);
}

/* An adopted command may be on another rank too, and one may turn out not to be held. */
static void take_unbegun(trm_dealer *self, const deal *done)
{
    if (done->is_adopted || self->is_reconciling)
        self->must_reconcile = true;
    else
        dealer_stock(self, &done->lot);
}

/* The stock does not know of the bad host yet, so a reconciliation returns it. */
static void take_moved(trm_dealer *self, const deal *done, const trm_queue_result *attempt,
                       const trm_report *report)
{
    dealer_rank *on = &self->rank[done->rank];
    put_attempt(self, done, *attempt);
    self->must_reconcile |= done->is_adopted || (attempt->cause == TRM_CAUSE_UNFIT && self->stock.count);
    self->is_claim_urgent = true;
    if (attempt->cause == TRM_CAUSE_UNFIT && report->text_len && !on->has_warned) {
        trm_warn("%.*s", (int)report->text_len, report->text);
        on->has_warned = true;
    }
    pause_rank(self, on, FAULT_PAUSE_MS);
}

/* A report without success has a record if its command moves to another host, or has surely not begun. */
static void take_outcome(trm_dealer *self, deal *done, const trm_report *report)
{
    trm_queue_result result;
    trm_reader in = {0};
    if (report->result_len)
        trm_reader_init(&in, report->result, report->result_len);
    bool has_record = trm_queue_result_next(&result, &in) && result.ref == done->lot.first;
    switch (report->status) {
    case TRM_OK:
        if (has_record)
            take_result(self, done, &result);
        else
            interrupt(self, done, TRM_CAUSE_UNSAVED, 0);
        break;
    case TRM_EFENCED:
        interrupt(self, done, TRM_CAUSE_CANCELLED, 0);
        break;
    case TRM_AGAIN:
    case TRM_EPEER:
        pause_rank(self, &self->rank[done->rank], GIVEN_BACK_PAUSE_MS);
        if (has_record)
            take_moved(self, done, &result, report);
        else
            take_unbegun(self, done);
        break;
    case TRM_EKERNEL: /* its executor has died */
    case TRM_ELIMIT:
    case TRM_ETIMEOUT:
        interrupt(self, done, TRM_CAUSE_DIED, SIGKILL);
        break;
    case TRM_EUSAGE: /* a watcher has found a conflict, or is missing; no other attempt would fare better */
        end_dealing(self, report);
        interrupt(self, done, TRM_CAUSE_CANCELLED, 0);
        break;
    default:
        take_fault(self, done, report);
        if (has_record)
            take_unbegun(self, done);
        else
            interrupt(self, done, TRM_CAUSE_UNSAVED, 0);
    }
}

/* The dealer counts shares, but only the rank knows their devices. An order that it cannot start would hold
 * back those behind it, so it gets no such order again until a share is freed. */
static void note_gpus(trm_dealer *self, const deal *done, const trm_report *report)
{
    dealer_rank *on = &self->rank[done->rank];
    int32_t gpus = done->lot.needs.gpus;
    if (self->config.gpu_shares < 2 || !gpus)
        return;
    if (report->status != TRM_AGAIN || on->used.gpus < self->config.gpu_shares)
        on->gpus_refused = 0;
    else if (gpus > 1 && (!on->gpus_refused || gpus < on->gpus_refused))
        on->gpus_refused = gpus;
}

void trm_dealer_report(trm_dealer *self, uint32_t rank, const trm_report *report, uint64_t now_ns)
{
    deal *done = find(self, report->task, report->attempt);
    self->now_ns = now_ns;
    if (!done)
        dealer_post(self, rank, TRM_WIRE_ACK, (trm_order){.task = report->task, .attempt = report->attempt});
    if (!done || done->is_reported || done->rank != rank)
        return;
    take_off_rank(self, done);
    note_gpus(self, done, report);
    if (!done->is_displaced)
        take_outcome(self, done, report);
    if (done->is_reported)
        return;
    tell(self, done, TRM_WIRE_ACK);
    forget(self, done);
}

/* ---- Ranks ---- */

void trm_dealer_hello(trm_dealer *self, uint32_t rank, trm_needs capacity)
{
    self->rank[rank].capacity = capacity;
    self->rank[rank].host = trm_queue_host_key(self->config.ops->host_of(self->config.context, rank));
}

void trm_dealer_resync(trm_dealer *self, uint32_t rank, const trm_order *order)
{
    self->is_plan_due = true;
    self->rank[rank].has_resynced |= !order;
    if (!order) /* a rank that was lost may have finished commands that were taken from it */
        self->rank[rank].is_accounted |= !self->has_begun || !(self->must_reconcile || self->is_reconciling);
    if (!order || !order->has_command || find(self, order->task, order->attempt))
        return;
    const trm_command_order *command = &order->command;
    trm_lot lot = {.first = command->ref,
                   .list = command->list,
                   .needs = command->needs,
                   .attempt = command->attempt,
                   .halts_on = command->halts_on};
    deal *adopted = add(self, rank, order, &lot);
    if (!adopted)
        return;
    adopted->is_adopted = true;
    if (self->has_begun && (self->rank[rank].has_resynced || !self->awaits_ranks)) {
        displace(self, adopted);
        return;
    }
    adopted->is_unchecked = self->must_reconcile = true;
    self->rank[rank].checked_after = self->reconciliations + 1;
}

bool trm_dealer_awaits(trm_dealer *self, uint32_t rank, const trm_report *report)
{
    const deal *open = find(self, report->task, report->attempt);
    return open && !open->is_reported && !open->is_displaced && open->rank == rank;
}

bool trm_dealer_has_dealt(const trm_dealer *self, uint32_t rank)
{
    return self->rank[rank].dealt;
}

/* Those that a rank has in advance do not run yet. */
uint32_t trm_dealer_longest(const trm_dealer *self, trm_dealt_command *out, uint32_t most)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->config.ranks; i++) {
        int32_t cores = self->rank[i].capacity.cores;
        for (const deal *running = self->rank[i].first; running && cores > 0; running = running->next) {
            uint32_t place = count;
            while (place && running->since_ns < out[place - 1].since_ns)
                place--;
            if (place == most)
                break;
            count += count < most;
            memmove(out + place + 1, out + place, (count - 1 - place) * sizeof *out);
            out[place] = (trm_dealt_command){running->lot.first, i, running->since_ns};
            cores -= running->lot.needs.cores;
        }
    }
    return count;
}

void trm_dealer_cancel_all_but(trm_dealer *self, uint32_t rank, uint32_t kept)
{
    for (deal *running = self->rank[rank].last; running; running = running->previous)
        if (running->task != kept)
            stop(self, running, TRM_STOPPED_NOW);
    send_to(self, rank);
}

void dealer_take_back(trm_dealer *self, uint32_t rank)
{
    dealer_rank *on = &self->rank[rank];
    on->has_strays |= on->dealt > 0;
    for (deal *lost = on->first, *next; lost; lost = next) {
        next = lost->next;
        take_off_rank(self, lost);
        if (!lost->is_displaced)
            interrupt(self, lost, on->lost_to, 0);
        forget(self, lost);
    }
    on->lost_to = TRM_CAUSE_NONE;
    self->is_plan_due = true;
}
