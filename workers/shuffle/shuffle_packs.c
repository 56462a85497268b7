/* Which file holds each input of a range, and when small files are packed into larger ones.
 *
 *     a run of this host, a slice, a fetched pack ─▶ loose ─ enough of them ─▶ packer ─▶ a pack made here
 *
 * An input changes its file only before the range's first list is written. */
#include "runtime/base/array.h"
#include "workers/shuffle/shuffle_self.h"

#include "runtime/base/diag.h"
#include "workers/runs/run_store.h"

#include <assert.h>
#include <stdlib.h>

#define LAST_SOURCES_MIN 4u

/* ---- Files ------------------------------------------------------------------------------------------ */

static void pack_path(const trm_shuffle *self, uint32_t number, bool made_here, char *out)
{
    trm_status status =
        trm_pack_name(self->run_store, self->sender->epoch, number, made_here, out, TRM_FETCH_PATH_BYTES);
    assert(status == TRM_OK); /* a store's path is bounded by TRM_STORE_PATH_BYTES */
    (void)status;
}

void shuffle_input_path(const trm_shuffle *self, const range *of, uint32_t task, char *out)
{
    const known *at = &self->known[task];
    if (input_of(of, task)->pack) {
        const pack *holder = &self->packs[input_of(of, task)->pack - 1];
        pack_path(self, holder->number, holder->made_here, out);
        return;
    }
    if (input_of(of, task)->fetched) {
        trm_slice_id id = slice_of(self, of, task, at->attempt);
        trm_fetcher_path(self->fetcher, &id, out);
        return;
    }
    const char *store = at->rank == self->rank ? self->run_store : self->store[at->rank];
    trm_status status =
        trm_run_name(store, self->sender->epoch, task, at->attempt, out, TRM_FETCH_PATH_BYTES);
    assert(status == TRM_OK); /* a store's path is bounded by TRM_STORE_PATH_BYTES */
    (void)status;
}

/* Returns 1 + the slot, or 0 if memory runs out. The caller holds the pack as if it were an input, and must
 * call pack_leave. */
static uint32_t pack_make(trm_shuffle *self, uint32_t number, bool made_here)
{
    if (!self->free_pack && !TRM_RESERVE(self->packs, self->packs_room, self->packs_count + 1))
        return 0;
    uint32_t slot = self->free_pack ? self->free_pack : ++self->packs_count;
    if (self->free_pack)
        self->free_pack = self->packs[slot - 1].listed_as;
    self->packs[slot - 1] = (pack){.number = number, .made_here = made_here, .live = 1};
    return slot;
}

static void pack_leave(trm_shuffle *self, uint32_t slot)
{
    char path[TRM_FETCH_PATH_BYTES];
    pack *it = &self->packs[slot - 1];
    if (--it->live)
        return;
    pack_path(self, it->number, it->made_here, path);
    trm_pack_remove(self->background, self->fs, path);
    trm_writer_close(&it->tasks);
    it->listed_as = self->free_pack;
    self->free_pack = slot;
}

void shuffle_drop_file(trm_shuffle *self, range *of, uint32_t task, uint32_t attempt)
{
    input *in = input_of(of, task);
    trm_slice_id id = slice_of(self, of, task, attempt);
    if (in->pack)
        pack_leave(self, in->pack);
    else if (in->state == WANTED || in->fetched)
        trm_fetcher_forget(self->fetcher, &id);
    in->pack = 0;
}

/* Counts a task among those of a pack. Returns false if memory runs out. */
static bool pack_join(trm_shuffle *self, uint32_t slot, uint32_t task)
{
    pack *it = &self->packs[slot - 1];
    trm_put_u32(&it->tasks, task);
    it->live += trm_writer_ok(&it->tasks);
    return trm_writer_ok(&it->tasks);
}

static void end_arrival(trm_shuffle *self)
{
    if (self->arriving)
        pack_leave(self, self->arriving);
    self->arriving = 0;
}

