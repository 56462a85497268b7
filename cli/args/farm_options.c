#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/farm_options.h"

#include "cli/args/arguments.h"
#include "cli/args/options.h"
#include "cli/args/options_implied.h"
#include "cli/args/trailing_options.h"
#include "jobs/model/options/params.h"
#include "jobs/plan/text_encoding.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define AT(field) offsetof(trm_farm_options, field)
#define OF_BOTH .taken_by = (TRM_IN_EACH | TRM_IN_SUBMIT)
#define PER_COMMAND_MAX 65536u

static trm_status add_source(trm_farm_options *self, trm_list_source source, trm_err *err)
{
    if (self->sources == TRM_FARM_SOURCES_MAX)
        return trm_err_set(err, TRM_EUSAGE, "there are more than %u lists of values", TRM_FARM_SOURCES_MAX);
    source.linked &= self->sources > 0;
    self->source[self->sources++] = source;
    return TRM_OK;
}

static trm_status take_file(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return add_source(target, (trm_list_source){.file = value}, err);
}

static trm_status take_header(void *target, const trm_option *option, const char *value, trm_err *err)
{
    ((trm_farm_options *)target)->header = true;
    return strcmp(value, ":") == 0
               ? TRM_OK
               : trm_err_set(err, TRM_EUSAGE,
                             "--header takes only ':', not '%.40s': write --header :", value);
}

static trm_status take_encoding(void *target, const trm_option *option, const char *value, trm_err *err)
{
    ((trm_farm_options *)target)->encoding = value;
    return trm_encoding_check(value, err);
}

static trm_status take_redo(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_farm_options *self = target;
    if (self->redos == TRM_FARM_REDOS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--redo can be given %u times: leave the rest to another run",
                           TRM_FARM_REDOS_MAX);
    self->redo[self->redos++] = value;
    return TRM_OK;
}

/* It has a row, because after a command an unknown option would become one of that command's arguments. */
static trm_status refuse_defaults(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_err_set(err, TRM_EUSAGE,
                       "--defaults no longer exists: leave it out, and check the commands with --dry-run");
}

