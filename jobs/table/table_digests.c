/* Notices that the reduces of a job have read two versions of one map.
 *
 * A map whose run is lost runs again, and a kernel with unseeded random numbers then emits other pairs. The
 * order of the commits does not show who has read which version, because a rank may still have a copy of the
 * old run. So a commit has a digest: a map's covers its pairs, and a reduce's covers the attempts that it has
 * read. The result gets a warning if a map's digest has changed and the reduces' digests differ.
 *
 * In a snapshot, each stage of maps that is not forgotten has:
 *     u8 flags · if it has digests, varint changed task · varint digest of the readers · u32 per task */
#include "jobs/table/table_self.h"

#include "runtime/base/sparse_array.h"

enum { HAS_DIGESTS = 1, HAS_READERS = 2, READERS_DIFFER = 4, FLAGS = 7 };

static bool make_room(trm_table_job *job, uint32_t stage)
{
    return trm_sparse_array_grow((void **)&job->digest, job->stages.at[stage].end, sizeof *job->digest);
}

static bool note_map(trm_table_job *job, uint32_t stage, uint32_t task, uint32_t digest)
{
    trm_table_versions *versions = &job->stage[stage].versions;
    if (!make_room(job, stage))
        return false;
    versions->flags |= HAS_DIGESTS;
    uint32_t before = job->digest[task];
    job->digest[task] = digest;
    if (!before || before == digest)
        return true;
    versions->changed_task = 1 + task;
    if (versions->flags & HAS_READERS && !versions->readers_digest) /* a reduce without input has none */
        versions->flags |= READERS_DIFFER;
    return true;
}

static void note_reader(trm_table *self, trm_table_job *job, uint32_t stage, uint32_t digest)
{
    trm_table_versions *versions = &job->stage[stage].versions;
    if (!(versions->flags & HAS_DIGESTS))
        return;
    versions->flags |= HAS_READERS;
    if (!versions->readers_digest)
        versions->readers_digest = digest;
    if (digest && digest != versions->readers_digest)
        versions->flags |= READERS_DIFFER;
    if (versions->changed_task && versions->flags & READERS_DIFFER)
        trm_warnings_addf(&self->warnings,
                          "map task %u emitted other pairs when it was repeated, and the result mixes both "
                          "versions: seed the generator of random numbers from the record or task->index, "
                          "and emit no times, addresses or padding of structs [changed-map]",
                          trm_stages_number(&job->stages, versions->changed_task - 1));
}

bool trm_table_note_digest(trm_table *self, trm_table_job *job, uint32_t stage, const trm_commit *commit)
{
    const trm_stage *at = &job->stages.at[stage];
    uint32_t digest = commit->output[0].digest;
    if (at->kind == TRM_STAGE_MAP && digest)
        return note_map(job, stage, commit->task, digest);
    if (at->kind == TRM_STAGE_REDUCE)
        for (uint32_t i = 0; i < at->edges; i++)
            note_reader(self, job, at->edge[i].stage, digest);
    return true;
}

void trm_table_digests_forget(trm_table_job *job, uint32_t stage)
{
    const trm_stage *at = &job->stages.at[stage];
    if (job->stage[stage].versions.flags & HAS_DIGESTS)
        trm_sparse_array_clear(job->digest, at->begin, at->end, sizeof *job->digest);
    job->stage[stage].versions = (trm_table_versions){0};
}

static bool is_in_snapshot(const trm_table_job *job, uint32_t stage)
{
    return job->stages.at[stage].kind == TRM_STAGE_MAP && !job->stage[stage].is_forgotten;
}

void trm_table_digests_encode(const trm_table_job *job, trm_writer *out)
{
    for (uint32_t stage = 0; stage < job->stages.count; stage++) {
        const trm_table_versions *versions = &job->stage[stage].versions;
        if (!is_in_snapshot(job, stage))
            continue;
        trm_put_u8(out, versions->flags);
        if (!(versions->flags & HAS_DIGESTS))
            continue;
        trm_put_varint(out, versions->changed_task);
        trm_put_varint(out, versions->readers_digest);
        for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end; i++)
            trm_put_u32(out, job->digest[i]);
    }
}

trm_status trm_table_digests_decode(trm_table_job *job, trm_reader *in)
{
    for (uint32_t stage = 0; stage < job->stages.count; stage++) {
        const trm_stage *at = &job->stages.at[stage];
        trm_table_versions *versions = &job->stage[stage].versions;
        if (!is_in_snapshot(job, stage))
            continue;
        versions->flags = (uint8_t)trm_get_varint_max(in, FLAGS);
        if (!(versions->flags & HAS_DIGESTS))
            continue;
        if (!make_room(job, stage))
            return TRM_ENOMEM;
        versions->changed_task = (uint32_t)trm_get_varint_max(in, at->end);
        versions->readers_digest = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
        for (uint32_t i = at->begin; i < at->end; i++)
            job->digest[i] = trm_get_u32(in);
    }
    return trm_reader_ok(in) ? TRM_OK : TRM_ECORRUPT;
}
