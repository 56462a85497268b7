/* trm_warning of trireme.h. The library calls it too, with &attempt->task. */
#include "workers/task/task_context.h"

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