static const trm_option table[] = {
    {'a', "arg-file", "FILE", take_file, 0, 0, 0,
     "Read a list of values from FILE, like :::: FILE. '-' is standard input.", OF_BOTH,
     .group = TRM_GROUP_INPUT, .is_common = true},
    {'0', "null", NULL, trm_option_flag, AT(null), 0, 0, "Values end with a zero byte, as from find -print0.",
     OF_BOTH, .group = TRM_GROUP_INPUT, .is_common = true},
    {'d', "delimiter", "TEXT", trm_option_string, AT(delimiter), 0, 0,
     "Values end with TEXT [a newline]. It may have \\t, \\n, \\r, \\0 and octal \\137.", OF_BOTH,
     .group = TRM_GROUP_INPUT},
    {'E', "eof", "VALUE", trm_option_string, AT(last_value), 0, 0, "A list ends before this value.", OF_BOTH,
     .group = TRM_GROUP_INPUT},
    {'r', "no-run-if-empty", NULL, trm_option_flag, AT(skip_empty), 0, 0,
     "Skip values that are empty or blank.", OF_BOTH, .group = TRM_GROUP_INPUT},
    {'C', "colsep", "REGEX", trm_option_string, AT(colsep), 0, 0,
     "Split each value into the columns {1}, {2} and so on.", OF_BOTH, .group = TRM_GROUP_INPUT,
     .is_common = true},
    {0, "csv", NULL, trm_option_flag, AT(csv), 0, 0,
     "Read files and standard input as CSV, with a row for each value. The separator is detected, or is the "
     "one character of --colsep.",
     OF_BOTH, .group = TRM_GROUP_INPUT, .is_common = true},
    {0, "encoding", "NAME", take_encoding, 0, 0, 0,
     "Convert the lists in files and standard input from this encoding to UTF-8, such as windows-1252. A "
     "byte order mark overrides it.",
     OF_BOTH, .group = TRM_GROUP_INPUT},
    {0, "header", ":", take_header, 0, 0, 0, "The first value of each list names its columns, for {name}.",
     OF_BOTH, .group = TRM_GROUP_INPUT, .is_common = true},
    {0, "link", NULL, trm_option_flag, AT(link), 0, 0,
     "Take the lists in step instead of every combination. Shorter ones start again.", OF_BOTH,
     .group = TRM_GROUP_INPUT},
    {'N', "max-replace-args", "N", trm_option_u32, AT(per_command), 0, PER_COMMAND_MAX,
     "Give N values to each command.", OF_BOTH, .group = TRM_GROUP_INPUT, .is_common = true},
    {'j', "jobs", "N", trm_option_string, AT(jobs), 0, 0,
     "Commands at a time on each host [one per core]. Also N%, +N and -N, relative to the processors.",
     .taken_by = TRM_IN_EACH, .remedy = {TRM_IN_SUBMIT, "give it to `trireme serve`"},
     .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "retries", "N", trm_option_u32, AT(tries), 0, UINT32_MAX, "Try a command up to N times in all [1].",
     OF_BOTH, .group = TRM_GROUP_FAILURES, .is_common = true},
    {0, "timeout", "TIME", trm_option_string, AT(timeout), 0, 0, "End a command after this time [no limit].",
     OF_BOTH, .group = TRM_GROUP_FAILURES, .is_common = true},
    {0, "halt", "WHEN", trm_option_string, AT(halt), 0, 0,
     "Stop early, as in now,fail=1 or soon,fail=10%. 'soon' lets running commands finish; success= and done= "
     "count other commands.",
     OF_BOTH, .group = TRM_GROUP_FAILURES, .is_common = true},
    {0, "shell", "PROGRAM", trm_option_string, AT(shell), 0, 0,
     "The shell that runs the commands [bash, where a failed stage fails its pipeline]. 'bash' gives plain "
     "pipefail.",
     OF_BOTH},
    {0, "tag", NULL, trm_option_flag, AT(tag), 0, 0, "Put the values and a TAB before each line of output.",
     OF_BOTH, .group = TRM_GROUP_OUTPUT, .is_common = true},
    {0, "results", "DIR", trm_option_string, AT(results), 0, 0,
     "Also write each command's output to DIR/1/VALUE/stdout and stderr as it ends.", .taken_by = TRM_IN_EACH,
     .group = TRM_GROUP_OUTPUT},
    {0, "redo", "VALUE", take_redo, 0, 0, 0, "Run the commands that have this value again. May be repeated.",
     .taken_by = TRM_IN_EACH, .remedy = {TRM_IN_SUBMIT, "use --again ID"}},
    {0, "redo-changed", NULL, trm_option_flag, AT(redoes_changed), 0, 0,
     "Run all commands again if a file has changed that all of them name, such as a script.",
     .taken_by = TRM_IN_EACH, .is_common = true},
    {0, "dry-run", NULL, trm_option_flag, AT(dry_run), 0, 0, "Print the commands instead of running them.",
     OF_BOTH, .is_common = true},
    {0, "finished", NULL, trm_option_flag, AT(finished), 0, 0,
     "Print the output so far of the farm in -o DIR, which may be running.", .taken_by = TRM_IN_EACH,
     .group = TRM_GROUP_OUTPUT},
    {'k', "keep-order", NULL, trm_option_flag, AT(keep_order), 0, 0,
     "Has no effect: the output is in order without it.", OF_BOTH, .group = TRM_GROUP_OUTPUT},
    {'I', "replace", "TEXT", trm_option_string, AT(mark[TRM_MARK_VALUE]), 0, 0, "Use TEXT in place of {}.",
     OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "extensionreplace", "TEXT", trm_option_string, AT(mark[TRM_MARK_STEM]), 0, 0,
     "Use TEXT in place of {.}.", OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "basenamereplace", "TEXT", trm_option_string, AT(mark[TRM_MARK_BASE]), 0, 0,
     "Use TEXT in place of {/}.", OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "dirnamereplace", "TEXT", trm_option_string, AT(mark[TRM_MARK_DIR]), 0, 0,
     "Use TEXT in place of {//}.", OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "basenameextensionreplace", "TEXT", trm_option_string, AT(mark[TRM_MARK_BASE_STEM]), 0, 0,
     "Use TEXT in place of {/.}.", OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "seqreplace", "TEXT", trm_option_string, AT(mark[TRM_MARK_NUMBER]), 0, 0, "Use TEXT in place of {#}.",
     OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "slotreplace", "TEXT", trm_option_string, AT(mark[TRM_MARK_SLOT]), 0, 0, "Use TEXT in place of {%}.",
     OF_BOTH, .group = TRM_GROUP_SPELLING},
    {0, "arg-sep", "TEXT", trm_option_string, AT(list_mark), 0, 0, "Use TEXT in place of :::.", OF_BOTH,
     .group = TRM_GROUP_SPELLING},
    {0, "arg-file-sep", "TEXT", trm_option_string, AT(file_mark), 0, 0, "Use TEXT in place of ::::.", OF_BOTH,
     .group = TRM_GROUP_SPELLING},
    {0, "dryrun", NULL, trm_option_flag, AT(dry_run), 0, 0, NULL, OF_BOTH},
    {0, "defaults", "RELEASE", refuse_defaults, 0, 0, 0, NULL, OF_BOTH},
};
static const trm_syntax syntax = {.options = table, .count = sizeof table / sizeof table[0]};

