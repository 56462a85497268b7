/* See known_versions.h. */
#include "scheduler/state/reuse/known_versions.h"

#include "jobs/reuse/case_notes.h"
#include "jobs/reuse/created_names.h"
#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "scheduler/state/old_parameters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define DESCRIPTION_PATH TRM_VERSION_DIR "/description"
#define USED_PATH TRM_VERSION_DIR "/used"

/* ---- Differences ---- */

typedef struct comparison {
    const trm_reuse_dir *dir;
    const trm_spec *spec;
    const trm_code_version *then, *now;
    bool differs;
    void (*say)(void *context, const char *clause);
    void *context;
} comparison;

static bool is_file(const trm_version_part *part)
{
    return part->kind == TRM_VERSION_FILE || part->kind == TRM_VERSION_DIRECTORY;
}

static bool is_same_file(const comparison *self, const trm_version_part *then)
{
    return then && is_file(then) && trm_old_parameter_holds(then, self->then, self->dir, self->spec);
}

static void note_difference(void *context, const trm_version_part *then, const trm_version_part *now)
{
    comparison *self = context;
    self->differs = self->differs || !is_same_file(self, then);
}

static void explain(void *context, const trm_version_part *then, const trm_version_part *now)
{
    const comparison *self = context;
    const trm_version_part *part = now ? now : then;
    trm_err clause;
    bool is_rules = part->kind == TRM_VERSION_OPTIONS && strcmp(part->name, TRM_VERSION_RULES_NAME) == 0;
    if (is_same_file(self, then) || (is_rules && !now))
        return;
    if (is_rules)
        trm_err_set(&clause, TRM_EOUTPUT, "the store does not say whether TRIREME_DEFAULTS was set for them");
    else if (part->kind != TRM_VERSION_OPTIONS ||
             !trm_settings_differ(self->then->settings, self->now->settings, &clause))
        trm_err_set(&clause, TRM_EOUTPUT, "%s %s", part->shown,
                    !then                  ? "is new"
                    : now || is_file(then) ? "has changed"
                                           : "is gone");
    self->say(self->context, clause.text);
}

void trm_known_versions_explain(const trm_known_versions *self, const trm_reuse_dir *dir,
                                const trm_code_version *now, void (*say)(void *context, const char *clause),
                                void *context)
{
    trm_code_version_compare(&self->other.code, now, explain,
                             &(comparison){dir, self->spec, &self->other.code, now, false, say, context});
}

static void note_other_than_file(void *context, const trm_version_part *then, const trm_version_part *)
{
    bool *has_other = context;
    *has_other |= !then || !is_file(then);
}

bool trm_known_versions_differ_in_files(const trm_known_versions *self, const trm_code_version *now)
{
    bool has_other = false;
    trm_code_version_compare(&self->other.code, now, note_other_than_file, &has_other);
    return !has_other;
}

/* ---- Finding ---- */

typedef struct finding {
    trm_known_versions *self;
    const trm_reuse_dir *dir;
    const trm_code_version *now;
    uint64_t new_id;
    trm_err *err;
} finding;

/* A sum, because the order of libraries may differ. */
static uint64_t id_of(const trm_code_version *code)
{
    uint64_t sum = 0;
    TRM_FOR_EACH (part, &code->parts)
        sum += trm_hash_text((trm_hash){part->value, part->kind}, part->name).low;
    return sum | 1;
}

static trm_status stop_at_any(const char *name, void *unused)
{
    return TRM_EOF;
}

static trm_status stop_at_results(const char *name, void *unused)
{
    return strncmp(name, TRM_RESULTS_PREFIX, strlen(TRM_RESULTS_PREFIX)) == 0 ? TRM_EOF : TRM_OK;
}

