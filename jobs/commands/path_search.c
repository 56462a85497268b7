#include "jobs/commands/path_search.h"

#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool trm_path_is_file(const char *path)
{
    struct stat about;
    TRM_FILE_CALL("examine", path);
    return trm_shared_stat(path, true, &about) == 0 && S_ISREG(about.st_mode);
}

bool trm_path_is_program(const char *path)
{
    TRM_FILE_CALL("examine", path);
    return access(path, X_OK) == 0 && trm_path_is_file(path);
}

bool trm_path_begins_with(const char *dirs, const char *dir)
{
    return dirs && dir && strncmp(dirs, dir, strlen(dir)) == 0 && dirs[strlen(dir)] == ':';
}

const char *trm_path_search(char out[PATH_MAX], const char *dirs, const char *name,
                            bool (*fits)(const char *path))
{
    if (trm_path_begins_with(dirs, getenv(TRM_WRAPPERS_VARIABLE)))
        dirs += strcspn(dirs, ":") + 1;
    for (;;) {
        size_t len = strcspn(dirs, ":");
        int wrote = snprintf(out, PATH_MAX, "%.*s%s%s", (int)len, dirs, len ? "/" : "", name);
        if (wrote < PATH_MAX && (!fits || fits(out)))
            return dirs;
        if (!dirs[len])
            return NULL;
        dirs += len + 1;
    }
}
