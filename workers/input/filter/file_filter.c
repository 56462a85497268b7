/* What a filter does once per file: see file_filter.h. */
#include "workers/input/filter/file_filter.h"

#include "workers/input/filter/longitudes.h"

#include <assert.h>
#include <stdlib.h>

typedef struct trm_cut_array {
    struct trm_cut_array *next;
    const trm_batch *uncut;
    trm_batch batch;
    trm_column column;
    trm_axis axis[TRM_AXES_MAX];
    trm_writer values;
} cut_array;

static trm_status no_memory(const trm_filtered *of, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory to filter input '%s'", of->raw->file->path);
}

static trm_comparison comparison_for(const trm_typed_names *names, size_t condition, const char *path)
{
    return (trm_comparison){.where = &names->where.at[condition],
                            .part = names->subject[condition].part,
                            .in_array = names->lead,
                            .path = path};
}

/* ---- Axes ---------------------------------------------------------------------------------------------- */

/* A schema lacks the coordinates of a very long axis. */
static trm_status read_coordinates(trm_axis *axis, trm_whole_arrays *memory, const trm_format_file *raw,
                                   trm_err *err)
{
    const trm_batch *array;
    if (axis->at || !axis->has_coordinates)
        return TRM_OK;
    uint32_t variable =
        trm_find_variable(&raw->contents, (trm_field){.data = axis->name, .len = strlen(axis->name)}, 0);
    trm_status status = trm_whole_arrays_get(memory, &array, raw, variable, err);
    if (status != TRM_OK)
        return status;
    if (!array || array->rows != axis->size || array->column->type != TRM_COLUMN_F64)
        return trm_err_set(err, TRM_ETEXT,
                           "--where needs all %llu coordinates of '%.100s' in input '%s' at once: raise "
                           "--memory, or lower --executors",
                           (unsigned long long)axis->size, axis->name, raw->file->path);
    axis->at = array->column->f64;
    return TRM_OK;
}

/* Returns false if out of memory. */
static bool shrink_axis(trm_file_filter *self, size_t a, const double *coordinates)
{
    const trm_axis_shift *shift = &self->of.shift[a];
    trm_axis uncut = self->whole[a], *axis = &self->whole[a];
    axis->size = axis->count = self->cut[a].size;
    axis->at = NULL;
    if (!uncut.label && (!coordinates || axis->size > TRM_COORDINATES_MAX))
        return true;
    void *values = self->whole_values[a] = calloc(axis->size + 1, sizeof(trm_string));
    if (!values)
        return false;
    if (uncut.label) {
        trm_axis_cut_copy(&self->cut[a], values, &uncut, uncut.label, sizeof *uncut.label);
        axis->label = values;
        return true;
    }
    double *at = values;
    trm_axis_cut_copy(&self->cut[a], at, &uncut, coordinates, sizeof *at);
    for (uint64_t i = 0; shift->converts && !shift->adopts && i < axis->size; i++)
        at[i] = trm_time_convert(at[i], &shift->from, &shift->to);
    axis->at = at;
    return true;
}

static trm_status cut_axis(trm_file_filter *self, size_t a, trm_err *err)
{
    const trm_filtered *of = &self->of;
    trm_comparison tests[TRM_CONDITIONS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < of->names->where.count; i++)
        if (of->names->subject[i].axes >> a & 1)
            tests[count++] = comparison_for(of->names, i, of->raw->file->path);
    if (!count)
        return TRM_OK;
    if (of->shift[a].is_doubted) /* the job counts on one size, which the cuts would not keep */
        return trm_refuse_doubted(of->first, of->raw, a, err);
    /* Files that differ only by rounding must keep the same indexes. */
    trm_axis axis = of->shift[a].adopts ? of->first->schema.axis[a] : of->raw->schema.axis[a];
    trm_whole_arrays memory = {0};
    trm_status status = read_coordinates(&axis, &memory, of->raw, err);
    if (status == TRM_OK)
        status = trm_axis_cut_make(&self->cut[a], &axis, tests, count, err);
    if (status == TRM_OK && !shrink_axis(self, a, axis.at))
        status = no_memory(of, err);
    trm_whole_arrays_close(&memory);
    for (size_t i = 0; i < count; i++)
        if (!tests[i].is_by_date)
            self->by_number[a] = tests[i].where;
    for (size_t i = 0; i < count && status == TRM_OK; i++)
        if (of->shift[a].converts && !tests[i].is_by_date)
            status = trm_err_set(err, TRM_ETEXT,
                                 "--where '%.*s': the inputs '%s' and '%s' count time in different units: "
                                 "give a date such as 2000-01-31",
                                 (int)tests[i].where->text.len, tests[i].where->text.data,
                                 of->first->file->path, of->raw->file->path);
    return status;
}

