/* Makes a plan: lists the inputs and cuts them into tasks. */
#include "jobs/plan/plan.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/plan/blocks.h"
#include "jobs/plan/bundled_inputs.h"
#include "jobs/plan/inputs.h"
#include "jobs/plan/path_tasks.h"
#include "jobs/plan/record_begins.h"
#include "jobs/plan/record_tasks.h"
#include "jobs/plan/typed_sources.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/parallel.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Files up to the split size divided by this can stay whole without unbalancing tasks. */
#define WHOLE_FILES_A_SPLIT 8u
#define COMMAND_INPUT_BYTES_MIN 4096u /* a smaller input of --map is always one task */

/* ---- Splitting ------------------------------------------------------------- */

typedef struct cutter {
    trm_plan *plan;
    const trm_spec *spec;
    uint32_t executors;
    uint64_t split_bytes;
    uint64_t whole_tasks; /* number of full-size tasks; later ones are half size */
    uint64_t file_cost;
    uint64_t weight; /* of the open task: bytes plus file costs */
    uint32_t room;
    trm_err *err;
} cutter;

/* Ends the open task at `at`, where the next begins. */
static trm_status end_task(cutter *self, uint64_t at)
{
    trm_plan *plan = self->plan;
    if (plan->tasks == TRM_PLAN_SPLITS_MAX)
        return trm_err_set(self->err, TRM_EUSAGE,
                           "splits of %llu bytes make more than %u tasks of this input: raise --split-size",
                           (unsigned long long)self->split_bytes, TRM_PLAN_SPLITS_MAX);
    if (!TRM_RESERVE(plan->begin, self->room, plan->tasks + 2))
        return trm_err_set(self->err, TRM_ENOMEM, "no memory for a plan of %u tasks", plan->tasks + 1);
    plan->begin[++plan->tasks] = at;
    if (plan->tasks == self->whole_tasks)
        self->split_bytes /= 2;
    return TRM_OK;
}

/* Like end_task, but does not create an empty task. */
static trm_status cut_at(cutter *self, uint64_t at)
{
    self->weight = 0;
    return at == self->plan->begin[self->plan->tasks] ? TRM_OK : end_task(self, at);
}

/* The first record begins at byte `at`. */
static trm_status cut_file(cutter *self, const trm_plan_file *file, uint64_t at, uint64_t unit)
{
    trm_status status = TRM_OK;
    uint64_t whole = file->bytes + self->file_cost;
    if (unit == 0) { /* the file cannot be split */
        if (self->weight && self->weight + whole > self->split_bytes)
            status = cut_at(self, file->begin);
        self->weight += whole;
        return status;
    }
    if (self->weight && self->weight + self->file_cost >= self->split_bytes)
        status = cut_at(self, file->begin);
    self->weight += self->file_cost;
    while (status == TRM_OK && self->weight + (file->bytes - at) > self->split_bytes) {
        uint64_t room = self->split_bytes > self->weight ? self->split_bytes - self->weight : 0;
        uint64_t step = room - room % unit;
        /* An empty task must take at least one record; any other may end here. */
        if (step == 0 && file->begin + at == self->plan->begin[self->plan->tasks])
            step = unit;
        if (step >= file->bytes - at)
            break;
        at += step;
        status = cut_at(self, file->begin + at);
    }
    self->weight += file->bytes - at;
    return status;
}

/* Returns the granularity, in bytes, at which the file may be split; 0 if it must stay whole. */
static uint64_t unit_of(const trm_record_form *form, const trm_plan_file *file)
{
    if ((file->whole && !file->blocks) || trm_form_is_per_file(form->form))
        return 0;
    return form->form == TRM_FORM_BYTES ? form->size : 1;
}

