/* What stands out among the commands of a farm or queue: the failed and the slow ones, by name. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings/findings_self.h"

#define NAMED_MAX 3u
#define SLOW_MS 1000u /* a slow command takes this much more than twice the mean of the others */
#define STUCK_MS_MIN 60000u
#define STUCK_TIMES 10u

static void add_failed(trm_findings *self, const trm_history *history)
{
    uint64_t known = history->commands ? history->commands->failed : 0;
    uint64_t failed = known ? known : history->commands_failed;
    const char *output = history->look.output_dir;
    if (!failed)
        return;
    trm_finding *made = trm_findings_add(self, "commands", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    size_t len = (size_t)WHAT(made, "%" PRIu64 " of the commands failed", failed);
    for (unsigned i = 0; i < NAMED_MAX && i < known && len < sizeof made->what; i++)
        len += (size_t)snprintf(made->what + len, sizeof made->what - len, "%s %s", i ? ";" : ":",
                                history->commands->failure[i]);
    if (len < sizeof made->what)
        snprintf(made->what + len, sizeof made->what - len, "%s", known > NAMED_MAX ? "; and more." : ".");
    if (history->queue)
        HELP(made, "`trireme status -c ID` lists a submission's commands, and `trireme logs -c ID.N` prints "
                   "the messages of one.");
    else if (history->commands_failed)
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

static void add_slow(trm_findings *self, const trm_commands *all)
{
    size_t len = 0;
    uint64_t rest_ms = all->took_ms, usual_ms = 0;
    unsigned slow = 0;
    for (unsigned i = 0; i < NAMED_MAX && i + 1 < all->done; i++) {
        rest_ms -= all->longest[i].took_ms;
        uint64_t mean_ms = rest_ms / (all->done - i - 1);
        if (all->longest[i].took_ms > 2 * mean_ms + SLOW_MS) {
            slow = i + 1;
            usual_ms = mean_ms;
        }
    }
    if (!slow)
        return;
    trm_finding *made =
        trm_findings_add(self, "slow commands", UINT32_MAX, all->longest[0].took_ms - usual_ms);
    for (unsigned i = 0; i < slow && len < sizeof made->what; i++)
        len += (size_t)snprintf(made->what + len, sizeof made->what - len, "'%s' took %s on %s, ",
                                all->longest[i].text, trm_text_ms(all->longest[i].took_ms).is,
                                all->longest[i].where);
    if (len < sizeof made->what)
        snprintf(made->what + len, sizeof made->what - len, "the other commands %s on average.",
                 trm_text_ms(usual_ms).is);
    HELP(made, "A farm ends soonest if its long commands come first in the list.");
}

static void add_stuck(trm_findings *self, const trm_commands *all)
{
    const trm_named_command *oldest = &all->running[0];
    if (!all->done || oldest->took_ms < STUCK_MS_MIN ||
        oldest->took_ms < all->took_ms / all->done * STUCK_TIMES)
        return;
    trm_finding *made = trm_findings_add(self, "stuck", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    WHAT(made, "'%s' has run for %s (%s); the finished commands took %s on average.", oldest->text,
         trm_text_ms(oldest->took_ms).is, oldest->where, trm_text_ms(all->took_ms / all->done).is);
    HELP(made, "If it hangs, stop the farm and run the same command with `--timeout TIME`.");
}

void trm_findings_farm(trm_findings *self, const trm_history *history)
{
    add_failed(self, history);
    if (history->commands)
        trm_findings_attempts(self, history->commands);
    if (!history->commands || history->queue) /* a queue's commands need not be alike */
        return;
    add_slow(self, history->commands);
    if (strcmp(self->state, "running") == 0)
        add_stuck(self, history->commands);
}
