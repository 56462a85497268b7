/* See publish_once.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/publish_once.h"

#include "runtime/os/file_calls.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static int write_new(const char *path, const trm_writer *content)
{
    FILE *file = fopen(path, "wxe");
    if (!file)
        return errno;
    int number = 0;
    if (fwrite(content->data, content->len, 1, file) != 1)
        number = errno;
    if (fclose(file) != 0)
        number = errno;
    return number;
}

int trm_publish_once(const char *run_store, const char *name, const trm_writer *content)
{
    char path[PATH_MAX], aside[PATH_MAX + 32];
    if (!trm_writer_ok(content))
        return ENOMEM;
    if (!content->len)
        return 0;
    if ((size_t)snprintf(path, sizeof path, "%s/%s", run_store, name) >= sizeof path)
        return ENAMETOOLONG;
    TRM_FILE_CALL("write", path);
    if (access(path, F_OK) == 0)
        return 0;
    snprintf(aside, sizeof aside, "%s.%d", path, (int)getpid());
    int number = write_new(aside, content);
    if (!number && link(aside, path) != 0 && errno != EEXIST)
        number = errno;
    unlink(aside);
    return number;
}
