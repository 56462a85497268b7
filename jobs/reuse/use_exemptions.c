/* What never counts as an input. See uses.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/uses.h"

#include "jobs/model/names.h"
#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#include <fnmatch.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

/* Steps out of the launch directory for each ".." at the start, as the option's own path does. */
static const char *plain_path_of(char out[PATH_BYTES], const trm_use_world *world, const char *name)
{
    size_t len = strlen(world->launch_dir);
    for (; strncmp(name, "../", 3) == 0; name += 3)
        while (len && world->launch_dir[--len] != '/')
            continue;
    return name[0] == '/' ? name : trm_fs_path(out, "%.*s/%s", (int)len, world->launch_dir, name);
}

bool trm_use_is_exempt(const trm_use_world *world, const trm_use *use)
{
    char path[PATH_BYTES];
    if (!world->exempt)
        return false;
    const char *name = use->name;
    if (use->kind != TRM_USE_VARIABLE && use->kind != TRM_USE_FOUND)
        name = plain_path_of(path, world, trm_use_file_name(name));
    for (const char *at = world->exempt; *at; at += strcspn(at, "\n") + 1) {
        size_t len = strcspn(at, "\n");
        if (strncmp(name, at, len) == 0 && strchr("/=", name[len]))
            return true;
    }
    return false;
}

/* A farm's commands may put files of their own into its output. */
static bool is_of_commands(const trm_spec *spec, const char *path)
{
    if (!spec->farm || !trm_path_is_under(path, spec->output_dir))
        return false;
    return fnmatch("/@(part-*|_SUCCESS|_edited-*|log|failed|stderr|" TRM_KEPT_NAME ")?(/*)",
                   path + strlen(spec->output_dir), FNM_EXTMATCH) != 0;
}

bool trm_use_is_never_data(const trm_use_world *world, const char *path)
{
    /* Of Python, Open MPI 4 and 5, Java and wget. */
    static const char *const of_others[] = {"*/__pycache__*",           "*/ompi.*.[0-9]*", "*/prte.*.[0-9]*",
                                            "/dev/shm/open_mpi.[0-9]*", "*/hsperfdata_*",  "*/.wget-hsts"};
    const trm_spec *spec = world->spec;
    const char *output = is_of_commands(spec, path) ? NULL : spec->output_dir;
    const char *const own[] = {spec->state_dir, output, spec->reuse.output, spec->reuse.dir, spec->result};
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        if (own[i] && trm_path_is_under(path, own[i]))
            return true;
    for (size_t i = 0; i < sizeof of_others / sizeof of_others[0]; i++)
        if (fnmatch(of_others[i], path, 0) == 0)
            return true;
    return strstr(path, "/" TRM_STATE_DIR_NAME "/");
}
