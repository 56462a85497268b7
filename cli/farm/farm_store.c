#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_store.h"

#include "cli/farm/farm_list.h"
#include "runtime/base/crc32c.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC 0x464d5254u /* "TRMF" */
#define PASSES_VERSION 1u
#define PASSES_BYTES_MAX 4096u
#define PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 256u)

static const char *path_of(const trm_farm_store *self, const char *name, char out[PATH_BYTES])
{
    snprintf(out, PATH_BYTES, "%s/%s", self->dir, name);
    return out;
}

/* ---- The file `passes` ---------------------------------------------------------------------------- */

static void put_pass(trm_writer *out, const trm_farm_pass *pass)
{
    trm_put_u32(out, pass->number);
    trm_put_u32(out, pass->since);
    trm_put_u64(out, pass->command);
    trm_put_u64(out, pass->list);
    trm_put_u8(out, pass->ended);
    trm_put_u8(out, pass->complete);
}

static void get_pass(trm_reader *in, trm_farm_pass *pass)
{
    pass->number = trm_get_u32(in);
    pass->since = trm_get_u32(in);
    pass->command = trm_get_u64(in);
    pass->list = trm_get_u64(in);
    pass->ended = trm_get_u8(in);
    pass->complete = trm_get_u8(in);
}

trm_status trm_farm_store_save(const trm_farm_store *self, trm_err *err)
{
    char path[PATH_BYTES];
    trm_writer out = {0};
    trm_put_u32(&out, MAGIC);
    trm_put_u32(&out, PASSES_VERSION);
    trm_put_u32(&out, self->highest);
    put_pass(&out, &self->latest);
    put_pass(&out, &self->published);
    if (trm_writer_ok(&out))
        trm_put_u32(&out, trm_crc32c(0, out.data, out.len));
    trm_status status =
        trm_writer_ok(&out)
            ? trm_fs_write_whole(trm_fs_posix(), path_of(self, "passes", path), out.data, out.len, 0, err)
            : trm_err_set(err, TRM_ENOMEM, "no memory for the state of the farm");
    trm_writer_close(&out);
    return status;
}

static trm_status load(trm_farm_store *self, trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_reader in;
    trm_status status =
        trm_fs_read_whole(trm_fs_posix(), path_of(self, "passes", path), PASSES_BYTES_MAX, &bytes, &len, err);
    if (status != TRM_OK && status != TRM_ELIMIT)
        return status == TRM_ELOST ? TRM_OK : status;
    bool whole = len > 4 && trm_load_u32(bytes + len - 4) == trm_crc32c(0, bytes, len - 4);
    trm_reader_init(&in, bytes, whole ? len - 4 : 0);
    whole &= trm_get_u32(&in) == MAGIC;
    bool newer = trm_get_u32(&in) > PASSES_VERSION;
    self->highest = trm_get_u32(&in);
    get_pass(&in, &self->latest);
    get_pass(&in, &self->published);
    free(bytes);
    if (whole && newer)
        return trm_err_set(err, TRM_EVERSION,
                           "a newer Trireme wrote '%.600s': use that release, or name another output", path);
    return whole && trm_reader_done(&in)
               ? TRM_OK
               : trm_err_set(
                     err, TRM_EOUTPUT,
                     "'%.400s' is damaged: remove '%.400s' and use --overwrite to run all commands again",
                     path, self->dir);
}

/* ---- The directory ---------------------------------------------------------------------------------- */

static trm_status name_dir(trm_farm_store *self, const char *output, trm_err *err)
{
    *self = (trm_farm_store){.highest = 0};
    if ((size_t)snprintf(self->dir, sizeof self->dir, "%s/" TRM_FARM_NAME, output) >= sizeof self->dir - 64)
        return trm_err_set(err, TRM_EUSAGE, "the output's path is too long");
    return TRM_OK;
}

trm_status trm_farm_store_look(trm_farm_store *self, const char *output, trm_err *err)
{
    trm_status status = name_dir(self, output, err);
    return status == TRM_OK ? load(self, err) : status;
}

