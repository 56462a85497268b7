/* What --strict and --allow make of named warnings (warnings.h), and how code outside a task gives one. */
#ifndef TRM_JOBS_MODEL_WARNINGS_WARNING_POLICY_H
#define TRM_JOBS_MODEL_WARNINGS_WARNING_POLICY_H

#include "jobs/model/warnings/warnings.h"
#include "runtime/base/status.h"

#define TRM_ALLOWED_BYTES 2048u

/* All zero is the default. */
typedef struct trm_warning_policy {
    bool is_strict;
    char allowed[TRM_ALLOWED_BYTES]; /* names, each with a comma after it */
} trm_warning_policy;

/* Takes the value of --allow: names between commas. Errors: TRM_EUSAGE. */
trm_status trm_warning_policy_allow(trm_warning_policy *self, const char *names, trm_err *err);
bool trm_warning_is_allowed(const trm_warning_policy *policy, const char *name);
bool trm_warning_stops(const trm_warning_policy *policy, const char *name);
/* One that stops is not shown, because the error has its text. */
bool trm_warning_is_shown(const trm_warning_policy *policy, const char *name);

/* Prints the warnings that are shown, from the offset `from` on. */
void trm_warnings_show(const trm_warnings *self, uint32_t from, const trm_warning_policy *policy);
/* TRM_EINPUT if any stops the job. `err` then has the first one's text and remedy. */
trm_status trm_warnings_judge(const trm_warnings *self, const trm_warning_policy *policy, trm_err *err);

/* Gives a warning whose format ends with a name of warning_names.h. If this thread captures warnings, it goes
 * to that list, whose owner must show and judge it. Otherwise it is printed. */
void trm_warn_named(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Borrows `list` until the next call; NULL ends the capture. Returns the list before it. */
trm_warnings *trm_warnings_capture(trm_warnings *list);

#endif
