/* `trireme cases`: joins the job's records with the store's results and the leaders' notes. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/campaign_commands.h"

#include "cli/args/arguments.h"
#include "cli/query/campaign_view.h"
#include "jobs/model/exit_code.h"
#include "jobs/reuse/case_notes.h"
#include "jobs/reuse/launch_list.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/json.h"
#include "runtime/os/terminal.h"

#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define STACK_TITLE "stack, innermost first"
#define PRINTED_TITLE "\nit had printed:\n"
#define LINES_SHOWN 5u
#define HOST_COLUMNS_MAX 24

typedef enum state { WAITING, RUNNING, DONE, FAILED, SKIPPED, STATES } state;
static const char *const state_names[] = {"waiting", "running", "done", "failed", "skipped"};

/* What the notes say of a task. Texts are offsets in `texts`, which begins with an empty one. */
typedef struct history {
    uint64_t wall_ms, took_ms; /* of the last note but BEGAN and RETURNED */
    uint64_t began_ms;         /* 0: its last attempt has ended */
    size_t host, reason, folder;
    uint32_t attempts, launch;
    uint8_t kind;
    bool is_of_version;
} history;

typedef struct cases {
    bool only_failed, as_json;
    trm_state_look look;
    trm_campaign_view view;
    history *at;
    trm_writer texts, line;
    trm_int_map hosts, live_launches;
    int host_columns;
    uint32_t counts[STATES];
} cases;

typedef struct row {
    state state;
    uint32_t attempts;
    uint64_t ms; /* UINT64_MAX: unknown */
    const char *host, *printed;
    trm_string reason;
    char folder[PATH_BYTES];
} row;

/* ---- Reading ---- */

static size_t keep(cases *self, trm_string text)
{
    size_t at = text.len ? self->texts.len : 0;
    trm_put_bytes(&self->texts, text.data, text.len);
    if (at)
        trm_put_u8(&self->texts, 0);
    return at;
}

static size_t keep_host(cases *self, trm_string host)
{
    uint64_t key = trm_hash_more((trm_hash){}, host.data, host.len).low | 1,
             at = trm_int_map_get(&self->hosts, key);
    if (!at)
        trm_int_map_put(&self->hosts, key, at = keep(self, host));
    if ((int)host.len > self->host_columns && host.len <= HOST_COLUMNS_MAX)
        self->host_columns = (int)host.len;
    return at;
}

static void take_note(void *context, const trm_case_note *note)
{
    cases *self = context;
    uint32_t task = trm_reuse_tasks_find_id(&self->view.stored, note->id);
    if (task == TRM_NO_SUCH_KEY)
        return;
    history *at = &self->at[task];
    bool is_of_version = note->version == self->view.note.version;
    bool starts_anew = note->kind == TRM_CASE_BEGAN && !at->began_ms &&
                       (at->kind == TRM_CASE_DONE || at->is_of_version != is_of_version);
    if (starts_anew || (note->kind == TRM_CASE_OUTDATED && at->kind != TRM_CASE_FAILED))
        *at = (history){.wall_ms = note->wall_ms};
    at->is_of_version = is_of_version;
    if (note->kind == TRM_CASE_OUTDATED)
        return;
    at->attempts += note->kind == TRM_CASE_BEGAN;
    at->began_ms = note->kind == TRM_CASE_BEGAN ? note->wall_ms : 0;
    at->launch = note->launch;
    if (note->kind != TRM_CASE_SKIPPED)
        at->host = keep_host(self, note->host);
    if (note->kind < TRM_CASE_FAILED)
        return;
    at->kind = (uint8_t)note->kind;
    at->wall_ms = note->wall_ms;
    at->took_ms = note->kind == TRM_CASE_SKIPPED ? at->took_ms : note->took_ms;
    *(note->kind == TRM_CASE_FAILED ? &at->reason : &at->folder) = keep(self, note->text);
}

static void note_launch(void *live_launches, const trm_listed_launch *launch)
{
    if (launch->is_live)
        trm_int_map_put(live_launches, launch->about.number, 1);
}

