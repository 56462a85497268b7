/* What stands out among a farm's commands: the failed and the slow ones, by name. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings_self.h"
#include "jobs/farm/farm_files.h"

#include <stdlib.h>

#define NAMED_MAX 3u
#define SLOW_SECONDS 1.0 /* a slow command takes this much more than twice the mean of the others */

typedef struct tally {
    char dir[TRM_FS_PATH_BYTES_MAX + sizeof TRM_FARM_NAME];
    unsigned pass;
    uint64_t done;
    double seconds;
    trm_farm_sum *sum;
} tally;

static trm_status note_list(const char *name, void *context)
{
    tally *self = context;
    char *rest;
    unsigned long pass = strtoul(name, &rest, 10);
    if (strcmp(rest, ".list") == 0 && pass > self->pass)
        self->pass = (unsigned)pass;
    return TRM_OK;
}

static void count(tally *self, const trm_farm_command *command)
{
    const trm_farm_result *result = &command->result;
    if (!trm_farm_succeeded(result) && self->sum->failed++ < TRM_FINDINGS_COMMANDS_MAX)
        trm_farm_say_failure(self->dir, command, self->sum->failure[self->sum->failed - 1],
                             sizeof self->sum->failure[0]);
    if (command->earlier[0]) /* it took no time in this pass */
        return;
    self->done++;
    self->seconds += result->seconds;
    unsigned at = TRM_FINDINGS_COMMANDS_MAX - 1;
    if (result->seconds <= self->sum->longest[at].seconds)
        return;
    for (; at && self->sum->longest[at - 1].seconds < result->seconds; at--)
        self->sum->longest[at] = self->sum->longest[at - 1];
    self->sum->longest[at].began = result->began;
    self->sum->longest[at].seconds = result->seconds;
    snprintf(self->sum->longest[at].text, sizeof self->sum->longest[at].text, "%s", command->text);
    memcpy(self->sum->longest[at].host, result->host, sizeof result->host);
}

static void count_all(tally *self)
{
    for (unsigned i = 0; i == 0 || (i < self->sum->tasks && i < TRM_FARM_TASKS_MAX); i++) {
        trm_farm_task task;
        uint64_t failed = self->sum->failed;
        if (trm_farm_task_load(&task, self->dir, self->pass, i)) {
            self->sum->commands = task.head.commands;
            self->sum->tasks = task.head.tasks;
        }
        for (uint64_t k = 0; k < task.count; k++)
            if (task.command[k].done)
                count(self, &task.command[k]);
        self->sum->has_failure[i] = self->sum->failed > failed;
        trm_farm_task_close(&task);
    }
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
    snprintf(all.dir, sizeof all.dir, "%s/" TRM_FARM_NAME, history->look.output_dir);
    trm_fs_posix()->ops->list(trm_fs_posix(), all.dir, note_list, &all, NULL);
    count_all(&all);
    add_failed(self, history, &all);
    add_slow(self, &all);
}
