/* The snapshot format of the job table.
 *
 *   u32 magic "TRMT" · u32 version · launch · members · jobs · warnings · u32 CRC-32C of all before it
 *   launch:  varint epoch, ranks, wall_ms, masters (all; this launch's), term of the last,
 *            failovers, applied, refused; from version 11, whether tasks have own files
 *   members: varint count, then each as in a MEMBER command ·
 *            from version 11, u8 its failures · varint whether it has committed
 *   job:     identity · stages · calls · varint state, exit code, submitted epoch, finished ms ·
 *            u32 split points · u8 has text · [string] · counters · totals ·
 *            totals of each unfinished call · each stage · skips · runs · from version 10, blob values ·
 *            from version 11, the kept files (trm_table_kept_encode) ·
 *            from version 12, checksums and shares (table_versions.c); version 11 has digests there
 *   stage:   varint failures, lost · from version 10, u8 its form · if it is forgotten, varint last attempt;
 *            else per task: u8 flags, then the fields that they select
 *   skips:   varint count, then each as varint task · varint record, in ascending order
 *   runs:    varint checkpoints · the held stages · the saved stages ·
 *            varint `shared` and `data_bytes` of each stage that writes data sets ·
 *            the marks of all tasks, as pairs of
 *            u8 marks · varint tasks in a row that have them, followed by their sets of partitions
 *            if they are so marked. Version 8 ends before this
 *   warnings: a blob as in jobs/model/warnings/warnings.h; not in version 8
 *
 * A task in its initial state takes one byte. */
#include "jobs/table/table.h"

#include "jobs/table/table_self.h"
#include "runtime/base/array.h"
#include "runtime/base/frame.h"

#include <stdlib.h>
#include <string.h>

#define VERSION_OF_0_4 9u
#define VERSION_OF_0_5 10u
#define VERSION_OF_0_6 11u

enum {
    TASK_STATE = 3, /* bits 0 and 1 */
    TASK_EMPTY = 4,
    TASK_ATTEMPT = 8, /* varint attempt is not 0 */
    TASK_FAILED = 16, /* u8 failures · varint failed_high */
    TASK_WHERE = 32,  /* varint rank · varint epoch */
    TASK_PART = 64,   /* as trm_output_files_encode writes them */
    TASK_COUNTED = 128
};

/* Copies a task's parts into a zero-padded array, as in a commit. */
static void parts_of(const trm_output_file *part, uint32_t outputs, trm_output_file all[TRM_OUTPUTS_MAX])
{
    memset(all, 0, TRM_OUTPUTS_MAX * sizeof *all);
    if (part)
        memcpy(all, part, outputs * sizeof *all);
}

static void task_encode(const trm_table_task *task, const trm_output_file *part, uint32_t outputs,
                        trm_writer *out)
{
    trm_output_file parts[TRM_OUTPUTS_MAX];
    unsigned flags = ((task->state - TRM_TASK_PENDING) & TASK_STATE) | (task->empty ? TASK_EMPTY : 0) |
                     (task->attempt ? TASK_ATTEMPT : 0);
    flags |= task->counted ? TASK_COUNTED : 0;
    flags |= task->failures || task->failed_high ? TASK_FAILED : 0;
    flags |= task->rank || task->epoch ? TASK_WHERE : 0;
    parts_of(part, outputs, parts);
    flags |= trm_output_files_count(parts) ? TASK_PART : 0;
    trm_put_u8(out, (uint8_t)flags);
    if (flags & TASK_ATTEMPT)
        trm_put_varint(out, task->attempt);
    if (flags & TASK_FAILED) {
        trm_put_u8(out, task->failures);
        trm_put_varint(out, task->failed_high);
    }
    if (flags & TASK_WHERE) {
        trm_put_varint(out, task->rank);
        trm_put_varint(out, task->epoch);
    }
    if (flags & TASK_PART)
        trm_output_files_encode(parts, out);
}

