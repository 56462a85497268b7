/* Open MPI's settings for TCP, where its defaults would slow a job down or freeze a rank. */
#ifndef TRM_RUNTIME_MPI_TCP_TUNING_H
#define TRM_RUNTIME_MPI_TCP_TUNING_H

/* Sets variables of this process, unless the user has set them. Call it before MPI_Init. */
void trm_tcp_tuning_apply(void);

#endif
