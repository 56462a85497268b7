#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/upgrade/farm_import.h"

#include "cli/farm/upgrade/old_farm.h"
#include "jobs/queue/queue_recorder.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/state/state_look.h"

#include <ctype.h>
#include <poll.h>
#include <stdlib.h>

#define ALLOCATION UINT64_C(2) /* names the folder of the copies; real allocations are odd */
#define FOLDER_NAME "output/%016" PRIx64
#define TURN_NAME "import-lock"
#define ENTRY_RESULTS_MAX 4096u
#define WAIT_MS 100
#define TRIES_MAX 50u

/* The results that an unfinished --overwrite is going to replace are removed sooner than the others. */
enum { REPLACED, CURRENT, GENERATIONS };

typedef struct importing {
    trm_farm *farm;
    const trm_queue_dir *dir;
    trm_old_farm old;
    trm_queue_recorder copy[GENERATIONS];
    const trm_old_commands *listed; /* the commands whose list is being written */
    trm_writer encoded;
    bool may_be_committed;
} importing;

static unsigned generation_of(const importing *self, const trm_old_result *result)
{
    return result->by.pass < self->old.passes.latest.since ? REPLACED : CURRENT;
}

static trm_status write_passes(importing *self, const trm_old_passes *passes, trm_err *err)
{
    trm_writer_reset(&self->encoded);
    trm_old_passes_encode(passes, &self->encoded);
    if (!trm_writer_ok(&self->encoded))
        return trm_queue_no_memory(err);
    return trm_fs_write_whole(self->dir->fs, trm_old_farm_path(&self->old, TRM_OLD_PASSES),
                              self->encoded.data, self->encoded.len, TRM_FS_CONCURRENT, err);
}

/* ---- The copies ---- */

static trm_status copy_piece(void *recorder, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    return trm_queue_recorder_print(recorder, stream, bytes, len, err);
}

static trm_status copy_output(importing *self, trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t i = 0; i < self->old.results.count && status == TRM_OK; i++) {
        trm_old_result *result = self->old.results.at + i;
        trm_queue_recorder *to = &self->copy[generation_of(self, result)];
        trm_queue_result made = {0};
        status = trm_old_farm_read_output(&self->old, result, copy_piece, to, err);
        if (status == TRM_OK)
            status = trm_queue_recorder_finish(to, &made, err);
        result->copy = made.output;
    }
    for (unsigned i = 0; i < GENERATIONS && status == TRM_OK; i++)
        if (self->copy[i].output)
            status = self->dir->fs->ops->sync(self->copy[i].output, err);
    return status;
}

static void remove_copy(const trm_queue_dir *dir, uint64_t file)
{
    trm_queue_path path;
    dir->fs->ops->remove(dir->fs, trm_queue_name(dir, path, TRM_QUEUE_OUTPUT_NAME, ALLOCATION, file), NULL);
}

static trm_status remove_if_abandoned(const char *name, void *context)
{
    const importing *self = context;
    uint64_t file = strtoull(name, NULL, 16);
    if (file != self->copy[REPLACED].file && file != self->copy[CURRENT].file)
        remove_copy(self->dir, file);
    return TRM_OK;
}

void trm_farm_import_tidy(const trm_queue_dir *dir, const trm_queue_entry *entry)
{
    trm_queue_result result;
    for (trm_reader in = entry->remarks; trm_queue_result_next(&result, &in);) {
        if (result.output.allocation == ALLOCATION) {
            remove_copy(dir, result.output.file);
            return;
        }
    }
}

/* ---- The entries ---- */

static void encode(const trm_old_result *old, uint32_t number, trm_writer *out)
{
    trm_queue_result result = {.number = number,
                               .status = old->status,
                               .signal = old->signal,
                               .flags = old->flags,
                               .key = old->key,
                               .output = old->copy,
                               .len = {old->len[0], old->len[1]},
                               .began_ms = old->began_ms,
                               .took_us = old->took_ms * 1000};
    memcpy(result.host, old->host, sizeof result.host);
    trm_queue_result_encode(&result, out);
}

