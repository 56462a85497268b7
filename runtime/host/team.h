/* Where a host has many ranks, neighbours form a *team* before MPI starts. Its first rank is the *working
 * rank*, which runs the executors of all. The others lend it their cores, memory and environment, and sleep
 * (rank/lending.h). Each lender has a local socket to its working rank, which closes when either dies.
 * Whatever goes wrong here, a rank simply works alone.
 *
 *     lender ── offer, surroundings, environment ──▶ working rank
 *     lender ◀── its rank, or the socket closes ──── working rank */
#ifndef TRM_RUNTIME_HOST_TEAM_H
#define TRM_RUNTIME_HOST_TEAM_H

#include "runtime/host/topology.h"

#define TRM_TEAM_RANKS_MAX 16u
#define TRM_TEAMLESS_RANKS_MAX 8u /* of a host */
#define TRM_TEAM_WAIT_MS 5000u    /* for ranks that start late, or cannot reach each other */

typedef struct trm_team_member {
    uint32_t rank, local_rank;
    uint64_t pid;
    int fd;
    char **variables; /* a lender's environment for user code (environment.h); the team owns it */
} trm_team_member;

typedef struct trm_team {
    /* Set by the caller, who zeroes the rest. */
    uint64_t launch; /* the same for all ranks of the launch, and only for those */
    uint32_t rank, ranks;
    uint32_t working_ranks_min; /* of the launch */
    bool may_lend;

    bool is_lender; /* then its only other member is the working rank */
    unsigned count;
    trm_team_member member[TRM_TEAM_RANKS_MAX];
    bool has_advised; /* then `advice_fd` keeps the other working ranks from doing so */
    int advice_fd;
} trm_team;

/* Sets the local ranks [*first, *end) that belong to one team with `local_rank`. */
void trm_team_bounds(const trm_team *self, uint32_t local_rank, uint32_t local_ranks, uint32_t *first,
                     uint32_t *end);

/* Meets the others, and adds the cores of lenders to `topology`. Only ranks with the same surroundings
 * (surroundings.h) and `terms` join; with terms of 0, none does. If surroundings keep ranks of the first host
 * apart, one working rank says so. */
void trm_team_form(trm_team *self, trm_topology *topology, uint32_t local_rank, uint32_t local_ranks,
                   uint32_t terms);

/* Leaves a team without other members. */
void trm_team_close(trm_team *self);

#endif
