#include "config.h"

#include "cli/describe/describe_print.h"

#include "cli/describe/cell_types.h"
#include "runtime/base/human.h"
#include "workers/input/typed/time_units.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <unistd.h>

#define STAYS_TEXT "not all its cells are numbers like -1.5, or dates like 2000-01-31"

#define VALUE_BYTES 128u
#define CELLS 5u
#define ALIGNED_MAX 44u /* a longer cell does not widen its column */
#define FACT_WIDTH 15u

/* Returns whether it is a date. */
static bool write_coordinate(char out[VALUE_BYTES], const trm_file_entry *axis, double at)
{
    const trm_time_units seconds = {trm_calendar_named(axis->calendar), 1e9, 0};
    trm_date date;
    if (!axis->extent.is_date) {
        snprintf(out, VALUE_BYTES, "%.*g", axis->extent.is_float32 ? 7 : 15, at);
        return false;
    }
    if (!trm_time_date(&date, at, &seconds)) {
        snprintf(out, VALUE_BYTES, "no date");
        return true;
    }
    int second = (int)date.second;
    int len =
        snprintf(out, VALUE_BYTES, "%04" PRId64 "-%02" PRId64 "-%02" PRId64, date.year, date.month, date.day);
    if (date.second != 0)
        len += snprintf(out + len, VALUE_BYTES - len, " %02d:%02d:%02d", second / 3600, second / 60 % 60,
                        second % 60);
    if (date.second != second)
        snprintf(out + len, VALUE_BYTES - len, ".%03ld", lround((date.second - second) * 1000));
    return true;
}

/* Returns the axis of a column that follows this entry, or NULL. */
static const trm_file_entry *next_along(const trm_description *self, const trm_file_entry *last)
{
    const trm_file_entry *end = self->entries.at + self->entries.count;
    return last + 1 < end && last[1].kind == TRM_ENTRY_ALONG ? last + 1 : NULL;
}

/* ---- For people ---------------------------------------------------------------------------------------- */

static void put(trm_writer *out, const char *text)
{
    trm_put_bytes(out, text, strlen(text));
}

static void put_escaped(trm_writer *out, const char *text)
{
    const uint8_t *end = (const uint8_t *)text + strlen(text);
    for (const uint8_t *at = (const uint8_t *)text; at < end;) {
        size_t bytes = trm_utf8_bytes(at, (size_t)(end - at));
        char escape[sizeof "\\xff"] = "\\t";
        if (bytes && *at >= ' ' && *at != 0x7f && !(*at == 0xc2 && at[1] < 0xa0)) {
            trm_put_bytes(out, at, bytes);
            at += bytes;
            continue;
        }
        if (*at != '\t')
            snprintf(escape, sizeof escape, "\\x%02x", *at);
        put(out, escape);
        at++;
    }
}

/* Only a single character can be special to the shell here. */
static void put_word(trm_writer *out, const char *word)
{
    const char *quote = "";
    if (strlen(word) == 1 && !isalnum((unsigned char)*word) && *word != ',')
        quote = *word == '\'' ? "\"" : "'";
    put(out, quote);
    put_escaped(out, word);
    put(out, quote);
}

static void put_blanks(trm_writer *out, size_t count)
{
    while (count--)
        put(out, " ");
}

static void put_size(trm_writer *out, const trm_extent *extent)
{
    char text[VALUE_BYTES];
    int len = snprintf(text, sizeof text, "%" PRIu64, extent->size_min);
    if (extent->size_max != extent->size_min)
        snprintf(text + len, sizeof text - len, " to %" PRIu64, extent->size_max);
    put(out, text);
}

static void put_heading(const trm_description *self, trm_writer *out)
{
    char here[PATH_MAX], text[VALUE_BYTES];
    const char *path = *self->paths.at;
    size_t others = self->paths.count - 1;
    if (getcwd(here, sizeof here) && strncmp(path, here, strlen(here)) == 0 && path[strlen(here)] == '/')
        path += strlen(here) + 1;
    put_escaped(out, path);
    snprintf(text, sizeof text, " and %zu more like it", others);
    if (others)
        put(out, text);
}

static void begin_fact(trm_writer *out, const char *name)
{
    put(out, "\n  ");
    put(out, name);
    put_blanks(out, FACT_WIDTH - 2 - strlen(name));
}

static void put_types(const trm_description *self, trm_writer *out)
{
    trm_writer types = {0};
    trm_description_types(self, &types);
    out->failed |= !trm_writer_ok(&types);
    if (types.len && trm_writer_ok(&types)) {
        begin_fact(out, "types");
        put(out, "--column-types '");
        for (char *rest = (char *)types.data; rest;) {
            put_escaped(out, strsep(&rest, "'"));
            put(out, rest ? "'\\''" : "'");
        }
    }
    trm_writer_close(&types);
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, TRM_ENTRY_COLUMN));) {
        if (!trm_column_resists_types(one))
            continue;
        begin_fact(out, "stays text");
        put_escaped(out, one->name);
        put(out, ": " STAYS_TEXT);
    }
}

