/* Decides when a checkpoint is worth its time. The time is estimated from the *weight* of the runs to save,
 * at the speed of the last checkpoint. The choice affects no result. */
#ifndef TRM_SCHEDULER_MASTER_CHECKPOINT_COST_H
#define TRM_SCHEDULER_MASTER_CHECKPOINT_COST_H

#include <stdint.h>

/* A run weighs its size, and this much for its file and syncs. Small runs share them. */
#define TRM_CHECKPOINT_FILE_BYTES (1u << 20)
#define TRM_CHECKPOINT_SMALL_RUN_BYTES (2u << 10) /* for its messages */

/* All zero: nothing is measured yet. */
typedef struct trm_checkpoint_cost {
    double ns_per_byte;
    double slower;     /* the last measurement over ns_per_byte, which rises only step by step */
    uint32_t failures; /* in a row */
} trm_checkpoint_cost;

uint64_t trm_checkpoint_cost_ns(const trm_checkpoint_cost *self, uint64_t weight, uint32_t hosts);
/* Learns from a checkpoint of `weight` > 0 that has succeeded. */
void trm_checkpoint_cost_learn(trm_checkpoint_cost *self, uint64_t weight, uint32_t hosts, uint64_t took_ns);
/* Whether `unsaved_ns` of work outweigh `cost_ns` (jobs/model/stages/save_interval.h). Each failure in a row
 * doubles the work needed. */
bool trm_checkpoint_pays(const trm_checkpoint_cost *self, uint64_t cost_ns, uint64_t unsaved_ns,
                         uint64_t age_ns);
/* The same when a launch stops, and the loss is certain. */
bool trm_checkpoint_pays_at_stop(uint64_t cost_ns, uint64_t unsaved_ns);

typedef struct trm_checkpoint_deadline {
    uint64_t worked_ns, left_ns; /* of the launch, until it stops */
    uint64_t stop_ns;            /* for saving after that */
    bool needs_all;              /* a part of a checkpoint is of no use */
} trm_checkpoint_deadline;

/* Whether saving must begin while tasks still run, because `cost_ns` may not fit in the stop. */
bool trm_checkpoint_is_urgent(const trm_checkpoint_cost *self, uint64_t cost_ns,
                              const trm_checkpoint_deadline *deadline);

#endif
