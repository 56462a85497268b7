#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/int_heap.h"

#include <assert.h>
#include <stdlib.h>

void trm_int_heap_close(trm_int_heap *self)
{
    free(self->at);
    *self = (trm_int_heap){0};
}

bool trm_int_heap_push(trm_int_heap *self, uint64_t value)
{
    if (self->count == self->capacity) {
        size_t capacity = 2 * (size_t)self->capacity + 1;
        uint64_t *grown = capacity <= INT32_MAX ? realloc(self->at, capacity * sizeof *grown) : NULL;
        if (!grown)
            return false;
        self->at = grown;
        self->capacity = (uint32_t)capacity;
    }
    uint32_t at = self->count++;
    for (; at && self->at[(at - 1) / 2] > value; at = (at - 1) / 2)
        self->at[at] = self->at[(at - 1) / 2];
    self->at[at] = value;
    return true;
}

uint64_t trm_int_heap_pop(trm_int_heap *self)
{
    assert(self->count);
    uint64_t smallest = self->at[0], moved = self->at[--self->count];
    uint32_t at = 0;
    for (uint32_t child = 1; child < self->count; child = 2 * at + 1) {
        child += child + 1 < self->count && self->at[child + 1] < self->at[child];
        if (self->at[child] >= moved)
            break;
        self->at[at] = self->at[child];
        at = child;
    }
    self->at[at] = moved;
    return smallest;
}
