#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_repair.h"

#include "jobs/model/results/manifest.h"
#include "jobs/model/names.h"
#include "jobs/plan/plan.h"
#include "runtime/base/json_reader.h"
#include "runtime/os/file_copy.h"
#include "scheduler/state/saved_identity.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"

#include <stdio.h>
#include <stdlib.h>

#define MANIFEST_BYTES_MAX (64u << 20)
#define CHECKSUM_BYTES_MAX (256u << 20) /* of a larger output only the sizes are checked */

static const char *const manifests[] = {TRM_SUCCESS_NAME, "log/" TRM_SUCCESS_NAME, "failed/" TRM_SUCCESS_NAME,
                                        "stderr/" TRM_SUCCESS_NAME};
#define MANIFESTS (sizeof manifests / sizeof manifests[0])

typedef char output_path[TRM_FS_PATH_BYTES_MAX];

static const char *path_of(const trm_farm *farm, output_path out, const char *name)
{
    return trm_fs_path(out, "%s/%s", farm->output, name);
}

/* ---- Manifests ---- */

static uint64_t total_of(const json_t *doc, const char *key)
{
    return trm_json_get_u64(json_object_get(doc, "totals"), key, UINT64_MAX);
}

static trm_status judge(const json_t *doc)
{
    const json_t *parts = json_object_get(doc, "files");
    uint64_t files = json_array_size(parts), bytes = 0;
    for (size_t i = 0; i < files; i++)
        bytes += trm_json_get_u64(json_array_get(parts, i), "bytes", 0);
    return files == total_of(doc, "files") && bytes == total_of(doc, "bytes") ? TRM_OK : TRM_ECORRUPT;
}

/* Another job's manifest may be too large to parse as a whole. */
static trm_status parse_manifest(json_t **doc, const trm_manifest *manifest, trm_err *err)
{
    json_t *job;
    if (!trm_is_manifest((char *)manifest->text))
        return TRM_ECORRUPT;
    if (trm_json_parse_member(&job, manifest->text, manifest->len, "job") != TRM_OK)
        return trm_queue_no_memory(err);
    bool is_farm = strcmp(json_string_value(job), "each") == 0;
    json_decref(job);
    return is_farm ? trm_json_parse(doc, manifest->text, manifest->len, err) : TRM_EOUTPUT;
}

/* TRM_OK: a farm wrote it, and the caller calls json_decref. TRM_EOUTPUT: another job did. TRM_ECORRUPT,
 * TRM_ELOST. */
static trm_status load_manifest(const trm_farm *farm, json_t **doc, const char *name, trm_err *err)
{
    output_path path;
    trm_manifest manifest = {0};
    trm_status status = trm_fs_read_whole(farm->queue.dir.fs, path_of(farm, path, name), MANIFEST_BYTES_MAX,
                                          &manifest.text, &manifest.len, err);
    if (status == TRM_OK)
        status = parse_manifest(doc, &manifest, err);
    trm_manifest_close(&manifest);
    if (status != TRM_OK)
        return status;
    status = judge(*doc);
    if (status != TRM_OK)
        json_decref(*doc);
    return status;
}

static trm_status examine_manifest(const trm_farm *farm, const char *name)
{
    json_t *doc;
    trm_status status = load_manifest(farm, &doc, name, NULL);
    if (status == TRM_OK)
        json_decref(doc);
    return status;
}

/* ---- Whose output it is ---- */

/* Whether its job has a state in another directory than the one that this command names. */
static bool has_other_state(const trm_farm *farm)
{
    static trm_saved_identity saved;
    trm_fs *fs = farm->queue.dir.fs;
    output_path path;
    uint8_t *dir = NULL;
    size_t len;
    trm_status status = trm_fs_read_whole(fs, path_of(farm, path, TRM_STATE_DIR_NAME "/" TRM_ELSEWHERE_NAME),
                                          TRM_FS_PATH_BYTES_MAX, &dir, &len, NULL);
    bool is_named = status == TRM_OK && strcmp((char *)dir, farm->run.spec.state_dir) == 0;
    free(dir);
    if (status != TRM_ELOST)
        return !is_named;
    status = trm_saved_identity_load(&saved, fs, path_of(farm, path, TRM_STATE_DIR_NAME), &(trm_err){0});
    return status != TRM_ELOST && status != TRM_ECORRUPT;
}

