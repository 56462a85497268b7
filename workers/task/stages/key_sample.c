/* The keys that a sample task has collected, and how far it reads. */
#include "workers/task/task_context.h"

#include "runtime/base/min_max.h"

/* These bounds are per task, and multiplied by its scale. */
#define SAMPLE_RECORDS_MAX 4096u
#define SAMPLE_BYTES_MAX (1u << 20)
#define KEYS_BYTES_MAX (64u * 1024u) /* total size of the sampled keys */
#define KEYS_MAX 8192u

#define SCALE_PARTITIONS 4u /* partitions that one unit of scale is enough for */
#define SCALES_MAX 256u     /* of all tasks together: one task sorts all their keys in memory */
#define PARTITION_VISITS 8u /* splits read per partition: ordered input is cut no finer than that */
#define VISIT_RECORDS_MIN 4u
/* All executors wait for the sample. These many records cut a partition to within a few percent, and a larger
 * input is worth a finer cut. */
#define PARTITION_RECORDS 2048u
#define INPUT_BYTES_PER_RECORD (32u << 10)
/* Longer keys are truncated; a prefix is enough for an approximate split point. */
#define SAMPLE_KEY_BYTES_MAX 512u

void trm_key_sample_reset(trm_key_sample *self)
{
    trm_writer_reset(&self->keys);
    *self = (trm_key_sample){.keys = self->keys, .stride = 1, .scale = 1};
}

/* Halves the sample and doubles the stride. Returns whether the current key falls on the new stride. */
static bool drop_every_other(trm_key_sample *self)
{
    trm_reader in;
    trm_reader_init(&in, self->keys.data, self->keys.len);
    uint8_t *to = self->keys.data;
    unsigned i = 0;
    for (; trm_reader_left(&in) && trm_reader_ok(&in); i++) {
        const uint8_t *blob = in.at;
        size_t len;
        trm_get_blob(&in, TRM_KEY_BYTES_MAX, &len);
        if (i % 2 == 0) {
            memmove(to, blob, (size_t)(in.at - blob));
            to += in.at - blob;
        }
    }
    self->keys.len = (size_t)(to - self->keys.data);
    self->count = (i + 1) / 2;
    self->stride *= 2;
    return i % 2 == 0;
}

void trm_key_sample_add(trm_key_sample *self, const void *key, size_t key_len)
{
    if (self->until_next-- > 0)
        return;
    if (key_len > SAMPLE_KEY_BYTES_MAX)
        key_len = SAMPLE_KEY_BYTES_MAX;
    bool due = true;
    while (self->keys.len + trm_varint_bytes(key_len) + key_len > (size_t)KEYS_BYTES_MAX * self->scale ||
           self->count >= KEYS_MAX * self->scale)
        due = drop_every_other(self);
    if (due)
        trm_put_blob(&self->keys, key, key_len);
    self->count += due;
    self->until_next = due ? self->stride - 1 : self->stride / 2 - 1;
}

/* ---- What to read ---------------------------------------------------------------------------- */

static uint32_t between(uint32_t value, uint32_t least, uint32_t most)
{
    value = value < most ? value : most;
    return value > least ? value : least;
}

/* A task stands for the maps up to the next task's, within its source. The first task of a source also stands
 * for the maps before its own. */
static void find_splits(trm_attempt *self)
{
    const trm_stages *stages = self->env->stages;
    uint32_t task = self->order.task, first = trm_stages_sampled(stages, task);
    const trm_stage *maps = &stages->at[trm_stages_find(stages, first)];
    uint32_t end = task + 1 < self->stage.end ? trm_stages_sampled(stages, task + 1) : maps->end;
    if (task == self->stage.begin || trm_stages_sampled(stages, task - 1) < maps->begin)
        first = maps->begin;
    self->sample.first = trm_stages_planned(stages, first);
    self->sample.splits = (end < maps->end ? end : maps->end) - first;
}

/* Each place gets the same number of records. */
static uint32_t records_per_visit(const trm_key_sample *sample, const trm_plan *plan, uint32_t tasks)
{
    uint32_t most = SAMPLE_RECORDS_MAX * sample->scale / sample->visits;
    uint64_t all =
        trm_larger((uint64_t)plan->partitions * PARTITION_RECORDS, plan->bytes / INPUT_BYTES_PER_RECORD);
    uint64_t per_place = all / tasks / sample->visits / sample->places;
    return (uint32_t)trm_smaller(trm_larger(per_place, VISIT_RECORDS_MIN) * sample->places, most);
}

void trm_sample_plan(trm_attempt *self)
{
    const trm_plan *plan = self->env->plan;
    trm_key_sample *sample = &self->sample;
    uint32_t tasks = self->stage.end - self->stage.begin;
    uint32_t form = plan->source[trm_plan_source_of_task(plan, self->number)].form.form;
    trm_key_sample_reset(sample);
    find_splits(self);
    sample->scale = between(plan->partitions / (SCALE_PARTITIONS * tasks), 1, SCALES_MAX / tasks);
    uint32_t visits = between(plan->partitions * PARTITION_VISITS / tasks, 1,
                              SAMPLE_RECORDS_MAX * sample->scale / VISIT_RECORDS_MIN);
    bool is_costly =
        form == TRM_FORM_NONE || trm_form_is_per_file(form); /* a visit may be all of a map's work */
    visits = visits < sample->splits ? visits : sample->splits;
    sample->visits = is_costly || !visits ? 1 : visits;
    sample->places = between(TRM_SAMPLE_PLACES * sample->scale / sample->visits, 1, UINT32_MAX);
    sample->records = records_per_visit(sample, plan, tasks);
}

bool trm_sample_visit(trm_attempt *self)
{
    trm_key_sample *sample = &self->sample;
    trm_record_reader *reader = &self->reader;
    if (sample->visited == sample->visits)
        return false;
    uint32_t split =
        sample->visits == 1
            ? self->number
            : sample->first + (uint32_t)((uint64_t)sample->visited * sample->splits / sample->visits);
    sample->records_in += sample->visited++ ? reader->records_in : 0;
    trm_attempt_begin_reading(self, split);
    trm_record_reader_spread(reader, sample->places);
    return true;
}

bool trm_sample_goes_on(trm_attempt *self)
{
    const trm_key_sample *sample = &self->sample;
    trm_record_reader *reader = &self->reader;
    uint32_t records = sample->records;
    if (reader->form->form == TRM_FORM_PATH) /* one file may take minutes */
        return false;
    if (reader->records_in % (records / sample->places) == 0)
        trm_record_reader_leave_place(reader);
    return reader->records_in < records &&
           trm_record_reader_bytes_in(reader) < SAMPLE_BYTES_MAX * sample->scale / sample->visits;
}

uint32_t trm_sample_weight(const trm_attempt *self)
{
    const trm_key_sample *sample = &self->sample;
    const uint64_t *begin = self->env->plan->begin;
    uint64_t records = sample->records_in + self->reader.records_in;
    uint64_t bytes = begin ? begin[sample->first + sample->splits] - begin[sample->first] : 0;
    double weight =
        (bytes > records && records ? (double)bytes / (double)records : 1) * (double)sample->stride;
    return weight < UINT32_MAX ? (uint32_t)weight : UINT32_MAX;
}
