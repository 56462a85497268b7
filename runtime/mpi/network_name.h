/* Finds out which transport MPI has really opened. */
#ifndef TRM_RUNTIME_MPI_NETWORK_NAME_H
#define TRM_RUNTIME_MPI_NETWORK_NAME_H

#define TRM_NETWORK_NAME_BYTES 128u

/* Writes a name such as "ob1 (sm, tcp)", "ucx", "cm (ofi)" or "ch4:ucx". " over TCP" follows if UCX or
 * libfabric have left this host's fast devices closed. Returns whether a fast device carries data between
 * hosts. Call it after MPI_Init. */
bool trm_network_name(char out[TRM_NETWORK_NAME_BYTES], bool one_host);

#endif
