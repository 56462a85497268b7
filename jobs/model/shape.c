#include "jobs/model/shape.h"

#include <ctype.h>
#include <string.h>

#define OUTPUT_NAME_BYTES 64u

bool trm_is_plain_name(const char *name, size_t bytes_max)
{
    if (!isalnum((unsigned char)name[0]) || strlen(name) >= bytes_max)
        return false;
    for (; *name; name++)
        if (!isalnum((unsigned char)*name) && !strchr("_-.", *name))
            return false;
    return true;
}

static trm_status parse(trm_row *row, const trm_job *job, const char *text, const char *what, unsigned number,
                        trm_err *err)
{
    trm_status status = trm_row_parse(row, text, err);
    if (status != TRM_OK)
        trm_err_wrap(err, "job '%s': %s %u", job->name, what, number);
    return status;
}

static trm_status refuse_open_key(const trm_job *job, trm_err *err)
{
    return trm_err_set(err, TRM_EJOB,
                       "job '%s': only a value's row may have '*': give the key's numbers a count",
                       job->name);
}

/* A job without .key takes the key of the first data set that it reads without a map. */
static trm_status read_key(const trm_shape *self, trm_row *row, const trm_job *job, const trm_data_sets *data,
                           trm_err *err)
{
    uint32_t as_it_is = 0;
    while (as_it_is < self->sources && job->in[as_it_is].map)
        as_it_is++;
    if (!job->key && as_it_is < self->sources) {
        *row = data->at[self->data[as_it_is] - 1].key;
        return TRM_OK;
    }
    trm_status status = trm_row_parse(row, job->key ? job->key : "s", err);
    if (status != TRM_OK)
        trm_err_wrap(err, "job '%s': its key", job->name);
    else if (row->open)
        return refuse_open_key(job, err);
    else if (row->numbers > TRM_KEY_BYTES_MAX / 8)
        return trm_err_set(err, TRM_EJOB, "job '%s': a key of %u numbers exceeds the limit of %u bytes",
                           job->name, row->numbers, TRM_KEY_BYTES_MAX);
    return status;
}

/* ---- Sources -------------------------------------------------------------------------------- */

static bool is_unused(const void *bytes, size_t len)
{
    const char *at = bytes;
    while (len && !*at)
        at++, len--;
    return len == 0;
}

/* Returns 1 + the data set's index, or 0 if there is none of that name. */
static uint8_t find_data(const trm_data_sets *self, const char *name)
{
    for (uint32_t i = 0; self && name && i < self->count; i++)
        if (strcmp(self->at[i].name, name) == 0)
            return (uint8_t)(i + 1);
    return 0;
}

/* `fold` is NULL unless the reader is a source without a map. */
static void add_reader(trm_data_set *self, void (*fold)(void *into, const void *value))
{
    self->fold = !self->readers || self->fold == fold ? fold : NULL;
    self->readers++;
}

static trm_status count_sources(trm_shape *self, const trm_job *job, trm_data_sets *data, trm_err *err)
{
    self->sources = TRM_SOURCES_MAX;
    while (self->sources && is_unused(&job->in[self->sources - 1], sizeof job->in[0]))
        self->sources--;
    for (uint32_t i = 0; i < self->sources; i++) {
        self->data[i] = find_data(data, job->in[i].from);
        if (self->data[i])
            add_reader(&data->at[self->data[i] - 1], job->in[i].map ? NULL : job->in[i].fold);
        else if (!job->in[i].map && job->in[i].from)
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': source %u has no map, and no job of this program writes a data set "
                               "'%.80s'",
                               job->name, i, job->in[i].from);
        else if (!job->in[i].map)
            return trm_err_set(err, TRM_EJOB, "job '%s': source %u has no map", job->name, i);
        if (!job->in[i].map && (job->in[i].setup || job->in[i].cleanup))
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': source %u has no map, so its setup and cleanup would never run: "
                               "give it one, or leave them out",
                               job->name, i);
        self->reads_pairs |= !job->in[i].map;
    }
    for (uint32_t i = 0; i < TRM_SIDES_MAX; i++) {
        self->side[i] = find_data(data, job->side[i]);
        if (self->side[i])
            add_reader(&data->at[self->side[i] - 1], NULL);
    }
    return self->sources
               ? TRM_OK
               : trm_err_set(err, TRM_EJOB, "job '%s' has no source: .in = {{.map = …}}", job->name);
}

