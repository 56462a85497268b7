/* The calls that a driver has made so far, and their results.
 *
 * A driver is replayed from the start. A call in this list must be identical on every replay, and has its
 * result once each of its tasks has finished once. A new call enters the list with the commit of the
 * attempt that made it (command.h). Calls are never removed, so the list's capacity limits a program's
 * length. */
#ifndef TRM_JOBS_MODEL_STAGES_CALLS_H
#define TRM_JOBS_MODEL_STAGES_CALLS_H

#include "jobs/model/spec.h"
#include "jobs/model/stages/stage.h"
#include "jobs/model/stages/values.h"
#include "jobs/trireme.h"
#include "runtime/base/bytes.h"

#define TRM_CALLS_MAX TRM_STAGES_MAX
#define TRM_CALL_PARAMS_MAX 8u /* parameters that a driver may change for a call */
#define TRM_CALL_BYTES_MAX (12u + 9u * TRM_CALL_PARAMS_MAX) /* encoded, without results */

typedef struct trm_call {
    uint8_t job;
    uint8_t totals, totals_count; /* the job's range of the program's totals */
    uint8_t params_count;
    uint8_t param[TRM_CALL_PARAMS_MAX];  /* parameters that differ from the command line */
    uint64_t value[TRM_CALL_PARAMS_MAX]; /* their values, as raw bits */
    uint64_t shared;                     /* the key of the value with its shared arrays; 0: it has none */
    bool is_done;
    uint32_t answer; /* if is_done: index of its totals in trm_calls.total */
} trm_call;

typedef struct trm_calls {
    uint32_t count, room;
    trm_call *at;
    double *total; /* totals of all finished calls */
    uint32_t totals_count, totals_room;
    uint32_t *answered; /* the finished calls, in the order in which this list learnt their results */
    uint32_t answers, answers_room;
    trm_values values; /* also of a program without a driver; only trm_calls_close touches them here */
} trm_calls;

void trm_calls_close(trm_calls *self); /* leaves an empty list */
/* Makes room for `more` calls, so that adding them cannot fail. Returns false if out of memory. */
bool trm_calls_reserve(trm_calls *self, uint32_t more);
/* Returns to the state in which the list had `count` calls and `answers` results. */
void trm_calls_truncate(trm_calls *self, uint32_t count, uint32_t answers);
/* Errors: TRM_ENOMEM, or TRM_EJOB if the list is full. */
trm_status trm_calls_add(trm_calls *self, const trm_call *call);
/* Marks the call done and copies its totals_count values from `total`. Errors: TRM_ENOMEM. */
trm_status trm_calls_answer(trm_calls *self, uint32_t call, const double *total);
/* Whether both calls have the same job, parameters and shared arrays. */
bool trm_call_same(const trm_call *a, const trm_call *b);

/* One call without its results. The encoding says whether results follow, which sets the decoded is_done. */
void trm_call_encode(const trm_call *self, bool has_results, trm_writer *out);
void trm_call_decode(trm_call *self, trm_reader *in);
/* Encodes the calls from `first` on, with their results. */
void trm_calls_encode_from(const trm_calls *self, uint32_t first, trm_writer *out);
/* Appends the decoded calls. Marks `in` failed on invalid input or if out of memory. */
void trm_calls_decode_more(trm_calls *self, trm_reader *in);

#endif
