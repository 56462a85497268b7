#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/shell_scope.h"

#include "runtime/host/variables.h"
#include "runtime/os/file_calls.h"

#include <stdlib.h>
#include <unistd.h>

#define NAME_BYTES 128u

void trm_shell_text_append(trm_shell_text *self, const char *bytes, size_t len)
{
    self->is_unknown |= len >= sizeof self->is - self->len;
    if (self->is_unknown)
        return;
    memcpy(self->is + self->len, bytes, len);
    self->len += len;
    self->is[self->len] = 0;
}

/* NULL is a value that only the shell knows. */
static void append_value(trm_shell_text *self, const char *value)
{
    if (value)
        trm_shell_text_append(self, value, strlen(value));
    else
        self->is_unknown = true;
}

void trm_shell_text_set(trm_shell_text *self, const char *text)
{
    self->len = 0;
    self->is[0] = 0;
    self->is_unknown = self->is_intricate = false;
    append_value(self, text);
}

void trm_shell_text_copy(trm_shell_text *self, const trm_shell_text *from)
{
    memcpy(self, from, offsetof(trm_shell_text, is) + from->len + 1);
}

bool trm_shell_text_shorten(trm_shell_text *self)
{
    size_t before = self->len;
    for (char *up = self->is; (up = strstr(up, "/../"));) {
        char *name = up, *rest = up + strlen("/../");
        while (name > self->is && name[-1] != '/')
            name--;
        if (name + strspn(name, ".") == up) {
            up++;
            continue;
        }
        memmove(name, rest, strlen(rest) + 1);
        self->len -= (size_t)(rest - name);
        up = self->is;
    }
    return self->len < before;
}

void trm_shell_scope_init(trm_shell_scope *self, const trm_name_finder *finder, const trm_shell_scope *outer)
{
    self->finder = finder;
    self->outer = outer;
    self->assignments = 0;
    self->has_moved = outer && outer->has_moved;
    trm_shell_text_set(&self->dir, "");
    if (outer) {
        trm_shell_text_copy(&self->dir, &outer->dir);
    } else if (finder->directory) {
        append_value(&self->dir, finder->directory);
        append_value(&self->dir, "/");
    }
}

void trm_shell_scope_close(trm_shell_scope *self)
{
    for (unsigned i = 0; i < self->assignments; i++)
        free(self->assigned[i].entry);
}

/* ---- The directory ---- */

void trm_shell_scope_locate(const trm_shell_scope *self, trm_shell_text *out, const char *name)
{
    if (name[0] == '/') {
        trm_shell_text_set(out, name);
        return;
    }
    if (!self->finder->directory && name[0] == '.' && name[1] == '/' && name[2] != '/')
        name += 2;
    trm_shell_text_copy(out, &self->dir);
    append_value(out, name);
}

void trm_shell_scope_enter(trm_shell_scope *self, const trm_shell_text *dir)
{
    trm_shell_text path;
    trm_shell_scope_locate(self, &path, dir->is);
    if (path.len)
        append_value(&path, "/");
    path.is_unknown |= dir->is_unknown;
    path.is_intricate |= dir->is_intricate;
    trm_shell_text_copy(&self->dir, &path);
    self->has_moved = true;
}

static void append_directory(const trm_shell_scope *self, trm_shell_text *word)
{
    word->is_unknown |= self->dir.is_unknown;
    word->is_intricate |= self->dir.is_intricate;
    if (self->dir.is[0] != '/') {
        TRM_FILE_CALL("examine", ".");
        char *start = get_current_dir_name(); /* like a shell, it believes $PWD only if that is true */
        append_value(word, start);
        trm_shell_text_append(word, "/", self->dir.len > 0);
        free(start);
    }
    if (self->dir.len)
        trm_shell_text_append(word, self->dir.is, self->dir.len - 1);
}

/* ---- Variables ---- */

/* Copies the name that `text` begins with, and returns its length; 0 if there is none or it is too long. */
static size_t copy_name(char name[NAME_BYTES], const char *text, size_t text_len)
{
    size_t len = strspn(text, SHELL_NAME);
    if (len > text_len || len >= NAME_BYTES)
        len = 0;
    memcpy(name, text, len);
    name[len] = 0;
    return len;
}

static bool is_set(const trm_shell_scope *self, const char *name)
{
    for (const trm_shell_scope *scope = self; scope; scope = scope->outer)
        for (unsigned i = 0; i < scope->assignments; i++)
            if (trm_variable_is(scope->assigned[i].entry, name))
                return true;
    return self->finder->lookup(self->finder->context, name) != NULL;
}

