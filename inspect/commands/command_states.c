#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/command_states.h"

#include "inspect/commands/running_attempts.h"

#include <assert.h>

/* `records` holds encoded attempts, each after the link to its command's next one. A link is the offset of
 * the attempt, or 0. */
typedef struct trm_command_slot {
    uint32_t position;
    uint64_t first, last; /* in the log */
    uint64_t began;       /* the latest in a journal */
} slot;

trm_status trm_command_states_open(trm_command_states *self, const trm_queue_view *view, uint64_t id,
                                   trm_err *err)
{
    const trm_queue_submission *unfinished = trm_queue_table_find(&view->queue.table, id);
    trm_queue_request request = {0};
    trm_writer bytes = {0};
    self->view = view;
    trm_status status = trm_queue_view_summarise(view, id, &self->is, err);
    if (unfinished) /* its entry may have been purged */
        request.terms = unfinished->terms;
    else if (status == TRM_OK)
        status = trm_queue_request_read(&view->queue.dir, id, &bytes, &request, err);
    trm_writer_close(&bytes);
    if (status != TRM_OK)
        return status;
    return trm_queue_list_open(&self->list, &view->queue.dir, request.terms.list, err);
}

void trm_command_states_close(trm_command_states *self)
{
    trm_queue_list_close(&self->list);
    TRM_VEC_CLOSE(&self->slots);
    trm_writer_close(&self->records);
    TRM_VEC_CLOSE(&self->attempts);
    trm_int_map_close(&self->slot_of);
}

/* ---- Slots ---- */

static slot *find_slot(const trm_command_states *self, trm_queue_ref ref)
{
    uint64_t found = trm_int_map_get(&self->slot_of, ref);
    return found ? &self->slots.at[found - 1] : NULL;
}

/* Returns its link, or 0 if out of memory. */
static uint64_t store(trm_command_states *self, const trm_queue_result *attempt)
{
    trm_put_u64(&self->records, 0);
    uint64_t link = self->records.len;
    trm_queue_result_encode(attempt, &self->records);
    return trm_writer_ok(&self->records) ? link : 0;
}

/* Returns zeros for the link 0. */
static trm_queue_result load(const trm_command_states *self, uint64_t link)
{
    trm_queue_result attempt = {0};
    trm_reader in;
    if (!link)
        return attempt;
    trm_reader_init(&in, self->records.data + link, self->records.len - link);
    trm_queue_result_next(&attempt, &in);
    return attempt;
}

static uint8_t *next_link_of(const trm_command_states *self, uint64_t link)
{
    return self->records.data + link - sizeof link;
}

static void append(trm_command_states *self, slot *to, const trm_queue_result *attempt)
{
    uint64_t link = store(self, attempt);
    if (to->last)
        trm_store_u64(next_link_of(self, to->last), link);
    else
        to->first = link;
    to->last = link;
    to->began = 0;
}

static trm_status take_position(trm_command_states *self, uint32_t position, trm_err *err)
{
    trm_queue_command command;
    trm_queue_result earlier;
    trm_status status = trm_queue_list_get(&self->list, position, &command, err);
    if (status != TRM_OK || command.number < self->first)
        return status;
    uint32_t index = command.number - self->first;
    if (index >= self->slots.count)
        return TRM_OK;
    slot *made = self->slots.at + index;
    made->position = position;
    if (trm_queue_result_next(&earlier, &command.earlier))
        append(self, made, &earlier);
    if (!trm_int_map_put(&self->slot_of, trm_queue_ref_of(self->is.id, position), index + 1))
        return trm_queue_no_memory(err);
    return TRM_OK;
}

trm_status trm_command_states_select(trm_command_states *self, uint32_t first, uint32_t count, trm_err *err)
{
    uint32_t all = self->list.settings.commands;
    trm_status status = TRM_OK;
    assert(count && count <= TRM_COMMAND_STATES_MAX && first + count <= all);
    self->first = first;
    self->next_entry = 0;
    trm_int_map_close(&self->slot_of);
    trm_writer_reset(&self->records);
    TRM_VEC_RESET(&self->slots);
    while (self->slots.count < count)
        if (!TRM_PUSH(&self->slots, (slot){0}))
            return trm_queue_no_memory(err);
    /* In most lists, a command's position is its number. */
    for (uint32_t i = 0; i < all && self->slot_of.count < count && status == TRM_OK; i++)
        status = take_position(self, (first + i) % all, err);
    if (status == TRM_OK && self->slot_of.count < count)
        return trm_queue_damaged(self->list.path, err);
    return status == TRM_OK ? trm_command_states_update(self, err) : status;
}

/* ---- The log ---- */

static void take_attempts(trm_command_states *self, trm_reader list)
{
    for (trm_queue_result attempt; trm_queue_result_next(&attempt, &list);) {
        slot *to = find_slot(self, attempt.ref);
        if (to)
            append(self, to, &attempt);
    }
}

static trm_status take_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_command_states *self = context;
    take_attempts(self, entry->attempts);
    take_attempts(self, entry->results);
    self->next_entry = number + 1;
    return TRM_OK;
}

