/* See copies.h. */
#include "workers/shuffle/copies.h"

#include "jobs/model/spec.h"
#include "runtime/base/array.h"
#include "runtime/base/diag.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_store.h"
#include "workers/runs/scratch.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The file operation that a work item performs for one replica. */
typedef enum step {
    LOOK,  /* check that there is space to fetch it */
    KEEP,  /* give the fetched file its two names */
    RENEW, /* relink an earlier launch's replica for this launch */
} step;

/* A requested replica. */
typedef struct wanted {
    trm_copy what;
    uint32_t partitions; /* in its run; can differ between stages */
} wanted;

typedef struct keeping {
    trm_work work;
    trm_fs *fs;
    step step;
    wanted of;
    trm_status status;
    trm_err err;
    uint64_t bytes;
    bool replaced; /* a file with the name `run` already existed */
    char from[TRM_FETCH_PATH_BYTES], copy[TRM_FETCH_PATH_BYTES], run[TRM_FETCH_PATH_BYTES];
} keeping;

struct trm_copies {
    trm_fs *fs;
    trm_background *background;
    trm_sender *sender;
    const char *run_store;
    trm_fetcher *fetcher; /* created by the first COPY */
    wanted *queue;        /* a ring of TRM_COPY_QUEUE_MAX */
    uint32_t first, count;
    trm_copy open[TRM_COPY_OPEN_MAX]; /* in progress */
    unsigned open_count;
    keeping *works[TRM_COPY_OPEN_MAX];
    unsigned works_count;
    trm_copied *said; /* held replicas and unreported failures */
    size_t said_at, said_count, said_room;
    uint32_t failures; /* failures in `said` */
    bool replaced;
};

trm_status trm_copies_create(trm_copies **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                             const char *run_store, trm_err *err)
{
    trm_copies *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for copies of runs");
    *self = (trm_copies){.fs = fs, .background = background, .sender = sender, .run_store = run_store};
    *out = self;
    return TRM_OK;
}

void trm_copies_destroy(trm_copies *self)
{
    if (!self)
        return;
    for (unsigned i = 0; i < self->works_count; i++)
        trm_work_detach(&self->works[i]->work);
    trm_fetcher_destroy(self->fetcher);
    free(self->queue);
    free(self->said);
    free(self);
}

/* ---- Reports to the master ------------------------------------------------------------------- */

/* Queues a report. If there is no room, drops it; the master later asks another rank. */
static void say(trm_copies *self, const trm_copied *what)
{
    if (self->said_count == TRM_COPIES_SAID_MAX)
        return;
    if (!TRM_RESERVE(self->said, self->said_room, self->said_count + 1))
        return;
    self->said[self->said_count++] = *what;
}

static void say_failed(trm_copies *self, uint32_t task, uint32_t attempt, trm_status status, const char *why)
{
    trm_debug("cannot replicate task %u, attempt %u: %s", task, attempt, why);
    self->failures++;
    say(self,
        &(trm_copied){
            .task = task, .attempt = attempt, .epoch = self->sender->epoch, .status = (uint32_t)status});
}

void trm_copies_note(trm_copies *self, uint32_t task, uint32_t attempt, uint64_t epoch, uint64_t bytes)
{
    say(self,
        &(trm_copied){.task = task, .attempt = attempt, .epoch = epoch, .status = TRM_OK, .bytes = bytes});
}

/* Failures are reported only once. */
static void forget_failures(trm_copies *self)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->said_count; i++)
        if (self->said[i].status == TRM_OK)
            self->said[kept++] = self->said[i];
    self->said_count = self->said_at = kept;
    self->failures = 0;
}

void trm_copies_forget(trm_copies *self, const trm_stage *stage,
                       void (*remove)(void *context, const char *path), void *context)
{
    char path[TRM_FETCH_PATH_BYTES];
    size_t kept = 0;
    for (size_t i = 0; i < self->said_count; i++) {
        trm_copied it = self->said[i];
        bool stays = it.task < stage->begin || it.task >= stage->end;
        if (stays || i >= self->said_at) /* the master waits for an answer to each request */
            self->said[kept++] = it;
        if (stays)
            continue;
        if (trm_copy_name(self->run_store, it.epoch, it.task, it.attempt, path, sizeof path) == TRM_OK)
            remove(context, path);
        if (trm_run_name(self->run_store, self->sender->epoch, it.task, it.attempt, path, sizeof path) ==
            TRM_OK)
            remove(context, path);
    }
    self->said_at -= self->said_count - kept;
    self->said_count = kept;
}

void trm_copies_stages(const trm_copies *self, const trm_stages *stages, trm_stage_set *out)
{
    for (size_t i = 0; i < self->said_count; i++)
        trm_stage_set_add(out, trm_stages_find(stages, self->said[i].task));
}

