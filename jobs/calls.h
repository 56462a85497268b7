/* The calls that a driver has made so far, and their results.
 *
 * A driver is replayed from the start. A call in this list must be identical on every replay, and has its
 * result once each of its tasks has finished once. A new call enters the list with the commit of the
 * attempt that made it (command.h). Calls are never removed, so the list's capacity limits a program's
 * length. */
#ifndef TRM_JOBS_CALLS_H
#define TRM_JOBS_CALLS_H

#include "jobs/spec.h"
#include "jobs/stage.h"
#include "jobs/trireme.h"
#include "runtime/bytes.h"

#define TRM_CALLS_MAX TRM_STAGES_MAX
#define TRM_CALL_PARAMS_MAX 8u            /* that a driver may have changed when it calls */
#define TRM_CALLS_BYTES_MAX (48u * 1024u) /* encoded, with the answers: they go to every executor */

typedef struct trm_call {
    uint8_t job;
    uint8_t totals, totals_count; /* of the program's totals, those of the job */
    uint8_t params_count;
    uint8_t param[TRM_CALL_PARAMS_MAX];  /* which … */
    uint64_t value[TRM_CALL_PARAMS_MAX]; /* … has these bits, and not those of the command line */
    bool is_done;
    uint32_t answer; /* DONE: where its totals begin in trm_calls.total */
} trm_call;

typedef struct trm_calls {
    uint32_t count, room;
    trm_call *at;
    double *total; /* of all that are done */
    uint32_t totals_count, totals_room;
} trm_calls;

void trm_calls_close(trm_calls *self); /* leaves an empty list */
/* TRM_ENOMEM; TRM_EJOB: there is no room for another one. */
trm_status trm_calls_add(trm_calls *self, const trm_call *call);
/* The call is done; `total`: its totals_count of them. TRM_ENOMEM. */
trm_status trm_calls_answer(trm_calls *self, uint32_t call, const double *total);
/* Whether it is the same job with the same parameters. */
bool trm_call_same(const trm_call *a, const trm_call *b);

/* Those from `first` on, with their answers. */
void trm_calls_encode_from(const trm_calls *self, uint32_t first, trm_writer *out);
/* Adds them. Marks `in` failed on anything that encode does not write, and without memory. */
void trm_calls_decode_more(trm_calls *self, trm_reader *in);

#endif
