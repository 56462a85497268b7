/* See format_file.h. */
#include "config.h"

#include "workers/input/typed/format_file.h"

#include "jobs/plan/input_file.h"
#include "runtime/os/file_calls.h"
#include "workers/input/typed/box_records.h"
#include "workers/input/typed/format_loader.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#define SCALE_MAX 18u
#define WHOLE_CELLS_MAX (1u << 31)
#define EXECUTORS_SHARE 0.875 /* of --memory, at least */

static void enter(const trm_format_file *self)
{
    trm_board_set_place(self->context->board->in_module, self->file->path);
}

/* Takes a module's result. A changed file explains a failure better than the module can. */
static trm_status leave(const trm_format_file *self, const char *wrong, trm_err *err)
{
    self->context->board->in_module[0] = 0;
    if (!wrong)
        return TRM_OK;
    trm_status status = trm_input_file_check_path(self->file, err);
    if (status != TRM_OK)
        return status;
    return trm_err_set(err, TRM_EINPUT, "input '%s' cannot be read as %s: %s", self->file->path, self->format,
                       wrong);
}

static trm_status recognise(trm_recognised *out, const trm_spec *spec, const trm_plan_file *file,
                            trm_err *err)
{
    int fd = trm_input_file_open(file);
    if (fd < 0)
        return trm_err_errno(err, TRM_EINPUT, errno, "input '%s' cannot be opened", file->path);
    trm_status status = trm_input_file_check(file, fd, err);
    if (status == TRM_OK)
        status = trm_signature_recognise(out, spec, file, fd, err);
    close(fd);
    return status;
}

static const char *check_contents(const trm_contents *contents)
{
    for (size_t i = 0; i < contents->count + contents->lists; i++) {
        const trm_variable *variable = &contents->variable[i];
        if (!variable->name || (variable->axes > TRM_AXES_MAX && !variable->unreadable))
            return "the module lists a variable without a name, or with too many axes";
    }
    return NULL;
}

trm_status trm_format_file_open(trm_format_file *self, const trm_format_context *context,
                                const trm_plan_file *file, trm_err *err)
{
    trm_recognised format = {0};
    trm_format_file opened = {.file = file, .context = context};
    assert(!self->file && trm_file_has_columns(file));
    if (file->as_table) {
        *self = opened;
        self->module = &context->text->rest;
        return context->text->open(self, err);
    }
    TRM_FILE_CALL("open", file->path);
    trm_status status = recognise(&format, context->spec, file, err);
    if (status != TRM_OK)
        return status;
    if (!trm_is_recognised(&format))
        return trm_err_set(
            err, TRM_ETEXT,
            "input '%s' has no binary format, unlike the other inputs: choose those with a pattern",
            file->path);
    status = trm_format_load(&opened.module, &format, context, file->path, err);
    if (status != TRM_OK)
        return status;
    opened.format = trm_recognised_name(&format);
    enter(&opened);
    const char *wrong = opened.module->open(&opened.state, file->path, &opened.contents);
    if (wrong)
        return leave(&opened, wrong, err);
    *self = opened;
    self->own_variables = self->contents.count;
    return leave(self, check_contents(&self->contents), err);
}

static const char *check_columns(const trm_batch *batch, size_t count, size_t axes, const bool *deferred)
{
    if (batch->count != count || batch->axes != axes || (count && !batch->column) || (axes && !batch->axis))
        return "the module gave other columns or axes than were chosen";
    for (size_t i = 0; i < count; i++) {
        const trm_column *column = &batch->column[i];
        if (deferred && deferred[i] && !column->text)
            continue;
        if (column->type == TRM_COLUMN_LIST && column->items && !axes && (column->u64 || !batch->rows))
            column = column->items;
        if (column->type > TRM_COLUMN_UTC || column->scale > SCALE_MAX || (batch->rows && !column->text))
            return "the module gave a column without values, or of an unknown type or scale";
    }
    return NULL;
}

static trm_status refuse_rows(const trm_format_file *self, uint32_t variable, uint64_t bytes, trm_err *err)
{
    leave(self, NULL, NULL);
    return trm_err_set(err, TRM_ETEXT,
                       "whole rows of '%.100s' in input '%s' need %.0fM of --memory per executor: raise "
                       "--memory, lower --executors, or write chunks of fewer rows",
                       self->contents.variable[variable].name, self->file->path,
                       (double)bytes * TRM_FORMAT_SHARE / EXECUTORS_SHARE / 0x1p20 + 1);
}

