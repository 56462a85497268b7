/* Encoders and decoders of the control plane's messages; see wire.h for the protocol. Numbers are varints
 * unless they are random by nature (checksums: u32). */
#include "jobs/protocol/wire.h"

#include "runtime/base/codec.h"
#include "runtime/base/crc32c.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define CRC_AT (TRM_WIRE_HEADER_BYTES - 4u)
#define TYPE_AT 6u
#define KEPT_BYTES_MAX 66000u /* while a loop repeats more stages than this, no runs are removed */
#define PEER_BYTES_MIN 2u     /* smallest encoded peer */

static uint32_t frame_crc(const uint8_t *frame, size_t len)
{
    uint32_t crc = trm_crc32c(0, frame, CRC_AT);
    if (frame[TYPE_AT] == TRM_WIRE_BLOCK && len > TRM_BLOCK_HEAD_BYTES)
        len = TRM_BLOCK_HEAD_BYTES;
    return trm_crc32c(crc, frame + TRM_WIRE_HEADER_BYTES, len - TRM_WIRE_HEADER_BYTES);
}

void trm_wire_begin(trm_writer *out, const trm_wire_header *header)
{
    assert(header->type >= TRM_WIRE_HELLO && header->type <= TRM_WIRE_TYPE_MAX);
    trm_writer_reset(out);
    trm_put_u32(out, TRM_WIRE_MAGIC);
    trm_put_u16(out, TRM_WIRE_VERSION);
    trm_put_u8(out, header->type);
    trm_put_u8(out, header->updates);
    trm_put_u64(out, header->epoch);
    trm_put_u64(out, header->term);
    trm_put_u32(out, 0);
}

void trm_wire_seal_bytes(uint8_t *frame, size_t len)
{
    assert(len >= TRM_WIRE_HEADER_BYTES);
    trm_store_u32(frame + CRC_AT, frame_crc(frame, len));
}

void trm_wire_set_updates(trm_writer *out, uint8_t updates)
{
    if (trm_writer_ok(out))
        out->data[TYPE_AT + 1] = updates;
}

void trm_wire_seal(trm_writer *out)
{
    if (trm_writer_ok(out))
        trm_wire_seal_bytes(out->data, out->len);
}

trm_status trm_wire_open(const void *bytes, size_t len, trm_wire_header *header, trm_reader *body)
{
    if (len < TRM_WIRE_HEADER_BYTES)
        return TRM_ECORRUPT;
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    if (trm_get_u32(&in) != TRM_WIRE_MAGIC)
        return TRM_ECORRUPT;
    if (trm_get_u16(&in) != TRM_WIRE_VERSION)
        return TRM_EVERSION;
    trm_wire_header found = {.type = trm_get_u8(&in)};
    found.updates = trm_get_u8(&in);
    found.epoch = trm_get_u64(&in);
    found.term = trm_get_u64(&in);
    uint32_t crc = trm_get_u32(&in);
    if (found.updates && found.type != TRM_WIRE_ORDER)
        return TRM_ECORRUPT;
    if (found.type < TRM_WIRE_HELLO || found.type > TRM_WIRE_TYPE_MAX || crc != frame_crc(bytes, len))
        return TRM_ECORRUPT;
    *header = found;
    *body = in;
    return TRM_OK;
}

static uint32_t get_status(trm_reader *in)
{
    uint32_t status = trm_get_varint32(in);
    if (!trm_status_valid(status))
        trm_reader_fail(in);
    return status;
}

void trm_hello_encode(const trm_hello *self, trm_writer *out)
{
    assert(self->bindings_len <= TRM_BINDINGS_BYTES_MAX);
    trm_put_varint(out, self->status);
    trm_put_string(out, self->text);
    trm_put_string(out, self->host);
    trm_put_varint(out, self->pid);
    trm_put_varint(out, self->boot);
    trm_put_varint(out, self->processes);
    trm_put_varint(out, self->executors);
    trm_put_varint(out, self->executor_memory_bytes);
    trm_needs_encode(self->capacity, out);
    trm_put_blob(out, self->bindings, self->bindings_len);
    trm_put_string(out, self->run_store);
    trm_put_varint(out, self->lenders.count);
    for (uint32_t i = 0; i < self->lenders.count; i++) {
        trm_put_varint(out, self->lenders.rank[i]);
        trm_put_varint(out, self->lenders.pid[i]);
    }
    if (self->status == TRM_OK)
        trm_metadata_encode(&self->metadata, out);
}

