/* each: a command for each line of a list; `trireme each COMMAND` runs this kernel.
 *
 * Each command's output goes to files in a directory next to the job's output, and a line in a log there
 * records that it has finished. A later attempt (after a crash, a relaunch or failed commands) reads that
 * log, so a successful command never runs twice. The map then emits the saved output, and the reduce
 * writes it in list order. */
#define _GNU_SOURCE
#include "program.h"
#include "shell.h"

#include <trireme.h>

#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/time.h>

#define PIECE_BYTES (64u << 10)
#define ATTEMPTS_MAX 1000u /* attempts per task that may leave files */
#define KILL_SECONDS 5     /* after SIGTERM */
#define SYNC_SECONDS 1     /* sync after a command that took this long */

TRM_PARAM(const char *, command, NULL,
          "set by `trireme each COMMAND`, with {} for the line, {.} {/} {//} {/.} for parts of it, {#} for "
          "its number");
TRM_PARAM(const char *, place, NULL, "the directory that holds the file `lines` and finished results");
TRM_PARAM(uint64_t, retries, 0, "how many times to retry a failed command");
TRM_PARAM(double, timeout, 0, "seconds that a command may take; 0: no limit");
TRM_PARAM(uint64_t, rounds, 0, "set by `trireme each`: how often the list has ended with failures");
TRM_PARAM(uint64_t, guard, 0, "set by `trireme each`: fail unless a command of these map tasks succeeded");
TRM_PARAM(bool, probe, false, "set by `trireme each`: only check whether the list `probe` is done already");
TRM_PARAM(uint64_t, list, 0, "set automatically: a checksum of the lines");

enum { OUTPUT, LOG, FAILED, ERRORS }; /* the job's outputs; also the first byte of map's values */
enum { COMMANDS_TOTAL, FAILED_TOTAL };

typedef struct result {
    bool done;
    unsigned attempt, round; /* whose files hold the output; which pass over the list */
    int status, signal;
    uint64_t at[2], len[2]; /* stdout and stderr within those files */
    double began, seconds;
    char host[64];
} result;

typedef struct kept { /* saved stdout or stderr of an attempt's commands */
    uint64_t task;
    unsigned attempt;
    const char *kind;
    int fd;              /* -1: not created yet */
    uint64_t len, known; /* bytes written; bytes that the log refers to */
} kept;

static uint64_t more_tries; /* copies of the parameters: see configure */
static double limit_s;
static uint64_t guarded_tasks;
static bool probing;
static bool plain;        /* the command needs no shell */
static const char **line; /* the list; line[lines] is its end */
static uint64_t lines;
static unsigned round_now;

/* ---- The list ------------------------------------------------------------------------------------------ */

static int open_in_place(const char *name, int flags)
{
    char path[PATH_MAX];
    int fd;
    snprintf(path, sizeof path, "%s/%s", place, name);
    for (unsigned tries = 0; (fd = open(path, flags | O_CLOEXEC, 0600)) < 0 && program_try_again(&tries);)
        continue;
    return fd;
}

static const char *read_list(void)
{
    int fd = open_in_place(probing ? "probe" : "lines", O_RDONLY);
    off_t end = lseek(fd, 0, SEEK_END);
    if (end < 0)
        return "the list of values is missing";
    size_t len = (size_t)end;
    const char *text = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0) : "";
    close(fd);
    if (text == MAP_FAILED)
        return "cannot read the list of values";
    for (const char *at = text; at < text + len; at++)
        lines += *at == '\n';
    line = malloc((lines + 1) * sizeof *line);
    if (!line)
        return "no memory for the list of values";
    line[0] = text;
    list = 0xcbf29ce484222325u;
    uint64_t count = 0;
    for (const char *at = text; at < text + len; at++) {
        list = (list ^ (unsigned char)*at) * 0x100000001b3u;
        if (*at == '\n')
            line[++count] = at + 1;
    }
    return NULL;
}

/* ---- A command -------------------------------------------------------------------------------------- */

/* Shell metacharacters. A command without them needs no shell. */
#define SPECIAL "\"'\\$`|&;<>()*?[]#~=\n\t"
#define HARMLESS "-+_.,:/@%0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define COMMAND_BYTES_MAX (128u << 10) /* Linux's limit for one argument */
#define WORDS_MAX 64u
#define MARKS 6u

