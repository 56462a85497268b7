/* See side_cursor.h. */
#include "workers/task/side/side_cursor.h"

#include <stdlib.h>

#define COPY_BYTES_MAX (1ul << 20)
#define COPY_READERS_MIN 8u /* per host; fewer read the shared file faster than they agree on a copy */

static const trm_stage *stage_of(const trm_side_cursor *self)
{
    return &self->env->stages->at[self->stage];
}

void trm_side_cursor_init(trm_side_cursor *self, const trm_executor_env *env, uint32_t stage)
{
    *self = (trm_side_cursor){.env = env, .stage = stage, .task = env->stages->at[stage].begin};
}

void trm_side_cursor_close(trm_side_cursor *self)
{
    trm_side_piece_close(&self->piece);
}

void trm_side_cursor_page_out(const trm_side_cursor *self)
{
    trm_side_place place;
    if (!self->piece.mapped_bytes)
        return;
    trm_side_place_find(&place, self->env, self->piece_task);
    trm_side_piece_page_out(&self->piece, &place, self->piece_offset, self->env->run_store);
}

/* Whether the present file has the whole data set. */
static bool is_whole(const trm_side_cursor *self)
{
    return trm_stage_gathers(stage_of(self)) && self->task == stage_of(self)->begin;
}

static void pass_piece(trm_side_cursor *self)
{
    self->piece_task = self->task;
    self->piece_offset = self->offset;
    self->offset += self->piece.len;
    if (self->piece.is_last) {
        self->task = is_whole(self) ? stage_of(self)->end : self->task + 1;
        self->offset = 0;
    }
}

/* Keeps no file open, because a driver may have any number of cursors. */
static trm_status load_piece(trm_side_cursor *self, trm_err *err)
{
    trm_side_place place;
    trm_side_cursor_close(self);
    if (self->task == stage_of(self)->end)
        return TRM_EOF;
    trm_side_place_find(&place, self->env, self->task);
    trm_status status = trm_side_piece_read(&self->piece, self->env->fs, &place, self->offset,
                                            trm_stage_gathers(stage_of(self)), self->may_page_out, err);
    if (status == TRM_OK)
        pass_piece(self);
    return status;
}

static trm_status load(trm_side_cursor *self, trm_err *err)
{
    trm_status status = load_piece(self, err);
    bool may_be_divided = is_whole(self) && !self->offset && self->task + 1 < stage_of(self)->end;
    if (status != TRM_ELOST || !may_be_divided)
        return status;
    self->task++;
    return load_piece(self, err);
}

/* Writes all pairs as one piece. Leaves the copy empty if they are too many: then the bytes cost more than
 * the calls, and the page cache shares those. */
static trm_status copy_pairs(trm_file *file, void *context, trm_err *err)
{
    trm_side_cursor cursor = *(const trm_side_cursor *)context;
    const trm_side_piece *piece = &cursor.piece;
    trm_writer all = {0};
    trm_status status;
    trm_side_piece_begin(&all, true);
    while ((status = load(&cursor, err)) == TRM_OK && all.len + piece->len <= COPY_BYTES_MAX)
        trm_put_bytes(&all, piece->bytes + piece->at, piece->end - piece->at);
    trm_side_piece_end(&all, true, true);
    if (status == TRM_EOF)
        status = trm_writer_ok(&all) ? file->fs->ops->write_at(file, 0, all.data, all.len, err) : TRM_ENOMEM;
    trm_writer_close(&all);
    trm_side_cursor_close(&cursor);
    return status;
}

static bool load_copy(trm_side_cursor *self, trm_executor_env *env)
{
    const trm_host_file *copy;
    trm_err ignored; /* the shared file decides */
    if (trm_side_copy_map(env, &copy, self->stage, TRM_SIDE_PAIRS, copy_pairs, self, &ignored) != TRM_OK ||
        !copy->len)
        return false;
    self->piece = (trm_side_piece){.bytes = malloc(copy->len), .len = copy->len};
    if (!self->piece.bytes)
        return false;
    memcpy(self->piece.bytes, copy->bytes, copy->len);
    if (!trm_side_piece_open(&self->piece, true))
        return false;
    self->task = stage_of(self)->end;
    return true;
}

static trm_status check_later_files(const trm_side_cursor *self, trm_err *err)
{
    trm_side_place place;
    trm_fs *fs = self->env->fs;
    trm_file *file;
    trm_status status = TRM_OK;
    for (uint32_t task = self->task + 1; task < stage_of(self)->end && status == TRM_OK; task++) {
        trm_side_place_find(&place, self->env, task);
        if (place.is_known)
            continue;
        status = fs->ops->open(fs, place.path, TRM_FS_READ, &file, err);
        if (status == TRM_OK)
            fs->ops->close(file);
    }
    return status;
}

trm_status trm_side_cursor_open(trm_side_cursor *self, trm_executor_env *env, uint32_t stage, bool by_host,
                                trm_err *err)
{
    trm_side_cursor_init(self, env, stage);
    self->may_page_out = !by_host;
    trm_status status = trm_stage_gathers(stage_of(self)) ? TRM_OK : check_later_files(self, err);
    if (status != TRM_OK)
        return status;
    uint32_t hosts = env->host_count ? env->host_count : 1;
    bool has_many_readers = env->plan->partitions / COPY_READERS_MIN >= hosts;
    if (by_host && has_many_readers && !trm_side_is_listed(env, stage) && load_copy(self, env))
        return TRM_OK;
    return load(self, err);
}

trm_status trm_side_cursor_next(trm_side_cursor *self, trm_record *out, trm_err *err)
{
    while (self->piece.at == self->piece.end) {
        trm_status status = load(self, err);
        if (status != TRM_OK)
            return status;
    }
    if (trm_side_piece_next(&self->piece, out))
        return TRM_OK;
    return trm_err_set(err, TRM_ECORRUPT, "the data set '%s' in %s is damaged",
                       self->env->data->at[stage_of(self)->source].name, self->env->spec->state_dir);
}

static bool has_waited_for(const trm_executor_env *env, const trm_stage *at, uint32_t stage)
{
    if (at->kind == TRM_STAGE_DRIVER)
        return at->edges && at->edge[0].stage == stage;
    for (uint32_t i = 0; i < at->sides; i++)
        if (at->side[i] == stage)
            return env->calls->at[at->call - 1].is_done;
    return false;
}

bool trm_side_is_final(const trm_executor_env *env, uint32_t stage, uint32_t known)
{
    if (!trm_stage_gathers(&env->stages->at[stage]))
        return stage < known;
    for (uint32_t i = stage + 1; i < known; i++)
        if (has_waited_for(env, &env->stages->at[i], stage))
            return true;
    return false;
}
