#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/each_command.h"

#include "cli/args/help.h"
#include "cli/args/options.h"
#include "cli/args/usage.h"
#include "cli/args/temporary_place.h"
#include "cli/farm/farm_list.h"
#include "cli/farm/farm_log.h"
#include "cli/farm/farm_upgrade.h"
#include "cli/farm/farm_watch.h"
#include "cli/run/run_command.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/manifest.h"
#include "jobs/model/names.h"
#include "jobs/protocol/launched.h"
#include "launcher/mpirun.h"
#include "runtime/base/diag.h"
#include "runtime/os/child.h"
#include "scheduler/state/saved_identity.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_replace.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MORE_ARGUMENTS 40
#define TASKS_PER_SLOT 128u /* enough to balance the load; each task creates files */

typedef struct each {
    trm_farm_options options;
    trm_farm_values values;
    trm_farm_template commands;
    trm_farm_store store;
    trm_farm_halt halt;
    char **argv; /* of `trireme run`; all from malloc */
    int argc;
    bool out_of_memory;
    char output[TRM_FS_PATH_BYTES_MAX], state[TRM_FS_PATH_BYTES_MAX];
    char temporary[TRM_FS_PATH_BYTES_MAX]; /* holds the output without -o; "": there is none */
    trm_child remover;
    uint64_t tasks_max;
    unsigned ranks;    /* -n */
    bool anew;         /* --overwrite */
    bool warns, quiet; /* whether it shows warnings, and hides other messages */
} each;

/* ---- The command line of the job ------------------------------------------------------------------------
 */

static __attribute__((format(printf, 2, 3))) void put(each *self, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    bool good = vasprintf(&self->argv[self->argc], format, values) >= 0;
    va_end(values);
    self->out_of_memory |= !good;
    self->argc += good;
}

static unsigned count_processors(void)
{
    cpu_set_t set;
    return sched_getaffinity(0, sizeof set, &set) ? (unsigned)sysconf(_SC_NPROCESSORS_ONLN)
                                                  : (unsigned)CPU_COUNT(&set);
}

static trm_status put_own_options(each *self, trm_err *err)
{
    const trm_farm_options *options = &self->options;
    uint64_t timeout_ms = 0;
    unsigned jobs = 0;
    if (options->timeout && trm_farm_timeout_read(&timeout_ms, options->timeout, err) != TRM_OK)
        return TRM_EUSAGE;
    const char *end = options->results ? strrchr(options->results, '.') : NULL;
    if (options->results && (!options->results[0] || strchr(options->results, '{') ||
                             (end && strstr(".csv .tsv .json", end) && strlen(end) > 3)))
        return trm_err_set(err, TRM_EUSAGE, "--results takes only a directory, not a table or placeholders");
    trm_status status =
        options->jobs ? trm_farm_jobs_read(&jobs, options->jobs, count_processors(), err) : TRM_OK;
    if (status == TRM_OK)
        status = trm_farm_halt_read(&self->halt, options->halt, 1, err);
    if (jobs) {
        put(self, "--executors=%u", jobs);
        put(self, "--whole-hosts");
    }
    if (timeout_ms)
        put(self, "--param=timeout=%" PRIu64 ".%03u", timeout_ms / 1000, (unsigned)(timeout_ms % 1000));
    if (options->tries > 1)
        put(self, "--param=retries=%u", options->tries - 1);
    return status;
}

static trm_status check_run_options(const trm_spec *spec, trm_err *err)
{
    const char *wrong =
        spec->result ? "the output of commands needs a directory: -o DIR, or no -o for standard output"
        : spec->task_timeout_ms ? "--task-timeout does not apply to `trireme each`: use --timeout"
        : spec->pack
            ? "compression options do not apply to `trireme each`: let the commands compress their output"
        : spec->skips_max
            ? "--skip-bad-records does not apply to `trireme each`: a failed command does not stop the others"
            : NULL;
    return wrong ? trm_err_set(err, TRM_EUSAGE, "%s", wrong) : TRM_OK;
}

