#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/upgrade/old_farm.h"

#include "cli/lists/farm_template.h"
#include "jobs/farm/farm_submissions.h"
#include "runtime/base/diag.h"
#include "scheduler/state/state_look.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (1u << 30)
#define PIECE_BYTES 65536u
#define LIST_ROW_BYTES 24u /* of a list's head, and of each task's place */
#define COMMAND_PREFIX "command="

enum { REPLACED_RUN = 1, LATEST_RUN = 2 }; /* the passes of 0.1 */

const char *trm_old_farm_path(trm_old_farm *self, const char *format, ...)
{
    va_list values;
    int len = snprintf(self->path, sizeof self->path, "%s", self->output);
    va_start(values, format);
    vsnprintf(self->path + len, sizeof self->path - (size_t)len, format, values);
    va_end(values);
    return self->path;
}

static const char *run_path(trm_old_farm *self, uint32_t pass, const char *name)
{
    return trm_old_farm_path(self, TRM_OLD_0_1_DIR "/%s/%s", pass == LATEST_RUN ? "run" : "old", name);
}

static const char *attempt_path(trm_old_farm *self, trm_old_release release, trm_old_attempt of,
                                const char *kind)
{
    char name[32];
    snprintf(name, sizeof name, "%u.%u.%s", of.task, of.number, kind);
    if (release == TRM_OLD_0_1)
        return run_path(self, of.pass, name);
    return trm_old_farm_path(self, "/" TRM_FARM_NAME "/%u.%s", of.pass, name);
}

static trm_status find_file(const trm_old_farm *self, bool *out, const char *path, trm_err *err)
{
    trm_status status = self->fs->ops->check_owner(self->fs, path, err);
    *out = status == TRM_OK;
    return status == TRM_ELOST ? TRM_OK : status;
}

/* ---- Finding it ---- */

trm_status trm_old_farm_read_passes(trm_old_farm *self, trm_err *err)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    const char *path = trm_old_farm_path(self, TRM_OLD_PASSES);
    self->passes = (trm_old_passes){.release = TRM_OLD_NONE};
    trm_status status = trm_fs_read_whole(self->fs, path, PIECE_BYTES, &bytes, &len, err);
    if (status == TRM_OK)
        status = trm_old_passes_decode(&self->passes, bytes, len);
    free(bytes);
    if (status == TRM_EVERSION)
        return trm_err_set(err, status,
                           "a newer Trireme wrote '%.600s': use that release, or name another output", path);
    if (status == TRM_ECORRUPT || status == TRM_ELIMIT)
        return trm_err_set(err, TRM_EOUTPUT,
                           "'%.400s' is damaged: remove '%.400s/" TRM_FARM_NAME
                           "' and use --overwrite to run all commands again",
                           path, self->output);
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status stop_at_log(const char *name, void *context)
{
    trm_old_attempt of;
    return trm_old_log_name_decode(&of, TRM_OLD_0_2, name) ? TRM_EOF : TRM_OK;
}

static trm_status find_0_1(trm_old_farm *self, trm_err *err)
{
    bool is_marked = false;
    if (!trm_state_shows_job(self->output, self->fs)) /* removing the output gave the farm up */
        return TRM_OK;
    trm_status status = find_file(self, &is_marked, trm_old_farm_path(self, TRM_OLD_0_1_LOCK), err);
    for (uint32_t pass = REPLACED_RUN; pass <= LATEST_RUN && is_marked && status == TRM_OK; pass++) {
        bool has_run;
        status = find_file(self, &has_run, run_path(self, pass, "command"), err);
        if (has_run)
            self->passes.release = TRM_OLD_0_1;
    }
    return status;
}

trm_status trm_old_farm_find(trm_old_farm *self, trm_err *err)
{
    trm_status status = trm_old_farm_read_passes(self, err);
    if (status != TRM_OK || self->passes.release || self->passes.is_fenced)
        return status;
    status = find_0_1(self, err);
    if (status != TRM_OK || self->passes.release)
        return status;
    status =
        self->fs->ops->list(self->fs, trm_old_farm_path(self, "/" TRM_FARM_NAME), stop_at_log, NULL, err);
    if (status == TRM_EOF)
        self->passes =
            (trm_old_passes){.release = TRM_OLD_0_2, .latest = {.number = 1, .since = 1, .has_ended = true}};
    return status == TRM_EOF || status == TRM_ELOST ? TRM_OK : status;
}

/* ---- Saved output ---- */

static void close_streams(trm_old_farm *self)
{
    for (unsigned i = 0; i < 2; i++) {
        if (self->stream[i])
            self->fs->ops->close(self->stream[i]);
        self->stream[i] = NULL;
    }
}

