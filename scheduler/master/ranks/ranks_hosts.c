/* The table of hosts, and where each rank is. See ranks.h. */
#include "scheduler/master/ranks/ranks_self.h"

#include "runtime/base/crc32c.h"

#include <stdlib.h>
#include <string.h>

/* Returns the host's slot in the hash table, or the empty slot for inserting it. */
static uint32_t *host_place(const trm_ranks *self, const char *name)
{
    for (uint32_t at = trm_crc32c(0, name, strlen(name));; at++) {
        uint32_t *place = &self->host_table[at & (self->host_room - 1)];
        if (!*place || strcmp(self->at[self->host_first[*place - 1]].host_name, name) == 0)
            return place;
    }
}

uint32_t trm_ranks_on_host(const trm_ranks *self, const char *name)
{
    uint32_t host = *host_place(self, name);
    return host ? self->host_first[host - 1] : TRM_RANK_NONE;
}

static void number_host(trm_ranks *self, uint32_t number)
{
    rank *at = &self->at[number];
    uint32_t *place = host_place(self, at->host_name);
    if (!*place) {
        self->host_first[self->sum.hosts] = TRM_RANK_NONE;
        *place = ++self->sum.hosts;
    }
    at->is.host = *place - 1;
    at->is.next_on_host = self->host_first[at->is.host];
    self->host_first[at->is.host] = number;
    self->named += self->order[number].working_rank == number ? 1 + self->order[number].lenders : 0;
}

bool trm_ranks_name_rank(trm_ranks *self, uint32_t number, const char *host, const char *run_store)
{
    rank *at = &self->at[number];
    at->host_name = strdup(host);
    at->run_store = strdup(run_store[0] == '/' ? run_store : "");
    if (!at->host_name || !at->run_store) {
        free(at->host_name);
        free(at->run_store);
        at->host_name = at->run_store = NULL;
        return false;
    }
    at->is.host_name = at->host_name;
    at->is.run_store = at->run_store;
    number_host(self, number);
    return true;
}

bool trm_ranks_begin(trm_ranks *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        const trm_member *member = trm_table_member(self->turn->table, self->turn->epoch, i);
        if (!member || self->at[i].host_name)
            continue;
        if (!trm_ranks_name_rank(self, i, member->host, member->run_store))
            return false;
        self->at[i].is.pid = member->pid;
    }
    return true;
}

uint32_t trm_ranks_home(const trm_ranks *self, uint32_t number, uint32_t tasks)
{
    uint32_t home = self->order[trm_partition_home(number, tasks, self->count)].rank;
    return self->at[home].host_name ? home : self->order[home].working_rank;
}

const trm_rank *trm_ranks_acting(const trm_ranks *self, uint32_t number)
{
    if (self->at[number].is.state == TRM_RANK_LENDING)
        number = self->order[number].working_rank;
    return &self->at[number].is;
}

uint32_t trm_ranks_alive(const trm_ranks *self)
{
    uint32_t alive = 0;
    for (uint32_t i = 0; i < self->count; i++)
        alive += trm_ranks_acting(self, i)->state == TRM_RANK_READY;
    return alive;
}

/* A message would cost a connection, and the rank would not read it. */
bool trm_ranks_is_asleep(const trm_ranks *self, uint32_t number)
{
    trm_rank_state working = trm_ranks_acting(self, number)->state;
    return self->at[number].is.state == TRM_RANK_LENDING &&
           (working == TRM_RANK_READY || working == TRM_RANK_ABSENT);
}

uint32_t trm_ranks_place(const trm_ranks *self, uint32_t number)
{
    uint32_t host = self->at[number].is.host;
    return self->sum.hosts > 1 && host != TRM_RANK_NONE ? self->count + host : number;
}

const char *trm_ranks_host(const trm_ranks *self, uint32_t number)
{
    if (!self->at[number].host_name)
        number = self->order[number].working_rank;
    if (self->at[number].host_name)
        return self->at[number].host_name;
    const trm_member *member = trm_table_member(self->turn->table, self->turn->epoch, number);
    return member ? member->host : "?"; /* registered with an earlier master */
}
