#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/each_command.h"

#include "cli/args/borrowed_options.h"
#include "cli/args/help.h"
#include "cli/args/options.h"
#include "cli/args/temporary_place.h"
#include "cli/args/usage.h"
#include "cli/farm/upgrade/farm_import.h"
#include "cli/farm/farm_output.h"
#include "cli/farm/farm_warnings.h"
#include "cli/farm/farm_watch.h"
#include "cli/farm/farm_work.h"
#include "cli/farm/upgrade/old_farm.h"
#include "cli/run/under_mpirun.h"
#include "jobs/model/exit_code.h"
#include "jobs/protocol/launched.h"
#include "runtime/os/child.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/os/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- The options of its launches ---- */

static trm_status take_own_options(trm_farm *self, trm_err *err)
{
    const trm_farm_options *options = &self->options;
    unsigned jobs = 0;
    if (options->timeout &&
        trm_farm_timeout_read(&self->settings.timeout_ms, options->timeout, err) != TRM_OK)
        return TRM_EUSAGE;
    const char *end = options->results ? strrchr(options->results, '.') : NULL;
    if (options->results && (!options->results[0] || strchr(options->results, '{') ||
                             (end && strstr(".csv .tsv .json", end) && strlen(end) > 3)))
        return trm_err_set(err, TRM_EUSAGE, "--results takes only a directory, not a table or placeholders");
    if ((options->redos || options->redoes_changed) && !options->has_output)
        return trm_err_set(err, TRM_EUSAGE, "--redo and --redo-changed need the farm's output: -o DIR");
    trm_status status =
        options->jobs ? trm_farm_jobs_read(&jobs, options->jobs, trm_farm_processors(), err) : TRM_OK;
    if (status == TRM_OK)
        status = trm_farm_halt_read(&self->halt, options->halt, 1, err);
    if (jobs) {
        trm_run_line_put(&self->line, "--executors=%u", jobs);
        trm_run_line_put(&self->line, "--whole-hosts");
    }
    if (options->results) /* it would look like a new name to a command that lists its parent */
        trm_run_line_put(&self->line, "--unwatched=%s", options->results);
    self->settings.retries = options->tries ? options->tries - 1 : 0;
    return status;
}

static trm_status check_private_dir(const trm_farm *self, trm_err *err)
{
    const trm_spec *spec = &self->run.spec;
    if (!spec->private_dir)
        return TRM_OK;
    if (!self->options.has_output)
        return trm_err_set(err, TRM_EUSAGE,
                           "--private-dir needs a place for the files that commands leave: add -o DIR");
    if (spec->unwatched.is_all)
        return trm_err_set(err, TRM_EUSAGE, "--private-dir needs the watcher: leave out --unwatched");
    if (spec->is_restartable)
        return trm_err_set(err, TRM_EUSAGE,
                           "an interrupted command loses its private directory, with its restart files: "
                           "leave out --private-dir or --restartable");
    return TRM_OK;
}

/* The user's options follow the defaults, and so override them. */
static trm_status compose(trm_farm *self, trm_err *err)
{
    static const char *const defaults[] = {"run", "each", "--farm=0", "--partitions=1", "--speculate=off"};
    const trm_spec *spec = &self->run.spec;
    int argc;
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++)
        trm_run_line_put(&self->line, "%s", defaults[i]);
    trm_status status = take_own_options(self, err);
    if (status == TRM_OK)
        status = trm_borrowed_options_check(TRM_IN_EACH, self->options.run, self->options.run_count, err);
    if (status != TRM_OK)
        return status;
    if (!self->options.has_output)
        trm_run_line_put(&self->line, "--output=.");
    for (int i = 0; i < self->options.run_count; i++)
        trm_run_line_put(&self->line, "%s", self->options.run[i]);
    char **argv = trm_run_line_argv(&self->line, &argc);
    status = argv ? trm_options_read(&self->run, argc, argv, false, err) : trm_queue_no_memory(err);
    if (status != TRM_OK)
        return status;
    if (spec->gpu_shares && !spec->gpus)
        return trm_err_set(err, TRM_EUSAGE, "--gpu-shares needs commands that use GPUs: add --gpus 1");
    if (spec->result)
        return trm_err_set(err, TRM_EUSAGE,
                           "the output of commands needs a directory: -o DIR, or no -o for standard output");
    self->quiet = spec->quiet || (!self->options.has_output && !spec->verbose);
    self->warns = !spec->quiet;
    snprintf(self->output, sizeof self->output, "%s", spec->output_dir);
    return check_private_dir(self, err);
}

