#include "config.h" /* system extensions, before any header of the system */

#include "inspect/status/farm_record.h"

#include "inspect/commands/queue_view.h"
#include "jobs/farm/farm_submissions.h"
#include "jobs/queue/queue_scan.h"
#include "runtime/base/clock.h"

typedef struct updating {
    json_t *record;
    trm_json json;
    trm_queue_view view;
    trm_farm_submissions runs;
    trm_queue_summary latest;
    trm_queue_scan scan;
} updating;

/* A record has no other kinds of value. */
/* NOLINTNEXTLINE(misc-no-recursion): TRM_JSON_DEPTH_MAX bounds it */
static void copy(updating *self, const char *key, json_t *value)
{
    uint64_t number;
    if (json_is_string(value))
        trm_json_text(&self->json, key, json_string_value(value), json_string_length(value));
    else if (json_is_boolean(value))
        trm_json_bool(&self->json, key, json_is_true(value));
    else if (trm_json_to_u64(&number, value))
        trm_json_u64(&self->json, key, number);
    if ((!json_is_object(value) && !json_is_array(value)) || self->json.depth == TRM_JSON_DEPTH_MAX)
        return;
    size_t i;
    const char *name;
    json_t *at;
    (json_is_object(value) ? trm_json_object : trm_json_list)(&self->json, key);
    json_object_foreach (value, name, at)
        copy(self, name, at);
    json_array_foreach (value, i, at)
        copy(self, NULL, at);
    trm_json_close(&self->json);
}

/* Whether the record's own launch is another. A new output writer has no record until its leader starts. */
static bool has_joined(const updating *self, const trm_queue_allocation *one)
{
    uint64_t written_ms = trm_json_get_u64(self->record, "written_ms", 0);
    if (self->runs.latest.has_ended)
        return false;
    return !one->profile.writes_output || (!one->by.epoch && one->last_ms > written_ms);
}

/* Returns how many there are. */
static size_t put_joined(updating *self)
{
    const trm_queue_allocation *live = self->view.live.at;
    size_t count = 0;
    trm_json_list(&self->json, "joined");
    for (size_t i = 0; i < self->view.live.count; i++) {
        if (!has_joined(self, &live[i]))
            continue;
        count++;
        trm_json_object(&self->json, NULL);
        trm_json_string(&self->json, "name", live[i].profile.label);
        trm_json_u64(&self->json, "heard_ms", live[i].last_ms);
        trm_json_close(&self->json);
    }
    trm_json_close(&self->json);
    return count;
}

/* The commands that the run has not submitted have succeeded before. */
static void put_commands(updating *self)
{
    const trm_queue_summary *run = &self->latest;
    uint32_t total = self->scan.list.settings.commands;
    trm_json_object(&self->json, "commands");
    trm_json_u64(&self->json, "total", total);
    trm_json_u64(&self->json, "done", total - run->commands + run->succeeded + run->failed);
    trm_json_u64(&self->json, "failed", run->failed);
    trm_json_u64(&self->json, "running", trm_int_map_get(&self->view.running, run->id));
    trm_json_close(&self->json);
}

/* Replaces what the record says of its own launch, which has ended. */
static void put_continued(updating *self, const char *key, json_t *value)
{
    if (strcmp(key, "state") == 0) {
        trm_json_string(&self->json, key, "running");
    } else if (strcmp(key, "phase") == 0) {
        trm_json_string(&self->json, key, "mapping");
    } else if (strcmp(key, "written_ms") == 0) {
        trm_json_u64(&self->json, key, self->view.wall_ms);
    } else if (strcmp(key, "ranks") == 0 || strcmp(key, "running") == 0) {
        trm_json_list(&self->json, key);
        trm_json_close(&self->json);
    } else if (strcmp(key, "exit_status") != 0 && strcmp(key, "why") != 0) {
        copy(self, key, value);
    }
}

static void compose(updating *self, bool is_current)
{
    const char *key;
    json_t *at;
    trm_json_object(&self->json, NULL);
    bool is_continued = put_joined(self) && !is_current;
    json_object_foreach (self->record, key, at) {
        if (strcmp(key, "commands") == 0)
            put_commands(self);
        else if (is_continued)
            put_continued(self, key, at);
        else
            copy(self, key, at);
    }
    trm_json_close(&self->json);
    trm_json_line(&self->json);
}

bool trm_farm_record_update(json_t *record, const char *output, bool is_current, trm_writer *out)
{
    updating self = {.record = record, .json.out = out};
    trm_queue *queue = &self.view.queue;
    bool is_read = trm_farm_queue_open(queue, output, NULL) == TRM_OK &&
                   trm_queue_view_begin(&self.view, trm_clock_wall_ms(), NULL) == TRM_OK &&
                   trm_farm_submissions_read(&self.runs, &self.latest, queue, NULL) == TRM_OK &&
                   self.latest.id &&
                   trm_queue_scan_open(&self.scan, &queue->dir, &self.latest, NULL) == TRM_OK;
    if (is_read)
        compose(&self, is_current);
    trm_queue_scan_close(&self.scan);
    trm_queue_view_close(&self.view);
    return is_read && trm_writer_ok(out);
}
