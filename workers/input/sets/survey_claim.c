/* See survey_claim.h. */
#include "workers/input/sets/survey_claim.h"

#include "jobs/model/names.h"

#include <stdio.h>
#include <stdlib.h>

#define NUMBER_BYTES sizeof "/4294967295"

static bool read_owner(uint32_t *out, trm_fs *fs, const char *path)
{
    trm_err ignored;
    uint8_t *bytes;
    size_t len;
    if (trm_fs_read_whole(fs, path, sizeof *out, &bytes, &len, &ignored) != TRM_OK)
        return false;
    if (len == sizeof *out)
        *out = trm_load_u32(bytes);
    free(bytes);
    return len == sizeof *out;
}

/* A failure only costs a second survey. */
bool trm_survey_claim(const trm_format_context *context, uint32_t file)
{
    char dir[TRM_FS_PATH_BYTES_MAX], claim[sizeof dir + NUMBER_BYTES], own[sizeof claim + NUMBER_BYTES];
    trm_fs *fs = context->fs;
    trm_err ignored;
    uint32_t owner = file;
    if (!fs || !context->spec->state_dir)
        return true;
    if ((size_t)snprintf(dir, sizeof dir, "%s/" TRM_SURVEYS_NAME, context->spec->state_dir) >= sizeof dir)
        return true;
    snprintf(claim, sizeof claim, "%s/%u", dir, trm_plan_source_of_file(context->plan, file));
    snprintf(own, sizeof own, "%s-%u", claim, file);
    if (read_owner(&owner, fs, claim))
        return owner == file;
    trm_fs_make_own_dir(fs, dir, &ignored);
    if (trm_fs_write_whole(fs, own, &file, sizeof file, 0, &ignored) == TRM_OK)
        fs->ops->link(fs, own, claim, &ignored);
    fs->ops->remove(fs, own, &ignored);
    read_owner(&owner, fs, claim);
    return owner == file;
}
