/* See worker_pool.h. */
#include "tests/simulation/worker_pool.h"

#include "runtime/base/int_map.h"
#include "tests/simulation/master_world.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "tests/support/draw.h"
#include "tests/support/sim_driver.h"
#include "workers/runs/reduce_inputs.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_writer.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES 1024u

typedef struct executor {
    trm_order queue[TRM_POOL_QUEUE_MAX];
    unsigned queued;
    uint64_t begin_ns, end_ns; /* of the first; end 0: it has not begun */
    bool ready, dies, cancelled;
    bool gone;         /* and none takes its place */
    trm_status status; /* of which it dies */
    uint32_t record;
} executor;

struct trm_pool {
    sim_worker_config config;
    char store[64];
    trm_draw draw;
    uint64_t now_ns, epoch;
    trm_stages stages;
    const trm_setup *program;
    trm_calls calls;
    bool keep;
    trm_writer totals, lost, asked;
    trm_order told[TRM_POOL_QUEUE_MAX]; /* with the last DIED */
    executor at[];
};

/* ---- Making ------------------------------------------------------------------------------------- */

trm_pool *worker_pool_create(const sim_worker_config *config, uint64_t epoch)
{
    trm_pool *self = calloc(1, sizeof *self + config->executors * sizeof self->at[0]);
    if (!self)
        abort();
    self->config = *config;
    self->draw = trm_draw_from(config->seed);
    snprintf(self->store, sizeof self->store, "%s", config->store);
    return self;
}

void worker_pool_set_now(trm_pool *self, uint64_t now_ns)
{
    self->now_ns = now_ns;
}

/* What is kept is for who takes it over. */
void trm_pool_stop(trm_pool *self, uint64_t grace_ms)
{
    if (!self)
        return;
    if (!self->keep)
        trm_fs_remove_tree(self->config.fs, self->store, NULL);
    trm_writer_close(&self->totals);
    trm_writer_close(&self->lost);
    trm_writer_close(&self->asked);
    trm_stages_close(&self->stages);
    trm_calls_close(&self->calls);
    free(self);
}

unsigned trm_pool_executors(const trm_pool *self)
{
    return self->config.executors;
}

uint64_t trm_pool_executor_memory_bytes(const trm_pool *self)
{
    return 1;
}

const char *trm_pool_bindings(const trm_pool *self)
{
    return NULL;
}

const char *trm_pool_scratch(const trm_pool *self)
{
    return self->store;
}

struct trm_shared_lists *trm_pool_lists(const trm_pool *self)
{
    return NULL; /* so every list is a file, which can fail */
}

const char *trm_pool_run_store(const trm_pool *self)
{
    return self->store;
}

void trm_pool_keep_scratch(trm_pool *self, bool keep)
{
    self->keep = keep;
}

struct trm_run_pool *trm_pool_runs(const trm_pool *self)
{
    return NULL;
}

void trm_pool_wake(trm_pool *self, unsigned count) {}

void trm_pool_leaves(trm_pool *self, const char *path) {}

unsigned trm_pool_fds(const trm_pool *self, int *out, unsigned max)
{
    return 0;
}

/* ---- Orders --------------------------------------------------------------------------------------- */

void trm_pool_update(trm_pool *self)
{
    const trm_setup *setup = self->program;
    trm_reader in;
    trm_writer_reset(&self->asked);
    trm_calls_encode_from(&setup->calls, 0, &self->asked);
    trm_reader_init(&in, self->asked.data, self->asked.len);
    trm_calls_close(&self->calls);
    trm_calls_decode_more(&self->calls, &in);
    if (!trm_reader_done(&in) || !trm_stages_extend(&self->stages, &setup->stages))
        abort();
}

trm_status trm_pool_setup(trm_pool *self, const trm_setup *setup, uint64_t epoch)
{
    self->program = setup;
    trm_pool_update(self);
    self->epoch = epoch;
    return TRM_OK;
}

static void wrong(const trm_pool *self, const trm_order *order, const char *what)
{
    fprintf(stderr, "attempt %u in %s ", order->attempt, self->store);
    fail(self->config.context, what, order->task);
}

