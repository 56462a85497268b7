/* The rule for the number of ranks on each host, wherever Trireme chooses it.
 *
 * One thread of a rank moves all of its shuffle, so a job that shuffles between hosts gets several ranks on
 * each. Other jobs get as few as can use all cores: every rank adds to the messages of the leader. */
#ifndef TRM_LAUNCHER_RANKS_PER_HOST_H
#define TRM_LAUNCHER_RANKS_PER_HOST_H

#include "jobs/protocol/launch_options.h"

#define TRM_CORES_PER_RANK 16u     /* of a job that shuffles between hosts */
#define TRM_RANKS_CHOSEN_MAX 4096u /* in all, unless the hosts or their cores need more */

typedef struct trm_host_sizes {
    uint32_t hosts;
    uint32_t cores_least, cores_most; /* on the smallest and the largest host; 0: unknown */
    bool has_slots;                   /* the user has asked for more than one rank on some host */
    bool has_quota;                   /* a CPU quota is below the number of processors */
} trm_host_sizes;

/* Returns the number of ranks for each host, or 0 if -n, the slots or the launcher's default decide. */
uint32_t trm_ranks_per_host(const trm_options *options, const trm_host_sizes *sizes);

#endif
