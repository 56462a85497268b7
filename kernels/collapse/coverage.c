#include "coverage.h"

#include "grid.h"
#include "intervals.h"

#include <assert.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

/* A key. SECTION_EXTENTS compares all files along a kept axis. SECTION_OVERLAPS compares those that agree on
 * the other axes. */
typedef struct note {
    uint64_t section, axis, others;
    span span;
    char path[PATH_MAX];
} note;

static const char *noted_path;
static span spans[TRM_AXES_MAX];
static note previous;
static bool has_several_files, names_axes;
static uint64_t sizes[TRM_AXES_MAX];

/* Without coordinates, each file continues the others along a collapsed axis. */
static bool files_continue(void)
{
    for (size_t a = 0; a < wanted.schema->axes; a++) {
        const trm_axis *axis = &wanted.schema->axis[a];
        if (wanted.joins[a] && wanted.is_collapsed[a] && !axis->has_coordinates && !axis->label)
            return true;
    }
    return false;
}

/* To combine files with the same axes is then all that the job does. */
static bool keeps_all(void)
{
    return wanted.kept == wanted.schema->axes && !wanted.by.parts;
}

void coverage_begin(trm_task *task, const char *over)
{
    if (files_continue() || keeps_all())
        trm_private_expect_overlaps(task);
    names_axes = strcmp(over, "all") != 0 && strcmp(over, "none") != 0;
    noted_path = NULL;
    has_several_files = false;
    *previous.path = 0;
    memset(sizes, 0, sizeof sizes);
}

static uint64_t sortable(double number)
{
    uint64_t bits;
    number = isnan(number) ? NAN : number + 0.0; /* one NaN, and no -0 */
    memcpy(&bits, &number, sizeof bits);
    return bits >> 63 ? ~bits : bits | 1ull << 63;
}

static uint64_t mix(uint64_t digest, uint64_t word)
{
    digest ^= word;
    digest = (digest ^ digest >> 30) * 0xbf58476d1ce4e5b9u;
    digest = (digest ^ digest >> 27) * 0x94d049bb133111ebu;
    return digest ^ digest >> 31;
}

/* Labels have no order, so they are one point, which only the same labels meet. */
static span span_of_labels(const trm_axis *axis)
{
    uint64_t digest = axis->size;
    for (const trm_string *label = axis->label; label < axis->label + axis->size; label++) {
        digest = mix(digest, label->len);
        for (size_t i = 0; i < label->len; i++)
            digest = mix(digest, (uint8_t)label->data[i]);
    }
    return (span){digest, digest, digest, htobe64(axis->size)};
}

static bool descends(const trm_axis *axis)
{
    return axis->at && axis->size && axis->at[0] > axis->at[axis->size - 1];
}

/* An axis whose coordinates are unknown overlaps every other. */
static span span_of(const trm_axis *axis, const trm_axis *first)
{
    if (axis->label)
        return span_of_labels(axis);
    if (!axis->at)
        return (span){.digest = htobe64(axis->size), .end = UINT64_MAX, .size = htobe64(axis->size)};
    double begin = INFINITY, end = -INFINITY;
    uint64_t digest = axis->size;
    for (uint64_t i = 0; i < axis->size; i++) {
        double at = descends(first) ? -axis->at[i] : axis->at[i];
        begin = fmin(begin, at);
        end = fmax(end, at);
        digest = mix(digest, sortable(at));
    }
    return (span){htobe64(sortable(begin)), htobe64(digest), htobe64(sortable(end)), htobe64(axis->size)};
}

static void emit_notes(trm_task *task, const char *path, size_t axis)
{
    note key = {.section = htobe64(SECTION_EXTENTS), .axis = htobe64(axis), .span = spans[axis]};
    snprintf(key.path, sizeof key.path, "%s", path);
    size_t len = offsetof(note, path) + strlen(key.path);
    tile_find(task, &key, len, (tile_shape){0});
    if (files_continue())
        return;
    key.section = htobe64(SECTION_OVERLAPS);
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (wanted.joins[a] && a != axis)
            key.others = mix(key.others, spans[a].digest);
    tile_find(task, &key, len, (tile_shape){0});
}

