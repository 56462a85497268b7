/* See beside_file.h. */
#include "workers/input/sets/beside_file.h"

#include "workers/input/dates/step_times.h"
#include "workers/input/sets/beside_cells.h"
#include "workers/input/typed/typed_names.h"

#include <assert.h>
#include <stdlib.h>

/* A variable in the files of a --beside. */
typedef struct place {
    uint32_t option, variable;
} place;

typedef struct trm_lent {
    struct trm_lent *next;
    place from;
    trm_series series;
    trm_tiles tiles;
} lent;

struct trm_beside {
    trm_format_file *input;
    trm_besides *shared;
    trm_variable *variable;      /* all of the input's contents */
    place *from;                 /* by those */
    trm_axis *axis;              /* of the added ones */
    trm_column *schema, *column; /* the second of a batch */
    trm_beside_cells *cells;     /* by added column */
    size_t count;
    const trm_axis_cut *cuts;
    trm_writer whole_values; /* of the last whole array */
};

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the variables of --beside");
}

static trm_field field_of(const char *name)
{
    return (trm_field){.data = name, .len = strlen(name)};
}

/* ---- What inputs share ---- */

static void destroy_lent(lent *self)
{
    trm_tiles_close(&self->tiles);
    trm_series_close(&self->series);
    free(self);
}

void trm_besides_close(trm_besides *self)
{
    while (self->variables) {
        lent *first = self->variables;
        self->variables = first->next;
        destroy_lent(first);
    }
    for (size_t i = 0; self->listed && i < TRM_SIDES_MAX; i++)
        trm_format_file_close(&self->listed[i]);
    free(self->listed);
    *self = (trm_besides){0};
}

static trm_status list_variables(trm_besides *self, const trm_format_context *context, trm_err *err)
{
    const trm_plan *plan = context->plan;
    if (!self->listed)
        self->listed = calloc(TRM_SIDES_MAX, sizeof *self->listed);
    if (!self->listed)
        return no_memory(err);
    for (uint32_t i = 0; i < context->spec->besides_count; i++) {
        const trm_plan_file *file =
            &plan->files[trm_plan_first_file(plan, trm_plan_beside(plan, context->spec, i))];
        if (self->listed[i].file)
            continue;
        trm_status status = trm_format_file_open(&self->listed[i], context, file, err);
        if (status == TRM_OK && !self->listed[i].contents.arrays)
            status = trm_err_set(err, TRM_ETEXT, "'%s' of --beside is a table: use the job join", file->path);
        if (status != TRM_OK) {
            trm_format_file_close(&self->listed[i]);
            return status;
        }
    }
    return TRM_OK;
}

/* Leaves *out NULL if it fails. */
static trm_status get_lent(trm_besides *self, lent **out, place from, trm_err *err)
{
    for (*out = self->variables; *out; *out = (*out)->next)
        if ((*out)->from.option == from.option && (*out)->from.variable == from.variable)
            return TRM_OK;
    const trm_format_context *context = self->listed[from.option].context;
    const trm_plan *plan = context->plan;
    uint32_t source = trm_plan_beside(plan, context->spec, from.option),
             first = trm_plan_first_file(plan, source);
    lent *made = calloc(1, sizeof *made);
    if (!made)
        return no_memory(err);
    trm_status status = trm_series_init(&made->series, context, &plan->files[first],
                                        plan->source[source].files_end - first, from.variable, err);
    if (status != TRM_OK) {
        destroy_lent(made);
        return status;
    }
    trm_tiles_begin_task(&made->tiles);
    made->from = from;
    made->next = self->variables;
    *out = self->variables = made;
    self->count++;
    for (lent *one = made; one; one = one->next)
        one->tiles.bytes_max = context->memory_bytes / 2 / self->count;
    return TRM_OK;
}

/* ---- Columns ---- */