static bool never(void *context, const trm_queue_table *table)
{
    return false;
}

static trm_status append(importing *self, trm_queue_entry *entry, trm_err *err)
{
    if (!trm_writer_ok(&self->encoded))
        return trm_queue_no_memory(err);
    entry->wall_ms = trm_clock_wall_ms();
    trm_queue_checkpoint(&self->farm->queue);
    return trm_queue_append(&self->farm->queue, entry, &(trm_queue_append_options){.is_wanted = never}, err);
}

/* Their numbers keep identical commands' results in order. */
static trm_status append_results(importing *self, unsigned generation, trm_err *err)
{
    const trm_old_result *all = self->old.results.at;
    size_t count = self->old.results.count;
    trm_status status = TRM_OK;
    for (size_t i = 0; i < count && status == TRM_OK;) {
        trm_writer_reset(&self->encoded);
        for (uint32_t number = 0; i < count && number < ENTRY_RESULTS_MAX; i++)
            if (generation_of(self, &all[i]) == generation)
                encode(&all[i], number++, &self->encoded);
        status = append(self, &(trm_queue_entry){.remarks = trm_queue_bytes(&self->encoded)}, err);
    }
    return status;
}

/* Such a list is only shown, and never run or written to an output. */
static trm_status command_at(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    importing *self = context;
    const trm_old_command *old = self->listed->at + position;
    trm_writer_reset(&self->encoded);
    encode(self->old.results.at + old->result, position, &self->encoded);
    *out = (trm_queue_command){.number = position,
                               .text = (const char *)self->old.texts.data + old->text,
                               .values = "",
                               .tag = "",
                               .results = "",
                               .words = "",
                               .earlier = trm_queue_bytes(&self->encoded)};
    return trm_writer_ok(&self->encoded) ? TRM_OK : trm_queue_no_memory(err);
}

/* Sets all of `submission` but its `since`. */
static trm_status append_submission(importing *self, trm_farm_submission *submission,
                                    const trm_old_pass *pass, const trm_old_commands *commands, trm_err *err)
{
    trm_queue_settings settings = {.commands = (uint32_t)commands->count};
    trm_queue_entry entry = {.request.text = "(the results of an earlier release)"};
    submission->id = self->farm->queue.table.applied + 1;
    submission->command = pass->command ? pass->command : trm_farm_text_hash(self->farm->options.command);
    submission->list = pass->list;
    submission->has_ended = pass->has_ended;
    submission->has_old_rules = self->old.passes.release == TRM_OLD_0_2;
    self->listed = commands;
    trm_status status =
        trm_queue_list_write(self->dir, &settings, command_at, self, &entry.request.terms.list, err);
    if (status == TRM_OK)
        status = append(self, &entry, err);
    if (status == TRM_AGAIN)
        trm_queue_list_remove(self->dir, entry.request.terms.list);
    return status;
}

static trm_status append_all(importing *self, trm_err *err)
{
    const trm_old_pass *latest = &self->old.passes.latest, *published = &self->old.passes.published;
    const trm_queue_table *table = &self->farm->queue.table;
    trm_farm_submissions submissions = {.latest.since = table->applied + 1};
    trm_status status = TRM_OK;
    if (published->number && published->number != latest->number) {
        submissions.published.since = submissions.latest.since;
        status = append_results(self, REPLACED, err);
        if (status == TRM_OK)
            status = append_submission(self, &submissions.published, published, &self->old.published, err);
        if (latest->since != published->since)
            submissions.latest.since = table->applied + 1;
    }
    if (status == TRM_OK)
        status = append_results(self, CURRENT, err);
    if (status == TRM_OK)
        status = append_submission(self, &submissions.latest, latest, &self->old.latest, err);
    if (status != TRM_OK)
        return status;
    if (published->number && published->number == latest->number)
        submissions.published = submissions.latest;
    submissions.previous = submissions.latest;
    trm_writer_reset(&self->encoded);
    trm_farm_submissions_encode(&submissions, &self->encoded);
    status = append(self, &(trm_queue_entry){.note = trm_queue_bytes(&self->encoded)}, err);
    self->may_be_committed = status != TRM_AGAIN;
    return status;
}

