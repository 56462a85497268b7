/* See launch_listing.h. The calls are those of FileFinder, in CPython's importlib/_bootstrap_external.py. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/launch_listing.h"

#include "jobs/reuse/listings.h"
#include "runtime/base/int_map.h"
#include "runtime/os/process_maps.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/named_variables.h"
#include "workers/watch/use_log.h"

#include <fnmatch.h>
#include <stdio.h>

#define LOOKS_OF_FINDER 3u /* by zipimport, by the path hook, and for the time of the directory */
#define MAY_IMPORT UINT64_MAX

static struct {
    trm_int_map looks;   /* by process: how often in a row it has looked at the directory, or MAY_IMPORT */
    trm_int_map scripts; /* whose imports are sought */
    trm_listing first;
    bool is_listed;
    bool is_on_path; /* of Python; it lasts longer than an attempt, as an embedded interpreter does */
} seen;

static bool is_python(const trm_mapping *file, const void *unused)
{
    return strncmp(basename(file->path), "python", strlen("python")) == 0 || strstr(file->path, "/libpython");
}

static bool runs_python(pid_t pid)
{
    trm_mapping file;
    return trm_mapping_find(&file, pid, is_python, NULL);
}

static void take_listing(void)
{
    const trm_use_world *world = trm_watcher.of.world;
    if (seen.is_listed || trm_use_is_exempt(world, &(trm_use){.name = world->launch_dir}))
        return;
    seen.first = trm_listing_take(world, TRM_LAUNCH_DIR_NAME);
    seen.is_listed = true;
}

/* An import goes on with a module or a package of this directory, or with the next one of its path. */
static bool goes_on_as_import(const trm_path_access *access)
{
    const trm_use_world *world = trm_watcher.of.world;
    const char *more_dirs = trm_use_variable_find(world, "PYTHONPATH");
    struct stat about;
    if (access->how != TRM_ACCESS_LOOK)
        return false;
    if (!trm_path_is_under(access->path, world->launch_dir))
        return trm_shared_stat(access->path, true, &about) != 0 || S_ISDIR(about.st_mode);
    const char *name = access->path + strlen(world->launch_dir);
    if (fnmatch("/*.@(py|pyc|so)", name, FNM_EXTMATCH | FNM_PATHNAME) == 0 || strstr(name, "/__init__."))
        return true;
    return name[0] && (strstr(name, "/lib/python") || (more_dirs && strstr(more_dirs, name + 1)));
}

static void seek_module(const char *name, size_t len, const char *ending)
{
    trm_path_access module = {.how = TRM_ACCESS_SEEK, .is_relative = true};
    trm_fs_path(module.path, "%s/%.*s%s", trm_watcher.of.world->launch_dir, (int)len, name, ending);
    trm_use_log_note(&module);
}

/* Python takes a module for missing from its listing alone. */
static void seek_imports(const char *path)
{
    static const char word_characters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
    uint8_t *bytes = NULL;
    size_t len = 0;
    if (trm_int_map_get(&seen.scripts, trm_watcher_key(path)))
        return;
    trm_watcher_needs(trm_int_map_put(&seen.scripts, trm_watcher_key(path), 1));
    trm_watcher.shared->is_touched = 1;
    if (trm_fs_read_whole(trm_fs_posix(), path, TRM_SCRIPT_BYTES_MAX, &bytes, &len, NULL) != TRM_OK)
        return;
    for (const char *at = (const char *)bytes; *at; at += strcspn(at, "\n:;"), at += *at != 0) {
        at += strspn(at, " \t");
        bool is_from = strncmp(at, "from ", strlen("from ")) == 0;
        if (!is_from && strncmp(at, "import ", strlen("import ")) != 0)
            continue;
        for (at += strcspn(at, " "); *at == ' ' || (*at == ',' && !is_from); at += strcspn(at, ",\n:;")) {
            at += strspn(at, ", ");
            seek_module(at, strspn(at, word_characters), ".py");
            seek_module(at, strspn(at, word_characters), "/__init__.py");
        }
    }
    free(bytes);
}

static bool is_script_here(const trm_path_access *access)
{
    const char *dir = trm_watcher.of.world->launch_dir;
    if (access->how != TRM_ACCESS_LOOK && access->how != TRM_ACCESS_READ)
        return false;
    return trm_path_is_under(access->path, dir) &&
           fnmatch("/*.py", access->path + strlen(dir), FNM_PATHNAME) == 0;
}

static uint64_t follow(pid_t pid, uint64_t looks, const trm_path_access *access)
{
    bool is_here = strcmp(access->path, trm_watcher.of.world->launch_dir) == 0;
    if (looks == MAY_IMPORT && is_here && access->how == TRM_ACCESS_LIST)
        return MAY_IMPORT;
    if (looks == MAY_IMPORT && !goes_on_as_import(access))
        take_listing();
    if (!is_here)
        return 0;
    looks = looks == MAY_IMPORT ? 0 : looks;
    switch (access->how) {
    case TRM_ACCESS_LOOK:
        seen.is_on_path = seen.is_on_path || (looks + 1 == LOOKS_OF_FINDER && runs_python(pid));
        return looks + 1;
    case TRM_ACCESS_LIST:
        if (!seen.is_listed && looks && seen.is_on_path && runs_python(pid))
            return MAY_IMPORT;
        take_listing();
        return 0;
    default:
        return looks;
    }
}

void trm_launch_listing_note(pid_t pid, const trm_path_access *access)
{
    uint64_t looks = follow(pid, trm_int_map_get(&seen.looks, (uint64_t)pid), access);
    if (looks)
        trm_watcher_needs(trm_int_map_put(&seen.looks, (uint64_t)pid, looks));
    else
        trm_int_map_remove(&seen.looks, (uint64_t)pid);
    if (is_script_here(access))
        seek_imports(access->path);
    if (looks || seen.is_listed)
        trm_watcher.shared->is_touched = 1;
}

void trm_launch_listing_describe(trm_writer *out, bool has_read_log, bool ends)
{
    trm_int_pair process;
    for (size_t at = 0; trm_int_map_next(&seen.looks, &at, &process);)
        if (process.value == MAY_IMPORT)
            take_listing();
    trm_use use = {TRM_USE_LISTED, seen.first.value, 0, TRM_LAUNCH_DIR_NAME};
    if (has_read_log)
        use = (trm_use){TRM_USE_LISTED, seen.first.with_logs, TRM_LISTING_WITH_LOGS, TRM_LAUNCH_DIR_NAME};
    if (seen.is_listed)
        trm_use_encode(&use, out);
    if (!ends)
        return;
    trm_int_map_close(&seen.looks);
    trm_int_map_close(&seen.scripts);
    seen.is_listed = false;
}
