/* The keys that a sample task has collected, and how far it reads. */
#include "workers/task/task_context.h"

#define SAMPLE_RECORDS_MAX 4096u
#define SAMPLE_PLACE_RECORDS (SAMPLE_RECORDS_MAX / TRM_SAMPLE_PLACES)
#define SAMPLE_BYTES_MAX (1u << 20)
#define KEYS_BYTES_MAX (64u * 1024u) /* total size of the sampled keys */
/* Longer keys are truncated; a prefix is enough for an approximate split point. */
#define SAMPLE_KEY_BYTES_MAX 512u

void trm_key_sample_reset(trm_key_sample *self)
{
    trm_writer_reset(&self->keys);
    self->stride = 1;
    self->until_next = 0;
}

/* Halves the sample and doubles the stride. Returns whether the current key falls on the new stride. */
static bool drop_every_other(trm_key_sample *self)
{
    trm_reader in;
    trm_reader_init(&in, self->keys.data, self->keys.len);
    uint8_t *to = self->keys.data;
    unsigned i = 0;
    for (; trm_reader_left(&in) && trm_reader_ok(&in); i++) {
        const uint8_t *blob = in.at;
        size_t len;
        trm_get_blob(&in, TRM_KEY_BYTES_MAX, &len);
        if (i % 2 == 0) {
            memmove(to, blob, (size_t)(in.at - blob));
            to += in.at - blob;
        }
    }
    self->keys.len = (size_t)(to - self->keys.data);
    self->stride *= 2;
    return i % 2 == 0;
}

void trm_key_sample_add(trm_key_sample *self, const void *key, size_t key_len)
{
    if (self->until_next-- > 0)
        return;
    if (key_len > SAMPLE_KEY_BYTES_MAX)
        key_len = SAMPLE_KEY_BYTES_MAX;
    bool due = true;
    while (self->keys.len + trm_varint_bytes(key_len) + key_len > KEYS_BYTES_MAX)
        due = drop_every_other(self);
    if (due)
        trm_put_blob(&self->keys, key, key_len);
    self->until_next = due ? self->stride - 1 : self->stride / 2 - 1;
}

bool trm_sample_goes_on(trm_record_reader *reader)
{
    if (reader->records_in % SAMPLE_PLACE_RECORDS == 0)
        trm_record_reader_leave_place(reader);
    return reader->records_in < SAMPLE_RECORDS_MAX && trm_record_reader_bytes_in(reader) < SAMPLE_BYTES_MAX;
}
