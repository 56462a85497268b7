/* See entries.h. */
#include "jobs/reuse/entries.h"

#include "jobs/model/results/kept_files.h"
#include "jobs/model/warnings/warnings.h"
#include "runtime/base/crc32c.h"

#include <stdlib.h>

#define MAGIC 0x454d5254u /* "TRME" */
#define HEAD_BYTES TRM_ENTRY_HEAD_BYTES
#define SMALL_BODY_BYTES 4096u /* a scan reads and checks a body of up to this size */
#define WINDOW_BYTES (256u << 10)
#define RESCANS_MAX 32u /* they last longer than a host keeps written pages to itself */
#define NOWHERE UINT64_MAX

enum { HEAD_CRC_AT = 4, KEY_AT = 8, PLACE_AT = 24, JOB_AT = 32, WALL_AT = 40 };
enum { TOOK_AT = 48, FLAGS_AT = 52, LEN_AT = 56, CRC_AT = 60 };

/* ---- The parts of an entry ---- */

void trm_entry_head_encode(const trm_entry_head *self, uint8_t out[HEAD_BYTES])
{
    trm_store_u32(out, MAGIC);
    trm_store_u64(out + KEY_AT, self->key.low);
    trm_store_u64(out + KEY_AT + 8, self->key.high);
    trm_store_u64(out + PLACE_AT, self->place);
    trm_store_u64(out + JOB_AT, self->job);
    trm_store_u64(out + WALL_AT, self->wall_ms);
    trm_store_u32(out + TOOK_AT, self->took_ms);
    trm_store_u32(out + FLAGS_AT, self->flags);
    trm_store_u32(out + LEN_AT, self->len);
    trm_store_u32(out + CRC_AT, self->crc);
    trm_store_u32(out + HEAD_CRC_AT, trm_crc32c(0, out + KEY_AT, HEAD_BYTES - KEY_AT));
}

bool trm_entry_head_decode(trm_entry_head *out, const uint8_t bytes[HEAD_BYTES])
{
    if (trm_load_u32(bytes) != MAGIC)
        return false;
    *out = (trm_entry_head){.key = {trm_load_u64(bytes + KEY_AT), trm_load_u64(bytes + KEY_AT + 8)},
                            .place = trm_load_u64(bytes + PLACE_AT),
                            .job = trm_load_u64(bytes + JOB_AT),
                            .wall_ms = trm_load_u64(bytes + WALL_AT),
                            .took_ms = trm_load_u32(bytes + TOOK_AT),
                            .flags = trm_load_u32(bytes + FLAGS_AT),
                            .len = trm_load_u32(bytes + LEN_AT),
                            .crc = trm_load_u32(bytes + CRC_AT)};
    return trm_load_u32(bytes + HEAD_CRC_AT) == trm_crc32c(0, bytes + KEY_AT, HEAD_BYTES - KEY_AT);
}

void trm_entry_body_begin(const trm_entry_body *self, trm_writer *out)
{
    trm_put_varint(out, self->records_in);
    trm_put_varint(out, self->bytes_in);
    trm_put_varint(out, self->partitions);
    trm_put_blob(out, self->warnings.data, self->warnings.len);
    trm_put_blob(out, self->kept.data, self->kept.len);
}

static uint8_t *store_blob(uint8_t *at, trm_string blob)
{
    at = trm_varint_store(at, blob.len);
    if (blob.len)
        memcpy(at, blob.data, blob.len);
    return at + blob.len;
}

uint8_t *trm_noted_call_store(const trm_noted_call *self, uint8_t *at)
{
    *at++ = (uint8_t)self->kind;
    at = trm_varint_store(at, self->number);
    return store_blob(store_blob(at, self->key), self->value);
}

static trm_string get_blob(trm_reader *in, size_t max)
{
    size_t len = 0;
    const uint8_t *bytes = trm_get_blob(in, max, &len);
    return bytes && len ? (trm_string){(const char *)bytes, len} : (trm_string){"", 0};
}

