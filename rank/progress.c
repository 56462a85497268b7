#include "config.h" /* system extensions, before any header of the system */

#include "rank/progress.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/human.h"
#include "jobs/protocol/launched.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define RATE_WEIGHT 0.25  /* weight of the latest sample in the displayed rate */
#define FRACTION_MIN 0.02 /* progress needed before estimating the time left */
#define RATE_TASKS_MIN 3  /* finished tasks needed before showing a task rate */

/* ---- The line ---------------------------------------------------------------------------------- */

typedef struct text {
    char *at;
    size_t left;
} text;

static void add(text *self, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void add(text *self, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int len = vsnprintf(self->at, self->left, format, args);
    va_end(args);
    size_t took = len < 0 ? 0 : (size_t)len < self->left ? (size_t)len : self->left - 1;
    self->at += took;
    self->left -= took;
}

/* Returns the current phase's task counts, or NULL if it has none worth showing. */
static const trm_stage_progress *current(const trm_progress *progress)
{
    const trm_working *now = &progress->working[0];
    if (strcmp(progress->phase, "starting") == 0)
        return NULL;
    return progress->working_count && now->kind != TRM_STAGE_DRIVER ? &now->is : NULL;
}

static bool reads_input(const trm_progress *progress)
{
    if (progress->working[0].call > 1) /* bytes_in includes the driver's earlier calls */
        return false;
    return progress->working_count && progress->working[0].reads_input && progress->bytes_total > 0;
}

static double fraction_done(const trm_progress *progress, const trm_stage_progress *stage)
{
    if (progress->commands)
        return (double)progress->commands_done / (double)progress->commands;
    bool is_unpacked = progress->bytes_in > progress->bytes_total;
    if (!reads_input(progress) || (progress->has_record_tasks && is_unpacked))
        return (double)stage->done / stage->total;
    double bytes = (double)progress->bytes_in / (double)progress->bytes_total;
    double begun = (double)(stage->done + stage->running) / stage->total;
    return bytes < begun ? bytes : begun; /* with gzip, bytes read exceed the size on disk */
}

static void look_at_rate(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns)
{
    if (self->rate_ns && now_ns > self->rate_ns && progress->bytes_in >= self->rate_bytes) {
        double now_s =
            (double)(progress->bytes_in - self->rate_bytes) * 1e9 / (double)(now_ns - self->rate_ns);
        self->bytes_s = self->bytes_s > 0 ? self->bytes_s + RATE_WEIGHT * (now_s - self->bytes_s) : now_s;
    }
    self->rate_ns = now_ns;
    self->rate_bytes = progress->bytes_in;
}

static void add_bytes(const trm_progress_view *self, const trm_progress *progress, text *out)
{
    char done[TRM_HUMAN_BYTES], total[TRM_HUMAN_BYTES], rate[TRM_HUMAN_BYTES];
    trm_human_bytes((double)self->bytes_in, done);
    trm_human_bytes((double)progress->bytes_total, total);
    trm_human_bytes(self->bytes_s, rate);
    if (self->bytes_s > 0)
        add(out, ", %s/s", rate);
    add(out, ", %s%s of %s", done, self->bytes_in > progress->bytes_total ? " (unpacked)" : "", total);
}

/* For a phase that reads no files. */
static void add_task_rate(const trm_progress_view *self, const trm_stage_progress *stage, uint64_t now_ns,
                          text *out)
{
    double seconds = (double)(now_ns - self->phase_ns) / 1e9;
    double tasks = stage->done > self->began_done ? stage->done - self->began_done : 0;
    if (tasks < RATE_TASKS_MIN || seconds <= 0)
        return;
    if (tasks >= 2 * seconds)
        add(out, ", %.0f tasks/s", tasks / seconds);
    else
        add(out, ", %.*f tasks/min", tasks * 60 < 10 * seconds, tasks * 60 / seconds);
}

/* Estimates the phase's remaining time from its speed so far. Omits the estimate if too little is done, or if
 * all tasks have started and their progress is unknown. */
static void add_time_left(const trm_progress_view *self, const trm_progress *progress, double fraction,
                          uint64_t now_ns, text *out)
{
    char left[32];
    const trm_stage_progress *stage = current(progress);
    double gone = fraction - self->began_fraction;
    bool last_ones = !reads_input(progress) && stage->done + stage->running >= stage->total && stage->running;
    last_ones |=
        progress->commands && progress->commands_done + progress->commands_running >= progress->commands;
    bool is_last = progress->commands || (progress->stages_done + 1 >= progress->stages && !progress->job);
    if (gone < FRACTION_MIN || fraction >= 1 || last_ones)
        return;
    trm_human_seconds((double)(now_ns - self->phase_ns) / 1e9 * (1 - fraction) / gone, left);
    add(out, is_last ? ", %s left" : ", next stage in %s", left);
}

static void begin_phase(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns)
{
    const trm_stage_progress *stage = current(progress);
    *self = (trm_progress_view){.phase = progress->phase,
                                .job = stage ? progress->working[0].job : 0,
                                .call = stage ? progress->working[0].call : 0,
                                .driven = progress->job != NULL,
                                .phase_ns = now_ns,
                                .next_ns = self->next_ns,
                                .began_done = stage ? stage->done : 0,
                                .began_fraction = stage ? fraction_done(progress, stage) : 0};
}

static void advance(trm_progress_view *self, const trm_progress *progress, const trm_stage_progress *stage)
{
    double fraction = fraction_done(progress, stage);
    if (fraction > self->fraction)
        self->fraction = fraction;
    if (progress->bytes_in > self->bytes_in)
        self->bytes_in = progress->bytes_in;
}

static bool is_news(const trm_progress_view *self, const trm_progress *progress)
{
    const trm_working *now = &progress->working[0];
    return !self->phase || strcmp(self->phase, progress->phase) != 0 ||
           (progress->working_count && (now->job != self->job || now->call != self->call));
}

void trm_progress_format(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns,
                         char out[TRM_PROGRESS_TEXT_BYTES])
{
    text line = {.at = out, .left = TRM_PROGRESS_TEXT_BYTES};
    const trm_stage_progress *stage = current(progress);
    if (is_news(self, progress))
        begin_phase(self, progress, now_ns);
    look_at_rate(self, progress, now_ns);
    if (progress->job)
        add(&line, "run %u, %s: ", progress->calls + 1, progress->job);
    else if (stage && progress->working_job)
        add(&line, "%s: ", progress->working_job);
    bool runs_commands = progress->commands && strcmp(progress->phase, "mapping") == 0;
    add(&line, "%s",
        runs_commands                 ? "running"
        : progress->commands && stage ? "collecting"
                                      : progress->phase);
    if (stage && progress->commands) {
        if (runs_commands)
            add_time_left(self, progress, fraction_done(progress, stage), now_ns, &line);
        add(&line, ": %" PRIu64 " of %" PRIu64 " commands done, %" PRIu64 " failed", progress->commands_done,
            progress->commands, progress->commands_failed);
    } else if (stage) {
        advance(self, progress, stage);
        double fraction = self->fraction;
        add(&line, " %.0f%%", fraction > 0.99 && stage->done < stage->total ? 99 : 100 * fraction);
        add_time_left(self, progress, fraction, now_ns, &line);
        add(&line, ": %u of %u tasks", stage->done, stage->total);
        if (reads_input(progress))
            add_bytes(self, progress, &line);
        else
            add_task_rate(self, stage, now_ns, &line);
    }
    if (progress->attempts_failed)
        add(&line, ", %" PRIu64 " failed attempt%s", progress->attempts_failed,
            progress->attempts_failed == 1 ? "" : "s");
    if (progress->records_skipped)
        add(&line, ", %" PRIu64 " bad record%s", progress->records_skipped,
            progress->records_skipped == 1 ? "" : "s");
    if (progress->outputs_lost)
        add(&line, ", %" PRIu64 " made again", progress->outputs_lost);
    if (progress->ranks_alive < progress->ranks && strcmp(progress->phase, "starting") != 0)
        add(&line, ", %u of %u ranks", progress->ranks_alive, progress->ranks);
}

bool trm_progress_is_due(const trm_progress_view *self, const char *phase, uint64_t now_ns, uint64_t *wake_ns)
{
    /* A driver changes phase too often to show every change. */
    bool news = !self->phase || (!self->driven && strcmp(self->phase, phase) != 0);
    if (trm_diag_level_max() < TRM_DIAG_INFO)
        return false;
    if (now_ns >= self->next_ns || (news && !trm_launch_has_terminal()))
        return true;
    *wake_ns = self->next_ns < *wake_ns ? self->next_ns : *wake_ns;
    return false;
}

void trm_progress_show(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns)
{
    char line[TRM_PROGRESS_TEXT_BYTES];
    bool draws = trm_launch_has_terminal();
    trm_progress_format(self, progress, now_ns, line);
    if (draws)
        trm_launch_tell("progress", line);
    else if (current(progress)) /* phases without tasks are short */
        trm_info("%s", line);
    self->next_ns = now_ns + (draws ? TRM_PROGRESS_DRAW_MS : TRM_PROGRESS_PLAIN_MS) * TRM_NS_PER_MS;
}

/* ---- Final summary ------------------------------------------------------------------------------- */

static void show_counter(trm_diag_level level, const char *name, uint64_t value)
{
    if (name && value)
        trm_diag(level, "  %-24s %" PRIu64, name, value);
}

/* Shows the kernel's own totals and the failure counters. The other counters are in _SUCCESS. */
static void show_counters(const trm_progress *progress, const trm_counters *counters,
                          const trm_exact_total *totals, const trm_metadata *metadata)
{
    char number[TRM_TOTAL_TEXT_BYTES];
    for (unsigned i = 0; i < TRM_COUNTERS_OF_ALL_JOBS; i++)
        show_counter(TRM_DIAG_DEBUG, trm_counter_name(i), counters->value[i]);
    for (uint32_t i = 0; totals && i < metadata->totals_count; i++) {
        trm_total_text(&totals[i], number);
        if (!trm_total_is_zero(&totals[i]))
            trm_info("  %-24s %s", metadata->totals[i], number);
    }
    for (unsigned i = TRM_COUNTERS_OF_ALL_JOBS; i < TRM_COUNTER_COUNT; i++)
        show_counter(TRM_DIAG_INFO, trm_counter_name(i), counters->value[i]);
    show_counter(TRM_DIAG_INFO, "attempts_failed", progress->attempts_failed);
    show_counter(TRM_DIAG_INFO, "outputs_lost", progress->outputs_lost);
    show_counter(TRM_DIAG_DEBUG, "outputs_copied", progress->outputs_copied);
    show_counter(TRM_DIAG_DEBUG, "outputs_copied_bytes", progress->outputs_copied_bytes);
    show_counter(TRM_DIAG_INFO, "copies_used", progress->copies_used);
}

void trm_progress_summary(const trm_progress *progress, const trm_counters *counters,
                          const trm_exact_total *totals, const trm_metadata *metadata, const trm_spec *spec)
{
    char read[TRM_HUMAN_BYTES], wrote[TRM_HUMAN_BYTES], took[32];
    double seconds = (double)progress->launch_ms / 1e3;
    if ((spec->queue.dir && !spec->queue.writes_output) || spec->reuse.helps)
        return;
    trm_human_bytes((double)counters->value[TRM_COUNTER_MAP_BYTES_IN], read);
    trm_human_bytes((double)counters->value[TRM_COUNTER_OUTPUT_BYTES], wrote);
    if (seconds < 10)
        snprintf(took, sizeof took, "%.2f s", seconds);
    else
        trm_human_seconds(seconds, took);
    if (progress->commands) {
        trm_info("ended after %s: %" PRIu64 " commands, %" PRIu64 " failed; the output is in %s", took,
                 progress->commands_done, progress->commands_failed, trm_spec_result(spec));
        return;
    }
    show_counters(progress, counters, totals, metadata);
    trm_info("done in %s: %u map task%s, %s read, %s written to %s", took, progress->of[TRM_STAGE_MAP].total,
             progress->of[TRM_STAGE_MAP].total == 1 ? "" : "s", read, wrote, trm_spec_result(spec));
}

static void advise_skipping(const trm_progress *progress, const trm_spec *spec)
{
    if (!progress->has_record_tasks || !progress->may_have_bad_record || spec->skips_max)
        return;
    trm_info("to keep that work if a record is bad, leave the input as it is and add --skip-bad-records");
}

static void say_stored(const trm_stage_progress *maps, const trm_spec *spec, uint32_t exit_code)
{
    if (exit_code == TRM_EXIT_FAILED && maps->done < maps->total && spec->reuse.output &&
        !spec->reuse.is_partial)
        trm_info("`trireme cases --failed %s` lists the records that have failed", spec->reuse.output);
    if (!maps->done || spec->reuse.is_partial)
        return;
    const char *next = "; the same command does the rest";
    if (exit_code == TRM_EXIT_USAGE)
        next = "; the corrected command reuses those that still hold";
    else if (exit_code == TRM_EXIT_REFUSED) /* the error has named its remedy */
        next = "";
    else if (exit_code == TRM_EXIT_FAILED && maps->done == maps->total)
        next = "; after a change to the kernel, run the command once with --adopt, and then as before";
    else if (exit_code == TRM_EXIT_FAILED)
        next = "; correct the input and run the same command; after a change to the kernel, run it once with "
               "--adopt first";
    trm_info("%u of %u map tasks are done and kept in '%s'%s", maps->done, maps->total, spec->reuse.dir,
             next);
}

void trm_progress_kept(const trm_progress *progress, const trm_spec *spec, uint32_t exit_code)
{
    const trm_stage_progress *maps = &progress->of[TRM_STAGE_MAP], *reduces = &progress->of[TRM_STAGE_REDUCE];
    bool beside_old = spec->overwrite && !spec->result;
    char of_reduces[64] = "", place[TRM_FS_PATH_BYTES_MAX + 96] = " and kept";
    if (progress->has_saved_states && trm_spec_can_resume(spec))
        trm_info("tasks have saved their states: the same command goes on from them");
    if (progress->is_stored) {
        say_stored(maps, spec, exit_code);
        return;
    }
    if ((!maps->done && !reduces->done) || !trm_spec_can_resume(spec))
        return;
    if (spec->queue.dir) {
        if (exit_code != TRM_EXIT_FAILED && progress->commands_done)
            trm_info("%" PRIu64 " of %" PRIu64 " commands are done and kept",
                     progress->commands_done - progress->commands_failed, progress->commands);
        return;
    }
    if (reduces->done)
        snprintf(of_reduces, sizeof of_reduces, " and %u of %u reduce tasks%s", reduces->done, reduces->total,
                 progress->has_driver ? " so far" : "");
    if (progress->unsaved)
        snprintf(place, sizeof place, ", but the output of %u is only in scratch (%s on each host)",
                 progress->unsaved, spec->scratch_dir);
    if (exit_code == TRM_EXIT_FAILED ||
        exit_code == TRM_EXIT_REFUSED) { /* without a fix, the same command may fail again */
        trm_info("%u of %u map tasks%s are done%s; fix the error, then run the same command to do "
                 "the rest; if the kernel, an option or an input has changed, start again with --overwrite",
                 maps->done, maps->total, of_reduces, place);
        advise_skipping(progress, spec);
        return;
    }
    trm_info("%u of %u map tasks%s are done%s; run the same command to do the rest, or remove "
             "'%s%s' to abandon the job%s",
             maps->done, maps->total, of_reduces, place, spec->output_dir,
             beside_old ? "/" TRM_STATE_DIR_NAME : "", beside_old ? ": the older result there is kept" : "");
}
