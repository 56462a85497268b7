/* See kept_check.h. Names are compared by a hash, so that millions fit in memory. */
#include "scheduler/state/kept_check.h"

#include "jobs/model/results/kept_files.h"
#include "jobs/model/names.h"
#include "jobs/queue/queue_result.h"
#include "runtime/base/int_map.h"
#include "runtime/base/json.h"

#include <stdio.h>
#include <string.h>

enum { LISTED = 1, FOUND };

/* The names are relative to the output directory, and "" if there is no such file. */
typedef struct difference {
    bool are_listed;                   /* otherwise nothing was compared */
    char missing[TRM_KEPT_NAME_BYTES]; /* one that is listed */
    char foreign[TRM_KEPT_NAME_BYTES]; /* one that is not */
} difference;

typedef struct walk {
    difference *out;
    trm_fs *fs;
    trm_err *err;
    trm_int_map names;
    size_t found; /* of `names` */
    trm_writer quoted;
    size_t name_at; /* in `path` */
    char path[TRM_FS_PATH_BYTES_MAX];
} walk;

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory to check the kept files");
}

/* Hashes the name as the manifest spells it, in which bytes that are not UTF-8 are replaced. Returns 0 if
 * there is no memory. */
static uint64_t key_of(walk *self, const char *name)
{
    trm_queue_key hash = {{0}};
    trm_writer_reset(&self->quoted);
    trm_json_string(&(trm_json){.out = &self->quoted}, NULL, name);
    if (!trm_writer_ok(&self->quoted))
        return 0;
    trm_queue_key_add(&hash, self->quoted.data, self->quoted.len);
    return hash.half[0] | 1;
}

static trm_status note_listed(const json_t *entry, void *context)
{
    walk *self = context;
    uint64_t key = key_of(self, trm_json_get_string(entry, "name", ""));
    return key && trm_int_map_put(&self->names, key, LISTED) ? TRM_OK : no_memory(self->err);
}

static trm_status note_missing(const json_t *entry, void *context)
{
    walk *self = context;
    const char *name = trm_json_get_string(entry, "name", "");
    uint64_t key = key_of(self, name);
    if (!key)
        return no_memory(self->err);
    if (trm_int_map_get(&self->names, key) == FOUND)
        return TRM_OK;
    snprintf(self->out->missing, sizeof self->out->missing, "%s", name);
    return TRM_EOF;
}

static trm_status visit(const char *name, void *context);

static trm_status visit_path(walk *self)
{
    const char *name = self->path + self->name_at;
    uint64_t key = key_of(self, name);
    if (!key)
        return no_memory(self->err);
    uint64_t known = trm_int_map_get(&self->names, key);
    self->found += known == LISTED;
    if (known)
        return trm_int_map_put(&self->names, key, FOUND) ? TRM_OK : no_memory(self->err);
    trm_status status = self->fs->ops->list(self->fs, self->path, visit, self, self->err);
    if (status != TRM_ELOST)
        return status;
    if (strcmp(name, TRM_KEPT_NAME) != 0) /* it is no directory */
        snprintf(self->out->foreign, sizeof self->out->foreign, "%s", name);
    return TRM_OK;
}

/* The length of a path bounds the depth. */
static trm_status visit(const char *name, void *context)
{
    walk *self = context;
    size_t len = strlen(self->path);
    if (len + 1 + strlen(name) >= sizeof self->path)
        return trm_err_set(self->err, TRM_EOUTPUT, "a path in '%.600s' is too long", self->path);
    snprintf(self->path + len, sizeof self->path - len, "/%s", name);
    trm_status status = visit_path(self);
    self->path[len] = 0;
    return status;
}

static trm_status compare(walk *self, const trm_manifest *manifest)
{
    trm_status status = trm_manifest_visit(manifest, "kept_files", note_listed, self, self->err);
    if (status != TRM_OK || !self->names.count)
        return status;
    self->out->are_listed = true;
    status = visit(TRM_KEPT_NAME, self);
    if (status != TRM_OK || self->found == self->names.count)
        return status;
    return trm_manifest_visit(manifest, "kept_files", note_missing, self, self->err);
}

static trm_status find_difference(difference *out, const trm_manifest *manifest, trm_fs *fs,
                                  const char *output_dir, trm_err *err)
{
    *out = (difference){0};
    walk self = {.out = out, .fs = fs, .err = err, .name_at = strlen(output_dir) + 1};
    snprintf(self.path, sizeof self.path, "%s", output_dir);
    trm_status status = compare(&self, manifest);
    trm_int_map_close(&self.names);
    trm_writer_close(&self.quoted);
    return status;
}

trm_status trm_kept_check_whole(trm_fs *fs, const char *output_dir, trm_err *err)
{
    difference found;
    trm_manifest manifest;
    trm_status status = trm_manifest_load(&manifest, fs, output_dir, err);
    if (status != TRM_OK)
        return status == TRM_ELOST || status == TRM_ELIMIT || status == TRM_ECORRUPT ? TRM_OK : status;
    status = find_difference(&found, &manifest, fs, output_dir, err);
    trm_manifest_close(&manifest);
    if (status != TRM_OK || !found.missing[0])
        return status;
    return trm_err_set(err, TRM_ELOST, "'%.300s' is missing from the result in '%.500s'", found.missing,
                       output_dir);
}

trm_status trm_kept_check_alone(bool *are_listed, const trm_manifest *manifest, trm_fs *fs,
                                const char *output_dir, trm_err *err)
{
    difference found;
    trm_status status = find_difference(&found, manifest, fs, output_dir, err);
    *are_listed = found.are_listed;
    if (status != TRM_OK || !found.foreign[0])
        return status;
    return trm_err_set(
        err, TRM_EOUTPUT,
        "'%.500s/%.300s' is not a file of the old result, and --overwrite would remove it with " TRM_KEPT_NAME
        ": move your files out of there, then run the same command",
        output_dir, found.foreign);
}
