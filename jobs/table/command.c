/* Encoders and decoders of the job table's commands; see command.h. */
#include "jobs/table/command.h"

#include <assert.h>
#include <string.h>

void trm_command_begin(trm_writer *out, trm_command_type type, uint32_t job)
{
    trm_writer_reset(out);
    trm_put_u8(out, TRM_COMMAND_VERSION);
    trm_put_u8(out, (uint8_t)type);
    trm_put_varint(out, job);
}

#define RUNS_AHEAD 128u

void trm_command_let_run_ahead(uint8_t *command)
{
    command[1] |= RUNS_AHEAD;
}

bool trm_command_runs_ahead(const void *command, size_t len)
{
    return len > 1 && ((const uint8_t *)command)[1] & RUNS_AHEAD;
}

trm_status trm_command_open(const void *bytes, size_t len, trm_command_type *type, uint32_t *job,
                            trm_reader *body)
{
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    uint8_t version = trm_get_u8(&in);
    if (trm_reader_ok(&in) && (version < TRM_COMMAND_VERSION_MIN || version > TRM_COMMAND_VERSION))
        return TRM_EVERSION;
    uint8_t kind = trm_get_u8(&in) % RUNS_AHEAD;
    uint32_t number = (uint32_t)trm_get_varint_max(&in, UINT32_MAX);
    if (!trm_reader_ok(&in) || kind < TRM_COMMAND_SUBMIT || kind > TRM_COMMAND_TYPE_MAX)
        return TRM_ECORRUPT;
    *type = (trm_command_type)kind;
    *job = number;
    *body = in;
    return TRM_OK;
}

/* An epoch must fit in 32 bits, because the table stores only that many per task. */
static uint64_t get_epoch(trm_reader *in)
{
    uint64_t epoch = trm_get_varint_max(in, UINT32_MAX);
    if (!epoch)
        trm_reader_fail(in);
    return epoch;
}

static uint32_t get_task(trm_reader *in)
{
    return (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - 1);
}

void trm_identity_encode(const trm_identity *self, trm_writer *out)
{
    trm_put_string(out, self->kernel);
    trm_put_string(out, self->name);
    trm_put_u32(out, self->kernel_crc);
    trm_put_u64(out, self->params_hash);
    trm_put_u32(out, self->plan_crc);
    trm_put_varint(out, self->tasks);
    trm_put_varint(out, self->partitions);
    trm_put_varint(out, self->asked_partitions);
    trm_put_varint(out, self->asked_split_bytes);
    trm_put_u32(out, self->metadata_crc);
    trm_put_varint(out, self->outputs);
    trm_put_varint(out, self->totals);
    trm_put_varint(out, self->without_input);
    trm_put_varint(out, self->sorted);
    trm_put_varint(out, self->pack);
}

void trm_identity_decode(trm_identity *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    trm_get_string(in, self->kernel, sizeof self->kernel);
    trm_get_string(in, self->name, sizeof self->name);
    self->kernel_crc = trm_get_u32(in);
    self->params_hash = trm_get_u64(in);
    self->plan_crc = trm_get_u32(in);
    self->tasks = (uint32_t)trm_get_varint_max(in, TRM_TASKS_MAX);
    self->partitions = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    self->asked_partitions = (uint32_t)trm_get_varint_max(in, TRM_PARTITIONS_MAX);
    self->asked_split_bytes = trm_get_varint(in);
    self->metadata_crc = trm_get_u32(in);
    self->outputs = (uint32_t)trm_get_varint_max(in, TRM_OUTPUTS_MAX);
    self->totals = (uint32_t)trm_get_varint_max(in, TRM_TOTALS_MAX);
    self->without_input = trm_get_bool(in);
    self->sorted = trm_get_bool(in);
    self->pack = (trm_pack)trm_get_varint_max(in, TRM_PACK_PARQUET);
    if (!self->outputs)
        trm_reader_fail(in);
}