/* How many cores an allocation has is known only once its ranks run. */
static uint64_t count_tasks_max(const trm_options *options)
{
    uint64_t slots = (uint64_t)sysconf(_SC_NPROCESSORS_ONLN);
    slots = options->spec.executors > slots ? options->spec.executors : slots;
    return trm_mpirun_is_local(options) && slots < TRM_FARM_TASKS_MAX / TASKS_PER_SLOT
               ? slots * TASKS_PER_SLOT
               : TRM_FARM_TASKS_MAX;
}

/* The user's options follow the defaults, and so override them. */
static trm_status compose(each *self, trm_err *err)
{
    static const char *const defaults[] = {"run", "each", "--farm=0", "--partitions=1", "--speculate=off"};
    trm_options read;
    self->argv = calloc((size_t)self->options.run_count + MORE_ARGUMENTS, sizeof *self->argv);
    if (!self->argv)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++)
        put(self, "%s", defaults[i]);
    trm_status status = put_own_options(self, err);
    if (status != TRM_OK)
        return status;
    if (!self->options.has_output)
        put(self, "--output=.");
    for (int i = 0; i < self->options.run_count; i++)
        put(self, "%s", self->options.run[i]);
    status = trm_options_read(&read, self->argc, self->argv, false, err);
    if (status == TRM_OK)
        status = check_run_options(&read.spec, err);
    if (status == TRM_OK) {
        self->tasks_max = count_tasks_max(&read);
        self->anew = read.spec.overwrite;
        self->quiet = read.spec.quiet || (!self->options.has_output && !read.spec.verbose);
        self->warns = !read.spec.quiet;
        self->ranks = read.ranks;
        const char *output = read.spec.output_dir;
        if (!self->options.has_output)
            output = trm_temporary_place(&read, output);
        snprintf(self->output, sizeof self->output, "%s", output);
        snprintf(self->state, sizeof self->state, "%s", read.spec.state_dir);
    }
    trm_options_close(&read);
    return status;
}

/* ---- Without -o -----------------------------------------------------------------------------------------
 */

static int remove_when_ended(int fd, const void *dir)
{
    trm_child_await_parent(fd, 0);
    return trm_fs_remove_tree(trm_fs_posix(), dir, NULL) != TRM_OK;
}

/* self->output is the place chosen for it, but the working directory may be read-only. */
static trm_status make_temporary(each *self, trm_err *err)
{
    const char *places[] = {self->output, getenv("TMPDIR"), "/tmp"};
    bool made = false;
    for (size_t i = 0; i < sizeof places / sizeof places[0] && !made; i++)
        made = places[i] && places[i][0] == '/' &&
               (size_t)snprintf(self->temporary, sizeof self->temporary, "%s/.trireme-XXXXXX", places[i]) <
                   sizeof self->temporary - 64 &&
               mkdtemp(self->temporary);
    if (!made || !trm_child_start_follower(&self->remover, remove_when_ended, self->temporary)) {
        trm_status status =
            trm_err_errno(err, TRM_EIO, errno, "cannot create a temporary directory for the results");
        if (made)
            rmdir(self->temporary);
        self->temporary[0] = 0;
        return status;
    }
    memcpy(self->output, self->temporary, sizeof self->output);
    put(self, "--output=%s", self->output);
    put(self, "--param=shown=true");
    put(self, "--transient");
    return TRM_OK;
}

static int print_commands(each *self, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint64_t i = 0; i < self->values.commands && status == TRM_OK && !ferror(stdout); i++) {
        trm_farm_command command;
        status = trm_farm_template_expand(&self->commands, i, true, &command, err);
        if (status == TRM_OK)
            printf("%s%s\n", command.tag, command.text);
    }
    if (status == TRM_OK && (fflush(stdout) || ferror(stdout)))
        status = trm_err_errno(err, TRM_EIO, errno, "cannot write to standard output");
    return status == TRM_OK ? TRM_EXIT_DONE : -(int)status;
}

