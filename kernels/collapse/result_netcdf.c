/* A classic NetCDF file: the header, the labels of axes, each axis's coordinates, then each aggregate. It is
 * CDF-2, or CDF-5 if a variable has 4 GiB or more. libnetcdf cannot write to a stream. */
#include "config.h"

#include "coverage.h"
#include "result.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#define FILL 9.9692099683868690e+36 /* NetCDF's default */
#define METHODS_BYTES 4096u         /* of a variable's earlier cell_methods */

enum { TYPE_CHAR = 2, TYPE_DOUBLE = 6, TAG_DIMENSIONS = 10, TAG_VARIABLES, TAG_ATTRIBUTES };

typedef struct header {
    trm_task *task; /* NULL: it is only measured */
    unsigned count_bytes;
    uint64_t bytes, cells, next_offset;
    uint64_t label_bytes; /* the size of a further dimension, for the characters of all labels; 0: none */
    char name[TRM_AXES_MAX + AGGREGATES_MAX + 1][NAME_BYTES]; /* the axes, the aggregates, that dimension */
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
    if (self->task && len)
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

/* Not those that describe the stored values, or name variables which the result lacks. */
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

/* The caller then puts `more` attributes. */
static void copy_attributes(header *self, const char *const *attributes, size_t more)
{
    for (const char *const *at = attributes; at && *at; at += 2)
        more += is_copied(*at);
    put_list(self, TAG_ATTRIBUTES, more);
    for (const char *const *at = attributes; at && *at; at += 2)
        if (is_copied(*at))
            put_attribute(self, at[0], at[1]);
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
    if (wanted.schema->axes)
        stpcpy(end, methods[op]);
    put_attribute(self, "cell_methods", text);
}

static void put_storage(header *self, unsigned type, uint64_t bytes)
{
    put_number(self, type, 4);
    put_count(self, bytes);
    put_number(self, self->next_offset, 8);
    self->next_offset += bytes;
}

/* With _Encoding, xarray and netCDF4 read characters as strings. */
static void put_labelled_axis(header *self, size_t k)
{
    put_text(self, self->name[k]);
    put_count(self, 2);
    put_count(self, k);
    put_count(self, wanted.kept);
    copy_attributes(self, axis_of(k)->attributes, 1);
    put_attribute(self, "_Encoding", "utf-8");
    put_storage(self, TYPE_CHAR, axis_of(k)->size * self->label_bytes);
}

static void put_labels(header *self, const trm_axis *axis)
{
    for (uint64_t i = 0; axis->label && i < axis->size; i++) {
        put(self, axis->label[i].data, axis->label[i].len);
        for (uint64_t at = axis->label[i].len; at < self->label_bytes; at++)
            put(self, "", 1);
    }
}

/* In multiples of four bytes, a variable needs no padding. */
static void measure_labels(header *self, const trm_axis *axis)
{
    for (uint64_t i = 0; axis->label && i < axis->size; i++)
        if (axis->label[i].len >= self->label_bytes)
            self->label_bytes = axis->label[i].len / 4 * 4 + 4;
}

static void put_axis(header *self, size_t k)
{
    put_text(self, self->name[k]);
    put_count(self, 1);
    put_count(self, k);
    copy_attributes(self, axis_of(k)->attributes, 0);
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
    copy_attributes(self, attributes, 2);
    put_methods(self, wanted.operation[i], attributes);
    put_text(self, "_FillValue");
    put_number(self, TYPE_DOUBLE, 4);
    put_count(self, 1);
    put_number(self, bits_of(FILL), 8);
    put_storage(self, TYPE_DOUBLE, self->cells * sizeof(double));
}

static void put_header(header *self)
{
    size_t variables = wanted.aggregates;
    put(self, self->count_bytes == 4 ? "CDF\2" : "CDF\5", 4);
    put_count(self, 0); /* records */
    put_list(self, TAG_DIMENSIONS, wanted.kept + (self->label_bytes > 0));
    for (size_t k = 0; k < wanted.kept; k++) {
        put_text(self, self->name[k]);
        put_count(self, coverage_size(k));
        variables += axis_of(k)->has_coordinates || axis_of(k)->label;
    }
    if (self->label_bytes) {
        put_text(self, self->name[wanted.kept + wanted.aggregates]);
        put_count(self, self->label_bytes);
    }
    put_list(self, TAG_ATTRIBUTES, 0);
    put_list(self, TAG_VARIABLES, variables);
    for (size_t k = 0; k < wanted.kept; k++)
        if (axis_of(k)->label)
            put_labelled_axis(self, k);
    for (size_t k = 0; k < wanted.kept; k++)
        if (axis_of(k)->has_coordinates)
            put_axis(self, k);
    for (size_t i = 0; i < wanted.aggregates; i++)
        put_aggregate(self, i);
}

static void set_name(header *self, trm_task *task, size_t index, const char *name)
{
    char *own = self->name[index];
    snprintf(own, NAME_BYTES, "%s", name);
    for (char *at = own; *at; at++)
        if (*at == '/' || iscntrl((uint8_t)*at))
            *at = '_';
    for (size_t other = 0; other < index; other++)
        if (!strcmp(self->name[other], own))
            trm_refuse_input(task, "input '%s' would give NetCDF the name '%s' twice: write a table or .npy",
                             wanted.schema->path, own);
}

void netcdf_write_header(trm_task *task)
{
    static header self;
    self = (header){.cells = 1};
    for (size_t k = 0; k < wanted.kept; k++) {
        set_name(&self, task, k, base_name(axis_of(k)->name));
        self.cells *= coverage_size(k);
        measure_labels(&self, axis_of(k));
    }
    for (size_t i = 0; i < wanted.aggregates; i++)
        set_name(&self, task, wanted.kept + i, wanted.name[i]);
    if (self.label_bytes)
        set_name(&self, task, wanted.kept + wanted.aggregates, "label_length");
    self.count_bytes = self.cells <= UINT32_MAX / sizeof(double) ? 4 : 8;
    for (size_t k = 0; k < wanted.kept; k++)
        if (axis_of(k)->label && axis_of(k)->size * self.label_bytes > UINT32_MAX)
            self.count_bytes = 8;
    put_header(&self);
    self.next_offset = self.bytes;
    self.task = task;
    put_header(&self);
    for (size_t k = 0; k < wanted.kept; k++)
        put_labels(&self, axis_of(k));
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
