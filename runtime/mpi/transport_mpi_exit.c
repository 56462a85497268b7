/* Ends MPI, or the process if MPI hangs. See transport.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport_mpi_self.h"

#include "runtime/mpi/pmix_socket.h"

#include <mpi.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

/* The exit status if MPI_Finalize hangs or is skipped. */
static volatile sig_atomic_t watchdog_status;
static bool has_exit_status;
unsigned trm_finalize_wait_s = TRM_FINALIZE_WAIT_S;

void trm_transport_mpi_exit_status(int status, unsigned wait_s)
{
    watchdog_status = status;
    trm_finalize_wait_s = wait_s;
    __atomic_store_n(&has_exit_status, true, __ATOMIC_RELEASE);
}

/* Exits the process, instead of MPI_Finalize or while it hangs. */
[[noreturn]] void trm_transport_mpi_exit(void)
{
    if (trm_transport_mpi_segment()[0])
        unlink(trm_transport_mpi_segment());
    _exit(watchdog_status);
}

static void on_alarm(int signal_number)
{
    trm_transport_mpi_exit();
}

static void exit_after(unsigned seconds)
{
    struct sigaction action = {.sa_handler = on_alarm};
    sigaction(SIGALRM, &action, NULL);
    alarm(seconds);
}

bool trm_transport_mpi_give_up(int status)
{
    if (__atomic_load_n(&has_exit_status, __ATOMIC_ACQUIRE))
        return false;
    watchdog_status = status;
    exit_after(TRM_FINALIZE_WAIT_S);
    return true;
}

/* MPI_Finalize may hang once a rank has died, so it runs under an alarm. A failure counts as a hang: the
 * caller must not believe that mpirun knows of the end. */
void trm_transport_mpi_finalize(void)
{
    exit_after(trm_finalize_wait_s);
    trm_pmix_socket_end_delay(getenv("PMIX_SERVER_URI21")); /* later versions of PMIx set it too */
    if (MPI_Finalize() != MPI_SUCCESS && has_exit_status)
        trm_transport_mpi_exit();
    alarm(0);
}
