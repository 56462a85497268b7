/* See recover.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/shuffle/recover.h"

#include "runtime/base/array.h"
#include "runtime/base/diag.h"
#include "runtime/os/shared_files.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES (TRM_STORE_PATH_BYTES + 128u)

typedef struct found_run {
    uint32_t task, attempt;
    uint64_t epoch;
    bool copy;
    bool taken;
    uint64_t bytes; /* size of a recovered replica */
} found_run;

/* Copied into each work item, which may outlive the adopter. */
typedef struct place {
    trm_fs *fs;
    trm_store from;
    char own[TRM_STORE_PATH_BYTES]; /* this rank's run store */
    uint64_t epoch;                 /* the epoch in the names of this rank's runs */
} place;

/* Work item that lists the runs in a store. */
typedef struct listing {
    trm_work work;
    place at;
    found_run *runs;
    size_t count, room;
    trm_err err;
} listing;

/* Work item that takes over a batch of a store's runs. */
typedef struct taking {
    trm_work work;
    place at;
    unsigned count, told;
    unsigned left; /* runs that could not be taken over */
    found_run runs[TRM_RECOVER_WORK_RUNS];
    trm_err err; /* the last failure */
} taking;

typedef struct store {
    struct store *next;
    trm_store what;
    uint64_t term; /* of the requesting master; a new one starts over */
} store;

struct trm_adopter {
    trm_fs *fs;
    trm_background *background;
    trm_sender *sender;
    const char *run_store;
    trm_copies *copies;
    store *first, **last; /* queue; `first` is being recovered */
    unsigned count;
    store *taken; /* finished stores, to be removed when the job ends */
    unsigned taken_count;
    listing *list;  /* listing of `first`; NULL: not started */
    size_t runs_at; /* next run in `list` to submit */
    taking *works[TRM_RECOVER_WORKS_MAX];
    unsigned works_count;
    trm_output_at *held; /* recovered but not yet reported */
    unsigned held_count;
};

trm_status trm_adopter_create(trm_adopter **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, trm_copies *copies, trm_err *err)
{
    trm_adopter *self = calloc(1, sizeof *self);
    trm_output_at *held = malloc(TRM_RECOVERED_FRAME_MAX * sizeof *held);
    if (!self || !held) {
        free(self);
        free(held);
        return trm_err_set(err, TRM_ENOMEM, "no memory to take over runs");
    }
    *self = (trm_adopter){.fs = fs,
                          .background = background,
                          .sender = sender,
                          .run_store = run_store,
                          .copies = copies,
                          .held = held};
    self->last = &self->first;
    *out = self;
    return TRM_OK;
}

static void free_stores(store *first)
{
    while (first) {
        store *next = first->next;
        free(first);
        first = next;
    }
}

void trm_adopter_stores(const trm_adopter *self, trm_writer *out)
{
    for (const store *at = self->taken; at; at = at->next)
        trm_put_bytes(out, at->what.path, strlen(at->what.path) + 1);
}

void trm_adopter_destroy(trm_adopter *self)
{
    if (!self)
        return;
    trm_work_detach(self->list ? &self->list->work : NULL);
    for (unsigned i = 0; i < self->works_count; i++)
        trm_work_detach(&self->works[i]->work);
    free_stores(self->first);
    free_stores(self->taken);
    free(self->held);
    free(self);
}

bool trm_adopter_add(trm_adopter *self, const trm_store *what)
{
    for (store *at = self->first; at; at = at->next)
        if (at->term == self->sender->term && at->what.epoch == what->epoch &&
            strcmp(at->what.path, what->path) == 0)
            return true; /* already queued */
    store *added = self->count < TRM_RECOVER_QUEUE_MAX ? malloc(sizeof *added) : NULL;
    if (!added)
        return false;
    *added = (store){.what = *what, .term = self->sender->term};
    *self->last = added;
    self->last = &added->next;
    self->count++;
    return true;
}

/* ---- Listing a store ------------------------------------------------------------------------ */

static trm_status note_run(const char *name, void *context)
{
    listing *self = context;
    found_run run = {.copy = name[0] == 'c'};
    if (!trm_run_name_parse(name, run.copy ? 'c' : 'm', &run.task, &run.epoch, &run.attempt) ||
        (!run.copy && run.epoch != self->at.from.epoch) || self->count == TRM_RECOVER_RUNS_MAX)
        return TRM_OK;
    if (!TRM_RESERVE(self->runs, self->room, self->count + 1))
        return TRM_ENOMEM;
    self->runs[self->count++] = run;
    return TRM_OK;
}

