/* Formats rows and records as the job reads them, or as --format asks. */
#include "workers/task/tables/input_table.h"

/* The job's last source of files; its first source if it has none. */
static unsigned model_source(const trm_attempt *self)
{
    unsigned source = self->shape->sources - 1;
    while (source && self->about->data[source])
        source--;
    return source;
}

static trm_dialect dialect_of(trm_attempt *self)
{
    trm_tables *tables = trm_attempt_tables(self);
    if (!tables->written && self->job->in[model_source(self)].fields)
        tables->written = trm_attempt_table(self, model_source(self));
    return tables->written ? tables->written->first.dialect : (trm_dialect){.separator = '\t'};
}

trm_dialect trm_attempt_written_dialect(trm_attempt *self)
{
    return dialect_of(self);
}

trm_field trm_join(trm_task *task, const trm_field *fields, size_t count)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_dialect dialect = dialect_of(self);
    trm_writer *out = &self->tables->joined;
    bool fits = trm_dialect_join(dialect, fields, count, out);
    if (!trm_writer_ok(out))
        trm_attempt_lack_memory(self);
    if (!fits)
        trm_attempt_reject(self, "a field of the row \"%.80s\" contains the separator: use --records csv",
                           (char *)out->data);
    return (trm_field){.data = (char *)out->data, .len = out->len};
}

size_t trm_spell_number(trm_task *task, char *text, size_t len)
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_spec *spec = self->env->spec;
    trm_dialect dialect = dialect_of(self);
    const trm_input_table *table = self->tables->written;
    if (spec->format || spec->written || trm_decimal_mark(self->env) == '.' || !table ||
        self->env->rules & TRM_RULE_PLAIN_NUMBERS)
        return len;
    if (!trm_decimal_mark(self->env) && (dialect.separator != ';' || !table->first.head.unsure))
        return len;
    if (trm_number_marked((trm_field){.data = text, .len = len}, '.') == TRM_MARKED_EITHER)
        text[len++] = '0';
    char *point = memchr(text, '.', len);
    if (point && trm_decimal_mark(self->env) == ',' && (dialect.quotes || dialect.separator != ','))
        *point = ',';
    return len;
}

static trm_status put_converted(trm_attempt *self, trm_part_writer *part, const char *data, size_t len)
{
    trm_dialect dialect = dialect_of(self);
    trm_splitter *fields = &self->tables->converted;
    trm_split_result result = trm_splitter_split(fields, dialect, data, len);
    if (result == TRM_SPLIT_NO_MEMORY)
        trm_attempt_lack_memory(self);
    if (result != TRM_SPLIT_DONE)
        trm_attempt_reject(self, "--format cannot convert the row \"%.*s\": field %zu has a stray quote",
                           trm_shown_len(len), data, fields->count + 1);
    return trm_part_writer_put_columns(part, fields->field, fields->count, &self->err);
}

trm_status trm_attempt_put_record(trm_attempt *self, trm_part_writer *part, const char *data, size_t len)
{
    if (self->env->spec->format)
        return put_converted(self, part, data, len);
    const trm_source *in = &self->job->in[model_source(self)];
    const char *end = in->end ? in->end : "\n";
    size_t end_len = in->bytes ? 0 : in->end && *end ? strlen(end) : 1;
    return trm_part_writer_put_record(part, data, len, end, end_len, &self->err);
}
