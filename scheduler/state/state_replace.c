#include "scheduler/state/state_replace.h"

#include "jobs/model/results/manifest.h"
#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "scheduler/state/kept_check.h"
#include "scheduler/state/state_clear.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

/* Paths within a state directory. */
typedef struct places {
    char old[PATH_BYTES], half[PATH_BYTES], replaced[PATH_BYTES];
    char output[PATH_BYTES]; /* in old/ */
    bool has_old, has_half, has_replaced, has_output;
} places;

static const char *private_dir(char out[PATH_BYTES], const char *output_dir)
{
    return trm_fs_path(out, "%s/" TRM_STATE_DIR_NAME, output_dir);
}

static void find_places(const char *dir, places *out)
{
    trm_fs_path(out->old, "%s/" TRM_OLD_NAME, dir);
    trm_fs_path(out->half, "%s/" TRM_OLD_NAME ".new", dir);
    trm_fs_path(out->replaced, "%s/" TRM_REPLACED_NAME, dir);
    trm_fs_path(out->output, "%s/" TRM_OLD_NAME "/" TRM_OLD_OUTPUT_NAME, dir);
}

/* A path that cannot be examined is assumed to exist. */
static bool is_there(trm_fs *fs, const char *path)
{
    return fs->ops->check_owner(fs, path, NULL) != TRM_ELOST;
}

/* Sets *out to whether `path` exists. After an error this is unknown, and the caller must not act on *out. */
static trm_status find_name(trm_fs *fs, const char *path, bool *out, trm_err *err)
{
    bool same;
    trm_err why = {0};
    trm_status status = fs->ops->same(fs, path, path, &same, &why);
    *out = status == TRM_OK;
    if (status == TRM_OK || status == TRM_ELOST)
        return TRM_OK;
    if (err)
        *err = why;
    return status;
}

/* Like find_name, for a directory whose entries are moved. A link in its place is an error. */
static trm_status find_own_dir(trm_fs *fs, const char *path, bool *out, trm_err *err)
{
    trm_status status = find_name(fs, path, out, err);
    if (status == TRM_OK && *out)
        status = fs->ops->check_own(fs, path, err);
    return status == TRM_EIO && err && !trm_err_is_transient(err) ? TRM_EOUTPUT : status;
}

/* Builds the paths and checks which exist. Callers remove state based on the result. */
static trm_status look(trm_fs *fs, const char *dir, places *out, trm_err *err)
{
    find_places(dir, out);
    trm_status status = find_own_dir(fs, out->old, &out->has_old, err);
    if (status == TRM_OK)
        status = find_own_dir(fs, out->half, &out->has_half, err);
    if (status == TRM_OK)
        status = find_name(fs, out->replaced, &out->has_replaced, err);
    return status == TRM_OK ? find_name(fs, out->output, &out->has_output, err) : status;
}

static bool is_same_place(trm_fs *fs, const char *a, const char *b)
{
    bool same = false;
    return strcmp(a, b) == 0 || (fs->ops->same(fs, a, b, &same, NULL) == TRM_OK && same);
}

/* ---- Moving directory entries ------------------------------------------------------------------------ */

typedef struct moving {
    trm_fs *fs;
    const char *from, *to;
    bool (*takes)(const char *name); /* NULL: all */
    uint64_t *moved;
    uint64_t count;
    uint64_t parts; /* the old job's parts have lower numbers */
    trm_err *err;
} moving;

static trm_status move_one(const char *name, void *context)
{
    moving *self = context;
    char from[PATH_BYTES], to[PATH_BYTES];
    if (self->takes && !self->takes(name))
        return TRM_OK;
    trm_fs_path(from, "%s/%s", self->from, name);
    trm_fs_path(to, "%s/%s", self->to, name);
    trm_status status = self->fs->ops->check_owner(self->fs, from, self->err);
    if (status == TRM_OK)
        status = self->fs->ops->rename(self->fs, from, to, self->err);
    if (status == TRM_OK) {
        self->count++;
        if (self->moved)
            __atomic_add_fetch(self->moved, 1, __ATOMIC_RELAXED);
        return TRM_OK;
    }
    if (status == TRM_ELOST && !is_there(self->fs, from))
        return TRM_OK; /* already moved or removed since the listing */
    return status;
}

/* Moves the entries durably. A listing may skip entries while the directory changes, so this repeats until
 * nothing moves. */
