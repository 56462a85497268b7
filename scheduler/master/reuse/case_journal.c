/* See case_journal.h. */
#include "scheduler/master/reuse/case_journal.h"

#include "jobs/model/names.h"
#include "runtime/os/background.h"

#include <stdio.h>

#define WRITE_MS 1000u
#define FLUSH_MS 2000u
#define PENDING_BYTES_MAX (64u << 20)

typedef struct trm_notes_writing {
    trm_work work;
    trm_reuse_dir dir;
    uint64_t file, version;
    trm_writer notes;
} writing;

/* ---- Noting ---- */

static void put(trm_case_journal *self, trm_case_note note)
{
    note.wall_ms = self->turn->wall_ms;
    if (self->version && self->notes.len < PENDING_BYTES_MAX)
        trm_case_note_encode(&note, &self->notes);
}

static trm_keyed_order key_of(const trm_case_journal *self, uint32_t task)
{
    trm_order order = {.task = task, .attempt = UINT32_MAX};
    trm_tasks_add_key(self->tasks, &order);
    return order.keyed;
}

static trm_string host_of(const trm_case_journal *self, uint32_t rank)
{
    const char *name = trm_ranks_host(self->ranks, rank);
    return (trm_string){name, strlen(name)};
}

void trm_case_journal_began(trm_case_journal *self, uint32_t task, uint32_t rank)
{
    trm_keyed_order of = key_of(self, task);
    if (trm_task_key_id(&of.key) && of.way == TRM_REUSE_COMPUTE)
        put(self, (trm_case_note){
                      .id = trm_task_key_id(&of.key), .kind = TRM_CASE_BEGAN, .host = host_of(self, rank)});
}

/* The folder that has all of the kept files, or the only file. */
static trm_string find_folder(char out[TRM_FS_PATH_BYTES_MAX], const trm_report *report)
{
    size_t len = 0;
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, report->kept, report->kept_len);
    while (trm_kept_file_next(&file, &in)) {
        char path[TRM_FS_PATH_BYTES_MAX];
        trm_fs_path(len ? path : out, TRM_KEPT_NAME "/%s", file.name);
        if (!len)
            len = strlen(out);
        else
            while (strncmp(path, out, len) != 0 || path[len] != '/')
                len--;
    }
    return (trm_string){out, len};
}

/* A task's result may reach the store before its report comes, so the report tells whether it was a replay.
 */
void trm_case_journal_ended(trm_case_journal *self, uint32_t rank, const trm_report *report, bool has_failed)
{
    char folder[TRM_FS_PATH_BYTES_MAX];
    const uint64_t *counter = report->counters.value;
    trm_keyed_order of = key_of(self, report->task);
    trm_case_note note = {
        .id = trm_task_key_id(&of.key),
        .kind = has_failed ? TRM_CASE_FAILED : TRM_CASE_RETURNED,
        .took_ms = report->ended_ms > report->started_ms ? report->ended_ms - report->started_ms : 0,
        .host = host_of(self, rank)};
    bool is_success = report->status == TRM_OK && !report->probe;
    if (!note.id || (is_success && (counter[TRM_COUNTER_MAP_TASKS_REUSED] || of.way == TRM_REUSE_OMIT)))
        return;
    if (has_failed)
        note.text = (trm_string){report->text, report->text_len};
    if (is_success) {
        note.kind = counter[TRM_COUNTER_MAP_RECORDS_SKIPPED] ? TRM_CASE_SKIPPED : TRM_CASE_DONE;
        note.text = find_folder(folder, report);
    }
    put(self, note);
}

void trm_case_journal_outdated(trm_case_journal *self, uint64_t id)
{
    put(self, (trm_case_note){.id = id, .kind = TRM_CASE_OUTDATED});
}

/* ---- Writing ---- */

static void run(trm_work *work)
{
    const writing *self = (writing *)work;
    trm_case_notes_append(&self->dir, self->file, self->version, &self->notes, &(trm_err){});
}

static void destroy(trm_work *work)
{
    trm_writer_close(&((writing *)work)->notes);
    free(work);
}

static bool is_writing(const trm_case_journal *self)
{
    return self->writing && !trm_work_is_done(&self->writing->work);
}

static void begin_writing(trm_case_journal *self)
{
    const trm_turn *turn = self->turn;
    const trm_spec *spec = turn->config->spec;
    writing *made = trm_writer_ok(&self->notes) ? malloc(sizeof *made) : nullptr;
    if (!made) {
        trm_writer_close(&self->notes);
        return;
    }
    *made = (writing){.work = {.run = run, .destroy = destroy},
                      .dir = {.fs = turn->config->fs, .path = spec->reuse.dir},
                      .file = (uint64_t)spec->reuse.launch << 32 | (uint32_t)(turn->epoch << 16) |
                              (uint16_t)turn->term,
                      .version = self->version,
                      .notes = self->notes};
    self->notes = (trm_writer){};
    trm_work_detach(self->writing ? &self->writing->work : nullptr);
    self->writing = made;
    self->due_ns = trm_turn_in(turn, WRITE_MS);
    trm_background_submit(turn->config->background, &made->work);
}

void trm_case_journal_step(trm_case_journal *self, uint64_t *wake_ns)
{
    if (!self->notes.len || is_writing(self))
        return;
    if (self->turn->now_ns < self->due_ns)
        trm_wake_at(wake_ns, self->due_ns);
    else
        begin_writing(self);
}

bool trm_case_journal_flush(trm_case_journal *self, uint64_t *wake_ns)
{
    if (!self->notes.len && !is_writing(self))
        return true;
    if (!self->end_ns)
        self->end_ns = trm_turn_in(self->turn, FLUSH_MS);
    if (!is_writing(self))
        begin_writing(self);
    trm_wake_at(wake_ns, self->end_ns);
    return !is_writing(self) || self->turn->now_ns >= self->end_ns;
}

void trm_case_journal_close(trm_case_journal *self)
{
    trm_work_detach(self->writing ? &self->writing->work : nullptr);
    trm_writer_close(&self->notes);
}
