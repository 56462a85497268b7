/* See shares.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/rounds/shares.h"

#include "runtime/base/clock.h"
#include "workers/runs/reduce_inputs.h"
#include "workers/runs/run_store.h"
#include "workers/task/cases.h"
#include "workers/task/reuse/replay.h"
#include "workers/task/reuse/transcript.h"

#include <assert.h>
#include <limits.h>

/* Beyond its first bytes, a share must compute for much longer than its notes take to send and replay. */
#define FREE_BYTES (1u << 20)
#define NS_PER_BYTE_MIN 20u

typedef enum role { COMPUTES_ALL, NOTES, REPLAYS } role;

typedef struct noted_run {
    trm_segment_reader reader;
    trm_file *file;
    uint8_t *buffer;
} noted_run;

typedef struct trm_shares {
    role role;
    uint32_t count, turn; /* of the task's shares; the one that has the next item */
    /* Of a share. */
    uint32_t own;
    bool has_given_up;
    uint64_t began_ns, bytes;
    trm_run_writer *writer; /* it holds the report's partitions */
    /* Of a replay. */
    trm_block_reader blocks;
    noted_run run[TRM_SHARES_MAX];
    trm_writer large;
} trm_shares;

/* A process runs one attempt at a time. */
static trm_shares shares;
static trm_transcript notes = {.withholds_calls = true};

void trm_shares_choose(trm_stages_job *job, const trm_executor_env *env, const trm_loss *loss)
{
    const trm_job *of = env->jobs[job->job].job;
    const trm_metadata_job *about = &env->metadata->job[job->job];
    if (!of->stateless) /* a stream of random numbers, say, would be the same in every share */
        return;
    if (of->setup || of->cleanup || trm_program_has_new_process(env)) /* new globals are a setup too */
        return;
    job->loss = loss;
    job->divides_reduces = of->reduce && loss->costly & trm_stage_work_bit(job->job, TRM_STAGE_REDUCE);
    if (!(loss->costly & trm_stage_work_bit(job->job, TRM_STAGE_MAP)))
        return;
    for (uint32_t i = 0; i < about->sources_count; i++) {
        const trm_source *in = &of->in[i];
        if (about->data[i] && in->map && !in->map_batch && !in->setup && !in->cleanup)
            job->divided_maps |= (uint8_t)(1u << i);
    }
}

static void begin(role as, uint32_t count)
{
    assert(shares.role == COMPUTES_ALL && count <= TRM_SHARES_MAX);
    trm_run_writer_destroy(shares.writer);
    shares = (trm_shares){.role = as, .count = count};
}

static uint32_t take_turn(void)
{
    uint32_t turn = shares.turn;
    shares.turn = (turn + 1) % shares.count;
    return turn;
}

/* ---- A share ---- */

static trm_status open_run(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    const trm_order *order = &self->order;
    char path[PATH_MAX];
    uint8_t read_attempts[sizeof order->read_attempts];
    trm_store_u32(read_attempts, order->read_attempts);
    if (trm_run_name(env->run_store, env->epoch, order->task, order->attempt, path, sizeof path) != TRM_OK)
        return trm_err_set(&self->err, TRM_ELIMIT, "the path of the run store is too long: %s",
                           env->run_store);
    trm_status status = trm_run_writer_create(&shares.writer, env->fs, NULL, NULL, &self->err);
    if (status == TRM_OK)
        status = trm_run_writer_open(shares.writer, path, order->task, order->attempt, self->stage.partitions,
                                     &self->err);
    if (status == TRM_OK)
        status = trm_run_writer_segment(shares.writer, 0, (uint32_t)self->index, false, &self->err);
    if (status != TRM_OK)
        return status;
    return trm_run_writer_put(shares.writer, "", 0, read_attempts, sizeof read_attempts, &self->err);
}

