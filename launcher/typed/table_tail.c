/* See table_tail.h. */
#include "launcher/typed/table_tail.h"

#include "launcher/typed/writer_symbol.h"

#include <stdlib.h>

#define BUFFER_BYTES (64u << 10)

typedef struct tail {
    const trm_result_parts *parts;
    trm_file *whole;
    trm_result_sink *sink;
    void *context;
    uint64_t offset;
    trm_status status;
    trm_err *err;
    size_t used;
    char buffer[BUFFER_BYTES];
} tail;

static bool read_part(void *context, size_t part, uint64_t offset, void *out, size_t len)
{
    tail *self = context;
    trm_file *file = self->whole;
    size_t got = 0;
    if (file)
        offset += self->parts->at[part].offset;
    else if ((self->status = trm_result_parts_open_file(self->parts, (uint32_t)part, &file, self->err)) !=
             TRM_OK)
        return false;
    self->status = file->fs->ops->read_at(file, offset, out, len, &got, self->err);
    if (!self->whole)
        file->fs->ops->close(file);
    return self->status == TRM_OK && got == len;
}

static void flush(tail *self)
{
    if (self->status == TRM_OK)
        self->status = self->sink(self->context, self->offset, self->buffer, self->used, self->err);
    self->offset += self->used;
    self->used = 0;
}

static bool append(void *context, const void *bytes, size_t len)
{
    tail *self = context;
    for (size_t i = 0; i < len; i++) {
        if (self->used == BUFFER_BYTES)
            flush(self);
        self->buffer[self->used++] = ((const char *)bytes)[i];
    }
    return self->status == TRM_OK;
}

trm_status trm_table_tail_write(const trm_spec *spec, const trm_result_parts *parts, trm_file *whole,
                                trm_result_sink *sink, void *context, trm_err *err)
{
    if (spec->written != TRM_WRITES_PARQUET || parts->count < 2)
        return TRM_OK;
    const trm_table_joiner *module =
        trm_writer_symbol(TRM_MODULE_PARQUET_JOINER, "trm_module_table_joiner", err);
    if (!module)
        return TRM_ELAUNCH;
    uint64_t *bytes = calloc(parts->count, sizeof *bytes);
    if (!bytes)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the result");
    for (uint32_t i = 0; i < parts->count; i++)
        bytes[i] = parts->at[i].bytes;
    tail self = {
        .parts = parts, .whole = whole, .sink = sink, .context = context, .offset = parts->bytes, .err = err};
    const char *wrong = module->join(&(trm_joined_files){parts->count, bytes, read_part, append, &self});
    free(bytes);
    if (wrong && self.status == TRM_OK)
        return trm_err_set(err, TRM_EOUTPUT, "the output cannot be one Parquet file: %s", wrong);
    flush(&self);
    return self.status;
}