static trm_status read_log(trm_command_states *self, trm_err *err)
{
    const trm_queue_dir *dir = &self->view->queue.dir;
    trm_queue_path path;
    if (!self->next_entry)
        self->next_entry = self->is.first_entry;
    while (self->next_entry && self->next_entry <= self->is.last_entry) {
        trm_status status =
            trm_queue_entries_read(dir, self->next_entry, self->is.last_entry, take_entry, self, err);
        if (self->next_entry > self->is.last_entry || (status != TRM_OK && status != TRM_EINPUT))
            return status;
        if (!trm_queue_is_purged(dir, self->next_entry))
            return status == TRM_OK ? trm_queue_damaged(trm_queue_name(dir, path, "log"), err) : status;
        self->lacks_history = true;
        self->next_entry += dir->span - (self->next_entry - 1) % dir->span;
    }
    return TRM_OK;
}

/* ---- The journals ---- */

static bool is_newer(const trm_queue_result *a, const trm_queue_result *b)
{
    if (a->attempt != b->attempt)
        return a->attempt > b->attempt;
    if (a->began_ms != b->began_ms)
        return a->began_ms > b->began_ms;
    return a->took_us > b->took_us;
}

/* The journal of a dead executor ends with an attempt that is over. */
static bool is_logged(const trm_command_states *self, const slot *of, const trm_queue_result *began)
{
    for (uint64_t link = of->first; link; link = trm_load_u64(next_link_of(self, link))) {
        trm_queue_result logged = load(self, link);
        if (logged.cause != TRM_CAUSE_UNFIT && logged.attempt >= began->attempt)
            return true;
    }
    return false;
}

static void take_began(void *context, const trm_queue_result *began)
{
    trm_command_states *self = context;
    slot *to = find_slot(self, began->ref);
    if (!to || trm_int_map_get(&self->view->queue.table.holders, began->ref) != began->output.allocation)
        return;
    trm_queue_result known = load(self, to->began);
    if (is_newer(began, &known) && !is_logged(self, to, began))
        to->began = store(self, began);
}

static trm_status read_journals(trm_command_states *self, trm_err *err)
{
    const trm_queue *queue = &self->view->queue;
    trm_int_map searched = {0};
    trm_status status = TRM_OK;
    self->journals_searched = 0;
    for (size_t i = 0; i < self->slots.count && status == TRM_OK; i++) {
        slot *at = self->slots.at + i;
        uint64_t holder = trm_int_map_get(&queue->table.holders, trm_queue_ref_of(self->is.id, at->position));
        trm_queue_place known = load(self, at->began).output;
        if (known.allocation != holder)
            at->began = 0;
        if (!holder || trm_int_map_get(&searched, holder))
            continue;
        if (at->began)
            status = trm_running_attempts_of_executor(&queue->dir, holder, known.file, take_began, self, err);
        else if (trm_int_map_put(&searched, holder, 1))
            status = trm_running_attempts_of_allocation(&queue->dir, &self->journals_searched, holder,
                                                        take_began, self, err);
        else
            status = trm_queue_no_memory(err);
    }
    trm_int_map_close(&searched);
    return status;
}

trm_status trm_command_states_update(trm_command_states *self, trm_err *err)
{
    trm_status status = trm_queue_view_summarise(self->view, self->is.id, &self->is, err);
    if (status == TRM_OK)
        status = read_log(self, err);
    if (status == TRM_OK)
        status = read_journals(self, err);
    return trm_writer_ok(&self->records) ? status : trm_queue_no_memory(err);
}

/* ---- States ---- */

/* Of a command that has no known result, and that no live allocation holds. */
static const char *name_idle(const trm_command_states *self, uint32_t position)
{
    const trm_queue_submission *of = trm_queue_table_find(&self->view->queue.table, self->is.id);
    bool is_untouched = false;
    for (uint32_t i = 0; of && i < of->ranges; i++)
        is_untouched |= position >= of->range[i].next && position < of->range[i].end;
    if (self->lacks_history && !is_untouched)
        return "unknown";
    if (self->is.stop || !of)
        return "cancelled";
    return of->awaited ? "waiting" : "queued";
}

static void add_current(trm_command_states *self, const slot *of, bool is_alive)
{
    trm_queue_result current = load(self, of->began);
    uint64_t now_ms = self->view->wall_ms;
    if (!is_alive)
        current.cause = TRM_CAUSE_EVICTED;
    else if (now_ms > current.began_ms + current.took_us / 1000)
        current.took_us = (now_ms - current.began_ms) * 1000;
    TRM_PUSH(&self->attempts, current);
}

trm_status trm_command_states_get(trm_command_states *self, trm_command_state *out, uint32_t number,
                                  trm_err *err)
{
    assert(number - self->first < self->slots.count);
    const slot *of = self->slots.at + (number - self->first);
    bool is_held = trm_queue_view_runs(self->view, trm_queue_ref_of(self->is.id, of->position));
    trm_queue_result last = {0};
    TRM_VEC_RESET(&self->attempts);
    for (uint64_t link = of->first; link; link = trm_load_u64(next_link_of(self, link))) {
        last = load(self, link);
        TRM_PUSH(&self->attempts, last);
    }
    if (of->began)
        add_current(self, of, is_held);
    if (self->attempts.failed)
        return trm_queue_no_memory(err);
    bool has_result = of->last && !last.cause;
    *out = (trm_command_state){.has_ended = has_result || self->is.has_ended || (self->is.stop && !is_held),
                               .attempt = self->attempts.at,
                               .attempts = self->attempts.count};
    if (has_result)
        out->name = trm_queue_succeeded(&last) ? "done" : "failed";
    else if (!is_held)
        out->name = name_idle(self, of->position);
    else if (self->is.stop >= TRM_STOP_CANCEL)
        out->name = "stopping";
    else
        out->name = of->began ? "running" : "starting";
    return trm_queue_list_get(&self->list, of->position, &out->command, err);
}
