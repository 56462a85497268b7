/* The headers of a table's files: reads them, finds columns by name, and matches one file to another. */
#include "workers/task/tables/input_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define COMPARED_FILES 32u /* files whose headers every executor checks before its first record */
#define COLUMNS_MAX (1u << 20)
#define NO_COLUMN UINT32_MAX
#define TWO_COLUMNS (UINT32_MAX - 1)

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of an input");
}

void trm_layout_close(trm_layout *self)
{
    free(self->header);
    trm_splitter_close(&self->names);
    *self = (trm_layout){0};
}

/* Spreadsheets pad a title with separators. */
static bool is_title(const trm_splitter *names)
{
    for (size_t i = 1; i < names->count; i++)
        if (names->field[i].len)
            return false;
    return names->count > 1;
}

static trm_status split_header(trm_layout *self, trm_err *err)
{
    trm_split_result result =
        trm_splitter_split(&self->names, self->dialect, self->header, strlen(self->header));
    if (result == TRM_SPLIT_NO_MEMORY)
        return no_memory(err);
    if (result != TRM_SPLIT_DONE)
        return trm_err_set(
            err, TRM_ETEXT, "the header of input '%s' has a stray quote in column %zu: \"%.80s\"; %s",
            self->file->path, self->names.count + 1, self->header,
            trm_line_advice(self->header, strlen(self->header), "correct it, or set --separator"));
    if (!self->head.typed && is_title(&self->names))
        return trm_err_set(
            err, TRM_ETEXT,
            "the header of input '%s' looks like a title: \"%.80s\"; use --skip-lines N to skip "
            "the lines above the column names",
            self->file->path, self->header);
    trm_layout_index_names(self);
    return TRM_OK;
}

trm_status trm_layout_read(trm_layout *self, trm_attempt *attempt, const trm_input_table *table,
                           const trm_plan_file *file)
{
    trm_layout_close(self);
    trm_status status =
        trm_record_reader_look(&attempt->reader, attempt->env->plan, table->source, file, &self->head,
                               table->rules->header ? &self->header : NULL, &attempt->err);
    if (status != TRM_OK)
        return status == TRM_EOF ? TRM_OK : status;
    self->file = file;
    self->dialect = (trm_dialect){self->head.separator, table->rules->csv || self->head.quotes};
    if (self->header && attempt->env->plan->source[table->source].form.form == TRM_FORM_BLOCK)
        self->header[strcspn(self->header, "\r\n")] = 0;
    return self->header ? split_header(self, &attempt->err) : TRM_OK;
}

/* ---- Names --------------------------------------------------------------------------------------------- */

/* A header may be marked as a comment, as in "# x,y". */
static trm_field bare_name(trm_field name)
{
    size_t mark = name.len > 1 && (*name.data == '#' || *name.data == '%') && !name.column;
    return trm_field_trim((trm_field){.data = name.data + mark, .len = name.len - mark});
}

static bool is_same(trm_field one, trm_field other, bool loosely)
{
    if (!loosely)
        return one.len == other.len && memcmp(one.data, other.data, one.len) == 0;
    one = bare_name(one);
    other = bare_name(other);
    return one.len == other.len && strncasecmp(one.data, other.data, one.len) == 0;
}

/* Prefers the exact name to one in another case or with blanks around it. */
static uint32_t find_name(const trm_splitter *names, trm_field name)
{
    uint32_t found = NO_COLUMN;
    for (int loosely = 0; loosely < 2 && found == NO_COLUMN; loosely++)
        for (uint32_t i = 0; i < names->count; i++)
            if (is_same(names->field[i], name, loosely))
                found = found == NO_COLUMN ? i : TWO_COLUMNS;
    return found;
}

