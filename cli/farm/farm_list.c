#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_list.h"

#include "runtime/os/fs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TASK_BYTES_MAX (16ul << 20) /* an executor holds its task's commands in memory */

/* ---- Earlier successes ------------------------------------------------------------------------------ */

typedef struct success {
    trm_farm_key key;
    uint32_t pass, number;
    uint64_t line_at; /* in `lines` */
    bool by_sh;       /* although bash stands in now */
    uint32_t taken;   /* in the first with this key: how many of them commands have taken */
} success;

typedef struct earlier {
    const char *dir;
    uint32_t since;
    bool wants_bash;
    bool by_sh; /* of the log being read */
    trm_writer all, lines;
    trm_err *err;
} earlier;

static void note_success(const trm_farm_result *result, void *context)
{
    earlier *self = context;
    char line[TRM_FARM_LINE_BYTES];
    if (!trm_farm_succeeded(result))
        return;
    trm_put_bytes(&self->all,
                  &(success){.key = result->key,
                             .pass = result->by.pass,
                             .number = (uint32_t)result->number,
                             .line_at = self->lines.len,
                             .by_sh = self->by_sh},
                  sizeof(success));
    trm_put_bytes(&self->lines, line, trm_farm_result_write(result, line) + 1);
}

static bool had_bash(const char *dir, unsigned pass)
{
    int fd = trm_farm_open(dir, pass, TRM_FARM_BASH_MARK, O_RDONLY);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

static trm_status read_log(const char *name, void *context)
{
    earlier *self = context;
    unsigned long number[3];
    char *rest = NULL;
    const char *at = name;
    for (unsigned i = 0; i < 3; i++, at = rest + 1) {
        number[i] = strtoul(at, &rest, 10);
        if (rest == at || *rest != '.')
            return TRM_OK;
    }
    trm_farm_attempt of = {(unsigned)number[0], (unsigned)number[1], (unsigned)number[2]};
    if (strcmp(at, "log") != 0 || of.pass < self->since)
        return TRM_OK;
    self->by_sh = self->wants_bash && !had_bash(self->dir, of.pass);
    if (trm_farm_log_read(self->dir, of, note_success, self))
        return TRM_OK;
    return trm_err_errno(self->err, TRM_EIO, errno, "cannot read '%.600s/%s'", self->dir, name);
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(trm_farm_key));
}

/* Identical commands take their results in the order in which they had them. */
static int by_key_and_age(const void *a, const void *b)
{
    const success *left = a, *right = b;
    int order = by_key(a, b);
    if (!order)
        order = (left->pass > right->pass) - (left->pass < right->pass);
    if (!order)
        order = (left->number > right->number) - (left->number < right->number);
    return order;
}

/* Returns false if memory ran out while they were noted. */
static bool sort_earlier(earlier *self)
{
    bool whole = trm_writer_ok(&self->all) && trm_writer_ok(&self->lines);
    if (whole && self->all.len)
        qsort(self->all.data, self->all.len / sizeof(success), sizeof(success), by_key_and_age);
    return whole;
}

static trm_status find_earlier(earlier *self)
{
    trm_status status = trm_fs_posix()->ops->list(trm_fs_posix(), self->dir, read_log, self, self->err);
    if (status == TRM_OK && !sort_earlier(self))
        return trm_err_set(self->err, TRM_ENOMEM, "no memory for the farm's earlier results");
    return status;
}

/* Returns a success that no command has yet, or NULL: a command listed twice runs twice. */
static const success *take_earlier(earlier *self, trm_farm_key key)
{
    success *all = (success *)(void *)self->all.data;
    size_t count = self->all.len / sizeof *all, low = 0, high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        *(by_key(&all[middle], &key) < 0 ? &low : &high) =
            by_key(&all[middle], &key) < 0 ? middle + 1 : middle;
    }
    size_t at = low < count ? low + all[low].taken : count;
    if (at >= count || by_key(&all[at], &key) != 0)
        return NULL;
    all[low].taken++;
    return &all[at];
}

/* Notes the successes of the commands in a pass's list. Returns false if they cannot be read. */
static bool find_listed(earlier *self, uint32_t pass)
{
    bool good = true;
    for (unsigned i = 0, tasks = 1; i < tasks && good; i++) {
        trm_farm_task task;
        good = trm_farm_task_load(&task, self->dir, pass, i);
        tasks = (unsigned)task.head.tasks;
        for (uint64_t k = 0; k < task.count; k++)
            if (task.command[k].done)
                note_success(&task.command[k].result, self);
        trm_farm_task_close(&task);
    }
    return good && sort_earlier(self);
}

static void close_earlier(earlier *self)
{
    trm_writer_close(&self->all);
    trm_writer_close(&self->lines);
}

