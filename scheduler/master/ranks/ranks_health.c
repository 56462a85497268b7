/* The states of the ranks: joining, exclusion, silence and loss. See ranks.h. */
#include "scheduler/master/ranks/ranks_self.h"

#include "runtime/base/diag.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUSPECTED_MS 1000u        /* five pulses: timeout for a rank reported dead */
#define RESYNC_SILENT_MS 5000u    /* without RESYNC for this long, resend SETUP */
#define RESYNC_GIVEN_UP_MS 20000u /* without RESYNC for this long, exclude the rank */
#define TAKEOVER_MS 500u          /* wait for RESYNCs after a failover */
#define WAKE_MS 50u               /* for a lender to notice that its working rank is gone */
#define LOOK_MS 250u              /* interval between checks for silent ranks */
#define PAUSE_MS 100u             /* pause in orders after a rank refuses one */
#define REFUSALS_MAX 50u          /* consecutive pauses that make a rank unfit */

/* ---- Rank events ------------------------------------------------------------------------------ */

static void tell(trm_ranks *self, uint32_t number, unsigned news, const char *why)
{
    rank *at = &self->at[number];
    if (!at->news)
        self->news[self->news_count++] = number;
    at->news |= (uint8_t)news;
    at->news_why = why;
    if (news & TRM_RANK_STOPPED && self->order[number].lenders)
        trm_wake_at(&self->pulse_ns, trm_turn_in(self->turn, WAKE_MS)); /* its lenders need LEADS */
}

bool trm_ranks_news(trm_ranks *self, uint32_t *number, unsigned *news, const char **why)
{
    if (!self->news_count)
        return false;
    *number = self->news[--self->news_count];
    rank *at = &self->at[*number];
    *news = at->news;
    *why = at->news_why;
    at->news = 0;
    return true;
}

static void note(trm_ranks *self, uint32_t number, const char *what, const char *why)
{
    const trm_rank *at = &self->at[number].is;
    trm_events_rank(
        self->events, what,
        &(trm_event_rank){.rank = number, .executors = at->executors, .pid = at->pid, .host = at->host_name},
        why);
}

void trm_ranks_note_ready(trm_ranks *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (self->at[i].is.state == TRM_RANK_READY)
            note(self, i, "rank_ready", NULL);
}

/* ---- Rank states and exclusion --------------------------------------------------------------- */

/* Updates the sums. Call with `by` = UINT32_MAX (-1) before changing a rank, and with 1 afterwards. */
static void count(trm_ranks *self, const rank *at, uint32_t by)
{
    self->sum.ready += at->is.state == TRM_RANK_READY ? by : 0;
    self->sum.absent += at->is.state == TRM_RANK_ABSENT ? by : 0;
    self->sum.silent += at->is.state == TRM_RANK_SILENT ? by : 0;
    self->sum.waiting += at->is.state == TRM_RANK_READY && at->is.excluded == TRM_RANK_WAITING ? by : 0;
    self->sum.executors += trm_rank_works(&at->is) ? by * at->is.executors : 0;
}

static void change(trm_ranks *self, uint32_t number, trm_rank_state state, trm_rank_exclusion excluded)
{
    rank *at = &self->at[number];
    count(self, at, UINT32_MAX);
    at->is.state = (uint8_t)state;
    at->is.excluded = (uint8_t)excluded;
    count(self, at, 1);
}

static void change_state(trm_ranks *self, uint32_t number, trm_rank_state state)
{
    change(self, number, state, (trm_rank_exclusion)self->at[number].is.excluded);
}

void trm_ranks_use_again(trm_ranks *self, uint32_t number, const char *why)
{
    rank *at = &self->at[number];
    change(self, number, (trm_rank_state)at->is.state, TRM_RANK_IN_USE);
    trm_info("rank %u on %s is in use again: %s", number, trm_ranks_host(self, number), why);
    note(self, number, "rank_back", NULL);
    self->all_want = true;
}

