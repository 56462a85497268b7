/* Analyses a job's record: how its stages went, why it failed, stalled or is slow, and possible remedies.
 * `trireme explain` prints the findings; `trireme report` shows them on its page. */
#ifndef TRM_TOOL_FINDINGS_H
#define TRM_TOOL_FINDINGS_H

#include "tool/history.h"

#define TRM_FINDINGS_MAX 24u
#define TRM_FINDING_BYTES 1024u
#define TRM_FINDING_ENDS UINT64_MAX /* as a cost: it has ended the job, or keeps it from ending */

typedef struct trm_finding {
    const char *name; /* for programs and links: "skew", "slow-rank" … */
    uint64_t cost_ms; /* about how much sooner the job would have been done without */
    uint32_t rank;    /* of which it tells; UINT32_MAX: of none */
    bool always;      /* it is worth a word whatever it costs */
    uint32_t stages;  /* of which it was true; the words are of that in which it cost most: */
    uint64_t most_ms;
    char what[TRM_FINDING_BYTES];
    char help[TRM_FINDING_BYTES]; /* "": there is nothing to be done */
} trm_finding;

/* All tasks of a kind, of one job of the program, or of one call of its driver. Tasks without an event of
 * their own are assumed to have spent their time as the others did. */
typedef struct trm_stage_sum {
    uint8_t kind, job;
    uint32_t call;
    uint64_t tasks, failed;  /* done; attempts that failed */
    uint64_t from_ms, to_ms; /* of the last launch that ran any */
    uint64_t busy_ms;        /* of executors, and what of it was … */
    uint64_t read_ms, write_ms, sync_ms, sort_ms, compress_ms;
    uint64_t queued_ms;             /* … waiting for a processor that others used, … */
    uint64_t wait_ms;               /* … or for anything else; the rest they have computed */
    uint64_t wasted_ms;             /* of busy_ms: in attempts that did not succeed */
    uint64_t shuffle_ms;            /* of reduces: no task ran while the first of them waited for its input */
    uint64_t unlisted, unlisted_ms; /* of tasks and busy_ms */
    uint64_t median_ms;
    size_t longest; /* in the history; SIZE_MAX: none */
    size_t tail;    /* the longest of those for which most executors waited at the end; SIZE_MAX: none */
    uint64_t tail_ms;
    uint64_t median_bytes_in, bytes_in, bytes, remote_bytes;
    uint64_t spills, merge_passes;
} trm_stage_sum;

static inline bool trm_stage_sum_has(const trm_stage_sum *self, const trm_past *task)
{
    return self->kind == task->kind && self->job == task->job && self->call == task->call;
}

typedef struct trm_findings {
    char summary[TRM_FINDING_BYTES];  /* a sentence or two */
    const char *state;                /* "done", "failed", "running", "interrupted": it can be resumed */
    uint32_t executors, hosts, ranks; /* of the last launch */
    trm_stage_sum stage[TRM_STAGES_MAX];
    uint32_t stages;
    trm_finding at[TRM_FINDINGS_MAX]; /* the dearest first */
    uint32_t count;
    trm_finding unread; /* private: for words that nobody reads */
} trm_findings;

/* TRM_ENOMEM. `history` is not changed; now_ms: since 1970. */
trm_status trm_findings_make(trm_findings *self, const trm_history *history, uint64_t now_ms, trm_err *err);
/* Why one attempt took longer than others of its stage, in some words; "" when nothing is known. */
void trm_findings_why_slow(const trm_findings *self, const trm_history *history, const trm_past *task,
                           char out[TRM_FINDING_BYTES]);
/* "map task 17 ('data/x' from byte 123)"; the place is left out of what reads no file. */
void trm_findings_name(const trm_history *history, const trm_past *task, char out[TRM_FINDING_BYTES]);

#endif
