#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_results.h"

#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_purge.h"
#include "jobs/queue/queue_salvage.h"
#include "runtime/base/clock.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#define POLL_MS_MIN 4u
#define POLL_MS_MAX 250u
#define QUIET_PER_POLL 50u

typedef struct capacity {
    uint64_t allocations, commands;
    uint64_t deadline_ms; /* the earliest; 0: none */
} capacity;

typedef struct result_stream {
    const char *name;
    bool follows;
    trm_queue queue;
    trm_queue_output output;
    trm_int_map missing; /* ID → its commands without a result */
    trm_needs needs;     /* of the latest submission */
    trm_writer printed[2];
    capacity told;
} result_stream;

/* ---- Results ---- */

static trm_status gather(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    trm_writer *printed = context;
    trm_put_bytes(&printed[stream], bytes, len);
    return trm_writer_ok(&printed[stream]) ? TRM_OK : trm_queue_no_memory(err);
}

/* A reader gets all of a command's output or none, so it is checked before its lengths are printed. */
static trm_status print_result(result_stream *self, const trm_queue_result *result, trm_err *err)
{
    trm_writer *printed = self->printed;
    trm_writer_reset(&printed[0]);
    trm_writer_reset(&printed[1]);
    trm_status status = trm_queue_output_read(&self->output, result, "", gather, printed, err);
    if (status != TRM_OK && status != TRM_EINPUT)
        return status;
    printf("{\"id\":%" PRIu64 ",\"number\":%u,", trm_queue_ref_id(result->ref), result->number + 1);
    if (status == TRM_EINPUT) {
        puts("\"event\":\"damaged\"}");
        return TRM_OK;
    }
    printf("\"event\":\"result\",\"status\":%u,\"signal\":%u,\"took_us\":%" PRIu64
           ",\"stdout\":%zu,\"stderr\":%zu,\"lost\":%s}\n",
           result->status, result->signal, result->took_us, printed[0].len, printed[1].len,
           result->flags & TRM_RESULT_LOST ? "true" : "false");
    for (unsigned i = 0; i < 2; i++)
        if (printed[i].len)
            fwrite(printed[i].data, 1, printed[i].len, stdout);
    return TRM_OK;
}

static trm_status set_missing(result_stream *self, uint64_t id, uint64_t commands, trm_err *err)
{
    if (commands)
        return trm_int_map_put(&self->missing, id, commands) ? TRM_OK : trm_queue_no_memory(err);
    trm_int_map_remove(&self->missing, id);
    return TRM_OK;
}

static trm_status take_request(result_stream *self, uint64_t id, const trm_queue_request *request,
                               trm_err *err)
{
    uint64_t commands = 0;
    trm_reader groups = request->groups;
    if (!request->terms.list || strcmp(request->text, self->name) != 0)
        return TRM_OK;
    if (!self->follows && trm_queue_past_is_removed(&self->queue.table.past, id))
        return TRM_OK;
    for (trm_queue_group group; trm_queue_group_next(&group, &groups); commands += group.count)
        self->needs = group.needs;
    return set_missing(self, id, commands, err);
}

static trm_status take_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    result_stream *self = context;
    trm_reader results = entry->results;
    trm_status status = take_request(self, number, &entry->request, err);
    for (trm_queue_result result; status == TRM_OK && trm_queue_result_next(&result, &results);) {
        uint64_t id = trm_queue_ref_id(result.ref), missing = trm_int_map_get(&self->missing, id);
        if (!missing)
            continue;
        status = print_result(self, &result, err);
        if (status == TRM_OK)
            status = set_missing(self, id, missing - 1, err);
    }
    return status;
}

static trm_status print_entries_from(result_stream *self, uint64_t first, trm_err *err)
{
    return trm_queue_entries_read(&self->queue.dir, first, self->queue.table.applied, take_entry, self, err);
}

/* ---- Following ---- */

static uint64_t find_stopped(const result_stream *self)
{
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&self->missing, &at, &pair);) {
        const trm_queue_submission *open = trm_queue_table_find(&self->queue.table, pair.key);
        if (!open || open->is.stop >= TRM_STOP_CANCEL)
            return pair.key;
    }
    return 0;
}