static bool has_state_of_task(const trm_attempt *self)
{
    const trm_task_files *files = &self->env->files;
    return self->vectors || files->dirs.entered || files->text.len;
}

static bool emits_too_fast(void)
{
    return shares.bytes > FREE_BYTES && trm_clock_now_ns() - shares.began_ns < shares.bytes * NS_PER_BYTE_MIN;
}

/* Passes on the kernel's result. */
static int keep_notes(trm_attempt *self, int result)
{
    if (!trm_attempt_went_well(self, result))
        return result;
    shares.bytes += notes.shared->len;
    shares.has_given_up = notes.shared->is_unstorable || has_state_of_task(self) || emits_too_fast();
    if (shares.has_given_up)
        trm_attempt_escape(self, TRM_AGAIN);
    trm_status status =
        trm_run_writer_put(shares.writer, "", 0, notes.shared->calls, notes.shared->len, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    trm_transcript_clear(&notes);
    return result;
}

static int note_map(trm_task *task, const trm_record *pair)
{
    trm_attempt *self = (trm_attempt *)task;
    if (take_turn() != shares.own)
        return 0;
    return keep_notes(self, self->job->in[self->stage.source].map(task, pair));
}

static int note_reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    trm_attempt *self = (trm_attempt *)task;
    if (take_turn() != shares.own)
        return 0;
    return keep_notes(self, self->job->reduce(task, key, len, values));
}

static trm_status finish_run(trm_attempt *self, trm_report *report)
{
    trm_run_totals totals;
    trm_status status = trm_run_writer_finish(shares.writer, &totals, &self->err);
    if (status != TRM_OK)
        return status;
    report->output[0] = (trm_output_file){.bytes = totals.file_bytes, .records = totals.records};
    report->partitions = totals.partitions;
    return TRM_OK;
}

/* The whole task will do it all again. Too many vectors have gone to the collector. */
static void give_up(trm_attempt *self)
{
    if (self->begun)
        trm_collector_abort(self->collector);
    trm_writer_reset(&self->env->files.text);
}

trm_status trm_share_run(trm_attempt *self, trm_status (*compute)(trm_attempt *self, trm_report *report),
                         trm_report *report)
{
    if (!self->order.is_second) /* nothing would stop it from writing files */
        return TRM_OK;
    trm_status status = notes.shared ? TRM_OK : trm_transcript_open(&notes, self->env, &self->err);
    if (status != TRM_OK)
        return status;
    begin(NOTES, self->stage.shares);
    shares.own = (self->order.task - self->stage.begin) % shares.count;
    shares.began_ns = trm_clock_now_ns();
    trm_transcript_clear(&notes);
    self->transcript = &notes;
    status = open_run(self);
    if (status == TRM_OK)
        status = compute(self, report);
    if (status == TRM_OK)
        status = finish_run(self, report);
    else if (shares.writer)
        trm_run_writer_abort(shares.writer);
    if (shares.has_given_up)
        give_up(self);
    shares.role = COMPUTES_ALL;
    self->counters = (trm_counters){0}; /* the whole task counts */
    self->key_records = 0;
    return shares.has_given_up ? TRM_OK : status;
}

/* ---- The replay ---- */

static trm_status read_large(trm_writer *out, trm_segment_reader *reader, trm_err *err)
{
    const uint8_t *piece;
    size_t len;
    trm_status status;
    trm_writer_reset(out);
    while ((status = trm_segment_value(reader, &piece, &len, err)) == TRM_OK)
        trm_put_bytes(out, piece, len);
    if (status != TRM_EOF)
        return status;
    return trm_writer_ok(out) ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the notes of a share");
}