void trm_hello_decode(trm_hello *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->status = get_status(in);
    trm_get_string(in, self->text, sizeof self->text);
    trm_get_string(in, self->host, sizeof self->host);
    self->pid = trm_get_varint(in);
    self->boot = trm_get_varint(in);
    self->processes = trm_get_varint(in);
    self->executors = (uint32_t)trm_get_varint_max(in, TRM_EXECUTORS_MAX);
    self->executor_memory_bytes = trm_get_varint(in);
    self->capacity = trm_needs_decode(in);
    size_t len = 0;
    self->bindings = (char *)(uintptr_t)trm_get_blob(in, TRM_BINDINGS_BYTES_MAX, &len);
    self->bindings_len = (uint32_t)len;
    trm_get_string(in, self->run_store, sizeof self->run_store);
    self->lenders.count = (uint32_t)trm_get_varint_max(in, TRM_TEAM_RANKS_MAX);
    for (uint32_t i = 0; i < self->lenders.count; i++) {
        self->lenders.rank[i] = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
        self->lenders.pid[i] = trm_get_varint(in);
    }
    if (self->status == TRM_OK)
        trm_metadata_decode(&self->metadata, in);
}

void trm_setup_encode_head(const trm_setup *self, trm_writer *out)
{
    trm_put_u32(out, self->plan_crc);
    trm_put_u32(out, self->rules);
    trm_put_u32(out, self->split_points_crc);
    trm_put_varint(out, self->mark);
    trm_put_varint(out, self->ranks);
    trm_put_varint(out, self->hosts);
    trm_put_varint(out, self->peers_count);
}

void trm_setup_encode_peer(uint32_t rank, uint32_t seat, uint32_t lenders, const char *run_store,
                           trm_writer *out)
{
    trm_put_varint(out, rank);
    trm_put_string(out, run_store);
    trm_put_varint(out, seat);
    trm_put_varint(out, lenders);
}

void trm_setup_encode_tail(const trm_setup *self, trm_update_mark *sent, trm_writer *out)
{
    size_t begin = out->len;
    trm_put_u8(out, true);
    trm_stage_set_encode(&self->kept, self->stages.count, out);
    if (!self->drops_runs || out->len - begin > KEPT_BYTES_MAX) {
        out->len = begin;
        trm_put_u8(out, false);
        trm_stage_set_encode(&self->kept, 0, out);
    }
    trm_update_encode(&self->stages, &self->calls, sent, out);
}

void trm_setup_encode(const trm_setup *self, trm_writer *out)
{
    trm_setup_encode_head(self, out);
    for (uint32_t i = 0; i < self->peers_count; i++)
        trm_setup_encode_peer(self->peers[i].rank, self->peers[i].rank + self->peers[i].seat_shift,
                              self->peers[i].lenders, self->peers[i].run_store, out);
    trm_setup_encode_tail(self, &(trm_update_mark){0}, out);
}

trm_status trm_setup_decode_tail(trm_setup *self, trm_reader *in)
{
    trm_stage_set kept;
    bool drops_runs = trm_get_bool(in);
    trm_stage_set_clear(&kept);
    trm_stage_set_decode(&kept, TRM_STAGES_MAX, in);
    trm_status status = trm_update_decode(&self->stages, &self->calls, &self->received, in);
    if (status != TRM_OK)
        return status;
    self->drops_runs = drops_runs;
    trm_stage_set_copy(&self->kept, &kept);
    return TRM_OK;
}

static int by_rank(const void *a, const void *b)
{
    const trm_peer *x = a, *y = b;
    return (x->rank > y->rank) - (x->rank < y->rank);
}

trm_status trm_setup_decode(trm_setup *self, trm_reader *in)
{
    trm_setup found = {0};
    found.plan_crc = trm_get_u32(in);
    found.rules = trm_get_u32(in);
    found.split_points_crc = trm_get_u32(in);
    found.mark = trm_get_varint(in);
    if (trm_reader_ok(in) && self->stages.count && found.plan_crc != self->plan_crc)
        return TRM_EJOB;
    found.ranks = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX);
    found.hosts = (uint32_t)trm_get_varint_max(in, found.ranks);
    found.peers_count = (uint32_t)trm_get_varint_max(in, found.ranks);
    if (found.peers_count > trm_reader_left(in) / PEER_BYTES_MIN)
        trm_reader_fail(in);
    if (trm_reader_ok(in) && found.peers_count) {
        found.peers = calloc(found.peers_count, sizeof *found.peers);
        if (!found.peers)
            return TRM_ENOMEM;
    }
    for (uint32_t i = 0; i < found.peers_count && trm_reader_ok(in); i++) {
        found.peers[i].rank = (uint32_t)trm_get_varint_max(in, found.ranks - 1);
        trm_get_string(in, found.peers[i].run_store, sizeof found.peers[i].run_store);
        uint32_t seat = (uint32_t)trm_get_varint_max(in, found.ranks - 1);
        found.peers[i].seat_shift = seat - found.peers[i].rank;
        found.peers[i].lenders = (uint32_t)trm_get_varint_max(in, found.ranks - 1 - seat);
    }
    if (found.peers)
        qsort(found.peers, found.peers_count, sizeof *found.peers, by_rank);
    trm_status status = trm_setup_decode_tail(self, in);
    if (status != TRM_OK) {
        free(found.peers);
        return status;
    }
    free(self->peers);
    found.stages = self->stages;
    found.calls = self->calls;
    found.received = self->received;
    found.drops_runs = self->drops_runs;
    trm_stage_set_copy(&found.kept, &self->kept);
    *self = found;
    return TRM_OK;
}

