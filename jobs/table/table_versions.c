/* The version of each task's output that counts: its checksum, and the task's share of the totals.
 * table_repeats.c decides on them.
 *
 * A forgotten stage keeps only the sum of its checksums. If it is computed again, that sum stays until the
 * last of its tasks has a checksum.
 *
 * In a snapshot:
 *     per stage, u8 flags · with HAS_PAST, u32 that sum · with HAS_CHECKSUMS, u32 per task
 *     varint shares, each as varint task · totals, by ascending task */
#include "jobs/table/table_self.h"

#include "runtime/base/sparse_array.h"

#include <assert.h>
#include <stdlib.h>

enum { HAS_CHECKSUMS = 1, HAS_PAST = 2, HAS_CHANGED = 4, FLAGS = 7 };

/* ---- Checksums ---- */

uint32_t trm_table_checksum(const trm_table_job *job, uint32_t stage, uint32_t task)
{
    return job->stage[stage].versions.known ? job->checksum[task] : 0;
}

uint32_t trm_table_checksum_with(const trm_table_job *job, uint32_t stage, uint32_t task, uint32_t checksum)
{
    uint32_t sum = 0;
    for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end; i++)
        sum = trm_versions_add(sum, i, i == task ? checksum : trm_table_checksum(job, stage, i));
    return sum | TRM_CHECKSUM_MARK;
}

bool trm_table_set_checksum(trm_table_job *job, uint32_t stage, uint32_t task, uint32_t checksum)
{
    trm_table_versions *versions = &job->stage[stage].versions;
    assert(checksum);
    if (!trm_sparse_array_grow((void **)&job->checksum, job->stages.at[stage].end, sizeof *job->checksum))
        return false;
    versions->known += !job->checksum[task];
    job->checksum[task] = checksum;
    if (versions->known == job->stage[stage].tasks)
        versions->past = 0;
    return true;
}

/* ---- Shares of the totals ---- */

typedef struct share {
    uint32_t len;
    uint8_t bytes[]; /* as trm_totals_encode writes them */
} share;

static share *share_at(uint64_t address)
{
    return (share *)(uintptr_t)address;
}

static void drop_share(trm_table_job *job, uint32_t task)
{
    free(share_at(trm_int_map_get(&job->shares, task + 1ull)));
    trm_int_map_remove(&job->shares, task + 1ull);
}

bool trm_table_keep_share(trm_table_job *job, uint32_t task, const uint8_t *totals, uint32_t len)
{
    drop_share(job, task);
    if (!len)
        return true;
    share *made = malloc(sizeof *made + len);
    if (!made)
        return false;
    made->len = len;
    memcpy(made->bytes, totals, len);
    if (trm_int_map_put(&job->shares, task + 1ull, (uintptr_t)made))
        return true;
    free(made);
    return false;
}

void trm_table_take_back_share(trm_table_job *job, uint32_t stage, uint32_t task)
{
    const share *its = share_at(trm_int_map_get(&job->shares, task + 1ull));
    uint32_t call = job->stages.at[stage].call;
    trm_exact_total *totals = call == TRM_CALL_NONE ? job->totals : job->added[call - 1];
    trm_exact_total added[TRM_TOTALS_MAX];
    trm_reader in;
    if (!its)
        return;
    assert(totals);
    memset(added, 0, job->identity.totals * sizeof *added);
    trm_reader_init(&in, its->bytes, its->len);
    trm_totals_decode(added, job->identity.totals, &in);
    for (uint32_t i = 0; i < job->identity.totals; i++)
        trm_total_subtract(&totals[i], &added[i]);
    drop_share(job, task);
}

/* ---- Forgetting ---- */

void trm_table_versions_forget(trm_table_job *job, uint32_t stage)
{
    const trm_stage *at = &job->stages.at[stage];
    trm_table_versions *versions = &job->stage[stage].versions;
    if (!versions->known)
        return;
    if (versions->known == job->stage[stage].tasks)
        versions->past = trm_table_checksum_with(job, stage, at->end, 0);
    versions->known = 0;
    trm_sparse_array_clear(job->checksum, at->begin, at->end, sizeof *job->checksum);
    for (uint32_t task = at->begin; job->shares.count && task < at->end; task++)
        drop_share(job, task);
}

