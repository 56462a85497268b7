#include "jobs/model/metadata.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"

#include <stdio.h>
#include <string.h>

#include "jobs/model/results/counters.h"
#include "jobs/model/declared.h"
#include "jobs/model/stages/stage.h"

static bool is_printable_name(const char *text, size_t bytes_max)
{
    size_t len = strnlen(text, bytes_max);
    if (len == 0 || len == bytes_max)
        return false;
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)text[i] <= ' ' || (unsigned char)text[i] == 0x7f)
            return false;
    return true;
}

trm_status trm_job_check_version(const trm_job *job, trm_err *err)
{
    /* The struct keeps its size in all releases: new fields replace reserved words. */
    if (job->abi < TRM_ABI_OLDEST || job->abi > TRM_ABI || job->bytes != sizeof *job)
        return trm_err_set(err, TRM_EJOB,
                           "the job was compiled with another trireme.h (interface %u, %u bytes; this is "
                           "interface %u, %zu bytes): compile it again",
                           job->abi, job->bytes, TRM_ABI, sizeof *job);
    if (!job->name || !is_printable_name(job->name, TRM_JOB_NAME_BYTES))
        return trm_err_set(err, TRM_EJOB, "the job needs a name of 1 to %u characters without spaces",
                           TRM_JOB_NAME_BYTES - 1);
    return TRM_OK;
}

/* ---- Records ----------------------------------------------------------------------------------- */

bool trm_record_form_valid(const trm_record_form *self)
{
    bool sized =
        self->form == TRM_FORM_LINES || self->form == TRM_FORM_BYTES || self->form == TRM_FORM_SCIENCE;
    uint32_t most = self->form == TRM_FORM_LINES ? TRM_FORM_LINES_MAX : TRM_FORM_BYTES_MAX;
    if (self->form == TRM_FORM_SCIENCE)
        most = TRM_SCIENCE_LAST;
    const char *newline = strchr(self->begin, '\n');
    bool begins = (self->form == TRM_FORM_BEGIN) == (self->begin[0] != 0) && (!newline || !newline[1]);
    return self->form <= TRM_FORM_LAST && sized == (self->size > 0) && self->size <= most &&
           (begins || self->form == TRM_FORM_END);
}

/* Counts the record-format fields that a source sets. */
static unsigned count_forms(const trm_source *in)
{
    return (in->input != TRM_LINE) + (in->lines != 0) + (in->bytes != 0) + (in->begin != NULL) +
           (in->end != NULL);
}

static trm_status read_form(trm_record_form *self, const trm_job *job, uint32_t source, trm_err *err)
{
    static const trm_form plain[] = {TRM_FORM_LINE, TRM_FORM_BLOCK, TRM_FORM_FILE,
                                     TRM_FORM_NONE, TRM_FORM_CSV,   TRM_FORM_PATH};
    const trm_source *in = &job->in[source];
    if (count_forms(in) > 1 || (unsigned)in->input > TRM_FASTQ)
        return trm_err_set(err, TRM_EJOB,
                           "job '%s': source %u must have one of .input, .lines, .bytes, .begin and .end",
                           job->name, source);
    trm_record_form form = {.form = in->input <= TRM_PATH ? plain[in->input] : TRM_FORM_SCIENCE};
    const char *text = in->begin ? in->begin : in->end;
    if (form.form == TRM_FORM_SCIENCE) {
        form.size = in->input - TRM_SDF + TRM_SCIENCE_SDF;
    } else if (in->lines) {
        form.form = TRM_FORM_LINES;
        form.size = in->lines;
    } else if (in->bytes) {
        form.form = TRM_FORM_BYTES;
        form.size = in->bytes > TRM_FORM_BYTES_MAX ? UINT32_MAX : (uint32_t)in->bytes;
    } else if (text) {
        form.form = in->begin ? TRM_FORM_BEGIN : TRM_FORM_END;
        strncpy(form.begin, text, sizeof form.begin - 1);
    }
    if (!trm_record_form_valid(&form) || (text && strlen(text) >= sizeof form.begin))
        return trm_err_set(
            err, TRM_EJOB,
            "job '%s': source %u: .lines may be up to %u, .bytes up to %u, and .begin must have 1 "
            "to %u bytes of one line, .end no more",
            job->name, source, TRM_FORM_LINES_MAX, TRM_FORM_BYTES_MAX, TRM_BEGIN_BYTES - 1);
    *self = form;
    return TRM_OK;
}

