#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/output_pace.h"

#include "jobs/queue/queue_recorder.h"
#include "jobs/queue/upkeep/queue_space.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"

#include <poll.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define PAUSE_MS 20
#define WAIT_MS_MAX 10000u

/* UINT64_MAX if unknown. */
static uint64_t measure_free_bytes(const trm_queue_dir *dir)
{
    struct statvfs disk;
    TRM_FILE_CALL("measure", dir->path);
    if (statvfs(dir->path, &disk) != 0)
        return UINT64_MAX;
    return (uint64_t)disk.f_bavail * disk.f_frsize;
}

static bool holds_space(const trm_queue_dir *dir, trm_queue_place place)
{
    trm_queue_path path;
    struct stat about;
    trm_queue_name(dir, path, TRM_QUEUE_OUTPUT_NAME, place.allocation, place.file);
    TRM_FILE_CALL("measure", path);
    return trm_shared_stat(path, true, &about) == 0 &&
           (uint64_t)about.st_blocks * S_BLKSIZE > 2ull * TRM_QUEUE_PRINTED_BYTES;
}

void trm_output_pace_wait(trm_output_pace *self, const trm_queue_dir *dir)
{
    uint64_t end = self->last.offset + self->last.bytes;
    if (end - self->looked_at < TRM_QUEUE_PRINTED_BYTES)
        return;
    self->looked_at = end;
    for (unsigned waited_ms = 0;; waited_ms += PAUSE_MS) {
        uint64_t free_bytes = measure_free_bytes(dir);
        if (free_bytes > self->room_bytes || waited_ms >= WAIT_MS_MAX)
            self->room_bytes = free_bytes;
        if (free_bytes >= self->room_bytes / 2 || !holds_space(dir, self->last) ||
            poll(NULL, 0, PAUSE_MS) < 0)
            return;
    }
}