static trm_status check_readable(const trm_series *series, trm_err *err)
{
    const trm_column *column = series->first.schema.column;
    if (column->type == TRM_COLUMN_TEXT)
        return trm_err_set(
            err, TRM_ETEXT,
            "'%.80s' of '%s' is text, but --beside reads only numbers: copy it into the inputs", column->name,
            series->first.file->path);
    if (series->files > 1 && series->time == TRM_NO_AXIS)
        return trm_err_set(err, TRM_ETEXT,
                           "'%.80s' of '%s' has no axis of time with coordinates, but --beside names %u "
                           "files: name only that one",
                           column->name, series->first.file->path, series->files);
    return TRM_OK;
}

static trm_status add_column(trm_beside *self, uint32_t variable, const trm_variable *lead, trm_err *err)
{
    lent *from;
    trm_status status = get_lent(self->shared, &from, self->from[variable], err);
    if (!from)
        return status;
    status = check_readable(&from->series, err);
    if (status != TRM_OK)
        return status;
    size_t number = self->input->schema.count++;
    self->schema[number] = *from->series.first.schema.column;
    self->schema[number].is_broadcast = !trm_have_same_axes(lead, &self->variable[variable]);
    self->column[number] = self->schema[number];
    trm_beside_cells *cells = &self->cells[self->count++];
    cells->tiles = &from->tiles;
    return trm_beside_match_init(&cells->match, &from->series, self->input, err);
}

/* The module needs an array of the input's own to give the axes, at best one that is read anyway. */
static uint32_t find_own_lead(const trm_beside *self, const uint32_t *variables, size_t count)
{
    const trm_variable *all = self->variable, *lead = &all[*variables];
    for (size_t i = 0; i < count; i++)
        if (variables[i] < self->input->own_variables && trm_have_same_axes(lead, &all[variables[i]]))
            return variables[i];
    for (uint32_t i = 0; i < self->input->own_variables; i++)
        if (!all[i].unreadable && trm_have_same_axes(lead, &all[i]))
            return i;
    return TRM_NOT_FOUND;
}

static trm_status choose_own(trm_beside *self, uint32_t *columns, const uint32_t *variables, size_t count,
                             trm_err *err)
{
    uint32_t lead = find_own_lead(self, variables, count), chosen = 0;
    if (lead == TRM_NOT_FOUND)
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' has no array with the axes of '%.80s': give the files of the largest "
                           "variable as inputs, and the others with --beside",
                           self->input->file->path, self->variable[*variables].name);
    uint32_t *own = calloc(count + 1, sizeof *own);
    if (!own)
        return no_memory(err);
    own[chosen++] = lead;
    for (size_t i = 0; i < count; i++) {
        columns[i] = 0;
        if (variables[i] == lead || variables[i] >= self->input->own_variables)
            continue;
        columns[i] = chosen;
        own[chosen++] = variables[i];
    }
    trm_status status = trm_step_times_choose(self->input, own, chosen, err);
    free(own);
    return status;
}

trm_status trm_beside_choose(trm_beside *self, uint32_t *columns, const uint32_t *variables, size_t count,
                             trm_err *err)
{
    trm_batch *schema = &self->input->schema;
    assert(count && !self->schema);
    self->schema = calloc(count + 1, sizeof *self->schema);
    self->column = calloc(count + 1, sizeof *self->column);
    self->cells = calloc(count, sizeof *self->cells);
    if (!self->schema || !self->column || !self->cells)
        return no_memory(err);
    trm_status status = choose_own(self, columns, variables, count, err);
    if (status != TRM_OK)
        return status;
    schema->column = memcpy(self->schema, schema->column, schema->count * sizeof *self->schema);
    for (size_t i = 0; i < count && status == TRM_OK; i++) {
        if (variables[i] < self->input->own_variables)
            continue;
        columns[i] = (uint32_t)schema->count;
        status = add_column(self, variables[i], &self->variable[*variables], err);
    }
    return status;
}

void trm_beside_cut(trm_beside *self, const trm_axis_cut *cuts)
{
    self->cuts = cuts;
}

/* Shares follow the order of the inputs, so they are mostly files that the task needs anyway. */
static trm_status check_share(const trm_beside *self, trm_series *series, trm_err *err)
{
    const trm_plan *plan = self->input->context->plan;
    uint32_t file = (uint32_t)(self->input->file - plan->files), source = trm_plan_source_of_file(plan, file);
    uint64_t first = trm_plan_first_file(plan, source), inputs = plan->source[source].files_end - first;
    uint64_t begin = (file - first) * series->files / inputs,
             end = (file - first + 1) * series->files / inputs;
    return trm_series_check_order(series, (uint32_t)begin, (uint32_t)end, self->shared->user, err);
}