void trm_record_form_encode(const trm_record_form *self, trm_writer *out)
{
    trm_put_u8(out, (uint8_t)self->form);
    trm_put_varint(out, self->size);
    trm_put_string(out, self->begin);
}

void trm_record_form_decode(trm_record_form *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->form = trm_get_u8(in);
    self->size = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    trm_get_string(in, self->begin, sizeof self->begin);
    if (!trm_record_form_valid(self))
        trm_reader_fail(in);
}

/* ---- Names ------------------------------------------------------------------------------------- */

/* `input` indexes the sources, followed by the side inputs. */
static const char *input_name(const trm_metadata *self, uint32_t input)
{
    return input < self->sources_count ? self->source[input].from : self->side[input - self->sources_count];
}

/* Validates `name` and copies it to `out`. The command line identifies inputs by name, so it must be unique
 * from source `first` on. */
static trm_status take_input_name(trm_metadata *self, const trm_job *job, char out[TRM_INPUT_NAME_BYTES],
                                  const char *name, uint32_t first, trm_err *err)
{
    const char *shown = name ? name : "";
    if (name && !trm_is_plain_name(name, TRM_INPUT_NAME_BYTES))
        return trm_err_set(
            err, TRM_EJOB,
            "job '%s': an input name may contain only letters, digits, '_', '-' and '.', not '%.80s'",
            job->name, name);
    for (uint32_t i = first; i < self->sources_count + self->sides_count; i++)
        if (strcmp(input_name(self, i), shown) == 0)
            return name ? trm_err_set(err, TRM_EJOB, "job '%s': there are two inputs '%s'", job->name, name)
                        : trm_err_set(err, TRM_EJOB,
                                      "job '%s': only one source may be without a name: .from = \"…\"",
                                      job->name);
    strcpy(out, shown);
    return TRM_OK;
}

/* A list of names must have no gaps. */
static trm_status check_gaps(const trm_job *job, const char *const *names, uint32_t count, const char *list,
                             trm_err *err)
{
    for (uint32_t i = 1; i < count; i++)
        if (names[i] && !names[i - 1])
            return trm_err_set(err, TRM_EJOB, "job '%s': .%s[%u] has no name, and .%s[%u] has one", job->name,
                               list, i - 1, list, i);
    return TRM_OK;
}

/* Several jobs may read the same files. */
static trm_status read_source(trm_metadata *self, const trm_metadata_job *to, const trm_job *job,
                              uint32_t source, trm_err *err)
{
    if (self->sources_count == TRM_SOURCES_MAX)
        return trm_err_set(err, TRM_EJOB, "job '%s': a program may have up to %u sources of files", job->name,
                           TRM_SOURCES_MAX);
    uint32_t number = self->sources_count;
    trm_status status =
        take_input_name(self, job, self->source[number].from, job->in[source].from, to->files, err);
    if (status == TRM_OK)
        status = read_form(&self->source[number].form, job, source, err);
    self->folds &= job->in[source].fold != NULL;
    self->sources_count++;
    bool is_first = number == to->files;
    bool has_none = job->in[source].input == TRM_NONE || self->source[to->files].form.form == TRM_FORM_NONE;
    if (status == TRM_OK && has_none && (!is_first || job->in[source].from))
        status = trm_err_set(
            err, TRM_EJOB,
            "job '%s': a source of TRM_NONE must have no name, and the job's other sources must be data sets",
            job->name);
    return status;
}

static uint32_t find_side(const trm_metadata *self, const char *name)
{
    uint32_t side = 0;
    while (side < self->sides_count && strcmp(self->side[side], name) != 0)
        side++;
    return side;
}

