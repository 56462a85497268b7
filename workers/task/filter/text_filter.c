/* See text_filter.h. */
#include "workers/task/filter/text_filter.h"

#include <ctype.h>
#include <stdlib.h>

static trm_status prepare(trm_text_filter *self, trm_input_table *table, trm_err *err)
{
    for (size_t i = 0; i < self->where.count; i++) {
        trm_comparison *test = &self->test[i];
        *test = (trm_comparison){
            .where = &self->where.at[i], .is_untyped = true, .path = table->first.file->path};
        if (trm_input_table_find(table, &self->column[i], &test->part, test->where->column, err) != TRM_OK)
            return trm_conditions_blame(&self->where, i, err);
        trm_status status = trm_comparison_prepare(test, &(trm_column){.type = TRM_COLUMN_TEXT}, err);
        if (status != TRM_OK)
            return status;
    }
    return TRM_OK;
}

void trm_attempt_prepare_filter(trm_attempt *self, unsigned source)
{
    if (!self->reader.rules[trm_attempt_source_in_plan(self, source)].needs_filter)
        return;
    trm_input_table *table = trm_attempt_table(self, source);
    if (table->filter || !table->first.file)
        return;
    trm_text_filter *made = calloc(1, sizeof *made);
    if (!made)
        trm_attempt_lack_memory(self);
    trm_conditions_of(&made->where, self->env->spec, self->env->metadata, table->source);
    table->prefers_names = !(self->env->rules & TRM_RULE_POSITIONS); /* the user has typed these */
    trm_status status = prepare(made, table, &self->err);
    if (status != TRM_OK) {
        free(made);
        trm_attempt_escape(self, status);
    }
    table->filter = made;
    trm_layout_close(&table->own); /* it may have been matched by position, which a name rules out */
}

/* Whether the cell may be a number with a decimal comma, thousands separators or a typographic minus. */
static bool may_be_marked(const trm_comparison *test, trm_field cell, trm_relation relation, bool has_points)
{
    if (test->how != TRM_COMPARE_NUMERALS || relation == TRM_IS_MISSING)
        return false;
    return !has_points || (relation > TRM_IS_GREATER && !isalpha((unsigned char)*cell.data));
}

static bool matches(trm_attempt *self, const trm_comparison *test, trm_field cell)
{
    double number;
    bool has_points = !cell.comma && !cell.unsure && trm_decimal_mark(self->env) != ',';
    cell.len -= cell.len && cell.data[cell.len - 1] == '\r';
    trm_relation relation = trm_comparison_of_text(test, cell);
    if (may_be_marked(test, cell, relation, has_points) && trm_field_try_f64(&self->task, &cell, &number))
        relation = trm_comparison_of_text(test, trm_field_number(&self->task, &cell));
    if (relation == TRM_IS_INCOMPARABLE) {
        trm_err why;
        trm_comparison_refuse(test, cell, &why);
        trm_attempt_reject(self, "%s", why.text);
    }
    return relation & test->where->accepts;
}

static bool judge_row(trm_attempt *self, const trm_text_filter *filter)
{
    const trm_record *record = &self->reader.record;
    if (trm_line_is_skipped(TRM_READ_BLANKS, self->reader.head.separator, record->data, record->len))
        return false;
    const trm_parsed *row = trm_attempt_split_record(self, record);
    for (size_t i = 0; i < filter->where.count; i++) {
        if (filter->column[i] >= row->width)
            trm_attempt_reject(self,
                               "no field %u for --where in \"%.80s\" (use --records csv or --separator if it "
                               "has another separator)",
                               filter->column[i] + 1, record->data);
        if (!matches(self, &filter->test[i], row->all[filter->column[i]]))
            return false;
    }
    return true;
}

/* Makes each line the record in turn, and moves those that match to the front. */
static bool judge_block(trm_attempt *self, const trm_text_filter *filter)
{
    trm_record *record = &self->reader.record;
    const trm_record block = *record;
    char *to = block.data, *const end = block.data + block.len;
    for (char *line = block.data, *next; line < end; line = next) {
        char *newline = memchr(line, '\n', (size_t)(end - line)), *stop = newline ? newline : end;
        next = stop + (newline != NULL);
        stop -= stop > line && stop[-1] == '\r';
        const char ending = *stop;
        *stop = 0;
        record->data = line;
        record->len = (size_t)(stop - line);
        trm_record_reader_pinpoint(&self->reader, line);
        bool is_kept = judge_row(self, filter);
        *stop = ending;
        if (is_kept)
            to = (char *)memmove(to, line, (size_t)(next - line)) + (next - line);
    }
    *to = 0;
    *record = block;
    record->len = (size_t)(to - block.data);
    self->reader.pinpointed = false;
    return record->len;
}

bool trm_attempt_judge_record(trm_attempt *self)
{
    trm_record_reader *reader = &self->reader;
    if (reader->typed && reader->typed->own->raw.text_rows.fault)
        trm_attempt_reject(self, "%s", reader->typed->own->raw.text_rows.fault);
    if (reader->typed)
        return true;
    const trm_text_filter *filter = self->tables->of[reader->record.source].filter;
    bool is_kept = reader->lines ? judge_row(self, filter) : judge_block(self, filter);
    reader->records_in -= !is_kept;
    return is_kept;
}

size_t trm_attempt_judge_cells(const trm_attempt *self, bool *keep, size_t condition, const trm_string *cells,
                               size_t count)
{
    const trm_input_table *table = &self->tables->of[self->task.source];
    const trm_comparison *test = &table->filter->test[condition];
    const trm_file_head *head = &table->own.head;
    uint64_t bit = trm_column_bit(trm_input_table_in_file(table, table->filter->column[condition]));
    bool has_points = !((head->commas | head->unsure) & bit) && trm_decimal_mark(self->env) != ',';
    for (size_t i = 0; i < count; i++) {
        trm_field cell = {.data = cells[i].data, .len = cells[i].len};
        if (!keep[i])
            continue;
        trm_relation relation = trm_comparison_of_text(test, cell);
        if (relation == TRM_IS_INCOMPARABLE || may_be_marked(test, cell, relation, has_points))
            return i;
        keep[i] = relation & test->where->accepts;
    }
    return count;
}
