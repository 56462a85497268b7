/* Linked lists of tasks, in any order. The owner keeps an array with one link per task, so a task can be
 * in at most one of the lists that share an array. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_TASK_LIST_H
#define TRM_SCHEDULER_MASTER_TASKS_TASK_LIST_H

#include <stdint.h>

#define TRM_TASK_NONE UINT32_MAX

typedef struct trm_task_link {
    uint32_t next, previous;
} trm_task_link;

typedef struct trm_task_list {
    uint32_t first, last, count;
} trm_task_list;

#define TRM_TASK_LIST_EMPTY ((trm_task_list){TRM_TASK_NONE, TRM_TASK_NONE, 0})

static inline void trm_task_list_put(trm_task_list *self, trm_task_link *links, uint32_t task)
{
    links[task] = (trm_task_link){.next = TRM_TASK_NONE, .previous = self->last};
    *(self->last == TRM_TASK_NONE ? &self->first : &links[self->last].next) = task;
    self->last = task;
    self->count++;
}

static inline void trm_task_list_put_first(trm_task_list *self, trm_task_link *links, uint32_t task)
{
    links[task] = (trm_task_link){.next = self->first, .previous = TRM_TASK_NONE};
    *(self->first == TRM_TASK_NONE ? &self->last : &links[self->first].previous) = task;
    self->first = task;
    self->count++;
}

static inline void trm_task_list_remove(trm_task_list *self, trm_task_link *links, uint32_t task)
{
    trm_task_link it = links[task];
    *(it.previous == TRM_TASK_NONE ? &self->first : &links[it.previous].next) = it.next;
    *(it.next == TRM_TASK_NONE ? &self->last : &links[it.next].previous) = it.previous;
    self->count--;
}

#endif
