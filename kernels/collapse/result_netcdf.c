/* Encodes contents.h as a classic NetCDF file. It is CDF-2, or CDF-5 if a variable has 4 GiB or more.
 * libnetcdf cannot write to a stream. */
#include "config.h"

#include "contents.h"
#include "result.h"

#include <math.h>
#include <string.h>

enum { TYPE_CHAR = 2, TYPE_INT = 4, TYPE_DOUBLE = 6, TAG_DIMENSIONS = 10, TAG_VARIABLES, TAG_ATTRIBUTES };

/* The order of the values after the header. The last two repeat for each record. */
typedef enum portion { HELD, FROM_TILES, HELD_RECORD, RECORD_FROM_TILES, PORTIONS } portion;

typedef struct header {
    trm_task *task;
    const result_contents *file;
    bool writes; /* else it is only measured */
    unsigned count_bytes;
    uint64_t bytes, next_offset;
    uint64_t largest_bytes;               /* of a variable */
    uint64_t record_cells, cells_written; /* of all aggregates */
} header;

static header current;

static uint64_t bits_of(double number)
{
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    return bits;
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

static void put_attributes(header *self, const result_attribute *first)
{
    size_t count = 0;
    for (const result_attribute *one = first; one; one = one->next)
        count++;
    put_list(self, TAG_ATTRIBUTES, count);
    for (const result_attribute *one = first; one; one = one->next) {
        put_text(self, one->name);
        put_number(self, one->text ? TYPE_CHAR : TYPE_DOUBLE, 4);
        if (one->text)
            put_text(self, one->text);
        else
            put_count(self, one->count);
        for (size_t i = 0; i < one->count; i++)
            put_number(self, bits_of(one->number[i]), 8);
    }
}

static portion portion_of(const header *self, const result_variable *variable)
{
    bool is_held = variable->number || variable->label;
    if (self->file->has_records && variable->dimensions && variable->dimension[0] == 0)
        return is_held ? HELD_RECORD : RECORD_FROM_TILES;
    return is_held ? HELD : FROM_TILES;
}

/* Counts its numbers or labels: all, or those of one record. */
static uint64_t values_of(const header *self, const result_variable *variable)
{
    uint64_t count = 1;
    for (size_t d = portion_of(self, variable) >= HELD_RECORD;
         d + (variable->type == LABELS) < variable->dimensions; d++)
        count *= self->file->dimension[variable->dimension[d]].size;
    return count;
}

static uint64_t value_bytes(const header *self, const result_variable *variable)
{
    if (variable->type == LABELS)
        return self->file->dimension[variable->dimension[variable->dimensions - 1]].size;
    return variable->type == INTEGERS ? 4 : 8;
}

static void put_variable(header *self, const result_variable *variable)
{
    static const unsigned types[] = {[DOUBLES] = TYPE_DOUBLE, [INTEGERS] = TYPE_INT, [LABELS] = TYPE_CHAR};
    uint64_t bytes = values_of(self, variable) * value_bytes(self, variable);
    put_text(self, variable->name);
    put_count(self, variable->dimensions);
    for (size_t d = 0; d < variable->dimensions; d++)
        put_count(self, variable->dimension[d]);
    put_attributes(self, variable->attributes);
    put_number(self, types[variable->type], 4);
    put_count(self, bytes);
    put_number(self, self->next_offset, 8);
    self->next_offset += bytes;
    if (bytes > self->largest_bytes)
        self->largest_bytes = bytes;
}

static void put_header(header *self)
{
    const result_contents *file = self->file;
    self->bytes = 0;
    put(self, self->count_bytes == 4 ? "CDF\2" : "CDF\5", 4);
    put_count(self, file->has_records ? file->dimension[0].size : 0);
    put_list(self, TAG_DIMENSIONS, file->dimensions);
    for (size_t d = 0; d < file->dimensions; d++) {
        put_text(self, file->dimension[d].name);
        put_count(self, d == 0 && file->has_records ? 0 : file->dimension[d].size);
    }
    put_attributes(self, file->attributes);
    put_list(self, TAG_VARIABLES, file->variables);
    for (portion next = 0; next < PORTIONS; next++)
        for (size_t i = 0; i < file->variables; i++)
            if (portion_of(self, &file->variable[i]) == next)
                put_variable(self, &file->variable[i]);
}

static void put_value(header *self, const result_variable *variable, uint64_t index)
{
    if (variable->label) {
        put(self, variable->label[index].data, variable->label[index].len);
        for (uint64_t at = variable->label[index].len; at < value_bytes(self, variable); at++)
            put(self, "", 1);
    } else if (variable->type == INTEGERS) {
        put_number(self, (uint64_t)variable->number[index], 4);
    } else {
        put_number(self, bits_of(variable->number[index]), 8);
    }
}

static void put_held(header *self, portion which, uint64_t record)
{
    for (size_t i = 0; i < self->file->variables; i++) {
        const result_variable *variable = &self->file->variable[i];
        if (portion_of(self, variable) != which)
            continue;
        for (uint64_t at = 0, count = values_of(self, variable); at < count; at++)
            put_value(self, variable, record * count + at);
    }
}

void netcdf_write_header(trm_task *task)
{
    header *self = &current;
    *self = (header){.task = task, .file = contents_describe(task), .count_bytes = 4};
    put_header(self);
    if (self->largest_bytes > UINT32_MAX) {
        self->count_bytes = 8;
        put_header(self);
    }
    self->next_offset = self->bytes;
    self->writes = true;
    put_header(self);
    put_held(self, HELD, 0);
    for (size_t i = 0; i < self->file->variables; i++)
        if (portion_of(self, &self->file->variable[i]) == RECORD_FROM_TILES)
            self->record_cells += values_of(self, &self->file->variable[i]);
}

/* The job's cleanup refuses tiles that do not add up to the records. */
static void begin_cells(header *self, uint64_t cells)
{
    uint64_t record = self->cells_written / self->record_cells;
    if (self->cells_written % self->record_cells == 0 && record < self->file->dimension[0].size)
        put_held(self, HELD_RECORD, record);
    self->cells_written += cells;
}

void netcdf_write(trm_task *task, const tile *from)
{
    static uint64_t out[TILE_CELLS];
    size_t count = 0;
    if (current.record_cells && from->shape.cells)
        begin_cells(&current, from->shape.cells);
    for (; count < from->shape.cells; count++) {
        double result;
        tile_results(from, &result, count);
        out[count] = htobe64(bits_of(isnan(result) ? FILL : result));
    }
    for (; !from->shape.cells && count < from->shape.range; count++)
        out[count] = htobe64(bits_of(from->number[count]));
    trm_emit(task, "", 0, out, count * sizeof *out);
}
