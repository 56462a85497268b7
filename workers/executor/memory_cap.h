/* Makes an executor's allocations fail at its memory limit, with RLIMIT_DATA.
 *
 * Unlike the supervisor's watch (memory_watch.h), a cap counts memory that is only reserved. But it strikes
 * at the same place in every attempt, which the search for bad records needs, and a kernel can react to it.
 */
#ifndef TRM_WORKERS_MEMORY_CAP_H
#define TRM_WORKERS_MEMORY_CAP_H

#include <stdint.h>

/* Caps this process and its later children at `bytes`, plus the buffers of OpenBLAS if that is loaded. The
 * user's hard limit still holds. A second call replaces the cap. 0 does nothing. */
void trm_memory_cap_set(uint64_t bytes);
/* Later caps leave out so many bytes. */
void trm_memory_cap_exempt(uint64_t bytes);
/* Restores the limit that held before the first cap. */
void trm_memory_cap_lift(void);

#endif
