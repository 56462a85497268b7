/* See idle_mask.h. */
#include "workers/input/filter/idle_mask.h"

/* Returns the first condition on a variable, or NULL if all are on axes. */
static const trm_where *find_mask(const trm_typed_names *names)
{
    for (size_t i = 0; i < names->where.count; i++)
        if (!names->subject[i].axes)
            return &names->where.at[i];
    return NULL;
}

void trm_idle_mask_warn(const trm_file_filter *filter, const trm_batch *schema, const bool *is_used,
                        trm_task *user)
{
    const trm_typed_names *names = filter->of.names;
    const trm_where *mask = find_mask(names);
    if (!names->lead || !mask)
        return;
    for (uint32_t column = 0; column < names->count; column++) {
        if (!is_used[column])
            continue;
        const trm_derived *derived = trm_derived_of_column(names, column);
        uint32_t source = derived ? derived->base : column;
        if (trm_file_filter_masks(filter, &schema->column[source], source))
            return;
    }
    trm_warning(
        user,
        "--where '%.*s' has no effect, because the cells that fail keep their coordinates and labels, "
        "and the job reads nothing else: let it read '%.*s' too, which is missing in those cells "
        "[no-effect]",
        (int)mask->text.len, mask->text.data, (int)mask->column.len, mask->column.data);
}
