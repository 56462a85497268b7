#include "contents.h"

#include "axis_edges.h"
#include "cell_methods.h"
#include "cell_sizes.h"
#include "coverage.h"
#include "grid.h"
#include "intervals.h"

#include <assert.h>
#include <ctype.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIMENSIONS_MAX (TRM_AXES_MAX + GRID_ARRAYS_MAX + 2)
#define VARIABLES_MAX (2 * TRM_AXES_MAX + GRID_ARRAYS_MAX + TRM_DATE_PARTS + AGGREGATES_MAX)
static_assert(DIMENSIONS_MAX <= TRM_STORED_AXES_MAX && VARIABLES_MAX <= TRM_STORED_ARRAYS_MAX,
              "a module takes any result");

typedef struct result_attribute {
    struct result_attribute *next;
    trm_stored_attribute value;
} result_attribute;

typedef struct result_variable {
    trm_stored_array array;
    trm_held_cells held;
    result_attribute *attributes;
} result_variable;

typedef struct allocation {
    struct allocation *next;
    double data[];
} allocation;

typedef struct builder {
    trm_task *task;
    trm_stored_arrays file; /* gets its arrays and attributes last, when their order is known */
    size_t variables, attributes_made;
    result_variable variable[VARIABLES_MAX];
    result_attribute *attributes; /* of the file */
    grid grid;
    size_t axes, dimension_of[TRM_AXES_MAX]; /* the aggregates have the first `axes` dimensions */
    const char *parts;                       /* the names of the variables of -p by, each after a blank */
    const char *labels; /* likewise, the coordinates that the file names in place of its variables */
    bool keeps_climatology;
    allocation *allocations;
} builder;

/* ---- Names, dimensions and variables ------------------------------------------------------------------- */

static void *allocate(builder *self, size_t bytes)
{
    allocation *made = calloc(1, sizeof *made + bytes);
    if (!made)
        trm_refuse_input(self->task, "no memory for the coordinates of input '%s': raise --memory",
                         wanted.schema->path);
    made->next = self->allocations;
    self->allocations = made;
    return made->data;
}

TRM_PRINTF(2, 3) static char *print(builder *self, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t bytes = (size_t)vsnprintf(NULL, 0, format, args) + 1;
    va_end(args);
    char *text = allocate(self, bytes);
    va_start(args, format);
    vsnprintf(text, bytes, format, args);
    va_end(args);
    return text;
}

static const char *legal_name(builder *self, const char *name)
{
    char *own = print(self, "%.*s", (int)NAME_BYTES - 1, name);
    for (char *at = own; *at; at++)
        if (*at == '/' || iscntrl((uint8_t)*at))
            *at = '_';
    return own;
}

static void check_differ(const builder *self, const char *one, const char *other)
{
    if (!strcmp(one, other))
        trm_refuse_input(self->task,
                         "input '%s' would give NetCDF the name '%s' twice: write a table or .npy",
                         wanted.schema->path, one);
}

static size_t add_dimension(builder *self, const char *name, uint64_t size)
{
    trm_stored_arrays *file = &self->file;
    assert(file->axes < DIMENSIONS_MAX);
    name = legal_name(self, name);
    for (size_t d = 0; d < file->axes; d++)
        check_differ(self, name, file->axis[d].name);
    file->axis[file->axes].name = name;
    file->axis[file->axes].size = size;
    return file->axes++;
}

/* Appends a dimension that is no axis, and that variables share. It has at least this size afterwards. */
static void use_further(builder *self, result_variable *variable, const char *name, uint64_t size)
{
    size_t d = self->axes;
    while (d < self->file.axes && strcmp(self->file.axis[d].name, name) != 0)
        d++;
    if (d == self->file.axes)
        add_dimension(self, name, size);
    if (self->file.axis[d].size < size)
        self->file.axis[d].size = size;
    assert(variable->array.axes < TRM_AXES_MAX);
    variable->array.axis[variable->array.axes++] = d;
}

static void use_corners(builder *self, result_variable *variable, uint64_t corners)
{
    use_further(self, variable, print(self, "corners_%llu", (unsigned long long)corners), corners);
}

