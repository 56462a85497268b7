/* Receives PMIx notifications of dead ranks. They are hints that may arrive late or never. Open MPI 5
 * sends them if mpirun was started with `--with-ft ulfm`. */
#ifndef TRM_RUNTIME_MPI_PMIX_DEATHS_H
#define TRM_RUNTIME_MPI_PMIX_DEATHS_H

#include <stdbool.h>
#include <stdint.h>

#define TRM_PMIX_DEATHS_MAX 4096u /* in total; further deaths are detected by timeout */

/* Call once, after MPI has started. If MPI does not use PMIx, no deaths are reported. */
void trm_pmix_deaths_begin(void);
/* Gets the next dead rank, each once; false if there is none. One thread only; cheap enough for every loop
 * iteration. */
bool trm_pmix_deaths_next(uint32_t *rank);

#endif