static trm_status find_column(trm_input_table *self, trm_field name, uint32_t *column, trm_err *err)
{
    const trm_layout *first = &self->first;
    uint64_t number = 0;
    bool numbered = trm_read_u64(name.data, name.len, &number);
    bool ragged = self->rules->reading & TRM_READ_RAGGED && !first->header;
    uint32_t named = find_name(&first->names, name);
    if (numbered && self->prefers_names && named < TWO_COLUMNS && named + 1 != number) {
        numbered = false;
        if (number && number <= first->names.count)
            self->overruled = (uint32_t)number;
    }
    if (numbered && number && (ragged || number <= (first->header ? first->names.count : COLUMNS_MAX))) {
        *column = (uint32_t)(number < COLUMNS_MAX ? number : COLUMNS_MAX) - 1;
        return TRM_OK;
    }
    if (!self->rules->header)
        return trm_err_set(err, TRM_ETEXT,
                           "there is no field '%.*s': number fields from 1, or use --header to name them",
                           trm_shown_len(name.len), name.data);
    self->has_names = true;
    *column = first->header ? named : 0; /* an input without records has any name */
    if (*column == TWO_COLUMNS)
        return trm_err_set(err, TRM_ETEXT, "input '%s' has two columns '%.*s': choose one by its number",
                           first->file->path, trm_shown_len(name.len), name.data);
    if (*column == NO_COLUMN && first->head.typed)
        return trm_err_set(err, TRM_ETEXT, "input '%s' has no column '%.*s': choose among %.400s%s",
                           first->file->path, trm_shown_len(name.len), name.data, first->header,
                           self->absent_advice);
    if (*column == NO_COLUMN && trm_line_is_json(first->header, strlen(first->header)))
        return trm_err_set(err, TRM_ETEXT, "'%s' has no column '%.*s'; " TRM_JSON_ADVICE, first->file->path,
                           trm_shown_len(name.len), name.data);
    if (*column == NO_COLUMN)
        return trm_err_set(err, TRM_ETEXT, "input '%s' has no column '%.*s': its header is \"%.300s\"%s",
                           first->file->path, trm_shown_len(name.len), name.data, first->header,
                           first->names.count > 1 ? " (--skip-lines N skips lines above it)"
                           : self->rules->csv     ? "; set --separator, or skip a title with --skip-lines N"
                                              : "; use --records csv or --separator, or skip a title with "
                                                "--skip-lines N");
    return TRM_OK;
}

/* ---- Ranges -------------------------------------------------------------------------------------------- */

typedef struct column_range {
    uint32_t first, last;
} column_range;

static bool is_column(const trm_input_table *self, trm_field name)
{
    uint64_t number = 0;
    size_t most = self->first.header ? self->first.names.count : COLUMNS_MAX;
    if (trm_read_u64(name.data, name.len, &number) && number && number <= most)
        return true;
    return name.len && find_name(&self->first.names, name) != NO_COLUMN;
}

trm_status trm_input_table_find(trm_input_table *self, uint32_t *column, trm_date_part *part, trm_field name,
                                trm_err *err)
{
    trm_field base = name;
    *part = trm_date_part_take(&base);
    if (is_column(self, name) || !is_column(self, base))
        *part = TRM_DATE_WHOLE;
    return find_column(self, *part ? base : name, column, err);
}

/* Gives a part of a date its name beyond those of the header. */
static trm_status add_derived(trm_input_table *self, trm_derived made, trm_err *err)
{
    trm_splitter *names = &self->first.names;
    size_t width = names->count;
    if (trm_input_table_derived(self, made.column))
        return TRM_OK;
    if (self->derived_count == TRM_DERIVED_MAX)
        return trm_err_set(err, TRM_ETEXT, "the fields have more than %u parts of dates: choose fewer",
                           TRM_DERIVED_MAX);
    if (made.column >= width + self->hidden)
        self->hidden = made.column + 1 - width;
    if (!trm_splitter_reserve(names, width + self->hidden))
        return no_memory(err);
    trm_derived *kept = &self->derived[self->derived_count++];
    *kept = made;
    names->field[made.column] =
        (trm_field){.data = kept->name, .len = strlen(kept->name), .column = made.column};
    return TRM_OK;
}

