/* See full_scratch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/full_scratch.h"

#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/fs.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define FULL_BYTES (64u << 10) /* a file system refuses writes shortly before its last block */
#define MARK_FORMAT "%s/was-full"

bool trm_scratch_is_full(const char *run_store)
{
    return trm_fs_posix_free_bytes(run_store) < FULL_BYTES;
}

void trm_full_mark_renew(const char *run_store, const char *host_store)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (!trm_scratch_is_full(run_store))
        return;
    trm_fs_path(path, MARK_FORMAT, host_store);
    TRM_FILE_CALL("write", path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    futimens(fd, NULL);
    close(fd);
}

static uint64_t read_mark(const char *store)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    struct stat about;
    trm_fs_path(path, MARK_FORMAT, store);
    TRM_FILE_CALL("stat", path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    bool is_known = fstat(fd, &about) == 0;
    close(fd);
    return is_known ? trm_file_stamp_of(&about).mtime_ns : 0;
}

uint64_t trm_full_mark(const char *run_store, const char *host_store)
{
    return read_mark(host_store) + (strcmp(run_store, host_store) != 0 ? read_mark(run_store) : 0);
}
