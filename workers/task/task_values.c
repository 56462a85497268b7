/* trm_next and trm_next_from of trireme.h. */
#include "workers/task/task_context.h"

__attribute__((always_inline)) static inline trm_status fetch_value(trm_records *self)
{
    trm_attempt *attempt = self->attempt;
    const void *value;
    size_t len;
    trm_status status = trm_group_next(self->group, &value, &len, &attempt->err);
    if (status != TRM_OK)
        return status;
    self->record.data = trm_attempt_show_value(attempt->rooms->value, value, len);
    self->record.len = len;
    self->record.source = self->group->source;
    self->values++;
    return TRM_OK;
}

__attribute__((noinline)) static trm_status fetch_side(trm_records *self)
{
    if (self->side)
        return trm_side_cursor_next(self->side, &self->record, &self->attempt->err);
    trm_status status = trm_record_reader_next(self->reader, &self->attempt->err);
    if (status == TRM_OK)
        self->record = self->reader->record;
    return status;
}

/* Advances, unless the current record is held back. Returns false at the end. */
__attribute__((always_inline)) static inline bool fetch(trm_records *self)
{
    trm_attempt_check_thread(self->attempt);
    if (self->held || self->ended)
        return !self->ended;
    trm_status status = self->group ? fetch_value(self) : fetch_side(self);
    if (status != TRM_OK && status != TRM_EOF)
        trm_attempt_escape(self->attempt, status);
    self->ended = status != TRM_OK;
    return !self->ended;
}

/* Returns the next of the values that are ready. */
__attribute__((noinline)) static const trm_record *next_long(trm_records *self)
{
    fetch_value(self);
    return &self->record;
}

/* The same, without a call if it is short. */
__attribute__((always_inline)) static inline const trm_record *next_ready(trm_records *self, trm_group *group)
{
    const uint8_t *at = group->record;
    size_t key_len = at[0], len = at[1];
    uint64_t *room = self->attempt->rooms->value;
    if ((key_len | len) > TRM_RECORD_SHORT_MAX)
        return next_long(self);
    at += 2 + key_len;
    group->ready--;
    group->record = at + len;
    self->record.source = group->source;
    self->record.data = (char *)room;
    self->record.len = len;
    self->values++;
    if (len <= 16) {
        trm_attempt_show_value(room, at, len);
    } else {
        trm_copy_short(room, at, len);
        ((char *)room)[len] = 0;
    }
    return &self->record;
}

/* Whether the next value of a group, or its end, is known without a call. */
static inline bool is_at_hand(const trm_records *self, const trm_group *group)
{
    return (group->ready || !group->next) && !self->held && self->attempt->thread == trm_thread_mark();
}

__attribute__((noinline)) static const trm_record *next_any(trm_records *self)
{
    bool any = fetch(self);
    self->held = false;
    return any ? &self->record : NULL;
}

const trm_record *trm_next(trm_records *self)
{
    trm_group *group = self->group;
    if (!group || !is_at_hand(self, group))
        return next_any(self);
    if (!group->ready) {
        if (group->entry == group->end)
            return NULL;
        trm_group_take_entry(group);
    }
    return next_ready(self, group);
}

static void check_source(const trm_records *self, unsigned source)
{
    trm_attempt *attempt = self->attempt;
    trm_attempt_check_thread(attempt);
    if (!self->group || attempt->mode != TRM_EMIT_PART || !attempt->job->reduce)
        trm_err_set(&attempt->err, TRM_EREFUSED, "trm_next_from works only on the values of a reduce");
    else if (source >= attempt->shape->sources)
        trm_err_set(&attempt->err, TRM_EREFUSED, "a value from source %u was requested, but the job has %u",
                    source, attempt->shape->sources);
    else if (!attempt->shape->by_source)
        trm_err_set(&attempt->err, TRM_EREFUSED,
                    "trm_next_from was called, but a source other than the last has marked values, so they "
                    "do not arrive by source");
    else
        return;
    trm_attempt_misuse(attempt);
}

__attribute__((noinline)) static const trm_record *next_any_from(trm_records *self, unsigned source)
{
    if (source >= self->sources)
        check_source(self, source);
    while (fetch(self)) {
        self->held = self->record.source > source;
        if (self->record.source >= source)
            return self->held ? NULL : &self->record;
    }
    return NULL;
}

const trm_record *trm_next_from(trm_records *self, unsigned source)
{
    trm_group *group = self->group;
    if (source >= self->sources || !is_at_hand(self, group))
        return next_any_from(self, source);
    if (!group->ready) {
        if (group->entry == group->end)
            return NULL;
        trm_group_take_entry(group);
    }
    if (group->source == source)
        return next_ready(self, group);
    return group->source > source ? NULL : next_any_from(self, source);
}
