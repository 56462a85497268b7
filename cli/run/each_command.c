#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/each_command.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/manifest.h"
#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_replace.h"
#include "cli/args/help.h"
#include "jobs/protocol/launched.h"
#include "cli/args/options.h"
#include "cli/run/run_command.h"
#include "cli/args/usage.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINES_BYTES_MAX (1u << 30)
#define TASKS_MAX 2000u /* all tasks' files share one directory */
#define MORE_ARGUMENTS 21
#define VALUE_BYTES_MAX (128u << 10) /* Linux's limit for one argument */
#define LOCK_NAME ".trireme-each"    /* lock file in DIR.each; also marks it as Trireme's */

typedef struct each {
    const char *command;
    char *lines; /* each with its newline; from malloc */
    size_t len;
    uint64_t count;
    int argc; /* the command line of `trireme run` */
    char **argv;
    char place[TRM_FS_PATH_BYTES_MAX], output[TRM_FS_PATH_BYTES_MAX], state[TRM_FS_PATH_BYTES_MAX];
    char run[TRM_FS_PATH_BYTES_MAX + 4], old[TRM_FS_PATH_BYTES_MAX + 4]; /* in `place` */
    char place_param[TRM_FS_PATH_BYTES_MAX + 16], tasks[24], rounds_param[24], guard_param[32];
    unsigned round;      /* complete passes over the list that had failures */
    uint32_t result_crc; /* of the manifest that the last such pass wrote */
    char *command_param;
    bool anew, made; /* --overwrite was given; this launch set up DIR.each */
    bool probe;      /* DIR.each is another command's, but the result in DIR may be this one's */
    bool help, quiet;
    trm_file *lock; /* locks DIR.each */
} each;

/* ---- Lines ------------------------------------------------------------------------------------------- */

static trm_status add(each *self, const char *bytes, size_t len, trm_err *err)
{
    char *more = self->len + len < LINES_BYTES_MAX ? realloc(self->lines, self->len + len + 1) : NULL;
    if (!more)
        return trm_err_set(err, TRM_ELIMIT, "the list of values does not fit in memory");
    self->lines = more;
    memcpy(more + self->len, bytes, len);
    self->len += len;
    return TRM_OK;
}

static trm_status take_values(each *self, char **values, int count, trm_err *err)
{
    trm_status status = TRM_OK;
    for (int i = 0; i < count && status == TRM_OK; i++) {
        if (strncmp(values[i], ":::", 3) == 0)
            return trm_err_set(err, TRM_EUSAGE,
                               "a second list (%.8s) is not supported: write each combination on a line",
                               values[i]);
        if (strchr(values[i], '\n'))
            return trm_err_set(err, TRM_EUSAGE, "a value after ::: contains a newline: '%.40s'", values[i]);
        status = add(self, values[i], strlen(values[i]), err);
        if (status == TRM_OK)
            status = add(self, "\n", 1, err);
    }
    return status;
}

static trm_status read_lines(each *self, trm_err *err)
{
    char piece[65536];
    ssize_t got;
    trm_status status = TRM_OK;
    if (isatty(STDIN_FILENO))
        return trm_err_set(err, TRM_EUSAGE,
                           "no values: give them after ::: or on standard input, one per line");
    while (status == TRM_OK && (got = read(STDIN_FILENO, piece, sizeof piece)) > 0)
        status = add(self, piece, (size_t)got, err);
    if (status == TRM_OK && got < 0)
        return trm_err_set(err, TRM_EINPUT, "standard input cannot be read");
    if (status == TRM_OK && self->len && self->lines[self->len - 1] != '\n')
        status = add(self, "\n", 1, err);
    return status;
}

