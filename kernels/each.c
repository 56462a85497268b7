/* each: runs one pass of a farm; `trireme each` writes its list and starts this kernel.
 *
 * A map task runs those of its commands that have no result yet, and logs each as it ends
 * (jobs/farm/farm_files.h), so that no later attempt or pass repeats it. It then emits the saved output, and
 * the reduce writes that in the order of the list. */
#include "config.h" /* system extensions, before any header of the system */

#include "each_child.h"
#include "program.h"

#include <trireme.h>

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PIECE_BYTES (64u << 10)
#define SYNC_SECONDS 1 /* sync after a command that took this long */

TRM_PARAM(const char *, place, NULL, "set by `trireme each`: the directory with the list and the results");
TRM_PARAM(uint64_t, rounds, 0, "set by `trireme each`: the number of this pass");
TRM_PARAM(uint64_t, retries, 0, "how many times to retry a failed command");
TRM_PARAM(double, timeout, 0, "seconds that a command may take; 0: no limit");
TRM_PARAM(uint64_t, guard, 0, "set by `trireme each`: when to fail rather than replace the old result");
TRM_PARAM(uint64_t, list, 0, "set by `trireme each`: a checksum of the commands");
TRM_PARAM(uint64_t, halt, 0, "set by --halt: start no command after this many that count; 0: never halt");
TRM_PARAM(const char *, halt_on, "fail", "set by --halt: which commands count: fail, success or done");
TRM_PARAM(bool, halt_now, false, "set by --halt: also stop the running commands");
TRM_PARAM(bool, shown, false, "set by `trireme each`: it shows the commands' output itself");
TRM_PARAM(bool, bash, false, "set by `trireme each`: bash runs the commands in place of /bin/sh");
TRM_PARAM(bool, xpg_echo, false, "set by `trireme each`: that bash's echo replaces escapes");

enum { OUTPUT, LOG, FAILED, ERRORS }; /* the job's outputs; also the first byte of map's values */
enum { COMMANDS_TOTAL, FAILED_TOTAL, SKIPPED_TOTAL };

/* The parameters that may change while a pass is resumed. */
static struct {
    uint64_t retries, guard, halt;
    char halt_on;
    each_runner runner;
} given;

static trm_farm_task loaded; /* static, because an emit may not return */

/* ---- Marks that all tasks of the pass see --------------------------------------------------------- */

/* Returns false if the mark cannot be written, or with O_EXCL if it exists. */
static bool put_mark(const char *kind, int flags, const char *text)
{
    int fd = trm_farm_open(place, (unsigned)rounds, kind, O_WRONLY | O_CREAT | flags);
    bool good = fd >= 0 && trm_farm_write(fd, text, strlen(text));
    program_close(&fd);
    return good;
}

/* Returns -1 if there is no such mark. Opening it makes a file server tell its present size. */
static off_t mark_bytes(const char *kind)
{
    int fd = trm_farm_open(place, (unsigned)rounds, kind, O_RDONLY);
    off_t bytes = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    program_close(&fd);
    return bytes;
}

static bool is_halted(void)
{
    return given.halt && mark_bytes("halt") >= (off_t)given.halt;
}

static void mark_result(const trm_farm_command *command)
{
    static bool said_error; /* by this process */
    char words[640];
    bool good = trm_farm_succeeded(&command->result);
    if (given.halt && (given.halt_on == 'd' || good == (given.halt_on == 's')))
        put_mark("halt", O_APPEND, "x");
    if (good || said_error)
        return;
    trm_farm_say_failure(place, command, words, sizeof words);
    said_error = put_mark("error", O_EXCL, words) || errno == EEXIST;
}

/* ---- --results ---------------------------------------------------------------------------------------- */

static bool write_piece(const char *bytes, size_t len, void *fd)
{
    return trm_farm_write(*(int *)fd, bytes, len);
}

static bool write_results(const trm_farm_command *command, uint64_t number)
{
    static const char *const names[] = {"stdout", "stderr", "seq"};
    char path[PATH_MAX], digits[24];
    bool good = true;
    for (unsigned i = 0; i < 3 && good && command->results[0]; i++) {
        errno = ENAMETOOLONG;
        if ((size_t)snprintf(path, sizeof path, "%s/%s", command->results, names[i]) >= sizeof path)
            return false;
        for (char *slash = path; i == 0 && (slash = strchr(slash + 1, '/')); *slash = '/') {
            *slash = 0;
            mkdir(path, 0777); /* open reports what matters */
        }
        int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
        good =
            fd >= 0 && (i < 2 ? trm_farm_output_read(place, &command->result, i, write_piece, &fd)
                              : trm_farm_write(fd, digits, (size_t)sprintf(digits, "%" PRIu64, number + 1)));
        good = (fd < 0 || close(fd) == 0) && good;
    }
    return good;
}