/* A leader may have died before its last notes were written, so a later result counts for more. */
static state state_of(const cases *self, uint32_t task)
{
    const history *at = &self->at[task];
    const trm_reuse_task *result = &self->view.stored.at[task];
    uint64_t noted_ms = at->began_ms ? at->began_ms : at->wall_ms;
    if (result->file && (!at->is_of_version || result->wall_ms > noted_ms))
        return DONE;
    if (!at->is_of_version)
        return self->look.done ? DONE : WAITING;
    if (at->kind == TRM_CASE_SKIPPED && !at->began_ms)
        return SKIPPED;
    if (self->look.done || at->kind == TRM_CASE_DONE)
        return DONE;
    if (at->began_ms && trm_int_map_get(&self->live_launches, at->launch))
        return RUNNING;
    return at->kind == TRM_CASE_FAILED ? FAILED : WAITING;
}

static void describe(const cases *self, uint32_t task, row *out)
{
    const history *at = &self->at[task];
    const char *texts = (const char *)self->texts.data;
    uint32_t stored_ms = self->view.stored.at[task].took_ms;
    bool is_known = at->is_of_version || out->state == DONE, has_failed = out->state >= FAILED;
    out->attempts = is_known ? at->attempts : 0;
    out->host = texts + (is_known ? at->host : 0);
    out->ms = out->state == WAITING ? UINT64_MAX : at->took_ms;
    if (out->state == DONE && at->kind != TRM_CASE_DONE)
        out->ms = stored_ms == TRM_TOOK_UNKNOWN ? UINT64_MAX : stored_ms;
    if (out->state == RUNNING)
        out->ms = trm_clock_wall_ms() > at->began_ms ? trm_clock_wall_ms() - at->began_ms : 0;
    const char *reason = texts + (has_failed ? at->reason : 0), *title = strstr(reason, PRINTED_TITLE);
    out->reason = (trm_string){reason, title ? (size_t)(title - reason) : strlen(reason)};
    out->printed = title ? title + strlen(PRINTED_TITLE) : "";
    out->folder[0] = 0;
    if (out->state == DONE && at->folder && self->look.done)
        trm_fs_path(out->folder, "%s/%s", self->look.output_dir, texts + at->folder);
    if (!has_failed)
        return;
    trm_reuse_path(out->folder, &self->view.dir, TRM_FAILED_PATH,
                   trm_task_key_id(&self->view.list.keys.at[task]));
    if (trm_fs_find(trm_fs_posix(), out->folder, nullptr) != TRM_OK)
        out->folder[0] = 0;
}

/* ---- Printing ---- */

static const char *seconds_of(char out[32], uint64_t ms)
{
    snprintf(out, 32, "%" PRIu64 ".%03" PRIu64, ms / 1000, ms % 1000);
    return ms == UINT64_MAX ? "-" : out;
}

static void print_json(cases *self, const trm_case_text *text, const row *of)
{
    char seconds[32];
    trm_json json = {.out = &self->line};
    trm_writer_reset(&self->line);
    trm_json_object(&json, nullptr);
    trm_json_text(&json, "record", text->text.data, text->text.len);
    trm_json_text(&json, "file", text->file.data, text->file.len);
    trm_json_u64(&json, "line", text->line);
    trm_json_string(&json, "state", state_names[of->state]);
    trm_json_u64(&json, "attempts", of->attempts);
    trm_json_number(&json, "seconds", seconds_of(seconds, of->ms == UINT64_MAX ? 0 : of->ms));
    trm_json_string(&json, "host", of->host);
    trm_json_text(&json, "reason", of->reason.data, of->reason.len);
    trm_json_string(&json, "printed", of->printed);
    trm_json_string(&json, "folder", of->folder);
    trm_json_close(&json);
    trm_json_line(&json);
    fwrite(self->line.data, 1, self->line.len, stdout);
}

static void print_detail(const char *label, const char *text, size_t len)
{
    if (!len)
        return;
    printf("    %-9s", label);
    trm_terminal_print(stdout, text, len);
    putchar('\n');
}

/* Returns the start of the last lines before `end`. */
static const char *find_last_lines(const char *text, const char *end)
{
    for (unsigned lines = 0; end > text && lines < LINES_SHOWN; lines++)
        for (end--; end > text && end[-1] != '\n';)
            end--;
    return end;
}

