/* The file system as a function table, so that tests can put a simulated disk in its place: one that loses
 * unsynced writes, tears the last one, and fills up.
 *
 * fsync and rename are called in fs_posix.c and nowhere else. Only plain files are opened: a pipe or a
 * device is refused with TRM_EIO. All calls block; the control loop leaves syncs to a thread of the log
 * store. Paths are taken as given; nothing follows a symbolic link in the last component. Files are made
 * 0600 and directories 0700 by default (`TRM_FS_SHARED`: 0666/0777 less umask, for the contents of the
 * user's output directory). Errors: TRM_EIO, TRM_ENOSPACE or TRM_ENOMEM with the path and the system's
 * error text; TRM_ELOST if the path does not exist.
 */
#ifndef TRM_RUNTIME_OS_FS_H
#define TRM_RUNTIME_OS_FS_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct trm_fs trm_fs;
typedef struct trm_file trm_file;

enum {
    TRM_FS_READ = 1 << 0,
    TRM_FS_WRITE = 1 << 1,
    TRM_FS_CREATE = 1 << 2,    /* create the file if it is missing */
    TRM_FS_EXCLUSIVE = 1 << 3, /* with CREATE: TRM_AGAIN if the file exists */
    TRM_FS_TRUNCATE = 1 << 4,
    TRM_FS_SHARED = 1 << 5,     /* permissions by umask */
    TRM_FS_CONCURRENT = 1 << 6, /* only for trm_fs_write_whole */
    /* A dead host may have the file open, for which an NFS 4 server waits until that host's lease ends. The
     * wait does not count as a hung call, and does not hold up other calls in the directory. */
    TRM_FS_CONTESTED = 1 << 7,
    TRM_FS_APPEND = 1 << 8,   /* each write goes to the end, whatever its offset */
    TRM_FS_SYNCED = 1 << 9,   /* for trm_fs_write_file and trm_fs_copy; `open` ignores it */
    TRM_FS_DIRECT = 1 << 10,  /* past the cache, in whole pages. TRM_EREFUSED: it is not on a local disk */
    TRM_FS_VOLATILE = 1 << 11 /* with TRUNCATE, a hint: the content may stay in memory, and be lost with it */
};

/* Limits on path length and directory depth. */
#define TRM_FS_PATH_BYTES_MAX 4096u
#define TRM_FS_DEPTH_MAX 64u
#define TRM_FS_BUSY_MS 10000u
#define TRM_FS_UNSYNCED_BYTES_MAX                                                                            \
    (64ul << 20) /* a longer sync on a slow file server would look like a hung one */

/* Called once per directory entry, except "." and "..". */
typedef trm_status (*trm_fs_list_cb)(const char *name, void *context);

