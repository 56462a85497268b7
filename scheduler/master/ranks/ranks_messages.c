/* Sends SETUP, UPDATE, orders, LEADS and END to the ranks. See ranks.h. */
#include "scheduler/master/ranks/ranks_self.h"

#define STEP_SETUPS_MAX 256u /* so that a step stays far shorter than an election */

/* ---- Sending frames -------------------------------------------------------------------------- */

trm_writer *trm_ranks_frame(trm_ranks *self, trm_wire_type type)
{
    trm_wire_header header = {.type = (uint8_t)type, .epoch = self->turn->epoch, .term = self->turn->term};
    trm_wire_begin(&self->frame, &header);
    return &self->frame;
}

trm_status trm_ranks_send(trm_ranks *self, uint32_t to)
{
    const trm_outbox *outbox = &self->turn->config->outbox;
    trm_wire_seal(&self->frame);
    if (!trm_writer_ok(&self->frame))
        return TRM_AGAIN; /* no memory now */
    trm_status status = outbox->send(outbox->context, to, self->frame.data, self->frame.len);
    uint64_t *full_ns = &self->at[to].full_ns;
    *full_ns = status == TRM_OK ? 0 : *full_ns ? *full_ns : self->turn->now_ns;
    return status;
}

/* ---- SETUP ------------------------------------------------------------------------------------- */

void trm_ranks_set_up(trm_ranks *self, uint32_t number)
{
    trm_rank *at = &self->at[number].is;
    if (at->resynced || !at->resync_ns)
        at->resync_ns = self->turn->now_ns;
    at->resynced = false;
    at->setup_due = self->any_setup_due = self->at[number].needs_setup = true;
}

void trm_ranks_update_all(trm_ranks *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (self->at[i].is.state == TRM_RANK_READY)
            self->at[i].is.setup_due = self->any_setup_due = true;
}

void trm_ranks_keep(trm_ranks *self, const trm_stage_set *stages)
{
    const trm_stages *all = &self->turn->job->stages;
    bool frees_runs = false;
    for (uint32_t i = all->count; trm_stage_set_previous(&self->setup.kept, &i);)
        frees_runs |= all->at[i].partitions && !trm_stage_set_has(stages, i);
    if (frees_runs)
        trm_ranks_update_all(self);
    self->setup.drops_runs = true;
    trm_stage_set_copy(&self->setup.kept, stages);
}

void trm_ranks_set_up_all(trm_ranks *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (self->at[i].is.state == TRM_RANK_READY)
            trm_ranks_set_up(self, i);
}

static void put_setup_head(trm_ranks *self, uint32_t number, trm_writer *frame)
{
    trm_setup *setup = &self->setup;
    uint32_t first = self->host_first[self->at[number].is.host];
    setup->mark = self->turn->config->mark;
    setup->plan_crc = self->turn->job->identity.plan_crc;
    setup->rules = self->turn->config->submission->rules;
    setup->split_points_crc = self->turn->job->split_points_crc;
    setup->ranks = self->count;
    setup->hosts = self->sum.hosts + (self->named < self->count); /* the rest may be elsewhere */
    setup->peers_count = 0;
    for (uint32_t i = first; i != TRM_RANK_NONE; i = self->at[i].is.next_on_host)
        setup->peers_count++;
    trm_setup_encode_head(setup, frame);
    for (uint32_t i = first; i != TRM_RANK_NONE; i = self->at[i].is.next_on_host)
        trm_setup_encode_peer(i, self->order[i].position, self->order[i].lenders, self->at[i].run_store,
                              frame);
}

/* Sends a SETUP or an UPDATE. Returns false if the send must be retried, or if more frames must follow. */
static bool send_setup(trm_ranks *self, uint32_t number)
{
    rank *to = &self->at[number];
    trm_update_mark sent = to->sent;
    trm_writer *frame = trm_ranks_frame(self, to->needs_setup ? TRM_WIRE_SETUP : TRM_WIRE_UPDATE);
    if (to->needs_setup)
        put_setup_head(self, number, frame);
    self->setup.stages = self->turn->job->stages;
    self->setup.calls = self->turn->job->calls;
    trm_setup_encode_tail(&self->setup, &sent, frame);
    if (trm_ranks_send(self, number) != TRM_OK)
        return false;
    to->sent = sent;
    to->updates = to->needs_setup ? 0 : to->updates + 1;
    if (to->needs_setup) {
        to->is.resynced = false; /* any RESYNC so far answered the previous SETUP */
        to->setup_ns = self->turn->now_ns;
        to->needs_setup = !sent.is_whole;
    }
    return sent.is_whole;
}

static void swap_frames(trm_ranks *self)
{
    trm_writer frame = self->frame;
    self->frame = self->other_frame;
    self->other_frame = frame;
}

