/* The functions of trireme.h that a kernel calls inside a task. */
#include "config.h"

#include "workers/task/reuse/transcript.h"
#include "workers/task/task_context.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static inline trm_attempt *attempt_of(trm_task *task)
{
    trm_attempt *self = (trm_attempt *)task;
    trm_attempt_check_thread(self);
    return self;
}

/* ---- Emitting ----------------------------------------------------------------------- */

static void choose_mode(trm_attempt *self)
{
    const trm_row *value = &self->shape->value[self->task.source];
    if (self->fold[self->task.source].wide || self->vectors) {
        self->mode = TRM_EMIT_COLLECT_CODED;
        return;
    }
    /* then the collector checks the value's length */
    bool folds = self->job->in[self->task.source].fold != NULL;
    bool as_they_come =
        self->keys.plain && self->shape->key.text && (folds || (value->text && !value->numbers));
    self->mode = as_they_come ? TRM_EMIT_COLLECT : TRM_EMIT_COLLECT_CODED;
    trm_attempt_open_route(self, 0, &self->keys, self->task.source);
}

static trm_status begin_run(trm_attempt *self)
{
    trm_status status = trm_attempt_begin_run(self);
    if (status == TRM_OK)
        choose_mode(self);
    return status;
}

/* Checks the key as trm_group_out_put does, so that the final combine follows the same rule as earlier
 * ones. */
static trm_status check_last(trm_attempt *self, const void *key, size_t key_len, const void *value,
                             size_t value_len)
{
    const trm_group *group = self->last;
    trm_status status =
        trm_attempt_encode(self, group->source, &key, &key_len, value, value_len, self->rooms->combined);
    if (status != TRM_OK)
        return status;
    size_t len = trm_key_group_len(&self->keys, key, key_len);
    return len == group->key_len && memcmp(key, group->key, len) == 0
               ? TRM_OK
               : trm_err_set(&self->err, TRM_EREFUSED,
                             "combine emitted a different key from the one it was given");
}

/* Slow path of emit, for any mode. The collector checks size limits itself. */
__attribute__((noinline)) static trm_status emit_otherwise(trm_attempt *self, const void *key, size_t key_len,
                                                           const void *value, size_t value_len)
{
    trm_rooms *rooms = self->rooms;
    trm_status status = self->mode == TRM_EMIT_COLLECT_FIRST ? begin_run(self) : TRM_OK;
    if (status != TRM_OK)
        return status;
    switch (self->mode) {
    case TRM_EMIT_COLLECT_FIRST: /* not reached: begin_run changed the mode */
    case TRM_EMIT_COLLECT:
        return trm_collector_add(self->collector, key, key_len, value, value_len, &self->err);
    case TRM_EMIT_COLLECT_CODED:
        status =
            trm_attempt_encode(self, self->task.source, &key, &key_len, value, value_len, rooms->emitted);
        if (status == TRM_OK && value_len > TRM_FOLD_BYTES_MAX && self->fold[self->task.source].wide)
            status = trm_attempt_check_width(self, value_len / 8);
        return status == TRM_OK
                   ? trm_collector_add(self->collector, key, key_len, value, value_len, &self->err)
                   : status;
    case TRM_EMIT_PART: /* by the last combine */
        status = check_last(self, key, key_len, value, value_len);
        return status == TRM_OK ? trm_attempt_put(self, 0, key, key_len, value, value_len) : status;
    case TRM_EMIT_COMBINE:
        status = trm_attempt_encode(self, self->group_out->source, &key, &key_len, value, value_len,
                                    rooms->combined);
        return status == TRM_OK
                   ? trm_group_out_put(self->group_out, key, key_len, value, value_len, &self->err)
                   : status;
    case TRM_EMIT_SAMPLE:
        status =
            trm_attempt_encode(self, self->task.source, &key, &key_len, value, value_len, rooms->emitted);
        if (status == TRM_OK)
            trm_key_sample_add(&self->sample, key, trm_key_group_len(&self->keys, key, key_len));
        return status;
    case TRM_EMIT_ENDED:
        trm_called_outside("emitted after its task ended");
    }
    return TRM_OK;
}

