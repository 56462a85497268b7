/* Applying commands to the job table; see table.h for the rules, command.h for the forms.
 *
 * Every list is decoded twice: once to see that the whole command is well-formed, so that
 * a damaged one changes nothing, and once to apply it. */
#include "jobs/table/table_self.h"

#include "runtime/base/array.h"
#include "runtime/base/sparse_array.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(TRM_RANKS_MAX - 1 <= UINT16_MAX, "a task keeps a rank in 16 bits");
_Static_assert(sizeof(trm_table_task) == 16, "a million tasks are 16 MB");

void trm_table_init(trm_table *self)
{
    *self = (trm_table){0};
}

static void job_destroy(trm_table_job *job)
{
    if (!job)
        return;
    trm_sparse_array_free(job->task);
    trm_table_versions_close(job);
    free(job->part);
    free(job->skips);
    free(job->text);
    free(job->totals);
    for (uint32_t i = 0; i < job->added_room; i++)
        free(job->added[i]);
    free(job->added);
    free(job->stage);
    free(job->use);
    trm_table_kept_close(job);
    trm_partition_sets_close(&job->partitions);
    trm_stages_close(&job->stages);
    trm_calls_close(&job->calls);
    free(job);
}

void trm_table_close(trm_table *self)
{
    for (uint32_t i = 0; i < self->jobs_count; i++)
        job_destroy(self->jobs[i]);
    free(self->jobs);
    free(self->members);
    trm_table_init(self);
}

/* ---- Attempts -------------------------------------------------------------------------- */

uint32_t trm_table_first_attempt(const trm_table *self)
{
    return self->masters ? (self->masters - 1) * TRM_MASTER_ATTEMPTS : 0;
}

void trm_table_masters_unknown(trm_table *self)
{
    uint32_t left = TRM_TABLE_MASTERS_MAX - self->masters;
    self->masters += left < TRM_TABLE_MASTERS_UNKNOWN ? left : TRM_TABLE_MASTERS_UNKNOWN;
}

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the job table");
}

/* ---- jobs, launches, members --------------------------------------------------------- */

bool trm_table_job_allocate(trm_table_job *job)
{
    uint32_t tasks = trm_stages_tasks(&job->stages), first = trm_stages_parts(&job->stages);
    uint32_t parts_begin = first < job->stages.count ? job->stages.at[first].begin : tasks;
    if (!trm_sparse_array_grow((void **)&job->task, tasks, sizeof *job->task) ||
        !trm_array_grow((void **)&job->part, 0,
                        (size_t)(tasks - parts_begin) * job->identity.outputs, /* all added at once */
                        sizeof *job->part) ||
        !trm_array_grow((void **)&job->added, job->added_room, job->calls.count, sizeof *job->added) ||
        !trm_array_grow((void **)&job->stage, job->stages_made, job->stages.count, sizeof *job->stage) ||
        !trm_array_grow((void **)&job->use, job->stages_made, job->stages.count, sizeof *job->use) ||
        (trm_table_is_driven(job) && !trm_table_reserve_asked(job)))
        return false;
    if (!job->totals)
        job->totals = calloc(job->identity.totals + 1, sizeof *job->totals);
    job->tasks = tasks;
    job->parts_begin = parts_begin;
    job->added_room = job->calls.count;
    for (uint32_t i = job->stages_made; i < job->stages.count; i++) {
        job->stage[i].tasks = job->stages.at[i].end - job->stages.at[i].begin;
        trm_stage_set_add(&job->active, i);
    }
    job->stages_made = job->stages.count;
    trm_table_update_use(job);
    return job->totals != NULL;
}

bool trm_table_job_make(trm_table_job *job)
{
    uint32_t first = job->tasks;
    bool is_made = trm_table_job_allocate(job);
    for (uint32_t i = first; i < job->tasks; i++)
        job->task[i].state = TRM_TASK_PENDING;
    return is_made;
}

