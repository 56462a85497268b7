/* Job parameters. Checks and converts the values of -p and stores them in the job's declared variables,
 * once, before its first task.
 *
 * In messages and on the command line a name has '-' where the variable has '_'; both are understood. */
#ifndef TRM_JOBS_MODEL_OPTIONS_PARAMS_H
#define TRM_JOBS_MODEL_OPTIONS_PARAMS_H

#include "jobs/model/stages/calls.h"
#include "jobs/model/declared.h"
#include "jobs/model/spec.h"

#define TRM_PARAM_NAME_BYTES 64u

/* Sets the variables; those without an argument keep their initial value. A NULL value means that only the
 * name was given, which sets a bool to true. Strings point into `args`, which must outlive the job. *hash
 * covers names, types and values. Returns TRM_EUSAGE, with a message that names the parameter, if it is
 * unknown, repeated, missing or malformed; TRM_EJOB if the declarations are invalid. */
trm_status trm_params_set(const trm_declared *declared, const trm_param_arg *args, unsigned count,
                          uint64_t *hash, trm_err *err);
/* Returns the hash for the variables' current values. */
uint64_t trm_params_hash(const trm_declared *declared);

/* The original parameter values. A driver may change the variables, and each call uses their values at that
 * time. */
typedef struct trm_params {
    const trm_declared *declared;
    uint64_t given[TRM_PARAMS_MAX]; /* raw bits, as set by the command line */
} trm_params;
void trm_params_keep(trm_params *self, const trm_declared *declared);
/* Sets the variables to their values at `call`, or to the saved ones if `call` is NULL. */
void trm_params_restore(const trm_params *self, const trm_call *call);
/* Records in `call` the parameters that differ from the saved values. Returns TRM_EREFUSED if a string or too
 * many parameters differ. */
trm_status trm_params_compare(const trm_params *self, trm_call *call, trm_err *err);

/* For display: a parameter's name, its type ("a number") and its current value ("" for a required string). */
void trm_param_name(const trm_declared_param *param, char out[TRM_PARAM_NAME_BYTES]);
const char *trm_param_kind(const trm_declared_param *param);
void trm_param_text(const trm_declared_param *param, char *out, size_t out_bytes);

/* These parsers accept the whole text or fail. Options use them too. */
bool trm_parse_int(const char *text, int64_t *out);
/* Digits with an optional K, M, G or T (powers of 1024, either case; "KiB" and "KB" too). */
bool trm_parse_size(const char *text, uint64_t *out);
/* Numbers with ms, s, m, h or d, which are added. The last may omit s: "500ms", "1.5h", "1d12h", "90". */
bool trm_parse_duration_ms(const char *text, uint64_t *out);
bool trm_parse_double(const char *text, double *out); /* finite */
bool trm_parse_bool(const char *text, bool *out);     /* true|false|yes|no|1|0 */

#endif