void trm_copies_tell_again(trm_copies *self)
{
    forget_failures(self);
    self->said_at = 0;
}

bool trm_copies_tell(trm_copies *self, uint32_t master)
{
    while (self->said_at < self->said_count) {
        size_t end = self->said_count - self->said_at > TRM_COPIED_FRAME_MAX
                         ? self->said_at + TRM_COPIED_FRAME_MAX
                         : self->said_count;
        trm_writer *frame = trm_sender_begin(self->sender, TRM_WIRE_COPIED);
        for (size_t i = self->said_at; i < end; i++)
            trm_copied_encode(&self->said[i], frame);
        if (trm_sender_send(self->sender, master) != TRM_OK)
            return false;
        self->said_at = end;
    }
    if (self->failures)
        forget_failures(self);
    return true;
}

/* ---- Files, in the background -------------------------------------------------------------------- */

trm_status trm_copy_name(const char *store, uint64_t epoch, uint32_t task, uint32_t attempt, char *out,
                         size_t out_bytes)
{
    int len =
        snprintf(out, out_bytes, "%s/c%u.e%llu.a%u.run", store, task, (unsigned long long)epoch, attempt);
    return len > 0 && (size_t)len < out_bytes ? TRM_OK : TRM_ELIMIT;
}

/* Checks that the file is the run of the task's attempt, and gets its size. */
static trm_status check(keeping *self)
{
    trm_file *file;
    trm_run_index index;
    trm_status status = self->fs->ops->open(self->fs, self->from, TRM_FS_READ, &file, &self->err);
    if (status != TRM_OK)
        return status;
    status = self->fs->ops->size(file, &self->bytes, &self->err);
    if (status == TRM_OK)
        status = trm_run_index_read(&index, file, self->from, 0, 0, &self->err);
    self->fs->ops->close(file);
    if (status != TRM_OK)
        return status;
    const trm_copy *what = &self->of.what;
    if (index.task != what->task || index.attempt != what->attempt || index.partitions != self->of.partitions)
        status = trm_err_set(&self->err, TRM_ECORRUPT, "%s: not the run of task %u, attempt %u", self->from,
                             what->task, what->attempt);
    trm_run_index_close(&index);
    return status;
}

/* Replaces any existing file of that name with the replica, which was just checked. The old file is from the
 * same attempt, and the master directs no reader to it, or it would not have requested a replica. */
static trm_status give_run_name(keeping *self)
{
    trm_status status = self->fs->ops->link(self->fs, self->copy, self->run, &self->err);
    if (status != TRM_AGAIN)
        return status;
    status = self->fs->ops->remove(self->fs, self->run, &self->err);
    self->replaced = true;
    return status == TRM_OK ? self->fs->ops->link(self->fs, self->copy, self->run, &self->err) : status;
}

static void run(trm_work *work)
{
    keeping *self = (keeping *)work;
    const trm_fs_ops *ops = self->fs->ops;
    if (self->step == LOOK) {
        self->status = trm_scratch_is_tight(self->from)
                           ? trm_err_set(&self->err, TRM_ENOSPACE, "scratch is nearly full")
                           : TRM_OK;
        return;
    }
    self->status = check(self);
    if (self->status == TRM_OK)
        self->status =
            (self->step == KEEP ? ops->rename : ops->link)(self->fs, self->from, self->copy, &self->err);
    if (self->status == TRM_OK)
        self->status = give_run_name(self);
    if (self->status != TRM_OK && self->step == KEEP) {
        ops->remove(self->fs, self->from, NULL);
        ops->remove(self->fs, self->copy, NULL);
    }
}

static void destroy(trm_work *work)
{
    free(work);
}

/* ---- Making replicas --------------------------------------------------------------------------- */

static trm_copy *find_open(trm_copies *self, const trm_copy *what)
{
    for (unsigned i = 0; i < self->open_count; i++)
        if (self->open[i].task == what->task && self->open[i].attempt == what->attempt)
            return &self->open[i];
    return NULL;
}

static void end(trm_copies *self, const trm_copy *what, trm_status status, uint64_t bytes, const char *why)
{
    trm_copy *ended = find_open(self, what);
    *ended = self->open[--self->open_count];
    if (status == TRM_OK)
        trm_copies_note(self, what->task, what->attempt, self->sender->epoch, bytes);
    else
        say_failed(self, what->task, what->attempt, status, why);
}

static trm_slice_id slice_of(const wanted *of)
{
    return (trm_slice_id){.task = of->what.task, .attempt = of->what.attempt, .last = of->partitions};
}

