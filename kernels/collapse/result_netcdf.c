/* A classic NetCDF file: the header, the labels of axes, the grid, each axis's coordinates, then each
 * aggregate. It is CDF-2, or CDF-5 if a variable has 4 GiB or more. libnetcdf cannot write to a stream. */
#include "config.h"

#include "coverage.h"
#include "grid.h"
#include "result.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define FILL 9.9692099683868690e+36 /* NetCDF's default */
#define METHODS_BYTES 4096u         /* of a variable's earlier cell_methods */

enum { TYPE_CHAR = 2, TYPE_INT = 4, TYPE_DOUBLE = 6, TAG_DIMENSIONS = 10, TAG_VARIABLES, TAG_ATTRIBUTES };

static const char *const role_names[] = {
    [AS_COORDINATE] = "coordinates", [AS_MAPPING] = "grid_mapping", [AS_BOUNDS] = "bounds"};

typedef struct header {
    trm_task *task;
    bool writes; /* else it is only measured */
    unsigned count_bytes;
    uint64_t bytes, cells, next_offset;
    uint64_t label_bytes; /* the size of a further dimension, for the characters of all labels; 0: none */
    grid grid;
    size_t corner_axes; /* the dimensions after those: one for each number of corners that bounds have */
    uint64_t corners[GRID_ARRAYS_MAX];
    uint64_t largest_bytes; /* of a variable */
    /* The axes, the aggregates, the arrays of the grid, then the further dimensions. */
    char name[TRM_AXES_MAX + AGGREGATES_MAX + 2 * GRID_ARRAYS_MAX + 1][NAME_BYTES];
    size_t names;
} header;

static uint64_t bits_of(double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    return bits;
}

static const trm_axis *axis_of(size_t k)
{
    return &wanted.schema->axis[wanted.kept_axis[k]];
}

static void put(header *self, const void *bytes, size_t len)
{
    self->bytes += len;
    if (self->writes && len)
        trm_emit(self->task, "", 0, bytes, len);
}

static void put_number(header *self, uint64_t number, unsigned bytes)
{
    number = htobe64(number);
    put(self, (char *)&number + sizeof number - bytes, bytes);
}

static void put_count(header *self, uint64_t count)
{
    put_number(self, count, self->count_bytes);
}

static void put_text(header *self, const char *text)
{
    put_count(self, strlen(text));
    put(self, text, strlen(text));
    put(self, "\0\0\0", -strlen(text) % 4);
}

static void put_list(header *self, unsigned tag, size_t count)
{
    put_number(self, count ? tag : 0, 4);
    put_count(self, count);
}

static void put_attribute(header *self, const char *name, const char *text)
{
    put_text(self, name);
    put_number(self, TYPE_CHAR, 4);
    put_text(self, text);
}

static void put_numeric(header *self, const trm_numeric_attribute *attribute)
{
    put_text(self, attribute->name);
    put_number(self, TYPE_DOUBLE, 4);
    put_count(self, attribute->count);
    for (size_t i = 0; i < attribute->count; i++)
        put_number(self, bits_of(attribute->number[i]), 8);
}

static const char *grid_name(const header *self, size_t index)
{
    return self->name[wanted.kept + wanted.aggregates + index];
}

/* Returns those arrays in such an attribute that the result has. Valid until the next call. */
static const char *references(const header *self, const char *const *attributes, grid_role role)
{
    static char text[GRID_ARRAYS_MAX * NAME_BYTES + 1];
    bool is_listed[GRID_ARRAYS_MAX] = {false};
    const char *names = trm_attribute(attributes, role_names[role]);
    char *end = text;
    for (const trm_batch *array; (array = grid_next_named(self->task, &names));) {
        size_t index = grid_index(&self->grid, array);
        if (index == NOT_KEPT || is_listed[index] ||
            (role != AS_COORDINATE && self->grid.role[index] != role))
            continue;
        is_listed[index] = true;
        end += sprintf(end, " %s", grid_name(self, index));
    }
    return end == text ? NULL : text + 1;
}

