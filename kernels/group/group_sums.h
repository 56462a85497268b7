/* The states of group's sums, means and standard deviations. They lie in rows of words, hence may_alias. */
#ifndef TRM_KERNELS_GROUP_SUMS_H
#define TRM_KERNELS_GROUP_SUMS_H

#include "../exact_column.h"

#define SCALE 1000000
#define SCALED_MAX 1e9 /* below this, a double tells all millionths apart */

/* Integers, and numbers with up to six decimals, are added exactly as millionths; any others as doubles. */
typedef struct __attribute__((may_alias)) total {
    wide millionths;
    double others; /* -0 until a sum has a number: only -0 + -0 is -0 */
} total;

#define TOTAL_WORDS 3u /* in a mean, a count follows */
static_assert(sizeof(total) == TOTAL_WORDS * sizeof(uint64_t), "stored runs have this layout");

static inline wide whole_of(exact number)
{
    return (wide)number.nearest + number.rest;
}

static inline exact exact_of(wide whole)
{
    return (exact){(double)whole, (int64_t)(whole - (wide)(double)whole)};
}

/* `unit` is the millionths that make 1. */
static inline double mean_of(const total *all, double count, double unit)
{
    return (double)all->millionths / (unit * count) + all->others / count;
}

static inline total total_of(exact number)
{
    double size = fabs(number.nearest);
    if (size < SCALED_MAX) {
        int64_t scaled = (int64_t)(number.nearest * SCALE + copysign(0.5, number.nearest));
        if ((double)scaled / SCALE == number.nearest)
            return (total){.millionths = scaled};
    } else if (size <= 0x1p64 && floor(size) == size) {
        return (total){.millionths = whole_of(number) * SCALE};
    }
    return (total){.others = number.nearest};
}

static inline void fold_total(total *all, const total *more)
{
    all->millionths += more->millionths;
    all->others += more->others;
}

/* Sums of the distances from an origin, and of their squares. The origin moves to the mean whenever the count
 * has doubled, so the final subtraction cancels few digits, and a value costs no division. */
typedef struct __attribute__((may_alias)) spread {
    uint64_t count;
    double origin, sum, squares;
} spread;

static inline void move_origin(spread *self, double origin)
{
    double step = self->origin - origin, steps = (double)self->count * step;
    self->squares += step * (2 * self->sum + steps);
    self->sum += steps;
    self->origin = origin;
}

static inline void fold_spread(spread *all, spread more)
{
    if (more.count > all->count) { /* the larger part has the better origin */
        spread smaller = *all;
        *all = more;
        more = smaller;
    }
    if (!more.count)
        return;
    uint64_t before = all->count;
    move_origin(&more, all->origin);
    all->count += more.count;
    all->sum += more.sum;
    all->squares += more.squares;
    if ((before ^ all->count) > before) /* it has passed a power of two */
        move_origin(all, all->origin + all->sum / (double)all->count);
}

static inline spread spread_of(exact number)
{
    double rest = (double)number.rest;
    return (spread){.count = 1, .origin = number.nearest, .sum = rest, .squares = rest * rest};
}

/* The sample standard deviation of at least two values. */
static inline double deviation_of(const spread *self)
{
    double count = (double)self->count, squares = self->squares - self->sum * (self->sum / count);
    if (isnan(squares))
        return NAN; /* without a sign */
    return squares > 0 ? sqrt(squares / (count - 1)) : 0;
}

#endif
