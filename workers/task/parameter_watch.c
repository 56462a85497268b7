/* See parameter_watch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/parameter_watch.h"

#include "jobs/model/identity/parameter_files.h"
#include "jobs/model/stages/stage.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/os/claim.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

typedef enum verdict { UNCHANGED = 0, IN_DOUBT, MARKED, ADVISED } verdict;

typedef struct watched {
    verdict verdict;
    uint32_t stage_kind; /* this and the next: of the look that began the doubt */
    uint64_t doubted_ns;
} watched;

struct trm_parameter_watch {
    const trm_writer *strings;
    trm_fs *fs;
    const char *state_dir;
    uint64_t looks, due_ns;
    uint32_t next; /* the entry whose turn it is */
    watched watched[TRM_PARAMETER_FILES_MAX];
    trm_parameter_files files;
};

/* ---- The list ---- */

/* A task may change its directory, so the path is made absolute now. */
static void add_string(trm_writer *out, const trm_declared_param *param, const char *working_dir)
{
    char name[TRM_PARAM_NAME_BYTES], path[TRM_FS_PATH_BYTES_MAX];
    const char *value = *(const char *const *)param->variable;
    if (!value || !value[0])
        return;
    size_t len;
    if (value[0] == '/')
        len = (size_t)snprintf(path, sizeof path, "%s", value);
    else
        len = (size_t)snprintf(path, sizeof path, "%s/%s", working_dir, value);
    if (len >= sizeof path)
        return;
    trm_param_name(param, name);
    trm_put_bytes(out, name, strlen(name) + 1);
    trm_put_bytes(out, path, len + 1);
}

void trm_parameter_watch_list(trm_writer *out, const trm_declared *declared, const char *run_store)
{
    char working_dir[TRM_FS_PATH_BYTES_MAX];
    if (!getcwd(working_dir, sizeof working_dir))
        strcpy(working_dir, ".");
    for (uint32_t i = 0; i < declared->params_count; i++)
        if (declared->param[i].type == TRM_DECLARE_STRING)
            add_string(out, &declared->param[i], working_dir);
    trm_err why = {.text = "no memory"};
    trm_status status = TRM_ENOMEM;
    if (trm_writer_ok(out))
        status =
            trm_claim_once(trm_fs_posix(), run_store, TRM_STRING_PARAMETERS_NAME, out->data, out->len, &why);
    if (status != TRM_OK)
        trm_warn("cannot write '%s/" TRM_STRING_PARAMETERS_NAME "', so a changed file may go unnoticed: %s",
                 run_store, why.text);
    if (!trm_writer_ok(out))
        trm_writer_close(out);
}

/* ---- Watching ---- */

trm_parameter_watch *trm_parameter_watch_create(const trm_writer *strings, trm_fs *fs, const char *state_dir)
{
    trm_err why = {0};
    if (!strings->len)
        return NULL;
    trm_parameter_watch *self =
        mmap(NULL, sizeof *self, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (self == MAP_FAILED) {
        trm_warn("cannot watch the files that parameters name: %s", strerror(errno));
        return NULL;
    }
    self->strings = strings;
    self->fs = fs;
    self->state_dir = state_dir;
    trm_status status = trm_parameter_files_load(&self->files, fs, state_dir, &why);
    if (self->files.count)
        return self;
    if (status != TRM_OK && status != TRM_ELOST &&
        status != TRM_ECORRUPT) /* the coordinator reports damage */
        trm_warn("cannot watch the files that parameters name: %s", why.text);
    munmap(self, sizeof *self);
    return NULL;
}

/* Without the mark, the next launch still has the file's time to go by. */
static void mark(const trm_parameter_watch *self, const trm_parameter_file *file)
{
    trm_err why = {0};
    if (trm_parameter_mark_written(file->parameter, self->fs, self->state_dir, &why) != TRM_OK)
        trm_debug("cannot note that the job writes the file of -p %s: %s", file->parameter, why.text);
}

static verdict judge_new_stamp(const trm_parameter_watch *self, trm_parameter_file *file, const char *path)
{
    uint64_t budget_bytes = 0;
    if (file->content_crc)
        budget_bytes = file->stamp.bytes;
    trm_file_difference difference = trm_parameter_file_renew(file, path, &budget_bytes, NULL);
    if (difference != TRM_FILE_APPENDED && difference != TRM_FILE_REWRITTEN)
        return UNCHANGED;
    if (difference == TRM_FILE_APPENDED || file->is_directory || !file->stamp.bytes)
        return MARKED;
    return IN_DOUBT;
}

/* Tasks of another stage may not write what those of this one do, and quick tasks may all write a file within
 * one tick of its clock. */
static verdict judge_doubt(const watched *doubt, const trm_parameter_file *file, uint32_t stage_kind,
                           uint64_t now_ns)
{
    assert(doubt->verdict == IN_DOUBT);
    if (stage_kind != doubt->stage_kind)
        return MARKED;
    if (now_ns - doubt->doubted_ns < trm_file_stamp_tick_ms(file->stamp) * TRM_NS_PER_MS)
        return IN_DOUBT;
    return ADVISED;
}

static void look_at(const trm_parameter_watch *self, watched *state, trm_parameter_file *file,
                    const char *path, uint32_t stage_kind, uint64_t now_ns)
{
    struct stat about;
    if (trm_shared_stat(path, true, &about) != 0)
        return;
    bool has_new_stamp = !trm_file_stamps_agree(file->stamp, trm_file_stamp_of(&about));
    if (state->verdict == IN_DOUBT && has_new_stamp)
        state->verdict = MARKED;
    else if (state->verdict == IN_DOUBT)
        state->verdict = judge_doubt(state, file, stage_kind, now_ns);
    else if (has_new_stamp)
        *state = (watched){judge_new_stamp(self, file, path), stage_kind, now_ns};
    if (state->verdict == MARKED)
        mark(self, file);
}

static bool get_path(char out[TRM_FS_PATH_BYTES_MAX], const trm_parameter_watch *self, uint32_t entry)
{
    return trm_parameter_file_path(out, &self->files.at[entry], (const char *)self->strings->data,
                                   self->strings->len);
}

static void look_at_some(trm_parameter_watch *self, uint32_t stage_kind, uint64_t now_ns)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    for (uint32_t i = 0, asked = 0; i < self->files.count && asked < TRM_WATCH_FILES_PER_LOOK; i++) {
        uint32_t entry = self->next;
        self->next = (entry + 1) % self->files.count;
        if (self->watched[entry].verdict >= MARKED || !get_path(path, self, entry))
            continue;
        look_at(self, &self->watched[entry], &self->files.at[entry], path, stage_kind, now_ns);
        asked++;
    }
}

void trm_parameter_watch_look(trm_parameter_watch *self, uint32_t stage_kind, uint64_t now_ns,
                              trm_warnings *advice)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    bool is_due = self->looks < TRM_WATCH_FIRST_LOOKS || now_ns >= self->due_ns;
    if (!is_due && stage_kind != TRM_STAGE_DRIVER)
        return;
    self->looks++;
    self->due_ns = now_ns + TRM_WATCH_INTERVAL_MS * TRM_NS_PER_MS;
    look_at_some(self, stage_kind, now_ns);
    trm_warnings *outer = trm_warnings_capture(advice);
    for (uint32_t i = 0; i < self->files.count; i++)
        if (self->watched[i].verdict == ADVISED && get_path(path, self, i))
            trm_parameter_file_advise(&self->files.at[i], path);
    trm_warnings_capture(outer);
}
