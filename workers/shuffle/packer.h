/* A work item that packs files of this host (run_pack.h), or removes a pack. It touches only what it owns, so
 * its submitter may detach it. */
#ifndef TRM_WORKERS_SHUFFLE_PACKER_H
#define TRM_WORKERS_SHUFFLE_PACKER_H

#include "runtime/os/background.h"
#include "workers/runs/run_pack.h"
#include "workers/shuffle/fetch.h"

#define TRM_PACKER_SOURCES_MAX 256u
#define TRM_PACKER_TRIAL_SOURCES 8u /* if none of the first so many can be packed, the rest are not tried */

typedef struct trm_packer_source {
    uint32_t path_at, members_at, members; /* places in the packer's arrays, and a count */
    trm_status
        status; /* TRM_OK: it is in the pack; TRM_AGAIN: it did not fit any more; else it stays as it is */
} trm_packer_source;

typedef struct trm_packer {
    trm_work work;
    trm_fs *fs;
    uint32_t first, last;
    size_t budget;
    uint64_t source_bytes_max;
    uint64_t inputs_to_come;   /* the pack must leave space for this many more like its members; 0 at first */
    trm_writer paths, members; /* NUL-terminated; of trm_pack_member */
    trm_packer_source sources[TRM_PACKER_SOURCES_MAX];
    uint32_t count;
    trm_status status; /* TRM_OK: the pack is written; TRM_EOF: too few sources, or too little space */
    char path[TRM_FETCH_PATH_BYTES];
} trm_packer;

/* Prepares a pack of partitions [first, last) at `path`. Returns NULL if memory runs out. */
trm_packer *trm_packer_create(trm_fs *fs, const char *path, uint32_t first, uint32_t last, size_t budget,
                              uint64_t source_bytes_max);
/* Adds a source, and then its members in increasing order of task. If memory runs out, the work fails. */
void trm_packer_source_add(trm_packer *self, const char *path);
void trm_packer_member_add(trm_packer *self, trm_pack_member member);
const trm_pack_member *trm_packer_members(const trm_packer *self, const trm_packer_source *source);
/* Keeps the written pack, which is otherwise removed when the item is destroyed. */
void trm_packer_keep(trm_packer *self);

/* Removes a pack in the background. If memory runs out, it goes with the store. */
void trm_pack_remove(trm_background *background, trm_fs *fs, const char *path);

#endif
