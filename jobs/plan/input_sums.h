/* Checksums of whole inputs, by which a later launch recognises the same bytes under a new time, and an edit
 * inside a file that has grown.
 *
 * A file of up to TRM_FILE_SAMPLE_BYTES needs none, because the plan's sample is all of it. Other files get
 * one if their source is small, or if the planner reads it anyway to count its records.
 *
 * The log names the plan by its checksum, so the plan cannot change. STATE/trireme.versions/inputs amends it,
 * and trm_plan_load applies that:
 *
 *   u32 magic "TRMU" · u32 version · u32 CRC-32C of the plan · entries · u32 CRC-32C
 *   entry: u32 index of the file · u32 content_crc · u64 mtime_ns · u64 inode
 *
 * Without that file, as in a state of 0.5.0 or earlier, the plan's own stamps count. */
#ifndef TRM_JOBS_PLAN_INPUT_SUMS_H
#define TRM_JOBS_PLAN_INPUT_SUMS_H

#include "jobs/plan/plan.h"

#define TRM_SMALL_SOURCE_BYTES_MAX (4u << 20)
#define TRM_SMALL_SOURCE_FILES_MAX 256u

/* Sets content_crc in a new plan, and returns whether any file has one. Reads the inputs, and leaves out
 * those that it cannot read or that have changed. */
bool trm_input_sums_take(trm_plan *plan);

/* Whether the plan knows all the planned bytes of the file. */
bool trm_input_has_sum(const trm_plan_file *file);
/* Whether the file that `now` describes begins with the bytes of `planned`, which must have a sum. May read
 * them all; false if that fails. */
bool trm_input_has_same_bytes(const trm_plan_file *planned, const trm_plan_file *now);

/* Writes the sums and stamps of `plan` durably. `plan_crc`: of the stored plan. Returns the errors of fs.h.
 */
trm_status trm_input_sums_save(const trm_plan *plan, uint32_t plan_crc, trm_fs *fs, const char *state_dir,
                               trm_err *err);
/* Amends a plan that was just decoded. A missing file is no error; otherwise returns those of fs.h. */
trm_status trm_input_sums_load(trm_plan *plan, trm_fs *fs, const char *state_dir, trm_err *err);
/* The same from the file's bytes, which may be arbitrary. Returns false, and changes nothing, if they are
 * damaged, of another version or of another plan. */
bool trm_input_sums_apply(trm_plan *plan, const uint8_t *bytes, size_t len);

#endif
