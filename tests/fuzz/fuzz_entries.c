/* A results file of any bytes, followed by a sound entry: the scan finds that entry, and reading what it has
 * found is safe. The bytes are also tried as a body with good checksums, as a version, as the notes of
 * cases and as their texts. */
#include "jobs/reuse/case_list.h"
#include "jobs/reuse/case_notes.h"
#include "jobs/reuse/code_version.h"
#include "jobs/reuse/entries.h"
#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"

#include <stdlib.h>

#define LAST_JOB 0x1234567890abcdefu

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

typedef struct reading {
    trm_file *file;
    trm_entry entry;
    uint64_t last_offset;
} reading;

static void put_entry(trm_writer *out, uint64_t job, uint32_t flags, const void *body, size_t len)
{
    uint8_t head[TRM_ENTRY_HEAD_BYTES];
    trm_entry_head_encode(
        &(trm_entry_head){.job = job, .flags = flags, .len = (uint32_t)len, .crc = trm_crc32c(0, body, len)},
        head);
    trm_put_bytes(out, head, sizeof head);
    trm_put_bytes(out, body, len);
}

static void visit(void *context, const trm_entry_head *head, uint64_t offset, const uint8_t *body)
{
    reading *self = context;
    trm_noted_call call;
    trm_reader in;
    if (head->job == LAST_JOB)
        self->last_offset = offset;
    if (body && trm_crc32c(0, body, head->len) != head->crc)
        abort();
    if (trm_entry_read(&self->entry, self->file, offset, NULL) != TRM_OK)
        return;
    trm_reader_init(&in, self->entry.body.calls.data, self->entry.body.calls.len);
    while (trm_noted_call_next(&call, &in))
        trm_crc32c(trm_crc32c(0, call.key.data, call.key.len), call.value.data, call.value.len);
    if (!trm_reader_done(&in))
        abort();
}

static void try_file(const uint8_t *bytes, size_t len)
{
    trm_fs *fs = trm_fs_mem_create(1);
    trm_writer content = {0};
    reading self = {0};
    put_entry(&content, 1, TRM_ENTRY_USES, bytes, len);
    put_entry(&content, 1, 0, bytes, len);
    trm_put_bytes(&content, bytes, len);
    uint64_t last_offset = content.len;
    put_entry(&content, LAST_JOB, 0, "\0\0\0\0", 5);
    if (fs->ops->open(fs, "results", TRM_FS_WRITE | TRM_FS_CREATE, &self.file, NULL) != TRM_OK)
        abort();
    fs->ops->write_at(self.file, 0, content.data, content.len, NULL);
    if (trm_entries_scan(&(trm_entry_cursor){0}, self.file, visit, &self, NULL) != TRM_OK ||
        self.last_offset != last_offset)
        abort();
    fs->ops->close(self.file);
    trm_writer_close(&self.entry.bytes);
    trm_writer_close(&content);
    trm_fs_mem_destroy(fs);
}

static void try_cases(const uint8_t *bytes, size_t len)
{
    const size_t tasks = 100;
    trm_case_note note;
    trm_case_text text = {};
    trm_reader in;
    for (trm_reader_init(&in, bytes, len); trm_case_note_next(&note, &in);)
        if (note.kind > TRM_CASE_DONE || note.host.len + note.text.len > len)
            abort();
    for (trm_reader_init(&in, bytes, len); trm_case_text_next(&text, &in, tasks);)
        if (text.task >= tasks || text.file.len + text.text.len > len)
            abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_code_version version = {0};
    trm_reader in;
    try_file(bytes, len);
    try_cases(bytes, len);
    trm_reader_init(&in, bytes, len);
    trm_code_version_decode(&version, &in);
    trm_code_version_close(&version);
    return 0;
}
