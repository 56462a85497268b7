/* See input_file.h. */
#include "config.h"

#include "jobs/plan/input_file.h"

#include "jobs/plan/text_encoding.h"
#include "runtime/os/file_calls.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define HEAD_BYTES 16u

#define BGZF_END_BYTES 28u /* the empty block that ends a file */
#define BGZF_BLOCK_BYTES_MAX 65536u

/* ---- Detecting compression ------------------------------------------------------------------- */

/* Checks the two magic bytes, the only defined method and three reserved zero bits: enough to rule out random
 * data. */
static bool is_gzip(const uint8_t *head, size_t len)
{
    return len >= 4 && head[0] == 0x1f && head[1] == 0x8b && head[2] == 8 && (head[3] & 0xe0) == 0;
}

/* bzip2's magic is printable text, so this also checks the bytes after it. */
static bool is_bzip2(const uint8_t *head, size_t len)
{
    return len >= 10 && memcmp(head, "BZh", 3) == 0 && head[3] >= '1' && head[3] <= '9' &&
           (memcmp(head + 4, "\x31\x41\x59\x26\x53\x59", 6) == 0 ||
            memcmp(head + 4, "\x17\x72\x45\x38\x50\x90", 6) == 0);
}

/* A zstd file may start with a skippable frame: pzstd puts one before each frame. */
static bool is_zstd(const uint8_t *head, size_t len)
{
    return len >= 4 && (memcmp(head, "\x28\xb5\x2f\xfd", 4) == 0 ||
                        ((head[0] & 0xf0) == 0x50 && memcmp(head + 1, "\x2a\x4d\x18", 3) == 0));
}

trm_compression trm_compression_of(const uint8_t *head, size_t len)
{
    if (is_gzip(head, len))
        return trm_block_begins(head, len) ? TRM_BGZF : TRM_GZIP;
    if (is_zstd(head, len))
        return TRM_ZSTD;
    if (is_bzip2(head, len))
        return TRM_BZIP2;
    return len >= 6 && memcmp(head, "\xfd\x37zXZ", 6) == 0 ? TRM_XZ : TRM_PLAIN;
}

/* For each format, the library that this build lacks, or NULL. */
static const struct {
    const char *name, *library;
} unread[] = {
    [TRM_XZ] = {"xz", HAVE_LIBLZMA ? NULL : "liblzma"},
    [TRM_BZIP2] = {"bzip2", HAVE_LIBBZ2 ? NULL : "libbz2"},
};

/* The old .lzma format has no magic. This checks the default properties, a dictionary of at least 64 KiB that
 * is a power of two, and the upper bytes of the size, which may be unknown. */
static bool is_lzma(const uint8_t *head, size_t len)
{
    uint32_t dictionary = len >= 14 && head[0] == 0x5d ? trm_load_u32(head + 1) : 0;
    return dictionary >= 65536 && !(dictionary & (dictionary - 1)) &&
           (memcmp(head + 10, "\0\0\0\0", 4) == 0 || memcmp(head + 10, "\xff\xff\xff\0", 4) == 0);
}

/* Returns the name of a recognized but unsupported compression format, or NULL. */
static const char *other_compression(const uint8_t *head, size_t len)
{
    static const struct {
        const char *name;
        uint8_t bytes;
        char magic[11];
    } kinds[] = {
        {"zip", 4, "PK\3\4"},       {"lz4", 4, "\x04\x22\x4d\x18"},       {"lzop", 9, "\x89LZO\0\r\n\x1a\n"},
        {"lzip", 5, "LZIP\1"},      {"compress", 3, "\x1f\x9d\x90"},      {"7z", 6, "7z\xbc\xaf\x27\x1c"},
        {"rar", 6, "Rar!\x1a\x07"}, {"snappy", 10, "\xff\x06\0\0sNaPpY"},
    };
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (len >= kinds[i].bytes && memcmp(head, kinds[i].magic, kinds[i].bytes) == 0)
            return kinds[i].name;
    return is_lzma(head, len) ? "lzma" : NULL;
}

/* Whether the file ends with a BGZF block that holds data. The decoder detects a cut within a block. */
static bool lacks_bgzf_end(const trm_plan_file *file, int fd)
{
    uint8_t tail[BGZF_BLOCK_BYTES_MAX];
    size_t len = file->bytes < sizeof tail ? (size_t)file->bytes : sizeof tail;
    if (len < BGZF_END_BYTES || trm_shared_read(fd, tail, 4, file->bytes - 4) != 4 || !trm_load_u32(tail) ||
        trm_shared_read(fd, tail, len, file->bytes - len) != (ssize_t)len)
        return false;
    for (size_t at = 0; at + BGZF_END_BYTES <= len; at++)
        if (trm_block_begins(tail + at, len - at) &&
            (tail[at + 16] | (size_t)tail[at + 17] << 8) + 1 == len - at)
            return true;
    return false;
}

