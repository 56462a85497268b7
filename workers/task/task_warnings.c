/* trm_warning of trireme.h. The library calls it too, with &attempt->task. */
#include "workers/task/task_context.h"

#include <stdarg.h>
#include <stdio.h>

void trm_warning(trm_task *task, const char *format, ...)
{
    trm_attempt *self = (trm_attempt *)task;
    uint32_t kind = trm_warning_kind(format);
    if (!trm_warning_kinds_add(&self->warned, kind))
        return;
    char text[TRM_WARNING_BYTES];
    va_list args;
    va_start(args, format);
    if (vsnprintf(text, sizeof text, format, args) < 0)
        snprintf(text, sizeof text, "%s", format);
    va_end(args);
    trm_warning_encode(kind, text, &self->warnings);
}
