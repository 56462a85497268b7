#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/command_names.h"

#include "jobs/commands/path_search.h"
#include "jobs/commands/shell_scope.h"
#include "runtime/base/fnv.h"

#include <ctype.h>
#include <stdlib.h>

#define DEPTH_MAX 8u       /* of subshells, and of commands within words */
#define INNER_MAX 1024u    /* commands within words, in all: a variable may hold itself */
#define DIRECTORIES_MAX 8u /* of a variable such as PYTHONPATH */
#define PROGRAMS_MAX 4096u
#define NOT_IN_PATH UINT64_MAX
#define COUNT(array) (sizeof(array) / sizeof(array)[0])

typedef enum role { ARGUMENT, PROGRAM, SCRIPT, DIRECTORY, OUTPUT, CODE, MODULE, JOINED_MODULE } role;
typedef enum language { OTHER, SHELL, PYTHON } language;

/* One shell on its way through a script. */
typedef struct walk {
    const trm_name_finder *finder;
    trm_shell_scope scope;
    unsigned depth;
    unsigned *inner_count, own_count; /* the former points to the latter of the outermost shell */
    role next;                        /* of the next word that is no option */
    language options;                 /* whose options may follow */
    bool may_be_skipped;              /* the command depends on a condition */
    bool has_branched;                /* so may all later commands */
    bool is_expanded;                 /* the script is the value of a word, not its spelling */
    unsigned first_assignment;        /* of the command */
} walk;

typedef struct word {
    const char *spelling; /* the `word` of a trm_command_name */
    bool may_be_code;     /* it has shell syntax in quotes */
    trm_shell_text value;
} word;

static void read_inner(walk *outer, const char *script, size_t len);
static bool read_subshell(const walk *outer, const char *script, size_t len);

/* ---- Names ---- */

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

bool trm_name_finder_skips(const trm_name_finder *self, const char *path)
{
    static const char *const places[] = {"/usr/", "/bin/", "/sbin/", "/dev/", "/proc/", "/sys/"};
    if (path[0] != '/' || begins_with(path, "/dev/shm/"))
        return false;
    for (size_t i = 0; i < COUNT(places); i++)
        if (begins_with(path, places[i]))
            return true;
    return !self->is_thorough && begins_with(path, "/etc/");
}

/* Completes `name`, whose path is still as the command gives it. */
static void report(const walk *self, trm_command_name name)
{
    trm_shell_text path;
    const char *given = name.path;
    bool is_operator = ispunct((unsigned char)given[0]) && !given[1];
    trm_shell_scope_locate(&self->scope, &path, given);
    if (!given[0] || is_operator || path.is_unknown || trm_name_finder_skips(self->finder, path.is))
        return;
    name.path = path.is;
    name.is_pattern = (strstr(given, "*.") || strstr(given, "/*")) && !strstr(given, ".*");
    name.is_intricate |= self->is_expanded || path.is_intricate || strchr(name.word, '=');
    self->finder->found(self->finder->context, &name);
    /* In `mkdir d && cd d && ../prog`, the long path does not exist yet. */
    if (!self->scope.has_moved || !trm_shell_text_shorten(&path) || !path.len)
        return;
    name.is_intricate = true;
    if (!trm_name_finder_skips(self->finder, path.is))
        self->finder->found(self->finder->context, &name);
}

/* Reports `file` in each of `dirs`, which has colons between them and may be NULL. */
static void report_in_each(const walk *self, const char *dirs, const char *file)
{
    for (unsigned i = 0; dirs && *dirs && i < DIRECTORIES_MAX; i++) {
        trm_shell_text path;
        size_t len = strcspn(dirs, ":");
        trm_shell_text_set(&path, "");
        trm_shell_text_append(&path, dirs, len);
        trm_shell_text_append(&path, "/", len > 0);
        trm_shell_text_append(&path, file, strlen(file));
        if (!path.is_unknown)
            report(self, (trm_command_name){
                             .word = file, .path = path.is, .use = TRM_NAME_READ, .is_intricate = true});
        dirs += len + (dirs[len] == ':');
    }
}

static uint64_t hash_of(const char *text)
{
    return trm_fnv(TRM_FNV_BASIS, text, strlen(text)) | 1;
}

