/* See pair_cases.h. A host's index is an `entry` for each task and one for the end, then the pairs as a piece
 * of side_file.h has them. */
#include "workers/task/stages/pair_cases.h"

#include "jobs/reuse/case_list.h"
#include "runtime/base/int_map.h"
#include "workers/task/side/side_cursor.h"

#include <stdio.h>

typedef struct entry {
    uint64_t seed, offset; /* among the pairs */
} entry;

typedef struct cutting {
    trm_executor_env *env;
    uint32_t job, source, side_stage;
    bool keeps_pairs; /* otherwise it keeps their texts */
    trm_case_list list;
    TRM_VEC(entry) entries;
    trm_writer pairs;
    trm_int_map repeats; /* by content */
} cutting;

trm_string trm_pair_case_text(char room[TRM_NUMBER_BYTES_MAX], const trm_data_set *of, const trm_record *pair)
{
    const trm_row *row = pair->key_len ? &of->key : &of->value;
    const char *bytes = pair->key_len ? pair->key : pair->data;
    size_t len = pair->key_len ? pair->key_len : pair->len, numbers_len = row->numbers * sizeof(uint64_t);
    if (row->text && len > numbers_len)
        return trm_case_text_of(bytes + numbers_len, len - numbers_len);
    if (!row->pieces || len < sizeof(uint64_t))
        return (trm_string){"", 0};
    return (trm_string){room, trm_number_format(row->piece[0].type, bytes, room)};
}

static void end_task(cutting *self, trm_hash content, uint64_t offset)
{
    uint64_t like = content.low | 1, earlier = trm_int_map_get(&self->repeats, like);
    self->entries.failed |= !trm_int_map_put(&self->repeats, like, earlier + 1);
    trm_hash seed = trm_hash_number(content, earlier);
    trm_hash key =
        trm_hash_text(trm_hash_number(seed, self->source), self->env->metadata->job[self->job].name);
    TRM_PUSH(&self->entries, (entry){seed.low, offset});
    TRM_PUSH(&self->list.keys,
             (trm_task_key){.hash = key, .watched = key, .content = content.low, .seed = seed.low});
}

static void keep(cutting *self, const trm_record *pair)
{
    char number[TRM_NUMBER_BYTES_MAX];
    const trm_data_set *data = &self->env->data->at[self->env->stages->at[self->side_stage].source];
    if (self->keeps_pairs) {
        trm_side_piece_put(&self->pairs, pair->key, pair->key_len, pair->value, pair->len);
        return;
    }
    trm_case_list_put_text(
        &self->list, (trm_case_text){.task = (uint32_t)self->entries.count,
                                     .file = {data->name, self->list.texts.len ? 0 : strlen(data->name)},
                                     .text = trm_pair_case_text(number, data, pair)});
}

static trm_status cut_pairs(cutting *self, trm_err *err)
{
    uint32_t per_task = self->env->metadata->job[self->job].pairs[self->source], taken = 0;
    trm_hash content = {};
    uint64_t offset = 0;
    trm_side_cursor cursor;
    trm_record pair;
    trm_status status = trm_side_cursor_open(&cursor, self->env, self->side_stage, false, err);
    while (status == TRM_OK && (status = trm_side_cursor_next(&cursor, &pair, err)) == TRM_OK) {
        keep(self, &pair);
        content = trm_hash_more(trm_hash_more(content, pair.key, pair.key_len), pair.value, pair.len);
        if (++taken < per_task)
            continue;
        end_task(self, content, offset);
        content = (trm_hash){};
        offset = self->pairs.len;
        taken = 0;
        if (self->entries.count == TRM_PLAN_SPLITS_MAX)
            status = trm_err_set(err, TRM_EREFUSED,
                                 "job '%s' would have more than %u cases: raise its .task_records",
                                 self->env->metadata->job[self->job].name, TRM_PLAN_SPLITS_MAX);
    }
    trm_side_cursor_close(&cursor);
    if (status != TRM_EOF)
        return status;
    if (taken || !self->entries.count)
        end_task(self, content, offset);
    if (self->entries.failed || self->list.keys.failed || !trm_writer_ok(&self->pairs))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the cases of a data set");
    return TRM_OK;
}