static trm_status open_stream(trm_old_farm *self, trm_old_attempt of, unsigned stream, trm_err *err)
{
    const char *kind = stream ? "err" : "out";
    trm_file **file = &self->stream[stream];
    if (memcmp(&of, &self->opened, sizeof of) != 0)
        close_streams(self);
    self->opened = of;
    if (*file)
        return TRM_OK;
    trm_status status = self->fs->ops->open(self->fs, attempt_path(self, self->passes.release, of, kind),
                                            TRM_FS_READ, file, err);
    if (status != TRM_ELOST || self->passes.release != TRM_OLD_0_1)
        return status;
    of.pass = 1; /* 0.2.0 may have been killed while it moved these files */
    return self->fs->ops->open(self->fs, attempt_path(self, TRM_OLD_0_2, of, kind), TRM_FS_READ, file, err);
}

trm_status trm_old_farm_read_output(trm_old_farm *self, const trm_old_result *result,
                                    trm_queue_piece_visitor *visit, void *context, trm_err *err)
{
    trm_writer piece = {0};
    trm_status status = TRM_OK;
    for (unsigned i = 0; i < 2; i++) {
        for (uint64_t done = 0; done < result->len[i] && status == TRM_OK; done += PIECE_BYTES) {
            uint64_t len = result->len[i] - done < PIECE_BYTES ? result->len[i] - done : PIECE_BYTES;
            trm_writer_reset(&piece);
            status = open_stream(self, result->by, i, err);
            if (status == TRM_OK)
                status = trm_queue_file_read(self->stream[i], self->output, result->at[i] + done, len, &piece,
                                             err);
            if (status == TRM_OK)
                status = visit(context, i, (const char *)piece.data, len, err);
        }
    }
    trm_writer_close(&piece);
    return status;
}

/* ---- Logs ---- */

typedef struct reading {
    trm_old_farm *farm;
    uint32_t since; /* for 0.1, the pass itself */
    trm_err *err;
} reading;

/* A crash may have cut the last line short, or have lost a command's output but not its line. */
static trm_status take_lines(trm_old_farm *self, trm_old_attempt of, char *text, size_t len, trm_err *err)
{
    uint64_t saved[2] = {0, 0};
    bool by_bash;
    trm_status status =
        find_file(self, &by_bash, trm_old_farm_path(self, "/" TRM_FARM_NAME "/%u.0.bash", of.pass), err);
    for (unsigned i = 0; i < 2 && status == TRM_OK; i++) {
        status = open_stream(self, of, i, err);
        if (status == TRM_OK)
            status = self->fs->ops->size(self->stream[i], &saved[i], err);
        else if (status == TRM_ELOST)
            status = TRM_OK;
    }
    for (char *at = text, *end; (end = memchr(at, '\n', len - (size_t)(at - text))); at = end + 1) {
        trm_old_result one;
        *end = 0;
        bool is_whole = trm_old_result_decode(&one, self->passes.release, at), counts = is_whole;
        for (unsigned i = 0; i < 2 && counts; i++)
            counts = one.at[i] <= saved[i] && one.len[i] <= saved[i] - one.at[i];
        self->lost += is_whole && !counts;
        one.by = of;
        one.flags = by_bash ? TRM_RESULT_BY_BASH : 0;
        if (counts)
            TRM_PUSH(&self->results, one);
    }
    return status;
}

static trm_status read_log(const char *name, void *context)
{
    const reading *with = context;
    trm_old_farm *self = with->farm;
    trm_old_attempt of;
    uint8_t *text = NULL;
    size_t len = 0;
    if (!trm_old_log_name_decode(&of, self->passes.release, name))
        return TRM_OK;
    if (self->passes.release == TRM_OLD_0_1)
        of.pass = with->since;
    if (of.pass < with->since)
        return TRM_OK;
    trm_status status = trm_fs_read_whole(self->fs, attempt_path(self, self->passes.release, of, "log"),
                                          FILE_BYTES_MAX, &text, &len, with->err);
    if (status == TRM_OK)
        status = take_lines(self, of, (char *)text, len, with->err);
    free(text);
    return status;
}

static int by_age(const void *a, const void *b)
{
    const trm_old_result *left = a, *right = b;
    if (left->by.pass != right->by.pass)
        return left->by.pass < right->by.pass ? -1 : 1;
    if (left->number != right->number)
        return left->number < right->number ? -1 : 1;
    return (left->by.number > right->by.number) - (left->by.number < right->by.number);
}

