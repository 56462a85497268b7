#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/tcp_tuning.h"

#include "runtime/mpi/transport.h"

#include <stdlib.h>

/* Over TCP, Open MPI sends a message of more than 64 KiB only after a handshake. Its reply queues behind the
 * blocks that travel the other way, which leaves half of the link idle. The receiver has asked for each
 * block, so it needs no such protection. */
static void avoid_handshakes(void)
{
    _Static_assert(TRM_PACKET_HEAD_BYTES + TRM_MESSAGE_BYTES_MAX + 1024 < 270000,
                   "a message and MPI's header must fit");
    setenv("OMPI_MCA_btl_tcp_eager_limit", "270000", 0);
}

/* Open MPI reads its sockets in every call only while it counts open connections, and otherwise every 10 ms.
 * Sends to a dead rank spoil that count, so every later message would wait. The rate is in microseconds,
 * and 0 means never. */
static void read_sockets_at_every_poll(void)
{
    setenv("OMPI_MCA_mpi_event_tick_rate", "1", 0);
}

void trm_tcp_tuning_apply(void)
{
    avoid_handshakes();
    read_sockets_at_every_poll();
}