static trm_status move_all(moving *self)
{
    trm_status status = TRM_OK;
    do {
        self->count = 0;
        status = self->fs->ops->list(self->fs, self->from, move_one, self, self->err);
    } while (status == TRM_OK && self->count);
    if (status == TRM_OK)
        status = self->fs->ops->sync_dir(self->fs, self->to, self->err);
    return status == TRM_OK ? self->fs->ops->sync_dir(self->fs, self->from, self->err) : status;
}

static trm_status rename_dir(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    trm_status status = fs->ops->rename(fs, from, to, err);
    return status == TRM_OK ? trm_fs_sync_name(fs, to, err) : status;
}

/* ---- The state ----------------------------------------------------------------------------------------- */

static trm_status put_aside(trm_fs *fs, const char *dir, trm_err *err)
{
    places at;
    find_places(dir, &at);
    trm_status status = trm_fs_make_own_dir(fs, at.half, err);
    if (status == TRM_AGAIN)
        status = TRM_OK;
    moving names = {.fs = fs, .from = dir, .to = at.half, .takes = trm_state_is_own_name, .err = err};
    if (status == TRM_OK)
        status = move_all(&names);
    return status == TRM_OK ? rename_dir(fs, at.half, at.old, err) : status;
}

/* Restores the old state. After the rename, all remaining files belong to the old job. */
static trm_status put_back(trm_fs *fs, const char *dir, trm_err *err)
{
    places at;
    trm_status status = look(fs, dir, &at, err);
    if (status == TRM_OK && at.has_old) {
        status = trm_state_clear(fs, dir, err);
        if (status == TRM_OK)
            status = rename_dir(fs, at.old, at.half, err);
    }
    if (status != TRM_OK || !(at.has_old || at.has_half))
        return status;
    moving names = {.fs = fs, .from = at.half, .to = dir, .err = err};
    status = move_all(&names);
    return status == TRM_OK ? fs->ops->remove(fs, at.half, err) : status;
}

trm_status trm_replace_find_pending(trm_fs *fs, const char *output_dir, bool *out, trm_err *err)
{
    char old[PATH_BYTES];
    return find_name(fs, trm_fs_path(old, "%s/" TRM_STATE_DIR_NAME "/" TRM_OLD_NAME, output_dir), out, err);
}

bool trm_replace_pending(trm_fs *fs, const char *output_dir)
{
    bool pending = false;
    return trm_replace_find_pending(fs, output_dir, &pending, NULL) != TRM_OK || pending;
}

/* ---- The result ------------------------------------------------------------------------------------- */

bool trm_replace_is_switching(trm_fs *fs, const char *output_dir)
{
    char dir[PATH_BYTES];
    places at;
    return look(fs, private_dir(dir, output_dir), &at, NULL) != TRM_OK || at.has_output || at.has_replaced;
}

trm_status trm_replace_in_the_way(const char *path, trm_err *err)
{
    return trm_err_set(err, TRM_EOUTPUT,
                       "'%.400s' is in the way of an output of this job: move it, then run the same command",
                       path);
}

static bool is_manifest(const char *name)
{
    return strcmp(name, TRM_SUCCESS_NAME) == 0;
}

static bool is_not_manifest(const char *name)
{
    return !is_manifest(name);
}

/* A part or a manifest. */
static bool is_result(const char *name)
{
    char part[32];
    size_t digits = strncmp(name, "part-", 5) == 0 ? strspn(name + 5, "0123456789") : 0;
    for (trm_pack pack = TRM_PACK_NONE; digits >= 5 && pack <= TRM_PACK_PARQUET; pack++)
        if (trm_part_name("", 0, 1, pack, part, sizeof part) == TRM_OK &&
            strcmp(name + 5 + digits, part + strcspn(part, ".")) == 0)
            return true;
    return is_manifest(name) || strcmp(name, TRM_SUCCESS_NAME ".new") == 0;
}

/* Prepares the same move for the subdirectory `name`. */
static void descend(const moving *self, const char *name, char paths[2][PATH_BYTES], moving *out)
{
    *out = *self;
    out->from = paths[0];
    out->to = paths[1];
    trm_fs_path(paths[0], "%s/%s", self->from, name);
    trm_fs_path(paths[1], "%s/%s", self->to, name);
}

