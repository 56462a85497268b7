/* The index of free commands, which keeps the cost of a claim independent of how much else waits. */
#include "jobs/queue/queue_table_self.h"

#include <assert.h>

#define MEAN_BITS 3 /* of a mean duration, so that a submission seldom changes its class */

typedef struct class_key {
    int32_t priority;
    trm_needs needs;
    uint64_t lane;
    uint32_t seconds;
} class_key;

typedef struct trm_queue_class {
    class_key key;
    uint64_t count;      /* of free commands; a class without any is removed */
    trm_int_heap ranges; /* by their first commands; may also hold ranges that have left the class */
} command_class;

static command_class *class_at(const trm_queue_table *self, size_t at)
{
    return at < self->classes.count ? self->classes.at + at : NULL;
}

static int compare(class_key a, class_key b)
{
    if (a.priority != b.priority)
        return a.priority > b.priority ? -1 : 1;
    int order = trm_needs_compare(a.needs, b.needs);
    if (!order)
        order = (a.lane > b.lane) - (a.lane < b.lane);
    return order ? order : (a.seconds > b.seconds) - (a.seconds < b.seconds);
}

static size_t lower_bound(const trm_queue_table *self, class_key key)
{
    return TRM_BISECT(i, 0, self->classes.count, compare(self->classes.at[i].key, key) < 0);
}

static class_key key_of(const trm_queue_submission *of, const trm_queue_range *range)
{
    return (class_key){of->terms.priority, range->needs, of->lane, of->seconds};
}

static class_key key_of_single(trm_queue_submission *of, uint32_t position)
{
    class_key key = key_of(of, trm_queue_table_range(of, position));
    key.lane = 2 * trm_queue_ref_of(of->is.id, position) + 1;
    return key;
}

static uint32_t count_pooled(const trm_queue_range *range)
{
    return trm_queue_range_free(range) - range->singles;
}

/* Adds free commands to a class. `first`: of their range, if that is new to the class, or else 0. */
static void offer(trm_queue_table *self, class_key key, uint32_t count, trm_queue_ref first)
{
    size_t at = lower_bound(self, key), after = self->classes.count - at;
    command_class *in = class_at(self, at);
    if (!count || self->is_broken)
        return;
    if (!in || compare(in->key, key) != 0) {
        self->is_broken = !TRM_PUSH(&self->classes, (command_class){0});
        if (self->is_broken)
            return;
        in = self->classes.at + at;
        memmove(in + 1, in, after * sizeof *in);
        *in = (command_class){.key = key};
    }
    in->count += count;
    if (first)
        self->is_broken = !trm_int_heap_push(&in->ranges, first);
}

static void withdraw(trm_queue_table *self, class_key key, uint32_t count)
{
    if (!count || self->is_broken)
        return;
    size_t at = lower_bound(self, key);
    command_class *in = class_at(self, at);
    assert(in && in->count >= count);
    in->count -= count;
    if (in->count)
        return;
    trm_int_heap_close(&in->ranges);
    self->classes.count--;
    memmove(in, in + 1, (self->classes.count - at) * sizeof *in);
}

static uint32_t expected_seconds(const trm_queue_submission *of)
{
    uint32_t results = of->is.succeeded + of->is.failed;
    if (of->terms.takes_s || !results)
        return of->terms.takes_s;
    uint32_t mean = (uint32_t)(of->is.took_ms / results / 1000);
    int dropped = 32 - __builtin_clz(mean | 1u << (MEAN_BITS - 1)) - MEAN_BITS;
    return mean >> dropped << dropped;
}

static void set_offered(trm_queue_table *self, trm_queue_submission *of, bool is_offered)
{
    trm_int_pair pair;
    if (of->is_offered == is_offered)
        return;
    of->is_offered = is_offered;
    for (const trm_queue_range *range = of->range; range < of->range + of->ranges; range++) {
        if (is_offered)
            offer(self, key_of(of, range), count_pooled(range), trm_queue_ref_of(of->is.id, range->first));
        else
            withdraw(self, key_of(of, range), count_pooled(range));
    }
    for (size_t at = 0; trm_int_map_next(&of->histories, &at, &pair);) {
        uint32_t position = (uint32_t)pair.key - 1;
        if (!trm_queue_history_of(of, position).is_single)
            continue;
        if (is_offered)
            offer(self, key_of_single(of, position), 1, 0);
        else
            withdraw(self, key_of_single(of, position), 1);
    }
}

