/* An MPI program that needs three seconds for its restart file after SIGTERM: `mpi_member [stubborn]`.
 *
 * Each rank adds a line to `began`. It then adds to `saved` how often it got the signal, and a line to
 * `finalized`. A stubborn one never ends. */
#define _POSIX_C_SOURCE 200809L /* NOLINT(bugprone-reserved-identifier): built outside the Makefile */

#include <mpi.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define STEP_MS 10
#define SAVING_S 3

static volatile sig_atomic_t signals;

static void on_term(int number)
{
    signals += number == SIGTERM;
}

static void note(const char *path)
{
    FILE *file = fopen(path, "a");
    if (!file)
        abort();
    fprintf(file, "%d\n", (int)signals);
    fclose(file);
}

int main(int argc, char **argv)
{
    MPI_Init(&argc, &argv);
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_term}, NULL);
    note("began");
    while (!signals || argc > 1)
        poll(NULL, 0, STEP_MS);
    struct timespec left = {.tv_sec = SAVING_S};
    while (nanosleep(&left, &left) != 0)
        continue;
    MPI_Barrier(MPI_COMM_WORLD);
    note("saved");
    MPI_Finalize();
    note("finalized");
    return 0;
}
