#include "jobs/model/results/manifest.h"

#include "jobs/model/names.h"
#include "runtime/base/json_reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MANIFEST_BYTES_MAX (64u << 20)
#define LISTED_MAX (1u << 20) /* parts with higher numbers are looked up one by one */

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

static trm_status find_parts(trm_fs *fs, const char *dir, const trm_json_doc *doc, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    listing *found = calloc(1, sizeof *found);
    if (!found)
        return trm_err_set(err, TRM_ENOMEM, "no memory to check the result in '%s'", dir);
    trm_status status = TRM_OK;
    const trm_json_value *file = trm_json_first(doc, trm_json_find(doc, trm_json_root(doc), "files"));
    for (; file && status == TRM_OK; file = trm_json_next(doc, file)) {
        const char *name = trm_json_get_string(doc, file, "name", "");
        bool fits = (size_t)snprintf(path, sizeof path, "%s/%s", dir, name) < sizeof path;
        status = fits ? find_part(found, fs, path, err) : TRM_ELOST;
        if (status == TRM_ELOST)
            trm_err_set(err, status, "'%.200s' is missing from the result in '%.500s'", name, dir);
    }
    free(found);
    return status;
}

/* Takes out the list of kept files, which may have more values than the parser accepts. Returns the new
 * length. No name holds either text, because its quotes would be escaped. */
static size_t cut_kept_files(char *text, size_t len)
{
    char *list = strstr(text, ",\"kept_files\":[");
    char *end = list ? strstr(list, "}],\"counters\"") : NULL;
    if (!end)
        return len;
    end += strlen("}]");
    memmove(list, end, (size_t)(text + len - end) + 1);
    return len - (size_t)(end - list);
}

trm_status trm_manifest_load(trm_json_doc *doc, trm_fs *fs, const char *dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + sizeof TRM_SUCCESS_NAME];
    uint8_t *text = NULL;
    size_t len;
    snprintf(path, sizeof path, "%s/" TRM_SUCCESS_NAME, dir);
    trm_status status = trm_fs_read_whole(fs, path, TRM_MANIFEST_BYTES_MAX, &text, &len, err);
    if (status == TRM_OK && !trm_is_manifest((char *)text))
        status = TRM_ECORRUPT;
    if (status == TRM_OK)
        status = trm_json_parse(doc, text, cut_kept_files((char *)text, len), err);
    free(text);
    return status;
}

trm_status trm_manifest_check(trm_fs *fs, const char *dir, trm_err *err)
{
    trm_json_doc doc;
    trm_status status = trm_manifest_load(&doc, fs, dir, err);
    if (status != TRM_OK)
        return status == TRM_ELOST || status == TRM_ELIMIT || status == TRM_ECORRUPT ? TRM_OK : status;
    status = find_parts(fs, dir, &doc, err);
    trm_json_doc_close(&doc);
    return status;
}

trm_status trm_each_read_counts(trm_each_counts *out, const char *output, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 16];
    uint8_t *text;
    size_t len;
    trm_json_doc doc;
    snprintf(path, sizeof path, "%s/%s", output, TRM_SUCCESS_NAME);
    trm_status status = trm_fs_read_whole(trm_fs_posix(), path, MANIFEST_BYTES_MAX, &text, &len, err);
    if (status != TRM_OK)
        return status;
    status = trm_json_parse(&doc, text, len, err);
    if (status == TRM_OK) {
        const trm_json_value *counters = trm_json_find(&doc, trm_json_root(&doc), "counters");
        *out = (trm_each_counts){.commands = trm_json_get_u64(&doc, counters, "commands", 0),
                                 .failed = trm_json_get_u64(&doc, counters, "failed", 0),
                                 .skipped = trm_json_get_u64(&doc, counters, "skipped", 0)};
        trm_json_doc_close(&doc);
    }
    free(text);
    return status;
}

trm_status trm_each_count_failed(uint64_t *failed, const char *output, trm_err *err)
{
    trm_each_counts counts;
    trm_status status = trm_each_read_counts(&counts, output, err);
    if (status == TRM_OK)
        *failed = counts.failed;
    return status;
}