static trm_status cut_paths(cutter *self, uint32_t source)
{
    trm_path_cutter paths;
    trm_status status = TRM_OK;
    trm_path_cutter_init(&paths, self->plan, source, self->spec->tasks, self->executors);
    for (const trm_plan_file *next; status == TRM_OK && (next = trm_path_cutter_next(&paths));)
        status = cut_at(self, next->begin);
    return status;
}

static trm_status cut_files(cutter *self, uint32_t source)
{
    const trm_plan *plan = self->plan;
    const trm_record_form *form = &plan->source[source].form;
    uint64_t skipped = form->form == TRM_FORM_BYTES ? plan->skip_bytes : 0;
    trm_status status = TRM_OK;
    for (uint32_t i = trm_plan_first_file(plan, source);
         i < plan->source[source].files_end && status == TRM_OK; i++)
        status = cut_file(self, &plan->files[i], skipped, unit_of(form, &plan->files[i]));
    return status;
}

/* A source's last task ends with its last file. Even an empty source gets one task, because its setup may
 * emit. */
static trm_status cut_source(cutter *self, uint32_t number)
{
    trm_plan *plan = self->plan;
    trm_plan_source *source = &plan->source[number];
    uint32_t first = plan->tasks;
    uint64_t end = trm_plan_source_end(plan, number);
    bool by_paths = source->form.form == TRM_FORM_PATH && !self->spec->split_bytes;
    trm_status status = TRM_OK;
    if (!source->task_records)
        status = by_paths ? cut_paths(self, number) : cut_files(self, number);
    if (status == TRM_OK)
        status = cut_at(self, end);
    if (status == TRM_OK && plan->tasks == first)
        status = end_task(self, end);
    while (status == TRM_OK && source->form.form == TRM_FORM_NONE && plan->tasks - first < self->spec->tasks)
        status = end_task(self, end);
    source->tasks_end = plan->tasks;
    return status;
}

/* ---- Aligning tasks to blocks and records --------------------------------------- */

/* Returns the first task that begins after `at`, or `tasks` if there is none. */
static uint32_t first_task_behind(const trm_plan *self, uint64_t at)
{
    return TRM_BISECT(i, 0, self->tasks, self->begin[i] <= at);
}

typedef struct moved_tasks {
    const trm_plan *plan; /* with the original task boundaries */
    uint64_t *begin, *unpacked;
} moved_tasks;

/* Moves the task starts within one file to block starts, or leaves that to the scan. Any thread. */
static trm_status begin_at_blocks(void *context, uint32_t index, trm_err *err)
{
    const moved_tasks *self = context;
    const trm_plan *plan = self->plan;
    const trm_plan_file *file = &plan->files[index];
    if (!file->blocks || file->bytes == 0)
        return TRM_OK;
    uint32_t first = first_task_behind(plan, file->begin);
    uint32_t end = first_task_behind(plan, file->begin + file->bytes - 1);
    if (first < end)
        trm_blocks_find(file, self->begin + first, self->unpacked + first, end - first);
    if (trm_plan_counts_lines(plan, trm_plan_source_of_file(plan, index)))
        for (uint32_t task = first; task < end && self->begin[task] < file->begin + file->bytes; task++)
            self->unpacked[task] = TRM_UNPACKED_UNKNOWN;
    return TRM_OK;
}

/* Leaves out tasks in which no block or record begins. */
static void drop_empty_tasks(trm_plan *self)
{
    assert(self->begin);
    uint32_t kept = 0, task = 0;
    for (uint32_t i = 0; i < self->sources_count; i++) {
        uint32_t end = self->source[i].tasks_end;
        for (task++; task < end; task++) {
            bool is_empty = self->begin[task] == self->begin[kept] || self->begin[task] == self->begin[end];
            if (is_empty && self->source[i].form.form != TRM_FORM_NONE)
                continue;
            self->begin[++kept] = self->begin[task];
            self->unpacked[kept] = self->unpacked[task];
        }
        self->begin[++kept] = self->begin[end];
        self->unpacked[kept] = 0;
        self->source[i].tasks_end = kept;
    }
    self->tasks = kept;
}

