#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_wait.h"

#include "cli/farm/farm_watch.h"
#include "inspect/commands/queue_totals.h"
#include "jobs/model/exit_code.h"
#include "jobs/queue/queue_warnings.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>

#define POLL_MS_MIN 5u
#define POLL_MS_MAX 1000u
#define WAITED_PER_POLL 100u
#define TABLE_MS_MIN 5000u /* ended/ID is only a cache, so the table is read too, ever more seldom */
#define TABLE_MS_MAX 120000u

/* Sleeps for a small share of the time that has passed, and returns that time. */
static uint64_t pause_since(uint64_t began_ns)
{
    uint64_t waited_ms = (trm_clock_now_ns() - began_ns) / TRM_NS_PER_MS,
             ms = POLL_MS_MIN + waited_ms / WAITED_PER_POLL;
    poll(NULL, 0, (int)(ms < POLL_MS_MAX ? ms : POLL_MS_MAX));
    return waited_ms;
}

uint64_t trm_queue_own_id(const trm_queue_dir *dir)
{
    const char *queue = getenv("TRIREME_QUEUE"), *id = getenv("TRIREME_ID");
    return queue && id && strcmp(queue, dir->path) == 0 ? strtoull(id, NULL, 10) : 0;
}

static trm_status refuse_own(trm_err *err)
{
    return trm_err_set(err, TRM_EUSAGE,
                       "a command cannot wait for itself: submit the rest of its work with --after");
}

static trm_status ask_table(const trm_queue_dir *dir, trm_queue_summary *summary, bool says_why, trm_err *err)
{
    trm_queue_view view = {0};
    trm_status status = trm_queue_open(&view.queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_view_begin(&view, trm_clock_wall_ms(), err);
    if (status == TRM_OK && trm_queue_past_is_removed(&view.queue.table.past, summary->id))
        status = trm_queue_outcome(&view.queue, summary->id, summary, err);
    else if (status == TRM_OK)
        status = trm_queue_view_summarise(&view, summary->id, summary, err);
    if (status == TRM_OK && says_why && !summary->has_ended &&
        trm_queue_view_add(&view, summary, NULL) == TRM_OK) {
        const char *why = view.live.count ? view.rows.at->why : "nothing serves the queue";
        if (why[0])
            trm_info("%" PRIu64 " waits: %s", summary->id, why);
    }
    trm_queue_view_close(&view);
    return status;
}

static bool has_ended(const trm_queue_dir *dir, trm_queue_summary *summary)
{
    trm_queue_summary ended;
    if (!summary->has_ended && trm_queue_has_ended(dir, summary->id, &ended))
        *summary = ended;
    return summary->has_ended;
}

static trm_status await_end(trm_farm_watch *watch, trm_err *err)
{
    uint64_t began_ns = trm_clock_now_ns(), table_ms = TABLE_MS_MIN;
    trm_status status = TRM_OK;
    if (!watch->submission.has_ended && trm_queue_own_id(&watch->dir))
        trm_warn("a command that waits keeps its cores, so %" PRIu64
                 " may never get any: use `submit --after`",
                 watch->submission.id);
    while (status == TRM_OK && !has_ended(&watch->dir, &watch->submission)) {
        if (watch->shows_output && !trm_farm_watch_look(watch))
            break;
        uint64_t waited_ms = pause_since(began_ns);
        if (waited_ms < table_ms)
            continue;
        status = ask_table(&watch->dir, &watch->submission, table_ms == TABLE_MS_MIN, err);
        table_ms = waited_ms + (waited_ms < TABLE_MS_MAX ? waited_ms : TABLE_MS_MAX);
    }
    return status;
}

static int say_outcome(const trm_queue_summary *of, bool passes_status)
{
    if (trm_queue_summary_is_success(of))
        return TRM_EXIT_DONE;
    if (of->is_removed)
        trm_error("%" PRIu64 " did not succeed, and has been removed", of->id);
    else if (of->stop == TRM_STOP_DEPENDENCY)
        trm_error("%" PRIu64 " was cancelled, because %" PRIu64 " did not succeed", of->id, of->cause);
    else if (of->stop == TRM_STOP_CANCEL)
        trm_error("%" PRIu64 " was cancelled after %u of %u commands", of->id, of->succeeded + of->failed,
                  of->commands);
    else if (of->commands > 1)
        trm_error("%u of %u commands have failed%s: `trireme queue --failed %" PRIu64
                  "` lists their values, and `trireme repair` repeats them",
                  of->failed, of->commands,
                  of->succeeded + of->failed < of->commands ? ", and --halt has left out others" : "",
                  of->id);
    else if (passes_status)
        return of->status;
    else
        trm_error("%" PRIu64 " has failed with status %u", of->id, of->status);
    return TRM_EXIT_FAILED;
}

typedef struct late_warnings {
    const trm_queue_past *past;
    trm_warnings shown;
    bool is_refused;
} late_warnings;

static void take_notice(void *context, uint64_t id, const trm_queue_annex *notice)
{
    late_warnings *self = context;
    trm_named_warning one;
    trm_err why = {0};
    bool stops = trm_warnings_judge(&notice->warnings, &notice->policy, &why) != TRM_OK;
    if (stops && trm_queue_past_next(self->past, id))
        return;
    if (stops && !self->is_refused) {
        trm_error("%s to `trireme submit --again %" PRIu64 "`", why.text, id);
        self->is_refused = true;
        return;
    }
    for (uint32_t at = 0; trm_warnings_next(&notice->warnings, &at, &one);)
        if (trm_warning_is_shown(&notice->policy, one.name))
            trm_warnings_add(&self->shown, &one);
}

trm_status trm_queue_wait_warn(const trm_queue_dir *dir, const trm_queue_past *past, int *code, uint64_t id,
                               bool has_printed, trm_err *err)
{
    late_warnings found = {.past = past};
    trm_status status = trm_queue_notices_read(dir, id, TRM_NOTICE_FILES, take_notice, &found, err);
    if (!has_printed)
        trm_warnings_show(&found.shown, 0, &(trm_warning_policy){0});
    if (found.is_refused)
        *code = TRM_EXIT_REFUSED;
    return status;
}

/* Leaves `queue` closed unless `id` has been repaired. Then *outcome is the end of its latest repair. */
static trm_status await_repairs(trm_queue *queue, const trm_queue_dir *dir, uint64_t id,
                                trm_queue_summary *outcome, trm_err *err)
{
    trm_status status = trm_queue_open(queue, dir, err);
    while (status == TRM_OK) {
        trm_farm_watch latest = {
            .dir = *dir, .submission.id = trm_queue_past_latest(&queue->table.past, id, TRM_LINK_REPAIR)};
        if (latest.submission.id == outcome->id)
            break;
        if (latest.submission.id == trm_queue_own_id(dir))
            return refuse_own(err);
        status = ask_table(dir, &latest.submission, false, err);
        if (status == TRM_OK)
            status = await_end(&latest, err);
        *outcome = latest.submission;
        if (status == TRM_OK)
            status = trm_queue_follow(queue, err);
    }
    if (outcome->id == id)
        trm_queue_close(queue);
    return status;
}

/* The successes of every submission in the chain count, and so do their warnings. */
static trm_status warn_of_chain(const trm_farm_watch *watch, const trm_queue_past *past, int *code,
                                uint64_t last, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint64_t id = watch->submission.id; id && id <= last && status == TRM_OK;
         id = trm_queue_past_next(past, id))
        status = trm_queue_wait_warn(&watch->dir, past, code, id, watch->shows_output, err);
    return status;
}