/* Whether the stages are in their initial state, before any driver call. */
static bool is_uncalled(const trm_stages *stages)
{
    bool uncalled = true;
    for (uint32_t i = 0; i < stages->count; i++)
        uncalled &= stages->at[i].call == TRM_CALL_NONE &&
                    (stages->at[i].kind != TRM_STAGE_DRIVER || (stages->count == 1 && !stages->at[i].edges));
    return uncalled;
}

static trm_status apply_submit(trm_table *self, uint32_t number, trm_reader *body, trm_err *err)
{
    trm_table_job *job = calloc(1, sizeof *job);
    if (!job)
        return no_memory(err);
    trm_identity_decode(&job->identity, body);
    if (trm_stages_decode(&job->stages, body) == TRM_ENOMEM) {
        job_destroy(job);
        return no_memory(err);
    }
    if (!trm_reader_done(body) || !is_uncalled(&job->stages)) {
        job_destroy(job);
        return malformed(err, "SUBMIT");
    }
    if (number != self->jobs_count || number >= TRM_TABLE_JOBS_MAX || self->epoch == 0) {
        self->refused++;
        job_destroy(job);
        return TRM_OK;
    }
    job->submitted_epoch = self->epoch;
    trm_table_job **jobs = realloc(self->jobs, (number + 1) * sizeof(*jobs));
    if (jobs)
        self->jobs = jobs;
    if (!jobs || !trm_table_job_make(job)) {
        job_destroy(job);
        return no_memory(err);
    }
    jobs[number] = job;
    self->jobs_count++;
    return TRM_OK;
}

/* At the start of a launch no earlier attempt is running. Failure counts reset, and no run is known to be
 * readable. */
static void job_begin_epoch(trm_table_job *job, uint64_t epoch)
{
    for (uint32_t i = 0; i < job->stages.count; i++) {
        const trm_stage *at = &job->stages.at[i];
        if (job->stage[i].is_forgotten)
            continue;
        job->stage[i].live = 0;
        for (uint32_t task = at->begin; task < at->end; task++) {
            trm_table_task *known = &job->task[task];
            known->failures = 0;
            if (!at->partitions || known->state != TRM_TASK_COMMITTED || trm_table_has_file(known))
                continue;
            known->epoch = (uint32_t)epoch; /* it is readable everywhere */
            job->stage[i].live++;
        }
    }
    if (job->state == TRM_JOB_DONE)
        return;
    job->state = TRM_JOB_RUNNING;
    job->exit_code = 0;
    free(job->text);
    job->text = NULL;
}

static int member_compare(const void *a, const void *b)
{
    const trm_member *x = a, *y = b;
    if (x->epoch != y->epoch)
        return x->epoch < y->epoch ? -1 : 1;
    return (x->rank > y->rank) - (x->rank < y->rank);
}

/* Members are kept in ascending order of (epoch, rank). */
static uint32_t member_position(const trm_table *self, uint64_t epoch, uint32_t rank)
{
    trm_member wanted = {.epoch = epoch, .rank = rank};
    return TRM_BISECT(i, 0, self->members_count, member_compare(&self->members[i], &wanted) < 0);
}

const trm_member *trm_table_member(const trm_table *self, uint64_t epoch, uint32_t rank)
{
    uint32_t at = member_position(self, epoch, rank);
    bool there =
        at < self->members_count && self->members[at].epoch == epoch && self->members[at].rank == rank;
    return there ? &self->members[at] : NULL;
}

/* Marks all members of an epoch as wanted if any of them is. Members are sorted by epoch. */
static void want_whole_epochs(const trm_table *self, uint8_t *wanted)
{
    for (uint32_t begin = 0, end; begin < self->members_count; begin = end) {
        uint8_t any = 0;
        for (end = begin; end < self->members_count && self->members[end].epoch == self->members[begin].epoch;
             end++)
            any |= wanted[end];
        memset(wanted + begin, any, end - begin);
    }
}

