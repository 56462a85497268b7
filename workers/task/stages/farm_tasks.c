#include "config.h" /* system extensions, before any header of the system */

#include "jobs/trireme_private.h"

#include "jobs/commands/child_program.h"
#include "jobs/farm/farm_submissions.h"
#include "jobs/farm/farm_uses.h"
#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_scan.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/os/process_memory.h"
#include "workers/task/task_context.h"

#include <inttypes.h>

#define PIECE_BYTES (64u << 10)

/* Static, because an emit may not return. */
static struct {
    trm_queue_dir dir;
    trm_queue_summary summary;
    trm_queue_scan scan;
    trm_queue_output output;
    bool is_shown;
    uint64_t number, results;
    trm_farm_uses uses;
} self;

static void close_submission(void)
{
    trm_queue_scan_close(&self.scan);
    trm_queue_output_close(&self.output);
    trm_farm_uses_close(&self.uses);
}

static trm_status find_summary(uint64_t id, trm_err *err)
{
    trm_queue queue;
    if (trm_queue_has_ended(&self.dir, id, &self.summary))
        return TRM_OK;
    trm_status status = trm_queue_open(&queue, &self.dir, err);
    if (status == TRM_OK)
        status = trm_queue_summarise(&queue, id, &self.summary, err);
    trm_queue_close(&queue);
    return status;
}

static trm_status open_submission(const trm_farm_source *submission, trm_err *err)
{
    close_submission();
    self.output.dir = &self.dir;
    self.is_shown = submission->is_shown;
    self.results = 0;
    trm_status status =
        trm_queue_dir_open(&self.dir, trm_fs_retrying(), submission->queue ? submission->queue : "", err);
    if (status == TRM_OK)
        status = find_summary(submission->id, err);
    if (status == TRM_OK && (!self.summary.has_ended || self.summary.stop >= TRM_STOP_CANCEL))
        return trm_err_set(err, TRM_EREFUSED,
                           "this run of the farm was cancelled, or another has taken its place");
    return status == TRM_OK ? trm_queue_scan_open(&self.scan, &self.dir, &self.summary, err) : status;
}

/* Returns 1 if a retry may succeed. */
static int conclude(trm_task *task, trm_status status, const trm_err *err)
{
    close_submission();
    if (status == TRM_OK)
        return 0;
    int final = trm_fail(task, "%s", err->text);
    return status == TRM_EREFUSED ? final : 1;
}

static trm_status emit_piece(void *task, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    static char value[1 + PIECE_BYTES];
    value[0] = stream ? TRM_FARM_ERRORS : TRM_FARM_OUTPUT;
    for (size_t done = 0; done < len; done += PIECE_BYTES) {
        size_t part = len - done < PIECE_BYTES ? len - done : PIECE_BYTES;
        memcpy(value + 1, bytes + done, part);
        trm_emit(task, &self.number, sizeof self.number, value, part + 1);
    }
    return TRM_OK;
}

static trm_status emit_result(trm_task *task, const trm_queue_command *command,
                              const trm_queue_result *result, trm_err *err)
{
    trm_err why = {0};
    self.number = command->number;
    trm_status status = trm_queue_output_read(&self.output, result, command->tag, emit_piece, task, &why);
    if (status != TRM_OK)
        return trm_err_set(
            err, status, "%s%s", why.text,
            status == TRM_EINPUT ? ": run the same `trireme each` again, which repeats those commands" : "");
    trm_emitf(task, &self.number, sizeof self.number,
              "%c%" PRIu64 "\t%s\t%.3f\t%.3f\t0\t%" PRIu64 "\t%d\t%d\t%s", TRM_FARM_LOG, self.number + 1,
              result->host, (double)result->began_ms / 1e3, (double)result->took_us / 1e6, result->len[0],
              result->status, result->signal, command->text);
    if (!trm_queue_succeeded(result))
        trm_emitf(task, &self.number, sizeof self.number, "%c%s", TRM_FARM_FAILED, command->values);
    return TRM_OK;
}

/* `trireme each` has warned of the results that the submission took over. */
static void warn_of_result(trm_task *task, const trm_queue_command *command, const trm_queue_result *result)
{
    if (trm_reader_left(&command->earlier))
        return;
    if (trm_queue_killed_rest(result))
        trm_warning(task, "'%.100s': " PROGRAM_HELPERS_KILLED " [background-killed]", command->text);
}

static trm_status collect(void *task, const trm_queue_command *command, const trm_queue_result *result,
                          trm_err *err)
{
    trm_status status = self.is_shown ? TRM_OK : emit_result(task, command, result, err);
    if (status != TRM_OK)
        return status;
    self.results++;
    warn_of_result(task, command, result);
    trm_add(task, TRM_FARM_COMMANDS_TOTAL, 1);
    trm_add(task, TRM_FARM_FAILED_TOTAL, !trm_queue_succeeded(result));
    status = trm_queue_output_copy(&self.output, command, result, err);
    if (status != TRM_OK)
        trm_err_wrap(err, "cannot write the results in '%.300s'", command->results);
    return status;
}