static void task_decode(trm_table_task *task, trm_output_file *part, uint32_t outputs, trm_reader *in)
{
    trm_output_file parts[TRM_OUTPUTS_MAX];
    unsigned flags = trm_get_u8(in);
    task->state = (flags + TRM_TASK_PENDING) & TASK_STATE;
    task->empty = (flags & TASK_EMPTY) != 0;
    task->counted = (flags & TASK_COUNTED) != 0;
    if (flags & TASK_ATTEMPT)
        task->attempt = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    if (flags & TASK_FAILED) {
        task->failures = trm_get_u8(in);
        task->failed_high = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    }
    if (flags & TASK_WHERE) {
        task->rank = (uint16_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
        task->epoch = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    }
    if (flags & TASK_PART && part) {
        trm_output_files_decode(parts, in);
        memcpy(part, parts, outputs * sizeof *part);
        if (!trm_output_files_count(parts) || trm_output_files_count(parts) > outputs)
            trm_reader_fail(in);
    }
    if (task->state == TRM_TASK_FORGOTTEN || (flags & TASK_PART && !part) ||
        (task->state == TRM_TASK_PUBLISHED && !part))
        trm_reader_fail(in);
}

enum { STAGE_ROWS, STAGE_FORGOTTEN, STAGE_VOID };

static void stage_encode(const trm_table_job *job, uint32_t stage, trm_writer *out)
{
    trm_put_varint(out, job->stage[stage].failures);
    trm_put_varint(out, job->stage[stage].lost);
    if (job->stage[stage].is_forgotten) {
        trm_put_u8(out, job->stage[stage].is_void ? STAGE_VOID : STAGE_FORGOTTEN);
        trm_put_varint(out, job->stage[stage].last_attempt);
        return;
    }
    trm_put_u8(out, STAGE_ROWS);
    for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end; i++)
        task_encode(&job->task[i], trm_table_parts(job, i), job->identity.outputs, out);
}

/* The sums are not stored: they follow from the tasks. */
static void stage_decode(trm_table_job *job, uint32_t stage, uint32_t version, uint64_t epoch, trm_reader *in)
{
    trm_table_stage *sum = &job->stage[stage];
    sum->failures = trm_get_varint(in);
    sum->lost = trm_get_varint(in);
    uint64_t last_form = trm_stage_leaves_parts(&job->stages.at[stage]) ? STAGE_ROWS : STAGE_VOID;
    uint64_t form = version > VERSION_OF_0_4 ? trm_get_varint_max(in, last_form) : STAGE_ROWS;
    if (form != STAGE_ROWS) {
        sum->is_forgotten = true;
        sum->is_void = form == STAGE_VOID;
        sum->last_attempt = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
        sum->committed = sum->counted = sum->tasks;
        sum->live = sum->is_void ? sum->tasks : 0;
        return;
    }
    for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end && trm_reader_ok(in); i++) {
        trm_table_task *task = &job->task[i];
        task_decode(task, trm_table_parts(job, i), job->identity.outputs, in);
        sum->committed += task->state != TRM_TASK_PENDING;
        sum->published += task->state == TRM_TASK_PUBLISHED;
        sum->live += task->state != TRM_TASK_PENDING && task->epoch == epoch;
        sum->counted += task->counted;
    }
}

enum { MARK_DROPPED = 1, MARK_SAVED = 2, MARK_PARTITIONS = 4, MARK_COUNTERS = 8, MARKS = 15 };

static uint8_t marks_of(const trm_table_job *job, uint32_t number)
{
    const trm_table_task *task = &job->task[number];
    unsigned marks =
        task->dropped * MARK_DROPPED | task->saved * MARK_SAVED | task->has_counters * MARK_COUNTERS;
    if (!task->dropped && !task->empty && trm_table_partitions(job, number).len)
        marks |= MARK_PARTITIONS;
    return (uint8_t)marks;
}