/* Marks the members that hold committed runs which may still be needed. */
static void want_members(const trm_table *self, const trm_table_job *job, uint8_t *wanted)
{
    for (uint32_t i = 0; i < job->stages.count; i++) {
        const trm_stage *at = &job->stages.at[i];
        bool is_read = at->partitions && trm_table_may_want(job, i);
        for (uint32_t number = at->begin; is_read && number < at->end; number++) {
            const trm_table_task *task = &job->task[number];
            if (task->state != TRM_TASK_COMMITTED || !trm_table_has_file(task))
                continue;
            uint32_t member = member_position(self, task->epoch, task->rank);
            if (member < self->members_count && self->members[member].epoch == task->epoch &&
                self->members[member].rank == task->rank)
                wanted[member] = 1;
        }
    }
}

/* Drops the members of launches that hold no committed run. Launches are kept whole, because a rank without
 * runs of its own may hold replicas (--replicas 2). */
static trm_status members_prune(trm_table *self, trm_err *err)
{
    if (self->members_count == 0)
        return TRM_OK;
    uint8_t *wanted = calloc(self->members_count, 1);
    if (!wanted)
        return no_memory(err);
    for (uint32_t j = 0; j < self->jobs_count; j++)
        if (self->jobs[j]->state != TRM_JOB_DONE)
            want_members(self, self->jobs[j], wanted);
    want_whole_epochs(self, wanted);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->members_count; i++)
        if (wanted[i])
            self->members[kept++] = self->members[i];
    self->members_count = kept;
    free(wanted);
    return TRM_OK;
}

static trm_status apply_epoch(trm_table *self, trm_reader *body, trm_err *err)
{
    trm_epoch epoch;
    trm_epoch_decode(&epoch, body);
    if (!trm_reader_done(body))
        return malformed(err, "EPOCH");
    if (epoch.epoch <= self->epoch) {
        self->refused++;
        return TRM_OK;
    }
    trm_status status = members_prune(self, err);
    if (status != TRM_OK)
        return status;
    self->epoch = epoch.epoch;
    self->epoch_ranks = epoch.ranks;
    self->epoch_ms = epoch.wall_ms;
    self->epoch_masters = 0;
    self->master_term = 0;
    for (uint32_t j = 0; j < self->jobs_count; j++)
        job_begin_epoch(self->jobs[j], self->epoch);
    return TRM_OK;
}

/* The term identifies a master, so a repeated command counts only once. */
static trm_status apply_master(trm_table *self, trm_reader *body, trm_err *err)
{
    trm_mastership master;
    trm_mastership_decode(&master, body);
    if (!trm_reader_done(body))
        return malformed(err, "MASTER");
    bool older = self->epoch_masters && master.term <= self->master_term;
    if (master.epoch != self->epoch || older || self->masters == TRM_TABLE_MASTERS_MAX) {
        self->refused++;
        return TRM_OK;
    }
    self->failovers += self->epoch_masters > 0;
    self->epoch_masters++;
    self->masters++;
    self->master_term = master.term;
    return TRM_OK;
}

static trm_status apply_member(trm_table *self, trm_reader *body, trm_err *err)
{
    trm_member member;
    trm_member_decode(&member, body);
    if (!trm_reader_done(body))
        return malformed(err, "MEMBER");
    uint32_t at = member_position(self, member.epoch, member.rank);
    bool there = at < self->members_count && member_compare(&self->members[at], &member) == 0;
    if (member.epoch != self->epoch || there || self->members_count >= TRM_TABLE_MEMBERS_MAX) {
        self->refused++;
        return TRM_OK;
    }
    if (!TRM_RESERVE(self->members, self->members_capacity, self->members_count + 1))
        return no_memory(err);
    memmove(&self->members[at + 1], &self->members[at], (self->members_count - at) * sizeof member);
    self->members[at] = member;
    self->members_count++;
    return TRM_OK;
}

/* ---- tasks ----------------------------------------------------------------------------- */