/* Several jobs may read the same side input. */
static trm_status read_sides(trm_metadata *self, trm_metadata_job *to, const trm_job *job,
                             const trm_shape *shape, trm_err *err)
{
    trm_status status = check_gaps(job, job->side, TRM_SIDES_MAX, "side", err);
    uint32_t others = self->sides_count;
    for (uint32_t i = 0; i < TRM_SIDES_MAX && job->side[i] && status == TRM_OK; i++) {
        if (shape->side[i]) {
            to->side[to->sides++] = shape->side[i] - 1;
            continue;
        }
        if (find_side(self, job->side[i]) < others)
            continue;
        if (self->sides_count == TRM_SIDES_MAX)
            return trm_err_set(err, TRM_EJOB, "job '%s': a program may have up to %u side inputs", job->name,
                               TRM_SIDES_MAX);
        status = take_input_name(self, job, self->side[self->sides_count], job->side[i], 0, err);
        self->sides_count++;
    }
    return status;
}

static trm_status read_sources(trm_metadata *self, trm_metadata_job *to, const trm_job *job,
                               const trm_shape *shape, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < shape->sources && status == TRM_OK; i++) {
        to->data[i] = shape->data[i];
        to->maps[i] = job->in[i].map != NULL;
        if (!shape->data[i])
            status = read_source(self, to, job, i, err);
        else if (count_forms(&job->in[i]))
            status =
                trm_err_set(err, TRM_EJOB,
                            "job '%s': source %u reads the data set '%.80s', whose records are pairs: leave "
                            "out .input, .lines, .bytes and .begin",
                            job->name, i, job->in[i].from);
    }
    return status == TRM_OK ? read_sides(self, to, job, shape, err) : status;
}

static bool has_total(const trm_metadata *self, const char *name)
{
    for (uint32_t i = 0; i < self->totals_count; i++)
        if (strcmp(self->totals[i], name) == 0)
            return true;
    return false;
}

/* _SUCCESS has all totals in one object, so a name that an earlier job has taken becomes JOB.NAME. */
static trm_status add_total(trm_metadata *self, const trm_job *job, const char *name, trm_err *err)
{
    char shown[TRM_JOB_NAME_BYTES + TRM_TOTAL_NAME_BYTES];
    strcpy(shown, name);
    if (has_total(self, name))
        snprintf(shown, sizeof shown, "%s.%s", job->name, name);
    if (strlen(shown) >= TRM_TOTAL_NAME_BYTES || has_total(self, shown))
        return trm_err_set(err, TRM_EJOB,
                           "job '%s': another job has a total '%s' too, and '%s' is taken or has more than "
                           "%u characters: rename the total",
                           job->name, name, shown, TRM_TOTAL_NAME_BYTES - 1);
    strcpy(self->totals[self->totals_count++], shown);
    return TRM_OK;
}

static trm_status read_totals(trm_metadata *self, const trm_job *job, trm_err *err)
{
    trm_status status = check_gaps(job, job->totals, TRM_TOTALS_MAX, "totals", err);
    for (uint32_t i = 0; i < TRM_TOTALS_MAX && job->totals[i] && status == TRM_OK; i++) {
        uint32_t number = self->totals_count;
        if (number == TRM_TOTALS_MAX)
            return trm_err_set(err, TRM_EJOB, "job '%s': a program may have up to %u totals", job->name,
                               TRM_TOTALS_MAX);
        if (!is_printable_name(job->totals[i], TRM_TOTAL_NAME_BYTES))
            return trm_err_set(err, TRM_EJOB,
                               "job '%s': the name of total %u must have 1 to %u characters without spaces",
                               job->name, i, TRM_TOTAL_NAME_BYTES - 1);
        for (uint32_t other = 0; other < i; other++)
            if (strcmp(job->totals[other], job->totals[i]) == 0)
                return trm_err_set(err, TRM_EJOB, "job '%s': there are two totals '%s'", job->name,
                                   job->totals[i]);
        for (unsigned counter = 0; counter < TRM_COUNTERS_OF_ALL_JOBS; counter++) /* _SUCCESS has both */
            if (strcmp(trm_counter_name(counter), job->totals[i]) == 0)
                return trm_err_set(
                    err, TRM_EJOB,
                    "job '%s': a total cannot be called '%s': every job has a counter of that name",
                    job->name, job->totals[i]);
        status = add_total(self, job, job->totals[i], err);
    }
    return status;
}