/* Returns the first task from `begin` on that has other marks. */
static uint32_t marks_end(const trm_table_job *job, uint32_t begin, uint8_t marks)
{
    for (uint32_t stage = trm_stages_find(&job->stages, begin); stage < job->stages.count; stage++) {
        uint32_t end = job->stages.at[stage].end;
        if (!marks && job->stage[stage].is_forgotten)
            begin = end;
        for (; begin < end; begin++)
            if (marks_of(job, begin) != marks)
                return begin;
    }
    return begin;
}

static void runs_encode(const trm_table_job *job, trm_writer *out)
{
    trm_put_varint(out, job->checkpoints);
    trm_stage_set_encode(&job->held, job->stages.count, out);
    trm_stage_set_encode(&job->saved, job->stages.count, out);
    for (uint32_t i = 0; i < job->stages.count; i++) {
        if (!job->stages.at[i].names)
            continue;
        trm_put_varint(out, job->stage[i].shared);
        trm_put_varint(out, job->stage[i].data_bytes);
    }
    for (uint32_t begin = 0, end = 0; begin < job->tasks; begin = end) {
        uint8_t marks = marks_of(job, begin);
        end = marks_end(job, begin, marks);
        trm_put_u8(out, marks);
        trm_put_varint(out, end - begin);
        for (uint32_t i = begin; i < end && marks & MARK_PARTITIONS; i++) {
            trm_partition_set set = trm_table_partitions(job, i);
            trm_partition_set_encode(set, out);
        }
    }
}

static trm_status runs_decode(trm_table_job *job, uint64_t epoch, trm_reader *in)
{
    job->checkpoints = trm_get_varint(in);
    trm_stage_set_decode(&job->held, job->stages.count, in);
    trm_stage_set_decode(&job->saved, job->stages.count, in);
    for (uint32_t i = 0; i < job->stages.count; i++) {
        if (!job->stages.at[i].names)
            continue;
        job->stage[i].shared = (uint32_t)trm_get_varint_max(in, job->stages.at[i].names);
        job->stage[i].data_bytes = trm_get_varint(in);
    }
    for (uint32_t i = 0; i < job->tasks && trm_reader_ok(in);) {
        uint64_t marks = trm_get_varint_max(in, MARKS);
        uint32_t end = i + (uint32_t)trm_get_varint_max(in, job->tasks - i);
        for (i = marks ? i : end; i < end; i++) {
            trm_table_task *task = &job->task[i];
            if (task->state == TRM_TASK_FORGOTTEN)
                return TRM_ECORRUPT;
            if (marks & MARK_DROPPED && trm_table_is_live(task, epoch))
                job->stage[trm_stages_find(&job->stages, i)].live--;
            task->dropped = (marks & MARK_DROPPED) != 0;
            task->saved = (marks & MARK_SAVED) != 0;
            task->has_counters = (marks & MARK_COUNTERS) != 0;
            if (marks & MARK_PARTITIONS &&
                !trm_partition_sets_put(&job->partitions, &job->stages, trm_stages_find(&job->stages, i), i,
                                        trm_partition_set_decode(in)))
                return TRM_ENOMEM;
            task->is_logged = marks & MARK_PARTITIONS && trm_table_partitions(job, i).is_run;
        }
    }
    return TRM_OK;
}

