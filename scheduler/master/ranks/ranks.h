/* The master's view of the ranks, and its messages to them.
 *
 *     ABSENT ── HELLO ──▶ READY ──▶ SILENT ──▶ LOST; heard again in either ──▶ READY (silence.h)
 *        │        └─ its executors cannot work ─▶ UNFIT: it serves its runs ── silent ──▶ LOST
 *        └── no HELLO for TRM_RANK_BEGIN_MS ──▶ LOST
 *
 * A READY rank may be excluded: it serves its runs but gets no tasks. A failing rank is used again when no
 * other can work; an unresponsive one, when it responds.
 *
 * This module records changes as events, which master.c passes to the other modules. */
#ifndef TRM_SCHEDULER_MASTER_RANKS_RANKS_H
#define TRM_SCHEDULER_MASTER_RANKS_RANKS_H

#include "scheduler/master/status/events.h"
#include "scheduler/master/ranks/silence.h"

#define TRM_RANK_BEGIN_MS 30000u /* timeout for a rank's first HELLO */

typedef enum trm_rank_state {
    TRM_RANK_ABSENT = 0, /* has not sent HELLO */
    TRM_RANK_READY,
    TRM_RANK_UNFIT,  /* its executors cannot work; it still serves its runs */
    TRM_RANK_LOST,   /* silent, or its process is gone */
    TRM_RANK_GONE,   /* has sent BYE */
    TRM_RANK_SILENT, /* its work is reassigned, but it is not lost yet */
    TRM_RANK_LENDING /* asleep while its patron works (runtime/host/team.h); afterwards it sends HELLO */
} trm_rank_state;

typedef enum trm_rank_exclusion {
    TRM_RANK_IN_USE = 0,
    TRM_RANK_BAD,     /* it loses messages or lacks files; excluded while other ranks work */
    TRM_RANK_MUTE,    /* alive, but excluded until it answers SETUP */
    TRM_RANK_WAITING, /* excluded until its hung file calls return; the job waits for it if it must */
    TRM_RANK_BLOCKED  /* the same after --io-timeout; the job no longer waits */
} trm_rank_exclusion;

typedef struct trm_rank {
    uint8_t state;        /* trm_rank_state */
    uint8_t excluded;     /* trm_rank_exclusion */
    bool setup_due;       /* or an UPDATE */
    bool resynced;        /* has reported its held attempts since the last SETUP */
    bool is_on_probation; /* and its pauses are so long that the status calls it excluded */
    uint32_t executors;
    uint32_t host;         /* host number; TRM_RANK_NONE: unknown */
    uint32_t next_on_host; /* the next rank of its host; TRM_RANK_NONE: none */
    uint64_t pid;
    const char *host_name, *run_store; /* NULL: unknown */
    uint64_t pause_ns;                 /* refused an order; gets none before this time */
    uint64_t resync_ns;                /* when RESYNC was requested; 0: not requested */
    trm_pulse pulse;
} trm_rank;

typedef struct trm_ranks trm_ranks;

/* Borrows turn and events. TRM_ENOMEM. */
trm_status trm_ranks_create(trm_ranks **out, const trm_turn *turn, trm_events *events, trm_err *err);
void trm_ranks_destroy(trm_ranks *self); /* NULL is fine */
/* Loads the ranks recorded in the job table. Returns false if out of memory. */
bool trm_ranks_begin(trm_ranks *self);
void trm_ranks_note_ready(trm_ranks *self); /* records the ranks that joined before the job began */

const trm_rank *trm_ranks_at(const trm_ranks *self, uint32_t rank);
static inline bool trm_rank_works(const trm_rank *self) /* eligible for orders */
{
    return self->state == TRM_RANK_READY && !self->excluded;
}
static inline bool trm_rank_takes_orders(const trm_rank *self, uint64_t now_ns) /* can take orders now */
{
    return trm_rank_works(self) && self->resynced && !self->setup_due && now_ns >= self->pause_ns;
}
static inline bool trm_rank_answers(const trm_rank *self)
{
    return self->state == TRM_RANK_READY && self->excluded < TRM_RANK_MUTE;
}
static inline bool trm_rank_serves(const trm_rank *self) /* serves its runs */
{
    return self->state == TRM_RANK_READY || self->state == TRM_RANK_UNFIT;
}
/* Whether the rank joined and has since left. */
static inline bool trm_rank_has_left(const trm_rank *self)
{
    return self->host_name && !trm_rank_serves(self) && self->state != TRM_RANK_ABSENT;
}
/* The rank itself, or the patron of a lender, which stands for it. */
const trm_rank *trm_ranks_acting(const trm_ranks *self, uint32_t rank);
uint32_t trm_ranks_alive(const trm_ranks *self); /* the ranks for which that one is READY */

/* The rank that task `number` of a stage with `tasks` prefers (jobs/model/stages/placement.h). */
uint32_t trm_ranks_home(const trm_ranks *self, uint32_t number, uint32_t tasks);

/* A number for the rank's place (tasks/retry_policy.h). The numbers of hosts follow those of ranks, because a
 * second host may join late. */
#define TRM_PLACES_PER_RANK 2u
uint32_t trm_ranks_place(const trm_ranks *self, uint32_t rank);
const char *trm_ranks_host(const trm_ranks *self, uint32_t rank); /* "?": unknown */
/* the host's first rank, or TRM_RANK_NONE */
uint32_t trm_ranks_on_host(const trm_ranks *self, const char *name);

