/* See input_cache.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/rounds/input_cache.h"

#include "runtime/os/process_memory.h"
#include "workers/task/attempt.h"
#include "workers/task/rounds/dropped_text.h"

#include <assert.h>
#include <sys/mman.h>
#include <sys/resource.h>

#define UNIT_BYTES (64u << 10) /* a multiple of every page size */
#define SMALL_BYTES (2u << 20) /* the start of an entry, which takes no huge page */
#define MARGIN_SHARE 8u        /* of the executor's memory stays free */
#define UNREAD_CALLS_MAX (2u * TRM_JOBS_MAX)

static void unmap(trm_cached_input *entry)
{
    if (entry->bytes)
        munmap(entry->bytes, entry->room);
    entry->bytes = NULL;
    entry->room = 0;
}

static void drop(trm_input_cache *self, uint32_t index)
{
    self->bytes -= self->entry[index].room;
    unmap(&self->entry[index]);
    self->entry[index] = self->entry[--self->count];
}

void trm_input_cache_close(trm_input_cache *self)
{
    unmap(&self->filling);
    while (self->count)
        drop(self, 0);
}

static bool is_stale(const trm_stages *stages, const trm_cached_input *entry, uint32_t now)
{
    const trm_stage *then = &stages->at[entry->stage], *at = &stages->at[now];
    if (at->call > then->call + UNREAD_CALLS_MAX)
        return true;
    bool is_same_source = at->kind == TRM_STAGE_MAP && at->job == then->job && at->source == then->source;
    return is_same_source && !at->shares && !trm_stages_map_the_same(stages, entry->stage, now);
}

static bool dares_memory(const trm_executor_env *env)
{
    if (!trm_board_allows(env->board, TRM_RISK_MEMORY))
        return false;
    env->board->risks_taken |= TRM_RISK_MEMORY;
    return true;
}

void trm_input_cache_yield(trm_executor_env *env, uint32_t task)
{
    trm_input_cache *self = &env->inputs;
    uint32_t stage = trm_stages_find(env->stages, task);
    const trm_stage *at = &env->stages->at[stage];
    unmap(&self->filling);
    if (!trm_stage_kind_has_job(at->kind))
        return;
    uint32_t work = trm_stage_work_bit(at->job, at->kind);
    if (env->board && env->board->is_capped)
        trm_input_cache_close(self);
    if (!(self->known_work & work) && self->count && !dares_memory(env))
        trm_input_cache_close(self);
    self->known_work |= work;
    for (uint32_t i = self->count; i-- > 0;)
        if (is_stale(env->stages, &self->entry[i], stage))
            drop(self, i);
}

static trm_cached_input *find(trm_executor_env *env, uint32_t stage, uint32_t task)
{
    trm_input_cache *self = &env->inputs;
    uint32_t index = task - env->stages->at[stage].begin;
    for (trm_cached_input *at = self->entry; at < self->entry + self->count; at++)
        if (at->index == index && at->read_attempts == self->read_attempts &&
            trm_stages_map_the_same(env->stages, at->stage, stage))
            return at;
    return NULL;
}

trm_cached_input *trm_input_cache_find(trm_executor_env *env, uint32_t task)
{
    uint32_t stage = trm_stages_find(env->stages, task);
    trm_cached_input *entry = find(env, stage, task);
    if (!entry)
        return NULL;
    bool is_unguarded = entry->lacks_text && entry->bytes && !trm_dropped_text_guard(env->board);
    bool gets_second_try = entry->is_of_first_round && (!entry->bytes || entry->has_fallen_short);
    if (is_unguarded || gets_second_try) {
        drop(&env->inputs, (uint32_t)(entry - env->inputs.entry));
        return NULL;
    }
    entry->stage = stage;
    return entry->bytes ? entry : NULL;
}

static uint64_t free_bytes(const trm_executor_env *env)
{
    const trm_input_cache *self = &env->inputs;
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) != 0 || trm_process_has_address_limit())
        return 0;
    uint64_t used = (uint64_t)usage.ru_maxrss * 1024 + self->bytes;
    uint64_t limit = env->memory_bytes - env->memory_bytes / MARGIN_SHARE + self->peak_bytes;
    return used < limit ? (limit - used) / UNIT_BYTES * UNIT_BYTES : 0;
}

bool trm_input_cache_begin(trm_executor_env *env, uint32_t task)
{
    trm_input_cache *self = &env->inputs;
    uint32_t stage = trm_stages_find(env->stages, task);
    assert(!self->filling.bytes);
    if (self->count == TRM_CACHED_INPUTS_MAX || find(env, stage, task))
        return false;
    if (!trm_stages_may_cache(env->stages, stage))
        return false;
    bool is_first_round = trm_stages_last_round(env->stages, stage) == stage;
    if (is_first_round && !dares_memory(env))
        return false;
    size_t room = free_bytes(env);
    uint8_t *bytes =
        mmap(NULL, room, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (bytes == MAP_FAILED)
        return false;
    if (room > SMALL_BYTES)
        madvise(bytes + SMALL_BYTES, room - SMALL_BYTES, MADV_HUGEPAGE);
    self->filling = (trm_cached_input){.stage = stage,
                                       .index = task - env->stages->at[stage].begin,
                                       .read_attempts = self->read_attempts,
                                       .bytes = bytes,
                                       .room = room,
                                       .is_of_first_round = is_first_round};
    return true;
}

static void note_peak(trm_input_cache *self)
{
    if (self->peak_bytes < self->bytes + self->filling.len)
        self->peak_bytes = self->bytes + self->filling.len;
}

void *trm_input_cache_extend(trm_input_cache *self, size_t len)
{
    trm_cached_input *entry = &self->filling;
    if (!entry->bytes)
        return NULL;
    if (len < entry->room - entry->len) {
        entry->len += len;
        return entry->bytes + entry->len - len;
    }
    note_peak(self);
    unmap(entry);
    self->entry[self->count++] = *entry;
    return NULL;
}

void trm_input_cache_finish(trm_input_cache *self)
{
    trm_cached_input entry = self->filling;
    if (!entry.bytes)
        return;
    note_peak(self);
    size_t used = (entry.len / UNIT_BYTES + 1) * UNIT_BYTES;
    if (used < entry.room)
        munmap(entry.bytes + used, entry.room - used);
    entry.room = used;
    mprotect(entry.bytes, used, PROT_READ);
    self->bytes += used;
    self->entry[self->count++] = entry;
    self->filling = (trm_cached_input){0};
}
