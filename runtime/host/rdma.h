/* This host's RDMA devices. */
#ifndef TRM_RUNTIME_OS_RDMA_H
#define TRM_RUNTIME_OS_RDMA_H

#include <stddef.h>

/* Writes the names of those with an active port, with commas between them: "mlx5_2,mlx5_3". `link_layer` is
 * "InfiniBand" or "Ethernet", or "" for both. Leaves out names that do not fit. */
void trm_rdma_list_active(char *out, size_t out_bytes, const char *link_layer);

#endif
