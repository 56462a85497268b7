/* This host's RDMA devices, and other fast ones. */
#ifndef TRM_RUNTIME_OS_RDMA_H
#define TRM_RUNTIME_OS_RDMA_H

#include <stddef.h>

/* Writes the names of those with an active port, with commas between them: "mlx5_2,mlx5_3". `link_layer` is
 * "InfiniBand" or "Ethernet", or "" for both. Leaves out names that do not fit. */
void trm_rdma_list_active(char *out, size_t out_bytes, const char *link_layer);

/* The same for all fast devices: Slingshot's are not among those of RDMA. */
void trm_fast_devices_list(char *out, size_t out_bytes);
bool trm_fast_devices_exist(void);
/* Whether this process has the file of one open, without which no data can go through it. */
bool trm_fast_devices_are_open(void);

#endif
