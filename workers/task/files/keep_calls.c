/* trm_enter_dir and trm_keep_file of trireme.h. task_run.c takes the files and removes the directories. */
#include "jobs/model/names.h"
#include "workers/task/files/private_files.h"
#include "workers/task/saving/save_calls.h"
#include "workers/task/tables/input_table.h"

static trm_attempt *attempt_of(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    if (self->mode == TRM_EMIT_ENDED)
        trm_called_outside("asked for a directory or a kept file after its task ended");
    return self;
}

/* After trm_fail, its message counts. */
[[noreturn]] static void fail(trm_attempt *self, trm_status status, const trm_err *why)
{
    if (!self->failed)
        self->err = *why;
    trm_attempt_escape(self, status);
}

[[noreturn]] static void reject_kernel(trm_attempt *self, const char *text)
{
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* the record is good, so never skip it */
    trm_attempt_reject(self, "%s", text);
}

const char *trm_enter_dir(trm_task *task)
{
    trm_attempt *self = attempt_of(task);
    trm_executor_env *env = self->env;
    trm_err why;
    if (env->files.has_shared)
        reject_kernel(
            self, "trm_keep_file was given a file in the directory that all tasks share: call trm_enter_dir "
                  "before it");
    trm_attempt_restore(self);
    trm_private_files_give_way(env, true);
    trm_private_files_expect_dirs(env);
    trm_status status = trm_task_dirs_enter(&env->files.dirs, env->run_store, env->executor, &why);
    if (status != TRM_OK)
        fail(self, status, &why);
    return env->files.dirs.left;
}

static void check_output(trm_attempt *self)
{
    const trm_spec *spec = self->env->spec;
    bool is_joined = spec->reuse.dir ? spec->reuse.is_joined : spec->result != NULL;
    if (!is_joined || self->env->saving_trial)
        return;
    reject_kernel(self, "trm_keep_file needs an output directory for its " TRM_KEPT_NAME
                        ": give -o DIRECTORY, in place of -o - or a single file");
}

void trm_keep_file(trm_task *task, const char *file, const char *name)
{
    trm_attempt *self = attempt_of(task);
    trm_task_files *files = &self->env->files;
    trm_task_file added;
    trm_err why;
    if (self->env->spec->reuse.is_partial) /* it has nowhere to publish */
        return;
    check_output(self);
    if (!file || !name)
        trm_attempt_reject(self, "trm_keep_file was given NULL in place of a file or a name");
    trm_private_files_give_way(self->env, false);
    trm_status status = trm_task_files_add(files, &added, file, name, &why);
    if (status != TRM_OK)
        fail(self, status, &why);
    files->has_shared |= file[0] != '/' && !files->dirs.entered;
    if (added.path && trm_saved_files_lack(&self->saving.files, files, added.path))
        trm_warning(
            task,
            "'%.200s' lacks what was written before its task was interrupted: call trm_keep_file before "
            "the first trm_save [unsaved-file]",
            name);
}