/* ---- Pieces -------------------------------------------------------------------------------------------- */

static trm_status judge_box(const trm_file_filter *self, bool *may_match, uint64_t piece, trm_err *err)
{
    trm_batch box;
    trm_status status = trm_format_file_bounds(self->of.raw, &box, piece, 0, err);
    for (size_t a = 0; status == TRM_OK && a < box.axes; a++)
        *may_match &= trm_axis_cut_count(&self->cut[a], &box.axis[a]) > 0;
    return status;
}

static trm_status judge_rows(const trm_file_filter *self, bool *may_match, uint64_t piece, trm_err *err)
{
    for (size_t i = 0; i < self->of.names->where.count && *may_match; i++) {
        trm_batch bounds;
        if (self->of.chosen[i] == TRM_NOT_FOUND)
            continue;
        trm_status status = trm_format_file_bounds(self->of.raw, &bounds, piece, self->of.chosen[i], err);
        if (status != TRM_OK)
            return status;
        if (bounds.count)
            *may_match = bounds.rows && trm_comparison_may_match(&self->test[i], bounds.column);
    }
    return TRM_OK;
}

static trm_status list_pieces(trm_file_filter *self, trm_err *err)
{
    const trm_format_file *raw = self->of.raw;
    for (size_t a = 0; a < raw->schema.axes; a++)
        if (!self->whole[a].size)
            return TRM_OK;
    self->pieces = raw->pieces;
    if (!raw->module->bounds)
        return TRM_OK;
    for (uint64_t piece = 0; piece < raw->pieces; piece++) {
        bool may_match = true;
        trm_status status = (raw->contents.arrays ? judge_box : judge_rows)(self, &may_match, piece, err);
        if (status != TRM_OK)
            return status;
        if (may_match)
            trm_put_u64(&self->live, piece);
    }
    self->pieces = self->live.len / sizeof(uint64_t);
    return trm_writer_ok(&self->live) ? TRM_OK : no_memory(&self->of, err);
}

uint64_t trm_file_filter_piece(const trm_file_filter *self, uint64_t index)
{
    assert(index < self->pieces);
    return self->live.len ? trm_load_u64(self->live.data + index * sizeof(uint64_t)) : index;
}

/* A value that cannot be compared excludes nothing, so the reading reports it. */
bool trm_filter_excludes_path(const trm_typed_names *names, const char *path)
{
    for (size_t i = 0; i < names->where.count; i++) {
        trm_hive_path hive;
        trm_err ignored;
        if (!names->subject[i].is_directory)
            continue;
        trm_hive_path_parse(&hive, path);
        uint32_t found = trm_find_directory(&hive, names->all.field[names->subject[i].column]);
        trm_comparison test = comparison_for(names, i, path);
        test.is_untyped = true;
        if (found == TRM_NOT_FOUND || trm_comparison_prepare(&test, &(trm_column){0}, &ignored) != TRM_OK)
            continue;
        trm_field value = {.data = hive.value[found].data, .len = hive.value[found].len};
        if (!(trm_comparison_of_text(&test, value) & (test.where->accepts | TRM_IS_INCOMPARABLE)))
            return true;
    }
    return false;
}

/* ---- The filter ---------------------------------------------------------------------------------------- */

static trm_status prepare_test(trm_file_filter *self, size_t condition, const trm_batch *schema, trm_err *err)
{
    uint32_t column = self->of.names->subject[condition].column;
    trm_comparison *test = &self->test[condition];
    *test = comparison_for(self->of.names, condition, schema->path);
    test->is_untyped =
        self->of.chosen[condition] == TRM_NOT_FOUND || trm_column_is_untyped(&schema->column[column]);
    self->has_tests = true;
    self->tested_axes |= self->of.axes_of[column];
    return trm_comparison_prepare(test, &schema->column[column], err);
}

/* The extent of a curved grid is unknown here, so a single limit on it stays as it is typed. */
static uint32_t find_boxed(const trm_file_filter *self, const trm_batch *schema)
{
    const trm_typed_names *names = self->of.names;
    uint32_t chosen = 0, column = TRM_NOT_FOUND;
    for (size_t i = 0; i < names->where.count; i++) {
        if (!self->test[i].where || !trm_holds_longitudes(&schema->column[names->subject[i].column]))
            continue;
        if (!chosen)
            column = names->subject[i].column;
        if (column == names->subject[i].column)
            chosen |= 1u << i;
    }
    return trm_longitudes_are_boxed(self->test, chosen) ? chosen : 0;
}