const trm_syntax *trm_farm_options_syntax(void)
{
    return &syntax;
}

/* ---- Telling options from the command ------------------------------------------------------------------ */

static bool looks_like_option(const char *word)
{
    return word[0] == '-' && word[1] && strcmp(word, "--") != 0;
}

/* Whether the next argument is the value of the last letter, as in -rkj 4. */
static bool letters_take_next(const trm_syntax *in, const char *letters)
{
    for (; *letters; letters++)
        for (const trm_option *option = in->options; option < in->options + in->count; option++)
            if (option->letter == *letters && option->argument)
                return option->argument[0] != '[' && !letters[1];
    return false;
}

/* Returns the option that `word` begins, or NULL, and how many arguments it takes up. */
static const trm_option *find(const trm_syntax *in, const char *word, int *words)
{
    for (size_t i = 0; i < in->count && looks_like_option(word); i++) {
        const trm_option *option = &in->options[i];
        size_t len = strlen(option->name);
        bool is_long = word[1] == '-';
        if (is_long ? strncmp(word + 2, option->name, len) != 0 || (word[2 + len] && word[2 + len] != '=')
                    : word[1] != option->letter)
            continue;
        if (is_long)
            *words = 1 + (option->argument && option->argument[0] != '[' && !word[2 + len]);
        else
            *words = 1 + letters_take_next(in, word + 1);
        return option;
    }
    return NULL;
}

bool trm_farm_option_is_known(const char *word)
{
    int words;
    return find(&syntax, word, &words) || find(trm_options_syntax(), word, &words);
}

static trm_status refuse_option(trm_farm_options *self, const char *word, trm_err *err)
{
    static const char *const replaced[] = {"--joblog", "--resume", "--retry-failed"};
    const char *remedy = "";
    for (size_t i = 0; i < sizeof replaced / sizeof replaced[0]; i++)
        if (strncmp(word, replaced[i], strlen(replaced[i])) == 0)
            remedy =
                ": with -o DIR, the log is in DIR/log, and the same command runs only what has not succeeded";
    self->unknown = word;
    return trm_err_set(err, TRM_EUSAGE, "the option %.60s is not supported%s", word, remedy);
}

/* 1: a list follows; 2: files follow; 0: neither. */
static int source_mark(const trm_farm_options *self, const char *word, bool *linked)
{
    const char *marks[] = {self->list_mark, self->file_mark};
    for (int i = 0; i < 2; i++) {
        size_t len = strlen(marks[i]);
        *linked = strncmp(word, marks[i], len) == 0 && strcmp(word + len, "+") == 0;
        if (*linked || strcmp(word, marks[i]) == 0)
            return i + 1;
    }
    return 0;
}

static int next_source(const trm_farm_options *self, int argc, char **argv, int at)
{
    while (at < argc && !source_mark(self, argv[at], &(bool){false}))
        at++;
    return at;
}

/* Takes the options from argv[*at] on. */
static trm_status take_options(trm_farm_options *self, int argc, char **argv, int *at, trm_err *err)
{
    trm_status status = TRM_OK;
    for (int words = 1; status == TRM_OK && *at < argc && looks_like_option(argv[*at]); *at += words) {
        bool own = find(&syntax, argv[*at], &words);
        const trm_option *of_run = own ? NULL : find(&self->others, argv[*at], &words);
        if (!own && !of_run)
            return refuse_option(self, argv[*at], err);
        if (*at + words > argc)
            return trm_err_set(err, TRM_EUSAGE, "%s needs a value", argv[*at]);
        if (own) {
            trm_syntax mine = trm_syntax_for(&syntax, self->others.command);
            status = trm_syntax_parse(&mine, self, words + 1, argv + *at - 1, err);
            continue;
        }
        char letter = argv[*at][1 + strspn(argv[*at] + 1, "qv")]; /* after the switches in -qn 4 */
        self->has_q |= argv[*at][1] == 'q';
        self->has_n |= letter == 'n';
        self->has_output |= of_run->letter == 'o' || letter == 'o';
        self->help |= of_run->letter == 'h';
        for (int i = 0; i < words; i++)
            self->run[self->run_count++] = argv[*at + i];
    }
    return status;
}

