#include "scheduler/state_replace.h"

#include "jobs/names.h"
#include "runtime/diag.h"
#include "scheduler/state_clear.h"

#include <string.h>

#define OLD_OUTPUT_NAME "output"
#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

/* Paths within a state directory. */
typedef struct places {
    char old[PATH_BYTES], half[PATH_BYTES], replaced[PATH_BYTES];
    char output[PATH_BYTES]; /* in old/ */
    bool has_old, has_half, has_replaced, has_output;
} places;

static trm_status find_places(const char *dir, places *out, trm_err *err)
{
    trm_status status = trm_state_path(out->old, dir, TRM_OLD_NAME, err);
    if (status == TRM_OK)
        status = trm_state_path(out->half, dir, TRM_OLD_NAME ".new", err);
    if (status == TRM_OK)
        status = trm_state_path(out->replaced, dir, TRM_REPLACED_NAME, err);
    return status == TRM_OK ? trm_state_path(out->output, out->old, OLD_OUTPUT_NAME, err) : status;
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
    trm_err why = {""};
    trm_status status = fs->ops->same(fs, path, path, &same, &why);
    *out = status == TRM_OK;
    if (status == TRM_OK || status == TRM_ELOST)
        return TRM_OK;
    if (err)
        *err = why;
    return status;
}

/* Builds the paths and checks which exist. Callers remove state based on the result. */
static trm_status look(trm_fs *fs, const char *dir, places *out, trm_err *err)
{
    trm_status status = find_places(dir, out, err);
    if (status == TRM_OK)
        status = find_name(fs, out->old, &out->has_old, err);
    if (status == TRM_OK)
        status = find_name(fs, out->half, &out->has_half, err);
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
    const trm_metadata *stay_beside; /* entries not in its outputs' way may stay; NULL: none */
    uint64_t *moved;
    uint64_t count;
    trm_err *err;
} moving;

static bool is_in_the_way(const trm_metadata *metadata, const char *name)
{
    for (uint32_t i = 0; i < metadata->outputs_count; i++)
        if (strcmp(name, metadata->output[i]) == 0)
            return true;
    return strncmp(name, "part-", 5) == 0 || strcmp(name, TRM_SUCCESS_NAME) == 0;
}

static trm_status move_one(const char *name, void *context)
{
    moving *self = context;
    char from[PATH_BYTES], to[PATH_BYTES];
    if (self->takes && !self->takes(name))
        return TRM_OK;
    trm_status status = trm_state_path(from, self->from, name, self->err);
    if (status == TRM_OK)
        status = trm_state_path(to, self->to, name, self->err);
    if (status == TRM_OK)
        status = self->fs->ops->check_owner(self->fs, from, self->err);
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
    if (!self->stay_beside || is_in_the_way(self->stay_beside, name))
        return status;
    trm_debug("%s stays: %s", from, self->err ? self->err->text : "");
    return TRM_OK;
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
    trm_status status = find_places(dir, &at, err);
    if (status == TRM_OK)
        status = trm_fs_make_own_dir(fs, at.half, err);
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
    trm_status status = trm_state_path(old, output_dir, TRM_STATE_DIR_NAME "/" TRM_OLD_NAME, err);
    return status == TRM_OK ? find_name(fs, old, out, err) : status;
}

bool trm_replace_pending(trm_fs *fs, const char *output_dir)
{
    bool pending = false;
    return trm_replace_find_pending(fs, output_dir, &pending, NULL) != TRM_OK || pending;
}

/* ---- The result ------------------------------------------------------------------------------------- */

static bool is_manifest(const char *name)
{
    return strcmp(name, TRM_SUCCESS_NAME) == 0;
}

static bool is_not_manifest(const char *name)
{
    return !is_manifest(name);
}

/* Everything except the state directory and .nfs* files, which disappear when they are closed. */
static bool is_result(const char *name)
{
    return strcmp(name, TRM_STATE_DIR_NAME) != 0 && strncmp(name, ".nfs", 4) != 0;
}

