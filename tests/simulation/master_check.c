/* See master_world.h: the log, by a second job table; files; orders. */
#include "tests/simulation/master_world.h"
#include "tests/support/sim_driver.h"

#ifdef REAL_WORKERS
#include "workers/runs/run_reader.h"
#include "workers/runs/run_store.h"
#endif

/* ---- What the log says ------------------------------------------------------------------------ */

const trm_table_job *job_of(const history *self)
{
    return self->table.jobs_count ? self->table.jobs[0] : NULL;
}

static void on_commit(void *context, uint32_t job, const trm_commit *commit, bool accepted)
{
    history *self = context;
    self->commits += accepted;
    if (!accepted && !self->habits.read_versions)
        fail(self, "a commit was refused", commit->task);
    if (accepted && !trm_int_map_put(&self->last_attempts, commit->task + 1ull, commit->attempt))
        abort();
}

static void on_failed(void *context, uint32_t job, const trm_failure *failed, bool accepted)
{
    if (!accepted)
        fail(context, "a failure was refused", failed->task);
}

/* Not one whose worker was told to leave by a master that is not followed any more. */
static bool is_there(const history *self, uint32_t rank)
{
    trm_end end;
    return self->alive[rank] && !sim_worker_ended(self->workers[rank], &end);
}

/* The run can be read where the table had it: its rank is there or, with real workers, another one of its
 * host that can take it over, also from an earlier launch. Simulated workers complain before the master can
 * know that a rank is dead. */
#ifdef REAL_WORKERS
static bool reads_well(trm_fs *fs, const trm_segment_at *from)
{
    trm_block_reader shared;
    trm_segment_reader reader;
    trm_file *file;
    trm_err err;
    size_t room = trm_segment_buffer_bytes(&from->segment);
    uint8_t *buffer = malloc(room);
    if (!buffer || trm_block_reader_init(&shared, NULL, NULL, &err) != TRM_OK ||
        fs->ops->open(fs, from->path, TRM_FS_READ, &file, &err) != TRM_OK)
        abort();
    trm_segment_reader_init(&reader, from, file, &shared, buffer, room);
    trm_status status = TRM_OK;
    while (status == TRM_OK)
        status = trm_segment_next(&reader, &err);
    trm_block_reader_close(&shared);
    free(buffer);
    fs->ops->close(file);
    return status == TRM_EOF;
}

/* A loss of power may have taken some of it, and left its index. */
static bool is_whole(trm_fs *fs, const char *path)
{
    trm_run_index index;
    trm_segment_at at;
    trm_err err;
    if (trm_run_index_load(&index, fs, path, 0, UINT32_MAX, &err) != TRM_OK)
        return false;
    bool whole = true;
    for (size_t i = 0; whole && trm_run_index_segments(&index, path, 0, UINT32_MAX, i, &at, 1); i++)
        whole = reads_well(fs, &at);
    trm_run_index_close(&index);
    return whole;
}

static bool is_at_hand(history *self, const trm_output_ref *ref)
{
    const trm_member *member = trm_table_member(&self->table, ref->epoch, job_of(self)->task[ref->task].rank);
    char path[TRM_FS_PATH_BYTES_MAX];
    bool lives = false;
    for (uint32_t i = 0; member && i < self->ranks; i++)
        lives |= is_there(self, i) && !self->sick[i] && strcmp(self->host[i], member->host) == 0;
    return lives &&
           trm_run_name(member->run_store, ref->epoch, ref->task, ref->attempt, path, sizeof path) ==
               TRM_OK &&
           is_whole(self->fs, path);
}
#else
static bool is_at_hand(history *self, const trm_output_ref *ref)
{
    uint32_t has_it = job_of(self)->task[ref->task].rank;
    return has_it < self->ranks && is_there(self, has_it) && ref->epoch == self->table.epoch &&
           sim_runs_find(&self->runs, self->store[has_it], ref->epoch, ref->task, ref->attempt);
}
#endif

