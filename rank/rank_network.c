#include "config.h" /* system extensions, before any header of the system */

#include "rank/rank_network.h"

#include "jobs/model/exit_code.h"
#include "jobs/protocol/launched.h"
#include "runtime/base/diag.h"
#include "runtime/mpi/call_watchdog.h"
#include "runtime/mpi/transport.h"
#include "runtime/host/machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static uint32_t own_rank;
static char transport_name[TRM_NETWORK_NAME_BYTES];

/* Under the user's own launcher nothing would relaunch the job, so MPI chooses unless an option says
 * otherwise. */
void trm_rank_network_choose(const trm_options *options, unsigned number, unsigned started)
{
    trm_network_choice choice = {.may_fall_back = false};
    trm_mpi_version mpi;
    uint32_t local_rank, local_ranks;
    trm_mpi_version_of_library(&mpi);
    trm_machine_local_rank(&local_rank, &local_ranks);
    if (trm_launch_token() || options->network == TRM_NETWORK_TCP)
        trm_network_choose(&choice, getenv(TRM_NETWORK_VARIABLE) ? TRM_NETWORK_TCP : options->network, &mpi,
                           local_ranks == started);
    if (trm_launch_has_keeper() && !trm_launched_by_srun())
        trm_network_tolerate_deaths(&mpi, local_ranks == started);
    if (number == 0 && choice.may_fall_back)
        trm_launch_tell("network", choice.is_trial ? "trial" : "other");
    if (number == 0 && choice.settings[0])
        trm_launch_tell("settings", choice.settings);
}

/* Takes no lock that the stuck thread may hold. */
static void on_stuck(uint32_t peer, uint64_t timeout_ms)
{
    char what[48] = "in an MPI call", text[TRM_NETWORK_NAME_BYTES + 160];
    if (!trm_transport_mpi_give_up(TRM_EXIT_LAUNCH))
        trm_transport_mpi_exit();
    if (peer != TRM_CALL_NO_PEER)
        snprintf(what, sizeof what, "sending to rank %u", peer);
    snprintf(text, sizeof text,
             "rank %u has been stuck %s for %g s; the transport %s freezes if a rank dies or stops answering",
             own_rank, what, (double)timeout_ms / 1e3, transport_name);
    if (trm_launch_token())
        trm_launch_tell("froze", text);
    else
        dprintf(STDERR_FILENO,
                "trireme: error: %s; run the same command with --network tcp to resume the job\n", text);
    trm_transport_mpi_exit();
}

const char *trm_rank_network_watch(const trm_spec *spec, uint32_t rank)
{
    uint64_t timeout_ms = TRM_STUCK_ELECTIONS * spec->election_timeout_ms;
    own_rank = rank;
    trm_network_name(transport_name);
    if (rank == 0)
        trm_debug("transport: %s", transport_name);
    trm_call_watchdog_start(timeout_ms > TRM_STUCK_MS_MIN ? timeout_ms : TRM_STUCK_MS_MIN, on_stuck);
    return transport_name;
}