/* Sets files->parts from the manifest that has been moved. An unfinished job has none. */
static trm_status count_parts(moving *files, bool is_output)
{
    trm_manifest manifest;
    json_t *count = NULL;
    trm_status status = trm_manifest_load(&manifest, files->fs, files->to, files->err);
    bool is_there = status == TRM_OK || status == TRM_ECORRUPT;
    if (!is_there && status != TRM_ELOST)
        return status;
    if (status == TRM_OK)
        trm_json_parse_member(&count, manifest.text, manifest.len, "partitions");
    trm_manifest_close(&manifest);
    files->parts = is_output ? UINT64_MAX : 0;
    bool is_counted = trm_json_to_u64(&files->parts, count);
    json_decref(count);
    return is_there && !is_counted && !is_output ? trm_replace_in_the_way(files->from, files->err) : TRM_OK;
}

/* Something of the user's with the name of a part can neither be removed nor stay among the new parts. */
static trm_status check_part(const char *name, void *context)
{
    const moving *files = context;
    char path[PATH_BYTES];
    uint64_t number;
    bool is_dir = false;
    if (!is_result(name) || !trm_is_part_name(name, &number))
        return TRM_OK;
    trm_fs_path(path, "%s/%s", files->from, name);
    trm_status status = trm_fs_is_dir(files->fs, path, &is_dir, files->err);
    if (files->moved)
        __atomic_add_fetch(files->moved, 1, __ATOMIC_RELAXED);
    return is_dir || number >= files->parts ? trm_replace_in_the_way(path, files->err) : status;
}

/* _SUCCESS must never be present while a part is missing, so it is moved out first and restored last.
 * `is_output`: the old job has written to this directory, or may have. */
static trm_status take_files(moving *files, bool is_output)
{
    trm_status status = trm_fs_make_own_dir(files->fs, files->to, files->err);
    files->takes = is_manifest;
    if (status == TRM_OK || status == TRM_AGAIN)
        status = move_all(files);
    if (status == TRM_OK)
        status = count_parts(files, is_output);
    if (status == TRM_OK)
        status = files->fs->ops->list(files->fs, files->from, check_part, files, files->err);
    files->takes = is_result;
    return status == TRM_OK ? move_all(files) : status;
}

static trm_status restore_files(moving *files)
{
    files->takes = is_not_manifest;
    trm_status status = move_all(files);
    files->takes = NULL;
    if (status == TRM_OK)
        status = move_all(files);
    return status == TRM_OK ? files->fs->ops->remove(files->fs, files->from, files->err) : status;
}

/* If the output's directory is gone, the caller renames the whole directory instead. */
static trm_status restore_named(const char *name, void *context)
{
    char paths[2][PATH_BYTES];
    moving files;
    descend(context, name, paths, &files);
    if (is_result(name) || !is_there(files.fs, files.to))
        return TRM_OK;
    ((moving *)context)->count++;
    return restore_files(&files);
}

static trm_status restore_result(trm_fs *fs, const char *output_dir, const places *at, trm_err *err)
{
    moving files = {.fs = fs, .from = at->output, .to = output_dir, .err = err};
    trm_status status;
    if (!at->has_output)
        return TRM_OK;
    do {
        files.count = 0;
        status = fs->ops->list(fs, at->output, restore_named, &files, err);
    } while (status == TRM_OK && files.count);
    return status == TRM_OK ? restore_files(&files) : status;
}

typedef struct switching {
    const moving *top;
    const trm_metadata *metadata; /* of the new job */
    bool has_manifest;            /* the old result has a _SUCCESS, even a damaged one */
    trm_manifest manifest;
    json_t *old_outputs; /* its keys are the directories in which the manifest lists parts */
} switching;

static trm_status note_old_output(const json_t *part, void *context)
{
    const switching *self = context;
    char dir[PATH_BYTES];
    const char *name = trm_json_get_string(part, "name", ""), *slash = strchr(name, '/');
    if (!slash)
        return TRM_OK;
    snprintf(dir, sizeof dir, "%.*s", (int)(slash - name), name);
    if (json_object_set_new(self->old_outputs, dir, json_true()) != 0)
        return trm_err_set(self->top->err, TRM_ENOMEM, "no memory to read " TRM_SUCCESS_NAME);
    return TRM_OK;
}

static trm_status stop_at_entry(const json_t *entry, void *context)
{
    return TRM_EOF;
}

/* Parts alone prove nothing: they may be the user's copy. An output without parts is not in the job's
 * manifest, but has its own. */
static bool is_old_output(const switching *self, const char *name, const char *dir)
{
    trm_manifest own;
    if (json_object_get(self->old_outputs, name))
        return true;
    if (trm_manifest_load(&own, self->top->fs, dir, NULL) != TRM_OK)
        return false;
    bool is_empty = trm_json_visit_list(own.text, own.len, "files", stop_at_entry, NULL) == TRM_OK;
    trm_manifest_close(&own);
    return is_empty;
}

