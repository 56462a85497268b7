/* Detects an input file's compression from its first bytes, and checks that the file has not changed since
 * planning.
 *
 * Many tasks, attempts and launches read the same input, and all must see the same data. A file may grow:
 * bytes beyond the planned size are ignored. Any other change ends the job. Detection depends on the size:
 *
 *     smaller      always a change
 *     the same     compare the modification time
 *     larger       compare the inode (file replaced) and the last planned bytes (file rewritten) */
#ifndef TRM_JOBS_INPUT_FILE_H
#define TRM_JOBS_INPUT_FILE_H

#include "jobs/plan.h"

#include <sys/stat.h>
#include <sys/types.h>

/* A shared file system that is busy fails now and then: what only looks is tried again, some times. stat
 * returns an errno or 0; with `follow` that of what a link points to. open returns a descriptor, or -1 and
 * errno. */
int trm_input_file_stat(const char *path, bool follow, struct stat *about);
int trm_input_file_open(const char *path, int more_flags);
ssize_t trm_input_file_read(int fd, void *out, size_t bytes, uint64_t offset); /* as pread */

/* What the plan keeps of a file, but its path and what is in it. */
trm_plan_file trm_input_file_of(const struct stat *about);

/* What is read as what it holds. BGZF is gzip, and may be cut (blocks.h). */
typedef enum trm_compression {
    TRM_PLAIN = 0,
    TRM_GZIP,
    TRM_BGZF,
    TRM_ZSTD,
    TRM_XZ,
    TRM_BZIP2
} trm_compression;

/* Looks into `file`, open as `fd`, how it is compressed. TRM_EINPUT when it is so in a way that this build
 * does not read; but where nobody does, and its records are `whole_files`, it is TRM_PLAIN: the kernel may
 * unpack them. Plain data is not taken for compressed by chance: all marks are of four bytes at least, and
 * none is text. */
trm_status trm_input_file_look(const trm_plan_file *file, int fd, bool whole_files,
                               trm_compression *compression, trm_err *err);

/* A checksum of the last bytes before file->bytes, never 0; 0 when they cannot be read. */
uint32_t trm_input_file_end(const trm_plan_file *file, int fd);

/* Whether `fd` is open on the file that was planned, as it was or grown: else TRM_EINPUT with what has
 * changed. TRM_EIO when the system does not say. */
trm_status trm_input_file_check(const trm_plan_file *file, int fd, trm_err *err);
/* The same of what lies at its path now. */
trm_status trm_input_file_check_path(const trm_plan_file *file, trm_err *err);

#endif