void trm_epoch_encode(const trm_epoch *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->ranks);
    trm_put_varint(out, self->wall_ms);
}

void trm_epoch_decode(trm_epoch *self, trm_reader *in)
{
    self->epoch = get_epoch(in);
    self->ranks = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX);
    self->wall_ms = trm_get_varint(in);
}

void trm_mastership_encode(const trm_mastership *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->term);
}

void trm_mastership_decode(trm_mastership *self, trm_reader *in)
{
    self->epoch = get_epoch(in);
    self->term = trm_get_varint(in);
}

void trm_member_encode(const trm_member *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->rank);
    trm_put_varint(out, self->pid);
    trm_put_string(out, self->host);
    trm_put_string(out, self->run_store);
}

void trm_member_decode(trm_member *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->epoch = get_epoch(in);
    self->rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
    self->pid = trm_get_varint(in);
    trm_get_string(in, self->host, sizeof self->host);
    trm_get_string(in, self->run_store, sizeof self->run_store);
}

void trm_failure_encode(const trm_failure *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->rank);
    trm_put_varint(out, self->status);
}

void trm_failure_decode(trm_failure *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->epoch = get_epoch(in);
    self->task = get_task(in);
    self->attempt = trm_get_varint32(in);
    self->rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
    self->status = trm_get_varint32(in);
    if (!trm_status_valid(self->status) || self->status == TRM_OK)
        trm_reader_fail(in);
}

void trm_skip_encode(const trm_skip *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->record);
    trm_put_varint(out, self->fence);
}

void trm_skip_decode(trm_skip *self, trm_reader *in)
{
    self->epoch = get_epoch(in);
    self->task = get_task(in);
    self->record = trm_get_varint32(in);
    self->fence = trm_get_varint32(in);
}

void trm_finish_encode(const trm_finish *self, trm_writer *out)
{
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->state);
    trm_put_varint(out, self->exit_code);
    trm_put_varint(out, self->wall_ms);
    trm_put_string(out, self->text);
}

void trm_finish_decode(trm_finish *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->epoch = get_epoch(in);
    self->state = (uint32_t)trm_get_varint_max(in, TRM_JOB_FAILED);
    self->exit_code = (uint32_t)trm_get_varint_max(in, 255);
    self->wall_ms = trm_get_varint(in);
    trm_get_string(in, self->text, sizeof self->text);
    if (self->state == TRM_JOB_RUNNING)
        trm_reader_fail(in);
}

/* Zigzag-encodes the difference, so that small steps in either direction are short. */
void trm_task_number_encode(uint32_t task, uint32_t *previous, trm_writer *out)
{
    assert(task < TRM_TASK_NUMBERS_MAX);
    int64_t distance = (int64_t)task - (int64_t)*previous;
    trm_put_varint(out, ((uint64_t)distance << 1) ^ (uint64_t)(distance >> 63));
    *previous = task;
}

uint32_t trm_task_number_decode(uint32_t *previous, trm_reader *in)
{
    uint64_t zigzag = trm_get_varint_max(in, 2ull * TRM_TASK_NUMBERS_MAX);
    int64_t distance = (int64_t)(zigzag >> 1) ^ -(int64_t)(zigzag & 1);
    int64_t task = (int64_t)*previous + distance;
    if (task < 0 || task >= (int64_t)TRM_TASK_NUMBERS_MAX) {
        trm_reader_fail(in);
        return 0;
    }
    *previous = (uint32_t)task;
    return (uint32_t)task;
}

/* Optional fields: most tasks write no file or add to no total, and few run a driver. */
enum {
    COMMIT_FILES = 1,
    COMMIT_TOTALS = 2,
    COMMIT_ASKED = 4,
    COMMIT_PARTITIONS = 8,
    COMMIT_VALUES = 16,
    COMMIT_KEPT = 32,
    COMMIT_DIGEST = 64, /* a varint of version 10, which is skipped */
    COMMIT_CHECKSUM = 128
};

