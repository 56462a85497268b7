/* The name of one command, as --command takes it. */
#ifndef TRM_INSPECT_COMMAND_LABEL_H
#define TRM_INSPECT_COMMAND_LABEL_H

#include <stdint.h>

#define TRM_COMMAND_LABEL_BYTES 32u

/* Returns `out`: "ID.N", or "N" if `id` is 0, as for a farm. `number` counts from 0, and N from 1. */
const char *trm_command_label(uint64_t id, uint32_t number, char out[TRM_COMMAND_LABEL_BYTES]);

#endif
