#include "config.h" /* system extensions, before any header of the system */

#include "tool/each_command.h"

#include "jobs/exit_code.h"
#include "jobs/names.h"
#include "runtime/diag.h"
#include "runtime/fs.h"
#include "runtime/json_reader.h"
#include "scheduler/state_dir.h"
#include "scheduler/state_replace.h"
#include "tool/help.h"
#include "tool/launched.h"
#include "tool/options.h"
#include "tool/run_command.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINES_BYTES_MAX (1u << 30)
#define MANIFEST_BYTES_MAX (64u << 20)
#define TASKS_MAX 2000u /* all tasks' files share one directory */
#define MORE_ARGUMENTS 20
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
    char place_param[TRM_FS_PATH_BYTES_MAX + 8], tasks[24], rounds_param[24], guard_param[32];
    unsigned round; /* complete passes over the list that had failures */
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
    }
    trm_options_close(&read);
    return status;
}

/* ---- The work directory, DIR.each ------------------------------------------------------------------- */

static const char *in_place(const each *self, const char *name, char path[TRM_FS_PATH_BYTES_MAX + 16])
{
    snprintf(path, TRM_FS_PATH_BYTES_MAX + 16, "%s/%s", self->place, name);
    return path;
}

static trm_status write_file(const each *self, const char *name, const void *bytes, size_t len, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    return trm_fs_write_whole(trm_fs_posix(), in_place(self, name, path), bytes, len, 0, err);
}

static trm_status read_file(const each *self, const char *name, uint8_t **bytes, size_t *len, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    return trm_fs_read_whole(trm_fs_posix(), in_place(self, name, path), LINES_BYTES_MAX, bytes, len, err);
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
    self->round = (unsigned)strtoul((char *)text, NULL, 10);
    free(text);
    return TRM_OK;
}

typedef struct tally {
    const each *self;
    uint8_t *done; /* by command */
    uint64_t count, failed;
} tally;

/* Reads a log as examples/each.c writes it. */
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
    bool good = all.done && fs->ops->list(fs, self->place, count_in_log, &all, NULL) == TRM_OK;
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

typedef struct removal {
    const each *self;
    trm_err *err;
} removal;

static trm_status remove_name(const char *name, void *context)
{
    const removal *what = context;
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    trm_fs *fs = trm_fs_posix();
    trm_status status =
        strcmp(name, LOCK_NAME) ? fs->ops->remove(fs, in_place(what->self, name, path), what->err) : TRM_OK;
    return status == TRM_ELOST ? TRM_OK : status;
}

/* Removes everything but the lock file, which marks the directory as Trireme's, so that a later run may clean
 * up after a failure. The command goes first: without it, no run resumes from what is left. */
static trm_status empty_place(const each *self, trm_err *err)
{
    removal what = {self, err};
    trm_fs *fs = trm_fs_posix();
    trm_status status = remove_name("command", &what);
    return status == TRM_OK ? fs->ops->list(fs, self->place, remove_name, &what, err) : status;
}

/* The lock is closed first: NFS keeps a file that is open, and its directory. */
static trm_status remove_place(each *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_status status = empty_place(self, err);
    if (self->lock)
        fs->ops->close(self->lock);
    self->lock = NULL;
    return status == TRM_OK ? trm_fs_remove_tree(fs, self->place, err) : status;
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
        status = fs->ops->open(fs, in_place(self, LOCK_NAME, path), TRM_FS_WRITE | TRM_FS_CREATE, &self->lock,
                               err);
    if (status == TRM_OK && (status = fs->ops->lock(self->lock, err)) == TRM_AGAIN)
        status = trm_err_set(err, TRM_ELAUNCH, "another `trireme each` is writing to '%s'", self->output);
    return status;
}

static trm_status reset_place(each *self, trm_err *err)
{
    self->round = 0;
    trm_status status = empty_place(self, err);
    self->made = status == TRM_OK;
    if (status == TRM_OK)
        status = write_file(self, "command", self->command_param, strlen(self->command_param), err);
    if (status == TRM_OK)
        status = write_file(self, "lines", self->lines, self->len, err);
    if (status != TRM_OK && self->made)
        remove_place(self, NULL);
    return status;
}

