#include "config.h"

#include "workers/task/shared/memory_file.h"

#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static trm_status memory_truncate(trm_file *file, uint64_t len, trm_err *err)
{
    trm_memory_file *self = (trm_memory_file *)file;
    uint8_t *bytes = NULL;
    if (len && self->len)
        bytes = mremap(self->bytes, self->len, len, MREMAP_MAYMOVE);
    else if (len)
        bytes = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    else if (self->len)
        munmap(self->bytes, self->len);
    if (bytes == MAP_FAILED)
        return trm_err_set(err, TRM_ENOMEM,
                           "%" PRIu64
                           " bytes fit neither in scratch nor in memory: give --scratch a directory "
                           "with room, or raise --memory",
                           len);
    if (len && len < self->len) /* a later extension must find zeros in the last page */
        memset(bytes + len, 0, -len % (size_t)getpagesize());
    self->bytes = bytes;
    self->len = len;
    return TRM_OK;
}

static trm_status memory_write_at(trm_file *file, uint64_t offset, const void *bytes, size_t len,
                                  trm_err *err)
{
    trm_memory_file *self = (trm_memory_file *)file;
    if (!len)
        return TRM_OK;
    if (offset + len > self->len && memory_truncate(file, offset + len, err) != TRM_OK)
        return TRM_ENOMEM;
    memcpy(self->bytes + offset, bytes, len);
    return TRM_OK;
}

static trm_status memory_read_at(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got,
                                 trm_err *err)
{
    const trm_memory_file *self = (trm_memory_file *)file;
    *got = 0;
    if (offset >= self->len)
        return TRM_OK;
    *got = len < self->len - offset ? len : self->len - offset;
    memcpy(out, self->bytes + offset, *got);
    return TRM_OK;
}

static trm_status memory_size(trm_file *file, uint64_t *out, trm_err *err)
{
    *out = ((trm_memory_file *)file)->len;
    return TRM_OK;
}

void trm_memory_file_init(trm_memory_file *self)
{
    static const trm_fs_ops ops = {.read_at = memory_read_at,
                                   .write_at = memory_write_at,
                                   .size = memory_size,
                                   .truncate = memory_truncate};
    static trm_fs fs = {&ops};
    *self = (trm_memory_file){.base = {.fs = &fs}};
}
