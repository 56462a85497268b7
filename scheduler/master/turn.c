#include "scheduler/master/turn.h"

#include <stdarg.h>
#include <stdio.h>

void trm_turn_end(const trm_turn *self, trm_ending ending, trm_status status, const char *format, ...)
{
    trm_verdict *verdict = self->verdict;
    if (ending <= verdict->ending)
        return;
    verdict->ending = ending;
    verdict->status = status;
    va_list args;
    va_start(args, format);
    vsnprintf(verdict->why, sizeof verdict->why, format, args);
    va_end(args);
}