/* Whether DIR holds a result from before the run in DIR.each. True if unknown. */
static bool has_older_result(const each *self)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    snprintf(path, sizeof path, "%s/%s", self->output, TRM_SUCCESS_NAME);
    return !self->round && (access(path, F_OK) == 0 || errno != ENOENT);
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
    bool same = true, given_up = access(self->output, F_OK) && errno == ENOENT; /* its output was removed */
    status = compare_file(self, &same, "command", command, strlen(command), err);
    if (status == TRM_OK)
        status = compare_file(self, &same, "lines", self->lines, self->len, err);
    if (status == TRM_OK)
        status = read_round(self, err);
    if (status != TRM_OK && status != TRM_ELOST) /* TRM_ELOST: no launch has run anything */
        return status;
    if (status == TRM_OK && !given_up && same && !(self->anew && self->round))
        return TRM_OK;
    bool foreign = status == TRM_OK && !given_up && !self->anew;
    self->probe = foreign && has_older_result(self);
    if (self->probe)
        return write_file(self, "probe", self->lines, self->len, err);
    if (foreign)
        return trm_err_set(
            err, TRM_EOUTPUT,
            "'%s' belongs to a different command or different values: use --overwrite to start again",
            self->place);
    return reset_place(self, err);
}

/* ---- The job ---------------------------------------------------------------------------------------- */

trm_status trm_each_count_failed(uint64_t *failed, const char *output, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    uint8_t *text;
    size_t len;
    trm_json_doc doc;
    snprintf(path, sizeof path, "%s/%s", output, TRM_SUCCESS_NAME);
    trm_status status = trm_fs_read_whole(trm_fs_posix(), path, MANIFEST_BYTES_MAX, &text, &len, err);
    if (status != TRM_OK)
        return status;
    status = trm_json_parse(&doc, text, len, err);
    if (status == TRM_OK) {
        *failed = trm_json_get_u64(&doc, trm_json_find(&doc, trm_json_root(&doc), "counters"), "failed", 0);
        trm_json_doc_close(&doc);
    }
    free(text);
    return status;
}

static trm_status stop_at_log(const char *name, void *context)
{
    return strstr(name, ".log") ? TRM_AGAIN : TRM_OK;
}

/* A job can be refused even after commands have run for hours, so check for their logs. */
static bool has_run_nothing(const each *self)
{
    trm_fs *fs = trm_fs_posix();
    return fs->ops->list(fs, self->place, stop_at_log, NULL, NULL) == TRM_OK;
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
    if (status != TRM_OK || remove_place(self, &err) != TRM_OK)
        trm_warn("%s", err.text);
    trm_error("no command has succeeded, so this run is discarded: '%s' still holds the old result",
              self->output);
}

static int run(each *self)
{
    char number[24];
    trm_err err;
    if (!self->made && !self->probe && !self->quiet)
        say_done(self);
    if (self->round) /* the result with failures stays until it is replaced */
        put(self, "--overwrite");
    snprintf(self->tasks, sizeof self->tasks, "%" PRIu64,
             self->count < TASKS_MAX ? self->count + !self->count : TASKS_MAX);
    snprintf(self->place_param, sizeof self->place_param, "place=%s", self->place);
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
    if (self->probe && code == TRM_EXIT_DONE && reset_place(self, &err) != TRM_OK) {
        trm_error("%s", err.text);
        return TRM_EXIT_LAUNCH;
    }
    uint64_t failed = 0;
    if (code == TRM_EXIT_DONE && trm_each_count_failed(&failed, self->output, &err) != TRM_OK) {
        trm_error("%s; run the same command again to see whether commands have failed", err.text);
        return TRM_EXIT_LAUNCH;
    }
    if (failed) {
        trm_error("%" PRIu64 " of %" PRIu64
                  " commands have failed: see '%s/failed' for their values and '%s/stderr' for their "
                  "messages. Run the same command%s to retry only these",
                  failed, self->count, self->output, self->output, self->anew ? " without --overwrite" : "");
        snprintf(number, sizeof number, "%u\n", self->round + 1);
        if (write_file(self, "round", number, strlen(number), &err) != TRM_OK)
            trm_error("%s", err.text);
        return TRM_EXIT_FAILED;
    }
    if (code == TRM_EXIT_REFUSED && self->made && !self->anew &&
        trm_each_count_failed(&failed, self->output, &err) == TRM_OK && failed)
        trm_error("if you have renamed the output, rename its .each directory to '%s' too: a retry needs it",
                  self->place);
    bool refused = code == TRM_EXIT_USAGE || code == TRM_EXIT_REFUSED;
    if ((code == TRM_EXIT_DONE || (refused && has_run_nothing(self))) && remove_place(self, &err) != TRM_OK)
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
