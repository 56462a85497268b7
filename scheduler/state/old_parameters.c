/* See old_parameters.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/old_parameters.h"

#include "jobs/model/identity/parameter_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define SUMMED_BYTES_MAX (1ull << 30) /* no store has the checksum of a larger file */

/* Only the part's words have the path of a parameter's default. */
static void find_path(char out[PATH_BYTES], const trm_version_part *part, const trm_spec *spec)
{
    char parameter[TRM_PART_TEXT_BYTES];
    size_t len = strcspn(part->name, "/");
    snprintf(parameter, sizeof parameter, "%.*s", (int)len, part->name);
    const char *given = trm_spec_param(spec, parameter), *end = strstr(part->shown, "' of -p ");
    if (given)
        trm_fs_path(out, "%s%s", given, part->name + len);
    else
        trm_fs_path(out, "%.*s", end && end > part->shown ? (int)(end - part->shown - 1) : 0,
                    part->shown + 1);
}

typedef struct directory {
    const trm_version_part *part;
    const trm_code_version *version;
    const trm_reuse_dir *dir;
} directory;

static trm_status stop_at_new_member(const char *member, void *context)
{
    const directory *self = context;
    char name[PATH_BYTES];
    trm_fs_path(name, "%s/%s", self->part->name, member);
    if (member[0] == '.' || member[strlen(member) - 1] == '~')
        return TRM_OK;
    TRM_FOR_EACH (part, &self->version->parts)
        if (strcmp(part->name, name) == 0)
            return TRM_OK;
    return trm_reuse_is_written(self->dir, name) ? TRM_OK : TRM_EOF;
}

static bool has_value(const trm_version_part *part, const trm_parameter_file *file, uint64_t last)
{
    const uint64_t facts[] = {file->stamp.bytes, file->stamp.sample_crc, last};
    return part->value == trm_hash_more((trm_hash){0}, facts, sizeof facts).low;
}

bool trm_old_parameter_holds(const trm_version_part *part, const trm_code_version *version,
                             const trm_reuse_dir *dir, const trm_spec *spec)
{
    char path[PATH_BYTES], inside[PATH_BYTES];
    trm_parameter_file file = {0};
    if (trm_reuse_is_written(dir, part->name))
        return true;
    find_path(path, part, spec);
    if (part->kind == TRM_VERSION_DIRECTORY)
        return trm_reuse_list(dir, trm_fs_path(inside, "%s/.", path), stop_at_new_member,
                              &(directory){part, version, dir}, NULL) == TRM_OK;
    trm_parameter_file_renew(&file, path, part->bytes <= SUMMED_BYTES_MAX);
    return has_value(part, &file, file.content_crc) || has_value(part, &file, file.stamp.mtime_ns);
}

trm_status trm_old_parameters_compare(const trm_spec *spec, const char *state_dir, trm_fs *fs, trm_err *err)
{
    char path[PATH_BYTES];
    trm_parameter_files *files = malloc(sizeof *files);
    if (!files)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the files that parameters name");
    trm_status status = trm_parameter_files_load(files, fs, state_dir, err);
    for (trm_parameter_file *file = files->at; status == TRM_OK && file < files->at + files->count; file++) {
        const char *given = trm_spec_param(spec, file->parameter);
        if (!given || trm_parameter_is_written(file->parameter, fs, state_dir))
            continue;
        if (!trm_parameter_file_renew(file, trm_fs_path(path, "%s%s", given, file->member),
                                      file->content_crc))
            status = trm_err_set(err, TRM_EINPUT, "'%.400s' has changed", path);
    }
    free(files);
    return status == TRM_ELOST ? TRM_OK : status;
}