void trm_queue_table_reoffer(trm_queue_table *self, trm_queue_submission *of)
{
    uint32_t seconds = expected_seconds(of);
    uint64_t lane = of->bad_hosts.count ? 2 * of->is.id : 0;
    if (seconds != of->seconds || lane != of->lane)
        set_offered(self, of, false);
    of->seconds = seconds;
    of->lane = lane;
    set_offered(self, of, !of->awaited && !of->is.stop);
}

trm_queue_range *trm_queue_table_range(trm_queue_submission *of, uint32_t position)
{
    assert(position < of->is.commands);
    return &of->range[TRM_BISECT(i, 0, of->ranges - 1, of->range[i].end <= position)];
}

/* Returns the oldest free command of a class. */
static trm_queue_ref oldest_of(const trm_queue_table *self, command_class *in)
{
    if (in->key.lane % 2)
        return in->key.lane / 2;
    for (;; trm_int_heap_pop(&in->ranges)) {
        assert(in->ranges.count);
        trm_queue_ref first = in->ranges.at[0];
        trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(first));
        if (!of || !of->is_offered || of->seconds != in->key.seconds || of->lane != in->key.lane)
            continue;
        const trm_queue_range *range = trm_queue_table_range(of, trm_queue_ref_position(first));
        if (range->returned.count)
            return trm_queue_ref_of(of->is.id, (uint32_t)range->returned.at[0]);
        if (range->next < range->end)
            return trm_queue_ref_of(of->is.id, range->next);
    }
}

bool trm_queue_table_next_offer(trm_queue_table *self, size_t *at, uint32_t seconds, trm_queue_offer *out)
{
    command_class *in = class_at(self, *at);
    if (!in || self->is_broken)
        return false;
    class_key last = {in->key.priority, in->key.needs, in->key.lane, UINT32_MAX};
    *out = (trm_queue_offer){
        .lane = last.lane, .needs = last.needs, .priority = last.priority, .oldest = UINT64_MAX};
    for (; in && compare(in->key, last) <= 0; in = class_at(self, ++*at)) {
        if (in->key.seconds > seconds) {
            out->late += in->count;
            continue;
        }
        trm_queue_ref oldest = oldest_of(self, in);
        out->count += in->count;
        if (oldest < out->oldest)
            out->oldest = oldest;
    }
    return true;
}

static void set_single(trm_queue_table *self, trm_queue_submission *of, uint32_t position, bool is_single)
{
    trm_queue_history history = trm_queue_history_of(of, position);
    trm_queue_table_range(of, position)->singles += (uint32_t)is_single - history.is_single;
    history.is_single = is_single;
    trm_queue_table_set_history(self, of, position, history);
}

trm_queue_submission *trm_queue_table_take(trm_queue_table *self, const trm_queue_claim *claim, uint64_t lane,
                                           uint32_t *position)
{
    trm_queue_offer found;
    size_t at = lower_bound(self, (class_key){claim->priority, claim->needs, lane, 0});
    if (!trm_queue_table_next_offer(self, &at, claim->seconds, &found) || !found.count)
        return NULL;
    if (found.lane != lane || found.priority != claim->priority ||
        trm_needs_compare(found.needs, claim->needs) != 0)
        return NULL;
    trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(found.oldest));
    *position = trm_queue_ref_position(found.oldest);
    if (lane % 2) {
        set_single(self, of, *position, false);
        withdraw(self, key_of_single(of, *position), 1);
        return of;
    }
    trm_queue_range *range = trm_queue_table_range(of, *position);
    if (range->returned.count)
        trm_int_heap_pop(&range->returned);
    else
        range->next++;
    withdraw(self, key_of(of, range), 1);
    return of;
}

void trm_queue_table_put_back(trm_queue_table *self, trm_queue_submission *of, uint32_t position)
{
    trm_queue_range *range = trm_queue_table_range(of, position);
    trm_queue_history history = trm_queue_history_of(of, position);
    bool stands_out = history.longest_s || history.attempts > history.interruptions;
    if (stands_out && range->singles < TRM_QUEUE_SINGLES_MAX) {
        set_single(self, of, position, true);
        if (of->is_offered)
            offer(self, key_of_single(of, position), 1, 0);
        return;
    }
    self->is_broken |= !trm_int_heap_push(&range->returned, position);
    if (of->is_offered)
        offer(self, key_of(of, range), 1,
              count_pooled(range) == 1 ? trm_queue_ref_of(of->is.id, range->first) : 0);
}

void trm_queue_table_close_classes(trm_queue_table *self)
{
    for (size_t at = 0; class_at(self, at); at++)
        trm_int_heap_close(&class_at(self, at)->ranges);
    TRM_VEC_CLOSE(&self->classes);
}
