/* See campaign_election.h. */
#include "cli/run/campaign_election.h"

void trm_campaign_election_begin(trm_campaign_election *self, uint32_t before)
{
    self->working = self->starting = self->silent = (trm_campaign_candidate){};
    self->before = before;
    self->last_owner = 0;
}

/* A launch that has not decided may well become the owner. */
void trm_campaign_election_note(trm_campaign_election *self, const trm_listed_launch *launch)
{
    const trm_launch_about *about = &launch->about;
    if (about->number >= self->before || about->output != self->output || about->role == TRM_ROLE_HELPER)
        return;
    if (about->role == TRM_ROLE_OWNER && about->number > self->last_owner)
        self->last_owner = about->number;
    if (!launch->is_live && !launch->is_silent)
        return;
    uint64_t sign_ms = launch->claims.wall_ms ? launch->claims.wall_ms : about->wall_ms;
    trm_campaign_candidate *best = launch->claims.wall_ms ? &self->working : &self->starting;
    if (launch->is_silent || trm_int_map_get(&self->fallen_silent, about->number) == sign_ms + 1)
        best = &self->silent;
    if (about->number > best->about.number)
        *best = (trm_campaign_candidate){*about, sign_ms};
}

/* Returns for how long the owner has given no sign, which a clock that is ahead cannot hide. */
static uint64_t watch_owner(trm_campaign_election *self, uint64_t now_ms)
{
    if (self->watched.about.number != self->owner.about.number ||
        self->watched.sign_ms != self->owner.sign_ms)
        self->watched_since_ms = now_ms;
    self->watched = self->owner;
    return now_ms - self->watched_since_ms;
}

static trm_owner_verdict judge(trm_campaign_election *self, bool is_locked, uint64_t now_ms)
{
    bool is_working = self->working.about.number;
    bool is_starting =
        !is_working && self->starting.about.number && self->starting.about.number >= self->last_owner;
    self->owner = is_working ? self->working : is_starting ? self->starting : self->silent;
    self->is_silent = !is_working && !is_starting;
    if (!self->owner.about.number)
        self->owner = self->starting; /* a later owner has passed it over, but it may have the lock */
    if (!self->owner.about.number)
        return TRM_OWNER_LOST;
    uint64_t watched_ms = watch_owner(self, now_ms), start_ms = TRM_LATE_START_MS;
    if (self->owner.about.number < self->helped_as)
        start_ms = is_locked ? TRM_LAUNCH_SILENT_MS : TRM_OUTRUN_MS;
    if (!self->is_silent && watched_ms >= (is_working ? TRM_LAUNCH_SILENT_MS : start_ms))
        trm_int_map_put(&self->fallen_silent, self->owner.about.number, self->owner.sign_ms + 1);
    return trm_owner_judge((trm_owner_signs){.phase = is_starting ? TRM_OWNER_STARTING : TRM_OWNER_WORKING,
                                             .is_locked = is_locked || is_working});
}

/* A candidate that has fallen silent gives way to the others at the next look. */
bool trm_campaign_election_end(trm_campaign_election *self, bool is_locked, uint64_t now_ms)
{
    self->verdict = judge(self, is_locked, now_ms);
    return self->verdict != TRM_OWNER_LOST;
}

void trm_campaign_election_close(trm_campaign_election *self)
{
    trm_int_map_close(&self->fallen_silent);
}