static void job_encode(const trm_table_job *job, trm_writer *out)
{
    trm_identity_encode(&job->identity, out);
    trm_stages_encode(&job->stages, out);
    trm_calls_encode_from(&job->calls, 0, out);
    trm_put_varint(out, job->state);
    trm_put_varint(out, job->exit_code);
    trm_put_varint(out, job->submitted_epoch);
    trm_put_varint(out, job->finished_ms);
    trm_put_u32(out, job->split_points_crc);
    trm_put_u8(out, job->text != NULL);
    if (job->text)
        trm_put_string(out, job->text);
    trm_counters_encode(&job->counters, out);
    trm_totals_encode(job->totals, job->identity.totals, out);
    for (uint32_t i = 0; i < job->calls.count; i++)
        if (!job->calls.at[i].is_done)
            trm_totals_encode(job->added[i], job->added[i] ? job->identity.totals : 0, out);
    for (uint32_t i = 0; i < job->stages.count; i++)
        stage_encode(job, i, out);
    trm_put_varint(out, job->skips_count);
    for (uint32_t i = 0; i < job->skips_count; i++) {
        trm_put_varint(out, job->skips[i].task);
        trm_put_varint(out, job->skips[i].record);
    }
    runs_encode(job, out);
    trm_put_blob(out, job->calls.values.entries.data, job->calls.values.entries.len);
    trm_table_kept_encode(job, out);
    trm_table_versions_encode(job, out);
}

/* Enforces the same limits as apply_skip. */
static trm_status skips_decode(trm_table_job *job, trm_reader *in)
{
    uint32_t count = (uint32_t)trm_get_varint_max(in, TRM_SKIPS_MAX);
    if (!trm_reader_ok(in) || count > trm_reader_left(in) / 2)
        return TRM_ECORRUPT;
    job->skips = count ? malloc(count * sizeof *job->skips) : NULL;
    if (count && !job->skips)
        return TRM_ENOMEM;
    job->skips_room = count;
    for (uint32_t i = 0; i < count; i++) {
        trm_table_skip *skip = &job->skips[i], *before = i ? skip - 1 : NULL;
        skip->task = (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - 1);
        skip->record = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
        bool behind = !before || before->task < skip->task ||
                      (before->task == skip->task && before->record < skip->record);
        if (!trm_reader_ok(in) || !behind || !trm_stages_has(&job->stages, skip->task, TRM_STAGE_MAP))
            return TRM_ECORRUPT;
        job->skips_count = i + 1;
    }
    return TRM_OK;
}

static trm_status added_decode(trm_table_job *job, trm_reader *in)
{
    for (uint32_t i = 0; i < job->calls.count && trm_reader_ok(in); i++) {
        trm_exact_total *added = job->calls.at[i].is_done ? NULL : trm_table_added(job, i);
        if (!job->calls.at[i].is_done && !added)
            return TRM_ENOMEM;
        if (added)
            trm_totals_decode(added, job->identity.totals, in);
    }
    return TRM_OK;
}

/* Checks that stages and calls are consistent with each other. */
static bool calls_are_sound(const trm_table_job *job)
{
    bool sound = true;
    for (uint32_t i = 0; i < job->stages.count; i++) {
        const trm_stage *at = &job->stages.at[i];
        bool waits = at->kind == TRM_STAGE_DRIVER && at->edges;
        sound &= at->call <= job->calls.count;
        sound &= !waits || job->stages.at[at->edge[0].stage].call ||
                 job->stages.at[at->edge[0].stage].kind == TRM_STAGE_SIDE;
    }
    for (uint32_t i = 0; i < job->calls.count; i++)
        sound &= job->calls.at[i].totals + job->calls.at[i].totals_count <= (int)job->identity.totals;
    return sound;
}