/* Not those that describe the stored values, or name other variables. */
static bool is_copied(const char *name)
{
    static const char *const dropped[] = {
        "actual_range",  "add_offset",    "ancillary_variables", "bounds",
        "cell_measures", "cell_methods",  "climatology",         "coordinates",
        "flag_meanings", "formula_terms", "grid_mapping",        "missing_value",
        "scale_factor",  "valid_max",     "valid_min",           "valid_range"};
    for (size_t i = 0; i < sizeof dropped / sizeof *dropped; i++)
        if (!strcmp(name, dropped[i]))
            return false;
    return isalnum((uint8_t)*name) && !strchr(name, '/') && strlen(name) < NAME_BYTES;
}

/* Copies `attributes`, and the references to the grid among `placing`. The caller then puts `more`. */
static void copy_attributes(header *self, const char *const *attributes, const char *const *placing,
                            size_t more)
{
    for (grid_role role = 0; role <= AS_BOUNDS; role++)
        more += references(self, placing, role) != NULL;
    for (const char *const *at = attributes; at && *at; at += 2)
        more += is_copied(*at);
    put_list(self, TAG_ATTRIBUTES, more);
    for (const char *const *at = attributes; at && *at; at += 2)
        if (is_copied(*at))
            put_attribute(self, at[0], at[1]);
    for (grid_role role = 0; role <= AS_BOUNDS; role++) {
        const char *names = references(self, placing, role);
        if (names)
            put_attribute(self, role_names[role], names);
    }
}

/* An axis is named without its group. */
static const char *base_name(const char *name)
{
    const char *slash = strrchr(name, '/');
    return slash ? slash + 1 : name;
}

/* CF conventions, section 7.3: "area: mean time: maximum" lists methods in the order of their use. */
static void put_methods(header *self, operation op, const char *const *attributes)
{
    static const char *const methods[OPERATIONS] = {"mean", "sum", "minimum", "maximum", "sum"};
    char text[METHODS_BYTES + (TRM_AXES_MAX + 1) * (NAME_BYTES + 2)] = "", *end = text;
    for (const char *const *at = attributes; at && *at && end == text; at += 2)
        if (!strcmp(*at, "cell_methods"))
            end += sprintf(end, "%.*s ", (int)METHODS_BYTES, at[1]);
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (wanted.is_collapsed[a])
            end += sprintf(end, "%.*s: ", (int)NAME_BYTES, base_name(wanted.schema->axis[a].name));
    if (wanted.kept < wanted.schema->axes)
        stpcpy(end, methods[op]);
    put_attribute(self, "cell_methods", text);
}

static void put_storage(header *self, unsigned type, uint64_t bytes)
{
    put_number(self, type, 4);
    put_count(self, bytes);
    put_number(self, self->next_offset, 8);
    self->next_offset += bytes;
    if (bytes > self->largest_bytes)
        self->largest_bytes = bytes;
}

/* With _Encoding, xarray and netCDF4 read characters as strings. */
static void put_labelled_axis(header *self, size_t k)
{
    put_text(self, self->name[k]);
    put_count(self, 2);
    put_count(self, k);
    put_count(self, wanted.kept);
    copy_attributes(self, axis_of(k)->attributes, NULL, 1);
    put_attribute(self, "_Encoding", "utf-8");
    put_storage(self, TYPE_CHAR, axis_of(k)->size * self->label_bytes);
}

/* `label` may be NULL. */
static void put_labels(header *self, const trm_string *label, uint64_t count)
{
    for (uint64_t i = 0; label && i < count; i++) {
        put(self, label[i].data, label[i].len);
        for (uint64_t at = label[i].len; at < self->label_bytes; at++)
            put(self, "", 1);
    }
}

/* In multiples of four bytes, a variable needs no padding. */
static void measure_labels(header *self, const trm_string *label, uint64_t count)
{
    for (uint64_t i = 0; label && i < count; i++)
        if (label[i].len >= self->label_bytes)
            self->label_bytes = label[i].len / 4 * 4 + 4;
}

