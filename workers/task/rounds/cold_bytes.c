/* See cold_bytes.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/rounds/cold_bytes.h"

#include "runtime/os/file_calls.h"
#include "runtime/os/fs.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

void trm_cold_bytes_open(trm_cold_bytes *self, const char *dir, size_t room)
{
    uint64_t ignored;
    *self = (trm_cold_bytes){0};
    if (!trm_fs_posix_is_local(dir) || trm_fs_posix_is_memory(dir, &ignored))
        return;
    TRM_FILE_CALL("open", dir);
    int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    uint8_t *bytes = mmap(NULL, room, PROT_READ, MAP_SHARED, fd, 0);
    if (bytes == MAP_FAILED) {
        close(fd);
        return;
    }
    *self = (trm_cold_bytes){.bytes = bytes, .room = room, .fd = fd};
}

bool trm_cold_bytes_add(trm_cold_bytes *self, const void *bytes, size_t len)
{
    TRM_FILE_CALL("write", "the cache in scratch");
    if (len >= self->room - self->len || pwrite(self->fd, bytes, len, (off_t)self->len) != (ssize_t)len)
        return false;
    self->len += len;
    return true;
}

void trm_cold_bytes_finish(trm_cold_bytes *self)
{
    size_t page = (size_t)getpagesize(), used = (self->len + page - 1) / page * page;
    if (self->len == self->room)
        return;
    close(self->fd);
    if (used < self->room)
        munmap(self->bytes + used, self->room - used);
    self->room = self->len;
}

void trm_cold_bytes_close(trm_cold_bytes *self)
{
    trm_cold_bytes_finish(self);
    if (self->len)
        munmap(self->bytes, self->len);
    *self = (trm_cold_bytes){0};
}
