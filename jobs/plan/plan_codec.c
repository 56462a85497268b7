/* The plan as bytes, in state_dir/plan.
 *
 *   u32 magic "TRMP" · u16 version · u8 sources · u8 side inputs ·
 *   per source and side input { form (trm_record_form_encode) · varint files · varint tasks } ·
 *   varint split bytes · u32 checksum of the input names · varint partitions ·
 *   from version 6 { varint skipped bytes · u32 checksum of the formats · per source and side input u8 typed
 * } · in version 7 { varint spare bytes, less 1 } · per file { varint length of the prefix shared with the
 * previous path · blob rest of the path · varint bytes · varint mtime in ns · varint inode · u32 checksum of
 * its end · u8 0, 1: whole, 2: in blocks, 3: typed } · per task, unless there is no input { varint length in
 * the concatenated files } · per task that begins within a file in blocks { varint uncompressed offset; 2^64
 * - 1: unknown } · u32 CRC-32C of everything before
 *
 * Version 8 is for a plan with a source that is cut by records, or with typed text, whose `typed` is 3. It
 * has { varint spare bytes · per source varint records per task } in place of version 7's field, and an
 * uncompressed offset for each task of such a source but its first. Version 9 is the same, for a plan
 * with TRM_FORM_SCIENCE.
 *
 * Another plan has version 7 if it has spare bytes, or else version 6 if it has paths, typed files or skipped
 * bytes, or else version 5 if some task needs a scan. Otherwise it has version 4, in which every task begins
 * at a known offset, and in the last line of a record or directly after it. */
#include "jobs/plan/plan.h"

#include "jobs/plan/input_sums.h"
#include "runtime/base/frame.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PLAN_VERSION 4u
#define PLAN_VERSION_SCANNED 5u
#define PLAN_VERSION_BINARY 6u
#define PLAN_VERSION_SPARE 7u
#define PLAN_VERSION_RECORDS 8u
#define PLAN_VERSION_SCIENCE 9u
#define FILE_TYPED 3u
#define SOURCE_TYPES_TEXT 3u
#define PATH_BYTES_MAX PATH_MAX
#define PLAN_FILE_BYTES_MAX ((size_t)8 << 30)

static size_t common_bytes(const char *a, const char *b)
{
    size_t n = 0;
    while (a[n] && a[n] == b[n])
        n++;
    return n;
}

static bool begins_in_blocks(const trm_plan *self, uint32_t task)
{
    trm_piece piece;
    return trm_plan_pieces(self, task, 0, &piece, 1) && piece.offset && piece.file->blocks;
}

static bool may_have_window(const trm_plan *self, uint32_t task)
{
    uint32_t source = trm_plan_source_of_task(self, task);
    return self->source[source].task_records && task > trm_plan_first_task(self, source);
}

static unsigned version_of(const trm_plan *self)
{
    for (uint32_t i = 0; i < self->sources_count + self->sides_count; i++)
        if (self->source[i].form.form == TRM_FORM_SCIENCE)
            return PLAN_VERSION_SCIENCE;
    for (uint32_t i = 0; i < self->sources_count; i++)
        if (self->source[i].task_records || self->source[i].types_text)
            return PLAN_VERSION_RECORDS;
    if (self->spare_bytes)
        return PLAN_VERSION_SPARE;
    bool is_binary = self->skip_bytes || trm_plan_has_formats(self);
    for (uint32_t i = 0; i < self->sources_count + self->sides_count; i++)
        is_binary |= self->source[i].form.form == TRM_FORM_PATH;
    if (is_binary)
        return PLAN_VERSION_BINARY;
    return self->scan_end ? PLAN_VERSION_SCANNED : PLAN_VERSION;
}

static void encode_binary(const trm_plan *self, trm_writer *out)
{
    trm_put_varint(out, self->skip_bytes);
    trm_put_u32(out, self->formats_crc);
    for (uint32_t i = 0; i < self->sources_count + self->sides_count; i++)
        trm_put_u8(out, self->source[i].types_text ? SOURCE_TYPES_TEXT : (uint8_t)self->source[i].typed);
}

