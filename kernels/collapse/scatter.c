#include "config.h"

#include "scatter.h"

#include "coverage.h"
#include "weights.h"

#define EXACT_MAX (1ull << 53) /* a double holds every integer up to this */

/* The same for all files, whatever their chunks. */
static struct {
    size_t cut;           /* among the result's axes */
    uint64_t range, rest; /* a tile's indexes along it, and the cells of each */
    size_t aggregates;    /* in one tile */
    size_t cell_step[TRM_AXES_MAX];
} tiling;

static bool warned_of_rounding;

/* A batch, and the part of it that goes to one tile. */
typedef struct visit {
    trm_task *task;
    const trm_batch *batch;
    const span *spans;
    const double *values[AGGREGATES_MAX], *weights; /* the second may be NULL */
    uint64_t first[TRM_AXES_MAX], count[TRM_AXES_MAX];
    uint64_t key[1 + 3 * TRM_AXES_MAX];
} visit;

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

int scatter_begin(trm_task *task)
{
    warned_of_rounding = false;
    tiling.aggregates = wanted.format == AS_NETCDF ? 1 : wanted.aggregates;
    tiling.range = TILE_CELLS / tiling.aggregates;
    tiling.rest = 1;
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        tiling.cell_step[a] = 0;
    for (tiling.cut = wanted.kept; tiling.cut > 0;) {
        size_t a = wanted.kept_axis[--tiling.cut];
        uint64_t size = wanted.schema->axis[a].size;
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
        if (k == tiling.cut)
            position += self->first[a] % tiling.range;
        tile_set_coordinates(into, position, axis->at + (self->first[a] - axis->first), self->count[a]);
    }
}

/* `value` is the part's first in the batch. */
static void add_values(const visit *self, size_t aggregate, size_t value, double *state, size_t cells,
                       const loop_nest *loops)
{
    const double *values = self->values[aggregate] + value;
    if (self->weights && wanted.operation[aggregate] == MEAN)
        weights_add(state, cells, values, self->weights + value, loops);
    else
        state_add(wanted.operation[aggregate], state, cells, values, loops);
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
        self->key[0] = htobe64(SECTION_CELLS + shape.first_aggregate);
        tile *into = tile_find(self->task, self->key, words * sizeof *self->key, shape);
        set_coordinates(self, into);
        size_t at = tile_states(&shape) + cell;
        for (size_t i = shape.first_aggregate; i < shape.first_aggregate + shape.aggregates; i++) {
            add_values(self, i, value, into->number + at, shape.cells, &loops);
            at += state_planes(wanted.operation[i]) * shape.cells;
        }
    }
}

/* Divides the batch along the result's axes from `k` to the cut one. */
static void divide(visit *self, size_t k, size_t words)
{
    size_t a = wanted.kept_axis[k];
    const trm_axis *axis = &self->batch->axis[a];
    uint64_t range = k == tiling.cut ? tiling.range : 1, end = axis->first + axis->count;
    for (self->first[a] = axis->first; self->first[a] < end; self->first[a] += self->count[a]) {
        uint64_t origin = self->first[a] / range * range;
        size_t more = put_place(self, words, a, origin);
        self->count[a] = least(origin + range, end) - self->first[a];
        if (k == tiling.cut)
            add_part(self, more, origin, least(range, axis->size - origin));
        else
            divide(self, k + 1, more);
    }
}

/* The batches along one edge of a file give an axis its coordinates. */
static void add_axis(visit *self, size_t k)
{
    size_t a = wanted.kept_axis[k];
    const trm_axis *axis = &self->batch->axis[a];
    for (size_t other = 0; other < self->batch->axes; other++)
        if (other != a && self->batch->axis[other].first)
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
    if (column->type == TRM_COLUMN_F64 || aggregate == wanted.aggregates ||
        wanted.operation[aggregate] == COUNT || warned_of_rounding)
        return values;
    warned_of_rounding = has_long_integers(column, batch->rows);
    if (warned_of_rounding)
        trm_warning(task,
                    "'%s' of input '%s' has integers beyond 2^53, which were rounded: the job group is exact "
                    "[rounded]",
                    column->name, batch->path);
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
    if (wanted.weighting)
        self.weights = weights_of(task, batch, numbers_of(task, batch, wanted.aggregates));
    self.spans = coverage_note(task, batch);
    for (size_t a = 0; a < batch->axes; a++) {
        self.first[a] = batch->axis[a].first;
        self.count[a] = batch->axis[a].count;
    }
    for (size_t k = 0; k < wanted.kept && wanted.format == AS_NETCDF; k++)
        add_axis(&self, k);
    if (wanted.kept)
        divide(&self, 0, 1);
    else
        add_part(&self, 1, 0, 1);
    return 0;
}
