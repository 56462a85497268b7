/* Decides when a checkpoint is worth its time. The time is estimated from the *weight* of the runs to save,
 * at the speed of the last checkpoint. The choice affects no result. */
#ifndef TRM_SCHEDULER_MASTER_CHECKPOINT_COST_H
#define TRM_SCHEDULER_MASTER_CHECKPOINT_COST_H

#include <stdbool.h>
#include <stdint.h>

#define TRM_CHECKPOINT_WORK_FACTOR 25u /* unsaved time over the time to save it, so at most 4% is lost */
#define TRM_CHECKPOINT_WORK_MS_MIN 2000u
#define TRM_CHECKPOINT_FILE_BYTES                                                                            \
    (1u << 20) /* a run weighs its size, and this much for its file and syncs                                \
                */

/* All zero: nothing is measured yet. */
typedef struct trm_checkpoint_cost {
    double ns_per_byte;
    uint32_t failures; /* in a row */
} trm_checkpoint_cost;

uint64_t trm_checkpoint_cost_ns(const trm_checkpoint_cost *self, uint64_t weight, uint32_t hosts);
/* Learns from a checkpoint of `weight` > 0 that has succeeded. */
void trm_checkpoint_cost_learn(trm_checkpoint_cost *self, uint64_t weight, uint32_t hosts, uint64_t took_ns);
/* Whether `unsaved_ns` of work outweigh `cost_ns`. Each failure in a row doubles the work needed. */
bool trm_checkpoint_pays(const trm_checkpoint_cost *self, uint64_t cost_ns, uint64_t unsaved_ns);
/* Whether saving must begin while tasks still run, because `cost_ns` would not fit in the `stop_ns` that a
 * stop allows. The launch has worked for `worked_ns`, and stops in `left_ns`. */
bool trm_checkpoint_is_urgent(uint64_t cost_ns, uint64_t stop_ns, uint64_t worked_ns, uint64_t left_ns);

#endif
