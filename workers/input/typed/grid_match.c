/* See grid_match.h. */
#include "config.h"

#include "workers/input/typed/grid_match.h"

#include "workers/input/typed/typed_names.h"
#include "workers/input/typed/unit_spellings.h"

#include <ctype.h>
#include <math.h>
#include <strings.h>

#define DEGREES_MAX 360

typedef struct matching {
    const trm_format_file *file[2]; /* the first, and the one that is compared with it */
    trm_whole_arrays *arrays[2];
    const trm_axis_shift *shift;
    trm_grid_doubts *doubts;
    trm_err *err;
} matching;

static trm_status refuse(const matching *self, const char *what, const char *name)
{
    return trm_err_set(self->err, TRM_ETEXT,
                       "input '%s' does not fit '%s': %s '%.80s' differs, so its cells may lie elsewhere; "
                       "convert one of them, or run the job on each",
                       self->file[1]->file->path, self->file[0]->file->path, what, name);
}

static trm_status get(const matching *self, const trm_batch **out, int side, uint32_t variable)
{
    if (variable >= self->file[side]->own_variables)
        variable = TRM_NOT_FOUND;
    return trm_whole_arrays_get(self->arrays[side], out, self->file[side], variable, self->err);
}

/* ---- Auxiliary coordinates ----------------------------------------------------------------------------- */

trm_field trm_next_name(const char **at)
{
    trm_field name = {.data = *at, .len = strcspn(*at, " ,")};
    *at += name.len + strspn(*at + name.len, " ,");
    return name;
}

static bool has_axis(const matching *self, const trm_variable *array, size_t axis)
{
    const char *name = self->file[0]->schema.axis[axis].name;
    return trm_find_axis(array, (trm_field){.data = name, .len = strlen(name)}) != TRM_NOT_FOUND;
}

/* Whether it lies on the axes that are read, and only on those along which the files do not differ. */
static bool must_agree(const matching *self, const trm_variable *array)
{
    size_t shared = 0;
    for (size_t a = 0; a < self->file[0]->schema.axes; a++)
        shared += has_axis(self, array, a) && !self->shift[a].differs;
    return shared >= array->axes && !trm_is_coordinate(array);
}

/* Along a first axis without coordinates a file may continue the others, as observations do, or repeat their
 * places. Only the job knows which it needs. */
static bool is_left_to_job(const matching *self, const trm_variable *array)
{
    const trm_batch *schema = &self->file[0]->schema;
    return schema->axes && has_axis(self, array, 0) && !schema->axis->has_coordinates && !schema->axis->label;
}

bool trm_is_same_label(trm_string one, trm_string other)
{
    while (one.len && one.data[one.len - 1] == ' ')
        one.len--;
    while (other.len && other.data[other.len - 1] == ' ')
        other.len--;
    return one.len == other.len && memcmp(one.data, other.data, one.len) == 0;
}

static bool have_same_numbers(const trm_column *one, const trm_column *other, size_t rows)
{
    double largest = 0;
    if (memcmp(one->f64, other->f64, rows * sizeof *one->f64) == 0)
        return true;
    for (size_t i = 0; i < rows; i++)
        largest = fmax(largest, fabs(one->f64[i]));
    for (size_t i = 0; i < rows; i++) {
        /* The size is that of the array for a value near 0, but an undeclared fill value must not set it. */
        double size = fmax(fabs(one->f64[i]), fmin(largest, DEGREES_MAX));
        if (!trm_is_same_coordinate(one->f64[i], other->f64[i], one->is_float32 != other->is_float32) &&
            !trm_is_near_coordinate(one->f64[i], other->f64[i], size * TRM_ROUND_OFF))
            return false;
    }
    return true;
}

static trm_places compare_values(const trm_batch *first, const trm_batch *own)
{
    if (!own->rows || !first->rows)
        return TRM_PLACES_UNKNOWN;
    const trm_column *one = first->column, *other = own->column;
    bool same = first->rows == own->rows && one->type == other->type;
    same &= first->axes == own->axes;
    for (size_t a = 0; same && a < first->axes; a++)
        same = strcmp(first->axis[a].name, own->axis[a].name) == 0;
    if (same && one->type != TRM_COLUMN_TEXT)
        same = have_same_numbers(one, other, first->rows);
    for (size_t i = 0; same && one->type == TRM_COLUMN_TEXT && i < first->rows; i++)
        same = trm_is_same_label(one->text[i], other->text[i]);
    return same ? TRM_PLACES_SAME : TRM_PLACES_DIFFER;
}

static bool reads(const matching *self, const trm_variable *array)
{
    const trm_batch *schema = &self->file[0]->schema;
    for (size_t i = 0; i < schema->count; i++)
        if (strcmp(schema->column[i].name, array->name) == 0)
            return true;
    return false;
}

