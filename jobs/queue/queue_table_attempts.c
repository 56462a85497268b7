/* What the table remembers of attempts: each command's history, and each submission's bad hosts. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_table_self.h"

#include "jobs/queue/queue_fields.h"
#include "runtime/base/crc32c.h"

#include <stdlib.h>

/* A history is stored as one number. Each count stops at the most that its bits hold. */
enum { ATTEMPTS_BITS = 17, INTERRUPTIONS_BITS = 17, DEATHS_BITS = 8, SECONDS_BITS = 21 };

static uint64_t push_bits(uint64_t packed, uint32_t value, unsigned bits)
{
    uint32_t most = (1u << bits) - 1;
    return packed << bits | (value < most ? value : most);
}

static uint32_t pop_bits(uint64_t *packed, unsigned bits)
{
    uint32_t value = *packed & ((1u << bits) - 1);
    *packed >>= bits;
    return value;
}

trm_queue_history trm_queue_history_of(const trm_queue_submission *self, uint32_t position)
{
    uint64_t packed = trm_int_map_get(&self->histories, position + 1ull);
    trm_queue_history history = {.is_single = pop_bits(&packed, 1)};
    history.attempts = pop_bits(&packed, ATTEMPTS_BITS);
    history.interruptions = pop_bits(&packed, INTERRUPTIONS_BITS);
    history.deaths = pop_bits(&packed, DEATHS_BITS);
    history.longest_s = pop_bits(&packed, SECONDS_BITS);
    return history;
}

void trm_queue_table_set_history(trm_queue_table *self, trm_queue_submission *of, uint32_t position,
                                 trm_queue_history history)
{
    uint64_t packed = push_bits(0, history.longest_s, SECONDS_BITS);
    packed = push_bits(packed, history.deaths, DEATHS_BITS);
    packed = push_bits(packed, history.interruptions, INTERRUPTIONS_BITS);
    packed = push_bits(packed, history.attempts, ATTEMPTS_BITS);
    packed = push_bits(packed, history.is_single, 1);
    if (packed)
        self->is_broken |= !trm_int_map_put(&of->histories, position + 1ull, packed);
    else
        trm_int_map_remove(&of->histories, position + 1ull);
}

trm_queue_history trm_queue_history_after(trm_queue_history history, const trm_queue_result *attempt)
{
    if (attempt->cause < TRM_CAUSE_FAILED)
        return history;
    history.attempts++;
    if (attempt->attempt > history.attempts) /* its executor has retried it */
        history.attempts = attempt->attempt;
    if (attempt->cause == TRM_CAUSE_FAILED)
        return history;
    history.interruptions++;
    history.deaths += attempt->cause == TRM_CAUSE_DIED;
    if (attempt->took_us / 1000000 > history.longest_s)
        history.longest_s = (uint32_t)(attempt->took_us / 1000000);
    return history;
}

/* ---- Bad hosts ---- */

uint32_t trm_queue_host_key(const char *host)
{
    return trm_crc32c(0, host, strnlen(host, sizeof((trm_queue_result){0}).host - 1)) | 1;
}

/* Also drops the hosts of allocations that have left. */
static void drop_host(const trm_queue_table *self, trm_queue_submission *of, trm_queue_bad_host host)
{
    trm_queue_bad_host *all = of->bad_hosts.at;
    size_t kept = 0;
    for (size_t i = 0; i < of->bad_hosts.count; i++) {
        bool is_same = all[i].allocation == host.allocation && all[i].host == host.host;
        if (!is_same && trm_queue_table_allocation(self, all[i].allocation))
            all[kept++] = all[i];
    }
    of->bad_hosts.count = kept;
}

static void add_host(trm_queue_table *self, trm_queue_submission *of, trm_queue_bad_host host)
{
    if (of->bad_hosts.count < TRM_QUEUE_BAD_HOSTS_MAX)
        TRM_PUSH(&of->bad_hosts, host);
    self->is_broken |= of->bad_hosts.failed;
}