static bool options_follow(const trm_farm_options *self, const char *command, int end, char **argv, int at)
{
    bool has_output = false;
    if (at == end || !looks_like_option(argv[at]))
        return false;
    if (strpbrk(command, " \t\n{"))
        return true;
    for (int words = 1; at < end; at += words) {
        const trm_option *option = find(&syntax, argv[at], &words);
        if (!option && !(option = find(&self->others, argv[at], &words)))
            return false;
        if (!trm_option_may_trail(option, argv[at + words <= end ? at + words - 1 : at], self->mark[0]))
            return false;
        has_output |= option->letter == 'o';
    }
    return has_output;
}

/* Whether the shell would cut the word, or take it for other than one argument. Operators, variables and
 * patterns are quoted for the sake of that shell, as in `each cat {} '>' '$HOME/x'`. */
static bool needs_quotes(const char *word)
{
    const char *brace = strchr(word, '{');
    if (!word[0] || word[0] == '#' || strpbrk(word, " \t\n\"'\\`()"))
        return true;
    if (brace && !strstr(word, "{}") && (strchr(brace, ',') || strstr(brace, "..")))
        return true;
    return strpbrk(word + strspn(word, "0123456789|&;<>"), "|&;<>");
}

static trm_status join_command(trm_farm_options *self, char **words, int count, trm_err *err)
{
    size_t bytes = 1, len = 0;
    for (int i = 0; i < count; i++)
        bytes += strlen(words[i]) + 1;
    self->command = calloc(1, bytes);
    if (!self->command)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the command");
    for (int i = 0; i < count; i++) {
        if (i)
            self->command[len++] = ' ';
        memcpy(self->command + len, words[i], strlen(words[i]));
        len += strlen(words[i]);
        self->loses_quotes |= count > 1 && needs_quotes(words[i]);
    }
    return count && !len ? trm_err_set(err, TRM_EUSAGE, "the command is empty") : TRM_OK;
}

static trm_status take_sources(trm_farm_options *self, int argc, char **argv, int at, trm_err *err)
{
    trm_status status = TRM_OK;
    for (int end; at < argc && status == TRM_OK; at = end) {
        bool linked = false, files = source_mark(self, argv[at], &linked) == 2;
        end = next_source(self, argc, argv, ++at);
        if (!files)
            status = add_source(self, (trm_list_source){NULL, argv + at, (unsigned)(end - at), linked}, err);
        else if (at == end)
            status = trm_err_set(err, TRM_EUSAGE, "%s needs a file after it", argv[at - 1]);
        for (; files && at < end && status == TRM_OK; at++)
            status = add_source(self, (trm_list_source){.file = argv[at], .linked = linked}, err);
    }
    self->names_list = self->sources;
    return status == TRM_OK && !self->sources ? add_source(self, (trm_list_source){.file = "-"}, err)
                                              : status;
}

trm_status trm_farm_options_read(trm_farm_options *self, int argc, char **argv, trm_err *err)
{
    trm_syntax of_run = trm_syntax_for(trm_options_syntax(), TRM_IN_EACH);
    return trm_farm_options_read_with(self, &of_run, argc, argv, err);
}

