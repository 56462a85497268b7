/* Calls user code, and leaves it after a failure or a misuse. See task_context.h. */
#include "workers/task/task_context.h"

#include "workers/task/reuse/transcript.h"
#include "workers/task/shortage.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

/* ---- User code ---------------------------------------------------------------------- */

trm_status trm_attempt_guard(trm_attempt *self, trm_status (*body)(trm_attempt *self, void *context),
                             void *context)
{
    jmp_buf here, *before = self->escape;
    trm_emit_mode mode = self->mode;
    trm_status status;
    self->escape = &here;
    if (_setjmp(here) == 0)
        status = body(self, context);
    else
        status = self->escaped;
    if (self->thread == TRM_THREAD_FORKED)
        trm_called_outside("returned in a forked process, which must call _exit or exec");
    self->escape = before;
    if (mode != TRM_EMIT_COLLECT_FIRST) /* beginning the run again would lose its pairs */
        self->mode = mode;
    return status;
}

[[noreturn]] void trm_attempt_escape(trm_attempt *self, trm_status status)
{
    assert(self->escape && status != TRM_OK);
    self->escaped = status;
    _longjmp(*self->escape, 1);
}

trm_status trm_attempt_refuse(trm_attempt *self, const char *function, int result)
{
    self->board->kernel_errno = errno;
    if (!self->failed)
        return trm_err_set(&self->err, TRM_EKERNEL, "%s returned %d", function, result);
    return result > 0 ? TRM_EKERNEL : TRM_EREFUSED;
}

trm_status trm_attempt_call(trm_attempt *self, int (*function)(trm_task *), const char *name)
{
    int result = function ? function(&self->task) : 0;
    return trm_attempt_went_well(self, result) ? TRM_OK : trm_attempt_refuse(self, name, result);
}

trm_status trm_attempt_set_up_map(trm_attempt *self)
{
    trm_status status = trm_attempt_call(self, self->job->setup, "setup");
    if (status != TRM_OK)
        return status;
    status = trm_attempt_call(self, self->job->in[self->task.source].setup, "the source's setup");
    if (status == TRM_OK)
        trm_shortage_note_setup();
    return status;
}

trm_status trm_attempt_clean_up_map(trm_attempt *self)
{
    trm_status status =
        trm_attempt_call(self, self->job->in[self->task.source].cleanup, "the source's cleanup");
    if (status != TRM_OK)
        return status;
    return trm_attempt_call(self, self->job->cleanup, "cleanup");
}

[[noreturn]] void trm_called_outside(const char *what)
{
    char line[160];
    int len = snprintf(line, sizeof line, "trireme: the kernel %s\n", what);
    if (len > 0)
        (void)!write(STDERR_FILENO, line, (size_t)len);
    _exit(TRM_EXIT_EMIT_AFTER_END);
}

void trm_attempt_forgo_storing(trm_attempt *self)
{
    if (self->transcript)
        self->transcript->shared->is_unstorable = true;
}

[[noreturn]] void trm_attempt_misuse(trm_attempt *self)
{
    if (!self->escape)
        trm_called_outside("called a Trireme function after its task ended");
    trm_attempt_escape(self, TRM_EREFUSED);
}

/* ---- Groups --------------------------------------------------------------------------- */

static void describe_key(trm_attempt *self, const trm_key_order *order, const void *group, size_t group_len,
                         char out[TRM_KEY_TEXT_BYTES])
{
    char shown[TRM_TASK_KEY_SHOWN_BYTES + 1];
    size_t all = trm_attempt_show_key(self->rooms->key, order, group, group_len),
           len = all < sizeof shown ? all : sizeof shown - 1;
    const uint8_t *key = (const uint8_t *)self->rooms->key;
    const trm_row *row = &order->shape->key;
    if (row->numbers && len >= 8) { /* the first column is enough */
        char number[TRM_NUMBER_BYTES_MAX + 1];
        number[trm_number_format(row->piece[0].type, key, number)] = 0;
        snprintf(out, TRM_KEY_TEXT_BYTES, "%s%s", number, row->numbers > 1 || row->text ? "…" : "");
        return;
    }
    for (size_t i = 0; i < len; i++)
        shown[i] = key[i] >= ' ' && key[i] < 0x7f ? (char)key[i] : '?';
    shown[len] = 0;
    snprintf(out, TRM_KEY_TEXT_BYTES, "'%s%s'", shown, len < all ? "…" : "");
}

void trm_attempt_say_key(trm_attempt *self, const trm_key_order *order, const void *group, size_t group_len)
{
    char text[TRM_KEY_TEXT_BYTES];
    describe_key(self, order, group, group_len, text);
    trm_err_wrap(&self->err, "key %s", text);
}

void trm_attempt_note_largest(trm_attempt *self, const trm_group *group, uint64_t values)
{
    self->key_records = values;
    describe_key(self, &self->keys, group->key, group->key_len, self->key_text);
}

trm_status trm_attempt_call_group(trm_attempt *self, trm_group_function function, const char *name,
                                  trm_group *group)
{
    size_t len = trm_attempt_show_key(self->rooms->key, &self->keys, group->key, group->key_len);
    trm_records values; /* field by field: the compiler's way to clear it is slow */
    values.attempt = self;
    values.record = (trm_record){.key = self->rooms->key, .key_len = len, .path = ""};
    values.group = group;
    values.values = 0;
    values.ended = values.held = false;
    values.sources = 0;
    int result = function(&self->task, self->rooms->key, len, &values);
    if (self->mode == TRM_EMIT_PART && values.values > self->key_records)
        trm_attempt_note_largest(self, group, values.values);
    return trm_attempt_went_well(self, result) ? TRM_OK : trm_attempt_refuse(self, name, result);
}

static trm_status call_combine(trm_attempt *self, void *context)
{
    trm_group *group = context;
    return trm_attempt_call_group(self, self->job->in[self->group_out->source].combine, "combine", group);
}

trm_status trm_attempt_combine_group(void *context, trm_group *group, trm_group_out *out, trm_err *err)
{
    trm_attempt *self = context;
    trm_group_out *out_before = self->group_out;
    trm_emit_mode before = self->mode;
    struct trm_transcript *transcript = self->transcript;
    self->transcript = NULL; /* a replay combines again */
    self->mode = TRM_EMIT_COMBINE;
    self->group_out = out;
    trm_status status = trm_attempt_guard(self, call_combine, group);
    self->mode = before;
    self->group_out = out_before;
    self->transcript = transcript;
    if (status != TRM_OK && err && err != &self->err)
        *err = self->err;
    return status;
}
