/* Decides whether a user's file has changed.
 *
 * Size and modification time decide, but Lustre and BeeGFS keep only whole seconds, in which a loop can
 * rewrite a file many times. With such a time, the content counts too. The values here are stored, so they
 * must stay as they are. Attributes must be fresh (shared_files.h). Functions with a path or a descriptor may
 * block. */
#ifndef TRM_RUNTIME_OS_FILE_CHANGES_H
#define TRM_RUNTIME_OS_FILE_CHANGES_H

#include "runtime/base/bytes.h"

#include <stdint.h>
#include <sys/stat.h>

#define TRM_FILE_SAMPLE_BYTES 32768u /* the sample of a file of up to this size is all of it */

typedef struct trm_file_stamp {
    uint64_t bytes, mtime_ns, inode;
    uint32_t sample_crc; /* from trm_file_sample; 0: unknown */
} trm_file_stamp;

trm_file_stamp trm_file_stamp_of(const struct stat *about); /* without a sample */
/* When the file's content or attributes last changed, by its file system's clock. */
uint64_t trm_file_changed_ns(const struct stat *about);
/* The longest time within which two writes may give the file this one stamp. */
uint64_t trm_file_stamp_tick_ms(trm_file_stamp stamp);
/* Whether the two may be of one version of a file, or of a copy that has kept the time. */
bool trm_file_stamps_agree(trm_file_stamp one, trm_file_stamp other);
/* Whether the open file, with the attributes `about`, is the stamped one, unchanged or appended to. Reads
 * only a file that has grown. */
bool trm_file_is_intact(trm_file_stamp then, int fd, const struct stat *about);

/* Gives the file the permissions and the time of another. Returns false, and sets errno, if that fails. */
bool trm_file_give_attributes(const char *path, const struct stat *of);
/* Those two, to be stored: varint mode · u64 seconds · varint nanoseconds. Bad bytes mark `in` failed. */
void trm_file_attributes_put(const struct stat *of, trm_writer *out);
void trm_file_attributes_get(struct stat *out, trm_reader *in);

/* A checksum of a few evenly spaced blocks of the first `bytes`, including the first and the last block. It
 * is 0 only if they cannot be read. */
uint32_t trm_file_sample(int fd, uint64_t bytes);
/* A checksum of all the first `bytes`. It is 0 only if they cannot be read. */
uint32_t trm_file_sum(int fd, uint64_t bytes);
/* Gets a checksum of the content or, if the file is larger than `content_bytes_max` or may not be read, of
 * its size and time. Returns 0 or an errno. */
int trm_file_version(uint32_t *out, const char *path, const struct stat *about, uint64_t content_bytes_max);
/* What a stamp needs beside size and time: 0 if the time is exact, and otherwise a checksum of the content,
 * or of a sample of a large file. */
uint32_t trm_file_tiebreak(const char *path, const struct stat *about);

#endif
