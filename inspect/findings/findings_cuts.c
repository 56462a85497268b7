/* Advises how to spread the input of a long map task over more executors, or says why no option can. */
#include "inspect/findings/findings_self.h"

#define FINER 4u /* times as many tasks */

/* The plan lacks a module's pieces, but a task without rows shows that they are larger than the tasks. */
static bool has_task_without_rows(const trm_history *history, const trm_plan_file *file)
{
    trm_piece piece;
    for (const trm_past *task = history->tasks; task < history->tasks + history->count; task++)
        if (task->end == TRM_ATTEMPT_DONE && !task->records_in && trm_history_piece(history, task, &piece) &&
            piece.file == file)
            return true;
    return false;
}

/* Returns whether the task has a part of the input that cannot be cut. */
static bool help_whole(trm_finding *out, const trm_history *history, const trm_past *task, uint32_t form)
{
    trm_piece piece[2];
    bool is_one_file = trm_plan_pieces(&history->plan, task->task, 0, piece, 2) == 1;
    const trm_plan_file *file = piece->file;
    if (is_one_file && trm_form_is_per_file(form))
        HELP(out,
             "'%.500s' is one record, so no option spreads it. Divide the file, or give a threaded kernel "
             "more cores: `--cores N`.",
             file->path);
    else if (is_one_file && file->whole && !file->blocks)
        HELP(out,
             "'%.500s' cannot be cut, so one executor must read it. Divide it, or if it is compressed, use "
             "`bgzip`, `pzstd` or, for the output of a job, `--gzip`.",
             file->path);
    else if (file->typed && has_task_without_rows(history, file))
        HELP(out,
             "'%.500s' has too few row groups or chunks, each of which one executor must read. Write it with "
             "smaller ones, or as several files.",
             file->path);
    else
        return false;
    return true;
}

void trm_findings_help_cut(trm_finding *out, const trm_history *history, const trm_past *task,
                           uint32_t executors)
{
    const trm_plan *plan = &history->plan;
    trm_piece piece;
    uint64_t tasks =
        (uint64_t)FINER * (history->has_plan && plan->tasks > executors ? plan->tasks : executors);
    if (!trm_history_piece(history, task, &piece)) {
        HELP(out,
             "Give the job more tasks: `--tasks %" PRIu64 "`, or a smaller `--split-size` if it has one.",
             tasks);
        return;
    }
    uint32_t form = plan->source[trm_plan_source_of_task(plan, task->task)].form.form;
    uint32_t records = plan->source[trm_plan_source_of_task(plan, task->task)].task_records;
    if (records) {
        HELP(out, "%s",
             records > 1 ? "Lower `--task-records`."
                         : "Each record is a task already: put the longest first.");
        return;
    }
    if (help_whole(out, history, task, form))
        return;
    if (form == TRM_FORM_PATH && tasks > plan->files_count)
        tasks = plan->files_count;
    bool may_be_list = form <= TRM_FORM_BLOCK && plan->files_count == 1 && !piece.file->typed &&
                       plan->bytes < executors * TRM_SPLIT_BYTES_MIN;
    HELP(out, "Cut the input into more tasks: `--tasks %" PRIu64 "`, in place of any `--split-size`.%s",
         tasks,
         may_be_list ? " If its lines are names of files, use `--records path @LIST`. If each is costly, use "
                       "`--task-records 1`."
                     : "");
}