trm_status trm_pool_submit(trm_pool *self, uint32_t number, const trm_order *orders, unsigned count)
{
    executor *to = &self->at[number];
    if (!to->ready || !self->epoch || to->queued + count > TRM_POOL_QUEUE_MAX)
        return TRM_AGAIN;
    const history *world = self->config.context;
    for (uint32_t i = 0; i < count; i++)
        if (sim_worker_has_cancelled(world->workers[self->config.transport->rank], &orders[i]))
            wrong(self, &orders[i], "is begun though it was cancelled");
    memcpy(&to->queue[to->queued], orders, count * sizeof *orders);
    to->queued += count;
    return TRM_OK;
}

unsigned trm_pool_queued(const trm_pool *self, uint32_t number)
{
    return self->at[number].queued;
}

void trm_pool_displace(trm_pool *self, unsigned number)
{
    abort(); /* there is no queue here */
}

void trm_pool_lease(trm_pool *self, uint64_t until_ns)
{
    abort();
}

bool trm_pool_cancel(trm_pool *self, const trm_order *order)
{
    for (unsigned i = 0; i < self->config.executors; i++) {
        executor *at = &self->at[i];
        if (!at->queued || at->queue[0].task != order->task || at->queue[0].attempt != order->attempt)
            continue;
        at->cancelled = at->dies = true;
        at->status = TRM_EKERNEL;
        return true;
    }
    return false;
}

bool trm_pool_retire(trm_pool *self, trm_err *trouble)
{
    return true;
}

void trm_pool_progress(const trm_pool *self, uint64_t *bytes_in, uint64_t *records_in, uint32_t *running)
{
    *bytes_in = *records_in = 0;
    *running = 0;
    for (unsigned i = 0; i < self->config.executors; i++)
        *running += self->at[i].end_ns != 0;
}

struct trm_channel *trm_pool_channel(const trm_pool *self, uint32_t number)
{
    return NULL;
}

void trm_pool_set_link(trm_pool *self, uint64_t bytes_s)
{
    /* These executors do not compress. */
}

bool trm_pool_begun(const trm_pool *self, uint32_t number, uint64_t now_ns, trm_begun *out)
{
    const executor *at = &self->at[number];
    if (!at->end_ns)
        return false;
    *out = (trm_begun){.task = at->queue[0].task,
                       .attempt = at->queue[0].attempt,
                       .ms = (uint32_t)((now_ns - at->begin_ns) / TRM_NS_PER_MS)};
    out->idle_ms = sim_worker_hung_ms(&self->config, at->begin_ns, now_ns);
    return true;
}

bool trm_pool_blocked(const trm_pool *self, const trm_file_observer *observer, trm_blocked *out)
{
    return false;
}

/* ---- Runs ------------------------------------------------------------------------------------------- */

/* One record a partition: who made it. */
static trm_status write_run(trm_pool *self, const trm_order *order, uint32_t partitions, trm_report *out)
{
    char path[PATH_BYTES];
    trm_run_writer *writer;
    trm_run_totals totals;
    trm_err err;
    if (trm_run_name(self->store, self->epoch, order->task, order->attempt, path, sizeof path) != TRM_OK ||
        trm_run_writer_create(&writer, self->config.fs, NULL, NULL, &err) != TRM_OK)
        abort();
    trm_status status = trm_run_writer_open(writer, path, order->task, order->attempt, partitions, &err);
    for (uint32_t i = 0; i < partitions && status == TRM_OK; i++) {
        status = trm_run_writer_segment(writer, 0, i, false, &err);
        if (status == TRM_OK && sim_has_partition(order->task, i, partitions))
            status =
                trm_run_writer_put(writer, (uint32_t[]){order->task, order->attempt}, 8, &i, sizeof i, &err);
    }
    if (status == TRM_OK)
        status = trm_run_writer_finish(writer, &totals, &err);
    static uint8_t set[TRM_PARTITION_SET_BYTES_MAX];
    if (status == TRM_OK && totals.partitions.len)
        out->partitions = (trm_partition_set){memcpy(set, totals.partitions.bytes, totals.partitions.len),
                                              totals.partitions.len, false};
    trm_run_writer_destroy(writer);
    if (status != TRM_OK)
        return status;
    out->output[0].bytes = totals.file_bytes;
    out->output[0].records = totals.records;
    sim_runs_add(self->config.runs, self->store,
                 &(sim_run){.epoch = self->epoch, .task = order->task, .attempt = order->attempt});
    return TRM_OK;
}

