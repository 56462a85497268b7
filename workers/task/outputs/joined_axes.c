/* See joined_axes.h. The host's file has an `entry` for each axis, and then for each that is
 *
 *     MERGED     its coordinates · their bounds
 *     STACKED    the indexes before each file · its labels, as blobs */
#include "workers/task/outputs/joined_axes.h"

#include "runtime/base/array.h"
#include "workers/input/sets/footprint.h"

#include <math.h>
#include <stdlib.h>

typedef struct entry {
    uint64_t size, offset;
    uint32_t how;
    bool has_bounds, stacks_times;
} entry;

typedef struct point {
    double at, bound[2];
} point;

/* What the files so far show of one axis. */
typedef struct tally {
    bool differs, is_unknown, lacks_bounds, rises, falls;
    uint64_t size;
    TRM_VEC(point) points;
    trm_writer before, labels;
} tally;

typedef struct survey {
    trm_typed_table *table;
    const trm_plan_file *files, *files_end;
    tally of[TRM_AXES_MAX];
    trm_footprint first, own;
    bool scalar_times_differ;
} survey;

/* Leaves *out NULL if the file has none that fit. */
static trm_status read_bounds(const double **out, trm_typed_file *file, const trm_axis *axis, trm_err *err)
{
    const char *name = trm_attribute(axis->attributes, "bounds");
    const trm_batch *array = NULL;
    if (!name)
        return TRM_OK;
    uint32_t variable =
        trm_find_beside(&file->raw.contents, axis->name, (trm_field){.data = name, .len = strlen(name)});
    trm_status status = trm_whole_arrays_get(&file->arrays, &array, &file->raw, variable, err);
    if (array && array->axes == 2 && array->axis[1].size == 2 && array->rows == 2 * axis->size &&
        array->column->type == TRM_COLUMN_F64)
        *out = array->column->f64;
    return status;
}

static trm_status add_points(tally *self, trm_typed_file *file, size_t number, trm_err *err)
{
    const trm_axis *axis = &file->schema.axis[number];
    const trm_axis_shift *shift = &file->shift[number];
    const double *bounds = NULL;
    trm_status status = read_bounds(&bounds, file, axis, err);
    self->lacks_bounds |= !bounds;
    self->rises |= axis->at[0] < axis->at[axis->size - 1];
    self->falls |= axis->at[0] > axis->at[axis->size - 1];
    for (uint64_t i = 0; i < axis->size; i++) {
        point one = {.at = axis->at[i]};
        for (size_t end = 0; bounds && end < 2; end++) {
            one.bound[end] = bounds[2 * i + end];
            if (shift->converts)
                one.bound[end] = trm_time_convert(one.bound[end], &shift->from, &shift->to);
        }
        self->is_unknown |= isnan(one.at);
        TRM_PUSH(&self->points, one);
    }
    return status;
}

static trm_status add_axis(survey *all, trm_typed_file *file, size_t number, trm_err *err)
{
    tally *self = &all->of[number];
    const trm_axis *axis = &file->schema.axis[number];
    if (file->shift[number].is_doubted)
        return trm_refuse_doubted(&all->table->first.raw, &file->raw, number, err);
    if (number && !trm_is_time(axis->name, axis->units)) /* the reader lets no other differ */
        return TRM_OK;
    bool differs = !trm_is_same_axis(axis, &all->table->first.schema.axis[number]);
    if (!number && !axis->at && !axis->label)
        differs |= axis->places == TRM_PLACES_DIFFER;
    self->differs |= differs;
    self->is_unknown |= !axis->at;
    self->size += axis->size;
    for (uint64_t i = 0; axis->label && i < axis->size; i++)
        trm_put_blob(&self->labels, axis->label[i].data, axis->label[i].len);
    if (axis->at && (differs || !self->points.count))
        return add_points(self, file, number, err);
    return TRM_OK;
}

static trm_status compare_scalar_times(survey *self, trm_typed_file *file, trm_err *err)
{
    if (!self->first.is_auxiliary || self->first.counter || self->scalar_times_differ)
        return TRM_OK;
    trm_status status = trm_footprint_take(&self->own, file, &self->table->first, err);
    if (status == TRM_OK && self->first.steps.count && self->own.steps.count)
        self->scalar_times_differ = self->first.steps.at[0] != self->own.steps.at[0];
    return status;
}