/* ---- The steps ---- */

static trm_status say_busy(const importing *self, trm_err *err)
{
    return trm_err_set(err, TRM_ELAUNCH,
                       "another `trireme each` is writing to '%.600s': it is of an earlier release, so stop "
                       "it or wait for its end",
                       self->old.output);
}

static trm_status copy_and_commit(importing *self, trm_err *err)
{
    trm_queue_path path;
    if (trm_state_in_use(self->old.output, self->dir->fs)) /* ranks may outlive their launcher */
        return say_busy(self, err);
    trm_status status = trm_old_farm_load(&self->old, err);
    if (status == TRM_OK && self->old.lost && self->farm->warns)
        trm_warn("the saved output of %" PRIu64
                 " commands is damaged or missing, so they run again whenever the output must be written",
                 self->old.lost);
    if (status == TRM_OK)
        status = copy_output(self, err);
    if (status == TRM_OK)
        status = write_passes(self, &self->old.passes, err);
    if (status == TRM_OK)
        status = append_all(self, err);
    if (status == TRM_OK)
        self->dir->fs->ops->list(self->dir->fs, trm_queue_name(self->dir, path, FOLDER_NAME, ALLOCATION),
                                 remove_if_abandoned, self, NULL);
    else
        trm_err_wrap(err, "cannot import the results that an earlier release saved for '%.300s'",
                     self->old.output);
    for (unsigned i = 0; i < GENERATIONS; i++) {
        uint64_t file = self->copy[i].file;
        trm_queue_recorder_close(&self->copy[i]);
        if (file && !self->may_be_committed)
            remove_copy(self->dir, file);
    }
    trm_old_farm_close(&self->old);
    return status;
}

static trm_status lock_and_commit(importing *self, trm_err *err)
{
    trm_fs *fs = self->dir->fs;
    trm_file *lock;
    trm_old_release release = self->old.passes.release;
    const char *path =
        trm_old_farm_path(&self->old, release == TRM_OLD_0_1 ? TRM_OLD_0_1_LOCK : TRM_OLD_0_2_LOCK);
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE, &lock, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->lock(lock, err);
    if (status == TRM_AGAIN)
        status = say_busy(self, err);
    if (status == TRM_OK) /* its holder may have written until now */
        status = trm_old_farm_find(&self->old, err);
    if (status == TRM_OK)
        status = self->old.passes.release == release ? copy_and_commit(self, err) : TRM_AGAIN;
    fs->ops->close(lock);
    return status;
}

static bool is_of_a_pass(const char *name)
{
    return isdigit((unsigned char)name[0]);
}

/* The note's writer may have died before it synced the log. The next `trireme each` makes up for a failure.
 */
static void remove_old(importing *self)
{
    trm_fs *fs = self->dir->fs;
    trm_queue_path path;
    trm_status status = fs->ops->sync_dir(fs, trm_queue_name(self->dir, path, "log"), NULL);
    if (status == TRM_OK && self->old.passes.release == TRM_OLD_0_1)
        status = trm_fs_remove_tree(fs, trm_old_farm_path(&self->old, TRM_OLD_0_1_DIR), NULL);
    if (status == TRM_OK)
        status = trm_fs_remove_some(fs, self->dir->path, is_of_a_pass, NULL);
    if (status == TRM_OK)
        write_passes(self, &(trm_old_passes){.release = TRM_OLD_NONE}, NULL);
}

/* 0.2.0 holds its lock for a while before it writes `passes`. */
static trm_status fence_new_farm(importing *self, trm_err *err)
{
    trm_fs *fs = self->dir->fs;
    trm_file *lock;
    bool is_held = false;
    if (fs->ops->open(fs, trm_old_farm_path(&self->old, TRM_OLD_0_2_LOCK), TRM_FS_WRITE, &lock, NULL) ==
        TRM_OK) {
        fs->ops->locked(lock, &is_held, NULL);
        fs->ops->close(lock);
    }
    return is_held ? say_busy(self, err) : write_passes(self, &self->old.passes, err);
}

