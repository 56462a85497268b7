/* See flux.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/flux.h"

#include "runtime/host/ask.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define WAIT_MS 10000u

static bool ask_number(const char *const args[], unsigned long *out)
{
    char answer[32], *end;
    if (!trm_ask((char *const *)(uintptr_t)args, WAIT_MS, answer, sizeof answer) ||
        !isdigit((unsigned char)answer[0]))
        return false;
    *out = strtoul(answer, &end, 10);
    return *end == '\n';
}

bool trm_flux_is_parent(void)
{
    return getenv("FLUX_JOB_ID") != NULL;
}

bool trm_flux_taskmap(const char *question, unsigned long about, unsigned long *out)
{
    char option[64];
    snprintf(option, sizeof option, "--%s=%lu", question, about);
    const char *const args[] = {"flux", "job", "taskmap", option, getenv("FLUX_JOB_ID"), NULL};
    return trm_flux_is_parent() && ask_number(args, out);
}

uint64_t trm_flux_time_left_ms(void)
{
    static const char *const args[] = {"flux", "job", "timeleft", NULL};
    unsigned long seconds;
    if (!getenv("FLUX_URI") && !trm_flux_is_parent())
        return 0;
    return ask_number(args, &seconds) && seconds < UINT_MAX ? seconds * 1000ull : 0;
}

unsigned long trm_flux_hosts(void)
{
    static const char *const args[] = {"flux", "getattr", "size", NULL};
    unsigned long brokers;
    return getenv("FLUX_URI") && ask_number(args, &brokers) ? brokers : 0;
}
