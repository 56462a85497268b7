/* See result_doubts.h. */
#include "jobs/plan/result_doubts.h"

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

static void warn_of_sizes(const trm_json_doc *doc, trm_fs *fs, const char *dir, uint32_t parts_max)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    const trm_json_value *part = trm_json_first(doc, trm_json_find(doc, trm_json_root(doc), "files"));
    for (uint32_t i = 0; part && i < parts_max; i++, part = trm_json_next(doc, part)) {
        uint64_t bytes = trm_json_get_u64(doc, part, "bytes", 0);
        snprintf(path, sizeof path, "%s/%s", dir, trm_json_get_string(doc, part, "name", ""));
        if (!has_other_size(fs, path, bytes))
            continue;
        trm_warn_named("'%.500s' no longer has the %" PRIu64
                       " bytes that its job wrote: unless you have edited it, run that job with --overwrite "
                       "[edited-output]",
                       path, bytes);
        return;
    }
}

static void warn_of_failures(const trm_json_doc *doc, const char *dir)
{
    const trm_json_value *root = trm_json_root(doc), *counters = trm_json_find(doc, root, "counters");
    if (strcmp(trm_json_get_string(doc, root, "job", ""), "each") != 0)
        return;
    if (trm_json_get_u64(doc, counters, "failed", 0) || trm_json_get_u64(doc, counters, "skipped", 0))
        trm_warn_named("not all commands of the farm in '%.500s' have succeeded: run its `trireme each` "
                       "again [failed-commands]",
                       dir);
}

void trm_result_warn_of_doubts(const trm_spec *spec, trm_fs *fs, const char *dir)
{
    trm_json_doc doc;
    if (trm_manifest_load(&doc, fs, dir, NULL) != TRM_OK)
        return;
    warn_of_sizes(&doc, fs, dir, spec->warnings.is_strict ? UINT32_MAX : TRM_SIZED_PARTS_MAX);
    warn_of_failures(&doc, dir);
    trm_json_doc_close(&doc);
}
