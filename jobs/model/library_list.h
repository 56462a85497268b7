/* The libraries that loading the user's code has brought in. An executor writes them to its rank's run store,
 * as an array of this struct (workers/task/kernel_libraries.h). The coordinator reads its own rank's array
 * (scheduler/state/saved_libraries.h). */
#ifndef TRM_JOBS_MODEL_LIBRARY_LIST_H
#define TRM_JOBS_MODEL_LIBRARY_LIST_H

#include <limits.h>
#include <stdint.h>

#define TRM_LIBRARIES_NAME "kernel-libraries" /* in the run store, and in the state directory */
#define TRM_LIBRARIES_MAX 1024u

#define TRM_LIBRARY_UNKNOWN 0u   /* it has no build ID, so only its file tells */
#define TRM_LIBRARY_OF_SYSTEM 1u /* all its versions count as one */

typedef struct trm_library {
    uint32_t version; /* one of the above, or the CRC-32C of its build ID */
    char path[PATH_MAX];
} trm_library;

#endif
