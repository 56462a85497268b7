/* A job as a trace for Perfetto and chrome://tracing (the Trace Event Format, in JSON): a process for each
 * rank, a thread for each of its executors. The record is read and written event by event, so that its length
 * costs no memory. */
#ifndef TRM_INSPECT_TRACE_H
#define TRM_INSPECT_TRACE_H

#include "runtime/base/status.h"

/* Writes the trace of the job in `dir` atomically to `path`. Errors: TRM_EINPUT if no events are recorded,
 * TRM_EIO and others. */
trm_status trm_trace_write(const char *dir, const char *path, trm_err *err);

#endif
