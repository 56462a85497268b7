#include "scatter.h"

#include "cell_sizes.h"
#include "coverage.h"
#include "intervals.h"
#include "spread.h"
#include "weights.h"

#include <string.h>

#define EXACT_MAX (1ull << 53) /* a double holds every integer up to this */

/* The same for all files, whatever their chunks. */
static struct {
    size_t cut;           /* among the result's axes */
    uint64_t range, rest; /* a tile's indexes along it, and the cells of each */
    size_t aggregates;    /* in one tile */
    size_t cell_step[TRM_AXES_MAX];
} tiling;

/* A batch, and the part of it that goes to one tile. */
typedef struct visit {
    trm_task *task;
    const trm_batch *batch;
    const span *spans;
    const double *values[AGGREGATES_MAX], *weights; /* the second may be NULL */
    uint64_t first[TRM_AXES_MAX], count[TRM_AXES_MAX];
    uint64_t period;
    uint64_t key[2 + PLACE_WORDS * TRM_AXES_MAX];
    size_t aggregate_word; /* of the key */
} visit;

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

int scatter_begin(trm_task *task)
{
    cell_sizes_begin();
    tiling.aggregates = wanted.format == AS_NETCDF ? 1 : wanted.aggregates;
    tiling.range = TILE_CELLS / tiling.aggregates;
    tiling.rest = 1;
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        tiling.cell_step[a] = 0;
    for (tiling.cut = wanted.kept; tiling.cut > 0;) {
        size_t a = wanted.kept_axis[--tiling.cut];
        uint64_t size = wanted.schema->axis[a].size;
        if (a == wanted.grouped || a == wanted.record_axis)
            tiling.range = 1;
        if (a != wanted.grouped)
            tiling.cell_step[a] = tiling.rest;
        if (!tiling.cut || wanted.joins[a] || !size || size > tiling.range)
            break;
        tiling.rest *= size;
        tiling.range /= size;
    }
    return 0;
}

/* Appends a place to the key's first `words`, and returns their new number. */
static size_t put_place(visit *self, size_t words, size_t a, uint64_t index)
{
    if (wanted.joins[a]) {
        self->key[words++] = self->spans[a].begin;
        self->key[words++] = self->spans[a].digest;
    }
    self->key[words++] = htobe64(index);
    return words;
}

static void set_coordinates(const visit *self, tile *into)
{
    for (size_t k = 0; k <= tiling.cut && k < wanted.kept; k++) {
        size_t a = wanted.kept_axis[k], position = k;
        const trm_axis *axis = &self->batch->axis[a];
        if (a == wanted.grouped) {
            tile_set_coordinates(into, position, &(double){(double)self->period}, 1);
            continue;
        }
        if (k == tiling.cut)
            position += self->first[a] % tiling.range;
        if (!axis->label) {
            tile_set_coordinates(into, position, axis->at + (self->first[a] - axis->first), self->count[a]);
            continue;
        }
        for (uint64_t i = 0; i < self->count[a]; i++) /* `at` also counts the labels that --where removes */
            tile_set_coordinates(into, position + i, &(double){(double)(self->first[a] + i)}, 1);
    }
}

/* `value` is the part's first in the batch. */
static void add_values(const visit *self, size_t aggregate, size_t value, double *state, size_t cells,
                       const loop_nest *loops)
{
    const double *values = self->values[aggregate] + value;
    const double *weights = self->weights ? self->weights + value : NULL;
    operation op = wanted.operation[aggregate];
    if (op == SD)
        spread_add(state, cells, values, weights, loops);
    else if (weights && takes_weights(op))
        weights_add(op, state, cells, values, weights, loops);
    else
        state_add(op, state, cells, values, loops);
}

/* The tile has `range` indexes of the cut axis, from `origin`. */
static void add_part(visit *self, size_t words, uint64_t origin, uint64_t range)
{
    loop_nest loops;
    size_t value = 0, value_step = 1, cell = 0;
    loops.depth = 0;
    for (size_t a = self->batch->axes; a-- > 0;) {
        loop_nest_wrap(&loops, (loop){self->count[a], value_step, tiling.cell_step[a]});
        value += (self->first[a] - self->batch->axis[a].first) * value_step;
        cell += self->first[a] * tiling.cell_step[a];
        value_step *= self->batch->axis[a].count;
    }
    cell -= origin * tiling.rest;
    if (!self->batch->axes) /* a scalar, or the rows of a table */
        loop_nest_wrap(&loops, (loop){self->batch->rows, 1, 0});
    tile_shape shape = {
        .leading = tiling.cut, .range = range, .cells = range * tiling.rest, .aggregates = tiling.aggregates};
    for (; shape.first_aggregate < wanted.aggregates; shape.first_aggregate += shape.aggregates) {
        self->key[self->aggregate_word] = htobe64(SECTION_CELLS + shape.first_aggregate);
        tile *into = tile_find(self->task, self->key, words * sizeof *self->key, shape);
        set_coordinates(self, into);
        size_t at = tile_states(&shape) + cell;
        for (size_t i = shape.first_aggregate; i < shape.first_aggregate + shape.aggregates; i++) {
            add_values(self, i, value, into->number + at, shape.cells, &loops);
            at += state_planes(wanted.operation[i]) * shape.cells;
        }
    }
}

/* A record has all aggregates, so they follow its place in the key. */
static size_t end_place(visit *self, size_t words, size_t a)
{
    if (a == wanted.record_axis)
        self->aggregate_word = words++;
    return words;
}

