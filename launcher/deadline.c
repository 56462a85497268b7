#include "config.h" /* system extensions, before any header of the system */

#include "launcher/deadline.h"

#include "jobs/commands/path_search.h"
#include "jobs/model/options/params.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/host/ask.h"
#include "jobs/protocol/launched.h"
#include "runtime/host/flux.h"
#include "runtime/host/machine.h"

#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ANSWER_WAIT_MS 5000u /* doubles with each try */
#define FLUX_MS_MIN 30000u   /* a shorter job could begin nothing; SIGALRM stops it */
#define ASKS_MAX 3u
#define ASK_PAUSE_MS 250
#define BOOT_BYTES 64u
#define ANSWER_BYTES 256u
#define QSTAT_BYTES 65536u        /* qstat also prints the job's environment */
#define TIME_S_MAX 10000000000ull /* seconds since 1970; still fits as nanoseconds */

typedef struct limit {
    uint64_t end_ms;   /* wall clock time; 0: no limit, or unknown */
    uint64_t whole_ms; /* total time allowed; 0: unknown */
} limit;

/* ---- squeue and qstat ------------------------------------------------------------------------- */

/* "1-02:03:04", "2:03:04" or "3:04"; 0: anything else, such as UNLIMITED. */
static uint64_t duration_ms(const char *text)
{
    uint64_t total = 0;
    unsigned parts = 0;
    for (char before = ':';; before = *text++) {
        size_t digits = strspn(text, "0123456789");
        if (!digits || digits > 6 || parts++ == 4)
            return 0;
        total = total * (before == '-' ? 24 : 60) + strtoull(text, NULL, 10);
        text += digits;
        if (*text != '-' && *text != ':')
            break;
    }
    return parts > 1 && !*text ? total * 1000 : 0;
}

/* Both print nothing if they fail. In a container they may be missing, which no retry mends. */
static bool ask(char *const args[], char *answer, size_t answer_bytes)
{
    char path[PATH_MAX];
    if (!getenv("PATH") || !trm_path_search(path, getenv("PATH"), args[0], trm_path_is_program))
        return false;
    for (unsigned i = 0; i < ASKS_MAX; i++) {
        poll(NULL, 0, (int)i * ASK_PAUSE_MS);
        if (trm_ask(args, ANSWER_WAIT_MS << i, answer, answer_bytes) && answer[0])
            return true;
    }
    trm_warn(
        "%s has not answered in %u tries, so the job will not stop before its time limit: give --time-left",
        args[0], ASKS_MAX);
    return false;
}

/* Names a job array element as ARRAY_INDEX: its job ID may be that of the whole array, for which squeue lists
 * all elements. */
static limit limit_of_squeue(uint64_t wall_ms)
{
    const char *id = getenv("SLURM_JOB_ID"), *array = getenv("SLURM_ARRAY_JOB_ID"),
               *element = getenv("SLURM_ARRAY_TASK_ID");
    char job[64], answer[ANSWER_BYTES], left[32] = "", whole[32] = "";
    if (!id)
        return (limit){0};
    if (array && element)
        snprintf(job, sizeof job, "%s_%s", array, element);
    else
        snprintf(job, sizeof job, "%s", id);
    char *const args[] = {
        (char[]){"squeue"}, (char[]){"-h"}, (char[]){"-j"}, job, (char[]){"-o"}, (char[]){"%L %l"}, NULL};
    if (ask(args, answer, sizeof answer))
        sscanf(answer, "%31s %31s", left, whole);
    uint64_t left_ms = duration_ms(left);
    return left_ms ? (limit){.end_ms = wall_ms + left_ms, .whole_ms = duration_ms(whole)} : (limit){0};
}

/* OpenPBS reports the job's start, in local time, and how long it may run. */
static limit limit_of_qstat(void)
{
    char *job = getenv("PBS_JOBID"), answer[QSTAT_BYTES], whole[32] = "";
    char *const args[] = {(char[]){"qstat"}, (char[]){"-f"}, job, NULL};
    if (!job || !ask(args, answer, sizeof answer))
        return (limit){0};
    const char *walltime = strstr(answer, " Resource_List.walltime = "), *begun = strstr(answer, " stime = ");
    struct tm begin = {.tm_isdst = -1};
    if (!walltime || !begun || sscanf(walltime, " %*s = %31s", whole) != 1 ||
        !strptime(begun, " stime = %a %b %d %H:%M:%S %Y", &begin))
        return (limit){0};
    uint64_t whole_ms = duration_ms(whole);
    return whole_ms ? (limit){.end_ms = (uint64_t)mktime(&begin) * 1000 + whole_ms, .whole_ms = whole_ms}
                    : (limit){0};
}

/* ---- Finding the limit ------------------------------------------------------------------------- */