void trm_setup_close(trm_setup *self)
{
    free(self->peers);
    trm_stages_close(&self->stages);
    trm_calls_close(&self->calls);
    *self = (trm_setup){0};
}

/* Flags for the optional fields of orders and reports. */
enum { WITH_PROBE = 1, WITH_SKIPS = 2, WITH_RECORD = 2, WITH_ASKED = 4, WITH_EFFORT = 8, WITH_WARNINGS = 16 };
enum { WITH_COMMAND = 32, WITH_RESULT = 32, WITH_CAP = 64, WITH_PARTITIONS = 64, WITH_NO_INPUTS = 128 };
enum { WITH_LIST = 4, WITH_ONLY_ENDS = 16, WITH_VALUES = 128, WITH_NEW_EXECUTOR = 8 };
enum { WITH_NO_EMPTY_ROWS = 256, WITH_KEY = 512, WITH_READ_ATTEMPTS = 1024, WITH_SECOND = 2048 };
enum { WITH_KEPT = 256, WITH_CHECKSUM = 512, WITH_EXIT = 1024, WITH_COSTLY = 2048 };
enum { WITH_UNSTORED = 4096, WITH_PIN = 4096, WITH_LOSS = 8192, ORDER_FLAGS = 16383, REPORT_FLAGS = 8191 };

static void put_command(const trm_command_order *self, trm_writer *out)
{
    trm_put_varint(out, self->ref);
    trm_put_u64(out, self->list);
    trm_needs_encode(self->needs, out);
    trm_put_u16(out, self->rank);
    trm_put_u8(out, self->halts_on);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->failures);
    trm_put_varint(out, self->may_move);
    for (size_t i = 0; i < sizeof self->places / sizeof self->places[0]; i++)
        trm_put_varint(out, self->places[i]);
    trm_put_varint(out, self->gpus);
}

static void get_command(trm_command_order *self, trm_reader *in)
{
    self->ref = trm_get_varint(in);
    self->list = trm_get_u64(in);
    self->needs = trm_needs_decode(in);
    self->rank = trm_get_u16(in);
    self->halts_on = trm_get_u8(in);
    self->attempt = trm_get_varint32(in);
    self->failures = trm_get_varint32(in);
    self->may_move = trm_get_bool(in);
    for (size_t i = 0; i < sizeof self->places / sizeof self->places[0]; i++)
        self->places[i] = trm_get_varint(in);
    self->gpus = trm_get_varint(in);
    if (!self->ref || !self->needs.cores)
        trm_reader_fail(in);
}

static void put_keyed(const trm_keyed_order *self, trm_writer *out)
{
    trm_put_bytes(out, &self->key, sizeof self->key);
    trm_put_u8(out, (uint8_t)self->way);
    trm_put_varint(out, self->file);
    trm_put_varint(out, self->offset);
}

static void get_keyed(trm_keyed_order *self, trm_reader *in)
{
    const uint8_t *key = trm_get_bytes(in, sizeof self->key);
    if (key)
        memcpy(&self->key, key, sizeof self->key);
    self->way = (trm_reuse_way)trm_get_varint_max(in, TRM_REUSE_OMIT);
    self->file = trm_get_varint(in);
    self->offset = trm_get_varint_max(in, INT64_MAX);
}

static uint32_t get_task(trm_reader *in)
{
    return (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - 1);
}

void trm_order_encode(const trm_order *self, trm_writer *out)
{
    assert(self->skips_count <= TRM_ORDER_SKIPS_MAX);
    unsigned with = (self->probe ? WITH_PROBE : 0) | (self->skips_count ? WITH_SKIPS : 0);
    with |= self->has_command ? WITH_COMMAND : 0;
    with |= self->is_capped ? WITH_CAP : 0;
    with |= self->lacks_inputs ? WITH_NO_INPUTS : 0;
    with |= self->only_ends ? WITH_ONLY_ENDS : 0;
    with |= self->listed_skips ? WITH_LIST : 0;
    with |= self->needs_new_executor ? WITH_NEW_EXECUTOR : 0;
    with |= self->skips_empty_rows ? WITH_NO_EMPTY_ROWS : 0;
    with |= self->has_key ? WITH_KEY : 0;
    with |= self->pin_ms ? WITH_PIN : 0;
    with |= self->is_second ? WITH_SECOND : 0;
    with |= self->read_attempts ? WITH_READ_ATTEMPTS : 0;
    with |= self->has_loss ? WITH_LOSS : 0;
    trm_put_varint(out, with);
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    if (self->probe) {
        trm_put_varint(out, self->first);
        trm_put_varint(out, self->end);
    }
    if (self->skips_count)
        trm_put_varint(out, self->skips_count);
    for (unsigned i = 0; i < self->skips_count; i++)
        trm_put_varint(out, self->skip[i]);
    if (self->listed_skips)
        trm_put_varint(out, self->listed_skips - 1);
    if (self->has_command)
        put_command(&self->command, out);
    if (self->has_key)
        put_keyed(&self->keyed, out);
    if (self->has_loss)
        trm_loss_encode(&self->loss, out);
    if (self->read_attempts)
        trm_put_u32(out, self->read_attempts);
    if (self->pin_ms)
        trm_put_varint(out, self->pin_ms - 1);
}