/* ---- Adding a job -------------------------------------------------------------------------------- */

static bool has_reserved(const void *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (words[i])
            return true;
    return false;
}

static bool uses_reserved(const trm_job *job)
{
    bool any = false;
    for (unsigned i = 0; i < TRM_OUTPUTS_MAX; i++)
        any |=
            has_reserved(job->out[i].reserved, sizeof job->out[i].reserved / sizeof job->out[i].reserved[0]);
    return any;
}

/* No two outputs of a program may share a directory. */
static trm_status read_outputs(trm_metadata *self, const trm_job *job, const trm_shape *shape, trm_err *err)
{
    for (uint32_t i = 0; i < shape->outputs && !shape->writes_data; i++) {
        const char *file = job->out[i].file ? job->out[i].file : "";
        if (self->outputs_count == TRM_OUTPUTS_MAX)
            return trm_err_set(err, TRM_EJOB, "job '%s': a program may write files to up to %u directories",
                               job->name, TRM_OUTPUTS_MAX);
        for (uint32_t other = 0; other < self->outputs_count; other++)
            if (strcmp(self->output[other], file) == 0)
                return trm_err_set(err, TRM_EJOB,
                                   "job '%s': output %u: another job writes its files there, too: "
                                   "give one a .file, or pass its result on with .to and .from",
                                   job->name, i);
        strcpy(self->output[self->outputs_count++], file);
    }
    return TRM_OK;
}

/* Returns an upper bound on the program's stages. */
static uint32_t count_stages(const trm_metadata *self)
{
    uint32_t stages = self->sorted ? 2 : 0;
    for (uint32_t i = 0; i < self->jobs_count; i++) {
        stages += !self->job[i].map_only + self->job[i].sides;
        for (uint32_t source = 0; source < self->job[i].sources_count; source++)
            stages += self->job[i].maps[source];
    }
    return stages;
}

trm_status trm_metadata_add(trm_metadata *self, const trm_job *job, const trm_shape *shape, trm_err *err)
{
    trm_metadata all = *self;
    trm_metadata_job added = {.map_only = shape->map_only,
                              .sorted = job->sorted,
                              .by_content = job->by_content,
                              .one_group = !shape->key.numbers && !shape->key.text,
                              .reduces_data = shape->reads_pairs,
                              .sources_count = (uint8_t)shape->sources,
                              .files = (uint8_t)all.sources_count,
                              .data_sets = shape->writes_data ? (uint8_t)shape->outputs : 0,
                              .outputs = (uint8_t)all.outputs_count,
                              .totals = (uint8_t)all.totals_count};
    bool first = !all.jobs_count;
    if (uses_reserved(job))
        return trm_err_set(err, TRM_EJOB, "job '%s': the reserved words must be zero", job->name);
    if (all.jobs_count == TRM_JOBS_MAX)
        return trm_err_set(err, TRM_EJOB, "job '%s': a program may have up to %u jobs", job->name,
                           TRM_JOBS_MAX);
    if (job->sorted && all.sorted)
        return trm_err_set(err, TRM_EJOB, "job '%s': only one job of a program can be .sorted", job->name);
    all.folds |= first;
    trm_status status = read_sources(&all, &added, job, shape, err);
    if (status == TRM_OK)
        status = read_totals(&all, job, err);
    if (status == TRM_OK)
        status = read_outputs(&all, job, shape, err);
    if (status != TRM_OK)
        return status;
    added.outputs_count = (uint8_t)(all.outputs_count - added.outputs);
    added.totals_count = (uint8_t)(all.totals_count - added.totals);
    strcpy(added.name, job->name);
    all.map_only = added.map_only && (first || all.map_only);
    all.one_group = added.one_group && (first || all.one_group);
    memcpy(added.writes, shape->writes, sizeof added.writes);
    all.sorted |= added.sorted;
    all.job[all.jobs_count++] = added;
    strcpy(all.name, job->name);
    if (count_stages(&all) > TRM_STAGES_JOBS_MAX)
        return trm_err_set(err, TRM_EJOB, "job '%s': the program has too many jobs and sources", job->name);
    *self = all;
    return TRM_OK;
}