/* A job that reads a coordinate with these axes, such as the names of stations, can tell the places apart. */
static bool reads_places(const matching *self, const trm_column *owner, const trm_variable *array)
{
    const trm_format_file *first = self->file[0];
    for (const char *at = trm_attribute(owner->attributes, "coordinates"); at && *at;) {
        uint32_t index = trm_find_beside(&first->contents, owner->name, trm_next_name(&at));
        if (index == TRM_NOT_FOUND || !trm_have_same_axes(&first->contents.variable[index], array))
            continue;
        if (reads(self, &first->contents.variable[index]))
            return true;
    }
    return false;
}

static trm_status judge(const matching *self, const trm_column *owner, const trm_variable *array,
                        trm_places places, bool only_warns)
{
    if (places == TRM_PLACES_SAME)
        return TRM_OK;
    if (is_left_to_job(self, array)) {
        self->doubts->places[0] = places;
        return TRM_OK;
    }
    if (places == TRM_PLACES_UNKNOWN) {
        self->doubts->too_large = array->name;
        return TRM_OK;
    }
    if (only_warns) {
        self->doubts->differing = array->name;
        return TRM_OK;
    }
    if (array->axes && !reads_places(self, owner, array)) /* a scalar may be the member of an ensemble */
        return refuse(self, "the coordinate", array->name);
    if (array->axes || reads(self, array))
        self->doubts->moved = array->name;
    else
        self->doubts->differing = array->name;
    for (size_t a = 0; a < self->file[0]->schema.axes; a++)
        if (has_axis(self, array, a))
            self->doubts->places[a] = places;
    return TRM_OK;
}

bool trm_counts_steps(const trm_axis *axis)
{
    return !axis->has_coordinates && !axis->label && strcasestr(axis->name, "time");
}

static bool repeats_for_steps(const matching *self, const trm_variable *array)
{
    const trm_batch *schema = &self->file[0]->schema;
    return schema->axes && array->axes > 1 && trm_counts_steps(schema->axis) &&
           strcmp(array->axis->name, schema->axis->name) == 0;
}

/* WRF repeats its grid for each step. A nest may move, so another grid is only a doubt. */
static void compare_first_steps(const matching *self, trm_batch one, trm_batch other)
{
    if (!one.rows || !other.rows || !other.axes) {
        self->doubts->too_large = one.column->name;
        return;
    }
    one.rows /= one.axis->size;
    other.rows /= other.axis->size;
    if (compare_values(&one, &other) == TRM_PLACES_DIFFER)
        self->doubts->differing = one.column->name;
}

/* The owner names it in the file `side`. A count or a maximum is right even if the terms of a formula
 * differ, or what "../" leads to, so --allow accepts these. */
static trm_status match_coordinate(const matching *self, int side, const trm_column *owner, trm_field name,
                                   bool is_term)
{
    uint32_t index = trm_find_beside(&self->file[side]->contents, owner->name, name);
    if (index == TRM_NOT_FOUND)
        return TRM_OK;
    const trm_variable *array = &self->file[side]->contents.variable[index];
    bool repeats = repeats_for_steps(self, array) && !reads_places(self, owner, array);
    bool is_settled = !must_agree(self, array) ||
                      (is_left_to_job(self, array) && self->doubts->places[0] == TRM_PLACES_DIFFER);
    if (is_settled && !repeats)
        return TRM_OK;
    const trm_batch *one, *other;
    trm_status status = get(self, &one, side, index);
    if (status != TRM_OK || !one || trm_is_time(array->name, one->column->units))
        return status;
    status = get(self, &other, !side, trm_find_beside(&self->file[!side]->contents, owner->name, name));
    if (other && one->column->units && other->column->units &&
        !trm_is_same_unit(one->column->units, other->column->units))
        self->doubts->differing = array->name; /* a warning, because a unit has many spellings */
    if (!other) {
        self->doubts->lacking = array->name;
        return status;
    }
    if (repeats)
        compare_first_steps(self, *one, *other);
    if (is_settled)
        return TRM_OK;
    return judge(self, owner, array, compare_values(one, other),
                 is_term || strncmp(name.data, "../", 3) == 0);
}

static bool has_bare_axis(const trm_batch *schema)
{
    for (const trm_axis *axis = schema->axis; axis < schema->axis + schema->axes; axis++)
        if (!axis->has_coordinates && !axis->label && !trm_is_time(axis->name, axis->units))
            return true;
    return false;
}

/* Tools that cut files leave such names behind. They matter if nothing else places the cells. */
static void note_dangling(const matching *self, const trm_column *owner, const char *names)
{
    if (!names || !*names || !has_bare_axis(&self->file[0]->schema))
        return;
    for (const char *at = names; *at;) {
        uint32_t index = trm_find_beside(&self->file[0]->contents, owner->name, trm_next_name(&at));
        if (index != TRM_NOT_FOUND)
            return;
    }
    self->doubts->dangling = names;
}