/* It lies along the input's axis `a`, unless that is NO_AXIS. */
static result_variable *add_variable(builder *self, const char *name, size_t a)
{
    assert(self->variables < VARIABLES_MAX);
    result_variable *made = &self->variable[self->variables++];
    made->array =
        (trm_stored_array){.name = legal_name(self, name), .type = TRM_STORED_DOUBLE, .is_auxiliary = true};
    for (const result_variable *other = self->variable; other < made; other++)
        check_differ(self, made->array.name, other->array.name);
    for (size_t d = 0; d < self->axes; d++)
        if (a == NO_AXIS || d != self->dimension_of[a])
            check_differ(self, made->array.name, self->file.axis[d].name);
    if (a != NO_AXIS)
        made->array.axis[made->array.axes++] = self->dimension_of[a];
    return made;
}

/* ---- Attributes ---------------------------------------------------------------------------------------- */

/* Replaces one of that name. One without text or numbers only removes it. */
static void set_attribute(builder *self, result_attribute **list, trm_stored_attribute value)
{
    while (*list) {
        if (!strcmp((*list)->value.name, value.name))
            *list = (*list)->next;
        else
            list = &(*list)->next;
    }
    if (!value.text && !value.number)
        return;
    *list = allocate(self, sizeof **list);
    (*list)->value = value;
    self->attributes_made++;
}

static void set_text(builder *self, result_variable *variable, const char *name, const char *text)
{
    set_attribute(self, &variable->attributes, (trm_stored_attribute){.name = name, .text = text});
}

/* An aggregate has its own methods, and no flags. */
static bool is_copied(const char *name)
{
    return trm_attribute_is_copied(name) && strcmp(name, "cell_methods") != 0 &&
           strcmp(name, "flag_meanings") != 0;
}

static void copy_attributes(builder *self, result_variable *variable, const char *const *attributes)
{
    for (const char *const *at = attributes; at && *at; at += 2)
        if (is_copied(*at))
            set_text(self, variable, at[0], at[1]);
}

/* CDO mistakes text without an axis of space for a grid, and then skips its owner. xarray also finds a
 * coordinate that the file's own attribute names. */
static bool is_named_by_file(const builder *self, const trm_batch *array, grid_role role)
{
    return self->file.axis[0].is_unlimited && role == AS_COORDINATE && !array->axes &&
           array->column->type == TRM_COLUMN_TEXT;
}

/* Copies an attribute that names arrays, with those that the result has after those in `list`. */
static bool copy_reference(builder *self, result_variable *variable, const char *const *attributes,
                           const char *name, grid_role role, const char *list)
{
    bool is_listed[GRID_ARRAYS_MAX] = {false};
    const char *names = trm_attribute(attributes, name);
    for (const trm_batch *array; (array = trm_next_named_array(self->task, 0, &names));) {
        size_t index = grid_index(&self->grid, array);
        if (index == NOT_KEPT || is_listed[index] || is_named_by_file(self, array, role) ||
            (role != AS_COORDINATE && self->grid.role[index] != role))
            continue;
        is_listed[index] = true;
        list = print(self, "%s %s", list, legal_name(self, trm_base_name(array->column->name)));
    }
    if (*list)
        set_text(self, variable, name, list + 1);
    return *list;
}

static void copy_references(builder *self, result_variable *variable, const char *const *attributes,
                            const char *coordinates)
{
    copy_reference(self, variable, attributes, "coordinates", AS_COORDINATE, coordinates);
    copy_reference(self, variable, attributes, "grid_mapping", AS_MAPPING, "");
    copy_reference(self, variable, attributes, "bounds", AS_BOUNDS, "");
    if (copy_reference(self, variable, attributes, "climatology", AS_BOUNDS, ""))
        self->keeps_climatology = true;
}

/* ---- The grid ------------------------------------------------------------------------------------------ */

/* In multiples of four bytes they need no padding. With _Encoding, xarray and netCDF4 read them as strings.
 */
static void set_labels(builder *self, result_variable *variable, const trm_string *label, uint64_t count)
{
    size_t longest = 0;
    for (uint64_t i = 0; i < count; i++)
        if (label[i].len > longest)
            longest = label[i].len;
    variable->array.type = TRM_STORED_CHAR;
    variable->held.text = label;
    use_further(self, variable, "label_length", longest / 4 * 4 + 4);
    set_text(self, variable, "_Encoding", "utf-8");
}