typedef struct trm_fs_ops {
    trm_status (*open)(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err);
    void (*close)(trm_file *file);
    /* Reads up to `len` bytes at `offset`; *got < len only at the end. */
    trm_status (*read_at)(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got, trm_err *err);
    /* Writes all `len` bytes or fails; after a failure the range's content is undefined. */
    trm_status (*write_at)(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err);
    trm_status (*size)(trm_file *file, uint64_t *out, trm_err *err);
    trm_status (*truncate)(trm_file *file, uint64_t len, trm_err *err);
    /* Writes zeros to [0, len), so that later writes change no metadata. */
    trm_status (*allocate)(trm_file *file, uint64_t len, trm_err *err);
    /* Content and length are durable when it returns TRM_OK. After a failure the
     * file must be treated as lost: a second sync proves nothing. */
    trm_status (*sync)(trm_file *file, trm_err *err);
    trm_status (*sync_dir)(trm_fs *fs, const char *path, trm_err *err);
    /* Renames a file or directory. A directory can replace only an empty directory. Waits up to
     * TRM_FS_BUSY_MS while a file is busy: BeeGFS moves none to another directory while it is open. */
    trm_status (*rename)(trm_fs *fs, const char *from, const char *to, trm_err *err);
    /* Creates a hard link. TRM_OK also if `to` is already that file; TRM_AGAIN if it is another file. */
    trm_status (*link)(trm_fs *fs, const char *from, const char *to, trm_err *err);
    trm_status (*remove)(trm_fs *fs, const char *path, trm_err *err); /* a file or an empty directory */
    trm_status (*make_dir)(trm_fs *fs, const char *path, int flags, trm_err *err); /* TRM_AGAIN: exists */
    /* Checks that `path` is a directory, not a symbolic link, owned by this user and writable by nobody else.
     * TRM_EIO: the message names the check that failed. */
    trm_status (*check_own)(trm_fs *fs, const char *path, trm_err *err);
    /* Checks that this user owns `path`, without following a link. TRM_EIO: the message names the owner. */
    trm_status (*check_owner)(trm_fs *fs, const char *path, trm_err *err);
    /* Whether two paths lead to the same thing, however they are spelled. */
    trm_status (*same)(trm_fs *fs, const char *a, const char *b, bool *out, trm_err *err);
    trm_status (*list)(trm_fs *fs, const char *path, trm_fs_list_cb each, void *context, trm_err *err);
    /* Removes a tree, depth first; see trm_fs_remove_tree. */
    trm_status (*remove_tree)(trm_fs *fs, const char *path, trm_err *err);
    /* Locks the file exclusively for this handle, until the handle is closed or the process exits. Never
     * waits. TRM_AGAIN: another handle holds the lock. */
    trm_status (*lock)(trm_file *file, trm_err *err);
    /* Whether another handle holds the lock. Takes no lock itself, so the query locks nobody out. False on
     * file systems without locks. */
    trm_status (*locked)(trm_file *file, bool *out, trm_err *err);
    /* Starts write-back of [offset, offset + len) without waiting, so that a later sync is short. Only a
     * hint; NULL if unsupported. */
    void (*write_back)(trm_file *file, uint64_t offset, uint64_t len);
    /* Waits for the `write_back` of [offset, offset + len), then evicts the range from the cache. For data
     * that will not be read soon. Durability still needs `sync`, which does not repeat a device error
     * reported here. NULL if there is no cache. */
    trm_status (*drop)(trm_file *file, uint64_t offset, uint64_t len, trm_err *err);
    /* Returns the error that closing the file would report. A network file system reports failed writes
     * there, and only once, so call this before closing a file that another handle will sync. NULL: no such
     * errors. */
    trm_status (*flush)(trm_file *file, trm_err *err);
    /* Whether the file's first page is known to have left the cache. If its inode has left too, an error of
     * its write-back is forgotten, and `sync` succeeds. NULL if there is no cache. */
    bool (*is_evicted)(trm_file *file);
    /* Starts reading [offset, offset + len) into the cache without waiting. Only a hint; NULL if unsupported.
     */
    void (*read_ahead)(trm_file *file, uint64_t offset, uint64_t len);
    /* Makes a network file system check the names that it has cached of the directory `path`, including those
     * that were missing. NULL if there is no such cache. */
    trm_status (*refresh)(trm_fs *fs, const char *path, trm_err *err);
    /* Frees the space of [offset, offset + len), which then reads as zeros. TRM_EREFUSED, or NULL: the file
     * system cannot. */
    trm_status (*punch)(trm_file *file, uint64_t offset, uint64_t len, trm_err *err);
} trm_fs_ops;

struct trm_fs {
    const trm_fs_ops *ops;
};
struct trm_file {
    trm_fs *fs;
    void *layer; /* of a file system that builds on the one that has opened it; at first NULL */
};

/* The real file system; never freed. Any thread. */
trm_fs *trm_fs_posix(void);
int trm_fs_posix_fd(trm_file *file); /* of a file that it has opened */
/* Allocates [offset, offset + len) of such a file, which grows to hold it. Only a hint: it does nothing if
 * other writers might then lack room. */
void trm_fs_posix_reserve(trm_file *file, uint64_t offset, uint64_t len);

/* Whether `path` is on a file system in memory (tmpfs, ramfs). If so, *free_bytes is the room there, or
 * UINT64_MAX if it has no limit. */
bool trm_fs_posix_is_memory(const char *path, uint64_t *free_bytes);
/* Whether `path` is on a disk of this host, or in its memory. False when in doubt. */
bool trm_fs_posix_is_local(const char *path);
/* From now on, in this process and its forks, writes to files below `dir` fail with TRM_ENOSPACE if they
 * would make its file system grow by more than `bytes`, whoever has written the rest. For scratch in memory,
 * which the system would kill the job for. NULL removes the bound. Call it while no other thread uses files.
 */
void trm_fs_posix_bound(const char *dir, uint64_t bytes);
typedef struct trm_fs_bound {
    char dir[TRM_FS_PATH_BYTES_MAX];
    size_t dir_len; /* 0: there is no bound */
    uint64_t bytes, used_max_bytes;
} trm_fs_bound;
/* This process's bound, for copying it whole across exec. */
trm_fs_bound *trm_fs_posix_bound_state(void);
/* What may still be written to scratch at `path`, within that bound; UINT64_MAX if it is unknown. */
uint64_t trm_fs_posix_free_bytes(const char *path);
/* Whether there is such a bound, and less than 1/16 of it is left. */
bool trm_fs_posix_is_near_bound(void);

/* Whether `lock` has met a file system without locks, where it succeeds. */
bool trm_fs_posix_lacks_locks(void);
/* From now on, every call that changes a path first asks `guard`, and fails as that does. For fence.h. */
typedef trm_status trm_fs_guard(const char *path, bool is_open, trm_err *err);
void trm_fs_posix_guard(trm_fs_guard *guard);

/* Formats a path, and returns `out`. A path that does not fit is not cut, since it might then name another
 * file. It becomes a name that every file call refuses with ENAMETOOLONG, as does any path built on it. */
