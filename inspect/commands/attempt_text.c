#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/attempt_text.h"

#include <stdio.h>

typedef struct wording {
    const char *outcome, *text; /* a NULL text stands for the status or signal */
} wording;

static wording wording_of(const trm_queue_result *attempt)
{
    static const wording by_cause[] = {
        [TRM_CAUSE_NONE] = {"failed", NULL},
        [TRM_CAUSE_RUNNING] = {"running", "running"},
        [TRM_CAUSE_UNFIT] = {"unfit", "its host could not start it"},
        [TRM_CAUSE_FAILED] = {"failed", NULL},
        [TRM_CAUSE_CANCELLED] = {"cancelled", "cancelled"},
        [TRM_CAUSE_DIED] = {"died", "its executor or rank died"},
        [TRM_CAUSE_SILENT] = {"silent", "its rank fell silent"},
        [TRM_CAUSE_UNSAVED] = {"unsaved", "its output could not be saved"},
        [TRM_CAUSE_STOPPED] = {"stopped", "its allocation ended"},
        [TRM_CAUSE_EVICTED] = {"evicted", "its allocation was killed or fell silent"}};
    if (!attempt->cause && attempt->flags & TRM_RESULT_LOST)
        return (wording){"lost", "interrupted, and not started again"};
    if (!attempt->cause && trm_queue_succeeded(attempt))
        return (wording){"done", NULL};
    if (attempt->cause >= sizeof by_cause / sizeof by_cause[0])
        return (wording){"interrupted", "interrupted"};
    return by_cause[attempt->cause];
}

const char *trm_attempt_outcome(const trm_queue_result *attempt)
{
    return wording_of(attempt).outcome;
}

const char *trm_attempt_describe(const trm_queue_result *attempt, char out[TRM_ATTEMPT_TEXT_BYTES])
{
    const char *text = wording_of(attempt).text;
    if (attempt->lost_to)
        text = wording_of(&(trm_queue_result){.cause = attempt->lost_to}).text;
    if (text)
        return text;
    if (attempt->has_timed_out)
        return "ran out of time";
    if (attempt->signal)
        snprintf(out, TRM_ATTEMPT_TEXT_BYTES, "signal %u", attempt->signal);
    else
        snprintf(out, TRM_ATTEMPT_TEXT_BYTES, "status %u", attempt->status);
    return out;
}

uint32_t trm_attempt_number(const trm_queue_result *attempt)
{
    if (attempt->cause == TRM_CAUSE_UNFIT)
        return 0;
    return attempt->attempt ? attempt->attempt : 1;
}
