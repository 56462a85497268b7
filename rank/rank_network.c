#include "config.h" /* system extensions, before any header of the system */

#include "rank/rank_network.h"

#include "jobs/model/exit_code.h"
#include "jobs/protocol/launched.h"
#include "runtime/base/diag.h"
#include "runtime/host/rdma.h"
#include "runtime/mpi/call_watchdog.h"
#include "runtime/mpi/lean_start.h"
#include "runtime/mpi/network_name.h"
#include "runtime/mpi/process_manager.h"
#include "runtime/mpi/transport.h"
#include "runtime/host/machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static uint32_t own_rank;
static char transport_name[TRM_NETWORK_NAME_BYTES];
static trm_mpi_version mpi;
static trm_network_choice choice;
static trm_network_mode mode;
static bool one_host, is_fast;
static bool expects_failover; /* from one host to another */

void trm_rank_network_choose(const trm_options *options, unsigned number, unsigned started)
{
    uint32_t local_rank, local_ranks;
    const char *instead = trm_launch_token() ? getenv(TRM_NETWORK_VARIABLE) : NULL;
    mode = options->network;
    trm_mpi_version_of_library(&mpi);
    trm_machine_local_rank(&local_rank, &local_ranks);
    if (instead)
        mode = strcmp(instead, "fast") == 0 ? TRM_NETWORK_FAST : TRM_NETWORK_TCP;
    one_host = local_ranks == started;
    bool srun_ends_all = trm_launched_by_srun() && !trm_manager_is_slurm_pmi2();
    expects_failover = mode == TRM_NETWORK_AUTO && !srun_ends_all && !one_host;
    /* Under the user's own launcher MPI chooses, unless that would cost the failover. */
    if (trm_launch_token() || mode == TRM_NETWORK_TCP || expects_failover)
        trm_network_choose(&choice, mode, &mpi, one_host);
    if (trm_launch_has_keeper() && !trm_launched_by_srun())
        trm_network_tolerate_deaths(&choice, &mpi, one_host);
    trm_lean_start_apply(&mpi);
    if (trm_launch_token() && !trm_launched_by_srun())
        trm_lean_start_skip_devices(&mpi);
    if (number != 0 && !trm_launch_has_keeper())
        return;
    if (choice.may_fall_back)
        trm_launch_tell("network", choice.is_trial ? "trial" : "other");
    if (choice.settings[0])
        trm_launch_tell("settings", choice.settings);
    if (choice.own.text[0] && mode != TRM_NETWORK_FAST)
        trm_launch_tell("made", choice.own.text);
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

static void warn_of_obstacle(void)
{
    if (choice.needs_ucx && strncmp(transport_name, "ucx", 3) != 0) {
        trm_warn("UCX has not started, so this launch may not survive the death of a rank: "
                 "check that `ucx_info -d` lists the host's devices, or give --network tcp");
        trm_launch_tell("fragile", "");
        return;
    }
    const char *settings = trm_network_obstacle(&choice, &mpi, transport_name);
    if (!settings[0])
        return;
    trm_warn("with %s, this launch cannot survive the death of a rank: remove that setting, "
             "give --network tcp, or accept it with --network fast",
             settings);
    trm_launch_tell("fragile", "");
}

static void advise_fast_network(void)
{
    char devices[128];
    trm_fast_devices_list(devices, sizeof devices);
    if (!devices[0])
        return;
    trm_info(
        "the hosts talk over TCP, although this one has the fast device %s: %s", devices,
        mode == TRM_NETWORK_FAST
            ? "check the settings of MPI, such as OMPI_MCA_pml and UCX_NET_DEVICES"
            : "if the job shuffles much, try --network fast, with which a rank's death may end the launch");
}

bool trm_rank_network_blame(uint32_t unheard, uint32_t ranks)
{
    char text[TRM_NETWORK_NAME_BYTES + 128];
    if (!is_fast || unheard * 2ull < ranks)
        return false;
    snprintf(text, sizeof text, "%u of %u ranks cannot be reached over the fast network (%s)", unheard, ranks,
             transport_name);
    if (trm_launch_may_follow() && choice.may_fall_back)
        trm_launch_tell("froze", text);
    else
        trm_warn("%s, and the job begins without them: name a device that reaches them in UCX_NET_DEVICES, "
                 "or give --network tcp",
                 text);
    return true;
}

const char *trm_rank_network_watch(const trm_spec *spec, uint32_t rank)
{
    uint64_t timeout_ms = TRM_STUCK_ELECTIONS * spec->election_timeout_ms;
    own_rank = rank;
    is_fast = trm_network_name(transport_name, one_host);
    if (rank == 0)
        trm_debug("transport: %s", transport_name);
    if (rank == 0 && expects_failover)
        warn_of_obstacle();
    if (rank == 0 && !one_host && !is_fast && mode != TRM_NETWORK_TCP)
        advise_fast_network();
    trm_call_watchdog_start(timeout_ms > TRM_STUCK_MS_MIN ? timeout_ms : TRM_STUCK_MS_MIN, on_stuck);
    return transport_name;
}