static void close_cutting(cutting *self)
{
    trm_case_list_close(&self->list);
    TRM_VEC_CLOSE(&self->entries);
    trm_writer_close(&self->pairs);
    trm_int_map_close(&self->repeats);
}

/* ---- For the driver ---- */

/* The store's copy outlasts the job, for --adopt and --redo. */
static trm_status save_list(cutting *self, trm_err *err)
{
    const trm_spec *spec = self->env->spec;
    uint32_t step = trm_case_step(self->job, self->source);
    for (size_t task = 0; task < self->list.keys.count; task++)
        self->list.keys.at[task].place =
            trm_hash_number((trm_hash){.low = task}, self->list.keys.count).low | 1;
    if (!spec->reuse.is_partial) {
        trm_case_list_remember(&self->list, self->env->fs, spec->reuse.dir, step, &(trm_err){});
        trm_case_list_save(&self->list, self->env->fs, spec->reuse.dir, step, &(trm_err){});
    }
    return trm_case_list_save(&self->list, self->env->fs, spec->state_dir, step, err);
}

trm_status trm_pair_cases_count(uint32_t *tasks, trm_executor_env *env, uint32_t job, uint32_t source,
                                uint32_t side_stage, bool lists, trm_err *err)
{
    cutting self = {.env = env, .job = job, .source = source, .side_stage = side_stage};
    trm_status status = cut_pairs(&self, err);
    if (status == TRM_OK && lists && env->metadata->job[job].stored >> source & 1)
        status = save_list(&self, err);
    *tasks = (uint32_t)self.entries.count;
    close_cutting(&self);
    return status;
}

/* ---- For a task ---- */

static trm_status write_index(trm_file *out, void *context, trm_err *err)
{
    cutting self = *(const cutting *)context;
    trm_status status = cut_pairs(&self, err);
    if (status == TRM_OK && !TRM_PUSH(&self.entries, (entry){.offset = self.pairs.len}))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the cases of a data set");
    size_t head_len = self.entries.count * sizeof(entry);
    if (status == TRM_OK)
        status = out->fs->ops->write_at(out, 0, self.entries.at, head_len, err);
    if (status == TRM_OK && self.pairs.len)
        status = out->fs->ops->write_at(out, head_len, self.pairs.data, self.pairs.len, err);
    close_cutting(&self);
    return status;
}

/* With `room`, appends the task's pairs to it. */
static trm_status look_up(uint64_t *seed, trm_writer *room, trm_executor_env *env, uint32_t task,
                          trm_err *err)
{
    char name[32];
    uint32_t number = trm_stages_find(env->stages, task);
    const trm_stage *stage = &env->stages->at[number];
    cutting how = {.env = env,
                   .job = stage->job,
                   .source = stage->source,
                   .side_stage = stage->edge[0].stage,
                   .keeps_pairs = true};
    trm_host_file index = {};
    snprintf(name, sizeof name, "cases-%u", number);
    trm_status status = trm_host_file_map(&index, env, name, write_index, &how, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_EIO : status;
    const entry *all = (const entry *)(const void *)index.bytes, *own = all + (task - stage->begin);
    const uint8_t *pairs = (const uint8_t *)(all + (stage->end - stage->begin) + 1);
    assert(pairs <= index.bytes + index.len && pairs + own[1].offset <= index.bytes + index.len);
    *seed = own->seed;
    if (room)
        trm_put_bytes(room, pairs + own->offset, own[1].offset - own->offset);
    trm_host_file_unmap(&index);
    return !room || trm_writer_ok(room) ? TRM_OK
                                        : trm_err_set(err, TRM_ENOMEM, "no memory for the pairs of a case");
}

trm_status trm_pair_cases_seed(uint64_t *out, trm_executor_env *env, uint32_t task, trm_err *err)
{
    return look_up(out, nullptr, env, task, err);
}

trm_status trm_pair_cases_read(trm_side_piece *out, trm_writer *room, trm_executor_env *env, uint32_t task,
                               trm_err *err)
{
    uint64_t seed;
    trm_writer_reset(room);
    trm_status status = look_up(&seed, room, env, task, err);
    *out = (trm_side_piece){.bytes = room->data, .len = room->len, .end = room->len};
    return status;
}
