/* Routes a task's output pairs: either to parts, one file per job output that it emits to, or to one run
 * with all data sets that the job writes. */
#include "workers/task/tables/input_table.h"

#include "jobs/model/names.h"
#include "jobs/model/output_name.h"
#include "jobs/output/output_check.h"
#include "runtime/os/direct_writer.h"
#include "workers/task/outputs/array_part.h"
#include "workers/task/outputs/table_part.h"
#include "workers/task/reuse/transcript.h"
#include "workers/task/stages/collected.h"
#include "workers/task/tables/row_mistakes.h"

#include <limits.h>

static trm_status part_path(trm_attempt *self, uint32_t output, char out[PATH_MAX])
{
    const trm_executor_env *env = self->env;
    if (trm_part_attempt_name(env->spec->output_dir, self->about->outputs + output,
                              trm_stages_part(env->stages, self->order.task), env->epoch, self->order.attempt,
                              out, PATH_MAX) == TRM_OK)
        return TRM_OK;
    return trm_err_set(&self->err, TRM_EOUTPUT, "the path of the output directory is too long: %s",
                       env->spec->output_dir);
}

static bool is_first(const trm_attempt *self)
{
    uint32_t tasks;
    return self->order.task == trm_stages_parts_of(self->env->stages, self->stage.job, &tasks);
}

static bool writes_table(const trm_attempt *self)
{
    return self->env->spec->written == TRM_WRITES_PARQUET;
}

static bool reads_lines(const trm_attempt *self)
{
    for (uint32_t i = 0; i < self->shape->sources; i++)
        if (self->job->in[i].end || self->job->in[i].bytes)
            return false;
    return true;
}

/* What the name changes in this output. Bytes, and a format that the kernel has declared, stay. */
static trm_named_text named_text(const trm_attempt *self, uint32_t output)
{
    trm_format format = self->job->out[output].format;
    trm_named_text named = trm_output_named_text(self->env->spec);
    if (format == TRM_RECORDS)
        return reads_lines(self) ? named : TRM_NAMED_NO_TEXT;
    return format == TRM_TEXT && named != TRM_NAMED_TSV ? named : TRM_NAMED_NO_TEXT;
}

static trm_format format_of(const trm_attempt *self, uint32_t output)
{
    trm_format format = self->job->out[output].format;
    trm_named_text named = named_text(self, output);
    if (named)
        return named == TRM_NAMED_JSON ? TRM_TEXT_JSON : TRM_TEXT_CSV;
    if (format != TRM_RECORDS)
        return format;
    return self->env->spec->format ? self->env->spec->format : TRM_RAW;
}

static trm_part_style style_of(const trm_attempt *self, uint32_t output)
{
    const trm_spec *spec = self->env->spec;
    trm_output_name name = trm_output_name_of(spec);
    trm_named_text named = named_text(self, output);
    bool is_for_sheets = spec->result && name.text == TRM_NAMED_CSV && !spec->pack;
    return (trm_part_style){.named = named,
                            .guards_formulas = is_for_sheets && format_of(self, output) == TRM_TEXT_CSV &&
                                               !trm_warning_is_allowed(&spec->warnings, "formula"),
                            .may_be_packed = name.pack && name.pack == spec->pack};
}

static trm_status put_split(trm_attempt *self, trm_part_writer *part, trm_dialect dialect, const char *data,
                            size_t len)
{
    trm_splitter *fields = &self->tables->converted;
    trm_split_result result = trm_splitter_split(fields, dialect, data, len);
    if (result == TRM_SPLIT_NO_MEMORY)
        trm_attempt_lack_memory(self);
    if (result != TRM_SPLIT_DONE)
        trm_attempt_reject(
            self, "the row \"%.*s\" cannot get the format of the output's name: field %zu has a stray quote",
            trm_shown_len(len), data, fields->count + 1);
    return trm_part_writer_put_columns(part, fields->field, fields->count, &self->err);
}