bool shuffle_packs_arrived(trm_shuffle *self, range *of, uint32_t task, uint32_t number)
{
    if (!self->arriving || self->packs[self->arriving - 1].number != number) {
        end_arrival(self);
        self->arriving = pack_make(self, number, false);
    }
    if (!self->arriving || !pack_join(self, self->arriving, task))
        return false;
    input_of(of, task)->pack = self->arriving;
    return true;
}

/* ---- What to pack ------------------------------------------------------------------------------------ */

void trm_shuffle_allow_packing(trm_shuffle *self, uint32_t executors, uint64_t memory_bytes)
{
    uint64_t each = memory_bytes / TRM_PACK_WORKS_MAX;
    self->executors = executors;
    self->pack_bytes = each < TRM_PACK_BYTES_MAX ? (size_t)each : TRM_PACK_BYTES_MAX;
}

/* How many of the range's reduces one executor runs. */
static uint64_t waves(const trm_shuffle *self, const range *of)
{
    return (of->last - of->first + self->executors - 1) / self->executors;
}

static size_t loose_count(const range *of)
{
    return of->loose.len / 4;
}

void shuffle_packs_offer(trm_shuffle *self, range *of, uint32_t task)
{
    uint32_t slot = input_of(of, task)->pack;
    bool is_first = !slot || trm_load_u32(self->packs[slot - 1].tasks.data) == task;
    if (self->executors && !of->sealed && is_first && of->last - of->first >= TRM_PACK_PARTITIONS_MIN &&
        loose_count(of) < of->end - of->begin)
        trm_put_u32(&of->loose, task);
}

/* While maps run, a pack waits for as many files as it may take. */
static bool is_due(const trm_shuffle *self, const range *of)
{
    size_t count = loose_count(of);
    if (of->sealed || !of->users || count < LAST_SOURCES_MIN)
        return false;
    return count >= TRM_PACKER_SOURCES_MAX ||
           (is_complete(of) && count * waves(self, of) >= TRM_PACK_OPENS_MIN);
}

bool shuffle_packs_settled(const trm_shuffle *self, const range *of)
{
    return of->sealed || (!of->packing && !is_due(self, of));
}

/* ---- Packing ------------------------------------------------------------------------------------------ */

static bool may_move(const trm_shuffle *self, const range *of, uint32_t task)
{
    const input *in = input_of(of, task);
    const known *it = &self->known[task];
    return in->state == READY && !in->is_void && !it->alone &&
           (!in->pack || !self->packs[in->pack - 1].made_here);
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = trm_load_u32(a), y = trm_load_u32(b);
    return (x > y) - (x < y);
}

/* Adds the file that holds the task's input, with all of the range's inputs that it holds. */
static void add_source(trm_shuffle *self, trm_packer *packer, const range *of, uint32_t task)
{
    char path[TRM_FETCH_PATH_BYTES];
    uint32_t slot = input_of(of, task)->pack;
    shuffle_input_path(self, of, task, path);
    trm_packer_source_add(packer, path);
    if (!slot) {
        trm_packer_member_add(packer, (trm_pack_member){task, self->known[task].attempt});
        return;
    }
    const trm_writer *tasks = &self->packs[slot - 1].tasks;
    qsort(tasks->data, tasks->len / 4, 4, by_number);
    for (size_t at = 0; at < tasks->len; at += 4) {
        uint32_t member = trm_load_u32(tasks->data + at);
        if (reads(of, member) && input_of(of, member)->pack == slot)
            trm_packer_member_add(packer, (trm_pack_member){member, self->known[member].attempt});
    }
}

/* An input that was found again is loose twice, or also in a pack that is loose. Adds its file only once. */
static bool is_added(const trm_packer *packer, const range *of, uint32_t task)
{
    uint32_t slot = input_of(of, task)->pack;
    for (uint32_t i = 0; i < packer->count && trm_writer_ok(&packer->members); i++) {
        uint32_t other = trm_packer_members(packer, &packer->sources[i])->task;
        if (other == task || (slot && input_of(of, other)->pack == slot))
            return true;
    }
    return false;
}

/* Each rank of this host has as many missing inputs. Twice that allows for larger ones and for other packs.
 */
