/* stream: programs in any language as map and reduce; `trireme run --map … --reduce …` runs this kernel.
 *
 * A task starts its program once. It writes lines to the program's standard input and takes lines from its
 * standard output at the same time, so that neither waits for the other. Between map and reduce a line is a
 * key, up to the first tab, and the rest. The rest keeps its tab: reduce gets the very lines that map wrote.
 */
#define _GNU_SOURCE
#include "jobs/commands/child_program.h"
#include "jobs/commands/pipelines.h"
#include "stream_files.h"
#include "stream_headers.h"
#include "stream_reducers.h"

#include <trireme_private.h>

#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#define PIPE_BYTES (256u << 10)
#define STOP_SPREAD_US 500000u

TRM_PARAM(const char *, map, "",
          "a command that reads lines and writes \"key TAB value\" lines; default: pass the input through");
TRM_PARAM(const char *, reduce, "",
          "a command that reads those lines grouped by key; or count, sum, min, max, mean");
TRM_PARAM(const char *, combine, "", "a command that reads one map's lines grouped by key and writes fewer");
TRM_PARAM(bool, pairs, false, "use binary pairs instead of lines: two 32-bit lengths, key, value");
TRM_PARAM(bool, per_file, false, "a process for each file, with its path in $TRIREME_FILE");
TRM_PARAM(bool, per_task, false, "with --records path, one process reads all paths of a task, one per line");
TRM_PARAM(const char *, totals, "", "A,B: lines \"reporter:counter:GROUP,A,N\" on standard error add N to A");
TRM_PARAM(bool, sort_values, false, "give --reduce the lines of each key sorted, not in input order");
TRM_PARAM(uint64_t, files, 0, "set automatically: a checksum of the files that the commands name");
TRM_PARAM(const char *, shell, "",
          "the shell that runs the commands; default: bash, where a failed stage fails its pipeline");
TRM_PARAM(uint64_t, maps, 0, "set automatically: a checksum of all that the maps' output depends on");

static const char *commands[3];  /* map, reduce, combine; "": there is none */
static char *scripts[3];         /* the same, as the shell gets them */
static bool whole_files, blocks; /* record type; if neither: --records, without final newline */
static const char *delimiter;    /* appended to each record sent to the map */
static size_t delimiter_len;     /* 0 for fixed-size records */
static bool begun;               /* this task has started a program, which may have exited */
static char file[PATH_MAX];      /* the current input file */
static size_t record_bytes;      /* 0: records have no fixed size */
static trm_field input_header;   /* without --map: the header that a line may repeat */
static bool paths;               /* --records path */
static bool skips_headers;       /* lines that repeat the header are left out */
static uint64_t files_stamp[2], files_content[2]; /* of what map tasks and reduce tasks name */

/* Runs a map ($0) and its combiner ($1). It collects each exit status itself, because the shell reports only
 * that of a pipeline's last command. */
static const char combined[] = "exec 4>&1; set -- \"$1\" $({"
                               "  { (eval \"$0\") 3>&- 4>&-; echo --map $? >&3; } |"
                               "  { LC_ALL=C sort -s -S 64M -t '\t' -k 1,1 3>&- 4>&-; echo sort $? >&3; } |"
                               "  { (eval \"$1\") >&4 3>&- 4>&-; echo --combine $? >&3; }; } 3>&1);"
                               "while shift; [ $# -gt 0 ]; do [ $2 = 0 ] || { echo \"$1 ended with status "
                               "$2\" >&2; exit $2; }; shift; done";

/* Sorts by key and value for a reducer ($0), which may stop reading early. */
static const char sorted[] =
    "exec 4>&1; set -- $({"
    "  { LC_ALL=C sort -S 64M -t '\t' -k 1,1 3>&- 4>&-; s=$?; [ $s = 141 ] || echo $s >&3; } |"
    "  { (eval \"$0\") >&4 3>&- 4>&-; echo $? >&3; }; } 3>&1);"
    "for s; do [ $s = 0 ] || exit $s; done";

typedef struct text {
    char *data;
    size_t begin, end, room;
    size_t searched; /* bytes from `begin` known to have no newline */
} text;

static program running = {.fd = {-1, -1, -1}};
static text from, words, to; /* buffers for the program's stdout, stderr and stdin */

/* ---- Lines --------------------------------------------------------------------------------------- */