static trm_status move_begins(trm_plan *self, trm_err *err)
{
    bool blocks = false, records = false;
    for (uint32_t i = 0; i < self->files_count; i++) {
        blocks |= self->files[i].blocks;
        records |= self->files[i].science != TRM_SCIENCE_NONE;
    }
    for (uint32_t i = 0; i < self->sources_count; i++)
        records |= self->source[i].form.form == TRM_FORM_CSV;
    if (!blocks && !records)
        return TRM_OK;
    size_t count = (size_t)self->tasks + 1;
    moved_tasks moved = {.plan = self,
                         .begin = malloc(count * sizeof *moved.begin),
                         .unpacked = calloc(count, sizeof *moved.unpacked)};
    trm_status status = TRM_OK;
    if (moved.begin && moved.unpacked) {
        memcpy(moved.begin, self->begin, count * sizeof *moved.begin);
        if (blocks)
            status = trm_parallel(self->files_count, begin_at_blocks, &moved, err);
        if (records && status == TRM_OK)
            status = trm_record_begins_find(self, moved.begin, err);
    } else {
        status = trm_err_set(err, TRM_ENOMEM, "no memory for a plan of %u tasks", self->tasks);
    }
    if (status != TRM_OK) {
        free(moved.begin);
        free(moved.unpacked);
        return status;
    }
    free(self->begin);
    self->begin = moved.begin;
    self->unpacked = moved.unpacked;
    drop_empty_tasks(self);
    return TRM_OK;
}

static trm_status cut(trm_plan *self, const trm_spec *spec, uint32_t executors, uint64_t whole_tasks,
                      uint64_t file_cost, trm_err *err)
{
    cutter state = {.plan = self,
                    .spec = spec,
                    .executors = executors,
                    .split_bytes = self->split_bytes,
                    .whole_tasks = whole_tasks,
                    .file_cost = file_cost,
                    .room = 64,
                    .err = err};
    self->begin = malloc(state.room * sizeof *self->begin);
    if (!self->begin)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a plan");
    self->begin[0] = 0;
    self->tasks = 0;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->sources_count && status == TRM_OK; i++)
        status = cut_source(&state, i);
    if (status == TRM_OK)
        status = move_begins(self, err);
    if (status == TRM_OK)
        trm_plan_find_scans(self);
    for (uint32_t i = 0; i < self->sides_count; i++)
        self->source[self->sources_count + i].tasks_end = self->tasks;
    return status;
}

static uint64_t in_whole_records(const trm_plan *self, uint64_t split_bytes)
{
    const trm_record_form *form = &self->source[0].form;
    uint64_t unit = form->form == TRM_FORM_BYTES && self->sources_count == 1 ? form->size : 1;
    assert(unit > 0);
    return (split_bytes + unit - 1) / unit * unit;
}

/* A small input of --map may be hours of work. Whole files can be shared out without changing the result. */
static bool shares_small_input(const trm_plan *self, const trm_spec *spec, uint32_t executors)
{
    uint64_t weight = self->bytes + (uint64_t)self->files_count * TRM_PLAN_FILE_COST_BYTES;
    if (!spec->maps_by_command || spec->records.path || self->bytes < COMMAND_INPUT_BYTES_MIN ||
        weight >= executors * TRM_SPLIT_BYTES_MIN)
        return false;
    return spec->records.file;
}

/* Returns the size that the command line asks for; 0 if it leaves the choice. */
static uint64_t asked_split(const trm_plan *self, const trm_spec *spec, uint32_t executors)
{
    if (spec->split_bytes)
        return spec->split_bytes;
    const trm_record_form *form = &self->source[0].form;
    uint64_t unit = form->form == TRM_FORM_BYTES ? form->size : 1;
    if (!spec->tasks && shares_small_input(self, spec, executors))
        return (self->bytes / executors + unit) / unit * unit;
    if (!spec->tasks)
        return 0;
    uint64_t units = self->bytes ? (self->bytes - 1) / spec->tasks / unit + 1 : 1;
    return units * unit;
}