static void set_mapping(builder *self, result_variable *variable, const trm_column *mapping)
{
    variable->array.type = TRM_STORED_INT;
    variable->held.number = allocate(self, sizeof(double));
    for (const trm_numeric_attribute *one = mapping->numeric; one->name; one++)
        if (is_copied(one->name))
            set_attribute(
                self, &variable->attributes,
                (trm_stored_attribute){.name = one->name, .number = one->number, .count = one->count});
}

static void add_grid_array(builder *self, const trm_batch *array, grid_role role)
{
    const trm_column *column = array->column;
    result_variable *made = add_variable(self, trm_base_name(column->name), NO_AXIS);
    copy_attributes(self, made, column->attributes);
    if (role == AS_MAPPING) {
        set_mapping(self, made, column);
        return;
    }
    if (is_named_by_file(self, array, role))
        self->labels = print(self, "%s %s", self->labels, made->array.name);
    copy_references(self, made, column->attributes, "");
    for (size_t a = 0; a + (role == AS_BOUNDS) < array->axes; a++)
        made->array.axis[made->array.axes++] =
            self->dimension_of[wanted.kept_axis[grid_kept_axis(&array->axis[a])]];
    if (role == AS_BOUNDS)
        use_corners(self, made, array->axis[array->axes - 1].size);
    if (column->type == TRM_COLUMN_TEXT)
        set_labels(self, made, column->text, array->rows);
    else
        made->held.number = column->f64;
}

static result_variable *add_axis_variable(builder *self, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    result_variable *made = add_variable(self, trm_base_name(axis->name), a);
    copy_attributes(self, made, axis->attributes);
    return made;
}

static void add_kept_axis(builder *self, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    if (axis->label)
        set_labels(self, add_axis_variable(self, a), axis->label, axis->size);
    else if (axis->has_coordinates)
        copy_references(self, add_axis_variable(self, a), axis->attributes, "");
}

/* ---- New axes ------------------------------------------------------------------------------------------ */

/* Without bounds in the input, a collapsed cell reaches from its first coordinate to its last. */
static void add_new_bounds(builder *self, result_variable *owner, size_t a)
{
    double *edges = allocate(self, 2 * intervals_count(a) * sizeof *edges);
    for (size_t i = 0; i < intervals_count(a); i++) {
        const interval *cell = &intervals_of(a)[i];
        if (isnan(cell->lower) && !wanted.is_collapsed[a])
            return;
        edges[2 * i] = isnan(cell->lower) ? cell->first : cell->lower;
        edges[2 * i + 1] = isnan(cell->upper) ? cell->last : cell->upper;
        if (isnan(cell->lower) && a == wanted.grouped && !wanted.by.has[TRM_DATE_DAY] &&
            !wanted.by.has[TRM_DATE_HOUR])
            edges_fill_months(&edges[2 * i], &wanted.schema->axis[a]);
    }
    result_variable *made = add_variable(self, print(self, "%s_bnds", owner->array.name), a);
    made->held.number = edges;
    use_corners(self, made, 2);
    bool stays_cyclic =
        !wanted.is_collapsed[a] && trm_attribute(wanted.schema->axis[a].attributes, "climatology");
    bool is_cyclic = stays_cyclic || (a == wanted.grouped && cell_methods_cycle());
    self->keeps_climatology |= stays_cyclic;
    set_text(self, owner, is_cyclic ? "climatology" : "bounds", made->array.name);
}

static void add_new_axis(builder *self, size_t a)
{
    const interval *cell = intervals_of(a);
    double *at = allocate(self, intervals_count(a) * sizeof *at), first = INFINITY;
    for (size_t i = 0; i < intervals_count(a); i++) {
        at[i] = (cell[i].first + cell[i].last) / 2;
        first = fmin(first, cell[i].first);
    }
    if (a == wanted.grouped && !grouping_is_consecutive(&wanted.by))
        for (size_t i = 0; i < intervals_count(a); i++)
            at[i] =
                period_time(&wanted.by, self->task, &wanted.schema->axis[a], be64toh(*cell[i].place), first);
    result_variable *made = add_axis_variable(self, a);
    made->held.number = at;
    add_new_bounds(self, made, a);
}