static trm_status match_coordinates(const matching *self, const trm_column *const owner[2])
{
    const char *names[] = {trm_attribute(owner[0]->attributes, "coordinates"),
                           trm_attribute(owner[1]->attributes, "coordinates")};
    trm_status status = TRM_OK;
    note_dangling(self, owner[0], names[0]);
    if (names[0] && names[1] && strcmp(names[0], names[1]) == 0)
        names[1] = NULL;
    for (int side = 0; side < 2; side++) {
        for (const char *at = names[side]; at && *at && status == TRM_OK;)
            status = match_coordinate(self, side, owner[side], trm_next_name(&at), false);
    }
    return status;
}

/* ---- Arrays that an axis names ------------------------------------------------------------------------- */

/* CF conventions, section 4.3.3. Terms with other axes, such as the surface pressure, are data. */
static trm_status match_formula(const matching *self, size_t a)
{
    const trm_format_file *first = self->file[0];
    const trm_column *owner = first->schema.column;
    const char *at = trm_attribute(first->schema.axis[a].attributes, "formula_terms");
    trm_status status = TRM_OK;
    while (at && *at && status == TRM_OK) {
        trm_field name = trm_next_name(&at);
        uint32_t index = trm_find_beside(&first->contents, owner->name, name);
        if (index == TRM_NOT_FOUND)
            continue;
        const trm_variable *term = &first->contents.variable[index];
        if (!term->axes || (term->axes == 1 && has_axis(self, term, a)))
            status = match_coordinate(self, 0, owner, name, true);
    }
    return status;
}

/* Radar files count "seconds since time_reference", which is an array. */
static trm_status match_origin(const matching *self, const trm_axis *axis)
{
    const char *at = axis->units ? strstr(axis->units, " since ") : NULL;
    const trm_batch *origin[2];
    if (!at)
        return TRM_OK;
    at += strlen(" since ");
    if (!isalpha((unsigned char)*at))
        return TRM_OK;
    trm_field name = trm_next_name(&at);
    for (int side = 0; side < 2; side++) {
        trm_status status =
            get(self, &origin[side], side, trm_find_beside(&self->file[side]->contents, axis->name, name));
        if (status != TRM_OK)
            return status;
    }
    if (!origin[0] || !origin[1])
        self->doubts->dangling = axis->units;
    else if (compare_values(origin[0], origin[1]) != TRM_PLACES_SAME ||
             !trm_is_same_unit(origin[0]->column->units, origin[1]->column->units))
        self->doubts->differing = origin[0]->column->name;
    return TRM_OK;
}

/* Walks two ascending axes side by side. */
static void note_rounded(const matching *self, size_t a)
{
    const trm_axis *one = &self->file[0]->schema.axis[a], *other = &self->file[1]->schema.axis[a];
    if (one->is_float32 == other->is_float32 || self->shift[a].adopts || self->shift[a].converts)
        return;
    for (uint64_t i = 0, k = 0; one->at && other->at && i < one->size && k < other->size;) {
        if (one->at[i] != other->at[k] && (float)one->at[i] == (float)other->at[k])
            self->doubts->rounded = one->name;
        if (one->at[i] < other->at[k])
            i++;
        else
            k++;
    }
}

/* ---- Grid mappings ------------------------------------------------------------------------------------- */

static trm_status match_parameters(const matching *self, const trm_column *mapping, const trm_column *other)
{
    for (const trm_numeric_attribute *one = mapping->numeric; one->name; one++) {
        const trm_numeric_attribute *twin = other->numeric;
        if (*one->name == '_')
            continue;
        while (twin->name && strcmp(twin->name, one->name) != 0)
            twin++;
        if (!twin->name)
            self->doubts->lacking = "a parameter of the grid mapping";
        for (size_t i = 0; i < twin->count; i++)
            if (one->count != twin->count || !trm_is_same_coordinate(one->number[i], twin->number[i], true))
                return refuse(self, "the grid mapping's", one->name);
    }
    return TRM_OK;
}

/* The same projection has many spellings in WKT, so that counts only where nothing else names it. */
static const char *projection_of(const trm_column *mapping)
{
    const char *name = trm_attribute(mapping->attributes, "grid_mapping_name");
    if (!name)
        name = trm_attribute(mapping->attributes, "crs_wkt");
    return name ? name : "";
}

