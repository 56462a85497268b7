/* Copies a job's options to another process that runs the same build of the library. Parsing the arguments
 * again would not do: the result depends on the rank's environment. */
#ifndef TRM_WORKERS_SPEC_COPY_H
#define TRM_WORKERS_SPEC_COPY_H

#include "jobs/model/spec.h"
#include "runtime/base/bytes.h"

void trm_spec_copy_put(const trm_spec *spec, trm_writer *out);
/* Reads what that has written. What *out points to lives as long as the process. Marks `in` as failed if it
 * is too short or there is no memory. */
void trm_spec_copy_get(trm_spec *out, trm_reader *in);

#endif
