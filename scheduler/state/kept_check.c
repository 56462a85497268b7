/* See kept_check.h. Names are compared as JSON spells them, by a hash, so the manifest needs no parser. */
#include "scheduler/state/kept_check.h"

#include "jobs/model/results/kept_files.h"
#include "jobs/model/results/manifest.h"
#include "jobs/model/names.h"
#include "jobs/queue/queue_result.h"
#include "runtime/base/int_map.h"
#include "runtime/base/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* No string holds these texts, because its quotes would be escaped. */
#define LIST_BEGIN ",\"kept_files\":["
#define ENTRY_BEGIN "{\"name\":\"" TRM_KEPT_NAME "/"
#define NAME_AT (sizeof "{\"name\":" - 1)
#define NAME_END "\",\"bytes\":"

enum { LISTED = 1, FOUND };

/* The names are relative to the output directory, and "" if there is no such file. */
typedef struct difference {
    char missing[TRM_KEPT_NAME_BYTES]; /* one that is listed, as the manifest spells it */
    char foreign[TRM_KEPT_NAME_BYTES]; /* one that is not */
} difference;

typedef struct walk {
    difference *out;
    trm_fs *fs;
    trm_err *err;
    trm_int_map names;
    trm_writer quoted;
    size_t name_at; /* in `path` */
    char path[TRM_FS_PATH_BYTES_MAX];
} walk;

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory to check the kept files");
}

static uint64_t key_of(const char *quoted, size_t len)
{
    trm_queue_key hash = {{0}};
    trm_queue_key_add(&hash, quoted, len);
    return hash.half[0] | 1;
}

/* Like strstr, which under a sanitizer would measure the whole manifest for each entry. */
static const char *find_near(const char *at, const char *text)
{
    size_t len = strlen(text);
    for (; *at; at++)
        if (*at == *text && strncmp(at, text, len) == 0)
            return at;
    return NULL;
}

/* Moves *at to the next entry's name, with its quotes, and returns its length; 0 at the end. */
static size_t next_name(const char **at)
{
    const char *entry = find_near(*at, ENTRY_BEGIN);
    const char *end = entry ? find_near(entry, NAME_END) : NULL;
    if (!end)
        return 0;
    *at = entry + NAME_AT;
    return (size_t)(end + 1 - *at);
}

static trm_status visit(const char *name, void *context);

static trm_status visit_path(walk *self)
{
    const char *name = self->path + self->name_at;
    trm_writer_reset(&self->quoted);
    trm_json_string(&(trm_json){.out = &self->quoted}, NULL, name);
    if (!trm_writer_ok(&self->quoted))
        return no_memory(self->err);
    uint64_t key = key_of((const char *)self->quoted.data, self->quoted.len);
    if (trm_int_map_get(&self->names, key))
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

static trm_status compare(walk *self, const char *list)
{
    size_t len;
    for (const char *at = list; (len = next_name(&at));)
        if (!trm_int_map_put(&self->names, key_of(at, len), LISTED))
            return no_memory(self->err);
    trm_status status = visit(TRM_KEPT_NAME, self);
    for (const char *at = list; status == TRM_OK && (len = next_name(&at));)
        if (trm_int_map_get(&self->names, key_of(at, len)) != FOUND)
            snprintf(self->out->missing, sizeof self->out->missing, "%.*s", (int)len - 2, at + 1);
    return status;
}

static trm_status find_difference(difference *out, const char *manifest, trm_fs *fs, const char *output_dir,
                                  trm_err *err)
{
    const char *list = strstr(manifest, LIST_BEGIN);
    *out = (difference){0};
    if (!list)
        return TRM_OK;
    walk self = {.out = out, .fs = fs, .err = err, .name_at = strlen(output_dir) + 1};
    snprintf(self.path, sizeof self.path, "%s", output_dir);
    trm_status status = compare(&self, list);
    trm_int_map_close(&self.names);
    trm_writer_close(&self.quoted);
    return status;
}

bool trm_kept_are_listed(const char *manifest)
{
    return strstr(manifest, LIST_BEGIN) != NULL;
}

trm_status trm_kept_check_whole(trm_fs *fs, const char *output_dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + sizeof TRM_SUCCESS_NAME];
    difference found;
    uint8_t *manifest;
    size_t len;
    snprintf(path, sizeof path, "%s/" TRM_SUCCESS_NAME, output_dir);
    trm_status status = trm_fs_read_whole(fs, path, TRM_MANIFEST_BYTES_MAX, &manifest, &len, err);
    if (status != TRM_OK)
        return status == TRM_ELOST || status == TRM_ELIMIT ? TRM_OK : status;
    status = find_difference(&found, (char *)manifest, fs, output_dir, err);
    free(manifest);
    if (status != TRM_OK || !found.missing[0])
        return status;
    return trm_err_set(err, TRM_ELOST, "'%.300s' is missing from the result in '%.500s'", found.missing,
                       output_dir);
}

trm_status trm_kept_check_alone(const char *manifest, trm_fs *fs, const char *output_dir, trm_err *err)
{
    difference found;
    trm_status status = find_difference(&found, manifest, fs, output_dir, err);
    if (status != TRM_OK || !found.foreign[0])
        return status;
    return trm_err_set(
        err, TRM_EOUTPUT,
        "'%.500s/%.300s' is not a file of the old result, and --overwrite would remove it with " TRM_KEPT_NAME
        ": move your files out of there, then run the same command",
        output_dir, found.foreign);
}
