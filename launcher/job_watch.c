/* See job_watch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/job_watch.h"

#include "inspect/status/job_status.h"
#include "runtime/base/clock.h"
#include "scheduler/state/state_look.h"

#include <stdlib.h>

#define AWAY_MS 2000u
#define EXIT_STATUSES 128u

trm_job_record trm_job_record_read(const trm_spec *spec)
{
    trm_job_record record = {.exit_status = -1};
    json_t *doc;
    uint8_t *bytes;
    size_t len;
    trm_err err;
    uint64_t before_ns = trm_clock_now_ns();
    record.status = trm_record_read(spec->state_dir, trm_fs_posix(), &doc, &bytes, &len, &err);
    record.was_away = trm_clock_now_ns() - before_ns >= AWAY_MS * TRM_NS_PER_MS;
    if (record.status != TRM_OK)
        return record;
    record.written_ms = trm_json_get_u64(doc, "written_ms", 0);
    record.epoch = trm_json_get_u64(doc, "epoch", 0);
    uint64_t exit_status = trm_json_get_u64(doc, "exit_status", EXIT_STATUSES);
    if (exit_status < EXIT_STATUSES)
        record.exit_status = (int)exit_status;
    json_decref(doc);
    free(bytes);
    return record;
}

void trm_job_watch_begin(trm_job_watch *self)
{
    self->led_ns = self->written_ns = trm_clock_now_ns();
}

/* A leader waits so long for its file system, and writes nothing meanwhile. */
static uint64_t patience_ms(const trm_spec *spec)
{
    if (trm_spec_io_timeout_ms(spec) > TRM_LOCK_WAIT_MS)
        return trm_spec_io_timeout_ms(spec);
    return TRM_LOCK_WAIT_MS;
}

static bool is_led(trm_job_watch *self, uint64_t now_ns)
{
    self->record = trm_job_record_read(self->spec);
    bool is_hidden = self->record.status == TRM_EIO;
    if (!self->has_looked) /* the first read does not prove a live writer */
        self->written_ms = self->record.written_ms;
    self->has_looked |= !is_hidden;
    if (self->record.written_ms && self->record.written_ms != self->written_ms) {
        self->leaderless = false;
        self->written_ms = self->record.written_ms;
        self->written_ns = now_ns;
        return true;
    }
    if (self->leaderless || now_ns >= self->written_ns + patience_ms(self->spec) * TRM_NS_PER_MS)
        return false;
    return is_hidden || trm_state_in_use(self->spec->output_dir, trm_fs_posix());
}

uint64_t trm_job_watch_look(trm_job_watch *self)
{
    uint64_t now_ns = trm_clock_now_ns();
    if (is_led(self, now_ns))
        self->led_ns = now_ns;
    uint64_t unled_ns = now_ns - self->led_ns, blocked_ns = trm_clock_now_ns() - now_ns;
    self->led_ns += blocked_ns;
    self->written_ns += blocked_ns;
    return unled_ns / TRM_NS_PER_MS;
}