/* Sets the split size and the partitions. Returns the number of full-size tasks. */
static uint64_t choose_sizes(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                             const trm_capacity *capacity, bool is_divisible)
{
    trm_input_size input = {.bytes = self->bytes + (uint64_t)self->files_count * TRM_PLAN_FILE_COST_BYTES,
                            .is_divisible = is_divisible};
    trm_task_sizes sizes = trm_task_sizes_choose(spec, metadata, capacity, input);
    self->partitions = sizes.partitions;
    self->are_maps_capped = sizes.are_maps_capped;
    self->are_partitions_capped = sizes.are_partitions_capped;
    self->split_bytes = asked_split(self, spec, capacity->executors);
    if (self->split_bytes)
        return UINT64_MAX;
    self->split_bytes = in_whole_records(self, sizes.split_bytes);
    return sizes.whole_tasks;
}

/* A format's row groups or chunks may be as uneven as whole files. */
static bool can_cut_all_files(const trm_plan *self)
{
    for (uint32_t i = 0; i < trm_plan_first_file(self, self->sources_count); i++)
        if (self->files[i].typed ||
            !unit_of(&self->source[trm_plan_source_of_file(self, i)].form, &self->files[i]))
            return false;
    return true;
}

static trm_status check_files(const trm_plan *self, trm_err *err)
{
    for (uint32_t i = 0; i < self->files_count; i++) {
        const trm_plan_file *file = &self->files[i];
        const trm_record_form *form = &self->source[trm_plan_source_of_file(self, i)].form;
        if (form->form != TRM_FORM_BYTES || file->whole)
            continue;
        if (file->bytes < self->skip_bytes)
            return trm_err_set(err, TRM_EINPUT, TRM_SHORT_OF_SKIPPED, file->path);
        uint64_t bytes = file->bytes - self->skip_bytes;
        if (bytes % form->size != 0)
            return trm_err_set(
                err, TRM_EINPUT,
                "input '%s' has %llu bytes%s, which is not a multiple of the record size %u: it is "
                "truncated, has records of another size, or has a header, such as of --skip-bytes %llu",
                file->path, (unsigned long long)bytes, self->skip_bytes ? " after --skip-bytes" : "",
                form->size, (unsigned long long)(file->bytes % form->size));
    }
    return TRM_OK;
}

static trm_status plan_without_input(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                                     const trm_capacity *capacity, trm_err *err)
{
    uint64_t tasks = spec->tasks ? spec->tasks : 1;
    uint32_t most = TRM_TASKS_MAX / self->sources_count;
    if (tasks > most)
        return trm_err_set(err, TRM_EUSAGE, "--tasks %llu is more than %u", (unsigned long long)tasks, most);
    self->partitions = trm_task_sizes_choose(spec, metadata, capacity, (trm_input_size){0}).partitions;
    for (uint32_t i = 0; i < self->sources_count + self->sides_count; i++) {
        if (i < self->sources_count)
            self->tasks += (uint32_t)tasks;
        self->source[i].tasks_end = self->tasks;
    }
    return trm_inputs_look(self, spec, UINT64_MAX, 1, false, err); /* there may be side inputs */
}

/* ---- Named inputs ------------------------------------------------------------ */

static const char *name_of(const trm_metadata *metadata, uint32_t number)
{
    return number < metadata->sources_count ? metadata->source[number].from
                                            : metadata->side[number - metadata->sources_count];
}

/* Returns the source or side input that an input argument belongs to, or UINT32_MAX. A NAME= prefix selects
 * the input of that name, if the job has one. Sets *path to the rest. */
