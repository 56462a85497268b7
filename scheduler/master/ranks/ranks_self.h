/* Private to ranks.c, ranks_health.c, ranks_hosts.c and ranks_messages.c. */
#ifndef TRM_SCHEDULER_MASTER_RANKS_RANKS_SELF_H
#define TRM_SCHEDULER_MASTER_RANKS_RANKS_SELF_H

#include "jobs/model/stages/placement.h"
#include "scheduler/master/ranks/ranks.h"
#include "scheduler/master/ranks/team_order.h"

typedef struct rank {
    trm_rank is;            /* the public part; comes first */
    uint64_t fetched_bytes; /* in the sum; outlasts the pulse of a rank that leaves */
    bool dead;              /* its process is gone: it never comes back */
    bool suspected;         /* another rank reported it dead, perhaps wrongly */
    bool greeted;           /* has sent HELLO to this master */
    bool end_due;
    uint8_t updates;  /* as in trm_wire_header */
    bool needs_setup; /* an UPDATE will not do */
    bool wants;       /* wants tasks: it is in `wanting` */
    uint8_t news;
    const char *news_why;
    uint64_t heard_ns, setup_ns;
    trm_update_mark sent;  /* in SETUP, since its last HELLO */
    uint64_t full_ns;      /* since when sends to it fail; 0: they succeed */
    uint32_t refusals;     /* pauses in a row */
    uint32_t false_alarms; /* SILENT: of all ranks, when it became so */
    trm_status unfit;
    char *text; /* why it is unfit or blocked */
    char *host_name, *run_store;
} rank;

struct trm_ranks {
    const trm_turn *turn;
    trm_events *events;
    uint32_t count;
    trm_team_order *order;
    rank *at;
    trm_ranks_sum sum;
    uint32_t *host_first;  /* by host number: head of the host's rank list */
    uint32_t *host_table;  /* hashed by name: host number + 1, or 0 if empty */
    uint32_t host_room;    /* a power of 2, at least twice the ranks */
    uint32_t named;        /* ranks whose host is known */
    bool is_resynced;      /* all ranks have resynced, or the wait timed out */
    uint32_t false_alarms; /* SILENT ranks that came back; those of one incident count once */
    bool any_setup_due;
    uint32_t setup_at; /* rank at which the next step resumes sending SETUP */
    uint64_t pulse_ns, look_ns;
    bool all_want;
    uint32_t *wanting, *taken; /* ranks */
    uint32_t wanting_count;
    uint32_t *news; /* ranks with pending events */
    uint32_t news_count;
    trm_writer frame;       /* being composed */
    trm_writer other_frame; /* that must go first */
    trm_setup setup;        /* borrows the job's lists */
};

bool trm_ranks_name_rank(trm_ranks *self, uint32_t number, const char *host, const char *run_store);
bool trm_ranks_is_asleep(const trm_ranks *self, uint32_t number);
void trm_ranks_look_step(trm_ranks *self, uint64_t *wake_ns);

#endif
