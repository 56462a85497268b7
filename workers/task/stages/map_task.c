/* split → reader → MAP → collect → sort | fold → run, or for a map-only job → part. */
#include "workers/task/filter/text_filter.h"
#include "jobs/reuse/case_list.h"
#include "runtime/base/clock.h"
#include "workers/input/dates/dating.h"
#include "workers/runs/shared_lists.h"
#include "workers/task/files/private_files.h"
#include "workers/task/place_page.h"
#include "workers/task/reuse/replay.h"
#include "workers/task/reuse/reuser.h"
#include "workers/task/rounds/shares.h"
#include "workers/task/shortage.h"
#include "workers/task/stages/collected.h"
#include "workers/task/stages/pair_cases.h"
#include "workers/task/tables/batch_state.h"
#include "workers/task/stages/skipped.h"

static trm_status begin_records(trm_attempt *self)
{
    trm_attempt_begin_source(self, self->task.source);
    trm_attempt_prepare_filter(self, self->task.source);
    return trm_attempt_set_up_map(self);
}

/* Runs cleanup after the last record. Errors from here on have no input position. */
static trm_status end_records(trm_attempt *self, trm_status status)
{
    if (status != TRM_EOF)
        return status;
    self->reader.record.path = "";
    return trm_attempt_clean_up_map(self);
}

/* Spreadsheets append rows of separators. A kernel that takes them gets them, and one that fails at such a
 * row gets its task again without them. */
static bool examine_record(trm_attempt *self)
{
    if (self->transcript)
        trm_attempt_note_record(self);
    return !self->passes_empty_rows || !trm_record_reader_has_empty_row(&self->reader);
}

static inline bool is_mapped(trm_attempt *self)
{
    if (__builtin_expect(self->examines_records, 0) && !examine_record(self))
        return false;
    return trm_attempt_keeps_record(self);
}

static void name_case(trm_attempt *self, trm_string text)
{
    trm_board_name_case(self->board, text.data, text.len);
}

/* The messages of other forms have the file's name, which says more. */
static bool names_records(const trm_attempt *self)
{
    const trm_plan_source *source =
        &self->env->plan->source[trm_job_file_source(self->about, self->task.source)];
    uint32_t form = source->form.form;
    return source->task_records && !trm_form_is_per_file(form) && form != TRM_FORM_BYTES &&
           form != TRM_FORM_NONE;
}

static int map_case(trm_task *task, const trm_record *record)
{
    trm_attempt *self = (trm_attempt *)task;
    if (names_records(self))
        name_case(self, trm_case_text_of(record->data, record->len));
    if (self->env->files.is_automatic && self->reader.records_in <= 1)
        trm_private_files_name_case(self->env, record);
    if (self->place.alias)
        record = trm_place_page_show(self, record);
    return self->job->in[task->source].map(task, record);
}

static trm_map_function *map_of(const trm_attempt *self)
{
    bool is_case = self->place.alias || self->env->files.is_automatic || names_records(self);
    return is_case ? map_case : self->job->in[self->task.source].map;
}

static trm_status map_split(trm_attempt *self, bool sample)
{
    trm_map_function *const map = map_of(self);
    trm_record_reader *reader = &self->reader;
    if (self->job->in[self->task.source].map_batch && !sample)
        return trm_attempt_map_batches(self);
    reader->cut = TRM_CUT_RECORDS;
    trm_status status = TRM_OK;
    while (status == TRM_OK && (status = trm_record_reader_next(reader, &self->err)) == TRM_OK) {
        if (!is_mapped(self))
            continue;
        int result = map(&self->task, &reader->record);
        if (!trm_attempt_went_well(self, result))
            status = trm_attempt_refuse(self, "map", result);
        else if (sample && !trm_sample_goes_on(self))
            status = TRM_EOF;
    }
    return status;
}

static trm_status map_body(trm_attempt *self, void *context)
{
    const bool *sample = context;
    bool opens_nothing = trm_input_cache_find(self->env, self->order.task);
    trm_status status = opens_nothing ? trm_attempt_set_up_map(self) : begin_records(self);
    if (status == TRM_OK)
        status = map_split(self, *sample);
    while (status == TRM_EOF && *sample && trm_sample_visit(self))
        status = map_split(self, true);
    return end_records(self, status);
}

/* ---- With --skip-bad-records ---------------------------------------------------------- */