static void note_outcome(trm_table *self, uint32_t rank, bool has_failed)
{
    const trm_member *found = trm_table_member(self, self->epoch, rank);
    if (!found)
        return;
    trm_member *member = &self->members[found - self->members];
    if (has_failed) {
        member->failures += member->failures < UINT8_MAX;
    } else {
        member->failures = 0;
        member->has_committed = true;
    }
}

/* Returns the task and sets *stage, or returns NULL if there is no such task. */
static trm_table_task *job_task(trm_table_job *job, uint32_t task, uint32_t *stage)
{
    *stage = trm_stages_find(&job->stages, task);
    return *stage < job->stages.count ? &job->task[task] : NULL;
}

/* Adds an attempt's counters and totals. A recomputation adds none, unless the task was withdrawn. */
static trm_status count(trm_table_job *job, uint32_t stage, const trm_commit *commit)
{
    uint32_t call = job->stages.at[stage].call;
    trm_exact_total *totals = call == TRM_CALL_NONE ? job->totals : trm_table_added(job, call - 1);
    trm_reader in;
    if (!totals)
        return TRM_ENOMEM;
    if (!job->task[commit->task].has_counters)
        trm_counters_add(&job->counters, &commit->counters);
    trm_reader_init(&in, commit->totals, commit->totals_len);
    if (commit->totals_len)
        trm_totals_decode(totals, job->identity.totals, &in);
    job->task[commit->task].counted = 1;
    bool is_whole = ++job->stage[stage].counted == job->stage[stage].tasks;
    return is_whole && call != TRM_CALL_NONE ? trm_table_answer(job, stage) : TRM_OK;
}

/* A repeat that commits after the last part has no share in the result, and the files may be on their way. */
static bool changes_kept_files(const trm_table_job *job, const trm_commit *commit)
{
    if (!commit->kept_len && !job->kept.count)
        return false;
    trm_table_stage output = trm_table_output(job);
    return output.committed < output.tasks;
}

/* Returns false, and fences the attempt, if it neither fits the versions that count nor can replace them. */
static bool admit_version(const trm_table *self, trm_table_job *job, const trm_commit *commit,
                          const trm_table_watch *watch)
{
    if (commit->output[0].checksum && job->task[commit->task].counted)
        trm_table_update_use(job); /* only a replica with a watch has done so since the last commit */
    trm_table_verdict verdict = trm_table_judge(job, commit);
    if (verdict == TRM_COMMIT_REPLACES)
        trm_table_replace(job, &(trm_table_change){commit->task, self->epoch, watch});
    bool is_admitted = verdict == TRM_COMMIT_FITS || verdict == TRM_COMMIT_REPLACES;
    if (!is_admitted)
        job->task[commit->task].attempt = commit->attempt + 1;
    return is_admitted;
}