void trm_order_decode(trm_order *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    unsigned with = (unsigned)trm_get_varint_max(in, ORDER_FLAGS);
    self->skips_empty_rows = (with & WITH_NO_EMPTY_ROWS) != 0;
    self->needs_new_executor = (with & WITH_NEW_EXECUTOR) != 0;
    self->is_second = (with & WITH_SECOND) != 0;
    self->only_ends = (with & WITH_ONLY_ENDS) != 0;
    self->lacks_inputs = (with & WITH_NO_INPUTS) != 0;
    self->is_capped = (with & WITH_CAP) != 0;
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->probe = (with & WITH_PROBE) != 0;
    if (self->probe) {
        self->first = trm_get_varint32(in);
        self->end = trm_get_varint32(in);
        if (self->first > self->end)
            trm_reader_fail(in);
    }
    if (with & WITH_SKIPS)
        self->skips_count = (uint8_t)trm_get_varint_max(in, TRM_ORDER_SKIPS_MAX);
    for (unsigned i = 0; i < self->skips_count; i++) {
        self->skip[i] = trm_get_varint32(in);
        if (i && self->skip[i] <= self->skip[i - 1])
            trm_reader_fail(in);
    }
    if (with & WITH_SKIPS && !self->skips_count)
        trm_reader_fail(in);
    if (with & WITH_LIST)
        self->listed_skips = 1 + (uint32_t)trm_get_varint_max(in, TRM_SKIPS_MAX - 1);
    self->has_command = with & WITH_COMMAND;
    if (self->has_command && (with != WITH_COMMAND || self->task < TRM_COMMAND_TASKS_FIRST))
        trm_reader_fail(in);
    if (self->has_command)
        get_command(&self->command, in);
    self->has_key = with & WITH_KEY;
    if (self->has_key && with & (WITH_PROBE | WITH_SKIPS | WITH_LIST))
        trm_reader_fail(in);
    if (self->has_key)
        get_keyed(&self->keyed, in);
    self->has_loss = with & WITH_LOSS;
    if (self->has_loss && with & (WITH_SKIPS | WITH_KEY))
        trm_reader_fail(in);
    if (self->has_loss)
        trm_loss_decode(&self->loss, in);
    if (with & WITH_READ_ATTEMPTS) {
        self->read_attempts = trm_get_u32(in);
        if (!self->read_attempts)
            trm_reader_fail(in);
    }
    if (with & WITH_PIN)
        self->pin_ms = 1 + (uint32_t)trm_get_varint_max(in, TRM_PIN_MS_MAX - 1);
}

void trm_resync_encode(const trm_resync *self, trm_writer *out)
{
    trm_put_varint(out, self->last);
}

void trm_resync_decode(trm_resync *self, trm_reader *in)
{
    self->last = trm_get_bool(in);
}

static bool is_written(const trm_output_file *file)
{
    return file->bytes || file->records || file->crc;
}

uint32_t trm_output_files_count(const trm_output_file *files)
{
    uint32_t count = TRM_OUTPUTS_MAX;
    while (count && !is_written(&files[count - 1]))
        count--;
    return count;
}

void trm_output_files_encode(const trm_output_file *files, trm_writer *out)
{
    uint32_t count = trm_output_files_count(files);
    trm_put_u8(out, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++) {
        trm_put_varint(out, files[i].bytes);
        trm_put_varint(out, files[i].records);
        trm_put_varint(out, files[i].crc);
    }
}

void trm_output_files_decode(trm_output_file *files, trm_reader *in)
{
    uint32_t count = trm_get_u8(in);
    memset(files, 0, TRM_OUTPUTS_MAX * sizeof *files);
    if (count > TRM_OUTPUTS_MAX)
        trm_reader_fail(in);
    for (uint32_t i = 0; i < count && trm_reader_ok(in); i++) {
        files[i].bytes = trm_get_varint(in);
        files[i].records = trm_get_varint(in);
        files[i].crc = trm_get_varint32(in);
    }
    if (trm_reader_ok(in) && count && !is_written(&files[count - 1]))
        trm_reader_fail(in);
}