static void put_facts(const trm_description *self, trm_writer *out)
{
    char text[VALUE_BYTES];
    for (trm_entry_kind kind = TRM_ENTRY_FACT; kind <= TRM_ENTRY_FLAG; kind++) {
        for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, kind));) {
            begin_fact(out, one->name);
            put_word(out, one->value);
        }
    }
    trm_human_bytes((double)self->bytes, text);
    begin_fact(out, "size");
    put(out, text);
    const trm_file_entry *rows = trm_description_next(self, NULL, TRM_ENTRY_ROWS);
    if (rows) {
        snprintf(text, sizeof text, "%s%.0f", rows->extent.is_inexact ? "about " : "", rows->extent.low);
        begin_fact(out, "rows");
        put(out, isnan(rows->extent.low) ? "not counted" : text);
    }
    const trm_file_entry *first = trm_description_next(self, NULL, TRM_ENTRY_OPTION);
    for (const trm_file_entry *one = first; one; one = trm_description_next(self, one, TRM_ENTRY_OPTION)) {
        if (one == first)
            begin_fact(out, "options");
        else
            put(out, " ");
        put_word(out, one->value);
    }
    put_types(self, out);
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, TRM_ENTRY_NOTE));) {
        begin_fact(out, "note");
        put_escaped(out, one->value);
    }
    put(out, "\n");
}

static void put_range(trm_writer *out, const trm_file_entry *axis)
{
    char text[VALUE_BYTES];
    if (isnan(axis->extent.low))
        return;
    write_coordinate(text, axis, axis->extent.low);
    put(out, text);
    if (axis->extent.high == axis->extent.low)
        return;
    write_coordinate(text, axis, axis->extent.high);
    put(out, " to ");
    put(out, text);
}

static void fill_cells(const trm_description *self, trm_writer cell[CELLS], const trm_file_entry *entry)
{
    for (size_t i = 0; i < CELLS; i++)
        cell[i].len = 0;
    put_escaped(&cell[0], entry->name);
    put_escaped(&cell[1], entry->value);
    if (entry->kind == TRM_ENTRY_AXIS) {
        put_size(&cell[2], &entry->extent);
        put_range(&cell[3], entry);
    }
    for (const trm_file_entry *along = entry; (along = next_along(self, along));) {
        if (along > entry + 1)
            put(&cell[2], ",");
        put_escaped(&cell[2], along->name);
        if (!along->extent.size_max)
            continue;
        put(&cell[2], "=");
        put_size(&cell[2], &along->extent);
    }
    put_escaped(&cell[4], entry->units);
    if (entry->extent.is_inexact)
        put(&cell[4], " and others");
    if (*entry->calendar)
        put(&cell[4], ", calendar ");
    put_escaped(&cell[4], entry->calendar);
}

static size_t width_of(const trm_writer *cell)
{
    size_t width = 0;
    for (size_t i = 0; i < cell->len; i++)
        width += (cell->data[i] & 0xc0) != 0x80;
    return width;
}

static void widen(size_t width[CELLS], const trm_writer cell[CELLS])
{
    for (size_t i = 0; i < CELLS; i++) {
        size_t own = width_of(&cell[i]);
        if (own > ALIGNED_MAX)
            own = 1;
        if (own > width[i])
            width[i] = own;
    }
}

static void put_row(trm_writer *out, const trm_writer cell[CELLS], const size_t width[CELLS])
{
    for (size_t i = 0, blanks = 2; i < CELLS; i++) {
        if (cell[i].len) {
            put_blanks(out, blanks);
            trm_put_bytes(out, cell[i].data, cell[i].len);
            blanks = 0;
        }
        if (width[i])
            blanks += 2;
        if (width[i] > width_of(&cell[i]))
            blanks += width[i] - width_of(&cell[i]);
        out->failed |= !trm_writer_ok(&cell[i]);
    }
    put(out, "\n");
}

/* Leaves out the columns of the table that are empty. */
static void put_table(const trm_description *self, trm_writer *out, trm_entry_kind kind,
                      const char *const heading[CELLS])
{
    trm_writer cell[CELLS] = {0};
    size_t width[CELLS] = {0};
    if (!trm_description_next(self, NULL, kind))
        return;
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, kind));) {
        fill_cells(self, cell, one);
        widen(width, cell);
    }
    for (size_t i = 0; i < CELLS; i++) {
        cell[i].len = 0;
        if (width[i])
            put(&cell[i], heading[i]);
    }
    widen(width, cell);
    put(out, "\n");
    put_row(out, cell, width);
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, kind));) {
        fill_cells(self, cell, one);
        put_row(out, cell, width);
    }
    for (size_t i = 0; i < CELLS; i++)
        trm_writer_close(&cell[i]);
}