static const char *const marks[] = {"{}", "{.}", "{/}", "{//}", "{/.}", "{#}"};
/* The shell script refers to values through variables, so the shell never executes them. They arrive as
 * arguments, which functions and sourced scripts must not see. The second six are for $((…)): see `start`. */
#define PROLOGUE                                                                                             \
    "_trm0=$1 _trm1=$2 _trm2=$3 _trm3=$4 _trm4=$5 _trm5=$6 _trm6=$7 _trm7=$8 _trm8=$9 _trm9=${10} "          \
    "_trm10=${11} _trm11=${12}; set --; "
static char script[COMMAND_BYTES_MAX] = PROLOGUE;
static char expanded[8 * COMMAND_BYTES_MAX];
static size_t expanded_len; /* sizeof expanded means overflow */

static void put(const char *bytes, size_t len)
{
    if (len >= sizeof expanded - expanded_len) {
        expanded_len = sizeof expanded;
        return;
    }
    memcpy(expanded + expanded_len, bytes, len);
    expanded_len += len;
}

/* Expands the GNU parallel placeholder at `at`. Returns the placeholder's length, or 0 if there is none. */
static size_t put_mark(const char *at, uint64_t number)
{
    char digits[24];
    const char *begin = line[number], *end = line[number + 1] - 1,
               *slash = memrchr(begin, '/', (size_t)(end - begin));
    const char *base = slash ? slash + 1 : begin, *dot = memrchr(base, '.', (size_t)(end - base));
    const char *stem = dot && dot > base ? dot : end, *from = begin, *to = end;
    size_t mark = 3;
    if (strncmp(at, "{}", 2) == 0) {
        mark = 2;
    } else if (strncmp(at, "{.}", 3) == 0) {
        to = stem;
    } else if (strncmp(at, "{/}", 3) == 0) {
        from = base;
    } else if (strncmp(at, "{#}", 3) == 0) {
        from = digits;
        to = digits + snprintf(digits, sizeof digits, "%" PRIu64, number + 1);
    } else if (strncmp(at, "{//}", 4) == 0) {
        mark = 4;
        from = slash ? begin : ".";
        to = slash && slash > begin ? slash : from + 1;
    } else if (strncmp(at, "{/.}", 4) == 0) {
        mark = 4;
        from = base;
        to = stem;
    } else {
        return 0;
    }
    put(from, (size_t)(to - from));
    return mark;
}

/* Expands the text at `at` to its end or, if `words`, to the next space. Returns where it stopped. */
static const char *expand(const char *at, uint64_t number, bool words)
{
    while (*at && !(words && *at == ' ')) {
        size_t len = *at == '{' ? put_mark(at, number) : 0;
        if (!len)
            put(at, len = 1);
        at += len;
    }
    put("", 1);
    return at;
}

static unsigned find_mark(const char *at)
{
    unsigned mark = 0;
    while (mark < MARKS && strncmp(at, marks[mark], strlen(marks[mark])) != 0)
        mark++;
    return mark;
}

/* Writes `script`. Sets *marked if the command has a placeholder. */
static const char *write_script(bool *marked)
{
    static const char *const formats[] = {[SHELL_BARE] = "\"${_trm%u}\"",
                                          [SHELL_SINGLE] = "'\"${_trm%u}\"'",
                                          [SHELL_DOUBLE] = "${_trm%u}",
                                          [SHELL_HERE] = "${_trm%u}",
                                          [SHELL_SUM] = "${_trm%u:?is no number}"};
    shell_reader shell = {.text = command};
    size_t len = strlen(PROLOGUE);
    for (const char *at = command, *next; *at; at = next) {
        unsigned mark = find_mark(at);
        shell_quotes quotes = shell.open[shell.depth];
        next = mark < MARKS ? at + strlen(marks[mark]) : shell_step(&shell, at);
        *marked |= mark < MARKS;
        if (mark == MARKS)
            len += (size_t)snprintf(script + len, sizeof script - len, "%.*s", (int)(next - at), at);
        else if (quotes == SHELL_VERBATIM)
            return "a placeholder cannot be replaced within <<'WORD': write <<WORD";
        else
            len += (size_t)snprintf(script + len, sizeof script - len, formats[quotes],
                                    mark + (quotes == SHELL_SUM ? MARKS : 0));
        if (len >= sizeof script)
            return "the command is too long";
    }
    return NULL;
}

