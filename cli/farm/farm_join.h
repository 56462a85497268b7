/* Sharing a farm with other allocations. One of them, the *output writer*, holds the output and writes it. */
#ifndef TRM_CLI_FARM_FARM_JOIN_H
#define TRM_CLI_FARM_FARM_JOIN_H

#include "cli/farm/farm.h"

/* As trm_farm_output_look, after evicting the allocations that have died. */
trm_status trm_farm_look(trm_farm *self, trm_err *err);
/* Works on the run that another has begun until it is published, or cannot be. Returns as trm_farm_launch,
 * but TRM_AGAIN if the run was given up before its first command, or its writer may be dead. */
trm_status trm_farm_join(trm_farm *self, int *code, trm_err *err);

#endif
