/* See array_uses.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/shared/array_uses.h"

#include <assert.h>

static_assert(TRM_DATA_SETS_MAX + TRM_JOBS_MAX <= 64, "each holder has a bit");

void trm_array_uses_close(trm_array_uses *self)
{
    trm_int_map_close(&self->pinned);
}

static void hold(trm_array_uses *self, uint64_t hash, uint64_t holders)
{
    unsigned at = 0;
    while (at < self->count && self->use[at].hash != hash)
        at++;
    assert(at < sizeof self->use / sizeof *self->use);
    if (at == self->count)
        self->use[self->count++] = (struct trm_array_use){.hash = hash};
    self->use[at].holders |= holders;
}

/* A job that writes files runs only once, so it holds its arrays to the end. */
bool trm_array_uses_note(trm_array_uses *self, const trm_metadata *metadata, uint32_t job,
                         const uint64_t hashes[TRM_CALL_ARRAYS_MAX])
{
    const trm_metadata_job *of = &metadata->job[job];
    uint64_t replaced = UINT64_C(1) << (TRM_DATA_SETS_MAX + job);
    for (uint32_t i = 0; i < of->data_sets; i++)
        replaced |= UINT64_C(1) << of->writes[i];
    for (struct trm_array_use *use = self->use; use < self->use + self->count; use++) {
        if (use->holders & trm_job_data_read(of) && !trm_int_map_put(&self->pinned, use->hash, 1))
            return false;
        use->holders &= ~replaced;
    }
    for (unsigned i = 0; i < TRM_CALL_ARRAYS_MAX; i++)
        if (hashes[i])
            hold(self, hashes[i], replaced);
    return true;
}

uint64_t trm_array_uses_take(trm_array_uses *self)
{
    for (unsigned i = self->count; i-- > 0;) {
        uint64_t hash = self->use[i].hash;
        if (self->use[i].holders)
            continue;
        self->use[i] = self->use[--self->count];
        if (!trm_int_map_get(&self->pinned, hash))
            return hash;
    }
    return 0;
}
