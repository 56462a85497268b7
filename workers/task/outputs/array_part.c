/* Completes an output's .arrays from the job's sources: see array_part.h. */
#include "workers/task/outputs/array_part.h"

#include "jobs/model/output_name.h"

#include <stdlib.h>

static void release(trm_attempt *attempt)
{
    trm_array_part *self = attempt->arrays;
    for (uint32_t i = 0; i < self->layout->all.axes; i++)
        free(self->joined[i].labels);
    trm_array_layout_close(self->layout);
    trm_writer_close(&self->scratch);
    trm_writer_close(&self->runs);
    trm_writer_close(&self->pieces);
    trm_writer_close(&self->head);
    free(self);
    attempt->arrays = NULL;
}

static trm_array_model find_model(trm_attempt *attempt, const char *name)
{
    for (unsigned source = 0; source < attempt->shape->sources; source++) {
        const trm_batch *schema = trm_attempt_typed_schema(attempt, source);
        for (size_t i = 0; schema && schema->axes && i < schema->count; i++)
            if (schema->column[i].name && strcmp(schema->column[i].name, name) == 0)
                return (trm_array_model){&schema->column[i], source};
    }
    return (trm_array_model){0};
}

static void take_model(trm_array_part *self, uint32_t index)
{
    trm_stored_array *array = &self->layout->all.array[index];
    const char *like = self->list.like[index], *name = like ? like : array->name;
    trm_array_model model = self->model[index] = find_model(self->attempt, name);
    if (!model.column && (like || self->list.takes_axes[index]))
        trm_refuse_input(&self->attempt->task,
                         "the job reads no array '%s' that the output's '%s' could be like: add it to "
                         ".fields, or list the axes in parentheses",
                         name, array->name);
    if (self->list.takes_axes[index]) {
        const trm_batch *schema = trm_attempt_typed_schema(self->attempt, model.source);
        for (; array->axes < schema->axes; array->axes++)
            array->axis[array->axes] =
                trm_array_layout_add_axis(self->layout, trm_base_name(schema->axis[array->axes].name));
    }
    array->is_auxiliary =
        array->axes == 1 && !strcmp(array->name, self->layout->all.axis[array->axis[0]].name);
}

static bool has_axis(const trm_stored_array *array, uint32_t axis)
{
    for (uint32_t a = 0; a < array->axes; a++)
        if (array->axis[a] == axis)
            return true;
    return false;
}

/* The source of the first array's model is asked first. */
static void take_axis(trm_array_part *self, uint32_t index)
{
    trm_array_layout *layout = self->layout;
    trm_stored_axis *axis = &layout->all.axis[index];
    uint32_t user = 0, sources = self->attempt->shape->sources;
    while (user < layout->all.arrays && !has_axis(&layout->all.array[user], index))
        user++;
    if (user == layout->all.arrays)
        trm_refuse_input(&self->attempt->task, "no array of the output has the axis '%s': correct .chunks",
                         axis->name);
    uint32_t namesake = trm_array_layout_find_array(layout, axis->name);
    if (namesake != TRM_NOT_LAID_OUT && !layout->all.array[namesake].is_auxiliary)
        trm_refuse_input(
            &self->attempt->task,
            "the output's array '%s' is named like an axis, but is not its coordinates: rename it",
            axis->name);
    for (unsigned i = 0; i < sources && !layout->is_sized[index]; i++) {
        unsigned source = (self->model[user].source + i) % sources;
        const trm_batch *schema = trm_attempt_typed_schema(self->attempt, source);
        for (size_t a = 0; schema && a < schema->axes && !layout->is_sized[index]; a++) {
            if (strcmp(trm_base_name(schema->axis[a].name), axis->name) != 0)
                continue;
            trm_joined_axis_get(&self->joined[index], self->attempt, source, a);
            axis->size = self->joined[index].whole.size;
            layout->is_sized[index] = true;
        }
    }
    self->is_open[index] = !layout->is_sized[index];
    if (layout->is_sized[index] && layout->chunk[index] > axis->size)
        layout->chunk[index] = axis->size;
}

static void take_chunks(trm_array_part *self, trm_stored_array *array)
{
    const trm_array_layout *layout = self->layout;
    array->is_chunked = array->axes > 0;
    if (array->is_chunked && !layout->is_sized[array->axis[0]] && !layout->chunk[array->axis[0]])
        trm_refuse_input(&self->attempt->task,
                         "the axis '%s' has no size, so no chunk can span it: give it a length in .chunks",
                         layout->all.axis[array->axis[0]].name);
}

/* The writer would find this out too, but only when the job has run. */
static void expect_one_shape(const trm_array_part *self)
{
    const trm_stored_arrays *all = &self->layout->all;
    const trm_stored_array *first = NULL;
    for (const trm_stored_array *it = all->array; it < all->array + all->arrays; it++) {
        if (it->is_auxiliary)
            continue;
        if (first && (first->axes != it->axes || memcmp(first->axis, it->axis, sizeof it->axis) != 0))
            trm_refuse_input(&self->attempt->task,
                             "a .npy file has one shape, but '%s' and '%s' have different axes: write NetCDF",
                             first->name, it->name);
        first = it;
    }
}

static void doubt_text(trm_attempt *attempt)
{
    const trm_spec *spec = attempt->env->spec;
    const char *path = spec->result ? spec->result : spec->output_dir;
    if (path && !spec->format && !trm_output_named_text(spec) && strchr(trm_base_name(path), '.'))
        trm_warning(&attempt->task, "the arrays were written as text: name the output *.nc or *.npy, or give "
                                    "--format [note]");
}

trm_array_part *trm_array_part_of(trm_attempt *attempt)
{
    const trm_output *out = &attempt->job->out[0];
    const trm_written format = attempt->env->spec->written;
    if (attempt->arrays)
        return attempt->arrays;
    if (!out->arrays)
        trm_attempt_reject(
            attempt,
            "the job's output has no arrays: declare them, as in .out = {{.arrays = \"float x(lat, lon)\"}}");
    trm_array_part *self = attempt->arrays = calloc(1, sizeof *self);
    if (!self)
        trm_attempt_lack_memory(attempt);
    self->attempt = attempt;
    self->layout = &self->list.layout;
    attempt->release_outputs = release;
    if (trm_array_list_parse(&self->list, out->arrays, out->chunks, &attempt->err) != TRM_OK)
        trm_attempt_misuse(attempt);
    trm_stored_arrays *all = &self->layout->all;
    for (uint32_t i = 0; i < all->arrays; i++)
        take_model(self, i);
    for (uint32_t i = 0; i < all->axes; i++)
        take_axis(self, i);
    for (uint32_t i = 0; i < all->arrays && out->chunks && format == TRM_WRITES_NETCDF; i++)
        take_chunks(self, &all->array[i]);
    if (format == TRM_WRITES_PLAIN)
        doubt_text(attempt);
    if (format == TRM_WRITES_NPY)
        expect_one_shape(self);
    return self;
}
