/* The functions of jobs/trireme_private.h for an output in Parquet. Cells travel through the shuffle in the
 * output's types, and equal cells have equal bytes:
 *
 *     null      255
 *     number    its length, 1 to 8 · so many low bytes of its bits in zigzag form
 *     text      its length below 254, or 254 and u32 · its bytes */
#include "workers/task/outputs/table_part.h"

#include "jobs/trireme_private.h"
#include "workers/sort/key.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#define TAG_NULL 255u
#define TAG_LONG 254u
#define CELL_BYTES_MAX 9u /* without a text's own */
#define ROWS_MAX 512u
#define PACKED_BYTES_MAX (256u << 10) /* unless one row has more */

typedef struct converted {
    uint64_t word[ROWS_MAX];
    trm_string text[ROWS_MAX];
    bool missing[ROWS_MAX];
    char digits[][TRM_VALUE_TEXT_BYTES]; /* by row for a column of text; else one */
} converted;

bool trm_private_has_types(trm_task *task)
{
    return trm_attempt_of(task)->env->spec->written == TRM_WRITES_PARQUET;
}

void trm_private_add_column(trm_task *task, const char *type, unsigned source, uint32_t column)
{
    trm_table_part *table = trm_table_part_of(trm_attempt_of(task), 0);
    trm_table_column *added = trm_table_part_add_column(table);
    if (!type)
        trm_table_part_inherit(table, added, source, column);
    else if (!trm_column_type_parse(&added->type, type, strlen(type)))
        trm_attempt_reject(table->attempt, "there is no type '%s'", type);
}

const trm_column *trm_private_output_columns(trm_task *task)
{
    return trm_table_part_ready(trm_attempt_of(task), 0)->batch;
}

trm_string trm_private_text_or_mark(const trm_column *column, size_t row)
{
    return trm_text_or_mark(column, row, true);
}

/* ---- Packing ---- */

/* Goes through text, so that the value is the one that a job on records would write. */
static void convert(trm_table_part *table, trm_table_column *to, trm_column *column, size_t rows,
                    bool in_array)
{
    if (!to->converted)
        to->converted =
            malloc(sizeof(converted) + (size_t)(to->is_text ? ROWS_MAX : 1) * TRM_VALUE_TEXT_BYTES);
    converted *out = to->converted;
    if (!out)
        trm_attempt_lack_memory(table->attempt);
    for (size_t row = 0; row < rows; row++) {
        char *digits = out->digits[to->is_text ? row : 0];
        if (column->type == TRM_COLUMN_TEXT)
            out->text[row] = column->text[row];
        else
            out->text[row] = (trm_string){digits, trm_value_text(digits, column, row, in_array)};
        if (!to->is_text)
            out->word[row] = out->text[row].len ? trm_table_part_parse(table, to, out->text[row]) : 0;
        out->missing[row] = !out->text[row].len;
    }
    *column = (trm_column){
        .type = to->type.type, .scale = to->type.scale, .u64 = out->word, .missing = out->missing};
    if (to->is_text)
        column->text = out->text;
}

static void take_column(trm_table_part *table, size_t number, const trm_column *from, size_t first,
                        size_t rows)
{
    const trm_typed_table *typed = table->attempt->reader.typed;
    trm_table_column *to = &table->column[number];
    trm_column *column = &table->packed_columns[number];
    *column = (trm_column){.type = from->type, .scale = from->scale};
    if (from->type == TRM_COLUMN_TEXT)
        column->text = from->text + first;
    else
        column->u64 = from->u64 + first;
    if (from->missing)
        column->missing = from->missing + first;
    bool in_array = typed && typed->text.in_array;
    bool is_same = from->type == to->type.type && (to->is_text || from->scale == to->type.scale);
    if (!is_same || !to->is_inherited || in_array)
        convert(table, to, column, rows, in_array);
}

static size_t measure(const trm_column *columns, size_t count, size_t rows)
{
    size_t bytes = count * rows * CELL_BYTES_MAX + TRM_PAD_BYTES;
    for (const trm_column *it = columns; it < columns + count; it++)
        for (size_t row = 0; it->type == TRM_COLUMN_TEXT && row < rows; row++)
            bytes += it->text[row].len;
    return bytes;
}