static bool reserve(text *self, size_t more)
{
    if (self->begin) {
        self->end -= self->begin;
        memmove(self->data, self->data + self->begin, self->end);
        self->begin = 0;
    }
    if (self->room - self->end >= more)
        return true;
    size_t room = 2 * (self->end + more);
    char *data = realloc(self->data, room);
    if (!data)
        return false;
    self->data = data;
    self->room = room;
    return true;
}

/* Passes each complete line to `use`; with `all` an unterminated last line too. `use` may not return, so each
 * line is consumed before the call. */
static void take_lines(trm_task *task, text *self, bool all,
                       void (*use)(trm_task *task, char *line, size_t len))
{
    while (self->begin < self->end) {
        char *line = self->data + self->begin;
        char *newline = memchr(line + self->searched, '\n', self->end - self->begin - self->searched);
        self->searched = newline || all ? 0 : self->end - self->begin;
        if (self->searched)
            return;
        size_t len = newline ? (size_t)(newline - line) : self->end - self->begin;
        self->begin += len + (newline != NULL);
        line[len] = 0;
        use(task, line, len);
    }
}

/* Like take_lines, but emits binary pairs. */
static void take_pairs(trm_task *task, text *self, bool all)
{
    uint32_t lens[2]; /* little-endian, like all supported hosts */
    while (self->end - self->begin >= sizeof lens) {
        char *key = self->data + self->begin + sizeof lens;
        memcpy(lens, key - sizeof lens, sizeof lens);
        if (lens[0] > TRM_KEY_BYTES_MAX) {
            trm_fail(task, "the output of '%.300s' is not in pair format: found a key of %u bytes",
                     commands[task->reducing], lens[0]);
            self->begin = self->end;
        }
        size_t len = sizeof lens + lens[0] + lens[1];
        if (self->end - self->begin < len)
            break;
        self->begin += len;
        if (ready && !task->reducing)
            trm_emit_u64(task, key, lens[0], 1);
        else
            trm_emit(task, key, lens[0], key + lens[0], lens[1]);
    }
    if (all && self->begin < self->end)
        trm_fail(task, "the output of '%.300s' ends in the middle of a pair", commands[task->reducing]);
}

static void emit_line(trm_task *task, char *line, size_t len)
{
    if (awaits_first) {
        awaits_first = false;
        if (is_surplus_header(task, line, reduce, per_file))
            return;
    }
    if (task->reducing || !reduce[0]) {
        trm_emit(task, "", 0, line, len);
        return;
    }
    if (ready && ready->value[0] == 'f') {
        fold_line(task, line, len);
        return;
    }
    char *tab = memchr(line, '\t', len);
    size_t key = tab ? (size_t)(tab - line) : len;
    if (!ready)
        trm_emit(task, line, key, line + key, len - key);
    else /* count; the CR of an input file is no part of a key */
        trm_emit_u64(task, line, key - (!map[0] && !tab && key && line[key - 1] == '\r'), 1);
}

static void take_output(trm_task *task, bool all)
{
    if (pairs)
        take_pairs(task, &from, all);
    else
        take_lines(task, &from, all, emit_line);
}

/* Standard error with a buffer, so that a line costs no system call. */
static FILE *buffered_stderr(void)
{
    static FILE *stream;
    if (!stream)
        stream = fdopen(STDERR_FILENO, "w");
    return stream ? stream : stderr;
}

/* Handles Hadoop's "reporter:counter:GROUP,NAME,N" and copies other lines to standard error. */
static void hear_line(trm_task *task, char *line, size_t len)
{
    static const char counter[] = "reporter:counter:";
    char *name = strchr(line, ','), *amount = strrchr(line, ',');
    if (strncmp(line, counter, sizeof counter - 1) == 0 && name && name < amount) {
        size_t name_len = (size_t)(amount - ++name);
        unsigned total = 0;
        for (const char *at = totals; *at; total++) {
            size_t this_len = strcspn(at, ",");
            if (this_len == name_len && memcmp(at, name, name_len) == 0) {
                fflush(buffered_stderr()); /* trm_add may not return */
                trm_add(task, total, strtod(amount + 1, NULL));
                return;
            }
            at += this_len + (at[this_len] != 0);
        }
    }
    fprintf(buffered_stderr(), "%.*s\n", (int)(len < INT_MAX ? len : INT_MAX), line);
}

