/* Copies a trm_spec: its bytes, then what each pointer that is not NULL points to. One walk serves both
 * directions. */
#include "workers/executor/spec_copy.h"

#include <stdlib.h>

typedef struct copier {
    trm_writer *out; /* NULL: it reads */
    trm_reader *in;
} copier;

/* Writes the bytes at `from` and returns `from`; or reads them and returns a copy, NULL after a failure. */
static void *copy_bytes(copier *self, const void *from, size_t len)
{
    if (!from)
        return NULL;
    if (self->out) {
        trm_put_blob(self->out, from, len);
        return (void *)(uintptr_t)from;
    }
    const uint8_t *bytes = trm_get_blob(self->in, trm_reader_left(self->in), &len);
    void *copy = bytes ? calloc(len + 1, 1) : NULL;
    if (copy)
        return memcpy(copy, bytes, len);
    trm_reader_fail(self->in);
    return NULL;
}

static char *copy_text(copier *self, const char *text)
{
    return copy_bytes(self, text, text && self->out ? strlen(text) : 0);
}

static void copy_pointers(copier *self, trm_spec *spec)
{
    char **texts[] = {&spec->kernel_name, &spec->kernel_path, &spec->queue.dir,  &spec->records.begin,
                      &spec->records.end, &spec->columns,     &spec->output_dir, &spec->state_dir,
                      &spec->scratch_dir, &spec->stdin_path,  &spec->result,     &spec->where};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        *texts[i] = copy_text(self, *texts[i]);
    spec->column_types = copy_text(self, spec->column_types);
    spec->array_format = copy_text(self, spec->array_format);
    for (unsigned i = 0; i < spec->own_formats_count; i++) {
        spec->own_formats[i].suffix = copy_text(self, spec->own_formats[i].suffix);
        spec->own_formats[i].module = copy_text(self, spec->own_formats[i].module);
    }
    for (unsigned i = 0; i < spec->besides_count; i++)
        spec->beside[i] = copy_text(self, spec->beside[i]);
    spec->params = copy_bytes(self, spec->params, spec->params_count * sizeof *spec->params);
    for (unsigned i = 0; spec->params && i < spec->params_count; i++) {
        spec->params[i].name = copy_text(self, spec->params[i].name);
        spec->params[i].value = copy_text(self, spec->params[i].value);
    }
    spec->inputs = copy_bytes(self, spec->inputs, spec->inputs_count * sizeof *spec->inputs);
    for (unsigned i = 0; spec->inputs && i < spec->inputs_count; i++)
        spec->inputs[i] = copy_text(self, spec->inputs[i]);
}

void trm_spec_copy_put(const trm_spec *spec, trm_writer *out)
{
    trm_spec walked = *spec;
    trm_put_bytes(out, spec, sizeof *spec);
    copy_pointers(&(copier){.out = out}, &walked);
}

void trm_spec_copy_get(trm_spec *out, trm_reader *in)
{
    const uint8_t *bytes = trm_get_bytes(in, sizeof *out);
    if (!bytes)
        return;
    memcpy(out, bytes, sizeof *out);
    copy_pointers(&(copier){.in = in}, out);
}
