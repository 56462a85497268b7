/* See share_file.h. */
#include "workers/task/shared/share_file.h"

#include "jobs/queue/queue_result.h"

#include <assert.h>
#include <stdckdint.h>
#include <stdio.h>

#define MAGIC 0x414d5254u /* "TRMA" */

static uint64_t hash_of(const uint8_t *bytes, size_t len)
{
    trm_queue_key hash = {{0}};
    trm_queue_key_add(&hash, bytes, len);
    return hash.half[0] | 1;
}

void trm_share_file_begin(trm_writer *out)
{
    trm_put_u32(out, MAGIC);
    trm_put_u32(out, TRM_SHARE_FILE_VERSION);
}

void trm_array_entry_encode(const trm_array_entry *self, trm_writer *out)
{
    char name[TRM_ARRAY_NAME_BYTES] = "";
    size_t numbers = self->matrix.rows * self->matrix.columns;
    assert(strlen(self->name) < sizeof name);
    snprintf(name, sizeof name, "%s", self->name);
    trm_put_bytes(out, name, sizeof name);
    trm_put_u64(out, self->matrix.rows);
    trm_put_u64(out, self->matrix.columns);
    trm_put_u64(out, self->elsewhere);
    if (!self->elsewhere && numbers)
        trm_put_bytes(out, self->matrix.at, numbers * sizeof(double));
}

uint64_t trm_share_file_end(trm_writer *out)
{
    uint64_t hash = trm_writer_ok(out) ? hash_of(out->data, out->len) : 1;
    trm_put_u64(out, hash);
    return hash;
}

bool trm_share_file_is_sound(const uint8_t *bytes, size_t len, uint64_t hash)
{
    return len >= sizeof hash && hash_of(bytes, len - sizeof hash) == hash;
}

static bool decode_entry(trm_array_entry *out, trm_reader *in)
{
    size_t numbers;
    *out = (trm_array_entry){.name = (const char *)trm_get_bytes(in, TRM_ARRAY_NAME_BYTES)};
    out->matrix.rows = trm_get_u64(in);
    out->matrix.columns = trm_get_u64(in);
    out->elsewhere = trm_get_u64(in);
    if (ckd_mul(&numbers, out->matrix.rows, out->matrix.columns) || numbers > SIZE_MAX / sizeof(double))
        return false;
    if (!out->elsewhere)
        out->matrix.at = (const void *)trm_get_bytes(in, numbers * sizeof(double));
    return trm_reader_ok(in) && out->name && !out->name[TRM_ARRAY_NAME_BYTES - 1];
}

bool trm_share_file_find(trm_array_entry *out, const uint8_t *bytes, size_t len, const char *name)
{
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    if (trm_get_u32(&in) != MAGIC || trm_get_u32(&in) != TRM_SHARE_FILE_VERSION)
        return false;
    while (decode_entry(out, &in))
        if (strcmp(out->name, name) == 0)
            return true;
    return false;
}
