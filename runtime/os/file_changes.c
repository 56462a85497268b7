/* See file_changes.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/file_changes.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_calls.h"
#include "runtime/base/own_calls.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <sys/vfs.h>
#include <unistd.h>

#define SAMPLE_BLOCKS 8u
#define SAMPLE_BLOCK_BYTES 4096u
#define PIECE_BYTES 32768u
#define TIEBREAK_BYTES_MAX (256u << 10) /* each command of a farm reads this much of its script */
#define COARSE_TICK_MS 2000u
#define FINE_TICK_MS 20u /* Linux dates files by its timer's ticks, of up to 10 ms */
#define FUSE_MAGIC 0x65735546

static_assert(SAMPLE_BLOCKS * SAMPLE_BLOCK_BYTES == TRM_FILE_SAMPLE_BYTES, "the header promises it");

/* ---- Stamps ---- */

static uint64_t ns_of(struct timespec time)
{
    return (uint64_t)time.tv_sec * TRM_NS_PER_S + (uint64_t)time.tv_nsec;
}

trm_file_stamp trm_file_stamp_of(const struct stat *about)
{
    return (trm_file_stamp){
        .bytes = (uint64_t)about->st_size, .mtime_ns = ns_of(about->st_mtim), .inode = about->st_ino};
}

uint64_t trm_file_changed_ns(const struct stat *about)
{
    return ns_of(about->st_ctim);
}

static bool is_coarse(uint64_t time_ns)
{
    return time_ns % TRM_NS_PER_S == 0;
}

uint64_t trm_file_stamp_tick_ms(trm_file_stamp stamp)
{
    return is_coarse(stamp.mtime_ns) ? COARSE_TICK_MS : FINE_TICK_MS;
}

/* Only some of the hosts may see whole seconds. */
bool trm_file_stamps_agree(trm_file_stamp one, trm_file_stamp other)
{
    if (one.bytes != other.bytes)
        return false;
    if (!is_coarse(one.mtime_ns) && !is_coarse(other.mtime_ns))
        return one.mtime_ns == other.mtime_ns;
    bool samples_differ = one.sample_crc && other.sample_crc && one.sample_crc != other.sample_crc;
    return one.mtime_ns / TRM_NS_PER_S == other.mtime_ns / TRM_NS_PER_S && !samples_differ;
}

/* On FUSE, inode numbers differ between hosts. */
static bool is_same_inode(trm_file_stamp then, int fd, trm_file_stamp now)
{
    struct statfs about;
    return then.inode == now.inode || (fstatfs(fd, &about) == 0 && about.f_type == FUSE_MAGIC);
}

/* Ignores read errors: the reader reports them when it reads the data. */
bool trm_file_is_intact(trm_file_stamp then, int fd, const struct stat *about)
{
    trm_file_stamp now = trm_file_stamp_of(about);
    if (now.bytes <= then.bytes)
        return trm_file_stamps_agree(then, now) && (!is_coarse(now.mtime_ns) || is_same_inode(then, fd, now));
    uint32_t sample_crc = then.sample_crc ? trm_file_sample(fd, then.bytes) : 0;
    return is_same_inode(then, fd, now) && (!sample_crc || sample_crc == then.sample_crc);
}

bool trm_file_give_attributes(const char *path, const struct stat *of)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, of->st_mtim};
    TRM_FILE_CALL("set the time of", path);
    return fchmodat(trm_own_at(path), path, of->st_mode & 0777, 0) == 0 &&
           utimensat(trm_own_at(path), path, times, 0) == 0;
}

void trm_file_attributes_put(const struct stat *of, trm_writer *out)
{
    trm_put_varint(out, of->st_mode & 0777);
    trm_put_u64(out, (uint64_t)of->st_mtim.tv_sec);
    trm_put_varint(out, (uint64_t)of->st_mtim.tv_nsec);
}

void trm_file_attributes_get(struct stat *out, trm_reader *in)
{
    *out = (struct stat){.st_mode = (mode_t)trm_get_varint_max(in, 0777)};
    out->st_mtim.tv_sec = (time_t)trm_get_u64(in);
    out->st_mtim.tv_nsec = (long)trm_get_varint_max(in, 999999999);
}

/* ---- Content ---- */

uint32_t trm_file_sample(int fd, uint64_t bytes)
{
    uint8_t block[SAMPLE_BLOCK_BYTES];
    size_t len = bytes < sizeof block ? (size_t)bytes : sizeof block;
    uint64_t last = bytes - len, step = last / (SAMPLE_BLOCKS - 1) + 1;
    step = last > (SAMPLE_BLOCKS - 1) * sizeof block ? step : sizeof block;
    uint32_t crc = 0;
    for (uint64_t at = 0; at < last + step; at += step) {
        if (trm_shared_read(fd, block, len, at < last ? at : last) != (ssize_t)len)
            return 0;
        crc = trm_crc32c(crc, block, len);
    }
    return crc ? crc : 1;
}

uint32_t trm_file_sum(int fd, uint64_t bytes)
{
    uint8_t piece[PIECE_BYTES];
    uint32_t crc = 0;
    for (uint64_t at = 0; at < bytes; at += sizeof piece) {
        size_t len = sizeof piece;
        if (bytes - at < len)
            len = (size_t)(bytes - at);
        if (trm_shared_read(fd, piece, len, at) != (ssize_t)len)
            return 0;
        crc = trm_crc32c(crc, piece, len);
    }
    return crc ? crc : 1;
}

static int sum_content(uint32_t *out, int fd)
{
    uint8_t piece[PIECE_BYTES];
    uint32_t crc = 0;
    ssize_t got;
    for (uint64_t at = 0; (got = trm_shared_read(fd, piece, sizeof piece, at)) > 0; at += (uint64_t)got)
        crc = trm_crc32c(crc, piece, (size_t)got);
    if (got < 0)
        return errno;
    *out = crc;
    return 0;
}

int trm_file_version(uint32_t *out, const char *path, const struct stat *about, uint64_t content_bytes_max)
{
    const int64_t facts[] = {about->st_size, about->st_mtim.tv_sec};
    TRM_FILE_CALL("read", path);
    *out = trm_crc32c(0, facts, sizeof facts);
    if ((uint64_t)about->st_size > content_bytes_max)
        return 0;
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return errno == EACCES ? 0 : errno;
    int number = sum_content(out, fd);
    close(fd);
    return number;
}

uint32_t trm_file_tiebreak(const char *path, const struct stat *about)
{
    uint32_t crc = 0;
    if (about->st_mtim.tv_nsec)
        return 0;
    TRM_FILE_CALL("read", path);
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return 0;
    if (about->st_size > TIEBREAK_BYTES_MAX)
        crc = trm_file_sample(fd, (uint64_t)about->st_size);
    else
        sum_content(&crc, fd);
    close(fd);
    return crc;
}