/* ---- Running ------------------------------------------------------------------------------------------ */

/* Only the output of the last try counts. */
static each_ending run_one(trm_farm_command *command, uint64_t number, each_saved *saved, int log)
{
    char line[TRM_FARM_LINE_BYTES];
    trm_farm_result *result = &command->result;
    uint64_t tries = 0;
    do {
        each_ending ending = each_child_run(command, saved, &given.runner);
        if (ending != EACH_ENDED)
            return ending;
    } while (!trm_farm_succeeded(result) && tries++ < given.retries);
    result->number = number;
    result->key = trm_farm_command_key(command);
    bool syncs = result->seconds >= SYNC_SECONDS;
    for (unsigned i = 0; i < 2 && syncs; i++)
        if (saved->fd[i] >= 0 && fdatasync(saved->fd[i]))
            return EACH_UNSAVED;
    if (!trm_farm_write(log, line, trm_farm_result_write(result, line)) || (syncs && fdatasync(log)))
        return EACH_UNSAVED;
    command->done = true;
    mark_result(command);
    write_results(command, number); /* so that it can be read at once; hand_on reports a failure */
    return EACH_ENDED;
}

static bool has_work(void)
{
    for (uint64_t i = 0; i < loaded.count; i++)
        if (!loaded.command[i].done)
            return !is_halted();
    return false;
}

/* Loads the task, and creates a log if commands remain; *log stays -1 otherwise. */
static bool begin_log(unsigned task, int *log)
{
    do { /* another attempt may create the log first: load what it has done */
        trm_farm_task_close(&loaded);
        if (!trm_farm_task_load(&loaded, place, (unsigned)rounds, task))
            return false;
        if (!has_work())
            return true;
        trm_farm_attempt next = {(unsigned)rounds, task, loaded.attempts};
        *log = trm_farm_open_of(place, next, "log", O_WRONLY | O_CREAT | O_EXCL | O_APPEND);
    } while (*log < 0 && errno == EEXIST && loaded.attempts < TRM_FARM_ATTEMPTS_MAX);
    return *log >= 0;
}

static int run_all(trm_task *task)
{
    int log = -1;
    each_ending ending = begin_log((unsigned)task->index, &log) ? EACH_ENDED : EACH_UNSAVED;
    each_saved saved = {
        .dir = place, .by = {(unsigned)rounds, (unsigned)task->index, loaded.attempts}, .fd = {-1, -1}};
    uint64_t logged[2] = {0, 0};
    for (uint64_t i = 0; i < loaded.count && log >= 0 && ending == EACH_ENDED && !is_halted(); i++) {
        memcpy(logged, saved.len, sizeof logged);
        if (!loaded.command[i].done)
            ending = run_one(&loaded.command[i], loaded.first + i, &saved, log);
        if (given.runner.killed_helpers && ending == EACH_ENDED && !shown) /* its stderr says so too */
            trm_warning(task, "'%.100s': " PROGRAM_HELPERS_KILLED, loaded.command[i].text);
        given.runner.killed_helpers = false;
    }
    if (ending == EACH_UNSAVED)
        trm_fail(task, "cannot save finished results in %.300s: %s", place, strerror(errno));
    for (unsigned i = 0; i < 2; i++) {
        if (ending != EACH_ENDED && saved.fd[i] >= 0 && ftruncate(saved.fd[i], (off_t)logged[i]))
            perror(place); /* only the space of unlogged output stays in use */
        program_close(&saved.fd[i]);
    }
    program_close(&log);
    return ending == EACH_UNSAVED; /* 1: a retry may succeed */
}

/* ---- The job's outputs -----------------------------------------------------------------------------------
 */

typedef struct destination {
    trm_task *task;
    uint64_t number;
    char output;
} destination;

static bool emit_piece(const char *bytes, size_t len, void *context)
{
    static char value[1 + PIECE_BYTES];
    const destination *to = context;
    len = len < PIECE_BYTES ? len : PIECE_BYTES; /* cuts only a very long command in the log */
    value[0] = to->output;
    memcpy(value + 1, bytes, len);
    trm_emit(to->task, &to->number, sizeof to->number, value, len + 1);
    return true;
}