void trm_shell_scope_assign(trm_shell_scope *self, const trm_shell_text *word, bool certain)
{
    char name[NAME_BYTES];
    size_t len = copy_name(name, word->is, word->len);
    if (!len || word->is[len] != '=' || self->assignments == TRM_SHELL_ASSIGNMENTS_MAX)
        return;
    char *entry = strdup(word->is);
    if (!entry)
        return;
    self->assigned[self->assignments].entry = entry;
    self->assigned[self->assignments].is_unknown = word->is_unknown || (!certain && is_set(self, name));
    self->assigned[self->assignments++].is_intricate = word->is_intricate || strchr(entry + len + 1, '=');
}

void trm_shell_scope_doubt(trm_shell_scope *self, unsigned first)
{
    char name[NAME_BYTES];
    for (unsigned i = first; i < self->assignments; i++) {
        copy_name(name, self->assigned[i].entry, NAME_BYTES);
        self->assigned[i].is_unknown |= self->finder->lookup(self->finder->context, name) != NULL;
    }
}

const char *trm_shell_scope_assigned(const trm_shell_scope *self, const char *name)
{
    for (const trm_shell_scope *scope = self; scope; scope = scope->outer)
        for (unsigned i = scope->assignments; i-- > 0;)
            if (trm_variable_is(scope->assigned[i].entry, name))
                return scope->assigned[i].entry + strlen(name) + 1;
    return NULL;
}

/* After an assignment of an unknown value, as in D=$(realpath $D), the best guess is the value before. */
static const char *value_of(const trm_shell_scope *self, trm_shell_text *word, const char *name)
{
    const trm_name_finder *finder = self->finder;
    for (const trm_shell_scope *scope = self; scope; scope = scope->outer) {
        for (unsigned i = scope->assignments; i-- > 0;) {
            if (!trm_variable_is(scope->assigned[i].entry, name))
                continue;
            word->is_intricate |= scope->assigned[i].is_intricate || scope->assigned[i].is_unknown;
            if (!scope->assigned[i].is_unknown)
                return scope->assigned[i].entry + strlen(name) + 1;
        }
    }
    const char *value = finder->lookup(finder->context, name);
    if (value && finder->variable)
        finder->variable(finder->context, name, value);
    return value;
}

/* With any operator but :- the best guess is the whole value, as in ${D:?} and ${D%/}. */
static void append_variable(const trm_shell_scope *self, trm_shell_text *word, const trm_word_part *part)
{
    char name[NAME_BYTES];
    size_t len = copy_name(name, part->inner, part->inner_len);
    if (strcmp(name, "PWD") == 0) {
        append_directory(self, word);
        return;
    }
    const char *value = value_of(self, word, name);
    bool has_default = len + 2 <= part->inner_len && strncmp(part->inner + len, ":-", 2) == 0;
    if (!has_default || (value && value[0])) {
        append_value(word, value);
        return;
    }
    word->is_intricate |= value != NULL;
    for (size_t i = len + 2; i < part->inner_len; i++)
        if (!strchr("\"'", part->inner[i]))
            trm_shell_text_append(word, part->inner + i, 1);
}

static void append_text(const trm_shell_scope *self, trm_shell_text *word, const trm_word_part *part)
{
    const char *at = part->at, *end = at + part->len, *tilde = memchr(at, '~', part->len);
    if (tilde && !part->is_quoted && (tilde + 1 == end || tilde[1] == '/')) {
        trm_shell_text_append(word, at, (size_t)(tilde - at));
        at = tilde;
        if (!word->len || word->is[word->len - 1] == '=') {
            append_value(word, self->finder->lookup(self->finder->context, "HOME"));
            at++;
        }
    }
    trm_shell_text_append(word, at, (size_t)(end - at));
}

void trm_shell_scope_expand(const trm_shell_scope *self, trm_shell_text *word, const trm_word_part *part)
{
    if (part->kind == TRM_WORD_TEXT)
        append_text(self, word, part);
    else if (part->kind == TRM_WORD_VARIABLE)
        append_variable(self, word, part);
    else if (part->kind == TRM_WORD_COMMAND && part->inner_len == 3 && memcmp(part->inner, "pwd", 3) == 0)
        append_directory(self, word);
    else
        word->is_unknown = true;
}
