/* Advice from the attempts of commands: better sizes, commands that never finish, and hosts that start none.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/attempt_text.h"
#include "inspect/commands/command_label.h"
#include "inspect/findings/findings_self.h"

#define MEMORY_STEP_MIB 64u
#define NOTABLE_MIB 512u /* per core, for a command without --memory */
#define CORES_SLACK 0.25
#define NAMED_MAX 3u
#define UNFIT_SHOWN_MS (24u * 3600u * 1000u)

/* ---- Sizes ---- */

static int32_t suggest_cores(const trm_usage *usage)
{
    if (usage->cores < 1 || usage->cores > INT16_MAX)
        return 1;
    return (int32_t)(usage->cores + 1 - CORES_SLACK);
}

static uint64_t suggest_mib(const trm_usage *usage)
{
    uint64_t mib = (usage->peak_kib + usage->peak_kib / 4) >> 10;
    return (mib / MEMORY_STEP_MIB + 1) * MEMORY_STEP_MIB;
}

static bool has_wrong_cores(const trm_usage *usage)
{
    return suggest_cores(usage) > usage->asked.cores || 2 * suggest_cores(usage) <= usage->asked.cores;
}

static bool has_wrong_memory(const trm_usage *usage)
{
    uint64_t asked_mib = (uint64_t)usage->asked.memory_mib, peak_mib = usage->peak_kib >> 10;
    if (!asked_mib)
        return peak_mib >= NOTABLE_MIB * (uint64_t)usage->asked.cores;
    return peak_mib > asked_mib || 2 * suggest_mib(usage) <= asked_mib;
}

/* Of the submissions that are wrong in this way, returns the one that ran longest, or NULL. */
static const trm_usage *find_wrong(const trm_commands *all, bool (*is_wrong)(const trm_usage *))
{
    const trm_usage *found = NULL;
    for (const trm_usage *at = all->attempts.usage; at < all->attempts.usage + TRM_USAGES_MAX; at++)
        if (at->took_ms && trm_commands_include(all, at->id) && is_wrong(at) &&
            (!found || at->took_ms > found->took_ms))
            found = at;
    return found;
}

/* A farm's sizes belong to its launches, so its log does not say what was asked for. */
static void add_cores(trm_findings *self, const trm_commands *all)
{
    const trm_usage *usage = find_wrong(all, has_wrong_cores);
    if (!usage)
        return;
    trm_finding *made = trm_findings_add(self, "command cores", UINT32_MAX, 0);
    made->always = true;
    if (all->submission)
        WHAT(made, "The busiest command used %.1f cores on average.", usage->cores);
    else
        WHAT(made, "Submission %" PRIu64 " has --cores %d, and its busiest command used %.1f on average.",
             usage->id, usage->asked.cores, usage->cores);
    HELP(made, "`--cores %d` fits such commands.", suggest_cores(usage));
}

static void add_memory(trm_findings *self, const trm_commands *all)
{
    const trm_usage *usage = find_wrong(all, has_wrong_memory);
    if (!usage)
        return;
    trm_finding *made = trm_findings_add(self, "command memory", UINT32_MAX, 0);
    made->always = true;
    if (all->submission)
        WHAT(made, "The largest command used %" PRIu64 " MiB.", usage->peak_kib >> 10);
    else
        WHAT(made,
             "Submission %" PRIu64 " reserves %d MiB per command, and its largest used %" PRIu64 " MiB.",
             usage->id, usage->asked.memory_mib, usage->peak_kib >> 10);
    HELP(made, "`--memory %" PRIu64 "M` fits such commands, unless they allocate much more than they use.",
         suggest_mib(usage));
}

/* ---- Interruptions ---- */

static bool is_repeated(const trm_commands *all, const trm_interrupted *one)
{
    uint64_t id = trm_queue_ref_id(one->ref);
    if (one->times < 2 || !trm_commands_include(all, id))
        return false;
    const trm_queue_submission *of = trm_queue_table_find(&all->view.queue.table, id);
    return all->submission || (of && !of->is.stop);
}

static void name_interrupted(trm_finding *made, const trm_commands *all, const trm_interrupted *one)
{
    char text[120], cause[TRM_ATTEMPT_TEXT_BYTES], label[TRM_COMMAND_LABEL_BYTES];
    size_t len = strlen(made->what);
    trm_commands_name(all, one->ref, text, sizeof text);
    trm_command_label(all->submission ? 0 : trm_queue_ref_id(one->ref), one->number, label);
    snprintf(made->what + len, sizeof made->what - len,
             "%sCommand %s, '%s', was interrupted %u times, after up to %s (last: %s).", len ? " " : "",
             label, text, one->times, trm_text_ms(one->longest_ms).is,
             trm_attempt_describe(&(trm_queue_result){.cause = one->cause}, cause));
}

static void add_interrupted(trm_findings *self, const trm_commands *all)
{
    const trm_interrupted *list = all->attempts.interrupted;
    uint32_t most = 0;
    for (unsigned i = 0; i < TRM_INTERRUPTED_MAX; i++)
        if (list[i].times > most && is_repeated(all, &list[i]))
            most = list[i].times;
    if (!most)
        return;
    trm_finding *made = trm_findings_add(self, "interrupted commands", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    for (unsigned i = 0, named = 0; i < TRM_INTERRUPTED_MAX && named < NAMED_MAX; i++) {
        if (list[i].times != most || !is_repeated(all, &list[i]))
            continue;
        name_interrupted(made, all, &list[i]);
        named++;
    }
    HELP(made, "A command that outlasts its allocations needs a longer time limit, and one that dies may "
               "need more memory. `trireme status --command` lists its attempts.");
}

static void add_unfit(trm_findings *self, const trm_commands *all)
{
    char hosts[TRM_FINDING_BYTES] = "";
    for (unsigned i = 0; i < TRM_UNFIT_HOSTS_MAX; i++) {
        const trm_unfit_host *host = &all->attempts.unfit[i];
        size_t len = strlen(hosts);
        if (host->times && trm_commands_include(all, host->id) &&
            host->wall_ms + UNFIT_SHOWN_MS > all->view.wall_ms)
            snprintf(hosts + len, sizeof hosts - len, "%s%s (%" PRIu64 ", last of submission %" PRIu64 ")",
                     len ? ", " : "", host->name, host->times, host->id);
    }
    if (!hosts[0])
        return;
    trm_finding *made = trm_findings_add(self, "unfit hosts", UINT32_MAX, TRM_FINDING_ENDS);
    made->always = true;
    WHAT(made, "Hosts gave back commands that they could not start: %.900s.", hosts);
    HELP(made, "Check that the submitter's directory and the queue are mounted there, or leave those hosts "
               "out of the allocation.");
}

void trm_findings_attempts(trm_findings *self, const trm_commands *all)
{
    add_interrupted(self, all);
    add_unfit(self, all);
    add_cores(self, all);
    add_memory(self, all);
}
