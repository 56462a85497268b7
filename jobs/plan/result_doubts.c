/* See result_doubts.h. */
#include "jobs/plan/result_doubts.h"

#include "jobs/model/names.h"
#include "jobs/model/results/manifest.h"
#include "jobs/model/warnings/warning_policy.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool has_other_size(trm_fs *fs, const char *path, uint64_t noted_bytes)
{
    trm_file *file;
    uint64_t bytes = noted_bytes;
    if (fs->ops->open(fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    fs->ops->size(file, &bytes, NULL);
    fs->ops->close(file);
    return bytes != noted_bytes;
}

typedef struct sizing {
    trm_fs *fs;
    const char *dir;
} sizing;

static trm_status warn_of_size(const json_t *part, void *context)
{
    sizing *self = context;
    char path[TRM_FS_PATH_BYTES_MAX];
    uint64_t bytes = trm_json_get_u64(part, "bytes", 0);
    trm_fs_path(path, "%s/%s", self->dir, trm_json_get_string(part, "name", ""));
    if (!has_other_size(self->fs, path, bytes))
        return TRM_OK;
    trm_warn_named("'%.500s' no longer has the %" PRIu64
                   " bytes that its job wrote: run that job with --overwrite "
                   "[edited-output]",
                   path, bytes);
    return TRM_EOF;
}

static void warn_of_failures(const trm_manifest *manifest, const char *dir)
{
    json_t *job, *counters = NULL;
    trm_json_parse_member(&job, manifest->text, manifest->len, "job");
    if (json_is_string(job) && strcmp(json_string_value(job), "each") == 0)
        trm_json_parse_member(&counters, manifest->text, manifest->len, "counters");
    if (trm_json_get_u64(counters, "failed", 0) || trm_json_get_u64(counters, "skipped", 0))
        trm_warn_named("not all commands of the farm in '%.500s' have succeeded: run its `trireme each` "
                       "again [failed-commands]",
                       dir);
    json_decref(job);
    json_decref(counters);
}

void trm_result_warn_of_doubts(trm_fs *fs, const char *dir)
{
    trm_manifest manifest;
    sizing parts = {fs, dir};
    if (trm_manifest_load(&manifest, fs, dir, NULL) != TRM_OK)
        return;
    trm_manifest_visit(&manifest, "files", warn_of_size, &parts, NULL);
    warn_of_failures(&manifest, dir);
    trm_manifest_close(&manifest);
}

static bool has_entry(trm_fs *fs, const char *dir, const char *name)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    return fs->ops->check_owner(fs, trm_fs_path(path, "%s/%s", dir, name), NULL) != TRM_ELOST;
}

void trm_result_warn_of_gaps(trm_fs *fs, const char *dir)
{
    trm_err why = {0};
    if (has_entry(fs, dir, TRM_STATE_DIR_NAME) && !has_entry(fs, dir, TRM_SUCCESS_NAME))
        trm_warn_named("the job in '%.500s' is unfinished, so parts are missing: finish it [edited-output]",
                       dir);
    else if (trm_manifest_check(fs, dir, &why) == TRM_ELOST)
        trm_warn_named("%s: compute it again [edited-output]", why.text);
}
