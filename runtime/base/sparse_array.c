/* See sparse_array.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/sparse_array.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* A mapping of its own, because realloc may copy the zeros. It begins with its size. */
#define HEAD_BYTES 64u

static size_t *head_of(void *items)
{
    return (size_t *)items - HEAD_BYTES / sizeof(size_t);
}

bool trm_sparse_array_grow(void **items, size_t count, size_t item_bytes)
{
    size_t page = (size_t)getpagesize(), needed = HEAD_BYTES + count * item_bytes;
    size_t bytes = ((needed + needed / 8) / page + 1) * page, *head;
    if (!*items)
        head = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    else if (needed > *head_of(*items))
        head = mremap(head_of(*items), *head_of(*items), bytes, MREMAP_MAYMOVE);
    else
        return true;
    if (head == MAP_FAILED)
        return false;
    madvise(head, bytes, MADV_NOHUGEPAGE);
    *head = bytes;
    *items = (uint8_t *)head + HEAD_BYTES;
    return true;
}

static bool is_zero(const uint8_t *bytes, size_t len)
{
    return !bytes[0] && memcmp(bytes, bytes + 1, len - 1) == 0;
}

void trm_sparse_array_clear(void *items, size_t begin, size_t end, size_t item_bytes)
{
    if (!items || begin == end)
        return;
    uint8_t *base = (uint8_t *)head_of(items);
    size_t page = (size_t)getpagesize(), from = HEAD_BYTES + begin * item_bytes,
           to = HEAD_BYTES + end * item_bytes;
    assert(from < to && to <= *head_of(items));
    memset(base + from, 0, to - from);
    from -= from % page;
    to = (to + page - 1) / page * page;
    if (!is_zero(base + from, page))
        from += page;
    if (from < to && !is_zero(base + to - page, page))
        to -= page;
    if (from < to)
        madvise(base + from, to - from, MADV_DONTNEED);
}

void trm_sparse_array_free(void *items)
{
    if (items)
        munmap(head_of(items), *head_of(items));
}
