/* See printed.h. */
#include "scheduler/master/tasks/printed.h"

#include "runtime/base/diag.h"

#include <stdlib.h>
#include <string.h>

typedef struct trm_printed_text {
    struct trm_printed_text *next;
    uint32_t task, attempt;
    size_t len;
    char text[];
} trm_printed_text;

void trm_printed_close(trm_printed *self)
{
    while (self->first) {
        trm_printed_text *next = self->first->next;
        free(self->first);
        self->first = next;
    }
}

static void log_lines(const char *text, size_t len)
{
    for (const char *end; len; len -= (size_t)(end - text), text = end) {
        const char *newline = memchr(text, '\n', len);
        trm_info("%.*s", (int)(newline ? newline - text : (ptrdiff_t)len), text);
        end = newline ? newline + 1 : text + len;
    }
}

void trm_printed_keep(trm_printed *self, const trm_report *report)
{
    trm_printed_text *made = report->text_len ? malloc(sizeof *made + report->text_len) : NULL;
    if (!made)
        return;
    *made = (trm_printed_text){.task = report->task, .attempt = report->attempt, .len = report->text_len};
    memcpy(made->text, report->text, report->text_len);
    *(self->first ? self->end : &self->first) = made;
    self->end = &made->next;
}

void trm_printed_decided(trm_printed *self, const trm_dispatch *on, const trm_commit *commit, bool accepted)
{
    trm_printed_text **at = &self->first;
    while (*at && ((*at)->task != commit->task || (*at)->attempt != commit->attempt))
        at = &(*at)->next;
    trm_printed_text *found = *at;
    if (!found)
        return;
    if (accepted)
        trm_events_printed(on->events, commit->rank, found->task, found->attempt, found->text, found->len);
    if (accepted && trm_stages_has(&on->turn->job->stages, found->task, TRM_STAGE_DRIVER))
        log_lines(found->text, found->len);
    *at = found->next;
    self->end = found->next ? self->end : at;
    free(found);
}
