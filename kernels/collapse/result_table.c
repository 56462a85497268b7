/* A row for each cell: its coordinates, then its aggregates. A missing value is an empty field. */
#include "result.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <trireme_private.h>

#define SPELLING_BYTES 48u /* of a number or a date */
static_assert(SPELLING_BYTES > TRM_NUMBER_BYTES, "a number may get one more digit");
#define FIELDS_MAX (TRM_DATE_PARTS + TRM_AXES_MAX + AGGREGATES_MAX)

typedef struct spelling {
    double number;
    size_t len;
    char text[SPELLING_BYTES];
} spelling;

static spelling inner[TILE_CELLS + TRM_AXES_MAX]; /* along the axes that every tile spans */

static bool has_dates[TRM_AXES_MAX]; /* by axis of the result */

static trm_field field_of(const char *text)
{
    return (trm_field){.data = text, .len = strlen(text)};
}

/* The parts of a period take the place of the first axis, and so many fields before it. */
static size_t further_fields(void)
{
    return wanted.by.parts ? wanted.by.parts - 1 : 0;
}

const char *table_header(trm_task *task)
{
    char name[TRM_DATE_PARTS][NAME_BYTES + sizeof ".season"];
    trm_field row[FIELDS_MAX], *field = row + further_fields();
    for (size_t k = 0; k < wanted.kept; k++)
        field[k] = field_of(wanted.schema->axis[wanted.kept_axis[k]].name);
    for (size_t i = 0; i < wanted.aggregates; i++)
        field[wanted.kept + i] = field_of(wanted.name[i]);
    for (size_t i = 0; i < wanted.by.parts; i++) {
        snprintf(name[i], sizeof name[i], "%.*s.%s", (int)wanted.by.time.len, wanted.by.time.data,
                 trm_date_part_ending(wanted.by.part[i]) + 1);
        row[i] = field_of(name[i]);
    }
    return trm_join(task, row, further_fields() + wanted.kept + wanted.aggregates).data;
}

static const char *date_type(trm_task *task, const trm_axis *axis)
{
    return wanted.writes_dates ? trm_private_date_type(task, axis) : NULL;
}

static const char *type_of_axis(trm_task *task, const trm_axis *axis)
{
    const char *dates = date_type(task, axis);
    if (dates)
        return dates;
    if (axis->label)
        return "text";
    return axis->has_coordinates ? "double" : "int64";
}

void table_set_types(trm_task *task)
{
    if (!trm_private_has_types(task))
        return;
    for (size_t i = 0; i < wanted.by.parts; i++)
        trm_private_add_column(task, wanted.by.part[i] == TRM_DATE_SEASON ? "text" : "int64", 0, 0);
    for (size_t k = 0; k < wanted.kept; k++)
        if (wanted.kept_axis[k] != wanted.grouped)
            trm_private_add_column(task, type_of_axis(task, &wanted.schema->axis[wanted.kept_axis[k]]), 0, 0);
    for (size_t i = 0; i < wanted.aggregates; i++)
        trm_private_add_column(task, wanted.operation[i] == COUNT ? "int64" : "double", 0, 0);
}

/* A table has no place for units, and a time means nothing without them. */
void table_begin(trm_task *task)
{
    memset(inner, 0, sizeof inner);
    for (size_t k = 0; k < wanted.kept; k++) {
        const trm_axis *axis = &wanted.schema->axis[wanted.kept_axis[k]];
        const char *calendar = trm_attribute(axis->attributes, "calendar");
        if (wanted.kept_axis[k] == wanted.grouped)
            continue;
        has_dates[k] = date_type(task, axis);
        if (!has_dates[k] && axis->units && trm_is_time(axis->name, axis->units))
            trm_warning(task, "the column '%s' counts %s, in the %s calendar; %s [note]", axis->name,
                        axis->units, calendar ? calendar : "standard",
                        trm_private_date_type(task, axis) ? "-p dates writes dates"
                                                          : "these units, or its type, give no dates");
    }
}