/* ---- Encoding -------------------------------------------------------------------- */

enum { FLAG_MAP_ONLY = 1, FLAG_FOLDS = 2, FLAG_SORTED = 4, FLAG_ONE_GROUP = 8, FLAG_DRIVER = 16, FLAGS = 31 };

enum { JOB_MAP_ONLY = 1, JOB_SORTED = 2, JOB_ONE_GROUP = 4, JOB_REDUCES_DATA = 8 };
enum { JOB_BY_RECORDS = 16, JOB_COLLECTS = 32, JOB_BY_CONTENT = 64, JOB_FLAGS = 127 };

static void encode_job(const trm_metadata_job *self, trm_writer *out)
{
    trm_put_string(out, self->name);
    trm_put_u8(out,
               (uint8_t)((self->map_only ? JOB_MAP_ONLY : 0) | (self->sorted ? JOB_SORTED : 0) |
                         (self->one_group ? JOB_ONE_GROUP : 0) | (self->reduces_data ? JOB_REDUCES_DATA : 0) |
                         (self->by_records ? JOB_BY_RECORDS : 0) | (self->collects ? JOB_COLLECTS : 0) |
                         (self->by_content ? JOB_BY_CONTENT : 0)));
    trm_put_u8(out, self->sources_count);
    for (uint32_t i = 0; i < self->sources_count; i++)
        trm_put_u8(out, (uint8_t)(2 * self->data[i] + self->maps[i]));
    trm_put_u8(out, self->data_sets);
    trm_put_bytes(out, self->writes, self->data_sets);
    trm_put_u8(out, self->sides);
    trm_put_bytes(out, self->side, self->sides);
    trm_put_u8(out, self->outputs_count);
    trm_put_u8(out, self->totals_count);
}

/* Jobs take consecutive ranges of the program's sources, outputs and totals. `data` is a bit mask of the data
 * sets written so far. */
static void decode_job(trm_metadata *self, uint32_t *data, trm_reader *in)
{
    trm_metadata_job *job = &self->job[self->jobs_count], *before = self->jobs_count ? job - 1 : NULL;
    trm_get_string(in, job->name, sizeof job->name);
    uint8_t flags = trm_get_u8(in);
    job->map_only = flags & JOB_MAP_ONLY;
    job->sorted = flags & JOB_SORTED;
    job->one_group = flags & JOB_ONE_GROUP;
    job->reduces_data = flags & JOB_REDUCES_DATA;
    job->by_records = flags & JOB_BY_RECORDS;
    job->collects = flags & JOB_COLLECTS;
    job->by_content = flags & JOB_BY_CONTENT;
    job->sources_count = (uint8_t)trm_get_varint_max(in, TRM_SOURCES_MAX);
    uint32_t files = before ? before->files : 0;
    for (uint32_t i = 0; before && i < before->sources_count; i++)
        files += !before->data[i];
    job->files = (uint8_t)files;
    for (uint32_t i = 0; i < job->sources_count; i++) {
        uint8_t source = trm_get_u8(in);
        job->data[i] = source / 2;
        job->maps[i] = source % 2;
        bool is_written =
            !job->data[i] || (job->data[i] <= TRM_DATA_SETS_MAX && *data >> (job->data[i] - 1) & 1);
        if (!(is_written || self->has_driver) || job->data[i] > TRM_DATA_SETS_MAX ||
            !(job->data[i] || job->maps[i]) || (!job->maps[i] && !job->reduces_data))
            trm_reader_fail(in);
    }
    job->data_sets = (uint8_t)trm_get_varint_max(in, TRM_OUTPUTS_MAX);
    for (uint32_t i = 0; i < job->data_sets; i++) {
        job->writes[i] = trm_get_u8(in);
        if (job->writes[i] >= TRM_DATA_SETS_MAX)
            trm_reader_fail(in);
        else
            *data |= 1u << job->writes[i];
    }
    job->sides = (uint8_t)trm_get_varint_max(in, TRM_SIDES_MAX);
    for (uint32_t i = 0; i < job->sides; i++) {
        job->side[i] = trm_get_u8(in);
        if (job->side[i] >= TRM_DATA_SETS_MAX || !(self->has_driver || *data >> job->side[i] & 1))
            trm_reader_fail(in);
    }
    job->outputs = before ? before->outputs + before->outputs_count : 0;
    job->outputs_count = (uint8_t)trm_get_varint_max(in, TRM_OUTPUTS_MAX);
    job->totals = before ? before->totals + before->totals_count : 0;
    job->totals_count = (uint8_t)trm_get_varint_max(in, TRM_TOTALS_MAX);
    if (!is_printable_name(job->name, sizeof job->name) || flags & ~JOB_FLAGS || !job->sources_count ||
        !job->data_sets == !job->outputs_count ||
        (job->map_only && (job->sorted || job->reduces_data || job->data_sets)))
        trm_reader_fail(in);
    self->jobs_count++;
}