static trm_status read_segment(trm_pool *self, const trm_order *order, const trm_segment_at *from,
                               uint32_t wanted, uint32_t *versions)
{
    trm_block_reader shared;
    trm_segment_reader reader;
    trm_file *file;
    trm_err err;
    uint32_t task, partition;
    trm_status status = self->config.fs->ops->open(self->config.fs, from->path, TRM_FS_READ, &file, &err);
    if (status != TRM_OK)
        return status;
    size_t room = trm_segment_buffer_bytes(&from->segment);
    uint8_t *buffer = malloc(room);
    if (!buffer || trm_block_reader_init(&shared, NULL, NULL, &err) != TRM_OK)
        abort();
    trm_segment_reader_init(&reader, from, file, &shared, buffer, room);
    status = trm_segment_next(&reader, &err);
    if (status == TRM_OK) {
        memcpy(&task, reader.key, sizeof task);
        memcpy(&partition, reader.value, sizeof partition);
        *versions =
            trm_versions_add(*versions, task, trm_load_u32((const uint8_t *)reader.key + sizeof task));
        if (task != from->task || partition != wanted)
            wrong(self, order, "it is given what is not of its partition");
    }
    trm_block_reader_close(&shared);
    free(buffer);
    self->config.fs->ops->close(file);
    return status;
}

static void add_lost(trm_pool *self, const trm_reduce_inputs *inputs, uint32_t task)
{
    for (uint32_t i = 0; i < inputs->files_count; i++)
        if (inputs->files[i].output.task == task)
            trm_output_at_encode(&inputs->files[i].output, &self->lost);
}

/* Every input has left something for it, but for those that are empty, and each is there once. */
static trm_status read_inputs(trm_pool *self, const trm_order *order, const trm_stage *stage, trm_report *out)
{
    char path[PATH_BYTES];
    trm_reduce_inputs inputs = {0};
    trm_err err;
    trm_status status =
        trm_reduce_list_name(self->store, self->epoch, order->task, order->attempt, path, sizeof path);
    if (status == TRM_OK && !order->lacks_inputs)
        status = trm_reduce_inputs_load(&inputs, self->config.fs, path, order->task, order->attempt, &err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_EIO : status;
    trm_writer_reset(&self->lost);
    uint32_t number = order->task - stage->begin, versions = 0;
    size_t at = 0;
    status = trm_reduce_inputs_find(&inputs, self->config.fs, stage, number, &self->lost, &err);
    for (uint32_t edge = 0; edge < stage->edges; edge++) {
        const trm_stage *from = &self->stages.at[stage->edge[edge].stage];
        for (uint32_t task = from->begin; task < from->end && status == TRM_OK; task++) {
            const trm_segment_at *segment = at < inputs.count ? &inputs.segments[at] : NULL;
            bool is_there = segment && segment->task == task;
            if (!is_there && stage->kind != TRM_STAGE_SPLIT && /* samples that fail are left out */
                !sim_map_is_empty(self->config.habits, task) &&
                sim_has_partition(task, stage->edge[edge].partition + number, from->partitions))
                wrong(self, order, "it is not given all of its inputs");
            if (!is_there)
                continue;
            status = read_segment(self, order, segment, stage->edge[edge].partition + number, &versions);
            if (status != TRM_OK)
                add_lost(self, &inputs, task);
            at++;
        }
    }
    if (status == TRM_OK && at < inputs.count)
        wrong(self, order, "it is given an input twice");
    trm_int_map *read = self->config.habits->read_versions;
    if (read && !trm_int_map_put(read, sim_attempt_key(order->task, order->attempt), versions))
        abort();
    out->unreadable = self->lost.data;
    out->unreadable_len = status == TRM_ELOST || status == TRM_ECORRUPT ? (uint32_t)self->lost.len : 0;
    trm_reduce_inputs_close(&inputs);
    return status;
}

/* ---- Parts ------------------------------------------------------------------------------------------ */

static trm_status write_part(trm_pool *self, const trm_order *order, uint32_t output, uint64_t len)
{
    uint32_t part = trm_stages_part(&self->stages, order->task);
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t bytes[128] = {0};
    trm_file *file;
    trm_fs *fs = self->config.fs;
    trm_status status = trm_part_attempt_name(self->config.spec->output_dir, output, part, self->epoch,
                                              order->attempt, path, sizeof path);
    if (status == TRM_OK)
        status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &file, NULL);
    if (status != TRM_OK)
        return status;
    status = fs->ops->write_at(file, 0, bytes, len, NULL);
    fs->ops->close(file);
    return status;
}

