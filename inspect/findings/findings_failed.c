/* Diagnoses failed and stalled jobs; see findings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings/findings_self.h"

#include "jobs/model/names.h"
#include "jobs/reuse/reuse_note.h"
#include "inspect/status/job_status.h"

#include <ctype.h>

/* A task is stuck when it has run for at least STUCK_MS_MIN and STUCK_TIMES times the median. */
#define STUCK_MS_MIN 60000u
#define STUCK_TIMES 10u

typedef struct shell_word {
    char is[320];
} shell_word;

/* Quotes a path for a command that users paste into a shell. Uses the placeholder `instead` if the path
 * cannot be shown safely. */
static shell_word quoted(const char *path, const char *instead)
{
    shell_word out;
    bool is_plain = true, can_be_shown = path[0] && strlen(path) < sizeof out.is - 2;
    for (const char *at = path; *at; at++) {
        is_plain &= isalnum((unsigned char)*at) || strchr("/._-+,:@", *at);
        can_be_shown &= !iscntrl((unsigned char)*at) && *at != '\'' && *at != '`';
    }
    snprintf(out.is, sizeof out.is, is_plain || !can_be_shown ? "%s" : "'%s'", can_be_shown ? path : instead);
    return out;
}

/* How the advice names the user's code, and how `trireme test` takes it. */
typedef struct user_code {
    const char *name, *argument;
} user_code;

static user_code code_of(const trm_history *history)
{
    if (history->job && strcmp(history->job, "stream") == 0)
        return (user_code){"command", "--map COMMAND"};
    return (user_code){"kernel", "KERNEL"};
}

typedef struct sentence {
    char is[160];
} sentence;

/* Advises --skip-bad-records, after a space. Empty if no record can be to blame, or the option was given. */
static sentence advise_skipping(const trm_history *history, bool blames_record)
{
    sentence out = {""};
    if (blames_record && !history->skips_max)
        snprintf(out.is, sizeof out.is,
                 " If a bad record is the cause, `--skip-bad-records` finds it and leaves it out.");
    return out;
}

/* Writes the advice for `task`, which failed with `status`. */
static void put_help(trm_finding *out, const trm_history *history, const trm_past *task, const char *status)
{
    static const char for_reuse[] =
        " Give it only the failing record. After a fix, `--adopt` keeps the finished tasks.";
    shell_word dir = quoted(history->look.output_dir, "DIR");
    user_code code = code_of(history);
    bool is_map = task->kind == TRM_STAGE_MAP;
    bool blames_code = strcmp(status, "TRM_EKERNEL") == 0 || strcmp(status, "TRM_EREFUSED") == 0;
    bool reuses = trm_reuse_note_exists(trm_fs_posix(), history->look.state_dir);
    trm_piece piece;
    bool has_file = trm_history_piece(history, task, &piece);
    if (strcmp(status, "TRM_ENOSPACE") == 0)
        HELP(out, "Free space on the file system that the message names. If that is scratch, you can name "
                  "another directory with `--scratch DIR` instead. The same command then resumes the job.");
    else if (strcmp(status, "TRM_ELIMIT") == 0 || strcmp(status, "TRM_ENOMEM") == 0)
        HELP(out, "Give each executor more memory: raise `--memory SIZE`, or run fewer of them with "
                  "`--executors N`. The same command then resumes the job.");
    else if (strcmp(status, "TRM_ETIMEOUT") == 0)
        HELP(out,
             "If the %s is slow and not stuck, raise `--task-timeout`.%s `trireme logs --task %" PRIu32
             " %s` prints its messages.",
             code.name, advise_skipping(history, is_map).is, task->task, dir.is);
    else if (strcmp(status, "TRM_ERECORD") == 0)
        HELP(out, "Raise the limit that the message names: `--line-max SIZE` for lines, `--record-max SIZE` "
                  "for files and values. The same command then resumes the job. The limit for keys is fixed: "
                  "use a shorter key.");
    else if (strcmp(status, "TRM_EINPUT") == 0)
        HELP(out, "Inputs must not change while a job runs. Run the same command %s.",
             reuses ? "again" : "with `--overwrite` to start again");
    else if (strcmp(status, "TRM_ETEXT") == 0)
        HELP(out, "Correct the file or the command as the message says, and %s.",
             reuses ? "run it again" : "add `--overwrite`");
    else if (strcmp(status, "TRM_EIO") == 0)
        HELP(out, "Look at the disk or the file server that the message names. When it works again the same "
                  "command resumes the job.");
    else if (is_map && has_file)
        HELP(out,
             "`trireme logs --task %" PRIu32
             " %s` prints the %s's messages. `trireme test %s %s` runs it here, without MPI, "
             "under a debugger if you like.%s%s",
             task->task, dir.is, code.name, code.argument, quoted(piece.file->path, "FILE").is,
             reuses ? for_reuse : "", advise_skipping(history, blames_code).is);
    else if (task->kind == TRM_STAGE_REDUCE && !history->farm)
        HELP(out,
             "`trireme logs --task %" PRIu32
             " %s` prints the %s's messages. A reduce that fails for one key fails the job: change the "
             "%s so that it ignores this key, and %s.",
             task->task, dir.is, code.name, code.name,
             reuses ? "keep the maps with `--adopt`" : "start again with `--overwrite`");
    else
        HELP(out,
             "`trireme logs --task %" PRIu32
             " %s` prints the task's messages. After you fix the cause, the same command resumes the job.",
             task->task, dir.is);
}

