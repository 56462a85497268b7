/* Job parameters. Checks and converts the values of -p and stores them in the job's declared variables,
 * once, before its first task.
 *
 * In messages and on the command line a name has '-' where the variable has '_'; both are understood. */
#ifndef TRM_JOBS_PARAMS_H
#define TRM_JOBS_PARAMS_H

#include "jobs/calls.h"
#include "jobs/declared.h"
#include "jobs/spec.h"

#define TRM_PARAM_NAME_BYTES 64u

/* Sets the variables; those without an argument keep their initial value. An argument whose value is NULL is
 * the name alone: true, for a bool. Strings point into `args`, which must outlive the job. *hash is over
 * names, types and values: equal hashes, equal parameters. TRM_EUSAGE, in one sentence that names the
 * parameter, for an unknown name, one that is given twice or missing, and a malformed value; TRM_EJOB when
 * the declarations are wrong. */
trm_status trm_params_set(const trm_declared *declared, const trm_param_arg *args, unsigned count,
                          uint64_t *hash, trm_err *err);
/* Of the values that the variables have now. */
uint64_t trm_params_hash(const trm_declared *declared);

/* What a driver makes of them: each of its calls is made with the values that they have then. */
typedef struct trm_params {
    const trm_declared *declared;
    uint64_t given[TRM_PARAMS_MAX]; /* their bits, as the command line has set them */
} trm_params;
void trm_params_keep(trm_params *self, const trm_declared *declared);
/* Sets the variables as they were at the call; NULL: as they were kept. */
void trm_params_restore(const trm_params *self, const trm_call *call);
/* Says in `call` which of them differ from what was kept. TRM_EREFUSED: a text does, or too many. */
trm_status trm_params_compare(const trm_params *self, trm_call *call, trm_err *err);

/* For people: the name, what it takes ("a number"), and the value that its variable has now; "" for a string
 * that must be given. */
void trm_param_name(const trm_declared_param *param, char out[TRM_PARAM_NAME_BYTES]);
const char *trm_param_kind(const trm_declared_param *param);
void trm_param_text(const trm_declared_param *param, char *out, size_t out_bytes);

/* Text to numbers, whole or not at all; also for options. */
bool trm_parse_int(const char *text, int64_t *out);
/* Digits with an optional K, M, G or T (powers of 1024, either case; "KiB" and "KB" too). */
bool trm_parse_size(const char *text, uint64_t *out);
/* A number with ms, s, m or h; without a unit seconds: "500ms", "1.5s", "2h". */
bool trm_parse_duration_ms(const char *text, uint64_t *out);
bool trm_parse_double(const char *text, double *out); /* finite */
bool trm_parse_bool(const char *text, bool *out);     /* true|false|yes|no|1|0 */

#endif