/* Formats the "no usable rank" message, naming a live rank that is mute or blocked if there is one. */
static void say_who_is_stuck(const trm_ranks *self, char *out, size_t out_bytes)
{
    snprintf(out, out_bytes, "no usable rank is left");
    for (uint32_t i = 0; i < self->count; i++) {
        const rank *at = &self->at[i];
        if (at->is.state != TRM_RANK_READY || trm_rank_answers(&at->is))
            continue;
        if (at->is.excluded == TRM_RANK_BLOCKED)
            snprintf(out, out_bytes, "no usable rank is left: rank %u on %s: %s" TRM_IO_TIMEOUT_HINT, i,
                     trm_ranks_host(self, i), at->text ? at->text : "a file system does not answer");
        else
            snprintf(out, out_bytes,
                     "no usable rank is left: rank %u on %s is alive but does not answer requests", i,
                     trm_ranks_host(self, i));
        return;
    }
}

static bool blames_job(const rank *at)
{
    return at->is.state == TRM_RANK_UNFIT && (at->unfit == TRM_EJOB || at->unfit == TRM_EUSAGE);
}

/* Ends the job with the reason of the first unfit rank, preferring one that blames the job itself. */
static void nobody_left(trm_ranks *self)
{
    const rank *first = NULL;
    char nobody[TRM_HOST_NAME_BYTES + TRM_FILE_CALL_TEXT_BYTES + 128];
    say_who_is_stuck(self, nobody, sizeof nobody);
    for (uint32_t i = 0; i < self->count; i++) {
        const rank *at = &self->at[i];
        if (at->is.state == TRM_RANK_UNFIT && (!first || (blames_job(at) && !blames_job(first))))
            first = at;
    }
    if (first && blames_job(first) && self->turn->life == TRM_LIFE_RUN)
        trm_turn_end(self->turn, TRM_ENDING_FAIL, first->unfit, "%s", first->text);
    else
        trm_turn_end(self->turn, TRM_ENDING_GIVE_UP, first ? first->unfit : TRM_ELAUNCH, "%s",
                     first ? first->text : nobody);
}

/* After every change of a rank's state. */
static void see_who_is_left(trm_ranks *self)
{
    self->all_want = true;
    if (self->sum.executors || self->sum.absent || self->turn->life >= TRM_LIFE_FLUSH)
        return;
    for (uint32_t i = 0; i < self->count; i++) /* bad ranks are better than none */
        if (self->at[i].is.state == TRM_RANK_READY && self->at[i].is.excluded == TRM_RANK_BAD)
            trm_ranks_use_again(self, i, "no other rank is left");
    if (!self->sum.executors && !self->sum.silent && !self->sum.waiting)
        nobody_left(self);
}

void trm_ranks_unfit(trm_ranks *self, uint32_t number, const char *host, trm_status status, const char *why)
{
    rank *at = &self->at[number];
    if (at->is.state == TRM_RANK_UNFIT)
        return;
    free(at->text);
    at->text = strdup(why);
    if (!at->text)
        at->text = strdup("it is out of memory");
    at->unfit = status;
    change_state(self, number, TRM_RANK_UNFIT);
    note(self, number, "rank_unfit", why);
    if (self->count > 1)
        trm_warn("rank %u on %s cannot run tasks: %s", number, host, why);
    tell(self, number, TRM_RANK_EXCLUDED | TRM_RANK_STOPPED, "its rank cannot run tasks");
    see_who_is_left(self);
}

static void exclude(trm_ranks *self, uint32_t number, trm_rank_exclusion as, const char *why)
{
    change(self, number, (trm_rank_state)self->at[number].is.state, as);
    note(self, number, "rank_excluded", why);
    trm_warn("rank %u on %s gets no more tasks: %s", number, trm_ranks_host(self, number), why);
}

void trm_ranks_exclude(trm_ranks *self, uint32_t number, const char *why)
{
    bool others = false;
    for (uint32_t i = 0; i < self->count && !others; i++)
        others = i != number && trm_rank_works(&self->at[i].is);
    if (self->at[number].is.excluded || !others)
        return; /* never exclude the last working rank */
    exclude(self, number, TRM_RANK_BAD, why);
    tell(self, number, TRM_RANK_EXCLUDED, why);
    see_who_is_left(self);
}

