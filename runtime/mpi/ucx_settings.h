/* Settings with which UCX outlives a dead peer on InfiniBand and RoCE.
 *
 * MPI gives UCX no error handler, so UCX aborts the process when a transport gives up on a peer. The
 * connected transports, RC and DC, give up after at most seven retries, and their timeout is also the timer
 * of retransmission. UD retransmits in software, on a timer of its own, so its timeout can be endless.
 * docs/internals/launcher.md has each setting with its reason. */
#ifndef TRM_RUNTIME_MPI_UCX_SETTINGS_H
#define TRM_RUNTIME_MPI_UCX_SETTINGS_H

#include "runtime/mpi/own_settings.h"

#include <stddef.h>

/* What UCX_NET_DEVICES says, in the environment or in a ucx.conf. */
typedef enum trm_ucx_devices {
    TRM_UCX_ANY_DEVICE,
    TRM_UCX_ALL_BUT,   /* "^mlx5_0:1" */
    TRM_UCX_PORTS,     /* "mlx5_0:1" */
    TRM_UCX_INTERFACES /* "eth0", which means TCP */
} trm_ucx_devices;

trm_ucx_devices trm_ucx_given_devices(void);

/* Sets the variables that neither the environment nor a ucx.conf has, if this host has an active RDMA device.
 * Call it before MPI_Init and any thread. `obstacle` gets a given setting with which a death aborts other
 * ranks, as "UCX_TLS=rc in ./ucx.conf", or else "". */
void trm_ucx_settings_apply(trm_own_settings *own, char *obstacle, size_t obstacle_bytes);

#endif