static trm_status stop_at_part(const char *name, void *context)
{
    return trm_is_part_name(name, NULL) ? TRM_EOF : TRM_OK;
}

/* A job that replaces a farm also removes the manifest of its log. */
bool trm_farm_repair_owns_output(const trm_farm *farm)
{
    trm_fs *fs = farm->queue.dir.fs;
    bool has_run = farm->submissions.published.id || farm->latest.has_begun;
    if (!has_run || has_other_state(farm))
        return false;
    trm_status status = examine_manifest(farm, TRM_SUCCESS_NAME);
    if (status != TRM_ELOST && status != TRM_ECORRUPT)
        return status == TRM_OK;
    return examine_manifest(farm, "log/" TRM_SUCCESS_NAME) == TRM_OK ||
           fs->ops->list(fs, farm->output, stop_at_part, NULL, NULL) == TRM_OK;
}

bool trm_farm_repair_is_displaced(const trm_farm *farm)
{
    return farm->submissions.published.id && examine_manifest(farm, TRM_SUCCESS_NAME) == TRM_EOUTPUT &&
           !trm_replace_pending(farm->queue.dir.fs, farm->output);
}

/* ---- Damage ---- */

static trm_status say_damaged(const trm_farm *farm, const char *name, trm_err *err)
{
    return trm_err_set(err, TRM_ELOST, "'%.600s/%.100s' is not as the farm wrote it", farm->output, name);
}

/* Returns TRM_ELOST if the file `name` differs from `part`. *crc is the file's only if this `reads` it. A
 * part that cannot be opened may have been compressed or linked. trm_manifest_check finds missing ones. */
static trm_status compare_part(const trm_farm *farm, uint32_t *crc, const char *name, const json_t *part,
                               bool reads, trm_err *err)
{
    trm_fs *fs = farm->queue.dir.fs;
    output_path path;
    trm_file *file;
    uint64_t bytes = 0;
    uint32_t noted_crc = (uint32_t)strtoul(trm_json_get_string(part, "crc32c", ""), NULL, 16);
    *crc = noted_crc;
    if (fs->ops->open(fs, path_of(farm, path, name), TRM_FS_READ, &file, NULL) != TRM_OK)
        return TRM_OK;
    trm_status status = fs->ops->size(file, &bytes, err);
    if (status == TRM_OK && reads) {
        trm_fs_source whole = {.file = file};
        status = trm_fs_checksum(&whole, err);
        *crc = whole.crc;
    }
    fs->ops->close(file);
    if (status == TRM_OK && (bytes != trm_json_get_u64(part, "bytes", 0) || *crc != noted_crc))
        return say_damaged(farm, name, err);
    return status;
}

/* The checksum in the new name keeps several edits apart. A link leaves the old result whole meanwhile. */
static trm_status keep_if_edited(const trm_farm *farm, const json_t *part, trm_err *err)
{
    trm_fs *fs = farm->queue.dir.fs;
    output_path path, kept;
    char name[128];
    uint32_t crc;
    snprintf(name, sizeof name, "%s", trm_json_get_string(part, "name", ""));
    trm_status status = compare_part(farm, &crc, name, part, true, err);
    if (status != TRM_ELOST)
        return status;
    path_of(farm, path, name);
    for (char *slash = name; (slash = strchr(slash, '/'));)
        *slash = '-';
    trm_fs_path(kept, "%s/_edited-%08x-%s", farm->output, crc, name);
    status = fs->ops->link(fs, path, kept, NULL);
    if (status != TRM_OK && status != TRM_AGAIN)
        status = fs->ops->rename(fs, path, kept, err);
    if (status != TRM_OK && status != TRM_AGAIN)
        return status;
    if (farm->warns)
        trm_warn("the altered '%s' is kept as '%s'", path, kept);
    return trm_fs_sync_name(fs, kept, err);
}

trm_status trm_farm_repair_keep_edits(const trm_farm *farm, trm_err *err)
{
    if (!farm->is_farm || farm->run.spec.overwrite)
        return TRM_OK;
    json_t *doc;
    trm_status status = load_manifest(farm, &doc, TRM_SUCCESS_NAME, err);
    if (status != TRM_OK)
        return status == TRM_EIO || status == TRM_ENOMEM ? status : TRM_OK;
    const json_t *parts = json_object_get(doc, "files");
    for (size_t i = 0; i < json_array_size(parts) && status == TRM_OK; i++)
        status = keep_if_edited(farm, json_array_get(parts, i), err);
    json_decref(doc);
    return status;
}