void trm_totals_put(const uint8_t *totals, uint32_t len, trm_writer *out)
{
    if (len)
        trm_put_bytes(out, totals, len);
    else
        trm_totals_encode(NULL, 0, out);
}

const uint8_t *trm_totals_get(uint32_t *len, trm_reader *in)
{
    const uint8_t *begin = in->at;
    trm_totals_decode(NULL, TRM_TOTALS_MAX, in);
    *len = trm_reader_ok(in) && *begin ? (uint32_t)(in->at - begin) : 0;
    return begin;
}

static bool is_any(const trm_effort *self)
{
    return self->cpu_ms || self->queued_ms || self->read_ms || self->write_ms || self->sync_ms ||
           self->sort_ms || self->compress_ms || self->key_records;
}

static void put_effort(const trm_effort *self, trm_writer *out)
{
    trm_put_varint(out, self->cpu_ms);
    trm_put_varint(out, self->queued_ms);
    trm_put_varint(out, self->read_ms);
    trm_put_varint(out, self->write_ms);
    trm_put_varint(out, self->sync_ms);
    trm_put_varint(out, self->sort_ms);
    trm_put_varint(out, self->compress_ms);
    trm_put_varint(out, self->key_records);
    if (self->key_records)
        trm_put_string(out, self->key);
}

static void get_effort(trm_effort *self, trm_reader *in)
{
    self->cpu_ms = trm_get_varint32(in);
    self->queued_ms = trm_get_varint32(in);
    self->read_ms = trm_get_varint32(in);
    self->write_ms = trm_get_varint32(in);
    self->sync_ms = trm_get_varint32(in);
    self->sort_ms = trm_get_varint32(in);
    self->compress_ms = trm_get_varint32(in);
    self->key_records = trm_get_varint(in);
    if (self->key_records)
        trm_get_string(in, self->key, sizeof self->key);
    if (!is_any(self))
        trm_reader_fail(in);
}

void trm_asked_encode(const trm_calls *calls, const trm_stages *stages, uint32_t first, trm_writer *out)
{
    trm_calls_encode_from(calls, 0, out);
    trm_stages_encode_range(stages, first, stages->count, out);
}

void trm_asked_decode(trm_calls *calls, trm_stages *stages, trm_reader *in)
{
    uint32_t before = calls->count, answers = calls->answers;
    trm_calls_decode_more(calls, in);
    trm_stages_decode_more(stages, in);
    if (!trm_reader_ok(in))
        trm_calls_truncate(calls, before, answers);
}

void trm_report_encode(const trm_report *self, trm_writer *out)
{
    assert(self->asked_len <= TRM_ASKED_BYTES_MAX);
    assert(self->text_len <= TRM_TEXT_BYTES_MAX && self->unreadable_len <= TRM_UNREADABLE_BYTES_MAX);
    unsigned with = (self->probe ? WITH_PROBE : 0) | (self->record ? WITH_RECORD : 0) |
                    (self->asked_len ? WITH_ASKED : 0) | (is_any(&self->effort) ? WITH_EFFORT : 0);
    if (self->warnings_len)
        with |= WITH_WARNINGS;
    if (self->result_len)
        with |= WITH_RESULT;
    if (self->partitions.len)
        with |= WITH_PARTITIONS;
    if (self->values_len)
        with |= WITH_VALUES;
    if (self->kept_len)
        with |= WITH_KEPT;
    if (self->output[0].checksum)
        with |= WITH_CHECKSUM;
    with |= self->failed_exit ? WITH_EXIT : 0;
    with |= self->is_unstored ? WITH_UNSTORED : 0;
    with |= self->has_costly_process ? WITH_COSTLY : 0;
    trm_put_varint(out, with);
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->status);
    if (self->status == TRM_ENOSPACE)
        trm_put_varint(out, self->is_over_quota);
    if (self->status != TRM_OK) {
        trm_put_varint(out, self->ran_after_others);
        trm_put_varint(out, self->has_advanced);
    }
    if (self->status == TRM_EFENCED)
        trm_put_varint(out, self->would_write);
    if (self->record)
        trm_put_varint(out, self->record);
    trm_put_varint(out, self->executor);
    trm_put_varint(out, self->started_ms);
    trm_put_varint(out, self->ended_ms);
    if (with & WITH_EFFORT)
        put_effort(&self->effort, out);
    trm_output_files_encode(self->output, out);
    trm_counters_encode(&self->counters, out);
    trm_totals_put(self->totals, self->totals_len, out);
    trm_put_blob(out, self->text, self->text_len);
    trm_put_blob(out, self->unreadable, self->unreadable_len);
    if (self->asked_len)
        trm_put_blob(out, self->asked, self->asked_len);
    if (self->warnings_len)
        trm_put_blob(out, self->warnings, self->warnings_len);
    if (self->result_len)
        trm_put_blob(out, self->result, self->result_len);
    if (self->partitions.len)
        trm_partition_set_encode(self->partitions, out);
    if (self->values_len)
        trm_put_blob(out, self->values, self->values_len);
    if (self->kept_len)
        trm_put_blob(out, self->kept, self->kept_len);
    if (with & WITH_CHECKSUM) {
        trm_put_u32(out, self->output[0].checksum);
        trm_put_varint(out, self->read_attempts);
    }
    if (with & WITH_EXIT)
        trm_put_varint(out, self->failed_exit - 1u);
}

