/* See conditions.h. */
#include "config.h"

#include "jobs/plan/conditions.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct scanner {
    const char *at, *end;
} scanner;

static bool is_among(char byte, const char *set)
{
    return byte && strchr(set, byte);
}

static void skip_blanks(scanner *self)
{
    while (self->at < self->end && is_among(*self->at, " \t"))
        self->at++;
}

static unsigned take_operator(scanner *self)
{
    static const struct {
        const char *text;
        unsigned accepts;
    } operators[] = {{"==", TRM_IS_EQUAL},
                     {"!=", TRM_IS_LESS | TRM_IS_GREATER | TRM_IS_UNEQUAL},
                     {"<=", TRM_IS_LESS | TRM_IS_EQUAL},
                     {">=", TRM_IS_GREATER | TRM_IS_EQUAL},
                     {"=", TRM_IS_EQUAL},
                     {"<", TRM_IS_LESS},
                     {">", TRM_IS_GREATER}};
    for (size_t i = 0; i < sizeof operators / sizeof operators[0]; i++) {
        size_t len = strlen(operators[i].text);
        if (len <= (size_t)(self->end - self->at) && memcmp(self->at, operators[i].text, len) == 0) {
            self->at += len;
            return operators[i].accepts;
        }
    }
    return 0;
}

/* Takes text in quotes, or up to an operator. Returns false if there is none. */
static bool take_operand(scanner *self, trm_field *out, bool *is_quoted)
{
    skip_blanks(self);
    const char *begin = self->at;
    *is_quoted = begin < self->end && is_among(*begin, "\"'");
    if (*is_quoted) {
        const char *close = memchr(begin + 1, *begin, (size_t)(self->end - begin - 1));
        if (!close)
            return false;
        *out = (trm_field){.data = begin + 1, .len = (size_t)(close - begin - 1)};
        self->at = close + 1;
        skip_blanks(self);
        return true;
    }
    while (self->at < self->end && !is_among(*self->at, "=!<>"))
        self->at++;
    *out = (trm_field){.data = begin, .len = (size_t)(self->at - begin)};
    while (out->len && is_among(begin[out->len - 1], " \t"))
        out->len--;
    return out->len;
}

/* With `!=`, all rows would match such a text. With `=`, none does, and the job warns. */
static bool may_exclude_list(const trm_where *self)
{
    static const char *const marks[] = {",", " and ", " or ", "“", "‘"};
    if (self->is_quoted || !(self->accepts & TRM_IS_UNEQUAL))
        return false;
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (memmem(self->constant.data, self->constant.len, marks[i], strlen(marks[i])))
            return true;
    return false;
}

trm_status trm_where_parse(trm_where *self, trm_string text, trm_err *err)
{
    scanner rest = {text.data, text.data + text.len};
    trm_where read = {.text = text};
    if (memchr(text.data, '\n', text.len))
        return trm_err_set(err, TRM_EUSAGE, "--where takes one line: repeat it for each condition");
    if (take_operand(&rest, &read.column, &read.is_quoted) && read.column.len)
        read.accepts = take_operator(&rest);
    if (!read.accepts || !take_operand(&rest, &read.constant, &read.is_quoted))
        return trm_err_set(err, TRM_EUSAGE,
                           "--where takes a column, one of = != < <= > >= and a constant, not '%.*s': write "
                           "it as in --where 'price>=10'",
                           (int)text.len, text.data);
    if (rest.at < rest.end || may_exclude_list(&read))
        return trm_err_set(
            err, TRM_EUSAGE,
            "--where takes one comparison, not '%.*s': there is no \"and\", no \"or\" and no list, so "
            "repeat it for each condition that must hold, or put the constant in double quotes",
            (int)text.len, text.data);
    *self = read;
    return TRM_OK;
}

trm_status trm_conditions_add(trm_spec *spec, const char *text, trm_err *err)
{
    trm_where parsed;
    size_t len = 0, count = 0, more = strlen(text) + sizeof "\n";
    trm_status status = trm_where_parse(&parsed, (trm_string){text, strlen(text)}, err);
    if (status != TRM_OK)
        return status;
    for (; spec->where && spec->where[len]; len++)
        count += spec->where[len] == '\n';
    if (count == TRM_CONDITIONS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--where is given more than %u times", TRM_CONDITIONS_MAX);
    char *all = realloc(spec->where, len + more);
    if (!all)
        return trm_err_set(err, TRM_ENOMEM, "no memory for --where");
    snprintf(all + len, more, "%s\n", text);
    spec->where = all;
    return TRM_OK;
}

/* Removes the name of an input from the start of the column, and returns it; or NULL. */
static const char *take_input(trm_field *column, const trm_metadata *metadata)
{
    for (uint32_t i = 0; i < metadata->sources_count; i++) {
        const char *name = metadata->source[i].from;
        size_t len = strlen(name);
        if (column->len <= len + 1 || memcmp(column->data, name, len) != 0 || column->data[len] != '.')
            continue;
        column->data += len + 1;
        column->len -= len + 1;
        return name;
    }
    return NULL;
}

void trm_conditions_of(trm_conditions *out, const trm_spec *spec, const trm_metadata *metadata,
                       uint32_t source)
{
    out->count = 0;
    out->input = NULL;
    if (!spec->where || source >= metadata->sources_count ||
        metadata->source[source].form.form == TRM_FORM_NONE)
        return;
    const char *own = metadata->source[source].from;
    for (uint32_t i = 0; i < metadata->sources_count; i++)
        if (strcmp(metadata->source[i].from, own) != 0)
            out->input = own;
    for (const char *at = spec->where; *at; at += strcspn(at, "\n") + 1) {
        trm_err unused;
        trm_where next = {0};
        trm_status status = trm_where_parse(&next, (trm_string){at, strcspn(at, "\n")}, &unused);
        assert(status == TRM_OK && out->count < TRM_CONDITIONS_MAX);
        const char *input = out->input || *own ? take_input(&next.column, metadata) : NULL;
        if (!input || strcmp(input, own) == 0)
            out->at[out->count++] = next;
    }
}

trm_status trm_conditions_check(const trm_spec *spec, const trm_metadata *metadata, trm_err *err)
{
    bool applies = !spec->where;
    for (uint32_t i = 0; i < metadata->sources_count; i++) {
        trm_conditions own;
        uint32_t form = metadata->source[i].form.form;
        trm_conditions_of(&own, spec, metadata, i);
        applies |= own.count > 0;
        if (own.count && form > TRM_FORM_BLOCK && form != TRM_FORM_CSV)
            return trm_err_set(err, TRM_EUSAGE,
                               "--where chooses rows, but job '%s' reads other records: leave it out",
                               metadata->name);
    }
    if (!applies)
        return trm_err_set(err, TRM_EUSAGE, "job '%s' reads no files: leave out --where", metadata->name);
    return TRM_OK;
}

trm_status trm_conditions_blame(const trm_conditions *self, size_t index, trm_err *err)
{
    const trm_where *where = &self->at[index];
    const trm_err cause = *err;
    return trm_err_set(err, TRM_ETEXT, "--where '%.*s': %s%s", (int)where->text.len, where->text.data,
                       cause.text, self->input ? "; INPUT.COLUMN filters only the input of that name" : "");
}
