/* Only a farm's output writer writes its status record. Others may go on without it, so
 * readers bring the record up to date from the farm's queue. */
#ifndef TRM_INSPECT_FARM_RECORD_H
#define TRM_INSPECT_FARM_RECORD_H

#include "runtime/base/bytes.h"
#include "runtime/base/json_reader.h"

/* Writes the `record` of the farm in `output` to `out`, with the queue's counts and the allocations that
 * have joined. `is_current`: the record's own launch still runs. Returns false if the queue cannot be read,
 * or memory runs out. */
bool trm_farm_record_update(json_t *record, const char *output, bool is_current, trm_writer *out);

#endif
