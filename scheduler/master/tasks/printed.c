/* See printed.h. */
#include "scheduler/master/tasks/printed.h"

#include "runtime/base/diag.h"
#include "runtime/base/siphash.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINES_MAX 100000u

typedef struct trm_printed_text {
    struct trm_printed_text *next;
    uint32_t task, attempt;
    size_t len;
    char text[];
} trm_printed_text;

void trm_printed_close(trm_printed *self)
{
    trm_int_map_close(&self->lines);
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

/* A rule or a frame says nothing. Of lines that are as common, the last is taken, because banners come first.
 */
static void count_line(trm_printed *self, const char *line, size_t len)
{
    size_t letter = 0;
    while (letter < len && !isalnum((unsigned char)line[letter]))
        letter++;
    uint64_t key = trm_hash_more((trm_hash){0}, line, len).low | 1,
             known = trm_int_map_get(&self->lines, key);
    if (letter == len || (uint32_t)known == self->cases || (!known && self->lines.count == LINES_MAX))
        return;
    uint32_t cases = (uint32_t)(known >> 32) + 1;
    trm_int_map_put(&self->lines, key, (uint64_t)cases << 32 | self->cases);
    if (cases < self->commonest_cases)
        return;
    self->commonest_cases = cases;
    size_t blanks = strspn(line, " \t");
    snprintf(self->commonest, sizeof self->commonest, "%.*s", (int)(len - blanks), line + blanks);
}

static void count_case(trm_printed *self, const char *text, size_t len)
{
    self->cases++;
    for (const char *end = text + len, *newline; text < end; text = newline + 1) {
        newline = memchr(text, '\n', (size_t)(end - text));
        newline = newline ? newline : end;
        count_line(self, text, (size_t)(newline - text));
    }
}

/* Each executor stops forwarding at some point (workers/executor/executor.h), so many cases count as fewer.
 */
void trm_printed_summarise(const trm_printed *self)
{
    if (self->commonest_cases)
        trm_info(
            "%s%u case%s printed something, which `trireme logs` shows; the commonest line, from %u, is: %s",
            self->cases >= 1000 ? "at least " : "", self->cases, self->cases == 1 ? " has" : "s have",
            self->commonest_cases, self->commonest);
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
    uint32_t stage = trm_stages_find(&on->turn->job->stages, found->task);
    const trm_stage *of = &on->turn->job->stages.at[stage];
    bool is_stored = of->kind == TRM_STAGE_MAP && on->turn->config->submission->metadata.job[of->job].stored;
    if (accepted && (is_stored || trm_turn_maps_by_records(on->turn, stage)))
        count_case(self, found->text, found->len);
    *at = found->next;
    self->end = found->next ? self->end : at;
    free(found);
}