__attribute__((noinline)) static void emit_any(trm_attempt *self, const void *key, size_t key_len,
                                               const void *value, size_t value_len)
{
    const trm_emit_route *route = &self->route[0];
    if (self->mode == TRM_EMIT_COLLECT && route->buffer && key_len <= TRM_RECORD_SHORT_MAX &&
        value_len - route->value_min <= route->value_span &&
        trm_pair_buffer_add_medium(route->buffer, key, key_len, value, value_len))
        return;
    if (__builtin_expect(!key_len, 0))
        key = ""; /* it may be NULL */
    if (!trm_attempt_lets_call(self, (trm_noted_call){TRM_NOTED_PAIR, 0, {key, key_len}, {value, value_len}}))
        return;
    trm_status status = self->mode == TRM_EMIT_COLLECT
                            ? trm_collector_add(self->collector, key, key_len, value, value_len, &self->err)
                        : self->mode == TRM_EMIT_PART && !self->last
                            ? trm_attempt_put(self, 0, key, key_len, value, value_len)
                            : emit_otherwise(self, key, key_len, value, value_len);
    if (__builtin_expect(status != TRM_OK, 0))
        trm_attempt_escape(self, status);
}

__attribute__((noinline)) static void emit_routed(trm_attempt *self, const void *key, size_t key_len,
                                                  const void *value, size_t value_len)
{
    if (!trm_emit_route_take(&self->route[0], key, key_len, value, value_len))
        emit_any(self, key, key_len, value, value_len);
}

__attribute__((noinline)) static void emit_any_to(trm_attempt *self, unsigned output, const void *key,
                                                  size_t key_len, const void *value, size_t value_len)
{
    if (self->mode == TRM_EMIT_ENDED)
        trm_called_outside("emitted after its task ended");
    if (self->mode == TRM_EMIT_SAMPLE) /* the real map task will emit it */
        return;
    if (self->mode != TRM_EMIT_PART || self->last || output >= self->shape->outputs) {
        if (output >= self->shape->outputs)
            trm_err_set(&self->err, TRM_EREFUSED, "a pair was emitted to output %u, but the job has %u",
                        output, self->shape->outputs);
        else
            trm_err_set(&self->err, TRM_EREFUSED,
                        "trm_emit_to was called in a combine, or in a map whose pairs are not the output");
        trm_attempt_misuse(self);
    }
    if (!trm_attempt_lets_call(
            self, (trm_noted_call){TRM_NOTED_PAIR_TO, output, {key, key_len}, {value, value_len}}))
        return;
    trm_status status = trm_attempt_put(self, output, key, key_len, value, value_len);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
}

/* The rest of an emit that could not take its route. */
__attribute__((noinline)) static void emit_word_slowly(trm_attempt *self, const trm_emit_route *route,
                                                       const void *key, size_t key_len, uint64_t value)
{
    if (route == self->route)
        emit_any(self, key, key_len, &value, sizeof value);
    else
        emit_any_to(self, (unsigned)(route - self->route), key, key_len, &value, sizeof value);
}

/* For an open route that takes a value of 8 bytes. The common forms of key have copies of the route's code to
 * themselves, which need no call and few registers. */
__attribute__((always_inline)) static inline void emit_word(trm_attempt *self, const trm_emit_route *route,
                                                            const void *key, size_t key_len, uint64_t value,
                                                            trm_key_form form, size_t tail, uint32_t source)
{
    trm_key16 words;
    size_t len;
    uint8_t bytes[sizeof value];
    if (!tail && route->buffer->replays) /* only data sets have traces, and their keys have tails */
        __builtin_unreachable();
    trm_store_u64(bytes, value);
    if ((form < TRM_KEY_INTEGER && !trm_key16_in_page(key)) ||
        !trm_key_encode_as(&route->keys, form, tail, source, key, key_len, &words, &len) ||
        !trm_pair_buffer_add_short(route->buffer, words, len, bytes, sizeof bytes))
        emit_word_slowly(self, route, key, key_len, value);
}

