/* Numbers the records of all files of a source. The planner opens no file with a format, so the first
 * executor of a host that needs the numbers counts the records of each file. To count the lines of text
 * would mean reading it all on every host, so there each file gets an equal range for its byte offsets. */
#include "workers/task/tables/file_matrix.h"

#include <stdio.h>

static uint64_t records_of_array(const trm_format_file *file, const trm_typed_names *names)
{
    const char *name = names->lead->name;
    uint32_t found = trm_find_variable(&file->contents, (trm_field){.data = name, .len = strlen(name)}, 0);
    if (found == TRM_NOT_FOUND || file->contents.variable[found].unreadable)
        return 0; /* the task that reads this file refuses it */
    const trm_variable *array = &file->contents.variable[found];
    uint64_t records = 1;
    for (size_t a = 0; a < array->axes; a++)
        if (!(names->whole >> a & 1))
            records *= array->axis[a].size;
    return records;
}

static trm_status add_rows_of_table(uint64_t *sum, trm_format_file *file, trm_err *err)
{
    trm_batch batch = {0};
    trm_status status = trm_format_file_choose(file, &(uint32_t){0}, 0, err);
    for (uint64_t piece = 0; status == TRM_OK && piece < file->pieces; piece += !batch.rows) {
        status = trm_format_file_read(file, &batch, piece, !batch.rows, err);
        *sum += batch.rows;
    }
    return status;
}

static trm_status add_records(uint64_t *sum, const trm_record_reader *reader, const trm_plan_file *of,
                              trm_err *err)
{
    const trm_typed_names *names = &reader->typed->names;
    trm_format_file file = {0};
    if (!of->typed || !of->bytes)
        return TRM_OK;
    trm_status status = trm_format_file_open(&file, &reader->formats, of, err);
    if (status == TRM_OK && !file.contents.arrays)
        status = add_rows_of_table(sum, &file, err);
    else if (status == TRM_OK && names->lead)
        *sum += records_of_array(&file, names);
    trm_format_file_close(&file);
    return status;
}

/* Writes the place of each file but the first. Each write shows those who wait that the maker lives. */
static trm_status write_places(trm_file *out, void *context, trm_err *err)
{
    const trm_record_reader *reader = context;
    const trm_plan *plan = reader->plan;
    uint32_t first = trm_plan_first_file(plan, reader->source), end = plan->source[reader->source].files_end;
    trm_status status = TRM_OK;
    uint64_t sum = 0;
    for (uint32_t i = first; i + 1 < end && status == TRM_OK; i++) {
        status = add_records(&sum, reader, &plan->files[i], err);
        if (status == TRM_OK)
            status = out->fs->ops->write_at(out, (i - first) * sizeof sum, &sum, sizeof sum, err);
    }
    return status;
}

uint64_t trm_attempt_place_of_file(trm_attempt *self)
{
    trm_record_reader *reader = &self->reader;
    const trm_plan *plan = reader->plan;
    uint32_t first = trm_plan_first_file(plan, reader->source);
    uint64_t index = (uint64_t)(reader->file - &plan->files[first]);
    if (!index || reader->source >= plan->sources_count)
        return 0;
    if (plan->source[reader->source].typed != TRM_TYPED_ALL)
        return UINT64_MAX / (plan->source[reader->source].files_end - first) * index;
    char name[TRM_KEPT_NAME_BYTES];
    trm_kept_file *places;
    snprintf(name, sizeof name, "places-%u", reader->source);
    trm_status status = trm_kept_files_get(self->env, &places, name, write_places, reader, &self->err);
    if (status != TRM_OK) {
        __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* no single record is to blame */
        trm_attempt_escape(self, status);
    }
    return ((const uint64_t *)(void *)places->file.bytes)[index - 1];
}