/* An imported farm has no note of --partitions and --format. The log's header shows the format. */
static bool has_other_layout(const trm_farm *farm, const json_t *doc)
{
    const trm_spec *spec = &farm->run.spec;
    trm_fs *fs = farm->queue.dir.fs;
    output_path path;
    trm_file *log;
    char head[5] = "";
    size_t got;
    if (trm_json_get_u64(doc, "partitions", 0) != spec->partitions)
        return true;
    if (fs->ops->open(fs, path_of(farm, path, "log/part-00000"), TRM_FS_READ, &log, NULL) != TRM_OK)
        return false;
    fs->ops->read_at(log, 0, head, sizeof head - 1, &got, NULL);
    fs->ops->close(log);
    bool wants_commas = spec->format == TRM_TEXT_CSV || spec->format == TRM_TEXT_SHEET;
    return wants_commas != (strcmp(head, "Seq,") == 0) || (spec->format == TRM_TEXT_JSON) != (head[0] == '[');
}

static bool has_damaged_status(const trm_farm *farm)
{
    output_path path;
    json_t *doc;
    uint8_t *text = NULL;
    size_t len;
    trm_fs_path(path, "%s/" TRM_STATUS_NAME, farm->run.spec.state_dir);
    trm_status status = trm_fs_read_whole(farm->queue.dir.fs, path, MANIFEST_BYTES_MAX, &text, &len, NULL);
    if (status == TRM_OK)
        status = trm_json_parse(&doc, text, len, NULL);
    if (status == TRM_OK)
        json_decref(doc);
    free(text);
    return status == TRM_ECORRUPT;
}

trm_status trm_farm_repair_check(const trm_farm *farm, trm_err *err)
{
    json_t *doc;
    if (farm->has_lost_state || has_damaged_status(farm))
        return trm_err_set(err, TRM_ELOST, "'%.600s' is damaged or missing", farm->run.spec.state_dir);
    for (size_t i = 0; i < MANIFESTS; i++)
        if (examine_manifest(farm, manifests[i]) == TRM_ECORRUPT)
            return say_damaged(farm, manifests[i], err);
    trm_status status = load_manifest(farm, &doc, TRM_SUCCESS_NAME, err);
    if (status == TRM_EIO || status == TRM_ENOMEM)
        return status;
    if (status != TRM_OK)
        return say_damaged(farm, TRM_SUCCESS_NAME, err);
    const json_t *parts = json_object_get(doc, "files");
    bool reads = total_of(doc, "bytes") <= CHECKSUM_BYTES_MAX;
    for (size_t i = 0; i < json_array_size(parts) && status == TRM_OK; i++) {
        const json_t *part = json_array_get(parts, i);
        status = compare_part(farm, &(uint32_t){0}, trm_json_get_string(part, "name", ""), part, reads, err);
    }
    if (status == TRM_OK && !farm->submissions.published.layout && has_other_layout(farm, doc))
        status = trm_err_set(err, TRM_ELOST, "--partitions or --format differs from the last run");
    json_decref(doc);
    return status == TRM_OK ? trm_manifest_check(farm->queue.dir.fs, farm->output, err) : status;
}

/* A launch takes a damaged manifest for a user's file. And it replaces nothing in a directory that shows no
 * job, for which an empty plan is enough. */
void trm_farm_repair_prepare(const trm_farm *farm)
{
    trm_fs *fs = farm->queue.dir.fs;
    output_path path;
    if (!farm->is_farm || trm_state_in_use(farm->output, fs))
        return;
    for (size_t i = 0; i < MANIFESTS && farm->submissions.published.id; i++)
        if (examine_manifest(farm, manifests[i]) == TRM_ECORRUPT)
            fs->ops->remove(fs, path_of(farm, path, manifests[i]), NULL);
    if (farm->has_lost_state) /* the launch expects the directory of --state */
        trm_fs_make_own_dir(fs, farm->run.spec.state_dir, NULL);
    if (trm_state_shows_job(farm->output, fs))
        return;
    trm_status status = trm_fs_make_own_dir(fs, path_of(farm, path, TRM_STATE_DIR_NAME), NULL);
    if (status == TRM_OK || status == TRM_AGAIN)
        trm_fs_write_whole(fs, path_of(farm, path, TRM_STATE_DIR_NAME "/" TRM_PLAN_NAME), "", 0, 0, NULL);
}
