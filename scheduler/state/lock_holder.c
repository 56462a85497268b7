#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/lock_holder.h"

#include "jobs/model/identity/launch_mark.h"
#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/json_reader.h"
#include "runtime/host/machine.h"
#include "scheduler/state/interim.h"
#include "scheduler/state/launch_claims.h"
#include "scheduler/state/state_look.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINE_BYTES                                                                                           \
    TRM_LAUNCH_CLAIM_BYTES /* the line is padded to this, so that it replaces the last one in one write */
#define CRC_AT (LINE_BYTES - 9u) /* eight digits and a newline */
#define LOOK_MS 250u
#define CLAIMS_MAX 8u /* that a launch loses before it gives up */

typedef struct holder {
    char boot[64], host[TRM_HOLDER_HOST_BYTES];
    uint64_t taken_ms;
    uint32_t record_crc;
} holder;

typedef struct record {
    uint32_t crc; /* 0: there is none, or it cannot be read */
    bool has_ended;
} record;

static void read_line(trm_file *lock, char line[LINE_BYTES + 1])
{
    size_t got;
    memset(line, 0, LINE_BYTES + 1);
    lock->fs->ops->read_at(lock, 0, line, LINE_BYTES, &got, NULL);
}

static bool read_holder(const char *line, holder *out)
{
    char *at;
    int used = 0;
    if (strtoul(line + CRC_AT, NULL, 16) != trm_crc32c(0, line, CRC_AT) ||
        sscanf(line, "%63s%n", out->boot, &used) != 1)
        return false;
    out->taken_ms = strtoull(line + used, &at, 10);
    out->record_crc = (uint32_t)strtoul(at, &at, 16);
    return sscanf(at, " %127[!-~]", out->host) == 1;
}

static record read_record(trm_fs *fs, const char *state_dir)
{
    record out = {.crc = 0};
    json_t *doc;
    uint8_t *bytes;
    size_t len;
    if (trm_interim_read_status(fs, state_dir, &bytes, &len, NULL) != TRM_OK)
        return out;
    if (trm_json_parse(&doc, bytes, len, NULL) == TRM_OK) {
        out.crc = trm_crc32c(0, bytes, len);
        out.has_ended = strcmp(trm_json_get_string(doc, "state", "running"), "running") != 0;
        json_decref(doc);
    }
    free(bytes);
    return out;
}

static void compose_line(trm_fs *fs, const trm_spec *spec, char line[LINE_BYTES + 1])
{
    char boot[64], host[64] = "?";
    trm_machine_boot_id(boot, sizeof boot);
    gethostname(host, sizeof host - 1);
    int len = snprintf(line, CRC_AT, "%s %" PRIu64 " %08" PRIx32 " %s", boot[0] ? boot : host,
                       trm_clock_wall_ms(), read_record(fs, spec->state_dir).crc, host);
    memset(line + len, ' ', CRC_AT - (size_t)len);
    snprintf(line + CRC_AT, LINE_BYTES + 1 - CRC_AT, "%08" PRIx32 "\n", trm_crc32c(0, line, CRC_AT));
}

static void write_line(trm_file *lock, const char *line)
{
    const trm_fs_ops *ops = lock->fs->ops;
    if (ops->write_at(lock, 0, line, LINE_BYTES, NULL) == TRM_OK && ops->flush)
        ops->flush(lock, NULL); /* a network file system sends it now */
}

void trm_lock_holder_write(trm_file *lock, const trm_spec *spec)
{
    char line[LINE_BYTES + 1];
    compose_line(lock->fs, spec, line);
    write_line(lock, line);
}

static bool is_here(const holder *last)
{
    char boot[64];
    trm_machine_boot_id(boot, sizeof boot);
    return !boot[0] || strcmp(boot, last->boot) == 0;
}

/* The other launch may keep its state elsewhere, and may not have said so yet. */
static record read_record_of_output(trm_fs *fs, const char *output_dir)
{
    trm_state_look look;
    return trm_state_look_at(&look, output_dir, fs, NULL) == TRM_OK ? read_record(fs, look.state_dir)
                                                                    : (record){.crc = 0};
}

/* A launch that has just lost its mpirun writes for a moment longer, so only changes that go on for the quiet
 * time prove it alive. */
static bool keeps_writing(trm_fs *fs, const char *output_dir, const holder *last, uint64_t quiet_ms)
{
    record seen = read_record_of_output(fs, output_dir);
    uint64_t until_ms = seen.crc == last->record_crc ? quiet_ms + TRM_HOLDER_START_MS : quiet_ms;
    for (uint64_t waited_ms = LOOK_MS; waited_ms <= until_ms; waited_ms += LOOK_MS) {
        if (seen.has_ended && seen.crc != last->record_crc)
            return false;
        if (waited_ms == LOOK_MS)
            trm_info("waiting about %" PRIu64 " s to see whether the last launch, on host %s, still runs",
                     (until_ms + 999) / 1000, last->host);
        poll(NULL, 0, LOOK_MS);
        record now = read_record_of_output(fs, output_dir);
        if (!now.crc || now.crc == seen.crc)
            continue;
        if (waited_ms >= quiet_ms && !now.has_ended)
            return true;
        until_ms = waited_ms + quiet_ms;
        seen = now;
    }
    return false;
}

