#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_limits.h"

#include "runtime/os/process_memory.h"

#include <inttypes.h>
#include <stdio.h>

static_assert(RLIM_INFINITY == UINT64_MAX, "no limit is the highest one");

enum { STACK = 0 }; /* its place in `kinds` */

/* Those that Slurm passes on, with the letters and units of bash's ulimit. */
static const struct {
    int resource;
    unsigned unit;
    char letter;
    bool is_chosen; /* by users. The others differ between hosts anyway, so `higher` gives no warning */
} kinds[TRM_QUEUE_LIMITS] = {{RLIMIT_STACK, 1024, 's', true},    {RLIMIT_NOFILE, 1, 'n', true},
                             {RLIMIT_MEMLOCK, 1024, 'l', false}, {RLIMIT_AS, 1024, 'v', false},
                             {RLIMIT_DATA, 1024, 'd', false},    {RLIMIT_CPU, 1, 't', false},
                             {RLIMIT_FSIZE, 1024, 'f', false},   {RLIMIT_CORE, 1024, 'c', false},
                             {RLIMIT_NPROC, 1, 'u', false},      {RLIMIT_RSS, 1024, 'm', false}};

bool trm_queue_limits_capture(trm_queue_limits *self, const char *rule)
{
    if (!rule)
        self->rule = TRM_LIMITS_UNSTATED;
    else if (strcmp(rule, "higher") == 0)
        self->rule = TRM_LIMITS_HIGHER;
    else if (strcmp(rule, "submit") == 0)
        self->rule = TRM_LIMITS_SUBMIT;
    else if (strcmp(rule, "serve") == 0)
        self->rule = TRM_LIMITS_SERVE;
    else
        return false;
    for (unsigned i = 0; i < TRM_QUEUE_LIMITS; i++)
        self->soft[i] = trm_process_limit(kinds[i].resource);
    return true;
}

void trm_queue_limits_encode(const trm_queue_limits *self, trm_writer *out)
{
    trm_put_u8(out, (uint8_t)self->rule);
    trm_put_u8(out, TRM_QUEUE_LIMITS);
    for (unsigned i = 0; i < TRM_QUEUE_LIMITS; i++)
        trm_put_varint(out, self->soft[i] + 1);
}

void trm_queue_limits_decode(trm_queue_limits *self, trm_reader *in)
{
    self->rule = (trm_limits_rule)trm_get_u8(in);
    unsigned count = trm_get_u8(in);
    if (self->rule > TRM_LIMITS_UNSTATED || count < TRM_QUEUE_LIMITS)
        trm_reader_fail(in);
    for (unsigned i = 0; i < count; i++) {
        uint64_t soft = trm_get_varint(in) - 1;
        if (i < TRM_QUEUE_LIMITS)
            self->soft[i] = soft;
    }
}

static void note_shortfall(trm_granted_limits *out, unsigned kind, uint64_t wanted, uint64_t hard)
{
    char value[24] = "unlimited";
    if (wanted != UINT64_MAX)
        snprintf(value, sizeof value, "%" PRIu64, wanted / kinds[kind].unit);
    snprintf(out->shortfall, sizeof out->shortfall, "ulimit -%c %s, but the allocation allows only %" PRIu64,
             kinds[kind].letter, value, hard / kinds[kind].unit);
}

void trm_queue_limits_grant(const trm_queue_limits *self, trm_granted_limits *out, bool has_memory)
{
    bool is_exact = self->rule == TRM_LIMITS_SUBMIT;
    memset(out, 0, sizeof *out);
    if (self->rule == TRM_LIMITS_UNSTATED) {
        out->lacks_stack = self->soft[STACK] > trm_process_limit(kinds[STACK].resource);
        return;
    }
    for (unsigned i = 0; i < TRM_QUEUE_LIMITS && self->rule != TRM_LIMITS_SERVE; i++) {
        struct rlimit own;
        uint64_t wanted = self->soft[i];
        if ((has_memory && kinds[i].resource == RLIMIT_DATA) || getrlimit(kinds[i].resource, &own) != 0)
            continue;
        if (wanted > own.rlim_max && !out->shortfall[0] && (is_exact || kinds[i].is_chosen))
            note_shortfall(out, i, wanted, own.rlim_max);
        if (wanted > own.rlim_max)
            wanted = own.rlim_max;
        if (wanted > own.rlim_cur || (is_exact && wanted < own.rlim_cur))
            out->changed[out->count++] = (program_limit){kinds[i].resource, {wanted, own.rlim_max}};
    }
}