static void add_date_part(builder *self, trm_date_part part)
{
    const interval *cell = intervals_of(wanted.grouped);
    size_t count = intervals_count(wanted.grouped);
    result_variable *made = add_variable(self, trm_date_part_ending(part) + 1, wanted.grouped);
    const char **names = part == TRM_DATE_SEASON ? &self->labels : &self->parts;
    *names = print(self, "%s %s", *names, made->array.name);
    set_text(self, made, "long_name", made->array.name);
    if (part == TRM_DATE_SEASON) {
        trm_string *label = allocate(self, count * sizeof *label);
        for (size_t i = 0; i < count; i++)
            label[i] = period_season(be64toh(*cell[i].place));
        set_labels(self, made, label, count);
        return; /* NOLINT(clang-analyzer-unix.Malloc): the builder frees it */
    }
    double *number = allocate(self, count * sizeof *number);
    for (size_t i = 0; i < count; i++)
        number[i] = (double)period_part(be64toh(*cell[i].place), part);
    made->array.type = TRM_STORED_INT;
    made->held.number = number;
}

/* ---- Aggregates ---------------------------------------------------------------------------------------- */

/* In the CF frame a variable's only aggregate has its name. */
static const char *name_in_frame(size_t i)
{
    const char *own = trm_base_name(wanted.schema->column[i].name);
    if (reduction_axis(own) != NO_AXIS)
        return wanted.name[i];
    for (size_t other = 0; other < wanted.aggregates; other++)
        if (other != i && !strcmp(own, trm_base_name(wanted.schema->column[other].name)))
            return wanted.name[i];
    return own;
}

/* Returns NULL if they are unknown. */
static const char *product_of_units(builder *self, const char *own, const char *weight)
{
    if (!own || !weight)
        return NULL;
    if (!strcmp(weight, "1"))
        return own;
    if (strchr(own, '/'))
        return print(self, "(%s) %s", own, weight);
    return print(self, "%s %s", own, weight);
}

static const char *units_of_integral(builder *self, const char *units)
{
    if (wanted.weighting == BY_SIZE)
        units = product_of_units(self, units, cell_sizes_units(self->task));
    for (size_t i = 0; i < wanted.factors; i++)
        if (!wanted.is_cosine[i])
            units = product_of_units(self, units, wanted.schema->column[wanted.aggregates + i].units);
    return units;
}

static void add_aggregate(builder *self, size_t i)
{
    static const char *const of_count[] = {"long_name", "number of values", "units", "1", NULL};
    const trm_column *column = &wanted.schema->column[i];
    const char *const *attributes = wanted.operation[i] == COUNT ? of_count : column->attributes;
    result_variable *made = add_variable(self, wanted.has_frame ? name_in_frame(i) : wanted.name[i], NO_AXIS);
    made->array.is_auxiliary = false;
    for (size_t d = 0; d < self->axes; d++)
        made->array.axis[made->array.axes++] = d;
    copy_attributes(self, made, attributes);
    copy_references(self, made, column->attributes, self->parts);
    if (wanted.operation[i] == INTEGRAL) {
        set_text(self, made, "standard_name", NULL);
        set_text(self, made, "units", units_of_integral(self, column->units));
    }
    const char *methods = cell_methods_of(wanted.operation[i], trm_attribute(attributes, "cell_methods"),
                                          self->keeps_climatology);
    if (*methods)
        set_text(self, made, "cell_methods", print(self, "%s", methods));
}

/* ---- The file ------------------------------------------------------------------------------------------ */

static void add_axis_dimension(builder *self, size_t a)
{
    uint64_t size = 1;
    for (size_t k = 0; k < wanted.kept; k++)
        if (wanted.kept_axis[k] == a)
            size = coverage_size(k);
    if (intervals_apply(a) && intervals_count(a) != size)
        trm_refuse_input(self->task, "'%s' and the other inputs leave gaps along '%s': write a table",
                         wanted.schema->path, wanted.schema->axis[a].name);
    self->dimension_of[a] = add_dimension(self, trm_base_name(wanted.schema->axis[a].name), size);
    self->axes++;
}

static void add_dimensions(builder *self)
{
    self->file.axis[0].is_unlimited = wanted.record_axis != NO_AXIS;
    if (self->file.axis[0].is_unlimited)
        add_axis_dimension(self, wanted.record_axis);
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (a != wanted.record_axis && (wanted.has_frame || !wanted.is_collapsed[a]))
            add_axis_dimension(self, a);
}

