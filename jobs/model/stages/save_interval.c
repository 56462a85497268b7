/* See save_interval.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/stages/save_interval.h"

#include "runtime/base/clock.h"

/* A long launch risks 2% of its time, up to a minute, to spare the file server. */
#define AGE_SHARE 50u
#define SPARING_NS_MAX (60 * TRM_NS_PER_S)

uint64_t trm_save_interval_ns(uint64_t cost_ns, uint64_t age_ns)
{
    uint64_t least_ns = age_ns / AGE_SHARE;
    if (least_ns > SPARING_NS_MAX)
        least_ns = SPARING_NS_MAX;
    if (least_ns < TRM_SAVE_WORK_MS_MIN * TRM_NS_PER_MS)
        least_ns = TRM_SAVE_WORK_MS_MIN * TRM_NS_PER_MS;
    return cost_ns > least_ns / TRM_SAVE_WORK_FACTOR ? cost_ns * TRM_SAVE_WORK_FACTOR : least_ns;
}
