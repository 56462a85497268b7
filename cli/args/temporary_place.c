#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/temporary_place.h"

#include "jobs/protocol/launched.h"
#include "launcher/mpirun.h"
#include "runtime/os/fs.h"
#include "runtime/host/machine.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define AMPLE_BYTES (8ull << 30)

static uint64_t free_bytes(const char *dir)
{
    struct statvfs about;
    if (statvfs(dir, &about))
        return 0;
    return (uint64_t)about.f_bavail * about.f_frsize;
}

static bool is_outside(const char *dir, const char *here)
{
    char inner[PATH_MAX], outer[PATH_MAX];
    if (!realpath(dir, inner) || !realpath(here, outer))
        return false;
    size_t len = strlen(outer);
    return strncmp(inner, outer, len) != 0 || (inner[len] && inner[len] != '/');
}

static bool is_suitable(const char *dir, const char *here)
{
    uint64_t room;
    if (access(dir, W_OK) || !is_outside(dir, here))
        return false;
    if (trm_fs_posix_is_memory(dir, &room) && !trm_fs_posix_is_memory(here, &room))
        return false;
    room = free_bytes(dir);
    return room >= AMPLE_BYTES || room >= free_bytes(here) / 2;
}

static bool has_ranks_elsewhere(const trm_options *options)
{
    uint32_t number, ranks_here;
    if (trm_launched_as(options->ranks) == TRM_LAUNCHED_ALONE)
        return false;
    trm_machine_local_rank(&number, &ranks_here);
    return ranks_here != trm_launched_count();
}

const char *trm_temporary_place(const trm_options *options, const char *here)
{
    const char *places[] = {options->spec.scratch_dir, "/var/tmp", "/tmp"};
    trm_options without_ranks = *options; /* -n alone starts them all on this host */
    without_ranks.ranks = 0;
    if (!trm_mpirun_wants_one_host(&without_ranks) || has_ranks_elsewhere(options))
        return here;
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
        if (is_suitable(places[i], here))
            return places[i];
    return here;
}