void trm_report_decode(trm_report *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    unsigned with = (unsigned)trm_get_varint_max(in, REPORT_FLAGS);
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->status = get_status(in);
    if (self->status == TRM_ENOSPACE)
        self->is_over_quota = trm_get_varint_max(in, 1);
    if (self->status != TRM_OK) {
        self->ran_after_others = trm_get_bool(in);
        self->has_advanced = trm_get_bool(in);
    }
    if (self->status == TRM_EFENCED)
        self->would_write = trm_get_bool(in);
    self->probe = (with & WITH_PROBE) != 0;
    self->record = with & WITH_RECORD ? trm_get_varint32(in) : 0;
    if (with & WITH_RECORD && (!self->record || self->status == TRM_OK))
        trm_reader_fail(in);
    self->executor = (uint32_t)trm_get_varint_max(in, TRM_EXECUTORS_MAX);
    self->started_ms = trm_get_varint(in);
    self->ended_ms = trm_get_varint(in);
    if (with & WITH_EFFORT)
        get_effort(&self->effort, in);
    trm_output_files_decode(self->output, in);
    trm_counters_decode(&self->counters, in);
    self->totals = trm_totals_get(&self->totals_len, in);
    size_t len = 0;
    self->text = (const char *)trm_get_blob(in, TRM_TEXT_BYTES_MAX, &len);
    self->text_len = (uint32_t)len;
    self->unreadable = trm_get_blob(in, TRM_UNREADABLE_BYTES_MAX, &len);
    self->unreadable_len = (uint32_t)len;
    if (with & WITH_ASKED) {
        self->asked = trm_get_blob(in, TRM_ASKED_BYTES_MAX, &len);
        self->asked_len = (uint32_t)len;
        if (!len)
            trm_reader_fail(in);
    }
    if (with & WITH_WARNINGS) {
        self->warnings = trm_get_blob(in, TRM_WARNINGS_BYTES_MAX, &len);
        self->warnings_len = (uint32_t)len;
        if (!len)
            trm_reader_fail(in);
    }
    if (with & WITH_RESULT) {
        self->result = trm_get_blob(in, TRM_RESULT_BYTES_MAX, &len);
        self->result_len = (uint32_t)len;
        if (!len)
            trm_reader_fail(in);
    }
    if (with & WITH_PARTITIONS)
        self->partitions = trm_partition_set_decode(in);
    if (with & WITH_VALUES)
        self->values = trm_new_values_get(&self->values_len, in);
    if (with & WITH_KEPT)
        self->kept = trm_kept_files_get(&self->kept_len, in);
    if (with & WITH_CHECKSUM) {
        self->output[0].checksum = trm_get_u32(in);
        self->read_attempts = trm_get_varint32(in);
        if (!(self->output[0].checksum & TRM_CHECKSUM_MARK))
            trm_reader_fail(in);
    }
    if (with & WITH_EXIT)
        self->failed_exit = (uint16_t)(trm_get_varint_max(in, UINT16_MAX - 1) + 1);
    self->is_unstored = (with & WITH_UNSTORED) != 0;
    self->has_costly_process = (with & WITH_COSTLY) != 0;
    if (self->probe && (self->output[0].bytes || self->output[0].records))
        trm_reader_fail(in);
}

void trm_output_at_encode(const trm_output_at *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->rank);
    trm_put_varint(out, self->empty);
}

/* What a location has in place of `empty`. */
enum { HAS_ALL = 0, HAS_NONE, HAS_SET, HAS_LATEST };

static void get_output(trm_output_at *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
}

void trm_output_at_decode(trm_output_at *self, trm_reader *in)
{
    get_output(self, in);
    self->empty = trm_get_bool(in);
}

void trm_location_encode(const trm_output_at *at, trm_partition_set partitions, trm_partition_set *latest,
                         trm_writer *out)
{
    trm_output_at head = *at;
    if (!at->empty && partitions.len) {
        bool repeats = !partitions.is_run && !latest->is_run && partitions.len == latest->len &&
                       memcmp(partitions.bytes, latest->bytes, latest->len) == 0;
        head.empty = repeats ? HAS_LATEST : HAS_SET;
    }
    trm_output_at_encode(&head, out);
    if (head.empty == HAS_SET)
        trm_partition_set_encode(partitions, out);
    if (!at->empty)
        *latest = partitions;
}

