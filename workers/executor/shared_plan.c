/* See shared_plan.h. The image, in this build's layout:
 *
 *   image_head · files · begin · unpacked · paths · u32 CRC-32C of all before it */
#include "config.h"

#include "workers/executor/shared_plan.h"

#include "runtime/base/crc32c.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"

#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* Far from the heap and from libraries, so that it is free in every executor. Only a hint. */
#define ADDRESS ((uintptr_t)1 << 45)
#define CHECK_BYTES (1u << 20)

typedef struct image_head {
    char *address;
    size_t bytes;
    trm_plan plan;
} image_head;

/* ---- Writing ---- */

typedef struct image_writer {
    FILE *file;
    uint32_t crc;
} image_writer;

static void put(image_writer *self, const void *bytes, size_t len)
{
    if (!len)
        return;
    trm_file_call_progress();
    self->crc = trm_crc32c(self->crc, bytes, len);
    fwrite(bytes, 1, len, self->file);
}

static size_t bytes_by_task(const trm_plan *plan, const uint64_t *array)
{
    return array ? ((size_t)plan->tasks + 1) * sizeof *array : 0;
}

static size_t bytes_before_paths(const trm_plan *plan)
{
    return sizeof(image_head) + plan->files_count * sizeof *plan->files + bytes_by_task(plan, plan->begin) +
           bytes_by_task(plan, plan->unpacked);
}

/* Returns false if there is no room for the image. */
static bool lay_out(image_head *out, const trm_plan *plan)
{
    size_t bytes = bytes_before_paths(plan) + sizeof(uint32_t);
    for (uint32_t i = 0; i < plan->files_count; i++)
        bytes += strlen(plan->files[i].path) + 1;
    void *address = mmap((void *)ADDRESS, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (address == MAP_FAILED)
        return false;
    munmap(address, bytes);
    *out = (image_head){.address = address, .bytes = bytes, .plan = *plan};
    out->plan.texts = NULL;
    out->plan.files = (void *)((image_head *)address + 1);
    uint64_t *begin = (void *)(out->plan.files + plan->files_count);
    out->plan.begin = plan->begin ? begin : NULL;
    out->plan.unpacked = plan->unpacked ? begin + bytes_by_task(plan, plan->begin) / sizeof *begin : NULL;
    return true;
}

/* Never changes an existing file, which others may have mapped. */
static bool write_image(const trm_plan *plan, const char *path)
{
    image_head head;
    TRM_FILE_CALL("write", path);
    unlink(path);
    image_writer out = {.file = lay_out(&head, plan) ? fopen(path, "wxe") : NULL};
    if (!out.file)
        return false;
    put(&out, &head, sizeof head);
    char *text = head.address + bytes_before_paths(plan);
    for (uint32_t i = 0; i < plan->files_count; i++) {
        trm_plan_file file = plan->files[i];
        file.path = text;
        text += strlen(plan->files[i].path) + 1;
        put(&out, &file, sizeof file);
    }
    put(&out, plan->begin, bytes_by_task(plan, plan->begin));
    put(&out, plan->unpacked, bytes_by_task(plan, plan->unpacked));
    for (uint32_t i = 0; i < plan->files_count; i++)
        put(&out, plan->files[i].path, strlen(plan->files[i].path) + 1);
    put(&out, &(uint32_t){out.crc}, sizeof out.crc);
    bool failed = ferror(out.file);
    if (fclose(out.file) == 0 && !failed)
        return true;
    unlink(path);
    return false;
}

/* ---- Mapping ---- */

/* Drops each part from this process after reading it, so that only the pages in use count as its memory. */
static bool is_sound(char *image, size_t bytes)
{
    uint32_t crc = 0, stored;
    bytes -= sizeof stored;
    memcpy(&stored, image + bytes, sizeof stored);
    for (size_t at = 0; at < bytes; at += CHECK_BYTES) {
        size_t len = bytes - at < CHECK_BYTES ? bytes - at : CHECK_BYTES;
        trm_file_call_progress();
        crc = trm_crc32c(crc, image + at, len);
        madvise(image + at, len, MADV_DONTNEED);
    }
    return crc == stored;
}

/* Returns TRM_ELOST if there is no sound image of this plan, and TRM_ENOMEM if its address is taken. */
static trm_status map_image(trm_shared_plan *self, const char *path, uint32_t crc)
{
    image_head head;
    struct stat about;
    TRM_FILE_CALL("read", path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return TRM_ELOST;
    bool fits = pread(fd, &head, sizeof head, 0) == (ssize_t)sizeof head && fstat(fd, &about) == 0 &&
                head.bytes == (size_t)about.st_size && head.plan.crc == crc;
    char *image = fits ? mmap(head.address, head.bytes, PROT_READ, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    close(fd);
    if (image == MAP_FAILED)
        return fits ? TRM_ENOMEM : TRM_ELOST;
    trm_status status = !is_sound(image, head.bytes) ? TRM_ELOST
                        : image == head.address      ? TRM_OK
                                                     : TRM_ENOMEM;
    if (status == TRM_OK)
        *self = (trm_shared_plan){.plan = head.plan, .image = image, .image_bytes = head.bytes};
    else
        munmap(image, head.bytes);
    return status;
}

/* ---- Loading ---- */

static bool is_large(const char *state_dir)
{
    char path[PATH_MAX];
    struct stat about;
    trm_fs_path(path, "%s/" TRM_PLAN_NAME, state_dir);
    return trm_shared_stat(path, true, &about) == 0 && about.st_size >= TRM_SHARED_PLAN_BYTES_MIN;
}

/* Returns a descriptor that holds the lock, or -1. The wait is no file call of this process: the holder's are
 * watched, and its end frees the lock. */
static int lock_image(const char *image)
{
    char path[PATH_MAX];
    int fd;
    trm_fs_path(path, "%s.lock", image);
    {
        TRM_FILE_CALL("open", path);
        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    }
    if (fd < 0 || flock(fd, LOCK_EX) == 0)
        return fd;
    close(fd);
    return -1;
}

trm_status trm_shared_plan_load(trm_shared_plan *self, trm_fs *fs, const char *state_dir, uint32_t crc,
                                const char *run_store, trm_err *err)
{
    char path[PATH_MAX];
    trm_plan own;
    trm_fs_path(path, "%s/" TRM_SHARED_PLAN_NAME, run_store);
    bool shares = is_large(state_dir);
    trm_status status = shares ? map_image(self, path, crc) : TRM_ENOMEM;
    int lock = status == TRM_ELOST ? lock_image(path) : -1;
    if (lock >= 0 && (status = map_image(self, path, crc)) != TRM_ELOST) {
        close(lock);
        lock = -1;
    }
    if (status == TRM_OK)
        return TRM_OK;
    status = trm_plan_load(&own, fs, state_dir, crc, err);
    bool is_written = status == TRM_OK && lock >= 0 && write_image(&own, path);
    if (lock >= 0)
        close(lock);
    if (is_written && map_image(self, path, crc) == TRM_OK) {
        trm_plan_close(&own);
#ifdef __GLIBC__
        malloc_trim(0); /* the paths were in many small blocks, which the heap would keep */
#endif
    } else if (status == TRM_OK) {
        *self = (trm_shared_plan){.plan = own};
    }
    return status;
}

void trm_shared_plan_close(trm_shared_plan *self)
{
    if (self->image)
        munmap(self->image, self->image_bytes);
    else
        trm_plan_close(&self->plan);
    *self = (trm_shared_plan){0};
}