static void take_words(trm_task *task, bool all)
{
    take_lines(task, &words, all, hear_line);
    if (words.searched >= PIPE_BYTES) /* a progress bar never ends its line */
        take_lines(task, &words, true, hear_line);
    fflush(buffered_stderr());
}

/* ---- The program --------------------------------------------------------------------------------------- */

/* Reads the available output into `into` and calls `use`. */
static int take(trm_task *task, int output, text *into, void (*use)(trm_task *task, bool all))
{
    if (!reserve(into, PIPE_BYTES + 1)) {
        fprintf(stderr, "no memory for a line of more than %zu bytes\n", into->end);
        return -1;
    }
    into->end += trm_program_take(&running, output, into->data + into->end, PIPE_BYTES);
    use(task, false);
    return 0;
}

/* Writes to the program. If it exited early, as head does, closes its input. */
static void give(const char **data, size_t *len)
{
    ssize_t wrote = write(running.fd[0], *data, *len);
    if (wrote < 0 && errno != EAGAIN && errno != EINTR)
        trm_program_close(&running.fd[0]);
    *data += wrote > 0 ? wrote : 0;
    *len -= wrote > 0 ? (size_t)wrote : 0;
}

/* Waits until the program takes or writes something. */
static int exchange(trm_task *task, const char **data, size_t *len)
{
    bool moves[3];
    trm_program_wait(&running, *len, moves);
    if (moves[0])
        give(data, len);
    if (moves[1] && take(task, 1, &from, take_output))
        return -1;
    return moves[2] ? take(task, 2, &words, take_words) : 0;
}

static int feed(trm_task *task, const char *data, size_t len)
{
    while (len && running.fd[0] >= 0)
        if (exchange(task, &data, &len))
            return -1;
    return 0;
}

static int flush(trm_task *task)
{
    int result = feed(task, to.data, to.end);
    to.end = 0;
    return result;
}

static int start(const trm_task *task)
{
    const char *command = scripts[task->reducing];
    const char *combiner = task->reducing || !combine[0] ? NULL : scripts[2];
    const char *script = combiner ? combined : task->reducing && sort_values ? sorted : command;
    const char *usual[] = {
        TRM_BASH, TRM_BASH_OPTION, "-c", script, script == command ? "bash" : command, combiner, NULL};
    const char *plain[] = {shell, "-c", script, command, combiner, NULL};
    const char *strict[] = {shell, "-o", "pipefail", "-c", script, command, combiner, NULL};
    const char **arguments = strcmp(shell, "bash") == 0 ? strict : plain;
    if (!shell[0])
        arguments = usual;
    signal(SIGPIPE, SIG_IGN); /* this process only: the program keeps SIGPIPE */
    int error = trm_program_begin(&running, (char **)(uintptr_t)arguments, true);
    if (error) {
        fprintf(stderr, "cannot start a process for '%s': %s\n", commands[task->reducing], strerror(error));
        return -1;
    }
    begun = true;
    fcntl(running.fd[0], F_SETFL, O_NONBLOCK);
    fcntl(running.fd[0], F_SETPIPE_SZ, PIPE_BYTES); /* if the host allows it */
    fcntl(running.fd[1], F_SETPIPE_SZ, PIPE_BYTES);
    return 0;
}

/* Cleans up after a failed attempt. */
static void abandon(void)
{
    if (running.pid) {
        trm_program_signal(&running, SIGKILL);
        trm_program_end(&running);
    }
    from.begin = from.end = words.begin = words.end = to.begin = to.end = 0;
    from.searched = words.searched = 0;
}

/* Explains the shell's special exit statuses. */
static const char *explain(int status)
{
    return status == 126   ? ": a program is not executable (try chmod +x)"
           : status == 127 ? ": a program was not found (write ./NAME for one in this directory)"
                           : "";
}

