/* Reads the manifest of a finished result, _SUCCESS, and checks the result against it. Parts disappear after
 * a job has ended: scratch file systems purge old files, and copies are interrupted.
 *
 * A manifest may list millions of files, so it is held as text, and each caller decodes the members that it
 * needs (json_reader.h). */
#ifndef TRM_JOBS_MODEL_RESULTS_MANIFEST_H
#define TRM_JOBS_MODEL_RESULTS_MANIFEST_H

#include "runtime/base/json_reader.h"
#include "runtime/os/fs.h"

#define TRM_MANIFEST_BYTES_MAX (1u << 30) /* with its kept files */

typedef struct trm_manifest {
    uint8_t *text; /* NULL: there is none */
    size_t len;
} trm_manifest;

/* Whether `head`, the zero-terminated start of a file, is that of a manifest. Other programs also write a
 * _SUCCESS, usually empty. */
#define TRM_MANIFEST_HEAD_BYTES 511u /* enough for this test */
bool trm_is_manifest(const char *head);

/* Reads the manifest in `dir`. TRM_ECORRUPT: it is another program's. Otherwise as trm_fs_read_whole. Closing
 * is harmless after a failure. */
trm_status trm_manifest_load(trm_manifest *self, trm_fs *fs, const char *dir, trm_err *err);
void trm_manifest_close(trm_manifest *self);

/* Calls `visit` for each entry of the list `key`, as far as the manifest is undamaged; for none if there is
 * no such list. `visit` returns TRM_OK, TRM_EOF to stop, or an error, which is returned. TRM_ENOMEM. */
trm_status trm_manifest_visit(const trm_manifest *self, const char *key, trm_json_visit *visit, void *context,
                              trm_err *err);

/* Checks that every part that the manifest in `dir` lists still exists. A part that has been compressed or
 * decompressed in place counts; contents are not checked. Blocks for one listing per output.
 *
 * TRM_ELOST: a part is missing, and `err` names it. TRM_OK also if _SUCCESS is missing, is another program's,
 * or exceeds TRM_MANIFEST_BYTES_MAX. Otherwise the file system's error. */
trm_status trm_manifest_check(trm_fs *fs, const char *dir, trm_err *err);

/* Counts the failed commands of the job in `output`. Returns any error from reading its manifest. */
trm_status trm_each_count_failed(uint64_t *failed, const char *output, trm_err *err);

typedef struct trm_each_counts {
    uint64_t commands, failed; /* that have run; those of them that failed */
    uint64_t skipped;          /* left out by --halt */
} trm_each_counts;
trm_status trm_each_read_counts(trm_each_counts *out, const char *output, trm_err *err);

#endif
