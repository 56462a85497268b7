/* The master's view of the ranks, and its messages to them.
 *
 *     ABSENT ── HELLO ──▶ READY ── silent ──▶ LOST ── heard again ──▶ READY
 *        │        └─ its executors cannot work ─▶ UNFIT: it serves its runs ── silent ──▶ LOST
 *        └── no HELLO for TRM_RANK_BEGIN_MS ──▶ LOST
 *
 * A READY rank may be excluded: it serves its runs but gets no tasks. A failing rank is used again when no
 * other can work; an unresponsive one, when it responds.
 *
 * This module records changes as events, which master.c passes to the other modules. */
#ifndef TRM_SCHEDULER_RANKS_H
#define TRM_SCHEDULER_RANKS_H

#include "scheduler/events.h"

#define TRM_RANK_SILENT_MS 10000u  /* without any frame a rank is given up */
#define TRM_RANK_BEGIN_MS 30000u   /* … for its first HELLO */
#define TRM_RANK_RACES_LOST_MAX 4u /* tasks in a row that others have done before it: it is excluded */
#define TRM_RANK_FAILURES_MAX 8u   /* tasks in a row that fail on a rank and not on others: it is excluded */

typedef enum trm_rank_state {
    TRM_RANK_ABSENT = 0, /* has not said HELLO */
    TRM_RANK_READY,
    TRM_RANK_UNFIT, /* its executors cannot work; what they have made before can be read there */
    TRM_RANK_LOST,  /* silent, or its process is gone */
    TRM_RANK_GONE   /* said BYE */
} trm_rank_state;

typedef enum trm_rank_exclusion {
    TRM_RANK_IN_USE = 0,
    TRM_RANK_BAD, /* its tasks keep failing, or it is slow: until no other rank can work */
    TRM_RANK_MUTE /* it is heard, and does not answer SETUP: until it does */
} trm_rank_exclusion;

typedef struct trm_rank {
    uint8_t state;    /* trm_rank_state */
    uint8_t excluded; /* trm_rank_exclusion */
    bool setup_due;
    bool resynced; /* since the last SETUP it has said which attempts it holds: it may be given orders */
    bool has_done; /* a task, for this master */
    uint32_t executors;
    uint32_t host;         /* number; TRM_RANK_NONE: unknown */
    uint32_t next_on_host; /* the next rank of its host; TRM_RANK_NONE: none */
    uint64_t pid;
    const char *host_name, *run_store; /* NULL: unknown */
    uint64_t pause_ns;                 /* it has refused an order, and gets no other before */
    uint64_t resync_ns;                /* since when it is to say what it holds; 0: it has not been asked */
    uint32_t races_lost;               /* tasks in a row that others have done before it */
    uint32_t failures;                 /* tasks in a row that have failed there … */
    uint32_t failing_ms;               /* … since then (trm_turn_ms) */
    trm_pulse pulse;
} trm_rank;

typedef struct trm_ranks trm_ranks;

/* Borrows turn and events. TRM_ENOMEM. */
trm_status trm_ranks_create(trm_ranks **out, const trm_turn *turn, trm_events *events, trm_err *err);
void trm_ranks_destroy(trm_ranks *self); /* NULL is fine */
/* Takes those that the job table knows; false: no memory. */
bool trm_ranks_begin(trm_ranks *self);
void trm_ranks_note_ready(trm_ranks *self); /* for the record: who was there before the job began */

const trm_rank *trm_ranks_at(const trm_ranks *self, uint32_t rank);
static inline bool trm_rank_works(const trm_rank *self) /* it can be given orders */
{
    return self->state == TRM_RANK_READY && !self->excluded;
}
static inline bool trm_rank_takes_orders(const trm_rank *self, uint64_t now_ns) /* … now */
{
    return trm_rank_works(self) && self->resynced && !self->setup_due && now_ns >= self->pause_ns;
}
static inline bool trm_rank_answers(const trm_rank *self)
{
    return self->state == TRM_RANK_READY && self->excluded != TRM_RANK_MUTE;
}
static inline bool trm_rank_serves(const trm_rank *self) /* its runs */
{
    return self->state == TRM_RANK_READY || self->state == TRM_RANK_UNFIT;
}
/* It was there, and is not any more. */
static inline bool trm_rank_has_left(const trm_rank *self)
{
    return self->host_name && !trm_rank_serves(self) && self->state != TRM_RANK_ABSENT;
}
const char *trm_ranks_host(const trm_ranks *self, uint32_t rank);    /* "?": unknown */
uint32_t trm_ranks_on_host(const trm_ranks *self, const char *name); /* the first one; TRM_RANK_NONE */