static int finish(trm_task *task)
{
    const char *none = "";
    size_t nothing = 0;
    if (!running.pid)
        return 0;
    if (flush(task))
        return -1;
    trm_program_close(&running.fd[0]);
    while (running.fd[1] >= 0 || running.fd[2] >= 0)
        if (exchange(task, &none, &nothing))
            return -1;
    take_output(task, true);
    take_words(task, true);
    const char *command = commands[task->reducing];
    int status = trm_program_end(&running);
    bool left = trm_program_kill_rest(&running, 0);
    if (!status && left && trm_program_lost_work(&running, shell[0] ? shell : TRM_BASH, command))
        return trm_fail(task, "'%.300s': " PROGRAM_REST_KILLED, command);
    if (!status && left)
        trm_warning(task, "'%.100s': " PROGRAM_HELPERS_KILLED " [background-killed]", command);
    if (!status)
        return 0;
    int number = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - 128;
    if (number == SIGTERM) /* no failure if all processes of the host get it, and this one is next */
        usleep(STOP_SPREAD_US);
    const char *of = (per_file || whole_files) && !paths && !task->reducing ? file : "";
    if (WIFSIGNALED(status))
        trm_fail(task, "%.400s%s'%.300s' was killed by signal %d (%s)%s", of, *of ? ": " : "", command,
                 WTERMSIG(status), strsignal(WTERMSIG(status)), trm_program_memory_note("; "));
    else
        trm_fail(task, "%.400s%s'%.300s' ended with status %d%s%s", of, *of ? ": " : "", command,
                 WEXITSTATUS(status), explain(WEXITSTATUS(status)), trm_program_memory_note("; "));
    return 1; /* a retry may succeed */
}

/* If the program has closed its input or died, collects its status now, before the task reads the remaining
 * records. */
static int go_on(trm_task *task)
{
    return running.pid && running.fd[0] < 0 ? finish(task) : 0;
}

/* ---- Configuring the job ----------------------------------------------------------------------------- */

/* A map task must not look at the files of --reduce, or they would count among its inputs. */
static uint64_t sum_task_files(bool reducing, bool by_content)
{
    const char *used[] = {commands[0], reducing ? commands[1] : "", commands[2]};
    return sum_files(used, by_content);
}

static uint64_t named_share;

uint64_t trm_private_named_share(void)
{
    return named_share;
}

/* Leaves out a --reduce command and the files that it names, so that they can be corrected. */
static uint64_t sum_maps(bool with_files)
{
    const char *texts[] = {map, combine, totals, shell[0] ? shell : "/bin/sh" /* as stored jobs have it */,
                           ready       ? reduce
                           : reduce[0] ? "command"
                                       : ""};
    uint64_t hash = with_files ? sum_task_files(false, true) : 0;
    hash = mix(mix(hash, &pairs, sizeof pairs), &per_file, sizeof per_file);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        hash = mix(hash, texts[i], strlen(texts[i]) + 1);
    return hash;
}

/* Buffers a line given in two parts, and flushes the buffer when it is full. */
static int put_line(trm_task *task, const void *first, size_t first_len, const void *rest, size_t rest_len)
{
    size_t ends = task->reducing ? !pairs : delimiter_len;
    size_t len = first_len + rest_len + ends;
    if (!reserve(&to, len)) {
        fprintf(stderr, "no memory for a line of %zu bytes\n", len);
        return -1;
    }
    char *line = to.data + to.end;
    memcpy(line, first, first_len);
    memcpy(line + first_len, rest, rest_len);
    memcpy(line + len - ends, task->reducing ? "\n" : delimiter, ends);
    to.end += len;
    return to.end < PIPE_BYTES ? 0 : flush(task);
}

static int feed_group(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    for (const trm_record *rest; running.fd[0] >= 0 && (rest = trm_next(values));) {
        uint32_t lens[] = {(uint32_t)key_len, (uint32_t)rest->len};
        if (pairs && put_line(task, lens, sizeof lens, "", 0))
            return -1;
        if (put_line(task, key, key_len, rest->data, rest->len))
            return -1;
    }
    return go_on(task);
}

[[gnu::destructor]] static void free_scripts(void)
{
    for (unsigned i = 0; i < sizeof scripts / sizeof scripts[0]; i++)
        free(scripts[i]);
}