static trm_status add_axes(survey *self, trm_typed_file *file, trm_err *err)
{
    trm_typed_table *table = self->table;
    trm_status status = trm_typed_file_bind(file, &table->first, &table->names, &table->wanted, err);
    if (status != TRM_OK || !trm_box_cells(&file->schema, UINT64_MAX))
        return status;
    status = compare_scalar_times(self, file, err);
    for (size_t a = 0; status == TRM_OK && a < file->schema.axes; a++)
        status = add_axis(self, file, a, err);
    return status;
}

static trm_status add_file(survey *self, const trm_plan_file *of, trm_err *err)
{
    trm_typed_table *table = self->table;
    for (size_t a = 0; a < table->first.schema.axes; a++)
        trm_put_u64(&self->of[a].before, self->of[a].size);
    if (!of->typed || !of->bytes)
        return TRM_OK;
    trm_typed_file file = {0};
    trm_status status = trm_typed_file_open(&file, table->first.raw.context, of, err);
    if (status == TRM_OK && !trm_typed_file_is_absent(&file, &table->first))
        status = add_axes(self, &file, err);
    trm_typed_file_close(&file);
    return status;
}

static int compare_points(const void *one, const void *other)
{
    const point *a = one, *b = other;
    return (a->at > b->at) - (a->at < b->at);
}

static void put_merged(entry *about, trm_writer *out, tally *of)
{
    point *all = of->points.at;
    size_t given = of->points.count, count = 0;
    bool falls = of->falls && !of->rises;
    qsort(all, given, sizeof *all, compare_points);
    for (size_t i = 0; i < given; i++)
        if (!count || all[i].at != all[count - 1].at)
            all[count++] = all[i];
    for (size_t i = 0; i < count; i++)
        trm_put_bytes(out, &all[falls ? count - 1 - i : i].at, sizeof all->at);
    for (size_t i = 0; i < count; i++)
        trm_put_bytes(out, all[falls ? count - 1 - i : i].bound, sizeof all->bound);
    about->size = count;
    about->has_bounds = !of->lacks_bounds;
}

/* Bare indexes cannot show whether files differ. They do if no later axis tells the files apart. */
static trm_joining joining_of(const tally *self, const trm_axis *first, bool is_told_apart)
{
    if (self->differs)
        return self->is_unknown ? TRM_JOINED_STACKED : TRM_JOINED_MERGED;
    if (self->size && !first->at && !first->label && !is_told_apart)
        return TRM_JOINED_STACKED;
    return TRM_JOINED_SAME;
}

static trm_status write_survey(trm_file *file, survey *self, trm_err *err)
{
    const trm_batch *first = &self->table->first.schema;
    entry entries[TRM_AXES_MAX] = {{0}};
    trm_writer out = {0};
    bool is_told_apart = false;
    trm_put_bytes(&out, entries, sizeof entries);
    for (size_t a = first->axes; a-- > 0;) {
        tally *of = &self->of[a];
        out.failed |= of->points.failed || of->before.failed || of->labels.failed;
        entries[a] = (entry){
            .size = of->size, .offset = out.len, .how = joining_of(of, &first->axis[a], is_told_apart)};
        is_told_apart |= entries[a].how != TRM_JOINED_SAME;
        if (entries[a].how == TRM_JOINED_MERGED && !out.failed)
            put_merged(&entries[a], &out, of);
        if (entries[a].how == TRM_JOINED_STACKED) {
            entries[a].stacks_times = self->scalar_times_differ && !trm_counts_steps(&first->axis[a]);
            trm_put_bytes(&out, of->before.data, of->before.len);
            trm_put_bytes(&out, of->labels.data, of->labels.len);
            trm_put_bytes(&out, &(uint64_t){0}, -out.len % sizeof(uint64_t));
        }
    }
    trm_status status;
    if (out.failed)
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the coordinates of all inputs");
    else
        status = file->fs->ops->write_at(file, 0, memcpy(out.data, entries, sizeof entries), out.len, err);
    trm_writer_close(&out);
    return status;
}