static bool find_program(const trm_name_finder *finder, char path[PATH_MAX], const char *name)
{
    const char *dirs = finder->lookup(finder->context, "PATH");
    uint64_t known = 0; /* 1 plus the offset of its directory */
    if (finder->programs)
        known = trm_int_map_get(finder->programs, hash_of(name));
    if (!dirs)
        return false;
    if (known)
        return known - 1 <= strlen(dirs) && trm_path_search(path, dirs + known - 1, name, NULL);
    const char *dir =
        trm_path_search(path, dirs, name, finder->is_thorough ? trm_path_is_file : trm_path_is_program);
    known = NOT_IN_PATH;
    if (dir && !trm_name_finder_skips(finder, path))
        known = (uint64_t)(dir - dirs) + 1;
    if (finder->programs && finder->programs->count < PROGRAMS_MAX)
        trm_int_map_put(finder->programs, hash_of(name), known);
    return known != NOT_IN_PATH;
}

static bool is_file_here(const walk *self, const char *name)
{
    trm_shell_text path;
    trm_shell_scope_locate(&self->scope, &path, name);
    return !path.is_unknown && trm_path_is_file(path.is);
}

static void take_name(const walk *self, const word *one, trm_name_use use, role as)
{
    char path[PATH_MAX];
    bool is_thorough = self->finder->is_thorough, is_bare = !strchr(one->value.is, '/');
    trm_command_name name = {
        .word = one->spelling, .path = one->value.is, .use = use, .is_intricate = one->value.is_intricate};
    if (one->value.is_unknown)
        return;
    name.is_input = use == TRM_NAME_READ && as == ARGUMENT;
    name.is_direct = !self->scope.has_moved && strcmp(name.word, name.path) == 0;
    if (!is_bare || as != PROGRAM || is_thorough)
        report(self, name);
    if (is_bare && as == PROGRAM)
        report_in_each(self, trm_shell_scope_assigned(&self->scope, "PATH"), name.path);
    bool may_run = as != ARGUMENT || (is_thorough && use != TRM_NAME_WRITTEN);
    if (!is_bare || !may_run || !find_program(self->finder, path, name.path))
        return;
    name.is_intricate |= is_thorough && !name.is_direct && is_file_here(self, name.path);
    name.is_direct = false;
    name.path = path;
    report(self, name);
}

/* As in `python3 -m tools.count`. */
static void take_module(const walk *self, const word *module)
{
    static const char *const ends[] = {".py", "/__main__.py"};
    bool is_intricate = self->next == JOINED_MODULE || strcmp(module->spelling, module->value.is) != 0;
    const char *dirs = trm_shell_scope_assigned(&self->scope, "PYTHONPATH");
    if (!dirs)
        dirs = self->finder->lookup(self->finder->context, "PYTHONPATH");
    for (size_t i = 0; i < COUNT(ends); i++) {
        trm_shell_text file;
        trm_shell_text_copy(&file, &module->value);
        for (char *dot = file.is; (dot = strchr(dot, '.'));)
            *dot = '/';
        trm_shell_text_append(&file, ends[i], strlen(ends[i]));
        if (file.is_unknown)
            continue;
        report_in_each(self, dirs, file.is);
        report(self, (trm_command_name){.word = file.is,
                                        .path = file.is,
                                        .use = TRM_NAME_READ,
                                        .is_module = true,
                                        .is_intricate = is_intricate});
    }
}

/* As in --input=FILE and -Dconfig=main=FILE. */
static void take_settings(const walk *self, const word *whole)
{
    word rest;
    rest.spelling = whole->spelling;
    for (const char *at = whole->value.is; !whole->value.is_unknown && (at = strchr(at, '='));) {
        const char *equals = strchr(rest.spelling, '=');
        if (equals)
            rest.spelling = equals + 1;
        trm_shell_text_set(&rest.value, ++at);
        rest.value.is_intricate = whole->value.is_intricate || !equals;
        take_name(self, &rest, TRM_NAME_UNKNOWN, ARGUMENT);
        if (!self->finder->is_thorough)
            return;
    }
}

/* ---- The roles of words ---- */

typedef struct known_program {
    char name[10];
    role next;
    language options;
} known_program;

