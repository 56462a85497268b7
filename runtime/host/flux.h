/* Asks Flux about the job or the allocation in which this process runs. Each question runs `flux` once, and
 * waits up to ten seconds, so ask before any thread exists. */
#ifndef TRM_RUNTIME_HOST_FLUX_H
#define TRM_RUNTIME_HOST_FLUX_H

#include <stdint.h>

/* Whether `flux run` has started this process, as opposed to a script of `flux batch` or `flux alloc`. */
bool trm_flux_is_parent(void);
/* `flux job taskmap --QUESTION=ABOUT`. Returns false if it does not print a number. */
bool trm_flux_taskmap(const char *question, unsigned long about, unsigned long *out);
/* Both return 0 outside Flux, and if there is no answer or no limit. */
uint64_t trm_flux_time_left_ms(void);
unsigned long trm_flux_hosts(void);

#endif
