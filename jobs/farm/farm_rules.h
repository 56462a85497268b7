/* The rules by which a command line becomes commands (docs/reference/compatibility.md). A result is known by
 * its command, so a farm keeps the rules that it began with. */
#ifndef TRM_JOBS_FARM_FARM_RULES_H
#define TRM_JOBS_FARM_FARM_RULES_H

#include <stdbool.h>

/* The values are stored. */
typedef enum trm_farm_rules {
    TRM_FARM_RULES_CURRENT,
    TRM_FARM_RULES_LIKE_0_2, /* the defaults of 0.2, without its faults */
    TRM_FARM_RULES_OF_0_2,   /* for a farm that this release began */
    TRM_FARM_RULES_OF_0_3
} trm_farm_rules;

static inline bool trm_farm_rules_precede_0_3(trm_farm_rules rules)
{
    return rules == TRM_FARM_RULES_LIKE_0_2 || rules == TRM_FARM_RULES_OF_0_2;
}

#endif
