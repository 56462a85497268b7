/* The names that a job's tasks have made, also in attempts that were killed and left no list of uses.
 *
 *     DIR/created.ID    u64 keys; one host appends to it in one launch
 *     DIR/created.handed.ID, DIR/created.hidden.ID    likewise, for step_notes.h
 *     DIR/left.ID       the same, of the jobs that --overwrite has replaced
 *
 * DIR is the store, or STATE/trireme.versions for a job that has none. The files have no checksum and are not
 * synced, so a failure here is no error: a name that is lost counts as the user's. The functions block. */
#ifndef TRM_JOBS_REUSE_CREATED_NAMES_H
#define TRM_JOBS_REUSE_CREATED_NAMES_H

#include "jobs/model/spec.h"
#include "runtime/base/int_map.h"
#include "runtime/base/siphash.h"

#define TRM_CREATED_PREFIX "created."
#define TRM_LEFT_PREFIX "left."

/* Set the first three, and zero the rest. */
typedef struct trm_created_names {
    const trm_spec *spec;
    bool with_replaced_jobs;
    const char *kind; /* see step_notes.h; NULL: the files that have none */
    trm_int_map keys;
    trm_int_map read_bytes; /* by file */
    uint64_t newest_ns;     /* when a file was last written, by the file system's clock */
} trm_created_names;

/* Names are those of trm_use_file_name. */
static inline uint64_t trm_key_of_creation(const char *name)
{
    return trm_hash_text((trm_hash){0}, name).low | 1;
}

/* A task has changed a file that was there before, with this value (uses.h); 0: any. */
static inline uint64_t trm_key_of_change(const char *name, uint64_t value)
{
    return trm_hash_text((trm_hash){value, 1}, name).low | 1;
}

/* A task has written, in any way, a file that was there before. */
static inline uint64_t trm_key_of_writing(const char *name)
{
    return trm_hash_text((trm_hash){0, 5}, name).low | 1;
}

/* A task has removed a name from this directory that no task had made. */
static inline uint64_t trm_key_of_removal(const char *dir)
{
    return trm_hash_text((trm_hash){0, 2}, dir).low | 1;
}

/* The name was there at the first such removal from its directory. */
static inline uint64_t trm_key_of_presence(const char *name)
{
    return trm_hash_text((trm_hash){0, 3}, name).low | 1;
}

/* Reads the keys that are new. */
void trm_created_names_update(trm_created_names *self);
void trm_created_names_close(trm_created_names *self);

/* When the last file with the key was written, which tells the order of launches; 0: none has it. */
static inline uint64_t trm_created_names_time(const trm_created_names *self, uint64_t key)
{
    return trm_int_map_get(&self->keys, key);
}

static inline bool trm_created_names_have(const trm_created_names *self, uint64_t key)
{
    return trm_int_map_get(&self->keys, key);
}

#endif
