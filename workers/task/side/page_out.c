/* See page_out.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/side/page_out.h"

#include "runtime/os/file_calls.h"
#include "runtime/os/fs.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define MAPPINGS_MAX 30000u /* each may split another, and Linux allows a process 65,530 */
#define SCRATCH_SHARE 8u    /* of its free space, at most */

static unsigned mappings;

/* An executor's cap (workers/executor/memory_cap.h) counts such a mapping like memory. */
static void widen_cap(size_t len)
{
    struct rlimit data;
    if (getrlimit(RLIMIT_DATA, &data) != 0 || data.rlim_max - data.rlim_cur < len)
        return;
    data.rlim_cur += len;
    setrlimit(RLIMIT_DATA, &data);
}

/* Not MAP_FIXED, which may remove the old pages and then fail. */
static void replace(void *pages, size_t len, int fd, uint64_t offset)
{
    void *mapped = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_NORESERVE, fd, (off_t)offset);
    if (mapped == MAP_FAILED)
        return;
    if (mremap(mapped, len, len, MREMAP_MAYMOVE | MREMAP_FIXED, pages) == MAP_FAILED)
        munmap(mapped, len);
    else
        widen_cap(len);
    mappings++;
}

static size_t whole_pages(size_t len)
{
    size_t page = (size_t)getpagesize();
    return (len + page - 1) / page * page;
}

void trm_page_out_to_origin(void *pages, size_t len, const char *path, uint64_t offset)
{
    TRM_FILE_CALL("open", path);
    int fd = mappings < MAPPINGS_MAX ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
    if (fd < 0)
        return;
    replace(pages, whole_pages(len), fd, offset);
    close(fd);
}

void trm_page_out_to_scratch(void *pages, size_t len, const char *dir)
{
    static uint64_t written;
    uint64_t ignored;
    if (mappings == MAPPINGS_MAX || !trm_fs_posix_is_local(dir) || trm_fs_posix_is_memory(dir, &ignored))
        return;
    if (written + len > trm_fs_posix_free_bytes(dir) / SCRATCH_SHARE)
        return;
    TRM_FILE_CALL("write", dir);
    int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    if (write(fd, pages, len) == (ssize_t)len)
        replace(pages, whole_pages(len), fd, 0);
    written += len;
    close(fd);
}
