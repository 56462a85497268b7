#include "accumulate.h"

#include "spread.h"

#include <assert.h>
#include <math.h>

#define VECTOR_BYTES 32u
#define LANES 64u /* a long line that goes to one cell is first folded to this length, with vectors */

const char *const operation_names[OPERATIONS] = {"mean", "sum", "min", "max", "count", "sd", "integral"};

void loop_nest_wrap(loop_nest *self, loop outer)
{
    if (outer.count == 1)
        return;
    if (self->depth) {
        loop *inner = &self->loop[self->depth - 1];
        if (outer.value_step == inner->count * inner->value_step &&
            outer.cell_step == inner->count * inner->cell_step) {
            inner->count *= outer.count;
            return;
        }
    }
    assert(self->depth < TRM_AXES_MAX);
    self->loop[self->depth++] = outer;
}

size_t state_planes(operation op)
{
    if (op == SD)
        return SPREAD_PLANES;
    return op == MEAN || op == SUM || op == INTEGRAL ? 2 : 1;
}

void state_begin(operation op, double *state, size_t cells)
{
    if (op == MIN || op == MAX)
        for (size_t i = 0; i < cells; i++)
            state[i] = NAN;
}

LOOPS void add_value(operation op, double *first, double *second, double value)
{
    double present = isnan(value) ? 0 : 1;
    if (op == MIN) {
        *first = ((value < *first) | (*first != *first)) ? value : *first;
    } else if (op == MAX) {
        *first = ((value > *first) | (*first != *first)) ? value : *first;
    } else if (op == COUNT) {
        *first += present;
    } else if (op == BARE_SUM) {
        *first += value;
    } else {
        *first += isnan(value) ? 0 : value;
        *second += present;
    }
}

LOOPS void add_line(operation op, double *restrict first, double *restrict second,
                    const double *restrict values, size_t count)
{
    for (size_t i = 0; i < count; i++)
        add_value(op, first + i, second + i, values[i]);
}

/* A vector that lies across two cache lines costs twice as much. */
LOOPS void add_aligned_line(operation op, double *first, double *second, const double *values, size_t count)
{
    size_t head = 0;
    if (count >= LANES)
        for (; (uintptr_t)(first + head) % VECTOR_BYTES; head++)
            add_value(op, first + head, second + head, values[head]);
    add_line(op, first + head, second + head, values + head, count - head);
}

LOOPS void merge_cell(operation op, double *state, size_t cells, const double *other, size_t other_cells)
{
    if (op == MIN || op == MAX)
        add_value(op, state, state, *other);
    else
        *state += *other;
    if (state_planes(op) == 2)
        state[cells] += other[other_cells];
}

LOOPS void add_to_one(operation op, double *state, size_t cells, const double *values, size_t count)
{
    double lanes[2 * LANES] = {0};
    state_begin(op, lanes, LANES);
    for (; count >= LANES; count -= LANES, values += LANES)
        add_line(op, lanes, lanes + LANES, values, LANES);
    add_line(op, lanes, lanes + LANES, values, count);
    for (size_t half = LANES / 2; half; half /= 2)
        for (size_t i = 0; i < half; i++)
            merge_cell(op, lanes + i, LANES, lanes + half + i, LANES);
    merge_cell(op, state, cells, lanes, LANES);
}

LOOPS void add_lines(operation op, double *state, size_t cells, const double *values, loop line, loop lines)
{
    for (size_t n = 0; n < lines.count; n++) {
        double *first = state + n * lines.cell_step, *second = first + (state_planes(op) - 1) * cells;
        const double *from = values + n * lines.value_step;
        if (line.value_step == 1 && line.cell_step == 1)
            add_aligned_line(op, first, second, from, line.count);
        else if (line.value_step == 1 && line.cell_step == 0 && line.count >= LANES)
            add_to_one(op, first, cells, from, line.count);
        else
            for (size_t i = 0; i < line.count; i++)
                add_value(op, first + i * line.cell_step, second + i * line.cell_step,
                          from[i * line.value_step]);
    }
}

LOOPS void add_plane(operation op, double *state, size_t cells, const double *values, loop line, loop lines)
{
    if (op == MIN)
        add_lines(MIN, state, cells, values, line, lines);
    else if (op == MAX)
        add_lines(MAX, state, cells, values, line, lines);
    else if (op == COUNT)
        add_lines(COUNT, state, cells, values, line, lines);
    else if (op == BARE_SUM)
        add_lines(BARE_SUM, state, cells, values, line, lines);
    else
        add_lines(SUM, state, cells, values, line, lines);
}

WIDE_VECTORS static void add_plane_wide(operation op, double *state, size_t cells, const double *values,
                                        loop line, loop lines)
{
    add_plane(op, state, cells, values, line, lines);
}

static void add_nest(operation op, double *state, size_t cells, const double *values, const loop *loops,
                     size_t depth)
{
    if (depth > 2) {
        loop outer = loops[depth - 1];
        for (size_t i = 0; i < outer.count; i++)
            add_nest(op, state + i * outer.cell_step, cells, values + i * outer.value_step, loops, depth - 1);
        return;
    }
    loop inner[2] = {{.count = 1}, {.count = 1}};
    for (size_t i = 0; i < depth; i++)
        inner[i] = loops[i];
    if (HAS_WIDE_VECTORS())
        add_plane_wide(op, state, cells, values, inner[0], inner[1]);
    else
        add_plane(op, state, cells, values, inner[0], inner[1]);
}

void state_add(operation op, double *state, size_t cells, const double *values, const loop_nest *loops)
{
    assert(op != SD && op != INTEGRAL);
    add_nest(op, state, cells, values, loops->loop, loops->depth);
}

void state_merge(operation op, double *state, size_t cells, const double *other)
{
    if (op == SD)
        spread_merge(state, cells, other);
    else if (op == MIN || op == MAX)
        for (size_t i = 0; i < cells; i++)
            merge_cell(op, state + i, cells, other + i, cells);
    else
        for (size_t i = 0, count = state_planes(op) * cells; i < count; i++)
            state[i] += other[i];
}

LOOPS double result_of(operation op, const double *state, size_t cells)
{
    double result = *state;
    if (op == MEAN)
        result /= state[cells];
    if (op == SD)
        result = spread_result(state, cells);
    if (state_planes(op) == 2 && state[cells] == 0)
        result = NAN;
    return isnan(result) ? NAN : result; /* the bits of a NaN depend on the file and the host */
}

void state_results(operation op, double *out, size_t step, const double *state, size_t cells)
{
    if (op == MEAN) /* divides with vectors */
        for (size_t i = 0; i < cells; i++)
            out[i * step] = result_of(MEAN, state + i, cells);
    else
        for (size_t i = 0; i < cells; i++)
            out[i * step] = result_of(op, state + i, cells);
}