static void emit_word_of_text(trm_attempt *self, const void *key, size_t key_len, uint64_t value,
                              const trm_emit_route *route)
{
    emit_word(self, route, key, key_len, value, TRM_KEY_TEXT, 0, 0);
}

static void emit_word_of_ordered_text(trm_attempt *self, const void *key, size_t key_len, uint64_t value,
                                      const trm_emit_route *route)
{
    emit_word(self, route, key, key_len, value, TRM_KEY_TEXT_ORDERED, 2, 0);
}

static void emit_word_of_integer(trm_attempt *self, const void *key, size_t key_len, uint64_t value,
                                 const trm_emit_route *route)
{
    emit_word(self, route, key, key_len, value, TRM_KEY_INTEGER, 0, 0);
}

static void emit_word_of_any(trm_attempt *self, const void *key, size_t key_len, uint64_t value,
                             const trm_emit_route *route)
{
    emit_word(self, route, key, key_len, value, route->keys.form, route->keys.tail[route->source],
              route->source);
}

static void emit_word_of_integers(trm_attempt *self, const void *key, size_t key_len, uint64_t value,
                                  const trm_emit_route *route)
{
    if (!trm_emit_integers(route, key, key_len, &value, sizeof value))
        emit_word_slowly(self, route, key, key_len, value);
}

static void (*const word_ways[])(trm_attempt *self, const void *key, size_t key_len, uint64_t value,
                                 const trm_emit_route *route) = {
    [TRM_WORD_OF_TEXT] = emit_word_of_text,       [TRM_WORD_OF_ORDERED_TEXT] = emit_word_of_ordered_text,
    [TRM_WORD_OF_INTEGER] = emit_word_of_integer, [TRM_WORD_OF_INTEGERS] = emit_word_of_integers,
    [TRM_WORD_OF_ANY] = emit_word_of_any,
};

static inline bool is_open(const trm_attempt *self, const trm_emit_route *route)
{
    return route->buffer && route->mode == self->mode;
}

void trm_emit(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len)
{
    trm_attempt *self = attempt_of(task);
    const trm_emit_route *route = &self->route[0];
    if (!is_open(self, route) || (key_len > TRM_PAIR_KEY_SHORT && route->keys.plain))
        emit_any(self, key, key_len, value, value_len);
    else if (value_len == 8 && route->word_way)
        word_ways[route->word_way](self, key, key_len, trm_load_u64(value), route);
    else
        emit_routed(self, key, key_len, value, value_len);
}

/* The row that an emitted value must match in the current mode. */
static const trm_row *value_row(const trm_attempt *self)
{
    const trm_shape *shape = self->shape;
    return self->mode == TRM_EMIT_PART      ? &shape->out_value[0]
           : self->mode == TRM_EMIT_COMBINE ? &shape->value[self->group_out->source]
                                            : &shape->value[self->task.source];
}

__attribute__((noinline)) static void emit_u64_otherwise(trm_attempt *self, const void *key, size_t key_len,
                                                         uint64_t value)
{
    if (self->mode != TRM_EMIT_ENDED && !trm_row_is_one(value_row(self), 'u')) {
        trm_err_set(&self->err, TRM_EREFUSED, "trm_emit_u64 was called where the value's row is not \"u\"");
        trm_attempt_misuse(self);
    }
    emit_any(self, key, key_len, &value, sizeof value);
}

void trm_emit_u64(trm_task *task, const void *key, size_t key_len, uint64_t value)
{
    trm_attempt *self = attempt_of(task);
    const trm_emit_route *route = &self->route[0];
    if (route->takes_u64 && is_open(self, route))
        word_ways[route->word_way](self, key, key_len, value, route);
    else
        emit_u64_otherwise(self, key, key_len, value);
}

