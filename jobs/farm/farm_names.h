/* Finds the words of a farm's command that may name its scripts and input files. Unlike command_names.h of
 * jobs/plan it runs for every command, so it makes no file call, except once per program to search PATH. */
#ifndef TRM_JOBS_FARM_FARM_NAMES_H
#define TRM_JOBS_FARM_FARM_NAMES_H

#include "jobs/queue/queue_list.h"
#include "runtime/base/int_map.h"

#define TRM_FARM_NAMES_MAX 64u

/* Of several mentions, the highest counts. */
typedef enum trm_farm_use {
    TRM_USE_READ,    /* a program, a script, or after < */
    TRM_USE_UNKNOWN, /* any other word */
    TRM_USE_WRITTEN  /* after > */
} trm_farm_use;

typedef struct trm_farm_name {
    uint64_t hash; /* of the path; never 0 */
    size_t offset; /* in `paths` */
    trm_farm_use use;
} trm_farm_name;

/* Zero it to begin. */
typedef struct trm_farm_names {
    unsigned count;
    trm_farm_name name[TRM_FARM_NAMES_MAX];
    trm_writer paths;
    trm_int_map programs; /* by the hash of a name: 1 plus the offset of its directory in PATH */
} trm_farm_names;

/* Replaces the names. Uses the environment, whose PATH must not change. Finds fewer without memory. */
void trm_farm_names_find(trm_farm_names *self, const trm_queue_command *command);
void trm_farm_names_close(trm_farm_names *self);

static inline const char *trm_farm_names_path(const trm_farm_names *self, const trm_farm_name *name)
{
    return (const char *)self->paths.data + name->offset;
}

#endif