static trm_status check_fold(const trm_shape *self, const trm_job *job, uint32_t source, trm_err *err)
{
    const trm_source *in = &job->in[source];
    const trm_row *row = &self->value[source];
    if (in->fold && in->combine)
        return trm_err_set(err, TRM_EJOB, "job '%s': source %u has a fold and a combine: choose one",
                           job->name, source);
    if (!in->fold || (row->pieces && !row->text && !row->marks))
        return TRM_OK;
    return trm_err_set(err, TRM_EJOB,
                       "job '%s': source %u has a fold, so its .value must be a row of numbers without "
                       "marks, such as \"u\", \"100f\" or \"*f\"",
                       job->name, source);
}

static trm_status read_value(trm_shape *self, const trm_job *job, uint32_t source, const trm_data_sets *data,
                             trm_err *err)
{
    const trm_source *in = &job->in[source];
    trm_row *row = &self->value[source];
    if (in->map || in->value) {
        trm_status status = parse(row, job, in->value ? in->value : "s", "the value of source", source, err);
        if (status != TRM_OK || in->map)
            return status;
    }
    const trm_data_set *of = &data->at[self->data[source] - 1];
    if (!trm_row_same(&self->key, &of->key) || (in->value && !trm_row_same(row, &of->value)))
        return trm_err_set(
            err, TRM_EJOB,
            "job '%s': source %u has no map, so its pairs have the rows of the data set '%.80s': "
            "leave out .key and .value, or give it a map",
            job->name, source, of->name);
    *row = of->value;
    return TRM_OK;
}

/* The values of all sources arrive in one order. */
static trm_status check_marks(trm_shape *self, const trm_job *job, trm_err *err)
{
    uint32_t first = 0;
    while (first < self->sources && !self->value[first].marks)
        first++;
    self->by_source = first + 1 >= self->sources;
    for (uint32_t i = first + 1; i < self->sources; i++)
        if (self->value[i].marks && !trm_row_same_marks(&self->value[first], &self->value[i]))
            return trm_err_set(
                err, TRM_EJOB,
                "job '%s': sources %u and %u mark different numbers of their values, but a key's values "
                "arrive in one order: mark the same, or those of one source only",
                job->name, first, i);
    return TRM_OK;
}

/* Without a reduce the pairs of all sources end up in one table. */
static trm_status check_alike(const trm_shape *self, const trm_job *job, trm_err *err)
{
    for (uint32_t i = 1; i < self->sources && !job->reduce; i++)
        if (!trm_row_same(&self->value[0], &self->value[i]) || job->in[0].fold != job->in[i].fold ||
            job->in[0].combine != job->in[i].combine)
            return trm_err_set(
                err, TRM_EJOB,
                "job '%s' has no reduce, so all its sources must have the same .value, .fold and "
                ".combine; source %u differs",
                job->name, i);
    return TRM_OK;
}

/* ---- Outputs -------------------------------------------------------------------------------- */

static trm_status check_file(const trm_job *job, uint32_t output, trm_err *err)
{
    const char *file = job->out[output].file;
    if (file && (!trm_is_plain_name(file, OUTPUT_NAME_BYTES) || strncmp(file, "part-", 5) == 0))
        return trm_err_set(
            err, TRM_EJOB,
            "job '%s': output %u: .file names a directory with letters, digits, '_', '-' and '.', "
            "which begins with a letter or a digit, and not with \"part-\": not '%.80s'",
            job->name, output, file);
    for (uint32_t i = 0; i < output; i++)
        if (!file == !job->out[i].file && (!file || strcmp(file, job->out[i].file) == 0))
            return trm_err_set(err, TRM_EJOB, "job '%s': outputs %u and %u need different names: .file = …",
                               job->name, i, output);
    return TRM_OK;
}

static trm_status check_data(const trm_job *job, uint32_t output, trm_err *err)
{
    const trm_output *out = &job->out[output];
    if (!out->to != !job->out[0].to)
        return trm_err_set(err, TRM_EJOB,
                           "job '%s': outputs 0 and %u mix a data set (.to) and files: use a separate job to "
                           "write the files",
                           job->name, output);
    if (out->to && (out->file || out->format || !trm_is_plain_name(out->to, OUTPUT_NAME_BYTES)))
        return trm_err_set(err, TRM_EJOB,
                           "job '%s': output %u: .to may contain only letters, digits, '_', '-' and '.', and "
                           "cannot be combined with .file or .format",
                           job->name, output);
    return TRM_OK;
}

