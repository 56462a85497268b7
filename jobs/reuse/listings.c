/* See listings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/listings.h"

#include "jobs/model/names.h"
#include "jobs/reuse/created_names.h"
#include "runtime/base/array.h"
#include "runtime/os/fs.h"

#include <fnmatch.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

typedef struct entry {
    uint64_t hash, creation;
    bool is_log;
} entry;

typedef struct taking {
    const trm_use_world *world;
    const char *name, *path; /* `name` is NULL for the launch directory */
    TRM_VEC(entry) entries;
} taking;

bool trm_is_log_name(const char *name)
{
    /* The last two are those of PBS and Grid Engine, and of a crash. */
    static const char *const patterns[] = {"*.out", "*.err", "*.log", "*.[oe][0-9]*", "core?(.+([0-9]))"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        if (fnmatch(patterns[i], name, FNM_PATHNAME | FNM_EXTMATCH) == 0)
            return true;
    return false;
}

static trm_status add_entry(const char *last, void *context)
{
    taking *it = context;
    char room[PATH_BYTES], path[PATH_BYTES];
    const char *name = it->name ? trm_fs_path(room, "%s/%s", it->name, last) : last;
    if (last[0] == '.' || last[strlen(last) - 1] == '~')
        return TRM_OK;
    if (fnmatch(TRM_SCRATCH_PREFIX "+([[:alnum:]])", last, FNM_EXTMATCH) == 0)
        return TRM_OK;
    trm_fs_path(path, "%s/%s", it->path, last);
    if (trm_use_is_never_data(it->world, path) || trm_use_is_exempt(it->world, &(trm_use){.name = name}))
        return TRM_OK;
    const entry found = {trm_hash_text((trm_hash){0}, last).low, trm_key_of_creation(name),
                         trm_is_log_name(name)};
    return TRM_PUSH(&it->entries, found) ? TRM_OK : TRM_ENOMEM;
}

/* A task notes a name before it makes it, so the notes are read after the names. */
trm_listing trm_listing_take(const trm_use_world *world, const char *name, const char *path)
{
    char inside[PATH_BYTES];
    trm_fs *fs = trm_fs_posix();
    bool is_launch_dir = strcmp(name, TRM_LAUNCH_DIR_NAME) == 0;
    taking it = {.world = world,
                 .name = is_launch_dir ? NULL : trm_use_file_name(name),
                 .path = is_launch_dir ? world->launch_dir : path};
    uint64_t sums[2] = {0};
    trm_fs_refresh(fs, it.path, NULL);
    trm_fs_path(inside, "%s/.", it.path); /* the listing would not follow a link */
    bool is_whole = fs->ops->list(fs, inside, add_entry, &it, NULL) == TRM_OK;
    if (it.entries.count)
        trm_created_names_update(world->created);
    TRM_FOR_EACH (at, &it.entries)
        if (!trm_created_names_have(world->created, at->creation))
            sums[at->is_log] += at->hash;
    TRM_VEC_CLOSE(&it.entries);
    return is_whole ? (trm_listing){sums[0] | 1, (sums[0] + sums[1]) | 1} : (trm_listing){0};
}

bool trm_listing_is_spoilt(const trm_use_world *world, const char *name)
{
    trm_created_names_update(world->created);
    return trm_created_names_have(world->created, trm_key_of_removal(trm_use_file_name(name)));
}
