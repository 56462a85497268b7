/* An MPI program whose last rank runs a command. With ONLY_WRAPS it does not start MPI, and each process
 * does. */
#include <mpi.h>
#include <pthread.h>
#include <stdlib.h>

void *run(void *command)
{
    exit(system(command) != 0); /* NOLINT(cert-env33-c): as users do */
}

int main(int argc, char **argv)
{
#ifdef ONLY_WRAPS
    pthread_t thread;
    return pthread_create(&thread, NULL, run, argv[1]) || pthread_join(thread, NULL);
#else
    int rank, ranks;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    int failed = rank == ranks - 1 && system(argv[1]) != 0; /* NOLINT(cert-env33-c) */
    MPI_Finalize();
    return failed;
#endif
}
