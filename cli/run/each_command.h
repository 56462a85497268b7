/* `trireme each COMMAND [OPTION]… -o DIR [::: VALUE…]`: a command for each value, or for each line of
 * standard input, as a job of the kernel `each` (kernels/each.c).
 *
 * DIR.each holds the progress until every command has succeeded:
 *
 *     run/   the lines, the command, each command's output, and `round`: the number of complete passes
 *            over the list that had failures, and the checksum of the last one's manifest
 *     old/   an earlier run/, put aside by --overwrite until the new result is complete; it is restored
 *            if the new run is refused or abandoned */
#ifndef TRM_CLI_RUN_EACH_COMMAND_H
#define TRM_CLI_RUN_EACH_COMMAND_H

int trm_each_command(int argc, char **argv);

#endif
