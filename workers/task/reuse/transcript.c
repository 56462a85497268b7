/* See transcript.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/reuse/transcript.h"

#include "runtime/base/clock.h"

#include <assert.h>
#include <errno.h>
#include <sys/mman.h>

#define KEPT_BYTES (1u << 20) /* of the calls' pages stay resident between tasks */

trm_status trm_transcript_open(trm_transcript *self, const trm_executor_env *env, trm_err *err)
{
    uint64_t room = env->memory_bytes / TRM_TRANSCRIPT_SHARE;
    uint64_t most =
        env->spec->reuse.is_default ? TRM_TRANSCRIPT_DEFAULT_BYTES_MAX : TRM_ENTRY_CALLS_BYTES_MAX;
    self->room = room < most ? room : most;
    void *made = mmap(NULL, sizeof *self->shared + self->room, PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (made == MAP_FAILED)
        return trm_err_errno(err, TRM_ENOMEM, errno, "no memory for the results to store");
    self->shared = made;
    return TRM_OK;
}

void trm_transcript_clear(trm_transcript *self)
{
    trm_transcript_shared *shared = self->shared;
    if (shared->len > KEPT_BYTES)
        madvise((uint8_t *)shared + KEPT_BYTES, sizeof *shared + shared->len - KEPT_BYTES, MADV_REMOVE);
    shared->len = shared->partitions = 0;
    shared->has_state = shared->is_resumed = shared->is_unstorable = self->is_mute = false;
    self->content = (trm_hash){0};
}

static trm_status overflow(trm_attempt *self)
{
    self->transcript->shared->is_unstorable = true;
    return TRM_AGAIN;
}

/* ---- Vectors ---- */

trm_status trm_attempt_open_noted_vectors(trm_attempt *self)
{
    trm_transcript *own = self->transcript;
    if (!own->arena.base) {
        trm_status status = trm_arena_open(&own->arena, own->room, &self->err);
        if (status != TRM_OK)
            return status;
        trm_arena_begin_small(&own->arena);
    }
    trm_vector_table_init(&own->vectors, own->arena, trm_clock_entropy());
    self->vectors = &own->vectors;
    return TRM_OK;
}

/* Sets *out to the key's entry, and *is_new. */
static trm_status find_or_insert(trm_attempt *self, trm_vector_entry **out, bool *is_new, const void *key,
                                 size_t key_len, size_t len)
{
    trm_vector_entry *entry = trm_vector_table_find(self->vectors, key, key_len);
    *is_new = !entry;
    if (entry && entry->len != len)
        return trm_fold_refuse_lengths(entry->len, len, &self->err);
    if (!entry)
        entry = trm_vector_table_insert(self->vectors, key, key_len, len);
    *out = entry;
    return entry ? TRM_OK : overflow(self);
}

trm_status trm_attempt_noted_vector(trm_attempt *self, void **out, const void *key, size_t key_len,
                                    size_t len)
{
    trm_vector_entry *entry = NULL;
    bool is_new;
    trm_status status = find_or_insert(self, &entry, &is_new, key, key_len, len);
    if (status != TRM_OK || !entry)
        return status;
    if (is_new)
        trm_fold_identity(&self->fold[self->task.source], entry->value, len);
    *out = entry->value;
    return TRM_OK;
}

static trm_status fold_pair(trm_attempt *self, trm_string key, trm_string value)
{
    const void *encoded = key.len ? key.data : "";
    trm_vector_entry *entry = NULL;
    bool is_new = false;
    trm_status status = trm_attempt_encode(self, self->task.source, &encoded, &key.len, value.data, value.len,
                                           self->rooms->emitted);
    if (status == TRM_OK)
        status = find_or_insert(self, &entry, &is_new, encoded, key.len, value.len);
    if (status != TRM_OK || !entry || !value.len)
        return status;
    if (is_new) {
        memmove(entry->value, value.data, value.len);
        return TRM_OK;
    }
    void *spare = trm_vector_table_spare(self->vectors, value.len);
    if (!spare)
        return overflow(self);
    trm_fold_vector(&self->fold[self->task.source], entry->value, value.data, value.len, spare);
    return TRM_OK;
}

/* A digest of emitted pairs would depend on the moment of the overflow. */
trm_status trm_attempt_spill_noted_vectors(trm_attempt *self)
{
    const trm_vector_table *own = &self->transcript->vectors;
    assert(self->vectors == own && self->transcript->shared->is_unstorable);
    self->vectors = NULL;
    trm_status status = trm_attempt_collect_vectors(self);
    const trm_vector_entry *entry = (const trm_vector_entry *)(const void *)own->entries;
    for (size_t i = 0; i < own->count && status == TRM_OK; i++, entry = trm_vector_entry_after(entry)) {
        if (trm_load_u64(entry->value + entry->len) != TRM_VECTOR_GUARD)
            return trm_vector_refuse_overrun(entry, &self->err);
        status = trm_collector_add(self->collector, entry->key, entry->key_len, entry->value, entry->len,
                                   &self->err);
    }
    return status;
}

/* ---- Calls ---- */

bool trm_attempt_note_call(trm_attempt *self, trm_noted_call call)
{
    trm_transcript *own = self->transcript;
    trm_transcript_shared *shared = own->shared;
    if (own->is_mute)
        return false;
    if (call.kind == TRM_NOTED_PAIR && self->vectors == &own->vectors) {
        trm_status status = fold_pair(self, call.key, call.value);
        if (status == TRM_OK)
            return false;
        if (status == TRM_AGAIN)
            status = trm_attempt_spill_noted_vectors(self);
        if (status != TRM_OK)
            trm_attempt_escape(self, status);
    }
    bool is_absurd = call.key.len > own->room || call.value.len > own->room; /* their sum might wrap around */
    if (is_absurd || trm_noted_call_bytes_max(&call) > own->room - shared->len)
        shared->is_unstorable = true;
    if (!shared->is_unstorable)
        shared->len = (size_t)(trm_noted_call_store(&call, shared->calls + shared->len) - shared->calls);
    return !own->withholds_calls;
}

/* ---- Records ---- */

static const trm_plan_source *source_of(const trm_attempt *self)
{
    return &self->env->plan->source[trm_job_file_source(self->about, self->task.source)];
}

void trm_attempt_check_records(trm_attempt *self)
{
    if (!trm_attempt_maps_files(self) || source_of(self)->form.form == TRM_FORM_NONE ||
        self->transcript->content.low == self->order.keyed.key.content)
        return;
    trm_err_set(&self->err, TRM_EINPUT,
                "the input has changed since the job began: run the same command again");
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* the record is good, so never skip it */
    trm_attempt_escape(self, TRM_EINPUT);
}

void trm_attempt_note_record(trm_attempt *self)
{
    const trm_record *record = &self->reader.record;
    self->transcript->content = trm_hash_more(self->transcript->content, record->data, record->len);
    if (source_of(self)->task_records == 1) /* before it goes on from a state */
        trm_attempt_check_records(self);
}
