/* See code_version.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/code_version.h"

#include <stdio.h>

#define PARTS_MAX (TRM_LIBRARIES_MAX + 1024u)

void trm_code_version_encode(const trm_code_version *self, trm_writer *out)
{
    trm_put_u32(out, self->rows_crc);
    trm_put_string(out, self->settings);
    for (size_t i = 0; i < self->parts.count; i++) {
        const trm_version_part *part = &self->parts.at[i];
        trm_put_u8(out, (uint8_t)part->kind);
        trm_put_string(out, part->name);
        trm_put_string(out, part->shown);
        trm_put_u64(out, part->value);
        trm_put_u64(out, part->bytes);
    }
}

void trm_code_version_decode(trm_code_version *self, trm_reader *in)
{
    self->rows_crc = trm_get_u32(in);
    trm_get_string(in, self->settings, sizeof self->settings);
    while (trm_reader_ok(in) && trm_reader_left(in)) {
        trm_version_part part = {.kind = (trm_version_kind)trm_get_varint_max(in, TRM_VERSION_DIRECTORY)};
        trm_get_string(in, part.name, sizeof part.name);
        trm_get_string(in, part.shown, sizeof part.shown);
        part.value = trm_get_u64(in);
        part.bytes = trm_get_u64(in);
        if (!TRM_PUSH(&self->parts, part) || self->parts.count > PARTS_MAX)
            trm_reader_fail(in);
    }
}

void trm_code_version_close(trm_code_version *self)
{
    TRM_VEC_CLOSE(&self->parts);
}

trm_version_part trm_version_part_of_library(const trm_library *library)
{
    trm_version_part part = {
        .kind = TRM_VERSION_LIBRARY, .value = library->version, .is_linked = library->is_linked};
    if (library->version == TRM_LIBRARY_OF_SYSTEM)
        part.value = library->build_crc;
    snprintf(part.name, sizeof part.name, "%.300s", basename(library->path));
    snprintf(part.shown, sizeof part.shown, "the library '%.300s'", library->path);
    return part;
}

/* Two libraries may share a name, so this prefers the part with the same value. */
static const trm_version_part *find(const trm_code_version *self, const trm_version_part *like)
{
    const trm_version_part *found = NULL;
    for (size_t i = 0; i < self->parts.count; i++) {
        const trm_version_part *part = &self->parts.at[i];
        if (part->kind != like->kind || strcmp(part->name, like->name) != 0)
            continue;
        if (part->value == like->value)
            return part;
        found = part;
    }
    return found;
}

bool trm_code_version_has(const trm_code_version *self, const trm_version_part *part)
{
    const trm_version_part *found = find(self, part);
    return found ? found->value == part->value : part->is_linked;
}

void trm_code_version_compare(const trm_code_version *then, const trm_code_version *now,
                              trm_version_difference *each, void *context)
{
    for (size_t i = 0; i < now->parts.count; i++)
        if (!trm_code_version_has(then, &now->parts.at[i]))
            each(context, find(then, &now->parts.at[i]), &now->parts.at[i]);
    for (size_t i = 0; i < then->parts.count; i++)
        if (!find(now, &then->parts.at[i]))
            each(context, &then->parts.at[i], NULL);
}
