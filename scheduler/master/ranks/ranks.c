/* See ranks.h. */
#include "scheduler/master/ranks/ranks_self.h"

#include <stdlib.h>

/* ---- Creation -------------------------------------------------------------------------------- */

trm_status trm_ranks_create(trm_ranks **out, const trm_turn *turn, trm_events *events, trm_err *err)
{
    uint32_t ranks = turn->config->ranks;
    trm_ranks *self = calloc(1, sizeof *self);
    if (self) {
        *self = (trm_ranks){.turn = turn, .events = events, .count = ranks, .host_room = 2};
        while (self->host_room < 2 * ranks)
            self->host_room *= 2;
        self->at = calloc(ranks, sizeof *self->at);
        self->order = trm_team_order_create(turn->config->patrons, ranks);
        self->host_first = malloc(ranks * sizeof *self->host_first);
        self->host_table = calloc(self->host_room, sizeof *self->host_table);
        self->wanting = malloc(ranks * sizeof *self->wanting);
        self->taken = malloc(ranks * sizeof *self->taken);
        self->news = malloc(ranks * sizeof *self->news);
    }
    if (!self || !self->at || !self->order || !self->host_first || !self->host_table || !self->wanting ||
        !self->taken || !self->news) {
        trm_ranks_destroy(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory for a master of %u ranks", ranks);
    }
    for (uint32_t i = 0; i < ranks; i++)
        self->at[i].is.host = TRM_RANK_NONE;
    for (uint32_t i = 0; i < ranks; i++) {
        bool lends = self->order[i].working_rank != i && !trm_table_member(turn->table, turn->epoch, i);
        self->at[i].is.state = lends ? TRM_RANK_LENDING : TRM_RANK_ABSENT;
        self->sum.absent += !lends;
    }
    *out = self;
    return TRM_OK;
}

void trm_ranks_destroy(trm_ranks *self)
{
    if (!self)
        return;
    for (uint32_t i = 0; self->at && i < self->count; i++) {
        free(self->at[i].text);
        free(self->at[i].host_name);
        free(self->at[i].run_store);
    }
    free(self->at);
    free(self->order);
    free(self->host_first);
    free(self->host_table);
    free(self->wanting);
    free(self->taken);
    free(self->news);
    trm_writer_close(&self->frame);
    trm_writer_close(&self->other_frame);
    free(self);
}

const trm_rank *trm_ranks_at(const trm_ranks *self, uint32_t number)
{
    return &self->at[number].is;
}

const trm_ranks_sum *trm_ranks_sums(const trm_ranks *self)
{
    return &self->sum;
}

/* ---- Ranks that want tasks ------------------------------------------------------------------- */

void trm_ranks_want(trm_ranks *self, uint32_t number)
{
    if (!self->at[number].wants)
        self->wanting[self->wanting_count++] = number;
    self->at[number].wants = true;
}

void trm_ranks_all_want(trm_ranks *self)
{
    self->all_want = true;
}

bool trm_ranks_any_wants(const trm_ranks *self)
{
    return self->all_want || self->wanting_count;
}

uint32_t trm_ranks_take_wanting(trm_ranks *self, const uint32_t **out)
{
    uint32_t count = self->wanting_count, *list = self->wanting;
    for (uint32_t i = 0; i < count; i++)
        self->at[list[i]].wants = false;
    if (self->all_want) {
        count = self->count;
        for (uint32_t i = 0; i < count; i++)
            list[i] = i;
    }
    self->wanting = self->taken;
    self->taken = list;
    self->wanting_count = 0;
    self->all_want = false;
    *out = list;
    return count;
}