/* ---- Without -o ---- */

static int remove_when_ended(int fd, const void *dir)
{
    trm_child_await_parent(fd, 0);
    return trm_fs_remove_tree(trm_fs_posix(), dir, NULL) != TRM_OK;
}

/* The place that is chosen for it may be a read-only working directory. */
static trm_status make_temporary(trm_farm *self, trm_child *remover, trm_err *err)
{
    const char *places[] = {trm_temporary_place(&self->run, self->run.spec.output_dir), getenv("TMPDIR"),
                            "/tmp"};
    bool made = false;
    for (size_t i = 0; i < sizeof places / sizeof places[0] && !made; i++)
        made = places[i] && places[i][0] == '/' &&
               (size_t)snprintf(self->output, sizeof self->output, "%s/.trireme-XXXXXX", places[i]) <
                   sizeof self->output - 64 &&
               mkdtemp(self->output);
    if (made)
        trm_fs_close_to_others(self->output);
    if (!made || !trm_child_start_follower(remover, remove_when_ended, self->output)) {
        trm_status status =
            trm_err_errno(err, TRM_EIO, errno, "cannot create a temporary directory for the results");
        if (made)
            rmdir(self->output);
        return status;
    }
    self->is_temporary = true;
    trm_run_line_put(&self->line, "--output=%s", self->output);
    trm_run_line_put(&self->line, "--param=shown=true");
    trm_run_line_put(&self->line, "--transient");
    return TRM_OK;
}

/* ---- The command. *code begins as TRM_EXIT_DONE (farm.h). ---- */

/* It is not imported, because its release may still be at work. */
static trm_status print_old_farm(const trm_farm *self, trm_err *err)
{
    trm_old_farm old = {.fs = trm_fs_retrying(), .output = self->output};
    trm_status status = trm_old_farm_find(&old, err);
    bool has_list = old.passes.release == TRM_OLD_0_1 || old.passes.latest.command;
    if (status == TRM_OK && !has_list)
        status =
            trm_err_set(err, TRM_EINPUT, "there is no farm with saved results in '%.600s'", self->output);
    if (status == TRM_OK)
        status = trm_old_farm_print(&old, err);
    trm_old_farm_close(&old);
    return status;
}

static trm_status print_finished(trm_farm *self, int *code, trm_err *err)
{
    if (!self->options.has_output)
        return trm_err_set(err, TRM_EUSAGE, "--finished needs the farm's output: -o DIR");
    trm_status status = trm_farm_queue_open(&self->queue, self->output, err);
    if (status == TRM_OK) {
        const trm_queue_dir *dir = &self->queue.dir;
        if (dir->fs->ops->check_own(dir->fs, dir->path, NULL) == TRM_OK)
            trm_queue_evict_dead(&self->queue, NULL); /* for the results that only their journals have */
        status = trm_farm_submissions_read(&self->submissions, &self->latest, &self->queue, err);
    }
    trm_queue_close(&self->queue);
    if (status == TRM_ELOST || (status == TRM_OK && !self->latest.id))
        return print_old_farm(self, err);
    trm_farm_watch all = {
        .dir = self->queue.dir, .submission = self->latest, .shows_output = true, .hides_failure = true};
    return status == TRM_OK ? trm_farm_watch_end(&all, code, false, err) : status;
}

