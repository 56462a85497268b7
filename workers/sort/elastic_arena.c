/* Replaces a borrowed arena by a larger mapping, and back. See elastic_arena.h. */
#include "workers/sort/elastic_arena.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* The system's pages may be larger than TRM_ARENA_PAGE_BYTES, and then neighbours share the outer ones. */
static trm_arena whole_pages(trm_arena arena)
{
    size_t page = (size_t)getpagesize(), front = -(uintptr_t)arena.base & (page - 1);
    assert(front <= arena.bytes);
    return (trm_arena){arena.base + front, (arena.bytes - front) / page * page};
}

static void give_up_pages(trm_arena arena)
{
    trm_arena pages = whole_pages(arena);
    madvise(pages.base, pages.bytes, MADV_DONTNEED);
    mprotect(pages.base, pages.bytes, PROT_NONE);
}

/* At least as much has just been released, so only a kernel's thread can have taken the room. */
static void take_pages_back(trm_arena arena)
{
    trm_arena pages = whole_pages(arena);
    if (mprotect(pages.base, pages.bytes, PROT_READ | PROT_WRITE) != 0)
        abort(); /* the supervisor treats it like any failed allocation */
}

void trm_elastic_arena_init(trm_elastic_arena *self, trm_arena arena, size_t bytes_max)
{
    *self = (trm_elastic_arena){.current = arena, .borrowed = arena, .bytes_max = arena.bytes};
    if (bytes_max > arena.bytes)
        self->bytes_max = bytes_max;
}

trm_status trm_elastic_arena_grow(trm_elastic_arena *self, size_t bytes, trm_err *err)
{
    if (bytes > self->bytes_max)
        bytes = self->bytes_max;
    if (bytes <= self->current.bytes)
        return TRM_OK;
    trm_elastic_arena_shrink(self);
    give_up_pages(self->borrowed);
    trm_status status = trm_arena_open(&self->current, bytes, err);
    if (status != TRM_OK)
        take_pages_back(self->borrowed);
    return status;
}

void trm_elastic_arena_shrink(trm_elastic_arena *self)
{
    if (self->current.base == self->borrowed.base)
        return;
    trm_arena_close(&self->current);
    take_pages_back(self->borrowed);
    self->current = self->borrowed;
}
