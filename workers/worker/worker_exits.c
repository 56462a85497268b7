/* The rank's part in running the kernel's exit handlers (scheduler/master/ending/retirement.h). */
#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "workers/worker/worker_self.h"

static bool have_exited(trm_worker *self)
{
    if (!self->pool || !self->metadata.has_user_code)
        return true;
    return trm_pool_retire(self->pool, &self->exits.trouble);
}

bool worker_exits_step(trm_worker *self)
{
    if (!self->exits.is_asked || !have_exited(self))
        return false;
    trm_put_string(trm_sender_begin(&self->sender, TRM_WIRE_RETIRED), self->exits.trouble.text);
    self->exits.is_asked = false; /* the master asks again if this is lost */
    if (trm_sender_send(&self->sender, self->master) == TRM_OK)
        self->exits.is_told = true;
    return true;
}

bool worker_exits_are_over(trm_worker *self, uint64_t now_ns)
{
    if (self->exits.is_told)
        return true;
    if (!self->exits.due_ns)
        self->exits.due_ns = now_ns + TRM_SAVE_STOP_MS * TRM_NS_PER_MS;
    if (!have_exited(self)) {
        if (now_ns < self->exits.due_ns)
            return false;
        trm_err_set(&self->exits.trouble, TRM_ETIMEOUT, "an exit handler did not end within %u s of the stop",
                    TRM_SAVE_STOP_MS / 1000);
    }
    if (self->exits.trouble.text[0])
        trm_warn(TRM_EXIT_ADVICE, self->exits.trouble.text);
    self->exits.is_told = true;
    return true;
}