static trm_status find_work(const trm_reuse_dir *dir, trm_known_version *known, trm_err *err)
{
    char path[PATH_BYTES];
    trm_reuse_path(path, dir, TRM_VERSION_DIR, known->id);
    trm_status status = trm_reuse_list(dir, path, stop_at_results, NULL, err);
    trm_reuse_path(path, dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME, known->id);
    if (status == TRM_OK)
        status = trm_reuse_list(dir, path, stop_at_any, NULL, err);
    known->has_work = status == TRM_EOF;
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status read_version(const trm_reuse_dir *dir, trm_known_version *known, trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes;
    trm_reader in;
    trm_status status = find_work(dir, known, err);
    if (status != TRM_OK)
        return status;
    if (trm_reuse_file_read(dir->fs, trm_reuse_path(path, dir, USED_PATH, known->id), TRM_FRAME_REUSE_USED,
                            &bytes, &in, NULL) == TRM_OK)
        known->used_ms = trm_get_u64(&in);
    free(bytes);
    trm_reuse_path(path, dir, DESCRIPTION_PATH, known->id);
    status = trm_reuse_file_read(dir->fs, path, TRM_FRAME_REUSE_DESCRIPTION, &bytes, &in, err);
    if (status == TRM_OK)
        trm_code_version_decode(&known->code, &in);
    known->is_described = status == TRM_OK && trm_reader_done(&in);
    free(bytes);
    return status == TRM_ELOST || status == TRM_ECORRUPT ? TRM_OK : status;
}

static bool is_present(const finding *it, const trm_known_version *known)
{
    comparison found = {.dir = it->dir, .spec = it->self->spec, .then = &known->code};
    if (known->id == it->new_id || !known->is_described)
        return known->id == it->new_id;
    trm_code_version_compare(&known->code, it->now, note_difference, &found);
    return !found.differs;
}

/* Takes over the code of `known`. */
static void keep_better(trm_known_version *best, trm_known_version *known)
{
    bool is_later =
        known->used_ms > best->used_ms || (known->used_ms == best->used_ms && known->id > best->id);
    if (known->has_work != best->has_work ? best->has_work : !is_later)
        return;
    trm_code_version_close(&best->code);
    *best = *known;
    memset(&known->code.parts, 0, sizeof known->code.parts);
}

static trm_status take_name(const char *name, void *context)
{
    finding *it = context;
    trm_known_version known = {0};
    if (!trm_reuse_read_id(name, &known.id) || name[16] || !known.id)
        return TRM_OK;
    trm_status status = read_version(it->dir, &known, it->err);
    if (status == TRM_OK && is_present(it, &known))
        keep_better(&it->self->present, &known);
    else if (status == TRM_OK && known.has_work && known.is_described)
        keep_better(&it->self->other, &known);
    trm_code_version_close(&known.code);
    return status;
}

trm_status trm_known_versions_find(trm_known_versions *self, const trm_reuse_dir *dir,
                                   const trm_code_version *now, trm_err *err)
{
    finding it = {.self = self, .dir = dir, .now = now, .new_id = id_of(now), .err = err};
    trm_status status = trm_reuse_list(dir, dir->path, take_name, &it, err);
    if (!self->present.id)
        self->present.id = it.new_id;
    return status;
}

void trm_known_versions_close(trm_known_versions *self)
{
    trm_code_version_close(&self->present.code);
    trm_code_version_close(&self->other.code);
}

uint64_t trm_known_versions_used_ms(const trm_reuse_dir *dir, uint64_t id)
{
    trm_known_version known = {.id = id};
    read_version(dir, &known, &(trm_err){0});
    trm_code_version_close(&known.code);
    return known.used_ms;
}

/* ---- Using ---- */

trm_status trm_known_versions_use(const trm_known_versions *self, const trm_reuse_dir *dir,
                                  const trm_code_version *now, trm_err *err)
{
    char path[PATH_BYTES];
    trm_writer content = {0};
    uint64_t id = self->present.id;
    trm_status status =
        trm_fs_make_dirs(dir->fs, trm_reuse_path(path, dir, TRM_VERSION_DIR, id), TRM_FS_SHARED, err);
    if (status == TRM_OK && !self->present.is_described) {
        trm_frame_begin(&content, TRM_FRAME_REUSE_DESCRIPTION);
        trm_code_version_encode(now, &content);
        status =
            trm_reuse_file_write(dir->fs, trm_reuse_path(path, dir, DESCRIPTION_PATH, id), &content, err);
    }
    if (status != TRM_OK)
        return status;
    uint64_t now_ms = trm_clock_wall_ms(); /* another host's clock may be ahead */
    trm_frame_begin(&content, TRM_FRAME_REUSE_USED);
    trm_put_u64(&content, now_ms > self->other.used_ms ? now_ms : self->other.used_ms + 1);
    return trm_reuse_file_write(dir->fs, trm_reuse_path(path, dir, USED_PATH, id), &content, err);
}

typedef struct emptying {
    const trm_reuse_dir *dir;
    trm_err *err;
} emptying;

static trm_status remove_version(const char *name, void *context)
{
    const emptying *it = context;
    char path[PATH_BYTES];
    char left[PATH_BYTES];
    uint64_t id;
    trm_fs *fs = it->dir->fs;
    if (strncmp(name, TRM_CREATED_PREFIX, strlen(TRM_CREATED_PREFIX)) == 0)
        fs->ops->rename(
            fs, trm_reuse_path(path, it->dir, "%s", name),
            trm_reuse_path(left, it->dir, TRM_LEFT_PREFIX "%s", name + strlen(TRM_CREATED_PREFIX)), NULL);
    if (strncmp(name, TRM_NOTES_PREFIX, strlen(TRM_NOTES_PREFIX)) == 0 ||
        strcmp(name, TRM_FAILED_NAME) == 0 || strcmp(name, TRM_VERSIONS_NAME) == 0)
        return trm_fs_remove_tree(fs, trm_reuse_path(path, it->dir, "%s", name), it->err);
    if (!trm_reuse_read_id(name, &id) || name[16])
        return TRM_OK;
    return trm_fs_remove_tree(fs, trm_reuse_path(path, it->dir, TRM_VERSION_DIR, id), it->err);
}

trm_status trm_known_versions_remove(trm_known_versions *self, const trm_reuse_dir *dir, trm_err *err)
{
    self->present.has_work = self->present.is_described = false;
    trm_status status = trm_reuse_list(dir, dir->path, remove_version, &(emptying){dir, err}, err);
    return status == TRM_OK ? dir->fs->ops->sync_dir(dir->fs, dir->path, err) : status;
}