static inline uint8_t *pack_text(uint8_t *to, trm_string text)
{
    *to++ = (uint8_t)text.len;
    if (text.len - 1 < sizeof(trm_key16)) {
        trm_key16 words = trm_key16_load(text.data, text.len);
        trm_store_u64(to, words.low);
        trm_store_u64(to + sizeof words.low, words.high);
        return to + text.len;
    }
    if (text.len >= TAG_LONG) {
        to[-1] = TAG_LONG;
        trm_store_u32(to, (uint32_t)text.len);
        to += sizeof(uint32_t);
    }
    memcpy(to, text.data, text.len);
    return to + text.len;
}

static inline uint8_t *pack_cell(uint8_t *to, const trm_column *column, size_t row)
{
    if (column->missing && column->missing[row]) {
        *to = TAG_NULL;
        return to + 1;
    }
    if (column->type == TRM_COLUMN_TEXT)
        return pack_text(to, column->text[row]);
    uint64_t word = trm_load_u64(&column->u64[row]);
    if (column->type == TRM_COLUMN_F64 && isnan(column->f64[row]))
        word = trm_fold_bits(NAN);
    word = word << 1 ^ (0 - (word >> 63));
    unsigned len = (unsigned)(71 - __builtin_clzll(word | 1)) / 8;
    *to = (uint8_t)len;
    trm_store_u64(to + 1, word);
    return to + 1 + len;
}

/* Sets table->packed_columns, and may lower *rows. Returns how many bytes these need at most. */
static size_t take_columns(trm_table_part *table, const trm_column *columns, size_t count, size_t first,
                           size_t *rows)
{
    assert(*rows && count <= (size_t)(table->end - table->column));
    if (*rows > ROWS_MAX)
        *rows = ROWS_MAX;
    for (size_t i = 0; i < count; i++)
        take_column(table, i, &columns[i], first, *rows);
    size_t bytes;
    while ((bytes = measure(table->packed_columns, count, *rows)) > PACKED_BYTES_MAX && *rows > 1)
        *rows /= 2;
    return bytes;
}

const trm_batch *trm_private_pack(trm_task *task, const trm_column *columns, size_t count, size_t first,
                                  size_t rows)
{
    trm_table_part *table = trm_table_part_ready(trm_attempt_of(task), 0);
    trm_column *own = table->packed_columns;
    size_t bytes = take_columns(table, columns, count, first, &rows);
    trm_writer_reset(&table->packed_bytes);
    trm_string *packed = (void *)trm_writer_extend(&table->packed_bytes, rows * sizeof *packed + bytes);
    if (!packed)
        trm_attempt_lack_memory(table->attempt);
    uint8_t *to = (uint8_t *)(packed + rows);
    for (size_t row = 0; row < rows; row++) {
        const uint8_t *begin = to;
        for (const trm_column *it = own; it < own + count; it++)
            to = pack_cell(to, it, row);
        packed[row] = (trm_string){(const char *)begin, (size_t)(to - begin)};
    }
    own[count] = (trm_column){.text = packed};
    table->packed = (trm_batch){.rows = rows, .column = own, .count = count};
    return &table->packed;
}

/* Of the batch, from map's record on. */
static size_t rows_on_offer(const trm_attempt *self)
{
    const trm_record_reader *reader = &self->reader;
    assert(reader->typed && reader->row);
    if (reader->one_line || self->mode == TRM_EMIT_SAMPLE) /* these count single records */
        return 1;
    return reader->typed->own->batch.rows - (reader->row - 1);
}

static void pass_rows(trm_record_reader *reader, size_t rows)
{
    reader->row += rows - 1;
    reader->records_in += rows - 1;
    trm_record_reader_point(reader, reader->record.offset, rows);
}

const trm_batch *trm_private_take_rows(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_record_reader *reader = &self->reader;
    const trm_table_part *table = trm_table_part_ready(self, 0);
    const trm_batch *taken =
        trm_private_pack(task, reader->typed->own->batch.column, (size_t)(table->end - table->column),
                         reader->row - 1, rows_on_offer(self));
    pass_rows(reader, taken->rows);
    return taken;
}

