/* See spec_memory.h. A copy has the bytes of the spec, then what each pointer that is not NULL points to. One
 * walk serves both directions. */
#include "jobs/model/spec_memory.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

void trm_spec_own_text(trm_spec *self, size_t at)
{
    for (unsigned i = 0; i < self->texts_count; i++)
        if (self->text_at[i] == at)
            return;
    assert(self->texts_count < TRM_SPEC_TEXTS_MAX);
    self->text_at[self->texts_count++] = (uint16_t)at;
}

static void visit_texts(trm_spec *spec, void (*visit)(void *context, char **text), void *context)
{
    char **derived[] = {&spec->kernel_name,     &spec->kernel_path, &spec->records.begin, &spec->records.end,
                        &spec->output_dir,      &spec->state_dir,   &spec->scratch_dir,   &spec->stdin_path,
                        &spec->result,          &spec->where,       &spec->settings,      &spec->reuse.output,
                        &spec->unwatched.names, &spec->reuse.redo};
    for (size_t i = 0; i < sizeof derived / sizeof derived[0]; i++)
        trm_spec_own_text(spec, (size_t)((char *)derived[i] - (char *)spec));
    for (unsigned i = 0; i < spec->texts_count; i++)
        visit(context, (char **)((char *)spec + spec->text_at[i]));
    for (unsigned i = 0; i < spec->own_formats_count; i++) {
        visit(context, &spec->own_formats[i].suffix);
        visit(context, &spec->own_formats[i].module);
    }
    for (unsigned i = 0; i < spec->besides_count; i++)
        visit(context, &spec->beside[i]);
    for (unsigned i = 0; spec->params && i < spec->params_count; i++) {
        visit(context, &spec->params[i].name);
        visit(context, &spec->params[i].value);
    }
    for (unsigned i = 0; spec->inputs && i < spec->inputs_count; i++)
        visit(context, &spec->inputs[i]);
}

static void free_text(void *unused, char **text)
{
    free(*text);
}

void trm_spec_close(trm_spec *self)
{
    visit_texts(self, free_text, NULL);
    free(self->params);
    free(self->inputs);
}

typedef struct copier {
    trm_writer *out; /* NULL: it reads */
    trm_reader *in;
} copier;

/* Writes the bytes at `from` and returns `from`; or reads them and returns a copy, NULL after a failure. */
static void *copy_bytes(copier *self, const void *from, size_t len)
{
    if (!from)
        return NULL;
    if (!self->in) {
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

static void copy_text(void *context, char **text)
{
    copier *self = context;
    *text = copy_bytes(self, *text, *text && self->out ? strlen(*text) : 0);
}

static void copy_pointers(copier *self, trm_spec *spec)
{
    spec->params = copy_bytes(self, spec->params, spec->params_count * sizeof *spec->params);
    spec->inputs = copy_bytes(self, spec->inputs, spec->inputs_count * sizeof *spec->inputs);
    copy_text(self, (char **)&spec->array_format);
    trm_spec_own_text(spec, offsetof(trm_spec, reuse.dir)); /* no option has set the default store */
    visit_texts(spec, copy_text, self);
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