/* Returns TRM_EFENCED if the table refuses the commit. */
static trm_status commit_apply(trm_table *self, trm_table_job *job, const trm_commit *commit,
                               const trm_table_watch *watch)
{
    uint32_t stage;
    trm_table_task *task = job_task(job, commit->task, &stage);
    if (!task || task->state != TRM_TASK_PENDING || commit->attempt < task->attempt)
        return TRM_EFENCED;
    if (!admit_version(self, job, commit, watch))
        return TRM_EFENCED;
    bool drives = job->stages.at[stage].kind == TRM_STAGE_DRIVER && !trm_stage_prints(&job->stages.at[stage]);
    uint32_t stages = job->stages.count, calls = job->calls.count, answers = job->calls.answers;
    if (drives && commit->asked_len &&
        trm_table_add_asked(&job->calls, &job->stages, &job->identity, commit->asked, commit->asked_len) !=
            TRM_OK)
        return TRM_EFENCED;
    if (drives && !trm_table_job_make(job)) { /* the table has no rows for the new stages */
        trm_stages_truncate(&job->stages, stages);
        trm_calls_truncate(&job->calls, calls, answers);
        return TRM_ENOMEM;
    }
    if (job->stages.at[stage].partitions &&
        !trm_partition_sets_put(&job->partitions, &job->stages, stage, commit->task, commit->partitions))
        return TRM_ENOMEM;
    bool replaces_files = changes_kept_files(job, commit) &&
                          (commit->kept_len || trm_int_map_get(&job->kept, commit->task + 1ull));
    if (replaces_files && !trm_table_keep(job, commit, self->epoch))
        return TRM_ENOMEM;
    if (replaces_files &&
        commit->output[0].checksum) /* totals go with the files, even if the pairs are equal */
        trm_table_uncount(job, stage, commit->task);
    if (!trm_table_note_version(job, stage, commit))
        return TRM_ENOMEM;
    task = &job->task[commit->task];
    trm_output_file *parts = trm_table_parts(job, commit->task);
    task->state = TRM_TASK_COMMITTED;
    task->attempt = commit->attempt;
    task->rank = (uint16_t)commit->rank;
    task->epoch = (uint32_t)self->epoch;
    if (trm_counters_show_work(&commit->counters))
        note_outcome(self, commit->rank, false);
    task->dropped = 0;
    task->empty = 1;
    for (uint32_t i = 0; i < (parts ? job->identity.outputs : 1); i++)
        task->empty &= commit->output[i].bytes == 0;
    task->is_logged = commit->partitions.is_run && !task->empty && job->stages.at[stage].partitions;
    if (parts)
        memcpy(parts, commit->output, job->identity.outputs * sizeof *parts);
    if (job->stages.at[stage].kind == TRM_STAGE_SPLIT)
        job->split_points_crc = commit->output[0].crc;
    job->stage[stage].committed++;
    job->stage[stage].live++;
    trm_stage_set_add(&job->active, stage);
    trm_stage_set_add(&job->stored, stage);
    if (task->counted)
        return TRM_OK;
    if (trm_values_append(&job->calls.values, commit->values, commit->values_len) != TRM_OK)
        return TRM_ENOMEM;
    trm_status status = count(job, stage, commit);
    trm_table_choose_side_tasks(job, stage, commit, self->epoch);
    return status;
}

static trm_status apply_commit(trm_table *self, uint32_t number, trm_table_job *job, trm_reader *body,
                               const trm_table_watch *watch, trm_err *err)
{
    trm_commit commit;
    uint64_t epoch = trm_get_varint(body);
    trm_reader check = *body;
    for (uint32_t previous = 0; trm_reader_left(&check);)
        trm_commit_decode(&commit, &previous, &check);
    if (!trm_reader_ok(body) || !trm_reader_done(&check))
        return malformed(err, "COMMIT");
    for (uint32_t previous = 0; trm_reader_left(body);) {
        trm_commit_decode(&commit, &previous, body);
        trm_status status =
            job_is_closed(self, job, epoch) ? TRM_EFENCED : commit_apply(self, job, &commit, watch);
        bool accepted = status == TRM_OK;
        if (status == TRM_ENOMEM)
            return no_memory(err);
        self->refused += !accepted;
        if (watch && accepted)
            trm_table_update_use(job); /* the callback may query `use` */
        if (watch && watch->committed)
            watch->committed(watch->context, number, &commit, accepted);
    }
    return TRM_OK;
}

static trm_status apply_fail(trm_table *self, uint32_t number, trm_table_job *job, trm_reader *body,
                             const trm_table_watch *watch, trm_err *err)
{
    trm_failure fail;
    trm_failure_decode(&fail, body);
    if (!trm_reader_done(body))
        return malformed(err, "FAIL");
    uint32_t stage;
    trm_table_task *task = job_task(job, fail.task, &stage);
    bool accepted = task && !job_is_closed(self, job, fail.epoch) && task->state == TRM_TASK_PENDING &&
                    fail.attempt >= task->attempt;
    uint32_t high = fail.attempt < UINT32_MAX ? fail.attempt + 1 : UINT32_MAX;
    if (accepted && high <= task->failed_high)
        accepted = false; /* a duplicate */
    if (accepted) {
        task->failed_high = high;
        task->failures += task->failures < UINT8_MAX;
        job->stage[stage].failures++;
        note_outcome(self, fail.rank, true);
        if (!task->counted) /* a lost run may yet be found on its rank */
            task->rank = (uint16_t)fail.rank;
    }
    self->refused += !accepted;
    if (watch && watch->failed)
        watch->failed(watch->context, number, &fail, accepted);
    return TRM_OK;
}