/* A version may follow the name. */
static known_program about_program(const char *path)
{
    static const known_program programs[] = {
        {"sh", SCRIPT, SHELL},        {"bash", SCRIPT, SHELL},     {"dash", SCRIPT, SHELL},
        {"ksh", SCRIPT, SHELL},       {"zsh", SCRIPT, SHELL},      {"csh", SCRIPT, SHELL},
        {"tcsh", SCRIPT, SHELL},      {"python", SCRIPT, PYTHON},  {"pypy", SCRIPT, PYTHON},
        {".", SCRIPT, OTHER},         {"source", SCRIPT, OTHER},   {"perl", SCRIPT, OTHER},
        {"ruby", SCRIPT, OTHER},      {"Rscript", SCRIPT, OTHER},  {"julia", SCRIPT, OTHER},
        {"node", SCRIPT, OTHER},      {"lua", SCRIPT, OTHER},      {"octave", SCRIPT, OTHER},
        {"java", SCRIPT, OTHER},      {"awk", SCRIPT, OTHER},      {"gawk", SCRIPT, OTHER},
        {"nice", SCRIPT, OTHER},      {"time", SCRIPT, OTHER},     {"timeout", SCRIPT, OTHER},
        {"mpirun", SCRIPT, OTHER},    {"mpiexec", SCRIPT, OTHER},  {"srun", SCRIPT, OTHER},
        {"env", PROGRAM, OTHER},      {"exec", PROGRAM, OTHER},    {"export", PROGRAM, OTHER},
        {"readonly", PROGRAM, OTHER}, {"local", PROGRAM, OTHER},   {"declare", PROGRAM, OTHER},
        {"command", PROGRAM, OTHER},  {"builtin", PROGRAM, OTHER}, {"if", PROGRAM, OTHER},
        {"then", PROGRAM, OTHER},     {"elif", PROGRAM, OTHER},    {"else", PROGRAM, OTHER},
        {"while", PROGRAM, OTHER},    {"until", PROGRAM, OTHER},   {"do", PROGRAM, OTHER},
        {"!", PROGRAM, OTHER},        {"{", PROGRAM, OTHER},       {"cd", DIRECTORY, OTHER},
        {"eval", PROGRAM, OTHER},     {"tee", OUTPUT, OTHER}};
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    size_t len = strcspn(name, "0123456789");
    for (const known_program *at = programs; at < programs + COUNT(programs); at++)
        if (name[0] == at->name[0] && strncmp(name, at->name, len) == 0 && !at->name[len] &&
            !name[len + strspn(name + len, "0123456789.")] && (at->next == SCRIPT || !name[len]))
            return *at;
    return (known_program){"", ARGUMENT, OTHER};
}

static void take_option(walk *self, const char *option)
{
    if (self->next == SCRIPT && !option[1]) /* the script is on standard input */
        self->next = ARGUMENT;
    else if (self->options == SHELL && option[1] != '-' && strchr(option, 'c'))
        self->next = CODE;
    else if ((self->options == PYTHON || self->finder->is_thorough) && strcmp(option, "-m") == 0)
        self->next = MODULE;
    else if (self->options == PYTHON && strcmp(option + 1 + strspn(option + 1, "BEIOPSbqsu"), "m") == 0)
        self->next = JOINED_MODULE; /* as in -um */
}

/* For assignments that may not hold for the next words, as in `D=d prog $D` and `test && D=d`. Stored farms
 * have followed the environment there, and stored jobs the assignment. */
static void doubt_assignments(walk *self)
{
    if (!self->finder->is_thorough)
        trm_shell_scope_doubt(&self->scope, self->first_assignment);
}

/* Takes a program or an argument. An argument may be a program too, as in `xargs sh -c …`. */
static void take_operand(walk *self, const word *one)
{
    const char *text = one->value.is;
    known_program program = about_program(text);
    bool is_number = isdigit((unsigned char)text[0]) && one->value.len <= strspn(text, "0123456789.") + 1;
    if (self->next == ARGUMENT || is_number) {
        take_name(self, one, TRM_NAME_UNKNOWN, ARGUMENT);
    } else {
        take_name(self, one, TRM_NAME_READ, self->next);
        self->next = program.next;
        doubt_assignments(self);
        self->has_branched |= strcmp(text, "then") == 0 || strcmp(text, "case") == 0;
    }
    if (self->finder->is_thorough && program.next == OUTPUT)
        self->next = OUTPUT;
    if (program.options != OTHER || (self->options == SHELL && strcmp(text, "pipefail") != 0))
        self->options = program.options;
}

static void read_value(walk *self, const word *code)
{
    bool was_expanded = self->is_expanded;
    self->is_expanded = true;
    read_inner(self, code->value.is, code->value.len);
    self->is_expanded = was_expanded;
}