static void put_mapping(header *self, const trm_column *mapping)
{
    size_t numerics = 0;
    for (const trm_numeric_attribute *one = mapping->numeric; one->name; one++)
        numerics += is_copied(one->name);
    put_count(self, 0);
    copy_attributes(self, mapping->attributes, NULL, numerics);
    for (const trm_numeric_attribute *one = mapping->numeric; one->name; one++)
        if (is_copied(one->name))
            put_numeric(self, one);
    put_storage(self, TYPE_INT, 4);
}

/* Returns which of the corner_axes is the last axis of these bounds, and adds it if it is new. */
static size_t find_corner_axis(header *self, const trm_batch *bounds)
{
    size_t index = 0;
    uint64_t corners = bounds->axis[bounds->axes - 1].size;
    while (index < self->corner_axes && self->corners[index] != corners)
        index++;
    if (index == self->corner_axes)
        self->corners[self->corner_axes++] = corners;
    return index;
}

static void put_grid_array(header *self, size_t index)
{
    const trm_batch *array = self->grid.array[index];
    const trm_column *column = array->column;
    bool is_text = column->type == TRM_COLUMN_TEXT, is_bounds = self->grid.role[index] == AS_BOUNDS;
    put_text(self, grid_name(self, index));
    if (self->grid.role[index] == AS_MAPPING) {
        put_mapping(self, column);
        return;
    }
    put_count(self, array->axes + is_text);
    for (size_t a = 0; a + is_bounds < array->axes; a++)
        put_count(self, grid_kept_axis(&array->axis[a]));
    if (is_bounds)
        put_count(self, wanted.kept + (self->label_bytes > 0) + find_corner_axis(self, array));
    if (is_text)
        put_count(self, wanted.kept);
    copy_attributes(self, column->attributes, column->attributes, is_text);
    if (is_text) {
        put_attribute(self, "_Encoding", "utf-8");
        put_storage(self, TYPE_CHAR, array->rows * self->label_bytes);
    } else {
        put_storage(self, TYPE_DOUBLE, array->rows * sizeof(double));
    }
}

static void put_grid_values(header *self, size_t index)
{
    const trm_batch *array = self->grid.array[index];
    if (self->grid.role[index] == AS_MAPPING)
        put_number(self, 0, 4);
    else if (array->column->type == TRM_COLUMN_TEXT)
        put_labels(self, array->column->text, array->rows);
    else
        for (size_t i = 0; i < array->rows; i++)
            put_number(self, bits_of(array->column->f64[i]), 8);
}

static void put_axis(header *self, size_t k)
{
    put_text(self, self->name[k]);
    put_count(self, 1);
    put_count(self, k);
    copy_attributes(self, axis_of(k)->attributes, axis_of(k)->attributes, 0);
    put_storage(self, TYPE_DOUBLE, coverage_size(k) * sizeof(double));
}

static void put_aggregate(header *self, size_t i)
{
    static const char *const of_count[] = {"long_name", "number of values", "units", "1", NULL};
    const char *const *attributes =
        wanted.operation[i] == COUNT ? of_count : wanted.schema->column[i].attributes;
    put_text(self, self->name[wanted.kept + i]);
    put_count(self, wanted.kept);
    for (size_t k = 0; k < wanted.kept; k++)
        put_count(self, k);
    copy_attributes(self, attributes, wanted.schema->column[i].attributes, 2);
    put_methods(self, wanted.operation[i], attributes);
    put_numeric(self, &(trm_numeric_attribute){"_FillValue", &(double){FILL}, 1});
    put_storage(self, TYPE_DOUBLE, self->cells * sizeof(double));
}