/* A row that has the name's format already keeps its bytes. For CSV, that includes semicolons. */
static trm_status put_record(trm_attempt *self, uint32_t output, const char *data, size_t len)
{
    trm_part_writer *part = self->part[output];
    trm_part_style style = trm_part_writer_style(part);
    if (!style.named)
        return trm_attempt_put_record(self, part, data, len);
    trm_dialect dialect = trm_attempt_written_dialect(self);
    bool has_tabs = dialect.separator == '\t';
    if (style.named == TRM_NAMED_TSV && has_tabs)
        return trm_attempt_put_record(self, part, data, len);
    if (has_tabs && !dialect.quotes)
        return trm_part_writer_put_any_line(part, data, len, &self->err);
    if (style.named == TRM_NAMED_CSV && (dialect.separator == ',' || dialect.separator == ';'))
        return trm_part_writer_put_csv(part, data, len, dialect.separator, &self->err);
    return put_split(self, part, dialect, data, len);
}

static bool has_header(const trm_attempt *self, uint32_t output)
{
    const trm_output *out = &self->job->out[output];
    trm_format format = named_text(self, output) == TRM_NAMED_TSV ? TRM_TEXT : format_of(self, output);
    return out->header || (out->columns && (format == TRM_TEXT_CSV || format == TRM_TEXT_SHEET));
}

/* Whether the part starts with a header line. If the parts are joined into one file, only the first does. */
static bool begins_file(const trm_attempt *self, uint32_t output)
{
    return writes_table(self) || (has_header(self, output) && (is_first(self) || !self->env->spec->result));
}

static bool is_bare_in_text(const trm_attempt *self, uint32_t output, size_t number,
                            const trm_listed_column *column)
{
    if (!column->type.scale && column->type.type != TRM_COLUMN_DATE)
        return false;
    return self->job->out[output].format != TRM_RECORDS &&
           trm_output_field_type(self->shape, output, number) != 's';
}

static trm_status put_column_names(trm_attempt *self, uint32_t output)
{
    trm_splitter *names = &trm_attempt_tables(self)->converted;
    size_t count = 0;
    for (const char *list = self->job->out[output].columns; list; count++) {
        trm_listed_column column;
        if (trm_column_list_next(&column, &list, &self->err) != TRM_OK)
            return TRM_EREFUSED;
        if (!trm_splitter_reserve(names, count + 1))
            trm_attempt_lack_memory(self);
        if (is_bare_in_text(self, output, count, &column))
            trm_warning(
                &self->task,
                "CSV has '%.*s' as the integers that were emitted, without the scale or the dates of its "
                "type: write Parquet [row-types]",
                (int)column.name.len, column.name.data);
        names->field[count] = (trm_field){.data = column.name.data, .len = column.name.len};
    }
    return trm_part_writer_put_columns(self->part[output], names->field, count, &self->err);
}

static trm_status call_header(trm_attempt *self, void *context)
{
    const uint32_t *output = context;
    if (writes_table(self)) {
        trm_table_part_ready(self, *output);
        return TRM_OK;
    }
    if (!self->job->out[*output].header)
        return put_column_names(self, *output);
    bool failed_before = self->failed; /* then the function that emits decides about a retry */
    const char *header = trm_attempt_header_of(self, *output);
    if (self->failed && !failed_before)
        return TRM_EREFUSED;
    if (header && self->job->out[*output].format == TRM_RECORDS)
        return put_record(self, *output, header, strlen(header));
    return header ? trm_part_writer_put_header(self->part[*output], header, &self->err) : TRM_OK;
}

/* The ring and its threads' stacks come out of what a kernel may use. */
static bool may_bypass_cache(const trm_executor_env *env, bool is_copied)
{
    if (env->spec->result && (is_copied || trm_spec_is_passed_on(env->spec))) /* it is read again at once */
        return false;
    return env->fs->ops->drop && env->memory_bytes >= 16ull * TRM_DIRECT_RING_BYTES;
}