/* Adds one finding per failure status, describing the last attempt that failed with it. */
static void add_failures(trm_findings *self, const trm_history *history)
{
    bool failed = strcmp(self->state, "failed") == 0;
    const char *said[8];
    unsigned said_count = 0;
    for (size_t i = history->count; i-- > 0;) {
        const trm_past *last = &history->tasks[i];
        const char *status = last->status ? last->status : "";
        uint64_t count = 0, ms = 0;
        bool is_said = last->end != TRM_ATTEMPT_FAILED || last->launch != history->launches ||
                       said_count == sizeof said / sizeof said[0];
        for (unsigned k = 0; k < said_count && !is_said; k++)
            is_said = strcmp(said[k], status) == 0;
        if (is_said)
            continue;
        said[said_count++] = status;
        for (size_t k = 0; k <= i; k++) {
            const trm_past *at = &history->tasks[k];
            bool same = at->end == TRM_ATTEMPT_FAILED && at->launch == last->launch && at->status &&
                        strcmp(at->status, status) == 0;
            count += same;
            ms += same ? trm_past_ms(at) : 0;
        }
        char name[TRM_FINDING_BYTES];
        trm_findings_name(history, last, name);
        trm_finding *made = trm_findings_add(self, "failed", UINT32_MAX,
                                             failed ? TRM_FINDING_ENDS - said_count
                                                    : ms / (self->executors ? self->executors : 1));
        made->always = true;
        const char *why = last->why ? last->why : status;
        int len = (int)strcspn(why, "\n");
        if (count == 1)
            WHAT(made, "An attempt of %.560s failed on rank %" PRIu32 " (%.60s): %.*s", name, last->rank,
                 last->host, len < 350 ? len : 350, why);
        else
            WHAT(made,
                 "%" PRIu64 " attempts failed, the last one of %.560s on rank %" PRIu32 " (%.60s): %.*s",
                 count, name, last->rank, last->host, len < 350 ? len : 350, why);
        if (strcmp(self->state, "done") != 0)
            put_help(made, history, last, status);
        else
            HELP(made, "The job finished despite that. `trireme logs %s` prints the %s's messages.",
                 quoted(history->look.output_dir, "DIR").is, code_of(history).name);
    }
}

/* Adds a finding if the job was interrupted, or failed for a reason other than a task. */
static void add_end(trm_findings *self, const trm_history *history)
{
    const json_t *record = history->status;
    const char *why = trm_json_get_string(record, "why", "");
    if (strcmp(self->state, "interrupted") == 0) {
        trm_finding *made = trm_findings_add(self, "interrupted", UINT32_MAX, TRM_FINDING_ENDS);
        made->always = true;
        /* cut off the advice after the ';' */
        int len = strncmp(why, "interrupted", 11) == 0 ? 0 : (int)strcspn(why, ";");
        WHAT(made, "The job was interrupted%s%.*s.", len ? ": " : "", len < 800 ? len : 800, why);
        HELP(made, "Run the same command to resume it%s.",
             history->farm ? ": finished commands are kept" : "");
    } else if (strcmp(self->state, "failed") == 0 && !history->commands_failed &&
               (!self->count || trm_json_get_u64(record, "tasks_failed", 1) == 0)) {
        trm_finding *made = trm_findings_add(self, "failed", UINT32_MAX, TRM_FINDING_ENDS);
        made->always = true;
        WHAT(made, "The job failed: %.1000s", why[0] ? why : "its record does not say why.");
    }
}