trm_status trm_beside_begin(trm_beside *self, bool is_first, trm_err *err)
{
    trm_status status = TRM_OK;
    for (lent *one = self->shared->variables; one; one = one->next)
        trm_tiles_begin_task(&one->tiles);
    for (size_t i = 0; is_first && i < self->count && status == TRM_OK; i++)
        status = check_share(self, self->cells[i].match.series, err);
    return status;
}

trm_status trm_beside_complete(trm_beside *self, trm_batch *batch, trm_err *err)
{
    trm_status status = TRM_OK;
    assert(batch->count + self->count == self->input->schema.count);
    batch->column = memcpy(self->column, batch->column, batch->count * sizeof *self->column);
    for (size_t i = 0; i < self->count && status == TRM_OK; i++)
        status = trm_beside_cells_read(&self->cells[i], &self->column[batch->count++], batch, self->cuts,
                                       self->shared->user, err);
    return status;
}

/* ---- Whole arrays ---- */

/* Cuts the input's axes that the array lacks to one cell. Returns false unless it has the others in order. */
static bool frame(trm_axis *axis, double *cells, const trm_batch *schema, const trm_variable *array)
{
    size_t found = 0;
    for (size_t a = 0; a < schema->axes; a++) {
        axis[a] = (trm_axis){.count = 1};
        if (found == array->axes || strcmp(array->axis[found].name, schema->axis[a].name) != 0)
            continue;
        axis[a].count = array->axis[found++].size;
        *cells *= (double)axis[a].count;
        if (axis[a].count != schema->axis[a].size)
            return false;
    }
    return found == array->axes;
}

/* A trm_whole_lender. */
static trm_status read_whole(trm_beside *self, trm_column *out, uint32_t variable, uint64_t cells_max,
                             trm_err *err)
{
    trm_axis axis[TRM_AXES_MAX];
    double count = 1;
    lent *from;
    const trm_batch *schema = &self->input->schema;
    if (!self->input->chosen || !frame(axis, &count, schema, &self->variable[variable]))
        return TRM_OK;
    trm_status status = get_lent(self->shared, &from, self->from[variable], err);
    if (!from || from->series.first.schema.column->type == TRM_COLUMN_TEXT)
        return status;
    if (!self->variable[variable].auxiliary && self->variable[variable].axes) /* or each file repeats it */
        status = check_readable(&from->series, err);
    *out = *from->series.first.schema.column;
    out->u64 = NULL;
    if (status != TRM_OK || count < 1 || count > (double)cells_max)
        return status;
    trm_beside_cells cells = {.tiles = &from->tiles, .memory = self->whole_values};
    const trm_batch box = {.rows = (size_t)count, .axis = axis, .axes = schema->axes};
    if (from->series.time != TRM_NO_AXIS)
        status = check_share(self, &from->series, err);
    if (status == TRM_OK)
        status = trm_beside_match_init(&cells.match, &from->series, self->input, err);
    if (status == TRM_OK)
        status = trm_beside_cells_read(&cells, out, &box, self->cuts, self->shared->user, err);
    trm_beside_match_close(&cells.match);
    self->whole_values = cells.memory;
    return status;
}

/* ---- Contents ---- */

/* An axis such as dim_0 may have several sizes in one file. */
static uint64_t size_in_input(const trm_beside *self, const trm_axis *axis)
{
    uint64_t size = axis->size;
    for (const trm_variable *own = self->variable; own < self->variable + self->input->own_variables; own++) {
        uint32_t found = own->unreadable ? TRM_NOT_FOUND : trm_find_axis(own, field_of(axis->name));
        if (found == TRM_NOT_FOUND)
            continue;
        size = own->axis[found].size;
        if (size == axis->size)
            break;
    }
    return size;
}

