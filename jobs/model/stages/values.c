/* See values.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/stages/values.h"

void trm_values_close(trm_values *self)
{
    trm_writer_close(&self->entries);
    trm_int_map_close(&self->at);
    *self = (trm_values){0};
}

static void encode(const trm_value *value, trm_writer *out)
{
    trm_put_u64(out, value->key);
    trm_put_u8(out, (uint8_t)value->form);
    if (value->form == TRM_VALUE_RELEASED)
        return;
    trm_put_u32(out, value->digest);
    if (value->form == TRM_VALUE_LISTED) {
        trm_put_blob(out, value->bytes, value->len);
        return;
    }
    trm_put_u64(out, value->file);
    trm_put_varint(out, value->offset);
    trm_put_varint(out, value->len);
}

static void decode(trm_value *out, trm_reader *in)
{
    size_t len = 0;
    *out = (trm_value){.key = trm_get_u64(in)};
    out->form = (trm_value_form)trm_get_varint_max(in, TRM_VALUE_RELEASED);
    if (!out->key || (out->key % 4 == 0) != (out->form == TRM_VALUE_RELEASED))
        trm_reader_fail(in);
    if (out->form == TRM_VALUE_RELEASED)
        return;
    out->digest = trm_get_u32(in);
    if (out->form == TRM_VALUE_LISTED) {
        out->bytes = trm_get_blob(in, TRM_LISTED_BYTES_MAX, &len);
        out->len = len;
        return;
    }
    out->file = trm_get_u64(in);
    out->offset = trm_get_varint_max(in, INT64_MAX / 2);
    out->len = trm_get_varint_max(in, INT64_MAX / 2);
    if (!out->file || out->file % 4)
        trm_reader_fail(in);
}

static bool are_sound(const uint8_t *entries, size_t len)
{
    trm_value value;
    trm_reader in;
    trm_reader_init(&in, entries, len);
    while (trm_reader_left(&in))
        decode(&value, &in);
    return trm_reader_ok(&in);
}

trm_status trm_values_add(trm_values *self, const trm_value *value)
{
    size_t offset = self->entries.len;
    encode(value, &self->entries);
    if (trm_writer_ok(&self->entries) && trm_int_map_put(&self->at, value->key, offset + 1)) {
        self->released += value->form == TRM_VALUE_RELEASED;
        return TRM_OK;
    }
    self->entries.failed = false;
    self->entries.len = offset;
    return TRM_ENOMEM;
}

trm_status trm_values_append(trm_values *self, const uint8_t *entries, size_t len)
{
    trm_value value;
    trm_reader in;
    if (!len)
        return TRM_OK;
    trm_status status = are_sound(entries, len) ? TRM_OK : TRM_ECORRUPT;
    trm_reader_init(&in, entries, len);
    while (status == TRM_OK && trm_reader_left(&in)) {
        decode(&value, &in);
        status = trm_values_add(self, &value);
    }
    return status;
}

/* Returns the offset of the next entry. */
static size_t decode_at(const trm_values *self, size_t offset, trm_value *out)
{
    trm_reader in;
    trm_reader_init(&in, self->entries.data + offset, self->entries.len - offset);
    decode(out, &in);
    return self->entries.len - trm_reader_left(&in);
}

bool trm_values_find(const trm_values *self, uint64_t key, trm_value *out)
{
    uint64_t at = key ? trm_int_map_get(&self->at, key) : 0;
    if (at)
        decode_at(self, at - 1, out);
    return at != 0;
}

size_t trm_values_next_len(const trm_values *self, size_t offset)
{
    trm_value value;
    if (self->entries.len - offset <= TRM_NEW_VALUES_BYTES_MAX)
        return self->entries.len - offset;
    size_t end = offset;
    for (size_t next = offset; next - offset <= TRM_NEW_VALUES_BYTES_MAX;
         next = decode_at(self, next, &value))
        end = next;
    return end - offset;
}

const uint8_t *trm_new_values_get(uint32_t *len, trm_reader *in)
{
    size_t got = 0;
    const uint8_t *entries = trm_get_blob(in, TRM_NEW_VALUES_BYTES_MAX, &got);
    if (!got || !trm_reader_ok(in) || !are_sound(entries, got))
        trm_reader_fail(in);
    *len = (uint32_t)got;
    return entries;
}

bool trm_values_may_list(const trm_values *known, const trm_values *added, size_t len)
{
    if (len <= TRM_TINY_BYTES_MAX)
        return true;
    return len <= TRM_LISTED_BYTES_MAX && known->entries.len < TRM_VALUES_FULL_BYTES &&
           added->entries.len < TRM_NEW_VALUES_FULL_BYTES;
}