static const char *configure(trm_job *job)
{
    static char names[TRM_TOTALS_MAX * 48];
    commands[0] = map;
    commands[1] = reduce;
    commands[2] = combine;
    record_bytes = job->in[0].bytes;
    whole_files = job->in[0].input == TRM_FILE;
    blocks = job->in[0].input == TRM_BLOCK;
    paths = job->in[0].input == TRM_PATH;
    if (per_task && (!paths || per_file))
        return "-p per-task needs --records path, and cannot be combined with -p per-file";
    per_file |= paths && !per_task;
    delimiter = job->in[0].end ? job->in[0].end : "\n";
    delimiter_len = job->in[0].bytes ? 0 : strlen(delimiter) + !delimiter[0];
    for (unsigned i = 0; i < sizeof ready_made / sizeof ready_made[0]; i++)
        if (strcmp(reduce, ready_made[i].name) == 0)
            ready = &ready_made[i];
    if (!map[0] && !reduce[0])
        return "it needs a command: --map, --reduce or both";
    if (combine[0] && (!map[0] || !reduce[0] || ready || pairs))
        return "--combine requires commands for both --map and --reduce";
    if (pairs && (!map[0] || (ready && ready != ready_made)))
        return "-p pairs requires --map, and the only built-in reduce that accepts pairs is count";
    if (sort_values && (!reduce[0] || ready || pairs))
        return "-p sort-values requires a command for --reduce, and lines instead of pairs";
    if (strlen(totals) >= sizeof names)
        return "there are too many totals";
    char *name = strtok(strcpy(names, totals), ",");
    for (unsigned i = 0; name; name = strtok(NULL, ",")) {
        if (i == TRM_TOTALS_MAX)
            return "there are too many totals";
        job->totals[i++] = name;
    }
    if (ready) {
        job->in[0].value = ready->value;
        job->in[0].fold = ready->fold;
        job->reduce = ready->value[1] ? write_mean : NULL;
        job->out[0].value = ready->value[1] ? "f" : NULL;
        commands[1] = "";
    } else if (reduce[0]) {
        job->reduce = feed_group;
        job->out[0].key = pairs ? NULL : "";
    } else if (!pairs) {
        job->key = "";
    }
    if (job->in[0].input == TRM_CSV || (ready && !map[0]))
        job->in[0].reading = TRM_READ_UTF16 | TRM_READ_MARKS;
    if (ready && !map[0] && job->in[0].input == TRM_CSV) {
        job->in[0].map = map_row;
        job->in[0].fields = ready == ready_made ? "1" : "1,2";
        job->in[0].reading = TRM_READ_TABLE | TRM_READ_NOTES | TRM_READ_CHOSEN;
    }
    if (pairs && !ready)
        job->out[0].format = TRM_PAIRS;
    for (unsigned i = 0; i < sizeof scripts / sizeof scripts[0]; i++) {
        free(scripts[i]);
        scripts[i] = shell[0] ? strdup(commands[i]) : trm_pipelines_guard(commands[i]);
        if (!scripts[i])
            return "no memory for the commands";
    }
    for (int reducing = 0; reducing < 2; reducing++) {
        files_stamp[reducing] = sum_task_files(reducing, false);
        files_content[reducing] = sum_task_files(reducing, true);
    }
    files = files_content[true];
    maps = sum_maps(true);
    named_share = maps - sum_maps(false);
    return NULL;
}

/* ---- Tasks ------------------------------------------------------------------------------------------ */

/* Hadoop Streaming passes its settings with '_' for '.', under their present and their former names. */
static void set_variables(trm_task *task)
{
    char number[TRM_NUMBER_BYTES], id[64];
    trm_write_u64(number, task->index);
    setenv("TRIREME_TASK", number, 1);
    setenv("mapreduce_task_partition", number, 1);
    setenv("mapred_task_partition", number, 1);
    setenv("mapreduce_task_ismap", task->reducing ? "false" : "true", 1);
    setenv("mapred_task_is_map", task->reducing ? "false" : "true", 1);
    trm_write_u64(number, reduce[0] ? trm_task_partitions(task) : 0);
    setenv("mapreduce_job_reduces", number, 1);
    setenv("mapred_reduce_tasks", number, 1);
    setenv("mapreduce_job_id", "job_trireme_0001", 1);
    setenv("mapred_job_id", "job_trireme_0001", 1);
    snprintf(id, sizeof id, "task_trireme_0001_%c_%06" PRIu64, task->reducing ? 'r' : 'm', task->index);
    setenv("mapreduce_task_id", id, 1);
    setenv("mapred_tip_id", id, 1);
    snprintf(id, sizeof id, "attempt_trireme_0001_%c_%06" PRIu64 "_0", task->reducing ? 'r' : 'm',
             task->index);
    setenv("mapreduce_task_attempt_id", id, 1);
    setenv("mapred_task_id", id, 1);
}

