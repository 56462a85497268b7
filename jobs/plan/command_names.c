#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/command_names.h"

#include "runtime/host/environment.h"
#include "runtime/os/file_calls.h"
#include "runtime/host/variables.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BETWEEN_WORDS " \t\n`;|&<>()="
#define BETWEEN_COMMANDS "\n`;|&()"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define NAME_BYTES 128u
#define ASSIGNMENTS_MAX 16u
#define MATCHES_MAX 64u /* a pattern with more is taken for the text of a program */

typedef struct walk {
    const trm_name_visitor *visitor;
    char *assigned[ASSIGNMENTS_MAX]; /* "NAME=VALUE", by the command itself */
    unsigned assignments;
    char outer_dir[PATH_MAX]; /* before the latest "(" */
    char dir[PATH_MAX];       /* where the command is at this word */
    bool has_moved;           /* by a `cd` */
    bool in_cd, in_tee;       /* the word is an argument of that command */
    bool is_module;           /* the word follows -m */
} walk;

/* Text of a bounded length. */
typedef struct path_text {
    char is[PATH_MAX];
    size_t len;
    bool too_long;
} path_text;

static void append(path_text *self, const char *text, size_t len)
{
    self->too_long |= len >= sizeof self->is - self->len;
    if (self->too_long)
        return;
    memcpy(self->is + self->len, text, len);
    self->len += len;
    self->is[self->len] = 0;
}

static const char *value_of(const walk *self, const char *name)
{
    char entry[NAME_BYTES + 1];
    for (unsigned i = self->assignments; i-- > 0;)
        if (trm_variable_is(self->assigned[i], name))
            return strchr(self->assigned[i], '=') + 1;
    if (strcmp(name, "PWD") == 0)
        return self->dir;
    const char *value = trm_environment_value(name);
    snprintf(entry, sizeof entry, "%s=", name);
    if (value && trm_variable_suits_ranks(entry))
        self->visitor->variable(self->visitor->context, name, value);
    return value;
}

/* `at` follows a '$'. Returns the end of the reference. */
static const char *expand_variable(const walk *self, path_text *out, const char *at)
{
    char name[NAME_BYTES];
    bool braced = *at == '{';
    at += braced;
    size_t len = strspn(at, NAME_CHARACTERS);
    snprintf(name, sizeof name, "%.*s", (int)len, at);
    const char *value = value_of(self, name);
    if (value)
        append(out, value, strlen(value));
    else if (braced && strncmp(at + len, ":-", 2) == 0)
        append(out, at + len + 2, strcspn(at + len + 2, "}"));
    else
        append(out, "$", 1); /* so that the rest is not taken for a path */
    const char *close = braced ? strchr(at, '}') : NULL;
    return close ? close + 1 : at + len;
}

static void expand(const walk *self, path_text *out, const char *word)
{
    const char *home = trm_environment_value("HOME");
    if (home && word[0] == '~' && (word[1] == '/' || !word[1])) {
        append(out, home, strlen(home));
        word++;
    }
    while (*word) {
        size_t len = strcspn(word, "$");
        append(out, word, len);
        word += len;
        if (*word)
            word = expand_variable(self, out, word + 1);
    }
}

static path_text place_in(const char *dir, size_t dir_len, const char *name)
{
    path_text path = {.len = 0};
    if (name[0] != '/' && dir_len) {
        append(&path, dir, dir_len);
        append(&path, "/", 1);
    }
    append(&path, name, strlen(name));
    if (path.too_long)
        path.is[0] = 0;
    return path;
}

static bool is_of_system(const char *path)
{
    static const char *const places[] = {"/usr/", "/bin/", "/sbin/", "/dev/", "/proc/", "/sys/"};
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
        if (strncmp(path, places[i], strlen(places[i])) == 0)
            return true;
    return false;
}

/* Returns whether there is such a file. */
static bool visit_file(const walk *self, const char *word, const char *path)
{
    struct stat about;
    char real[PATH_MAX];
    TRM_FILE_CALL("examine", path);
    if (stat(path, &about) || !S_ISREG(about.st_mode) || !realpath(path, real))
        return false;
    const char *suffix = strrchr(path, '.');
    bool is_log = suffix && strcmp(suffix, ".log") == 0;
    if (!is_log && !is_of_system(path) && !is_of_system(real))
        self->visitor->file(self->visitor->context, word, path, &about);
    return true;
}

static void search_path(const walk *self, const char *word, const char *name)
{
    for (const char *at = trm_environment_value("PATH"); at && *at;) {
        size_t len = strcspn(at, ":");
        if (visit_file(self, word, place_in(at, len, name).is))
            return;
        at += len + (at[len] != 0);
    }
}

