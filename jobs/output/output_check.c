/* See output_check.h. */
#include "jobs/output/output_check.h"

#include "jobs/output/array_list.h"
#include "jobs/output/column_list.h"
#include "jobs/output/writer_files.h"

#include <stdlib.h>

static bool writes_bytes(const trm_job *job, const trm_output *out)
{
    for (const trm_source *in = job->in; in < job->in + TRM_SOURCES_MAX; in++)
        if (out->format == TRM_RECORDS && !out->columns && (in->bytes || in->input == TRM_FILE))
            return true;
    return out->format == TRM_RAW;
}

trm_offer trm_outputs_offer(const trm_shaped_job *jobs, const trm_metadata *metadata)
{
    unsigned tables = 0;
    for (const trm_shaped_job *it = jobs; it < jobs + metadata->jobs_count; it++) {
        if (it->job->out[0].arrays)
            return TRM_OFFERS_ARRAYS;
        for (uint32_t i = 0; i < it->shape.outputs && !it->shape.writes_data; i++)
            tables += !writes_bytes(it->job, &it->job->out[i]);
    }
    if (tables < metadata->outputs_count)
        return TRM_OFFERS_BYTES;
    return tables == 1 ? TRM_OFFERS_TABLE : TRM_OFFERS_TABLES;
}

bool trm_output_takes_columns(const trm_shape *shape, uint32_t output, size_t count)
{
    const trm_row *key = &shape->out_key[output], *value = &shape->out_value[output];
    size_t least = (size_t)key->numbers + key->text + value->numbers + value->text;
    return count == least || (count > least && (value->text || value->open));
}

char trm_output_field_type(const trm_shape *shape, uint32_t output, size_t column)
{
    const trm_row *row = &shape->out_key[output];
    if (column >= row->numbers + row->text) {
        column -= row->numbers + row->text;
        row = &shape->out_value[output];
    }
    if (column < row->numbers)
        return trm_row_type(row, (uint32_t)column);
    if (row->open)
        return row->piece[row->pieces - 1].type;
    return 's';
}

static bool can_hold(uint32_t type, char field)
{
    return field == 's' || (type != TRM_COLUMN_TEXT && (field == 'f') == (type == TRM_COLUMN_F64));
}

static trm_status check_columns(const trm_output *out, const trm_shape *shape, uint32_t output, trm_err *err)
{
    bool has_pairs = out->format != TRM_RECORDS;
    size_t count = 0;
    for (const char *list = out->columns; list; count++) {
        trm_listed_column column;
        trm_status status = trm_column_list_next(&column, &list, err);
        if (status != TRM_OK)
            return status;
        char field = trm_output_field_type(shape, output, count);
        if (has_pairs && column.has_type && !can_hold(column.type.type, field))
            return trm_err_set(
                err, TRM_EJOB,
                "the type of column '%.*s' cannot hold its field '%c': change .columns or the row",
                (int)column.name.len, column.name.data, field);
    }
    if (has_pairs && !trm_output_takes_columns(shape, output, count))
        return trm_err_set(err, TRM_EJOB,
                           ".columns has %zu names: give one to each field of the key and the value", count);
    return TRM_OK;
}

static trm_status check_arrays(const trm_output *out, trm_err *err)
{
    trm_array_list *list = calloc(1, sizeof *list);
    if (!list)
        return trm_err_set(err, TRM_ENOMEM, "no memory for its arrays");
    trm_status status = trm_array_list_parse(list, out->arrays, out->chunks, err);
    trm_array_layout_close(&list->layout);
    free(list);
    return status;
}

static trm_status check_declared(const trm_shaped_job *of, uint32_t output, bool is_alone, trm_err *err)
{
    const trm_output *out = &of->job->out[output];
    if (out->chunks && !out->arrays)
        return trm_err_set(err, TRM_EJOB, ".chunks needs .arrays");
    if (!out->arrays && !out->columns)
        return TRM_OK;
    if (out->to || out->format == TRM_RAW)
        return trm_err_set(err, TRM_EJOB, ".columns and .arrays cannot be combined with .to or TRM_RAW");
    if (!out->arrays)
        return check_columns(out, &of->shape, output, err);
    if (out->columns || out->header || out->format == TRM_RECORDS || out->format == TRM_PAIRS)
        return trm_err_set(err, TRM_EJOB, ".arrays cannot be combined with .columns, .header or .format");
    if (!is_alone)
        return trm_err_set(err, TRM_EJOB,
                           ".arrays make one file, so list them all in the program's only output");
    return check_arrays(out, err);
}

static trm_status check_offer(trm_offer offer, const char *job, trm_written format, trm_err *err)
{
    if (offer == TRM_OFFERS_BYTES)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' has no columns or arrays in its output: leave out --format", job);
    if (offer == TRM_OFFERS_ARRAYS && format == TRM_WRITES_PARQUET)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' writes arrays, which Parquet cannot hold: name the output *.nc or *.npy",
                           job);
    if (offer != TRM_OFFERS_ARRAYS && format != TRM_WRITES_PARQUET)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' writes a table, but NetCDF and .npy need an output with .arrays: name "
                           "it *.parquet, or give --format csv",
                           job);
    return TRM_OK;
}

trm_status trm_outputs_check(const trm_shaped_job *jobs, const trm_metadata *metadata, trm_written format,
                             trm_err *err)
{
    bool has_chunks = false;
    for (const trm_shaped_job *it = jobs; it < jobs + metadata->jobs_count; it++) {
        has_chunks |= it->job->out[0].chunks != NULL;
        for (uint32_t i = 0; i < it->shape.outputs; i++) {
            trm_status status = check_declared(it, i, metadata->outputs_count == 1, err);
            if (status != TRM_OK) {
                trm_err_wrap(err, "job '%s': output %u", it->job->name, i);
                return status;
            }
        }
    }
    if (format == TRM_WRITES_PLAIN)
        return TRM_OK;
    char path[TRM_MODULE_PATH_BYTES];
    trm_status status = check_offer(trm_outputs_offer(jobs, metadata), metadata->name, format, err);
    if (status != TRM_OK)
        return status;
    return trm_writer_module_find(path, trm_writer_module_for(format, has_chunks), err);
}
