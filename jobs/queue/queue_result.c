#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_result.h"

#include "jobs/queue/queue_fields.h"

#define WITH_FIELDS (TRM_RESULT_FLAGS + 1u) /* among the stored flags */

static_assert(TRM_QUEUE_COMMANDS_MAX < 1u << TRM_QUEUE_POSITION_BITS, "a position fits into a reference");

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 27) * 0x94d049bb133111ebu;
    return x ^ x >> 31;
}

void trm_queue_key_add(trm_queue_key *self, const void *bytes, size_t len)
{
    self->half[1] += len;
    for (size_t at = 0; at <= len; at += sizeof(uint64_t)) {
        uint64_t word = 0;
        if (len - at >= sizeof word) /* a single load */
            memcpy(&word, (const char *)bytes + at, sizeof word);
        else
            memcpy(&word, (const char *)bytes + at, len - at);
        self->half[1] = mix(self->half[1] + self->half[0] + word + 0x9e3779b97f4a7c15u);
        self->half[0] = mix(self->half[0] ^ self->half[1]) + word;
    }
}

static void put_fields(const trm_queue_result *self, trm_writer *out)
{
    trm_queue_field_put_number(out, TRM_RESULT_TAG_ATTEMPT, self->attempt);
    trm_queue_field_put_number(out, TRM_RESULT_TAG_CAUSE, self->cause);
    trm_queue_field_put_number(out, TRM_RESULT_TAG_CPU, self->cpu_ms);
    trm_queue_field_put_number(out, TRM_RESULT_TAG_PEAK, self->peak_kib);
    trm_queue_field_put_number(out, TRM_RESULT_TAG_LOST_TO, self->lost_to);
    trm_queue_field_put_number(out, TRM_RESULT_TAG_TIMED_OUT, self->has_timed_out);
    trm_queue_field_put_number(out, TRM_RESULT_TAG_USES, self->uses_bytes);
    trm_queue_fields_end(out);
}

static void get_fields(trm_queue_result *self, trm_reader *in)
{
    for (trm_queue_field field; trm_queue_field_next(&field, in);) {
        if (field.tag == TRM_RESULT_TAG_ATTEMPT)
            self->attempt = (uint32_t)field.number;
        else if (field.tag == TRM_RESULT_TAG_CAUSE)
            self->cause = (uint8_t)field.number;
        else if (field.tag == TRM_RESULT_TAG_CPU)
            self->cpu_ms = field.number;
        else if (field.tag == TRM_RESULT_TAG_PEAK)
            self->peak_kib = field.number;
        else if (field.tag == TRM_RESULT_TAG_LOST_TO)
            self->lost_to = (uint8_t)field.number;
        else if (field.tag == TRM_RESULT_TAG_TIMED_OUT)
            self->has_timed_out = field.number != 0;
        else if (field.tag == TRM_RESULT_TAG_USES && field.number <= self->output.bytes)
            self->uses_bytes = (uint32_t)field.number;
    }
}

void trm_queue_result_encode(const trm_queue_result *self, trm_writer *out)
{
    trm_put_varint(out, self->ref);
    trm_put_varint(out, self->number);
    trm_put_u8(out, self->status);
    trm_put_u8(out, self->signal);
    trm_put_varint(out, self->flags | WITH_FIELDS);
    trm_put_u64(out, self->key.half[0]);
    trm_put_u64(out, self->key.half[1]);
    trm_put_varint(out, self->output.bytes);
    if (self->output.bytes) {
        trm_put_u64(out, self->output.allocation);
        trm_put_u64(out, self->output.file);
        trm_put_varint(out, self->output.offset);
        trm_put_varint(out, self->len[0]);
        trm_put_varint(out, self->len[1]);
    }
    trm_put_varint(out, self->began_ms);
    trm_put_varint(out, self->took_us);
    trm_put_string(out, self->host);
    trm_put_blob(out, self->stamps, self->stamps_len);
    put_fields(self, out);
}

bool trm_queue_result_next(trm_queue_result *self, trm_reader *in)
{
    size_t len = 0;
    if (!trm_reader_left(in))
        return false;
    *self = (trm_queue_result){.ref = trm_get_varint(in)};
    self->number = (uint32_t)trm_get_varint_max(in, TRM_QUEUE_COMMANDS_MAX - 1);
    self->status = trm_get_u8(in);
    self->signal = trm_get_u8(in);
    uint64_t flags = trm_get_varint_max(in, TRM_RESULT_FLAGS | WITH_FIELDS);
    self->flags = flags & TRM_RESULT_FLAGS;
    self->key.half[0] = trm_get_u64(in);
    self->key.half[1] = trm_get_u64(in);
    self->output.bytes = trm_get_varint_max(in, INT64_MAX / 4);
    if (self->output.bytes) {
        self->output.allocation = trm_get_u64(in);
        self->output.file = trm_get_u64(in);
        self->output.offset = trm_get_varint_max(in, INT64_MAX / 4);
        self->len[0] = trm_get_varint(in);
        self->len[1] = trm_get_varint(in);
    }
    self->began_ms = trm_get_varint(in);
    self->took_us = trm_get_varint(in);
    trm_get_string(in, self->host, sizeof self->host);
    const uint8_t *stamps = trm_get_blob(in, sizeof self->stamps, &len);
    if (stamps && len) {
        memcpy(self->stamps, stamps, len);
        self->stamps_len = (uint8_t)len;
    }
    if (flags & WITH_FIELDS)
        get_fields(self, in);
    return trm_reader_ok(in);
}
