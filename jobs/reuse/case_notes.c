/* See case_notes.h. */
#include "jobs/reuse/case_notes.h"

#include "jobs/reuse/entries.h"
#include "runtime/base/array.h"
#include "runtime/base/crc32c.h"

#define PATH_FORMAT TRM_NOTES_PREFIX "%016" PRIx64

void trm_case_note_encode(const trm_case_note *self, trm_writer *out)
{
    trm_put_u64(out, self->id);
    trm_put_u8(out, (uint8_t)self->kind);
    trm_put_varint(out, self->wall_ms);
    trm_put_varint(out, self->took_ms);
    trm_put_blob(out, self->host.data, self->host.len);
    trm_put_blob(out, self->text.data, self->text.len);
}

bool trm_case_note_next(trm_case_note *self, trm_reader *in)
{
    if (!trm_reader_ok(in) || !trm_reader_left(in))
        return false;
    self->id = trm_get_u64(in);
    self->kind = (trm_case_event)trm_get_varint_max(in, TRM_CASE_DONE);
    self->wall_ms = trm_get_varint(in);
    self->took_ms = trm_get_varint(in);
    self->host.data = (const char *)trm_get_blob(in, UINT16_MAX, &self->host.len);
    self->text.data = (const char *)trm_get_blob(in, UINT16_MAX, &self->text.len);
    return trm_reader_ok(in);
}

trm_status trm_case_notes_append(const trm_reuse_dir *dir, uint64_t file, uint64_t version,
                                 const trm_writer *notes, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t head[TRM_ENTRY_HEAD_BYTES];
    const trm_fs_ops *ops = dir->fs->ops;
    trm_file *out;
    trm_entry_head_encode(&(trm_entry_head){.job = version,
                                            .flags = TRM_ENTRY_NOTES,
                                            .len = (uint32_t)notes->len,
                                            .crc = trm_crc32c(0, notes->data, notes->len)},
                          head);
    trm_status status = ops->open(dir->fs, trm_reuse_path(path, dir, PATH_FORMAT, file),
                                  TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_APPEND | TRM_FS_SHARED, &out, err);
    if (status != TRM_OK)
        return status;
    status = ops->write_at(out, 0, head, sizeof head, err);
    if (status == TRM_OK)
        status = ops->write_at(out, 0, notes->data, notes->len, err);
    ops->close(out);
    return status;
}

typedef struct reading {
    trm_case_note_visit *visit;
    void *context;
    uint32_t launch;
} reading;

static void take_entry(void *context, const trm_entry_head *head, uint64_t offset, const uint8_t *body)
{
    const reading *self = context;
    trm_case_note note = {.launch = self->launch, .version = head->job};
    trm_reader in;
    trm_reader_init(&in, body, body ? head->len : 0);
    while (trm_case_note_next(&note, &in))
        self->visit(self->context, &note);
}

static trm_status take_name(const char *name, void *files)
{
    uint64_t id;
    size_t len = strlen(TRM_NOTES_PREFIX);
    if (strncmp(name, TRM_NOTES_PREFIX, len) != 0 || !trm_reuse_read_id(name + len, &id))
        return TRM_OK;
    return TRM_PUSH((trm_u64_vec *)files, id) ? TRM_OK : TRM_ENOMEM;
}

trm_status trm_case_notes_read(const trm_reuse_dir *dir, trm_case_note_visit *visit, void *context,
                               trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_u64_vec files = {};
    trm_status status = trm_reuse_list(dir, dir->path, take_name, &files, err);
    TRM_VEC_SORT(&files, trm_compare_u64);
    for (size_t i = 0; i < files.count && status == TRM_OK; i++) {
        trm_file *file;
        trm_reuse_path(path, dir, PATH_FORMAT, files.at[i]);
        status = dir->fs->ops->open(dir->fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &file, err);
        if (status != TRM_OK)
            break;
        status = trm_entries_scan(&(trm_entry_cursor){}, file, take_entry,
                                  &(reading){visit, context, (uint32_t)(files.at[i] >> 32)}, err);
        dir->fs->ops->close(file);
    }
    TRM_VEC_CLOSE(&files);
    return status;
}