static trm_status add_data(trm_shape *self, const trm_job *job, uint32_t output, trm_data_sets *data,
                           trm_err *err)
{
    const trm_row *key = &self->out_key[output], *value = &self->out_value[output];
    uint8_t before = find_data(data, job->out[output].to);
    self->writes[output] = before ? before - 1 : (uint8_t)data->count;
    if (before &&
        (!trm_row_same(key, &data->at[before - 1].key) || !trm_row_same(value, &data->at[before - 1].value)))
        return trm_err_set(
            err, TRM_EJOB,
            "job '%s': output %u: another job writes the data set '%.80s' with other rows: both "
            "must have the same .key and .value",
            job->name, output, job->out[output].to);
    if (before)
        return TRM_OK;
    if (data->count == TRM_DATA_SETS_MAX)
        return trm_err_set(err, TRM_EJOB, "a program may have up to %u data sets", TRM_DATA_SETS_MAX);
    data->at[data->count++] = (trm_data_set){.name = job->out[output].to, .key = *key, .value = *value};
    return TRM_OK;
}

static trm_status read_output(trm_shape *self, const trm_job *job, uint32_t output, trm_err *err)
{
    const trm_output *out = &job->out[output];
    trm_row *key = &self->out_key[output], *value = &self->out_value[output];
    if ((unsigned)out->format > TRM_RECORDS)
        return trm_err_set(err, TRM_EJOB, "job '%s': output %u: there is no format %u", job->name, output,
                           (unsigned)out->format);
    trm_status status = check_data(job, output, err);
    if (status == TRM_OK && !out->to)
        status = check_file(job, output, err);
    *key = self->key;
    if (status == TRM_OK && out->key)
        status = parse(key, job, out->key, "the key of output", output, err);
    if (status == TRM_OK && key->open)
        return refuse_open_key(job, err);
    *value = job->reduce || output ? (trm_row){.text = true} : self->value[0];
    if (status == TRM_OK && out->value)
        status = parse(value, job, out->value, "the value of output", output, err);
    bool as_emitted = trm_row_same(key, &self->key) && trm_row_same(value, &self->value[0]);
    if (status == TRM_OK && !job->reduce && output == 0 && !as_emitted)
        return trm_err_set(
            err, TRM_EJOB,
            "job '%s' has no reduce, so output 0 gets the pairs as they are: leave out its .key "
            "and .value",
            job->name);
    return status;
}

static trm_status take_dense(const trm_shape *self, const trm_job *job, trm_data_sets *data, trm_err *err)
{
    bool has_integers = trm_row_is_integer(&self->key);
    for (uint32_t i = 0; self->writes_data && i < self->outputs; i++) {
        data->at[self->writes[i]].is_dense = trm_row_is_integer(&self->out_key[i]);
        has_integers |= data->at[self->writes[i]].is_dense;
    }
    data->has_dense_job = true;
    if (!has_integers)
        return trm_err_set(err, TRM_EJOB,
                           "job '%s' is .dense, so its keys must be integers: give it .key = \"u\"",
                           job->name);
    return TRM_OK;
}

trm_status trm_shape_of(trm_shape *self, const trm_job *job, trm_data_sets *data, trm_err *err)
{
    trm_data_sets none = {0};
    trm_shape shape = {.writes_data = job->out[0].to != NULL};
    data = data ? data : &none;
    trm_status status = count_sources(&shape, job, data, err);
    if (status == TRM_OK)
        status = read_key(&shape, &shape.key, job, data, err);
    for (uint32_t i = 0; i < shape.sources && status == TRM_OK; i++) {
        status = read_value(&shape, job, i, data, err);
        if (status == TRM_OK)
            status = check_fold(&shape, job, i, err);
    }
    if (status == TRM_OK)
        status = check_marks(&shape, job, err);
    if (status == TRM_OK)
        status = check_alike(&shape, job, err);
    for (uint32_t i = 0; i < shape.sources && job->sorted && status == TRM_OK; i++)
        if (shape.data[i])
            status =
                trm_err_set(err, TRM_EJOB,
                            "job '%s' is .sorted, so all its sources must be files: source %u is a data set",
                            job->name, i);
    shape.map_only = !job->reduce && !job->in[0].fold && !job->in[0].combine && !job->sorted &&
                     !shape.reads_pairs && !shape.writes_data;
    shape.outputs = TRM_OUTPUTS_MAX;
    while (shape.outputs > 1 && is_unused(&job->out[shape.outputs - 1], sizeof job->out[0]))
        shape.outputs--;
    for (uint32_t i = 0; i < shape.outputs && status == TRM_OK; i++)
        status = read_output(&shape, job, i, err);
    if (status == TRM_OK && shape.writes_data && !job->reduce && shape.outputs > 1)
        status =
            trm_err_set(err, TRM_EJOB,
                        "job '%s' has no reduce, so all its pairs go to output 0: leave out the other data "
                        "sets, or write a reduce that calls trm_emit_to",
                        job->name);
    for (uint32_t i = 0; i < shape.outputs && shape.writes_data && status == TRM_OK; i++)
        status = add_data(&shape, job, i, data, err);
    if (status == TRM_OK && job->dense)
        status = take_dense(&shape, job, data, err);
    if (status == TRM_OK)
        *self = shape;
    return status;
}

