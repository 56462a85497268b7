/* See made_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/made_files.h"

#include "runtime/os/shared_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <stdio.h>

#define PATHS_BYTES_MAX (16u << 20) /* later files are not followed */
#define WALK_DESCRIPTORS 16

typedef enum fate { UNKNOWN = 0, MADE, REMOVED } fate;

static struct {
    trm_int_map fates;
    trm_writer paths;                  /* of all that are not UNKNOWN, each with its zero byte */
    char begun[TRM_FS_PATH_BYTES_MAX]; /* what the last call was about to make; or "" */
} made;

/* Scratch has two spellings. */
static uint64_t key_of(const char *path)
{
    return trm_watcher_key(path + trm_watched_path_in_scratch(path));
}

static fate fate_of(const char *path)
{
    return (fate)trm_int_map_get(&made.fates, key_of(path));
}

static void set_fate(const char *path, fate to)
{
    if (fate_of(path) == UNKNOWN && made.paths.len > PATHS_BYTES_MAX)
        return;
    if (fate_of(path) == UNKNOWN)
        trm_put_bytes(&made.paths, path, strlen(path) + 1);
    trm_watcher.shared->is_touched = 1;
    trm_watcher_needs(!made.paths.failed && trm_int_map_put(&made.fates, key_of(path), to));
}

static void check(const char *path)
{
    if (fate_of(path) == MADE && trm_shared_stat(path, false, &(struct stat){}) != 0 && errno == ENOENT)
        trm_watcher_stop(TRM_WATCH_TAKEN, basename(path));
}

static void visit_below(const char *dir, void (*visit)(const char *path))
{
    const char *all = (const char *)made.paths.data;
    for (size_t at = 0; at < made.paths.len; at += strlen(all + at) + 1)
        if (!dir || trm_path_is_under(all + at + trm_watched_path_in_scratch(all + at), dir))
            visit(all + at);
}

static void release(const char *path)
{
    set_fate(path, REMOVED);
}

static int follow(const char *path, const struct stat *, int kind, struct FTW *)
{
    if (kind == FTW_F)
        set_fate(path, MADE);
    return 0;
}

/* It may be a directory that has been renamed. */
static void confirm_begun(void)
{
    if (made.begun[0])
        nftw(made.begun, follow, WALK_DESCRIPTORS, FTW_PHYS);
    made.begun[0] = 0;
}

/* The executor's own files are elsewhere in scratch, and some of its calls on them are not seen. */
static bool is_in_task_dir(const char *path)
{
    const char *store = strrchr(trm_watcher.of.run_store, '/');
    const char *rest = path + trm_watched_path_in_scratch(path);
    size_t len = strlen(store);
    return rest != path && strncmp(rest, store, len) == 0 && fnmatch("/d[0-9]*/*", rest + len, 0) == 0;
}

void trm_made_files_note(const trm_path_access *access)
{
    struct stat about;
    char own[TRM_FS_PATH_BYTES_MAX];
    const char *root = access->is_private ? trm_watcher.shared->attempt.private_root : "";
    const char *path = trm_fs_path(own, "%s%s", root, access->path);
    size_t top_len = trm_watched_path_in_scratch(path);
    confirm_begun();
    if (!is_in_task_dir(path))
        return;
    if (access->how != TRM_ACCESS_REPLACE && !(access->flags & O_TRUNC))
        check(path);
    bool removes = trm_access_removes(access);
    bool writes = access->how >= TRM_ACCESS_UPDATE && access->how <= TRM_ACCESS_WRITE;
    if (removes)
        release(path);
    if (access->how != TRM_ACCESS_MOVE && !writes && !access->is_new_name)
        return;
    bool exists = trm_shared_stat(path, false, &about) == 0;
    if (exists && S_ISDIR(about.st_mode) && (removes || access->is_exchange))
        visit_below(path + top_len, release);
    /* Another process may be about to remove one that is released and exists, as with a lock. */
    if (removes || (exists && (fate_of(path) != UNKNOWN || S_ISDIR(about.st_mode))))
        return;
    if (fate_of(path) == MADE)
        release(path);
    snprintf(made.begun, sizeof made.begun, "%s", path);
    trm_watcher.shared->is_touched = 1;
}

void trm_made_files_check_all(void)
{
    confirm_begun();
    visit_below(NULL, check);
}

void trm_made_files_forget(void)
{
    trm_int_map_close(&made.fates);
    trm_writer_close(&made.paths);
    made.paths = (trm_writer){};
    made.begun[0] = 0;
}
