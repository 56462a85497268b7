/* Shows descriptions, as docs/data/inputs.md has them. */
#ifndef TRM_CLI_DESCRIBE_DESCRIBE_PRINT_H
#define TRM_CLI_DESCRIBE_DESCRIBE_PRINT_H

#include "cli/describe/description.h"
#include "runtime/base/json.h"

/* Appends text for people, in which control characters and invalid UTF-8 are escapes. It omits errors. */
void trm_description_print(const trm_description *self, trm_writer *out);
/* Appends one object to a list. */
void trm_description_json(const trm_description *self, trm_json *json);

#endif