static void add_crashes(trm_findings *self, const trm_history *history)
{
    if (!history->crashes)
        return;
    trm_finding *made = trm_findings_add(self, "crash", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    WHAT(made, "%.300s%s.", history->crash_headline,
         history->crashes > 1 ? ", and other processes crashed too" : "");
    HELP(made, "%s The file '%.600s/%.200s' has the versions, the command and a back-trace.",
         strstr(history->crash_headline, TRM_CRASH_SENT_BY)
             ? "The signal came from outside: find out who sent it."
             : "This is probably a bug in Trireme or MPI: please report it.",
         history->look.state_dir, history->crash_name);
}

/* Adds findings for gaps in the result: failed commands and skipped records. */
static void add_left_out(trm_findings *self, const trm_history *history)
{
    if (history->skipped) {
        trm_finding *made = trm_findings_add(self, "skipped", UINT32_MAX, 0);
        made->always = true;
        WHAT(made, "The job skipped %" PRIu64 " bad record%s.", history->skipped,
             history->skipped == 1 ? "" : "s");
        HELP(made, "'%.800s/" TRM_SKIPPED_NAME "' has each one, with its file and byte.",
             history->look.state_dir);
    }
}

void trm_findings_warnings(trm_findings *self, const trm_history *history)
{
    for (uint32_t i = 0; i < history->warnings; i++) {
        trm_finding *made = trm_findings_add(self, "warning", UINT32_MAX, 0);
        made->always = true;
        WHAT(made, "Warning: %.1000s", history->warning[i]);
    }
}

static void add_unused_ranks(trm_findings *self, const trm_history *history)
{
    uint32_t count = 0, first = 0;
    for (uint32_t i = 0; i < history->ranks_count; i++)
        if (history->ranks[i].unused_why && history->ranks[i].launch == history->launches && !count++)
            first = i;
    if (!count)
        return;
    trm_finding *made = trm_findings_add(self, "unused-ranks", UINT32_MAX, 0);
    made->always = true;
    WHAT(made,
         "The leader stopped giving tasks to %" PRIu32 " of %" PRIu32 " ranks. Rank %" PRIu32
         " (%.100s): %.700s",
         count, self->ranks, first, trm_history_host(history, first), history->ranks[first].unused_why);
}

/* ---- Still running --------------------------------------------------------------------------------------
 */

static void add_stuck(trm_findings *self, const trm_history *history, uint64_t now_ms)
{
    const json_t *record = history->status, *at = json_array_get(json_object_get(record, "running"), 0);
    const char *stage = trm_json_get_string(at, "stage", ""), *file = trm_json_get_string(at, "file", "");
    uint64_t written_ms = trm_json_get_u64(record, "written_ms", now_ms);
    uint64_t ms = trm_json_get_u64(at, "ms", 0) + (now_ms > written_ms ? now_ms - written_ms : 0);
    uint64_t median_ms = 0, task = trm_json_get_u64(at, "task", 0);
    uint32_t rank = (uint32_t)trm_json_get_u64(at, "rank", 0);
    for (uint32_t i = 0; i < self->stages; i++)
        if (strcmp(trm_stage_kind_name(self->stage[i].kind), stage) == 0)
            median_ms = self->stage[i].median_ms;
    if (!at || ms < STUCK_MS_MIN || ms < median_ms * STUCK_TIMES)
        return;
    char place[600] = "", others[64] = "";
    if (file[0])
        snprintf(place, sizeof place, ", at '%.500s' from byte %" PRIu64, file,
                 trm_json_get_u64(at, "offset", 0));
    if (median_ms)
        snprintf(others, sizeof others, "; others took %s", trm_text_ms(median_ms).is);
    trm_finding *made = trm_findings_add(self, "stuck", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    WHAT(made, "%s task %" PRIu64 " has run for %s on rank %" PRIu32 " (%.60s)%s%s.", stage, task,
         trm_text_ms(ms).is, rank, trm_history_host(history, rank), place, others);
    made->what[0] = (char)(toupper((unsigned char)made->what[0]));
    HELP(made,
         "If the kernel loops there, stop the job with Ctrl-C and run the same command with `--task-timeout "
         "%" PRIu64 "s`.%s To see what the kernel does, attach "
         "a debugger to the process `trireme-x` on that host that uses the processor.",
         (median_ms * STUCK_TIMES + STUCK_MS_MIN) / 1000,
         advise_skipping(history, strcmp(stage, "map") == 0).is);
}

static void add_silence(trm_findings *self, const trm_history *history, uint64_t now_ms)
{
    uint64_t written_ms = trm_json_get_u64(history->status, "written_ms", 0);
    if (!written_ms || now_ms < written_ms + TRM_RECORD_OLD_MS)
        return;
    const json_t *record = history->status;
    trm_finding *made = trm_findings_add(self, "silent", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    WHAT(made,
         "The job has written nothing for %s, though a launch holds its lock: rank %" PRIu64
         " (%.200s), which leads, hangs, or the file system of the state directory does.",
         trm_text_ms(now_ms - written_ms).is, trm_json_get_u64(record, "leader_rank", 0),
         trm_json_get_string(record, "leader_host", "?"));
    HELP(made,
         "Look at that host. If it does not come back, end the command; the same command resumes the job.");
}

void trm_findings_failed(trm_findings *self, const trm_history *history, uint64_t now_ms)
{
    add_failures(self, history);
    add_end(self, history);
    add_crashes(self, history);
    add_left_out(self, history);
    trm_findings_warnings(self, history);
    add_unused_ranks(self, history);
    if (strcmp(self->state, "running") != 0 || !history->status)
        return;
    add_silence(self, history, now_ms);
    if (!history->commands)
        add_stuck(self, history, now_ms);
}