static const trm_derived *find_derived(const trm_derived *list, size_t count, trm_field name)
{
    for (size_t i = 0; i < count; i++)
        if (is_same((trm_field){.data = list[i].name, .len = strlen(list[i].name)}, trm_field_trim(name),
                    false))
            return &list[i];
    return NULL;
}

/* Finds a column, a list, or a part of the dates in one. */
static trm_status find_field(trm_input_table *self, trm_field name, uint32_t *column, trm_err *err)
{
    const trm_typed_names *typed = self->typed_names;
    const trm_derived *known = typed ? find_derived(typed->derived, typed->derived_count, name)
                                     : find_derived(self->derived, self->derived_count, name);
    bool is_list = known && !known->part; /* the header has its name too, as a column that no row shows */
    if (!self->first.header || (is_column(self, name) && !is_list) || (typed && !known))
        return find_column(self, name, column, err);
    trm_derived made = {.column = (uint32_t)(self->first.names.count + self->hidden)};
    trm_status status = TRM_OK;
    if (known)
        made = (trm_derived){.column = known->column, .part = known->part};
    else
        status = trm_input_table_find(self, &made.base, &made.part, name, err);
    snprintf(made.name, sizeof made.name, "%.*s", (int)name.len, name.data);
    *column = made.column;
    return status == TRM_OK ? add_derived(self, made, err) : status;
}

/* IL-2 is rather a name that is missing than a range. */
static bool are_alike(const trm_input_table *self, trm_field one, trm_field other)
{
    uint64_t number;
    if (trm_read_u64(one.data, one.len, &number) && trm_read_u64(other.data, other.len, &number))
        return true;
    return find_name(&self->first.names, one) != NO_COLUMN &&
           find_name(&self->first.names, other) != NO_COLUMN;
}

/* Returns in how many ways the item is two columns with `mark` between them, and sets `ends` to the last. */
static unsigned split_range(const trm_input_table *self, trm_field ends[2], trm_field item, char mark)
{
    unsigned ways = 0;
    for (size_t at = 0; at < item.len; at++) {
        trm_field before = {.data = item.data, .len = at},
                  after = {.data = item.data + at + 1, .len = item.len - at - 1};
        if (item.data[at] != mark || !is_column(self, before) || !is_column(self, after))
            continue;
        if (mark == '-' && !are_alike(self, before, after))
            continue;
        ends[0] = before;
        ends[1] = after;
        ways++;
    }
    return ways;
}

/* A number is taken as a name only if the other end is one too: under "id,1,2,3", 2-4 are positions. */
static trm_status find_ends(trm_input_table *self, column_range *out, const trm_field ends[2], trm_err *err)
{
    bool prefers_names = self->prefers_names;
    for (int i = 0; i < 2; i++)
        self->prefers_names &= find_name(&self->first.names, ends[i]) != NO_COLUMN;
    trm_status status = find_column(self, ends[0], &out->first, err);
    if (status == TRM_OK)
        status = find_column(self, ends[1], &out->last, err);
    self->prefers_names = prefers_names;
    return status;
}

/* A separator at the end of each line would give a matrix a column of NaN. A value there is refused. */
static void leave_out_empty_end(trm_input_table *self, column_range *all, const trm_splitter *first_line)
{
    while (self->rules->whole && !self->first.head.typed && all->last && !first_line->field[all->last].len)
        self->allowed = all->last--;
}

