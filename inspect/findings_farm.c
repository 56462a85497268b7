/* What stands out among a farm's commands: the failed and the slow ones, by name. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings_self.h"
#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_scan.h"

#include <stdlib.h>

#define NAMED_MAX 3u
#define SLOW_SECONDS 1.0 /* a slow command takes this much more than twice the mean of the others */

typedef struct tally {
    trm_queue_output output;
    uint64_t done;
    double seconds;
    trm_farm_sum *sum;
} tally;

static trm_status count(void *context, const trm_queue_command *command, const trm_queue_result *result,
                        trm_err *err)
{
    tally *self = context;
    double seconds = (double)result->took_us / 1e6;
    if (!trm_queue_succeeded(result) && self->sum->failed++ < TRM_FINDINGS_COMMANDS_MAX)
        trm_queue_output_describe(&self->output, command->text, result,
                                  self->sum->failure[self->sum->failed - 1], sizeof self->sum->failure[0]);
    if (trm_reader_left(&command->earlier)) /* it took no time in this run */
        return TRM_OK;
    self->done++;
    self->seconds += seconds;
    unsigned at = TRM_FINDINGS_COMMANDS_MAX - 1;
    if (seconds <= self->sum->longest[at].seconds)
        return TRM_OK;
    for (; at && self->sum->longest[at - 1].seconds < seconds; at--)
        self->sum->longest[at] = self->sum->longest[at - 1];
    self->sum->longest[at].began = (double)result->began_ms / 1e3;
    self->sum->longest[at].seconds = seconds;
    snprintf(self->sum->longest[at].text, sizeof self->sum->longest[at].text, "%s", command->text);
    memcpy(self->sum->longest[at].host, result->host, sizeof result->host);
    return TRM_OK;
}

static void count_all(tally *self, const char *output)
{
    trm_queue queue;
    trm_farm_runs runs;
    trm_queue_summary latest;
    trm_queue_scan scan = {0};
    self->output.dir = &queue.dir;
    if (trm_farm_queue_open(&queue, output, NULL) == TRM_OK &&
        trm_farm_runs_read(&runs, &latest, &queue, NULL) == TRM_OK &&
        trm_queue_scan_open(&scan, &queue.dir, &latest, NULL) == TRM_OK) {
        self->sum->commands = self->sum->tasks = scan.list.settings.commands;
        trm_queue_scan_read(&scan, latest.last_entry, count, self, NULL);
    }
    trm_queue_output_close(&self->output);
    self->output.dir = NULL;
    trm_queue_scan_close(&scan);
    trm_queue_close(&queue);
}

static void add_failed(trm_findings *self, const trm_history *history, const tally *all)
{
    uint64_t failed = all->sum->failed ? all->sum->failed : history->commands_failed;
    const char *output = history->look.output_dir;
    if (!failed)
        return;
    trm_finding *made = trm_findings_add(self, "commands", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    size_t len = (size_t)WHAT(made, "%" PRIu64 " of the commands failed", failed);
    for (unsigned i = 0; i < NAMED_MAX && i < all->sum->failed && len < sizeof made->what; i++)
        len += (size_t)snprintf(made->what + len, sizeof made->what - len, "%s %s", i ? ";" : ":",
                                all->sum->failure[i]);
    if (len < sizeof made->what)
        snprintf(made->what + len, sizeof made->what - len, "%s",
                 failed > NAMED_MAX && all->sum->failed ? "; and more." : ".");
    if (history->commands_failed)
        HELP(made,
             "'%.300s/failed' has their values, '%.300s/stderr' their messages. The same command runs only "
             "these again.",
             output, output);
    else
        HELP(made,
             "`trireme each --finished -o '%.600s'` shows their messages. --halt stops a farm at its first "
             "failures.",
             output);
}

static void add_slow(trm_findings *self, const tally *all)
{
    size_t len = 0;
    trm_finding *made = NULL;
    double rest = all->seconds, usual = 0;
    unsigned slow = 0;
    for (unsigned i = 0; i < NAMED_MAX && i + 1 < all->done; i++) {
        rest -= all->sum->longest[i].seconds;
        if (all->sum->longest[i].seconds > 2 * rest / (double)(all->done - i - 1) + SLOW_SECONDS) {
            slow = i + 1;
            usual = rest / (double)(all->done - slow);
        }
    }
    if (!slow)
        return;
    made = trm_findings_add(self, "slow commands", UINT32_MAX,
                            (uint64_t)((all->sum->longest[0].seconds - usual) * 1e3));
    for (unsigned i = 0; i < slow && len < sizeof made->what; i++)
        len += (size_t)snprintf(
            made->what + len, sizeof made->what - len, "'%s' took %s on %s, ", all->sum->longest[i].text,
            trm_text_ms((uint64_t)(all->sum->longest[i].seconds * 1e3)).is, all->sum->longest[i].host);
    if (len < sizeof made->what)
        snprintf(made->what + len, sizeof made->what - len, "the other commands %s on average.",
                 trm_text_ms((uint64_t)(usual * 1e3)).is);
    HELP(made, "A farm ends soonest if its long commands come first in the list.");
}

void trm_findings_farm(trm_findings *self, const trm_history *history)
{
    tally all = {.sum = &self->farm};
    count_all(&all, history->look.output_dir);
    add_failed(self, history, &all);
    add_slow(self, &all);
}