/* Takes the argument of `sh -c`. Its spelling keeps what is known around a part that is not. */
static void take_code(walk *self, const word *code)
{
    if (!self->finder->is_thorough && !strpbrk(code->value.is, " /")) /* as in `grep bash -c FILE` */
        take_name(self, code, TRM_NAME_UNKNOWN, ARGUMENT);
    bool has_other_value = !code->value.is_unknown && strcmp(code->spelling, code->value.is) != 0;
    if (!has_other_value || self->finder->is_thorough)
        read_inner(self, code->spelling, strlen(code->spelling));
    if (has_other_value)
        read_value(self, code);
    self->next = ARGUMENT;
    self->options = OTHER;
}

static void take_word(walk *self, const word *one)
{
    const char *text = one->value.is;
    bool is_assignment = text[strcspn(text, "=/( {")] == '=';
    if (self->next == CODE && text[0] != '-') {
        take_code(self, one);
        return;
    }
    if (self->finder->is_thorough && one->may_be_code && self->next != OUTPUT)
        read_inner(self, one->spelling, strlen(one->spelling));
    if (self->next == PROGRAM && one->spelling[0] == '$' && strchr(text, ' ')) /* as after RUN='sh job.sh' */
        read_value(self, one);
    take_settings(self, one);
    if (self->finder->is_thorough && self->next != PROGRAM) /* as in `sudo D=d …` */
        trm_shell_scope_assign(&self->scope, &one->value, false);
    if (text[0] == '-') {
        take_option(self, text);
    } else if (self->next == DIRECTORY) {
        trm_shell_scope_enter(&self->scope, &one->value);
    } else if (self->next == OUTPUT) {
        take_name(self, one, TRM_NAME_WRITTEN, ARGUMENT);
    } else if (self->next == MODULE ||
               self->next == JOINED_MODULE) { /* or a file, as in `python3 fit.py -m model` */
        take_module(self, one);
        take_name(self, one, TRM_NAME_UNKNOWN, ARGUMENT);
        self->next = ARGUMENT;
    } else if (self->next == PROGRAM && is_assignment) {
        trm_shell_scope_assign(&self->scope, &one->value, true);
        if (self->may_be_skipped || self->has_branched)
            doubt_assignments(self);
    } else if (self->next == ARGUMENT || self->options != OTHER || !is_assignment) {
        take_operand(self, one);
    }
}

/* ---- Scripts ---- */

static bool is_intricate(const char *spelling, bool has_quoted_blank)
{
    if (strpbrk(spelling, "\t\n;&|<>()`'\"\\"))
        return true;
    return has_quoted_blank && strcspn(spelling, " ") < strcspn(spelling, "$/");
}

static bool may_hold_commands(const walk *self, const trm_word_part *part)
{
    if (part->kind == TRM_WORD_TEXT)
        return false;
    if (part->kind == TRM_WORD_COMMAND || (part->kind == TRM_WORD_SUM && self->finder->is_thorough))
        return true;
    return memchr(part->inner, '`', part->inner_len) || memmem(part->inner, part->inner_len, "$(", 2);
}

/* A variable loses its quotes too, as in ${D:-"d"}. */
static void spell(char *out, const trm_word_part *part)
{
    bool is_pwd = part->kind == TRM_WORD_COMMAND && begins_with(part->at, "$(pwd)");
    const char *text = is_pwd ? "${PWD}" : part->at;
    for (size_t i = 0; i < part->len; i++)
        if (part->kind != TRM_WORD_VARIABLE || !strchr("\"'", text[i]))
            *out++ = text[i];
    *out = 0;
}

/* `spelling` has room for the token and a NUL. */
static void read_word(walk *self, word *out, char *spelling, trm_word_parts *parts)
{
    bool has_quoted_blank = false;
    out->spelling = spelling;
    out->may_be_code = false;
    *spelling = 0;
    trm_shell_text_set(&out->value, "");
    for (trm_word_part part; trm_word_parts_next(parts, &part); spelling += strlen(spelling)) {
        spell(spelling, &part);
        trm_shell_scope_expand(&self->scope, &out->value, &part);
        if (part.kind == TRM_WORD_COMMAND && part.at[0] == '$')
            read_subshell(self, part.inner, part.inner_len);
        else if (may_hold_commands(self, &part))
            read_inner(self, part.inner, part.inner_len);
        if (part.kind == TRM_WORD_TEXT && part.is_quoted) {
            out->may_be_code |= strpbrk(spelling, SHELL_BETWEEN "$`~'\"") != NULL;
            has_quoted_blank |= strchr(spelling, ' ') && part.at[-1] != '\\';
        }
    }
    out->value.is_intricate |= is_intricate(out->spelling, has_quoted_blank);
}