/* Without a header, the first row tells how many columns there are. */
static trm_status find_all(trm_input_table *self, trm_attempt *attempt, column_range *out)
{
    const trm_layout *first = &self->first;
    trm_layout row = {0};
    *out = (column_range){0, first->header ? (uint32_t)first->names.count - 1 : 0};
    leave_out_empty_end(self, out, &first->names);
    if (first->header || !first->file)
        return TRM_OK;
    trm_status status = trm_record_reader_look(&attempt->reader, attempt->env->plan, self->source,
                                               first->file, &row.head, &row.header, &attempt->err);
    if (status != TRM_OK)
        return status;
    trm_split_result result = trm_splitter_split(&row.names, first->dialect, row.header, strlen(row.header));
    if (result != TRM_SPLIT_DONE) /* trm_fields takes a stray quote as text, or reports it */
        result = trm_splitter_split(&row.names, (trm_dialect){.separator = first->dialect.separator},
                                    row.header, strlen(row.header));
    out->last = (uint32_t)row.names.count - 1;
    self->allowed = row.names.count;
    if (result == TRM_SPLIT_DONE)
        leave_out_empty_end(self, out, &row.names);
    trm_layout_close(&row);
    return result == TRM_SPLIT_DONE ? TRM_OK : no_memory(&attempt->err);
}

/* Finds the columns of one item of a list. */
static trm_status find_range(trm_input_table *self, trm_attempt *attempt, column_range *out, trm_field item)
{
    trm_err *err = &attempt->err;
    trm_field ends[2] = {item, item};
    bool has_any_name = self->rules->header && !self->first.header;
    bool is_name = has_any_name || find_name(&self->first.names, item) != NO_COLUMN;
    if (!is_name && item.len == 1 && *item.data == '*')
        return find_all(self, attempt, out);
    unsigned ways = 0;
    for (const char *mark = ":-"; *mark && !ways && !is_name; mark++)
        ways = split_range(self, ends, item, *mark);
    if (!ways) {
        trm_status status = find_field(self, item, &out->first, err);
        out->last = out->first;
        return status;
    }
    if (ways > 1)
        return trm_err_set(err, TRM_ETEXT,
                           "'%.*s' can mean several ranges of columns: write FIRST:LAST, or their numbers",
                           trm_shown_len(item.len), item.data);
    trm_status status = find_ends(self, out, ends, err);
    if (status == TRM_OK && out->first > out->last)
        return trm_err_set(err, TRM_ETEXT,
                           "the range '%.*s' runs backwards, from field %u to field %u: swap its ends",
                           trm_shown_len(item.len), item.data, out->first + 1, out->last + 1);
    return status;
}

/* Appends the range to the `count` fields of self->asked. */
static trm_status ask_for(trm_input_table *self, size_t *count, column_range range, trm_err *err)
{
    size_t end = *count + range.last - range.first + 1;
    if (end > COLUMNS_MAX)
        return trm_err_set(err, TRM_ETEXT, "the list of fields has more than %u columns: choose fewer",
                           COLUMNS_MAX);
    trm_field *asked = realloc(self->asked, (end + 1) * sizeof *asked);
    if (!asked)
        return no_memory(err);
    self->asked = asked;
    for (uint32_t column = range.first; column <= range.last; column++) {
        trm_field *field = &asked[(*count)++];
        *field = (trm_field){.data = "", .column = column, .missing = true};
        if (self->first.header)
            *field = self->first.names.field[column];
        field->continues = column > range.first;
    }
    asked[end] = (trm_field){0};
    if (range.last >= self->needed && !trm_input_table_derived(self, range.last))
        self->needed = range.last + 1;
    return TRM_OK;
}

/* Returns the names of a source that reads arrays by whole rows, or NULL. */
static const trm_typed_names *names_of_rows(const trm_input_table *self, const trm_attempt *attempt)
{
    const trm_typed_table *typed = attempt->reader.typed_tables[self->source];
    if (!self->rules->whole || !self->first.head.typed || !typed->names.lead)
        return NULL;
    return &typed->names;
}

static bool is_by_position(const trm_input_table *self, trm_field item)
{
    for (size_t i = 0; i < item.len; i++)
        if (!strchr("0123456789-:*", item.data[i]))
            return false;
    return find_name(&self->first.names, item) == NO_COLUMN;
}