static program running;
static volatile sig_atomic_t sent; /* last signal sent after a timeout; 0: none */

static void on_alarm(int number)
{
    int error = errno;
    (void)number;
    if (sent || !running.ended) {
        sent = sent ? SIGKILL : SIGTERM;
        program_signal(&running, sent);
    }
    errno = error;
}

/* Returns 0 or an errno. */
static int start(uint64_t number)
{
    char *words[WORDS_MAX + 1] = {NULL}, *shell[4 + 2 * MARKS + 1] = {"/bin/sh", "-c", script, "sh"};
    unsigned count = 0;
    expanded_len = 0;
    for (const char *at = command; plain && *(at += strspn(at, " ")) && count < WORDS_MAX;) {
        words[count++] = expanded + expanded_len;
        at = expand(at, number, true);
    }
    if (count && count < WORDS_MAX && expanded_len < sizeof expanded &&
        program_begin(&running, words, false) == 0)
        return 0;
    expanded_len = 0; /* the shell also runs built-ins and reports missing programs */
    for (unsigned i = 0; i < 2 * MARKS && expanded_len < sizeof expanded; i++) {
        char *part = shell[4 + i] = expanded + expanded_len;
        put_mark(marks[i % MARKS], number);
        put("", 1);
        if (i >= MARKS && part[strspn(part, HARMLESS)]) /* in $((…)) bash would run a[$(…)] */
            *part = 0;
    }
    return expanded_len < sizeof expanded ? program_begin(&running, shell, false) : E2BIG;
}

static double now(clockid_t clock)
{
    struct timespec time;
    clock_gettime(clock, &time);
    return (double)time.tv_sec + (double)time.tv_nsec * 1e-9;
}

static int open_file(uint64_t task, unsigned attempt, const char *kind, int flags)
{
    char name[64];
    snprintf(name, sizeof name, "%" PRIu64 ".%u.%s", task, attempt, kind);
    return open_in_place(name, flags);
}

static bool write_all(int fd, const char *bytes, size_t len)
{
    for (unsigned tries = 0; len;) {
        ssize_t wrote = write(fd, bytes, len);
        if (wrote < 0 && !program_try_again(&tries))
            return false;
        bytes += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
    }
    return true;
}

static bool keep(kept *to, const char *bytes, size_t len)
{
    if (len && to->fd < 0) /* most commands leave one stream empty */
        to->fd = open_file(to->task, to->attempt, to->kind, O_WRONLY | O_CREAT | O_TRUNC);
    to->len += len;
    return !len || (to->fd >= 0 && write_all(to->fd, bytes, len));
}

/* Saves the running command's output. Returns false if that fails. */
static bool attend(kept *out)
{
    static char piece[PIECE_BYTES];
    bool ready[3], good = true;
    while (good && (running.fd[1] >= 0 || running.fd[2] >= 0)) {
        program_wait(&running, false, ready);
        for (int i = 1; i < 3 && good; i++)
            good = !ready[i] || keep(&out[i - 1], piece, program_take(&running, i, piece, sizeof piece));
    }
    return good;
}

/* Captures output through pipes: a command that opens /dev/stdout would truncate a file, and its background
 * processes would write into the next command's output. Returns false if the output cannot be saved. */
static bool run(uint64_t number, kept *out, result *one)
{
    struct itimerval limit = {{KILL_SECONDS, 0},
                              {(time_t)limit_s, (suseconds_t)((limit_s - floor(limit_s)) * 1e6)}};
    static const struct itimerval none;
    double began = now(CLOCK_MONOTONIC);
    one->began = now(CLOCK_REALTIME);
    int status = 127 << 8, error = start(number);
    bool good;
    sent = 0;
    if (error) {
        char words[256];
        int len = snprintf(words, sizeof words, "%.200s: %s\n", command, strerror(error));
        good = keep(&out[1], words, (size_t)len);
    } else {
        if (limit_s > 0)
            setitimer(ITIMER_REAL, &limit, NULL);
        good = attend(out);
        error = errno;
        if (!good)
            program_signal(&running, SIGKILL);
        status = program_end(&running);
        while (sent == SIGTERM && program_signal(&running, 0)) /* its children may need SIGKILL */
            poll(NULL, 0, PROGRAM_LOOK_MS);
        if (limit_s > 0)
            setitimer(ITIMER_REAL, &none, NULL);
        errno = error;
    }
    one->seconds = now(CLOCK_MONOTONIC) - began;
    one->status = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    one->signal = WIFSIGNALED(status) ? WTERMSIG(status) : sent; /* it may exit 0 after a timeout */
    return good;
}

