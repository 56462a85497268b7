/* Frees and copies what a trm_spec points to. */
#ifndef TRM_JOBS_MODEL_SPEC_MEMORY_H
#define TRM_JOBS_MODEL_SPEC_MEMORY_H

#include "jobs/model/spec.h"
#include "runtime/base/bytes.h"

/* Notes that the field at this offset holds a string from malloc. */
void trm_spec_own_text(trm_spec *self, size_t at);
void trm_spec_close(trm_spec *self);

/* Copies a job's options to another process that runs the same build of the library. Parsing the arguments
 * again would not do: the result depends on the rank's environment. */
void trm_spec_copy_put(const trm_spec *spec, trm_writer *out);
/* Reads what that has written. What *out points to lives as long as the process. Marks `in` as failed if it
 * is too short or there is no memory. */
void trm_spec_copy_get(trm_spec *out, trm_reader *in);

#endif
