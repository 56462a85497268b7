/* See table_part.h. */
#include "workers/task/outputs/table_part.h"

#include "jobs/output/cell_text.h"
#include "jobs/output/writer_files.h"
#include "runtime/base/json.h"
#include "workers/input/typed/format_loader.h"

#include <assert.h>
#include <dlfcn.h>
#include <math.h>
#include <stdlib.h>

#define BATCH_CELLS 32768u
#define BATCH_ROWS_MIN 16u
#define MODULE_BYTES_MAX (32u << 20)

static const trm_table_writer *module; /* loaded for good */

static void destroy(trm_table_part *self)
{
    if (self->file)
        module->destroy(self->file);
    for (trm_table_column *it = self->column; it != self->end; it++) {
        free(it->word);
        free(it->missing);
        free(it->converted);
        free((void *)(uintptr_t)it->type.name);
        trm_writer_close(&it->bytes);
    }
    trm_splitter_close(&self->fields);
    TRM_VEC_CLOSE(&self->columns);
    trm_writer_close(&self->packed_bytes);
    free(self->packed_columns);
    free(self->batch);
    free(self->stored);
    free(self);
}

static void release(trm_attempt *attempt)
{
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++) {
        if (attempt->table[i])
            destroy(attempt->table[i]);
        attempt->table[i] = NULL;
    }
}

static void *allocate(trm_attempt *attempt, size_t count, size_t size)
{
    void *memory = calloc(count, size);
    if (!memory)
        trm_attempt_lack_memory(attempt);
    return memory;
}

trm_table_part *trm_table_part_of(trm_attempt *attempt, uint32_t output)
{
    assert(attempt->env->spec->written == TRM_WRITES_PARQUET);
    if (!attempt->table[output]) {
        attempt->table[output] = allocate(attempt, 1, sizeof(trm_table_part));
        *attempt->table[output] = (trm_table_part){.attempt = attempt, .output = output};
        attempt->release_outputs = release;
    }
    return attempt->table[output];
}

trm_table_column *trm_table_part_add_column(trm_table_part *self)
{
    assert(!self->next);
    if (self->end - self->column == TRM_TABLE_COLUMNS_MAX)
        trm_refuse_input(&self->attempt->task,
                         "the output has more than %u columns: write it as arrays, or as CSV",
                         TRM_TABLE_COLUMNS_MAX);
    if (!TRM_PUSH(&self->columns, (trm_table_column){.field = 's'}))
        trm_attempt_lack_memory(self->attempt);
    self->column = self->columns.at;
    self->end = self->column + self->columns.count;
    return self->end - 1;
}

void trm_table_part_settle(trm_table_part *self)
{
    size_t count = (size_t)(self->end - self->column);
    assert(count && !self->next);
    self->rows_max = BATCH_CELLS / count + BATCH_ROWS_MIN;
    if (self->rows_max > TRM_BATCH_ROWS_MAX)
        self->rows_max = TRM_BATCH_ROWS_MAX;
    self->batch = allocate(self->attempt, count, sizeof *self->batch);
    self->packed_columns = allocate(self->attempt, count + 1, sizeof *self->packed_columns);
    self->stored = allocate(self->attempt, count, sizeof *self->stored);
    for (size_t i = 0; i < count; i++) {
        trm_table_column *it = &self->column[i];
        it->is_text = it->type.type == TRM_COLUMN_TEXT;
        it->word = allocate(self->attempt, self->rows_max, it->is_text ? sizeof *it->text : sizeof *it->word);
        it->missing = allocate(self->attempt, self->rows_max, sizeof *it->missing);
        self->stored[i] = it->type;
        self->batch[i] = (trm_column){
            .name = it->type.name, .type = it->type.type, .scale = it->type.scale, .u64 = it->word};
    }
    self->next = self->column;
}

/* ---- Values that do not fit ---- */

