#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/farm_names.h"

#include "jobs/farm/farm_runs.h"
#include "runtime/os/file_calls.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define BETWEEN_COMMANDS "\n;|&()`"
#define BETWEEN_WORDS " \t<>" BETWEEN_COMMANDS
#define VALUE_PREFIX "_trm" /* of the variables that hold a script's arguments (cli/lists/farm_template.c)   \
                             */
#define PATH_BYTES 1024u
#define VARIABLE_BYTES 128u
#define PROGRAMS_MAX 4096u
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

typedef struct text {
    char is[PATH_BYTES];
    size_t len;
    bool is_unknown; /* it is too long, or only the shell knows it */
} text;

typedef enum role { PROGRAM, SCRIPT, ARGUMENT, DIRECTORY } role;

typedef struct walk {
    trm_farm_names *names;
    const char *value[TRM_FARM_NAMES_MAX];
    size_t values;
    role next;           /* of the next word */
    text dir, outer_dir; /* after a `cd`, with a slash; before the latest "(" */
} walk;

static void append(text *self, const char *bytes, size_t len)
{
    self->is_unknown |= len >= sizeof self->is - self->len;
    if (self->is_unknown)
        return;
    memcpy(self->is + self->len, bytes, len);
    self->len += len;
    self->is[self->len] = 0;
}

/* ---- Names ---- */

static text path_of(const walk *self, const char *name)
{
    text path = {.len = 0};
    if (name[0] != '/')
        path = self->dir;
    if (name[0] == '.' && name[1] == '/' && name[2] != '/')
        name += 2;
    append(&path, name, strlen(name));
    return path;
}

/* The system's files differ from host to host. */
static bool is_of_system(const char *path)
{
    static const char *const places[] = {"/usr/", "/bin/", "/sbin/", "/etc/", "/dev/", "/proc/", "/sys/"};
    if (strncmp(path, "/dev/shm/", 9) == 0)
        return false;
    for (size_t i = 0; i < COUNT(places) && path[0] == '/'; i++)
        if (strncmp(path, places[i], strlen(places[i])) == 0)
            return true;
    return false;
}

static void add(const walk *self, const char *name, trm_farm_use use)
{
    trm_farm_names *names = self->names;
    text path = path_of(self, name);
    bool is_operator = ispunct((unsigned char)name[0]) && !name[1];
    if (!name[0] || is_operator || path.is_unknown || is_of_system(path.is))
        return;
    trm_farm_name one = {trm_farm_text_hash(path.is) | 1, names->paths.len, use};
    for (trm_farm_name *known = names->name; known < names->name + names->count; known++) {
        if (known->hash != one.hash)
            continue;
        if (use > known->use)
            known->use = use;
        return;
    }
    trm_put_bytes(&names->paths, path.is, path.len + 1);
    if (names->count < TRM_FARM_NAMES_MAX && trm_writer_ok(&names->paths))
        names->name[names->count++] = one;
}

/* Returns `name` in the first directory of `dirs`. */
static text program_in(const char *dirs, const char *name)
{
    text path = {.len = 0};
    append(&path, dirs, strcspn(dirs, ":"));
    append(&path, "/", path.len > 0);
    append(&path, name, strlen(name));
    return path;
}

static size_t search(const char *dirs, const char *name)
{
    size_t at = 0;
    while (dirs[at]) {
        text path = program_in(dirs + at, name);
        TRM_FILE_CALL("examine", path.is);
        if (access(path.is, X_OK) == 0)
            break;
        at += strcspn(dirs + at, ":");
        at += dirs[at] == ':';
    }
    return at;
}

static void add_from_path(const walk *self, const char *name)
{
    trm_int_map *programs = &self->names->programs;
    const char *dirs = getenv("PATH");
    if (!dirs)
        return;
    uint64_t hash = trm_farm_text_hash(name) | 1, found = trm_int_map_get(programs, hash);
    if (!found) {
        found = search(dirs, name) + 1;
        if (programs->count < PROGRAMS_MAX)
            trm_int_map_put(programs, hash, found);
    }
    if (found <= strlen(dirs))
        add(self, program_in(dirs + found - 1, name).is, TRM_USE_READ);
}

/* Whether its first argument is a script or another program. A version may follow its name. */
static bool runs_its_argument(const char *program)
{
    static const char *const runners[] = {
        "sh",   "bash", "dash",    "ksh",   "zsh",     "csh",    "tcsh",    ".",    "source", "python",
        "perl", "ruby", "Rscript", "julia", "node",    "lua",    "octave",  "java", "awk",    "gawk",
        "env",  "exec", "nice",    "time",  "timeout", "mpirun", "mpiexec", "srun", "if",     "then",
        "elif", "else", "while",   "until", "do",      "!",      "{"};
    const char *slash = strrchr(program, '/'), *name = slash ? slash + 1 : program;
    size_t len = strcspn(name, "0123456789");
    for (size_t i = 0; i < COUNT(runners); i++)
        if (name[0] == runners[i][0] && strncmp(name, runners[i], len) == 0 && !runners[i][len])
            return !name[len + strspn(name + len, "0123456789.")];
    return false;
}

static void take_program(walk *self, const char *word)
{
    bool is_path = strchr(word, '/');
    if (is_path || self->next == SCRIPT)
        add(self, word, TRM_USE_READ);
    if (!is_path)
        add_from_path(self, word);
    self->next = runs_its_argument(word) ? SCRIPT : ARGUMENT;
    if (strcmp(word, "cd") == 0)
        self->next = DIRECTORY;
}

