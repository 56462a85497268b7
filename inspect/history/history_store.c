#include "config.h" /* system extensions, before any header of the system */

#include "inspect/history/history_store.h"

#include "runtime/base/array.h"

#include <stdlib.h>
#include <string.h>

struct trm_kept_text {
    struct trm_kept_text *next;
    char is[];
};

const char *trm_history_keep(trm_history *self, const char *from)
{
    size_t len = strcspn(from, "\n");
    struct trm_kept_text *made = calloc(1, sizeof *made + len + 1);
    if (!made)
        return "?";
    made->next = self->texts;
    self->texts = made;
    return memcpy(made->is, from, len);
}

static void close_task(trm_past *task)
{
    free(task->key);
    free(task->status);
    free(task->why);
}

/* The latest launches matter most for the job's current state. */
static void forget_older_half(trm_history *self)
{
    size_t half = self->count / 2;
    for (size_t i = 0; i < half; i++)
        close_task(&self->tasks[i]);
    self->count -= half;
    memmove(self->tasks, self->tasks + half, self->count * sizeof *self->tasks);
}

trm_past *trm_history_new_task(trm_history *self)
{
    if (self->count == TRM_HISTORY_TASKS_MAX)
        forget_older_half(self);
    if (!TRM_RESERVE(self->tasks, self->room, self->count + 1))
        return NULL;
    return &self->tasks[self->count++];
}

trm_past_rank *trm_history_rank(trm_history *self, uint32_t rank)
{
    if (rank >= TRM_RANKS_MAX)
        return NULL;
    if (rank >= self->ranks_count) {
        if (!trm_array_grow((void **)&self->ranks, self->ranks_count, rank + 1, sizeof *self->ranks))
            return NULL;
        self->ranks_count = rank + 1;
    }
    return &self->ranks[rank];
}

void trm_history_free_store(trm_history *self)
{
    for (size_t i = 0; i < self->count; i++)
        close_task(&self->tasks[i]);
    for (struct trm_kept_text *at = self->texts, *next; at; at = next) {
        next = at->next;
        free(at);
    }
    free(self->tasks);
    free(self->ranks);
}
