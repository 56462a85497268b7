#include "jobs/model/warnings.h"

#include "runtime/base/crc32c.h"

#include <assert.h>
#include <string.h>

uint32_t trm_warning_kind(const char *format)
{
    return trm_crc32c(0, format, strlen(format));
}

bool trm_warning_kinds_add(trm_warning_kinds *self, uint32_t kind)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (self->kind[i] == kind)
            return false;
    if (self->count == TRM_WARNING_KINDS_MAX)
        return false;
    self->kind[self->count++] = kind;
    return true;
}

void trm_warning_encode(uint32_t kind, const char *text, trm_writer *out)
{
    assert(strlen(text) < TRM_WARNING_BYTES);
    trm_put_u32(out, kind);
    trm_put_string(out, text);
}

bool trm_warning_next(trm_warning_kinds *seen, char text[TRM_WARNING_BYTES], trm_reader *in)
{
    while (trm_reader_left(in)) {
        uint32_t kind = trm_get_u32(in);
        trm_get_string(in, text, TRM_WARNING_BYTES);
        if (!trm_reader_ok(in))
            return false;
        if (trm_warning_kinds_add(seen, kind))
            return true;
    }
    return false;
}
