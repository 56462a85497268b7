#include "scheduler/state/journal.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/state/interim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Writing, in the background ----------------------------------------------------------------------- */

typedef enum write_kind {
    WRITE_APPEND = 0,
    WRITE_NEW,
    WRITE_REPLACE,
    WRITE_DURABLE,
    WRITE_AWAIT,
    WRITE_SETTLE
} write_kind;

typedef struct record_write {
    trm_work work;
    trm_fs *fs;
    write_kind kind;
    trm_writer bytes;
    trm_status status;
    trm_err err;
    const char *state_dir;
    uint64_t term; /* of the interim record; 0: the write goes to a usual file */
    char path[TRM_FS_PATH_BYTES_MAX];
} record_write;

static void run(trm_work *work)
{
    record_write *self = (record_write *)work;
    if (self->term && self->bytes.len)
        trm_interim_make(self->fs, self->state_dir, self->term);
    switch (self->kind) {
    case WRITE_AWAIT:
        trm_interim_await(self->fs, self->state_dir, self->term);
        break;
    case WRITE_SETTLE:
        trm_interim_settle(self->fs, self->state_dir, self->term);
        break;
    case WRITE_APPEND:
        self->status = trm_lines_append(self->fs, self->path, self->bytes.data, self->bytes.len, &self->err);
        break;
    case WRITE_NEW:
        self->status = trm_fs_write_file(self->fs, self->path, self->bytes.data, self->bytes.len,
                                         TRM_FS_TRUNCATE, &self->err);
        break;
    case WRITE_REPLACE: /* the content is stale a second later */
        self->status = trm_fs_replace_unsynced(self->fs, self->path, &self->bytes, 0, &self->err);
        break;
    case WRITE_DURABLE:
        self->status =
            trm_fs_write_whole(self->fs, self->path, self->bytes.data, self->bytes.len, 0, &self->err);
        break;
    }
    if (self->status != TRM_OK && self->kind != WRITE_APPEND)
        trm_debug("cannot write %s: %s", self->path, self->err.text);
}

static void destroy(trm_work *work)
{
    record_write *self = (record_write *)work;
    trm_writer_close(&self->bytes);
    free(self);
}

/* ---- The control loop's side ------------------------------------------------------------------------- */

void trm_journal_init(trm_journal *self, trm_fs *fs, trm_background *background, const char *state_dir)
{
    *self = (trm_journal){.fs = fs, .background = background, .state_dir = state_dir};
    trm_writer_init(&self->gathered);
}

/* Collects the result of the last write, if it has finished. */
static void look_at_last(trm_journal *self)
{
    const record_write *last = (const record_write *)self->last;
    if (!last || !trm_work_is_done(self->last))
        return;
    if (last->status != TRM_OK && last->kind == WRITE_APPEND) {
        if (!self->given_up)
            trm_warn("can no longer record events: %s", last->err.text);
        self->given_up = true;
    }
    trm_work_detach(self->last);
    self->last = NULL;
}

static record_write *create_write(const trm_journal *self, write_kind kind)
{
    record_write *now = calloc(1, sizeof *now);
    if (!now)
        return NULL;
    now->work = (trm_work){.run = run, .destroy = destroy};
    now->fs = self->fs;
    now->kind = kind;
    now->state_dir = self->state_dir;
    now->term = kind == WRITE_NEW ? 0 : self->interim_term; /* nobody holds a new file */
    return now;
}

static void enqueue(trm_journal *self, record_write *now)
{
    look_at_last(self);
    trm_background_submit_after(self->background, &now->work, self->last);
    trm_work_detach(self->last);
    self->last = &now->work;
}

void trm_journal_follow(trm_journal *self, uint64_t term, uint64_t now_ns)
{
    record_write *now = create_write(self, WRITE_AWAIT);
    if (!now)
        return;
    self->interim_term = now->term = term;
    self->awaiting = &now->work;
    self->is_patient = true;
    self->patient_until_ns = now_ns + TRM_INTERIM_AFTER_MS * TRM_NS_PER_MS;
    trm_background_submit(self->background, self->awaiting);
}