static bool has_same_labels(const trm_axis *own, const trm_axis *first)
{
    bool same = own->size == first->size;
    for (uint64_t i = 0; same && i < own->size; i++)
        same = own->label[i].len == first->label[i].len &&
               !memcmp(own->label[i].data, first->label[i].data, own->label[i].len);
    return same;
}

/* Tiles hold no labels or auxiliary coordinates: the result has those of the first file. */
static void check_kept_axis(trm_task *task, const char *path, const trm_axis *own, const trm_axis *first)
{
    const char *first_path = wanted.schema->path;
    if (own->label && !has_same_labels(own, first))
        trm_refuse_input(task,
                         "input '%s' has other labels along '%s' than '%s': use the job group, with -p by=%s",
                         path, own->name, first_path, own->name);
    if (own->places == TRM_PLACES_DIFFER)
        trm_refuse_input(task,
                         "input '%s' has other auxiliary coordinates along '%s' than '%s': use the job "
                         "group, and name them in -p by",
                         path, own->name, first_path);
    if (own->places == TRM_PLACES_UNKNOWN)
        trm_warning(task,
                    "the auxiliary coordinates of inputs '%s' and '%s' were not compared: raise --memory "
                    "[note]",
                    first_path, path);
    if (own->size > 1 && descends(own) != descends(first))
        trm_warning(task,
                    "the result is not in the order of '%s', which descends in only one of the inputs '%s' "
                    "and '%s': the first input gives the direction [note]",
                    own->name, first_path, path);
}

/* A user who names only the axes of space expects a series. */
static void check_scalar_time(trm_task *task, const trm_batch *batch)
{
    for (size_t a = 0; a < batch->axes; a++)
        if (trm_is_time(batch->whole[a].name, batch->whole[a].units))
            return;
    const char *names = trm_attribute(wanted.schema->column->attributes, "coordinates");
    for (const trm_batch *array; (array = trm_next_named_array(task, 0, &names));)
        if (!array->axes && trm_is_time(array->column->name, array->column->units))
            trm_warning(
                task,
                "'%s' is no axis, so the inputs '%s' and '%s' would be combined: for a series use the "
                "job group, with -p by=%s [merged-times]",
                array->column->name, wanted.schema->path, batch->path, array->column->name);
}

static bool has_same_units(const trm_column *one, const trm_column *other)
{
    return strcmp(one->units ? one->units : "", other->units ? other->units : "") == 0;
}

/* NEMO's time_counter may be 0 in every file, while an auxiliary coordinate has the time. */
static void check_counter(trm_task *task, const trm_batch *batch)
{
    const trm_axis *axis = wanted.schema->axis;
    if (!batch->axes || wanted.is_collapsed[0] || trm_is_time("", axis->units) ||
        spans[0].digest != span_of(axis, axis).digest)
        return;
    const char *names = trm_attribute(wanted.schema->column->attributes, "coordinates");
    for (const trm_batch *first; (first = trm_next_named_array(task, 0, &names));) {
        const char *name = first->column->name;
        if (first->axes != 1 || reduction_axis(first->axis->name) != 0 ||
            !trm_is_time(name, first->column->units))
            continue;
        const trm_batch *own = trm_private_array_of(task, batch, name);
        bool are_numbers = own && own->rows && first->rows && own->column->type == TRM_COLUMN_F64 &&
                           first->column->type == TRM_COLUMN_F64;
        if (are_numbers && *own->column->f64 == *first->column->f64 &&
            has_same_units(own->column, first->column))
            continue;
        if (trm_is_time(axis->name, NULL))
            trm_warning(task,
                        "inputs '%s' and '%s' share their steps along '%s', which would be combined: for a "
                        "series give "
                        "parts such as -p by=%s.year,%s.month [overlap]",
                        wanted.schema->path, batch->path, axis->name, name, name);
        else
            trm_warning(
                task,
                "'%s' is the same in the inputs '%s' and '%s', so their times would be combined: for a "
                "series give parts such as -p by=%s.year,%s.month [merged-times]",
                axis->name, wanted.schema->path, batch->path, name, name);
    }
}