void trm_queue_table_note(trm_queue_table *self, trm_queue_submission *of, uint64_t allocation,
                          const trm_queue_result *outcome)
{
    uint32_t position = trm_queue_ref_position(outcome->ref);
    trm_queue_history history = {0};
    if (outcome->cause)
        history = trm_queue_history_after(trm_queue_history_of(of, position), outcome);
    trm_queue_table_set_history(self, of, position, history);
    bool blames = outcome->cause == TRM_CAUSE_UNFIT || outcome->cause == TRM_CAUSE_FAILED;
    bool clears = of->bad_hosts.count && !outcome->cause && trm_queue_succeeded(outcome);
    if (!blames && !clears)
        return;
    trm_queue_bad_host host = {allocation, trm_queue_host_key(outcome->host),
                               outcome->cause == TRM_CAUSE_UNFIT};
    drop_host(self, of, host);
    if (blames)
        add_host(self, of, host);
}

/* ---- The snapshot ---- */

static void put_submission(const trm_queue_submission *of, trm_writer *out)
{
    const trm_queue_bad_host *bad = of->bad_hosts.at;
    size_t hosts = of->bad_hosts.count;
    if (!of->terms.starts_max && !hosts && !of->histories.count)
        return;
    trm_put_varint(out, of->is.id);
    trm_put_varint(out, of->terms.starts_max);
    trm_put_varint(out, hosts);
    for (size_t i = 0; i < hosts; i++) {
        trm_put_u64(out, bad[i].allocation);
        trm_put_u32(out, bad[i].host);
        trm_put_varint(out, bad[i].is_unfit);
    }
    trm_int_pair *all = trm_int_map_sorted(&of->histories);
    out->failed |= !all;
    for (size_t i = 0; all && i < of->histories.count; i++) {
        trm_put_varint(out, all[i].key);
        trm_put_varint(out, all[i].value);
    }
    trm_put_varint(out, 0);
    free(all);
}

void trm_queue_table_put_attempts(const trm_queue_table *self, trm_writer *out)
{
    trm_writer field = {0};
    trm_int_pair *all = trm_int_map_sorted(&self->submissions);
    for (size_t i = 0; all && i < self->submissions.count; i++)
        put_submission((const trm_queue_submission *)(uintptr_t)all[i].value, &field);
    trm_queue_field_put_bytes(out, TRM_SNAPSHOT_TAG_ATTEMPTS, trm_queue_bytes(&field));
    out->failed |= !all || !trm_writer_ok(&field);
    trm_writer_close(&field);
    free(all);
}

static bool get_submission(trm_queue_table *self, trm_queue_submission *of, trm_reader *in)
{
    of->terms.starts_max = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    for (uint64_t left = trm_get_varint_max(in, TRM_QUEUE_BAD_HOSTS_MAX); left; left--) {
        trm_queue_bad_host host = {.allocation = trm_get_u64(in)};
        host.host = trm_get_u32(in);
        host.is_unfit = trm_get_varint_max(in, 1);
        add_host(self, of, host);
    }
    for (uint32_t key; (key = (uint32_t)trm_get_varint_max(in, of->is.commands));) {
        uint64_t packed = trm_get_varint(in);
        if (!packed || trm_int_map_get(&of->histories, key) || !trm_int_map_put(&of->histories, key, packed))
            return false;
        if (!trm_queue_history_of(of, key - 1).is_single)
            continue;
        trm_queue_range *range = trm_queue_table_range(of, key - 1);
        if (key > range->next || trm_int_map_get(&self->holders, trm_queue_ref_of(of->is.id, key - 1)))
            return false;
        range->singles++;
    }
    return trm_reader_ok(in);
}

bool trm_queue_table_get_attempts(trm_queue_table *self, trm_reader in)
{
    for (uint64_t id; trm_queue_number_next(&id, &in);) {
        trm_queue_submission *of = trm_queue_table_find(self, id);
        if (!of || !get_submission(self, of, &in))
            return false;
    }
    return trm_reader_ok(&in);
}
