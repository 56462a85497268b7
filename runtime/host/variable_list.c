/* See variable_list.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/variable_list.h"

#include <assert.h>
#include <stdlib.h>

void trm_variable_list_put(trm_writer *out, const char *variable)
{
    trm_put_bytes(out, variable, strlen(variable) + 1);
}

char **trm_variable_list_create(const void *bytes, size_t len)
{
    const char *text = bytes;
    if (len && text[len - 1])
        return NULL;
    size_t count = 0;
    for (size_t at = 0; at < len; at += strlen(text + at) + 1)
        count++;
    char **list = calloc(1, (count + 1) * sizeof *list + len);
    if (!list || !len)
        return list;
    char *copy = memcpy(list + count + 1, text, len);
    size_t at = 0;
    for (size_t i = 0; i < count; i++) {
        list[i] = copy + at;
        at += strlen(list[i]) + 1;
    }
    assert(at == len);
    return list;
}

static bool has_entry(char *const *list, const char *entry)
{
    for (; *list; list++)
        if (strcmp(*list, entry) == 0)
            return true;
    return false;
}

static const char *find_missing(char *const *entries, char *const *in)
{
    for (; *entries; entries++)
        if (!has_entry(in, *entries))
            return *entries;
    return NULL;
}

const char *trm_variable_list_difference(char *const *self, char *const *other)
{
    /* Most lists are equal, and in the same order. */
    while (*self && *other && strcmp(*self, *other) == 0) {
        self++;
        other++;
    }
    const char *missing = find_missing(self, other);
    if (missing)
        return missing;
    return find_missing(other, self);
}