void trm_table_versions_close(trm_table_job *job)
{
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&job->shares, &at, &pair);)
        free(share_at(pair.value));
    trm_int_map_close(&job->shares);
    trm_sparse_array_free(job->checksum);
}

/* ---- Snapshots ---- */

static void stage_encode(const trm_table_job *job, uint32_t stage, trm_writer *out)
{
    const trm_table_versions *versions = &job->stage[stage].versions;
    unsigned flags = versions->known ? HAS_CHECKSUMS : 0;
    flags |= versions->past ? HAS_PAST : 0;
    flags |= versions->has_changed ? HAS_CHANGED : 0;
    trm_put_u8(out, (uint8_t)flags);
    if (versions->past)
        trm_put_u32(out, versions->past);
    for (uint32_t i = job->stages.at[stage].begin; versions->known && i < job->stages.at[stage].end; i++)
        trm_put_u32(out, job->checksum[i]);
}

void trm_table_versions_encode(const trm_table_job *job, trm_writer *out)
{
    for (uint32_t stage = 0; stage < job->stages.count; stage++)
        stage_encode(job, stage, out);
    trm_put_varint(out, job->shares.count);
    if (!job->shares.count)
        return;
    trm_int_pair *sorted = trm_int_map_sorted(&job->shares);
    if (!sorted) {
        out->failed = true;
        return;
    }
    for (size_t i = 0; i < job->shares.count; i++) {
        const share *its = share_at(sorted[i].value);
        trm_put_varint(out, sorted[i].key - 1);
        trm_put_bytes(out, its->bytes, its->len);
    }
    free(sorted);
}

static trm_status stage_decode(trm_table_job *job, uint32_t stage, trm_reader *in)
{
    const trm_stage *at = &job->stages.at[stage];
    trm_table_versions *versions = &job->stage[stage].versions;
    uint64_t flags = trm_get_varint_max(in, FLAGS);
    versions->has_changed = flags & HAS_CHANGED;
    versions->past = flags & HAS_PAST ? trm_get_u32(in) : 0;
    for (uint32_t i = at->begin; flags & HAS_CHECKSUMS && i < at->end && trm_reader_ok(in); i++) {
        uint32_t checksum = trm_get_u32(in);
        if (checksum && !trm_table_set_checksum(job, stage, i, checksum))
            return TRM_ENOMEM;
    }
    return trm_reader_ok(in) ? TRM_OK : TRM_ECORRUPT;
}

trm_status trm_table_versions_decode(trm_table_job *job, trm_reader *in)
{
    for (uint32_t stage = 0; stage < job->stages.count; stage++) {
        trm_status status = stage_decode(job, stage, in);
        if (status != TRM_OK)
            return status;
    }
    uint64_t count = trm_get_varint_max(in, job->tasks);
    for (uint32_t first = 0, len; count > 0; count--) {
        uint32_t task = (uint32_t)trm_get_varint_max(in, job->tasks - 1);
        const uint8_t *totals = trm_totals_get(&len, in);
        if (!trm_reader_ok(in) || task < first)
            return TRM_ECORRUPT;
        if (!trm_table_keep_share(job, task, totals, len))
            return TRM_ENOMEM;
        first = task + 1;
    }
    return TRM_OK;
}

/* Each stage of maps that is not forgotten has u8 flags and, if bit 0 is set, two varints and a u32 per task.
 */
void trm_table_skip_digests(const trm_table_job *job, trm_reader *in)
{
    for (uint32_t stage = 0; stage < job->stages.count; stage++) {
        if (job->stages.at[stage].kind != TRM_STAGE_MAP || job->stage[stage].is_forgotten)
            continue;
        if (!(trm_get_u8(in) & 1))
            continue;
        trm_get_varint(in);
        trm_get_varint(in);
        for (uint32_t i = 0; i < job->stage[stage].tasks && trm_reader_ok(in); i++)
            trm_get_u32(in);
    }
}