static void take_token(walk *self, const trm_tokenizer *tokens, const trm_token *token)
{
    word one;
    trm_word_parts parts;
    char *spelling = malloc(token->len + 1);
    if (!spelling)
        return;
    trm_word_parts_init(&parts, tokens, token);
    read_word(self, &one, spelling, &parts);
    if (token->kind == TRM_TOKEN_WORD)
        take_word(self, &one);
    else if (token->kind == TRM_TOKEN_INPUT)
        take_name(self, &one, TRM_NAME_READ, ARGUMENT);
    else
        take_name(self, &one, TRM_NAME_WRITTEN, ARGUMENT);
    free(spelling);
}

static void begin_command(walk *self, bool may_be_skipped)
{
    self->next = PROGRAM;
    self->options = OTHER;
    self->first_assignment = self->scope.assignments;
    self->may_be_skipped = may_be_skipped;
}

static void begin_walk(walk *self, const trm_name_finder *finder, const walk *outer)
{
    self->finder = finder;
    self->has_branched = false;
    self->is_expanded = outer && outer->is_expanded;
    self->depth = self->own_count = 0;
    self->inner_count = &self->own_count;
    if (outer) {
        self->depth = outer->depth + 1;
        self->inner_count = outer->inner_count;
    }
    trm_shell_scope_init(&self->scope, finder, outer ? &outer->scope : NULL);
    begin_command(self, false);
}

/* Reads to the end of the text, or of the parentheses that the shell `is_enclosed` in. Returns whether there
 * was a `cd`. */
static bool read_shell(const trm_name_finder *finder, const walk *outer, trm_tokenizer *tokens,
                       bool is_enclosed)
{
    walk self;
    begin_walk(&self, finder, outer);
    for (trm_token token; trm_tokenizer_next(tokens, &token);) {
        if (token.kind == TRM_TOKEN_CLOSE && is_enclosed)
            break;
        if (token.kind < TRM_TOKEN_NO_FILE)
            take_token(&self, tokens, &token);
        else if (token.kind == TRM_TOKEN_DOCUMENT)
            read_inner(&self, token.at, token.len);
        else if (token.kind == TRM_TOKEN_OPEN && self.depth < DEPTH_MAX)
            self.scope.has_moved |= read_shell(finder, &self, tokens, true);
        else if (token.kind >= TRM_TOKEN_END)
            begin_command(&self, token.kind == TRM_TOKEN_CONDITION);
        if (trm_token_is(&token, "(") && begins_with(token.at, "()")) /* a function's body follows */
            begin_command(&self, false);
    }
    trm_shell_scope_close(&self.scope);
    return self.scope.has_moved;
}

/* Returns whether there was a `cd`, in the script or before it. */
static bool read_subshell(const walk *outer, const char *script, size_t len)
{
    if (outer->depth >= DEPTH_MAX || ++*outer->inner_count > INNER_MAX)
        return false;
    char *copy = strndup(script, len);
    if (!copy)
        return false;
    bool has_moved = read_shell(outer->finder, outer, &(trm_tokenizer){.at = copy, .extended = true}, false);
    free(copy);
    return has_moved;
}

/* For a script without parentheses around it. Stored jobs took its `cd` for one of the outer shell, and so
 * missed the names after it. */
static void read_inner(walk *outer, const char *script, size_t len)
{
    if (read_subshell(outer, script, len) && memmem(script, len, "cd", 2))
        outer->scope.dir.is_intricate = true;
}

void trm_name_finder_read_script(const trm_name_finder *self, const char *script)
{
    read_shell(self, NULL, &(trm_tokenizer){.at = script, .extended = true}, false);
}

void trm_name_finder_read_words(const trm_name_finder *self, const char *words, size_t bytes)
{
    walk direct;
    word one;
    one.may_be_code = false;
    begin_walk(&direct, self, NULL);
    for (const char *at = words; at < words + bytes; at += strlen(at) + 1) {
        one.spelling = at;
        trm_shell_text_set(&one.value, at);
        take_word(&direct, &one);
    }
    trm_shell_scope_close(&direct.scope);
}