static void take_word(walk *self, const char *word)
{
    const char *equals = strchr(word, '=');
    if (equals)
        add(self, equals + 1, TRM_USE_UNKNOWN);
    if (self->next == SCRIPT && strcmp(word, "-") == 0) /* the script is on standard input */
        self->next = ARGUMENT;
    if (word[0] == '-')
        return;
    bool is_number = isdigit((unsigned char)word[0]) && strlen(word) <= strspn(word, "0123456789.") + 1;
    bool is_assignment = equals && equals == word + strcspn(word, "=/( {");
    if (self->next == DIRECTORY) {
        self->dir = path_of(self, word);
        append(&self->dir, "/", 1);
    } else if (self->next == ARGUMENT || is_number) {
        add(self, word, TRM_USE_UNKNOWN);
    } else if (!is_assignment) {
        take_program(self, word);
    }
}

/* ---- Scripts ---- */

static void append_variable(const walk *self, text *word, const char *name)
{
    const char *value = NULL;
    if (strncmp(name, VALUE_PREFIX, sizeof VALUE_PREFIX - 1) == 0) {
        size_t at = strtoul(name + sizeof VALUE_PREFIX - 1, NULL, 10) - 1;
        value = at < self->values ? self->value[at] : NULL;
    } else {
        value = getenv(name);
    }
    if (value)
        append(word, value, strlen(value));
    else
        word->is_unknown = true;
}

/* `at` follows a '$'. Returns the end of the reference. */
static const char *read_variable(const walk *self, text *word, const char *at)
{
    char name[VARIABLE_BYTES];
    size_t len = 0;
    bool is_braced = *at == '{';
    for (at += is_braced; (isalnum((unsigned char)*at) || *at == '_') && len + 1 < sizeof name; at++)
        name[len++] = *at;
    name[len] = 0;
    append_variable(self, word, name);
    if (is_braced && *at == '}')
        return at + 1;
    word->is_unknown |= is_braced;
    return at;
}

/* Returns the end of the word. */
static const char *read_word(const walk *self, text *word, const char *at)
{
    char quote = 0;
    if (at[0] == '~' && at[1] == '/') {
        append_variable(self, word, "HOME");
        at++;
    }
    while (*at && (quote || !strchr(BETWEEN_WORDS, *at))) {
        char byte = *at++;
        if (byte == quote)
            quote = 0;
        else if (!quote && (byte == '"' || byte == '\''))
            quote = byte;
        else if (quote != '\'' && byte == '$')
            at = read_variable(self, word, at);
        else if (quote != '\'' && byte == '\\' && *at)
            append(word, at++, 1);
        else
            append(word, &byte, 1);
    }
    return at;
}

static const char *take_redirection(const walk *self, const char *at)
{
    text word = {.len = 0};
    size_t len = strspn(at, "<>&| \t");
    const char *end = read_word(self, &word, at + len);
    bool is_descriptor = at[len - 1] == '&' && word.len == 1;
    if (!word.is_unknown && !is_descriptor)
        add(self, word.is, memchr(at, '>', len) ? TRM_USE_WRITTEN : TRM_USE_READ);
    return end;
}

static const char *take_script_word(walk *self, const char *at)
{
    text word = {.len = 0};
    at = read_word(self, &word, at);
    if (word.len == 1 && isdigit((unsigned char)word.is[0]) && *at == '>')
        return at;
    if (!word.is_unknown)
        take_word(self, word.is);
    else if (self->next == DIRECTORY)
        self->dir.is_unknown = true;
    else if (!strchr(word.is, '='))
        self->next = ARGUMENT;
    return at;
}

static void take_separator(walk *self, char byte)
{
    if (strchr(BETWEEN_COMMANDS, byte))
        self->next = PROGRAM;
    if (byte == '(')
        self->outer_dir = self->dir;
    if (byte == ')')
        self->dir = self->outer_dir;
    if (byte == ')' || byte == '`') /* a command may go on after a substitution */
        self->next = ARGUMENT;
}

static void take_script(walk *self, const char *at)
{
    while (*at) {
        if (*at == '#')
            at += strcspn(at, "\n");
        else if (*at == '<' || *at == '>')
            at = take_redirection(self, at);
        else if (strchr(BETWEEN_WORDS, *at))
            take_separator(self, *at++);
        else
            at = take_script_word(self, at);
    }
}

/* ---- Commands ---- */

static const char *after(const char *word)
{
    return word + strlen(word) + 1;
}

/* Returns SCRIPT of "SHELL [-o pipefail] -c SCRIPT sh VALUE…", or NULL. */
static const char *script_of(const trm_queue_command *command)
{
    if (command->words_count < 4)
        return NULL;
    const char *option = after(command->words);
    if (command->words_count >= 6 && strcmp(option, "-o") == 0)
        option = after(after(option));
    return strcmp(option, "-c") == 0 && strcmp(after(after(option)), "sh") == 0 ? after(option) : NULL;
}

void trm_farm_names_find(trm_farm_names *names, const trm_queue_command *command)
{
    walk self = {.names = names};
    const char *script = script_of(command), *end = command->words + command->words_bytes;
    names->count = 0;
    trm_writer_reset(&names->paths);
    if (!script) {
        for (const char *word = command->words; word < end; word = after(word))
            take_word(&self, word);
        return;
    }
    for (const char *at = after(after(script)); at < end && self.values < COUNT(self.value); at = after(at))
        self.value[self.values++] = at;
    take_script(&self, script);
}

void trm_farm_names_close(trm_farm_names *self)
{
    trm_writer_close(&self->paths);
    trm_int_map_close(&self->programs);
}