static trm_status check_values(each *self, trm_err *err)
{
    for (const char *at = self->lines, *end; at < self->lines + self->len; at = end + 1) {
        end = memchr(at, '\n', (size_t)(self->lines + self->len - at));
        self->count++;
        if (memchr(at, 0, (size_t)(end - at)))
            return trm_err_set(err, TRM_EUSAGE,
                               "value %" PRIu64
                               " contains a zero byte: give one value per line (use `find` without -print0)",
                               self->count);
        if (end - at >= VALUE_BYTES_MAX)
            return trm_err_set(err, TRM_EUSAGE,
                               "value %" PRIu64 " has %zu bytes: a command takes no more than %u",
                               self->count, (size_t)(end - at), VALUE_BYTES_MAX - 1);
    }
    return TRM_OK;
}

/* ---- The command line --------------------------------------------------------------------------------- */

static void put(each *self, const char *argument)
{
    self->argv[self->argc++] = (char *)(uintptr_t)argument;
}

static void put_pair(each *self, const char *option, const char *value)
{
    put(self, option);
    put(self, value);
}

/* Builds the `trireme run` command line. The user's options follow the defaults, and so override them. */
static trm_status compose(each *self, int given, char **options, trm_err *err)
{
    trm_options read;
    self->argv = calloc((size_t)given + MORE_ARGUMENTS, sizeof *self->argv);
    if (!self->argv || asprintf(&self->command_param, "command=%s", self->command) < 0)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
    put_pair(self, "run", "each");
    put(self, "--farm");
    put_pair(self, "--partitions", "1");
    put_pair(self, "--speculate", "off");
    put_pair(self, "-p", self->command_param);
    for (int i = 0; i < given; i++)
        put(self, options[i]);
    trm_status status = trm_options_read(&read, self->argc, self->argv, false, err);
    self->help = status == TRM_OK && read.help;
    if (self->help) {
        trm_options_close(&read);
        return TRM_OK;
    }
    if (status == TRM_OK && read.spec.inputs_count)
        status = trm_err_set(err, TRM_EUSAGE, "unexpected argument '%s'", read.spec.inputs[0]);
    if (status == TRM_OK && read.spec.result)
        status = trm_err_set(err, TRM_EUSAGE, "the output of commands needs a directory: -o DIR");
    if (status == TRM_OK && read.spec.task_timeout_ms)
        status = trm_err_set(err, TRM_EUSAGE,
                             "--task-timeout does not apply to `trireme each`: use -p timeout=SECONDS");
    if (status == TRM_OK && read.spec.pack)
        status = trm_err_set(
            err, TRM_EUSAGE,
            "compression options do not apply to `trireme each`: let the commands compress their output");
    if (status == TRM_OK && read.spec.skips_max)
        status = trm_err_set(
            err, TRM_EUSAGE,
            "--skip-bad-records does not apply to `trireme each`: a failed command does not stop the others");
    if (status == TRM_OK) {
        self->anew = read.spec.overwrite;
        self->quiet = read.spec.quiet;
        snprintf(self->output, sizeof self->output, "%s", read.spec.output_dir);
        snprintf(self->state, sizeof self->state, "%s", read.spec.state_dir);
        if ((size_t)snprintf(self->place, sizeof self->place, "%s.each", read.spec.output_dir) >=
            sizeof self->place)
            status = trm_err_set(err, TRM_EUSAGE, "the output's path is too long");
        snprintf(self->run, sizeof self->run, "%s/run", self->place);
        snprintf(self->old, sizeof self->old, "%s/old", self->place);
    }
    trm_options_close(&read);
    return status;
}

/* ---- The work directory, DIR.each ------------------------------------------------------------------- */

static const char *join(const char *dir, const char *name, char path[TRM_FS_PATH_BYTES_MAX + 16])
{
    snprintf(path, TRM_FS_PATH_BYTES_MAX + 16, "%s/%s", dir, name);
    return path;
}

static trm_status write_file(const each *self, const char *name, const void *bytes, size_t len, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    return trm_fs_write_whole(trm_fs_posix(), join(self->run, name, path), bytes, len, 0, err);
}

static trm_status read_file(const each *self, const char *name, uint8_t **bytes, size_t *len, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    return trm_fs_read_whole(trm_fs_posix(), join(self->run, name, path), LINES_BYTES_MAX, bytes, len, err);
}

