/* A list of values of any bytes: it is refused whole, or its copy is the same list. */
#include "jobs/model/stages/values.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_values list = {0}, copy = {0};
    if (trm_values_append(&list, bytes, len) != TRM_OK && list.entries.len)
        abort();
    for (size_t at = 0; at < list.entries.len; at = copy.entries.len) {
        size_t next = trm_values_next_len(&list, at);
        if (trm_values_append(&copy, list.entries.data + at, next) != TRM_OK || copy.entries.len != at + next)
            abort();
        if (memcmp(copy.entries.data + at, list.entries.data + at, next) != 0)
            abort();
    }
    trm_values_close(&list);
    trm_values_close(&copy);
    return 0;
}