static trm_status run_farm(trm_farm *self, int *code, trm_err *err)
{
    trm_child remover = {0};
    self->settings.commands = (uint32_t)self->values.commands;
    self->settings.bash = self->commands.shell.needed && !self->options.shell;
    self->settings.stamps_files = self->options.has_output;
    trm_status status = self->options.has_output ? TRM_OK : make_temporary(self, &remover, err);
    trm_queue_guard_calls(trm_spec_io_timeout_ms(&self->run.spec));
    if (status == TRM_OK)
        status = trm_farm_output_open(self, err);
    if (status == TRM_OK && !self->is_temporary)
        status = trm_farm_import(self, err);
    if (status == TRM_OK)
        status = trm_farm_work(self, code, err);
    trm_farm_output_close(self);
    trm_watchdog_stop();
    if (self->is_temporary) {
        close(remover.fd);
        trm_child_reap(remover.pid);
    }
    return status;
}

static trm_status print_commands(trm_farm *self, trm_err *err)
{
    trm_status status = trm_farm_warnings_conclude(self, err);
    return status == TRM_OK ? trm_farm_template_print(&self->commands, err) : status;
}

static trm_status carry_out(trm_farm *self, int *code, trm_err *err)
{
    bool prints = !self->options.has_output || self->options.finished;
    if (prints && fcntl(STDOUT_FILENO, F_GETFD) < 0) /* the next file opened would take its place */
        return trm_err_set(err, TRM_EOUTPUT, "standard output is closed");
    trm_status status = compose(self, err);
    if (status == TRM_OK && self->options.finished)
        return print_finished(self, code, err);
    const char *shared = self->options.has_output ? self->output : NULL;
    if (status == TRM_OK && !self->options.dry_run &&
        trm_under_mpirun_divide(&self->run, shared, TRM_DIGEST_ALL, code))
        return TRM_OK;
    if (status == TRM_OK)
        status = trm_farm_values_read(&self->values, &self->options, err);
    if (status == TRM_OK)
        status = trm_farm_template_init(&self->commands, &self->values, err);
    if (status == TRM_OK)
        status = trm_farm_halt_read(&self->halt, self->options.halt, self->values.commands, err);
    if (status != TRM_OK)
        return status;
    trm_warnings_capture(&self->warnings);
    status = trm_farm_warn_of_command_line(self, err);
    if (status == TRM_OK)
        status = self->options.dry_run ? print_commands(self, err) : run_farm(self, code, err);
    trm_warnings_capture(NULL);
    return status;
}

/* Returns the exit status. Under mpirun every process finds the same usage error, so only one prints it. */
static int report_error(trm_status status, const trm_err *err)
{
    if (status == TRM_EUSAGE && !trm_under_mpirun_speaks())
        return TRM_EXIT_USAGE;
    trm_error("%s", err->text);
    if (status == TRM_EUSAGE)
        trm_help_hint("each");
    return (int)trm_exit_code_of(status);
}

int trm_each_command(int argc, char **argv)
{
    trm_err err = {0};
    trm_farm *self = calloc(1, sizeof *self);
    if (!self) {
        trm_error("no memory for the farm");
        return TRM_EXIT_LAUNCH;
    }
    trm_status status = trm_farm_options_read(&self->options, argc, argv, &err);
    int code = TRM_EXIT_DONE;
    if (status == TRM_OK && self->options.help)
        trm_help_print("each", false);
    else if (status == TRM_OK)
        status = carry_out(self, &code, &err);
    if (status != TRM_OK)
        code = report_error(status, &err);
    trm_farm_template_close(&self->commands);
    trm_farm_values_close(&self->values);
    trm_farm_options_close(&self->options);
    trm_options_close(&self->run);
    trm_run_line_cut(&self->line, 0);
    free(self);
    return trm_under_mpirun_end(code);
}