/* ---- Saved results ---------------------------------------------------------------------------------- */

/* Returns the size of an attempt's output file, or UINT64_MAX on error. */
static uint64_t size_of(uint64_t task, unsigned attempt, const char *kind)
{
    struct stat about;
    int fd = open_file(task, attempt, kind, O_RDONLY);
    if (fd < 0)
        return errno == ENOENT ? 0 : UINT64_MAX;
    int failed = fstat(fd, &about);
    close(fd);
    return failed ? UINT64_MAX : (uint64_t)about.st_size;
}

static bool is_within(uint64_t at, uint64_t len, uint64_t all)
{
    return at <= all && len <= all - at;
}

/* Each log line holds a line number and its result. A crash may have truncated the last line or lost a
 * command's output. Returns 1, 0 if there is no such log, or -1 if it cannot be read. */
static int read_log(uint64_t task, unsigned attempt, uint64_t first, uint64_t count, result *results)
{
    int fd = open_file(task, attempt, "log", O_RDONLY);
    if (fd < 0)
        return errno == ENOENT ? 0 : -1;
    uint64_t out_len = size_of(task, attempt, "out"), err_len = size_of(task, attempt, "err");
    FILE *log = fdopen(fd, "r");
    char *text = NULL;
    size_t room = 0;
    for (ssize_t len; log && (len = getline(&text, &room, log)) > 0 && text[len - 1] == '\n';) {
        uint64_t number;
        result one = {.done = true, .attempt = attempt};
        int found =
            sscanf(text, "%" SCNu64 " %u %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %d %d %lf %lf %63s",
                   &number, &one.round, &one.at[0], &one.len[0], &one.at[1], &one.len[1], &one.status,
                   &one.signal, &one.began, &one.seconds, one.host);
        bool counts = one.round == round_now || (!one.status && !one.signal);
        bool there = is_within(one.at[0], one.len[0], out_len) && is_within(one.at[1], one.len[1], err_len);
        if (found == 11 && counts && there && number >= first && number < first + count &&
            !results[number - first].done)
            results[number - first] = one;
    }
    bool good = log && !ferror(log) && out_len != UINT64_MAX && err_len != UINT64_MAX;
    free(text);
    if (log)
        fclose(log);
    else
        close(fd);
    return good ? 1 : -1;
}

static bool write_log(int fd, uint64_t number, const result *one)
{
    char text[320];
    int len = snprintf(text, sizeof text,
                       "%" PRIu64 " %u %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %d %d %.3f %.3f %s\n",
                       number, one->round, one->at[0], one->len[0], one->at[1], one->len[1], one->status,
                       one->signal, one->began, one->seconds, one->host);
    return write_all(fd, text, (size_t)len);
}

/* Retries a failed command. Only the output of the last try counts. */
static bool run_one(uint64_t number, kept *out, int log, result *one)
{
    *one = (result){.done = true, .attempt = one->attempt, .round = round_now};
    gethostname(one->host, sizeof one->host - 1);
    for (uint64_t tries = 0; tries <= more_tries; tries++) {
        for (unsigned i = 0; i < 2; i++)
            one->at[i] = out[i].len;
        if (!run(number, out, one))
            return false;
        if (!one->status && !one->signal)
            break;
    }
    for (unsigned i = 0; i < 2; i++)
        one->len[i] = out[i].len - one->at[i];
    for (unsigned i = 0; i < 2 && one->seconds >= SYNC_SECONDS; i++)
        if (out[i].fd >= 0 && fdatasync(out[i].fd))
            return false;
    if (!write_log(log, number, one) || (one->seconds >= SYNC_SECONDS && fdatasync(log)))
        return false;
    for (unsigned i = 0; i < 2; i++)
        out[i].known = out[i].len;
    return true;
}

