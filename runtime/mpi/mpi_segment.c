/* Finds the shared memory that Open MPI has made for this rank. See transport.h. */
#include "runtime/mpi/transport_mpi_self.h"

#include "runtime/host/machine.h"
#include "runtime/os/process_maps.h"

#include <stdio.h>
#include <string.h>

static char segment[TRM_SEGMENT_BYTES]; /* "": none, or it is removed */

const char *trm_transport_mpi_segment(void)
{
    return segment;
}

/* Open MPI names a segment "vader_segment.HOST.USER.JOB.NUMBER" ("sm_segment.…" since version 5), where
 * NUMBER is the local rank. This process also maps the segments of the host's other ranks. */
static bool is_own_segment(const trm_mapping *file, const void *unused)
{
    const char *path = file->path;
    uint32_t number, count;
    char end[16];
    const char *name = strrchr(path, '/'), *dot = strrchr(path, '.');
    trm_machine_local_rank(&number, &count);
    snprintf(end, sizeof end, ".%u", number);
    return !file->is_removed && dot > name && strcmp(dot, end) == 0 &&
           (strncmp(name, "/vader_segment.", 15) == 0 || strncmp(name, "/sm_segment.", 12) == 0);
}

void trm_transport_mpi_find_segment(void)
{
    trm_mapping file;
    if (!segment[0] && trm_mapping_find(&file, 0, is_own_segment, NULL) && strlen(file.path) < sizeof segment)
        memcpy(segment, file.path, strlen(file.path) + 1);
}