trm_status trm_format_file_choose(trm_format_file *self, const uint32_t *variables, size_t count,
                                  trm_err *err)
{
    uint64_t needed_bytes = 0;
    const trm_choice choice = {.variable = variables,
                               .count = count,
                               .ignores_ranges = self->context->spec->ignores_ranges,
                               .sieve_takes_bounds = true,
                               .memory_bytes = self->context->memory_bytes,
                               .whole = self->whole,
                               .needed_bytes = &needed_bytes,
                               .deferred = self->deferred,
                               .sieve = &self->sieve};
    assert(self->file && !self->chosen);
    if (self->file->as_table)
        return self->context->text->choose(self, variables, count, err);
    TRM_FILE_CALL("read", self->file->path);
    enter(self);
    const char *wrong = self->module->choose(self->state, &choice, &self->schema, &self->pieces);
    self->schema.rows = 0;
    if (wrong && needed_bytes && self->whole)
        return refuse_rows(self, variables[0], needed_bytes, err);
    if (!wrong)
        wrong =
            check_columns(&self->schema, count, count ? self->contents.variable[variables[0]].axes : 0, NULL);
    for (size_t i = 0; i < count && !wrong; i++) {
        const char *name = self->schema.column[i].name;
        if (name && strcmp(name, self->contents.variable[variables[i]].name) != 0)
            wrong = "the module gave another column than was chosen: follow choice->variable";
    }
    self->chosen = !wrong;
    self->own_columns = count;
    return leave(self, wrong, err);
}

static const char *check_batch(const trm_format_file *self, const trm_batch *batch)
{
    const trm_batch *schema = &self->schema;
    const char *wrong = check_columns(batch, self->own_columns, schema->axes, self->deferred);
    uint64_t cells = 1;
    if (wrong)
        return wrong;
    if (batch->rows > (self->whole ? WHOLE_CELLS_MAX : TRM_BATCH_ROWS_MAX))
        return "the module gave a batch of more than TRM_BATCH_ROWS_MAX rows";
    for (size_t i = 0; i < batch->axes; i++) {
        const trm_axis *axis = &batch->axis[i];
        if (axis->count > batch->rows || axis->first + axis->count > schema->axis[i].size)
            return "the module gave a box beyond its axes";
        cells *= axis->count;
    }
    if (batch->axes && cells != batch->rows)
        return "the module gave a box that does not have one cell per row";
    return NULL;
}

static void add_sizes(trm_format_file *self, trm_batch *batch)
{
    for (size_t i = 0; i < batch->axes; i++) {
        self->axis[i] = batch->axis[i];
        self->axis[i].size = self->schema.axis[i].size;
    }
    batch->axis = self->axis;
}

static bool has_whole_records(const trm_batch *box, uint64_t whole)
{
    for (size_t i = 0; i < box->axes; i++)
        if (whole >> i & 1 && box->axis[i].count != box->axis[i].size)
            return false;
    uint64_t records = trm_box_cells(box, ~whole), last = trm_box_record_of(box, whole, box->rows - 1);
    return records <= TRM_BATCH_ROWS_MAX && trm_box_record_of(box, whole, 0) + records - 1 == last;
}

trm_status trm_format_file_read(trm_format_file *self, trm_batch *batch, uint64_t piece, bool begin,
                                trm_err *err)
{
    assert(self->chosen && piece < self->pieces);
    if (self->file->as_table)
        return self->context->text->read(self, batch, err);
    TRM_FILE_CALL("read", self->file->path);
    *batch = (trm_batch){0};
    enter(self);
    const char *wrong = self->module->read(self->state, piece, begin, batch);
    if (!wrong && batch->rows)
        wrong = check_batch(self, batch);
    if (wrong || !batch->rows)
        return leave(self, wrong, err);
    trm_range_losses_add(&self->losses, batch);
    add_sizes(self, batch);
    if (self->redating && !self->redating->apply(self->redating, batch, self->axis))
        wrong = "there is no memory for its times";
    if (self->whole && !has_whole_records(batch, self->whole))
        wrong = "the job needs whole rows, but the module gave another box: follow choice->whole";
    return leave(self, wrong, err);
}

trm_status trm_format_file_bounds(trm_format_file *self, trm_batch *bounds, uint64_t piece, size_t chosen,
                                  trm_err *err)
{
    assert(self->chosen && piece < self->pieces && chosen < self->schema.count);
    TRM_FILE_CALL("read", self->file->path);
    *bounds = (trm_batch){0};
    enter(self);
    const char *wrong = self->module->bounds(self->state, piece, chosen, bounds);
    if (!wrong && (bounds->count || bounds->axes))
        wrong = check_columns(bounds, !self->contents.arrays, self->schema.axes, NULL);
    if (!wrong && bounds->count && bounds->rows && bounds->rows != 2)
        wrong = "the module gave bounds that are not two rows";
    return leave(self, wrong, err);
}

trm_status trm_format_file_pick(trm_format_file *self, trm_batch *batch, const uint64_t *rows, size_t count,
                                trm_err *err)
{
    assert(self->chosen && count && count <= TRM_BATCH_ROWS_MAX);
    TRM_FILE_CALL("read", self->file->path);
    *batch = (trm_batch){0};
    enter(self);
    const char *wrong = self->module->pick(self->state, rows, count, batch);
    if (!wrong && batch->rows != count)
        wrong = "the module picked other rows than were asked for";
    if (!wrong)
        wrong = check_columns(batch, self->schema.count, 0, NULL);
    return leave(self, wrong, err);
}

void trm_format_file_close(trm_format_file *self)
{
    if (!self->file)
        return;
    if (self->redating)
        self->redating->destroy(self->redating);
    TRM_FILE_CALL("close", self->file->path);
    enter(self);
    self->module->close(self->state);
    leave(self, NULL, NULL);
    *self = (trm_format_file){0};
}