static uint32_t owner_of(const trm_metadata *metadata, char *word, char **path)
{
    uint32_t count = metadata->sources_count + metadata->sides_count, unnamed = UINT32_MAX;
    size_t len = strcspn(word, "=");
    *path = word;
    for (uint32_t i = 0; i < count; i++) {
        const char *name = name_of(metadata, i);
        if (!name[0]) {
            if (metadata->source[i].form.form != TRM_FORM_NONE)
                unnamed = i;
        } else if (word[len] && strlen(name) == len && strncmp(name, word, len) == 0) {
            *path = word + len + 1;
            return i;
        }
    }
    return unnamed;
}

/* Checksums the arguments, not the files: a directory may have grown when the command runs again. */
static uint32_t crc_of_names(const trm_spec *spec, const trm_metadata *metadata)
{
    uint32_t crc = 0;
    char *path;
    for (unsigned i = 0; i < spec->inputs_count; i++) {
        owner_of(metadata, spec->inputs[i], &path);
        if (path[0] == '@')
            return 0;
        crc = trm_crc32c(crc, spec->inputs[i], strlen(spec->inputs[i]) + 1);
    }
    for (unsigned i = 0; i < spec->besides_count; i++) {
        if (spec->beside[i][0] == '@')
            return 0;
        crc = trm_crc32c(crc, spec->beside[i], strlen(spec->beside[i]) + 1);
    }
    return crc;
}

static trm_status refuse_word(const trm_metadata *metadata, const char *word, trm_err *err)
{
    char names[256] = "";
    size_t at = 0;
    for (uint32_t i = 0; i < metadata->sources_count + metadata->sides_count && at < sizeof names; i++)
        if (name_of(metadata, i)[0])
            at += (size_t)snprintf(names + at, sizeof names - at, " %s=…", name_of(metadata, i));
    if (!at)
        return trm_err_set(err, TRM_EUSAGE, "job '%s' takes no input, but '%s' is given", metadata->name,
                           word);
    return trm_err_set(err, TRM_EUSAGE,
                       "job '%s' takes inputs by name (%s), but '%s' has none of these names", metadata->name,
                       names + 1, word);
}

/* Lists the files of all inputs, source by source. */
static trm_status list_files(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata, trm_err *err)
{
    uint32_t count = metadata->sources_count + metadata->sides_count;
    char **words = malloc((spec->inputs_count + 1) * sizeof *words), *path;
    trm_status status = words ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the inputs");
    for (unsigned i = 0; i < spec->inputs_count && status == TRM_OK; i++)
        if (owner_of(metadata, spec->inputs[i], &path) == UINT32_MAX)
            status = refuse_word(metadata, spec->inputs[i], err);
    for (uint32_t owner = 0; owner < count && status == TRM_OK; owner++) {
        unsigned own = 0;
        const char *name = name_of(metadata, owner); /* jobs of a program may share an input */
        bool reads_files = self->source[owner].form.form != TRM_FORM_NONE;
        for (unsigned i = 0; i < spec->inputs_count && reads_files; i++)
            own += strcmp(name_of(metadata, owner_of(metadata, spec->inputs[i], &words[own])), name) == 0;
        if (own)
            status = trm_inputs_expand(spec, words, own, self, err);
        else if (name[0])
            status = trm_err_set(err, TRM_EUSAGE, "job '%s' reads an input '%s', and none is given: %s=FILE",
                                 metadata->name, name, name);
        else if (reads_files)
            status =
                trm_err_set(err, TRM_EUSAGE, "job '%s' reads an input, and none is given", metadata->name);
        self->source[owner].files_end = self->files_count;
    }
    for (uint32_t i = 0; i < spec->besides_count && status == TRM_OK; i++) {
        status = trm_inputs_expand(spec, &spec->beside[i], 1, self, err);
        self->source[count + i].files_end = self->files_count;
    }
    free(words);
    return status;
}

