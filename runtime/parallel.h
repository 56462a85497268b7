/* Runs many file system calls concurrently. They are limited by latency, not by CPU. */
#ifndef TRM_RUNTIME_PARALLEL_H
#define TRM_RUNTIME_PARALLEL_H

#include "runtime/status.h"

#include <stdint.h>

#define TRM_PARALLEL_THREADS_MAX 16u

/* One of the calls. Runs on any thread, beside others; `err` is its own. */
typedef trm_status trm_parallel_call(void *context, uint32_t index, trm_err *err);

/* Calls `call` for the indexes 0 … count - 1, on this thread and on helpers that block all signals and are
 * gone when this returns; on this thread alone where there are few calls, or no helper can be made. Returns
 * the failure with the lowest index, with its sentence in `err`; behind a failure no call is begun. */
trm_status trm_parallel(uint32_t count, trm_parallel_call *call, void *context, trm_err *err);
/* The same for calls that read much: there are helpers for few of them, too. */
trm_status trm_parallel_long(uint32_t count, trm_parallel_call *call, void *context, trm_err *err);

#endif