/* A library explains itself before it aborts, and that says more than the outer frames of the stack. */
static void print_last_lines(const char *text)
{
    const char *stack = strstr(text, STACK_TITLE);
    const char *first = find_last_lines(text, stack ? stack : text + strlen(text));
    unsigned frames = 0;
    for (const char *label = "printed:"; *first && frames <= LINES_SHOWN; label = "") {
        size_t len = strcspn(first, "\n");
        print_detail(label, first, len);
        frames += stack && first >= stack;
        first += len + (first[len] != 0);
    }
}

static void print_row(const cases *self, const trm_case_text *text, const row *of)
{
    char seconds[32], line[24] = "-";
    if (text->line)
        snprintf(line, sizeof line, "%" PRIu64, text->line);
    printf("%-7s %8u %10s  ", state_names[of->state], of->attempts, seconds_of(seconds, of->ms));
    trm_terminal_print(stdout, of->host[0] ? of->host : "-", of->host[0] ? strlen(of->host) : 1);
    int used = of->host[0] ? (int)strlen(of->host) : 1;
    printf("%*s %7s  ", used < self->host_columns ? self->host_columns - used : 0, "", line);
    trm_terminal_print(stdout, text->text.data, text->text.len);
    putchar('\n');
    print_detail("reason:", of->reason.data, of->reason.len);
    print_last_lines(of->printed);
    print_detail("files:", of->folder, strlen(of->folder));
}

static void print_all(cases *self)
{
    static row now;
    trm_reader in;
    if (!self->as_json)
        printf("STATE   ATTEMPTS    SECONDS  %-*s    LINE  RECORD\n", self->host_columns, "HOST");
    trm_reader_init(&in, self->view.list.texts.data, self->view.list.texts.len);
    for (trm_case_text text = {}; trm_case_text_next(&text, &in, self->view.list.keys.count);) {
        now.state = state_of(self, text.task);
        self->counts[now.state]++;
        if (self->only_failed && now.state < FAILED)
            continue;
        describe(self, text.task, &now);
        if (self->as_json)
            print_json(self, &text, &now);
        else
            print_row(self, &text, &now);
    }
}

static trm_status list(cases *self, const char *dir, trm_err *err)
{
    trm_status status = trm_state_look_at(&self->look, dir, trm_fs_posix(), err);
    if (status == TRM_OK)
        status = trm_campaign_view_open(&self->view, &self->look, TRM_CAMPAIGN_TEXTS, err);
    if (status != TRM_OK)
        return status;
    self->at = calloc(self->view.list.keys.count + 1, sizeof *self->at);
    trm_put_u8(&self->texts, 0);
    trm_launch_list_visit(&self->view.dir, nullptr, note_launch, &self->live_launches, nullptr);
    if (self->at)
        status = trm_case_notes_read(&self->view.dir, take_note, self, err);
    if (!self->at || !trm_writer_ok(&self->texts))
        return trm_err_set(err, TRM_ENOMEM, "no memory to list the cases");
    if (status != TRM_OK)
        return status;
    print_all(self);
    if (fflush(stdout) != 0 || ferror(stdout) || !trm_writer_ok(&self->line))
        return trm_err_set(err, TRM_EOUTPUT, "standard output cannot be written");
    if (!self->as_json)
        trm_info("%u done, %u failed, %u skipped, %u running and %u waiting", self->counts[DONE],
                 self->counts[FAILED], self->counts[SKIPPED], self->counts[RUNNING], self->counts[WAITING]);
    return TRM_OK;
}

int trm_cases_command(int argc, char **argv)
{
    static const trm_option options[] = {
        {0, "failed", .read = trm_option_flag, .at = offsetof(cases, only_failed)},
        {0, "json", .read = trm_option_flag, .at = offsetof(cases, as_json)},
    };
    static const trm_syntax syntax = {.options = options, .count = sizeof options / sizeof options[0]};
    static cases self;
    const char *dir;
    trm_err err = {};
    self.host_columns = sizeof "HOST" - 1;
    if (!trm_syntax_parse_one(&syntax, &self, &dir, TRM_JOB_DIRECTORY, argc, argv))
        return TRM_EXIT_USAGE;
    trm_status status = list(&self, dir, &err);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    free(self.at);
    trm_writer_close(&self.texts);
    trm_writer_close(&self.line);
    trm_int_map_close(&self.hosts);
    trm_int_map_close(&self.live_launches);
    trm_campaign_view_close(&self.view);
    return status == TRM_OK ? TRM_EXIT_DONE : TRM_EXIT_REFUSED;
}