static int print_finished(each *self, trm_err *err)
{
    trm_farm_task first = {.count = 0};
    trm_status status = self->options.has_output
                            ? trm_farm_store_look(&self->store, self->output, err)
                            : trm_err_set(err, TRM_EUSAGE, "--finished needs the farm's output: -o DIR");
    if (status == TRM_OK && !trm_farm_task_load(&first, self->store.dir, self->store.latest.number, 0))
        status = trm_err_set(err, TRM_EINPUT, "there is no farm with saved results in '%s'", self->output);
    trm_farm_watch all = {.dir = self->store.dir,
                          .pass = self->store.latest.number,
                          .tasks = (unsigned)first.head.tasks,
                          .shows_output = true,
                          .said_failure = true};
    trm_farm_task_close(&first);
    if (status == TRM_OK)
        trm_farm_watch_end(&all, false);
    if (all.error)
        status = trm_err_errno(err, TRM_EIO, all.error, "cannot show the results in '%s'", self->store.dir);
    return status == TRM_OK ? TRM_EXIT_DONE : -(int)status;
}

/* ---- The job ----------------------------------------------------------------------------------------------
 */

/* TRM_OK: the output's job is a farm. TRM_ELOST: it has none, or another kind. A launch that was killed
 * before its job began may have moved the state aside, and the next one restores it (state_replace.h). */
static trm_status find_farm(const each *self, trm_err *err)
{
    static trm_saved_identity saved;
    static const char *const places[] = {"", "/" TRM_OLD_NAME ".new", "/" TRM_OLD_NAME};
    char dir[TRM_FS_PATH_BYTES_MAX + 16];
    trm_status status = TRM_ELOST;
    for (size_t i = 0; i < sizeof places / sizeof places[0] && status == TRM_ELOST; i++) {
        snprintf(dir, sizeof dir, "%s%s", self->state, places[i]);
        status = trm_saved_identity_load(&saved, trm_fs_posix(), dir, err);
    }
    if (status == TRM_OK)
        return strcmp(saved.identity.name, "each") == 0 ? TRM_OK : TRM_ELOST;
    return status == TRM_EIO || status == TRM_EVERSION ? status : TRM_ELOST;
}

/* True if unknown. */
static bool has_result(const each *self)
{
    char path[TRM_FS_PATH_BYTES_MAX + sizeof TRM_SUCCESS_NAME];
    snprintf(path, sizeof path, "%s/" TRM_SUCCESS_NAME, self->output);
    return access(path, F_OK) == 0 || errno != ENOENT ||
           trm_replace_is_switching(trm_fs_posix(), self->output);
}

static int say_failures(const each *self, const trm_each_counts *counts)
{
    char halted[96] = "";
    if (counts->skipped)
        snprintf(halted, sizeof halted, ", and --halt has left out %" PRIu64, counts->skipped);
    if (!counts->failed || (self->halt.count && self->halt.on[0] == 's' &&
                            counts->commands - counts->failed >= self->halt.count)) {
        if (counts->skipped && !self->quiet)
            trm_info("--halt has left out %" PRIu64 " commands", counts->skipped);
        return TRM_EXIT_DONE;
    }
    if (self->temporary[0])
        trm_error("%" PRIu64 " of %" PRIu64 " commands have failed%s", counts->failed, self->values.commands,
                  halted);
    else
        trm_error("%" PRIu64 " of %" PRIu64 " commands have failed%s: see '%s/failed' for their values and "
                  "'%s/stderr' for their messages. %s",
                  counts->failed, self->values.commands, halted, self->output, self->output,
                  !self->store.latest.number
                      ? "Their results were not kept for a retry: use --overwrite to run all again"
                  : self->anew ? "Run the same command without --overwrite to retry only these"
                               : "Run the same command to retry only these");
    return TRM_EXIT_FAILED;
}

/* Whether 0.1 finished this farm, and read its braces as text. */
static bool matches_with_old_braces(each *self)
{
    bool same = false, before = self->options.old_braces;
    trm_farm_template old;
    self->options.old_braces = true;
    if (trm_farm_template_init(&old, &self->values, NULL) == TRM_OK)
        trm_farm_log_matches(&same, self->output, &old, NULL);
    trm_farm_template_close(&old);
    self->options.old_braces = before;
    if (same)
        trm_warn(
            "the farm in '%s' was run with {1} and {%%} as text: use --overwrite to run it with placeholders",
            self->output);
    return same;
}