void trm_table_part_refuse(const trm_table_part *self, const trm_table_column *column, trm_string value)
{
    char type[TRM_TYPE_NAME_BYTES];
    const char *remedy = "give it another type in .columns";
    if (trm_has_trait(self->attempt->env, TRM_TRAIT_INPUT_TEXT))
        remedy = "give the input's column a wider type with --column-types, or write CSV";
    trm_refuse_input(&self->attempt->task,
                     "the output's column '%.80s' is %s, which cannot hold \"%.*s\": %s", column->type.name,
                     trm_column_type_name(type, &column->type), trm_shown_len(value.len), value.data, remedy);
}

uint64_t trm_table_part_parse(const trm_table_part *self, const trm_table_column *column, trm_string text)
{
    uint64_t word;
    if (!trm_cell_parse(&word, column->type.type, column->type.scale, text))
        trm_table_part_refuse(self, column, text);
    if (column->type.type == TRM_COLUMN_F64 && trm_cell_is_too_long_for_double(text))
        trm_warning(&self->attempt->task,
                    "integers such as %.*s were rounded to doubles in the output's column '%.80s' [note]",
                    trm_shown_len(text.len), text.data, column->type.name);
    return word;
}

/* Returns the first row that a float cannot hold, or `rows`. */
static size_t find_wide_float(const trm_table_column *column, size_t rows)
{
    for (size_t row = 0; row < rows; row++) {
        double number;
        memcpy(&number, &column->word[row], sizeof number);
        if ((double)(float)number != number && !isnan(number) &&
            (column->is_inherited || isinf((float)number)))
            return row;
    }
    return rows;
}

static void check_numbers(const trm_table_part *self, const trm_table_column *column)
{
    char text[TRM_VALUE_TEXT_BYTES];
    if (column->type.bits == 64)
        return;
    size_t row = column->type.type == TRM_COLUMN_F64
                     ? find_wide_float(column, self->rows)
                     : trm_find_wide_integer(&column->type, column->word, self->rows);
    if (row == self->rows)
        return;
    trm_column shown = self->batch[column - self->column];
    if (shown.type > TRM_COLUMN_DECIMAL)
        shown.type = TRM_COLUMN_I64;
    trm_table_part_refuse(self, column, (trm_string){text, trm_value_text(text, &shown, row, false)});
}

/* Readers refuse a file whose text is not UTF-8. */
static void check_utf8(const trm_table_part *self, const char *name, trm_string text)
{
    const uint8_t *bytes = (const uint8_t *)text.data;
    for (size_t at = 0, step; at < text.len; at += step) {
        step = bytes[at] < 0x80 ? 1 : trm_utf8_bytes(bytes + at, text.len - at);
        if (!step)
            trm_refuse_input(
                &self->attempt->task,
                "Parquet needs UTF-8, but the output's column '%.80s' has the byte 0x%02x after \"%.*s\": "
                "convert the input with iconv, or declare the column as binary",
                name, bytes[at], trm_shown_len(at), text.data);
    }
}

static void complete_texts(const trm_table_part *self, trm_table_column *column)
{
    uint64_t bits = 0;
    trm_put_u64(&column->bytes, 0);
    if (!trm_writer_ok(&column->bytes))
        trm_attempt_lack_memory(self->attempt);
    const char *at = (const char *)column->bytes.data;
    for (size_t i = 0; i + sizeof bits <= column->bytes.len; i += sizeof bits)
        bits |= trm_load_u64(at + i);
    for (size_t row = 0; row < self->rows; at += column->text[row++].len)
        column->text[row].data = at;
    if (column->type.spelling != TRM_SPELLS_UTF8 || !(bits & 0x8080808080808080u))
        return;
    for (size_t row = 0; row < self->rows; row++)
        check_utf8(self, column->type.name, column->text[row]);
}

