/* Internals of trm_findings: findings.c (sums, the summary), findings_failed.c (failed and stalled jobs)
 * and findings_slow.c (slow jobs). */
#ifndef TRM_INSPECT_FINDINGS_SELF_H
#define TRM_INSPECT_FINDINGS_SELF_H

#include "runtime/base/human.h"
#include "inspect/findings/findings.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Adds a finding and returns it for the caller to write its text. If one with the same name and rank
 * (UINT32_MAX: none) exists, adds cost_ms to it. The text of the costliest occurrence is kept: for any other,
 * the returned finding is a dummy. */
trm_finding *trm_findings_add(trm_findings *self, const char *name, uint32_t rank, uint64_t cost_ms);

#define WHAT(finding, ...) snprintf((finding)->what, sizeof(finding)->what, __VA_ARGS__)
#define HELP(finding, ...) snprintf((finding)->help, sizeof(finding)->help, __VA_ARGS__)

typedef struct trm_text {
    char is[32];
} trm_text;
static inline trm_text trm_text_ms(uint64_t ms)
{
    trm_text out;
    trm_human_ms(ms, out.is);
    return out;
}
static inline trm_text trm_text_bytes(uint64_t bytes)
{
    trm_text out;
    trm_human_bytes((double)bytes, out.is);
    return out;
}

/* Writes the advice for a map task that had too much of the input. */
void trm_findings_help_cut(trm_finding *out, const trm_history *history, const trm_past *task,
                           uint32_t executors);

void trm_findings_failed(trm_findings *self, const trm_history *history, uint64_t now_ms);
void trm_findings_farm(trm_findings *self, const trm_history *history);
void trm_findings_attempts(trm_findings *self, const trm_commands *all);
/* Sets the state and the summary too. */
void trm_findings_queue(trm_findings *self, const trm_history *history);
void trm_findings_warnings(trm_findings *self, const trm_history *history);
void trm_findings_slow(trm_findings *self, const trm_history *history);
void trm_findings_losses(trm_findings *self, const trm_history *history);

#endif