__attribute__((noinline)) static void emit_f64_otherwise(trm_attempt *self, const void *key, size_t key_len,
                                                         double value)
{
    if (self->mode != TRM_EMIT_ENDED && !trm_row_is_one(value_row(self), 'f')) {
        trm_err_set(&self->err, TRM_EREFUSED,
                    "trm_emit_f64 was called where the value's row is not \"f\": set .value of the source, "
                    "or of the output");
        trm_attempt_misuse(self);
    }
    emit_any(self, key, key_len, &value, sizeof value);
}

void trm_emit_f64(trm_task *task, const void *key, size_t key_len, double value)
{
    trm_attempt *self = attempt_of(task);
    const trm_emit_route *route = &self->route[0];
    if (route->takes_f64 && is_open(self, route))
        word_ways[route->word_way](self, key, key_len, trm_fold_bits(value), route);
    else
        emit_f64_otherwise(self, key, key_len, value);
}

void trm_emitf(trm_task *task, const void *key, size_t key_len, const char *format, ...)
{
    trm_attempt *self = attempt_of(task);
    const trm_row *row = value_row(self);
    if (self->mode != TRM_EMIT_ENDED && (row->numbers || !row->text)) {
        trm_err_set(&self->err, TRM_EREFUSED, "trm_emitf was called where the value's row is not \"s\"");
        trm_attempt_misuse(self);
    }
    trm_writer *room = self->mode == TRM_EMIT_COMBINE ? &self->combined_text : &self->text;
    char *text;
    int len = 0;
    do { /* runs twice if the buffer has to grow */
        va_list args;
        trm_writer_reset(room);
        text = (char *)trm_writer_extend(room, (size_t)len + 1);
        if (!text)
            trm_attempt_escape(self,
                               trm_err_set(&self->err, TRM_ENOMEM, "no memory for a text of %d bytes", len));
        va_start(args, format);
        len = vsnprintf(text, room->capacity, format, args);
        va_end(args);
        if (len < 0) {
            trm_err_set(&self->err, TRM_EKERNEL, "trm_emitf could not format the text");
            trm_attempt_escape(self, TRM_EKERNEL);
        }
    } while ((size_t)len >= room->capacity);
    trm_emit(task, key, key_len, text, (size_t)len);
}

__attribute__((noinline)) static void emit_routed_to(trm_attempt *self, unsigned output, const void *key,
                                                     size_t key_len, const void *value, size_t value_len)
{
    if (!trm_emit_route_take(&self->route[output], key, key_len, value, value_len))
        emit_any_to(self, output, key, key_len, value, value_len);
}

void trm_emit_to(trm_task *task, unsigned output, const void *key, size_t key_len, const void *value,
                 size_t value_len)
{
    trm_attempt *self = attempt_of(task);
    if (self->mode != TRM_EMIT_PART || output >= TRM_OUTPUTS_MAX || !is_open(self, &self->route[output]))
        emit_any_to(self, output, key, key_len, value, value_len);
    else if (value_len == 8 && self->route[output].word_way)
        word_ways[self->route[output].word_way](self, key, key_len, trm_load_u64(value),
                                                &self->route[output]);
    else
        emit_routed_to(self, output, key, key_len, value, value_len);
}

/* ---- Side inputs and headers ----------------------------------------------------------- */

static uint32_t find_side(trm_attempt *self, const char *name)
{
    const trm_metadata *metadata = self->env->metadata;
    for (uint32_t i = 0; i < metadata->sides_count; i++)
        if (strcmp(metadata->side[i], name) == 0)
            return metadata->sources_count + i;
    trm_err_set(&self->err, TRM_EREFUSED, "the job has no side input '%.80s': .side = {…}", name);
    trm_attempt_misuse(self);
}

