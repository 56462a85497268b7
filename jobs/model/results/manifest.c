#include "jobs/model/results/manifest.h"

#include "jobs/model/names.h"
#include "runtime/base/json_reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LISTED_MAX (1u << 20) /* parts with higher numbers are looked up one by one */

bool trm_is_manifest(const char *head)
{
    json_t *version, *job;
    size_t len = strnlen(head, TRM_MANIFEST_HEAD_BYTES);
    trm_json_parse_member(&version, head, len, "version");
    trm_json_parse_member(&job, head, len, "job");
    bool is_ours = json_is_integer(version) && json_is_string(job);
    json_decref(version);
    json_decref(job);
    return is_ours;
}

trm_status trm_manifest_load(trm_manifest *self, trm_fs *fs, const char *dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    *self = (trm_manifest){0};
    trm_fs_path(path, "%s/" TRM_SUCCESS_NAME, dir);
    trm_status status = trm_fs_read_whole(fs, path, TRM_MANIFEST_BYTES_MAX, &self->text, &self->len, err);
    if (status != TRM_OK || trm_is_manifest((char *)self->text))
        return status;
    trm_manifest_close(self);
    return trm_err_set(err, TRM_ECORRUPT, "'%.700s' is damaged or another program's: run the job again",
                       path);
}

void trm_manifest_close(trm_manifest *self)
{
    free(self->text);
    *self = (trm_manifest){0};
}

typedef struct visiting {
    trm_json_visit *visit;
    void *context;
    trm_status status; /* of `visit`, which the reader's own statuses must not be taken for */
} visiting;

static trm_status visit_entry(const json_t *entry, void *context)
{
    visiting *self = context;
    self->status = self->visit(entry, self->context);
    return self->status == TRM_OK ? TRM_OK : TRM_EOF;
}

trm_status trm_manifest_visit(const trm_manifest *self, const char *key, trm_json_visit *visit, void *context,
                              trm_err *err)
{
    visiting with = {visit, context, TRM_OK};
    if (!self->text)
        return TRM_OK;
    if (trm_json_visit_list(self->text, self->len, key, visit_entry, &with) == TRM_ENOMEM)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read " TRM_SUCCESS_NAME);
    return with.status == TRM_EOF ? TRM_OK : with.status;
}

/* ---- Missing parts ---- */

/* The parts in one directory, by number. */
typedef struct listing {
    char dir[TRM_FS_PATH_BYTES_MAX];
    uint8_t seen[LISTED_MAX / 8];
} listing;

static trm_status note_part(const char *name, void *context)
{
    listing *self = context;
    uint64_t number;
    if (trm_is_part_name(name, &number) && number < LISTED_MAX)
        self->seen[number / 8] |= (uint8_t)(1u << number % 8);
    return TRM_OK;
}

/* Lists the part's directory unless that was the last one listed. */
static trm_status find_part(listing *self, trm_fs *fs, const char *path, trm_err *err)
{
    const char *slash = strrchr(path, '/');
    size_t len = (size_t)(slash - path);
    uint64_t number;
    bool same;
    if (strncmp(self->dir, path, len) != 0 || self->dir[len]) {
        memset(self, 0, sizeof *self);
        memcpy(self->dir, path, len);
        trm_status status = fs->ops->list(fs, self->dir, note_part, self, err);
        if (status != TRM_OK && status != TRM_ELOST)
            return status;
    }
    if (trm_is_part_name(slash + 1, &number) && number < LISTED_MAX &&
        self->seen[number / 8] >> number % 8 & 1)
        return TRM_OK;
    return fs->ops->same(fs, path, path, &same, err); /* a directory behind a link cannot be listed */
}

typedef struct checking {
    trm_fs *fs;
    const char *dir;
    listing *found;
    trm_err *err;
} checking;

static trm_status check_part(const json_t *part, void *context)
{
    const checking *self = context;
    char path[TRM_FS_PATH_BYTES_MAX];
    const char *name = trm_json_get_string(part, "name", "");
    trm_fs_path(path, "%s/%s", self->dir, name);
    trm_status status = find_part(self->found, self->fs, path, self->err);
    if (status == TRM_ELOST)
        trm_err_set(self->err, status, "'%.200s' is missing from the result in '%.500s'", name, self->dir);
    return status;
}

trm_status trm_manifest_check(trm_fs *fs, const char *dir, trm_err *err)
{
    trm_manifest manifest;
    trm_status status = trm_manifest_load(&manifest, fs, dir, err);
    if (status != TRM_OK)
        return status == TRM_ELOST || status == TRM_ELIMIT || status == TRM_ECORRUPT ? TRM_OK : status;
    checking self = {fs, dir, calloc(1, sizeof(listing)), err};
    status = self.found ? trm_manifest_visit(&manifest, "files", check_part, &self, err)
                        : trm_err_set(err, TRM_ENOMEM, "no memory to check the result in '%s'", dir);
    free(self.found);
    trm_manifest_close(&manifest);
    return status;
}

/* ---- Farms ---- */

trm_status trm_each_read_counts(trm_each_counts *out, const char *output, trm_err *err)
{
    trm_manifest manifest;
    json_t *counters;
    trm_status status = trm_manifest_load(&manifest, trm_fs_posix(), output, err);
    if (status != TRM_OK)
        return status;
    status = trm_json_parse_member(&counters, manifest.text, manifest.len, "counters");
    trm_manifest_close(&manifest);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory to read " TRM_SUCCESS_NAME);
    if (status != TRM_OK)
        return trm_err_set(err, TRM_ECORRUPT, "'%.700s/" TRM_SUCCESS_NAME "' is damaged: run the farm again",
                           output);
    *out = (trm_each_counts){.commands = trm_json_get_u64(counters, "commands", 0),
                             .failed = trm_json_get_u64(counters, "failed", 0),
                             .skipped = trm_json_get_u64(counters, "skipped", 0)};
    json_decref(counters);
    return TRM_OK;
}

trm_status trm_each_count_failed(uint64_t *failed, const char *output, trm_err *err)
{
    trm_each_counts counts;
    trm_status status = trm_each_read_counts(&counts, output, err);
    if (status == TRM_OK)
        *failed = counts.failed;
    return status;
}
