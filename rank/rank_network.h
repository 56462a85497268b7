/* A rank's part in choosing and watching the network, and what it tells the launcher about that
 * (launcher/network.h). All functions are for the thread that calls MPI. */
#ifndef TRM_RANK_RANK_NETWORK_H
#define TRM_RANK_RANK_NETWORK_H

#include "jobs/protocol/launch_options.h"

/* An MPI call may last for this many election timeouts, and for at least TRM_STUCK_MS_MIN. */
#define TRM_STUCK_ELECTIONS 10u
#define TRM_STUCK_MS_MIN 5000u

/* Call before MPI_Init and any thread. `number` and `started`: this process's index, and the number of
 * processes, according to the program that started them. */
void trm_rank_network_choose(const trm_options *options, unsigned number, unsigned started);

/* Call when MPI runs. From then on, an MPI call that does not return ends the process and the launch. Returns
 * the transport's name, a static string. */
const char *trm_rank_network_watch(const trm_spec *spec, uint32_t rank);

/* For the coordinator, if ranks have not registered. An adapter can be active and yet reach nobody. Returns
 * whether that is the likely cause; the user has then been told, or the launcher asked to relaunch. */
bool trm_rank_network_blame(uint32_t unheard, uint32_t ranks);

#endif
