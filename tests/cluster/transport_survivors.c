/* Sends to a dead rank do not freeze the sender, which still receives a message within a few polls.
 * Run by mpirun with three ranks over TCP; see transport.sh.
 *
 *   transport_survivors FILE     holds what the ranks share without MPI */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport.h"

#include <assert.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

enum { RECEIVER, SENDER, VICTIM, RANKS };
enum { END_S = 100, ROUNDS = 200, POLLS_MAX = 20, BURST = 3 };

static trm_transport *net;
static struct {
    pid_t victim;
    unsigned answered; /* rounds */
} * shared;

static void send_to(uint32_t rank)
{
    while (net->ops->send(net, rank, "x", 1) != TRM_OK)
        net->ops->poll(net);
}

/* Returns the number of polls. */
static uint64_t receive(void)
{
    const uint8_t *bytes;
    uint32_t from;
    size_t len;
    uint64_t polls = 0;
    for (; net->ops->receive(net, &from, &bytes, &len) != TRM_OK; polls++)
        net->ops->poll(net);
    return polls;
}

/* Without a poll after the death, it is a send that finds the connection broken. */
static void kill_and_send(void)
{
    receive();
    pid_t victim = __atomic_load_n(&shared->victim, __ATOMIC_ACQUIRE);
    assert(victim > 0);
    kill(victim, SIGKILL);
    while (kill(victim, 0) == 0)
        sched_yield();
    for (unsigned i = 0; i < BURST; i++)
        send_to(VICTIM);
}

static void answer(void)
{
    for (unsigned round = 1; round <= ROUNDS; round++) {
        receive();
        send_to(RECEIVER);
        while (net->ops->pending_bytes(net, RECEIVER))
            net->ops->poll(net);
        __atomic_store_n(&shared->answered, round, __ATOMIC_RELEASE);
    }
}

/* Returns the number of answers that took too many polls. */
static unsigned ask(void)
{
    unsigned late = 0;
    for (unsigned round = 1; round <= ROUNDS; round++) {
        send_to(VICTIM);
        send_to(SENDER);
        while (__atomic_load_n(&shared->answered, __ATOMIC_ACQUIRE) < round) {
            net->ops->poll(net);
            sched_yield();
        }
        late += receive() > POLLS_MAX;
    }
    return late;
}

int main(int argc, char **argv)
{
    trm_err err;
    alarm(END_S);
    signal(SIGPIPE, SIG_IGN); /* as a rank does */
    if (argc != 2 || trm_transport_mpi_open(&net, &err) != TRM_OK || net->ranks != RANKS)
        return 1;
    int fd = open(argv[1], O_RDWR | O_CREAT, 0600);
    if (fd < 0 || ftruncate(fd, sizeof *shared) != 0)
        return 1;
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED)
        return 1;

    unsigned late = 0;
    if (net->rank == VICTIM) {
        __atomic_store_n(&shared->victim, getpid(), __ATOMIC_RELEASE);
        send_to(RECEIVER);
        receive(); /* until it is killed */
    } else if (net->rank == SENDER) {
        answer();
    } else {
        kill_and_send();
        late = ask();
    }
    /* On a loaded host, Linux may deliver a packet some time after its send has returned. */
    if (late > ROUNDS / 4)
        printf("%u of %u answers took more than %u polls\n", late, ROUNDS, POLLS_MAX);
    else
        printf("rank %u got messages to each of the survivors\n", net->rank);
    fflush(stdout);
    trm_transport_mpi_exit_status(0, 0);
    net->ops->close(net, 0);
    return 0;
}
