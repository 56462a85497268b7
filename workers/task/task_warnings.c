/* trm_warning of trireme.h. The library calls it too, with &attempt->task. */
#include "workers/task/task_context.h"

#include <stdio.h>

void trm_warning(trm_task *task, const char *format, ...)
{
    trm_attempt *self = (trm_attempt *)task;
    uint32_t kind = trm_warning_kind(format);
    if (self->warnings.len && kind == self->last_warning) /* a kernel may warn of every record */
        return;
    self->last_warning = kind;
    va_list args;
    va_start(args, format);
    trm_warnings_addv(&self->warnings, format, args);
    va_end(args);
}

void trm_board_tell_trouble(trm_board *board, const char *what, const char *why)
{
    if (__atomic_load_n(&board->has_trouble, __ATOMIC_ACQUIRE))
        return;
    snprintf(board->trouble, sizeof board->trouble, "map task %u %s: %.400s", board->number, what, why);
    __atomic_store_n(&board->has_trouble, 1, __ATOMIC_RELEASE);
}
