/* Warns of guesses about a table's file. Every task repeats them, because the attempt that first read the
 * file may not count. */
#include "workers/task/filter/text_filter.h"

static bool is_separator_named(const trm_attempt *attempt, const trm_record *record)
{
    const char *own = attempt->job->in[record->source].separator;
    return attempt->env->spec->separator[0] || (own && strlen(own) == 1);
}

static void warn_of_one_column(const trm_input_table *self, trm_attempt *attempt, const trm_record *record)
{
    trm_text_rules as_csv = *self->rules;
    trm_file_head head;
    trm_err ignored; /* the reader meets the same fault */
    as_csv.csv = true;
    as_csv.separators = ",;\t|";
    if (trm_line_is_json(record->data, record->len)) {
        trm_warning(&attempt->task, "'%s' would be read as a table, but " TRM_JSON_ADVICE " [json-as-table]",
                    record->path);
        return;
    }
    if (memchr(record->data, self->own.dialect.separator, record->len) ||
        !strpbrk(record->data, as_csv.separators))
        return;
    if (trm_file_head_read(&head, &as_csv, self->own.file, attempt->reader.stream.memory_bytes, &ignored) !=
        TRM_OK)
        return;
    if (head.fits && head.separator != trm_decimal_mark(attempt->env))
        trm_warning(
            &attempt->task,
            "input '%s' would be read as one column, but its first lines all have '%c': use --records csv "
            "or --separator to split them, or --separator '\\t' if they are one column [one-column]",
            record->path, head.separator);
}

static void warn_of_points(const trm_input_table *self, trm_attempt *attempt, uint32_t column)
{
    const trm_layout *own = &self->own;
    char decimal = trm_decimal_mark(attempt->env);
    if (!decimal && own->head.doubtful & trm_column_bit(column))
        trm_warning(
            &attempt->task,
            "field %u of input '%s' has numbers like 1.250: give --decimal . if that is a decimal point, "
            "or --decimal , if it separates thousands [decimal-mark]",
            column + 1, own->file->path);
    bool like_text_output = own->dialect.separator == '\t' && !own->head.commas;
    if (decimal == ',' && like_text_output && own->head.either & trm_column_bit(column))
        trm_warning(&attempt->task,
                    "input '%s' shows no decimal comma, and numbers like 1.250 in field %u count as "
                    "thousands: leave out --decimal if it is a job's text output, which has decimal points "
                    "[note]",
                    own->file->path, column + 1);
}

static bool has_points(const trm_file_head *head)
{
    return !head->commas && (head->separator == ',' || head->either);
}

/* Cells are copied as they are, but between the separators of one input. */
static void warn_of_marks(trm_attempt *attempt, const trm_layout *own, const trm_layout *other)
{
    if (!other->file)
        return;
    const trm_layout *commas = own->head.commas ? own : other, *points = own->head.commas ? other : own;
    if (commas->head.commas && has_points(&points->head))
        trm_warning(
            &attempt->task,
            "input '%s' has decimal commas, unlike '%s', and copied cells keep their marks: if the output "
            "mixes them, a job with --decimal , takes its 1.250 for 1250, so convert one input first "
            "[note]",
            commas->file->path, points->file->path);
}

void trm_input_table_warn(const trm_input_table *self, trm_attempt *attempt, const trm_record *record)
{
    const trm_layout *first = &self->first, *own = &self->own;
    if (!first->file || !own->file)
        return;
    if (self->overruled)
        trm_warning(&attempt->task,
                    "%u means the column of that name in input '%s', not the one at that position, which is "
                    "'%.*s': for that, give --rule column-numbers=positions [note]",
                    self->overruled, first->file->path,
                    trm_shown_len(first->names.field[self->overruled - 1].len),
                    first->names.field[self->overruled - 1].data);
    if (self->renames)
        trm_warning(&attempt->task,
                    "the inputs have different column names, so only positions could match them: '%s' has "
                    "\"%.200s\", but '%s' has \"%.200s\" [columns-by-position]",
                    first->file->path, first->header, own->file->path, own->header);
    if (own->head.hides_row)
        trm_warning(&attempt->task,
                    "input '%s' begins with a comment that has the fields of a row: if it is one, move it "
                    "below another row [note]",
                    own->file->path);
    if (own->head.begins_with_note && !(self->rules->reading & TRM_READ_NOTES))
        trm_warning(&attempt->task,
                    "the comments at the start of input '%s' were left out: --rule empty-rows=keep counts "
                    "them [note]",
                    own->file->path);
    bool copies_cells = attempt->job->out[0].format == TRM_RECORDS && !attempt->job->in[record->source].fold;
    for (unsigned source = 0; copies_cells && source < attempt->shape->sources; source++)
        warn_of_marks(attempt, own, &attempt->tables->of[source].first);
    if ((self->chosen.count || self->filter) && attempt->reader.lines && !own->head.typed &&
        !self->rules->names && !is_separator_named(attempt, record))
        warn_of_one_column(self, attempt, record);
    for (size_t i = 0; i < self->chosen.count; i++)
        warn_of_points(self, attempt, trm_input_table_in_file(self, self->asked[i].column));
    for (size_t i = 0; self->filter && i < self->filter->where.count; i++)
        warn_of_points(self, attempt, trm_input_table_in_file(self, self->filter->column[i]));
}
