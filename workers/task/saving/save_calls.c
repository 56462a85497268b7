/* trm_saved, trm_save_due and trm_save of trireme.h. The rank keeps the time on the board, so that asking
 * costs no system call. Progress counts the calls of trm_save_due, and saves without one. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/saving/save_calls.h"

#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "workers/task/files/private_files.h"
#include "workers/task/loaded_code.h"
#include "workers/task/reuse/reuser.h"
#include "workers/task/tables/input_table.h"
#include "workers/task/task_watch.h"
#include "workers/task/user_buffers.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TELLING_PROGRESS_MIN 8u /* each interruption may rightly repeat a call */

static bool has_one_record(const trm_attempt *self)
{
    if (self->stage.kind != TRM_STAGE_MAP)
        return false;
    if (self->about->data[self->task.source]) /* only a key ties the state to its pair */
        return self->about->pairs[self->task.source] == 1 && (self->order.has_key || self->env->saving_trial);
    const trm_plan_source *source =
        &self->env->plan->source[trm_attempt_source_in_plan(self, self->task.source)];
    return source->form.form == TRM_FORM_NONE || (source->task_records == 1 && self->reader.records_in <= 1);
}

/* A sample is refused too, so it yields no keys, and its task is not computed twice. */
static void check_use(trm_attempt *self, const char *function)
{
    if (has_one_record(self) && !trm_attempt_has_effects(self))
        return;
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* the record is good, so never skip it */
    if (!has_one_record(self))
        trm_attempt_reject(
            self,
            "%s works only in a map task of one record: give its source TRM_NONE, or "
            "cut the input with --task-records 1 alone; for a data set, its cases must be stored",
            function);
    trm_attempt_reject(self,
                       "%s was called after the task had emitted or added to a total, which the next attempt "
                       "would lack: keep the results in the state, and emit them at the end",
                       function);
}

/* A slow save would not fit into the stop, so one begins ahead of the time limit. */
static void plan_save(trm_attempt *self, uint64_t now_ns)
{
    uint64_t due_ns = now_ns + trm_save_interval_ns(self->saving.cost_ns, now_ns - self->saving.first_ns);
    uint64_t ahead_ns = TRM_LAUNCH_END_MS * TRM_NS_PER_MS + 2 * self->saving.cost_ns + TRM_NS_PER_S;
    uint64_t deadline_ns = self->env->spec->deadline_ns;
    if (now_ns + ahead_ns < deadline_ns && deadline_ns < due_ns + ahead_ns)
        due_ns = deadline_ns - ahead_ns;
    __atomic_store_n(&self->board->save_ns, due_ns, __ATOMIC_RELAXED);
}

/* The next attempt begins without the state. */
[[noreturn]] static void start_again(trm_attempt *self, const char *why)
{
    trm_task_state_remove(&self->saving.file);
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED);
    trm_board_tell_trouble(self->board, "starts again without its saved state", why);
    trm_attempt_escape(self, trm_err_set(&self->err, TRM_AGAIN, "its saved state is of no use: %s", why));
}

static void drop_state(trm_attempt *self)
{
    trm_task_state_remove(&self->saving.file);
    trm_writer_reset(&self->saving.files.list);
    trm_int_map_close(&self->saving.files.lost);
    free(self->saving.state);
    self->saving.state = NULL;
    self->saving.len = self->saving.file.progress = 0;
}

static trm_status restore_files(trm_attempt *self, trm_err *why)
{
    trm_executor_env *env = self->env;
    trm_private_files_expect_dirs(env);
    trm_status status = trm_task_dirs_make_first(&env->files.dirs, env->run_store, env->executor, why);
    if (status == TRM_OK)
        status = trm_saved_files_restore(&self->saving.files, &env->files, &self->saving.file, why);
    if (status == TRM_ECORRUPT && env->files.is_automatic) /* its directory cannot be made again */
        start_again(self, why->text);
    if (status == TRM_ECORRUPT) { /* a state is useless without its files */
        trm_task_files_end(&env->files, env->run_store, env->executor);
        drop_state(self);
    }
    return status == TRM_ELOST ? TRM_EIO : status;
}

/* Never 0. The kept files count only if they are the whole state, because a log grows without progress too.
 */
static uint64_t digest_of_state(const trm_attempt *self, const void *state, size_t len)
{
    uint32_t crc = len ? trm_crc32c(0, state, len) : trm_saved_files_digest(&self->saving.files);
    return crc + 1ull;
}