static void begin_file(trm_task *task, const trm_batch *batch)
{
    for (size_t i = 0; i < wanted.aggregates; i++)
        if (batch->column[i].is_broadcast)
            trm_refuse_input(task,
                             "'%s' of input '%s' has other axes than the job's largest variable: collapse it "
                             "in a job of its own, or use the job group, which repeats its values",
                             batch->column[i].name, batch->path);
    if (wanted.format == AS_NETCDF && strcmp(batch->path, wanted.schema->path) != 0)
        tile_find(task, &(uint64_t){htobe64(SECTION_SEVERAL)}, sizeof(uint64_t), (tile_shape){0});
    for (size_t a = 0; a < batch->axes; a++) {
        const trm_axis *own = &batch->whole[a], *first = &wanted.schema->axis[a];
        if (!wanted.is_collapsed[a])
            check_kept_axis(task, batch->path, own, first);
        if (wanted.joins[a])
            spans[a] = span_of(own, first);
    }
    if (names_axes && strcmp(batch->path, wanted.schema->path) != 0) {
        check_scalar_time(task, batch);
        check_counter(task, batch);
    }
    noted_path = batch->path;
}

/* The notes come with a file's last cell. A sample has none, so they stay in the first partition. */
const span *coverage_note(trm_task *task, const trm_batch *batch)
{
    if (batch->path != noted_path)
        begin_file(task, batch);
    bool is_last = !batch->is_sample;
    for (size_t a = 0; a < batch->axes; a++)
        is_last &= batch->axis[a].first + batch->axis[a].count == batch->axis[a].size;
    for (size_t a = 0; a < batch->axes && is_last; a++)
        if (wanted.joins[a] && !wanted.is_collapsed[a])
            emit_notes(task, batch->path, a);
    return spans;
}

static void check_join(trm_task *task, const note *own, bool is_same)
{
    size_t a = be64toh(own->axis);
    const trm_axis *axis = &wanted.schema->axis[a];
    if (wanted.is_collapsed[a]) /* only with a plan that 0.4.0 has stored */
        return;
    if (is_same && keeps_all())
        return;
    bool is_unknown = own->span.end == UINT64_MAX || previous.span.end == UINT64_MAX;
    if (is_unknown)
        trm_refuse_input(task,
                         "inputs '%s' and '%s' cannot be joined along '%s', which has %s: add it to -p over, "
                         "or run the job on each",
                         previous.path, own->path, axis->name,
                         axis->has_coordinates ? "too many coordinates to compare" : "no coordinates");
    if (!is_same)
        trm_refuse_input(task,
                         "inputs '%s' and '%s' overlap along '%s', but their coordinates differ: cut or "
                         "convert one of them, or run the job on each",
                         previous.path, own->path, axis->name);
}

void coverage_check(trm_task *task, const void *key, size_t key_len)
{
    note own = {0};
    assert(key_len < sizeof own);
    memcpy(&own, key, key_len);
    if (be64toh(own.section) == SECTION_SEVERAL) {
        has_several_files = true;
        return;
    }
    if (task->index)
        trm_warning(task, "not all inputs were checked for overlaps: use --partitions 1 [note]");
    bool follows = *previous.path && !memcmp(&own, &previous, offsetof(note, span));
    bool is_same = follows && !memcmp(&own.span, &previous.span, sizeof own.span);
    if (be64toh(own.section) == SECTION_EXTENTS) {
        if (is_same)
            return;
        sizes[be64toh(own.axis)] += be64toh(own.span.size);
    }
    if (is_same || (follows && be64toh(own.span.begin) <= be64toh(previous.span.end)))
        check_join(task, &own, is_same);
    previous = own;
}

uint64_t coverage_size(size_t k)
{
    size_t a = wanted.kept_axis[k];
    if (a == wanted.grouped)
        return intervals_count(a);
    return wanted.joins[a] ? sizes[a] : wanted.schema->axis[a].size;
}

bool coverage_has_several_files(void)
{
    return has_several_files;
}