static void put_header(header *self)
{
    size_t variables = wanted.aggregates + self->grid.count, further = wanted.kept + variables;
    self->bytes = 0;
    put(self, self->count_bytes == 4 ? "CDF\2" : "CDF\5", 4);
    put_count(self, 0); /* records */
    put_list(self, TAG_DIMENSIONS, wanted.kept + (self->label_bytes > 0) + self->corner_axes);
    for (size_t k = 0; k < wanted.kept; k++) {
        put_text(self, self->name[k]);
        put_count(self, coverage_size(k));
        variables += axis_of(k)->has_coordinates || axis_of(k)->label;
    }
    if (self->label_bytes) {
        put_text(self, self->name[further++]);
        put_count(self, self->label_bytes);
    }
    for (size_t i = 0; i < self->corner_axes; i++) {
        put_text(self, self->name[further++]);
        put_count(self, self->corners[i]);
    }
    put_list(self, TAG_ATTRIBUTES, 0);
    put_list(self, TAG_VARIABLES, variables);
    for (size_t k = 0; k < wanted.kept; k++)
        if (axis_of(k)->label)
            put_labelled_axis(self, k);
    for (size_t i = 0; i < self->grid.count; i++)
        put_grid_array(self, i);
    for (size_t k = 0; k < wanted.kept; k++)
        if (axis_of(k)->has_coordinates)
            put_axis(self, k);
    for (size_t i = 0; i < wanted.aggregates; i++)
        put_aggregate(self, i);
}

static void add_name(header *self, const char *name)
{
    size_t index = self->names++;
    char *own = self->name[index];
    snprintf(own, NAME_BYTES, "%s", name);
    for (char *at = own; *at; at++)
        if (*at == '/' || iscntrl((uint8_t)*at))
            *at = '_';
    for (size_t other = 0; other < index; other++)
        if (!strcmp(self->name[other], own))
            trm_refuse_input(self->task,
                             "input '%s' would give NetCDF the name '%s' twice: write a table or .npy",
                             wanted.schema->path, own);
}

static void plan_grid(header *self)
{
    grid_find(&self->grid, self->task);
    for (size_t i = 0; i < self->grid.count; i++) {
        const trm_batch *array = self->grid.array[i];
        add_name(self, base_name(array->column->name));
        if (self->grid.role[i] != AS_MAPPING && array->column->type == TRM_COLUMN_TEXT)
            measure_labels(self, array->column->text, array->rows);
        if (self->grid.role[i] == AS_BOUNDS)
            find_corner_axis(self, array);
    }
    if (self->label_bytes)
        add_name(self, "label_length");
    for (size_t i = 0; i < self->corner_axes; i++) {
        char name[NAME_BYTES];
        snprintf(name, sizeof name, "corners_%llu", (unsigned long long)self->corners[i]);
        add_name(self, name);
    }
}

void netcdf_write_header(trm_task *task)
{
    static header self;
    self = (header){.task = task, .cells = 1, .count_bytes = 4};
    for (size_t k = 0; k < wanted.kept; k++) {
        add_name(&self, base_name(axis_of(k)->name));
        self.cells *= coverage_size(k);
        measure_labels(&self, axis_of(k)->label, axis_of(k)->size);
    }
    for (size_t i = 0; i < wanted.aggregates; i++)
        add_name(&self, wanted.name[i]);
    plan_grid(&self);
    put_header(&self);
    if (self.largest_bytes > UINT32_MAX) {
        self.count_bytes = 8;
        put_header(&self);
    }
    self.next_offset = self.bytes;
    self.writes = true;
    put_header(&self);
    for (size_t k = 0; k < wanted.kept; k++)
        put_labels(&self, axis_of(k)->label, axis_of(k)->size);
    for (size_t i = 0; i < self.grid.count; i++)
        put_grid_values(&self, i);
}

void netcdf_write(trm_task *task, const tile *from)
{
    static uint64_t out[TILE_CELLS];
    size_t count = 0;
    for (; count < from->shape.cells; count++) {
        double result;
        tile_results(from, &result, count);
        out[count] = htobe64(bits_of(isnan(result) ? FILL : result));
    }
    for (; !from->shape.cells && count < from->shape.range; count++)
        out[count] = htobe64(bits_of(from->number[count]));
    trm_emit(task, "", 0, out, count * sizeof *out);
}