static void decode_binary(trm_plan *self, trm_reader *in)
{
    self->skip_bytes = trm_get_varint_max(in, INT64_MAX);
    self->formats_crc = trm_get_u32(in);
    for (uint32_t i = 0; i < self->sources_count + self->sides_count && trm_reader_ok(in); i++) {
        bool is_text = trm_form_is_text(self->source[i].form.form);
        uint64_t most = i < self->sources_count ? SOURCE_TYPES_TEXT : TRM_TYPED_ALL;
        uint64_t typed = trm_get_varint_max(in, is_text ? most : TRM_TYPED_NONE);
        self->source[i].types_text = typed == SOURCE_TYPES_TEXT;
        self->source[i].typed = typed == SOURCE_TYPES_TEXT ? TRM_TYPED_ALL : (trm_typed)typed;
    }
}

void trm_plan_encode(const trm_plan *self, trm_writer *out)
{
    size_t begin = trm_frame_begin_version(out, TRM_FRAME_PLAN, version_of(self));
    trm_put_u8(out, (uint8_t)self->sources_count);
    trm_put_u8(out, (uint8_t)self->sides_count);
    for (uint32_t i = 0; i < self->sources_count + self->sides_count; i++) {
        trm_record_form_encode(&self->source[i].form, out);
        trm_put_varint(out, self->source[i].files_end - trm_plan_first_file(self, i));
        trm_put_varint(out, self->source[i].tasks_end - trm_plan_first_task(self, i));
    }
    trm_put_varint(out, self->split_bytes);
    trm_put_u32(out, self->named_crc);
    trm_put_varint(out, self->partitions);
    if (version_of(self) >= PLAN_VERSION_BINARY)
        encode_binary(self, out);
    if (version_of(self) >= PLAN_VERSION_SPARE)
        trm_put_varint(out, self->spare_bytes - (version_of(self) == PLAN_VERSION_SPARE));
    for (uint32_t i = 0; version_of(self) >= PLAN_VERSION_RECORDS && i < self->sources_count; i++)
        trm_put_varint(out, self->source[i].task_records);
    const char *before = "";
    for (uint32_t i = 0; i < self->files_count; i++) {
        const trm_plan_file *file = &self->files[i];
        size_t common = common_bytes(before, file->path);
        trm_put_varint(out, common);
        trm_put_string(out, file->path + common);
        trm_put_varint(out, file->bytes);
        trm_put_varint(out, file->mtime_ns);
        trm_put_varint(out, file->inode);
        trm_put_u32(out, file->sample_crc);
        trm_put_u8(out, file->typed ? FILE_TYPED : (uint8_t)(file->whole + file->blocks));
        before = file->path;
    }
    for (uint32_t k = 0; self->begin && k < self->tasks; k++)
        trm_put_varint(out, self->begin[k + 1] - self->begin[k]);
    for (uint32_t k = 1; self->unpacked && k < self->tasks; k++)
        if (may_have_window(self, k) || begins_in_blocks(self, k))
            trm_put_varint(out, self->unpacked[k]);
    trm_frame_end(out, begin);
}

static trm_status decode_files(trm_plan *self, uint32_t count, trm_reader *in, trm_err *err)
{
    char path[PATH_BYTES_MAX + 1] = "";
    size_t len = 0; /* of the previous path */
    for (uint32_t i = 0; i < count && trm_reader_ok(in); i++) {
        size_t common = (size_t)trm_get_varint_max(in, len);
        if (!trm_reader_ok(in))
            break;
        char differs = path[common]; /* must change, or the common prefix is not maximal */
        trm_get_string(in, path + common, sizeof path - common);
        if (differs && path[common] == differs)
            trm_reader_fail(in);
        len = common + strlen(path + common);
        trm_plan_file file = {.path = path};
        file.bytes = trm_get_varint_max(in, INT64_MAX);
        file.mtime_ns = trm_get_varint(in);
        file.inode = trm_get_varint(in);
        file.sample_crc = trm_get_u32(in);
        uint8_t whole = trm_get_u8(in);
        file.typed = whole == FILE_TYPED && self->source[trm_plan_source_of_file(self, i)].typed;
        file.whole = whole > 0 && !file.typed;
        file.blocks = whole == 2;
        file.as_table = file.bytes && self->source[trm_plan_source_of_file(self, i)].types_text;
        if ((whole > 2 && !file.typed) || path[0] != '/')
            trm_reader_fail(in);
        if (!trm_reader_ok(in))
            break;
        trm_status status = trm_plan_add_file(self, &file, err);
        if (status == TRM_ENOMEM)
            return status;
        if (status != TRM_OK)
            trm_reader_fail(in);
    }
    if (trm_plan_lay_files(self, err) != TRM_OK)
        trm_reader_fail(in);
    return TRM_OK;
}