trm_status trm_file_filter_create(trm_file_filter **out, trm_batch *schema, const trm_filtered *of,
                                  trm_err *err)
{
    trm_file_filter *self = *out = calloc(1, sizeof *self);
    if (!self)
        return no_memory(of, err);
    self->of = *of;
    self->column = calloc(of->names->count, sizeof *self->column);
    self->values = calloc(2 * of->wanted->count + 1, sizeof *self->values);
    if (!self->column || !self->values)
        return no_memory(of, err);
    memcpy(self->whole, schema->axis, schema->axes * sizeof *schema->axis);
    schema->axis = schema->whole = self->whole;
    trm_status status = TRM_OK;
    for (size_t a = 0; a < schema->axes && status == TRM_OK; a++)
        status = cut_axis(self, a, err);
    for (size_t i = 0; i < of->names->where.count && status == TRM_OK; i++)
        if (!of->names->subject[i].axes)
            status = prepare_test(self, i, schema, err);
    if (of->names->lead)
        self->boxed = find_boxed(self, schema);
    else
        of->raw->sieve = trm_file_filter_sieve(self);
    if (status == TRM_OK)
        status = trm_longitudes_check(self->test, self->boxed, err);
    return status == TRM_OK ? list_pieces(self, err) : status;
}

trm_status trm_file_filter_expect_dates(const trm_file_filter *self, uint32_t axis, uint32_t column,
                                        trm_err *err)
{
    if (!self)
        return TRM_OK;
    const trm_where *where = axis == TRM_NOT_FOUND ? NULL : self->by_number[axis];
    for (size_t i = 0; i < self->of.names->where.count; i++)
        if (self->test[i].where && !self->test[i].is_by_date && self->of.names->subject[i].column == column)
            where = self->test[i].where;
    if (!where)
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "--where '%.*s': the job converts the times of input '%s' to other units: give a date "
                       "such as 2000-01-31",
                       (int)where->text.len, where->text.data, self->of.raw->file->path);
}

void trm_file_filter_destroy(trm_file_filter *self)
{
    if (!self)
        return;
    while (self->arrays) {
        cut_array *first = self->arrays;
        self->arrays = first->next;
        trm_writer_close(&first->values);
        free(first);
    }
    for (size_t a = 0; a < TRM_AXES_MAX; a++) {
        trm_axis_cut_close(&self->cut[a]);
        trm_writer_close(&self->at[a]);
        free(self->whole_values[a]);
    }
    for (size_t i = 0; self->values && i < 2 * self->of.wanted->count; i++)
        trm_writer_close(&self->values[i]);
    trm_writer_close(&self->live);
    trm_writer_close(&self->keep);
    trm_writer_close(&self->kept);
    free(self->values);
    free(self->column);
    free(self);
}

/* ---- Whole arrays -------------------------------------------------------------------------------------- */

static trm_axis_cut cut_along(const trm_file_filter *self, const trm_axis *axis)
{
    const trm_batch *uncut = &self->of.raw->schema;
    for (size_t a = 0; a < uncut->axes; a++)
        if (uncut->axis[a].size == axis->size && strcmp(uncut->axis[a].name, axis->name) == 0)
            return self->cut[a];
    return (trm_axis_cut){0};
}

/* Returns false if out of memory. */
static bool fill_array(const trm_file_filter *self, cut_array *made, const trm_batch *uncut)
{
    trm_axis_cut cuts[TRM_AXES_MAX];
    trm_axis box[TRM_AXES_MAX];
    size_t cells = uncut->rows && uncut->rows <= UINT32_MAX;
    *made = (cut_array){.next = self->arrays, .uncut = uncut, .batch = *uncut, .column = *uncut->column};
    for (size_t a = 0; a < uncut->axes; a++) {
        cuts[a] = cut_along(self, &uncut->axis[a]);
        box[a] = (trm_axis){.count = uncut->axis[a].size};
        made->axis[a] =
            (trm_axis){.name = uncut->axis[a].name, .size = trm_axis_cut_count(&cuts[a], &box[a])};
        cells *= made->axis[a].size;
    }
    made->batch.column = &made->column;
    made->batch.axis = made->batch.whole = made->axis;
    made->batch.rows = cells;
    if (!cells || cells == uncut->rows)
        return true;
    uint32_t *kept = calloc(cells, sizeof *kept);
    if (!kept)
        return false;
    trm_axis_cuts_list(cuts, kept, box, uncut->axes);
    bool is_done = trm_column_gather(&made->column, &made->values, kept, cells);
    free(kept);
    return is_done;
}

trm_status trm_file_filter_cut_array(void *context, const trm_batch **array, trm_err *err)
{
    trm_file_filter *self = context;
    cut_array *found = self->arrays;
    while (found && found->uncut != *array)
        found = found->next;
    if (!found) {
        found = malloc(sizeof *found);
        if (!found || !fill_array(self, found, *array)) {
            free(found);
            return no_memory(&self->of, err);
        }
        self->arrays = found;
    }
    *array = &found->batch;
    return TRM_OK;
}
