/* The submitter's soft resource limits, and what a command gets of them. In a list's annex:
 *
 *     u8 rule · u8 count · for each limit a varint: its value plus 1, or 0 for none
 *
 * The order of the limits is fixed, and a reader skips those that it does not know. */
#ifndef TRM_JOBS_QUEUE_QUEUE_LIMITS_H
#define TRM_JOBS_QUEUE_QUEUE_LIMITS_H

#include "jobs/commands/child_program.h"
#include "runtime/base/bytes.h"

#define TRM_QUEUE_LIMITS 10u

/* The values are stored. */
typedef enum trm_limits_rule {
    TRM_LIMITS_SERVE = 0, /* the allocation's */
    TRM_LIMITS_HIGHER,    /* of each limit, the higher one */
    TRM_LIMITS_SUBMIT,    /* the submitter's */
    TRM_LIMITS_UNSTATED   /* the allocation's; the submitter's are stored only to explain a crash */
} trm_limits_rule;

typedef struct trm_queue_limits {
    trm_limits_rule rule;
    uint64_t soft[TRM_QUEUE_LIMITS]; /* UINT64_MAX: none */
} trm_queue_limits;

/* Takes this process's limits, with the rule that --limits names, or NULL. Returns false for an unknown name.
 */
bool trm_queue_limits_capture(trm_queue_limits *self, const char *rule);
void trm_queue_limits_encode(const trm_queue_limits *self, trm_writer *out);
/* Fails the reader if the bytes are malformed. */
void trm_queue_limits_decode(trm_queue_limits *self, trm_reader *in);

typedef struct trm_granted_limits {
    program_limit changed[TRM_QUEUE_LIMITS]; /* those that differ from this process's */
    unsigned count;
    char shortfall[128]; /* for a warning: a limit that a hard limit has cut; or "" */
    bool lacks_stack;    /* the submitter had a larger one, and stated no rule */
} trm_granted_limits;

/* Finds the limits for a child of this process. `has_memory`: --memory has set the limit on data. */
void trm_queue_limits_grant(const trm_queue_limits *self, trm_granted_limits *out, bool has_memory);

#endif