/* A finished farm that has no saved results can only be recognised. */
static int recognise(each *self, trm_err *err)
{
    bool same = false;
    trm_each_counts counts;
    trm_status status = trm_farm_log_matches(&same, self->output, &self->commands, err);
    if (status == TRM_OK && !same && !matches_with_old_braces(self))
        status = trm_err_set(err, TRM_EOUTPUT,
                             "the farm in '%.600s' has a different command or different values, and no saved "
                             "results to build on: name another output, or use --overwrite to start again",
                             self->output);
    if (status == TRM_OK && (status = trm_manifest_check(trm_fs_posix(), self->output, err)) == TRM_ELOST)
        status = TRM_EOUTPUT;
    if (status == TRM_OK)
        status = trm_each_read_counts(&counts, self->output, err);
    if (status != TRM_OK)
        return -(int)status;
    if (self->commands.shell.bash_stands_in && self->warns)
        trm_warn(TRM_FARM_SHELL
                 ", not bash, may have made this result: use --overwrite to run all commands again");
    if (!self->quiet)
        trm_info("done already: %s", self->output);
    return say_failures(self, &counts);
}

static bool has_mark(const each *self, const char *kind)
{
    int fd = trm_farm_open(self->store.dir, self->store.latest.number, kind, O_RDONLY);
    bool there = fd >= 0 || errno != ENOENT;
    if (fd >= 0)
        close(fd);
    return there;
}

static bool has_halted(const each *self)
{
    int fd = trm_farm_open(self->store.dir, self->store.latest.number, "halt", O_RDONLY);
    if (fd < 0)
        return false;
    bool halted = self->halt.count && lseek(fd, 0, SEEK_END) >= (off_t)self->halt.count;
    close(fd);
    return halted;
}

/* Whether all commands of the pass have run, and failed. */
static bool all_failed(const each *self)
{
    bool all = true;
    for (unsigned i = 0; i < self->store.tasks && all; i++) {
        trm_farm_task task;
        all = trm_farm_task_load(&task, self->store.dir, self->store.latest.number, i);
        for (uint64_t k = 0; k < task.count && all; k++)
            all = task.command[k].done && !trm_farm_succeeded(&task.command[k].result);
        trm_farm_task_close(&task);
    }
    return all;
}

/* After the kernel's guard has failed the job. Resuming the pass would only repeat that. */
static void keep_old_result(each *self, unsigned guard)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *lock;
    trm_err err = {""};
    trm_status status = TRM_OK;
    if ((guard & TRM_FARM_GUARD_FAILED) && all_failed(self)) {
        if ((status = trm_state_dir_hold(&lock, &(trm_spec){.output_dir = self->output}, fs, &err)) ==
            TRM_OK) {
            status = trm_replace_give_up(fs, self->output, self->state, &err);
            fs->ops->close(lock);
        }
        if (status == TRM_OK)
            status = trm_farm_store_discard(&self->store, &err);
        trm_error("no command has succeeded, so this run is discarded: '%s' still holds the old result",
                  self->output);
    } else if (has_halted(self)) {
        self->store.latest.ended = true;
        status = trm_farm_store_save(&self->store, &err);
    }
    if (status != TRM_OK)
        trm_warn("%s", err.text);
}

static int conclude(each *self, trm_err *err)
{
    trm_each_counts counts;
    trm_status status = trm_each_read_counts(&counts, self->output, err);
    if (status == TRM_OK && !self->temporary[0])
        status = trm_farm_store_publish(&self->store, !counts.failed && !counts.skipped, err);
    if (status == TRM_OK)
        return say_failures(self, &counts);
    trm_error("%s; run the same command again to see whether commands have failed", err->text);
    return TRM_EXIT_LAUNCH;
}

/* A halted pass may replace a result all of whose successes it has taken over, or another halted one. But one
 * that has itself taken over successes may hold a whole result. */
static bool may_replace_when_halted(const each *self, bool starts_again)
{
    const trm_farm_store *store = &self->store;
    trm_each_counts old;
    trm_farm_overlap overlap;
    if (trm_each_read_counts(&old, self->output, NULL) != TRM_OK ||
        !trm_farm_list_compare(&overlap, store->dir, store->published.number, store->latest.number))
        return false;
    return (overlap.covered && !starts_again) || (old.skipped && !overlap.inherited);
}

