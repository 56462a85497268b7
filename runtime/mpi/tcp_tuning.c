#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/tcp_tuning.h"

#include "runtime/mpi/transport.h"

#include <stdlib.h>

/* Over TCP, Open MPI sends a message of more than 64 KiB only after a handshake. Its reply queues behind the
 * blocks that travel the other way, which leaves half of the link idle. The receiver has asked for each
 * block, so it needs no such protection. */
static void avoid_handshakes(void)
{
    static_assert(TRM_PACKET_HEAD_BYTES + TRM_MESSAGE_BYTES_MAX + 1024 < 270000,
                  "a message and MPI's header must fit");
    setenv("OMPI_MCA_btl_tcp_eager_limit", "270000", 0);
}

/* Open MPI reads its sockets in every call only while it counts open connections, and sends to a dead rank
 * spoil that count. It then reads them in every eighth call, but at most once per tick, which is 10 ms by
 * default. The tick is in microseconds, and 0 would mean a minute. */
static void shorten_tick(void)
{
    setenv("OMPI_MCA_mpi_event_tick_rate", "1", 0);
}

/* If a send finds its peer dead, Open MPI closes the socket and then watches it. With poll, the default of
 * Open MPI 4, the next call never returns. epoll refuses the closed socket, and libevent prefers epoll. */
static void prefer_epoll(void)
{
    setenv("OMPI_MCA_opal_event_include", "epoll,poll", 0);
}

void trm_tcp_tuning_apply(void)
{
    avoid_handshakes();
    shorten_tick();
    prefer_epoll();
}