/* Returns the index of the first skip that is not below (task, record). */
static uint32_t skip_position(const trm_table_job *job, uint32_t task, uint32_t record)
{
    const trm_table_skip *at = job->skips;
    return TRM_BISECT(i, 0, job->skips_count,
                      at[i].task < task || (at[i].task == task && at[i].record < record));
}

uint32_t trm_table_skips(const trm_table_job *job, uint32_t task, const trm_table_skip **out)
{
    uint32_t first = skip_position(job, task, 0);
    *out = job->skips ? job->skips + first : NULL;
    return skip_position(job, task + 1, 0) - first;
}

static trm_status skip_insert(trm_table_job *job, const trm_skip *skip, trm_err *err)
{
    if (!TRM_RESERVE(job->skips, job->skips_room, job->skips_count + 1))
        return no_memory(err);
    uint32_t at = skip_position(job, skip->task, skip->record);
    memmove(&job->skips[at + 1], &job->skips[at], (job->skips_count - at) * sizeof *job->skips);
    job->skips[at] = (trm_table_skip){.task = skip->task, .record = skip->record};
    job->skips_count++;
    return TRM_OK;
}

static trm_status apply_skip(trm_table *self, uint32_t number, trm_table_job *job, trm_reader *body,
                             const trm_table_watch *watch, trm_err *err)
{
    trm_skip skip;
    trm_skip_decode(&skip, body);
    if (!trm_reader_done(body))
        return malformed(err, "SKIP");
    uint32_t at = skip_position(job, skip.task, skip.record);
    bool there =
        at < job->skips_count && job->skips[at].task == skip.task && job->skips[at].record == skip.record;
    uint32_t stage;
    trm_table_task *task = job_task(job, skip.task, &stage);
    bool accepted = task && job->stages.at[stage].kind == TRM_STAGE_MAP &&
                    !job_is_closed(self, job, skip.epoch) && task->state == TRM_TASK_PENDING && !there &&
                    job->skips_count < TRM_SKIPS_MAX;
    if (accepted) {
        trm_status status = skip_insert(job, &skip, err);
        if (status != TRM_OK)
            return status;
        if (skip.fence > task->attempt)
            task->attempt = skip.fence;
        bool runs_short = skip.fence > trm_table_first_attempt(self) + TRM_SKIPPING_ATTEMPTS;
        if (runs_short && trm_table_renews_attempts(job, skip.task) && self->masters < TRM_TABLE_MASTERS_MAX)
            self->masters++;
    }
    self->refused += !accepted;
    if (watch && watch->skipped)
        watch->skipped(watch->context, number, &skip, accepted);
    return TRM_OK;
}

static trm_status apply_published(trm_table *self, trm_table_job *job, trm_reader *body, trm_err *err)
{
    uint64_t epoch = trm_get_varint(body);
    trm_reader check = *body;
    for (uint32_t previous = 0; trm_reader_left(&check);)
        trm_task_number_decode(&previous, &check);
    if (!trm_reader_ok(body) || !trm_reader_done(&check))
        return malformed(err, "PUBLISHED");
    for (uint32_t previous = 0; trm_reader_left(body);) {
        uint32_t stage, number_of_task = trm_task_number_decode(&previous, body);
        trm_table_task *task = job_task(job, number_of_task, &stage);
        bool accepted = task && number_of_task >= job->parts_begin && !job_is_closed(self, job, epoch) &&
                        task->state == TRM_TASK_COMMITTED;
        if (accepted) {
            task->state = TRM_TASK_PUBLISHED;
            job->stage[stage].published++;
        }
        self->refused += !accepted;
    }
    return TRM_OK;
}