bool trm_farm_list_compare(trm_farm_overlap *out, const char *dir, uint32_t old_pass, uint32_t new_pass)
{
    earlier old = {.dir = dir}, now = {.dir = dir};
    bool known = find_listed(&old, old_pass) && find_listed(&now, new_pass);
    const success *all = (const success *)(void *)old.all.data;
    *out = (trm_farm_overlap){.covered = known};
    for (size_t i = 0; known && i < old.all.len / sizeof *all; i++) {
        out->inherited |= all[i].pass != old_pass;
        out->covered &= take_earlier(&now, all[i].key) != NULL;
    }
    close_earlier(&old);
    close_earlier(&now);
    return known;
}

/* ---- The list -------------------------------------------------------------------------------------------
 */

typedef struct listing {
    trm_farm_template *commands;
    earlier before;
    trm_farm_head head;
    trm_farm_key hash;
    trm_writer task;
    uint64_t done, stale;
} listing;

static trm_status put_command(listing *self, uint64_t number, trm_err *err)
{
    trm_farm_command one;
    char count[24];
    trm_status status = trm_farm_template_expand(self->commands, number, false, &one, err);
    if (status != TRM_OK)
        return status;
    const success *had =
        self->before.all.len ? take_earlier(&self->before, trm_farm_command_key(&one)) : NULL;
    const char *line = "";
    if (had) {
        line = (const char *)self->before.lines.data + had->line_at;
        self->done++;
        self->stale += had->by_sh && (self->commands->shell.for_syntax || strchr(one.values, '\\'));
    }
    trm_put_bytes(&self->task, line, strlen(line) + 1);
    size_t from = self->task.len;
    snprintf(count, sizeof count, "%zu", one.words_count);
    const char *strings[] = {one.text, one.values, one.tag, one.results, count};
    for (size_t i = 0; i < sizeof strings / sizeof strings[0]; i++)
        trm_put_bytes(&self->task, strings[i], strlen(strings[i]) + 1);
    trm_put_bytes(&self->task, one.words, one.words_bytes);
    if (!trm_writer_ok(&self->task))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the list of commands");
    if (self->task.len > TASK_BYTES_MAX)
        return trm_err_set(
            err, TRM_EUSAGE,
            "the commands are too long for so many: put the command into a script, or split the list");
    trm_farm_key_add(&self->hash, self->task.data + from, self->task.len - from);
    return TRM_OK;
}

static trm_status write_tasks(listing *self, trm_file *file, trm_err *err)
{
    static trm_farm_place place[TRM_FARM_TASKS_MAX];
    const trm_fs_ops *ops = file->fs->ops;
    uint64_t offset = sizeof self->head + self->head.tasks * sizeof *place, flushed = 0;
    trm_status status = TRM_OK;
    for (uint64_t task = 0; task < self->head.tasks && status == TRM_OK; task++) {
        trm_farm_key hash = {{0}};
        trm_writer_reset(&self->task);
        for (uint64_t i = trm_farm_first(&self->head, task);
             i < trm_farm_first(&self->head, task + 1) && status == TRM_OK; i++)
            status = put_command(self, i, err);
        const void *bytes = self->task.len ? (const void *)self->task.data : "";
        trm_farm_key_add(&hash, bytes, self->task.len);
        place[task] = (trm_farm_place){offset, self->task.len, hash.half[0]};
        if (status == TRM_OK)
            status = ops->write_at(file, offset, bytes, self->task.len, err);
        offset += self->task.len;
        if (offset - flushed >= TASK_BYTES_MAX / 2) { /* so that little is left for the sync */
            ops->write_back(file, flushed, offset - flushed);
            flushed = offset;
        }
    }
    if (status == TRM_OK)
        status = ops->write_at(file, sizeof self->head, place, self->head.tasks * sizeof *place, err);
    if (status == TRM_OK)
        status = ops->write_at(file, 0, &self->head, sizeof self->head, err);
    return status == TRM_OK ? ops->sync(file, err) : status;
}

trm_status trm_farm_list_write(trm_farm_listed *out, const char *dir, uint32_t pass, uint32_t since,
                               trm_farm_template *commands, uint64_t tasks_max, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + 32];
    trm_fs *fs = trm_fs_posix();
    trm_file *file = NULL;
    uint64_t count = commands->values->commands;
    listing self = {
        .commands = commands,
        .before = {.dir = dir, .since = since, .wants_bash = commands->shell.bash_stands_in, .err = err},
        .head = {.commands = count, .tasks = count < tasks_max ? count + !count : tasks_max}};
    memcpy(self.head.magic, TRM_FARM_MAGIC, sizeof self.head.magic);
    snprintf(path, sizeof path, "%s/%u.list", dir, pass);
    trm_status status = find_earlier(&self.before);
    if (status == TRM_OK)
        status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &file, err);
    if (status == TRM_OK) {
        status = write_tasks(&self, file, err);
        fs->ops->close(file);
    }
    if (status == TRM_OK)
        *out = (trm_farm_listed){
            .tasks = self.head.tasks, .done = self.done, .stale = self.stale, .hash = self.hash.half[0]};
    else if (file)
        fs->ops->remove(fs, path, NULL);
    trm_writer_close(&self.task);
    close_earlier(&self.before);
    return status;
}
