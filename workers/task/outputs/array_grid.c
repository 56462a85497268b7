/* trm_array_part_describe of array_part.h. */
#include "workers/task/outputs/array_part.h"

#include <inttypes.h>

#define REFERENCES_BYTES 4096u

/* ---- Attributes ---- */

static void add_text(trm_array_part *self, uint32_t array, const char *name, const char *text)
{
    trm_array_layout_add_attribute(self->layout,
                                   (trm_stored_attribute){.array = array, .name = name, .text = text});
}

static bool is_copied(const char *name)
{
    bool is_reserved = !strcmp(name, "CLASS") || !strcmp(name, "NAME"); /* in NetCDF-4 */
    return trm_attribute_is_copied(name) && !is_reserved && strlen(name) < TRM_STORED_NAME_BYTES;
}

static void copy_attributes(trm_array_part *self, uint32_t array, const trm_column *from)
{
    for (const char *const *at = from->attributes; at && *at; at += 2)
        if (is_copied(*at))
            add_text(self, array, at[0], at[1]);
    for (const trm_numeric_attribute *it = from->numeric; it && it->name; it++)
        if (is_copied(it->name))
            trm_array_layout_add_attribute(
                self->layout, (trm_stored_attribute){array, it->name, NULL, it->number, it->count});
}

/* A job shows one warning of each kind, so that one has to name them all. */
static void note_loss(trm_array_part *self, const char *name, const char *why)
{
    char loss[sizeof self->losses];
    size_t len = (size_t)snprintf(loss, sizeof loss, ", '%.80s' (%s)", name, why);
    size_t used = strlen(self->losses);
    if (used + len < sizeof self->losses && !strstr(self->losses, loss))
        memcpy(self->losses + used, loss, len + 1);
}

/* ---- Arrays that describe others ---- */

/* The name has the size, so that arrays can share the axis. */
static uint32_t add_plain_axis(trm_array_part *self, const char *stem, uint64_t size)
{
    char name[TRM_STORED_NAME_BYTES];
    snprintf(name, sizeof name, "%s_%" PRIu64, stem, size);
    uint32_t axis = trm_array_layout_add_axis(self->layout, name);
    if (self->layout->all.axis[axis].size && self->layout->all.axis[axis].size != size)
        trm_refuse_input(&self->attempt->task,
                         "the output's coordinates need the axis '%s': rename that of .arrays", name);
    self->layout->all.axis[axis].size = size;
    self->layout->is_sized[axis] = true;
    return axis;
}

/* Returns the characters of texts, each padded to *width. */
static const double *spread_texts(trm_array_part *self, uint64_t *width, const trm_string *text, size_t count)
{
    *width = 4; /* in multiples of this, NetCDF needs no padding */
    for (size_t i = 0; i < count; i++)
        if (text[i].len > *width)
            *width = (text[i].len + 3) / 4 * 4;
    trm_writer_reset(&self->scratch);
    double *cells = (void *)trm_writer_extend(&self->scratch, (count * *width + 1) * sizeof *cells);
    if (!cells)
        trm_attempt_lack_memory(self->attempt);
    for (size_t i = 0; i < count; i++)
        for (size_t at = 0; at < *width; at++)
            cells[i * *width + at] = at < text[i].len ? (uint8_t)text[i].data[at] : 0;
    return cells;
}

static trm_stored_type type_of(const trm_column *from, size_t count)
{
    if (from->type == TRM_COLUMN_TEXT)
        return TRM_STORED_CHAR;
    bool is_float = from->is_float32;
    for (size_t i = 0; is_float && i < count; i++)
        is_float = trm_is_same_coordinate((float)from->f64[i], from->f64[i], false);
    return is_float ? TRM_STORED_FLOAT : TRM_STORED_DOUBLE;
}

