/* The smaller and the larger of two unsigned numbers. Unlike MIN and MAX, these evaluate each argument once.
 */
#ifndef TRM_RUNTIME_BASE_MIN_MAX_H
#define TRM_RUNTIME_BASE_MIN_MAX_H

#include <stdint.h>

static inline uint64_t trm_smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t trm_larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
