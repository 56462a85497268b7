/* Runs many file system calls concurrently. They are limited by latency, not by CPU. */
#ifndef TRM_RUNTIME_OS_PARALLEL_H
#define TRM_RUNTIME_OS_PARALLEL_H

#include "runtime/base/status.h"

#include <stdint.h>

#define TRM_PARALLEL_THREADS_MAX 16u

/* One call. Runs on any thread, concurrently with the others, and has its own `err`. */
typedef trm_status trm_parallel_call(void *context, uint32_t index, trm_err *err);

/* Calls `call` for the indexes 0 … count - 1, on this thread and on helper threads. The helpers block all
 * signals except crash signals, and exit before this returns. Uses only this thread if there are few calls or
 * no helper can be created. Returns the failure with the lowest index, with its message in `err`. After a
 * failure, no call with a higher index starts. */
trm_status trm_parallel(uint32_t count, trm_parallel_call *call, void *context, trm_err *err);
/* The same for calls that read a lot: uses helper threads even for few calls. */
trm_status trm_parallel_long(uint32_t count, trm_parallel_call *call, void *context, trm_err *err);

#endif