/* Reads the logs of earlier attempts, and creates a new log if commands remain. Returns its descriptor, -1 if
 * no commands remain, or -2 on error. */
static int begin_log(uint64_t task, uint64_t first, uint64_t count, result *results, unsigned *attempt)
{
    int log = -1;
    for (*attempt = 0; log < 0 && *attempt < ATTEMPTS_MAX;) {
        int there = read_log(task, *attempt, first, count, results);
        uint64_t i = 0;
        while (i < count && results[i].done)
            i++;
        if (there == 0 && i == count)
            return -1;
        if (there == 0)
            log = open_file(task, *attempt, "log", O_WRONLY | O_CREAT | O_EXCL | O_APPEND);
        if (there < 0 || (there == 0 && log < 0 && errno != EEXIST))
            return -2;
        *attempt += there > 0; /* after EEXIST, read the log that just appeared */
    }
    return log < 0 ? -2 : log;
}

/* Runs the commands that have no result yet. */
static int run_all(trm_task *task, uint64_t first, uint64_t count, result *results)
{
    unsigned attempt;
    signal(SIGALRM, on_alarm);
    int log = begin_log(task->index, first, count, results, &attempt);
    if (log == -1)
        return 0;
    bool good = log >= 0;
    kept out[2] = {{task->index, attempt, "out", -1, 0, 0}, {task->index, attempt, "err", -1, 0, 0}};
    for (uint64_t i = 0; i < count && good; i++) {
        if (results[i].done)
            continue;
        results[i].attempt = attempt;
        good = run_one(first + i, out, log, &results[i]);
    }
    int error = errno;
    for (unsigned i = 0; i < 2 && !good; i++) /* free the space of unlogged output */
        if (out[i].fd >= 0 && ftruncate(out[i].fd, (off_t)out[i].known))
            error = errno;
    if (!good)
        trm_fail(task, "cannot save finished results in %.300s: %s", place, strerror(error));
    program_close(&log);
    program_close(&out[0].fd);
    program_close(&out[1].fd);
    return good ? 0 : -1;
}

/* ---- Tasks ------------------------------------------------------------------------------------------ */

static int hand_on_file(trm_task *task, uint64_t number, unsigned output, int fd, uint64_t at, uint64_t len)
{
    static char piece[1 + PIECE_BYTES];
    piece[0] = (char)output;
    while (len) {
        ssize_t got = pread(fd, piece + 1, len < PIECE_BYTES ? (size_t)len : PIECE_BYTES, (off_t)at);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0) {
            trm_fail(task, "cannot read the saved output of value %" PRIu64 " in %.300s", number + 1, place);
            return -1;
        }
        trm_emit(task, &number, sizeof number, piece, (size_t)got + 1);
        at += (uint64_t)got;
        len -= (uint64_t)got;
    }
    return 0;
}

static int hand_on(trm_task *task, uint64_t first, uint64_t count, const result *results)
{
    static int in[2] = {-1, -1}; /* static, because an emit may not return */
    static const char failed = FAILED;
    static unsigned opened;
    opened = ATTEMPTS_MAX;
    for (uint64_t i = 0; i < count; i++) {
        const result *one = &results[i];
        uint64_t number = first + i;
        for (unsigned k = 0; k < 2; k++) {
            if (one->attempt != opened)
                program_close(&in[k]);
            if (one->len[k] && in[k] < 0)
                in[k] = open_file(task->index, one->attempt, k ? "err" : "out", O_RDONLY);
            if (hand_on_file(task, number, k ? ERRORS : OUTPUT, in[k], one->at[k], one->len[k]))
                return -1;
        }
        opened = one->attempt;
        expanded_len = (size_t)sprintf(expanded, "%c%" PRIu64 "\t%s\t%.3f\t%.3f\t0\t%" PRIu64 "\t%d\t%d\t",
                                       LOG, number + 1, one->host, one->began, one->seconds, one->len[0],
                                       one->status, one->signal);
        expand(command, number, false);
        trm_emit(task, &number, sizeof number, expanded, strlen(expanded));
        trm_add(task, COMMANDS_TOTAL, 1);
        if (!one->status && !one->signal)
            continue;
        trm_add(task, FAILED_TOTAL, 1);
        expanded_len = 0;
        put(&failed, 1);
        put(line[number], (size_t)(line[number + 1] - line[number]) - 1);
        trm_emit(task, &number, sizeof number, expanded, expanded_len);
    }
    return 0;
}