/* The rank is alive but does not answer SETUP: it may be out of memory, or large frames may not reach it. */
static void exclude_mute(trm_ranks *self, uint32_t number)
{
    exclude(self, number, TRM_RANK_MUTE, "it is alive but does not answer requests");
    tell(self, number, TRM_RANK_EXCLUDED | TRM_RANK_STOPPED, "its rank does not answer");
    see_who_is_left(self);
}

void trm_ranks_block(trm_ranks *self, uint32_t number, const char *why)
{
    rank *at = &self->at[number];
    free(at->text);
    at->text = strdup(why);
    exclude(self, number, TRM_RANK_BLOCKED, why);
    tell(self, number, TRM_RANK_EXCLUDED | TRM_RANK_STOPPED, "its rank waits for a file system");
    see_who_is_left(self);
}

void trm_ranks_wait_for_file(trm_ranks *self, uint32_t number, const char *why)
{
    const trm_spec *spec = self->turn->config->spec;
    char text[TRM_FILE_CALL_TEXT_BYTES + 64];
    snprintf(text, sizeof text, TRM_FILE_CALL_WAITING, why, (double)trm_spec_io_timeout_ms(spec) / 1e3);
    exclude(self, number, TRM_RANK_WAITING, text);
    unsigned reassigns = trm_silence_allows_overlap(spec) ? TRM_RANK_STOPPED : 0;
    tell(self, number, TRM_RANK_EXCLUDED | reassigns, "its rank waits for a file system");
    see_who_is_left(self);
}

void trm_ranks_resynced(trm_ranks *self, uint32_t number)
{
    self->at[number].is.resynced = true;
    if (self->at[number].is.excluded == TRM_RANK_MUTE)
        trm_ranks_use_again(self, number, "it answers");
    trm_ranks_want(self, number);
}

/* A leader that is only paused still runs its tasks, and its successor cannot know which of them write files.
 * If any may, it waits until that rank is lost. */
static bool awaits_unheard(const trm_ranks *self)
{
    const trm_turn *turn = self->turn;
    if (turn->config->spec->never_twice && trm_turn_runs_user_code(turn) && !turn->config->spec->queue.dir)
        return true;
    return turn->table->has_own_files || trm_metadata_cuts_by_records(&turn->config->submission->metadata);
}

bool trm_ranks_await_resync(trm_ranks *self, uint64_t *wake_ns)
{
    uint32_t missing = 0;
    if (!self->turn->follows || self->is_resynced)
        return false;
    uint64_t ms = awaits_unheard(self) ? trm_silence_lost_ms(self->turn->config)
                                       : trm_stretched_ms(TAKEOVER_MS, self->count);
    uint64_t end_ns = self->turn->run_ns + ms * TRM_NS_PER_MS;
    for (uint32_t i = 0; i < self->count; i++) {
        const trm_rank *at = &self->at[i].is;
        missing += at->state == TRM_RANK_ABSENT || (at->state == TRM_RANK_READY && !at->resynced);
    }
    self->is_resynced = !missing || self->turn->now_ns >= end_ns;
    if (!self->is_resynced)
        trm_wake_at(wake_ns, end_ns);
    else if (missing)
        trm_debug("%u ranks have not reported their running tasks: those tasks are reassigned", missing);
    return !self->is_resynced;
}

void trm_ranks_refused(trm_ranks *self, uint32_t number, const char *why)
{
    rank *at = &self->at[number];
    at->refusals += self->turn->now_ns >= at->is.pause_ns;
    at->is.pause_ns = trm_turn_in(self->turn, PAUSE_MS);
    if (at->refusals >= REFUSALS_MAX)
        trm_ranks_unfit(self, number, trm_ranks_host(self, number), TRM_ELAUNCH, why);
}

void trm_ranks_task_done(trm_ranks *self, uint32_t number)
{
    self->at[number].refusals = 0;
}

