/* See record_keys.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/record_keys.h"

#include "jobs/reuse/case_list.h"
#include "jobs/reuse/uses.h"
#include "runtime/base/int_map.h"
#include "workers/input/reader.h"
#include "workers/input/record_count.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

typedef struct walk {
    const trm_record_cutter *of;
    trm_task_key *keys; /* one of these two is NULL */
    uint64_t *seeds;
    uint32_t tasks, done;
    trm_int_map repeats; /* by content */

    const trm_plan_file *file;
    trm_hash first_layout, layout, path; /* of the first file; of `file` */

    uint32_t records; /* this and the next: of the task that is being read */
    trm_hash content, context, place;
    trm_hash names; /* for TRM_PATH: of its files, as a moved project has them too */
    char *launch_dir;

    const trm_plan_file *listed_file; /* of the last text */
    trm_line_counter *lines;          /* of that file, or NULL */

    trm_writer narrowed; /* a row without the absent columns */
    bool has_narrowed;
} walk;

static trm_hash content_of_index(uint64_t index)
{
    return trm_hash_number((trm_hash){.high = 1}, index);
}

uint64_t trm_seed_of_index(uint64_t index)
{
    return trm_hash_number(content_of_index(index), 0).low;
}

static uint64_t place_of(const walk *self)
{
    const trm_spec *spec = self->of->spec;
    const uint64_t facts[] = {self->done, self->tasks, spec->reuse.is_joined};
    return trm_hash_more(self->place, facts, sizeof facts).low | 1;
}

static void put_task(walk *self, uint64_t earlier)
{
    trm_hash seed = trm_hash_number(self->content, earlier);
    const uint64_t facts[] = {self->of->source, self->context.low, self->context.high};
    trm_hash hash = trm_hash_more(seed, facts, sizeof facts);
    trm_hash watched = hash;
    if (self->names.low)
        watched = trm_hash_number(trm_hash_number(self->names, earlier), self->of->source);
    assert(self->seeds || self->keys);
    if (self->seeds)
        self->seeds[self->done] = seed.low;
    else
        self->keys[self->done] = (trm_task_key){.hash = hash,
                                                .watched = watched,
                                                .place = place_of(self),
                                                .content = self->content.low,
                                                .seed = seed.low};
    self->done++;
    self->records = 0;
    self->content = self->context = self->place = self->names = (trm_hash){0};
}

static trm_status refuse_change(trm_err *err)
{
    return trm_err_set(err, TRM_EINPUT, "an input has changed while it was read: run the same command again");
}

static trm_status end_task(walk *self, trm_err *err)
{
    uint64_t like = self->content.low | 1, earlier = trm_int_map_get(&self->repeats, like);
    if (self->done == self->tasks)
        return refuse_change(err);
    if (!trm_int_map_put(&self->repeats, like, earlier + 1))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the keys of %u tasks", self->tasks);
    put_task(self, earlier);
    return TRM_OK;
}

static bool is_separator(char separator, char byte)
{
    return byte == separator || (separator == ' ' && byte == '\t');
}

static size_t end_of_field(const trm_record_reader *reader, trm_string row, size_t at)
{
    char separator = reader->head.separator;
    while (separator == ' ' && at < row.len && is_separator(' ', row.data[at]))
        at++;
    bool has_quotes = (reader->quotes || reader->head.quotes) && at < row.len && row.data[at] == '"';
    for (bool is_quoted = false; at < row.len && (is_quoted || !is_separator(separator, row.data[at])); at++)
        is_quoted ^= has_quotes && row.data[at] == '"';
    return at;
}

/* Keeps the other columns byte for byte, which splitting and joining would not. A zero byte follows. */
static trm_string narrow(walk *self, const trm_record_reader *reader, trm_string row)
{
    if (!self->of->absent_column)
        return row;
    size_t begin = 0, end = end_of_field(reader, row, 0);
    for (uint32_t column = 1; column < self->of->absent_column; column++) {
        if (end == row.len)
            return row;
        begin = end;
        end = end_of_field(reader, row, begin + 1);
    }
    if (self->of->is_rest_absent)
        end = row.len;
    else if (self->of->absent_column == 1 && end < row.len)
        end++;
    self->has_narrowed = true;
    trm_writer_reset(&self->narrowed);
    trm_put_bytes(&self->narrowed, row.data, begin);
    trm_put_bytes(&self->narrowed, row.data + end, row.len - end);
    trm_put_u8(&self->narrowed, 0);
    if (!trm_writer_ok(&self->narrowed)) /* then no stored key fits */
        return row;
    return (trm_string){(const char *)self->narrowed.data, self->narrowed.len - 1};
}

/* The same for a set of trm_column_bit. */
static uint64_t narrow_set(const walk *self, uint64_t columns)
{
    if (!self->of->absent_column)
        return columns;
    uint64_t before = trm_column_bit(self->of->absent_column - 1) - 1;
    return (columns & before) | (self->of->is_rest_absent ? 0 : columns >> 1 & ~before);
}