static trm_status read_logs(trm_old_farm *self, const char *path, uint32_t since, trm_err *err)
{
    char dir[TRM_OLD_PATH_BYTES];
    snprintf(dir, sizeof dir, "%s", path);
    trm_status status = self->fs->ops->list(self->fs, dir, read_log, &(reading){self, since, err}, err);
    TRM_VEC_SORT(&self->results, by_age);
    return status;
}

static void add_command(trm_old_farm *self, trm_old_commands *list, size_t result, const char *text)
{
    TRM_PUSH(list, (trm_old_command){result, self->texts.len});
    trm_put_bytes(&self->texts, text, strlen(text) + 1);
}

/* ---- 0.2.0 ---- */

/* Adds the command with the result of the wanted attempt, or of the next that has one. */
static void add_if_finished(trm_old_farm *self, trm_old_commands *list, const trm_old_result *wanted,
                            const char *text)
{
    const trm_old_result *all = self->results.at;
    size_t count = self->results.count;
    size_t low = TRM_BISECT(i, 0, count, by_age(&all[i], wanted) < 0);
    if (low < count && all[low].by.pass == wanted->by.pass && all[low].number == wanted->number)
        add_command(self, list, low, text);
}

static trm_status read_task(trm_file *file, const char *path, uint64_t task, trm_writer *bytes, trm_err *err)
{
    trm_queue_key hash = {{0}};
    trm_writer_reset(bytes);
    trm_status status =
        trm_queue_file_read(file, path, (task + 1) * LIST_ROW_BYTES, LIST_ROW_BYTES, bytes, err);
    if (status != TRM_OK)
        return status;
    uint64_t offset = trm_load_u64(bytes->data), len = trm_load_u64(bytes->data + 8),
             sum = trm_load_u64(bytes->data + 16);
    trm_writer_reset(bytes);
    status = trm_queue_file_read(file, path, offset, len, bytes, err);
    if (status != TRM_OK)
        return status;
    trm_queue_key_add(&hash, bytes->data, bytes->len);
    return hash.half[0] == sum ? TRM_OK : trm_queue_damaged(path, err);
}

static trm_status read_tasks(trm_old_farm *self, trm_old_commands *list, uint32_t pass, trm_file *file,
                             trm_err *err)
{
    trm_writer bytes = {0};
    trm_status status = trm_queue_file_read(file, self->path, 0, LIST_ROW_BYTES, &bytes, err);
    uint64_t commands = status == TRM_OK ? trm_load_u64(bytes.data + 8) : 0;
    for (uint32_t task = 0, number = 0; number < commands && status == TRM_OK; task++) {
        const char *earlier, *text;
        status = read_task(file, self->path, task, &bytes, err);
        for (trm_reader in = trm_queue_bytes(&bytes);
             status == TRM_OK && trm_old_command_next(&earlier, &text, &in); number++) {
            trm_old_result wanted;
            if (!trm_old_result_decode(&wanted, TRM_OLD_0_2, earlier))
                wanted = (trm_old_result){.by.pass = pass, .number = number};
            add_if_finished(self, list, &wanted, text);
        }
    }
    trm_writer_close(&bytes);
    return status;
}

/* Results are known by their keys, so they count without their list. */
static trm_status read_list(trm_old_farm *self, trm_old_commands *list, const trm_old_pass *pass,
                            trm_err *err)
{
    trm_file *file;
    if (!pass->list)
        return TRM_OK;
    const char *path = trm_old_farm_path(self, "/" TRM_FARM_NAME "/%u.list", pass->number);
    trm_status status = self->fs->ops->open(self->fs, path, TRM_FS_READ, &file, err);
    if (status == TRM_OK) {
        status = read_tasks(self, list, pass->number, file, err);
        self->fs->ops->close(file);
    }
    if (status != TRM_ELOST && status != TRM_EINPUT)
        return status;
    trm_warn("'%s' is damaged or missing: the results still count, but --finished may not show them all",
             path);
    return TRM_OK;
}

static trm_status load_0_2(trm_old_farm *self, trm_err *err)
{
    const trm_old_pass *latest = &self->passes.latest, *published = &self->passes.published;
    uint32_t since = published->number ? published->since : latest->since;
    trm_status status = read_logs(self, trm_old_farm_path(self, "/" TRM_FARM_NAME), since, err);
    if (status == TRM_OK && published->number != latest->number)
        status = read_list(self, &self->published, published, err);
    return status == TRM_OK ? read_list(self, &self->latest, latest, err) : status;
}

/* ---- 0.1.0 ---- */

