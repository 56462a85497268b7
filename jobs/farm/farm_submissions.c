#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/farm_submissions.h"

#include "runtime/os/fs_retrying.h"

/* The guard's byte. Any other value of the two bits of the rules stands for earlier ones. */
#define GUARD_MASK 0x0fu
#define CURRENT_RULES 0x30u
#define BEGAN_PLAINLY 0x80u /* 0x40 is set in stored notes, and means nothing */

static void put_submission(const trm_farm_submission *submission, trm_writer *out)
{
    trm_put_varint(out, submission->id);
    trm_put_varint(out, submission->since);
    trm_put_u64(out, submission->command);
    trm_put_u64(out, submission->list);
    trm_put_u32(out, submission->shell);
    trm_put_u32(out, submission->layout);
    trm_put_u32(out, submission->directory);
    trm_put_u32(out, submission->redo);
    trm_put_u32(out, submission->limits);
    unsigned bits = submission->guard;
    if (!submission->has_old_rules)
        bits |= CURRENT_RULES;
    if (submission->began_plainly)
        bits |= BEGAN_PLAINLY;
    trm_put_u8(out, (uint8_t)bits);
    trm_put_u8(out, submission->has_ended);
}

static void get_submission(trm_farm_submission *submission, trm_reader *in)
{
    submission->id = trm_get_varint_max(in, TRM_QUEUE_NUMBER_MAX);
    submission->since = trm_get_varint_max(in, submission->id);
    submission->command = trm_get_u64(in);
    submission->list = trm_get_u64(in);
    submission->shell = trm_get_u32(in);
    submission->layout = trm_get_u32(in);
    submission->directory = trm_get_u32(in);
    submission->redo = trm_get_u32(in);
    submission->limits = trm_get_u32(in);
    unsigned bits = trm_get_u8(in);
    submission->began_plainly = bits & BEGAN_PLAINLY;
    submission->guard = bits & GUARD_MASK;
    submission->has_old_rules = (bits & CURRENT_RULES) != CURRENT_RULES;
    submission->has_ended = trm_get_u8(in);
    if (submission->id && !submission->since)
        trm_reader_fail(in);
}

void trm_farm_submissions_encode(const trm_farm_submissions *self, trm_writer *out)
{
    put_submission(&self->latest, out);
    put_submission(&self->previous, out);
    put_submission(&self->published, out);
}

static trm_status summarise(const trm_queue *queue, const trm_farm_submission *submission,
                            trm_queue_summary *out, trm_err *err)
{
    *out = (trm_queue_summary){0};
    return submission->id ? trm_queue_summarise(queue, submission->id, out, err) : TRM_OK;
}

trm_status trm_farm_submissions_read(trm_farm_submissions *self, trm_queue_summary *latest,
                                     const trm_queue *queue, trm_err *err)
{
    trm_reader in;
    trm_reader_init(&in, queue->table.note, queue->table.note_len);
    get_submission(&self->latest, &in);
    get_submission(&self->previous, &in);
    get_submission(&self->published, &in);
    if (queue->table.note_len && !trm_reader_done(&in))
        return trm_queue_damaged(queue->dir.path, err);
    trm_status status = summarise(queue, &self->latest, latest, err);
    bool was_given_up = !latest->has_begun && !latest->has_ended && !queue->table.allocations.count;
    if (status != TRM_OK || !self->latest.id || !was_given_up)
        return status;
    self->latest = self->previous;
    return summarise(queue, &self->latest, latest, err);
}

trm_status trm_farm_queue_open(trm_queue *queue, const char *output, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_queue_dir dir;
    memset(queue, 0, sizeof *queue);
    trm_fs_path(path, "%s/" TRM_FARM_NAME, output);
    trm_status status = trm_queue_dir_open_to_read(&dir, trm_fs_retrying(), path, err);
    return status == TRM_OK ? trm_queue_open(queue, &dir, err) : status;
}

uint64_t trm_farm_text_hash(const char *text)
{
    trm_queue_key key = {{0}};
    trm_queue_key_add(&key, text, strlen(text));
    return key.half[0];
}
