/* See case_list.h. */
#include "jobs/reuse/case_list.h"

#include "jobs/model/identity/version_files.h"
#include "jobs/reuse/reuse_note.h"
#include "runtime/base/int_map.h"

#include <stdio.h>

#define KEYS_NAME "task-keys"
#define TEXTS_NAME "task-texts"
#define NAME_BYTES 32u
#define STEPS (1 + TRM_JOBS_MAX * TRM_SOURCES_MAX)
#define EVER 1000u /* added to a step */

static_assert(STEPS <= EVER, "the two kinds of lists have different names");

/* ---- Texts ---- */

trm_string trm_case_text_of(const char *record, size_t len)
{
    for (; len && (*record == '\n' || *record == '\r'); len--)
        record++;
    len = len < TRM_CASE_TEXT_BYTES_MAX ? len : TRM_CASE_TEXT_BYTES_MAX;
    const char *end = len ? memchr(record, '\n', len) : nullptr;
    len = end ? (size_t)(end - record) : len;
    while (len && strchr(" \t\r", record[len - 1]))
        len--;
    return (trm_string){record, len};
}

void trm_case_list_put_text(trm_case_list *self, trm_case_text text)
{
    assert(text.task >= self->last_task);
    trm_put_varint(&self->texts, text.task - self->last_task);
    trm_put_varint(&self->texts, text.line);
    trm_put_blob(&self->texts, text.file.data, text.file.len);
    trm_put_blob(&self->texts, text.text.data, text.text.len);
    self->last_task = text.task;
}

bool trm_case_text_next(trm_case_text *text, trm_reader *in, size_t tasks)
{
    trm_string file = {};
    if (text->task >= tasks || !trm_reader_ok(in) || !trm_reader_left(in))
        return false;
    text->task += (uint32_t)trm_get_varint_max(in, tasks - 1 - text->task);
    text->line = trm_get_varint(in);
    file.data = (const char *)trm_get_blob(in, TRM_FS_PATH_BYTES_MAX, &file.len);
    text->text.data = (const char *)trm_get_blob(in, TRM_FS_PATH_BYTES_MAX, &text->text.len);
    if (file.len)
        text->file = file;
    return trm_reader_ok(in);
}

/* ---- Files ---- */

static const char *name_of(char out[NAME_BYTES], const char *kind, uint32_t step)
{
    snprintf(out, NAME_BYTES, step == TRM_NO_STEP ? "%s" : "%s.%u", kind, step);
    return out;
}

static trm_status save(trm_fs *fs, const char *dir, const char *name, trm_frame_format format,
                       const void *bytes, size_t len, trm_err *err)
{
    trm_writer out = {};
    trm_frame_begin(&out, format);
    trm_put_bytes(&out, bytes, len);
    trm_frame_end(&out, 0);
    trm_status status = trm_version_file_write(fs, dir, name, &out, err);
    trm_writer_close(&out);
    return status;
}

trm_status trm_case_list_save(const trm_case_list *self, trm_fs *fs, const char *dir, uint32_t step,
                              trm_err *err)
{
    char name[NAME_BYTES];
    if (self->keys.failed || !trm_writer_ok(&self->texts))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the list of the cases");
    trm_status status = save(fs, dir, name_of(name, TEXTS_NAME, step), TRM_FRAME_REUSE_TEXTS,
                             self->texts.data, self->texts.len, err);
    if (status != TRM_OK)
        return status;
    return save(fs, dir, name_of(name, KEYS_NAME, step), TRM_FRAME_REUSE_KEYS, self->keys.at,
                self->keys.count * sizeof *self->keys.at, err);
}

static void take_keys(trm_case_list *self, trm_reader *in, uint32_t version)
{
    while (trm_reader_ok(in) && trm_reader_left(in)) {
        trm_task_key key = {.hash.low = trm_get_u64(in)};
        key.hash.high = trm_get_u64(in);
        key.watched.low = version == 1 ? key.hash.low : trm_get_u64(in);
        key.watched.high = version == 1 ? key.hash.high : trm_get_u64(in);
        key.place = trm_get_u64(in);
        key.content = trm_get_u64(in);
        key.seed = version == 1 ? 0 : trm_get_u64(in);
        TRM_PUSH(&self->keys, key);
    }
}

static void take_texts(trm_case_list *self, trm_reader *in, uint32_t first)
{
    const char *last_file = nullptr;
    for (trm_case_text text = {}; trm_case_text_next(&text, in, self->keys.count - first);) {
        trm_case_text moved = text;
        moved.task += first;
        moved.file.len = text.file.data == last_file ? 0 : text.file.len;
        last_file = text.file.data;
        trm_case_list_put_text(self, moved);
    }
}

