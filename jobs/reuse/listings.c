/* See listings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/listings.h"

#include "jobs/model/names.h"
#include "jobs/reuse/created_names.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <fnmatch.h>
#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

typedef struct directory {
    const trm_use_world *world;
    const char *name; /* NULL for the launch directory */
    char path[PATH_BYTES];
    trm_writer names; /* of uses, each with its zero byte */
} directory;

bool trm_is_log_name(const char *name)
{
    return fnmatch("*.@(out|err|log)", name, FNM_PATHNAME | FNM_EXTMATCH) == 0;
}

static bool matches(const char *pattern, const char *last)
{
    return fnmatch(pattern, last, FNM_EXTMATCH) == 0;
}

static bool is_passing(const directory *self, const char *last)
{
    if (matches("@(.*|*~|" TRM_SCRATCH_PREFIX "+([[:alnum:]]))", last))
        return true;
    if (self->name)
        return false;
    return matches("@(slurm|flux)-*.out", last) || matches("core.+([0-9])", last) ||
           matches("*.[oe]+([0-9])?([.-]+([0-9]))", last); /* of PBS and Grid Engine */
}

static trm_status add_name(const char *last, void *context)
{
    directory *self = context;
    char room[PATH_BYTES], path[PATH_BYTES];
    const char *name = self->name ? trm_fs_path(room, "%s/%s", self->name, last) : last;
    if (is_passing(self, last) ||
        trm_use_is_never_data(self->world, trm_fs_path(path, "%s/%s", self->path, last)))
        return TRM_OK;
    if (!trm_use_is_exempt(self->world, &(trm_use){.name = name}))
        trm_put_bytes(&self->names, name, strlen(name) + 1);
    return trm_writer_ok(&self->names) ? TRM_OK : TRM_ENOMEM;
}

/* A task notes a name before it makes it, so the notes are read after the names. Close the names in any case.
 */
static bool read_names(directory *self, const trm_use_world *world, const char *name)
{
    char inside[PATH_BYTES];
    trm_fs *fs = trm_fs_posix();
    *self = (directory){.world = world};
    if (strcmp(name, TRM_LAUNCH_DIR_NAME) != 0)
        self->name = trm_use_file_name(name);
    if (self->name && name[0] != '/')
        trm_fs_path(self->path, "%s/%s", world->launch_dir, name);
    else
        trm_fs_path(self->path, "%s", self->name ? name : world->launch_dir);
    trm_fs_refresh(fs, self->path, NULL);
    trm_fs_path(inside, "%s/.", self->path); /* the listing would not follow a link */
    bool is_whole = fs->ops->list(fs, inside, add_name, self, NULL) == TRM_OK;
    trm_created_names_update(world->created);
    return is_whole;
}

/* Returns the user's next name after `name`, or the first after NULL. */
static const char *next_name(const directory *self, const char *name)
{
    const char *first = (const char *)self->names.data;
    for (size_t at = name ? (size_t)(name - first) + strlen(name) + 1 : 0; at < self->names.len;
         at += strlen(first + at) + 1)
        if (!trm_created_names_have(self->world->created, trm_key_of_creation(first + at)))
            return first + at;
    return NULL;
}

trm_listing trm_listing_take(const trm_use_world *world, const char *name)
{
    directory dir;
    uint64_t sums[2] = {0};
    bool is_whole = read_names(&dir, world, name);
    for (const char *at = NULL; (at = next_name(&dir, at));)
        sums[trm_is_log_name(at)] += trm_hash_text((trm_hash){0}, basename(at)).low;
    trm_writer_close(&dir.names);
    return is_whole ? (trm_listing){sums[0] | 1, (sums[0] + sums[1]) | 1} : (trm_listing){0};
}

void trm_listing_note_removal(const trm_use_world *world, const char *name, trm_writer *keys)
{
    directory dir;
    read_names(&dir, world, name);
    for (const char *at = NULL; (at = next_name(&dir, at));)
        trm_put_u64(keys, trm_key_of_presence(at));
    trm_put_u64(keys, trm_key_of_removal(name));
    trm_writer_close(&dir.names);
}

static bool is_ignored_log(const trm_use *use, const char *name)
{
    return trm_is_log_name(name) && use->stamp != TRM_LISTING_WITH_LOGS;
}

bool trm_listing_has_only_shrunk(const trm_use_world *world, const trm_use *use)
{
    directory dir;
    const char *name = trm_use_file_name(use->name);
    if (!trm_created_names_have(world->created, trm_key_of_removal(name)))
        return false;
    bool has_only_shrunk = read_names(&dir, world, name);
    for (const char *at = NULL; (at = next_name(&dir, at));)
        has_only_shrunk &=
            is_ignored_log(use, at) || trm_created_names_have(world->created, trm_key_of_presence(at));
    trm_writer_close(&dir.names);
    return has_only_shrunk;
}

void trm_listing_find_newest(char *out, size_t room, const trm_use_world *world, const trm_use *use)
{
    char path[PATH_BYTES];
    directory dir;
    struct stat about;
    uint64_t newest_ns = 0;
    out[0] = 0;
    read_names(&dir, world, trm_use_file_name(use->name));
    for (const char *at = NULL; (at = next_name(&dir, at));) {
        if (is_ignored_log(use, at))
            continue;
        if (trm_shared_stat(trm_fs_path(path, "%s/%s", dir.path, basename(at)), false, &about) != 0)
            continue;
        if (trm_file_changed_ns(&about) < newest_ns)
            continue;
        newest_ns = trm_file_changed_ns(&about);
        snprintf(out, room, "%s", at);
    }
    trm_writer_close(&dir.names);
}
