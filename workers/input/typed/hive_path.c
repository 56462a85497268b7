/* See hive_path.h. */
#include "workers/input/typed/hive_path.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Decodes %2F and the like in place. Returns the new length. */
static size_t unescape(char *text)
{
    char *to = text;
    for (const char *at = text; *at; at++) {
        if (*at == '%' && isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2])) {
            *to++ = (char)strtol((char[]){at[1], at[2], 0}, NULL, 16);
            at += 2;
        } else {
            *to++ = *at;
        }
    }
    *to = 0;
    return (size_t)(to - text);
}

/* Returns false unless the directory is a further NAME=VALUE. */
static bool prepend(trm_hive_path *self, char *directory)
{
    char *value = strchr(directory, '=');
    if (!value || value == directory || self->count == TRM_HIVE_COLUMNS_MAX)
        return false;
    *value++ = 0;
    unescape(directory);
    for (size_t i = 0; i < self->count; i++)
        if (strcmp(self->name[i], directory) == 0)
            return false;
    if (strcmp(value, "__HIVE_DEFAULT_PARTITION__") == 0)
        *value = 0;
    memmove(self->name + 1, self->name, self->count * sizeof *self->name);
    memmove(self->value + 1, self->value, self->count * sizeof *self->value);
    self->name[0] = directory;
    self->value[0] = (trm_string){value, unescape(value)};
    self->count++;
    return true;
}

void trm_hive_path_parse(trm_hive_path *self, const char *path)
{
    unsigned skipped = 1; /* the file's own name, and then one directory for each ".." */
    bool is_far = false;
    self->count = self->far = 0;
    snprintf(self->text, sizeof self->text, "%s", path);
    for (char *name; (name = strrchr(self->text, '/'));) {
        *name++ = 0;
        if (!*name || strcmp(name, ".") == 0)
            continue;
        if (strcmp(name, "..") == 0)
            skipped++;
        else if (skipped)
            skipped--;
        else if (!prepend(self, name))
            is_far = true;
        else
            self->far += is_far;
    }
}