static trm_status load(trm_case_list *self, trm_fs *fs, const char *dir, const char *name,
                       trm_frame_format format, uint32_t first, trm_err *err)
{
    uint8_t *bytes;
    trm_reader in;
    uint32_t version = 0;
    trm_status status =
        trm_reuse_note_open_file(&bytes, &in, &version, fs, dir, name, format, SIZE_MAX / 2, err);
    if (status == TRM_OK && format == TRM_FRAME_REUSE_KEYS)
        take_keys(self, &in, version);
    else if (status == TRM_OK)
        take_texts(self, &in, first);
    free(bytes);
    if (self->keys.failed || !trm_writer_ok(&self->texts))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the list of the cases");
    return status == TRM_OK && !trm_reader_done(&in) ? trm_reuse_note_refuse_file(dir, name, err) : status;
}

trm_status trm_case_list_load(trm_case_list *self, trm_fs *fs, const char *dir, uint32_t step,
                              bool with_texts, trm_err *err)
{
    char name[NAME_BYTES];
    uint32_t first = (uint32_t)self->keys.count;
    trm_status status = load(self, fs, dir, name_of(name, KEYS_NAME, step), TRM_FRAME_REUSE_KEYS, first, err);
    if (status != TRM_OK || !with_texts)
        return status;
    return load(self, fs, dir, name_of(name, TEXTS_NAME, step), TRM_FRAME_REUSE_TEXTS, first, err);
}

static trm_status note_step(const char *name, void *has_step)
{
    bool is_of_step = strncmp(name, KEYS_NAME ".", sizeof KEYS_NAME) == 0;
    char *rest = nullptr;
    unsigned long step = is_of_step ? strtoul(name + sizeof KEYS_NAME, &rest, 10) : 0;
    if (step && step < EVER + STEPS && !*rest)
        ((bool *)has_step)[step] = true;
    return TRM_OK;
}

static trm_status load_range(trm_case_list *self, trm_fs *fs, const char *dir, uint32_t first,
                             bool with_texts, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    bool has_step[EVER + STEPS] = {};
    trm_status status = trm_reuse_list(&(trm_reuse_dir){.fs = fs}, trm_version_file_path(path, dir, ""),
                                       note_step, has_step, err);
    for (uint32_t step = first + 1; step < first + STEPS && status == TRM_OK; step++) {
        const trm_case_range range = {(uint32_t)self->keys.count, (step - first - 1) / TRM_SOURCES_MAX};
        if (!has_step[step])
            continue;
        if (!TRM_PUSH(&self->ranges, range))
            return trm_err_set(err, TRM_ENOMEM, "no memory for the cases of a step");
        status = trm_case_list_load(self, fs, dir, step, with_texts, err);
    }
    return status;
}

trm_status trm_case_list_load_steps(trm_case_list *self, trm_fs *fs, const char *dir, bool with_texts,
                                    trm_err *err)
{
    return load_range(self, fs, dir, 0, with_texts, err);
}

/* ---- All cases that a step has had ---- */

trm_status trm_case_list_load_ever(trm_case_list *self, trm_fs *fs, const char *dir, trm_err *err)
{
    return load_range(self, fs, dir, EVER, true, err);
}

static void add_unknown(trm_case_list *all, const trm_case_list *list)
{
    trm_int_map known = {};
    uint32_t last = UINT32_MAX;
    trm_reader in;
    TRM_FOR_EACH (key, &all->keys)
        all->keys.failed |= !trm_int_map_put(&known, trm_task_key_id(key) | 1, 1);
    trm_reader_init(&in, list->texts.data, list->texts.len);
    for (trm_case_text text = {}; trm_case_text_next(&text, &in, list->keys.count);) {
        const trm_task_key *key = &list->keys.at[text.task];
        if (trm_int_map_get(&known, trm_task_key_id(key) | 1))
            continue;
        if (text.task != last && !TRM_PUSH(&all->keys, *key))
            break;
        last = text.task;
        trm_case_list_put_text(all,
                               (trm_case_text){.task = (uint32_t)all->keys.count - 1, .text = text.text});
    }
    trm_int_map_close(&known);
}

trm_status trm_case_list_remember(const trm_case_list *self, trm_fs *fs, const char *dir, uint32_t step,
                                  trm_err *err)
{
    trm_case_list all = {};
    if (trm_case_list_load(&all, fs, dir, EVER + step, true, &(trm_err){}) != TRM_OK) {
        trm_case_list_close(&all);
        all = (trm_case_list){};
    }
    size_t known = all.keys.count;
    add_unknown(&all, self);
    trm_status status = all.keys.count > known ? trm_case_list_save(&all, fs, dir, EVER + step, err) : TRM_OK;
    trm_case_list_close(&all);
    return status;
}

uint32_t trm_case_list_job_of(const trm_case_list *self, uint32_t task)
{
    for (size_t i = self->ranges.count; i-- > 0;)
        if (self->ranges.at[i].first <= task)
            return self->ranges.at[i].job;
    return 0;
}

uint32_t trm_case_list_count_stored(const trm_case_list *self)
{
    uint32_t count = 0;
    TRM_FOR_EACH (key, &self->keys)
        count += trm_task_key_id(key) != 0;
    return count;
}

void trm_case_list_close(trm_case_list *self)
{
    TRM_VEC_CLOSE(&self->keys);
    TRM_VEC_CLOSE(&self->ranges);
    trm_writer_close(&self->texts);
    *self = (trm_case_list){};
}