static trm_status job_decode(trm_table_job *job, uint32_t version, uint64_t epoch, trm_reader *in)
{
    trm_identity_decode(&job->identity, in);
    if (trm_stages_decode(&job->stages, in) == TRM_ENOMEM)
        return TRM_ENOMEM;
    trm_calls_decode_more(&job->calls, in);
    job->state = (uint32_t)trm_get_varint_max(in, TRM_JOB_FAILED);
    job->exit_code = (uint32_t)trm_get_varint_max(in, 255);
    job->submitted_epoch = trm_get_varint(in);
    job->finished_ms = trm_get_varint(in);
    job->split_points_crc = trm_get_u32(in);
    unsigned has_text = trm_get_u8(in);
    if (has_text > 1)
        trm_reader_fail(in);
    if (has_text) {
        char text[TRM_TEXT_BYTES_MAX];
        trm_get_string(in, text, sizeof text);
        job->text = strdup(text);
        if (!job->text)
            return TRM_ENOMEM;
    }
    trm_counters_decode(&job->counters, in);
    if (!trm_reader_ok(in))
        return TRM_ECORRUPT;
    uint32_t parts = 0;
    for (uint32_t i = trm_stages_parts(&job->stages); i < job->stages.count; i++)
        parts += job->stages.at[i].end - job->stages.at[i].begin;
    if (parts > trm_reader_left(in) || /* each takes a byte at the least */
        !calls_are_sound(job))
        return TRM_ECORRUPT;
    if (!trm_table_job_allocate(job))
        return TRM_ENOMEM;
    trm_totals_decode(job->totals, job->identity.totals, in);
    if (added_decode(job, in) != TRM_OK)
        return TRM_ENOMEM;
    for (uint32_t i = 0; i < job->stages.count; i++)
        stage_decode(job, i, version, epoch, in);
    trm_status status = trm_reader_ok(in) ? skips_decode(job, in) : TRM_ECORRUPT;
    if (status == TRM_OK && version > TRM_TABLE_VERSION_MIN)
        status = runs_decode(job, epoch, in);
    if (status == TRM_OK && version > VERSION_OF_0_4) {
        size_t len = 0;
        const uint8_t *values = trm_get_blob(in, trm_reader_left(in), &len);
        status = trm_reader_ok(in) ? trm_values_append(&job->calls.values, values, len) : TRM_ECORRUPT;
    }
    if (status == TRM_OK && version > VERSION_OF_0_5)
        status = trm_table_kept_decode(job, in);
    if (status == TRM_OK && version == VERSION_OF_0_6)
        trm_table_skip_digests(job, in);
    if (status == TRM_OK && version > VERSION_OF_0_6)
        status = trm_table_versions_decode(job, in);
    trm_table_find_use(job);
    return status;
}

void trm_table_encode(const trm_table *self, trm_writer *out)
{
    size_t begin = trm_frame_begin(out, TRM_FRAME_TABLE);
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->epoch_ranks);
    trm_put_varint(out, self->epoch_ms);
    trm_put_varint(out, self->masters);
    trm_put_varint(out, self->epoch_masters);
    trm_put_varint(out, self->master_term);
    trm_put_varint(out, self->failovers);
    trm_put_varint(out, self->applied);
    trm_put_varint(out, self->refused);
    trm_put_varint(out, self->has_own_files);
    trm_put_varint(out, self->members_count);
    for (uint32_t i = 0; i < self->members_count; i++) {
        trm_member_encode(&self->members[i], out);
        trm_put_u8(out, self->members[i].failures);
        trm_put_varint(out, self->members[i].has_committed);
    }
    trm_put_varint(out, self->jobs_count);
    for (uint32_t i = 0; i < self->jobs_count; i++)
        job_encode(self->jobs[i], out);
    trm_put_blob(out, self->warnings.bytes, self->warnings.len);
    trm_frame_end(out, begin);
}

#define MEMBER_BYTES_MIN 5u /* of an encoded member */
#define JOB_BYTES_MIN 16u   /* of an encoded job */