static int32_t lower_to_fit(int32_t count, int32_t needed, int32_t available)
{
    return needed && available / needed < count ? available / needed : count;
}

/* As if all its ranks were like the first that is large enough. */
static uint64_t estimate_commands(const trm_queue_profile *profile, trm_needs needs)
{
    for (const trm_needs *rank = profile->shape; rank < profile->shape + profile->shapes; rank++) {
        int32_t count = lower_to_fit(rank->cores, needs.cores, rank->cores);
        count = lower_to_fit(count, needs.memory_mib, rank->memory_mib);
        count = lower_to_fit(count, needs.gpus, rank->gpus);
        if (count > 0)
            return (uint64_t)count * profile->cores / (uint64_t)rank->cores;
    }
    return 0;
}

static capacity measure_capacity(const result_stream *self)
{
    const trm_queue_allocations *all = &self->queue.table.allocations;
    capacity found = {0};
    for (size_t i = 0; self->needs.cores && i < all->count; i++) {
        const trm_queue_allocation *one = all->at + i;
        if (!one->profile.shapes || trm_queue_seems_dead(one, trm_clock_wall_ms()))
            continue;
        found.allocations++;
        uint64_t deadline_ms = one->profile.deadline_ms;
        if (deadline_ms && (!found.deadline_ms || deadline_ms < found.deadline_ms))
            found.deadline_ms = deadline_ms;
        found.commands += estimate_commands(&one->profile, self->needs);
    }
    return found;
}

static void print_capacity(result_stream *self, capacity now)
{
    printf("{\"event\":\"capacity\",\"allocations\":%" PRIu64 ",\"commands\":%" PRIu64
           ",\"deadline_ms\":%" PRIu64 "}\n",
           now.allocations, now.commands, now.deadline_ms);
    self->told = now;
}

static trm_status print_news(result_stream *self, uint64_t first, trm_err *err)
{
    trm_status status = print_entries_from(self, first, err);
    if (status != TRM_OK)
        return status;
    for (uint64_t id; (id = find_stopped(self)); trm_int_map_remove(&self->missing, id))
        printf("{\"id\":%" PRIu64 ",\"event\":\"stopped\"}\n", id);
    capacity now = measure_capacity(self);
    if (memcmp(&now, &self->told, sizeof now) != 0)
        print_capacity(self, now);
    return TRM_OK;
}

/* Pauses for a small share of the time since the last entry. Returns false if the reader has left. */
static bool pause_since(uint64_t news_ns)
{
    uint64_t ms = POLL_MS_MIN + (trm_clock_now_ns() - news_ns) / TRM_NS_PER_MS / QUIET_PER_POLL;
    return poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, (int)(ms < POLL_MS_MAX ? ms : POLL_MS_MAX)) <= 0;
}

static trm_status follow(result_stream *self, trm_err *err)
{
    trm_status status = TRM_OK;
    print_capacity(self, self->told);
    for (uint64_t news_ns = trm_clock_now_ns();
         status == TRM_OK && fflush(stdout) == 0 && pause_since(news_ns);) {
        uint64_t next = self->queue.table.applied + 1;
        status = trm_queue_follow(&self->queue, err);
        if (status != TRM_OK || self->queue.table.applied < next)
            continue;
        status = print_news(self, next, err);
        news_ns = trm_clock_now_ns();
    }
    return status;
}

static trm_status stream(const trm_queue_dir *dir, const char *name, bool follows, trm_err *err)
{
    result_stream self = {.name = name, .follows = follows, .output.dir = dir};
    trm_status status = trm_queue_open(&self.queue, dir, err);
    if (status == TRM_OK)
        status = follows ? follow(&self, err) : print_entries_from(&self, trm_queue_history_start(dir), err);
    trm_queue_close(&self.queue);
    trm_queue_output_close(&self.output);
    trm_int_map_close(&self.missing);
    trm_writer_close(&self.printed[0]);
    trm_writer_close(&self.printed[1]);
    return status;
}

trm_status trm_queue_results_print(const trm_queue_dir *dir, const char *name, trm_err *err)
{
    return stream(dir, name, false, err);
}

trm_status trm_queue_results_follow(const trm_queue_dir *dir, const char *name, trm_err *err)
{
    return stream(dir, name, true, err);
}
