/* A rank that stands still until others have dropped what waits for it gets messages again when it goes on.
 * Run by mpirun with two ranks; see transport.sh.
 *
 *   transport_stalled FILE     is made when the messages are dropped
 *
 * The transport is compiled in with a shorter patience than its own. */
#define STALL_MS 200u
#include "runtime/mpi/transport_mpi.c"

#include <stdio.h>

#define END_S 60u /* a run that hangs ends with a failure */

static uint8_t message[TRM_MESSAGE_BYTES_MAX];

/* Rank 0: sends until messages are dropped, and then one after the other until rank 1 has answered. */
static void send_all(trm_transport *base, const char *dropped)
{
    transport *self = (transport *)base;
    const uint8_t *bytes;
    uint32_t from;
    size_t len;
    while (!self->peers[1].swallowing) {
        base->ops->send(base, 1, message, sizeof message);
        base->ops->poll(base);
    }
    fclose(fopen(dropped, "w"));
    message[0] = 1;
    while (base->ops->receive(base, &from, &bytes, &len) != TRM_OK) {
        base->ops->send(base, 1, message, 1);
        base->ops->poll(base);
        usleep(1000);
    }
}

/* Rank 1: takes nothing before the file is there; then waits for a message that was sent after that. */
static void receive_last(trm_transport *base, const char *dropped)
{
    const uint8_t *bytes;
    uint32_t from;
    size_t len;
    while (access(dropped, F_OK) != 0)
        usleep(1000);
    for (bool last = false; !last;) {
        base->ops->poll(base);
        while (!last && base->ops->receive(base, &from, &bytes, &len) == TRM_OK)
            last = bytes[0] == 1;
    }
    base->ops->send(base, 0, message, 1);
}

int main(int argc, char **argv)
{
    trm_transport *base;
    trm_err err;
    alarm(END_S);
    if (argc != 2 || trm_transport_mpi_open(&base, &err) != TRM_OK || base->ranks != 2)
        return 1;
    if (base->rank == 0)
        send_all(base, argv[1]);
    else
        receive_last(base, argv[1]);
    printf("rank %u got messages to each of\n", base->rank);
    fflush(stdout);
    base->ops->close(base, 1000);
    return 0;
}