static trm_status make_file(trm_file *file, void *context, trm_err *err)
{
    survey self = *(const survey *)context;
    trm_status status = trm_footprint_take(&self.first, &self.table->first, &self.table->first, err);
    for (const trm_plan_file *it = self.files; it < self.files_end && status == TRM_OK; it++) {
        status = add_file(&self, it, err);
        if (status == TRM_OK) /* shows those who wait that the maker lives */
            status = file->fs->ops->write_at(file, (uint64_t)(it - self.files), "", 1, err);
    }
    if (status == TRM_OK)
        status = write_survey(file, &self, err);
    trm_footprint_close(&self.first);
    trm_footprint_close(&self.own);
    for (tally *it = self.of; it < self.of + TRM_AXES_MAX; it++) {
        TRM_VEC_CLOSE(&it->points);
        trm_writer_close(&it->before);
        trm_writer_close(&it->labels);
    }
    return status;
}

static void take_labels(trm_joined_axis *self, trm_attempt *attempt, const void *blobs, const uint8_t *end)
{
    trm_reader in = {.at = blobs, .end = end};
    self->whole.label = self->labels = calloc(self->whole.size, sizeof *self->labels);
    if (!self->labels)
        trm_attempt_lack_memory(attempt);
    for (trm_string *it = self->labels; it < self->labels + self->whole.size; it++)
        it->data = (const char *)trm_get_blob(&in, trm_reader_left(&in), &it->len);
}

static void take_entry(trm_joined_axis *self, trm_attempt *attempt, const trm_host_file *file, size_t files)
{
    const entry *about = (const entry *)(const void *)file->bytes + self->number;
    const void *data = file->bytes + about->offset;
    self->how = about->how;
    if (self->how == TRM_JOINED_SAME)
        return;
    self->whole.size = self->whole.count = about->size;
    if (self->how == TRM_JOINED_MERGED) {
        self->whole.at = data;
        if (about->has_bounds)
            self->bounds = self->whole.at + about->size;
        return;
    }
    if (about->stacks_times)
        trm_warning(&attempt->task,
                    "the inputs' time is no axis, so in the output their steps would follow each other along "
                    "'%.80s': give them an axis of time, as ncecat does [merged-times]",
                    self->whole.name);
    self->whole.at = NULL;
    self->before = data;
    if (self->whole.label)
        take_labels(self, attempt, self->before + files, file->bytes + file->len);
}

void trm_joined_axis_get(trm_joined_axis *out, trm_attempt *attempt, unsigned source, size_t number)
{
    const trm_plan *plan = attempt->env->plan;
    const trm_batch *schema = trm_attempt_typed_schema(attempt, source);
    uint32_t in_plan = trm_attempt_source_in_plan(attempt, source);
    survey all = {.table = attempt->reader.typed_tables[in_plan],
                  .files = plan->files + trm_plan_first_file(plan, in_plan),
                  .files_end = plan->files + plan->source[in_plan].files_end};
    size_t files = (size_t)(all.files_end - all.files);
    *out = (trm_joined_axis){.whole = schema->axis[number], .source = source, .number = number};
    if (files == 1 || (number && !trm_is_time(out->whole.name, out->whole.units)))
        return;
    char name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *kept;
    snprintf(name, sizeof name, "axes-%u", in_plan);
    trm_status status = trm_mapped_files_get(attempt->env, &kept, name, make_file, &all, &attempt->err);
    if (status != TRM_OK) {
        __atomic_store_n(&attempt->board->record, 0, __ATOMIC_RELAXED); /* no single record is to blame */
        trm_attempt_escape(attempt, status);
    }
    take_entry(out, attempt, &kept->file, files);
}

uint64_t trm_joined_axis_index(const trm_joined_axis *self, trm_attempt *attempt, const trm_axis *of_batch,
                               uint64_t i)
{
    const trm_record_reader *reader = &attempt->reader;
    if (self->how == TRM_JOINED_SAME)
        return of_batch->first + i;
    if (self->how == TRM_JOINED_STACKED)
        return self->before[reader->file - reader->plan->files -
                            trm_plan_first_file(reader->plan, reader->source)] +
               of_batch->first + i;
    const double *at = self->whole.at, wanted = of_batch->at[i];
    uint64_t last = self->whole.size - 1;
    const double sign = at[0] > at[last] ? -1 : 1;
    uint64_t low = TRM_BISECT(k, 0, last, sign * at[k] < sign * wanted);
    if (at[low] != wanted)
        trm_refuse_input(&attempt->task,
                         "the coordinates of '%s' in input '%s' have changed: run the job again",
                         self->whole.name, reader->file->path);
    return low;
}
