/* A job's *settings*: the options of its command line that decide the result, as they were typed.
 *
 *     -p by=k            a line for each
 *     --header=given
 *     --map=…1a2b3c4d    the CRC-32C of a command with arguments, or of a long or unprintable value
 *
 * Each is part of the job's identity. A *frozen* one counts by the hash of kernel_identity.h, for which
 * 1K is 1024, so its line only explains a refusal. All others count by their line. */
#ifndef TRM_JOBS_MODEL_OPTIONS_SETTINGS_H
#define TRM_JOBS_MODEL_OPTIONS_SETTINGS_H

#include "jobs/model/spec.h"

#define TRM_SETTINGS_BYTES 8192u /* further lines are left out, but count all the same */

/* `option` is a long name without dashes, and `value` is NULL for a switch. Returns false without memory. */
bool trm_settings_add(trm_spec *spec, const char *option, const char *value, bool is_frozen);

/* If the two differ, says how in `err`, as in "--tasks was 2 and is now 3", but without a parameter's values.
 * Safe on any strings, and on NULL for none. */
bool trm_settings_differ(const char *then, const char *now, trm_err *err);

#endif
