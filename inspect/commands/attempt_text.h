/* Words for how an attempt of a command has ended. */
#ifndef TRM_INSPECT_ATTEMPT_TEXT_H
#define TRM_INSPECT_ATTEMPT_TEXT_H

#include "jobs/queue/queue_result.h"

#define TRM_ATTEMPT_TEXT_BYTES 64u

/* For programs: "done", "failed", "running", "evicted" and so on. */
const char *trm_attempt_outcome(const trm_queue_result *attempt);
/* For people: "status 7", "its allocation ended". Returns `out` or a constant. */
const char *trm_attempt_describe(const trm_queue_result *attempt, char out[TRM_ATTEMPT_TEXT_BYTES]);
/* From 1, also for a result of 0.3.0. 0 if its host could not start it. */
uint32_t trm_attempt_number(const trm_queue_result *attempt);

#endif