/* Whether the source is a private directory of this user, and not this rank's store. */
static bool is_believable(const place *at)
{
    struct stat about, own;
    const char *path = at->from.path;
    /* An old store that hangs must not block this rank. */
    return path[0] == '/' && trm_shared_stat_unrecorded(path, false, &about) == 0 && S_ISDIR(about.st_mode) &&
           about.st_uid == geteuid() && (about.st_mode & 077) == 0 &&
           trm_shared_stat(at->own, true, &own) == 0 &&
           (own.st_dev != about.st_dev || own.st_ino != about.st_ino);
}

static void run_listing(trm_work *work)
{
    listing *self = (listing *)work;
    trm_fs *fs = self->at.fs;
    if (!is_believable(&self->at))
        trm_err_set(&self->err, TRM_EIO, "it is not a trusted run store");
    else
        fs->ops->list(fs, self->at.from.path, note_run, self, &self->err);
}

static void destroy_listing(trm_work *work)
{
    listing *self = (listing *)work;
    free(self->runs);
    free(self);
}

/* ---- Taking over runs -------------------------------------------------------------------------- */

/* A run that was being written when its rank died has no index, and is skipped. */
static trm_status check_run(taking *self, const found_run *run, const char *path)
{
    trm_run_index index;
    trm_status status = trm_run_index_load(&index, self->at.fs, path, 0, 0, &self->err);
    if (status != TRM_OK)
        return status;
    if (index.task != run->task || index.attempt != run->attempt)
        status = trm_err_set(&self->err, TRM_ECORRUPT, "%s: its name does not match its contents", path);
    trm_run_index_close(&index);
    return status;
}

/* Moves the run if the file system has no hard links between directories, as BeeGFS before 7.4. Its old store
 * belongs to a rank that is gone. */
static trm_status link_or_move(taking *self, const char *from, const char *to)
{
    trm_fs *fs = self->at.fs;
    trm_status status = fs->ops->link(fs, from, to, &self->err);
    bool refused = status == TRM_EIO && (self->err.number == EPERM || self->err.number == EOPNOTSUPP);
    return refused ? fs->ops->rename(fs, from, to, &self->err) : status;
}

/* An existing file with this name is from the same attempt, whichever rank made it: see
 * trm_table_first_attempt. */
static trm_status give_name(taking *self, const found_run *run, const char *from, const char *to)
{
    trm_fs *fs = self->at.fs;
    trm_status status = link_or_move(self, from, to);
    if (status != TRM_AGAIN || check_run(self, run, to) == TRM_OK)
        return status == TRM_AGAIN ? TRM_OK : status;
    status = fs->ops->remove(fs, to, &self->err);
    return status == TRM_OK ? link_or_move(self, from, to) : status;
}

static bool take_run(taking *self, const found_run *run)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    const trm_store *what = &self->at.from;
    return trm_run_name(what->path, what->epoch, run->task, run->attempt, from, sizeof from) == TRM_OK &&
           trm_run_name(self->at.own, self->at.epoch, run->task, run->attempt, to, sizeof to) == TRM_OK &&
           check_run(self, run, from) == TRM_OK && give_name(self, run, from, to) == TRM_OK;
}