static int hand_on(trm_task *task, const trm_farm_command *command, uint64_t number)
{
    const trm_farm_result *result = &command->result;
    bool good = trm_farm_succeeded(result);
    for (unsigned i = 0; i < 2 && !shown; i++)
        if (!trm_farm_output_read(place, result, i, emit_piece,
                                  &(destination){task, number, i ? ERRORS : OUTPUT})) {
            trm_fail(task, "cannot read the saved output of command %" PRIu64 " in %.300s: %s", number + 1,
                     place, strerror(errno));
            return 1;
        }
    if (!write_results(command, number)) {
        trm_fail(task, "cannot write the results in '%.300s': %s", command->results, strerror(errno));
        return 1;
    }
    trm_add(task, COMMANDS_TOTAL, 1);
    trm_add(task, FAILED_TOTAL, !good);
    if (shown)
        return 0;
    trm_emitf(task, &number, sizeof number, "%c%" PRIu64 "\t%s\t%.3f\t%.3f\t0\t%" PRIu64 "\t%d\t%d\t%s", LOG,
              number + 1, result->host, result->began, result->seconds, result->len[0], result->status,
              result->signal, command->text);
    if (!good)
        trm_emitf(task, &number, sizeof number, "%c%s", FAILED, command->values);
    return 0;
}

static int map(trm_task *task, const trm_record *nothing)
{
    bool any_good = false;
    int failed = run_all(task);
    for (uint64_t i = 0; i < loaded.count && !failed; i++) {
        const trm_farm_command *command = &loaded.command[i];
        if (command->done)
            failed = hand_on(task, command, loaded.first + i);
        else
            trm_add(task, SKIPPED_TOTAL, 1);
        any_good |= command->done && trm_farm_succeeded(&command->result);
    }
    if (!failed && any_good && given.guard && !put_mark("ok", 0, "")) {
        trm_fail(task, "cannot write to %.300s: %s", place, strerror(errno));
        return 1;
    }
    return failed;
}

/* False if unknown. */
static bool have_all_run(void)
{
    bool all = true;
    for (unsigned i = 0; all && (i == 0 || i < loaded.head.tasks); i++) {
        trm_farm_task_close(&loaded);
        all = trm_farm_task_load(&loaded, place, (unsigned)rounds, i);
        for (uint64_t k = 0; k < loaded.count && all; k++)
            all = loaded.command[k].done;
    }
    return all;
}

/* Fails the job, so that it does not replace an older result, unless the new one is worth that. */
static int check_guard(trm_task *task)
{
    char words[640] = "";
    if ((given.guard & TRM_FARM_GUARD_PARTIAL) && is_halted() && !have_all_run())
        return trm_fail(
            task, "the farm has halted, so the old result stays: `trireme each --finished -o DIR` prints the "
                  "new output, and the same command without --halt and --overwrite runs the rest");
    if (!(given.guard & TRM_FARM_GUARD_FAILED))
        return 0;
    if (is_halted() && given.halt_on == 'f')
        return trm_fail(task, "the farm has halted, so the old result stays");
    if (mark_bytes("ok") >= 0)
        return 0;
    if (errno != ENOENT) {
        trm_fail(task, "cannot read %.300s: %s", place, strerror(errno));
        return 1;
    }
    int fd = trm_farm_open(place, (unsigned)rounds, "error", O_RDONLY);
    bool said = read(fd, words, sizeof words - 1) > 0;
    program_close(&fd);
    return trm_fail(task, "every command has failed%s%s", said ? "; the first: " : "", words);
}

/* Writes the header line of GNU parallel's --joblog. */
static int begin(trm_task *task)
{
    static const char head[] = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand";
    if (!task->reducing || task->index != 0)
        return 0;
    trm_emit_to(task, LOG, "", 0, head, sizeof head - 1);
    return given.guard ? check_guard(task) : 0;
}

static int sort_out(trm_task *task, const void *number, size_t len, trm_records *values)
{
    for (const trm_record *value; (value = trm_next(values));)
        trm_emit_to(task, (unsigned)value->data[0], "", 0, value->data + 1, value->len - 1);
    return 0;
}

static const char *configure(trm_job *job)
{
    given.retries = retries;
    given.guard = guard;
    given.halt = halt;
    given.halt_on = halt_on[0];
    given.runner = (each_runner){
        .limit_s = timeout, .must_stop = halt_now ? is_halted : NULL, .bash = bash, .xpg_echo = xpg_echo};
    retries = guard = halt = 0; /* so that they are no part of the job's identity */
    timeout = 0;
    halt_on = "fail";
    halt_now = bash = xpg_echo = false;
    return NULL;
}

TRM_JOB(each, .help = "runs a command for each line: trireme each COMMAND", .key = "u",
        .in = {{.map = map, .input = TRM_NONE}}, .setup = begin, .reduce = sort_out, .configure = configure,
        .out = {[OUTPUT] = {.key = "", .format = TRM_RAW},
                [LOG] = {.file = "log", .key = ""},
                [FAILED] = {.file = "failed", .key = ""},
                [ERRORS] = {.file = "stderr", .key = "", .format = TRM_RAW}},
        .totals = {[COMMANDS_TOTAL] = "commands", [FAILED_TOTAL] = "failed", [SKIPPED_TOTAL] = "skipped"});
