/* trm_batch_place of trireme.h. The planner counts no records, so the first executor of a host that needs
 * a place counts them: by file if all have a format and --where drops no rows, else by task. */
#include "workers/task/tables/file_matrix.h"

#include "workers/task/filter/filtered_places.h"
#include "workers/task/rounds/kept_batches.h"

#include <assert.h>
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
    if (names->where.count || reader->typed->first.raw.beside) {
        uint64_t records = 0;
        trm_status counted = trm_typed_table_count(
            &records, &reader->formats, (uint32_t)(of - reader->plan->files), &reader->typed->naming, err);
        *sum += records;
        return counted;
    }
    trm_status status = trm_format_file_open(&file, &reader->formats, of, err);
    if (status == TRM_OK && !file.contents.arrays)
        status = add_rows_of_table(sum, &file, err);
    else if (status == TRM_OK && names->lead)
        *sum += records_of_array(&file, names);
    trm_format_file_close(&file);
    return status;
}

/* Writes the place of each file but the first. Each write shows those who wait that the maker lives. */
static trm_status write_places_of_files(trm_file *out, void *context, trm_err *err)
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

/* Returns the records before file or task `index` of the reader's source. */
static uint64_t records_before(trm_attempt *self, uint64_t index, trm_host_file_make count)
{
    trm_record_reader *reader = &self->reader;
    if (!index)
        return 0;
    char name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *places;
    snprintf(name, sizeof name, "places-%u", reader->source);
    trm_status status = trm_mapped_files_get(self->env, &places, name, count, reader, &self->err);
    if (status != TRM_OK) {
        __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* no single record is to blame */
        trm_attempt_escape(self, status);
    }
    return ((const uint64_t *)(void *)places->file.bytes)[index - 1];
}

static uint64_t find_place(trm_attempt *self, const trm_batches *batches)
{
    const trm_record_reader *reader = &self->reader;
    const trm_plan *plan = reader->plan;
    bool drops_rows = reader->needs_filter;
    if (batches->is_typed)
        drops_rows =
            (reader->typed->names.where.count && !reader->typed->names.lead) || reader->file->as_table;
    if (batches->is_typed && !drops_rows) {
        uint64_t file = (uint64_t)(reader->file - plan->files) - trm_plan_first_file(plan, reader->source);
        return records_before(self, file, write_places_of_files) +
               trm_box_record_of(&batches->batch, batches->whole, 0);
    }
    assert(reader->records_in >= batches->batch.rows);
    uint64_t task = reader->task - trm_plan_first_task(plan, reader->source);
    trm_host_file_make count = drops_rows ? trm_write_filtered_places : trm_write_places_of_tasks;
    return records_before(self, task, count) + reader->records_in - batches->batch.rows;
}

uint64_t trm_batch_place(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    if (self->kept_batch && self->kept_batch->records_before != TRM_NO_PLACE)
        return self->kept_batch->records_before;
    trm_batches *batches = trm_attempt_batches_of_rows(self, "trm_batch_place");
    if (batches->records_before == TRM_NO_PLACE)
        batches->records_before = find_place(self, batches);
    return batches->records_before;
}
