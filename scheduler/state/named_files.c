#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/named_files.h"

#include "jobs/commands/command_files.h"
#include "jobs/model/options/job_rules.h"
#include "runtime/base/bytes.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/frame.h"
#include "runtime/os/file_changes.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_look.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ENTRY_BYTES 8u
#define SAVED_BYTES_MAX (64u << 20)
#define CONTENT_BYTES_MAX (64u << 20) /* a larger file is known by its size and time, as an input is */

typedef struct survey {
    const char *option;
    trm_writer found;
    const uint8_t *saved; /* entries to compare with */
    size_t saved_len;
    bool only_warns, only_finds;
    uint64_t worked_ns; /* when the stored job last wrote its status or its result */
    bool warned;
    trm_status status;
    trm_err *err;
} survey;

static uint32_t add_text(uint32_t crc, const char *text)
{
    return trm_crc32c(crc, text, strlen(text) + 1);
}

static uint32_t key_of(const survey *self, const char *kind, const char *word)
{
    return add_text(add_text(add_text(0, self->option), kind), word);
}

/* Adds an entry. Returns whether the word is saved, but never with this content: after a `cd`, one word may
 * name another file. */
static bool add_entry(survey *self, const char *kind, const char *word, uint32_t content)
{
    uint32_t key = key_of(self, kind, word);
    /* The stored job may have saved a binding file as the other kind. */
    uint32_t other_key = strcmp(kind, "file") == 0 ? key_of(self, "other file", word) : key;
    bool is_saved = false;
    trm_put_u32(&self->found, key);
    trm_put_u32(&self->found, content);
    for (size_t at = 0; at + ENTRY_BYTES <= self->saved_len; at += ENTRY_BYTES) {
        uint32_t saved_key = trm_load_u32(self->saved + at);
        if (saved_key != key && saved_key != other_key)
            continue;
        if (trm_load_u32(self->saved + at + 4) == content)
            return false;
        is_saved = true;
    }
    return is_saved;
}

static bool is_log(const trm_command_name *name)
{
    const char *suffix = strrchr(name->path, '.');
    return suffix && strcmp(suffix, ".log") == 0 && name->use != TRM_NAME_READ;
}

/* Whether a change makes this another job; the others get a warning. For most direct names the job's identity
 * has refused already. */
static bool is_binding(const trm_command_name *name, const char *real)
{
    bool is_in_memory = strncmp(name->path, "/dev/", 5) == 0 || strncmp(real, "/dev/", 5) == 0;
    return !name->is_direct && !name->is_intricate && !is_log(name) && !is_in_memory;
}

/* An argument that changed while the job ran, and not since, is most likely the command's own output. */
static bool is_output(const survey *self, const trm_command_name *name, const struct stat *about)
{
    return name->use != TRM_NAME_READ && trm_file_changed_ns(about) <= self->worked_ns;
}

static void take_file(void *context, const trm_command_name *name, const char *real, const struct stat *about)
{
    survey *self = context;
    uint32_t content;
    if (self->status != TRM_OK)
        return;
    int number = trm_file_version(&content, real, about, CONTENT_BYTES_MAX);
    if (number) {
        self->status = trm_err_errno(self->err, TRM_EIO, number, "cannot read %s", real);
        return;
    }
    bool binds = is_binding(name, real);
    if (!add_entry(self, binds ? "file" : "other file", name->word, content))
        return;
    if (self->only_finds) {
        self->status = trm_err_set(self->err, TRM_EOUTPUT, "'%.400s', which --%s names, has changed",
                                   name->path, self->option);
    } else if (binds && !self->only_warns && !is_output(self, name, about)) {
        self->status = trm_err_set(self->err, TRM_EOUTPUT,
                                   "'%.400s', which --%s names, has changed (if the command writes it, give "
                                   "--rule changed-file=warn)",
                                   name->path, self->option);
    } else if (self->only_warns || is_output(self, name, about) || is_log(name)) {
        trm_warn_named("'%.400s', which --%s names, has changed, but counts as the command's output [note]",
                       name->path, self->option);
    } else {
        trm_warn_named("'%.400s', which --%s names, has changed since the work in this output was done: "
                       "remove the output and start again [changed-file]",
                       name->path, self->option);
    }
}

static void take_variable(void *context, const char *name, const char *value)
{
    survey *self = context;
    if (!add_entry(self, "variable", name, add_text(0, value)) || self->warned || self->only_finds)
        return;
    self->warned = true;
    trm_warn_named("$%s, which --%s uses, had another value when the work in this output was done: remove "
                   "the output and start again [changed-variable]",
                   name, self->option);
}

static void take_commands(survey *self, const trm_spec *spec, bool with_reduce)
{
    const trm_name_visitor visitor = {.file = take_file, .variable = take_variable, .context = self};
    for (unsigned i = 0; i < spec->params_count; i++) {
        self->option = spec->params[i].name;
        bool of_maps = strcmp(self->option, "map") == 0 || strcmp(self->option, "combine") == 0;
        bool counts = of_maps || (with_reduce && strcmp(self->option, "reduce") == 0);
        if (counts && spec->params[i].value)
            trm_command_files_visit(spec->params[i].value, &visitor);
    }
}

trm_status trm_named_files_save(const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (!spec->has_commands || trm_spec_is_passed_on(spec))
        return TRM_OK;
    survey self = {.err = err};
    trm_fs_path(path, "%s/" TRM_NAMED_FILES_NAME, spec->state_dir);
    trm_frame_begin(&self.found, TRM_FRAME_NAMED_FILES);
    take_commands(&self, spec, true);
    trm_frame_end(&self.found, 0);
    if (!trm_writer_ok(&self.found))
        self.status = trm_err_set(err, TRM_ENOMEM, "no memory for the files that the commands name");
    if (self.status == TRM_OK && self.found.len > TRM_FRAME_BYTES)
        self.status = trm_fs_write_whole(fs, path, self.found.data, self.found.len, 0, err);
    trm_writer_close(&self.found);
    return self.status;
}

static trm_status compare(survey self, const trm_spec *spec, const char *state_dir, trm_fs *fs,
                          bool with_reduce)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_err *err = self.err;
    trm_reader body;
    trm_fs_path(path, "%s/" TRM_NAMED_FILES_NAME, state_dir);
    self.status = trm_fs_read_whole(fs, path, SAVED_BYTES_MAX, &bytes, &len, err);
    if (self.status == TRM_ELOST)
        return TRM_OK;
    if (self.status != TRM_OK)
        return self.status;
    self.status = trm_frame_open(&body, NULL, TRM_FRAME_NAMED_FILES, bytes, len, err);
    if (self.status != TRM_OK) {
        trm_err_wrap(err, "%s", path);
    } else {
        self.saved = body.at;
        self.saved_len = trm_reader_left(&body);
        self.only_warns = trm_rules_asked(spec) & TRM_RULE_WARN_OF_FILES;
        self.worked_ns = trm_state_worked_ns(state_dir, spec->output_dir);
        take_commands(&self, spec, with_reduce);
    }
    trm_writer_close(&self.found);
    free(bytes);
    return self.status;
}

trm_status trm_named_files_compare(const trm_spec *spec, const char *state_dir, trm_fs *fs, bool with_reduce,
                                   trm_err *err)
{
    return compare((survey){.err = err}, spec, state_dir, fs, with_reduce);
}

bool trm_named_files_find_change(const trm_spec *spec, const char *state_dir, trm_fs *fs, trm_err *err)
{
    return compare((survey){.err = err, .only_finds = true}, spec, state_dir, fs, true) == TRM_EOUTPUT;
}
