/* Hides from Open MPI's btl `tcp` that a peer has closed or reset its connection.
 *
 * If that happens while a message waits for room in the socket, as in any busy shuffle, Open MPI 4 aborts the
 * surviving rank (pml_ob1_sendreq.c, "FATAL"). It has no setting for this. So its calls of readv and writev
 * are redirected, and a dead peer then looks like a host that has lost power. */
#ifndef TRM_RUNTIME_MPI_TCP_RESETS_H
#define TRM_RUNTIME_MPI_TCP_RESETS_H

/* Call it after MPI_Init, from the thread that calls MPI. Does nothing under another MPI. */
void trm_tcp_resets_hide(void);

#endif