/* The log is read first, because an importer fences `passes` before it writes the note. */
static trm_status look(importing *self, trm_err *err)
{
    trm_status status = trm_queue_follow(&self->farm->queue, err);
    if (status == TRM_OK)
        status = trm_queue_refresh(self->dir, self->dir->path, err);
    if (status != TRM_OK)
        return status;
    if (!self->farm->queue.table.note_len)
        return trm_old_farm_find(&self->old, err);
    status = trm_old_farm_read_passes(&self->old, err);
    if (self->old.passes.release && !self->old.passes.is_fenced)
        return trm_err_set(err, TRM_EOUTPUT,
                           "'%.700s' holds the farms of two releases: remove the file `passes` there to go "
                           "on with the newer one",
                           self->dir->path);
    return status == TRM_EOUTPUT ? TRM_OK : status; /* it was only a fence, and is written again */
}

static trm_status wait_for_turn(const importing *self, trm_file **turn, trm_err *err)
{
    trm_fs *fs = self->dir->fs;
    trm_queue_path path;
    trm_status status = fs->ops->open(fs, trm_queue_name(self->dir, path, TURN_NAME),
                                      TRM_FS_WRITE | TRM_FS_CREATE, turn, err);
    if (status == TRM_OK)
        status = fs->ops->lock(*turn, err);
    if (status == TRM_AGAIN && !self->farm->quiet)
        trm_info("waiting while another `trireme each` imports the results of an earlier release");
    while (status == TRM_AGAIN) {
        poll(NULL, 0, WAIT_MS);
        status = fs->ops->lock(*turn, err);
    }
    return status;
}

/* TRM_AGAIN: look again. */
static trm_status step(importing *self, trm_file **turn, trm_err *err)
{
    trm_queue *queue = &self->farm->queue;
    trm_status status = look(self, err);
    if (status != TRM_OK)
        return status;
    if (!self->old.passes.release)
        return self->old.passes.is_fenced ? TRM_OK : fence_new_farm(self, err);
    if (queue->table.note_len) {
        remove_old(self);
        return TRM_OK;
    }
    if (!*turn) {
        status = wait_for_turn(self, turn, err);
        return status == TRM_OK ? TRM_AGAIN : status;
    }
    status = lock_and_commit(self, err);
    if (status == TRM_AGAIN)
        poll(NULL, 0, WAIT_MS + (int)(trm_clock_entropy() % WAIT_MS));
    /* Without locks, a faster importer may have removed the files that this one was reading. */
    bool is_committed =
        status == TRM_OK || (trm_queue_follow(queue, NULL) == TRM_OK && queue->table.note_len);
    return is_committed ? TRM_AGAIN : status;
}

trm_status trm_farm_import(trm_farm *farm, trm_err *err)
{
    const trm_queue_dir *dir = &farm->queue.dir;
    trm_file *turn = NULL;
    trm_status status = TRM_AGAIN;
    for (unsigned tries = 0; tries < TRIES_MAX && status == TRM_AGAIN; tries++) {
        importing self = {.farm = farm, .dir = dir};
        self.old =
            (trm_old_farm){.fs = dir->fs, .output = farm->output, .skips_refused = farm->run.spec.overwrite};
        for (uint32_t i = 0; i < GENERATIONS; i++)
            self.copy[i] = (trm_queue_recorder){.dir = dir, .allocation = ALLOCATION, .owner = i};
        status = step(&self, &turn, err);
        trm_writer_close(&self.encoded);
    }
    if (turn)
        dir->fs->ops->close(turn);
    if (status == TRM_AGAIN)
        return trm_err_set(err, TRM_ELAUNCH,
                           "others are importing the farm in '%.600s': run the same command again",
                           farm->output);
    return status == TRM_ELOST ? TRM_EIO : status;
}
