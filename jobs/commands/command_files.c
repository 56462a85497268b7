#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/command_files.h"

#include "runtime/base/crc32c.h"
#include "runtime/host/environment.h"
#include "runtime/host/variables.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"

#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MATCHES_MAX 64u /* a pattern with more is taken for the text of a program */

typedef struct visit {
    trm_name_finder finder;
    const trm_name_visitor *visitor;
    trm_int_map written; /* by key_of a word */
} visit;

static uint64_t key_of(const char *word)
{
    size_t len = strlen(word);
    return (uint64_t)(len + 1) << 32 | trm_crc32c(0, word, len);
}

static const char *lookup(void *context, const char *variable)
{
    return trm_environment_value(variable);
}

static void take_variable(void *context, const char *name, const char *value)
{
    const visit *self = context;
    char entry[NAME_MAX];
    snprintf(entry, sizeof entry, "%s=", name);
    if (trm_variable_suits_ranks(entry))
        self->visitor->variable(self->visitor->context, name, value);
}

static void note_written(void *context, const trm_command_name *name)
{
    visit *self = context;
    if (name->use == TRM_NAME_WRITTEN)
        trm_int_map_put(&self->written, key_of(name->word), 1);
}

/* Returns whether there is such a file. */
static bool visit_file(const visit *self, const trm_command_name *name)
{
    struct stat about;
    char real[PATH_MAX];
    TRM_FILE_CALL("examine", name->path);
    if (trm_shared_stat(name->path, true, &about) || !S_ISREG(about.st_mode) || !realpath(name->path, real))
        return false;
    if (!trm_name_finder_skips(&self->finder, real))
        self->visitor->file(self->visitor->context, name, real, &about);
    return true;
}

static void visit_matches(const visit *self, trm_command_name name)
{
    glob_t found;
    TRM_FILE_CALL("list", name.path);
    name.is_direct = false;
    if (glob(name.path, 0, NULL, &found) == 0 && found.gl_pathc <= MATCHES_MAX) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            name.word = name.path = found.gl_pathv[i];
            visit_file(self, &name);
        }
    }
    globfree(&found);
}

static void take_name(void *context, const trm_command_name *name)
{
    const visit *self = context;
    if (trm_int_map_get(&self->written, key_of(name->word)))
        return;
    if (!visit_file(self, name) && name->is_pattern)
        visit_matches(self, *name);
}

static void refresh_name(void *done, const trm_command_name *name)
{
    trm_shared_refresh_above(done, name->path);
}

void trm_command_files_refresh(const char *command)
{
    char dir[PATH_MAX];
    trm_int_map done = {0};
    if (!getcwd(dir, sizeof dir))
        return;
    trm_name_finder finder = {
        .is_thorough = true, .directory = dir, .lookup = lookup, .found = refresh_name, .context = &done};
    trm_name_finder_read_script(&finder, command);
    trm_int_map_close(&done);
}

void trm_command_files_visit(const char *command, const trm_name_visitor *visitor)
{
    char dir[PATH_MAX];
    if (!getcwd(dir, sizeof dir))
        strcpy(dir, ".");
    visit self = {.visitor = visitor};
    self.finder = (trm_name_finder){
        .is_thorough = true, .directory = dir, .lookup = lookup, .found = note_written, .context = &self};
    trm_name_finder_read_script(&self.finder, command);
    self.finder.found = take_name;
    self.finder.variable = take_variable;
    trm_name_finder_read_script(&self.finder, command);
    trm_int_map_close(&self.written);
}
