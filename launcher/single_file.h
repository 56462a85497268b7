/* Makes the one file of --single from a finished job's parts.
 *
 *     1. The first part becomes STATE/whole, so no file with a part's name ever grows.
 *     2. The other parts are copied behind it. All checksums are verified, and the file is synced.
 *     3. It is renamed to the result.
 *     4. The job's directory is removed.
 *
 * Parquet also gets a footer in step 2. An array file is assembled in place of steps 1 and 2
 * (launcher/typed/).
 *
 * After a failure or a crash the next delivery continues. Step 2 can be repeated, because the manifest gives
 * each part's place. If step 3 was done, the result must have the manifest's checksums. */
#ifndef TRM_LAUNCHER_SINGLE_FILE_H
#define TRM_LAUNCHER_SINGLE_FILE_H

#include "jobs/model/spec.h"
#include "launcher/result_parts.h"

/* Returns TRM_EOUTPUT if spec->result exists and may not be replaced. */
trm_status trm_single_file_check(const trm_spec *spec, trm_err *err);
/* Atomically replaces any older spec->result. */
trm_status trm_single_file_make(const trm_spec *spec, const trm_result_parts *parts, trm_err *err);

#endif
