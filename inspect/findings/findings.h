/* Analyses a job's record: how its stages went, why it failed, stalled or is slow, and possible remedies.
 * `trireme explain` prints the findings; `trireme report` shows them on its page. */
#ifndef TRM_INSPECT_FINDINGS_H
#define TRM_INSPECT_FINDINGS_H

#include "inspect/history/history.h"

#define TRM_FINDINGS_STAGES_APART 1024u /* later stages of a long loop are summed by job and kind */
#define TRM_FINDINGS_STAGES_MAX (TRM_FINDINGS_STAGES_APART + TRM_STAGE_KINDS * TRM_JOBS_MAX)
#define TRM_FINDINGS_MAX 24u
#define TRM_FINDING_BYTES 1024u
#define TRM_FINDING_ENDS UINT64_MAX /* cost of a finding that ended or blocks the job */

typedef struct trm_finding {
    const char *name; /* for programs and links: "skew", "slow-rank" … */
    uint64_t cost_ms; /* estimated delay that it caused the job */
    uint32_t rank;    /* the rank concerned; UINT32_MAX: none */
    bool always;      /* report it regardless of its cost */
    uint32_t stages;  /* stages affected; the text is for the costliest (most_ms) */
    uint64_t most_ms;
    char what[TRM_FINDING_BYTES];
    char help[TRM_FINDING_BYTES]; /* "": no advice */
} trm_finding;

/* Totals for all tasks of one kind within one job of the program or one call of its driver. Tasks without
 * their own event are assumed to have spent their time like the others. */
typedef struct trm_stage_sum {
    uint8_t kind, job;
    uint32_t call;
    uint64_t tasks, failed;  /* finished tasks; failed attempts */
    uint64_t from_ms, to_ms; /* in the last launch that ran any of its tasks */
    uint64_t busy_ms;        /* total executor time, broken down below */
    uint64_t read_ms, write_ms, sync_ms, sort_ms, compress_ms;
    uint64_t queued_ms;             /* waiting for a CPU that others used */
    uint64_t wait_ms;               /* waiting for anything else; the rest is computation */
    uint64_t wasted_ms;             /* part of busy_ms spent in unsuccessful attempts */
    uint64_t shuffle_ms;            /* reduces: idle time while the first waited for input */
    uint64_t unlisted, unlisted_ms; /* share of tasks and busy_ms without their own events */
    uint64_t median_ms;
    size_t longest; /* index into history->tasks; SIZE_MAX: none */
    size_t tail;    /* longest straggler at the stage's end; SIZE_MAX: none */
    uint64_t tail_ms;
    uint64_t median_bytes_in, bytes_in, bytes, remote_bytes;
    uint64_t spills, merge_passes;
    bool has_later; /* it stands for all later calls of its job too */
} trm_stage_sum;

static inline bool trm_stage_sum_has(const trm_stage_sum *self, const trm_past *task)
{
    return self->kind == task->kind && self->job == task->job &&
           (self->call == task->call || (self->has_later && task->call > self->call));
}

typedef struct trm_findings {
    char summary[TRM_FINDING_BYTES];  /* a sentence or two */
    const char *state;                /* "done", "failed", "running", "interrupted" (resumable), "waiting" */
    uint32_t executors, hosts, ranks; /* of the last launch */
    trm_stage_sum stage[TRM_FINDINGS_STAGES_MAX];
    uint32_t stages;
    trm_finding at[TRM_FINDINGS_MAX]; /* costliest first */
    uint32_t count;
    trm_finding unread; /* private: receives text that is discarded */
} trm_findings;

/* TRM_ENOMEM. `history` is not changed; now_ms: since 1970. */
trm_status trm_findings_make(trm_findings *self, const trm_history *history, uint64_t now_ms, trm_err *err);
/* Briefly explains why an attempt took longer than others of its stage; "" if unknown. */
void trm_findings_why_slow(const trm_findings *self, const trm_history *history, const trm_past *task,
                           char out[TRM_FINDING_BYTES]);
/* Formats "map task 17 ('data/x' from byte 123)". Omits the position for a task that reads no file. */
void trm_findings_name(const trm_history *history, const trm_past *task, char out[TRM_FINDING_BYTES]);

#endif
