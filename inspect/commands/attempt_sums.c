#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/attempt_sums.h"

#define MEASURED_MS_MIN 1000u

static void add_request(trm_attempt_sums *self, uint64_t id, trm_reader groups)
{
    trm_queue_group group;
    if (trm_queue_group_next(&group, &groups) && !trm_reader_left(&groups))
        self->usage[id % TRM_USAGES_MAX] = (trm_usage){.id = id, .asked = group.needs};
}

static void add_success(trm_attempt_sums *self, const trm_queue_result *result)
{
    uint64_t id = trm_queue_ref_id(result->ref), took_ms = result->took_us / 1000;
    trm_usage *usage = &self->usage[id % TRM_USAGES_MAX];
    if (usage->id != id || !result->peak_kib)
        return;
    if (result->peak_kib > usage->peak_kib)
        usage->peak_kib = result->peak_kib;
    if (took_ms < MEASURED_MS_MIN)
        return;
    usage->took_ms += took_ms;
    double cores = (double)result->cpu_ms / (double)took_ms;
    if (cores > usage->cores)
        usage->cores = cores;
}

/* Commands that are interrupted together must not keep replacing each other. */
static void add_interruption(trm_attempt_sums *self, uint64_t key, const trm_queue_result *attempt)
{
    trm_interrupted *one = &self->interrupted[key % TRM_INTERRUPTED_MAX];
    bool is_rival = one->times && trm_queue_ref_id(one->ref) == trm_queue_ref_id(attempt->ref);
    if (one->key != key && is_rival)
        return;
    if (one->key != key)
        *one = (trm_interrupted){.key = key};
    one->times++;
    one->ref = attempt->ref;
    one->number = attempt->number;
    one->cause = attempt->cause;
    if (attempt->took_us / 1000 > one->longest_ms)
        one->longest_ms = attempt->took_us / 1000;
}

static trm_unfit_host *place_of_host(trm_attempt_sums *self, const char *name)
{
    trm_unfit_host *oldest = self->unfit;
    for (trm_unfit_host *host = self->unfit; host < self->unfit + TRM_UNFIT_HOSTS_MAX; host++) {
        if (strcmp(host->name, name) == 0)
            return host;
        if (host->wall_ms < oldest->wall_ms)
            oldest = host;
    }
    oldest->times = 0;
    return oldest;
}

static void add_unfit(trm_attempt_sums *self, const trm_queue_result *attempt, uint64_t wall_ms)
{
    trm_unfit_host *host = place_of_host(self, attempt->host);
    memcpy(host->name, attempt->host, sizeof host->name);
    host->times++;
    host->id = trm_queue_ref_id(attempt->ref);
    host->wall_ms = wall_ms;
}

void trm_attempt_sums_add(trm_attempt_sums *self, uint64_t number, const trm_queue_entry *entry, bool is_farm)
{
    trm_reader attempts = entry->attempts, results = entry->results;
    trm_queue_result one;
    if (entry->request.terms.list)
        add_request(self, number, entry->request.groups);
    while (trm_queue_result_next(&one, &attempts)) {
        uint64_t key = is_farm ? one.key.half[0] : one.ref;
        if (one.cause == TRM_CAUSE_UNFIT)
            add_unfit(self, &one, entry->wall_ms);
        else if (one.cause >= TRM_CAUSE_CANCELLED && one.began_ms && key)
            add_interruption(self, key, &one);
    }
    while (trm_queue_result_next(&one, &results)) {
        uint64_t key = is_farm ? one.key.half[0] : one.ref;
        if (self->interrupted[key % TRM_INTERRUPTED_MAX].key == key)
            self->interrupted[key % TRM_INTERRUPTED_MAX] = (trm_interrupted){0};
        if (trm_queue_succeeded(&one))
            add_success(self, &one);
    }
}