trm_status trm_farm_store_open(trm_farm_store *self, const char *output, trm_err *err)
{
    char path[PATH_BYTES];
    trm_fs *fs = trm_fs_posix();
    trm_status status = name_dir(self, output, err);
    if (status != TRM_OK)
        return status;
    self->made_output = fs->ops->check_owner(fs, output, NULL) == TRM_ELOST;
    status = self->made_output ? trm_fs_make_dirs(fs, output, TRM_FS_SHARED, err) : TRM_OK;
    if (status == TRM_OK)
        status = trm_fs_make_own_dir(fs, self->dir, err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status =
            fs->ops->open(fs, path_of(self, "lock", path), TRM_FS_WRITE | TRM_FS_CREATE, &self->lock, err);
    if (status != TRM_OK) {
        bool passing =
            status == TRM_ENOSPACE || (status == TRM_EIO && err && trm_err_is_transient(err->text));
        trm_err_wrap(err, "the output directory '%s' cannot be written", output);
        return passing ? status : TRM_EOUTPUT;
    }
    status = fs->ops->lock(self->lock, err);
    if (status == TRM_OK)
        return load(self, err);
    fs->ops->close(self->lock);
    self->lock = NULL;
    return status == TRM_AGAIN
               ? trm_err_set(err, TRM_ELAUNCH, "another `trireme each` is writing to '%s'", output)
               : status;
}

static trm_status stop_at_log(const char *name, void *context)
{
    return strstr(name, ".log") ? TRM_AGAIN : TRM_OK;
}

/* The lock is closed first: NFS keeps a file that is open, and its directory. */
void trm_farm_store_close(trm_farm_store *self)
{
    trm_fs *fs = trm_fs_posix();
    if (!self->lock)
        return;
    bool unused = !self->published.number && fs->ops->list(fs, self->dir, stop_at_log, NULL, NULL) == TRM_OK;
    fs->ops->close(self->lock);
    self->lock = NULL;
    if (unused && trm_fs_remove_tree(fs, self->dir, NULL) == TRM_OK && self->made_output)
        fs->ops->remove(fs, dirname(self->dir), NULL); /* only if it is empty */
}

/* ---- Passes ------------------------------------------------------------------------------------------- */

uint64_t trm_farm_command_hash(const char *command)
{
    trm_farm_key key = {{0}};
    trm_farm_key_add(&key, command, strlen(command));
    return key.half[0];
}

trm_status trm_farm_store_begin(trm_farm_store *self, trm_farm_template *commands, bool anew,
                                uint64_t tasks_max, trm_err *err)
{
    trm_farm_pass next = {.number = self->highest + 1,
                          .command = trm_farm_command_hash(commands->values->options->command)};
    bool is_latest = self->latest.number && self->latest.command == next.command;
    const trm_farm_pass *base = is_latest ? &self->latest
                                : self->published.number && self->published.command == next.command
                                    ? &self->published
                                    : NULL;
    if (!base && self->latest.number && !anew)
        return trm_err_set(err, TRM_EOUTPUT,
                           "the farm in '%.*s' has a different command: name another output, or use "
                           "--overwrite to start again",
                           (int)(strlen(self->dir) - sizeof TRM_FARM_NAME), self->dir);
    bool unfinished = is_latest && !self->latest.ended;
    next.since = base && (!anew || unfinished) ? base->since : next.number;
    trm_farm_listed listed;
    trm_status status =
        trm_farm_list_write(&listed, self->dir, next.number, next.since, commands, tasks_max, err);
    if (status == TRM_OK && anew && unfinished && self->latest.list && self->latest.list != listed.hash) {
        next.since = next.number; /* other values: this does not repeat the interrupted run */
        status = trm_farm_list_write(&listed, self->dir, next.number, next.since, commands, tasks_max, err);
    }
    self->resumed = unfinished && next.since != next.number;
    if (status != TRM_OK)
        return status;
    self->tasks = listed.tasks;
    self->done = listed.done;
    self->stale = listed.stale;
    next.list = listed.hash;
    char name[32], path[PATH_BYTES];
    if (is_latest && self->latest.list == next.list && (unfinished || (self->latest.complete && !anew))) {
        trm_farm_task first; /* the pass keeps the tasks with which it began */
        if (trm_farm_task_load(&first, self->dir, self->latest.number, 0))
            self->tasks = first.head.tasks;
        trm_farm_task_close(&first);
        snprintf(name, sizeof name, "%u.list", next.number);
        return trm_fs_posix()->ops->remove(trm_fs_posix(), path_of(self, name, path), err);
    }
    self->latest = next;
    self->highest = next.number;
    status = trm_farm_store_save(self, err);
    if (status != TRM_OK || !commands->shell.bash_stands_in)
        return status;
    snprintf(name, sizeof name, "%u." TRM_FARM_BASH_MARK, next.number);
    return trm_fs_write_whole(trm_fs_posix(), path_of(self, name, path), "", 0, 0, err);
}

typedef struct removal {
    const trm_farm_store *of;
    uint32_t from, to; /* results of the passes from … to stay */
} removal;

static trm_status remove_obsolete(const char *name, void *context)
{
    const removal *self = context;
    char path[PATH_BYTES], *rest;
    unsigned long pass = strtoul(name, &rest, 10);
    bool is_result = rest[0] == '.' && rest[1] >= '0' && rest[1] <= '9';
    if (rest > name && (is_result ? pass < self->from || pass > self->to : pass != self->to))
        trm_fs_posix()->ops->remove(trm_fs_posix(), path_of(self->of, name, path),
                                    NULL); /* or the next time */
    return TRM_OK;
}

static trm_status save_and_tidy(trm_farm_store *self, trm_err *err)
{
    trm_status status = trm_farm_store_save(self, err);
    removal kept = {self, self->published.since, self->published.number};
    if (status == TRM_OK)
        trm_fs_posix()->ops->list(trm_fs_posix(), self->dir, remove_obsolete, &kept, NULL);
    return status;
}

trm_status trm_farm_store_publish(trm_farm_store *self, bool complete, trm_err *err)
{
    self->latest.ended = true;
    self->latest.complete = complete;
    self->published = self->latest;
    return save_and_tidy(self, err);
}

trm_status trm_farm_store_discard(trm_farm_store *self, trm_err *err)
{
    self->latest = self->published;
    return save_and_tidy(self, err);
}