bool trm_noted_call_next(trm_noted_call *out, trm_reader *in)
{
    if (!trm_reader_ok(in) || !trm_reader_left(in))
        return false;
    out->kind = (trm_noted_kind)trm_get_varint_max(in, TRM_NOTED_VECTORS);
    out->number = (uint32_t)trm_get_varint_max(in, TRM_TOTALS_MAX);
    out->key = get_blob(in, TRM_ENTRY_CALLS_BYTES_MAX);
    out->value = get_blob(in, TRM_ENTRY_CALLS_BYTES_MAX);
    if (out->kind == TRM_NOTED_AMOUNT && out->value.len != sizeof(double))
        trm_reader_fail(in);
    return trm_reader_ok(in);
}

static bool is_kept_list(trm_string list)
{
    trm_kept_file file;
    trm_reader in;
    size_t count = 0;
    trm_reader_init(&in, list.data, list.len);
    while (trm_kept_file_next(&file, &in))
        count++;
    return trm_reader_done(&in) && count <= TRM_KEPT_FILES_MAX;
}

static bool decode_body(trm_entry_body *out, const uint8_t *bytes, size_t len)
{
    trm_noted_call call;
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    out->records_in = trm_get_varint(&in);
    out->bytes_in = trm_get_varint(&in);
    out->partitions = (uint32_t)trm_get_varint_max(&in, UINT32_MAX);
    out->warnings = get_blob(&in, TRM_WARNINGS_BYTES_MAX);
    out->kept = get_blob(&in, TRM_KEPT_LIST_BYTES_MAX);
    out->calls = (trm_string){(const char *)in.at, trm_reader_left(&in)};
    while (trm_noted_call_next(&call, &in))
        continue;
    return trm_reader_done(&in) && is_kept_list(out->kept);
}

/* ---- Reading one ---- */

static trm_status read_exactly(trm_file *file, uint64_t offset, uint8_t *out, size_t len, trm_err *err)
{
    size_t got = 0;
    trm_status status = file->fs->ops->read_at(file, offset, out, len, &got, err);
    return status == TRM_OK && got < len ? trm_err_set(err, TRM_ECORRUPT, "it is cut off") : status;
}

trm_status trm_entry_read_bytes(trm_entry *self, trm_file *file, uint64_t offset, trm_err *err)
{
    uint8_t head[HEAD_BYTES];
    trm_status status = read_exactly(file, offset, head, sizeof head, err);
    if (status != TRM_OK)
        return status;
    if (!trm_entry_head_decode(&self->head, head) || !self->head.len)
        return trm_err_set(err, TRM_ECORRUPT, "it is damaged");
    trm_writer_reset(&self->bytes);
    uint8_t *body = trm_writer_extend(&self->bytes, self->head.len);
    if (!body)
        return trm_err_set(err, TRM_ENOMEM, "no memory for its %u bytes", self->head.len);
    status = read_exactly(file, offset + HEAD_BYTES, body, self->head.len, err);
    if (status != TRM_OK)
        return status;
    if (trm_crc32c(0, body, self->head.len) != self->head.crc)
        return trm_err_set(err, TRM_ECORRUPT, "it is damaged");
    return TRM_OK;
}

trm_status trm_entry_read(trm_entry *self, trm_file *file, uint64_t offset, trm_err *err)
{
    trm_status status = trm_entry_read_bytes(self, file, offset, err);
    if (status == TRM_OK && !decode_body(&self->body, self->bytes.data, self->head.len))
        return trm_err_set(err, TRM_ECORRUPT, "it is damaged");
    return status;
}

/* ---- Scanning ---- */

typedef struct scanner {
    trm_file *file;
    uint64_t size;
    uint64_t base; /* of the window in the file */
    size_t len;
    uint64_t unchecked; /* the last entry, if its body was not read; or NOWHERE */
    trm_status status;
    trm_err *err;
    const uint8_t *body; /* of the last entry, if it is a list */
    trm_entry list;      /* one that is not small */
    uint8_t window[WINDOW_BYTES];
} scanner;