static unsigned choose_guard(const each *self, bool is_farm)
{
    unsigned guard = 0;
    if (!has_result(self))
        return 0;
    bool starts_again = self->store.latest.since > self->store.published.number;
    if (starts_again)
        guard |= TRM_FARM_GUARD_FAILED;
    if (self->halt.count && !(is_farm && may_replace_when_halted(self, starts_again)))
        guard |= TRM_FARM_GUARD_PARTIAL;
    return guard;
}

static void put_pass(each *self, unsigned guard)
{
    const trm_farm_store *store = &self->store;
    put(self, "--farm=%" PRIu64, self->values.commands);
    put(self, "--tasks=%" PRIu64, store->tasks);
    put(self, "--param=place=%s", store->dir);
    put(self, "--param=rounds=%u", store->latest.number);
    put(self, "--param=list=%" PRIu64, store->latest.list);
    if (guard)
        put(self, "--param=guard=%u", guard);
    if (self->commands.shell.bash_stands_in)
        put(self, "--param=bash=true");
    if (self->commands.shell.xpg_echo)
        put(self, "--param=xpg-echo=true");
    if (!self->halt.count)
        return;
    put(self, "--param=halt=%" PRIu64, self->halt.count);
    put(self, "--param=halt-on=%s", self->halt.on);
    put(self, "--param=halt-now=%d", self->halt.now);
}

static int run_pass(each *self, bool is_farm, trm_err *err)
{
    trm_farm_store *store = &self->store;
    trm_farm_pass before = store->latest;
    trm_status status = trm_farm_store_begin(store, &self->commands, self->anew, self->tasks_max, err);
    if (status != TRM_OK)
        return -(int)status;
    unsigned guard = choose_guard(self, is_farm);
    if (self->anew && store->resumed)
        trm_warn("this repeats an interrupted run, so --overwrite keeps the results that it had. If you have "
                 "changed the program, remove '%s' or name another output",
                 self->output);
    if (store->stale && self->warns)
        trm_warn(TRM_FARM_SHELL
                 ", not bash, made %" PRIu64
                 " of the saved results, so they may be wrong: use --overwrite to run all commands again",
                 store->stale);
    if (store->done && !store->latest.complete && !self->quiet)
        trm_info("%" PRIu64 " of %" PRIu64 " commands are done already", store->done, self->values.commands);
    if (is_farm &&
        !store->latest.complete) /* its results are all kept, so the farm may replace its own output */
        put(self, "--overwrite");
    put_pass(self, guard);
    if (self->out_of_memory)
        return -(int)trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
    trm_farm_watch watch = {.dir = store->dir,
                            .pass = store->latest.number,
                            .tasks = (unsigned)store->tasks,
                            .shows_output = self->temporary[0]};
    trm_farm_watch_begin(&watch);
    int code = trm_run_command(self->argc, self->argv, "trireme each", false);
    trm_farm_watch_end(&watch, code == TRM_EXIT_INTERRUPTED);
    if (watch.error == EINTR)
        return TRM_EXIT_INTERRUPTED;
    if (watch.error)
        return watch.error == EPIPE
                   ? 128 + SIGPIPE
                   : -(int)trm_err_errno(err, TRM_EIO, watch.error, "cannot show the commands' output");
    if (code == TRM_EXIT_FAILED && guard)
        keep_old_result(self, guard);
    if ((code == TRM_EXIT_USAGE || code == TRM_EXIT_REFUSED) && before.number != store->latest.number &&
        !has_mark(self, "0.0.log")) {
        store->latest = before; /* a refused command changes nothing */
        trm_farm_store_save(store, NULL);
    }
    return code == TRM_EXIT_DONE ? conclude(self, err) : code;
}

