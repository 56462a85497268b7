/* Notices the header of another table among a file's rows, where `cat` leaves it: in another order or case,
 * or with other columns or separators. It may also be a row, as b,a is under a,b, so it is never left out. */
#include "workers/task/tables/input_table.h"

#include <ctype.h>
#include <strings.h>

/* Numbers are no names: columns 0, 1, 2 may well hold those numbers. */
static bool is_word(trm_field name)
{
    return name.len && !isdigit((unsigned char)*name.data) && *name.data != '-';
}

void trm_layout_index_names(trm_layout *self)
{
    for (const trm_field *name = self->names.field; name < self->names.field + self->names.count; name++)
        if (is_word(*name))
            self->name_marks[trm_name_mark(name)] = true;
}

/* Returns the header's field that equals the cell at *at, and moves past it; or NULL. */
static const trm_field *take_name(const trm_layout *self, const char **at)
{
    trm_field cell = {.data = *at,
                      .len = strcspn(*at, (char[]){',', ';', '\t', '|', self->dialect.separator, 0})};
    *at += cell.len + (cell.data[cell.len] != 0);
    cell = trm_cell_bare(cell);
    if (!is_word(cell) || !trm_layout_may_name(self, &cell))
        return NULL;
    for (const trm_field *name = self->names.field; name < self->names.field + self->names.count; name++)
        if (name->len == cell.len && strncasecmp(name->data, cell.data, cell.len) == 0)
            return name;
    return NULL;
}

bool trm_layout_is_other_header(const trm_layout *self, const char *line)
{
    if (!self->header)
        return false;
    const trm_field *first = take_name(self, &line), *second = first ? take_name(self, &line) : NULL;
    return second && second != first;
}

void trm_layout_warn_of_header(const trm_layout *self, trm_attempt *attempt, const trm_record *record)
{
    if (attempt->env->rules & TRM_RULE_KEEP_HEADERS && strcmp(record->data, self->header) == 0)
        return;
    if (trm_layout_is_other_header(self, record->data) &&
        trm_record_reader_warns(&attempt->reader, TRM_GUESS_OTHER_HEADER))
        trm_warning(&attempt->task,
                    "\"%.80s\" in input '%s' would be read as a row, but " TRM_OTHER_HEADER_ADVICE
                    " [header-as-data]",
                    record->data, record->path);
}
