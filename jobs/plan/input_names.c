/* See input_names.h. */
#include "jobs/plan/input_names.h"

#include "jobs/model/names.h"

#include <string.h>

static bool ends_with(const char *name, const char *end)
{
    size_t len = strlen(name), end_len = strlen(end);
    return len > end_len && strcmp(name + len - end_len, end) == 0;
}

/* Programs write under these suffixes and rename the file when it is complete. */
bool trm_input_is_unfinished(const char *name)
{
    static const char *const ends[] = {".new",     ".tmp",       ".part",       ".partial",
                                       ".attempt", "._COPYING_", ".crdownload", ".filepart"};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        if (ends_with(name, ends[i]))
            return true;
    return false;
}

bool trm_input_is_hidden(const char *name)
{
    return name[0] == '.' || name[0] == '_';
}

/* A match that begins with '_' is skipped, as in a directory, unless the pattern's component also begins with
 * '_'. */
bool trm_input_is_hidden_match(const char *pattern, const char *match)
{
    while (*pattern && *match) {
        if (match[0] == '_' && pattern[0] != '_')
            return true;
        pattern += strcspn(pattern, "/");
        pattern += strspn(pattern, "/");
        match += strcspn(match, "/");
        match += strspn(match, "/");
    }
    return false;
}

/* The private directory holds a job's log and other state. */
bool trm_input_is_private(const char *path)
{
    const char *last = strrchr(path, '/');
    return strstr(path, "/" TRM_STATE_DIR_NAME "/") || (last && strcmp(last + 1, TRM_STATE_DIR_NAME) == 0);
}
