/* See range_losses.h. */
#include "workers/input/typed/range_losses.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LIMITS_BYTES 200u

void trm_range_losses_add(trm_range_losses *self, const trm_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const trm_column *column = &batch->column[i];
        if (!self->values)
            *self = (trm_range_losses){column->out_of_range, i};
        else if (i == self->column && !column->is_broadcast) /* or else batches repeat its values */
            self->values += column->out_of_range;
    }
}

static void write_limits(char out[LIMITS_BYTES], const trm_column *column)
{
    *out = 0;
    for (const trm_numeric_attribute *one = column->numeric; one && one->name; one++) {
        size_t len = strlen(out);
        if (strcmp(one->name, "valid_range") == 0 && one->count == 2)
            snprintf(out + len, LIMITS_BYTES - len, ", valid_range=%g,%g", one->number[0], one->number[1]);
        else if (strcmp(one->name, "valid_min") == 0 || strcmp(one->name, "valid_max") == 0)
            snprintf(out + len, LIMITS_BYTES - len, ", %s=%g", one->name, one->number[0]);
    }
}

/* Other tasks may read further parts of the file, so the count is a lower limit. */
void trm_range_losses_warn(const trm_range_losses *self, trm_task *user, const trm_batch *schema,
                           const char *path)
{
    char limits[LIMITS_BYTES];
    if (!self->values || !user)
        return;
    write_limits(limits, &schema->column[self->column]);
    trm_warning(
        user,
        "'%.80s' of input '%s' has at least %" PRIu64
        " values outside its valid range%s, which count as missing: --valid-range off keeps them [note]",
        schema->column[self->column].name, path, self->values, limits);
}