trm_status trm_ranks_send_orders(trm_ranks *self, uint32_t to)
{
    const trm_table_job *job = self->turn->job;
    bool is_informed =
        trm_update_mark_equals(self->at[to].sent, trm_update_mark_of(&job->stages, &job->calls));
    if (!is_informed) {
        swap_frames(self);
        is_informed = send_setup(self, to);
        swap_frames(self);
    }
    trm_wire_set_updates(&self->frame, self->at[to].updates);
    return is_informed ? trm_ranks_send(self, to) : TRM_AGAIN;
}

/* When thousands of ranks join at once, only some SETUPs are sent per step. */
static bool setup_step(trm_ranks *self, uint64_t *wake_ns)
{
    bool any = false, left = false;
    uint32_t setups = 0, begin = self->setup_at;
    for (uint32_t i = 0; i < self->count; i++) {
        uint32_t number = (begin + i) % self->count;
        trm_rank *at = &self->at[number].is;
        if (!at->setup_due || at->state != TRM_RANK_READY)
            continue;
        if (setups == STEP_SETUPS_MAX) {
            self->setup_at = number; /* so that ranks with full queues do not starve others */
            left = true;
            break;
        }
        setups++;
        trm_update_mark before = self->at[number].sent;
        at->setup_due = !send_setup(self, number);
        any |= !at->setup_due || !trm_update_mark_equals(self->at[number].sent, before);
        left |= at->setup_due;
        trm_ranks_want(self, number);
    }
    self->any_setup_due = left;
    if (left)
        trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    return any;
}

/* ---- Stepping -------------------------------------------------------------------------------------- */

static void compose_leads(trm_ranks *self)
{
    const trm_master_config *config = self->turn->config;
    trm_leads leads = {.is_saving = self->turn->is_saving};
    for (uint32_t i = 0; i < self->count && leads.voters < TRM_LEADS_VOTERS_MAX; i++)
        if (config->is_voter && config->is_voter(config->is_voter_context, i))
            leads.voter[leads.voters++] = i;
    trm_leads_encode(&leads, trm_ranks_frame(self, TRM_WIRE_LEADS));
}

/* Sends LEADS to the master's own rank too, so that it notices the silence if it stops leading. */
static bool pulse_step(trm_ranks *self, uint64_t *wake_ns)
{
    bool due = self->turn->now_ns >= self->pulse_ns;
    if (due) {
        compose_leads(self);
        for (uint32_t i = 0; i < self->count; i++)
            if (self->at[i].is.state != TRM_RANK_GONE && !trm_ranks_is_asleep(self, i))
                trm_ranks_send(self, i); /* dropping one on a full queue is harmless */
        self->pulse_ns = trm_turn_in(self->turn, TRM_MASTER_PULSE_MS);
    }
    trm_wake_at(wake_ns, self->pulse_ns);
    return due;
}

bool trm_ranks_step(trm_ranks *self, uint64_t *wake_ns)
{
    bool any = pulse_step(self, wake_ns);
    trm_ranks_look_step(self, wake_ns);
    if (trm_turn_runs(self->turn) && self->any_setup_due)
        any |= setup_step(self, wake_ns);
    return any;
}

/* ---- END, BYE --------------------------------------------------------------------------------------- */

void trm_ranks_end(trm_ranks *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        self->at[i].end_due = self->at[i].is.state != TRM_RANK_GONE && !trm_ranks_is_asleep(self, i);
}

bool trm_ranks_say_end(trm_ranks *self, const trm_end *end, uint64_t *wake_ns)
{
    bool any = false, composed = false;
    for (uint32_t i = 0; i < self->count; i++) {
        if (!self->at[i].end_due)
            continue;
        if (!composed)
            trm_end_encode(end, trm_ranks_frame(self, TRM_WIRE_END));
        composed = true;
        self->at[i].end_due = trm_ranks_send(self, i) != TRM_OK;
        any |= !self->at[i].end_due;
        if (self->at[i].end_due)
            trm_wake_at(wake_ns, trm_turn_in(self->turn, TRM_SEND_AGAIN_MS));
    }
    return any;
}

static bool is_awaited(const rank *at, bool absent)
{
    if (at->is.state == TRM_RANK_ABSENT)
        return at->end_due || absent;
    return trm_rank_serves(&at->is);
}

uint32_t trm_ranks_awaited(const trm_ranks *self, bool absent)
{
    uint32_t awaited = 0;
    for (uint32_t i = 0; i < self->count; i++)
        awaited += is_awaited(&self->at[i], absent);
    return awaited;
}

void trm_ranks_end_again(trm_ranks *self, bool absent)
{
    for (uint32_t i = 0; i < self->count; i++)
        self->at[i].end_due |= is_awaited(&self->at[i], absent);
}
