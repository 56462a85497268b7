/* The table as bytes. Equal tables give equal bytes; the indexes are rebuilt. */
#include "jobs/queue/queue_table_self.h"

#include "jobs/queue/queue_fields.h"

#include <stdlib.h>

static void put_heap(const trm_int_heap *heap, trm_writer *out)
{
    trm_put_varint(out, heap->count);
    for (uint32_t i = 0; i < heap->count; i++)
        trm_put_varint(out, heap->at[i]);
}

static void put_submission(uint64_t pointer, trm_writer *out)
{
    const trm_queue_submission *of = (const trm_queue_submission *)(uintptr_t)pointer;
    trm_put_varint(out, of->ranges);
    trm_queue_summary_encode(&of->is, out);
    trm_queue_terms_encode(&of->terms, out);
    put_heap(&of->waiters, out);
    for (const trm_queue_range *range = of->range; range < of->range + of->ranges; range++) {
        trm_queue_group_encode(&(trm_queue_group){range->end - range->first, range->needs}, out);
        trm_put_varint(out, range->next - range->first);
        put_heap(&range->returned, out);
    }
}

static void put_holder(uint64_t allocation, trm_writer *out)
{
    trm_put_u64(out, allocation);
}

/* Writes each key as its distance from the one before, and 0 at the end. `put_value` may be NULL. */
static void put_map(const trm_int_map *map, void (*put_value)(uint64_t value, trm_writer *out),
                    trm_writer *out)
{
    trm_int_pair *all = trm_int_map_sorted(map);
    out->failed |= !all;
    for (size_t i = 0; all && i < map->count; i++) {
        trm_put_varint(out, all[i].key - (i ? all[i - 1].key : 0));
        if (put_value)
            put_value(all[i].value, out);
    }
    trm_put_varint(out, 0);
    free(all);
}

static void put_past(const trm_queue_past *past, trm_writer *out)
{
    trm_writer bytes = {0};
    trm_queue_past_encode(past, &bytes);
    out->failed |= !trm_writer_ok(&bytes);
    trm_queue_field_put_bytes(out, TRM_SNAPSHOT_TAG_PAST, trm_queue_bytes(&bytes));
    trm_writer_close(&bytes);
}

void trm_queue_table_encode(const trm_queue_table *self, trm_writer *out)
{
    const trm_queue_allocation *all = self->allocations.at;
    size_t allocations = self->allocations.count;
    out->failed |= self->is_broken;
    trm_put_u32(out, (uint32_t)self->submissions.count);
    trm_put_varint(out, self->applied);
    trm_put_varint(out, self->succeeded);
    trm_put_varint(out, self->failed);
    trm_put_blob(out, self->note, self->note_len);
    trm_put_varint(out, self->ended);
    for (uint64_t i = 0; i < self->ended && i < TRM_QUEUE_RECENT_MAX; i++)
        trm_queue_summary_encode(&self->recent[i], out);
    trm_put_varint(out, allocations);
    for (size_t i = 0; i < allocations; i++) {
        trm_put_u64(out, all[i].by.allocation);
        trm_put_varint(out, all[i].by.epoch);
        trm_put_varint(out, all[i].by.term);
        trm_put_varint(out, all[i].last_entry);
        trm_put_varint(out, all[i].last_ms);
        trm_queue_profile_encode(&all[i].profile, out);
    }
    put_map(&self->failures, NULL, out);
    put_map(&self->submissions, put_submission, out);
    put_map(&self->holders, put_holder, out);
    trm_queue_table_put_attempts(self, out);
    put_past(&self->past, out);
    trm_queue_fields_end(out);
}

/* ---- Reading ---- */

static void require(trm_reader *in, bool condition)
{
    if (!condition)
        trm_reader_fail(in);
}

static bool next_key(uint64_t *key, uint64_t max, trm_reader *in)
{
    uint64_t distance = trm_get_varint_max(in, max - *key);
    *key += distance;
    return distance;
}

static void get_heap(trm_int_heap *heap, uint64_t first, uint64_t end, trm_reader *in)
{
    for (uint64_t left = trm_get_varint(in); left && trm_reader_ok(in); left--) {
        uint64_t value = trm_get_varint(in);
        require(in, value >= first && value < end && trm_int_heap_push(heap, value));
    }
}

static void get_allocation(trm_queue_table *self, trm_reader *in)
{
    trm_queue_allocation one = {.by.allocation = trm_get_u64(in)};
    one.by.epoch = trm_get_varint(in);
    one.by.term = trm_get_varint(in);
    one.last_entry = trm_get_varint(in);
    one.last_ms = trm_get_varint(in);
    trm_queue_profile_decode(&one.profile, in);
    require(in, one.by.allocation && !trm_queue_table_allocation(self, one.by.allocation));
    TRM_PUSH(&self->allocations, one);
    require(in, !self->allocations.failed);
}

