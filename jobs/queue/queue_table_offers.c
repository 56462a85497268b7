/* The index of free commands, which keeps the cost of a claim independent of how much else waits. */
#include "jobs/queue/queue_table_self.h"

#include <assert.h>

#define MEAN_BITS 3 /* of a mean duration, so that a submission seldom changes its class */

typedef struct class_key {
    int32_t priority;
    trm_needs needs;
    uint32_t seconds;
} class_key;

typedef struct command_class {
    class_key key;
    uint64_t count;      /* of free commands; a class without any is removed */
    trm_int_heap ranges; /* by their first commands; may also hold ranges that have left the class */
} command_class;

static command_class *class_at(const trm_queue_table *self, size_t at)
{
    return at < TRM_ITEMS_COUNT(&self->classes, command_class) ? TRM_ITEMS(&self->classes, command_class) + at
                                                               : NULL;
}

static int compare(class_key a, class_key b)
{
    if (a.priority != b.priority)
        return a.priority > b.priority ? -1 : 1;
    int order = trm_needs_compare(a.needs, b.needs);
    return order ? order : (a.seconds > b.seconds) - (a.seconds < b.seconds);
}

static size_t lower_bound(const trm_queue_table *self, class_key key)
{
    size_t low = 0, high = TRM_ITEMS_COUNT(&self->classes, command_class);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (compare(TRM_ITEMS(&self->classes, command_class)[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static class_key key_of(const trm_queue_submission *of, const trm_queue_range *range)
{
    return (class_key){of->terms.priority, range->needs, of->seconds};
}

/* Counts `count` of the range's free commands, which were not offered before. */
static void offer(trm_queue_table *self, const trm_queue_submission *of, const trm_queue_range *range,
                  uint32_t count)
{
    class_key key = key_of(of, range);
    size_t at = lower_bound(self, key), after = self->classes.len - at * sizeof(command_class);
    command_class *in = class_at(self, at);
    if (!count || self->is_broken)
        return;
    if (!in || compare(in->key, key) != 0) {
        self->is_broken = !trm_writer_extend(&self->classes, sizeof *in);
        if (self->is_broken)
            return;
        in = TRM_ITEMS(&self->classes, command_class) + at;
        memmove(in + 1, in, after);
        *in = (command_class){.key = key};
    }
    in->count += count;
    if (count == trm_queue_range_free(range))
        self->is_broken = !trm_int_heap_push(&in->ranges, trm_queue_ref_of(of->is.id, range->first));
}

static void withdraw(trm_queue_table *self, const trm_queue_submission *of, const trm_queue_range *range,
                     uint32_t count)
{
    if (!count || self->is_broken)
        return;
    size_t at = lower_bound(self, key_of(of, range));
    command_class *in = class_at(self, at);
    assert(in && in->count >= count);
    in->count -= count;
    if (in->count)
        return;
    trm_int_heap_close(&in->ranges);
    self->classes.len -= sizeof *in;
    memmove(in, in + 1, self->classes.len - at * sizeof *in);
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

void trm_queue_table_reoffer(trm_queue_table *self, trm_queue_submission *of)
{
    bool is_ready = !of->awaited && !of->is.stop;
    uint32_t seconds = expected_seconds(of);
    if (is_ready == of->is_offered && seconds == of->seconds)
        return;
    for (uint32_t i = 0; i < of->ranges && of->is_offered; i++)
        withdraw(self, of, &of->range[i], trm_queue_range_free(&of->range[i]));
    of->is_offered = is_ready;
    of->seconds = seconds;
    for (uint32_t i = 0; i < of->ranges && of->is_offered; i++)
        offer(self, of, &of->range[i], trm_queue_range_free(&of->range[i]));
}

trm_queue_range *trm_queue_table_range(trm_queue_submission *of, uint32_t position)
{
    assert(position < of->is.commands);
    uint32_t low = 0, high = of->ranges - 1;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (of->range[middle].end <= position)
            low = middle + 1;
        else
            high = middle;
    }
    return &of->range[low];
}

/* Returns the oldest free command of a class. */
static trm_queue_ref oldest_of(const trm_queue_table *self, command_class *in)
{
    for (;; trm_int_heap_pop(&in->ranges)) {
        assert(in->ranges.count);
        trm_queue_ref first = in->ranges.at[0];
        trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(first));
        if (!of || !of->is_offered || of->seconds != in->key.seconds)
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
    class_key last = {in->key.priority, in->key.needs, UINT32_MAX};
    *out = (trm_queue_offer){.needs = last.needs, .priority = last.priority, .oldest = UINT64_MAX};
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

trm_queue_submission *trm_queue_table_take(trm_queue_table *self, const trm_queue_claim *claim,
                                           uint32_t *position)
{
    trm_queue_offer found;
    size_t at = lower_bound(self, (class_key){claim->priority, claim->needs, 0});
    if (!trm_queue_table_next_offer(self, &at, claim->seconds, &found) || !found.count)
        return NULL;
    if (found.priority != claim->priority || trm_needs_compare(found.needs, claim->needs) != 0)
        return NULL;
    trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(found.oldest));
    *position = trm_queue_ref_position(found.oldest);
    trm_queue_range *range = trm_queue_table_range(of, *position);
    if (range->returned.count)
        trm_int_heap_pop(&range->returned);
    else
        range->next++;
    withdraw(self, of, range, 1);
    return of;
}

void trm_queue_table_put_back(trm_queue_table *self, trm_queue_submission *of, uint32_t position)
{
    trm_queue_range *range = trm_queue_table_range(of, position);
    self->is_broken |= !trm_int_heap_push(&range->returned, position);
    if (of->is_offered)
        offer(self, of, range, 1);
}

void trm_queue_table_close_classes(trm_queue_table *self)
{
    for (size_t at = 0; class_at(self, at); at++)
        trm_int_heap_close(&class_at(self, at)->ranges);
    trm_writer_close(&self->classes);
}
