/* Chooses where a job of commands keeps its files if it has no output directory. */
#ifndef TRM_CLI_ARGS_TEMPORARY_PLACE_H
#define TRM_CLI_ARGS_TEMPORARY_PLACE_H

#include "jobs/protocol/launch_options.h"

/* Returns a directory outside the working directory `here`, so that commands do not find the files, and on a
 * disk with room, since they hold all output. Returns `here` if there is none, or if other hosts must see the
 * files. The result is borrowed from the arguments, or static. */
const char *trm_temporary_place(const trm_options *options, const char *here);

#endif
