/* The defaults of release 0.1 that later releases have changed. TRIREME_DEFAULTS=0.1 selects them all.
 *
 * A row belongs here if both releases succeed with different results, and neither is wrong. A test compares
 * the table with the one in docs/reference/compatibility.md. */
#ifndef TRM_JOBS_MODEL_OPTIONS_OLD_DEFAULTS_H
#define TRM_JOBS_MODEL_OPTIONS_OLD_DEFAULTS_H

#include "jobs/model/declared.h"
#include "runtime/base/status.h"

#define TRM_DEFAULTS_VARIABLE "TRIREME_DEFAULTS"

typedef enum trm_old_default {
    TRM_OLD_WORDS,
    TRM_OLD_INDEX_WORDS,
    TRM_OLD_SAMPLE,
    TRM_OLD_CENTRES,
    TRM_OLD_COUNT,
    TRM_OLD_COLUMNS,
    TRM_OLD_BRACES,
    TRM_OLD_RANKS,
    TRM_OLD_THREADS,
    TRM_OLD_DEFAULTS
} trm_old_default;

typedef struct trm_old_default_row {
    const char *subject; /* the first column in the manual */
    const char *job,
        *param; /* a bundled job and the bool that selects it; NULL: code asks trm_old_default_is_on */
} trm_old_default_row;

extern const trm_old_default_row trm_old_defaults[TRM_OLD_DEFAULTS];

/* Returns TRM_EUSAGE if the variable names no release. */
trm_status trm_old_defaults_check(trm_err *err);

/* Whether the variable selects 0.2 or 0.1, which had the same rules where 0.3 changed them. */
bool trm_old_defaults_precede_0_3(void);

/* Returns the rules (job_rules.h) of the release that the variable selects. */
uint32_t trm_old_defaults_rules(void);

/* Reads the user's environment, so a rank must have unpacked it (runtime/host/environment.h). */
bool trm_old_default_is_on(trm_old_default which);

/* Returns the parameters of a bundled job that select old defaults, as a bit set of their indexes. */
uint64_t trm_old_defaults_params(const trm_declared *declared);

/* Sets those parameters if the old defaults are selected. Call it before the command line is applied. */
void trm_old_defaults_apply(const trm_declared *declared);

/* Returns what 0.4.0 gave a program for its name, which a copy of its `mean` still relies on. */
uint32_t trm_old_defaults_traits(const trm_declared *declared);

#endif