static int map(trm_task *task, const trm_record *nothing)
{
    uint64_t first = lines * task->index / task->count,
             count = lines * (task->index + 1) / task->count - first;
    if (probing)
        return trm_fail(task, "%.300s belongs to a different command: use --overwrite", place);
    result *results = calloc(count + 1, sizeof *results);
    (void)nothing;
    if (!results) {
        fprintf(stderr, "no memory for %" PRIu64 " commands\n", count);
        return -1;
    }
    int failed = run_all(task, first, count, results) || hand_on(task, first, count, results);
    free(results);
    return failed; /* 1: a retry may succeed */
}

/* Fails the job if no command has succeeded, so that it does not replace an older result. */
static int require_success(trm_task *task)
{
    result head = {.done = false};
    for (uint64_t i = 0; i < guarded_tasks; i++) {
        uint64_t first = lines * i / guarded_tasks, count = lines * (i + 1) / guarded_tasks - first;
        result *results = calloc(count + 1, sizeof *results);
        int there = results ? 1 : -1;
        bool any = false;
        for (unsigned attempt = 0; there > 0; attempt++)
            there = read_log(i, attempt, first, count, results);
        for (uint64_t k = 0; !there && k < count; k++)
            any |= !results[k].status && !results[k].signal; /* or its log line was lost */
        if (!there && i == 0)
            head = results[0];
        free(results);
        if (there)
            trm_fail(task, "cannot read the finished results in %.300s", place);
        if (there || any)
            return !any; /* 1: a retry may succeed */
    }
    char said[300] = "";
    int fd = open_file(0, head.attempt, "err", O_RDONLY);
    size_t len = head.len[1] < sizeof said ? (size_t)head.len[1] : sizeof said - 1;
    ssize_t got = pread(fd, said, len, (off_t)(head.at[1] + head.len[1] - len));
    if (got > 0 && said[got - 1] == '\n')
        said[got - 1] = 0;
    program_close(&fd);
    return trm_fail(task, "every command has failed, the first with %s %d%s%s",
                    head.signal ? "signal" : "exit status", head.signal ? head.signal : head.status,
                    said[0] ? ": " : "", said);
}

/* Writes the header line of GNU parallel's --joblog. */
static int begin(trm_task *task)
{
    static const char head[] = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand";
    if (!task->reducing || task->index != 0)
        return 0;
    trm_emit_to(task, LOG, "", 0, head, sizeof head - 1);
    return guarded_tasks && lines ? require_success(task) : 0;
}

static int sort_out(trm_task *task, const void *number, size_t len, trm_records *values)
{
    (void)number, (void)len;
    for (const trm_record *value; (value = trm_next(values));)
        trm_emit_to(task, (unsigned)value->data[0], "", 0, value->data + 1, value->len - 1);
    return 0;
}

static const char *configure(trm_job *job)
{
    static char with_mark[COMMAND_BYTES_MAX];
    (void)job;
    more_tries = retries;
    limit_s = timeout;
    round_now = (unsigned)rounds;
    guarded_tasks = guard;
    probing = probe;
    rounds = retries = guard = 0; /* so that the job resumes even if these change */
    timeout = 0;
    probe = false;
    bool marked = false;
    const char *wrong = write_script(&marked);
    if (!wrong && !marked) {
        snprintf(with_mark, sizeof with_mark, "%s {}", command);
        command = with_mark;
        wrong = write_script(&marked);
    }
    plain = !strpbrk(command, SPECIAL);
    return wrong ? wrong : read_list();
}

TRM_JOB(each, .help = "runs a command for each line: trireme each COMMAND", .key = "u",
        .in = {{.map = map, .input = TRM_NONE}}, .setup = begin, .reduce = sort_out, .configure = configure,
        .out = {[OUTPUT] = {.key = "", .format = TRM_RAW},
                [LOG] = {.file = "log", .key = ""},
                [FAILED] = {.file = "failed", .key = ""},
                [ERRORS] = {.file = "stderr", .key = "", .format = TRM_RAW}},
        .totals = {[COMMANDS_TOTAL] = "commands", [FAILED_TOTAL] = "failed"});