/* The first positions are the axes, and a row of indexes would pass for data. */
static trm_status ask_for_arrays(trm_input_table *self, size_t *count, const trm_typed_names *names,
                                 trm_field item, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!self->takes_all_arrays && (item.len != 1 || *item.data != '*'))
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' is read by whole rows, so it has no field '%.*s': name its variables, "
                           "such as '%.100s', or give *",
                           self->first.file->path, trm_shown_len(item.len), item.data, names->lead->name);
    for (uint32_t i = 0; i < names->all.count && status == TRM_OK; i++)
        if (names->are_axes_chosen || trm_axis_of_column(names, i) == TRM_NOT_FOUND)
            status = ask_for(self, count, (column_range){i, i}, err);
    return status;
}

static trm_status choose_columns(trm_input_table *self, trm_attempt *attempt, const char *fields)
{
    trm_err *err = &attempt->err;
    trm_splitter *chosen = &self->chosen;
    trm_field list = {.data = fields, .len = strlen(fields)};
    bool one_name = strchr(fields, ',') && find_name(&self->first.names, list) != NO_COLUMN;
    trm_split_result result =
        trm_splitter_split(chosen, (trm_dialect){one_name ? 0 : ',', !one_name}, fields, list.len);
    if (result != TRM_SPLIT_DONE && result != TRM_SPLIT_NO_MEMORY)
        return trm_err_set(err, TRM_ETEXT, "the list of fields has a stray quote: %.200s", fields);
    chosen->count = list.len ? chosen->count : 0;
    free(self->asked);
    if (result != TRM_SPLIT_DONE || !(self->asked = calloc(1, sizeof *self->asked)))
        return no_memory(err);
    self->needed = self->hidden = self->derived_count = 0;
    if (self->first.head.typed && attempt->env->plan->source[self->source].typed == TRM_TYPED_ALL)
        self->typed_names = &attempt->reader.typed_tables[self->source]->names;
    self->allowed = SIZE_MAX;
    size_t count = 0;
    const trm_typed_names *arrays = names_of_rows(self, attempt);
    bool has_arrays = false;
    for (size_t i = 0; i < chosen->count; i++) {
        column_range range = {0};
        trm_status status = TRM_OK;
        if (!arrays || !is_by_position(self, chosen->field[i])) {
            status = find_range(self, attempt, &range, chosen->field[i]);
            if (status == TRM_OK)
                status = ask_for(self, &count, range, err);
        } else if (!has_arrays || !self->takes_all_arrays) {
            status = ask_for_arrays(self, &count, arrays, chosen->field[i], err);
            has_arrays = true;
        }
        if (status != TRM_OK)
            return status;
    }
    if (chosen->count > count)
        chosen->count = count;
    return trm_splitter_pad(chosen, count) ? TRM_OK : no_memory(err);
}

/* ---- Other files --------------------------------------------------------------------------------------- */

/* Columns with the same name keep their order. */
static bool match_columns(const trm_splitter *first, const trm_splitter *own, uint32_t *order, bool *taken)
{
    for (uint32_t i = 0; i < first->count; i++) {
        uint32_t at =
            i < own->count && !taken[i] && is_same(first->field[i], own->field[i], false) ? i : NO_COLUMN;
        for (int loosely = 0; loosely < 2; loosely++)
            for (uint32_t other = 0; other < own->count && at == NO_COLUMN; other++)
                at =
                    !taken[other] && is_same(first->field[i], own->field[other], loosely) ? other : NO_COLUMN;
        if (at == NO_COLUMN)
            return false;
        taken[order[i] = at] = true;
    }
    return first->count == own->count;
}

/* Other names, such as jan and feb, may stand for the same column, as long as no name has moved. A number in
 * place of a word shows a file without a header. */
