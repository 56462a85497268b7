/* Writes the list of a farm's pass (jobs/farm/farm_files.h). */
#ifndef TRM_CLI_FARM_FARM_LIST_H
#define TRM_CLI_FARM_FARM_LIST_H

#include "cli/farm/farm_template.h"

typedef struct trm_farm_listed {
    uint64_t tasks;
    uint64_t done;  /* commands with a success from an earlier pass */
    uint64_t stale; /* those of them that need bash, but had /bin/sh */
    uint64_t hash;  /* of the commands, without those successes */
} trm_farm_listed;

/* Writes DIR/PASS.list durably, cut into at most `tasks_max` tasks. Each success in the passes from `since`
 * on is given to one command with the same words. Errors: TRM_EUSAGE if the list is too large, TRM_EIO,
 * TRM_ENOSPACE, TRM_ENOMEM. */
trm_status trm_farm_list_write(trm_farm_listed *out, const char *dir, uint32_t pass, uint32_t since,
                               trm_farm_template *commands, uint64_t tasks_max, trm_err *err);

typedef struct trm_farm_overlap {
    bool inherited; /* the old pass has itself taken over a success */
    bool covered;   /* each of its successes is one of the new pass too */
} trm_farm_overlap;

/* Compares the successes of two passes. Returns false if they cannot be read. */
bool trm_farm_list_compare(trm_farm_overlap *out, const char *dir, uint32_t old_pass, uint32_t new_pass);

#endif
