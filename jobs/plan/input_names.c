/* See input_names.h. */
#include "jobs/plan/input_names.h"

#include "jobs/model/names.h"

#include <string.h>

static bool begins_with(const char *name, const char *start)
{
    return strncmp(name, start, strlen(start)) == 0;
}

static bool ends_with(const char *name, size_t len, const char *end)
{
    size_t end_len = strlen(end);
    return len > end_len && memcmp(name + len - end_len, end, end_len) == 0;
}

/* Programs write under these suffixes and rename the file when it is complete. */
static bool is_unfinished(const char *name, size_t len)
{
    static const char *const ends[] = {".new",     ".tmp",       ".part",       ".partial",
                                       ".attempt", "._COPYING_", ".crdownload", ".filepart"};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        if (ends_with(name, len, ends[i]))
            return true;
    return false;
}

bool trm_input_is_unfinished(const char *name)
{
    return is_unfinished(name, strlen(name));
}

bool trm_input_is_hidden(const char *name)
{
    return name[0] == '.' || name[0] == '_';
}

bool trm_input_is_partition(const char *name)
{
    size_t len = strcspn(name, "=/");
    return len > 0 && name[len] == '=' && name[0] != '.' && !begins_with(name, "_tmp."); /* Hive's */
}

bool trm_input_is_bookkeeping(const char *name)
{
    static const char *const starts[] = {".", TRM_SUCCESS_NAME, "_started_", "_committed_", "_tmp."};
    static const char *const names[] = {"_metadata",  "_common_metadata", "_spark_metadata",
                                        "_delta_log", "_temporary",       "_logs",
                                        "_$folder$",  "__pycache__",      "__MACOSX"};
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
        if (begins_with(name, starts[i]))
            return true;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (begins_with(name, names[i]) && strcspn(name, "/") == strlen(names[i]))
            return true;
    return false;
}

/* A match that begins with '_' is skipped, as in a directory, unless the pattern's component also begins with
 * '_'. */
const char *trm_input_hidden_part(const char *pattern, const char *match)
{
    while (*pattern && *match) {
        bool is_data = trm_input_is_partition(match) && strchr(match, '/');
        if (match[0] == '_' && pattern[0] != '_' && !is_data)
            return match;
        pattern += strcspn(pattern, "/");
        pattern += strspn(pattern, "/");
        match += strcspn(match, "/");
        match += strspn(match, "/");
    }
    return NULL;
}

/* The private directory holds a job's log and other state. */
bool trm_input_is_private(const char *path)
{
    const char *last = strrchr(path, '/');
    return strstr(path, "/" TRM_STATE_DIR_NAME "/") || (last && strcmp(last + 1, TRM_STATE_DIR_NAME) == 0);
}
