/* mpirun plain sort|wordcount FILE
 * mpirun plain kmeans|logistic FILE ROUNDS */
#include "tests/bench/mpi/plain_jobs.h"

#include <sys/stat.h>
#include <unistd.h>

static void run_job(int argc, char **argv, FILE *out)
{
    if (argc == 3 && strcmp(argv[1], "sort") == 0)
        plain_sort(argv[2], out);
    else if (argc == 3 && strcmp(argv[1], "wordcount") == 0)
        plain_count_words(argv[2], out);
    else if (argc == 4 && strcmp(argv[1], "kmeans") == 0)
        plain_kmeans(argv[2], out, strtol(argv[3], NULL, 10));
    else if (argc == 4 && strcmp(argv[1], "logistic") == 0)
        plain_logistic(argv[2], out, strtol(argv[3], NULL, 10));
    else
        plain_require(false, "use these arguments: give JOB FILE [ROUNDS]");
}

int main(int argc, char **argv)
{
    static char buffer[1 << 20];
    char name[32];
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &plain_rank);
    MPI_Comm_size(MPI_COMM_WORLD, &plain_ranks);
    plain_require(plain_ranks <= PLAIN_RANKS_MAX, "run on so many ranks");
    mkdir("out", 0777);
    snprintf(name, sizeof name, "out/part-%05d", plain_rank);
    FILE *out = fopen(name, "w");
    plain_require(out, "create a part");
    setvbuf(out, buffer, _IOFBF, sizeof buffer);
    run_job(argc, argv, out);
    plain_require(fflush(out) == 0 && fsync(fileno(out)) == 0, "write a part");
    fclose(out);
    return MPI_Finalize();
}
