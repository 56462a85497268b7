/* See column_survey.h. */
#include "workers/input/columns/column_survey.h"

#include "workers/input/filter/file_filter.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

static bool is_read(const trm_plan_file *file, const trm_typed_names *names)
{
    return trm_file_has_columns(file) && file->bytes &&
           !(names && trm_filter_excludes_path(names, file->path));
}

uint32_t trm_survey_sample(uint32_t out[TRM_SURVEY_FILES_MAX], const trm_plan *plan, uint32_t source,
                           const trm_typed_names *names)
{
    uint32_t begin = trm_plan_first_file(plan, source), end = plan->source[source].files_end, count = 0;
    uint64_t all = 0, seen = 0;
    for (uint32_t i = begin; i < end; i++)
        all += is_read(&plan->files[i], names);
    for (uint32_t i = begin; i < end; i++)
        if (is_read(&plan->files[i], names) && seen++ * (TRM_SURVEY_FILES_MAX - 1) >= count * (all - 1))
            out[count++] = i;
    return count;
}

uint32_t trm_survey_find(const trm_survey *self, const trm_format_file *file, const char *name, size_t hint)
{
    uint32_t found = TRM_NOT_FOUND;
    for (size_t step = 0; step < self->count; step++) {
        uint32_t i = (uint32_t)((hint + step) % self->count);
        const char *known = self->column[i].name;
        if (strcmp(known, name) == 0)
            return i;
        if (strcasecmp(known, name) != 0 || trm_is_own_letter(file->context->spec, name))
            continue;
        uint32_t own =
            trm_find_variable(&file->contents, (trm_field){.data = known, .len = strlen(known)}, 0);
        if (own != TRM_NOT_FOUND && strcmp(file->contents.variable[own].name, name) == 0)
            found = i;
    }
    return found;
}

static bool has_column(const trm_format_file *file, const char *name, size_t hint)
{
    uint32_t found = trm_find_variable(&file->contents, (trm_field){.data = name, .len = strlen(name)}, hint);
    if (found == TRM_NOT_FOUND)
        return false;
    return strcmp(file->contents.variable[found].name, name) == 0 ||
           !trm_is_own_letter(file->context->spec, name);
}

bool trm_survey_extend(const trm_survey *self, trm_format_file *file, trm_writer *memory)
{
    trm_contents *contents = &file->contents;
    const size_t bytes = sizeof(trm_variable);
    trm_put_bytes(memory, contents->variable, contents->count * bytes);
    for (size_t i = 0; i < self->count; i++) {
        const char *name = self->column[i].name;
        if (!has_column(file, name, i))
            trm_put_bytes(memory, &(trm_variable){.name = name}, bytes);
    }
    size_t count = memory->len / bytes;
    trm_put_bytes(memory, contents->variable + contents->count, contents->lists * bytes);
    contents->variable = (const void *)memory->data;
    contents->count = count;
    return trm_writer_ok(memory);
}

static void merge(trm_surveyed *self, const trm_column *column, uint32_t file)
{
    trm_stored_column type = trm_stored_type_of(column, false);
    if (trm_column_holds(column, "nothing"))
        return;
    if (self->file == TRM_NOT_FOUND) {
        self->file = file;
        self->type = type;
        snprintf(self->units, sizeof self->units, "%s", column->units ? column->units : "");
    }
    self->varies |= !trm_is_same_type(&self->type, &type);
    if (self->rival_file == TRM_NOT_FOUND && !trm_type_widen(&self->type, &type)) {
        self->rival_file = file;
        self->rival = type;
    }
}

/* Returns false if out of memory. */
static bool add_column(trm_survey_list *list, const trm_format_file *raw, size_t number, const char *name)
{
    const trm_survey known = {list->at, list->count};
    size_t index = trm_survey_find(&known, raw, name, number);
    if (index == TRM_NOT_FOUND) {
        if (!TRM_PUSH(list, (trm_surveyed){.file = TRM_NOT_FOUND, .rival_file = TRM_NOT_FOUND}))
            return false;
        snprintf(list->at[known.count].name, sizeof list->at->name, "%s", name);
        index = known.count;
    }
    merge(list->at + index, &raw->schema.column[number], (uint32_t)(raw->file - raw->context->plan->files));
    return true;
}

static trm_status add_table(trm_survey_list *list, trm_format_file *raw, trm_err *err)
{
    const trm_variable *variable = raw->contents.variable;
    uint32_t *chosen = calloc(raw->contents.count + 1, sizeof *chosen), count = 0;
    if (!chosen)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of input '%s'", raw->file->path);
    for (uint32_t i = 0; i < raw->contents.count; i++)
        if (!variable[i].unreadable && strlen(variable[i].name) < TRM_SURVEY_NAME_BYTES)
            chosen[count++] = i;
    trm_status status = trm_format_file_choose(raw, chosen, count, err);
    for (size_t i = 0; i < count && status == TRM_OK; i++)
        if (!add_column(list, raw, i, variable[chosen[i]].name))
            status = trm_err_set(err, TRM_ENOMEM, "no memory for the columns of input '%s'", raw->file->path);
    free(chosen);
    return status;
}

trm_status trm_survey_add(trm_survey_list *list, const trm_format_context *context, uint32_t file,
                          trm_err *err)
{
    trm_format_file raw = {0};
    trm_status status = trm_format_file_open(&raw, context, &context->plan->files[file], err);
    if (status == TRM_OK && !raw.contents.arrays)
        status = add_table(list, &raw, err);
    trm_format_file_close(&raw);
    return status;
}
