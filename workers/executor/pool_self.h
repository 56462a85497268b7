/* The inside of a pool, for pool.c and pool_start.c only. */
#ifndef TRM_WORKERS_POOL_SELF_H
#define TRM_WORKERS_POOL_SELF_H

#include "workers/executor/pool.h"
#include "workers/executor/pool_wire.h"
#include "workers/executor/slots.h"
#include "workers/executor/supervisor.h"

#include <stdio.h>
#include <sys/types.h>

/* The rank's view of one executor. */
typedef struct trm_pool_member {
    int fd;                  /* the rank's end of the socket for its orders */
    uint64_t generation;     /* of the live executor, or of the next one */
    bool ready;              /* READY received */
    bool set_up;             /* SETUP sent; orders must wait for it */
    trm_update_mark sent;    /* in SETUP */
    bool failed;             /* the kernel cannot be loaded */
    bool condemned;          /* KILL sent for invalid data: the ring is ignored */
    bool cancelled;          /* KILL sent to cancel an order */
    bool has_died;           /* `died` holds DIED; reported once the ring is empty */
    bool retired;            /* RETIRE sent */
    bool gone;               /* dead, and will not be replaced */
    unsigned unready_deaths; /* consecutive deaths before READY */
    unsigned finished;       /* orders reported in this generation */
    trm_order reported;      /* the last reported order */
    unsigned first, queued;
    trm_order queue[TRM_POOL_QUEUE_MAX]; /* outstanding orders, oldest first */
    trm_pool_died died;
} trm_pool_member;

struct trm_pool {
    unsigned executors;
    unsigned awake;           /* so many of them have been started */
    uint32_t risks_forbidden; /* trm_cache_risk */
    uint64_t executor_memory_bytes;
    char *bindings;
    trm_scratch scratch;
    struct trm_run_pool *runs;
    uint64_t scratch_bytes; /* the bound on this host's scratch if it is in memory; otherwise 0 */
    const char *output_dir; /* borrowed, of the job */
    trm_channels channels;
    trm_slots slots;
    trm_needs capacity;
    trm_topology *topology;
    trm_pool_member *member;
    int *order_fds; /* the executors' ends; only until the supervisor is forked */
    int wake_fd;    /* eventfd: written by executors */
    int supervisor_fd;
    pid_t supervisor_pid;
    bool supervisor_gone, told_gone;
    trm_pool_setup_msg setup; /* what every executor gets before its first order, without the lists */
    const trm_setup *program; /* borrowed, for its stages and calls; NULL: no setup yet */
    trm_metadata metadata;
    unsigned turn, streak; /* next executor to poll; consecutive events taken from it */
    uint64_t dropped;
    trm_err exit_trouble; /* of the first executor whose exit handlers have failed */
    trm_writer out;
    trm_pool_died died; /* being decoded */
    trm_order lost[TRM_POOL_QUEUE_MAX];
    char last_words[TRM_LAST_WORDS_BYTES];
    uint8_t record[TRM_RING_RECORD_BYTES_MAX];
};

/* Like trm_pool_start, but the executors run `ops`; tests pass their own. */
trm_status trm_pool_start_with(trm_pool **out, const trm_spec *spec, int rank_hint,
                               const trm_executor_ops *ops, trm_err *err);
/* Closes and frees the rank's side of the pool. */
void trm_pool_free(trm_pool *self);

#endif
