/* See watched_paths.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/watched_paths.h"

#include "jobs/model/names.h"

#include <libgen.h>
#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

static struct {
    char scratch[2][PATH_BYTES];       /* the start of any rank's directory: as given, and without links */
    char spelt_launch_dir[PATH_BYTES]; /* $PWD, if that has links */
    char temporary_dir[PATH_BYTES];    /* $TMPDIR, without links */
    const char *home;
} known;

void trm_watched_paths_begin(void)
{
    char dir[PATH_BYTES], real[PATH_BYTES];
    const char *pwd = getenv("PWD"), *home = getenv("HOME");
    snprintf(dir, sizeof dir, "%s", trm_watcher.of.run_store);
    const char *base = dirname(dirname(dir));
    trm_fs_path(known.scratch[0], "%s/" TRM_SCRATCH_PREFIX, base);
    trm_fs_path(known.scratch[1], "%s/" TRM_SCRATCH_PREFIX, realpath(base, real) ? real : base);
    if (pwd && realpath(pwd, real) && strcmp(real, trm_watcher.of.world->launch_dir) == 0)
        snprintf(known.spelt_launch_dir, sizeof known.spelt_launch_dir, "%s", pwd);
    if (getenv("TMPDIR") && realpath(getenv("TMPDIR"), real))
        snprintf(known.temporary_dir, sizeof known.temporary_dir, "%s", real);
    known.home = home && realpath(home, real) ? strdup(real) : NULL;
}

/* Only the ".." at the start are resolved, because a later one may follow a link. */
bool trm_watched_path_join(trm_path_access *self, const char *base, const char *name)
{
    char joined[PATH_BYTES];
    bool is_real = name[0] != '/';
    size_t used = is_real && base[1] ? (size_t)snprintf(joined, sizeof joined, "%s", base) : 0;
    const char *root = trm_watcher.shared->attempt.private_root;
    self->is_relative = is_real && (trm_path_is_under(base, trm_watcher.of.world->launch_dir) ||
                                    trm_path_is_under(base, root));
    for (size_t len; *(name += strspn(name, "/")); name += len) {
        len = strcspn(name, "/");
        if (is_real && len == 2 && strncmp(name, "..", 2) == 0) {
            while (used && joined[--used] != '/')
                continue;
        } else if (len > 1 || name[0] != '.') {
            if (used + len + 1 >= sizeof joined)
                return false;
            used += (size_t)snprintf(joined + used, sizeof joined - used, "/%.*s", (int)len, name);
            is_real = false;
        }
    }
    snprintf(self->path, sizeof self->path, "%.*s", used ? (int)used : 1, used ? joined : "/");
    return true;
}

size_t trm_watched_path_in_scratch(const char *path)
{
    const size_t random = strlen("123456");
    for (unsigned i = 0; i < 2; i++) {
        size_t len = strlen(known.scratch[i]);
        bool is_there = strncmp(path, known.scratch[i], len) == 0 && strcspn(path + len, "/") == random;
        /* A project may have such a name too. */
        if (is_there && strncmp(trm_watcher.of.world->launch_dir, path, len + random) != 0)
            return len + random;
    }
    return 0;
}

static bool is_under_any(const char *path, const char *const *dirs)
{
    for (; *dirs; dirs++)
        if (trm_path_is_under(path, *dirs))
            return true;
    return false;
}

/* Everybody's files come and go there. */
static const char *const temporary_dirs[] = {"/tmp", "/var/tmp", "/dev/shm", known.temporary_dir, NULL};

static bool is_for_temporary_files(const char *path)
{
    for (const char *const *dir = temporary_dirs; *dir; dir++)
        if (strcmp(path, *dir) == 0)
            return true;
    return false;
}

bool trm_watched_path_is_passing(const char *path)
{
    return is_under_any(path, temporary_dirs) && !trm_path_is_under(path, trm_watcher.of.world->launch_dir);
}

bool trm_watched_path_is_temporary(const char *path)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s", path);
    return is_for_temporary_files(dirname(dir)) && strcmp(dir, trm_watcher.of.world->launch_dir) != 0;
}

/* Users install programs in three of the hidden directories. */
static bool is_of_system(const char *path)
{
    static const char *const system[] = {"/proc", "/sys",     "/dev",     "/run",       "/etc",
                                         "/usr",  "/lib",     "/lib32",   "/lib64",     "/bin",
                                         "/sbin", "/var/lib", "/var/run", "/var/cache", NULL};
    static const char *const added[] = {"/usr/local", "/dev/shm", NULL};
    static const char *const installed[] = {"/.local/bin", "/.local/lib", "/.conda/envs", NULL};
    const char *home = known.home && trm_path_is_under(path, known.home) ? known.home : getenv("HOME");
    if (!home || !trm_path_is_under(path, home))
        return is_under_any(path, system) && !is_under_any(path, added);
    const char *rest = path + strlen(home);
    return strncmp(rest, "/.", 2) == 0 && strchr(rest + 1, '/') && !is_under_any(rest, installed);
}

static void name_from_launch_dir(char out[PATH_BYTES], const char *path)
{
    char dir[PATH_BYTES];
    size_t used = 0;
    snprintf(dir, sizeof dir, "%s", trm_watcher.of.world->launch_dir);
    while (dir[0] && !trm_path_is_under(path, dir) && used < PATH_BYTES / 2) {
        *strrchr(dir, '/') = 0;
        used += (size_t)snprintf(out + used, PATH_BYTES - used, "../");
    }
    const char *rest = path + strlen(dir);
    snprintf(out + used, PATH_BYTES - used, "%s", *rest ? rest + 1 : ".");
}

bool trm_watched_path_name(char out[PATH_BYTES], const trm_path_access *access)
{
    const trm_use_world *world = trm_watcher.of.world;
    const char *path = access->path;
    bool is_in_project = trm_path_is_under(path, world->launch_dir) &&
                         !(known.home && strcmp(known.home, world->launch_dir) == 0);
    if (!is_in_project && (is_of_system(path) || is_for_temporary_files(path)))
        return false;
    if (trm_use_is_never_data(world, path) || trm_watched_path_in_scratch(path))
        return false;
    if (strcmp(path, world->launch_dir) == 0 || strcmp(path, known.spelt_launch_dir) == 0)
        return false; /* launch_listing.h */
    if (access->is_relative && world->launch_dir[1])
        name_from_launch_dir(out, path);
    else
        trm_use_name_of(out, PATH_BYTES, path,
                        trm_path_is_under(path, known.spelt_launch_dir) ? known.spelt_launch_dir
                                                                        : world->launch_dir);
    return !trm_use_is_exempt(world, &(trm_use){.name = out});
}