static trm_status load_uses(trm_err *err)
{
    trm_queue queue;
    trm_farm_submissions all;
    trm_status status = trm_queue_open(&queue, &self.dir, err);
    if (status == TRM_OK)
        status = trm_farm_submissions_read(&all, &(trm_queue_summary){0}, &queue, err);
    trm_queue_close(&queue);
    return status == TRM_OK ? trm_farm_uses_load(&self.uses, all.latest.since, self.summary.last_entry, err)
                            : status;
}

/* `trireme each` has warned of changes to the results that it took over in spite of them. */
static trm_status judge_uses(void *context, const trm_queue_command *command, const trm_queue_result *result,
                             trm_err *err)
{
    const trm_warning_policy *policy = &self.uses.check.world.spec->warnings;
    if (trm_reader_left(&command->earlier) && trm_warning_is_allowed(policy, "changed-file"))
        return TRM_OK;
    if (trm_queue_succeeded(result))
        trm_farm_uses_judge(&self.uses, command, result);
    return trm_farm_uses_ok(&self.uses) ? TRM_OK : trm_queue_no_memory(err);
}

/* A watcher sees only the conflicts of its own host and launch. */
static trm_status compare_uses(trm_task *task, trm_err *err)
{
    trm_queue_scan all = {0};
    trm_process_lift_data_limit(); /* it was for the commands, which have ended */
    trm_status status = trm_farm_uses_open(&self.uses, ((trm_attempt *)task)->env->spec, &self.dir, err);
    self.uses.check.is_running = self.uses.changes.only_read = true;
    if (status == TRM_OK)
        status = load_uses(err);
    if (status == TRM_OK)
        status = trm_queue_scan_open(&all, &self.dir, &self.summary, err);
    if (status == TRM_OK)
        status = trm_queue_scan_read(&all, self.summary.last_entry, judge_uses, NULL, err);
    trm_queue_scan_close(&all);
    if (status != TRM_OK)
        return status;
    if (trm_use_check_find_conflict(&self.uses.check, err) != TRM_OK)
        return TRM_EREFUSED;
    if (self.uses.changes.files)
        trm_warning(task,
                    "%s changed while the farm ran, so the results would be mixed: --redo-changed runs the "
                    "earlier commands again [changed-file]",
                    self.uses.changes.named[0]);
    return TRM_OK;
}

int trm_private_farm_map(trm_task *task, const trm_farm_source *submission)
{
    trm_err err = {0};
    trm_status status = open_submission(submission, &err);
    if (status == TRM_OK && task->index == 0 && !self.is_shown)
        status = compare_uses(task, &err);
    if (status != TRM_OK)
        return conclude(task, status, &err);
    uint32_t count = trm_queue_scan_share(&self.scan, task->index, task->count);
    status = trm_queue_scan_read(&self.scan, self.summary.last_entry, collect, task, &err);
    if (status == TRM_OK && (self.results > count || (self.results < count && !self.summary.stop)))
        status = trm_queue_damaged(self.dir.path, &err);
    if (status == TRM_OK)
        trm_add(task, TRM_FARM_SKIPPED_TOTAL, (double)(count - self.results));
    return conclude(task, status, &err);
}

static trm_status refuse_with_first(void *context, const trm_queue_command *command,
                                    const trm_queue_result *result, trm_err *err)
{
    char words[640];
    trm_queue_output_describe(&self.output, command->text, result, words, sizeof words);
    return trm_err_set(err, TRM_EREFUSED, "every command has failed; the first: %s", words);
}

static trm_status check_halt(uint64_t guard, trm_err *err)
{
    const trm_queue_summary *submission = &self.summary;
    trm_queue_request request;
    trm_writer bytes = {0};
    if ((guard & TRM_FARM_GUARD_PARTIAL) && submission->succeeded + submission->failed < submission->commands)
        return trm_err_set(
            err, TRM_EREFUSED,
            "the farm has halted, so the old result stays: `trireme each --finished -o DIR` prints the "
            "new output, and the same command without --halt and --overwrite runs the rest");
    trm_status status = trm_queue_request_read(&self.dir, submission->id, &bytes, &request, err);
    trm_writer_close(&bytes);
    if (status == TRM_OK && (guard & TRM_FARM_GUARD_FAILED) && request.terms.halt.on == TRM_HALT_ON_FAILURE)
        return trm_err_set(err, TRM_EREFUSED, "the farm has halted, so the old result stays");
    return status;
}

int trm_private_farm_guard(trm_task *task, const trm_farm_source *submission)
{
    trm_err err = {0};
    trm_status status = open_submission(submission, &err);
    if (status == TRM_OK && self.summary.stop)
        status = check_halt(submission->guard, &err);
    bool has_success = self.summary.succeeded || self.summary.commands < self.scan.list.settings.commands;
    if (status == TRM_OK && (submission->guard & TRM_FARM_GUARD_FAILED) && !has_success)
        status = trm_queue_scan_read(&self.scan, self.summary.last_entry, refuse_with_first, NULL, &err);
    return conclude(task, status, &err);
}
