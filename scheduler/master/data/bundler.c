/* See bundler.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/data/bundler.h"

#define GATHER_MS 100u
#define WAITING_BYTES_MAX (32u << 20)

void trm_bundler_close(trm_bundler *self)
{
    if (self->filling)
        self->filling->work.destroy(&self->filling->work);
    if (self->writing)
        trm_work_detach(&self->writing->work);
}

trm_bundle_work *trm_bundler_room(trm_bundler *self)
{
    if (self->filling)
        return self->filling->bytes.len < WAITING_BYTES_MAX ? self->filling : NULL;
    self->due_ns = trm_turn_in(self->turn, GATHER_MS);
    self->filling = trm_bundle_append_create(self->turn->config->fs, self->turn->config->spec->state_dir);
    return self->filling;
}

static void start(trm_bundler *self)
{
    if (!self->bundle) /* a later master's numbers are higher */
        self->bundle = (uint64_t)self->turn->table->masters << 32;
    self->writing = self->filling;
    self->filling = NULL;
    self->writing->bundle = self->bundle;
    trm_background_submit(self->turn->config->background, &self->writing->work);
}

trm_bundle_work *trm_bundler_step(trm_bundler *self, bool expects_more, uint64_t *wake_ns)
{
    if (self->filling && !self->writing) {
        bool is_large = self->filling->bytes.len >= WAITING_BYTES_MAX / 4;
        if (!expects_more || is_large || self->turn->now_ns >= self->due_ns)
            start(self);
        else
            trm_wake_at(wake_ns, self->due_ns);
    }
    trm_bundle_work *done = self->writing;
    if (!done || !trm_work_is_done(&done->work))
        return NULL;
    self->writing = NULL;
    self->bundle += done->status != TRM_OK;
    return done;
}
