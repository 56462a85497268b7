/* Receives PMIx notifications of dead ranks. They are hints that may arrive late or never. Open MPI 5
 * sends them if mpirun was started with `--with-ft ulfm`. */
#ifndef TRM_RUNTIME_PMIX_DEATHS_H
#define TRM_RUNTIME_PMIX_DEATHS_H

#include <stdbool.h>
#include <stdint.h>

#define TRM_PMIX_DEATHS_MAX 4096u /* told of in all; others are found dead by their silence */

/* Once, after MPI has started. Where MPI does not stand on PMIx nothing ever comes. */
void trm_pmix_deaths_begin(void);
/* The next one, each once; false: none. For one thread, and cheap enough for every turn of a loop. */
bool trm_pmix_deaths_next(uint32_t *rank);

#endif
