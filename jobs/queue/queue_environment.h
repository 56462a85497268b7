/* The variables that a submission's commands get: environments/HASH, a frame of "NAME=VALUE" with zero bytes.
 * Those that describe a host, a rank, a batch job or a running command are not the submitter's to give. */
#ifndef TRM_JOBS_QUEUE_QUEUE_ENVIRONMENT_H
#define TRM_JOBS_QUEUE_QUEUE_ENVIRONMENT_H

#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_result.h"
#include "runtime/base/array.h"

#define TRM_QUEUE_ENVIRONMENT_DIGITS 32 /* of HASH */
#define TRM_QUEUE_ENVIRONMENT_OLD ".old"

/* Puts the submitter's variables, `own`, into `frame`, and sets their key. With `takes_rest`, commands also
 * get those of the allocation that `own` lacks. */
trm_status trm_queue_environment_pack(trm_writer *frame, trm_queue_key *key, char *const *own,
                                      bool takes_rest, trm_err *err);
/* Durably stores them, unless the queue has the same already. A list must name the key by then, or a clean-up
 * may remove them (upkeep/queue_variables_sweep.h). */
trm_status trm_queue_environment_store(const trm_queue_dir *dir, const trm_writer *frame, trm_queue_key key,
                                       trm_err *err);
/* Whether a clean-up has given this name to a file. */
bool trm_queue_environment_is_old(const char *name);

/* Zero it to begin. */
typedef struct trm_queue_environment {
    trm_queue_key key;
    trm_writer bytes;
    trm_text_vec variables; /* with a NULL at the end: for `environ` */
    bool takes_rest;
} trm_queue_environment;

/* Sets `variables` to the stored ones and the rest from `own`, or to all of `own` if `key` is zeros. They
 * borrow from `self` and `own`, and the caller may change the array. */
trm_status trm_queue_environment_load(trm_queue_environment *self, const trm_queue_dir *dir,
                                      trm_queue_key key, char *const *own, trm_err *err);
void trm_queue_environment_close(trm_queue_environment *self);

#endif
