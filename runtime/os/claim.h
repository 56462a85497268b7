/* Gives a name to exactly one of several writers, on any hosts, with its whole content and without a lock.
 *
 * The content is synced under a temporary name and linked. Where there are no hard links, it lies in a
 * temporary directory, which is renamed: that never replaces a directory that has a file. All who claim a
 * name must use the same way. */
#ifndef TRM_RUNTIME_OS_CLAIM_H
#define TRM_RUNTIME_OS_CLAIM_H

#include "runtime/os/fs.h"

#define TRM_CLAIM_DATA "/data"  /* follows the name, by rename */
#define TRM_CLAIM_PREFIX "new-" /* of temporary names */

typedef struct trm_claim {
    trm_fs *fs;
    const char *dir; /* holds the temporary name and the claimed ones */
    bool by_rename;
    uint64_t token; /* random: names the temporary file */
    const void *bytes;
    size_t len;

    bool is_written, is_unsynced; /* private; begin as false */
} trm_claim;

/* Writes the temporary file unless it exists. trm_claim_try does so too. */
trm_status trm_claim_prepare(trm_claim *self, trm_err *err);
/* Tries to claim `path`. A reply can get lost, so after any status but TRM_OK only the content of `path`
 * tells who has won. May be repeated with another name. The caller syncs the directory. */
trm_status trm_claim_try(trm_claim *self, const char *path, trm_err *err);
/* Removes the temporary name. */
void trm_claim_close(trm_claim *self);
/* Claims one name durably, closes `self`, and reads the winner's content as trm_fs_read_whole does. */
trm_status trm_claim_settle(trm_claim *self, const char *path, size_t max, uint8_t **out, size_t *len,
                            trm_err *err);

/* For a file that lasts one launch, in a directory with hard links: claims `dir`/`name` without any sync,
 * unless it is there or `len` is 0. TRM_OK also if another writer has won. */
trm_status trm_claim_once(trm_fs *fs, const char *dir, const char *name, const void *bytes, size_t len,
                          trm_err *err);

#endif
