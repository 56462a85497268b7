/* Shows a job's progress: one line redrawn in place on a terminal, an occasional plain line elsewhere, and
 * a summary at the end. */
#ifndef TRM_TOOL_PROGRESS_H
#define TRM_TOOL_PROGRESS_H

#include "jobs/counters.h"
#include "jobs/metadata.h"
#include "scheduler/master.h"

#define TRM_PROGRESS_DRAW_MS 250u    /* between two drawings on a terminal */
#define TRM_PROGRESS_PLAIN_MS 10000u /* between two plain lines of one phase */

typedef struct trm_progress_view { /* zero-initialise */
    const char *phase;             /* as shown last … */
    uint8_t job;                   /* … and of what */
    uint16_t call;
    bool driven; /* by a driver, whose calls come and go */
    uint64_t phase_ns, next_ns;
    uint64_t rate_ns, rate_bytes; /* of the last look */
    double bytes_s;               /* smoothed; 0: not known */
    double began_fraction;        /* of the phase that was done when it was first seen … */
    uint32_t began_done;          /* … and tasks */
} trm_progress_view;

#define TRM_PROGRESS_TEXT_BYTES 512u

/* Whether it is time to show something, now that the job is in `phase`; else *wake_ns is lowered to when it
 * will be. */
bool trm_progress_is_due(const trm_progress_view *self, const char *phase, uint64_t now_ns,
                         uint64_t *wake_ns);
void trm_progress_show(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns);
/* The line: "mapping 26%, next stage in 4 s: 12 of 48 tasks, 250 MB/s, 310 MB of 1.2 GB". What people look
 * for first comes first, since a narrow terminal shows the beginning only. No clock, no output. */
void trm_progress_format(trm_progress_view *self, const trm_progress *progress, uint64_t now_ns,
                         char out[TRM_PROGRESS_TEXT_BYTES]);

/* What people call the place of the result. */
const char *trm_progress_result(const trm_spec *spec);

/* The closing words: what was done, in how long, where it lies; the counters, and the job's own totals (NULL:
 * there are none). */
void trm_progress_summary(const trm_progress *progress, const trm_counters *counters,
                          const trm_exact_total *totals, const trm_metadata *metadata, const trm_spec *spec);

/* Of a job that is not done: what the same command need not do again, where it lies, and how to go on or to
 * give it up. Nothing when there is nothing. */
void trm_progress_kept(const trm_progress *progress, const trm_spec *spec, uint32_t exit_code);

#define TRM_HUMAN_BYTES 16u
/* "312", "4.5 MB", "1.2 GB": powers of 1000. */
void trm_human_bytes(double bytes, char out[TRM_HUMAN_BYTES]);
/* "12 s", "3 min 5 s", "2 h 10 min". */
void trm_human_seconds(double seconds, char out[32]);

#endif