/* Adds and writes a whole array of doubles or text, with fewer than TRM_AXES_MAX axes. Returns its index. */
static uint32_t add_whole(trm_array_part *self, const trm_column *from, const uint32_t *axis, uint32_t axes)
{
    trm_cell_box box = {.cells = from->f64, .shape = box.count};
    size_t count = 1;
    for (uint32_t a = 0; a < axes; a++) {
        box.count[a] = self->layout->all.axis[axis[a]].size;
        count *= box.count[a];
    }
    box.array = trm_array_layout_add_array(self->layout, trm_base_name(from->name), type_of(from, count));
    trm_stored_array *array = &self->layout->all.array[box.array];
    array->is_auxiliary = true;
    for (; array->axes < axes; array->axes++)
        array->axis[array->axes] = axis[array->axes];
    copy_attributes(self, box.array, from);
    if (from->type == TRM_COLUMN_TEXT) {
        box.cells = spread_texts(self, &box.count[axes], from->text, count);
        array->axis[array->axes++] = add_plain_axis(self, "length", box.count[axes]);
        add_text(self, box.array, "_Encoding", "utf-8"); /* xarray then reads characters as strings */
    }
    if (count && !self->layout->failed)
        trm_array_part_put(self, &box);
    return box.array;
}

static bool has_array(const trm_array_part *self, const char *name)
{
    return trm_array_layout_find_array(self->layout, trm_base_name(name)) != TRM_NOT_LAID_OUT;
}

/* Finds the first `axes` axes of a source's array in the output. Returns whether the first file's array holds
 * there, and warns if it is needed but does not. */
static bool place(trm_array_part *self, uint32_t *axis, const trm_batch *array, size_t axes, unsigned source)
{
    const char *why = array->rows && axes + 2 < TRM_AXES_MAX ? NULL : "it needs more --memory";
    for (size_t a = 0; a < axes; a++) {
        axis[a] = trm_array_layout_find_axis(self->layout, trm_base_name(array->axis[a].name));
        if (axis[a] == TRM_NOT_LAID_OUT)
            return false;
        const trm_joined_axis *joined = &self->joined[axis[a]];
        if (!joined->whole.name || joined->source != source || !joined->whole.size)
            return false;
        if (joined->how != TRM_JOINED_SAME || joined->whole.size != array->axis[a].size)
            why = "files were joined along it";
    }
    if (why)
        note_loss(self, array->column->name, why);
    return !why;
}

static void add_bounds(trm_array_part *self, uint32_t array, const char *const *attributes, unsigned source)
{
    const char *role = trm_attribute(attributes, "climatology") ? "climatology" : "bounds";
    const char *name = trm_attribute(attributes, role);
    const trm_stored_array *of = &self->layout->all.array[array];
    const trm_batch *bounds = name ? trm_whole_array(&self->attempt->task, source, name) : NULL;
    uint32_t axis[TRM_AXES_MAX] = {of->axis[0]};
    if (!bounds || bounds->axes != of->axes + 1 || has_array(self, name))
        return;
    trm_column column = *bounds->column;
    if (of->axes == 1 && self->joined[*axis].bounds)
        column.f64 = self->joined[*axis].bounds;
    else if (!place(self, axis, bounds, of->axes, source))
        return;
    axis[of->axes] = add_plain_axis(self, "corners", bounds->axis[of->axes].size);
    add_whole(self, &column, axis, of->axes + 1);
    add_text(self, array, role, trm_base_name(column.name));
}

static void add_coordinates(trm_array_part *self, uint32_t index)
{
    const trm_joined_axis *joined = &self->joined[index];
    const trm_axis *axis = &joined->whole;
    if (!axis->name || has_array(self, axis->name) || (!axis->has_coordinates && !axis->label))
        return;
    trm_column column = {.name = axis->name,
                         .type = TRM_COLUMN_F64,
                         .f64 = axis->at,
                         .attributes = axis->attributes,
                         .is_float32 = axis->is_float32};
    if (axis->label) {
        column.type = TRM_COLUMN_TEXT;
        column.text = axis->label;
    } else if (!axis->at && axis->size) {
        note_loss(self, axis->name, "it has over a million coordinates in one file, or missing ones");
        return;
    }
    add_bounds(self, add_whole(self, &column, &index, 1), axis->attributes, joined->source);
    if (trm_attribute(axis->attributes, "formula_terms"))
        note_loss(self, "formula_terms", "it names further variables");
    if (trm_attribute(axis->attributes, "compress"))
        note_loss(self, "compress", "it names further axes");
}