/* Divides the batch along the result's axes from `k` to the cut one. */
static void divide(visit *self, size_t k, size_t words)
{
    size_t a = wanted.kept_axis[k];
    const trm_axis *axis = &self->batch->axis[a];
    uint64_t range = k == tiling.cut ? tiling.range : 1, end = axis->first + axis->count;
    for (self->first[a] = axis->first; self->first[a] < end; self->first[a] += self->count[a]) {
        uint64_t origin = self->first[a] / range * range;
        size_t more = end_place(self, put_place(self, words, a, origin), a);
        self->count[a] = least(origin + range, end) - self->first[a];
        if (k == tiling.cut)
            add_part(self, more, origin, least(range, axis->size - origin));
        else
            divide(self, k + 1, more);
    }
}

/* Sets self->period to that of the batch's step `from`, and returns how many steps in a row have it. */
static size_t take_period(visit *self, size_t from)
{
    const trm_axis *axis = &self->batch->axis[wanted.grouped];
    size_t end = from + 1;
    self->period = period_of_step(&wanted.by, self->task, axis, from);
    while (end < axis->count && period_of_step(&wanted.by, self->task, axis, end) == self->period)
        end++;
    return end - from;
}

static void divide_by_periods(visit *self)
{
    size_t a = wanted.grouped, words = end_place(self, 2, a);
    for (size_t done = 0; done < self->batch->axis[a].count; done += self->count[a]) {
        self->first[a] = self->batch->axis[a].first + done;
        self->count[a] = take_period(self, done);
        self->key[1] = htobe64(self->period);
        if (tiling.cut == 0)
            add_part(self, words, 0, 1);
        else
            divide(self, 1, words);
    }
}

/* The batches along one edge of a file give an axis its coordinates. */
static bool is_at_edge(const trm_batch *batch, size_t a)
{
    for (size_t other = 0; other < batch->axes; other++)
        if (other != a && batch->axis[other].first)
            return false;
    return true;
}

static void add_intervals(visit *self, size_t a)
{
    const trm_axis *axis = &self->batch->axis[a];
    for (size_t done = 0, count = axis->count; done < axis->count; done += count) {
        memset(self->key, 0, PLACE_WORDS * sizeof *self->key);
        if (a == wanted.grouped) {
            count = take_period(self, done);
            self->key[0] = htobe64(self->period);
        } else if (!wanted.is_collapsed[a]) {
            count = 1;
            put_place(self, 0, a, axis->first + done);
        }
        intervals_note(self->task, self->batch, a, self->key, done, count);
    }
}

static void add_axis(visit *self, size_t k)
{
    size_t a = wanted.kept_axis[k];
    const trm_axis *axis = &self->batch->axis[a];
    if (intervals_apply(a) || !is_at_edge(self->batch, a))
        return;
    self->key[0] = htobe64(SECTION_AXES + k);
    for (uint64_t done = 0, count; axis->has_coordinates && done < axis->count; done += count) {
        uint64_t within = (axis->first + done) % TILE_CELLS, origin = axis->first + done - within;
        tile_shape shape = {.range = least(TILE_CELLS, axis->size - origin)};
        tile *into =
            tile_find(self->task, self->key, put_place(self, 1, a, origin) * sizeof *self->key, shape);
        count = least(TILE_CELLS - within, axis->count - done);
        tile_set_coordinates(into, within, axis->at + done, count);
    }
}

static bool has_long_integers(const trm_column *column, size_t rows)
{
    uint64_t negatives = column->type == TRM_COLUMN_U64 ? 0 : EXACT_MAX, bits = 0;
    for (size_t i = 0; i < rows; i++)
        bits |= column->u64[i] + negatives;
    return bits >= negatives + EXACT_MAX;
}

static const double *numbers_of(trm_task *task, const trm_batch *batch, size_t aggregate)
{
    const trm_column *column = &batch->column[aggregate];
    if (column->type == TRM_COLUMN_TEXT || column->type > TRM_COLUMN_BOOL)
        trm_refuse_input(task, "'%s' of input '%s' holds text or dates, not numbers: use the job group",
                         column->name, batch->path);
    const double *values = trm_column_f64(task, column);
    if (column->type == TRM_COLUMN_F64 || aggregate >= wanted.aggregates)
        return values;
    operation op = wanted.operation[aggregate];
    bool is_exact = op != COUNT && !takes_weights(op); /* nobody expects every digit of a mean */
    if (is_exact && has_long_integers(column, batch->rows))
        trm_refuse_input(task,
                         "'%s' of input '%s' has integers beyond 2^53, which would be rounded: use the job "
                         "group, or ask for doubles with --column-types '%s:double'",
                         column->name, batch->path, column->name);
    return values;
}

int scatter_batch(trm_task *task, const trm_batch *batch)
{
    static visit self;
    self.task = task;
    self.batch = batch;
    for (size_t i = 0; i < wanted.aggregates; i++)
        self.values[i] = numbers_of(task, batch, i);
    self.weights = NULL;
    if (wanted.weighting == BY_SIZE)
        self.weights = cell_sizes_of(task, batch);
    for (size_t i = 0; i < wanted.factors; i++)
        self.weights =
            weights_multiply(task, batch, self.weights, i, numbers_of(task, batch, wanted.aggregates + i));
    self.spans = coverage_note(task, batch);
    for (size_t a = 0; a < batch->axes; a++) {
        self.first[a] = batch->axis[a].first;
        self.count[a] = batch->axis[a].count;
        if (intervals_apply(a) && is_at_edge(batch, a))
            add_intervals(&self, a);
    }
    for (size_t k = 0; k < wanted.kept && wanted.format == AS_NETCDF; k++)
        add_axis(&self, k);
    self.key[0] = htobe64(SECTION_CELLS);
    self.aggregate_word = 0;
    if (wanted.by.parts)
        divide_by_periods(&self);
    else if (wanted.kept)
        divide(&self, 0, 1);
    else
        add_part(&self, 1, 0, 1);
    return 0;
}
