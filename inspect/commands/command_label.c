#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/command_label.h"

#include <inttypes.h>
#include <stdio.h>

const char *trm_command_label(uint64_t id, uint32_t number, char out[TRM_COMMAND_LABEL_BYTES])
{
    if (id)
        snprintf(out, TRM_COMMAND_LABEL_BYTES, "%" PRIu64 ".%u", id, number + 1);
    else
        snprintf(out, TRM_COMMAND_LABEL_BYTES, "%u", number + 1);
    return out;
}