void trm_ranks_show_probation(trm_ranks *self, uint32_t number, const char *why)
{
    char rank_on[32] = "";
    if (self->at[number].is.is_on_probation == (why != NULL))
        return;
    for (uint32_t i = 0; i < self->count; i++) {
        if (trm_ranks_place(self, i) != trm_ranks_place(self, number))
            continue;
        self->at[i].is.is_on_probation = why != NULL;
        if (!trm_rank_works(&self->at[i].is))
            continue;
        if (why)
            note(self, i, "rank_excluded", why);
        else
            note(self, i, "rank_back", NULL);
    }
    if (self->sum.hosts == 1)
        snprintf(rank_on, sizeof rank_on, "rank %u on ", number);
    if (why)
        trm_warn("%s%s is on probation, and gets only an occasional task until one succeeds: %s", rank_on,
                 trm_ranks_host(self, number), why);
    else
        trm_info("%s%s is in use again: a task has succeeded there", rank_on, trm_ranks_host(self, number));
}

/* ---- Lost and returning ranks ----------------------------------------------------------------- */

static uint32_t register_ms(const trm_ranks *self)
{
    return self->turn->follows ? trm_silence_lost_ms(self->turn->config) : TRM_RANK_BEGIN_MS;
}

static void lose(trm_ranks *self, uint32_t number)
{
    rank *at = &self->at[number];
    bool was_lending = at->is.state == TRM_RANK_LENDING;
    bool came = at->is.state != TRM_RANK_ABSENT, died = at->dead || at->suspected;
    change_state(self, number, TRM_RANK_LOST);
    at->is.pulse = (trm_pulse){0};
    note(self, number, "rank_lost",
         died   ? "its process is gone"
         : came ? "it is silent"
                : "it never registered");
    if (was_lending)
        trm_warn("rank %u on %s is gone; it had no tasks", number, trm_ranks_host(self, number));
    else if (died)
        trm_warn("rank %u on %s is gone: its tasks are reassigned", number, trm_ranks_host(self, number));
    else if (came)
        trm_warn("rank %u on %s has been silent for %u s: its tasks are reassigned", number,
                 trm_ranks_host(self, number), trm_silence_lost_ms(self->turn->config) / 1000);
    else if (self->turn->follows)
        trm_warn("rank %u has not answered the new leader within %u s: the job continues without it", number,
                 register_ms(self) / 1000);
    else
        trm_warn("rank %u has not registered within %u s: the job continues without it", number,
                 register_ms(self) / 1000);
    tell(self, number, TRM_RANK_EXCLUDED | TRM_RANK_STOPPED | TRM_RANK_LEFT,
         at->dead ? "its rank is gone" : "its rank is silent");
    see_who_is_left(self);
}

static void reassign_early(trm_ranks *self, uint32_t number)
{
    rank *at = &self->at[number];
    change_state(self, number, TRM_RANK_SILENT);
    at->is.pulse = (trm_pulse){0};
    at->false_alarms = self->false_alarms;
    note(self, number, "rank_silent", NULL);
    trm_warn("rank %u on %s is silent: its tasks start elsewhere", number, trm_ranks_host(self, number));
    tell(self, number, TRM_RANK_EXCLUDED | TRM_RANK_STOPPED | TRM_RANK_LEFT, "its rank is silent");
    see_who_is_left(self);
}

void trm_ranks_lose_silent(trm_ranks *self)
{
    for (uint32_t i = 0; self->sum.silent && i < self->count; i++) {
        if (self->at[i].is.state != TRM_RANK_SILENT)
            continue;
        change_state(self, i, TRM_RANK_LOST);
        note(self, i, "rank_lost", "it is silent");
    }
}

bool trm_ranks_is_dead(const trm_ranks *self, uint32_t number)
{
    return self->at[number].dead;
}

void trm_ranks_dead(trm_ranks *self, uint32_t number)
{
    rank *at = &self->at[number];
    if (at->dead)
        return;
    at->dead = true;
    if (at->is.state == TRM_RANK_GONE || at->is.state == TRM_RANK_LOST)
        return;
    if (self->turn->life < TRM_LIFE_END)
        lose(self, number);
    else
        change_state(self, number, TRM_RANK_LOST); /* it will never send BYE */
    at->end_due = false;
}