static void decode_jobs(trm_metadata *self, trm_reader *in)
{
    uint32_t count = (uint32_t)trm_get_varint_max(in, TRM_JOBS_MAX), data = 0, files = 0;
    for (uint32_t i = 0; i < count && trm_reader_ok(in); i++)
        decode_job(self, &data, in);
    const trm_metadata_job *last = &self->job[count ? count - 1 : 0];
    for (uint32_t i = 0; i < last->sources_count; i++)
        files += !last->data[i];
    int outputs = last->outputs + last->outputs_count;
    if (!outputs && self->has_driver)
        outputs = 1;
    if (!count || last->files + files != self->sources_count || outputs != (int)self->outputs_count ||
        last->totals + last->totals_count != (int)self->totals_count ||
        count_stages(self) > TRM_STAGES_JOBS_MAX)
        trm_reader_fail(in);
}

/* Stored jobs have the checksum of these bytes, so they must not change for a job that could be described
 * before. */
static void encode_description(const trm_metadata *self, trm_writer *out)
{
    trm_put_string(out, self->name);
    trm_put_u8(out, (uint8_t)((self->map_only ? FLAG_MAP_ONLY : 0) | (self->folds ? FLAG_FOLDS : 0) |
                              (self->sorted ? FLAG_SORTED : 0) | (self->one_group ? FLAG_ONE_GROUP : 0) |
                              (self->has_driver ? FLAG_DRIVER : 0)));
    trm_put_u64(out, self->params_hash);
    trm_put_u32(out, self->kernel_crc);
    trm_put_varint(out, self->sources_count);
    for (uint32_t i = 0; i < self->sources_count; i++) {
        trm_put_string(out, self->source[i].from);
        trm_record_form_encode(&self->source[i].form, out);
    }
    trm_put_varint(out, self->sides_count);
    for (uint32_t i = 0; i < self->sides_count; i++)
        trm_put_string(out, self->side[i]);
    trm_put_varint(out, self->outputs_count);
    for (uint32_t i = 0; i < self->outputs_count; i++)
        trm_put_string(out, self->output[i]);
    trm_put_varint(out, self->totals_count);
    for (uint32_t i = 0; i < self->totals_count; i++)
        trm_put_string(out, self->totals[i]);
    trm_put_u8(out, (uint8_t)self->jobs_count);
    for (uint32_t i = 0; i < self->jobs_count; i++)
        encode_job(&self->job[i], out);
}

static void encode_cut(const trm_record_cut *self, trm_writer *out)
{
    trm_put_varint(out, self->records);
    trm_put_varint(out, self->reading);
    trm_put_varint(out, self->is_table);
    trm_put_varint(out, self->has_whole);
    trm_put_string(out, self->separator);
}