/* Clears *same if the file holds something else. TRM_ELOST: it is not there. */
static trm_status compare_file(const each *self, bool *same, const char *name, const char *bytes, size_t len,
                               trm_err *err)
{
    uint8_t *was;
    size_t was_len;
    trm_status status = read_file(self, name, &was, &was_len, err);
    if (status != TRM_OK)
        return status;
    *same &= was_len == len && (!len || memcmp(was, bytes, len) == 0);
    free(was);
    return TRM_OK;
}

static trm_status read_round(each *self, trm_err *err)
{
    uint8_t *text;
    size_t len;
    trm_status status = read_file(self, "round", &text, &len, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    char *rest;
    self->round = (unsigned)strtoul((char *)text, &rest, 10);
    self->result_crc = (uint32_t)strtoul(rest, NULL, 16);
    free(text);
    return TRM_OK;
}

typedef struct tally {
    const each *self;
    uint8_t *done; /* by command */
    uint64_t count, failed;
} tally;

/* Reads a log as kernels/each.c writes it. */
static trm_status count_in_log(const char *name, void *context)
{
    tally *all = context;
    uint8_t *log;
    size_t len;
    const char *dot = strrchr(name, '.');
    if (!dot || strcmp(dot, ".log") != 0 || read_file(all->self, name, &log, &len, NULL) != TRM_OK)
        return TRM_OK;
    for (char *at = (char *)log, *end; (end = memchr(at, '\n', len - (size_t)(at - (char *)log)));
         at = end + 1) {
        uint64_t number;
        unsigned round;
        int status, signal;
        *end = 0;
        if (sscanf(at, "%" SCNu64 " %u %*u %*u %*u %*u %d %d", &number, &round, &status, &signal) != 4 ||
            number >= all->self->count || all->done[number] ||
            (round != all->self->round && (status || signal)))
            continue;
        all->done[number] = 1;
        all->count++;
        all->failed += status || signal;
    }
    free(log);
    return TRM_OK;
}

/* Counts nothing if the logs cannot be read. */
static tally count_done(const each *self)
{
    trm_fs *fs = trm_fs_posix();
    tally all = {.self = self, .done = calloc(self->count + 1, 1)};
    bool good = all.done && fs->ops->list(fs, self->run, count_in_log, &all, NULL) == TRM_OK;
    free(all.done);
    return good ? (tally){.count = all.count, .failed = all.failed} : (tally){.count = 0};
}

/* Logs how many commands are already done. All tasks may start again, but finish quickly in that case. */
static void say_done(const each *self)
{
    uint64_t done = count_done(self).count;
    if (done)
        trm_info("%" PRIu64 " of %" PRIu64 " commands are done already", done, self->count);
}

static trm_status see_name(const char *name, void *count)
{
    *(unsigned *)count += strcmp(name, LOCK_NAME) ? 1 : 1u << 16;
    return TRM_OK;
}

/* The command goes first: without it, no run resumes from what is left. */
static trm_status remove_run(const char *dir, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    trm_status status = fs->ops->remove(fs, join(dir, "command", path), err);
    if (status == TRM_OK || status == TRM_ELOST)
        status = trm_fs_remove_tree(fs, dir, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* TRM_ELOST: `dir` holds no run, or only the remains of one. */
static trm_status find_run(const char *dir, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    bool same;
    join(dir, "command", path);
    return fs->ops->same(fs, path, path, &same, err);
}

/* Removes the run in `to`, and moves the one in `from` there. TRM_ELOST: there is none to move. */
static trm_status move_run(const char *from, const char *to, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_status status = remove_run(to, err);
    if (status == TRM_OK)
        status = find_run(from, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, from, to, err);
    return status == TRM_OK ? trm_fs_sync_name(fs, to, err) : status;
}

/* The lock file marks the directory as Trireme's, so it goes last. It is closed first: NFS keeps a file that
 * is open, and its directory. */
static trm_status remove_place(each *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_status status = remove_run(self->old, err);
    if (status == TRM_OK)
        status = remove_run(self->run, err);
    fs->ops->close(self->lock);
    self->lock = NULL;
    return status == TRM_OK ? trm_fs_remove_tree(fs, self->place, err) : status;
}

/* Returns to the run that was put aside. If there is none, removes DIR.each. */
static trm_status abandon_run(each *self, trm_err *err)
{
    trm_status status = move_run(self->old, self->run, err);
    if (status == TRM_ELOST)
        return remove_place(self, err);
    return status == TRM_OK ? read_round(self, err) : status;
}

/* Creates DIR.each and locks it until the command ends. Refuses a directory that is not Trireme's and leaves
 * it untouched. */
static trm_status take_place(each *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    unsigned names = 0;
    trm_status status = trm_fs_make_own_dir(fs, self->place, err);
    if (status == TRM_AGAIN)
        status = fs->ops->list(fs, self->place, see_name, &names, err);
    if (status == TRM_OK && names && names < 1u << 16)
        return trm_err_set(err, TRM_EOUTPUT,
                           "'%s' already exists, and Trireme needs that path for finished results: choose "
                           "another output name",
                           self->place);
    if (status == TRM_OK)
        status = fs->ops->open(fs, join(self->place, LOCK_NAME, path), TRM_FS_WRITE | TRM_FS_CREATE,
                               &self->lock, err);
    if (status == TRM_OK && (status = fs->ops->lock(self->lock, err)) == TRM_AGAIN)
        status = trm_err_set(err, TRM_ELAUNCH, "another `trireme each` is writing to '%s'", self->output);
    return status;
}

/* Makes room for a new run. Of two earlier runs, keeps the one that wrote the result in DIR. */
static trm_status put_aside(const each *self, trm_err *err)
{
    trm_status status = self->round ? TRM_ELOST : find_run(self->old, err);
    return status == TRM_ELOST ? move_run(self->run, self->old, err) : status;
}

static trm_status begin_run(each *self, trm_err *err)
{
    self->round = 0;
    trm_status status = remove_run(self->run, err);
    self->made = status == TRM_OK;
    if (status == TRM_OK)
        status = trm_fs_make_own_dir(trm_fs_posix(), self->run, err);
    if (status == TRM_OK)
        status = write_file(self, "lines", self->lines, self->len, err);
    if (status == TRM_OK)
        status = write_file(self, "command", self->command_param, strlen(self->command_param), err);
    if (status != TRM_OK && self->made)
        abandon_run(self, NULL);
    return status;
}

/* Whether DIR holds a result from before the run in DIR.each. True if unknown. */
static bool has_older_result(const each *self)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    return !self->round && (access(join(self->output, TRM_SUCCESS_NAME, path), F_OK) == 0 ||
                            errno != ENOENT || trm_replace_is_switching(trm_fs_posix(), self->output));
}

/* Whether --overwrite discards a run of the same command. An unfinished job may have committed parts of that
 * run's output, and would mix them with the new ones. */
static trm_status find_starts_again(const each *self, bool *out, trm_err *err)
{
    bool pending = false;
    *out = self->anew && self->round;
    trm_status status = *out ? trm_replace_find_pending(trm_fs_posix(), self->output, &pending, err) : TRM_OK;
    if (pending) {
        trm_warn("resuming the interrupted retry; afterwards, --overwrite runs all commands again");
        *out = false;
    }
    return status;
}

static trm_status make_place(each *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    const char *command = self->command_param;
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    snprintf(path, sizeof path, "%s", self->output);
    *strrchr(path, '/') = 0;
    trm_status status = path[0] ? trm_fs_make_dirs(fs, path, TRM_FS_SHARED, err) : TRM_OK;
    if (status == TRM_OK)
        status = take_place(self, err);
    if (status != TRM_OK)
        return status;
    status = find_run(self->run, err);
    if (status == TRM_ELOST) /* a launch may have died between two runs */
        status = move_run(self->old, self->run, err);
    bool same = true, given_up = access(self->output, F_OK) && errno == ENOENT; /* its output was removed */
    if (status == TRM_OK)
        status = compare_file(self, &same, "command", command, strlen(command), err);
    if (status == TRM_OK)
        status = compare_file(self, &same, "lines", self->lines, self->len, err);
    if (status == TRM_OK)
        status = read_round(self, err);
    bool again = self->anew, none = status == TRM_ELOST || (status == TRM_OK && given_up);
    if (none)
        status = remove_run(self->old, err);
    else if (status == TRM_OK && same)
        status = find_starts_again(self, &again, err);
    if (status == TRM_OK && again && !none)
        status = put_aside(self, err);
    if (status == TRM_OK && (again || none))
        return begin_run(self, err);
    if (status != TRM_OK || same)
        return status;
    self->probe = has_older_result(self);
    if (self->probe)
        return write_file(self, "probe", self->lines, self->len, err);
    return trm_err_set(
        err, TRM_EOUTPUT,
        "'%s' belongs to a different command or different values: use --overwrite to start again",
        self->place);
}

/* ---- The job ---------------------------------------------------------------------------------------- */

static trm_status stop_at_log(const char *name, void *context)
{
    return strstr(name, ".log") ? TRM_AGAIN : TRM_OK;
}

/* TRM_OK: no command has a log. TRM_AGAIN: some do, as when a job is refused after hours of work. */
static trm_status check_unused(const each *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    return fs->ops->list(fs, self->run, stop_at_log, NULL, err);
}

/* Discards a run in which every command failed. If it were resumed, it would only repeat those failures. */
static void give_up(each *self)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *lock;
    trm_err err = {""};
    trm_status status = trm_state_dir_hold(&lock, &(trm_spec){.output_dir = self->output}, fs, &err);
    if (status == TRM_OK) {
        status = trm_replace_give_up(fs, self->output, self->state, &err);
        fs->ops->close(lock);
    }
    if (status != TRM_OK || abandon_run(self, &err) != TRM_OK)
        trm_warn("%s", err.text);
    trm_error("no command has succeeded, so this run is discarded: '%s' still holds the old result",
              self->output);
}

/* After a complete pass, prepares the retry of its failures or cleans up. Returns the exit status. */
static int conclude(each *self)
{
    char text[32];
    trm_err err = {""};
    uint64_t failed = 0;
    uint32_t crc = 0;
    trm_status status = trm_each_read_result(&failed, &crc, self->output, &err);
    if (status == TRM_OK && failed && !self->probe)
        status = check_unused(self, &err);
    if (status == TRM_AGAIN)
        status = remove_run(self->old, &err);
    else if (status == TRM_OK && failed) /* the result is that of an earlier run */
        status = abandon_run(self, &err);
    if (status != TRM_OK) {
        trm_error("%s; run the same command again to see whether commands have failed", err.text);
        return TRM_EXIT_LAUNCH;
    }
    if (!failed) {
        if (remove_place(self, &err) != TRM_OK)
            trm_warn("%s", err.text);
        return TRM_EXIT_DONE;
    }
    trm_error(
        "%" PRIu64 " of %" PRIu64
        " commands have failed: see '%s/failed' for their values and '%s/stderr' for their messages. %s",
        failed, self->count, self->output, self->output,
        !self->lock  ? "The .each directory that a retry needs is gone: use --overwrite to run all again"
        : self->anew ? "Run the same command without --overwrite to retry only these"
                     : "Run the same command to retry only these");
    snprintf(text, sizeof text, "%u %08" PRIx32 "\n", self->round + 1, crc);
    if (self->lock && write_file(self, "round", text, strlen(text), &err) != TRM_OK)
        trm_error("%s", err.text);
    return TRM_EXIT_FAILED;
}

static int run(each *self)
{
    trm_err err;
    uint64_t failed;
    uint32_t crc;
    trm_status found = self->round ? trm_each_read_result(&failed, &crc, self->output, &err) : TRM_ELOST;
    if (found != TRM_OK && found != TRM_ELOST) {
        trm_error("cannot read the result in '%s': %s", self->output, err.text);
        return TRM_EXIT_LAUNCH;
    }
    if (!self->made && !self->probe && !self->quiet)
        say_done(self);
    if (found == TRM_OK && crc == self->result_crc) /* a retry replaces its own result, and no other */
        put(self, "--overwrite");
    snprintf(self->tasks, sizeof self->tasks, "%" PRIu64,
             self->count < TASKS_MAX ? self->count + !self->count : TASKS_MAX);
    snprintf(self->place_param, sizeof self->place_param, "place=%s", self->run);
    snprintf(self->rounds_param, sizeof self->rounds_param, "rounds=%u", self->round);
    put_pair(self, "-p", self->rounds_param);
    put_pair(self, "--tasks", self->tasks);
    put_pair(self, "-p", self->place_param);
    bool guarded = !self->probe && self->count && has_older_result(self);
    snprintf(self->guard_param, sizeof self->guard_param, "guard=%s", self->tasks);
    if (guarded || self->probe)
        put_pair(self, "-p", guarded ? self->guard_param : "probe=true");
    int code = trm_run_command(self->argc, self->argv, "trireme each", false);
    if (guarded && code == TRM_EXIT_FAILED && count_done(self).failed == self->count)
        give_up(self);
    if (code == TRM_EXIT_DONE)
        return conclude(self);
    if (code == TRM_EXIT_REFUSED && self->made && !self->anew &&
        trm_each_count_failed(&failed, self->output, &err) == TRM_OK && failed)
        trm_error("if you have renamed the output, rename its .each directory to '%s' too: a retry needs it",
                  self->place);
    bool refused = code == TRM_EXIT_USAGE || code == TRM_EXIT_REFUSED;
    if (refused && !self->probe && check_unused(self, NULL) == TRM_OK && abandon_run(self, &err) != TRM_OK)
        trm_warn("%s", err.text);
    return code;
}

int trm_each_command(int argc, char **argv)
{
    each self = {.made = false};
    trm_err err = {""};
    int end = 2;
    if (argc < 2) {
        trm_error("missing command");
        return trm_help_hint("each");
    }
    while (end < argc && strcmp(argv[end], ":::") != 0)
        end++;
    self.command = argv[1];
    trm_status status = TRM_OK;
    if (argv[1][0] == '-' || !argv[1][0])
        status = trm_err_set(&err, TRM_EUSAGE, "the command must be the first argument");
    else if (trm_launched_as(0) != TRM_LAUNCHED_ALONE)
        status =
            trm_err_set(&err, TRM_ELAUNCH, "`trireme each` starts mpirun itself: leave out mpirun or srun");
    if (status == TRM_OK)
        status = compose(&self, end - 2, argv + 2, &err);
    if (self.help) {
        trm_help_print("each", false);
        free(self.command_param);
        free(self.argv);
        return TRM_EXIT_DONE;
    }
    if (status == TRM_OK)
        status =
            end < argc ? take_values(&self, argv + end + 1, argc - end - 1, &err) : read_lines(&self, &err);
    if (status == TRM_OK)
        status = check_values(&self, &err);
    if (status == TRM_OK && !self.count && self.anew && has_older_result(&self))
        status =
            trm_err_set(&err, TRM_EINPUT,
                        "the list of values is empty, so the result in '%s' is not replaced", self.output);
    if (status == TRM_OK)
        status = make_place(&self, &err);
    int code = status == TRM_OK ? run(&self) : (int)trm_exit_code_of(status);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    if (status == TRM_EUSAGE) {
        fprintf(stderr, "Put the whole command in quotes: trireme each './sim -x {}' -o DIR\n");
        trm_help_hint("each");
    }
    if (self.lock)
        self.lock->fs->ops->close(self.lock);
    free(self.command_param);
    free(self.lines);
    free(self.argv);
    return code;
}