static void load(trm_attempt *self)
{
    trm_err why = {0};
    trm_status status = trm_task_state_load(&self->saving.file, &self->saving.state, &self->saving.len, &why);
    if (status == TRM_OK && !trm_task_watch_inherit(self->env, &self->saving.uses, &why)) {
        drop_state(self);
        status = TRM_ECORRUPT;
    }
    if (status == TRM_OK && self->saving.files.list.len)
        status = restore_files(self, &why);
    if (status == TRM_OK)
        self->saving.file.first_digest = digest_of_state(self, self->saving.state, self->saving.len);
    else if (status == TRM_ECORRUPT)
        trm_board_tell_trouble(self->board, "starts again without its saved state", why.text);
    else if (status != TRM_ELOST) /* another attempt may be able to read it */
        trm_attempt_escape(self, trm_err_pass(&self->err, status, &why));
}

/* A launch may lose the end of its log. The next one may then give the task's number to another task, or give
 * it other inputs. */
static uint32_t digest_of_inputs(const trm_attempt *self)
{
    const trm_stage *stage = &self->stage;
    uint32_t digest = 0;
    if (stage->call != TRM_CALL_NONE) {
        const trm_call *call = &self->env->calls->at[stage->call - 1];
        const uint64_t facts[] = {stage->call,   stage->job,   stage->kind,
                                  stage->source, stage->begin, call->shared};
        digest = trm_crc32c(digest, facts, sizeof facts);
        digest = trm_crc32c(digest, call->param, call->params_count);
        digest = trm_crc32c(digest, call->value, call->params_count * sizeof *call->value);
    }
    for (uint32_t i = 0; i < stage->sides; i++)
        digest =
            trm_crc32c(digest, &(uint32_t){trm_side_digest(self->env, stage->side[i])}, sizeof(uint32_t));
    return digest;
}

void trm_attempt_restore(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    if (self->saving.is_restored || !has_one_record(self) || trm_attempt_has_effects(self))
        return;
    self->saving.is_restored = true;
    self->saving.file = (trm_task_state_file){.fs = env->fs,
                                              .state_dir = env->spec->state_dir,
                                              .job = env->metadata->params_hash + env->plan->crc +
                                                     ((uint64_t)digest_of_inputs(self) << 32),
                                              .task = self->order.task,
                                              .attempt = self->order.attempt,
                                              .epoch = env->epoch,
                                              .warnings = &self->warnings,
                                              .files = &self->saving.files.list,
                                              .uses = &self->saving.uses,
                                              .new_uses = &self->saving.new_uses};
    if (env->saving_trial)
        self->saving.file.state_dir = env->saving_trial->state_dir;
    trm_attempt_find_stored_state(self);
    if (self->saving.file.state_dir)
        load(self);
    self->saving.is_size_in_doubt =
        self->saving.state && self->saving.uses.head.len && self->saving.uses.head.flags & TRM_ENTRY_ADOPTED;
    if (self->saving.file.name && self->saving.state) {
        env->reuser->transcript.shared->has_state = true;
        env->reuser->transcript.shared->is_resumed = true;
    }
}

static void begin(trm_attempt *self, const char *function)
{
    if (self->mode == TRM_EMIT_ENDED)
        trm_called_outside("saved after its task ended");
    check_use(self, function);
    if (self->saving.has_begun)
        return;
    self->saving.has_begun = true;
    self->saving.has_asked = false;
    trm_attempt_restore(self);
    uint64_t now_ns = trm_clock_now_ns();
    if (!self->saving.first_ns)
        self->saving.first_ns = now_ns;
    plan_save(self, now_ns);
}

static bool ends_trial(const trm_attempt *self)
{
    const trm_saving_trial *trial = self->env->saving_trial;
    return trial && trial->progress && self->saving.file.progress >= trial->progress;
}

/* A task that ignores its state would report progress at every time limit, and never end. */
static void follow_trial(trm_attempt *self, trm_saving_trial *trial)
{
    if (trial->reached && trial->task != self->order.task)
        return;
    trial->task = self->order.task;
    trial->reached = self->saving.file.progress;
    if (trial->whole >= TELLING_PROGRESS_MIN && trial->reached >= 2 * trial->whole)
        trm_attempt_reject(self, "it has repeated all its work: go on from the state that trm_saved returns");
}