typedef struct trm_ranks_sum {
    uint32_t ready, absent, hosts;
    uint32_t executors; /* of those that get orders */
} trm_ranks_sum;
const trm_ranks_sum *trm_ranks_sums(const trm_ranks *self);

/* ---- What ranks say ------------------------------------------------------------------ */

void trm_ranks_heard(trm_ranks *self, uint32_t from); /* anything */
bool trm_ranks_hello(trm_ranks *self, uint32_t from,
                     const trm_hello *hello); /* whether it is the first one */
void trm_ranks_pulse(trm_ranks *self, uint32_t from, const trm_pulse *pulse);
void trm_ranks_bye(trm_ranks *self, uint32_t from);
void trm_ranks_resynced(trm_ranks *self, uint32_t from); /* it has said all that it holds */
/* Whether nothing is to be given out yet, because ranks hold what an earlier master of this launch has
 * ordered. */
bool trm_ranks_await_resync(trm_ranks *self, uint64_t *wake_ns);
/* Another rank says that it has died: a rank that is heard stays. */
void trm_ranks_suspect(trm_ranks *self, uint32_t rank);
void trm_ranks_dead(trm_ranks *self, uint32_t rank); /* its process is gone: it never comes back */
bool trm_ranks_is_dead(const trm_ranks *self, uint32_t rank);

/* ---- What is found out of them ---------------------------------------------------------- */

void trm_ranks_unfit(trm_ranks *self, uint32_t rank, trm_status status, const char *why);
/* Unless no other works. */
void trm_ranks_exclude(trm_ranks *self, uint32_t rank, const char *why);
void trm_ranks_use_again(trm_ranks *self, uint32_t rank, const char *why);
void trm_ranks_refused(trm_ranks *self, uint32_t rank,
                       const char *why);                  /* an order: it gets none for a while */
void trm_ranks_lost_race(trm_ranks *self, uint32_t rank); /* too many: it is excluded */
void trm_ranks_task_done(trm_ranks *self, uint32_t rank);
/* How many in a row have failed there now, each task counted once; 0: it is the same task. */
uint32_t trm_ranks_task_failed(trm_ranks *self, uint32_t rank, uint32_t task);
void trm_ranks_forgive(trm_ranks *self, uint32_t rank); /* one of them fails elsewhere, too */

/* ---- What is said to them ------------------------------------------------------------------ */

/* Begins a frame; its body is put into what is returned. */
trm_writer *trm_ranks_frame(trm_ranks *self, trm_wire_type type);
/* Sends it; to several ranks, if it is called again. TRM_AGAIN: there is no room now. */
trm_status trm_ranks_send(trm_ranks *self, uint32_t to);
void trm_ranks_set_up(trm_ranks *self, uint32_t rank); /* SETUP is to be said, perhaps again */
void trm_ranks_set_up_all(trm_ranks *self);
bool trm_ranks_step(trm_ranks *self, uint64_t *wake_ns);
void trm_ranks_forgive_silence(trm_ranks *self); /* the loop stood still */

/* END is to be said to all that are there, or may come still. */
void trm_ranks_end(trm_ranks *self);
bool trm_ranks_say_end(trm_ranks *self, const trm_end *end, uint64_t *wake_ns);
/* How many have not said BYE. `absent`: those count that have not come to this master. */
uint32_t trm_ranks_awaited(const trm_ranks *self, bool absent);
void trm_ranks_end_again(trm_ranks *self, bool absent); /* to those */

/* ---- Who wants tasks ------------------------------------------------------------------------- */

void trm_ranks_want(trm_ranks *self, uint32_t rank);
void trm_ranks_all_want(trm_ranks *self);
bool trm_ranks_any_wants(const trm_ranks *self);
/* Takes all that want now, in the order in which they began to, or of their numbers: at most as many as there
 * are ranks. Whoever cannot be given anything yet is to want again. */
uint32_t trm_ranks_take_wanting(trm_ranks *self, const uint32_t **out);

/* ---- News ------------------------------------------------------------------------------------- */

enum {
    TRM_RANK_EXCLUDED = 1, /* tasks that wait for it go to others … */
    TRM_RANK_STOPPED = 2,  /* … what it runs, too … */
    TRM_RANK_LEFT = 4,     /* … and what it has made is looked for */
    TRM_RANK_BACK = 8      /* it may have missed what was told */
};
/* The next rank with news; false: there is none. */
bool trm_ranks_news(trm_ranks *self, uint32_t *rank, unsigned *news, const char **why);

#endif