void trm_location_decode(trm_output_at *at, trm_partition_set *latest, trm_reader *in)
{
    get_output(at, in);
    uint64_t has = trm_get_varint_max(in, latest->len ? HAS_LATEST : HAS_SET);
    at->empty = has == HAS_NONE;
    if (has == HAS_ALL)
        *latest = (trm_partition_set){0};
    if (has == HAS_SET)
        *latest = trm_partition_set_decode(in);
}

void trm_store_encode(const trm_store *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_string(out, self->path);
}

void trm_store_decode(trm_store *self, trm_reader *in)
{
    self->epoch = trm_get_varint(in);
    trm_get_string(in, self->path, sizeof self->path);
}

void trm_recovered_encode(const trm_recovered *self, trm_writer *out)
{
    trm_store_encode(&self->store, out);
    trm_put_varint(out, self->last);
}

void trm_recovered_decode(trm_recovered *self, trm_reader *in)
{
    trm_store_decode(&self->store, in);
    self->last = trm_get_bool(in);
}

void trm_copy_encode(const trm_copy *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->rank);
    trm_put_varint(out, self->epoch);
}

void trm_copy_decode(trm_copy *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
    self->epoch = trm_get_varint(in);
}

void trm_copied_encode(const trm_copied *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->status);
    trm_put_varint(out, self->bytes);
}

void trm_copied_decode(trm_copied *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->epoch = trm_get_varint(in);
    self->status = get_status(in);
    self->bytes = trm_get_varint(in);
}

void trm_pulse_encode(const trm_pulse *self, trm_writer *out)
{
    trm_put_varint(out, self->running);
    trm_put_varint(out, self->queued);
    trm_put_varint(out, self->bytes_in);
    trm_put_varint(out, self->records_in);
    trm_put_varint(out, self->fetched_bytes);
    trm_put_varint(out, self->link_full_ms);
    trm_put_varint(out, self->link_bytes_s);
    trm_put_varint(out, self->dropped);
    trm_put_varint(out, self->blocked);
}

void trm_pulse_decode(trm_pulse *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->running = trm_get_varint32(in);
    self->queued = trm_get_varint32(in);
    self->bytes_in = trm_get_varint(in);
    self->records_in = trm_get_varint(in);
    self->fetched_bytes = trm_get_varint(in);
    self->link_full_ms = trm_get_varint(in);
    self->link_bytes_s = trm_get_varint(in);
    self->dropped = trm_get_varint(in);
    self->blocked = trm_get_bool(in);
}

void trm_blocked_encode(const trm_blocked *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->may_return);
    trm_put_string(out, self->text);
}

void trm_blocked_decode(trm_blocked *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->task = trm_get_varint32(in);
    self->may_return = trm_get_bool(in);
    trm_get_string(in, self->text, sizeof self->text);
}

void trm_leads_encode(const trm_leads *self, trm_writer *out)
{
    trm_put_varint(out, self->voters);
    for (uint32_t i = 0; i < self->voters; i++)
        trm_put_varint(out, self->voter[i]);
    trm_put_varint(out, self->is_saving);
}

void trm_leads_decode(trm_leads *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->voters = (uint32_t)trm_get_varint_max(in, TRM_LEADS_VOTERS_MAX);
    for (uint32_t i = 0; i < self->voters; i++) {
        self->voter[i] = trm_get_varint32(in);
        if (i && self->voter[i] <= self->voter[i - 1])
            trm_reader_fail(in);
    }
    self->is_saving = trm_get_bool(in);
}

void trm_begun_encode(const trm_begun *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->ms);
    trm_put_varint(out, self->executor);
    trm_put_varint(out, self->run_bytes);
    trm_put_varint(out, self->idle_ms);
    trm_put_varint(out, self->has_saved);
    trm_put_varint(out, self->has_own_files);
}

void trm_begun_decode(trm_begun *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->ms = trm_get_varint32(in);
    self->executor = trm_get_varint32(in);
    self->run_bytes = trm_get_varint(in);
    self->idle_ms = trm_get_varint32(in);
    self->has_saved = trm_get_bool(in);
    self->has_own_files = trm_get_bool(in);
}

void trm_begin_encode(const trm_begin *self, trm_writer *out)
{
    trm_put_varint(out, self->voters_wanted);
    trm_put_blob(out, self->members, self->members_len);
    trm_put_varint(out, self->neighbours);
    for (uint32_t i = 0; i < self->neighbours; i++) {
        trm_put_varint(out, self->neighbour[i].rank);
        trm_put_varint(out, self->neighbour[i].pid);
    }
    trm_put_varint(out, self->mark);
    trm_put_varint(out, self->patrons_count);
    trm_put_bytes(out, self->patrons, 2ul * self->patrons_count);
}