static uint64_t inputs_to_come(const trm_shuffle *self, const range *of)
{
    uint64_t ranks = 0;
    for (uint32_t i = 0; i < self->ranks; i++)
        ranks += is_near(self, i);
    return 2 * ranks * (of->end - of->begin - of->ready);
}

static void begin(trm_shuffle *self, range *of)
{
    char path[TRM_FETCH_PATH_BYTES];
    uint64_t by_segments = (uint64_t)(of->last - of->first) * TRM_PACK_SEGMENT_BYTES;
    uint64_t by_waves = waves(self, of) * TRM_PACK_WAVE_BYTES, most = self->pack_bytes / LAST_SOURCES_MIN;
    most = by_segments < most ? by_segments : most;
    most = by_waves < most ? by_waves : most;
    pack_path(self, ++self->packs_made, true, path);
    trm_packer *packer = trm_packer_create(self->fs, path, of->first, of->last, self->pack_bytes, most);
    if (!packer) {
        of->sealed = true;
        return;
    }
    packer->inputs_to_come = inputs_to_come(self, of);
    while (of->loose.len && packer->count < TRM_PACKER_SOURCES_MAX) {
        of->loose.len -= 4;
        uint32_t task = trm_load_u32(of->loose.data + of->loose.len);
        if (may_move(self, of, task) && !is_added(packer, of, task))
            add_source(self, packer, of, task);
    }
    of->packing++;
    self->works[self->works_count++] = (packing){packer, of, self->packs_made};
    trm_background_submit(self->background, &packer->work);
}

/* An input may have been lost or computed again while it was packed. */
static void move_members(trm_shuffle *self, const packing *done, const trm_packer_source *source,
                         uint32_t slot)
{
    const trm_pack_member *members = trm_packer_members(done->packer, source);
    for (uint32_t i = 0; i < source->members; i++) {
        uint32_t task = members[i].task;
        if (!may_move(self, done->of, task) || self->known[task].attempt != members[i].attempt ||
            !pack_join(self, slot, task))
            continue;
        shuffle_drop_file(self, done->of, task, members[i].attempt);
        input_of(done->of, task)->pack = slot;
    }
}

static void end(trm_shuffle *self, const packing *done)
{
    trm_packer *packer = done->packer;
    range *of = done->of;
    of->packing--;
    of->sealed |= packer->status != TRM_OK && packer->status != TRM_EOF;
    uint32_t slot =
        packer->status == TRM_OK && !of->sealed && of->users ? pack_make(self, done->number, true) : 0;
    for (uint32_t i = 0; slot && i < packer->count; i++) {
        const trm_packer_source *source = &packer->sources[i];
        if (source->status == TRM_OK)
            move_members(self, done, source, slot);
        else if (source->status == TRM_AGAIN)
            trm_put_u32(&of->loose, trm_packer_members(packer, source)->task);
    }
    if (slot) {
        trm_debug("packed %u inputs of partitions %u to %u", self->packs[slot - 1].live - 1, of->first,
                  of->last - 1);
        trm_packer_keep(packer);
        pack_leave(self, slot);
    }
    trm_background_discard(self->background, &packer->work);
}

bool shuffle_packs_step(trm_shuffle *self)
{
    bool any = false;
    end_arrival(self);
    for (uint32_t i = self->works_count; i-- > 0;) {
        packing done = self->works[i];
        if (!trm_work_is_done(&done.packer->work))
            continue;
        self->works[i] = self->works[--self->works_count];
        end(self, &done);
        any = true;
    }
    for (range *of = self->ranges; of && self->executors; of = of->next)
        while (self->works_count < TRM_PACK_WORKS_MAX && is_due(self, of)) {
            begin(self, of);
            any = true;
        }
    return any;
}

void shuffle_packs_close(trm_shuffle *self)
{
    while (self->works_count)
        trm_work_detach(&self->works[--self->works_count].packer->work);
    for (uint32_t i = 0; i < self->packs_count; i++)
        trm_writer_close(&self->packs[i].tasks);
    free(self->packs);
}
