/* The kept files of a task that saves itself, as they were at its last save.
 *
 * A save cuts each file into blocks, and appends those that are new or have changed to the attempt's *store*,
 * a file beside the state. The state then lists the blocks, so its rename saves both at once, and a crash
 * before that harms nothing. A file that grows costs only its new bytes, although it is read whole: formats
 * such as DCD and NetCDF also rewrite their header.
 *
 * Two attempts may save at once, so each writes a store of its own. It begins another when more than half of
 * its store is garbage.
 *
 *     the list:  u64 store · varint count · files · varint count · u32 CRC-32C of each other file's path ·
 *                from version 3 on, its last part
 *     a file:    string name · string path · varint 1 + bytes, or 0 if it does not exist yet ·
 *                for each block, varint offset · u32 CRC-32C
 *     the last part:  u64 the store that is spared · for each file that exists, varint mode · u64 seconds ·
 *                varint nanoseconds · up to the end, entries of saved_tree.h, and for each kept directory
 *                string name · string "/path" or ""
 *
 * Paths are relative to the task's directory. The other files are there but not kept, so they are lost. */
#ifndef TRM_WORKERS_TASK_SAVING_SAVED_FILES_H
#define TRM_WORKERS_TASK_SAVING_SAVED_FILES_H

#include "runtime/base/array.h"
#include "runtime/base/int_map.h"
#include "workers/task/files/task_files.h"
#include "workers/task/saving/task_state.h"

typedef TRM_VEC(struct trm_saved_block) trm_saved_blocks;

/* All zero when an attempt begins. */
typedef struct trm_saved_files {
    trm_writer list;    /* for the state */
    uint64_t store;     /* the number of this attempt's store; 0: it has none that it can trust */
    uint64_t end, live; /* its bytes, and those that the last list uses */
    uint64_t listed;    /* the store that the stored state uses, as far as this attempt knows; 0: none */
    uint64_t spared;    /* the store before that attempt's first, which a third attempt removes; 0: none */
    bool has_confirmed; /* `listed` is this attempt's own */
    TRM_VEC(trm_saved_blocks) blocks; /* for each kept file, its blocks in `store` */
    trm_int_map lost;                 /* the other files of the state that this attempt goes on from */
} trm_saved_files;

/* Stores the kept files durably, and sets `list`, which stays empty if the task has no files. TRM_EREFUSED: a
 * kept file is outside the task's only directory, or is no regular file. Also the file system's errors. */
trm_status trm_saved_files_store(trm_saved_files *self, const trm_task_files *files,
                                 const trm_task_state_file *state, trm_err *err);
/* Call it once the state with that list is saved. Removes the store that the last state used, unless that is
 * another attempt's of this launch. The next attempt then removes it. */
void trm_saved_files_confirm(trm_saved_files *self, const trm_task_state_file *state);

/* Writes the files of a loaded `list` into the task's first directory, which must exist, and adds them to
 * `files`. TRM_ECORRUPT: the list or the store is damaged or missing. Also the errors of trm_task_files_add
 * and of the file system. Some files may remain after a failure. */
trm_status trm_saved_files_restore(trm_saved_files *self, trm_task_files *files,
                                   const trm_task_state_file *state, trm_err *err);
/* Whether the file at this absolute path existed at the save that the attempt goes on from, and was lost. */
bool trm_saved_files_lack(const trm_saved_files *self, const trm_task_files *files, const char *path);
/* A checksum of the contents of the kept files in `list`, whichever store has them. */
uint32_t trm_saved_files_digest(const trm_saved_files *self);

void trm_saved_files_close(trm_saved_files *self); /* zeroes it */

#endif