bool trm_input_file_is_plain_text(const trm_plan_file *file, int fd)
{
    uint8_t head[TRM_TEXT_HEAD_BYTES_MAX];
    size_t most = file->bytes < sizeof head ? (size_t)file->bytes : sizeof head;
    TRM_FILE_CALL("read", file->path);
    ssize_t got = trm_shared_read(fd, head, most < TRM_TEXT_HEAD_BYTES ? most : TRM_TEXT_HEAD_BYTES, 0);
    if (got < 0 || trm_text_encoding(head, (size_t)got, NULL) || trm_text_is_wide(head, (size_t)got))
        return false; /* an unreadable file stays whole, and its reader looks again */
    if (got == TRM_TEXT_HEAD_BYTES && trm_text_line_ends(head, (size_t)got) != TRM_LINE_ENDS_LF)
        got = trm_shared_read(fd, head, most, 0);
    return got >= 0 && trm_text_line_ends(head, (size_t)got) != TRM_LINE_ENDS_CR;
}

trm_status trm_input_file_look(const trm_plan_file *file, int fd, bool whole_files,
                               trm_compression *compression, trm_err *err)
{
    uint8_t head[HEAD_BYTES];
    TRM_FILE_CALL("read", file->path);
    ssize_t got = file->bytes ? trm_shared_read(fd, head, sizeof head, 0) : 0;
    if (got < 0)
        return trm_err_errno(err, TRM_EINPUT, errno, "input '%s' cannot be read", file->path);
    trm_compression found = trm_compression_of(head, (size_t)got);
    if (unread[found].library)
        return trm_err_set(err, TRM_EINPUT,
                           "input '%s' is compressed by %s, but trireme was built without %s: decompress the "
                           "file, or rebuild trireme with that library",
                           file->path, unread[found].name, unread[found].library);
    const char *other = whole_files ? NULL : other_compression(head, (size_t)got);
    if (other)
        return trm_err_set(
            err, TRM_EINPUT,
            "input '%s' is compressed by %s, which is not supported: decompress it, or use gzip for text",
            file->path, other);
    if (found == TRM_BGZF && lacks_bgzf_end(file, fd))
        return trm_err_set(err, TRM_EINPUT,
                           "BGZF input '%s' is truncated: it lacks the end-of-file block; if it is complete "
                           "all the same, compress it again",
                           file->path);
    *compression = found;
    return TRM_OK;
}

/* ---- Detecting changes ------------------------------------------------------------------------- */

trm_plan_file trm_input_file_of(const struct stat *about)
{
    trm_file_stamp stamp = trm_file_stamp_of(about);
    return (trm_plan_file){.bytes = stamp.bytes, .mtime_ns = stamp.mtime_ns, .inode = stamp.inode};
}

static trm_file_stamp stamp_of(const trm_plan_file *file)
{
    return (trm_file_stamp){file->bytes, file->mtime_ns, file->inode, file->sample_crc};
}

bool trm_input_file_is_as(const trm_plan_file *one, const trm_plan_file *other)
{
    return trm_file_stamps_agree(stamp_of(one), stamp_of(other));
}

static bool may_be_stale(const trm_plan_file *file, int fd)
{
    struct stat about;
    if (fd < 0)
        return errno == ENOENT;
    TRM_FILE_CALL("stat", file->path);
    trm_file_stamp planned = stamp_of(file);
    planned.sample_crc = 0; /* a stale name leads to another inode, so nothing need be read */
    return fstat(fd, &about) == 0 && !trm_file_is_intact(planned, fd, &about);
}

int trm_input_file_open(const trm_plan_file *file)
{
    int fd = trm_shared_open(file->path, 0);
    if (!may_be_stale(file, fd))
        return fd;
    if (fd >= 0)
        close(fd);
    trm_shared_refresh(trm_fs_posix(), file->path);
    return trm_shared_open(file->path, 0);
}

trm_status trm_input_file_check(const trm_plan_file *file, int fd, trm_err *err)
{
    struct stat about;
    TRM_FILE_CALL("stat", file->path);
    if (fstat(fd, &about) != 0 && errno == ESTALE)
        return trm_err_set(err, TRM_EINPUT,
                           "input '%s' has vanished since the job was planned, or this host's mount is stale",
                           file->path);
    if (fstat(fd, &about) != 0)
        return trm_err_errno(err, TRM_EIO, errno, "input '%s' cannot be accessed", file->path);
    if (!S_ISREG(about.st_mode))
        return trm_err_set(err, TRM_EINPUT, "input '%s' is not a regular file any more", file->path);
    trm_plan_file now = trm_input_file_of(&about);
    if (now.bytes < file->bytes || (file->fixed && now.bytes > file->bytes))
        return trm_err_set(err, TRM_EINPUT,
                           "input '%s' has changed: it had %llu bytes when the job was planned, now %llu",
                           file->path, (unsigned long long)file->bytes, (unsigned long long)now.bytes);
    if (trm_file_is_intact(stamp_of(file), fd, &about))
        return TRM_OK;
    return trm_err_set(err, TRM_EINPUT, "input '%s' has changed since the job was planned: %s", file->path,
                       file->fixed ? "start again with --overwrite" : "only appending is allowed");
}

trm_status trm_input_file_check_path(const trm_plan_file *file, trm_err *err)
{
    int fd = trm_input_file_open(file);
    if (fd < 0)
        return trm_err_errno(err, TRM_EINPUT, errno, "input '%s' cannot be opened", file->path);
    trm_status status = trm_input_file_check(file, fd, err);
    close(fd);
    return status;
}

bool trm_block_begins(const uint8_t *head, size_t len)
{
    return len >= 16 && memcmp(head, "\x1f\x8b\x08\x04", 4) == 0 &&
           memcmp(head + 10, "\x06\0BC\x02\0", 6) == 0;
}