__attribute__((noinline)) static trm_status open_part(trm_attempt *self, uint32_t output)
{
    const trm_executor_env *env = self->env;
    static const trm_row name = {.text = true},
                         numbers = {.piece = {{.type = 'f'}}, .pieces = 1, .open = true};
    const trm_row *key = &self->shape->out_key[output], *value = &self->shape->out_value[output];
    if (self->job->out[output].arrays) {
        key = &name;
        value = &numbers;
    }
    trm_pack pack = env->spec->written ? TRM_PACK_NONE : env->spec->pack;
    trm_format format = format_of(self, output);
    trm_status status = TRM_OK;
    self->to_examine[output] = trm_pairs_to_examine(self, output);
    if (!self->part[output])
        status = trm_part_writer_create(&self->part[output], env->fs, format, key, value, pack, &self->err);
    if (status == TRM_OK)
        trm_part_writer_set_style(self->part[output], style_of(self, output));
    bool is_copied = !is_first(self) || trm_spec_writes_arrays(env->spec); /* by the launcher */
    if (status == TRM_OK && env->spec->result && is_copied)
        trm_part_writer_keep_cached(self->part[output]);
    if (status == TRM_OK && may_bypass_cache(env, is_copied))
        trm_part_writer_allow_bypass(self->part[output]);
    char path[PATH_MAX];
    if (status == TRM_OK)
        status = part_path(self, output, path);
    if (status == TRM_OK)
        status = trm_part_writer_open(self->part[output], path, &self->err);
    return status == TRM_OK && begins_file(self, output) ? trm_attempt_guard_header(self, call_header, output)
                                                         : status;
}

static bool is_open(const trm_attempt *self, uint32_t output)
{
    return self->part[output] && trm_part_writer_is_open(self->part[output]);
}

void trm_attempt_need_part(trm_attempt *self, uint32_t output)
{
    trm_status status = is_open(self, output) ? TRM_OK : open_part(self, output);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
}

/* Copies a part's first pair, because the header's function may use the kernel's buffer that holds it, and
 * opens the part. */
static trm_status open_for_pair(trm_attempt *self, uint32_t output, const void **key, size_t key_len,
                                const void **value, size_t value_len)
{
    if (!begins_file(self, output))
        return open_part(self, output);
    trm_writer *copy = &self->first_pair;
    trm_writer_reset(copy);
    trm_put_bytes(copy, *key, key_len);
    trm_put_bytes(copy, *value, value_len);
    trm_put_u8(copy, 0);
    if (!trm_writer_ok(copy))
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory for a pair of %zu bytes", key_len + value_len);
    *key = copy->data;
    *value = copy->data + key_len;
    return open_part(self, output);
}

static bool writes_plain_lines(trm_attempt *self)
{
    trm_part_style style = trm_part_writer_style(self->part[0]);
    if (style.named)
        return style.named == TRM_NAMED_TSV && trm_attempt_written_dialect(self).separator == '\t';
    return reads_lines(self) && !self->env->spec->format && !writes_table(self);
}

__attribute__((noinline)) static trm_status emit_any_record(trm_attempt *self, const void *data, size_t len)
{
    const void *no_key = "";
    trm_status status = TRM_OK;
    if (trm_attempt_makes_items(self))
        return trm_attempt_put_item(self, TRM_ITEM_RECORD, 0, (trm_string){"", 0}, (trm_string){data, len});
    if (!is_open(self, 0))
        status = open_for_pair(self, 0, &no_key, 0, &data, len);
    if (status == TRM_OK && writes_table(self))
        trm_table_part_put_record(self->table[0], (trm_string){data, len});
    else if (status == TRM_OK)
        status = put_record(self, 0, data, len);
    if (status == TRM_OK)
        trm_part_writer_count(self->part[0], len);
    self->takes_lines = status == TRM_OK && writes_plain_lines(self);
    return status;
}

trm_status trm_attempt_emit_record(trm_attempt *self, const void *data, size_t len)
{
    if (!trm_attempt_lets_call(self, (trm_noted_call){.kind = TRM_NOTED_RECORD, .value = {data, len}}))
        return TRM_OK;
    self->pairs_put++;
    if (self->takes_lines)
        return trm_part_writer_put_line(self->part[0], data, len, &self->err);
    return emit_any_record(self, data, len);
}

