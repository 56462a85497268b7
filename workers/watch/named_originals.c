/* See named_originals.h. */
#include "workers/watch/named_originals.h"

#include "runtime/base/siphash.h"
#include "runtime/os/shared_files.h"

static struct {
    trm_writer
        waiting; /* paths, each with its zero byte; few attempts meet a leftover and need their inodes */
    trm_int_map is_waiting, is_known, inodes;
    uint64_t version;
} named;

void trm_named_originals_note(const trm_path_access *access)
{
    char name[TRM_FS_PATH_BYTES_MAX];
    if (access->is_private || !trm_watcher.shared->attempt.private_root[0])
        return;
    if (access->how <= TRM_ACCESS_LOOK && !access->follows) /* as `ls -l` and du do for all names */
        return;
    uint64_t key = trm_watcher_key(access->path);
    bool may_make = access->how >= TRM_ACCESS_UPDATE;
    if ((trm_int_map_get(&named.is_known, key) && !may_make) || !trm_watched_path_name(name, access))
        return;
    named.version++;
    if (trm_int_map_get(&named.is_waiting, key))
        return;
    trm_watcher_needs(trm_int_map_put(&named.is_known, key, 1));
    trm_put_bytes(&named.waiting, access->path, strlen(access->path) + 1);
    trm_watcher_needs(trm_writer_ok(&named.waiting) && trm_int_map_put(&named.is_waiting, key, 1));
    trm_watcher.shared->is_touched = 1;
}

uint64_t trm_named_originals_version(void)
{
    return named.version;
}

static uint64_t key_of(const struct stat *about)
{
    return trm_hash_text((trm_hash){about->st_dev, about->st_ino}, "").low | 1;
}

static void add_inodes(const char *whole)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    struct stat about;
    for (trm_fs_path(path, "%s", whole); path[0]; *strrchr(path, '/') = 0)
        if (trm_shared_stat(path, true, &about) == 0)
            trm_watcher_needs(trm_int_map_put(&named.inodes, key_of(&about), 1));
        else /* it may have come by the next look */
            trm_int_map_remove(&named.is_known, trm_watcher_key(path));
}

static void forget_waiting(void)
{
    trm_writer_reset(&named.waiting);
    trm_int_map_close(&named.is_waiting);
}

bool trm_named_originals_have(const struct stat *about)
{
    const char *all = (const char *)named.waiting.data;
    for (size_t at = 0; at < named.waiting.len; at += strlen(all + at) + 1)
        add_inodes(all + at);
    forget_waiting();
    return trm_int_map_get(&named.inodes, key_of(about));
}

void trm_named_originals_forget(void)
{
    forget_waiting();
    trm_int_map_close(&named.is_known);
    trm_int_map_close(&named.inodes);
}