static bool match_positions(const trm_splitter *first, const trm_splitter *own, uint32_t *order)
{
    if (first->count != own->count)
        return false;
    for (uint32_t i = 0; i < first->count; i++) {
        order[i] = i;
        if (trm_cell_of(own->field[i]) == TRM_CELL_NUMBER && trm_cell_of(first->field[i]) == TRM_CELL_TEXT)
            return false;
        if (!is_same(first->field[i], own->field[i], true) && find_name(own, first->field[i]) != NO_COLUMN)
            return false;
    }
    return true;
}

static trm_status match_headers(trm_input_table *self, trm_err *err)
{
    const trm_layout *first = &self->first, *own = &self->own;
    bool *taken = calloc(own->names.count, sizeof *taken);
    if (!self->order)
        self->order = calloc(first->names.count, sizeof *self->order);
    bool enough = taken && self->order,
         same = enough && match_columns(&first->names, &own->names, self->order, taken);
    free(taken);
    if (!enough)
        return no_memory(err);
    self->renames = !same && !self->has_names && match_positions(&first->names, &own->names, self->order);
    if (!same && !self->renames)
        return trm_err_set(err, TRM_ETEXT,
                           "the inputs have different columns: '%s' has \"%.200s\", but '%s' has \"%.200s\"; "
                           "give them the same names, run the job on each, or go by position with "
                           "--skip-lines 1 in place of --header",
                           first->file->path, first->header, own->file->path, own->header);
    for (uint32_t i = 0; i < first->names.count; i++)
        self->rearranges |= self->order[i] != i;
    return TRM_OK;
}

trm_status trm_input_table_turn_to(trm_input_table *self, trm_attempt *attempt, const trm_plan_file *file)
{
    trm_layout *own = &self->own;
    trm_status status = trm_layout_read(own, attempt, self, file);
    if (status == TRM_OK && own->file && own->head.rival && (self->chosen.count || self->rules->needs_filter))
        status = trm_file_head_refuse_rival(&own->head, file->path, &attempt->err);
    self->rearranges = own->dialect.separator != self->first.dialect.separator;
    if (status == TRM_OK && own->file && own->header && self->first.file)
        status = match_headers(self, &attempt->err);
    if (status != TRM_OK)
        trm_layout_close(own);
    return status;
}

trm_status trm_input_table_prepare(trm_input_table *self, trm_attempt *attempt, const char *fields)
{
    const trm_plan *plan = attempt->env->plan;
    trm_layout *first = &self->first;
    uint32_t file = trm_plan_first_file(plan, self->source), end = plan->source[self->source].files_end;
    trm_status status = TRM_OK;
    trm_layout_close(first);
    for (; file < end && status == TRM_OK && !first->file; file++)
        status = trm_layout_read(first, attempt, self, &plan->files[file]);
    if (!first->file)
        first->dialect = (trm_dialect){self->rules->separators[0], self->rules->csv};
    if (first->file && first->head.typed)
        self->absent_advice = trm_absent_advice(&attempt->reader.formats, first->file);
    if (status == TRM_OK)
        status = choose_columns(self, attempt, fields);
    if (plan->source[self->source].typed) /* such files cost more to open, and their reader compares them */
        end = file;
    for (uint32_t i = file; first->header && i < end && i - file < COMPARED_FILES && status == TRM_OK; i++)
        status = trm_input_table_turn_to(self, attempt, &plan->files[i]);
    self->row = self->columns = (trm_parsed){.field = self->asked,
                                             .count = self->chosen.count,
                                             .all = first->names.field,
                                             .width = first->names.count,
                                             .line = first->header,
                                             .len = first->header ? strlen(first->header) : 0,
                                             .separator = first->dialect.separator,
                                             .quoted = first->names.quoted,
                                             .is_table = self->rules->reading & TRM_READ_BLANKS};
    self->row.field = self->chosen.field;
    self->ready = status == TRM_OK;
    return status;
}
