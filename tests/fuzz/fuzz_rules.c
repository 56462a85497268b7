/* The value of --rule is refused, or reads back as it would be written. */
#include "jobs/model/options/job_rules.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_spec spec = {0}, again = {0};
    trm_err err;
    char written[TRM_RULES_TEXT_BYTES], *text = calloc(1, len + 1);
    if (text && len)
        memcpy(text, bytes, len);
    if (text && trm_rules_parse(&spec, text, &err) == TRM_OK) {
        trm_rules_format(written, spec.rules, spec.rules_given);
        if (trm_rules_parse(&again, written, &err) != TRM_OK || again.rules != spec.rules ||
            again.rules_given != spec.rules_given)
            abort();
    }
    free(text);
    return 0;
}