/* ---- Writing ---- */

static inline const uint8_t *unpack_cell(trm_table_part *table, trm_table_column *column, const uint8_t *at)
{
    size_t len = *at++;
    if (len == TAG_NULL) {
        trm_table_part_set_null(table, column);
        return at;
    }
    if (!column->is_text) {
        uint64_t word = trm_load_u64(at) & trm_key_masks[len][0];
        column->word[table->rows] = word >> 1 ^ (0 - (word & 1));
        return at + len;
    }
    if (len == TAG_LONG) {
        len = trm_load_u32(at);
        at += sizeof(uint32_t);
    }
    trm_table_part_set_text(table, column, (trm_string){(const char *)at, len}, TRM_TABLE_COPY_BYTES);
    return at + len;
}

/* Returns the cells with TRM_TABLE_COPY_BYTES readable after them. Reduce mostly gets them in such a place.
 */
static const uint8_t *padded(trm_table_part *table, const void *cells, size_t len)
{
    const trm_rooms *rooms = table->attempt->rooms;
    if (cells == rooms->key || cells == rooms->value)
        return cells;
    trm_writer_reset(&table->packed_bytes);
    uint8_t *copy = trm_writer_extend(&table->packed_bytes, len + TRM_TABLE_COPY_BYTES);
    if (!copy)
        trm_attempt_lack_memory(table->attempt);
    return memcpy(copy, cells, len);
}

void trm_private_put_packed(trm_task *task, const void *cells, size_t len)
{
    trm_attempt *self = trm_attempt_of(task);
    if (!self->pairs_put++)
        trm_attempt_need_part(self, 0);
    trm_table_part *table = self->table[0];
    trm_table_column *column = table->column;
    assert(table->next == column);
    for (const uint8_t *at = padded(table, cells, len), *end = at + len; at < end; column++) {
        assert(column < table->end);
        at = unpack_cell(table, column, at);
    }
    trm_part_writer_count(self->part[0], len);
    trm_table_part_advance(table, column);
}

void trm_private_put_number(trm_task *task, const void *number)
{
    trm_table_part *table = trm_attempt_of(task)->table[0];
    assert(!table->next->is_text);
    table->next->word[table->rows] = trm_load_u64(number);
    trm_table_part_advance(table, table->next + 1);
}

void trm_private_put_field(trm_task *task, const char *text, size_t len)
{
    trm_table_part_put_field(trm_attempt_of(task)->table[0], (trm_string){text, len});
}

/* `readable`: how many bytes may be read at each text. */
static void copy_column(trm_table_part *table, trm_table_column *to, const trm_column *from, size_t rows,
                        size_t readable)
{
    const size_t first = table->rows;
    if (!to->is_text)
        memcpy(to->word + first, from->u64, rows * sizeof *to->word);
    for (size_t row = 0; (to->is_text || from->missing) && row < rows; row++) {
        table->rows = first + row;
        if (from->missing && from->missing[row])
            trm_table_part_set_null(table, to);
        else if (to->is_text)
            trm_table_part_set_text(table, to, from->text[row], readable);
    }
    table->rows = first;
}

void trm_private_copy_rows(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_record_reader *reader = &self->reader;
    trm_attempt_need_part(self, 0);
    trm_table_part *table = trm_table_part_ready(self, 0);
    size_t count = (size_t)(table->end - table->column), rows = rows_on_offer(self);
    if (rows > table->rows_max - table->rows)
        rows = table->rows_max - table->rows;
    size_t bytes = take_columns(table, reader->typed->own->batch.column, count, reader->row - 1, &rows);
    for (size_t i = 0; i < count; i++)
        copy_column(table, &table->column[i], &table->packed_columns[i], rows,
                    table->column[i].is_untyped ? TRM_PAD_BYTES : 0);
    for (size_t row = 0; row < rows; row++)
        trm_part_writer_count(self->part[0], row ? 0 : bytes);
    self->pairs_put += rows;
    pass_rows(reader, rows);
    table->rows += rows - 1;
    trm_table_part_advance(table, table->end);
}