static void count_progress(trm_attempt *self)
{
    self->saving.file.progress++;
    if (self->env->saving_trial)
        follow_trial(self, self->env->saving_trial);
}

const void *trm_saved(trm_task *task, size_t *len)
{
    trm_attempt *self = trm_attempt_of(task);
    begin(self, "trm_saved");
    if (len)
        *len = self->saving.len;
    self->saving.is_size_in_doubt &= !len;
    return self->saving.state;
}

bool trm_save_due(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    if (!self->saving.has_begun || trm_attempt_has_effects(self))
        begin(self, "trm_save_due");
    count_progress(self);
    self->saving.has_asked = true;
    return __atomic_load_n(&self->board->tick_ns, __ATOMIC_RELAXED) > self->board->save_ns ||
           self->saving.is_size_in_doubt || ends_trial(self);
}

/* A file that full scratch has cut off must neither be saved nor grow on, and a misuse is no record's fault.
 */
static trm_status store_files(trm_attempt *self, trm_err *why)
{
    trm_executor_env *env = self->env;
    trm_user_buffers_flush();
    trm_status status = trm_private_files_collect(env, why);
    if (status == TRM_OK)
        status = trm_task_files_check_room(&env->files, env->run_store, trm_executor_host_store(env), why);
    if (status != TRM_OK)
        trm_attempt_escape(self, trm_err_pass(&self->err, status, why));
    status = trm_saved_files_store(&self->saving.files, &env->files, &self->saving.file, why);
    if (status != TRM_EREFUSED)
        return status;
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED);
    trm_attempt_reject(self, "%s", why->text);
}

/* The count of progress cannot tell, because it grows with each save. */
static void note_advance(trm_attempt *self, const void *state, size_t len)
{
    if (!self->board->has_advanced && digest_of_state(self, state, len) != self->saving.file.first_digest)
        __atomic_store_n(&self->board->has_advanced, 1, __ATOMIC_RELAXED);
}

static void save(trm_attempt *self, const void *state, size_t len)
{
    trm_err why = {0};
    if (!self->saving.file.state_dir) /* it is a check */
        return;
    if (self->saving.file.name && !trm_attempt_may_store_state(self))
        return;
    if (trm_loaded_code_check(&self->err) != TRM_OK)
        trm_attempt_escape(self, TRM_EKERNEL);
    trm_status status = store_files(self, &why);
    trm_writer_reset(&self->saving.new_uses);
    trm_task_watch_put_so_far(self->env, &self->saving.new_uses);
    if (status == TRM_OK && !trm_writer_ok(&self->saving.new_uses))
        status = trm_err_set(&why, TRM_ENOMEM, "no memory to list the files that it has read");
    if (status == TRM_OK)
        status = trm_task_state_save(&self->saving.file, state, len, &why);
    if (status == TRM_OK) {
        note_advance(self, state, len);
        trm_saved_files_confirm(&self->saving.files, &self->saving.file);
    }
    if (status == TRM_OK || status == TRM_AGAIN)
        __atomic_store_n(&self->board->has_saved, 1, __ATOMIC_RELAXED);
    else if (self->env->saving_trial)
        trm_attempt_escape(self, trm_err_pass(&self->err, status, &why));
    else
        trm_board_tell_trouble(self->board, "cannot save its state, and goes on", why.text);
    if (ends_trial(self))
        _exit(0);
}

void trm_save(trm_task *task, const void *state, size_t len)
{
    trm_attempt *self = trm_attempt_of(task);
    begin(self, "trm_save");
    if (self->saving.is_size_in_doubt && len != self->saving.len)
        start_again(self, "that of the adopted version has another size");
    self->saving.is_size_in_doubt = false;
    uint64_t began_ns = trm_clock_now_ns();
    if (!self->saving.has_asked)
        count_progress(self);
    self->saving.has_asked = false;
    bool is_kept =
        self->env->saving_trial ? ends_trial(self) : !self->failed; /* the next attempt must fail too */
    if (is_kept)
        save(self, len ? state : "", len);
    self->saving.cost_ns = trm_clock_now_ns() - began_ns;
    if (__atomic_load_n(&self->board->tick_ns, __ATOMIC_RELAXED) == TRM_TICK_STOP)
        __atomic_store_n(&self->board->save_ns, TRM_TICK_STOP, __ATOMIC_RELAXED);
    else
        plan_save(self, began_ns + self->saving.cost_ns);
}
