/* trm_batch_lines and trm_batch_join of trireme.h: the rows of a batch, or some of their fields, as text. */
#include "workers/task/tables/batch_state.h"

#include "workers/input/field_copy.h"

#define COPY_BYTES 16u

const trm_string *trm_batch_lines(trm_task *task)
{
    const trm_batches *batches = trm_attempt_current_batches(trm_attempt_of(task), 0);
    if (!(trm_attempt_of(task)->job->in[task->source].reading & TRM_READ_WHOLE_ROWS))
        trm_attempt_reject(trm_attempt_of(task),
                           "trm_batch_lines needs TRM_READ_WHOLE_ROWS in the source's .reading");
    return batches->is_verbatim ? batches->line : NULL;
}

static void *room_in(trm_attempt *self, trm_writer *memory, size_t bytes)
{
    trm_writer_reset(memory);
    void *room = trm_writer_extend(memory, bytes);
    if (!room)
        trm_attempt_lack_memory(self);
    return room;
}

static bool are_neighbours(const trm_batch_column *own, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (own[i].in_file != own->in_file + i)
            return false;
    return true;
}

/* The columns to join. */
typedef struct joining {
    const trm_column *column;
    const trm_string **text; /* of each */
    size_t count, rows;
    char separator;
} joining;

static void span_neighbours(trm_string *out, joining of)
{
    const trm_string *first = of.text[0], *last = of.text[of.count - 1];
    for (size_t row = 0; row < of.rows; row++)
        out[row] = (trm_string){first[row].data, (size_t)(last[row].data - first[row].data) + last[row].len};
}

/* Enough for fields that consist of quotes. */
static size_t joined_bytes_max(joining of)
{
    size_t bytes = 0;
    for (size_t i = 0; i < of.count; i++)
        for (const trm_string *cell = of.text[i], *end = cell + of.rows; cell < end; cell++)
            bytes += cell->len;
    return 2 * bytes + 3 * of.count * of.rows + COPY_BYTES;
}

/* For cells that are followed by padding and need no quotes. */
static void join_verbatim(trm_string *out, char *to, joining of)
{
    for (size_t row = 0; row < of.rows; row++) {
        const char *begin = to;
        for (size_t i = 0; i < of.count; i++) {
            trm_string cell = of.text[i][row];
            if (__builtin_expect(cell.len <= COPY_BYTES, 1))
                memcpy(to, cell.data, COPY_BYTES);
            else
                memcpy(to, cell.data, cell.len);
            to += cell.len;
            *to++ = of.separator;
        }
        out[row] = (trm_string){begin, (size_t)(to - begin) - 1};
    }
}

static size_t join_with_quotes(trm_attempt *self, trm_batches *batches, char *to, joining of, size_t row)
{
    uint64_t offset = self->reader.record.offset;
    size_t rows = self->reader.batch_rows;
    trm_field *fields = room_in(self, &batches->joined[TRM_JOINED_FIELDS], of.count * sizeof *fields);
    for (size_t i = 0; i < of.count; i++)
        fields[i] = trm_batch_field(&self->task, &of.column[i], row);
    trm_field joined = trm_join(&self->task, fields, of.count);
    trm_record_reader_point(&self->reader, offset, rows);
    memcpy(to, joined.data, joined.len);
    return joined.len;
}

static void join_any(trm_attempt *self, trm_batches *batches, trm_string *out, char *to, joining of)
{
    for (size_t row = 0; row < of.rows; to += out[row++].len) {
        uint64_t may_need_quotes = of.count == 1;
        size_t len = 0;
        for (size_t i = 0; i < of.count; i++) {
            trm_string cell = of.text[i][row];
            may_need_quotes |= trm_field_copy(to + len, cell, of.separator);
            len += cell.len;
            to[len++] = of.separator;
        }
        out[row] = (trm_string){to, len - 1};
        if (may_need_quotes)
            out[row].len = join_with_quotes(self, batches, to, of, row);
    }
}

const trm_string *trm_batch_join(trm_task *task, const trm_column *column, size_t count)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_batches *batches = trm_attempt_current_batches(self, 0);
    if (!count || count > batches->batch.count)
        trm_attempt_reject(self,
                           "trm_batch_join was given %zu columns, but takes from 1 to the %zu of .fields",
                           count, batches->batch.count);
    trm_dialect written = trm_attempt_written_dialect(self),
                read = self->tables->of[task->source].own.dialect;
    joining of = {column,
                  room_in(self, &batches->joined[TRM_JOINED_COLUMNS], count * sizeof(const trm_string *)),
                  count, batches->batch.rows, written.separator};
    for (size_t i = 0; i < count; i++)
        of.text[i] = trm_column_text(task, &column[i]);
    trm_string *out = room_in(self, &batches->joined[TRM_JOINED_ROWS], of.rows * sizeof *out);
    bool is_verbatim = batches->is_verbatim && count > 1 && written.separator == read.separator &&
                       written.quotes == read.quotes;
    if (is_verbatim && are_neighbours(&batches->own[trm_attempt_column_number(self, column)], count)) {
        span_neighbours(out, of);
        return out;
    }
    char *text = room_in(self, &batches->joined[TRM_JOINED_TEXT], joined_bytes_max(of));
    if (is_verbatim)
        join_verbatim(out, text, of);
    else
        join_any(self, batches, out, text, of);
    return out;
}