void trm_commit_encode(const trm_commit *self, uint32_t *previous, trm_writer *out)
{
    unsigned flags = trm_output_files_count(self->output) ? COMMIT_FILES : 0;
    flags |= self->totals_len ? COMMIT_TOTALS : 0;
    flags |= self->asked_len ? COMMIT_ASKED : 0;
    flags |= self->partitions.len ? COMMIT_PARTITIONS : 0;
    flags |= self->values_len ? COMMIT_VALUES : 0;
    flags |= self->kept_len ? COMMIT_KEPT : 0;
    flags |= self->output[0].checksum ? COMMIT_CHECKSUM : 0;
    trm_task_number_encode(self->task, previous, out);
    trm_put_u8(out, (uint8_t)flags);
    trm_put_varint(out, self->attempt);
    trm_put_varint(out, self->rank);
    if (flags & COMMIT_FILES)
        trm_output_files_encode(self->output, out);
    trm_counters_encode(&self->counters, out);
    if (flags & COMMIT_TOTALS)
        trm_put_bytes(out, self->totals, self->totals_len);
    if (flags & COMMIT_ASKED)
        trm_put_blob(out, self->asked, self->asked_len);
    if (flags & COMMIT_PARTITIONS)
        trm_partition_set_encode(self->partitions, out);
    if (flags & COMMIT_VALUES)
        trm_put_blob(out, self->values, self->values_len);
    if (flags & COMMIT_KEPT)
        trm_put_blob(out, self->kept, self->kept_len);
    if (flags & COMMIT_CHECKSUM) {
        trm_put_u32(out, self->output[0].checksum);
        trm_put_varint(out, self->read_attempts);
    }
}

void trm_commit_decode(trm_commit *self, uint32_t *previous, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    self->task = trm_task_number_decode(previous, in);
    unsigned flags = trm_get_u8(in);
    self->attempt = trm_get_varint32(in);
    self->rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
    if (flags & COMMIT_FILES)
        trm_output_files_decode(self->output, in);
    trm_counters_decode(&self->counters, in);
    if (flags & COMMIT_TOTALS)
        self->totals = trm_totals_get(&self->totals_len, in);
    size_t len = 0;
    if (flags & COMMIT_ASKED)
        self->asked = trm_get_blob(in, TRM_ASKED_BYTES_MAX, &len);
    self->asked_len = (uint32_t)len;
    if (flags & COMMIT_PARTITIONS)
        self->partitions = trm_partition_set_decode(in);
    if (flags & COMMIT_VALUES)
        self->values = trm_new_values_get(&self->values_len, in);
    if (flags & COMMIT_KEPT)
        self->kept = trm_kept_files_get(&self->kept_len, in);
    if (flags & COMMIT_DIGEST)
        trm_get_varint32(in);
    if (flags & COMMIT_CHECKSUM) {
        self->output[0].checksum = trm_get_u32(in);
        self->read_attempts = trm_get_varint32(in);
    }
    bool hollow = (flags & COMMIT_FILES && !trm_output_files_count(self->output)) ||
                  (flags & COMMIT_TOTALS && !self->totals_len) || (flags & COMMIT_ASKED && !len) ||
                  (flags & COMMIT_CHECKSUM && !(self->output[0].checksum & TRM_CHECKSUM_MARK));
    if (hollow)
        trm_reader_fail(in);
}

void trm_output_ref_encode(const trm_output_ref *self, uint32_t *previous, trm_writer *out)
{
    trm_task_number_encode(self->task, previous, out);
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->attempt);
}

void trm_output_ref_decode(trm_output_ref *self, uint32_t *previous, trm_reader *in)
{
    self->task = trm_task_number_decode(previous, in);
    self->epoch = get_epoch(in);
    self->attempt = trm_get_varint32(in);
}