/* Whether a reader can start at this task: not inside an unsplittable file or a fixed-size record. */
static bool begins_soundly(const trm_plan *self, uint32_t task)
{
    trm_piece piece;
    if (trm_plan_pieces(self, task, 0, &piece, 1) == 0 || piece.offset == 0)
        return true;
    const trm_record_form *form = &self->source[trm_plan_source_of_task(self, task)].form;
    return (!piece.file->whole || piece.file->blocks) && !trm_form_is_per_file(form->form) &&
           (form->form != TRM_FORM_BYTES ||
            (piece.offset >= self->skip_bytes && (piece.offset - self->skip_bytes) % form->size == 0));
}

static uint64_t decode_unpacked(unsigned version, trm_reader *in)
{
    uint64_t unpacked = trm_get_varint(in);
    if (unpacked > INT64_MAX && (unpacked != TRM_UNPACKED_UNKNOWN || version < PLAN_VERSION_SCANNED))
        trm_reader_fail(in);
    return unpacked;
}

/* A window lies in a whole file that begins with its task, and after the window before it. */
static void decode_window(trm_plan *self, uint32_t task, trm_reader *in)
{
    uint64_t window = trm_get_varint_max(in, INT64_MAX), begin = self->begin[task];
    trm_piece piece = {0};
    const trm_task_start byte[2] = {{.begin = begin}, {.begin = begin + 1}};
    for (unsigned i = 0; window && !piece.bytes && trm_plan_pieces_between(self, task, byte, i, &piece, 1);)
        i++;
    bool is_in_file = !window || (piece.bytes && !piece.offset && piece.file->whole && !piece.file->blocks);
    if (is_in_file && (begin > self->begin[task - 1] || window > self->unpacked[task - 1]))
        self->unpacked[task] = window;
    else
        trm_reader_fail(in);
}

static trm_status decode_tasks(trm_plan *self, unsigned version, trm_reader *in, trm_err *err)
{
    if (trm_plan_is_without_input(self))
        return TRM_OK;
    /* Each task takes at least one byte, so a forged count cannot cause a large allocation. */
    if (self->tasks > TRM_PLAN_SPLITS_MAX + TRM_SOURCES_MAX || self->tasks > trm_reader_left(in)) {
        trm_reader_fail(in);
        return TRM_OK;
    }
    self->begin = calloc((size_t)self->tasks + 1, sizeof *self->begin);
    self->unpacked = calloc((size_t)self->tasks + 1, sizeof *self->unpacked);
    if (!self->begin || !self->unpacked)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a plan of %u tasks", self->tasks);
    for (uint32_t k = 0; k < self->tasks; k++) {
        uint64_t bytes = trm_get_varint_max(in, self->bytes - self->begin[k]);
        uint32_t source = trm_plan_source_of_task(self, k);
        bool reads_files = self->source[source].form.form != TRM_FORM_NONE;
        if (bytes == 0 && reads_files && !self->source[source].task_records &&
            self->source[source].tasks_end - trm_plan_first_task(self, source) > 1)
            trm_reader_fail(in);
        self->begin[k + 1] = self->begin[k] + bytes;
    }
    for (uint32_t i = 0; i < self->sources_count; i++)
        if (self->begin[self->source[i].tasks_end] != trm_plan_source_end(self, i))
            trm_reader_fail(in);
    for (uint32_t k = 1; k < self->tasks && trm_reader_ok(in); k++) {
        if (!begins_soundly(self, k))
            trm_reader_fail(in);
        else if (may_have_window(self, k))
            decode_window(self, k, in);
        else if (begins_in_blocks(self, k))
            self->unpacked[k] = decode_unpacked(version, in);
    }
    if (version >= PLAN_VERSION_SCANNED && trm_reader_ok(in))
        trm_plan_find_scans(self);
    return TRM_OK;
}