static trm_status show_end(trm_farm_watch *watch, const trm_queue_summary *outcome, int *code, trm_err *err)
{
    trm_status status = TRM_OK;
    *code = TRM_EXIT_DONE;
    if (watch->shows_output || (outcome->failed && !outcome->is_removed))
        status = trm_farm_watch_end(watch, code, false, err);
    if (watch->shows_output && outcome->is_removed)
        return trm_err_set(err, TRM_EINPUT,
                           "`trireme clean` has removed the output of %" PRIu64
                           ": leave out --print to learn how it ended",
                           outcome->id);
    return status;
}

trm_status trm_queue_wait(const trm_queue_dir *dir, int *code, uint64_t id, bool prints, bool passes_status,
                          trm_err *err)
{
    trm_farm_watch watch = {
        .dir = *dir, .submission.id = id, .shows_output = prints, .hides_failure = prints};
    trm_err why = {0};
    if (id == trm_queue_own_id(dir))
        return refuse_own(err);
    trm_status status =
        has_ended(dir, &watch.submission) ? TRM_OK : ask_table(dir, &watch.submission, false, err);
    if (status != TRM_OK)
        return status;
    trm_queue queue = {0};
    bool had_failed = watch.submission.has_ended && !trm_queue_summary_is_success(&watch.submission);
    trm_status waited = await_end(&watch, &why);
    trm_queue_summary outcome = watch.submission;
    if (had_failed)
        status = await_repairs(&queue, dir, id, &outcome, err);
    trm_fs_refresh(dir->fs, ".", NULL); /* the caller goes on to read what other hosts have written */
    if (outcome.id != watch.submission.id)
        watch.repaired = &queue;
    if (status == TRM_OK)
        status = show_end(&watch, &outcome, code, err);
    if (waited != TRM_OK)
        status = trm_err_pass(err, waited, &why);
    if (status == TRM_OK && *code == TRM_EXIT_DONE) {
        *code = say_outcome(&outcome, passes_status && watch.submission.commands == 1);
        status = warn_of_chain(&watch, &queue.table.past, code, outcome.id, err);
    }
    trm_queue_close(&queue);
    return status;
}

static bool have_all_ended(const trm_queue_view *view)
{
    const trm_queue_table *table = &view->queue.table;
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&table->submissions, &at, &pair);)
        if (!trm_queue_view_has_ended(view, &trm_queue_table_find(table, pair.key)->is))
            return false;
    return true;
}

trm_status trm_queue_wait_for_all(const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_view view = {0};
    const trm_queue_table *table = &view.queue.table;
    uint64_t began_ns = trm_clock_now_ns();
    bool has_said = false;
    if (trm_queue_own_id(dir))
        return refuse_own(err);
    trm_status status = trm_queue_open(&view.queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_view_begin(&view, trm_clock_wall_ms(), err);
    while (status == TRM_OK && !have_all_ended(&view)) {
        if (pause_since(began_ns) >= TABLE_MS_MIN && !view.running.count && !has_said) {
            trm_info("no command is running: `trireme queue` says why");
            has_said = true;
        }
        status = trm_queue_view_refresh(&view, err);
    }
    trm_fs_refresh(dir->fs, ".", NULL); /* the caller goes on to read what other hosts have written */
    uint64_t unsuccessful = status == TRM_OK ? trm_queue_totals_of(&view).unsuccessful : 0;
    if (unsuccessful)
        status = trm_err_set(err, TRM_EFAILED,
                             "%" PRIu64 " of %" PRIu64
                             " submissions did not succeed: `trireme queue --all` lists them",
                             unsuccessful, table->ended + table->submissions.count);
    trm_queue_view_close(&view);
    return status;
}
