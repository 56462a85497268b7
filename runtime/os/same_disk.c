/* See same_disk.h. */
#include "runtime/os/same_disk.h"

#include <stdlib.h>
#include <sys/stat.h>

static void run(trm_work *work)
{
    trm_same_disk *self = (trm_same_disk *)work;
    struct stat one, other;
    if (stat(self->one, &one) == 0 && stat(self->other, &other) == 0)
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
