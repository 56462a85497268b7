/* Reads the event record (docs/reference/events.md) in order. The end of stderr of failed attempts is in
 * separate files, which exist only for the earliest failures. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/logs.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/int_map.h"
#include "runtime/base/json_reader.h"
#include "cli/query/command_choice.h"
#include "cli/query/command_logs.h"
#include "cli/args/usage.h"
#include "inspect/history/history.h"
#include "runtime/os/terminal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_BYTES_MAX 65536u
#define PRINTED_BYTES_MAX (4u << 20)

enum { SHOWN = 1, ABANDONED };

typedef struct logs {
    trm_state_look look;
    uint64_t task; /* UINT64_MAX: all */
    uint64_t epoch;
    bool any;             /* something was printed */
    trm_int_map attempts; /* key_of → what has become of it */
} logs;

/* Prints text without letting it control the terminal. */
static void print_text(const char *text)
{
    size_t len = strlen(text);
    trm_terminal_print(stdout, text, len);
    if (len && text[len - 1] != '\n')
        putchar('\n');
}

static void print_failure(const logs *self, const json_t *event)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *words = NULL;
    size_t len;
    trm_fs_path(path, "%s/" TRM_STDERR_NAME "/%.16s-%05" PRIu64 ".e%" PRIu64 ".a%" PRIu64,
                self->look.state_dir, trm_json_get_string(event, "stage", ""),
                trm_json_get_u64(event, "task", 0), self->epoch, trm_json_get_u64(event, "attempt", 0));
    bool found = trm_fs_read_whole(trm_fs_posix(), path, WORDS_BYTES_MAX, &words, &len, NULL) == TRM_OK;
    print_text(found ? (const char *)words : trm_json_get_string(event, "why", ""));
    free(words);
}

static uint64_t key_of(const json_t *event)
{
    char text[128];
    int len = snprintf(text, sizeof text, "%.16s %.64s %" PRIu64 " %" PRIu64,
                       trm_json_get_string(event, "stage", ""), trm_json_get_string(event, "job_name", ""),
                       trm_json_get_u64(event, "call", 0), trm_json_get_u64(event, "attempt", 0));
    return (trm_json_get_u64(event, "task", 0) + 1) << 32 | trm_crc32c(0, text, (size_t)len) | 1;
}

/* Returns false if another task was asked for. */
static bool print_title(logs *self, const json_t *event, const char *remark)
{
    uint64_t task = trm_json_get_u64(event, "task", 0);
    if (self->task != UINT64_MAX && self->task != task)
        return false;
    self->any = true;
    char job[TRM_JOB_LABEL_BYTES];
    trm_job_label(job, trm_json_get_string(event, "job_name", NULL),
                  (uint32_t)trm_json_get_u64(event, "call", 0));
    printf("==> %.16s task %" PRIu64 "%s on rank %" PRIu64 "%s <==\n",
           trm_json_get_string(event, "stage", ""), task, job, trm_json_get_u64(event, "rank", 0), remark);
    return true;
}

static void show_event(void *context, json_t *event)
{
    logs *self = context;
    const char *what = trm_json_get_string(event, "event", "");
    bool failed = strcmp(what, "failed") == 0;
    if (strcmp(what, "launch") == 0)
        self->epoch = trm_json_get_u64(event, "epoch", 0);
    if (strcmp(what, "abandoned") == 0)
        trm_int_map_put(&self->attempts, key_of(event), ABANDONED);
    if ((!failed && strcmp(what, "printed") != 0) ||
        !print_title(self, event, failed ? ", an attempt that failed" : ""))
        return;
    trm_int_map_put(&self->attempts, key_of(event), SHOWN);
    if (failed)
        print_failure(self, event);
    else
        print_text(trm_json_get_string(event, "text", ""));
}

