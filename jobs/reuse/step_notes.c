/* See step_notes.h. */
#include "jobs/reuse/step_notes.h"

#include "jobs/reuse/uses.h"
#include "runtime/base/min_max.h"

typedef struct hiders {
    unsigned count;
    uint64_t last_ns;
} hiders;

uint64_t trm_step_key(const char *name, uint32_t step, unsigned tag)
{
    return (trm_hash_text((trm_hash){step, 4}, trm_use_file_name(name)).low | 1) + 2ull * tag;
}

static const trm_created_names *read_once(trm_created_names *self, const trm_spec *spec, const char *kind)
{
    if (self->spec)
        return self;
    *self = (trm_created_names){.spec = spec, .kind = kind};
    trm_created_names_update(self);
    return self;
}

static hiders find_hiders(const trm_created_names *hidden, const char *name, uint32_t step)
{
    hiders found = {};
    uint64_t key = trm_step_key(name, step, 0);
    for (unsigned tag = 0; tag < TRM_STEP_CASE_TAGS; tag++) {
        uint64_t hidden_ns = trm_created_names_time(hidden, key + 2ull * tag);
        found.count += hidden_ns > 0;
        found.last_ns = trm_larger(found.last_ns, hidden_ns);
    }
    return found;
}

static uint64_t find_handing_ns(trm_step_notes *self, const trm_spec *spec, const char *name, uint32_t step)
{
    return trm_created_names_time(read_once(&self->handed, spec, TRM_NOTES_HANDED),
                                  trm_step_key(name, step, TRM_STEP_TAG_HANDED));
}

static bool has_note(const trm_step_notes *self, const char *name, uint32_t step, unsigned tag)
{
    return trm_created_names_have(&self->hidden, trm_step_key(name, step, tag));
}

trm_hiding trm_step_notes_find_hiding(trm_step_notes *self, const trm_spec *spec, const char *name,
                                      uint32_t steps)
{
    if (!steps || !read_once(&self->hidden, spec, TRM_NOTES_HIDDEN)->keys.count)
        return (trm_hiding){};
    if (!has_note(self, name, TRM_STEP_ANY, TRM_STEP_TAG_HIDDEN))
        return (trm_hiding){};
    for (uint32_t step = steps; step-- > 0;) {
        hiders cases = {};
        uint64_t handed_ns = find_handing_ns(self, spec, name, step);
        if (has_note(self, name, step, TRM_STEP_TAG_HIDDEN))
            cases = find_hiders(&self->hidden, name, step);
        if (handed_ns > cases.last_ns)
            break;
        if (!cases.count)
            continue;
        bool has_others = handed_ns || has_note(self, TRM_STEP_ANY_NAME, step, TRM_STEP_TAG_SEVERAL);
        return (trm_hiding){.is_hidden = true,
                            .is_of_one_case = cases.count == 1 && has_others,
                            .is_made = has_note(self, name, step, TRM_STEP_TAG_MADE)};
    }
    return (trm_hiding){};
}

bool trm_step_notes_has_handing(trm_step_notes *self, const trm_spec *spec, const char *name, uint32_t steps)
{
    for (uint32_t step = steps; step-- > 0;)
        if (find_handing_ns(self, spec, name, step))
            return true;
    return false;
}

void trm_step_notes_update(trm_step_notes *self)
{
    if (self->handed.spec)
        trm_created_names_update(&self->handed);
    if (self->hidden.spec)
        trm_created_names_update(&self->hidden);
}

void trm_step_notes_close(trm_step_notes *self)
{
    trm_created_names_close(&self->handed);
    trm_created_names_close(&self->hidden);
    *self = (trm_step_notes){};
}
