/* Checks a finished result against its manifest, _SUCCESS. Parts disappear after a job has ended: scratch
 * file systems purge old files, and copies are interrupted. */
#ifndef TRM_JOBS_MODEL_RESULTS_MANIFEST_H
#define TRM_JOBS_MODEL_RESULTS_MANIFEST_H

#include "runtime/base/json_reader.h"
#include "runtime/os/fs.h"

#define TRM_MANIFEST_BYTES_MAX (1u << 30) /* with its kept files */

/* Parses the manifest in `dir`, without its kept files; the caller then closes `doc`. TRM_ECORRUPT also if it
 * is another program's.
 */
trm_status trm_manifest_load(trm_json_doc *doc, trm_fs *fs, const char *dir, trm_err *err);

/* Checks that every part that the manifest in `dir` lists still exists. A part that has been compressed or
 * decompressed in place counts; contents are not checked. Blocks for one listing per output.
 *
 * TRM_ELOST: a part is missing, and `err` names it. TRM_OK also if _SUCCESS is missing, is another program's,
 * or exceeds the bounds of json_reader.h (about 200,000 parts). Otherwise the file system's error. */
trm_status trm_manifest_check(trm_fs *fs, const char *dir, trm_err *err);

/* Counts the failed commands of the job in `output`. Returns any error from reading its manifest. */
trm_status trm_each_count_failed(uint64_t *failed, const char *output, trm_err *err);

typedef struct trm_each_counts {
    uint64_t commands, failed; /* that have run; those of them that failed */
    uint64_t skipped;          /* left out by --halt */
} trm_each_counts;
trm_status trm_each_read_counts(trm_each_counts *out, const char *output, trm_err *err);

#endif
