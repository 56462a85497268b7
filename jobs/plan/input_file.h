/* Detects an input file's compression from its first bytes, and checks that the file has not changed since
 * planning.
 *
 * Many tasks, attempts and launches read the same input, and all must see the same data. A file may grow
 * unless it is `fixed`: bytes beyond the planned size are ignored. Any other change ends the job. */
#ifndef TRM_JOBS_PLAN_INPUT_FILE_H
#define TRM_JOBS_PLAN_INPUT_FILE_H

#include "jobs/plan/plan.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

/* Returns a plan entry with the file's size, mtime and inode; the other fields are zero. */
trm_plan_file trm_input_file_of(const struct stat *about);

/* Formats that readers decompress. BGZF is gzip that can be split (blocks.h). */
typedef enum trm_compression {
    TRM_PLAIN = 0,
    TRM_GZIP,
    TRM_BGZF,
    TRM_ZSTD,
    TRM_XZ,
    TRM_BZIP2
} trm_compression;

/* Returns the compression of a file that begins with these bytes. */
trm_compression trm_compression_of(const uint8_t *head, size_t len);

/* Detects the compression of `file`, open as `fd`. Returns TRM_EINPUT if this build cannot read the format,
 * or if BGZF lacks its end.
 * With `whole_files`, a format that no build reads counts as TRM_PLAIN, because the kernel may decompress it.
 * Plain data does not match by chance: all magic numbers have at least four bytes, and none is text. */
trm_status trm_input_file_look(const trm_plan_file *file, int fd, bool whole_files,
                               trm_compression *compression, trm_err *err);

/* Whether an uncompressed file begins with nothing that a reader converts or refuses (text_encoding.h). */
bool trm_input_file_is_plain_text(const trm_plan_file *file, int fd);

/* Opens the file as trm_shared_open does. If its name does not lead to the planned file, this host may have
 * cached the name, so it refreshes that and tries once more. */
int trm_input_file_open(const trm_plan_file *file);
/* Whether two plans have seen the same version of a file, as far as they tell without a file call. */
bool trm_input_file_is_as(const trm_plan_file *one, const trm_plan_file *other);

/* Checks that `fd` is the planned file, unchanged or appended to. Otherwise returns TRM_EINPUT and describes
 * the change. Returns TRM_EIO if fstat fails. */
trm_status trm_input_file_check(const trm_plan_file *file, int fd, trm_err *err);
/* The same check for the file that is now at file->path. */
trm_status trm_input_file_check_path(const trm_plan_file *file, trm_err *err);
/* Whether `head` is the start of a BGZF block. Needs at least 16 bytes. */
bool trm_block_begins(const uint8_t *head, size_t len);

#endif
