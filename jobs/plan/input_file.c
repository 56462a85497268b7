/* See input_file.h. */
#include "config.h"

#include "jobs/plan/input_file.h"

#include "jobs/plan/text_encoding.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/background.h"
#include "runtime/os/file_calls.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#define HEAD_BYTES 16u
#define SAMPLE_BLOCKS 8u
#define SAMPLE_BLOCK_BYTES 4096u
#define NS_PER_S 1000000000u
#define FUSE_MAGIC 0x65735546

#define BGZF_END_BYTES 28u /* the empty block that ends a file */
#define BGZF_BLOCK_BYTES_MAX 65536u

#define TRIES_MAX 4u
#define LEASE_POLL_US 10000u
#define LEASE_POLLS_MAX 6000u /* a minute; Linux breaks a lease after 45 s by default */

static bool may_try_again(int number, unsigned *tries)
{
    bool passes = number == EINTR || number == ESTALE || number == EIO || number == ETIMEDOUT;
    if (!passes || ++*tries >= TRIES_MAX)
        return false;
    usleep(1000u << 2 * *tries);
    return true;
}

int trm_input_file_stat(const char *path, bool follow, struct stat *about)
{
    unsigned tries = 0;
    TRM_FILE_CALL("stat", path);
    while (fstatat(AT_FDCWD, path, about, follow ? 0 : AT_SYMLINK_NOFOLLOW) != 0)
        if (!may_try_again(errno, &tries))
            return errno;
    return 0;
}

/* A file server that exports the file may hold a lease on it. The failed open has asked for it back. */
static bool waits_for_lease(int number, unsigned *polls)
{
    if (number != EWOULDBLOCK || ++*polls > LEASE_POLLS_MAX)
        return false;
    trm_file_call_progress();
    usleep(LEASE_POLL_US);
    return true;
}

/* O_NONBLOCK keeps a pipe in the file's place from blocking the call. Reads must not have it: Lustre fails
 * them under a group lock. */
int trm_input_file_open(const char *path, int more_flags)
{
    unsigned tries = 0, polls = 0;
    int fd;
    TRM_FILE_CALL("open", path);
    do
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | more_flags);
    while (fd < 0 && (waits_for_lease(errno, &polls) || may_try_again(errno, &tries)));
    if (fd >= 0)
        fcntl(fd, F_SETFL, 0);
    return fd;
}

ssize_t trm_input_file_read(int fd, void *out, size_t bytes, uint64_t offset)
{
    unsigned tries = 0;
    size_t done = 0;
    trm_blocking("read", NULL); /* a long scan of one file is progress */
    trm_file_call_progress();
    while (done < bytes) { /* callers take a short read for the end of the file */
        ssize_t got = pread(fd, (char *)out + done, bytes - done, (off_t)(offset + done));
        if (got == 0)
            break;
        if (got > 0)
            done += (size_t)got;
        else if (!may_try_again(errno, &tries))
            return -1;
    }
    return (ssize_t)done;
}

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
    [TRM_ZSTD] = {"zstd", HAVE_LIBZSTD ? NULL : "libzstd"},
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
        char magic[10];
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
    if (len < BGZF_END_BYTES || trm_input_file_read(fd, tail, 4, file->bytes - 4) != 4 ||
        !trm_load_u32(tail) || trm_input_file_read(fd, tail, len, file->bytes - len) != (ssize_t)len)
        return false;
    for (size_t at = 0; at + BGZF_END_BYTES <= len; at++)
        if (trm_block_begins(tail + at, len - at) &&
            (tail[at + 16] | (size_t)tail[at + 17] << 8) + 1 == len - at)
            return true;
    return false;
}

bool trm_input_file_needs_converting(const trm_plan_file *file, int fd)
{
    uint8_t head[TRM_SNIFF_BYTES];
    size_t most = file->bytes < sizeof head ? (size_t)file->bytes : sizeof head;
    TRM_FILE_CALL("read", file->path);
    ssize_t got =
        trm_input_file_read(fd, head, most < TRM_SNIFF_FIRST_BYTES ? most : TRM_SNIFF_FIRST_BYTES, 0);
    if (got < 0 || trm_text_encoding(head, (size_t)got))
        return true; /* an unreadable file stays whole, and its reader looks again */
    if (got == TRM_SNIFF_FIRST_BYTES && trm_text_needs_more(head, (size_t)got))
        got = trm_input_file_read(fd, head, most, 0);
    return got < 0 || trm_text_has_cr_lines(head, (size_t)got);
}

trm_status trm_input_file_look(const trm_plan_file *file, int fd, bool whole_files,
                               trm_compression *compression, trm_err *err)
{
    uint8_t head[HEAD_BYTES];
    TRM_FILE_CALL("read", file->path);
    ssize_t got = file->bytes ? trm_input_file_read(fd, head, sizeof head, 0) : 0;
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
    return (trm_plan_file){
        .bytes = (uint64_t)about->st_size,
        .mtime_ns = (uint64_t)about->st_mtim.tv_sec * NS_PER_S + (uint64_t)about->st_mtim.tv_nsec,
        .inode = about->st_ino,
    };
}

uint32_t trm_input_file_sample(const trm_plan_file *file, int fd)
{
    uint8_t block[SAMPLE_BLOCK_BYTES];
    size_t len = file->bytes < sizeof block ? (size_t)file->bytes : sizeof block;
    uint64_t last = file->bytes - len, step = last / (SAMPLE_BLOCKS - 1) + 1;
    step = last > (SAMPLE_BLOCKS - 1) * sizeof block ? step : sizeof block;
    uint32_t crc = 0;
    for (uint64_t at = 0; at < last + step; at += step) {
        trm_file_call_progress();
        if (trm_input_file_read(fd, block, len, at < last ? at : last) != (ssize_t)len)
            return 0;
        crc = trm_crc32c(crc, block, len);
    }
    return crc ? crc : 1;
}

/* Some file systems, or some of the hosts, keep only whole seconds. */
static bool is_same_time(uint64_t a, uint64_t b)
{
    return a == b || (a / NS_PER_S == b / NS_PER_S && (a % NS_PER_S == 0 || b % NS_PER_S == 0));
}

/* On FUSE, inode numbers differ between hosts. */
static bool is_same_inode(const trm_plan_file *file, int fd, const trm_plan_file *now)
{
    struct statfs about;
    return file->inode == now->inode || (fstatfs(fd, &about) == 0 && about.f_type == FUSE_MAGIC);
}

/* Two files can share a whole-second mtime, so in that case this compares inodes too. */
static bool is_untouched(const trm_plan_file *file, int fd, const trm_plan_file *now)
{
    return is_same_time(file->mtime_ns, now->mtime_ns) &&
           (now->mtime_ns % NS_PER_S != 0 || is_same_inode(file, fd, now));
}

/* Ignores read errors: the reader reports them when it reads the data. */
static bool has_grown(const trm_plan_file *file, int fd, const trm_plan_file *now)
{
    uint32_t sample_crc = file->sample_crc ? trm_input_file_sample(file, fd) : 0;
    return is_same_inode(file, fd, now) && (!sample_crc || sample_crc == file->sample_crc);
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
    bool same = now.bytes == file->bytes ? is_untouched(file, fd, &now) : has_grown(file, fd, &now);
    if (same)
        return TRM_OK;
    return trm_err_set(err, TRM_EINPUT, "input '%s' has changed since the job was planned: %s", file->path,
                       file->fixed ? "start again with --overwrite" : "only appending is allowed");
}

trm_status trm_input_file_check_path(const trm_plan_file *file, trm_err *err)
{
    int fd = trm_input_file_open(file->path, 0);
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