void trm_ranks_suspect(trm_ranks *self, uint32_t number)
{
    self->at[number].suspected = true;
}

/* Also revives a rank that was declared lost for silence. Its earlier tasks stay reassigned. */
void trm_ranks_heard(trm_ranks *self, uint32_t number)
{
    rank *at = &self->at[number];
    at->heard_ns = self->turn->now_ns;
    bool is_away = at->is.state == TRM_RANK_LOST || at->is.state == TRM_RANK_SILENT;
    if (!is_away || !at->greeted || at->dead || at->unfit != TRM_OK)
        return;
    self->false_alarms += at->is.state == TRM_RANK_SILENT && at->false_alarms == self->false_alarms;
    trm_info("rank %u on %s is responding again", number, trm_ranks_host(self, number));
    change_state(self, number, TRM_RANK_READY);
    note(self, number, "rank_back", NULL);
    at->is.resync_ns = 0;
    at->suspected = false;
    at->refusals = 0;
    trm_ranks_set_up(self, number);
    tell(self, number, TRM_RANK_BACK, NULL);
    see_who_is_left(self);
}

void trm_ranks_pulse(trm_ranks *self, uint32_t from, const trm_pulse *pulse)
{
    rank *at = &self->at[from];
    at->is.pulse = *pulse;
    if (pulse->fetched_bytes > at->fetched_bytes) {
        self->sum.fetched_bytes += pulse->fetched_bytes - at->fetched_bytes;
        at->fetched_bytes = pulse->fetched_bytes;
    }
    if (pulse->link_full_ms > self->sum.link_full_ms)
        self->sum.link_full_ms = pulse->link_full_ms;
}

void trm_ranks_bye(trm_ranks *self, uint32_t from)
{
    rank *at = &self->at[from];
    if (at->is.state == TRM_RANK_GONE)
        return;
    bool is_news = trm_rank_serves(&at->is) || at->is.state == TRM_RANK_ABSENT;
    /* an ABSENT rank may have served an earlier master */
    bool early = self->turn->life < TRM_LIFE_END && is_news;
    change_state(self, from, TRM_RANK_GONE);
    at->is.pulse = (trm_pulse){0};
    at->end_due = false;
    if (early) {
        trm_warn("rank %u on %s has left", from, trm_ranks_host(self, from));
        tell(self, from, TRM_RANK_EXCLUDED | TRM_RANK_STOPPED | TRM_RANK_LEFT, "its rank has left");
    }
    see_who_is_left(self);
}

/* Resends SETUP to the other ranks on this rank's host, so that they can open its runs in place. */
static void tell_neighbours(trm_ranks *self, uint32_t number)
{
    uint32_t at = self->host_first[self->at[number].is.host];
    for (; at != TRM_RANK_NONE; at = self->at[at].is.next_on_host)
        if (at != number && self->at[at].is.state == TRM_RANK_READY)
            trm_ranks_set_up(self, at);
}

static bool welcome(trm_ranks *self, uint32_t number, const trm_hello *hello)
{
    rank *at = &self->at[number];
    if (!at->host_name && !trm_ranks_name_rank(self, number, hello->host, hello->run_store))
        return false; /* the rank will resend HELLO */
    at->greeted = true;
    count(self, at, UINT32_MAX);
    at->is.executors = hello->executors ? hello->executors : 1;
    at->is.state = TRM_RANK_READY;
    count(self, at, 1);
    at->is.pid = hello->pid;
    for (uint32_t i = 0; i < hello->lenders.count; i++)
        if (hello->lenders.rank[i] < self->count)
            self->at[hello->lenders.rank[i]].is.pid = hello->lenders.pid[i];
    tell_neighbours(self, number);
    if (self->turn->job)
        note(self, number, "rank_ready", NULL);
    tell(self, number, TRM_RANK_BACK, NULL);
    see_who_is_left(self);
    return true;
}

