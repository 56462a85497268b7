/* See idle_mask.h. */
#include "workers/input/filter/idle_mask.h"

static bool is_masked(const trm_file_filter *filter, const trm_batch *schema, uint32_t column)
{
    const trm_derived *derived = trm_derived_of_column(filter->of.names, column);
    uint32_t base = derived ? derived->base : column;
    return trm_file_filter_masks(filter, &schema->column[base], base);
}

/* Returns a condition on a variable, or TRM_NOT_FOUND if all are on axes. The message advises reading that
 * variable, so it should be masked itself. */
static uint32_t find_mask(const trm_file_filter *filter, const trm_batch *schema)
{
    const trm_typed_names *names = filter->of.names;
    uint32_t found = TRM_NOT_FOUND;
    for (uint32_t i = 0; i < names->where.count; i++) {
        if (names->subject[i].axes)
            continue;
        if (is_masked(filter, schema, names->subject[i].column))
            return i;
        found = i;
    }
    return found;
}

bool trm_mask_is_idle(const trm_file_filter *filter, const trm_batch *schema, const bool *is_used)
{
    for (uint32_t column = 0; filter->has_tests && column < filter->of.names->count; column++)
        if (is_used[column] && is_masked(filter, schema, column))
            return false;
    return filter->has_tests;
}

trm_status trm_idle_mask_refuse(const trm_file_filter *filter, const trm_batch *schema, trm_err *err)
{
    const trm_typed_names *names = filter->of.names;
    const uint32_t mask = find_mask(filter, schema);
    const trm_string text = names->where.at[mask].text;
    return trm_err_set(err, TRM_ETEXT,
                       "--where '%.*s' would have no effect, because the job uses none of the values that it "
                       "makes missing: name '%.100s' in the job's parameters or .fields",
                       (int)text.len, text.data, names->all.field[names->subject[mask].column].data);
}