static void on_lost(void *context, uint32_t job, const trm_output_ref *ref, bool accepted)
{
    history *self = context;
    self->losses += accepted;
    if (accepted && !job_of(self)->task[ref->task].dropped && !self->was_silent && !self->seldom &&
        !self->habits.refuse_permille && is_at_hand(self, ref))
        fail(self, "an output is given up that is there", ref->task);
}

void follow_log(history *self)
{
    const uint8_t *bytes;
    size_t len;
    trm_err err;
    trm_table_watch watch = {.committed = on_commit, .failed = on_failed, .lost = on_lost, .context = self};
    for (; trm_log_disk_command(self->disk, self->applied, &bytes, &len); self->applied++)
        if (trm_table_apply(&self->table, bytes, len, &watch, &err) != TRM_OK)
            fail(self, err.text, self->applied);
}

/* ---- What is on the disk ------------------------------------------------------------------------ */

bool file_is_there(history *self, const char *path, uint64_t *bytes)
{
    trm_file *file;
    if (self->fs->ops->open(self->fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    if (self->fs->ops->size(file, bytes, NULL) != TRM_OK)
        *bytes = UINT64_MAX;
    self->fs->ops->close(file);
    return true;
}

static void output_path(const history *self, uint32_t output, const char *name, char out[256])
{
    const char *dir = self->metadata.output[output];
    snprintf(out, 256, OUT "/%s%s%s", dir, dir[0] ? "/" : "", name);
}

/* A withdrawn part stays until its next version replaces it. */
static bool is_uncommitted(const trm_table_job *job, uint32_t task)
{
    return job->task[task].state == TRM_TASK_PENDING && !job->task[task].has_counters;
}

static void check_part(history *self, uint32_t part, uint32_t parts, uint32_t output, bool success)
{
    char dir[256], path[256];
    const trm_table_job *job = job_of(self);
    uint64_t bytes, expected = sim_part_bytes(part, output);
    output_path(self, output, "", dir);
    dir[strlen(dir) - 1] = '\0';
    trm_part_name(dir, part, parts, false, path, sizeof path);
    bool there = file_is_there(self, path, &bytes);
    if (there &&
        (!job || job->parts_begin + part >= job->tasks || is_uncommitted(job, job->parts_begin + part)))
        fail(self, "a part is in place that is not committed", part);
    if (there && bytes != expected)
        fail(self, "a part has not its length", part);
    if (success && !there && expected)
        fail(self, "_SUCCESS is there and a part is not", part);
}

void check_output(history *self)
{
    char path[256];
    uint64_t bytes;
    const trm_table_job *job = job_of(self);
    trm_table_stage parts = job ? trm_table_output(job) : (trm_table_stage){.tasks = 0};
    bool whole = file_is_there(self, OUT "/" TRM_SUCCESS_NAME, &bytes);
    for (uint32_t output = 0; output < self->metadata.outputs_count; output++) {
        output_path(self, output, TRM_SUCCESS_NAME, path);
        bool success = file_is_there(self, path, &bytes);
        if (success && (!job || parts.published != parts.tasks))
            fail(self, "_SUCCESS is there before all parts are published", parts.published);
        if (whole && !success)
            fail(self, "the job's _SUCCESS is there before that of an output", output);
        for (uint32_t i = 0; i < parts.tasks; i++)
            check_part(self, i, parts.tasks, output, success);
    }
}

/* All bad records are left out of what reads files, and no others; returns how many. */
static unsigned check_skips(history *self, uint32_t task)
{
    const trm_stages *stages = &job_of(self)->stages;
    uint32_t bad[2];
    const trm_table_skip *skipped;
    if (!trm_stages_has(stages, task, TRM_STAGE_MAP) ||
        trm_stages_reads_runs(stages, trm_stages_find(stages, task)))
        return 0;
    unsigned count = sim_bad_records(&self->habits, trm_stages_number(stages, task), bad);
    bool same = trm_table_skips(job_of(self), task, &skipped) == count;
    for (unsigned i = 0; i < count && same; i++)
        same = skipped[i].record == bad[i];
    if (!same)
        fail(self, "not its bad records are left out of a task", task);
    self->skips += count;
    return count;
}

void check_counters(history *self)
{
    trm_counters expected = {{0}}, one;
    trm_exact_total totals[SIM_TOTALS] = {{{0}}};
    const trm_table_job *job = job_of(self);
    bool driven = self->metadata.has_driver;
    for (uint32_t i = 0; i < trm_stages_tasks(&job->stages); i++) {
        if (driven && !job->task[i].counted &&
            job->task[i].state != TRM_TASK_FORGOTTEN) /* nobody has looked at what it leaves */
            continue;
        if (!driven)
            sim_task_totals(&job->stages, i, totals);
        sim_task_counters(&job->stages, i, &one);
        trm_counters_add(&expected, &one);
        expected.value[TRM_COUNTER_MAP_RECORDS_SKIPPED] += check_skips(self, i);
    }
    if (driven)
        sim_driven_totals(job, totals);
    for (unsigned i = 0; i < TRM_COUNTER_COUNT; i++)
        if (expected.value[i] != job->counters.value[i])
            fail(self, "a counter is wrong", i);
    for (unsigned i = 0; i < SIM_TOTALS; i++)
        if (memcmp(&totals[i], &job->totals[i], sizeof totals[i]) != 0)
            fail(self, "a total is wrong", i);
}

static uint32_t last_attempt(const history *self, uint32_t task)
{
    return (uint32_t)trm_int_map_get(&self->last_attempts, task + 1ull);
}

static uint32_t last_versions_for(const history *self, const trm_stage *reader, uint32_t number)
{
    uint32_t sum = 0;
    for (uint32_t edge = 0; edge < reader->edges; edge++) {
        const trm_stage *from = &job_of(self)->stages.at[reader->edge[edge].stage];
        for (uint32_t task = from->begin; task < from->end; task++)
            if (!sim_map_is_empty(&self->habits, task) &&
                sim_has_partition(task, reader->edge[edge].partition + number, from->partitions))
                sum = trm_versions_add(sum, task, last_attempt(self, task));
    }
    return sum;
}

void check_versions(history *self)
{
    const trm_stages *stages = &job_of(self)->stages;
    for (uint32_t task = 0; self->habits.read_versions && task < trm_stages_tasks(stages); task++) {
        uint32_t stage = trm_stages_find(stages, task);
        const trm_stage *at = &stages->at[stage];
        if (!trm_stages_reads_runs(stages, stage) ||
            (at->kind != TRM_STAGE_MAP && at->kind != TRM_STAGE_REDUCE))
            continue;
        uint64_t read =
            trm_int_map_get(&self->read_versions, sim_attempt_key(task, last_attempt(self, task)));
        if (read != last_versions_for(self, at, task - at->begin))
            fail(self, "a task has read a run that was replaced", task);
    }
}

/* ---- Workers ---------------------------------------------------------------------------------------- */

static void seen_put(uint64_t *seen, size_t room, uint64_t key)
{
    size_t at = (size_t)(key * 0x9e3779b97f4a7c15u >> 20) & (room - 1);
    while (seen[at])
        at = (at + 1) & (room - 1);
    seen[at] = key;
}

static bool is_seen(const history *self, uint64_t key)
{
    size_t at = self->seen_room ? (size_t)(key * 0x9e3779b97f4a7c15u >> 20) & (self->seen_room - 1) : 0;
    while (self->seen_room && self->seen[at] && self->seen[at] != key)
        at = (at + 1) & (self->seen_room - 1);
    return self->seen_room && self->seen[at] == key;
}

static void check_once(history *self, const trm_order *order)
{
    uint64_t key = 1ull << 63 | self->epoch << 54 | (uint64_t)order->task << 32 | order->attempt;
    if (is_seen(self, key))
        fail(self, "an attempt is ordered twice", order->task);
    if (self->seen_count * 2 >= self->seen_room) {
        size_t room = self->seen_room ? self->seen_room * 2 : 1024;
        uint64_t *grown = calloc(room, sizeof *grown);
        if (!grown)
            abort();
        for (size_t i = 0; i < self->seen_room; i++)
            if (self->seen[i])
                seen_put(grown, room, self->seen[i]);
        free(self->seen);
        self->seen = grown;
        self->seen_room = room;
    }
    seen_put(self->seen, self->seen_room, key);
    self->seen_count++;
}

/* Once it has succeeded, also when a later one has failed. */
static bool would_count(const history *self, const trm_order *held)
{
    const trm_table_task *known = &job_of(self)->task[held->task];
    return known->state == TRM_TASK_PENDING && held->attempt >= known->attempt;
}

/* Somebody holds an attempt of it that would count: only a rank that could not tell the master so in
 * time. */
static void check_new(history *self, uint64_t term, const trm_order *order)
{
    for (uint32_t i = 0; i < self->ranks; i++) {
        trm_order held;
        uint32_t at = self->alive[i] ? 0 : UINT32_MAX;
        while (sim_worker_holds(self->workers[i], order->task, &at, &held)) {
            if (!would_count(self, &held) || held.attempt < job_of(self)->task[order->task].failed_high)
                continue;
            self->again++;
            if (!self->seldom && !self->was_silent && self->spec.never_twice &&
                sim_worker_claimed_term(self->workers[i]) == term)
                fail(self, "a task is ordered again that a living rank has claimed", order->task);
        }
    }
}

void on_order(void *context, uint32_t rank, const trm_order *order)
{
    history *self = context;
    const trm_table_job *job = job_of(self);
    uint64_t term = sim_worker_term(self->workers[rank]);
    self->orders++;
    check_once(self, order);
    if (!job)
        return;
    const trm_table_task *task = &job->task[order->task];
    bool part = order->task >= job->parts_begin;
    /* By the log as it was when the order was made it was not committed; if it is now, then by
     * another attempt, and that order is from before. */
    if (part && task->state != TRM_TASK_PENDING && task->epoch < self->table.epoch)
        fail(self, "a part that an earlier launch has committed is ordered", order->task);
    if (term == self->table.master_term)
        check_new(self, term, order);
}

static bool is_named(trm_reader orders, const trm_order *one)
{
    trm_order order;
    while (trm_reader_left(&orders)) {
        trm_order_decode(&order, &orders);
        if (order.task == one->task && order.attempt == one->attempt)
            return true;
    }
    return false;
}

/* By a rank that is not told to forget it. */
static bool is_kept(const history *self, uint32_t task, uint32_t told, trm_reader forgotten)
{
    trm_order held;
    for (uint32_t i = 0; i < self->ranks; i++)
        for (uint32_t at = 0; sim_worker_holds(self->workers[i], task, &at, &held);)
            if (would_count(self, &held) && (i != told || !is_named(forgotten, &held)))
                return true;
    return false;
}

/* A result is kept until it is in the log, or another one of its task is. */
void check_acks(history *self, uint32_t rank, trm_reader body)
{
    bool all = job_of(self) && job_of(self)->state == TRM_JOB_RUNNING;
    const trm_reader forgotten = body;
    for (uint32_t i = 0; i < self->ranks; i++)
        all &= self->alive[i];
    while (all && trm_reader_left(&body)) {
        trm_order order, held;
        trm_order_decode(&order, &body);
        uint32_t at = would_count(self, &order) ? 0 : UINT32_MAX;
        while (sim_worker_holds(self->workers[rank], order.task, &at, &held))
            if (held.attempt == order.attempt && would_count(self, &held) &&
                !is_kept(self, order.task, rank, forgotten))
                fail(self, "a rank may forget what is not committed", order.task);
    }
}