static void begin(builder *self, trm_task *task)
{
    while (self->allocations) {
        allocation *first = self->allocations;
        self->allocations = first->next;
        free(first);
    }
    memset(self, 0, sizeof *self);
    self->task = task;
    self->parts = self->labels = "";
}

/* One warning is enough, since the remedy is the same. Arrays without coordinates are not for those tools. */
static void advise_on_frame(trm_task *task)
{
    bool has_coordinates = false;
    for (size_t a = 0; a < wanted.schema->axes; a++) {
        const trm_axis *axis = &wanted.schema->axis[a];
        has_coordinates |= axis->has_coordinates;
        if (!axis->has_coordinates || !wanted.is_collapsed[a] || a == wanted.grouped)
            continue;
        trm_warning(task,
                    "the result has '%s' without the axis '%s', so CDO and NCO may skip it when they merge "
                    "or subtract files: -p cf keeps axes and names [note]",
                    wanted.name[0], axis->name);
        return;
    }
    for (size_t i = 0; has_coordinates && i < wanted.aggregates; i++) {
        if (name_in_frame(i) == wanted.name[i])
            continue;
        trm_warning(task,
                    "the result has '%s' in place of '%s', so NCO and xarray skip it when they subtract "
                    "files: -p cf keeps the name [note]",
                    wanted.name[i], name_in_frame(i));
        return;
    }
}

static void add_netcdf(builder *self)
{
    if (!wanted.has_frame)
        advise_on_frame(self->task);
    add_dimensions(self);
    grid_find(&self->grid, self->task);
    for (size_t a = 0; a < wanted.schema->axes; a++) {
        if (intervals_apply(a))
            add_new_axis(self, a);
        else if (!wanted.is_collapsed[a])
            add_kept_axis(self, a);
    }
    for (size_t i = 0; i < self->grid.count; i++)
        add_grid_array(self, self->grid.array[i], self->grid.role[i]);
    for (size_t i = 0; i < wanted.by.parts; i++)
        add_date_part(self, wanted.by.part[i]);
    for (size_t i = 0; i < wanted.aggregates; i++)
        add_aggregate(self, i);
    if (*self->labels)
        set_attribute(self, &self->attributes,
                      (trm_stored_attribute){.name = "coordinates", .text = self->labels + 1});
    if (cell_methods_conform())
        set_attribute(self, &self->attributes,
                      (trm_stored_attribute){.name = "Conventions", .text = "CF-1.8"});
}

static void add_npy(builder *self)
{
    trm_stored_array array = {.type = TRM_STORED_DOUBLE, .axes = wanted.kept};
    for (size_t k = 0; k < wanted.kept; k++) {
        self->file.axis[self->file.axes++].size = coverage_size(k);
        array.axis[k] = k;
    }
    for (size_t i = 0; i < wanted.aggregates; i++) {
        array.name = wanted.name[i];
        self->variable[self->variables++].array = array;
    }
}

static void list_attributes(builder *self, trm_stored_attribute *out, const result_attribute *one,
                            uint32_t array)
{
    for (; one; one = one->next) {
        assert(self->file.attributes < self->attributes_made);
        out[self->file.attributes] = one->value;
        out[self->file.attributes++].array = array;
    }
}

/* Held variables come first. Some tools go by the order, so it must stay. */
static const trm_held_cells *list_variables(builder *self)
{
    trm_stored_arrays *file = &self->file;
    trm_held_cells *held = allocate(self, self->variables * sizeof *held);
    trm_stored_attribute *attributes = allocate(self, self->attributes_made * sizeof *attributes);
    for (int from_tiles = 0; from_tiles <= 1; from_tiles++) {
        for (const result_variable *it = self->variable; it < self->variable + self->variables; it++) {
            if ((!it->held.number && !it->held.text) != from_tiles)
                continue;
            list_attributes(self, attributes, it->attributes, file->arrays);
            held[file->arrays] = it->held;
            file->array[file->arrays++] = it->array;
        }
    }
    list_attributes(self, attributes, self->attributes, TRM_OF_FILE);
    file->attribute = attributes;
    return held;
}

void contents_describe(trm_array_stream *out, trm_task *task)
{
    static builder self;
    begin(&self, task);
    if (wanted.format == AS_NETCDF)
        add_netcdf(&self);
    else
        add_npy(&self);
    out->held = list_variables(&self);
    out->all = &self.file;
}