void trm_description_print(const trm_description *self, trm_writer *out)
{
    if (!trm_description_next(self, NULL, TRM_ENTRY_FACT))
        return;
    if (out->len)
        put(out, "\n");
    put_heading(self, out);
    put_facts(self, out);
    put_table(self, out, TRM_ENTRY_AXIS, (const char *[]){"axis", "type", "size", "range", "units"});
    put_table(self, out, TRM_ENTRY_COLUMN, (const char *[]){"column", "type", "axes", "", "units"});
}

/* ---- As JSON ------------------------------------------------------------------------------------------- */

static void add_coordinate(trm_json *json, const char *key, const trm_file_entry *axis, double at)
{
    char text[VALUE_BYTES];
    if (isnan(at))
        return;
    if (write_coordinate(text, axis, at)) {
        trm_json_string(json, key, text);
        return;
    }
    trm_write_f64(text, at);
    trm_json_number(json, key, text);
}

static void add_object(const trm_description *self, trm_json *json, const trm_file_entry *entry)
{
    trm_json_object(json, NULL);
    trm_json_string(json, "name", entry->name);
    trm_json_string(json, "type", entry->value);
    if (*entry->units)
        trm_json_string(json, "units", entry->units);
    if (entry->extent.is_inexact)
        trm_json_bool(json, "units_differ", true);
    if (*entry->calendar)
        trm_json_string(json, "calendar", entry->calendar);
    if (entry->kind == TRM_ENTRY_AXIS) {
        trm_json_u64(json, "size_min", entry->extent.size_min);
        trm_json_u64(json, "size_max", entry->extent.size_max);
        add_coordinate(json, "min", entry, entry->extent.low);
        add_coordinate(json, "max", entry, entry->extent.high);
    } else {
        trm_json_list(json, "axes");
        for (const trm_file_entry *along = entry; (along = next_along(self, along));)
            trm_json_string(json, NULL, along->name);
        trm_json_close(json);
    }
    trm_json_close(json);
}

static void add_notes_on_text(const trm_description *self, trm_json *json)
{
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, TRM_ENTRY_COLUMN));) {
        char note[sizeof STAYS_TEXT + 256];
        snprintf(note, sizeof note, "The column '%.200s' stays text: " STAYS_TEXT ".", one->name);
        if (trm_column_resists_types(one))
            trm_json_string(json, NULL, note);
    }
}

static void add_list(const trm_description *self, trm_json *json, const char *key, trm_entry_kind kind)
{
    trm_json_list(json, key);
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, kind));) {
        if (kind == TRM_ENTRY_AXIS || kind == TRM_ENTRY_COLUMN)
            add_object(self, json, one);
        else
            trm_json_string(json, NULL, one->value);
    }
    if (kind == TRM_ENTRY_NOTE)
        add_notes_on_text(self, json);
    trm_json_close(json);
}

void trm_description_json(const trm_description *self, trm_json *json)
{
    trm_json_object(json, NULL);
    trm_json_list(json, "files");
    for (size_t i = 0; i < self->paths.count; i++)
        trm_json_string(json, NULL, self->paths.at[i]);
    trm_json_close(json);
    trm_json_u64(json, "bytes", self->bytes);
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, TRM_ENTRY_FACT));)
        trm_json_string(json, one->name, one->value);
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, TRM_ENTRY_FLAG));)
        trm_json_bool(json, one->name, strcmp(one->value, "yes") == 0);
    const trm_file_entry *rows = trm_description_next(self, NULL, TRM_ENTRY_ROWS);
    if (rows && rows->extent.low < 0x1p64)
        trm_json_u64(json, rows->extent.is_inexact ? "rows_estimate" : "rows", (uint64_t)rows->extent.low);
    add_list(self, json, "options", TRM_ENTRY_OPTION);
    trm_writer types = {0};
    trm_description_types(self, &types);
    if (types.len && trm_writer_ok(&types))
        trm_json_string(json, "column_types", (char *)types.data);
    trm_writer_close(&types);
    add_list(self, json, "axes", TRM_ENTRY_AXIS);
    add_list(self, json, "columns", TRM_ENTRY_COLUMN);
    add_list(self, json, "notes", TRM_ENTRY_NOTE);
    add_list(self, json, "errors", TRM_ENTRY_ERROR);
    trm_json_close(json);
}