static void show_unfinished(logs *self, uint32_t epoch, uint32_t rank)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    json_t *attempts;
    uint8_t *bytes;
    size_t len;
    trm_fs_path(path, "%s/" TRM_PRINTED_NAME "/%u.%u", self->look.state_dir, epoch, rank);
    if (trm_fs_read_whole(trm_fs_posix(), path, PRINTED_BYTES_MAX, &bytes, &len, NULL) != TRM_OK)
        return;
    if (trm_json_parse(&attempts, bytes, len, NULL) == TRM_OK) {
        size_t i;
        const json_t *at;
        json_array_foreach (attempts, i, at) {
            uint64_t known = trm_int_map_get(&self->attempts, key_of(at));
            bool runs = self->look.in_use && epoch >= self->epoch && known != ABANDONED;
            if (known != SHOWN &&
                print_title(self, at, runs ? ", still running" : ", an attempt that was interrupted"))
                print_text(trm_json_get_string(at, "text", ""));
        }
        json_decref(attempts);
    }
    free(bytes);
}

static trm_status note_file(const char *name, void *files)
{
    char *rest;
    uint64_t epoch = (uint32_t)strtoul(name, &rest, 10);
    if (epoch && *rest == '.')
        trm_int_map_put(files, epoch << 32 | (uint32_t)strtoul(rest + 1, NULL, 10), 1);
    return TRM_OK;
}

/* The files of workers/worker/worker_printed.c, by launch and rank. */
static void show_all_unfinished(logs *self)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_int_map files = {0};
    trm_fs_path(dir, "%s/" TRM_PRINTED_NAME, self->look.state_dir);
    trm_fs_posix()->ops->list(trm_fs_posix(), dir, note_file, &files, NULL);
    trm_int_pair *file = trm_int_map_sorted(&files);
    for (size_t i = 0; file && i < files.count; i++)
        show_unfinished(self, (uint32_t)(file[i].key >> 32), (uint32_t)file[i].key);
    free(file);
    trm_int_map_close(&files);
}

static int show_tasks(const char *dir, uint64_t task)
{
    static logs self;
    uint64_t damaged = 0;
    trm_err err = {0};
    self.task = task;
    trm_status status = trm_state_look_at(&self.look, dir, trm_fs_posix(), &err);
    if (status == TRM_OK)
        status = trm_read_events(self.look.state_dir, show_event, &self, &damaged, &err);
    if (status == TRM_OK)
        show_all_unfinished(&self);
    trm_int_map_close(&self.attempts);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    else if (!self.any)
        trm_info("nothing was printed, and no attempt has failed (commands of `trireme each` print into "
                 "stderr/ of the output; --command N shows one)");
    return status == TRM_OK ? TRM_EXIT_DONE : TRM_EXIT_REFUSED;
}

typedef struct logs_options {
    uint64_t task;
    const char *command;
    uint32_t attempt;
    bool follows;
} logs_options;

static int refuse(const char *why)
{
    trm_error("%s", why);
    return trm_help_hint("logs");
}

int trm_logs_command(int argc, char **argv)
{
    static const trm_option options[] = {
        {0, "task", "N", .read = trm_option_u64, .at = offsetof(logs_options, task), .max = INT64_MAX},
        {'c', "command", "ID.N", .read = trm_option_string, .at = offsetof(logs_options, command)},
        {0, "attempt", "K", .read = trm_option_u32, .at = offsetof(logs_options, attempt), .min = 1,
         .max = INT32_MAX},
        {'f', "follow", .read = trm_option_flag, .at = offsetof(logs_options, follows)},
    };
    static const trm_syntax syntax = {.options = options, .count = sizeof options / sizeof options[0]};
    logs_options given = {.task = UINT64_MAX};
    const char *dir;
    if (!trm_query_parse(&syntax, &given, &dir, argc, argv))
        return TRM_EXIT_USAGE;
    if (given.command && given.task != UINT64_MAX)
        return refuse("--task and --command cannot be combined");
    if (given.command)
        return trm_command_logs_show(dir, given.command, given.attempt, given.follows);
    if (given.attempt || given.follows)
        return refuse("--attempt and --follow need --command");
    if (!trm_is_queue(dir))
        return show_tasks(dir, given.task);
    trm_error("'%.700s' is a queue: name one of its commands with --command ID.N", dir);
    return TRM_EXIT_REFUSED;
}