trm_holder_signs trm_lock_holder_signs(trm_file *lock, const char *output_dir)
{
    char line[LINE_BYTES + 1];
    holder last;
    read_line(lock, line);
    record seen = read_record_of_output(lock->fs, output_dir);
    trm_holder_signs signs = {.sum = trm_crc32c(seen.crc, line, LINE_BYTES)};
    if (read_holder(line, &last) && !is_here(&last)) {
        snprintf(signs.other_host, sizeof signs.other_host, "%s", last.host);
        signs.is_starting = !seen.crc || seen.crc == last.record_crc;
    }
    return signs;
}

/* It may only be suspended. */
static void fence_if_unended(const char *line, trm_fs *fs, const trm_spec *spec)
{
    holder last;
    uint32_t takeovers;
    if (!read_holder(line, &last) || is_here(&last))
        return;
    record seen = read_record_of_output(fs, spec->output_dir);
    bool has_ended = seen.has_ended && seen.crc != last.record_crc;
    if (!has_ended && trm_takeovers_count(&takeovers, spec, fs, NULL) == TRM_OK)
        trm_takeovers_add(spec, takeovers, fs, NULL);
}

static const char *claims_dir(const trm_spec *spec, char out[TRM_FS_PATH_BYTES_MAX])
{
    return trm_fs_path(out, "%s/" TRM_STATE_DIR_NAME, spec->output_dir);
}

void trm_lock_holder_clear(trm_file *lock, const trm_spec *spec, uint64_t claim)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    lock->fs->ops->truncate(lock, 0, NULL);
    if (claim)
        trm_launch_claim_make(&(trm_launch_claim){.number = claim + 1}, lock->fs, claims_dir(spec, dir),
                              NULL);
}

static trm_status check_line(const char *line, trm_file *lock, const trm_spec *spec, trm_err *err)
{
    holder last;
    if (!read_holder(line, &last) || is_here(&last) ||
        !keeps_writing(lock->fs, spec->output_dir, &last,
                       TRM_HOLDER_QUIET_MS + 2 * spec->election_timeout_ms))
        return TRM_OK;
    return trm_err_set(
        err, TRM_EFENCED,
        "another launch is writing to the output directory '%s' from host %s, although it is not "
        "locked here: the locks of this file system are local to each host",
        spec->output_dir, last.host);
}

trm_status trm_lock_holder_check(trm_file *lock, const trm_spec *spec, trm_err *err)
{
    char line[LINE_BYTES + 1];
    read_line(lock, line);
    return check_line(line, lock, spec, err);
}

/* `ended` is a line that needs no second check. */
static trm_status claim_turn(trm_launch_claim *own, const char *ended, trm_file *lock, const trm_spec *spec,
                             trm_err *err)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_AGAIN;
    for (unsigned i = 0; i < CLAIMS_MAX && status == TRM_AGAIN; i++) {
        status = trm_launch_claim_read(own, lock->fs, claims_dir(spec, dir), NULL);
        if (status == TRM_OK && strcmp(own->line, ended) != 0)
            status = check_line(own->line, lock, spec, err);
        own->number++;
        compose_line(lock->fs, spec, own->line);
        if (status == TRM_OK)
            status = trm_launch_claim_make(own, lock->fs, dir, NULL);
    }
    if (status == TRM_AGAIN)
        return trm_err_set(err, TRM_EFENCED, "other launches compete for the output directory '%s'",
                           spec->output_dir);
    if (status != TRM_OK)
        own->number = 0;
    return status == TRM_EFENCED ? status : TRM_OK;
}

trm_status trm_lock_holder_enter(trm_file *lock, const trm_spec *spec, uint64_t *claim, trm_err *err)
{
    char last[LINE_BYTES + 1];
    trm_launch_claim own = {0};
    read_line(lock, last);
    trm_status status = check_line(last, lock, spec, err);
    if (status != TRM_OK)
        return status;
    if (lock->fs == trm_fs_posix() && !trm_fs_posix_is_local(spec->output_dir))
        status = claim_turn(&own, last, lock, spec, err);
    else
        compose_line(lock->fs, spec, own.line);
    if (status != TRM_OK)
        return status;
    fence_if_unended(last, lock->fs, spec);
    write_line(lock, own.line);
    *claim = own.number;
    return TRM_OK;
}
