/* Keeps the end of what long attempts have printed in STATE/trireme.printed/EPOCH.RANK, for `trireme logs`.
 * The file is a JSON list of objects like the event "printed" (docs/reference/events.md). Nothing depends on
 * it. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/names.h"
#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/json.h"
#include "workers/executor/board.h"
#include "workers/worker/worker_self.h"

#include <inttypes.h>
#include <stdlib.h>

#define LONG_MS 1000u
#define TEXT_BYTES 2048u

typedef struct writing {
    trm_work work;
    trm_fs *fs;
    trm_writer text;
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX + 40];
} writing;

static void run(trm_work *work)
{
    const writing *self = (writing *)work;
    trm_err err = {0};
    if (!self->text.len) {
        self->fs->ops->remove(self->fs, self->path, NULL);
        return;
    }
    self->fs->ops->make_dir(self->fs, self->dir, 0, NULL);
    trm_fs_write_whole(self->fs, self->path, self->text.data, self->text.len, 0, &err);
}

static void destroy(trm_work *work)
{
    trm_writer_close(&((writing *)work)->text);
    free(work);
}

static void put_attempt(const trm_worker *self, const trm_begun *begun, const char *text, trm_json *json)
{
    const trm_stages *stages = &self->setup.stages;
    const trm_stage *stage = &stages->at[trm_stages_find(stages, begun->task)];
    trm_json_object(json, NULL);
    trm_json_string(json, "stage", trm_stage_kind_name(stage->kind));
    trm_json_u64(json, "task", trm_stages_number(stages, begun->task));
    if (self->metadata.jobs_count > 1 && trm_stage_kind_has_job(stage->kind))
        trm_json_string(json, "job_name", self->metadata.job[stage->job].name);
    trm_json_u64(json, "call", stage->call);
    trm_json_u64(json, "attempt", begun->attempt);
    trm_json_u64(json, "rank", self->transport->rank);
    trm_json_string(json, "text", text);
    trm_json_close(json);
}

/* Writes nothing if there is no such attempt. */
static void put_attempts(const trm_worker *self, uint64_t now_ns, trm_writer *out)
{
    trm_json json = {.out = out};
    char text[TEXT_BYTES];
    trm_begun begun;
    for (uint32_t i = 0; i < self->executors; i++) {
        const trm_channel *channel = trm_pool_channel(self->pool, i);
        bool is_long = channel && trm_pool_begun(self->pool, i, now_ns, &begun) && begun.ms >= LONG_MS;
        if (!is_long || begun.task >= trm_stages_tasks(&self->setup.stages) ||
            !trm_channel_words(channel, channel->words_since, text, sizeof text))
            continue;
        if (!out->len)
            trm_json_list(&json, NULL);
        put_attempt(self, &begun, text, &json);
    }
    if (out->len)
        trm_json_close(&json);
}

void worker_printed_write(trm_worker *self, uint64_t now_ns)
{
    trm_writer text = {0};
    if (!self->pool || !self->set_up || (self->printed.work && !trm_work_is_done(self->printed.work)))
        return;
    if (!self->printed.first_ns)
        self->printed.first_ns = now_ns;
    self->printed.due_ns = now_ns + trm_save_interval_ns(0, now_ns - self->printed.first_ns);
    put_attempts(self, now_ns, &text);
    uint32_t crc = text.len ? trm_crc32c(0, text.data, text.len) : 0;
    writing *made = trm_writer_ok(&text) && crc != self->printed.crc ? malloc(sizeof *made) : NULL;
    if (!made) {
        trm_writer_close(&text);
        return;
    }
    *made = (writing){.work = {.run = run, .destroy = destroy}, .fs = self->fs, .text = text};
    trm_fs_path(made->dir, "%s/" TRM_PRINTED_NAME, self->spec->state_dir);
    trm_fs_path(made->path, "%s/%" PRIu64 ".%u", made->dir, self->sender.epoch, self->transport->rank);
    trm_work_detach(self->printed.work);
    self->printed.work = &made->work;
    self->printed.crc = crc;
    trm_background_submit(self->background, &made->work);
}