void trm_begin_decode(trm_begin *self, trm_reader *in)
{
    size_t len = 0;
    memset(self, 0, sizeof *self);
    self->voters_wanted = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX);
    const uint8_t *members = trm_get_blob(in, sizeof self->members, &len);
    if (members && len)
        memcpy(self->members, members, len);
    self->members_len = (uint32_t)len;
    self->neighbours = (uint32_t)trm_get_varint_max(in, TRM_BEGIN_NEIGHBOURS_MAX);
    for (uint32_t i = 0; i < self->neighbours && trm_reader_ok(in); i++) {
        self->neighbour[i].rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
        self->neighbour[i].pid = trm_get_varint(in);
    }
    self->mark = trm_get_varint(in);
    self->patrons_count = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX);
    if (self->patrons_count)
        self->patrons = trm_get_bytes(in, 2ul * self->patrons_count);
}

void trm_end_encode(const trm_end *self, trm_writer *out)
{
    trm_put_varint(out, self->exit_code);
    trm_put_varint(out, self->keep_runs);
    trm_put_string(out, self->text);
}

void trm_end_decode(trm_end *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->exit_code = (uint32_t)trm_get_varint_max(in, 255);
    self->keep_runs = trm_get_bool(in);
    self->received = true;
    trm_get_string(in, self->text, sizeof self->text);
}

/* Decodes the leading fields that FETCH and BLOCK share. */
static void get_range(trm_reader *in, uint32_t *task, uint32_t *attempt, uint32_t *first, uint32_t *last)
{
    *task = get_task(in);
    *attempt = trm_get_varint32(in);
    *first = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    *last = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    if (*first > *last)
        trm_reader_fail(in);
}

void trm_fetch_encode(const trm_fetch *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->first);
    trm_put_varint(out, self->last);
    trm_put_varint(out, self->offset);
    trm_put_varint(out, self->bytes);
    trm_put_varint(out, self->more);
    trm_put_bytes(out, self->names, (size_t)self->more * TRM_FETCH_NAME_BYTES);
    trm_put_varint(out, self->link_bytes_s);
}

void trm_fetch_decode(trm_fetch *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    get_range(in, &self->task, &self->attempt, &self->first, &self->last);
    self->offset = trm_get_varint(in);
    self->bytes = (uint32_t)trm_get_varint_max(in, TRM_FETCH_BYTES_MAX);
    self->more = (uint32_t)trm_get_varint_max(in, self->offset ? 0 : TRM_FETCH_MORE_MAX);
    self->names = self->more ? trm_get_bytes(in, (size_t)self->more * TRM_FETCH_NAME_BYTES) : NULL;
    self->link_bytes_s = trm_get_varint(in);
}

void trm_block_encode_head(const trm_block *self, trm_writer *out)
{
    assert(self->bytes_len <= TRM_FETCH_BLOCK_BYTES);
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->first);
    trm_put_varint(out, self->last);
    trm_put_varint(out, self->status);
    trm_put_varint(out, self->held_us);
    trm_put_varint(out, self->offset);
    trm_put_varint(out, self->total_bytes);
    trm_put_varint(out, self->more);
    trm_put_varint(out, self->names_crc);
    trm_put_u32(out, self->sent_us);
    trm_put_varint(out, self->codec);
    trm_put_varint(out, self->raw_len);
    trm_put_varint(out, self->bytes_len);
}

void trm_block_encode(const trm_block *self, trm_writer *out)
{
    trm_block_encode_head(self, out);
    trm_put_bytes(out, self->bytes, self->bytes_len);
}

void trm_block_decode(trm_block *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    get_range(in, &self->task, &self->attempt, &self->first, &self->last);
    self->status = get_status(in);
    self->held_us = trm_get_varint32(in);
    self->offset = trm_get_varint(in);
    self->total_bytes = trm_get_varint(in);
    self->more = (uint32_t)trm_get_varint_max(in, TRM_FETCH_MORE_MAX);
    self->names_crc = trm_get_varint32(in);
    self->sent_us = trm_get_u32(in);
    self->codec = (uint32_t)trm_get_varint_max(in, TRM_CODEC_ZSTD);
    self->raw_len = (uint32_t)trm_get_varint_max(in, self->codec ? TRM_FETCH_BLOCK_BYTES : 0);
    size_t len = 0;
    self->bytes = trm_get_blob(in, TRM_FETCH_BLOCK_BYTES, &len);
    self->bytes_len = (uint32_t)len;
    if (self->codec && (!len || len > self->raw_len))
        trm_reader_fail(in);
    len = trm_block_covers(self);
    bool fits = self->offset <= self->total_bytes && len <= self->total_bytes - self->offset;
    if ((self->status == TRM_OK ? !fits : len != 0) || (self->more && (!len || len != self->total_bytes)))
        trm_reader_fail(in);
}