bool trm_ranks_hello(trm_ranks *self, uint32_t from, const trm_hello *hello)
{
    rank *at = &self->at[from];
    at->sent = (trm_update_mark){0};
    bool first = !at->greeted && at->is.state != TRM_RANK_GONE && welcome(self, from, hello);
    if (at->is.state == TRM_RANK_READY) /* also on a repeated HELLO: it missed the last SETUP */
        trm_ranks_set_up(self, from);
    at->end_due |= self->turn->life >= TRM_LIFE_END && at->is.state == TRM_RANK_READY;
    return first;
}

static bool is_over(const trm_ranks *self, uint64_t since_ns, uint64_t ms)
{
    return self->turn->now_ns > since_ns + ms * TRM_NS_PER_MS;
}

/* Whether a live rank has failed to resync in time. The timeout starts no earlier than the job does. */
static bool is_mute(const trm_ranks *self, const trm_rank *at)
{
    uint64_t since_ns = at->resync_ns > self->turn->run_ns ? at->resync_ns : self->turn->run_ns;
    return self->turn->life == TRM_LIFE_RUN && at->state == TRM_RANK_READY && !at->resynced &&
           at->resync_ns && at->excluded != TRM_RANK_MUTE && is_over(self, since_ns, RESYNC_GIVEN_UP_MS);
}

/* Whether to resend SETUP: it or its answer was lost, or sends to the rank keep failing and SETUP serves as a
 * test. */
static bool must_be_asked_again(const trm_ranks *self, const rank *at)
{
    uint64_t since_ns = at->is.resynced ? at->full_ns : at->setup_ns;
    return at->is.state == TRM_RANK_READY && (since_ns || !at->is.resynced) &&
           is_over(self, since_ns, RESYNC_SILENT_MS);
}

static bool is_silent(const trm_ranks *self, const rank *at)
{
    uint32_t suspected_ms = trm_stretched_ms(SUSPECTED_MS, self->count);
    if (trm_rank_serves(&at->is) || at->is.state == TRM_RANK_SILENT)
        return is_over(self, at->heard_ns,
                       at->suspected ? suspected_ms : trm_silence_lost_ms(self->turn->config));
    if (at->is.state == TRM_RANK_LENDING) /* its neighbours watch its process */
        return at->suspected;
    return at->is.state == TRM_RANK_ABSENT &&
           is_over(self, self->turn->begun_ns, at->suspected ? suspected_ms : register_ms(self));
}

/* A rank that has not greeted a new master has also been silent during the election. */
static bool is_overdue(const trm_ranks *self, const rank *at)
{
    uint32_t ms = trm_silence_early_ms(self->turn->config, self->false_alarms);
    if (ms >= trm_silence_lost_ms(self->turn->config))
        return false;
    if (at->is.state == TRM_RANK_READY)
        return is_over(self, at->heard_ns, ms);
    if (awaits_unheard(self))
        return false;
    return at->is.state == TRM_RANK_ABSENT && self->turn->follows && is_over(self, at->heard_ns, ms / 2);
}

static void look_at(trm_ranks *self, uint32_t number)
{
    const rank *at = &self->at[number];
    if (self->turn->life >= TRM_LIFE_END) {
        if (at->greeted && is_overdue(self, at))
            change_state(self, number, TRM_RANK_LOST); /* nothing waits for its BYE */
    } else if (is_silent(self, at)) {
        lose(self, number);
    } else if (is_overdue(self, at) && self->sum.ready > (at->is.state == TRM_RANK_READY)) {
        reassign_early(self, number);
    } else if (is_mute(self, &at->is)) {
        exclude_mute(self, number);
    } else if (must_be_asked_again(self, at)) {
        trm_ranks_set_up(self, number);
    }
}

void trm_ranks_look_step(trm_ranks *self, uint64_t *wake_ns)
{
    if (self->turn->now_ns >= self->look_ns) {
        for (uint32_t i = 0; i < self->count; i++)
            look_at(self, i);
        self->look_ns = trm_turn_in(self->turn, LOOK_MS);
    }
    trm_wake_at(wake_ns, self->look_ns);
}

void trm_ranks_forgive_silence(trm_ranks *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        rank *at = &self->at[i];
        at->heard_ns = self->turn->now_ns;
        at->is.resync_ns = at->is.resync_ns ? self->turn->now_ns : 0;
    }
}