typedef struct trm_ranks_sum {
    uint32_t ready, absent, silent, waiting, hosts;
    uint32_t executors;     /* on ranks that are eligible for orders */
    uint64_t fetched_bytes; /* by all ranks in this launch, as far as their pulses have told */
    uint64_t link_full_ms;  /* the longest that one rank's blocks have queued in the network */
} trm_ranks_sum;
const trm_ranks_sum *trm_ranks_sums(const trm_ranks *self);

/* ---- Messages from ranks ------------------------------------------------------------- */

void trm_ranks_heard(trm_ranks *self, uint32_t from); /* call for every frame */
bool trm_ranks_hello(trm_ranks *self, uint32_t from,
                     const trm_hello *hello); /* returns true for the rank's first HELLO */
void trm_ranks_pulse(trm_ranks *self, uint32_t from, const trm_pulse *pulse);
void trm_ranks_bye(trm_ranks *self, uint32_t from);
void trm_ranks_resynced(trm_ranks *self, uint32_t from); /* the rank has reported all held attempts */
/* Whether dispatch must wait for ranks to report the attempts they hold from an earlier master of this
 * launch. */
bool trm_ranks_await_resync(trm_ranks *self, uint64_t *wake_ns);
/* Another rank reports `rank` as dead. The master keeps the rank if it still hears from it. */
void trm_ranks_suspect(trm_ranks *self, uint32_t rank);
void trm_ranks_dead(trm_ranks *self, uint32_t rank); /* its process is gone: it never comes back */
bool trm_ranks_is_dead(const trm_ranks *self, uint32_t rank);

/* ---- Rank health ------------------------------------------------------------------------ */

void trm_ranks_unfit(trm_ranks *self, uint32_t rank, const char *host, trm_status status, const char *why);
/* Does nothing if no other rank works. */
void trm_ranks_exclude(trm_ranks *self, uint32_t rank, const char *why);
/* Excludes a rank that reports a hung file call, even the last one, and takes back its tasks. Copies `why`.
 */
void trm_ranks_block(trm_ranks *self, uint32_t rank, const char *why);
/* Excludes a rank whose file server may only be recovering. Its attempts go on, and may also start elsewhere.
 */
void trm_ranks_wait_for_file(trm_ranks *self, uint32_t rank, const char *why);
void trm_ranks_use_again(trm_ranks *self, uint32_t rank, const char *why);
void trm_ranks_refused(trm_ranks *self, uint32_t rank,
                       const char *why); /* pauses orders to a rank that refused one */
void trm_ranks_task_done(trm_ranks *self, uint32_t rank);
/* Tells the user that the rank's place is on probation or, if `why` is NULL, that this is over. Says nothing
 * twice. */
void trm_ranks_show_probation(trm_ranks *self, uint32_t rank, const char *why);

/* ---- Messages to ranks --------------------------------------------------------------------- */

/* Begins a frame. Write its body to the returned writer. */
trm_writer *trm_ranks_frame(trm_ranks *self, trm_wire_type type);
/* Sends the current frame; call again to send it to more ranks. TRM_AGAIN: no buffer space now. */
trm_status trm_ranks_send(trm_ranks *self, uint32_t to);
void trm_ranks_set_up(trm_ranks *self, uint32_t rank); /* schedules sending or resending SETUP */
void trm_ranks_set_up_all(trm_ranks *self);
void trm_ranks_update_all(trm_ranks *self); /* schedules an UPDATE */
/* Ranks keep the runs of these stages of a loop, and remove all others. Call it before every step in which
 * they have changed. */
void trm_ranks_keep(trm_ranks *self, const trm_stage_set *stages);
/* Like trm_ranks_send, after the results and values that the rank lacks. */
trm_status trm_ranks_send_orders(trm_ranks *self, uint32_t to);
bool trm_ranks_step(trm_ranks *self, uint64_t *wake_ns);
void trm_ranks_forgive_silence(trm_ranks *self); /* call after the control loop has stalled */

/* Call when the job is over: the ranks that are silent then were lost. */
void trm_ranks_lose_silent(trm_ranks *self);
/* Schedules END for all ranks that are present or may still join. */
void trm_ranks_end(trm_ranks *self);
bool trm_ranks_say_end(trm_ranks *self, const trm_end *end, uint64_t *wake_ns);
/* The number of ranks that have not sent BYE. With `absent`, includes ranks that never joined this master. */
uint32_t trm_ranks_awaited(const trm_ranks *self, bool absent);
void trm_ranks_end_again(trm_ranks *self, bool absent); /* resends END to the awaited ranks */

/* ---- Ranks that want tasks ------------------------------------------------------------------- */

void trm_ranks_want(trm_ranks *self, uint32_t rank);
void trm_ranks_all_want(trm_ranks *self);
bool trm_ranks_any_wants(const trm_ranks *self);
/* Dequeues all ranks that want tasks, in request order or rank order, and returns their count (at most the
 * number of ranks). The caller must requeue any rank it cannot serve yet. */
uint32_t trm_ranks_take_wanting(trm_ranks *self, const uint32_t **out);

/* ---- Rank events ------------------------------------------------------------------------------ */

enum {
    TRM_RANK_EXCLUDED = 1, /* reassign the tasks that wait for this rank */
    TRM_RANK_STOPPED = 2,  /* also reassign its running tasks */
    TRM_RANK_LEFT = 4,     /* also locate its outputs */
    TRM_RANK_BACK = 8      /* the rank may have missed messages */
};
/* Takes the next rank with pending events. Returns false if there is none. */
bool trm_ranks_news(trm_ranks *self, uint32_t *rank, unsigned *news, const char **why);

#endif
