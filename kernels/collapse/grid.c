#include "grid.h"

#include "axis_edges.h"
#include "coverage.h"
#include "intervals.h"

#include <stdio.h>
#include <string.h>

size_t grid_kept_axis(const trm_axis *axis)
{
    for (size_t k = 0; k < wanted.kept; k++) {
        const trm_axis *kept = &wanted.schema->axis[wanted.kept_axis[k]];
        if (wanted.kept_axis[k] != wanted.grouped && !strcmp(kept->name, axis->name) &&
            kept->size == axis->size)
            return k;
    }
    return NOT_KEPT;
}

size_t grid_kept_axes(const trm_batch *array)
{
    size_t count = 0;
    for (size_t a = 0; a < array->axes; a++)
        count += grid_kept_axis(&array->axis[a]) != NOT_KEPT;
    return count;
}

size_t grid_index(const grid *self, const trm_batch *array)
{
    for (size_t i = 0; i < self->count; i++)
        if (self->array[i] == array)
            return i;
    return NOT_KEPT;
}

static const char *why_left_out(const grid *self, const trm_batch *array, grid_role role)
{
    if (self->count == GRID_ARRAYS_MAX)
        return "there are too many such arrays";
    if (role == AS_MAPPING)
        return NULL;
    if (array->axes + (array->column->type == TRM_COLUMN_TEXT) > TRM_AXES_MAX)
        return "it has too many axes";
    for (size_t a = 0; a + (role == AS_BOUNDS) < array->axes; a++) {
        size_t k = grid_kept_axis(&array->axis[a]);
        if (k == NOT_KEPT)
            return "it also has an axis that the result lacks";
        if (coverage_size(k) != array->axis[a].size)
            return "files were joined along it";
        if (a && wanted.kept_axis[k] == wanted.record_axis)
            return "time is not its first axis";
    }
    return array->rows ? NULL : "it needs more --memory";
}

static void add(grid *self, trm_task *task, const trm_batch *array, grid_role role)
{
    if (!array || grid_index(self, array) != NOT_KEPT)
        return;
    const char *why = why_left_out(self, array, role);
    if (why) {
        trm_warning(task,
                    "the result lacks '%s' of input '%s', because %s, so other tools may misplace its cells "
                    "[note]",
                    array->column->name, array->path, why);
        return;
    }
    self->role[self->count] = role;
    self->array[self->count++] = array;
}

static void add_bounds(grid *self, trm_task *task, const char *const *attributes, size_t axes)
{
    const char *names = trm_attribute(attributes, "bounds");
    if (!names)
        names = trm_attribute(attributes, "climatology");
    const trm_batch *bounds = trm_next_named_array(task, 0, &names);
    if (bounds && bounds->axes == axes + 1)
        add(self, task, bounds, AS_BOUNDS);
    if (trm_attribute(attributes, "formula_terms"))
        trm_warning(task,
                    "the result lacks the formula_terms of input '%s', so other tools cannot compute the "
                    "height of its levels [note]",
                    wanted.schema->path);
}

/* Scalars and times may differ between files, so they hold for the result only if there is one. */
static bool describes_result(const trm_batch *array)
{
    const trm_column *column = array->column;
    if (coverage_has_several_files() && (!array->axes || trm_is_time(column->name, column->units)))
        return false;
    if (array->axes == 1 && !strcmp(array->axis->name, column->name))
        return false; /* the result has it as an axis */
    return !array->axes || grid_kept_axes(array);
}

static void add_axis_bounds(grid *self, trm_task *task, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    if (trm_attribute(axis->attributes, "compress"))
        trm_warning(task,
                    "the result lacks the axes that '%s' of input '%s' compresses, so other tools cannot "
                    "place its cells [note]",
                    axis->name, wanted.schema->path);
    if (intervals_apply(a))
        return;
    if (!coverage_has_several_files() || !trm_is_time(axis->name, axis->units))
        add_bounds(self, task, axis->attributes, 1);
    else if (trm_attribute(axis->attributes, "climatology") || edges_end_at_stamps(task, a))
        trm_warning(task,
                    "the result lacks the bounds of '%s', without which other tools take its steps for other "
                    "periods: add -p cf [note]",
                    axis->name);
}

/* Bounds come last, as they are the largest and the least needed. */
void grid_find(grid *self, trm_task *task)
{
    self->count = 0;
    for (size_t i = 0; i < wanted.aggregates; i++) {
        const char *const *attributes = wanted.schema->column[i].attributes;
        const char *names = trm_attribute(attributes, "grid_mapping");
        add(self, task, trm_next_named_array(task, 0, &names), AS_MAPPING);
        names = trm_attribute(attributes, "coordinates");
        for (const trm_batch *array; (array = trm_next_named_array(task, 0, &names));)
            if (describes_result(array))
                add(self, task, array, AS_COORDINATE);
    }
    for (size_t k = 0; k < wanted.kept; k++)
        add_axis_bounds(self, task, wanted.kept_axis[k]);
    for (size_t i = 0; i < self->count; i++)
        if (self->role[i] == AS_COORDINATE)
            add_bounds(self, task, self->array[i]->column->attributes, self->array[i]->axes);
}
