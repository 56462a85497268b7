/* For LD_PRELOAD: adds a line "RANK RECEIVER BYTES" to the file `sends` for each message. */
#include "config.h"

#include <fcntl.h>
#include <mpi.h>
#include <stdio.h>

__attribute__((visibility("default"))) int MPI_Isend(const void *bytes, int count, MPI_Datatype type, int to,
                                                     int tag, MPI_Comm comm, MPI_Request *request)
{
    static int fd = -1, rank;
    if (fd < 0) {
        fd = open("sends", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
        PMPI_Comm_rank(comm, &rank);
    }
    dprintf(fd, "%d %d %d\n", rank, to, count);
    return PMPI_Isend(bytes, count, type, to, tag, comm, request);
}