/* Returns the bytes at this offset, or NULL if the file lacks some. After a large entry, another is likely.
 */
static const uint8_t *view(scanner *self, uint64_t at, size_t len)
{
    if (at < self->base || at + len > self->base + self->len) {
        size_t wanted = self->unchecked == NOWHERE ? WINDOW_BYTES : HEAD_BYTES + SMALL_BODY_BYTES;
        self->base = at;
        self->len = 0;
        self->status =
            self->file->fs->ops->read_at(self->file, at, self->window, wanted, &self->len, self->err);
    }
    bool is_there = self->status == TRM_OK && at + len <= self->base + self->len;
    return is_there ? self->window + (at - self->base) : NULL;
}

static bool has_entry(scanner *self, uint64_t at, trm_entry_head *head)
{
    const uint8_t *bytes = view(self, at, HEAD_BYTES);
    if (!bytes || !trm_entry_head_decode(head, bytes) || head->len > self->size - at - HEAD_BYTES)
        return false;
    bool is_list = head->flags & (TRM_ENTRY_USES | TRM_ENTRY_SHARED | TRM_ENTRY_NOTES);
    self->body = NULL;
    if (head->len > SMALL_BODY_BYTES && !is_list)
        return true;
    if (head->len > SMALL_BODY_BYTES) {
        trm_status status = trm_entry_read_bytes(&self->list, self->file, at, self->err);
        self->status = status == TRM_ECORRUPT ? TRM_OK : status;
        self->body = self->list.bytes.data;
        return status == TRM_OK && self->list.head.len == head->len;
    }
    bytes = view(self, at, HEAD_BYTES + head->len);
    if (bytes && is_list)
        self->body = bytes + HEAD_BYTES;
    return bytes && trm_crc32c(0, bytes + HEAD_BYTES, head->len) == head->crc;
}

static void move_cursor(trm_entry_cursor *cursor, uint64_t gap, uint64_t end)
{
    if (gap != cursor->next)
        cursor->rescans = 0;
    cursor->has_damage = gap != NOWHERE;
    cursor->next = gap < end && cursor->rescans++ < RESCANS_MAX ? gap : end;
}

static void scan(scanner *self, trm_entry_cursor *cursor, trm_entry_visit *visit, void *context)
{
    uint64_t gap = NOWHERE, end = cursor->next; /* of the last entry */
    for (uint64_t at = end; self->status == TRM_OK && at < self->size;) {
        trm_entry_head head;
        if (at + HEAD_BYTES <= self->size && has_entry(self, at, &head)) {
            visit(context, &head, at, self->body);
            self->unchecked = head.len > SMALL_BODY_BYTES && !self->body ? at : NOWHERE;
            at = end = at + HEAD_BYTES + head.len;
            continue;
        }
        if (self->unchecked != NOWHERE) /* if that one is torn, the next begins inside it */
            at = end = self->unchecked;
        self->unchecked = NOWHERE;
        if (gap == NOWHERE)
            gap = at;
        at++;
    }
    move_cursor(cursor, gap, end);
}

trm_status trm_entries_scan(trm_entry_cursor *cursor, trm_file *file, trm_entry_visit *visit, void *context,
                            trm_err *err)
{
    uint64_t size;
    trm_status status = file->fs->ops->size(file, &size, err);
    if (status != TRM_OK || size <= cursor->next)
        return status;
    scanner *self = malloc(sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read stored results");
    self->file = file;
    self->size = size;
    self->base = self->len = 0;
    self->unchecked = NOWHERE;
    self->status = TRM_OK;
    self->err = err;
    self->list = (trm_entry){0};
    scan(self, cursor, visit, context);
    status = self->status;
    trm_writer_close(&self->list.bytes);
    free(self);
    return status;
}