static trm_status turn_to_file(walk *self, trm_record_reader *reader, trm_err *err)
{
    const trm_plan_file *file = reader->file;
    const trm_file_head *head = &reader->head;
    const char *header = NULL;
    trm_status status = TRM_OK;
    if (reader->header)
        status = trm_record_reader_header(reader, self->of->plan, self->of->source, &header, err);
    if (header)
        header = narrow(self, reader, (trm_string){header, strlen(header)}).data;
    const uint64_t dialect[] = {(uint8_t)head->separator,
                                head->quotes,
                                head->mirrored,
                                narrow_set(self, head->commas),
                                narrow_set(self, head->unsure),
                                narrow_set(self, head->tolerated)};
    trm_hash own = trm_hash_more(trm_hash_text((trm_hash){0}, header), dialect, sizeof dialect);
    if (!self->file)
        self->first_layout = own;
    self->layout = trm_hash_more(self->first_layout, &own, sizeof own);
    if (reader->form->form == TRM_FORM_PATH)
        self->layout = trm_hash_number(trm_hash_number(self->layout, file->bytes), file->mtime_ns);
    self->path = trm_hash_text((trm_hash){0}, file->path);
    self->file = file;
    return status;
}

static trm_hash hash_name(trm_hash so_far, const char *path, const char *launch_dir)
{
    char name[TRM_FS_PATH_BYTES_MAX];
    trm_use_name_of(name, sizeof name, path, launch_dir);
    return trm_hash_text(so_far, trm_use_file_name(name));
}

static void put_text(walk *self, trm_case_text text)
{
    text.task = trm_plan_first_task(self->of->plan, self->of->source) + self->done;
    trm_case_list_put_text(self->of->texts, text);
}

static void list_record(walk *self, const trm_record_reader *reader)
{
    char name[TRM_FS_PATH_BYTES_MAX];
    uint32_t form = reader->form->form;
    trm_case_text text = {.text = trm_case_text_of(reader->record.data, reader->record.len)};
    if (self->listed_file != reader->file) {
        trm_use_name_of(name, sizeof name, reader->file->path, self->launch_dir ? self->launch_dir : "/");
        text.file = (trm_string){trm_use_file_name(name), strlen(trm_use_file_name(name))};
        trm_line_counter_close(self->lines);
        self->lines = NULL;
        if (!trm_form_is_per_file(form) && form != TRM_FORM_BYTES)
            self->lines =
                trm_line_counter_open(reader->file, &reader->rules[reader->source], self->of->memory_bytes);
    }
    self->listed_file = reader->file;
    if (trm_form_is_per_file(form))
        text.text = text.file;
    text.line = trm_line_counter_at(self->lines, reader->record.offset);
    put_text(self, text);
}

static void list_index(walk *self)
{
    char number[16];
    size_t len = (size_t)snprintf(number, sizeof number, "%u", self->done);
    put_text(self, (trm_case_text){.file = {"-", 1}, .text = {number, len}});
}

static trm_status take_record(walk *self, trm_record_reader *reader, trm_err *err)
{
    assert(reader->file);
    trm_status status = reader->file == self->file ? TRM_OK : turn_to_file(self, reader, err);
    if (status != TRM_OK)
        return status;
    if (reader->form->form == TRM_FORM_PATH && self->launch_dir)
        self->names = hash_name(self->names, reader->file->path, self->launch_dir);
    bool has_text =
        !self->records || self->of->plan->source[self->of->source].task_records <= TRM_CASE_TEXTS_MAX;
    if (self->of->texts && has_text && self->done < self->tasks)
        list_record(self, reader);
    trm_string row = narrow(self, reader, (trm_string){reader->record.data, reader->record.len});
    self->content = trm_hash_more(self->content, row.data, row.len);
    self->context = trm_hash_more(self->context, &self->layout, sizeof self->layout);
    self->place = trm_hash_number(self->place, self->path.low + reader->record.offset);
    return ++self->records == self->of->plan->source[self->of->source].task_records ? end_task(self, err)
                                                                                    : TRM_OK;
}

static trm_status read_records(walk *self, trm_err *err)
{
    trm_record_reader *reader = trm_record_reader_of_source(self->of);
    if (!reader)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read the records of the input");
    trm_status status = TRM_OK;
    while (status == TRM_OK && (status = trm_record_reader_next(reader, err)) == TRM_OK)
        status = take_record(self, reader, err);
    trm_record_reader_close(reader);
    free(reader);
    if (status != TRM_EOF)
        return status;
    status = self->records || !self->done ? end_task(self, err) : TRM_OK; /* an empty source has one task */
    return status == TRM_OK && self->done < self->tasks ? refuse_change(err) : status;
}

static trm_status read_source(walk self, trm_err *err)
{
    const trm_plan_source *source = &self.of->plan->source[self.of->source];
    self.tasks = source->tasks_end - trm_plan_first_task(self.of->plan, self.of->source);
    trm_status status = source->form.form == TRM_FORM_NONE ? TRM_OK : read_records(&self, err);
    while (status == TRM_OK && self.done < self.tasks) {
        self.content = content_of_index(self.done);
        if (self.of->texts)
            list_index(&self);
        put_task(&self, 0);
    }
    trm_line_counter_close(self.lines);
    trm_int_map_close(&self.repeats);
    trm_writer_close(&self.narrowed);
    return status == TRM_OK && self.of->absent_column && !self.has_narrowed ? TRM_EOF : status;
}

trm_status trm_read_task_keys(const trm_record_cutter *of, trm_task_key *out, trm_err *err)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    return read_source((walk){.of = of, .keys = out, .launch_dir = getcwd(dir, sizeof dir)}, err);
}

trm_status trm_read_task_seeds(const trm_record_cutter *of, uint64_t *out, trm_err *err)
{
    return read_source((walk){.of = of, .seeds = out}, err);
}