static bool is_new_output(const switching *self, const char *name)
{
    for (uint32_t i = 0; i < self->metadata->outputs_count; i++)
        if (strcmp(name, self->metadata->output[i]) == 0)
            return true;
    return false;
}

static trm_status stop_at_state(const char *name, void *context)
{
    return strcmp(name, TRM_STATE_DIR_NAME) == 0 ? TRM_ELOST : TRM_OK;
}

/* TRM_ELOST: `path` is a file, a link, or the output directory of another job. */
static trm_status check_plain_dir(trm_fs *fs, const char *path, trm_err *err)
{
    return fs->ops->list(fs, path, stop_at_state, NULL, err);
}

/* Moves the parts and the manifest out of `name`, if that is a named output of either job. */
static trm_status take_named(const char *name, void *context)
{
    const switching *self = context;
    char paths[2][PATH_BYTES];
    moving files;
    descend(self->top, name, paths, &files);
    if (name[0] == '.')
        return TRM_OK;
    if (files.moved) /* examining many of the user's files is progress, too */
        __atomic_add_fetch(files.moved, 1, __ATOMIC_RELAXED);
    bool needed = is_new_output(self, name), old = is_old_output(self, name, files.from);
    if (!needed && !old)
        return TRM_OK;
    trm_status status = files.fs->ops->check_owner(files.fs, files.from, files.err);
    if (status == TRM_OK)
        status = check_plain_dir(files.fs, files.from, files.err);
    if (status == TRM_ELOST && needed)
        return trm_replace_in_the_way(files.from, files.err);
    return status == TRM_OK      ? take_files(&files, old || !self->has_manifest)
           : status == TRM_ELOST ? TRM_OK
                                 : status;
}

static bool is_kept(const char *name)
{
    return strcmp(name, TRM_KEPT_NAME) == 0;
}

/* Without the manifest's word, a directory of that name is the user's. */
static trm_status take_kept(const switching *self)
{
    moving files = *self->top;
    files.takes = is_kept;
    bool are_listed;
    trm_status status = trm_kept_check_alone(&are_listed, &self->manifest, files.fs, files.from, files.err);
    return status == TRM_OK && are_listed ? move_all(&files) : status;
}

static trm_status take_result(moving *files, const trm_metadata *metadata)
{
    switching both = {.top = files, .metadata = metadata};
    trm_status status = take_files(files, true);
    if (status != TRM_OK)
        return status;
    status = trm_manifest_load(&both.manifest, files->fs, files->to, files->err);
    if (status != TRM_OK && status != TRM_ELOST && status != TRM_ECORRUPT)
        return status;
    both.has_manifest = status != TRM_ELOST;
    both.old_outputs = json_object();
    status = trm_manifest_visit(&both.manifest, "files", note_old_output, &both, files->err);
    if (status == TRM_OK)
        status = take_kept(&both);
    if (status == TRM_OK || status == TRM_ELOST)
        status = files->fs->ops->list(files->fs, files->from, take_named, &both, files->err);
    json_decref(both.old_outputs);
    trm_manifest_close(&both.manifest);
    return status;
}

static trm_status remove_if_empty(const char *name, void *context)
{
    const switching *self = context;
    const moving *files = self->top;
    char path[PATH_BYTES];
    /* A directory that is used again keeps its permissions. A driver may not have run the output's job. */
    bool stays = is_new_output(self, name) && !self->metadata->has_driver;
    trm_fs_path(path, "%s/%s", files->from, name);
    if (!is_result(name) && !stays && check_plain_dir(files->fs, path, NULL) == TRM_OK)
        files->fs->ops->remove(files->fs, path, NULL);
    return TRM_OK;
}

trm_status trm_replace_begin(trm_fs *fs, const trm_spec *spec, bool shared, trm_err *err)
{
    char dir[PATH_BYTES];
    places at;
    trm_status status = look(fs, private_dir(dir, spec->output_dir), &at, err);
    if (status == TRM_OK && shared) /* recovery judges the state directory by the names in this one */
        status = fs->ops->sync_dir(fs, dir, err);
    bool pending = status == TRM_OK && at.has_old;
    if (pending)
        status = restore_result(fs, spec->output_dir, &at, err);
    if (status == TRM_OK && shared)
        status = pending ? trm_state_clear(fs, spec->state_dir, err) : put_aside(fs, spec->state_dir, err);
    if (status != TRM_OK)
        return status;
    return pending ? trm_state_clear(fs, dir, err) : put_aside(fs, dir, err);
}