/* Opens a side input that is a data set. Returns NULL for any other name. */
static trm_records *open_data(trm_attempt *self, const char *name)
{
    trm_records *records = NULL;
    uint32_t stage;
    if (!trm_attempt_find_side(self, &stage, name))
        return NULL;
    trm_status status = trm_attempt_open_side(self, stage, &records);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return records;
}

trm_records *trm_side(trm_task *task, const char *name)
{
    trm_attempt *self = attempt_of(task);
    trm_records *records = open_data(self, name);
    if (records)
        return records;
    uint32_t source = find_side(self, name);
    records = trm_attempt_add_cursor(self);
    trm_record_reader *reader = calloc(1, sizeof *reader);
    if (!reader) {
        trm_err_set(&self->err, TRM_ENOMEM, "no memory to read the side input '%s'", name);
        trm_attempt_escape(self, TRM_ENOMEM);
    }
    trm_record_reader_init(reader, self->reader.line_bytes_max, self->reader.record_bytes_max,
                           self->reader.room_max);
    reader->formats = self->reader.formats;
    reader->user = task;
    reader->rules[source].encoding = self->env->spec->encoding;
    reader->rules[source].of_job = self->env->rules & TRM_RULE_BYTES;
    trm_record_reader_begin_side(reader, self->env->plan, source);
    records->reader = reader;
    return records;
}

const char *trm_header(trm_task *task, unsigned source)
{
    trm_attempt *self = attempt_of(task);
    const char *header;
    uint32_t of_plan = self->about->files;
    if (source >= self->shape->sources) {
        trm_err_set(&self->err, TRM_EREFUSED, "the header of source %u was requested, but the job has %u",
                    source, self->shape->sources);
        trm_attempt_misuse(self);
    }
    for (unsigned i = 0; i < source; i++)
        of_plan += !self->about->data[i];
    if (self->about->data[source] || !self->reader.rules[of_plan].header) /* a data set has none */
        return NULL;
    trm_status status =
        trm_record_reader_header(&self->reader, self->env->plan, of_plan, &header, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return header;
}

/* ---- Totals and failures -------------------------------------------------------------- */

__attribute__((noinline)) static bool note_amount(trm_attempt *self, unsigned total, double amount)
{
    trm_string bytes = {(const char *)&amount, sizeof amount};
    return trm_attempt_note_call(self,
                                 (trm_noted_call){.kind = TRM_NOTED_AMOUNT, .number = total, .value = bytes});
}

void trm_add(trm_task *task, unsigned total, double amount)
{
    trm_attempt *self = attempt_of(task);
    uint32_t listed = self->about->totals_count;
    if (total >= listed || !isfinite(amount)) {
        if (total >= listed)
            trm_err_set(&self->err, TRM_EREFUSED, "trm_add was called for total %u, but the job lists %u",
                        total, listed);
        else
            trm_err_set(&self->err, TRM_EREFUSED, "an infinite or NaN amount was added to the total '%s'",
                        self->env->metadata->totals[self->about->totals + total]);
        trm_attempt_misuse(self);
    }
    if (__builtin_expect(self->transcript != NULL, 0) && !note_amount(self, total, amount))
        return;
    total += self->about->totals;
    double recent = self->recent[total], sum = recent + amount, part = sum - recent;
    bool exact = recent - (sum - part) + (amount - part) == 0; /* Knuth, TAOCP 2, 4.2.2, theorem B */
    if (!exact)
        trm_total_add(&self->totals[total], recent);
    self->recent[total] = exact ? sum : amount;
    self->added |= 1ull << total;
}

int trm_fail(trm_task *task, const char *format, ...)
{
    trm_attempt *self = attempt_of(task);
    if (self->failed) /* keep the first message */
        return -1;
    va_list args;
    va_start(args, format);
    vsnprintf(self->err.text, sizeof self->err.text, format, args);
    va_end(args);
    self->failed = true;
    return -1;
}
