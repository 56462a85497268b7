#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/upgrade/old_formats.h"

#include "runtime/base/frame.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define FENCED_VERSION 2u
#define SECONDS_MAX 1e12
#define UNUSED_STRINGS 3u /* of a command: its values, tag and directory of results */

static void put_pass(const trm_old_pass *pass, trm_writer *out)
{
    trm_put_u32(out, pass->number);
    trm_put_u32(out, pass->since);
    trm_put_u64(out, pass->command);
    trm_put_u64(out, pass->list);
    trm_put_u8(out, pass->has_ended);
    trm_put_u8(out, 0);
}

static void get_pass(trm_old_pass *pass, trm_reader *in)
{
    pass->number = trm_get_u32(in);
    pass->since = trm_get_u32(in);
    pass->command = trm_get_u64(in);
    pass->list = trm_get_u64(in);
    pass->has_ended = trm_get_u8(in);
    trm_get_u8(in); /* whether all have succeeded */
}

/* Even after refusing the version, 0.2.0 removes the whole directory unless it has read a published pass. */
void trm_old_passes_encode(const trm_old_passes *self, trm_writer *out)
{
    const trm_old_pass shown = {.number = 1, .since = 1};
    trm_frame_begin_version(out, TRM_FRAME_OLD_PASSES, FENCED_VERSION);
    trm_put_u32(out, shown.number);
    put_pass(&shown, out);
    put_pass(&shown, out);
    trm_put_varint(out, self->release);
    put_pass(&self->latest, out);
    put_pass(&self->published, out);
    trm_frame_end(out, 0);
}

trm_status trm_old_passes_decode(trm_old_passes *self, const uint8_t *bytes, size_t len)
{
    trm_reader in;
    uint32_t version;
    trm_status status = trm_frame_open(&in, &version, TRM_FRAME_OLD_PASSES, bytes, len, NULL);
    if (status != TRM_OK)
        return status;
    trm_old_passes read = {.is_fenced = version == FENCED_VERSION};
    trm_get_u32(&in);
    get_pass(&read.latest, &in);
    get_pass(&read.published, &in);
    if (read.is_fenced) {
        read.release = (trm_old_release)trm_get_varint_max(&in, TRM_OLD_0_2);
        get_pass(&read.latest, &in);
        get_pass(&read.published, &in);
    } else if (read.latest.number) {
        read.release = TRM_OLD_0_2;
    }
    if (!trm_reader_done(&in))
        return TRM_ECORRUPT;
    *self = read;
    return TRM_OK;
}

/* ---- Logs ---- */

/* Each number ends with `separator`. Returns what follows them, or NULL. */
static const char *read_numbers(uint64_t *out, unsigned count, const char *at, int base, char separator)
{
    for (unsigned i = 0; i < count; i++) {
        char *end;
        out[i] = strtoull(at, &end, base);
        if (!isxdigit((unsigned char)*at) || *end != separator)
            return NULL;
        at = end + 1;
    }
    return at;
}

bool trm_old_log_name_decode(trm_old_attempt *out, trm_old_release release, const char *name)
{
    uint64_t n[3] = {0};
    unsigned absent = release == TRM_OLD_0_1;
    const char *rest = read_numbers(n + absent, 3 - absent, name, 10, '.');
    *out = (trm_old_attempt){(uint32_t)n[0], (uint32_t)n[1], (uint32_t)n[2]};
    return rest && strcmp(rest, "log") == 0;
}

/* Both releases wrote these six numbers in a row. */
static void take_outcome(trm_old_result *out, const uint64_t n[6])
{
    out->at[0] = n[0];
    out->len[0] = n[1];
    out->at[1] = n[2];
    out->len[1] = n[3];
    out->status = n[4] < UINT8_MAX ? (uint8_t)n[4] : UINT8_MAX;
    out->signal = n[5] < UINT8_MAX ? (uint8_t)n[5] : UINT8_MAX;
}

static uint64_t ms_of(double seconds)
{
    return seconds > 0 && seconds < SECONDS_MAX ? (uint64_t)(seconds * 1e3 + 0.5) : 0;
}

/* "number round outcome began seconds host" */
static bool decode_0_1(trm_old_result *out, const char *line)
{
    uint64_t n[8];
    char *end;
    const char *rest = read_numbers(n, 8, line, 10, ' ');
    if (!rest || n[0] >= TRM_QUEUE_COMMANDS_MAX)
        return false;
    *out = (trm_old_result){.number = (uint32_t)n[0], .began_ms = ms_of(strtod(rest, &end))};
    out->took_ms = ms_of(strtod(end, &end));
    take_outcome(out, n + 2);
    snprintf(out->host, sizeof out->host, "%s", end + (*end == ' '));
    return true;
}

/* "number key key pass task attempt outcome began took host checksum" */
static bool decode_0_2(trm_old_result *out, const char *line)
{
    uint64_t n[14];
    trm_queue_key hash = {{0}};
    const char *host = read_numbers(n, 14, line, 16, ' ');
    const char *sum = host ? strrchr(host, ' ') : NULL;
    if (!sum || n[0] >= TRM_QUEUE_COMMANDS_MAX)
        return false;
    trm_queue_key_add(&hash, line, (size_t)(sum + 1 - line));
    *out = (trm_old_result){.number = (uint32_t)n[0],
                            .key = {{n[1], n[2]}},
                            .by = {(uint32_t)n[3], (uint32_t)n[4], (uint32_t)n[5]},
                            .began_ms = n[12],
                            .took_ms = n[13]};
    take_outcome(out, n + 6);
    snprintf(out->host, sizeof out->host, "%.*s", (int)(sum - host), host);
    return strtoul(sum, NULL, 16) == (uint32_t)hash.half[0];
}

bool trm_old_result_decode(trm_old_result *out, trm_old_release release, const char *line)
{
    return release == TRM_OLD_0_1 ? decode_0_1(out, line) : decode_0_2(out, line);
}

/* ---- Lists ---- */

static const char *get_string(trm_reader *in)
{
    const uint8_t *string = trm_get_bytes(in, strnlen((const char *)in->at, trm_reader_left(in)) + 1);
    return string ? (const char *)string : "";
}

bool trm_old_command_next(const char **earlier, const char **text, trm_reader *in)
{
    if (!trm_reader_left(in))
        return false;
    *earlier = get_string(in);
    *text = get_string(in);
    for (unsigned i = 0; i < UNUSED_STRINGS; i++)
        get_string(in);
    for (uint64_t words = strtoull(get_string(in), NULL, 10); words && trm_reader_ok(in); words--)
        get_string(in);
    return trm_reader_ok(in);
}