static void begin(trm_copies *self, const wanted *of, step next)
{
    const trm_copy *what = &of->what;
    trm_slice_id id = slice_of(of);
    keeping *made = malloc(sizeof *made);
    if (!made) {
        if (next == KEEP)
            trm_fetcher_forget(self->fetcher, &id);
        end(self, what, TRM_ENOMEM, 0, "no memory to copy it");
        return;
    }
    *made = (keeping){.work = {.run = run, .destroy = destroy}, .fs = self->fs, .step = next, .of = *of};
    uint32_t task = what->task, attempt = what->attempt;
    uint64_t epoch = self->sender->epoch;
    trm_status status = trm_copy_name(self->run_store, epoch, task, attempt, made->copy, sizeof made->copy);
    if (status == TRM_OK)
        status = trm_run_name(self->run_store, epoch, task, attempt, made->run, sizeof made->run);
    if (status == TRM_OK && next == RENEW)
        status = trm_copy_name(self->run_store, what->epoch, task, attempt, made->from, sizeof made->from);
    assert(status == TRM_OK); /* a store's path is bounded by TRM_STORE_PATH_BYTES */
    if (next == KEEP)
        trm_fetcher_path(self->fetcher, &id, made->from);
    else if (next == LOOK)
        snprintf(made->from, sizeof made->from, "%s", self->run_store);
    assert(self->works_count < TRM_COPY_OPEN_MAX);
    self->works[self->works_count++] = made;
    trm_background_submit(self->background, &made->work);
}

bool trm_copies_add(trm_copies *self, const trm_copy *what, uint32_t partitions)
{
    trm_err err;
    uint32_t ranks = self->sender->transport->ranks;
    bool itself = what->rank == self->sender->transport->rank;
    if (what->rank >= ranks || itself != (what->epoch != 0) || !partitions ||
        self->count == TRM_COPY_QUEUE_MAX)
        return false;
    if (!self->queue)
        self->queue = malloc(TRM_COPY_QUEUE_MAX * sizeof *self->queue);
    if (!self->queue ||
        (!self->fetcher && trm_fetcher_create(&self->fetcher, self->fs, self->background, self->sender,
                                              self->run_store, ranks, 'g', &err) != TRM_OK))
        return false;
    self->queue[(self->first + self->count++) % TRM_COPY_QUEUE_MAX] = (wanted){*what, partitions};
    return true;
}

static void end_work(trm_copies *self, const keeping *done)
{
    const trm_copy *what = &done->of.what;
    trm_slice_id id = slice_of(&done->of);
    self->replaced |= done->replaced;
    if (done->step != LOOK || done->status != TRM_OK)
        end(self, what, done->status, done->bytes, done->err.text);
    else if (trm_fetcher_want(self->fetcher, &id, what->rank) != TRM_OK)
        end(self, what, TRM_ENOMEM, 0, "no memory to fetch it");
}

static bool take_done(trm_copies *self)
{
    bool any = false;
    for (unsigned i = self->works_count; i-- > 0;) {
        keeping *done = self->works[i];
        if (!trm_work_is_done(&done->work))
            continue;
        any = true;
        self->works[i] = self->works[--self->works_count];
        end_work(self, done);
        destroy(&done->work);
    }
    return any;
}

static bool take_fetched(trm_copies *self)
{
    trm_slice_id id;
    trm_status status;
    trm_err err;
    bool any = false;
    while (trm_fetcher_next(self->fetcher, &id, &status, &err)) {
        wanted of = {.what = {.task = id.task, .attempt = id.attempt}, .partitions = id.last};
        any = true;
        if (status == TRM_OK)
            begin(self, &of, KEEP);
        else
            end(self, &of.what, status, 0, err.text);
    }
    return any;
}

bool trm_copies_step(trm_copies *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (!self->fetcher)
        return false;
    bool any = take_done(self);
    any |= trm_fetcher_step(self->fetcher, now_ns, wake_ns);
    any |= take_fetched(self);
    while (self->count && self->open_count < TRM_COPY_OPEN_MAX) {
        wanted of = self->queue[self->first];
        self->first = (self->first + 1) % TRM_COPY_QUEUE_MAX;
        self->count--;
        any = true;
        if (find_open(self, &of.what))
            continue; /* duplicate request: report only once */
        self->open[self->open_count++] = of.what;
        begin(self, &of, of.what.epoch ? RENEW : LOOK);
    }
    return any;
}

bool trm_copies_block(trm_copies *self, uint32_t from, const trm_block *block, uint64_t now_ns)
{
    return self->fetcher && trm_fetcher_take(self->fetcher, from, block, now_ns);
}

bool trm_copies_replaced(trm_copies *self)
{
    bool replaced = self->replaced;
    self->replaced = false;
    return replaced;
}

uint64_t trm_copies_bytes(const trm_copies *self)
{
    return self->fetcher ? trm_fetcher_bytes(self->fetcher) : 0;
}