static trm_status write_parts(trm_pool *self, const trm_order *order, trm_report *out)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->config.metadata->outputs_count && status == TRM_OK; i++) {
        uint64_t bytes = sim_part_bytes(trm_stages_part(&self->stages, order->task), i);
        if (bytes)
            out->output[i] = (trm_output_file){.bytes = bytes, .records = bytes, .crc = order->task + i + 1};
        if (bytes)
            status = write_part(self, order, i, bytes);
    }
    return status;
}

/* ---- Attempts ---------------------------------------------------------------------------------------- */

static void add_checksum(const trm_pool *self, const trm_order *order, trm_report *out)
{
    uint32_t kind = self->stages.at[trm_stages_find(&self->stages, order->task)].kind;
    if (order->probe || (kind != TRM_STAGE_MAP && kind != TRM_STAGE_REDUCE))
        return;
    out->output[0].checksum = TRM_CHECKSUM_MARK | (self->config.habits->read_versions ? order->attempt : 0);
    out->read_attempts = order->read_attempts;
}

static trm_status do_task(trm_pool *self, const trm_order *order, trm_report *out)
{
    uint32_t number = trm_stages_find(&self->stages, order->task);
    const trm_stage *stage = &self->stages.at[number];
    trm_exact_total totals[SIM_TOTALS] = {{{0}}};
    trm_status status = TRM_OK;
    if (trm_stages_reads_runs(&self->stages, number))
        status = read_inputs(self, order, stage, out);
    if (stage->kind == TRM_STAGE_SPLIT)
        out->output[0].crc = 1 + (uint32_t)trm_draw_below(&self->draw, 1000);
    if (stage->kind == TRM_STAGE_DRIVER) {
        sim_drive(self->config.spec, self->config.metadata, &self->stages, &self->calls, &self->asked);
        out->asked = self->asked.data;
        out->asked_len = (uint32_t)self->asked.len;
    }
    if (stage->kind == TRM_STAGE_SPLIT || stage->kind == TRM_STAGE_DRIVER || order->probe || status != TRM_OK)
        return status;
    sim_task_counters(&self->stages, order->task, &out->counters);
    out->counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED] = order->skips_count;
    if (stage->kind != TRM_STAGE_SAMPLE) {
        sim_task_totals(&self->stages, order->task, totals);
        trm_writer_reset(&self->totals);
        trm_totals_encode(totals, SIM_TOTALS, &self->totals);
        out->totals = self->totals.data;
        out->totals_len = (uint32_t)self->totals.len;
    }
    if (!stage->partitions)
        return write_parts(self, order, out);
    return sim_map_is_empty(self->config.habits, order->task)
               ? TRM_OK
               : write_run(self, order, stage->partitions, out);
}

static bool is_map(const trm_pool *self, const trm_order *order)
{
    return trm_stages_has(&self->stages, order->task, TRM_STAGE_MAP) &&
           !trm_stages_reads_runs(&self->stages, trm_stages_find(&self->stages, order->task));
}

/* The record at which the attempt dies; SIM_NO_RECORD: it does not. */
static uint32_t dies_at(const trm_pool *self, const trm_order *order)
{
    return is_map(self, order)
               ? sim_map_dies_at(self->config.habits, trm_stages_number(&self->stages, order->task), order)
               : SIM_NO_RECORD;
}

