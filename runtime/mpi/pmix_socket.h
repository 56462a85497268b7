/* PMIx leaves Nagle's algorithm on for a rank's connection to its server. MPI_Finalize sends several messages
 * that get no answer, so each job would wait 40 ms for a delayed acknowledgement. */
#ifndef TRM_RUNTIME_MPI_PMIX_SOCKET_H
#define TRM_RUNTIME_MPI_PMIX_SOCKET_H

/* Sets TCP_NODELAY on this process's connection to `uri`, such as "12.0;tcp4://127.0.0.1:39429". Does nothing
 * if `uri` is NULL or names no such connection. */
void trm_pmix_socket_end_delay(const char *uri);

#endif
