/* See version_guard.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/reuse/version_guard.h"

#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/os/process_activity.h"
#include "runtime/os/shared_files.h"
#include "workers/task/version_watch.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { UNCHANGED = 0, FILLED, CHANGED, WRITTEN };

static uint64_t exempt_bytes(const trm_version_guard *self)
{
    return __atomic_load_n(&self->env->board->exempt_bytes, __ATOMIC_RELAXED);
}

/* A fork's counters begin at zero. */
static bool has_kernel_written(const trm_version_guard *self)
{
    uint64_t passed = trm_process_writes_read(getpid()).passed_bytes;
    if (getpid() != self->executor)
        return passed > exempt_bytes(self) - self->exempt_bytes;
    return (int64_t)(passed - exempt_bytes(self) - self->others_bytes) > 0;
}

void trm_version_guard_init(trm_version_guard *self, const trm_executor_env *env, const trm_reuse_dir *dir,
                            trm_reuse_note *note)
{
    size_t count;
    const trm_library *libraries = trm_version_watch_libraries(env->versions, &count);
    *self = (trm_version_guard){.env = env, .dir = dir, .note = note, .executor = getpid()};
    self->others_bytes = trm_process_writes_read(getpid()).passed_bytes - exempt_bytes(self);
    for (size_t i = 0; i < count; i++) {
        trm_version_part part = trm_version_part_of_library(&libraries[i]);
        if (!trm_code_version_has(&note->code, &part))
            memcpy(self->library, libraries[i].path, sizeof self->library);
    }
}

void trm_version_guard_begin_task(trm_version_guard *self)
{
    self->exempt_bytes = exempt_bytes(self);
}

/* ---- Named files ---- */

static bool is_member(const trm_parameter_file *file, const trm_parameter_file *directory)
{
    size_t len = strlen(directory->member);
    return strcmp(file->parameter, directory->parameter) == 0 &&
           strncmp(file->member, directory->member, len) == 0 && file->member[len] == '/';
}

static bool has_members(const trm_parameter_files *files, const trm_parameter_file *directory)
{
    for (uint32_t i = 0; i < files->count; i++)
        if (is_member(&files->at[i], directory))
            return true;
    return false;
}

/* Whether the job writes what was missing or empty when it began, and is no longer. */
static bool takes_as_written(const trm_version_guard *self, const trm_parameter_file *file,
                             const char *member)
{
    char name[TRM_FS_PATH_BYTES_MAX];
    snprintf(name, sizeof name, "%s%s%s%s", file->parameter, file->member, member[0] ? "/" : "", member);
    if (trm_reuse_is_written(self->dir, name))
        return true;
    return has_kernel_written(self) && trm_reuse_mark_written(self->dir, name, NULL) == TRM_OK;
}

typedef struct listing {
    const trm_version_guard *self;
    const trm_parameter_file *directory;
    unsigned new_names;
} listing;

static trm_status judge_name(const char *name, void *context)
{
    listing *it = context;
    const trm_parameter_files *files = &it->self->note->files;
    if (name[0] == '.')
        return TRM_OK;
    for (const trm_parameter_file *file = files->at; file < files->at + files->count; file++)
        if (is_member(file, it->directory) &&
            strcmp(file->member + strlen(it->directory->member) + 1, name) == 0)
            return TRM_OK;
    if (++it->new_names > TRM_GUARD_NEW_NAMES_MAX)
        return TRM_ELIMIT;
    return takes_as_written(it->self, it->directory, name) ? TRM_OK : TRM_EINPUT;
}

/* A member that is gone is noticed by its own entry. */
static uint8_t judge_names(const trm_version_guard *self, const trm_parameter_file *directory,
                           const char *path)
{
    listing it = {.self = self, .directory = directory};
    return trm_reuse_list(self->dir, path, judge_name, &it, NULL) == TRM_OK ? UNCHANGED : CHANGED;
}

static uint8_t compare(const trm_version_guard *self, trm_parameter_file *file, const char *path)
{
    struct stat about;
    bool was_missing = !file->stamp.inode && !file->stamp.mtime_ns;
    if (trm_shared_stat(path, true, &about) != 0)
        return was_missing || errno != ENOENT ? UNCHANGED : CHANGED;
    if (was_missing)
        return FILLED;
    if (trm_file_stamps_agree(file->stamp, trm_file_stamp_of(&about)))
        return UNCHANGED;
    uint64_t budget_bytes = file->content_crc ? file->stamp.bytes : 0;
    bool was_empty = file->is_directory ? !has_members(&self->note->files, file) : !file->stamp.bytes;
    if (trm_parameter_file_renew(file, path, &budget_bytes, NULL) == TRM_FILE_SAME)
        return UNCHANGED;
    if (was_empty)
        return FILLED;
    return file->is_directory ? judge_names(self, file, path) : CHANGED;
}

static bool get_path(char out[TRM_FS_PATH_BYTES_MAX], const trm_version_guard *self, uint32_t entry)
{
    const trm_reuse_note *note = self->note;
    return trm_parameter_file_path(out, &note->files.at[entry], (const char *)note->strings.data,
                                   note->strings.len);
}

static void look_at(trm_version_guard *self, uint32_t entry)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_parameter_file *file = &self->note->files.at[entry];
    uint8_t *verdict = &self->verdict[entry];
    if (*verdict == UNCHANGED && get_path(path, self, entry))
        *verdict = compare(self, file, path);
    if (*verdict == UNCHANGED || *verdict == WRITTEN)
        return;
    snprintf(path, sizeof path, "%s%s", file->parameter, file->member);
    if (*verdict == FILLED ? takes_as_written(self, file, "") : trm_reuse_is_written(self->dir, path))
        *verdict = WRITTEN;
}

static void look(trm_version_guard *self)
{
    uint64_t began_ns = trm_clock_now_ns();
    if (began_ns < self->due_ns)
        return;
    for (uint32_t i = 0; i < self->note->files.count; i++)
        look_at(self, i);
    uint64_t ended_ns = trm_clock_now_ns();
    self->due_ns = ended_ns + TRM_SAVE_WORK_FACTOR * (ended_ns - began_ns);
}

bool trm_version_guard_allows(trm_version_guard *self, trm_warnings *warnings)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (self->library[0]) {
        trm_warnings_addf(
            warnings,
            "the library '%.400s' has changed since the job began, or differs between hosts, so "
            "--reuse does not store the tasks that use it: if that changes the result, remove the "
            "output [changed-library]",
            self->library);
        return false;
    }
    if (self->note->files.count)
        look(self);
    for (uint32_t i = 0; i < self->note->files.count; i++) {
        if (self->verdict[i] == UNCHANGED || self->verdict[i] == WRITTEN || !get_path(path, self, i))
            continue;
        trm_warnings_addf(
            warnings,
            "'%.400s', which -p %s names, has changed while the job ran, so --reuse stores no more "
            "tasks: if that changes the result, remove the output; if the job itself writes there, "
            "empty it before the next launch [changed-file]",
            path, self->note->files.at[i].parameter);
        return false;
    }
    return true;
}
