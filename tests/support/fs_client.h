/* One client of a network file system, with the calls that a queue makes. Its owner can count, delay or fail
 * each. */
#ifndef TRM_TESTS_FS_CLIENT_H
#define TRM_TESTS_FS_CLIENT_H

#include "runtime/os/fs.h"

#define TRM_FS_CLIENT_NAMES 32u

typedef enum trm_fs_call {
    TRM_CALL_LOOK,
    TRM_CALL_CLOSE, /* cannot fail */
    TRM_CALL_WRITE, /* needs room */
    TRM_CALL_LINK,
    TRM_CALL_RENAME,
    TRM_CALL_REMOVE,
    TRM_CALL_SYNC
} trm_fs_call;

typedef struct trm_fs_client {
    trm_fs fs; /* set by trm_fs_client_init */
    trm_fs *server;
    /* Any status but TRM_OK fails the call. */
    trm_status (*before)(void *context, trm_fs_call call, const char *path);
    /* Follows a link or rename that has worked, and returns what the caller hears. May be NULL. */
    trm_status (*reply)(void *context, trm_fs_call call);
    void *context;
    /* Until `refresh`, a reader gets the earlier answer for a name: that it is missing, or the file that it
     * was. */
    bool caches;
    bool has_stale_handles; /* a file that has lost its name cannot be read. Needs a server of fs_mem.h */
    bool skips_syncs;

    /* Private. */
    struct trm_client_file *cached[TRM_FS_CLIENT_NAMES];
} trm_fs_client;

/* Call it after setting the public fields and zeroing the rest. */
trm_fs *trm_fs_client_init(trm_fs_client *self);
void trm_fs_client_close(trm_fs_client *self);

#endif
