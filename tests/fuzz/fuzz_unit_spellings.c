/* Any two units, divided by a comma: the comparison is symmetric, and a further factor makes another unit. */
#include "workers/input/typed/unit_spellings.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char one[400] = "", longer[sizeof one + 2];
    if (!len || len >= sizeof one)
        return 0;
    memcpy(one, bytes, len);
    char *other = strchr(one, ',');
    if (other)
        *other++ = 0;
    snprintf(longer, sizeof longer, "%s/s", one);
    if (trm_is_same_unit(one, other) != trm_is_same_unit(other, one) || trm_is_same_unit(one, longer))
        abort();
    return 0;
}
