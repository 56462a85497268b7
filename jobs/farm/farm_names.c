#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/farm_names.h"

#include "jobs/farm/farm_submissions.h"

#include <stdlib.h>

/* A script begins by moving its arguments to variables (cli/lists/farm_template.c). */
#define VALUE_PREFIX "_trm"
#define PROLOGUE_END "; set --; "

typedef struct search {
    trm_farm_names *names;
    const char *value[TRM_FARM_NAMES_MAX];
    size_t values;
} search;

static const char *lookup(void *context, const char *variable)
{
    const search *self = context;
    if (strncmp(variable, VALUE_PREFIX, sizeof VALUE_PREFIX - 1) != 0)
        return getenv(variable);
    size_t at = strtoul(variable + sizeof VALUE_PREFIX - 1, NULL, 10) - 1;
    return at < self->values ? self->value[at] : NULL;
}

static void add(void *context, const trm_command_name *name)
{
    trm_farm_names *names = ((search *)context)->names;
    trm_farm_name one = {trm_farm_text_hash(name->path) | 1, names->paths.len, name->use, name->is_input, 0};
    for (trm_farm_name *known = names->name; known < names->name + names->count; known++) {
        if (known->hash != one.hash)
            continue;
        if (one.use > known->use)
            known->use = one.use;
        return;
    }
    trm_put_bytes(&names->paths, name->path, strlen(name->path) + 1);
    if (names->count < TRM_FARM_NAMES_MAX && trm_writer_ok(&names->paths))
        names->name[names->count++] = one;
}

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
    search self = {.names = names};
    const trm_name_finder finder = {
        .programs = &names->programs, .lookup = lookup, .found = add, .context = &self};
    const char *script = script_of(command), *end = command->words + command->words_bytes;
    names->count = 0;
    trm_writer_reset(&names->paths);
    if (!script) {
        trm_name_finder_read_words(&finder, command->words, command->words_bytes);
        return;
    }
    for (const char *at = after(after(script)); at < end && self.values < TRM_FARM_NAMES_MAX; at = after(at))
        self.value[self.values++] = at;
    const char *prologue_end = strstr(script, PROLOGUE_END);
    if (self.values && prologue_end)
        script = prologue_end + strlen(PROLOGUE_END);
    trm_name_finder_read_script(&finder, script);
}

void trm_farm_names_close(trm_farm_names *self)
{
    trm_writer_close(&self->paths);
    trm_int_map_close(&self->programs);
}