const char *trm_fs_path(char out[static TRM_FS_PATH_BYTES_MAX], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns `status` if `path` is such a name, and otherwise TRM_OK. For those who cannot leave the error to a
 * file call. */
trm_status trm_fs_check_path(const char *path, trm_status status, trm_err *err);

/* Helpers built on trm_fs_ops, the same for every backend. */

/* Opens `path` with TRM_FS_WRITE, TRM_FS_CREATE and `flags`, writes at its start, and closes it. With
 * TRM_FS_SYNCED the content is then durable, but not the name. A failure may leave a part of the content. */
trm_status trm_fs_write_file(trm_fs *fs, const char *path, const void *bytes, size_t len, int flags,
                             trm_err *err);
/* Replaces `path` atomically, by way of `path`.new, but without a sync: for content that is soon stale. */
trm_status trm_fs_replace_unsynced(trm_fs *fs, const char *path, const trm_writer *content, int flags,
                                   trm_err *err);

/* Replaces `path` atomically and durably: writes a temporary file, syncs it, renames it and syncs the
 * directory. A crash leaves the old or the new file. The temporary file is `path`.new, and replaces any left
 * by a crash, so writers of one path must exclude each other. With TRM_FS_CONCURRENT they need not: each uses
 * `path`.RANDOM.new, and the last rename wins. */
trm_status trm_fs_write_whole(trm_fs *fs, const char *path, const void *bytes, size_t len, int flags,
                              trm_err *err);
/* The same for the content of a writer. TRM_ENOMEM: the writer has failed. */
trm_status trm_fs_save(trm_fs *fs, const char *path, const trm_writer *content, int flags, trm_err *err);
/* Reads `path` whole into memory from malloc, which the caller frees; refuses
 * files above `max` with TRM_ELIMIT. One byte more is allocated and set to 0. Starts again if another host
 * replaces the file meanwhile. */
trm_status trm_fs_read_whole(trm_fs *fs, const char *path, size_t max, uint8_t **out, size_t *len,
                             trm_err *err);
/* Calls `refresh` if there is one. shared_files.h does so for a whole path. */
trm_status trm_fs_refresh(trm_fs *fs, const char *dir, trm_err *err);
/* Syncs the parent directory, so that the creation or removal of `path` is durable. */
trm_status trm_fs_sync_name(trm_fs *fs, const char *path, trm_err *err);

/* Checks that a file that was written earlier still has its size. TRM_EOUTPUT: it has another. */
trm_status trm_fs_check_size(trm_fs *fs, const char *path, uint64_t bytes, trm_err *err);
/* Returns TRM_OK if `path` leads to anything, and TRM_ELOST if it does not. */
trm_status trm_fs_find(trm_fs *fs, const char *path, trm_err *err);
/* Sets *out to whether `path` is a directory; a link to one is not. */
trm_status trm_fs_is_dir(trm_fs *fs, const char *path, bool *out, trm_err *err);
/* Creates the directory `path` and syncs its parent, which must exist. TRM_AGAIN: `path` already exists. */
trm_status trm_fs_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err);
/* Like trm_fs_make_dir, for a private directory. TRM_AGAIN: it exists and passes `check_own`. Call this
 * before writing or removing anything in a directory that someone else may have created. */
trm_status trm_fs_make_own_dir(trm_fs *fs, const char *path, trm_err *err);
/* Whether the directory `path` is `dir` or is below it. False if either is missing. True if the answer is
 * unknown, because callers then refuse to touch `dir`. */
bool trm_fs_lies_in(trm_fs *fs, const char *path, const char *dir);
/* Durably creates the directory `path` and any missing parents. */
trm_status trm_fs_make_dirs(trm_fs *fs, const char *path, int flags, trm_err *err);
/* Whether the directory is missing or empty. A network file system caches failed lookups, but must ask its
 * server to create a name. So this tries to create what seems to be missing, and removes it again. False
 * after other errors. */
bool trm_fs_is_void(trm_fs *fs, const char *path);
/* Removes a tree, depth first, never following a link; TRM_OK when it is not there.
 * Refuses trees deeper than TRM_FS_DEPTH_MAX with TRM_ELIMIT. */
trm_status trm_fs_remove_tree(trm_fs *fs, const char *path, trm_err *err);
/* Recursively removes the entries of `dir` for which `takes` returns true. Repeats until a pass removes
 * nothing, because a listing may skip names during removal. Continues after a failed removal, and returns the
 * last such error. */
trm_status trm_fs_remove_some(trm_fs *fs, const char *dir, bool (*takes)(const char *name), trm_err *err);

/* For a directory that was just made with mode 0700: an inherited ACL may have overruled that mode. If it
 * cannot be closed, `check_own` refuses it later. Returns false, with errno, if it cannot be examined. */
bool trm_fs_close_to_others(const char *path);

#endif