static trm_status read_notes(trm_attempt *self, trm_string *out, uint32_t share)
{
    trm_segment_reader *reader = &shares.run[share].reader;
    trm_writer *large = &shares.large;
    trm_status status = trm_segment_next(reader, &self->err);
    if (status == TRM_EOF)
        status = trm_err_set(&self->err, TRM_ECORRUPT, "%s: the notes end early", reader->source->path);
    if (status == TRM_OK && reader->spread)
        status = read_large(large, reader, &self->err);
    if (status == TRM_ELOST || status == TRM_ECORRUPT)
        trm_attempt_lose_input(self, self->runs.inputs, reader->source);
    *out = reader->spread ? (trm_string){(const char *)large->data, large->len}
                          : (trm_string){(const char *)reader->value, reader->value_len};
    return status;
}

static int replay_item(trm_task *task)
{
    trm_attempt *self = (trm_attempt *)task;
    trm_string calls;
    trm_status status = read_notes(self, &calls, take_turn());
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    trm_attempt_make_calls(self, calls);
    return 0;
}

static int replay_map(trm_task *task, const trm_record *pair)
{
    return replay_item(task);
}

static int replay_reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    return replay_item(task);
}

/* Sets *is_current unless the share has read another version of an input. */
static trm_status open_notes(trm_attempt *self, bool *is_current, uint32_t share, const trm_segment_at *at)
{
    noted_run *run = &shares.run[share];
    trm_fs *fs = &self->runs.fs;
    size_t bytes = trm_segment_buffer_bytes(&at->segment);
    run->buffer = malloc(bytes);
    if (!run->buffer)
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory to read %s", at->path);
    trm_status status = fs->ops->open(fs, at->path, TRM_FS_READ, &run->file, &self->err);
    if (status == TRM_ELOST)
        trm_attempt_lose_input(self, self->runs.inputs, at);
    if (status != TRM_OK)
        return status;
    trm_segment_reader_init(&run->reader, at, run->file, &shares.blocks, run->buffer, bytes);
    trm_string first;
    status = read_notes(self, &first, share);
    if (status == TRM_OK && first.len == sizeof(uint32_t))
        *is_current = trm_load_u32(first.data) == self->order.read_attempts;
    return status;
}

static trm_status begin_replay(trm_attempt *self, const trm_segment_at *segments, uint32_t count)
{
    begin(REPLAYS, count);
    trm_status status = trm_block_reader_init(&shares.blocks, NULL, NULL, &self->err);
    for (uint32_t i = 0; status == TRM_OK && i < count; i++) {
        bool is_current = false;
        status = open_notes(self, &is_current, i, &segments[i]);
        if (!is_current) {
            trm_shares_end_replay();
            break;
        }
    }
    return status;
}

/* Shares are on the last edges, and each has one segment or none. */
trm_status trm_shares_take(trm_attempt *self, trm_reduce_inputs *inputs)
{
    trm_stage_span own = trm_stages_shares_of(self->env->stages, self->order.task);
    uint32_t found = 0;
    while (inputs->count && inputs->segments[inputs->count - 1].task - own.first < own.width) {
        inputs->count--;
        found++;
    }
    if (!found || found != own.width)
        return TRM_OK;
    return begin_replay(self, &inputs->segments[inputs->count], found);
}

void trm_shares_end_replay(void)
{
    if (shares.role != REPLAYS)
        return;
    for (noted_run *run = shares.run; run < shares.run + shares.count; run++) {
        if (run->file)
            run->file->fs->ops->close(run->file);
        free(run->buffer);
    }
    trm_block_reader_close(&shares.blocks);
    trm_writer_close(&shares.large);
    shares = (trm_shares){0};
}

/* ---- In place of the kernel ---- */

trm_map_function *trm_shares_map_of(const trm_attempt *self)
{
    if (shares.role == COMPUTES_ALL)
        return self->job->in[self->stage.source].map;
    return shares.role == NOTES ? note_map : replay_map;
}

trm_group_function trm_shares_reduce_of(const trm_attempt *self)
{
    if (shares.role == COMPUTES_ALL)
        return self->job->reduce;
    return shares.role == NOTES ? note_reduce : replay_reduce;
}
