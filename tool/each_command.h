/* `trireme each COMMAND [OPTION]… -o DIR [::: VALUE…]`: a command for each value, or for each line of
 * standard input, as a job of the kernel `each` (examples/each.c).
 *
 * DIR.each holds the progress until every command has succeeded:
 *
 *     run/   the lines, the command, each command's output, and `round`: the number of complete passes
 *            over the list that had failures, and the checksum of the last one's manifest
 *     old/   an earlier run/, put aside by --overwrite until the new result is complete; it is restored
 *            if the new run is refused or abandoned */
#ifndef TRM_TOOL_EACH_COMMAND_H
#define TRM_TOOL_EACH_COMMAND_H

#include "runtime/status.h"

#include <stdint.h>

int trm_each_command(int argc, char **argv);

/* Counts the failed commands of the job in `output`. Returns any error from reading its manifest. */
trm_status trm_each_count_failed(uint64_t *failed, const char *output, trm_err *err);

#endif
