/* A set of stages, as a bitmap with a summary. A loop has many stages and few members, and the cost of these
 * functions follows the members. Assigning a whole set costs 130 KB. */
#ifndef TRM_JOBS_MODEL_STAGES_STAGE_SET_H
#define TRM_JOBS_MODEL_STAGES_STAGE_SET_H

#include "jobs/model/stages/stage.h"

#define TRM_STAGE_SET_WORDS (TRM_STAGES_MAX / 64 + 1)

/* All zero is empty. */
typedef struct trm_stage_set {
    uint64_t used[TRM_STAGE_SET_WORDS / 64]; /* the words that have members; no other is ever read */
    uint64_t word[TRM_STAGE_SET_WORDS];
} trm_stage_set;

/* These two also initialise. */
void trm_stage_set_clear(trm_stage_set *self);
void trm_stage_set_copy(trm_stage_set *self, const trm_stage_set *from);

void trm_stage_set_add(trm_stage_set *self, uint32_t stage);
void trm_stage_set_remove(trm_stage_set *self, uint32_t stage);
void trm_stage_set_unite(trm_stage_set *self, const trm_stage_set *other);
bool trm_stage_set_has(const trm_stage_set *self, uint32_t stage);
bool trm_stage_set_equals(const trm_stage_set *self, const trm_stage_set *other);

/* Returns the lowest member in [first, end), or `end` if there is none. */
uint32_t trm_stage_set_next(const trm_stage_set *self, uint32_t first, uint32_t end);
/* Moves *stage to the highest member below it. Returns false if there is none. */
bool trm_stage_set_previous(const trm_stage_set *self, uint32_t *stage);

/* Encodes the members below `end` as distances from the one before, about a byte each; 0 ends the list. */
void trm_stage_set_encode(const trm_stage_set *self, uint32_t end, trm_writer *out);
/* Adds the decoded members. Marks `in` failed if one is not below `end`. */
void trm_stage_set_decode(trm_stage_set *self, uint32_t end, trm_reader *in);

#endif