static int begin(trm_task *task)
{
    abandon();
    skips_headers = trm_private_has_rule(task, "repeated-header=skip");
    begun = awaits_first = warned_of_null = false;
    if (!commands[task->reducing][0])
        return 0;
    if (!trm_private_is_watched(task) &&
        sum_task_files(task->reducing, false) != files_stamp[task->reducing] && /* files may be large */
        sum_task_files(task->reducing, true) != files_content[task->reducing])
        return trm_fail(task,
                        "a file named in '%s' has changed since the job began: restore it, or start again "
                        "with --overwrite",
                        commands[task->reducing]);
    set_variables(task);
    if (task->joined && !reduce[0] && !first_columns && current_header(task))
        first_columns = strdup(current_header(task));
    return task->reducing ? start(task) : 0; /* a map needs the first record's path and header */
}

/* Keeps the current program, or starts a new one if each file gets its own or the columns differ. */
static int start_for(trm_task *task, const char *path)
{
    if (begun && !whole_files && !paths && strcmp(file, path) == 0)
        return 0;
    const char *header = current_header(task);
    if (header && record_bytes && strlen(header) != record_bytes) /* it would shift the records after it */
        trm_refuse_input(task,
                         "the header of input '%s' is binary: use --skip-bytes %zu in place of --header",
                         path, record_bytes);
    bool same = header ? columns && strcmp(columns, header) == 0 : !columns;
    bool goes_on = begun && !whole_files && !per_file && same;
    int result = goes_on ? 0 : finish(task);
    snprintf(file, sizeof file, "%s", path);
    if (goes_on || result)
        return result;
    if (per_file || whole_files) {
        setenv("TRIREME_FILE", file, 1);
        setenv("mapreduce_map_input_file", file, 1); /* Hadoop's names */
        setenv("map_input_file", file, 1);
    }
    free(columns);
    columns = header ? strdup(header) : NULL;
    awaits_first = columns && !pairs;
    repeats_columns =
        (task->index || begun) && columns && first_columns && strcmp(columns, first_columns) == 0;
    result = start(task);
    return result || !columns ? result : put_line(task, columns, strlen(columns), "", 0);
}

static int end(trm_task *task)
{
    int result = task->reducing || begun || !map[0] || per_file || whole_files ? 0 : start_for(task, "");
    return result ? result : finish(task);
}

static void emit_unless_header(trm_task *task, char *line, size_t len)
{
    size_t mark = len >= 3 && memcmp(line, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    size_t bare = len - mark - (len > mark && line[len - 1] == '\r');
    if (bare == input_header.len && memcmp(line + mark, input_header.data, bare) == 0)
        trm_warning(task,
                    "the input repeats its header \"%.80s\"; such lines were left out: --rule "
                    "repeated-header=keep makes them rows [note]",
                    line + mark);
    else
        emit_line(task, line, len);
}

/* A file's process ends within its record, so that a failure is blamed on the right file. */
static int map_path(trm_task *task, const trm_record *path)
{
    if (per_task && memchr(path->data, '\n', path->len))
        trm_refuse_input(task, "the name of input '%s' has a newline: rename it, or leave out -p per-task",
                         path->path);
    int result = start_for(task, path->path);
    if (!result && running.pid)
        result = put_line(task, path->data, path->len, "", 0);
    if (result)
        return result;
    return per_task ? go_on(task) : finish(task);
}

static int map_block(trm_task *task, const trm_record *block)
{
    bool complete = whole_files || (blocks && block->data[block->len - 1] == '\n');
    const trm_batch *schema = map[0] || !blocks ? NULL : trm_schema(task, 0);
    if (schema && ready)
        return fold_rows(task, block, schema->count);
    if (map[0] && paths)
        return map_path(task, block);
    if (!map[0]) {
        text lines = {.data = block->data, .end = block->len};
        const char *header = current_header(task);
        if (!schema && skips_headers && has_several_names(header)) {
            input_header = (trm_field){.data = header, .len = strcspn(header, "\r")};
            take_lines(task, &lines, true, emit_unless_header);
        } else {
            take_lines(task, &lines, true, emit_line);
        }
        return 0;
    }
    int result = start_for(task, block->path);
    if (result || !running.pid)
        return result;
    if (complete)
        result = flush(task) || feed(task, block->data, block->len) ? -1 : 0;
    else
        result = put_line(task, block->data, block->len, "", 0);
    return result ? result : go_on(task);
}

TRM_JOB(stream, .help = "runs programs in any language: trireme run --map COMMAND --reduce COMMAND",
        .setup = begin, .cleanup = end, .in = {{.map = map_block, .input = TRM_BLOCK}},
        .configure = configure);
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NAN);
