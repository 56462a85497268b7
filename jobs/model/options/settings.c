/* See settings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/options/settings.h"

#include "runtime/base/crc32c.h"

#include <ctype.h>
#include <stdlib.h>

#define NAME_BYTES 72u
#define VALUE_BYTES 101u
#define DIFFERENCES_MAX 3u /* in one message */
#define HIDDEN "…"

/* A command's arguments may hold a password. */
static bool may_be_secret(const char *name, const char *value)
{
    bool is_command = !strcmp(name, "--map") || !strcmp(name, "--combine") || !strcmp(name, "--reduce");
    return is_command && strchr(value, ' ');
}

static void show_value(char out[VALUE_BYTES], const char *name, const char *value)
{
    size_t len = strlen(value);
    bool is_shown = len < VALUE_BYTES - strlen("''") && !may_be_secret(name, value);
    for (size_t i = 0; is_shown && i < len; i++)
        is_shown = !iscntrl((unsigned char)value[i]);
    if (!is_shown)
        snprintf(out, VALUE_BYTES, HIDDEN "%08x", trm_crc32c(0, value, len));
    else if (!len || strpbrk(value, " ,;<>"))
        snprintf(out, VALUE_BYTES, "'%s'", value);
    else
        snprintf(out, VALUE_BYTES, "%s", value);
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line ? line + 1 : line;
}

/* Joins the values of the lines that are named like `like`. Returns the first such line, or NULL. */
static const char *find_values(char out[TRM_SETTINGS_BYTES], const char *settings, const char *like)
{
    const char *first = NULL;
    size_t name_len = strcspn(like, "=\n"), used = 0;
    snprintf(out, TRM_SETTINGS_BYTES, "not given");
    for (const char *line = settings; line && *line && used < TRM_SETTINGS_BYTES; line = next_line(line)) {
        if (strncmp(line, like, name_len) != 0 || line[name_len] != '=')
            continue;
        const char *value = line + name_len + 1;
        used += (size_t)snprintf(out + used, TRM_SETTINGS_BYTES - used, "%s%.*s", first ? ", " : "",
                                 (int)strcspn(value, "\n"), value);
        if (!first)
            first = line;
    }
    return first;
}

/* The terms are added, so that only the order of one option's own values counts. */
static uint64_t hash_line(const char *settings, const char *line)
{
    char earlier[TRM_SETTINGS_BYTES];
    find_values(earlier, settings, line);
    uint64_t crc = trm_crc32c(trm_crc32c(0, earlier, strlen(earlier)), line, strlen(line));
    return (crc + 1) * (crc + 0x9e3779b97f4a7c15u); /* a CRC is linear, so swapped values could cancel */
}

bool trm_settings_add(trm_spec *spec, const char *option, const char *value, bool is_frozen)
{
    char name[NAME_BYTES], shown[VALUE_BYTES], line[NAME_BYTES + VALUE_BYTES + 1];
    snprintf(name, sizeof name, "--%s", option);
    if (value && strcmp(option, "param") == 0) {
        int name_len = (int)strcspn(value, "=");
        snprintf(name, sizeof name, "-p %.*s", name_len, value);
        value = value[name_len] ? value + name_len + 1 : "true";
    }
    for (char *at; (at = strchr(name, '_'));)
        *at = '-';
    show_value(shown, name, value ? value : "given");
    size_t len = (size_t)snprintf(line, sizeof line, "%s=%s\n", name, shown);
    size_t used = spec->settings ? strlen(spec->settings) : 0;
    if (!is_frozen)
        spec->settings_hash += hash_line(spec->settings, line);
    if (used + len >= TRM_SETTINGS_BYTES)
        return true;
    char *grown = realloc(spec->settings, used + len + 1);
    if (!grown)
        return false;
    memcpy(grown + used, line, len + 1);
    spec->settings = grown;
    return true;
}

/* Appends to `said` if the option of `line` differs, and this is its first line in the two. */
static bool say_difference(trm_err *said, const char *then, const char *now, const char *line)
{
    char was[TRM_SETTINGS_BYTES], is[TRM_SETTINGS_BYTES];
    const char *first_then = find_values(was, then, line), *first_now = find_values(is, now, line);
    if (line != (first_then ? first_then : first_now) || strcmp(was, is) == 0)
        return false;
    const trm_err before = *said;
    const char *joint = *before.text ? "; " : "";
    int name_len = (int)strcspn(line, "=");
    bool is_param = strncmp(line, "-p ", strlen("-p ")) == 0; /* it may be a token, and a log is shared */
    if (!first_then)
        trm_err_set(said, TRM_EOUTPUT, "%s%s%.*s was not given before", before.text, joint, name_len, line);
    else if (!first_now && is_param)
        trm_err_set(said, TRM_EOUTPUT, "%s%s%.*s was given before", before.text, joint, name_len, line);
    else if (is_param || strstr(was, HIDDEN) || strstr(is, HIDDEN) ||
             strlen(was) + strlen(is) > 2ul * VALUE_BYTES)
        trm_err_set(said, TRM_EOUTPUT, "%s%s%.*s has changed", before.text, joint, name_len, line);
    else
        trm_err_set(said, TRM_EOUTPUT, "%s%s%.*s was %s and is now %s", before.text, joint, name_len, line,
                    was, is);
    return true;
}

bool trm_settings_differ(const char *then, const char *now, trm_err *err)
{
    const char *both[] = {then, now};
    trm_err said = {0};
    unsigned count = 0;
    for (size_t i = 0; i < 2; i++)
        for (const char *line = both[i]; line && *line && count < DIFFERENCES_MAX; line = next_line(line))
            count += say_difference(&said, then, now, line);
    if (count)
        trm_err_pass(err, TRM_EOUTPUT, &said);
    return count;
}
