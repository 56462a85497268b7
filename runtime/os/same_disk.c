/* See same_disk.h. */
#include "runtime/os/same_disk.h"

#include "runtime/os/file_calls.h"

#include <stdlib.h>
#include <sys/stat.h>

static bool look_up(const char *path, struct stat *out)
{
    TRM_FILE_CALL("stat", path);
    return stat(path, out) == 0;
}

static void run(trm_work *work)
{
    trm_same_disk *self = (trm_same_disk *)work;
    struct stat one, other;
    if (look_up(self->one, &one) && look_up(self->other, &other))
        self->is_same = one.st_dev == other.st_dev;
}

static void destroy(trm_work *work)
{
    free(work);
}

trm_same_disk *trm_same_disk_create(const char *one, const char *other)
{
    trm_same_disk *self = malloc(sizeof *self);
    if (self)
        *self = (trm_same_disk){.work = {.run = run, .destroy = destroy}, .one = one, .other = other};
    return self;
}