static trm_status check_pair(trm_attempt *self, uint32_t output, size_t key_len, size_t value_len)
{
    const trm_spec *spec = self->env->spec;
    uint64_t most = spec->record_bytes_max ? spec->record_bytes_max : TRM_RECORD_BYTES_DEFAULT;
    if (!self->shape->out_value[output].text) /* --record-max does not limit a fold, so neither its result */
        most = TRM_ROW_OPEN_NUMBERS_MAX * 8ull;
    if (self->job->out[output].arrays)
        return trm_err_set(&self->err, TRM_EREFUSED,
                           "a pair was emitted to an output with .arrays: call trm_put, from a reduce if the "
                           "job has a fold");
    if (key_len > TRM_KEY_BYTES_MAX)
        return trm_err_set(&self->err, TRM_ERECORD, "a key of %zu bytes was emitted, the limit is %u",
                           key_len, TRM_KEY_BYTES_MAX);
    if (value_len > most)
        return trm_err_set(&self->err, TRM_ERECORD,
                           "a value of %zu bytes was emitted, the limit is %llu: raise --record-max",
                           value_len, (unsigned long long)most);
    return TRM_OK;
}

__attribute__((noinline)) static trm_status put_data(trm_attempt *self, uint32_t output, const void *key,
                                                     size_t key_len, const void *value, size_t value_len)
{
    const trm_kept_data *to = &self->data[output];
    if (!trm_row_fits(&to->shape.key, key_len))
        return trm_row_refuse(&to->shape.key, "key", key_len, &self->err);
    if (!trm_row_fits(&to->shape.value[0], value_len))
        return trm_row_refuse(&to->shape.value[0], "value", value_len, &self->err);
    trm_status status = self->begun ? TRM_OK : trm_attempt_begin_run(self);
    if (status == TRM_OK && to->fold.wide)
        status = trm_attempt_check_width(self, value_len / 8);
    if (status != TRM_OK)
        return status;
    uint8_t *kept = self->rooms->emitted;
    size_t len = trm_key_encode(&to->order, 0, key, key_len, value, kept);
    if (len == TRM_KEY_TOO_LONG)
        return trm_err_set(&self->err, TRM_ERECORD,
                           "a key of %zu bytes was emitted; the limit is %u, including the marked numbers of "
                           "its value and counting zero bytes twice",
                           key_len, TRM_KEY_BYTES_MAX);
    trm_collector_turn_to(self->collector, output);
    bool combines = !self->job->reduce && self->job->in[0].combine; /* then each key must be checked */
    if (!self->route[output].buffer && !combines)
        trm_attempt_open_route(self, output, &to->order, 0);
    return trm_collector_add(self->collector, kept, len, value, value_len, &self->err);
}

__attribute__((noinline)) static trm_status put_routed(trm_attempt *self, uint32_t output, const void *key,
                                                       size_t key_len, const void *value, size_t value_len)
{
    const trm_emit_route *route = &self->route[output];
    if (route->buffer && trm_emit_route_take(route, key, key_len, value, value_len))
        return TRM_OK;
    return put_data(self, output, key, key_len, value, value_len);
}

__attribute__((noinline)) static trm_status put_checked(trm_attempt *self, uint32_t output, const void *key,
                                                        size_t key_len, const void *value, size_t value_len)
{
    trm_status status = check_pair(self, output, key_len, value_len);
    if (status == TRM_OK && trm_attempt_makes_items(self))
        return trm_attempt_put_item(self, TRM_ITEM_PAIR, output, (trm_string){key, key_len},
                                    (trm_string){value, value_len});
    if (status == TRM_OK && !is_open(self, output))
        status = open_for_pair(self, output, &key, key_len, &value, value_len);
    if (status != TRM_OK)
        return status;
    if (self->to_examine[output]) {
        self->to_examine[output]--;
        trm_warn_of_row_mistakes(self, output, key, key_len, value, value_len);
    } else if (!writes_table(self)) {
        self->unchecked_below[output] = value_len + 1;
    }
    if (writes_table(self)) {
        trm_table_part_put_pair(self->table[output], (trm_string){key, key_len},
                                (trm_string){value, value_len});
        trm_part_writer_count(self->part[output], key_len + value_len);
        return TRM_OK;
    }
    return trm_part_writer_put(self->part[output], key, key_len, value, value_len, &self->err);
}