static trm_status match_mapping(const matching *self, const trm_column *const owner[2])
{
    const trm_batch *mapping[2] = {NULL};
    for (int side = 0; side < 2; side++) {
        const char *text = trm_attribute(owner[side]->attributes, "grid_mapping");
        if (!text)
            continue;
        trm_field name = {.data = text, .len = strcspn(text, ": ")};
        trm_status status = get(self, &mapping[side], side,
                                trm_find_beside(&self->file[side]->contents, owner[side]->name, name));
        if (status != TRM_OK)
            return status;
    }
    if (!mapping[0] != !mapping[1])
        self->doubts->lacking = "a grid mapping";
    if (!mapping[0] || !mapping[1])
        return TRM_OK;
    if (strcmp(projection_of(mapping[0]->column), projection_of(mapping[1]->column)) != 0)
        return refuse(self, "the grid mapping", mapping[1]->column->name);
    trm_status status = match_parameters(self, mapping[0]->column, mapping[1]->column);
    return status == TRM_OK ? match_parameters(self, mapping[1]->column, mapping[0]->column) : status;
}

trm_status trm_grid_mappings_match(const trm_format_file *const file[2], trm_whole_arrays *const arrays[2],
                                   trm_err *err)
{
    trm_grid_doubts ignored = {0};
    const matching self = {{file[0], file[1]}, {arrays[0], arrays[1]}, NULL, &ignored, err};
    const trm_column *const owner[] = {file[0]->schema.column, file[1]->schema.column};
    return match_mapping(&self, owner);
}

/* ---- All ----------------------------------------------------------------------------------------------- */

/* If the first file states no direction, the others may contradict each other unseen. */
static void note_direction(const matching *self, const char *name, const char *const *first,
                           const char *const *own)
{
    const char *way[] = {trm_attribute(first, "positive"), trm_attribute(own, "positive")};
    if (!way[0] && way[1])
        self->doubts->lacking = "the attribute 'positive'";
    if (way[0] && way[1] && strcasecmp(way[0], way[1]) != 0)
        self->doubts->reversed = name;
}

trm_status trm_grids_match(trm_grid_doubts *doubts, const trm_format_file *first, trm_whole_arrays *known,
                           const trm_format_file *own, const trm_axis_shift *shift, trm_err *err)
{
    trm_whole_arrays arrays = {0};
    const matching self = {{first, own}, {known, &arrays}, shift, doubts, err};
    trm_status status = TRM_OK;
    for (size_t i = 0; i < first->own_columns && i < own->own_columns && own->pieces && status == TRM_OK;
         i++) {
        const trm_column *const owner[] = {&first->schema.column[i], &own->schema.column[i]};
        note_direction(&self, owner[0]->name, owner[0]->attributes, owner[1]->attributes);
        status = match_coordinates(&self, owner);
        if (status == TRM_OK)
            status = match_mapping(&self, owner);
    }
    for (size_t a = 0; a < first->schema.axes && own->pieces && status == TRM_OK; a++) {
        const trm_axis *axis = &first->schema.axis[a];
        if (shift[a].is_doubted)
            doubts->differing = axis->name;
        note_direction(&self, axis->name, axis->attributes, own->schema.axis[a].attributes);
        note_rounded(&self, a);
        status = match_formula(&self, a);
        if (status == TRM_OK)
            status = match_origin(&self, axis);
    }
    trm_whole_arrays_close(&arrays);
    return status;
}

void trm_grid_doubts_warn(const trm_grid_doubts *self, trm_task *user, const char *first_path,
                          const char *own_path)
{
    if (self->differing)
        trm_warning(user,
                    "the coordinate '%.80s' has other values or units in input '%s' than in '%s', so cells "
                    "of different places would be combined: run the job on each [grids-differ]",
                    self->differing, own_path, first_path);
    if (self->moved)
        trm_warning(user,
                    "the coordinate '%.80s' has other values in input '%s' than in '%s', so an index does "
                    "not tell the place [note]",
                    self->moved, own_path, first_path);
    if (self->reversed)
        trm_warning(user,
                    "the direction of '%.80s' in input '%s' is not that in '%s', so opposite signs would be "
                    "combined: convert "
                    "one of them [grids-differ]",
                    self->reversed, own_path, first_path);
    if (self->lacking)
        trm_warning(user,
                    "only one of the inputs '%s' and '%s' has %.80s, so cells of different grids might be "
                    "combined: run the job on each [grids-differ]",
                    first_path, own_path, self->lacking);
    if (self->dangling)
        trm_warning(user,
                    "inputs '%s' and '%s' may have other places or times, because \"%.80s\" names no array "
                    "to compare [note]",
                    first_path, own_path, self->dangling);
    if (self->rounded)
        trm_warning(
            user,
            "only one of the inputs '%s' and '%s' stores '%.80s' as floats, so one step would count as "
            "two: convert one of them [grids-differ]",
            first_path, own_path, self->rounded);
    if (self->too_large)
        trm_warning(user,
                    "the coordinate '%.80s' of inputs '%s' and '%s' was not compared: raise --memory [note]",
                    self->too_large, first_path, own_path);
}
