/* What the loops of all aggregates share. */
#ifndef TRM_COLLAPSE_WIDE_LOOPS_H
#define TRM_COLLAPSE_WIDE_LOOPS_H

#include <trireme.h>

/* Nested loops over values and the cells that they go to, the innermost first. */
typedef struct loop {
    size_t count, value_step, cell_step;
} loop;

typedef struct loop_nest {
    size_t depth;
    loop loop[TRM_AXES_MAX];
} loop_nest;

#ifdef __x86_64__
#define WIDE_VECTORS __attribute__((target("avx2")))
#define HAS_WIDE_VECTORS() __builtin_cpu_supports("avx2")
#else
#define WIDE_VECTORS
#define HAS_WIDE_VECTORS() false
#endif
/* Compiled once for each operation and each width of vectors. */
#define LOOPS __attribute__((always_inline)) static inline

#endif