static bool is_there(trm_fs *fs, const char *path, uint64_t *bytes)
{
    trm_file *file;
    if (fs->ops->open(fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    bool sized = fs->ops->size(file, bytes, NULL) == TRM_OK;
    fs->ops->close(file);
    return sized;
}

/* Skips a replica that is already in this rank's store: it was reported before, or this rank made it. */
static bool take_copy(taking *self, found_run *run)
{
    char from[PATH_BYTES], copy[PATH_BYTES], to[PATH_BYTES];
    trm_fs *fs = self->at.fs;
    if (trm_copy_name(self->at.from.path, run->epoch, run->task, run->attempt, from, sizeof from) ||
        trm_copy_name(self->at.own, run->epoch, run->task, run->attempt, copy, sizeof copy) ||
        trm_run_name(self->at.own, self->at.epoch, run->task, run->attempt, to, sizeof to) ||
        is_there(fs, copy, &run->bytes) || !is_there(fs, from, &run->bytes))
        return false;
    return check_run(self, run, from) == TRM_OK && give_name(self, run, from, to) == TRM_OK &&
           fs->ops->link(fs, to, copy, &self->err) == TRM_OK;
}

static void run_taking(trm_work *work)
{
    taking *self = (taking *)work;
    for (unsigned i = 0; i < self->count; i++) {
        found_run *run = &self->runs[i];
        run->taken = run->copy ? take_copy(self, run) : take_run(self, run);
        self->left += !run->copy && !run->taken;
    }
}

static void destroy_taking(trm_work *work)
{
    free(work);
}

/* ---- Reporting --------------------------------------------------------------------------------- */

/* Whether the master that requested the store no longer leads. The next master requests it again and gets a
 * full report. */
static bool is_unasked(const trm_adopter *self)
{
    return self->first->term != self->sender->term;
}

static bool tell(trm_adopter *self, uint32_t master, bool last)
{
    trm_recovered held = {.store = self->first->what, .last = last};
    trm_writer *out = trm_sender_begin(self->sender, TRM_WIRE_RECOVERED);
    trm_recovered_encode(&held, out);
    for (unsigned i = 0; i < self->held_count; i++)
        trm_output_at_encode(&self->held[i], out);
    if (trm_sender_send(self->sender, master) != TRM_OK)
        return false;
    self->held_count = 0;
    return true;
}

/* Records the runs that a work item took over. Returns false if a full report cannot be sent now. */
static bool note_taken(trm_adopter *self, taking *done, uint32_t master)
{
    for (; done->told < done->count; done->told++) {
        const found_run *run = &done->runs[done->told];
        if (!run->taken)
            continue;
        if (run->copy) {
            trm_copies_note(self->copies, run->task, run->attempt, run->epoch, run->bytes);
            continue;
        }
        if (is_unasked(self))
            continue;
        if (self->held_count == TRM_RECOVERED_FRAME_MAX && !tell(self, master, false))
            return false;
        self->held[self->held_count++] = (trm_output_at){
            .task = run->task, .attempt = run->attempt, .rank = self->sender->transport->rank};
    }
    if (done->left)
        trm_debug("%u runs of %s are not taken over: %s", done->left, done->at.from.path, done->err.text);
    return true;
}

static void end_store(trm_adopter *self)
{
    store *done = self->first;
    self->first = done->next;
    if (!self->first)
        self->last = &self->first;
    self->count--;
    if (self->list) {
        trm_debug("took over %s", done->what.path);
        destroy_listing(&self->list->work);
    }
    self->list = NULL;
    self->held_count = 0;
    if (self->taken_count == TRM_RECOVER_TAKEN_MAX) {
        trm_debug("%s is not removed: there are too many", done->what.path);
        free(done);
        return;
    }
    done->next = self->taken;
    self->taken = done;
    self->taken_count++;
}

/* ---- Steps --------------------------------------------------------------------------------------- */

static place place_of(const trm_adopter *self)
{
    place at = {.fs = self->fs, .from = self->first->what, .epoch = self->sender->epoch};
    snprintf(at.own, sizeof at.own, "%s", self->run_store);
    return at;
}

static bool begin_listing(trm_adopter *self)
{
    self->list = malloc(sizeof *self->list);
    if (!self->list)
        return false;
    *self->list = (listing){.work = {.run = run_listing, .destroy = destroy_listing}, .at = place_of(self)};
    self->runs_at = 0;
    trm_background_submit(self->background, &self->list->work);
    return true;
}

static bool begin_taking(trm_adopter *self)
{
    size_t left = self->list->count - self->runs_at;
    taking *made = left && self->works_count < TRM_RECOVER_WORKS_MAX ? malloc(sizeof *made) : NULL;
    if (!made)
        return false;
    *made = (taking){.work = {.run = run_taking, .destroy = destroy_taking},
                     .at = place_of(self),
                     .count = left < TRM_RECOVER_WORK_RUNS ? (unsigned)left : TRM_RECOVER_WORK_RUNS};
    memcpy(made->runs, &self->list->runs[self->runs_at], made->count * sizeof *made->runs);
    self->runs_at += made->count;
    self->works[self->works_count++] = made;
    trm_background_submit(self->background, &made->work);
    return true;
}

bool trm_adopter_step(trm_adopter *self, uint32_t master)
{
    if (!self->first)
        return false;
    if (!self->list && is_unasked(self)) {
        end_store(self);
        return true;
    }
    if (!self->list)
        return begin_listing(self);
    if (!trm_work_is_done(&self->list->work))
        return false;
    if (self->list->err.text[0])
        trm_debug("the runs in %s cannot be taken over: %s", self->first->what.path, self->list->err.text);
    self->list->err.text[0] = 0;
    bool any = false;
    for (unsigned i = self->works_count; i-- > 0;) {
        taking *done = self->works[i];
        if (!trm_work_is_done(&done->work))
            continue;
        if (!note_taken(self, done, master))
            return any;
        self->works[i] = self->works[--self->works_count];
        destroy_taking(&done->work);
        any = true;
    }
    while (!is_unasked(self) && begin_taking(self))
        any = true;
    if (self->works_count ||
        (!is_unasked(self) && (self->runs_at < self->list->count || !trm_copies_tell(self->copies, master) ||
                               !tell(self, master, true))))
        return any;
    end_store(self);
    return true;
}