trm_status trm_attempt_put(trm_attempt *self, uint32_t output, const void *key, size_t key_len,
                           const void *value, size_t value_len)
{
    self->pairs_put++;
    if (value_len < self->unchecked_below[output] && key_len <= TRM_KEY_BYTES_MAX)
        return trm_part_writer_put(self->part[output], key, key_len, value, value_len, &self->err);
    if (self->shape->writes_data)
        return put_routed(self, output, key, key_len, value, value_len);
    return put_checked(self, output, key, key_len, value, value_len);
}

/* Removes a finished part. */
static void remove_part(trm_attempt *self, uint32_t output)
{
    char path[PATH_MAX];
    if (part_path(self, output, path) == TRM_OK)
        self->env->fs->ops->remove(self->env->fs, path, NULL);
}

static trm_status finish_format(trm_attempt *self, void *context)
{
    const uint32_t *output = context;
    if (writes_table(self)) {
        trm_table_part_finish(self->table[*output]);
        return TRM_OK;
    }
    if (is_first(self) && self->env->spec->written == TRM_WRITES_NETCDF)
        trm_array_part_describe(trm_array_part_of(self));
    trm_array_part_finish(trm_array_part_of(self));
    return TRM_OK;
}

static trm_status finish_part(trm_attempt *self, uint32_t output, trm_output_file *file)
{
    trm_part_totals totals;
    uint64_t *value = self->counters.value;
    trm_status status = self->env->spec->written ? trm_attempt_guard(self, finish_format, &output) : TRM_OK;
    if (status == TRM_OK)
        status = trm_part_writer_finish(self->part[output], &totals, &self->err);
    if (status != TRM_OK)
        return status;
    if (totals.formulas)
        trm_warning(&self->task, "cells that a spreadsheet would run as formulas got a ' in front: --allow "
                                 "formula writes them unchanged [note]");
    if (totals.file_bytes == 0) /* only empty raw pairs: leave no part */
        remove_part(self, output);
    *file = (trm_output_file){.bytes = totals.file_bytes, .records = totals.records, .crc = totals.crc};
    value[TRM_COUNTER_OUTPUT_RECORDS] += totals.records;
    value[TRM_COUNTER_OUTPUT_BYTES] += totals.file_bytes;
    value[TRM_COUNTER_PAIRS_ESCAPED] += totals.escaped;
    if (self->about->map_only) {
        value[TRM_COUNTER_MAP_RECORDS_OUT] += totals.records;
        value[TRM_COUNTER_MAP_BYTES_OUT] += totals.pair_bytes;
    }
    return TRM_OK;
}

trm_status trm_attempt_finish_parts(trm_attempt *self, trm_report *report)
{
    trm_collector_stats stats;
    trm_output_file *file = &report->output[self->about->outputs];
    trm_status status = TRM_OK;
    uint32_t i = 0;
    if (self->shape->writes_data)
        return self->begun ? trm_attempt_finish_run(self, &stats, report) : TRM_OK;
    for (; i < self->shape->outputs && status == TRM_OK; i++) {
        bool open = is_open(self, i);
        /* An empty result still has its header, and one compressed file is never valid with 0 bytes. */
        bool needed = has_header(self, i) || self->env->spec->written ||
                      (self->env->spec->result && self->env->spec->pack);
        if (!open && needed && is_first(self)) {
            status = open_part(self, i);
            open = status == TRM_OK;
        }
        if (open)
            status = finish_part(self, i, &file[i]);
    }
    while (status != TRM_OK && i-- > 0)
        if (file[i].bytes)
            remove_part(self, i);
    return status;
}