trm_status trm_farm_options_read_with(trm_farm_options *self, const trm_syntax *others, int argc, char **argv,
                                      trm_err *err)
{
    *self = (trm_farm_options){.others = *others,
                               .mark = {"{}", "{.}", "{/}", "{//}", "{/.}", "{#}", "{%}"},
                               .list_mark = ":::",
                               .file_mark = "::::",
                               .per_command = UINT32_MAX};
    self->run = calloc((size_t)argc, sizeof *self->run);
    if (!self->run)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
    int at = 1;
    trm_status status = take_options(self, argc, argv, &at, err);
    if (status != TRM_OK || self->help)
        return status;
    status = trm_options_check_environment(err);
    if (status != TRM_OK)
        return status;
    at += at < argc && strcmp(argv[at], "--") == 0;
    int first = at, end = next_source(self, argc, argv, at), words = end - first;
    if (words && options_follow(self, argv[first], end, argv, first + 1)) {
        words = 1;
        at = first + 1;
        status = take_options(self, argc, argv, &at, err);
        end = next_source(self, argc, argv, at);
        if (status == TRM_OK && at < end)
            return trm_err_set(
                err, TRM_EUSAGE,
                "unexpected argument '%.80s': quote the whole command, or put all options before it",
                argv[at]);
    }
    self->first_word = first;
    self->words = words;
    if (status == TRM_OK)
        status = join_command(self, argv + first, words, err);
    return status == TRM_OK ? take_sources(self, argc, argv, end, err) : status;
}

void trm_farm_options_close(trm_farm_options *self)
{
    free(self->command);
    free(self->run);
}

/* ---- Values of options -----------------------------------------------------------------------------------
 */

/* Reads a whole number, or with '%' that share of `all`, rounded up. */
static bool read_share(const char *text, uint64_t all, uint64_t *out)
{
    char *end;
    double number = strtod(text, &end);
    bool share = strcmp(end, "%") == 0;
    if (text[0] < '0' || text[0] > '9' || !(number <= UINT32_MAX) ||
        (!share && (*end || number != (uint32_t)number)))
        return false;
    number = share ? number * (double)all / 100 : number;
    *out = (uint64_t)number + (number > (double)(uint64_t)number);
    return true;
}

trm_status trm_farm_halt_read(trm_queue_halt *out, const char *text, uint64_t commands, trm_err *err)
{
    static const char *const kinds[] = {"fail", "success", "done"};
    static const uint8_t counted[] = {TRM_HALT_ON_FAILURE, TRM_HALT_ON_SUCCESS,
                                      TRM_HALT_ON_FAILURE | TRM_HALT_ON_SUCCESS};
    *out = (trm_queue_halt){0};
    if (!text || strcmp(text, "never") == 0 || strcmp(text, "0") == 0)
        return TRM_OK;
    const char *spelt = strcmp(text, "1") == 0 ? "soon,fail=1" : strcmp(text, "2") == 0 ? "now,fail=1" : text;
    out->now = strncmp(spelt, "now,", 4) == 0;
    const char *rest = out->now ? spelt + 4 : strncmp(spelt, "soon,", 5) == 0 ? spelt + 5 : "";
    for (unsigned i = 0; i < 3; i++) {
        size_t len = strlen(kinds[i]);
        uint64_t count;
        if (strncmp(rest, kinds[i], len) != 0 || rest[len] != '=' ||
            !read_share(rest + len + 1, commands, &count))
            continue;
        out->on = counted[i];
        out->count = count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
        return TRM_OK;
    }
    return trm_err_set(err, TRM_EUSAGE,
                       "--halt '%.40s': write now or soon, a comma, and fail, success or done with a "
                       "number or a percentage, as in now,fail=1",
                       text);
}

unsigned trm_farm_processors(void)
{
    cpu_set_t set;
    return sched_getaffinity(0, sizeof set, &set) ? (unsigned)sysconf(_SC_NPROCESSORS_ONLN)
                                                  : (unsigned)CPU_COUNT(&set);
}

trm_status trm_farm_jobs_read(unsigned *out, const char *text, unsigned processors, trm_err *err)
{
    uint64_t number = 0;
    bool relative = text[0] == '+' || text[0] == '-';
    if (!read_share(text + relative, processors, &number))
        return trm_err_set(err, TRM_EUSAGE, "-j '%.40s': write a number, N%%, +N or -N", text);
    if (relative)
        number = text[0] == '+' ? processors + number : number < processors ? processors - number : 1;
    if (number > TRM_EXECUTORS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "-j %.40s: a host runs at most %u commands at a time", text,
                           TRM_EXECUTORS_MAX);
    *out = number ? (unsigned)number : TRM_EXECUTORS_MAX; /* 0: as many as possible */
    return TRM_OK;
}

trm_status trm_farm_timeout_read(uint64_t *out_ms, const char *text, trm_err *err)
{
    if (trm_parse_duration_ms(text, out_ms))
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "--timeout '%.40s': write a time such as 90, 1m30s, 2h or 1d%s", text,
                       strchr(text, '%') ? "; a percentage of the median is not supported" : "");
}
