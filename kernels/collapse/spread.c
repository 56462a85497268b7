#include "spread.h"

#include <math.h>

#define LANES 16u /* a long line that goes to one cell is first folded to this length, with vectors */

/* PAIRS sums the products of the weights of all pairs of values, so it is exactly 0 for one value. */
enum { WEIGHT, CENTRE, SQUARES, PAIRS };

typedef struct operands {
    double *state;
    size_t cells;
    const double *values, *weights;
} operands;

LOOPS void add_value(double *total, double *centre, double *squares, double *pairs, double value,
                     double weight)
{
    bool counts = (value == value) & (weight > 0);
    double before = *total, distance = value - *centre, share = weight / (before + weight);
    weight = counts ? weight : 0;
    distance = counts ? distance : 0;
    share = counts ? share : 0;
    *total = before + weight;
    *centre += distance * share;
    *squares += before * share * distance * distance;
    *pairs += before * weight;
}

LOOPS void add_planes(double *restrict total, double *restrict centre, double *restrict squares,
                      double *restrict pairs, const double *restrict values, const double *restrict weights,
                      loop line)
{
    for (size_t i = 0; i < line.count; i++) {
        size_t cell = i * line.cell_step, value = i * line.value_step;
        add_value(total + cell, centre + cell, squares + cell, pairs + cell, values[value], weights[value]);
    }
}

LOOPS void add_line(operands of, loop line)
{
    add_planes(of.state, of.state + CENTRE * of.cells, of.state + SQUARES * of.cells,
               of.state + PAIRS * of.cells, of.values, of.weights, line);
}

static void merge_cell(double *state, size_t cells, const double *other, size_t other_cells)
{
    add_line((operands){state, cells, other + CENTRE * other_cells, other + WEIGHT * other_cells},
             (loop){.count = 1});
    state[SQUARES * cells] += other[SQUARES * other_cells];
    state[PAIRS * cells] += other[PAIRS * other_cells];
}

LOOPS void add_to_one(operands of, size_t count)
{
    double lanes[SPREAD_PLANES * LANES] = {0};
    for (; count >= LANES; count -= LANES, of.values += LANES, of.weights += LANES)
        add_line((operands){lanes, LANES, of.values, of.weights}, (loop){LANES, 1, 1});
    add_line((operands){lanes, LANES, of.values, of.weights}, (loop){count, 1, 1});
    for (size_t i = 0; i < LANES; i++)
        merge_cell(of.state, of.cells, lanes + i, LANES);
}

LOOPS void add_any_line(operands of, loop line)
{
    if (line.value_step == 1 && line.cell_step == 1)
        add_line(of, (loop){line.count, 1, 1});
    else if (line.value_step == 1 && line.cell_step == 0 && line.count / LANES > 2)
        add_to_one(of, line.count);
    else
        add_line(of, line);
}

WIDE_VECTORS static void add_wide_line(operands of, loop line)
{
    add_any_line(of, line);
}

static void add_nest(operands of, const loop *loops, size_t depth)
{
    loop outer = depth ? loops[depth - 1] : (loop){.count = 1};
    if (depth > 1)
        for (size_t i = 0, value = 0; i < outer.count; i++, value += outer.value_step)
            add_nest(
                (operands){of.state + i * outer.cell_step, of.cells, of.values + value, of.weights + value},
                loops, depth - 1);
    else if (HAS_WIDE_VECTORS())
        add_wide_line(of, outer);
    else
        add_any_line(of, outer);
}

void spread_add(double *state, size_t cells, const double *values, const double *weights,
                const loop_nest *loops)
{
    static double ones[TRM_BATCH_ROWS_MAX];
    if (ones[0] == 0)
        for (size_t i = 0; i < TRM_BATCH_ROWS_MAX; i++)
            ones[i] = 1;
    add_nest((operands){state, cells, values, weights ? weights : ones}, loops->loop, loops->depth);
}

void spread_merge(double *state, size_t cells, const double *other)
{
    for (size_t i = 0; i < cells; i++)
        merge_cell(state + i, cells, other + i, cells);
}

double spread_result(const double *state, size_t cells)
{
    if (state[PAIRS * cells] == 0 || !isfinite(state[CENTRE * cells]))
        return NAN;
    return sqrt(state[SQUARES * cells] / (2 * state[PAIRS * cells] / state[WEIGHT * cells]));
}
