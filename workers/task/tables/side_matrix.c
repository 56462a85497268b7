/* A side input of files as a matrix. One executor of a host reads it with an attempt of its own, as the only
 * source of a made-up job, so that every rule for tables and arrays applies. The host file has
 *
 *     the numbers · the warnings of that reading, which every task repeats · a trailer */
#include "workers/task/tables/file_matrix.h"

#include "workers/task/shared/matrix_memory.h"
#include "workers/task/tables/batch_state.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

typedef struct trailer {
    uint64_t rows, columns;
} trailer;

typedef struct request {
    const trm_attempt *user;
    const char *name, *fields;
    uint32_t source; /* in the plan */
} request;

typedef struct reading {
    trm_attempt attempt; /* must be first */
    trm_job job;
    trm_shape shape;
    trm_metadata_job about;
    const request *of;
    trm_file *out;
    trailer size;
    const trm_plan_file *file; /* of the last batch */
    uint64_t rows_before, bytes_max;
} reading;

static uint64_t bytes_of(trailer size)
{
    return size.rows * size.columns * sizeof(double);
}

static void write_at(reading *self, uint64_t offset, const void *bytes, size_t len)
{
    trm_status status = self->out->fs->ops->write_at(self->out, offset, bytes, len, &self->attempt.err);
    if (status != TRM_OK)
        trm_attempt_escape(&self->attempt, status);
}

/* Beyond the limit it only counts, for the message. A module may give a file's boxes in any order. */
static int add_batch(trm_task *task, const trm_batch *batch)
{
    reading *self = (reading *)task;
    const trm_matrix *rows = trm_attempt_file_batch_matrix(&self->attempt);
    assert(!self->size.rows || self->size.columns == rows->columns);
    if (self->file != self->attempt.reader.file || !batch->axes)
        self->rows_before = self->size.rows;
    self->file = self->attempt.reader.file;
    trailer before = {self->rows_before, rows->columns};
    if (batch->axes)
        before.rows += trm_box_record_of(batch, self->attempt.reader.typed->names.whole, 0);
    self->size = (trailer){self->size.rows + rows->rows, rows->columns};
    if (bytes_of(self->size) <= self->bytes_max)
        write_at(self, bytes_of(before), rows->at, bytes_of((trailer){rows->rows, rows->columns}));
    return 0;
}

/* --header may have been meant for the other inputs alone. */
static void check_header(trm_attempt *attempt)
{
    const trm_layout *first = &trm_attempt_table(attempt, 0)->first;
    if (!first->header || first->head.typed)
        return;
    for (size_t i = 0; i < first->names.count; i++)
        if (trm_cell_of(first->names.field[i]) != TRM_CELL_NUMBER)
            return;
    trm_refuse_input(&attempt->task,
                     "--header also applies to the side input '%s', whose first line has only numbers: give "
                     "its columns names",
                     first->file->path);
}

static trm_status read_all(trm_attempt *attempt, void *context)
{
    reading *self = context;
    trm_attempt_typed_schema(attempt, 0);
    check_header(attempt);
    trm_status status = trm_attempt_read_batches(attempt);
    if (status != TRM_EOF)
        return status;
    uint64_t bytes = bytes_of(self->size);
    if (bytes > self->bytes_max)
        return trm_err_set(&attempt->err, TRM_ETEXT,
                           "the %" PRIu64 " by %" PRIu64
                           " numbers of the side input '%s' need --memory %" PRIu64
                           "M: give that, or read it as a source",
                           self->size.rows, self->size.columns, self->of->name, trm_matrix_memory_mib(bytes));
    write_at(self, bytes, attempt->warnings.bytes, attempt->warnings.len);
    write_at(self, bytes + attempt->warnings.len, &self->size, sizeof self->size);
    return TRM_OK;
}

static void begin_attempt(reading *self)
{
    const trm_attempt *user = self->of->user;
    trm_attempt *attempt = &self->attempt;
    trm_record_reader *reader = &attempt->reader;
    trm_source *in = &self->job.in[0];
    *in = (trm_source){.map_batch = add_batch,
                       .fields = self->of->fields,
                       .whole = "*",
                       .reading = TRM_READ_TABLE | TRM_READ_COMMENTS};
    if (user->env->spec->records.csv)
        in->input = TRM_CSV;
    self->job.name = user->job->name;
    self->shape.sources = 1;
    self->about.files = (uint8_t)self->of->source;
    attempt->job = &self->job;
    attempt->shape = &self->shape;
    attempt->about = &self->about;
    trm_attempt_read_beside(attempt, user);
    reader->rules[self->of->source].skip_lines = 0; /* a title fails as no number, but a lost row would not */
    trm_record_reader_begin_side(reader, user->env->plan, self->of->source);
    reader->header = reader->rules[self->of->source].header;
    reader->record.source = 0;
}

static trm_status make(trm_file *out, void *context, trm_err *err)
{
    const request *of = context;
    reading *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read the side input '%s'", of->name);
    self->of = of;
    self->out = out;
    self->bytes_max = trm_matrix_bytes_max(of->user->env->spec);
    begin_attempt(self);
    trm_status status = trm_attempt_guard(&self->attempt, read_all, self);
    if (status == TRM_EREFUSED) {
        trm_record_reader_say_record(&self->attempt.reader, &self->attempt.err);
        status = TRM_ETEXT;
    }
    if (status != TRM_OK && strstr(self->attempt.err.text, "--skip-lines"))
        trm_err_wrap(&self->attempt.err, "a side input takes no --skip-lines, so delete any title");
    if (status != TRM_OK)
        *err = self->attempt.err;
    trm_attempt_close_tables(&self->attempt);
    trm_record_reader_close(&self->attempt.reader);
    free(self);
    return status;
}

static request find_side(trm_attempt *self, const char *name)
{
    const trm_metadata *metadata = self->env->metadata;
    size_t len = strcspn(name, ":");
    for (uint32_t i = 0; i < metadata->sides_count; i++)
        if (strncmp(metadata->side[i], name, len) == 0 && !metadata->side[i][len])
            return (request){self, metadata->side[i], name[len] ? name + len + 1 : "*",
                             metadata->sources_count + i};
    trm_attempt_reject(self, "the job has no side input '%.80s': .side = {…}", name);
}

const trm_matrix *trm_attempt_file_side_matrix(trm_attempt *self, const char *name)
{
    request of = find_side(self, name);
    char file_name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *kept;
    trailer size;
    snprintf(file_name, sizeof file_name, "matrix-%u-%" PRIx64, of.source,
             trm_key_hash_seeded(of.fields, strlen(of.fields), TRM_KEY_HASH_SEED));
    trm_status status = trm_mapped_files_get(self->env, &kept, file_name, make, &of, &self->err);
    if (status != TRM_OK) {
        __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* no single record is to blame */
        trm_attempt_escape(self, status);
    }
    size_t end = kept->file.len - sizeof size;
    memcpy(&size, kept->file.bytes + end, sizeof size);
    assert(bytes_of(size) <= end);
    trm_warnings_merge(&self->warnings, kept->file.bytes + bytes_of(size), end - bytes_of(size));
    kept->matrix =
        (trm_matrix){.at = (const void *)kept->file.bytes, .rows = size.rows, .columns = size.columns};
    return &kept->matrix;
}