static void get_submission(trm_queue_table *self, uint64_t id, trm_reader *in)
{
    trm_queue_submission *of =
        trm_queue_table_add(self, id, (uint32_t)trm_get_varint_max(in, TRM_QUEUE_GROUPS_MAX));
    uint32_t first = 0;
    require(in, of);
    if (!of)
        return;
    trm_queue_summary_decode(&of->is, in);
    trm_queue_terms_decode(&of->terms, in);
    get_heap(&of->waiters, 2 * (id + 1), 2 * (self->applied + 1), in);
    for (trm_queue_range *range = of->range; range < of->range + of->ranges && trm_reader_ok(in); range++) {
        trm_queue_group group = {0};
        require(in, trm_queue_group_next(&group, in) && group.count <= of->is.commands - first);
        *range = (trm_queue_range){.first = first, .end = first + group.count, .needs = group.needs};
        range->next = first + (uint32_t)trm_get_varint_max(in, group.count);
        get_heap(&range->returned, first, range->next, in);
        first = range->end;
    }
    require(in, of->is.id == id && !of->is.has_ended && first == of->is.commands);
}

static void get_holder(trm_queue_table *self, trm_queue_ref ref, trm_reader *in)
{
    trm_queue_allocation *by = trm_queue_table_allocation(self, trm_get_u64(in));
    trm_queue_submission *of = trm_queue_table_find(self, trm_queue_ref_id(ref));
    uint32_t position = trm_queue_ref_position(ref);
    if (by && of && position < of->is.commands && position < trm_queue_table_range(of, position)->next)
        trm_queue_table_hold(self, by, of, position);
    else
        trm_reader_fail(in);
}

static void get_fields(trm_queue_table *self, trm_reader *in)
{
    for (trm_queue_field field; trm_queue_field_next(&field, in);)
        if (field.tag == TRM_SNAPSHOT_TAG_ATTEMPTS)
            require(in, trm_queue_table_get_attempts(self, field.bytes));
        else if (field.tag == TRM_SNAPSHOT_TAG_PAST)
            require(in, trm_queue_past_decode(&self->past, field.bytes));
}

/* Returns whether every command is accounted for. */
static bool rebuild(trm_queue_table *self)
{
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&self->submissions, &at, &pair);) {
        const trm_queue_submission *of = (const trm_queue_submission *)(uintptr_t)pair.value;
        uint64_t commands = (uint64_t)of->held + of->is.succeeded + of->is.failed;
        for (uint32_t i = 0; i < of->ranges; i++)
            commands += trm_queue_range_free(&of->range[i]);
        if (commands != of->is.commands)
            return false;
        for (uint32_t i = 0; i < of->waiters.count; i++) {
            trm_queue_submission *waiter = trm_queue_table_find(self, of->waiters.at[i] / 2);
            if (waiter)
                waiter->awaited++;
        }
    }
    trm_int_pair *all = trm_int_map_sorted(&self->submissions); /* so that a new lane moves few others */
    self->is_broken |= !all;
    for (size_t i = 0; all && i < self->submissions.count; i++)
        trm_queue_table_reoffer(self, (trm_queue_submission *)(uintptr_t)all[i].value);
    free(all);
    return true;
}

bool trm_queue_table_decode(trm_queue_table *self, trm_reader in)
{
    size_t len = 0;
    uint32_t unfinished = trm_get_u32(&in);
    self->applied = trm_get_varint_max(&in, TRM_QUEUE_NUMBER_MAX / 2);
    self->succeeded = trm_get_varint(&in);
    self->failed = trm_get_varint(&in);
    const uint8_t *note = trm_get_blob(&in, sizeof self->note, &len);
    if (note && len) {
        memcpy(self->note, note, len);
        self->note_len = (uint32_t)len;
    }
    self->ended = trm_get_varint_max(&in, self->applied);
    for (uint64_t i = 0; i < self->ended && i < TRM_QUEUE_RECENT_MAX; i++)
        trm_queue_summary_decode(&self->recent[i], &in);
    for (uint64_t left = trm_get_varint_max(&in, TRM_QUEUE_ALLOCATIONS_MAX); left && trm_reader_ok(&in);
         left--)
        get_allocation(self, &in);
    for (uint64_t id = 0; next_key(&id, self->applied, &in);)
        require(&in, trm_int_map_put(&self->failures, id, 1));
    for (uint64_t id = 0; next_key(&id, self->applied, &in);)
        get_submission(self, id, &in);
    for (trm_queue_ref ref = 0; next_key(&ref, UINT64_MAX, &in);)
        get_holder(self, ref, &in);
    if (trm_reader_left(&in)) /* format 1 ends here */
        get_fields(self, &in);
    if (trm_reader_done(&in) && unfinished == self->submissions.count && rebuild(self) && !self->is_broken)
        return true;
    trm_queue_table_close(self);
    return false;
}
