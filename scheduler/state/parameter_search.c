/* See parameter_search.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/parameter_search.h"

#include "runtime/base/diag.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define NAMES_MAX (TRM_PARAMETER_FILES_MAX - TRM_PARAMS_MAX)

typedef struct search {
    trm_parameter_files *files;
    const char *path;
    const trm_parameter_file *directory; /* that is being listed */
    uint32_t names;                      /* of all parameters' entries, and of those that were passed over */
} search;

static bool join(char out[TRM_FS_PATH_BYTES_MAX], const search *self, const char *member, const char *end)
{
    return (size_t)snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s%s%s", self->path, member, end) <
           TRM_FS_PATH_BYTES_MAX;
}

static unsigned level_of(const trm_parameter_file *file)
{
    unsigned level = 0;
    for (const char *at = file->member; *at; at++)
        level += *at == '/';
    return level;
}

static trm_status add_member(const char *name, void *context)
{
    search *self = context;
    char path[TRM_FS_PATH_BYTES_MAX];
    struct stat about;
    if (++self->names > NAMES_MAX)
        return TRM_ELIMIT;
    if (name[0] == '.')
        return TRM_OK;
    trm_parameter_file file = *self->directory;
    size_t len = (size_t)snprintf(file.member, sizeof file.member, "%s/%s", self->directory->member, name);
    if (len >= sizeof file.member || !join(path, self, file.member, ""))
        return TRM_ELIMIT;
    if (trm_shared_stat(path, true, &about) != 0 || !(S_ISDIR(about.st_mode) || S_ISREG(about.st_mode)))
        return TRM_OK;
    file.is_directory = S_ISDIR(about.st_mode);
    if (file.is_directory && level_of(&file) >= TRM_PARAMETER_LEVELS_MAX)
        return TRM_ELIMIT;
    assert(self->files->count < self->names);
    self->files->at[self->files->count++] = file;
    return TRM_OK;
}

/* Lists the directories from the entry `first` on, including those that this adds. */
static bool add_members(search *self, uint32_t first, trm_fs *fs)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    for (uint32_t i = first; i < self->files->count; i++) {
        self->directory = &self->files->at[i];
        if (!self->directory->is_directory)
            continue;
        if (!join(path, self, self->directory->member, "/.")) /* the listing would not follow a link */
            return false;
        if (fs->ops->list(fs, path, add_member, self, NULL) != TRM_OK)
            return false;
    }
    return true;
}

static bool is_workplace(const char *path, const struct stat *about, const trm_spec *spec, trm_fs *fs)
{
    return about->st_mode & S_ISVTX || trm_fs_lies_in(fs, ".", path) ||
           trm_fs_lies_in(fs, spec->output_dir, path) || trm_fs_lies_in(fs, spec->state_dir, path);
}

static bool lies_in(const char *path, const char *dir)
{
    return strncmp(path, dir, strlen(dir)) == 0;
}

/* A name such as /dev/stdout means another file in each process. Unlike a command's programs, data in /usr
 * counts. */
static bool is_virtual(const char *path)
{
    if (lies_in(path, "/dev/shm/"))
        return false;
    return lies_in(path, "/dev/") || lies_in(path, "/proc/") || lies_in(path, "/sys/");
}

/* Drops the entries that cannot be read. */
static void take_versions(search *self, uint32_t first, uint64_t *budget_bytes)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_parameter_files *files = self->files;
    uint32_t kept = first;
    for (uint32_t i = first; i < files->count; i++) {
        trm_parameter_file file = files->at[i];
        if (join(path, self, file.member, "") &&
            trm_parameter_file_renew(&file, path, budget_bytes, NULL) != TRM_FILE_UNREADABLE)
            files->at[kept++] = file;
    }
    files->count = kept;
}

void trm_parameter_search(trm_parameter_files *files, const char *parameter, const char *path,
                          const trm_spec *spec, trm_fs *fs, uint64_t *budget_bytes)
{
    struct stat about;
    uint32_t first = files->count;
    if (first == TRM_PARAMETER_FILES_MAX || is_virtual(path) || trm_shared_stat(path, true, &about) != 0)
        return;
    trm_parameter_file named = {.is_directory = S_ISDIR(about.st_mode)};
    if (named.is_directory && is_workplace(path, &about, spec, fs))
        return;
    trm_shared_refresh(fs, path);
    snprintf(named.parameter, sizeof named.parameter, "%s", parameter);
    files->at[files->count++] = named;
    search self = {.files = files, .path = path, .names = files->count};
    if (add_members(&self, first, fs)) {
        take_versions(&self, first, budget_bytes);
    } else {
        trm_debug("'%s' is too large or cannot be listed, so a change in it will go unnoticed", path);
        files->count = first;
    }
}
