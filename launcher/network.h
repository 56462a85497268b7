/* What the launcher knows and does about the network. The ranks choose the transport themselves
 * (runtime/mpi/network_choice.h) and report through marked lines (jobs/protocol/launched.h). If the
 * transport has made a launch fail, the launcher sets TRIREME_NETWORK, and later launches use TCP.
 * If MPI does not start with the settings for that either, they leave the choice to MPI.
 * Nothing here depends on the program that starts the ranks. */
#ifndef TRM_LAUNCHER_NETWORK_H
#define TRM_LAUNCHER_NETWORK_H

#include "runtime/mpi/network_choice.h"

/* What the ranks of one launch have said. Zero it before each launch. */
typedef struct trm_network {
    trm_network_choice choice; /* rank 0's */
    bool froze;                /* a rank was stuck in an MPI call: the launch must be ended */
    bool is_fragile;           /* its settings survive no death */
} trm_network;

/* How a launch was lost. */
typedef enum trm_network_loss {
    TRM_NETWORK_UNSTARTED,  /* ranks ran, but MPI did not start on all of them */
    TRM_NETWORK_LEADERLESS, /* ranks gave up on hearing a leader */
    TRM_NETWORK_OTHER
} trm_network_loss;

/* Forgets a fallback that this process has inherited. Call it before the first launch. */
void trm_network_begin(void);
/* Takes a rank's marked line, and warns of the first freeze. Returns false if it is not about the network. */
bool trm_network_told(trm_network *self, const char *kind, const char *text);
/* Whether another network may cure what the launch was lost of. */
bool trm_network_is_suspect(const trm_network *self, trm_network_loss loss);
/* Makes later launches use another network if this one is suspect. Returns words to follow "relaunching",
 * such as " over TCP", or "". */
const char *trm_network_fall_back(const trm_network *self, trm_network_loss loss);
/* After a launch whose MPI did not start: warns of the likely cause, if there is one, and of given settings
 * only once. `several`: the ranks may be on several hosts. */
void trm_network_advise(const trm_network *self, trm_mpi_family family, bool several);
/* Whether a line of output is a transport's report of something that Trireme handles. Until `mpi_runs`,
 * errors are not: they explain a failed start. */
bool trm_network_is_noise(const char *line, bool mpi_runs);

#endif
