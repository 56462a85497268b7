#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_salvage.h"

#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_recorder.h"
#include "runtime/base/array.h"
#include "runtime/host/machine.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define RECORDS_READ 256u
#define OVERDUE_MS 300000u

uint32_t trm_queue_current_attempt(const trm_queue_table *table, trm_queue_ref ref)
{
    const trm_queue_submission *of = trm_queue_table_find(table, trm_queue_ref_id(ref));
    return trm_queue_history_of(of, trm_queue_ref_position(ref)).attempts + 1;
}

bool trm_queue_held_by(const trm_queue_table *table, uint64_t allocation, trm_int_map *out)
{
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&table->holders, &at, &pair);)
        if (pair.value == allocation &&
            !trm_int_map_put(out, pair.key, trm_queue_current_attempt(table, pair.key)))
            return false;
    return true;
}

typedef struct salvage {
    const trm_queue_dir *dir;
    uint64_t allocation;
    const trm_int_map *accounted;
    trm_int_map *wanted;
    trm_writer *results;
    trm_queue_output output;
    trm_u64_vec files;
    trm_writer records;
    bool has_output; /* a result from the file at hand has */
} salvage;

/* A loss of power may have torn the record, or have kept it and lost its output. */
static trm_status take_record(salvage *self, const uint8_t *record, bool *is_recent, trm_err *err)
{
    trm_queue_result result;
    trm_reader in;
    bool is_whole = trm_queue_frame_open(record, TRM_QUEUE_RECORD_BYTES, TRM_FRAME_QUEUE_JOURNAL, "", &in,
                                         NULL) == TRM_OK &&
                    trm_queue_result_next(&result, &in);
    bool is_wanted = is_whole && trm_int_map_get(self->wanted, result.ref);
    *is_recent |= is_wanted || !is_whole;
    if (!is_wanted || (result.attempt && result.attempt < trm_int_map_get(self->wanted, result.ref)))
        return TRM_OK;
    if (result.cause) {
        trm_queue_result_encode(&result, self->results);
        return TRM_OK;
    }
    trm_status status = trm_queue_output_read(&self->output, &result, "", NULL, NULL, err);
    if (status != TRM_OK)
        return status == TRM_EINPUT ? TRM_OK : status;
    self->has_output |= result.output.bytes > 0;
    trm_int_map_remove(self->wanted, result.ref);
    trm_queue_result_encode(&result, self->results);
    return TRM_OK;
}

/* Results are recorded in about the order of their journal, so the missing ones are at its end. */
static trm_status search_journal(salvage *self, uint64_t number, trm_err *err)
{
    trm_fs *fs = self->dir->fs;
    trm_queue_path path;
    trm_file *file;
    uint64_t bytes = 0;
    trm_queue_name(self->dir, path, TRM_QUEUE_JOURNALS_NAME "/%016" PRIx64, self->allocation, number);
    trm_status status = trm_queue_file_open(self->dir, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    status = fs->ops->size(file, &bytes, err);
    self->has_output = false;
    bool is_recent = true;
    for (uint64_t left = bytes / TRM_QUEUE_RECORD_BYTES; left && is_recent && status == TRM_OK;) {
        uint64_t count = left < RECORDS_READ ? left : RECORDS_READ;
        left -= count;
        is_recent = false;
        trm_writer_reset(&self->records);
        status = trm_queue_file_read(file, path, left * TRM_QUEUE_RECORD_BYTES,
                                     count * TRM_QUEUE_RECORD_BYTES, &self->records, err);
        for (uint64_t i = 0; i < count && status == TRM_OK; i++)
            status = take_record(self, self->records.data + i * TRM_QUEUE_RECORD_BYTES, &is_recent, err);
    }
    fs->ops->close(file);
    if (status == TRM_OK && self->has_output)
        status = trm_queue_output_sync(self->dir, self->allocation, number, err);
    return status;
}

static trm_status note_journal(const char *name, void *context)
{
    salvage *self = context;
    uint64_t number = strtoull(name, NULL, 16);
    if (number && !trm_int_map_get(self->accounted, (number >> 32) + 1))
        TRM_PUSH(&self->files, number);
    return TRM_OK;
}

trm_status trm_queue_salvage(const trm_queue_dir *dir, uint64_t allocation, const trm_int_map *accounted,
                             trm_int_map *wanted, trm_writer *results, trm_err *err)
{
    trm_queue_path path;
    salvage self = {.dir = dir,
                    .allocation = allocation,
                    .accounted = accounted,
                    .wanted = wanted,
                    .results = results,
                    .output.dir = dir};
    if (!wanted->count)
        return TRM_OK;
    trm_status status = trm_queue_refresh(dir, trm_queue_name(dir, path, "journals"), err);
    if (status == TRM_OK)
        status = dir->fs->ops->list(dir->fs, trm_queue_name(dir, path, TRM_QUEUE_JOURNALS_NAME, allocation),
                                    note_journal, &self, err);
    if (status == TRM_ELOST)
        status = TRM_OK;
    for (size_t i = 0; i < self.files.count && wanted->count && status == TRM_OK; i++)
        status = search_journal(&self, self.files.at[i], err);
    if (self.files.failed || !trm_writer_ok(results))
        status = trm_queue_no_memory(err);
    trm_queue_output_close(&self.output);
    TRM_VEC_CLOSE(&self.files);
    trm_writer_close(&self.records);
    return status;
}

trm_queue_life trm_queue_life_of(const trm_queue_profile *profile)
{
    uint64_t boot = 0, processes = 0;
    if (!profile->pid || !profile->boot)
        return TRM_QUEUE_ELSEWHERE;
    trm_machine_identity(&boot, &processes);
    if (profile->boot != boot || profile->processes != processes)
        return TRM_QUEUE_ELSEWHERE;
    struct pollfd process = {.fd = trm_machine_pidfd(profile->pid),
                             .events = POLLIN}; /* also sees a zombie */
    if (process.fd < 0)
        return kill((pid_t)profile->pid, 0) && errno == ESRCH ? TRM_QUEUE_DEAD : TRM_QUEUE_ALIVE;
    bool has_exited = poll(&process, 1, 0) > 0;
    close(process.fd);
    return has_exited ? TRM_QUEUE_DEAD : TRM_QUEUE_ALIVE;
}

bool trm_queue_seems_dead(const trm_queue_allocation *allocation, uint64_t wall_ms)
{
    bool is_overdue = wall_ms > allocation->last_ms && wall_ms - allocation->last_ms > OVERDUE_MS;
    return is_overdue || trm_queue_life_of(&allocation->profile) == TRM_QUEUE_DEAD;
}
