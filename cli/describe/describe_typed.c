#include "config.h"

#include "cli/describe/describe_typed.h"

#include "cli/describe/description.h"
#include "jobs/plan/signatures.h"
#include "runtime/base/array.h"
#include "workers/input/columns/common_type.h"
#include "workers/input/typed/typed_file.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define MEMORY_BYTES (1ull << 36) /* modules take memory for values only when they read them */
#define CHOICES_MAX 256u          /* per file: each opens it again */
#define TYPE_BYTES 200u

typedef struct describing {
    trm_writer *out;
    trm_typed_file file;
    trm_typed_names names;
    TRM_VEC(const trm_axis *) axes; /* those that have their entry */
    bool *is_done;                  /* by variable */
    uint32_t *chosen;
    unsigned choices;
} describing;

static const char *type_of(const trm_column *column, bool in_array, char room[TYPE_BYTES])
{
    const trm_stored_column type = trm_stored_type_of(column, in_array);
    if (trm_column_holds(column, "nothing"))
        return "null";
    if (column->is_float32)
        return "float";
    return trm_column_type_name(room, &type);
}

/* ---- Entries ------------------------------------------------------------------------------------------- */

static const trm_axis *find_axis(const describing *self, const char *name)
{
    const trm_axis **known = self->axes.at;
    for (size_t i = 0; i < self->axes.count; i++)
        if (strcmp(known[i]->name, name) == 0)
            return known[i];
    return NULL;
}

static void take_dates(trm_file_entry *entry, const char *calendar)
{
    trm_time_units units;
    if (!entry->units || !trm_time_units_parse(&units, entry->units, trm_calendar_named(calendar)))
        return;
    const trm_time_units seconds = {units.calendar, 1e9, 0};
    entry->calendar = calendar ? calendar : "standard";
    entry->extent.is_date = true;
    entry->extent.low = trm_time_convert(entry->extent.low, &units, &seconds);
    entry->extent.high = trm_time_convert(entry->extent.high, &units, &seconds);
}

/* `listed` is the same axis among the file's contents, which outlive a choice. */
static void add_axis(describing *self, const trm_axis *axis, const trm_axis *listed)
{
    if (find_axis(self, axis->name))
        return;
    trm_file_entry entry = {
        TRM_ENTRY_AXIS, axis->name,
        "index",        axis->units,
        NULL,           {.size_min = axis->size, .size_max = axis->size, .low = NAN, .high = NAN}};
    entry.extent.is_float32 = axis->is_float32;
    entry.extent.may_differ = listed == self->names.lead->axis || trm_is_time(axis->name, axis->units);
    for (uint64_t i = 0; axis->at && i < axis->size; i++) {
        entry.extent.low = fmin(entry.extent.low, axis->at[i]);
        entry.extent.high = fmax(entry.extent.high, axis->at[i]);
    }
    take_dates(&entry, trm_attribute(axis->attributes, "calendar"));
    if (axis->label)
        entry.value = "text";
    if (axis->has_coordinates)
        entry.value = entry.extent.is_date ? "date" : "number";
    trm_description_add(self->out, entry);
    TRM_PUSH(&self->axes, listed);
}

/* `column` may be NULL. An axis has its size here only if no entry of an axis shows it. */
static void add_column(describing *self, uint32_t index, const char *type, const trm_column *column)
{
    const trm_variable *variable = &self->file.raw.contents.variable[index];
    trm_file_entry entry = {.kind = TRM_ENTRY_COLUMN, .name = variable->name, .value = type};
    if (column) {
        entry.units = column->units;
        take_dates(&entry, trm_attribute(column->attributes, "calendar"));
        entry.extent.may_differ = true;
    }
    trm_description_add(self->out, entry);
    for (size_t a = 0; !variable->unreadable && a < variable->axes; a++) {
        const trm_axis *axis = &variable->axis[a], *known = find_axis(self, axis->name);
        entry = (trm_file_entry){.kind = TRM_ENTRY_ALONG, .name = axis->name, .extent.may_differ = a == 0};
        if (!known || known->size != axis->size)
            entry.extent.size_min = entry.extent.size_max = axis->size;
        trm_description_add(self->out, entry);
    }
    self->is_done[index] = true;
}

/* ---- Choices ------------------------------------------------------------------------------------------- */

/* A module takes one choice per open file. The caller closes `again`, which is zeroed. */
static trm_status choose(describing *self, trm_format_file *again, size_t count, trm_err *err)
{
    self->choices++;
    trm_status status = trm_format_file_open(again, self->file.raw.context, self->file.raw.file, err);
    return status == TRM_OK ? trm_format_file_choose(again, self->chosen, count, err) : status;
}

static trm_status add_chosen(describing *self, size_t count, trm_err *err)
{
    trm_format_file again = {0};
    char type[TYPE_BYTES];
    trm_status status = choose(self, &again, count, err);
    for (size_t a = 0; status == TRM_OK && self->names.lead && a < again.schema.axes; a++)
        add_axis(self, &again.schema.axis[a], &self->file.raw.contents.variable[*self->chosen].axis[a]);
    for (size_t i = 0; status == TRM_OK && i < count; i++)
        add_column(self, self->chosen[i], type_of(&again.schema.column[i], self->names.lead, type),
                   &again.schema.column[i]);
    trm_format_file_close(&again);
    return status;
}

