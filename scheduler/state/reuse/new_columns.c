/* See new_columns.h. */
#include "scheduler/state/reuse/new_columns.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COLUMNS_MAX 256u

typedef struct search {
    trm_new_columns *self;
    trm_reuse_tasks stored;
    trm_int_map unclaimed; /* the results that belong to no task, by the low half of their keys */
    trm_task_key *keys;
    uint32_t begin, end; /* the tasks of the source */
    uint64_t bytes;      /* of all inputs */
    bool is_found;
    trm_err *err;
} search;

/* Returns TRM_OK if a stored key fits, TRM_AGAIN if none does, and TRM_EOF if there is no such column. */
static trm_status guess(search *it, uint32_t column, bool is_rest_absent)
{
    trm_new_columns *self = it->self;
    if (self->bytes_left < it->bytes || column > COLUMNS_MAX)
        return TRM_EOF;
    self->bytes_left -= it->bytes;
    self->of.absent_column = column;
    self->of.is_rest_absent = is_rest_absent;
    trm_status status = self->read_keys(&self->of, it->keys + it->begin, it->err);
    for (uint32_t task = it->begin; status == TRM_OK && task < it->end; task++)
        if (trm_int_map_get(&it->unclaimed, it->keys[task].hash.low | 1))
            return TRM_OK;
    return status == TRM_OK ? TRM_AGAIN : status;
}

/* Tries the fewest columns first, because the widest of the stored tables is the latest. */
static trm_status search_source(search *it)
{
    trm_new_columns *self = it->self;
    trm_status status = TRM_AGAIN;
    uint32_t column = 0;
    for (uint32_t task = it->begin; task < it->end; task++)
        if (it->stored.at[task].file)
            return TRM_OK;
    while (status == TRM_AGAIN)
        status = guess(it, ++column, false);
    for (column--; column > 2 && (status == TRM_EOF || status == TRM_AGAIN);)
        status = guess(it, --column, true);
    if (status == TRM_OK)
        snprintf(self->text, sizeof self->text,
                 self->of.is_rest_absent ? "the input has new columns from %u on"
                                         : "the input has a new column %u",
                 self->of.absent_column);
    else
        memcpy(it->keys + it->begin, self->present->keys + it->begin,
               (it->end - it->begin) * sizeof *it->keys);
    it->is_found |= status == TRM_OK;
    return status == TRM_EOF || status == TRM_AGAIN ? TRM_OK : status;
}

static trm_status search_sources(search *it)
{
    trm_record_cutter *of = &it->self->of;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < of->plan->files_count; i++)
        it->bytes += of->plan->files[i].bytes;
    for (of->source = 0; of->source < of->plan->sources_count && status == TRM_OK; of->source++) {
        it->begin = trm_plan_first_task(of->plan, of->source);
        it->end = of->plan->source[of->source].tasks_end;
        if (of->metadata->source[of->source].cut.is_table && trm_task_key_id(&it->keys[it->begin]))
            status = search_source(it);
    }
    return status;
}

static bool list_unclaimed(search *it)
{
    const trm_hash *others = (const void *)it->stored.others.data;
    for (size_t i = 0; i < it->stored.others.len / sizeof *others; i++) {
        uint64_t key = others[i].low | 1;
        if (!trm_int_map_get(&it->stored.left_out_ms, key) && !trm_int_map_put(&it->unclaimed, key, 1))
            return false;
    }
    return true;
}

trm_status trm_new_columns_find(trm_new_columns *self, uint64_t version, trm_err *err)
{
    const trm_reuse_tasks *present = self->present;
    search it = {.self = self, .keys = calloc(present->count + 1ul, sizeof *it.keys), .err = err};
    it.stored = (trm_reuse_tasks){.dir = present->dir,
                                  .version = version,
                                  .keys = present->keys,
                                  .count = present->count,
                                  .to_adopt = true};
    trm_status status = trm_reuse_tasks_scan(&it.stored, NULL, err);
    if (status == TRM_OK && (!it.keys || !list_unclaimed(&it)))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the keys of %u tasks", present->count);
    if (status == TRM_OK && it.stored.others.len) {
        memcpy(it.keys, present->keys, present->count * sizeof *it.keys);
        status = search_sources(&it);
    }
    if (status == TRM_OK && it.is_found)
        self->keys = it.keys;
    else
        free(it.keys);
    trm_int_map_close(&it.unclaimed);
    trm_reuse_tasks_close(&it.stored);
    return status;
}