static void settle_if_possible(trm_journal *self)
{
    if (!self->awaiting || !trm_work_is_done(self->awaiting))
        return;
    record_write *now = create_write(self, WRITE_SETTLE);
    if (!now)
        return;
    trm_work_detach(self->awaiting);
    self->awaiting = NULL;
    self->interim_term = 0;
    self->is_patient = false;
    enqueue(self, now);
    look_at_last(self);
}

/* Takes ownership of the bytes in `from`. */
static void submit(trm_journal *self, write_kind kind, const char *name, trm_writer *from)
{
    settle_if_possible(self);
    record_write *now = trm_writer_ok(from) ? create_write(self, kind) : NULL;
    if (!now ||
        strlen(trm_interim_path(now->path, self->state_dir, now->term, name)) >= TRM_FS_PATH_BYTES_MAX) {
        free(now); /* drop the write: no memory, or the path is too long */
        trm_writer_reset(from);
        return;
    }
    now->bytes = *from;
    trm_writer_init(from);
    enqueue(self, now);
}

bool trm_journal_is_written(trm_journal *self)
{
    look_at_last(self);
    settle_if_possible(self);
    return !self->last && !self->is_patient;
}

void trm_journal_flush(trm_journal *self)
{
    if (self->gathered.len && !self->given_up)
        submit(self, WRITE_APPEND, TRM_EVENTS_NAME, &self->gathered);
}

trm_json *trm_journal_begin(trm_journal *self, const char *what, uint64_t wall_ms)
{
    self->json = (trm_json){.out = &self->gathered};
    trm_json_object(&self->json, NULL);
    trm_json_u64(&self->json, "v", TRM_EVENTS_VERSION);
    trm_json_u64(&self->json, "t", wall_ms);
    trm_json_string(&self->json, "event", what);
    return &self->json;
}

void trm_journal_end(trm_journal *self)
{
    trm_json_close(&self->json);
    trm_json_line(&self->json);
    if (!trm_writer_ok(&self->gathered) || self->given_up || self->gathered.len > TRM_EVENTS_BYTES_MAX)
        trm_writer_reset(&self->gathered);
    else if (self->gathered.len >= TRM_EVENTS_BYTES && trm_journal_is_written(self))
        trm_journal_flush(self);
}

void trm_journal_step(trm_journal *self, uint64_t now_ns, uint64_t *wake_ns)
{
    self->is_patient &= now_ns < self->patient_until_ns;
    if (self->is_patient && self->patient_until_ns < *wake_ns)
        *wake_ns = self->patient_until_ns;
    if (!self->gathered.len) {
        self->flush_ns = now_ns + TRM_EVENTS_FLUSH_MS * TRM_NS_PER_MS;
    } else if (now_ns < self->flush_ns) {
        *wake_ns = self->flush_ns < *wake_ns ? self->flush_ns : *wake_ns;
    } else if (trm_journal_is_written(self)) { /* otherwise the finished write wakes the loop */
        trm_journal_flush(self);
    }
}

void trm_journal_words(trm_journal *self, const char *name, const char *text, size_t len)
{
    char below[256];
    trm_writer words;
    if (self->words >= TRM_WORDS_FILES_MAX || !len)
        return;
    self->words++;
    trm_writer_init(&words);
    trm_put_bytes(&words, text, len);
    snprintf(below, sizeof below, TRM_STDERR_NAME "/%.200s", name);
    submit(self, WRITE_NEW, below, &words);
    trm_writer_close(&words);
}

void trm_journal_replace(trm_journal *self, const char *name, trm_writer *from, bool durable)
{
    submit(self, durable ? WRITE_DURABLE : WRITE_REPLACE, name, from);
}

void trm_journal_close(trm_journal *self)
{
    trm_journal_flush(self);
    trm_work_detach(self->last);
    trm_work_detach(self->awaiting);
    self->last = self->awaiting = NULL;
    trm_writer_close(&self->gathered);
}