/* ---- Several jobs ------------------------------------------------------------------------------- */

bool trm_job_writes(const trm_job *job, const char *name)
{
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        if (job->out[i].to && strcmp(job->out[i].to, name) == 0)
            return true;
    return false;
}

/* name_read returns the name of a job's source or side input, or NULL if it has none. */
#define READ_MAX (TRM_SOURCES_MAX + TRM_SIDES_MAX)
static const char *name_read(const trm_job *job, uint32_t number)
{
    return number < TRM_SOURCES_MAX ? job->in[number].from : job->side[number - TRM_SOURCES_MAX];
}

static bool reads_any_of(const trm_job *reader, const trm_job *writer)
{
    for (uint32_t i = 0; i < READ_MAX; i++)
        if (name_read(reader, i) && trm_job_writes(writer, name_read(reader, i)))
            return true;
    return false;
}

static trm_status check_written_once(const trm_job *const *jobs, uint32_t count, bool again, trm_err *err)
{
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t output = 0; output < TRM_OUTPUTS_MAX; output++) {
            const char *name = jobs[i]->out[output].to;
            bool twice = false;
            for (uint32_t before = 0; before < output && name; before++)
                twice |= jobs[i]->out[before].to && strcmp(jobs[i]->out[before].to, name) == 0;
            for (uint32_t other = 0; other < i && name && !again; other++)
                twice |= trm_job_writes(jobs[other], name);
            if (twice)
                return trm_err_set(err, TRM_EJOB, "job '%s': the data set '%.80s' is written twice",
                                   jobs[i]->name, name);
        }
    return TRM_OK;
}

/* Whether the job reads a data set whose writers are all still unplaced (from `at` on). */
static bool waits_for_first(const trm_job *const *jobs, uint32_t job, uint32_t at, uint32_t count)
{
    for (uint32_t i = 0; i < READ_MAX; i++) {
        const char *name = name_read(jobs[job], i);
        bool before = false, later = false;
        for (uint32_t other = 0; name && other < count; other++)
            *(other < at ? &before : &later) |= trm_job_writes(jobs[other], name);
        if (later && !before)
            return true;
    }
    return false;
}

/* Returns the first job from `at` on that depends on no unplaced job, or `count` if there is none. */
static uint32_t find_ready(const trm_job *const *jobs, uint32_t at, uint32_t count, bool again)
{
    for (uint32_t i = at; i < count; i++) {
        bool waits = again && waits_for_first(jobs, i, at, count);
        for (uint32_t other = at; other < count && !waits && !again; other++)
            waits = reads_any_of(jobs[i], jobs[other]);
        if (!waits)
            return i;
    }
    return count;
}

trm_status trm_jobs_order(const trm_job **jobs, uint32_t count, bool again, trm_err *err)
{
    trm_status status = check_written_once(jobs, count, again, err);
    for (uint32_t at = 0; at < count && status == TRM_OK; at++) {
        uint32_t next = find_ready(jobs, at, count, again);
        if (next == count && again)
            return trm_err_set(err, TRM_EJOB,
                               "job '%s' is part of a cycle that no job starts: add a job that writes its "
                               "data set first; for an empty one, "
                               "use .input = TRM_NONE and emit nothing",
                               jobs[at]->name);
        if (next == count)
            return trm_err_set(
                err, TRM_EJOB,
                "job '%s' is part of a cycle: it reads a data set that depends on its own output",
                jobs[at]->name);
        const trm_job *ready = jobs[next];
        memmove(jobs + at + 1, jobs + at, (next - at) * sizeof *jobs);
        jobs[at] = ready;
    }
    return status;
}
