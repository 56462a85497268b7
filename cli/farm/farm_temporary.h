/* Chooses where a farm without -o keeps its files while it runs. */
#ifndef TRM_CLI_FARM_FARM_TEMPORARY_H
#define TRM_CLI_FARM_FARM_TEMPORARY_H

#include "jobs/protocol/launch_options.h"

/* Returns a directory outside the working directory `here`, so that commands do not find the files, and on a
 * disk with room, since they hold all output. Returns `here` if there is none, or if other hosts must see the
 * files. The result is borrowed from the arguments, or static. */
const char *trm_farm_temporary_place(const trm_options *options, const char *here);

#endif