/* _SUCCESS must never be present while a part is missing, so it is moved out first and restored last. */
static trm_status restore_result(trm_fs *fs, const char *output_dir, const places *at, trm_err *err)
{
    moving files = {.fs = fs, .from = at->output, .to = output_dir, .takes = is_not_manifest, .err = err};
    if (!at->has_output)
        return TRM_OK;
    trm_status status = move_all(&files);
    files.takes = NULL;
    if (status == TRM_OK)
        status = move_all(&files);
    return status == TRM_OK ? fs->ops->remove(fs, at->output, err) : status;
}

trm_status trm_replace_begin(trm_fs *fs, const trm_spec *spec, bool shared, trm_err *err)
{
    char dir[PATH_BYTES];
    places at;
    trm_status status = trm_state_path(dir, spec->output_dir, TRM_STATE_DIR_NAME, err);
    if (status == TRM_OK)
        status = look(fs, dir, &at, err);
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
    trm_status status = trm_state_path(dir, output_dir, TRM_STATE_DIR_NAME, err);
    if (status == TRM_OK)
        status = look(fs, dir, &at, err);
    if (status != TRM_OK || !at.has_old)
        return status;
    status = trm_fs_make_own_dir(fs, at.output, err);
    if (status == TRM_AGAIN)
        status = TRM_OK;
    moving files = {
        .fs = fs, .from = output_dir, .to = at.output, .takes = is_manifest, .moved = moved, .err = err};
    if (status == TRM_OK)
        status = move_all(&files);
    files.takes = is_result;
    files.stay_beside = metadata;
    if (status == TRM_OK)
        status = move_all(&files);
    if (status == TRM_OK)
        status = rename_dir(fs, at.old, at.replaced, err);
    if (status == TRM_OK)
        return TRM_OK;
    trm_err why = {""};
    if (look(fs, dir, &at, &why) != TRM_OK || restore_result(fs, output_dir, &at, &why) != TRM_OK)
        trm_warn("a part of the old result is in %s: %s", at.output, why.text);
    return status;
}

/* ---- Giving up and finishing ------------------------------------------------------------------------ */

trm_status trm_replace_give_up(trm_fs *fs, const char *output_dir, const char *state_dir, trm_err *err)
{
    char dir[PATH_BYTES];
    places at, elsewhere;
    trm_status status = trm_state_path(dir, output_dir, TRM_STATE_DIR_NAME, err);
    if (status == TRM_OK)
        status = look(fs, dir, &at, err);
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
    trm_status status = trm_state_path(dir, output_dir, TRM_STATE_DIR_NAME, err);
    if (status == TRM_OK)
        status = trm_state_path(identity, lies, TRM_IDENTITY_NAME, err);
    if (status == TRM_OK)
        status = look(fs, dir, &at, err);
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
    trm_status status = trm_state_path(dir, spec->output_dir, TRM_STATE_DIR_NAME, err);
    if (status == TRM_OK)
        status = look(fs, dir, &at, err);
    if (status == TRM_OK)
        status = find_places(spec->state_dir, &elsewhere, err);
    if (status != TRM_OK || !at.has_replaced)
        return status;
    status = remove_durably(fs, elsewhere.old, err);
    return status == TRM_OK || status == TRM_ELOST ? remove_durably(fs, at.replaced, err) : status;
}

void trm_replace_end(trm_fs *fs, const trm_spec *spec)
{
    char manifest[PATH_BYTES];
    trm_err err = {""};
    bool complete = false;
    trm_status status = trm_state_path(manifest, spec->output_dir, TRM_SUCCESS_NAME, &err);
    if (status == TRM_OK)
        status = find_name(fs, manifest, &complete, &err);
    if (status == TRM_OK && complete && trm_replace_discard(fs, spec, &err) != TRM_OK)
        trm_debug("could not remove all of the old result: %s", err.text);
}