static bool is_skipped(const trm_writer *skips, uint64_t record, unsigned *next)
{
    bool skipped =
        *next < skips->len / sizeof(uint32_t) && ((const uint32_t *)(void *)skips->data)[*next] == record;
    *next += skipped;
    return skipped;
}

static bool is_on_trial(const trm_order *order, uint64_t record)
{
    if (order->only_ends)
        return record == order->first || record + 1 == order->end;
    return record >= order->first;
}

static trm_status write_skipped(trm_attempt *self, uint32_t number)
{
    self->counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED]++;
    if (self->order.probe)
        return TRM_OK;
    trm_status status = trm_record_reader_show_box(&self->reader, &self->err);
    if (status != TRM_OK)
        return status;
    const trm_executor_env *env = self->env;
    trm_skipped what = {.state_dir = env->spec->state_dir,
                        .epoch = env->epoch,
                        .task = self->number,
                        .attempt = self->order.attempt,
                        .number = number,
                        .record = &self->reader.record};
    return trm_skipped_write(&what, env->fs, &self->err);
}

/* Like map_body, but puts each record's number on the board, where the supervisor finds it if this process
 * dies. Limits blocks to one line: the boundaries of longer blocks depend on the reader, and skipping one
 * would also drop good lines. */
static trm_status map_body_numbered(trm_attempt *self, void *context)
{
    trm_map_function *const map = map_of(self);
    const trm_order *order = &self->order;
    trm_record_reader *reader = &self->reader;
    uint64_t *at = &self->board->record, end = order->probe ? order->end : UINT64_MAX;
    reader->one_line = true;
    __atomic_store_n(at, 0, __ATOMIC_RELAXED);
    if (!trm_shared_lists_skips(self->env->lists, order, &self->skips))
        return trm_err_set(&self->err, trm_writer_ok(&self->skips) ? TRM_EPEER : TRM_ENOMEM,
                           "this rank lacks the list of the records to skip");
    trm_status status = begin_records(self);
    unsigned skips = 0;
    reader->cut = TRM_CUT_RECORDS;
    for (uint64_t number = 0; status == TRM_OK; number++) {
        status = number < end ? trm_record_reader_next(reader, &self->err) : TRM_EOF;
        if (status != TRM_OK && status != TRM_EOF)
            __atomic_store_n(at, 0, __ATOMIC_RELAXED); /* do not blame the previous record */
        if (status != TRM_OK)
            break;
        if (is_skipped(&self->skips, number, &skips)) {
            status = write_skipped(self, (uint32_t)number);
        } else if (!order->probe || is_on_trial(order, number)) {
            __atomic_store_n(at, number + 1, __ATOMIC_RELAXED);
            if (!is_mapped(self))
                continue;
            int result = map(&self->task, &reader->record);
            if (!trm_attempt_went_well(self, result))
                status = trm_attempt_refuse(self, "map", result);
            else
                trm_shortage_note_record();
        }
    }
    return end_records(self, status);
}

/* ---- The cases of a data set ---- */

static trm_status map_pairs_of_case(trm_attempt *self, void *unused)
{
    char number[TRM_NUMBER_BYTES_MAX];
    const trm_data_set *data = &self->env->data->at[self->about->data[self->task.source] - 1];
    trm_side_piece pairs;
    trm_record pair = {};
    trm_status status = trm_pair_cases_read(&pairs, &self->lost, self->env, self->order.task, &self->err);
    if (status == TRM_OK)
        status = trm_attempt_set_up_map(self);
    while (status == TRM_OK && pairs.at < pairs.end && trm_side_piece_next(&pairs, &pair)) {
        trm_string text = trm_pair_case_text(number, data, &pair);
        name_case(self, text);
        if (self->env->files.is_automatic && !self->counters.value[TRM_COUNTER_MAP_RECORDS_IN])
            trm_private_files_name_text(self->env, text);
        self->counters.value[TRM_COUNTER_MAP_RECORDS_IN]++;
        pair.source = self->task.source;
        pair.path = "";
        int result = self->job->in[pair.source].map(&self->task, &pair);
        if (!trm_attempt_went_well(self, result))
            status = trm_attempt_refuse(self, "map", result);
    }
    return status == TRM_OK ? trm_attempt_clean_up_map(self) : status;
}

/* ---- A task ------------------------------------------------------------------------------- */