/* Puts the axes in the order of the input's largest array that has them all. */
static void follow_input(const trm_beside *self, trm_axis *axis, size_t axes)
{
    const trm_variable array = {.axis = axis, .axes = axes}, *model = NULL;
    for (const trm_variable *own = self->variable; own < self->variable + self->input->own_variables; own++)
        if (!own->unreadable && !own->auxiliary && (!model || own->axes > model->axes) &&
            trm_fits_lead(own, &array, 0))
            model = own;
    trm_axis sorted[TRM_AXES_MAX];
    size_t count = 0;
    for (size_t a = 0; model && a < model->axes; a++)
        if (trm_find_axis(&array, field_of(model->axis[a].name)) != TRM_NOT_FOUND)
            sorted[count++] = model->axis[a];
    assert(!model || count == axes);
    memcpy(axis, sorted, count * sizeof *axis);
}

static trm_status add_variables(trm_beside *self, uint32_t option, trm_axis **axis, trm_err *err)
{
    const trm_format_file *listed = &self->shared->listed[option];
    trm_contents *contents = &self->input->contents;
    bool has_news = false;
    for (uint32_t i = 0; i < listed->contents.count; i++) {
        trm_variable array = listed->contents.variable[i];
        if (array.unreadable || trm_is_coordinate(&array) ||
            trm_find_variable(contents, field_of(array.name), 0) != TRM_NOT_FOUND)
            continue;
        for (size_t a = 0; a < array.axes; a++)
            (*axis)[a] = (trm_axis){.name = array.axis[a].name, .size = size_in_input(self, &array.axis[a])};
        follow_input(self, *axis, array.axes);
        array.axis = *axis;
        *axis += array.axes;
        has_news = true;
        self->from[contents->count] = (place){option, i};
        self->variable[contents->count++] = array;
    }
    if (has_news)
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "'%s' of --beside adds no variable to input '%s': give each variable one --beside, "
                       "with its pattern in quotes",
                       listed->file->path, self->input->file->path);
}

trm_status trm_beside_attach(trm_format_file *input, trm_err *err)
{
    const trm_format_context *context = input->context;
    const trm_plan *plan = context->plan;
    if (!context->besides || !context->spec->besides_count ||
        trm_plan_source_of_file(plan, (uint32_t)(input->file - plan->files)) >= plan->sources_count)
        return TRM_OK;
    if (!input->contents.arrays && plan->sources_count == 1)
        return trm_err_set(err, TRM_ETEXT,
                           "--beside is for arrays, but input '%s' is a table: use the job join",
                           input->file->path);
    trm_status status = list_variables(context->besides, context, err);
    if (status != TRM_OK || !input->contents.arrays)
        return status;
    size_t variables = input->contents.count + 1, axes = 1;
    for (uint32_t i = 0; i < context->spec->besides_count; i++) {
        const trm_contents *listed = &context->besides->listed[i].contents;
        variables += listed->count;
        for (size_t k = 0; k < listed->count; k++)
            axes += listed->variable[k].axes;
    }
    trm_beside *self = input->beside = calloc(1, sizeof *self);
    if (!self)
        return no_memory(err);
    *self = (trm_beside){.input = input,
                         .shared = context->besides,
                         .variable = calloc(variables, sizeof *self->variable),
                         .from = calloc(variables, sizeof *self->from),
                         .axis = calloc(axes, sizeof *self->axis)};
    if (!self->variable || !self->from || !self->axis)
        return no_memory(err);
    for (size_t i = 0; i < input->contents.count; i++)
        self->variable[i] = input->contents.variable[i];
    input->contents.variable = self->variable;
    input->lend_whole = read_whole;
    trm_axis *axis = self->axis;
    for (uint32_t i = 0; i < context->spec->besides_count && status == TRM_OK; i++)
        status = add_variables(self, i, &axis, err);
    return status;
}

void trm_beside_destroy(trm_beside *self)
{
    if (!self)
        return;
    for (size_t i = 0; i < self->count; i++) {
        trm_beside_match_close(&self->cells[i].match);
        trm_writer_close(&self->cells[i].memory);
    }
    trm_writer_close(&self->whole_values);
    free(self->cells);
    free(self->schema);
    free(self->column);
    free(self->axis);
    free(self->from);
    free(self->variable);
    free(self);
}
