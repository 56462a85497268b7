/* Farms of release 0.1.0. It kept the results in OUT.each, by position, and only until all had succeeded:
 *
 *     run/, old/     the latest run, and the one that --overwrite was going to replace
 *         command    "command=" and the command
 *         lines      the values
 *         T.A.log    "number round offset length offset length status signal began seconds host" per command
 *         T.A.out, T.A.err */
#ifndef TRM_CLI_FARM_FARM_UPGRADE_H
#define TRM_CLI_FARM_FARM_UPGRADE_H

#include "cli/farm/farm_store.h"

/* Takes the successes in OUT.each into an empty `store` as its first pass, and removes that directory. Does
 * nothing if there is none. TRM_EOUTPUT: it has another command, and `anew` is not set. */
trm_status trm_farm_upgrade(trm_farm_store *store, const char *output, const trm_farm_options *options,
                            bool anew, trm_err *err);

#endif
