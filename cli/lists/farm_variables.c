#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_variables.h"

#include "jobs/commands/shell.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 128u

/* Bash sets these from a command's words, without their being named. */
static bool is_set_by_bash(const char *name, const char *command)
{
    static const char *const prefixes[] = {"BASH",   "COMP",     "REPLY", "MAPFILE",
                                           "OPTARG", "DIRSTACK", "OLDPWD"};
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return strcmp(name, "PWD") == 0 && (strstr(command, "cd") || strstr(command, "pushd"));
}

static bool may_assign_value(const char *command, const char *mention, size_t len)
{
    const char *after = mention + len, *before = mention > command ? mention - 1 : " ";
    bool follows_option = mention - command >= 2 && mention[-2] == '-'; /* printf -vNAME */
    if (strspn(after, SHELL_NAME) || (strchr("$" SHELL_NAME, *before) && !follows_option))
        return false;
    if (*before == '{')
        return *after != '}';
    return *after != '=' || !strchr(" \t\n;&", after[1 + strspn(after + 1, "-./" SHELL_NAME)]);
}

bool trm_farm_variable_is_fixed(const char *command, const char *reference, bool evaluates)
{
    char name[NAME_BYTES];
    bool has_braces = reference[1] == '{';
    const char *begin = reference + 1 + has_braces;
    size_t len = strspn(begin, SHELL_NAME);
    if (!isalpha((unsigned char)*begin) || len >= sizeof name || (has_braces && begin[len] != '}'))
        return false;
    snprintf(name, sizeof name, "%.*s", (int)len, begin);
    if (is_set_by_bash(name, command) || (evaluates && !getenv(name)))
        return false;
    for (const char *at = command; (at = strstr(at, name)); at++)
        if (may_assign_value(command, at, len))
            return false;
    return true;
}
