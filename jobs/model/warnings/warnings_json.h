/* Named warnings in _SUCCESS and status.json:  "warnings": [{"name": …, "text": …, "allowed": …}, …] */
#ifndef TRM_JOBS_MODEL_WARNINGS_WARNINGS_JSON_H
#define TRM_JOBS_MODEL_WARNINGS_WARNINGS_JSON_H

#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/json.h"
#include "runtime/os/fs.h"

/* Writes that member. */
void trm_warnings_put_json(const trm_warnings *self, const trm_warning_policy *policy, trm_json *json);
/* Adds the warnings of the finished result in `dir`, as far as its _SUCCESS has a sound list.
 * Returns the file system's errors, or TRM_ENOMEM. */
trm_status trm_warnings_read_result(trm_warnings *self, trm_fs *fs, const char *dir, trm_err *err);

#endif