/* Like the functions that it calls, returns an exit status, or a trm_status negated with `err` set. */
static int run_farm(each *self, trm_err *err)
{
    if (trm_launched_as(0) != TRM_LAUNCHED_ALONE)
        return -(int)trm_err_set(err, TRM_ELAUNCH,
                                 "`trireme each` starts mpirun itself: leave out mpirun or srun");
    trm_status status = self->options.has_output ? TRM_OK : make_temporary(self, err);
    trm_status farm = status == TRM_OK && self->options.has_output ? find_farm(self, err) : TRM_ELOST;
    if (farm != TRM_OK && farm != TRM_ELOST)
        status = farm;
    if (status == TRM_OK)
        status = trm_farm_store_open(&self->store, self->output, err);
    if (status == TRM_OK)
        status = trm_farm_upgrade(&self->store, self->output, &self->options, self->anew, err);
    if (status != TRM_OK)
        return -(int)status;
    if (farm == TRM_OK && !self->store.latest.number && !self->anew && has_result(self))
        return recognise(self, err);
    trm_each_counts counts;
    if (!self->values.commands && has_result(self) &&
        (trm_each_read_counts(&counts, self->output, NULL) != TRM_OK || counts.commands || farm != TRM_OK))
        return -(int)trm_err_set(err, TRM_EINPUT,
                                 "the list of values is empty, so the result in '%s' is not replaced",
                                 self->output);
    return run_pass(self, farm == TRM_OK, err);
}

static void show_warnings(const each *self)
{
    const trm_farm_options *options = &self->options;
    const char *warnings[] = {self->values.warning, self->commands.pieces.warning,
                              self->commands.shell.warning, self->commands.shell.echo_warning};
    if (options->has_q && options->loses_quotes) /* this user may not have asked for silence */
        trm_warn("-q means --quiet and does not quote as in GNU parallel, so the shell reads `%.200s`: quote "
                 "the whole command as one argument",
                 options->command);
    if (!self->warns)
        return;
    if (options->has_n && self->ranks > 1 && !options->has_output && options->per_command == UINT32_MAX)
        trm_warn("-n %u means --ranks: for %u values per command, as with xargs, write -N %u", self->ranks,
                 self->ranks, self->ranks);
    for (size_t i = 0; i < sizeof warnings / sizeof warnings[0]; i++)
        if (warnings[i] && warnings[i][0])
            trm_warn("%s", warnings[i]);
}

static int carry_out(each *self, trm_err *err)
{
    bool prints = !self->options.has_output || self->options.finished;
    if (prints && fcntl(STDOUT_FILENO, F_GETFD) < 0) /* the next file opened would take its place */
        return -(int)trm_err_set(err, TRM_EOUTPUT, "standard output is closed");
    trm_status status = compose(self, err);
    if (status == TRM_OK && self->options.finished)
        return print_finished(self, err);
    if (status == TRM_OK)
        status = trm_farm_values_read(&self->values, &self->options, err);
    if (status == TRM_OK)
        status = trm_farm_template_init(&self->commands, &self->values, err);
    if (status == TRM_OK)
        status = trm_farm_halt_read(&self->halt, self->options.halt, self->values.commands, err);
    if (status != TRM_OK)
        return -(int)status;
    show_warnings(self);
    return self->options.dry_run ? print_commands(self, err) : run_farm(self, err);
}

int trm_each_command(int argc, char **argv)
{
    trm_err err = {""};
    each *self = calloc(1, sizeof *self);
    if (!self) {
        trm_error("no memory for the farm");
        return TRM_EXIT_LAUNCH;
    }
    trm_status status = trm_farm_options_read(&self->options, argc, argv, &err);
    int code = status != TRM_OK ? -(int)status : self->options.help ? TRM_EXIT_DONE : carry_out(self, &err);
    if (status == TRM_OK && self->options.help)
        trm_help_print("each", false);
    if (code < 0)
        trm_error("%s", err.text);
    if (code == -(int)TRM_EUSAGE)
        trm_help_hint("each");
    trm_farm_store_close(&self->store);
    if (self->temporary[0]) {
        close(self->remover.fd);
        trm_child_reap(self->remover.pid);
    }
    trm_farm_template_close(&self->commands);
    trm_farm_values_close(&self->values);
    trm_farm_options_close(&self->options);
    for (int i = 0; i < self->argc; i++)
        free(self->argv[i]);
    free(self->argv);
    free(self);
    return code < 0 ? (int)trm_exit_code_of((trm_status)-code) : code;
}
