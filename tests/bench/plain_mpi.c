/* What MPI alone costs: plain_mpi BLOCKS has two ranks send each other that many messages of a block's size,
 * as many at a time as the shuffle does. Like a rank, it sleeps when polling finds nothing. */
#include "config.h"

#include "workers/shuffle/fetch_window.h"

#include <mpi.h>
#include <stdlib.h>
#include <unistd.h>

#define REQUESTS (2 * TRM_FETCH_CREDITS) /* odd ones send */
#define IDLE_POLLS 8
#define SLEEP_US 200

static char blocks[REQUESTS][TRM_FETCH_BLOCK_BYTES];

int main(int argc, char **argv)
{
    int rank, provided, ended[REQUESTS], count = 0;
    long total = argc == 2 ? strtol(argv[1], NULL, 10) : 0, begun[2] = {0};
    MPI_Request requests[REQUESTS];
    memset(blocks, 1, sizeof blocks);
    MPI_Init_thread(NULL, NULL, MPI_THREAD_FUNNELED, &provided);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    for (unsigned i = 0; i < REQUESTS; i++)
        requests[i] = MPI_REQUEST_NULL;
    for (long left = 2 * total, idle = 0; left > 0; left -= count) {
        for (unsigned i = 0; i < REQUESTS; i++) {
            if (requests[i] != MPI_REQUEST_NULL || begun[i % 2] == total)
                continue;
            begun[i % 2]++;
            if (i % 2)
                MPI_Isend(blocks[i], sizeof blocks[i], MPI_BYTE, !rank, 1, MPI_COMM_WORLD, &requests[i]);
            else
                MPI_Irecv(blocks[i], sizeof blocks[i], MPI_BYTE, !rank, 1, MPI_COMM_WORLD, &requests[i]);
        }
        MPI_Testsome(REQUESTS, requests, &count, ended, MPI_STATUSES_IGNORE);
        idle = count ? 0 : idle + 1;
        if (idle > IDLE_POLLS)
            usleep(SLEEP_US);
    }
    return MPI_Finalize();
}
