/* Finds the shared memory that Open MPI has made for this rank. See transport.h. */
#include "runtime/mpi/transport_mpi_self.h"

#include "runtime/host/machine.h"

#include <stdio.h>
#include <string.h>

static char segment[TRM_SEGMENT_BYTES]; /* "": none, or it is removed */

const char *trm_transport_mpi_segment(void)
{
    return segment;
}

/* Open MPI names a segment "vader_segment.HOST.USER.JOB.NUMBER" ("sm_segment.…" since version 5), where
 * NUMBER is the local rank. This process also maps the segments of the host's other ranks. */
static bool is_own_segment(const char *path)
{
    uint32_t number, count;
    char end[16];
    const char *name = strrchr(path, '/'), *dot = strrchr(path, '.');
    trm_machine_local_rank(&number, &count);
    snprintf(end, sizeof end, ".%u", number);
    return name && dot > name && strcmp(dot, end) == 0 &&
           (strncmp(name, "/vader_segment.", 15) == 0 || strncmp(name, "/sm_segment.", 12) == 0);
}

void trm_transport_mpi_find_segment(void)
{
    char line[TRM_SEGMENT_BYTES + 128];
    FILE *maps = fopen("/proc/self/maps", "re");
    while (maps && !segment[0] && fgets(line, sizeof line, maps)) {
        const char *path = strchr(line, '/');
        line[strcspn(line, "\n")] = 0;
        if (path && strlen(path) < sizeof segment && is_own_segment(path))
            memcpy(segment, path, strlen(path) + 1);
    }
    if (maps)
        fclose(maps);
}
