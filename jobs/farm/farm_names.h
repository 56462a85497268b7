/* The distinct names (jobs/commands/command_names.h) in one command of a farm. */
#ifndef TRM_JOBS_FARM_FARM_NAMES_H
#define TRM_JOBS_FARM_FARM_NAMES_H

#include "jobs/commands/command_names.h"
#include "jobs/queue/queue_list.h"

#define TRM_FARM_NAMES_MAX 64u

typedef struct trm_farm_name {
    uint64_t hash; /* of the path; never 0 */
    size_t offset; /* in `paths` */
    trm_name_use use;
    bool is_input;  /* as in trm_command_name */
    uint32_t state; /* for farm_stamps.h; 0: it has no stamp */
} trm_farm_name;

/* Zero it to begin. */
typedef struct trm_farm_names {
    unsigned count;
    trm_farm_name name[TRM_FARM_NAMES_MAX];
    trm_writer paths;
    trm_int_map programs; /* for the finder */
} trm_farm_names;

/* Replaces the names. Uses the environment, whose PATH must not change. Finds fewer without memory. */
void trm_farm_names_find(trm_farm_names *self, const trm_queue_command *command);
void trm_farm_names_close(trm_farm_names *self);

static inline const char *trm_farm_names_path(const trm_farm_names *self, const trm_farm_name *name)
{
    return (const char *)self->paths.data + name->offset;
}

#endif
