/* The format and the names of uses.h. use_values.c and use_exemptions.c have the rest. */
#include "jobs/reuse/uses.h"

#include "jobs/reuse/entries.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>
#include <string.h>

void trm_use_encode(const trm_use *self, trm_writer *out)
{
    trm_put_u8(out, (uint8_t)self->kind);
    trm_put_u64(out, self->value);
    trm_put_u64(out, self->stamp);
    trm_put_blob(out, self->name, strlen(self->name) + 1);
}

bool trm_use_next(trm_use *out, trm_reader *in)
{
    size_t len = 0;
    if (!trm_reader_ok(in) || !trm_reader_left(in))
        return false;
    out->kind = (trm_use_kind)trm_get_varint_max(in, TRM_USE_PRODUCT);
    out->value = trm_get_u64(in);
    out->stamp = trm_get_u64(in);
    out->name = (const char *)trm_get_blob(in, TRM_FS_PATH_BYTES_MAX, &len);
    if (!out->name || !len || out->name[len - 1])
        trm_reader_fail(in);
    return trm_reader_ok(in);
}

uint64_t trm_use_hash(const trm_use *self)
{
    return trm_hash_text((trm_hash){self->value + self->kind, self->stamp}, self->name).low | 1;
}

void trm_use_list_encode(const trm_use_list *self, trm_hash key, uint32_t flags, const trm_writer *uses,
                         trm_writer *out)
{
    size_t begin = out->len;
    trm_writer_extend(out, TRM_ENTRY_HEAD_BYTES);
    trm_put_u64(out, self->life);
    trm_put_u64(out, self->parent);
    trm_put_u64(out, self->began_us);
    trm_put_u64(out, self->ended_us);
    trm_put_u32(out, self->stage);
    trm_put_bytes(out, uses->data, uses->len);
    out->failed |= uses->failed;
    if (!trm_writer_ok(out))
        return;
    trm_entry_head head = {.key = key, .flags = flags};
    head.len = (uint32_t)(out->len - begin - TRM_ENTRY_HEAD_BYTES);
    head.crc = trm_crc32c(0, out->data + begin + TRM_ENTRY_HEAD_BYTES, head.len);
    trm_entry_head_encode(&head, out->data + begin);
}

void trm_use_list_decode(trm_use_list *self, trm_reader *in)
{
    self->life = trm_get_u64(in);
    self->parent = trm_get_u64(in);
    self->began_us = trm_get_u64(in);
    self->ended_us = trm_get_u64(in);
    self->stage = trm_get_u32(in);
}

const char *trm_use_file_name(const char *name)
{
    const char *mark = strstr(name, TRM_USE_LAUNCH_MARK);
    return mark ? mark + strlen(TRM_USE_LAUNCH_MARK) : name;
}

void trm_use_name_of(char *out, size_t room, const char *path, const char *launch_dir)
{
    size_t len = strlen(launch_dir);
    if (strncmp(path, launch_dir, len) == 0 && path[len] == '/')
        snprintf(out, room, "%s" TRM_USE_LAUNCH_MARK "%s", launch_dir, path + len + 1);
    else if (out != path)
        snprintf(out, room, "%s", path);
}
