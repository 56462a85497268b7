/* Shows a job's progress: one line redrawn in place on a terminal, an occasional plain line elsewhere, and
 * a summary at the end. */
#ifndef TRM_RANK_PROGRESS_H
#define TRM_RANK_PROGRESS_H

#include "jobs/model/results/counters.h"
#include "jobs/model/metadata.h"
#include "scheduler/master/master.h"

#define TRM_PROGRESS_DRAW_MS 250u    /* redraw interval on a terminal */
#define TRM_PROGRESS_PLAIN_MS 10000u /* interval between plain lines within a phase */

typedef struct trm_progress_view { /* zero-initialise */
    const char *phase;             /* the phase shown last */
    uint8_t job;                   /* the job of that phase */
    uint32_t call;
    bool driven; /* a driver runs the jobs, so phases change often */
    uint64_t phase_ns, next_ns;
    uint64_t rate_ns, rate_bytes; /* at the last sample */
    double bytes_s;               /* smoothed; 0: not known */
    double began_fraction;        /* fraction done when the phase was first seen */
    uint32_t began_done;          /* tasks done when the phase was first seen */
    /* The most shown in this phase. The master's figures fall when an attempt is lost, or was counted twice.
     */
    double fraction;
    uint64_t bytes_in;
} trm_progress_view;

#define TRM_PROGRESS_TEXT_BYTES 512u

/* Whether a progress update is due, given the current `phase`. If not, lowers *wake_ns to the next one. */
bool trm_progress_is_due(const trm_progress_view *self, const char *phase, uint64_t now_ns,
                         uint64_t *wake_ns);
void trm_progress_show(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns);
/* Formats the line: "mapping 26%, next stage in 4 s: 12 of 48 tasks, 250 MB/s, 310 MB of 1.2 GB". The most
 * important facts come first, since a narrow terminal truncates it. Reads no clock and prints nothing. */
void trm_progress_format(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns,
                         char out[TRM_PROGRESS_TEXT_BYTES]);

/* Prints the final summary: the work done, the time taken, the result's location, the counters, and the job's
 * own totals (NULL: none). */
void trm_progress_summary(const trm_progress *progress, const trm_counters *counters,
                          const trm_exact_total *totals, const trm_metadata *metadata, const trm_spec *spec);

/* For an unfinished job, prints which tasks are kept and where, and how to resume or abandon it. Prints
 * nothing if no task is kept. */
void trm_progress_kept(const trm_progress *progress, const trm_spec *spec, uint32_t exit_code);

#endif