static void decode_cut(trm_record_cut *self, trm_reader *in)
{
    self->records = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    self->reading = trm_get_varint(in);
    self->is_table = trm_get_varint_max(in, 1);
    self->has_whole = trm_get_varint_max(in, 1);
    trm_get_string(in, self->separator, sizeof self->separator);
}

void trm_metadata_encode(const trm_metadata *self, trm_writer *out)
{
    encode_description(self, out);
    trm_put_u64(out, self->maps_hash);
    trm_put_u64(out, self->typed_fields_hash);
    trm_put_u32(out, self->traits);
    trm_put_u32(out, self->rows_crc);
    trm_put_varint(out, self->has_user_code);
    trm_put_string(out, self->shadowed_names);
    trm_put_varint(out, self->unwatched);
    trm_put_varint(out, self->drives_itself);
    for (const trm_metadata_job *job = self->job; job < self->job + self->jobs_count; job++) {
        trm_put_u8(out, job->stored);
        for (uint32_t i = 0; i < job->sources_count; i++)
            trm_put_varint(out, job->pairs[i]);
    }
    for (uint32_t i = 0; i < self->sources_count; i++)
        trm_put_string(out, self->source[i].named_fields);
    for (uint32_t i = 0; i < self->sources_count && trm_metadata_cuts_by_records(self); i++)
        encode_cut(&self->source[i].cut, out);
}

void trm_metadata_advise(const trm_metadata *self)
{
    static const char *const causes[] = {[TRM_UNWATCHED_FORBIDDEN] = "this host forbids ptrace or seccomp",
                                         [TRM_UNWATCHED_TRACED] = "a debugger or another tracer is attached",
                                         [TRM_UNWATCHED_LEAK_CHECK] = "LeakSanitizer needs ptrace",
                                         [TRM_UNWATCHED_PROGRAM] =
                                             "one of their programs cannot run under ptrace"};
    if (causes[self->unwatched])
        trm_info("tasks run unwatched, because %s: a changed file or a conflict will go unnoticed",
                 causes[self->unwatched]);
    if (self->shadowed_names[0])
        trm_warn("the kernel or a library of it defines %s, but gets the definition that Trireme already "
                 "uses; if that matters, rename yours, or name an allocator in LD_PRELOAD",
                 self->shadowed_names);
}

uint32_t trm_metadata_checksum(const trm_metadata *self)
{
    trm_writer bytes;
    trm_metadata said = *self;
    said.params_hash = said.kernel_crc = 0;
    trm_writer_init(&bytes);
    encode_description(&said, &bytes);
    uint32_t crc = trm_writer_ok(&bytes) ? trm_crc32c(0, bytes.data, bytes.len) : 0;
    trm_writer_close(&bytes);
    return crc;
}

static void decode_names(trm_metadata *self, trm_reader *in)
{
    for (uint32_t i = 0; i < self->sides_count; i++) {
        trm_get_string(in, self->side[i], sizeof self->side[i]);
        if (!trm_is_plain_name(self->side[i], sizeof self->side[i]))
            trm_reader_fail(in);
    }
    self->outputs_count = (uint32_t)trm_get_varint_max(in, TRM_OUTPUTS_MAX);
    for (uint32_t i = 0; i < self->outputs_count; i++) {
        trm_get_string(in, self->output[i], sizeof self->output[i]);
        if (self->output[i][0] && !trm_is_plain_name(self->output[i], sizeof self->output[i]))
            trm_reader_fail(in);
    }
    self->totals_count = (uint32_t)trm_get_varint_max(in, TRM_TOTALS_MAX);
    for (uint32_t i = 0; i < self->totals_count; i++) {
        trm_get_string(in, self->totals[i], sizeof self->totals[i]);
        if (!is_printable_name(self->totals[i], sizeof self->totals[i]))
            trm_reader_fail(in);
    }
}

