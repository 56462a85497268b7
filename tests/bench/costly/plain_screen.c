/* sleeping_screen.c as a plain MPI master and workers, from standard input to standard output, unsorted. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/bench/costly/spend.h"

#include <mpi.h>
#include <stdlib.h>

#define NONE (-1.0)

/* Returns the sender. It sleeps while it waits, because the ranks share few cores. */
static int receive(double *seconds)
{
    MPI_Status status;
    int has_come = 0;
    while (MPI_Iprobe(MPI_ANY_SOURCE, 0, MPI_COMM_WORLD, &has_come, &status) == MPI_SUCCESS && !has_come)
        usleep(500);
    MPI_Recv(seconds, 1, MPI_DOUBLE, status.MPI_SOURCE, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
    return status.MPI_SOURCE;
}

static void deal(int workers)
{
    while (workers) {
        char line[64];
        double seconds;
        int worker = receive(&seconds);
        if (seconds >= 0)
            printf("%f\n", seconds);
        seconds = fgets(line, sizeof line, stdin) ? strtod(line, NULL) : NONE;
        workers -= seconds < 0;
        MPI_Send(&seconds, 1, MPI_DOUBLE, worker, 0, MPI_COMM_WORLD);
    }
}

static void work(void)
{
    for (double seconds = NONE;; spend(seconds)) {
        MPI_Send(&seconds, 1, MPI_DOUBLE, 0, 0, MPI_COMM_WORLD);
        receive(&seconds);
        if (seconds < 0)
            return;
    }
}

int main(int argc, char **argv)
{
    int rank, ranks;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    if (rank)
        work();
    else
        deal(ranks - 1);
    return MPI_Finalize();
}