static void begin(trm_pool *self, executor *at)
{
    const sim_habits *habits = self->config.habits;
    const trm_order *order = &at->queue[0];
    uint64_t spread = habits->task_max_ns - habits->task_min_ns;
    uint64_t takes_ns = habits->task_min_ns + (spread ? trm_draw_below(&self->draw, spread) : 0);
    uint32_t record = dies_at(self, order);
    bool poisoned =
        is_map(self, order) && trm_stages_number(&self->stages, order->task) == habits->poison_task;
    takes_ns *= self->config.slowness ? self->config.slowness : 1;
    if (habits->hang_ns && record != SIM_NO_RECORD)
        takes_ns = habits->hang_ns;
    at->begin_ns = self->now_ns;
    at->end_ns = self->now_ns + takes_ns + 1;
    at->dies = record != SIM_NO_RECORD || poisoned || trm_draw_often(&self->draw, habits->fail_permille);
    at->status = habits->hang_ns && record != SIM_NO_RECORD ? TRM_ETIMEOUT : TRM_EKERNEL;
    at->record = record != SIM_NO_RECORD && self->config.spec->skips_max ? record + 1 : 0;
}

/* ---- Events ------------------------------------------------------------------------------------------- */

static void tell_death(trm_pool *self, executor *at, trm_pool_event *out)
{
    out->kind = TRM_POOL_DIED;
    out->status = at->status;
    out->running = at->end_ns != 0;
    out->cancelled = at->cancelled;
    out->record = at->record;
    out->lost = self->told;
    out->lost_count = at->queued;
    memcpy(self->told, at->queue, at->queued * sizeof at->queue[0]);
    snprintf(out->err.text, sizeof out->err.text, "it was drawn to die");
    *at = (executor){0};
}

static void tell_report(trm_pool *self, executor *at, trm_pool_event *out)
{
    const trm_order *order = &at->queue[0];
    out->kind = TRM_POOL_REPORT;
    out->report = (trm_report){.task = order->task,
                               .attempt = order->attempt,
                               .probe = order->probe,
                               .started_ms = at->begin_ns / TRM_NS_PER_MS,
                               .ended_ms = self->now_ns / TRM_NS_PER_MS};
    out->status = do_task(self, order, &out->report);
    out->report.status = out->status;
    if (out->status == TRM_OK)
        add_checksum(self, order, &out->report);
    at->end_ns = 0;
    memmove(at->queue, at->queue + 1, --at->queued * sizeof at->queue[0]);
}

static bool is_sick(const trm_pool *self)
{
    return self->config.sick_ns && self->now_ns >= self->config.sick_ns && !self->config.habits->hang_ns;
}

/* Some pools are not sick: their supervisor dies, and all executors with it. */
static bool is_gone(const trm_pool *self)
{
    return is_sick(self) && self->config.seed % 2;
}

trm_status trm_pool_next(trm_pool *self, trm_pool_event *out)
{
    for (unsigned i = 0; is_gone(self) && i < self->config.executors; i++) {
        if (!self->at[i].ready || self->at[i].gone)
            continue;
        *out = (trm_pool_event){.executor = i, .last_words = ""};
        self->at[i].status = TRM_EPEER;
        tell_death(self, &self->at[i], out);
        self->at[i].gone = true;
        return TRM_OK;
    }
    if (is_gone(self) && self->at[0].gone)
        return TRM_EPEER;
    for (unsigned i = 0; self->now_ns >= self->config.hello_ns && i < self->config.executors; i++) {
        executor *at = &self->at[i];
        *out = (trm_pool_event){.executor = i, .last_words = ""};
        if (!at->ready) {
            at->ready = true;
            out->kind = TRM_POOL_READY;
            out->metadata = self->config.metadata;
            return TRM_OK;
        }
        if (at->queued && !at->end_ns && !at->cancelled)
            begin(self, at);
        if (at->cancelled || (at->end_ns && at->end_ns <= self->now_ns && !is_sick(self))) {
            (at->dies ? tell_death : tell_report)(self, at, out);
            return TRM_OK;
        }
    }
    return TRM_AGAIN;
}

uint64_t worker_pool_next_ns(const trm_pool *self)
{
    uint64_t next_ns = UINT64_MAX;
    for (unsigned i = 0; i < self->config.executors; i++) {
        const executor *at = &self->at[i];
        if (at->gone)
            continue;
        uint64_t due_ns = !at->ready      ? self->config.hello_ns
                          : at->cancelled ? self->now_ns
                          : at->end_ns    ? is_sick(self) ? UINT64_MAX : at->end_ns
                          : at->queued    ? self->now_ns
                                          : UINT64_MAX;
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns;
}
