/* See grid_match.h. */
#include "workers/input/typed/grid_match.h"

#include "workers/input/typed/typed_names.h"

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
    return trm_whole_arrays_get(self->arrays[side], out, self->file[side], variable, self->err);
}

/* ---- Auxiliary coordinates ----------------------------------------------------------------------------- */

static trm_field next_name(const char **at)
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

/* Fortran pads with blanks. */
static bool is_same_label(trm_string one, trm_string other)
{
    while (one.len && one.data[one.len - 1] == ' ')
        one.len--;
    while (other.len && other.data[other.len - 1] == ' ')
        other.len--;
    return one.len == other.len && memcmp(one.data, other.data, one.len) == 0;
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
    for (size_t i = 0; same && i < first->rows; i++) {
        if (one->type == TRM_COLUMN_TEXT)
            same = is_same_label(one->text[i], other->text[i]);
        else
            same = trm_is_same_coordinate(one->f64[i], other->f64[i], one->is_float32 != other->is_float32);
    }
    return same ? TRM_PLACES_SAME : TRM_PLACES_DIFFER;
}

/* A job that reads a coordinate with these axes, such as the names of stations, can tell the places apart. */
static bool reads_places(const matching *self, const trm_column *owner, const trm_variable *array)
{
    const trm_format_file *first = self->file[0];
    for (const char *at = trm_attribute(owner->attributes, "coordinates"); at && *at;) {
        uint32_t index = trm_find_beside(&first->contents, owner->name, next_name(&at));
        if (index == TRM_NOT_FOUND || !trm_have_same_axes(&first->contents.variable[index], array))
            continue;
        for (size_t i = 0; i < first->schema.count; i++)
            if (strcmp(first->schema.column[i].name, first->contents.variable[index].name) == 0)
                return true;
    }
    return false;
}

static trm_status judge(const matching *self, const trm_column *owner, const trm_variable *array,
                        trm_places places)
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
    if (array->axes && !reads_places(self, owner, array)) /* a scalar may be the member of an ensemble */
        return refuse(self, "the coordinate", array->name);
    self->doubts->differing = array->name;
    for (size_t a = 0; a < self->file[0]->schema.axes; a++)
        if (has_axis(self, array, a))
            self->doubts->places[a] = places;
    return TRM_OK;
}

/* The owner names it in the file `side`. */
static trm_status match_coordinate(const matching *self, int side, const trm_column *owner, trm_field name)
{
    uint32_t index = trm_find_beside(&self->file[side]->contents, owner->name, name);
    if (index == TRM_NOT_FOUND)
        return TRM_OK;
    const trm_variable *array = &self->file[side]->contents.variable[index];
    if (!must_agree(self, array) ||
        (is_left_to_job(self, array) && self->doubts->places[0] == TRM_PLACES_DIFFER))
        return TRM_OK;
    const trm_batch *one, *other;
    trm_status status = get(self, &one, side, index);
    if (status != TRM_OK || !one || trm_is_time(array->name, one->column->units))
        return status;
    status = get(self, &other, !side, trm_find_beside(&self->file[!side]->contents, owner->name, name));
    if (other && one->column->units && other->column->units &&
        strcmp(one->column->units, other->column->units) != 0)
        self->doubts->differing = array->name; /* a warning, because a unit has many spellings */
    if (other)
        return judge(self, owner, array, compare_values(one, other));
    self->doubts->lacking = array->name;
    return status;
}

static trm_status match_coordinates(const matching *self, const trm_column *const owner[2])
{
    const char *names[] = {trm_attribute(owner[0]->attributes, "coordinates"),
                           trm_attribute(owner[1]->attributes, "coordinates")};
    trm_status status = TRM_OK;
    if (names[0] && names[1] && strcmp(names[0], names[1]) == 0)
        names[1] = NULL;
    for (int side = 0; side < 2; side++) {
        for (const char *at = names[side]; at && *at && status == TRM_OK;)
            status = match_coordinate(self, side, owner[side], next_name(&at));
    }
    return status;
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

/* ---- Both ---------------------------------------------------------------------------------------------- */

trm_status trm_grids_match(trm_grid_doubts *doubts, const trm_format_file *first, trm_whole_arrays *known,
                           const trm_format_file *own, const trm_axis_shift *shift, trm_err *err)
{
    trm_whole_arrays arrays = {0};
    const matching self = {{first, own}, {known, &arrays}, shift, doubts, err};
    trm_status status = TRM_OK;
    for (size_t i = 0; i < first->schema.count && own->pieces && status == TRM_OK; i++) {
        const trm_column *const owner[] = {&first->schema.column[i], &own->schema.column[i]};
        status = match_coordinates(&self, owner);
        if (status == TRM_OK)
            status = match_mapping(&self, owner);
    }
    trm_whole_arrays_close(&arrays);
    return status;
}

void trm_grid_doubts_warn(const trm_grid_doubts *self, trm_task *user, const char *first_path,
                          const char *own_path)
{
    if (self->differing)
        trm_warning(user,
                    "the coordinate '%.80s' has other values or units in input '%s' than in '%s', and both "
                    "were read [grids-differ]",
                    self->differing, own_path, first_path);
    if (self->lacking)
        trm_warning(
            user, "only one of the inputs '%s' and '%s' has %.80s, so their grids may differ [grids-differ]",
            first_path, own_path, self->lacking);
    if (self->too_large)
        trm_warning(
            user,
            "the coordinate '%.80s' of inputs '%s' and '%s' was not compared: raise --memory [not-compared]",
            self->too_large, first_path, own_path);
}