/* Describes a variable, and all others that can be read beside it. */
static void add_family(describing *self, uint32_t first)
{
    const trm_contents *contents = &self->file.raw.contents;
    trm_err err = {0};
    size_t count = 0;
    self->chosen[count++] = first;
    for (uint32_t i = 0; i < contents->count; i++) {
        const trm_variable *other = &contents->variable[i];
        if (i != first && !self->is_done[i] && !other->unreadable && !trm_is_coordinate(other) &&
            trm_fits_lead(&contents->variable[first], other, 0))
            self->chosen[count++] = i;
    }
    if (add_chosen(self, count, &err) == TRM_OK || (count > 1 && add_chosen(self, 1, &err) == TRM_OK))
        return;
    add_column(self, first, "unreadable", NULL);
    trm_description_say(self->out, TRM_ENTRY_ERROR, NULL, err.text);
}

static void add_variable(describing *self, uint32_t index)
{
    const trm_variable *variable = &self->file.raw.contents.variable[index];
    char type[TYPE_BYTES];
    trm_field name = {.data = variable->name, .len = strlen(variable->name)};
    if (self->is_done[index] ||
        (variable->unreadable && trm_find_list(&self->file.raw.contents, name) != TRM_NOT_FOUND))
        return;
    if (variable->unreadable) {
        snprintf(type, sizeof type, "unreadable: %s", variable->unreadable);
        add_column(self, index, type, NULL);
    } else if (variable->auxiliary && variable != self->names.lead) {
        add_column(self, index, "auxiliary", NULL);
    } else if (self->choices >= CHOICES_MAX) {
        add_column(self, index, "not examined", NULL);
    } else {
        add_family(self, index);
    }
}

static void add_variables(describing *self)
{
    const trm_contents *contents = &self->file.raw.contents;
    if (self->names.lead)
        add_variable(self, (uint32_t)(self->names.lead - contents->variable));
    for (uint32_t i = 0; i < contents->count; i++)
        if (!contents->variable[i].auxiliary && !trm_is_coordinate(&contents->variable[i]))
            add_variable(self, i);
    for (uint32_t i = 0; i < contents->count; i++)
        if (!trm_is_coordinate(&contents->variable[i]) || !find_axis(self, contents->variable[i].name))
            add_variable(self, i);
    for (size_t i = 0; i < contents->lists; i++)
        trm_description_say(self->out, TRM_ENTRY_COLUMN, contents->variable[contents->count + i].name,
                            "list");
    for (size_t i = contents->count; !contents->arrays && i < self->names.all.count; i++) /* of directories */
        trm_description_say(self->out, TRM_ENTRY_COLUMN, self->names.all.field[i].data, "text");
}

/* ---- Rows ---------------------------------------------------------------------------------------------- */

/* Without columns, a bundled module only numbers the rows. That of a user may have to read them all. */
static trm_status count_table_rows(trm_format_file *file, double *rows, trm_err *err)
{
    const trm_spec *spec = file->context->spec;
    trm_batch batch = {0};
    *rows = NAN;
    for (unsigned i = 0; i < spec->own_formats_count; i++)
        if (trm_own_format_applies(&spec->own_formats[i], file->file->path))
            return TRM_OK;
    *rows = 0;
    trm_status status = trm_format_file_choose(file, NULL, 0, err);
    while (status == TRM_OK && file->pieces) {
        status = trm_format_file_read(file, &batch, file->pieces - 1, !batch.rows, err);
        if (!batch.rows)
            break;
        *rows = (double)(batch.first + batch.rows);
    }
    return status;
}

static trm_status add_all(describing *self, trm_err *err)
{
    const trm_variable *lead = self->names.lead;
    double rows = 1;
    trm_status status = TRM_OK;
    self->is_done = calloc(self->file.raw.contents.count, sizeof *self->is_done);
    self->chosen = calloc(self->file.raw.contents.count, sizeof *self->chosen);
    if (!self->is_done || !self->chosen)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of '%s'", self->file.raw.file->path);
    trm_description_say(self->out, TRM_ENTRY_FACT, "format", self->file.raw.format);
    add_variables(self);
    if (self->names.left_out)
        trm_description_say(self->out, TRM_ENTRY_NOTE, NULL,
                            "A job that names no column reads those with the axes of the first.");
    for (size_t a = 0; lead && a < lead->axes; a++)
        rows *= (double)lead->axis[a].size;
    if (!lead)
        status = count_table_rows(&self->file.raw, &rows, err);
    trm_description_rows(self->out, rows, false);
    return status;
}

trm_status trm_describe_typed(trm_writer *out, const trm_plan *plan, const trm_spec *spec, trm_err *err)
{
    trm_board board = {0};
    const trm_format_context context = {
        .spec = spec, .plan = plan, .board = &board, .memory_bytes = MEMORY_BYTES};
    describing self = {.out = out};
    trm_status status = trm_typed_file_open(&self.file, &context, plan->files, err);
    if (status == TRM_OK)
        status = trm_typed_names_choose(&self.names, &self.file.raw, &self.file.hive, &(trm_naming){0}, err);
    if (status == TRM_OK)
        status = add_all(&self, err);
    free(self.is_done);
    free(self.chosen);
    TRM_VEC_CLOSE(&self.axes);
    trm_splitter_close(&self.names.all);
    trm_typed_file_close(&self.file);
    return status;
}