static void visit_matches(const walk *self, const char *pattern)
{
    glob_t found;
    TRM_FILE_CALL("list", pattern);
    if (glob(pattern, 0, NULL, &found) == 0 && found.gl_pathc <= MATCHES_MAX)
        for (size_t i = 0; i < found.gl_pathc; i++)
            visit_file(self, found.gl_pathv[i], found.gl_pathv[i]);
    globfree(&found);
}

static void visit_word(walk *self, const char *word)
{
    path_text name = {.len = 0};
    expand(self, &name, word);
    if (name.too_long || !name.len)
        return;
    path_text path = place_in(self->dir, strlen(self->dir), name.is);
    if (self->in_cd) {
        memcpy(self->dir, path.is, sizeof self->dir);
        self->has_moved = true;
        return;
    }
    bool is_direct = !self->has_moved && strcmp(word, name.is) == 0;
    if (!is_direct && visit_file(self, word, path.is))
        return;
    if ((strstr(name.is, "*.") || strstr(name.is, "/*")) &&
        !strstr(name.is, ".*")) /* unlike a product or a regular expression */
        visit_matches(self, path.is);
    else if (!strchr(name.is, '/'))
        search_path(self, word, name.is);
}

/* As in `python3 -m tools.count`. */
static void visit_module(const walk *self, const char *module)
{
    static const char *const ends[] = {".py", "/__main__.py"};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        path_text name = {.len = 0};
        for (const char *at = module; *at; at++)
            append(&name, *at == '.' ? "/" : at, 1);
        append(&name, ends[i], strlen(ends[i]));
        visit_file(self, name.is, place_in(self->dir, strlen(self->dir), name.is).is);
    }
}

/* Copies a word without its quotes, and returns its end. Blanks in quotes belong to it only after a variable
 * or a slash, as in "$HOME/my scripts/x": other quoted text may be a command. */
static const char *read_word(path_text *word, const char *at)
{
    for (bool quoted = false; *at; at++) {
        bool is_kept = quoted && *at == ' ' && strpbrk(word->is, "$/");
        if (strncmp(at, "$(pwd)", 6) == 0) {
            append(word, "${PWD}", 6);
            at += 5;
        } else if (*at == '"' || *at == '\'') {
            quoted = !quoted;
        } else if (*at == '\\' && at[1]) {
            append(word, ++at, 1);
        } else if (is_kept || !strchr(BETWEEN_WORDS, *at)) {
            append(word, at, 1);
        } else {
            break;
        }
    }
    return at;
}

/* Whether the word follows a '>' anywhere in the command. */
static bool is_written(const char *command, const char *word)
{
    for (const char *at = command; (at = strchr(at, '>'));) {
        path_text target = {.len = 0};
        at = read_word(&target, at + strspn(at, ">|& \t"));
        if (strcmp(target.is, word) == 0)
            return true;
    }
    return false;
}

static void assign(walk *self, const char *name, const char *at)
{
    path_text word = {.len = 0}, value = {.len = 0};
    if (self->assignments == ASSIGNMENTS_MAX || !name[0] || name[strspn(name, NAME_CHARACTERS)])
        return;
    read_word(&word, at);
    expand(self, &value, word.is);
    if (asprintf(&self->assigned[self->assignments], "%s=%s", name, value.is) >= 0)
        self->assignments++;
}

static const char *pass_separators(walk *self, const char *at)
{
    for (; *at && strchr(BETWEEN_WORDS, *at); at++) {
        if (strchr(BETWEEN_COMMANDS, *at))
            self->in_cd = self->in_tee = false;
        if (*at == '(')
            memcpy(self->outer_dir, self->dir, sizeof self->dir);
        if (*at == ')' && self->outer_dir[0])
            memcpy(self->dir, self->outer_dir, sizeof self->dir);
    }
    return at;
}

void trm_command_names_visit(const char *command, const trm_name_visitor *visitor)
{
    walk self = {.visitor = visitor};
    if (!getcwd(self.dir, sizeof self.dir))
        strcpy(self.dir, ".");
    for (const char *at = command; *at;) {
        path_text word = {.len = 0};
        at = read_word(&word, pass_separators(&self, at));
        if (word.too_long || (self.in_cd && word.is[0] == '-'))
            continue;
        if (!self.in_tee && !is_written(command, word.is))
            visit_word(&self, word.is);
        if (*at == '=')
            assign(&self, word.is, at + 1);
        if (self.is_module)
            visit_module(&self, word.is);
        self.is_module = strcmp(word.is, "-m") == 0;
        self.in_cd = strcmp(word.is, "cd") == 0;
        self.in_tee |= strcmp(word.is, "tee") == 0;
    }
    for (unsigned i = 0; i < self.assignments; i++)
        free(self.assigned[i]);
}