static trm_status members_decode(trm_table *self, uint32_t version, trm_reader *in)
{
    uint32_t count = (uint32_t)trm_get_varint_max(in, TRM_TABLE_MEMBERS_MAX);
    if (!trm_reader_ok(in) || count > trm_reader_left(in) / MEMBER_BYTES_MIN)
        return TRM_ECORRUPT;
    if (count == 0)
        return TRM_OK;
    /* Grow the array while decoding: a member is much larger in memory than in the snapshot. */
    for (uint32_t i = 0; i < count; i++) {
        if (!TRM_RESERVE(self->members, self->members_capacity, i + 1))
            return TRM_ENOMEM;
        trm_member *member = &self->members[i];
        trm_member_decode(member, in);
        if (version > VERSION_OF_0_5) {
            member->failures = trm_get_u8(in);
            member->has_committed = trm_get_varint_max(in, 1);
        }
        const trm_member *before = i ? member - 1 : NULL;
        if (!trm_reader_ok(in) ||
            (before && (before->epoch > member->epoch ||
                        (before->epoch == member->epoch && before->rank >= member->rank))))
            return TRM_ECORRUPT;
        self->members_count = i + 1;
    }
    return TRM_OK;
}

static trm_status jobs_decode(trm_table *self, uint32_t version, trm_reader *in)
{
    uint32_t count = (uint32_t)trm_get_varint_max(in, TRM_TABLE_JOBS_MAX);
    if (!trm_reader_ok(in) || count > trm_reader_left(in) / JOB_BYTES_MIN)
        return TRM_ECORRUPT;
    self->jobs = count ? calloc(count, sizeof(*self->jobs)) : NULL;
    if (count && !self->jobs)
        return TRM_ENOMEM;
    for (uint32_t i = 0; i < count; i++) {
        self->jobs[i] = calloc(1, sizeof **self->jobs);
        if (!self->jobs[i])
            return TRM_ENOMEM;
        self->jobs_count = i + 1;
        trm_status status = job_decode(self->jobs[i], version, self->epoch, in);
        if (status != TRM_OK)
            return status;
    }
    return TRM_OK;
}

static void warnings_decode(trm_table *self, uint32_t version, trm_reader *in)
{
    size_t len = 0;
    if (version == TRM_TABLE_VERSION_MIN)
        return;
    const void *list = trm_get_blob(in, TRM_WARNINGS_BYTES_MAX, &len);
    if (!trm_reader_ok(in) || !trm_warnings_merge(&self->warnings, list, len) || self->warnings.len != len)
        trm_reader_fail(in);
}

trm_status trm_table_decode(trm_table *self, const void *bytes, size_t len, trm_err *err)
{
    if (len < TRM_FRAME_BYTES)
        return trm_err_set(err, TRM_ECORRUPT, "snapshot of the job table: cut short");
    trm_reader in;
    uint32_t version;
    trm_status status = trm_frame_open(&in, &version, TRM_FRAME_TABLE, bytes, len, err);
    if (status != TRM_OK)
        return status;
    trm_table found;
    trm_table_init(&found);
    found.epoch = trm_get_varint_max(&in, UINT32_MAX);
    found.epoch_ranks = (uint32_t)trm_get_varint_max(&in, TRM_RANKS_MAX);
    found.epoch_ms = trm_get_varint(&in);
    found.masters = (uint32_t)trm_get_varint_max(&in, TRM_TABLE_MASTERS_MAX);
    found.epoch_masters = (uint32_t)trm_get_varint_max(&in, found.masters);
    found.master_term = trm_get_varint(&in);
    found.failovers = trm_get_varint(&in);
    found.applied = trm_get_varint(&in);
    found.refused = trm_get_varint(&in);
    if (version > VERSION_OF_0_5)
        found.has_own_files = trm_get_varint_max(&in, 1);
    status = trm_reader_ok(&in) ? members_decode(&found, version, &in) : TRM_ECORRUPT;
    if (status == TRM_OK)
        status = jobs_decode(&found, version, &in);
    if (status == TRM_OK)
        warnings_decode(&found, version, &in);
    if (status == TRM_OK && !trm_reader_done(&in))
        status = TRM_ECORRUPT;
    if (status != TRM_OK) {
        trm_table_close(&found);
        return trm_err_set(err, status,
                           status == TRM_ENOMEM ? "no memory for the job table"
                                                : "snapshot of the job table: malformed");
    }
    *self = found;
    return TRM_OK;
}