/* The next tool would compare and sort them as text. A kernel chooses its types itself. */
static void doubt_numerals(const trm_table_part *self, const trm_table_column *column)
{
    size_t numerals = 0;
    double number;
    if ((column->is_inherited && !column->is_untyped) || column->type.spelling != TRM_SPELLS_UTF8 ||
        !trm_has_trait(self->attempt->env, TRM_TRAIT_INPUT_TEXT))
        return;
    for (const trm_string *it = column->text; it < column->text + self->rows; it++) {
        if (trm_read_f64(it->data, it->len, &number))
            numerals++;
        else if (!trm_field_is_null(&(trm_field){.data = it->data, .len = it->len}))
            return;
    }
    if (numerals)
        trm_warning(&self->attempt->task,
                    "the numbers of '%.80s' come from text, so Parquet has them as text: give them a type, "
                    "as with --column-types '%.80s:double', which `trireme describe` prints [note]",
                    column->type.name, column->type.name);
}

/* ---- The module ---- */

static bool append(void *context, const void *bytes, size_t len)
{
    trm_table_part *self = context;
    if (self->appended == TRM_OK)
        self->appended = trm_part_writer_put_record(self->attempt->part[self->output], bytes, len, "", 0,
                                                    &self->attempt->err);
    return self->appended == TRM_OK;
}

static void heed(const trm_table_part *self, const char *wrong)
{
    if (self->appended != TRM_OK)
        trm_attempt_escape(self->attempt, self->appended);
    if (wrong)
        trm_refuse_input(&self->attempt->task, "the output cannot be written as Parquet: %s", wrong);
}

static void load_module(trm_attempt *attempt)
{
    char path[TRM_MODULE_PATH_BYTES];
    trm_err why = {0};
    void *handle = NULL;
    if (trm_writer_module_find(path, TRM_MODULE_PARQUET, &why) == TRM_OK)
        handle = trm_module_open(path, &why);
    if (handle)
        module = dlsym(handle, "trm_module_table_writer");
    if (!module)
        trm_attempt_escape(
            attempt, trm_err_set(&attempt->err, TRM_EINPUT,
                                 "the module that writes Parquet does not load (%s): make its libraries "
                                 "available on every host, or raise --memory if it is small",
                                 why.text));
}

static void need_file(trm_table_part *self)
{
    static const char *const codecs[TRM_PACK_LAST + 1] = {[TRM_PACK_GZIP] = "gzip", [TRM_PACK_ZSTD] = "zstd"};
    const trm_executor_env *env = self->attempt->env;
    if (self->file)
        return;
    if (!module)
        load_module(self->attempt);
    for (const trm_table_column *it = self->column; it < self->end; it++)
        check_utf8(self, it->type.name, (trm_string){it->type.name, strlen(it->type.name)});
    trm_stored_table table = {
        self->stored, (size_t)(self->end - self->column), codecs[env->spec->pack], MODULE_BYTES_MAX, append,
        self};
    /* A power of 2, so that shares that differ a little give the same file. */
    while (table.memory_bytes > trm_format_share(env) / 4 / self->attempt->shape->outputs)
        table.memory_bytes /= 2;
    heed(self, module->create(&self->file, &table));
}

void trm_table_part_flush(trm_table_part *self)
{
    assert(self->next == self->column);
    bool is_first = !self->file;
    need_file(self);
    for (trm_table_column *it = self->column; it < self->end; it++) {
        self->batch[it - self->column].missing = it->has_missing ? it->missing : NULL;
        if (it->is_text)
            complete_texts(self, it);
        else
            check_numbers(self, it);
        if (it->is_text && is_first)
            doubt_numerals(self, it);
    }
    heed(self, module->write(self->file, self->batch, self->rows));
    for (trm_table_column *it = self->column; it < self->end; it++) {
        memset(it->missing, false, self->rows);
        it->has_missing = false;
        trm_writer_reset(&it->bytes);
    }
    self->rows = self->text_bytes = 0;
}

void trm_table_part_finish(trm_table_part *self)
{
    trm_table_part_flush(self);
    heed(self, module->finish(self->file));
}