trm_status trm_attempt_map_records(trm_attempt *self, bool sample)
{
    const trm_executor_env *env = self->env;
    trm_record_reader *reader = &self->reader;
    self->passes_empty_rows = sample || self->order.skips_empty_rows;
    self->examines_records = self->passes_empty_rows || self->transcript;
    if (sample)
        trm_sample_visit(self);
    else
        trm_attempt_begin_reading(self, self->number);
    reader->one_line |= self->transcript != NULL; /* as when the keys were made */
    /* Skips may come from an earlier launch. */
    bool left_out = self->order.probe || self->order.skips_count || self->order.listed_skips;
    bool numbered = self->stage.kind == TRM_STAGE_MAP && (env->spec->skips_max || left_out);
    trm_status status = trm_attempt_guard(self, numbered ? map_body_numbered : map_body, &sample);
    /* Add the input position to errors caused by user code. */
    if ((status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ERECORD) && reader->records_in &&
        reader->record.path[0]) {
        self->board->has_failed_at_empty_row =
            !self->passes_empty_rows && trm_record_reader_has_empty_row(reader);
        trm_record_reader_say_record(reader, &self->err);
    }
    trm_dating_warn(&self->task);
    trm_err change; /* explains a kernel's failure better than the kernel can */
    trm_status changed = trm_record_reader_check_paths(reader, &change);
    if (changed != TRM_OK) {
        status = changed;
        self->err = change;
        __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED);
    }
    trm_record_reader_end(reader);
    self->counters.value[TRM_COUNTER_MAP_RECORDS_IN] =
        reader->records_in - self->counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED];
    self->counters.value[TRM_COUNTER_MAP_BYTES_IN] = trm_record_reader_bytes_in(reader);
    return status;
}

static trm_status finish_run(trm_attempt *self, trm_report *report)
{
    trm_collector_stats stats;
    uint64_t *value = self->counters.value;
    trm_status status = trm_attempt_finish_run(self, &stats, report);
    if (status != TRM_OK || self->about->collects)
        return status;
    value[TRM_COUNTER_MAP_RECORDS_OUT] += stats.records_in;
    value[TRM_COUNTER_MAP_BYTES_OUT] += stats.bytes_in;
    value[TRM_COUNTER_COMBINE_RECORDS_OUT] = stats.run.records;
    return TRM_OK;
}

static trm_status map_source(trm_attempt *self)
{
    bool has_pairs = self->about->pairs[self->task.source];
    trm_status status =
        has_pairs ? trm_attempt_guard(self, map_pairs_of_case, NULL) : trm_attempt_map_records(self, false);
    bool blames_kernel = status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ERECORD;
    bool is_at_record = has_pairs || self->reader.record.path[0] || self->reader.records_in == 1;
    if (blames_kernel && is_at_record && self->board->case_text[0])
        trm_err_wrap(&self->err, "record '%s'", self->board->case_text);
    return status;
}

static trm_status map_or_replay(trm_attempt *self)
{
    trm_reuser *reuser = self->env->reuser;
    if (!trm_reuser_computes(reuser))
        return trm_attempt_guard(self, trm_attempt_replay, NULL);
    self->transcript = &reuser->transcript;
    trm_place_page_hide(self);
    trm_status status = map_source(self);
    if (status == TRM_OK)
        status = trm_attempt_guard(self, trm_attempt_end_transcript, NULL);
    trm_attempt_note_place(self);
    self->transcript = NULL;
    return status;
}

static trm_status map_input(trm_attempt *self, trm_report *report)
{
    if (trm_stages_reads_runs(self->env->stages, self->stage_number))
        return trm_attempt_map_pairs(self, report);
    return self->order.has_key ? map_or_replay(self) : map_source(self);
}

trm_status trm_map_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_attempt *self;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    self->mode = self->shape->map_only ? TRM_EMIT_PART : TRM_EMIT_COLLECT_FIRST;
    if (self->stage.shares)
        return trm_attempt_end(self, trm_share_run(self, trm_attempt_map_pairs, report), report, err);
    status = map_input(self, report);
    self->mode = TRM_EMIT_ENDED;
    if (order->probe && status == TRM_OK)
        return trm_attempt_discard(self, report, err);
    if (status == TRM_OK && self->about->collects)
        status = trm_attempt_end_items(self);
    if (status == TRM_OK && self->about->map_only)
        status = trm_attempt_finish_parts(self, report);
    else if (status == TRM_OK && self->begun)
        status = finish_run(self, report);
    return trm_attempt_end(self, status, report, err);
}
