#include "config.h" /* system extensions, before any header of the system */

#include "inspect/status/farm_record.h"

#include "inspect/commands/queue_view.h"
#include "jobs/farm/farm_submissions.h"
#include "jobs/queue/queue_scan.h"
#include "runtime/base/clock.h"

typedef struct updating {
    const trm_json_doc *doc;
    trm_json json;
    trm_queue_view view;
    trm_farm_submissions runs;
    trm_queue_summary latest;
    trm_queue_scan scan;
} updating;

/* A record has no other kinds of value. */
/* NOLINTNEXTLINE(misc-no-recursion): TRM_JSON_DEPTH_MAX bounds it */
static void copy(updating *self, const char *key, const trm_json_value *value)
{
    const trm_json_doc *doc = self->doc;
    bool is_object = value->kind == TRM_JSON_OBJECT;
    if (value->kind == TRM_JSON_STRING)
        trm_json_text(&self->json, key, doc->text + value->text_at, value->text_len);
    else if (value->kind == TRM_JSON_BOOL)
        trm_json_bool(&self->json, key, value->truth);
    else if (value->is_u64)
        trm_json_u64(&self->json, key, value->u64);
    if ((!is_object && value->kind != TRM_JSON_LIST) || self->json.depth == TRM_JSON_DEPTH_MAX)
        return;
    (is_object ? trm_json_object : trm_json_list)(&self->json, key);
    for (const trm_json_value *at = trm_json_first(doc, value); at; at = trm_json_next(doc, at))
        copy(self, is_object ? doc->text + at->key_at : NULL, at);
    trm_json_close(&self->json);
}

/* Whether the record's own launch is another. A new output writer has no record until its leader starts. */
static bool has_joined(const updating *self, const trm_queue_allocation *one)
{
    uint64_t written_ms = trm_json_get_u64(self->doc, trm_json_root(self->doc), "written_ms", 0);
    if (self->runs.latest.has_ended)
        return false;
    return !one->profile.writes_output || (!one->by.epoch && one->last_ms > written_ms);
}

/* Returns how many there are. */
static size_t put_joined(updating *self)
{
    const trm_queue_allocation *live = TRM_ITEMS(&self->view.live, trm_queue_allocation);
    size_t count = 0;
    trm_json_list(&self->json, "joined");
    for (size_t i = 0; i < TRM_ITEMS_COUNT(&self->view.live, trm_queue_allocation); i++) {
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
static void put_continued(updating *self, const char *key, const trm_json_value *value)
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
    const trm_json_doc *doc = self->doc;
    trm_json_object(&self->json, NULL);
    bool is_continued = put_joined(self) && !is_current;
    for (const trm_json_value *at = trm_json_first(doc, trm_json_root(doc)); at;
         at = trm_json_next(doc, at)) {
        const char *key = doc->text + at->key_at;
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

bool trm_farm_record_update(const trm_json_doc *doc, const char *output, bool is_current, trm_writer *out)
{
    updating self = {.doc = doc, .json.out = out};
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