static trm_status apply_finish(trm_table *self, trm_table_job *job, trm_reader *body, trm_err *err)
{
    trm_finish finish;
    trm_finish_decode(&finish, body);
    if (!trm_reader_done(body))
        return malformed(err, "FINISH");
    trm_table_stage output = trm_table_output(job);
    bool premature = finish.state == TRM_JOB_DONE && output.published != output.tasks;
    if (job_is_closed(self, job, finish.epoch) || premature) {
        self->refused++;
        return TRM_OK;
    }
    char *text = strdup(finish.text);
    if (!text)
        return no_memory(err);
    job->text = text;
    job->state = finish.state;
    job->exit_code = finish.exit_code;
    job->finished_ms = finish.wall_ms;
    return TRM_OK;
}

static trm_status apply_to_job(trm_table *self, trm_command_type type, uint32_t number, trm_reader *body,
                               const trm_table_watch *watch, trm_err *err)
{
    if (number >= self->jobs_count) { /* of a job that was refused */
        self->refused++;
        return TRM_OK;
    }
    trm_table_job *job = self->jobs[number];
    trm_status status;
    switch (type) {
    case TRM_COMMAND_COMMIT:
        status = apply_commit(self, number, job, body, watch, err);
        trm_table_drop_unused(job, self->epoch);
        return status;
    case TRM_COMMAND_FAIL:
        return apply_fail(self, number, job, body, watch, err);
    case TRM_COMMAND_PUBLISHED:
        return apply_published(self, job, body, err);
    case TRM_COMMAND_SKIP:
        return apply_skip(self, number, job, body, watch, err);
    case TRM_COMMAND_FINISH:
        return apply_finish(self, job, body, err);
    default:
        status = trm_table_apply_to_runs(self, type, number, body, watch, err);
        trm_table_drop_unused(job, self->epoch);
        return status;
    }
}

static trm_status apply_warn(trm_table *self, trm_reader *body, trm_err *err)
{
    size_t len = 0;
    const void *list = trm_get_blob(body, TRM_WARNINGS_BYTES_MAX, &len);
    if (!trm_reader_done(body) || !trm_warnings_merge(&self->warnings, list, len))
        return malformed(err, "WARN");
    return TRM_OK;
}

static trm_status apply_own_files(trm_table *self, const trm_reader *body, trm_err *err)
{
    if (!trm_reader_done(body))
        return malformed(err, "OWN_FILES");
    self->has_own_files = true;
    return TRM_OK;
}

trm_status trm_table_apply(trm_table *self, const void *command, size_t len, const trm_table_watch *watch,
                           trm_err *err)
{
    trm_command_type type;
    uint32_t job;
    trm_reader body;
    trm_status status = trm_command_open(command, len, &type, &job, &body);
    if (status != TRM_OK)
        return trm_err_set(err, status, "job table: %s",
                           status == TRM_EVERSION ? "a command of another version" : "not a command");
    switch (type) {
    case TRM_COMMAND_SUBMIT:
        status = apply_submit(self, job, &body, err);
        break;
    case TRM_COMMAND_WARN:
        status = apply_warn(self, &body, err);
        break;
    case TRM_COMMAND_OWN_FILES:
        status = apply_own_files(self, &body, err);
        break;
    case TRM_COMMAND_EPOCH:
        status = apply_epoch(self, &body, err);
        break;
    case TRM_COMMAND_MASTER:
        status = apply_master(self, &body, err);
        break;
    case TRM_COMMAND_MEMBER:
        status = apply_member(self, &body, err);
        break;
    default:
        status = apply_to_job(self, type, job, &body, watch, err);
        break;
    }
    self->applied += status == TRM_OK;
    return status;
}