static bool has_several_files(const trm_array_part *self, unsigned source)
{
    const trm_plan *plan = self->attempt->env->plan;
    uint32_t in_plan = trm_attempt_source_in_plan(self->attempt, source);
    return plan->source[in_plan].files_end > trm_plan_first_file(plan, in_plan) + 1;
}

static bool has_axes_of(const trm_array_part *self, uint32_t index, const trm_batch *other)
{
    const trm_stored_array *array = &self->layout->all.array[index];
    size_t found = 0;
    for (size_t i = 0; i < other->axes; i++)
        for (uint32_t a = 0; a < array->axes; a++)
            found += !strcmp(self->layout->all.axis[array->axis[a]].name, trm_base_name(other->axis[i].name));
    return found == other->axes;
}

/* These add an array that an attribute of the array `index` names. They return whether the output has it. */
static bool add_auxiliary(trm_array_part *self, uint32_t index, const trm_batch *named)
{
    unsigned source = self->model[index].source;
    uint32_t axis[TRM_AXES_MAX];
    if (!has_axes_of(self, index, named) ||
        (!named->axes && has_several_files(self, source))) /* a scalar may differ between them */
        return false;
    if (has_array(self, named->column->name))
        return true;
    if (!place(self, axis, named, named->axes, source))
        return false;
    if (has_several_files(self, source) && trm_is_time(named->column->name, named->column->units)) {
        note_loss(self, named->column->name, "times may differ between its files");
        return false;
    }
    add_bounds(self, add_whole(self, named->column, axis, (uint32_t)named->axes), named->column->attributes,
               source);
    return true;
}

static bool add_mapping(trm_array_part *self, uint32_t index, const trm_batch *named)
{
    if (named->rows > 1) /* the attribute's long form names coordinates too */
        return false;
    if (has_array(self, named->column->name))
        return true;
    uint32_t added =
        trm_array_layout_add_array(self->layout, trm_base_name(named->column->name), TRM_STORED_INT);
    self->layout->all.array[added].is_auxiliary = true;
    copy_attributes(self, added, named->column);
    return true;
}

static void add_named(trm_array_part *self, uint32_t index, const char *attribute,
                      bool (*add)(trm_array_part *self, uint32_t index, const trm_batch *named))
{
    const char *names = trm_attribute(self->model[index].column->attributes, attribute);
    char kept[REFERENCES_BYTES] = "";
    for (size_t used = 0; names && *names && used + TRM_NETCDF_NAME_BYTES < sizeof kept;) {
        const trm_batch *named =
            trm_next_named_array(&self->attempt->task, self->model[index].source, &names);
        if (named && add(self, index, named))
            used +=
                (size_t)snprintf(kept + used, sizeof kept - used, " %s", trm_base_name(named->column->name));
    }
    add_text(self, index, attribute, kept + 1);
}

/* NCO's operators on records need an unlimited axis. */
static bool can_be_unlimited(const trm_array_part *self, uint32_t index)
{
    const trm_stored_arrays *all = &self->layout->all;
    for (const trm_stored_array *it = all->array; it < all->array + all->arrays; it++)
        for (uint32_t a = 1; a < it->axes; a++)
            if (it->axis[a] == index)
                return false;
    return trm_is_time(all->axis[index].name, self->joined[index].whole.units);
}

void trm_array_part_describe(trm_array_part *self)
{
    trm_stored_arrays *all = &self->layout->all;
    const uint32_t arrays = all->arrays, axes = all->axes;
    for (uint32_t i = 0; i < axes; i++)
        add_coordinates(self, i);
    for (uint32_t i = 0; i < arrays; i++) {
        if (!self->model[i].column)
            continue;
        copy_attributes(self, i, self->model[i].column);
        add_named(self, i, "coordinates", add_auxiliary);
        add_named(self, i, "grid_mapping", add_mapping);
    }
    for (uint32_t i = 0; i < axes; i++) {
        all->axis[i].is_unlimited = can_be_unlimited(self, i);
        if (all->axis[i].is_unlimited)
            break;
    }
    if (*self->losses)
        trm_warning(&self->attempt->task, "the result lacks %s, so other tools may misplace its cells [note]",
                    self->losses + strlen(", "));
}