static void decode_sources(trm_plan *self, uint32_t *files, trm_reader *in)
{
    self->sources_count = trm_get_u8(in);
    self->sides_count = trm_get_u8(in);
    if (!self->sources_count || self->sources_count > TRM_SOURCES_MAX || self->sides_count > TRM_SIDES_MAX)
        trm_reader_fail(in);
    for (uint32_t i = 0; i < self->sources_count + self->sides_count && trm_reader_ok(in); i++) {
        trm_plan_source *source = &self->source[i];
        trm_record_form_decode(&source->form, in);
        *files += (uint32_t)trm_get_varint_max(in, TRM_PLAN_FILES_MAX - *files);
        uint32_t tasks = (uint32_t)trm_get_varint_max(in, TRM_TASKS_MAX - self->tasks);
        self->tasks += tasks;
        source->files_end = *files;
        source->tasks_end = self->tasks;
        bool none = source->form.form == TRM_FORM_NONE, side = i >= self->sources_count;
        if ((tasks == 0) != side || (none && (*files > trm_plan_first_file(self, i) || side)))
            trm_reader_fail(in);
    }
}

static trm_status decode_body(trm_plan *self, unsigned version, trm_reader *in, trm_err *err)
{
    uint32_t files = 0;
    decode_sources(self, &files, in);
    self->split_bytes = trm_get_varint(in);
    self->named_crc = trm_get_u32(in);
    self->partitions = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    if (version >= PLAN_VERSION_BINARY)
        decode_binary(self, in);
    if (version >= PLAN_VERSION_SPARE)
        self->spare_bytes = trm_get_varint_max(in, INT64_MAX) + (version == PLAN_VERSION_SPARE);
    for (uint32_t i = 0; version >= PLAN_VERSION_RECORDS && trm_reader_ok(in) && i < self->sources_count; i++)
        self->source[i].task_records = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    if (!trm_reader_ok(in))
        return TRM_OK;
    trm_status status = decode_files(self, files, in, err);
    if (status == TRM_OK && trm_reader_ok(in))
        status = decode_tasks(self, version, in, err);
    if (version != version_of(self))
        trm_reader_fail(in);
    return status;
}

trm_status trm_plan_decode(trm_plan *self, const void *bytes, size_t len, trm_err *err)
{
    trm_reader in;
    uint32_t version;
    trm_status status = trm_frame_open(&in, &version, TRM_FRAME_PLAN, bytes, len, err);
    if (status != TRM_OK)
        return status;
    trm_plan plan = {.crc = trm_load_u32((const uint8_t *)bytes + len - 4)};
    status = decode_body(&plan, version, &in, err);
    if (status == TRM_OK && !trm_reader_done(&in))
        status = trm_err_set(err, TRM_ECORRUPT, "a plan of %zu bytes is malformed", len);
    if (status != TRM_OK) {
        trm_plan_close(&plan);
        return status;
    }
    *self = plan;
    return TRM_OK;
}

trm_status trm_plan_save(const trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t *crc, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_writer out = {0};
    trm_plan_encode(self, &out);
    trm_status status = trm_fs_save(fs, trm_fs_path(path, "%s/" TRM_PLAN_NAME, state_dir), &out, 0, err);
    if (status == TRM_OK)
        *crc = trm_load_u32(out.data + out.len - 4);
    trm_writer_close(&out);
    return status;
}

static trm_status load(trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t crc, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes;
    size_t len;
    trm_fs_path(path, "%s/" TRM_PLAN_NAME, state_dir);
    trm_status status = trm_fs_read_whole(fs, path, PLAN_FILE_BYTES_MAX, &bytes, &len, err);
    if (status != TRM_OK)
        return status;
    if (len >= 4 && trm_load_u32(bytes + len - 4) != crc)
        status = trm_err_set(err, TRM_ECORRUPT, "%s is not the plan of this job (checksum mismatch)", path);
    else if ((status = trm_plan_decode(self, bytes, len, err)) != TRM_OK)
        trm_err_wrap(err, "%s", path);
    free(bytes);
    return status;
}

trm_status trm_plan_load(trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t crc, trm_err *err)
{
    trm_plan plan;
    trm_status status = load(&plan, fs, state_dir, crc, err);
    if (status != TRM_OK)
        return status;
    status = trm_input_sums_load(&plan, fs, state_dir, err);
    if (status == TRM_OK)
        *self = plan;
    else
        trm_plan_close(&plan);
    return status;
}