static trm_status plan_input(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                             const trm_capacity *capacity, trm_err *err)
{
    uint32_t executors = capacity->executors;
    if (spec->tasks > 1 && spec->split_bytes)
        return trm_err_set(err, TRM_EUSAGE,
                           "--tasks and --split-size cannot be combined: each determines the other");
    /* The split size decides which files are examined, and those decide whether it may be larger. */
    uint64_t whole_tasks = choose_sizes(self, spec, metadata, capacity, false);
    trm_status status = trm_inputs_look(self, spec, self->split_bytes / WHOLE_FILES_A_SPLIT, executors,
                                        metadata->has_user_code, err);
    if (status == TRM_OK && trm_typed_sources_take_tables(self, metadata))
        status = trm_inputs_look(self, spec, self->split_bytes / WHOLE_FILES_A_SPLIT, executors,
                                 metadata->has_user_code, err);
    if (status == TRM_OK)
        status = trm_bundled_inputs_check(self, metadata, err);
    if (status == TRM_OK)
        status = trm_typed_sources_check(self, spec, metadata, err);
    if (status == TRM_OK)
        status = check_files(self, err);
    if (status != TRM_OK)
        return status;
    if (can_cut_all_files(self))
        whole_tasks = choose_sizes(self, spec, metadata, capacity, true);
    return cut(self, spec, executors, whole_tasks,
               asked_split(self, spec, executors) ? 0 : TRM_PLAN_FILE_COST_BYTES, err);
}

trm_status trm_plan_build_for(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                              const trm_capacity *capacity, trm_err *err)
{
    if (spec->partitions > trm_partitions_max(metadata))
        return trm_err_set(err, TRM_EUSAGE, "--partitions %u is more than the %u that job '%s' may have",
                           spec->partitions, trm_partitions_max(metadata), metadata->name);
    if (metadata->sides_count + spec->besides_count > TRM_SIDES_MAX)
        return trm_err_set(
            err, TRM_EUSAGE,
            "job '%s' has side inputs, so it takes --beside at most %u times: merge some of the files",
            metadata->name, TRM_SIDES_MAX - metadata->sides_count);
    trm_plan plan = {.sources_count = metadata->sources_count,
                     .sides_count = metadata->sides_count + spec->besides_count,
                     .spare_bytes = metadata->folds ? trm_spare_bytes(spec, capacity->memory_bytes) : 0,
                     .skip_bytes = spec->skip_bytes,
                     .named_crc = crc_of_names(spec, metadata)};
    for (uint32_t i = 0; i < metadata->sources_count; i++) {
        plan.source[i].form = metadata->source[i].form;
        if (plan.source[i].form.form != TRM_FORM_NONE)
            plan.source[i].task_records = metadata->source[i].cut.records;
    }
    trm_status status = list_files(&plan, spec, metadata, err);
    if (status == TRM_OK)
        status = trm_plan_lay_files(&plan, err);
    if (status == TRM_OK)
        status = trm_plan_is_without_input(&plan) ? plan_without_input(&plan, spec, metadata, capacity, err)
                                                  : plan_input(&plan, spec, metadata, capacity, err);
    bool by_records = trm_metadata_cuts_by_records(metadata);
    if (status == TRM_OK && by_records && plan.begin)
        status = trm_plan_cut_by_records(&plan, spec, metadata, capacity, err);
    if (status == TRM_OK && by_records) {
        plan.partitions = trm_partitions_by_records(spec, metadata, plan.partitions, plan.tasks);
        plan.are_maps_capped = plan.are_partitions_capped = false;
    }
    if (status != TRM_OK) {
        trm_plan_close(&plan);
        return status;
    }
    *self = plan;
    return TRM_OK;
}

trm_status trm_plan_build(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                          uint32_t executors, uint64_t memory_bytes, trm_err *err)
{
    trm_capacity capacity = {.ranks = 1, .executors = executors, .memory_bytes = memory_bytes};
    return trm_plan_build_for(self, spec, metadata, &capacity, err);
}