/* It knew a result by its position. A command's last result counts, unless an earlier one is a success. */
static trm_status find_keys(trm_old_farm *self, size_t first, trm_farm_template *commands, trm_err *err)
{
    trm_old_result *all = self->results.at;
    size_t count = self->results.count, kept = first;
    for (size_t i = first; i < count && all[i].number < commands->values->commands; i++) {
        trm_queue_command command;
        bool is_repeated = i + 1 < count && all[i + 1].number == all[i].number;
        bool has_result = kept > first && all[kept - 1].number == all[i].number;
        if (has_result || (is_repeated && (all[i].status || all[i].signal)))
            continue;
        trm_status status = trm_farm_template_expand(commands, all[i].number, false, &command, err);
        if (status == TRM_EUSAGE) /* no list can have this value any more */
            continue;
        if (status != TRM_OK)
            return status;
        all[i].key = trm_queue_command_key(&command, "");
        add_command(self, &self->latest, kept, command.text);
        all[kept++] = all[i];
    }
    self->results.count = kept;
    return TRM_OK;
}

static trm_status read_run(trm_old_farm *self, uint32_t pass, char *command, trm_err *err)
{
    char lines[TRM_OLD_PATH_BYTES];
    size_t first = self->results.count;
    trm_farm_values values;
    trm_farm_template commands = {0};
    trm_farm_options then = {.command = command,
                             .source = {{.file = lines}},
                             .sources = 1,
                             .mark = {"{}", "{.}", "{/}", "{//}", "{/.}", "{#}", "{%}"},
                             .old_braces = true,
                             .delimiter = "\\n",
                             .per_command = UINT32_MAX};
    snprintf(lines, sizeof lines, "%s", run_path(self, pass, "lines"));
    trm_status status = trm_farm_values_read(&values, &then, err);
    if (status == TRM_OK)
        status = trm_farm_template_init(&commands, &values, err);
    if (status == TRM_OK)
        status = read_logs(self, run_path(self, pass, ""), pass, err);
    if (status == TRM_OK)
        status = find_keys(self, first, &commands, err);
    trm_farm_template_close(&commands);
    trm_farm_values_close(&values);
    return status == TRM_EUSAGE && self->skips_refused ? TRM_OK : status;
}

/* Makes the run the latest pass, if it exists, and the one before it the published pass. */
static trm_status load_run(trm_old_farm *self, uint32_t number, trm_err *err)
{
    uint8_t *text = NULL;
    size_t len = 0;
    trm_status status =
        trm_fs_read_whole(self->fs, run_path(self, number, "command"), FILE_BYTES_MAX, &text, &len, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    char *command = (char *)text + strnlen((char *)text, sizeof COMMAND_PREFIX - 1);
    trm_old_pass pass = {.number = number, .since = number, .command = trm_farm_text_hash(command)};
    self->published = self->latest;
    self->latest = (trm_old_commands){0};
    status = find_file(self, &pass.has_ended, run_path(self, number, "round"), err);
    self->passes.published = pass.has_ended ? pass : self->passes.latest;
    self->passes.latest = pass;
    if (pass.has_ended) {
        TRM_VEC_RESET(&self->results);
        TRM_VEC_CLOSE(&self->published);
    }
    if (status == TRM_OK)
        status = read_run(self, number, command, err);
    free(text);
    return status;
}

static trm_status load_0_1(trm_old_farm *self, trm_err *err)
{
    self->passes.latest = self->passes.published = (trm_old_pass){0};
    trm_status status = load_run(self, REPLACED_RUN, err);
    return status == TRM_OK ? load_run(self, LATEST_RUN, err) : status;
}

/* ---- Both ---- */

trm_status trm_old_farm_load(trm_old_farm *self, trm_err *err)
{
    trm_status status = self->passes.release == TRM_OLD_0_1 ? load_0_1(self, err) : load_0_2(self, err);
    bool has_memory = !self->results.failed && !self->latest.failed && !self->published.failed &&
                      trm_writer_ok(&self->texts);
    return has_memory ? status : trm_queue_no_memory(err);
}

static trm_status print_piece(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    FILE *to = stream ? stderr : stdout;
    if (fwrite(bytes, 1, len, to) < len || fflush(to))
        return trm_err_errno(err, TRM_EIO, errno, "cannot show the commands' output");
    return TRM_OK;
}

trm_status trm_old_farm_print(trm_old_farm *self, trm_err *err)
{
    trm_status status = trm_old_farm_load(self, err);
    for (size_t i = 0; i < self->latest.count && status == TRM_OK; i++) {
        size_t result = self->latest.at[i].result;
        status = trm_old_farm_read_output(self, self->results.at + result, print_piece, NULL, err);
    }
    return status;
}

void trm_old_farm_close(trm_old_farm *self)
{
    close_streams(self);
    TRM_VEC_CLOSE(&self->results);
    TRM_VEC_CLOSE(&self->latest);
    TRM_VEC_CLOSE(&self->published);
    trm_writer_close(&self->texts);
}