/* Coordinates repeat, so each keeps its last text. */
static trm_field spell(trm_task *task, spelling *last, double number)
{
    if (isnan(number))
        return field_of("");
    if (!last->len || last->number != number) {
        last->number = number;
        last->len = trm_spell_number(task, last->text, trm_write_f64(last->text, number + 0.0));
    }
    return (trm_field){.data = last->text, .len = last->len};
}

static trm_field spell_date(trm_task *task, spelling *last, const trm_axis *axis, double time)
{
    if (!last->len || last->number != time) {
        trm_string text = trm_private_date_text(task, axis, time);
        assert(text.len <= sizeof last->text);
        *last = (spelling){.number = time, .len = text.len};
        memcpy(last->text, text.data, text.len);
    }
    return (trm_field){.data = last->text, .len = last->len};
}

/* `at` is a coordinate or an index of the result's axis `k`. */
static trm_field spell_place(trm_task *task, spelling *last, size_t k, double at)
{
    const trm_string *label = wanted.schema->axis[wanted.kept_axis[k]].label;
    if (label)
        return (trm_field){.data = label[(size_t)at].data, .len = label[(size_t)at].len};
    if (has_dates[k])
        return spell_date(task, last, &wanted.schema->axis[wanted.kept_axis[k]], at);
    return spell(task, last, at);
}

/* An axis without coordinates shows the indexes of the file, also under --where. */
static trm_field spell_inner(trm_task *task, spelling *own, size_t k, uint32_t index)
{
    const trm_axis *axis = &wanted.schema->axis[wanted.kept_axis[k]];
    if (axis->label)
        return spell_place(task, own, k, index);
    if (own->len)
        return spell(task, own, own->number);
    if (axis->at)
        return spell(task, own, axis->at[index]);
    return spell(task, own,
                 (double)trm_private_stored_index(task, wanted.schema, wanted.kept_axis[k], index));
}

static void spell_period(trm_task *task, trm_field *out, uint64_t period)
{
    static spelling parts[TRM_DATE_PARTS];
    for (size_t i = 0; i < wanted.by.parts; i++) {
        if (wanted.by.part[i] == TRM_DATE_SEASON)
            out[i] = field_of(period_season(period).data);
        else
            out[i] = spell(task, &parts[i], (double)period_part(period, wanted.by.part[i]));
    }
}

void table_write(trm_task *task, const tile *from)
{
    static spelling columns[FIELDS_MAX];
    trm_field row[FIELDS_MAX], *field = row + further_fields();
    static double results[TILE_CELLS];
    size_t cut = from->shape.leading;
    tile_results(from, results);
    for (size_t k = 0; k < cut; k++)
        field[k] = spell_place(task, &columns[k], k, from->number[k]);
    for (uint32_t cell = 0; cell < from->shape.cells; cell++) {
        uint32_t rest = cell, before = 0;
        for (size_t k = wanted.kept; k-- > cut + 1;) {
            const trm_axis *axis = &wanted.schema->axis[wanted.kept_axis[k]];
            uint32_t size = (uint32_t)axis->size, index = rest % size;
            assert(before + index < sizeof inner / sizeof *inner);
            field[k] = spell_inner(task, &inner[before + index], k, index);
            rest /= size;
            before += size;
        }
        if (wanted.kept)
            field[cut] = spell_place(task, &columns[cut], cut, from->number[cut + rest]);
        const double *result = results + cell * wanted.aggregates;
        for (size_t i = 0; i < wanted.aggregates; i++)
            field[wanted.kept + i] = spell(task, &columns[wanted.kept + i], result[i]);
        if (wanted.by.parts)
            spell_period(task, row, (uint64_t)from->number[0]);
        trm_emit_row(task, row, further_fields() + wanted.kept + wanted.aggregates);
    }
}