/* Detects combinations that no program can declare, although each field is valid by itself. */
static bool contradicts_itself(const trm_metadata *self)
{
    bool twice = false, none = false;
    for (uint32_t i = 0, job = 0; i < self->sources_count + self->sides_count; i++) {
        while (job + 1 < self->jobs_count && self->job[job + 1].files <= i)
            job++;
        for (uint32_t other = i < self->sources_count ? self->job[job].files : 0; other < i; other++)
            twice |= strcmp(input_name(self, i), input_name(self, other)) == 0;
        if (i < self->sources_count && i > self->job[job].files)
            none |=
                self->source[i].form.form == TRM_FORM_NONE || self->source[i - 1].form.form == TRM_FORM_NONE;
    }
    for (uint32_t i = 0; i < self->outputs_count; i++)
        for (uint32_t other = 0; other < i; other++)
            twice |= strcmp(self->output[i], self->output[other]) == 0;
    for (uint32_t i = 0; i < self->totals_count; i++)
        for (uint32_t other = 0; other < i; other++)
            twice |= strcmp(self->totals[i], self->totals[other]) == 0;
    for (uint32_t i = 0; i < self->sources_count; i++)
        none |= self->source[i].form.form == TRM_FORM_NONE && self->source[i].from[0];
    return twice || none || (self->map_only && (self->folds || self->sorted));
}

void trm_metadata_decode(trm_metadata *self, trm_reader *in)
{
    *self = (trm_metadata){0};
    trm_get_string(in, self->name, sizeof self->name);
    uint8_t flags = trm_get_u8(in);
    self->map_only = flags & FLAG_MAP_ONLY;
    self->folds = flags & FLAG_FOLDS;
    self->sorted = flags & FLAG_SORTED;
    self->one_group = flags & FLAG_ONE_GROUP;
    self->has_driver = flags & FLAG_DRIVER;
    self->params_hash = trm_get_u64(in);
    self->kernel_crc = trm_get_u32(in);
    self->sources_count = (uint32_t)trm_get_varint_max(in, TRM_SOURCES_MAX);
    for (uint32_t i = 0; i < self->sources_count; i++) {
        trm_get_string(in, self->source[i].from, sizeof self->source[i].from);
        trm_record_form_decode(&self->source[i].form, in);
        if (self->source[i].from[0] && !trm_is_plain_name(self->source[i].from, sizeof self->source[i].from))
            trm_reader_fail(in);
    }
    self->sides_count = (uint32_t)trm_get_varint_max(in, TRM_SIDES_MAX);
    decode_names(self, in);
    decode_jobs(self, in);
    self->maps_hash = trm_get_u64(in);
    self->typed_fields_hash = trm_get_u64(in);
    self->traits = trm_get_u32(in);
    self->rows_crc = trm_get_u32(in);
    self->has_user_code = trm_get_varint_max(in, 1);
    trm_get_string(in, self->shadowed_names, sizeof self->shadowed_names);
    self->unwatched = (uint32_t)trm_get_varint_max(in, TRM_UNWATCHED_PROGRAM);
    self->drives_itself = trm_get_varint_max(in, self->has_driver);
    for (trm_metadata_job *job = self->job; job < self->job + self->jobs_count; job++) {
        job->stored = trm_get_u8(in);
        for (uint32_t i = 0; i < job->sources_count; i++)
            job->pairs[i] = (uint16_t)trm_get_varint_max(in, job->data[i] ? UINT16_MAX : 0);
    }
    for (uint32_t i = 0; i < self->sources_count; i++)
        trm_get_string(in, self->source[i].named_fields, TRM_NAMED_FIELDS_BYTES);
    for (uint32_t i = 0; i < self->sources_count && trm_metadata_cuts_by_records(self); i++)
        decode_cut(&self->source[i].cut, in);
    if (!is_printable_name(self->name, TRM_JOB_NAME_BYTES) || flags & ~FLAGS || !self->sources_count ||
        !self->outputs_count || contradicts_itself(self))
        trm_reader_fail(in);
    if (!trm_reader_ok(in))
        *self = (trm_metadata){0};
}
