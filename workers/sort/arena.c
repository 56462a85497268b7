#include "workers/sort/arena.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>

#define HUGE_PAGE_BYTES (2u * 1024u * 1024u)

static void *map(uint64_t bytes)
{
    return mmap(NULL, (size_t)bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1,
                0);
}

/* Aligns the mapping to a huge page. Otherwise its start would use small pages, and the table there benefits
 * most from huge ones. */
static void *map_aligned(uint64_t bytes)
{
    uint8_t *whole = map(bytes + HUGE_PAGE_BYTES);
    if (whole == MAP_FAILED)
        return MAP_FAILED;
    size_t front = -(uintptr_t)whole & (HUGE_PAGE_BYTES - 1), behind = HUGE_PAGE_BYTES - front;
    if (front)
        munmap(whole, front);
    munmap(whole + front + bytes, behind);
    return whole + front;
}

trm_status trm_arena_open(trm_arena *self, uint64_t bytes, trm_err *err)
{
    uint64_t rounded = (bytes + TRM_ARENA_PAGE_BYTES - 1) / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES;
    if (rounded == 0 || rounded < bytes || rounded > SIZE_MAX / 2)
        return trm_err_set(err, TRM_ENOMEM, "cannot map %" PRIu64 " bytes of memory", bytes);
    bool huge = rounded >= HUGE_PAGE_BYTES;
    void *base = huge ? map_aligned(rounded) : map(rounded);
    if (base == MAP_FAILED)
        return trm_err_errno(
            err, TRM_ENOMEM, errno,
            "cannot map %" PRIu64 " bytes of memory (lower --memory, or raise `ulimit -d` and `-v`)", bytes);
    if (huge)
        madvise(base, (size_t)rounded, MADV_HUGEPAGE); /* only a hint: any page size works */
    self->base = base;
    self->bytes = (size_t)rounded;
    return TRM_OK;
}

void trm_arena_begin_small(const trm_arena *self)
{
    if (self->bytes >= HUGE_PAGE_BYTES)
        madvise(self->base, HUGE_PAGE_BYTES, MADV_NOHUGEPAGE);
}

void trm_arena_close(trm_arena *self)
{
    if (self->base)
        munmap(self->base, self->bytes);
    *self = (trm_arena){0};
}
