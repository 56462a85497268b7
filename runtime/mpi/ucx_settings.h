/* Settings with which UCX outlives a dead peer on InfiniBand and RoCE.
 *
 * MPI gives UCX no error handler, so UCX aborts the process when a transport gives up on a peer. The
 * connected transports, RC and DC, give up after at most seven retries, and their timeout is also the timer
 * of retransmission. UD retransmits in software, on a timer of its own, so its timeout can be endless.
 * runtime/mpi/README.md has each setting with its reason. */
#ifndef TRM_RUNTIME_MPI_UCX_SETTINGS_H
#define TRM_RUNTIME_MPI_UCX_SETTINGS_H

#include "runtime/mpi/own_settings.h"

#include <stddef.h>

/* Writes the active RDMA devices that UCX_NET_DEVICES allows, in the environment or in a ucx.conf, as
 * trm_rdma_list_active does. Returns whether that variable makes any choice. */
bool trm_ucx_allowed_devices(char *out, size_t out_bytes);

/* Sets the variables that neither the environment nor a ucx.conf has, if this host has an active RDMA device.
 * Call it before MPI_Init and any thread. `obstacle` gets a given setting with which a death aborts other
 * ranks, as "UCX_TLS=rc in ./ucx.conf", or else "". */
void trm_ucx_settings_apply(trm_own_settings *own, char *obstacle, size_t obstacle_bytes);
/* Leaves out the transport cma unless UCX_TLS is given or set. It reads a large message from its sender's
 * memory, and aborts the receiver if the sender has died. */
void trm_ucx_settings_avoid_cma(trm_own_settings *own);

#endif
