/* See step_notes.h. */
#include "jobs/reuse/step_notes.h"

#include "jobs/reuse/uses.h"
#include "runtime/base/min_max.h"

typedef struct hiders {
    unsigned count;
    uint64_t last_ns;
} hiders;

uint64_t trm_step_key(const char *name, uint32_t job, unsigned tag)
{
    return (trm_hash_text((trm_hash){job, 4}, trm_use_file_name(name)).low | 1) + 2ull * tag;
}

static const trm_created_names *read_once(trm_created_names *self, const trm_spec *spec, const char *kind)
{
    if (self->spec)
        return self;
    *self = (trm_created_names){.spec = spec, .kind = kind};
    trm_created_names_update(self);
    return self;
}

static hiders find_hiders(const trm_created_names *hidden, const char *name, uint32_t job)
{
    hiders found = {};
    uint64_t key = trm_step_key(name, job, 0);
    for (unsigned tag = 0; tag < TRM_STEP_CASE_TAGS; tag++) {
        uint64_t hidden_ns = trm_created_names_time(hidden, key + 2ull * tag);
        found.count += hidden_ns > 0;
        found.last_ns = trm_larger(found.last_ns, hidden_ns);
    }
    return found;
}

static uint64_t find_handing_ns(trm_step_notes *self, const trm_spec *spec, const char *name, uint32_t job)
{
    return trm_created_names_time(read_once(&self->handed, spec, TRM_NOTES_HANDED),
                                  trm_step_key(name, job, TRM_STEP_TAG_HANDED));
}

trm_hiding trm_step_notes_find_hiding(trm_step_notes *self, const trm_spec *spec, const char *name,
                                      uint32_t jobs)
{
    trm_hiding found = {};
    for (uint32_t job = 0; job < jobs && read_once(&self->hidden, spec, TRM_NOTES_HIDDEN)->keys.count;
         job++) {
        hiders cases = find_hiders(&self->hidden, name, job);
        if (!cases.count && !found.is_hidden)
            continue;
        uint64_t handed_ns = find_handing_ns(self, spec, name, job);
        if (handed_ns > cases.last_ns) {
            found = (trm_hiding){};
            continue;
        }
        uint64_t several = trm_step_key(TRM_STEP_ANY_NAME, job, TRM_STEP_TAG_SEVERAL);
        bool has_others = handed_ns || trm_created_names_have(&self->hidden, several);
        found.is_hidden = true;
        found.is_of_one_case |= cases.count == 1 && has_others;
        found.is_made |= trm_created_names_have(&self->hidden, trm_step_key(name, job, TRM_STEP_TAG_MADE));
    }
    return found;
}

bool trm_step_notes_has_handing(trm_step_notes *self, const trm_spec *spec, const char *name, uint32_t first,
                                uint32_t end)
{
    for (uint32_t step = end; step > first; step--)
        if (find_handing_ns(self, spec, name, step - 1))
            return true;
    return false;
}

void trm_step_notes_close(trm_step_notes *self)
{
    trm_created_names_close(&self->handed);
    trm_created_names_close(&self->hidden);
    *self = (trm_step_notes){};
}
