/* See idle_mask.h. */
#include "workers/input/filter/idle_mask.h"

#include <stdio.h>

static uint32_t base_of(const trm_file_filter *filter, uint32_t column)
{
    const trm_derived *derived = trm_derived_of_column(filter->of.names, column);
    return derived ? derived->base : column;
}

static bool is_masked(const trm_file_filter *filter, const trm_batch *schema, uint32_t column)
{
    uint32_t base = base_of(filter, column);
    return trm_file_filter_masks(filter, &schema->column[base], base);
}

static bool has_numbers(const trm_column *column)
{
    return column->type != TRM_COLUMN_TEXT && column->type <= TRM_COLUMN_BOOL;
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

void trm_idle_mask_warn(const trm_file_filter *filter, const trm_batch *schema, const trm_batch *settled,
                        const bool *is_used, trm_task *user)
{
    const trm_typed_names *names = filter->of.names;
    if (!names->lead)
        return;
    if (filter->of.raw->context->plan->sources_count > 1) /* the condition may be meant for another source */
        return;
    uint32_t mask = find_mask(filter, schema);
    if (mask == TRM_NOT_FOUND)
        return;
    for (uint32_t column = 0; column < names->count; column++)
        if (is_used[column] && is_masked(filter, schema, column))
            return;
    const trm_string text = names->where.at[mask].text;
    uint32_t tested = names->subject[mask].column;
    const char *variable = names->all.field[tested].data;
    char counting[160] = "";
    if (has_numbers(&settled->column[base_of(filter, tested)])) /* collapse refuses text and dates */
        snprintf(counting, sizeof counting, ", or count the cells that match with collapse -p count=%.100s",
                 variable);
    trm_warning(user,
                "--where '%.*s' has no effect, because it drops no cell and the job uses none of the values "
                "that it makes missing: name '%.100s' in the job's parameters or .fields%s [no-effect]",
                (int)text.len, text.data, variable, counting);
}