trm_status trm_replace_make_room(trm_fs *fs, const char *output_dir, const trm_metadata *metadata,
                                 uint64_t *moved, trm_err *err)
{
    char dir[PATH_BYTES];
    places at;
    trm_status status = look(fs, private_dir(dir, output_dir), &at, err);
    if (status != TRM_OK || !at.has_old)
        return status;
    moving files = {.fs = fs, .from = output_dir, .to = at.output, .moved = moved, .err = err};
    status = take_result(&files, metadata);
    if (status == TRM_OK)
        status = rename_dir(fs, at.old, at.replaced, err);
    trm_fs_path(at.output, "%s/" TRM_OLD_OUTPUT_NAME, at.replaced);
    if (status == TRM_OK)
        return fs->ops->list(fs, at.output, remove_if_empty,
                             &(switching){.top = &files, .metadata = metadata}, err);
    trm_err why = {0};
    if (look(fs, dir, &at, &why) != TRM_OK || restore_result(fs, output_dir, &at, &why) != TRM_OK)
        trm_warn("a part of the old result is in %s: %s", at.output, why.text);
    return status;
}

/* ---- Giving up and finishing ------------------------------------------------------------------------ */

trm_status trm_replace_give_up(trm_fs *fs, const char *output_dir, const char *state_dir, trm_err *err)
{
    char dir[PATH_BYTES];
    places at, elsewhere;
    trm_status status = look(fs, private_dir(dir, output_dir), &at, err);
    if (status == TRM_OK)
        status = look(fs, state_dir, &elsewhere, err);
    if (status != TRM_OK)
        return status;
    bool here = is_same_place(fs, dir, state_dir);
    status = restore_result(fs, output_dir, &at, err);
    if (status == TRM_OK && !here && at.has_old && !elsewhere.has_half)
        status = trm_state_clear(fs, state_dir, err); /* the new job's log must not outlive its parts */
    if (status == TRM_OK)
        status = put_back(fs, dir, err);
    return status == TRM_OK && !here ? put_back(fs, state_dir, err) : status;
}

trm_status trm_replace_recover(trm_fs *fs, const char *output_dir, const char *lies, const char *state_dir,
                               bool *out, trm_err *err)
{
    char dir[PATH_BYTES], identity[PATH_BYTES];
    places at, elsewhere;
    trm_fs_path(identity, "%s/" TRM_IDENTITY_NAME, lies);
    trm_status status = look(fs, private_dir(dir, output_dir), &at, err);
    if (status == TRM_OK)
        status = look(fs, state_dir, &elsewhere, err);
    bool begun = false;
    if (status == TRM_OK)
        status = find_name(fs, identity, &begun, err);
    if (status != TRM_OK)
        return status;
    *out = at.has_half || (at.has_old && !begun);
    if (*out)
        return trm_replace_give_up(fs, output_dir, lies, err);
    *out = !at.has_old && !at.has_replaced && (elsewhere.has_old || elsewhere.has_half);
    return *out ? put_back(fs, state_dir, err) : TRM_OK;
}

static trm_status remove_durably(trm_fs *fs, const char *path, trm_err *err)
{
    trm_status status = trm_fs_remove_tree(fs, path, err);
    return status == TRM_OK ? trm_fs_sync_name(fs, path, err) : status;
}

/* Without replaced/, the next launch would restore the old/ of a separate state directory, so that goes
 * first. */
trm_status trm_replace_discard(trm_fs *fs, const trm_spec *spec, trm_err *err)
{
    char dir[PATH_BYTES];
    places at, elsewhere;
    trm_status status = look(fs, private_dir(dir, spec->output_dir), &at, err);
    find_places(spec->state_dir, &elsewhere);
    if (status != TRM_OK || !at.has_replaced)
        return status;
    status = remove_durably(fs, elsewhere.old, err);
    return status == TRM_OK || status == TRM_ELOST ? remove_durably(fs, at.replaced, err) : status;
}

void trm_replace_end(trm_fs *fs, const trm_spec *spec)
{
    char manifest[PATH_BYTES];
    trm_err err = {0};
    bool complete = false;
    trm_fs_path(manifest, "%s/" TRM_SUCCESS_NAME, spec->output_dir);
    trm_status status = find_name(fs, manifest, &complete, &err);
    if (status == TRM_OK && complete && trm_replace_discard(fs, spec, &err) != TRM_OK)
        trm_debug("could not remove all of the old result: %s", err.text);
}