/* Converts a variable with seconds since 1970 to milliseconds. Returns 0 if it is unset or invalid. */
static uint64_t time_in(const char *variable)
{
    const char *text = getenv(variable);
    int64_t seconds;
    return text && trm_parse_int(text, &seconds) && seconds > 0 && (uint64_t)seconds < TIME_S_MAX
               ? (uint64_t)seconds * 1000
               : 0;
}

/* Ignores an end time in the past: the limit has since been raised, or the environment is another job's. */
static limit limit_of_environment(uint64_t wall_ms)
{
    uint64_t begin_ms = time_in("SLURM_JOB_START_TIME"), end_ms = time_in("SLURM_JOB_END_TIME");
    if (end_ms <= wall_ms)
        return (limit){0};
    return (limit){.end_ms = end_ms, .whole_ms = begin_ms && begin_ms < end_ms ? end_ms - begin_ms : 0};
}

static limit find(uint64_t time_left_ms, uint64_t wall_ms)
{
    if (time_left_ms)
        return (limit){.end_ms = wall_ms + time_left_ms, .whole_ms = time_left_ms};
    uint64_t flux_ms = trm_flux_time_left_ms(); /* Flux may itself run in a job of Slurm */
    if (flux_ms >= FLUX_MS_MIN)
        return (limit){.end_ms = wall_ms + flux_ms};
    return limit_of_environment(wall_ms);
}

static limit find_or_ask(uint64_t time_left_ms, uint64_t wall_ms)
{
    limit found = find(time_left_ms, wall_ms);
    if (!found.end_ms)
        found = limit_of_squeue(wall_ms);
    if (!found.end_ms)
        found = limit_of_qstat();
    return found;
}

uint64_t trm_deadline_of_batch_job(uint64_t wall_ms)
{
    limit found = find_or_ask(0, wall_ms);
    return found.end_ms > wall_ms ? found.end_ms : UINT64_MAX;
}

static trm_deadline deadline_of(limit found, uint64_t wall_ms, uint64_t now_ns)
{
    if (found.end_ms <= wall_ms)
        return (trm_deadline){0};
    return (trm_deadline){.end_ns = now_ns + (found.end_ms - wall_ms) * TRM_NS_PER_MS,
                          .whole_ms = found.whole_ms};
}

static uint64_t left_ns_of(trm_deadline deadline, uint64_t now_ns)
{
    return deadline.end_ns > now_ns ? deadline.end_ns - now_ns : 0;
}

trm_deadline trm_deadline_find(uint64_t time_left_ms, uint64_t wall_ms, uint64_t now_ns)
{
    trm_deadline found = deadline_of(find_or_ask(time_left_ms, wall_ms), wall_ms, now_ns);
    if (found.end_ns)
        trm_debug("the job may run for %" PRIu64 " s", (uint64_t)(left_ns_of(found, now_ns) / TRM_NS_PER_S));
    return found;
}

/* ---- Telling the ranks: "LEFT_NS WHOLE_MS NOW_NS BOOT_ID" ---------------------------------------- */

void trm_deadline_tell(trm_deadline deadline, uint64_t now_ns)
{
    char text[64 + BOOT_BYTES], boot[BOOT_BYTES];
    unsetenv(TRM_DEADLINE_VARIABLE);
    if (!deadline.end_ns)
        return;
    trm_machine_boot_id(boot, sizeof boot);
    snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %s", left_ns_of(deadline, now_ns),
             deadline.whole_ms, now_ns, boot);
    setenv(TRM_DEADLINE_VARIABLE, text, 1);
}

static trm_deadline deadline_told(uint64_t now_ns)
{
    const char *text = getenv(TRM_DEADLINE_VARIABLE);
    char boot[BOOT_BYTES], its_boot[BOOT_BYTES] = "?";
    uint64_t left_ns, whole_ms, told_ns;
    if (!text ||
        sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64 " %63s", &left_ns, &whole_ms, &told_ns, its_boot) < 3)
        return (trm_deadline){0};
    trm_machine_boot_id(boot, sizeof boot);
    bool shares_clock = strcmp(boot, its_boot) == 0;
    return (trm_deadline){.end_ns = (shares_clock ? told_ns : now_ns) + left_ns, .whole_ms = whole_ms};
}

void trm_deadline_take(trm_options *options, uint64_t wall_ms, uint64_t now_ns)
{
    trm_deadline found;
    if (trm_launch_token())
        found = deadline_told(now_ns);
    else
        found = deadline_of(find(options->time_left_ms, wall_ms), wall_ms, now_ns);
    if (!found.end_ns)
        return;
    uint64_t left_ns = left_ns_of(found, now_ns);
    options->spec.deadline_ns = now_ns + left_ns;
    options->spec.has_full_time = found.whole_ms && left_ns / TRM_NS_PER_MS >= found.whole_ms / 10 * 9;
}
